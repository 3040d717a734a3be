//! Principals on the command line.

use ottla_client::admin::tokens::Principal;
use ottla_operations::user_names;
use ottla_types::text::Quoted;

use crate::{
    args::{options::Parsed, suggest::closest},
    io::Sink,
    java::exception::Exception,
};

/// The values of `option`, each of the form `User:alice`. Only Kafka's scripts trim them, so that `ottla` can name any
/// stored principal.
pub(crate) fn principals(
    parsed: &Parsed,
    option: &str,
    stream: &Sink,
) -> Result<Vec<Principal>, Exception> {
    let parse = |text: &str| {
        let text = if stream.is_ottla() { text } else { text.trim() };
        Principal::parse(text).ok_or_else(|| {
            Exception::illegal_argument(match stream.is_plain() {
                true => lacks_type(text),
                false => format!(
                    "expected a string in format principalType:principalName but got {text}"
                ),
            })
        })
    };
    parsed.values(option).into_iter().map(parse).collect()
}

/// Refuses a principal that no client has, because it probably stands for another one.
pub(crate) fn check(text: &str) -> Result<(), Exception> {
    let reason = match text.split_once(':') {
        Some((kind, name)) => mistake(kind, name),
        None => return Err(Exception::illegal_argument(lacks_type(text))),
    };
    reason.map_or(Ok(()), |reason| {
        let message = format!("The principal {} matches no client. {reason}", Quoted(text));
        Err(Exception::illegal_argument(message))
    })
}

fn lacks_type(text: &str) -> String {
    let meant = Quoted(format!("User:{text}"));
    format!(
        "The principal {} has no type. Did you mean {meant}?",
        Quoted(text)
    )
}

/// Types other than `User` are valid, since a broker's plugin may assign them.
fn mistake(kind: &str, name: &str) -> Option<String> {
    let meant = |name: &str| format!("Did you mean {}?", Quoted(format!("User:{name}")));
    let letters = kind.replace(|it: char| !it.is_alphanumeric(), "");
    let is_like_user = closest(&letters.to_lowercase(), ["user"]).is_some();
    if kind != "User" && (is_like_user || kind.is_empty()) {
        Some(meant(name))
    } else if kind.contains(|it: char| !it.is_alphanumeric() && !"._-".contains(it)) {
        Some(meant(&format!("{kind}:{name}")))
    } else if name != "*" && name.ends_with('*') {
        Some(format!(
            "The only wildcard is {kind}:*, which stands for everybody."
        ))
    } else {
        user_names::check(name).err()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principals_of_real_clients_pass() {
        for text in [
            "User:*",
            "User:bob",
            "Group:admins",
            "User:CN=Bob Smith, OU=Sales, O=Acme\\, Inc.",
            "User:*.example.com",
            "User:system:serviceaccount:shop:orders",
        ] {
            assert!(check(text).is_ok(), "{text}");
        }
    }

    #[test]
    fn a_principal_that_stands_for_another_gets_its_correction() {
        for (text, advice) in [
            ("bob", "\"User:bob\"?"),
            ("user:bob", "\"User:bob\"?"),
            ("Users:bob", "\"User:bob\"?"),
            (" User:bob", "\"User:bob\"?"),
            (":bob", "\"User:bob\"?"),
            ("CN=a:b", "\"User:CN=a:b\"?"),
            ("User:User:bob", "\"bob\""),
            ("User: bob", "\"bob\""),
            ("User:", "empty"),
            ("User:app-*", "wildcard"),
            ("User:a,User:b", "several"),
            ("User:CN=a User:CN=b", "several"),
        ] {
            let error = check(text).expect_err(text);
            assert!(error.text().contains(advice), "{text}: {}", error.text());
        }
    }
}
