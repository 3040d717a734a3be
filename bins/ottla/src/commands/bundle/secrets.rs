//! Keeps secrets out of a bundle.
//!
//! S1  a setting's value is shown only if its key is known not to be secret
//! S2  a line of any part that has the value of a secret setting is left out whole. Hiding the value alone would let
//!     readers guess one that is also a word of the message
//! S3  URLs lose their user, password and query

use std::{collections::BTreeSet, fmt::Write as _};

use ottla_config::{ConfigMap, Key, Scope, find};
use ottla_types::text::Escaped;

const HIDDEN: &str = "[hidden]";
/// The parts of an unknown name, or of a JAAS option, that mark its value as secret.
const SECRET_WORDS: [&str; 11] = [
    "pass",
    "secret",
    "token",
    "key",
    "credential",
    "jaas",
    "user.info",
    "user_",
    "connection.string",
    "connection_string",
    "assertion",
];
/// The ends of names whose values only describe a secret.
const PUBLIC_ENDS: [&str; 7] = ["location", "type", "uri", "url", "class", "file", "path"];
/// Shorter values are parts of too many other lines, so S2 matches them only between `=` or a quote and a word's end.
const MIN_LENGTH: usize = 8;

/// The key of a setting, which may have the prefixes of a listener and a mechanism.
fn known(name: &str) -> Option<&'static Key> {
    let prefixed = name.strip_prefix("listener.name.").into_iter();
    let bases = prefixed.flat_map(|rest| {
        rest.match_indices('.')
            .take(2)
            .map(|(at, _)| &rest[at + 1..])
    });
    bases.chain([name]).find_map(|it| find(Scope::Broker, it))
}

fn is_secret(name: &str) -> bool {
    let lower = name.to_lowercase();
    let looks_secret = SECRET_WORDS.iter().any(|it| lower.contains(it))
        && !PUBLIC_ENDS.iter().any(|it| lower.ends_with(it));
    known(name).map_or(looks_secret, Key::is_sensitive)
}

fn is_public(name: &str) -> bool {
    ["super.users", "allow.everyone.if.no.acl.found"].contains(&name)
        || known(name).is_some_and(|it| !it.is_sensitive())
}

/// Whether a setting may be the continuation of a secret, such as a line of a pasted key.
fn is_stray(name: &str, value: &str) -> bool {
    !is_public(name)
        && known(name).is_none()
        && (value.is_empty() || !name.contains('.') || name.contains(char::is_uppercase))
}

/// A setting as a line (S1).
pub(super) fn setting(name: &str, value: &str) -> String {
    if is_stray(name, value) {
        return "[an unknown setting]".to_owned();
    }
    if !is_public(name) {
        return format!("{name}={HIDDEN}");
    }
    let shown = match url_secrets(name, value) {
        // The question mark may be part of a password, or the `@` part of a query.
        [Some(login), _] if login.contains('?') => HIDDEN.to_owned(),
        [login, query] => {
            let rest = query.and_then(|it| value.strip_suffix(it));
            let rest = rest.map_or_else(|| value.to_owned(), |it| format!("{it}{HIDDEN}"));
            login.map_or_else(|| rest.clone(), |it| rest.replacen(it, "[hidden]@", 1))
        }
    };
    format!("{name}={shown}")
}

/// The `user:password@` and the query in the value of a URL setting. The value may be malformed, as that of a node which
/// does not start.
fn url_secrets<'a>(name: &str, value: &'a str) -> [Option<&'a str>; 2] {
    let name = name.to_lowercase();
    if !name.ends_with("url") && !name.ends_with("uri") {
        return [None; 2];
    }
    let login = value.rfind('@').map(|end| &value[..=end]);
    [
        login.map(|login| login.split_once("://").map_or(login, |it| it.1)),
        value.split_once('?').map(|it| it.1),
    ]
}

/// The secret values, line by line.
pub(super) struct Secrets(BTreeSet<String>);

impl Secrets {
    pub(super) fn of<'a>(settings: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let mut values = Vec::new();
        for (name, value) in settings {
            if is_secret(name) {
                values.extend(value.lines());
            }
            values.extend(url_secrets(name, value).into_iter().flatten());
            // JAAS entries, JVM options and connection strings.
            values.extend(
                assignments(value)
                    .filter(|it| is_secret(it.0))
                    .map(|it| it.1),
            );
        }
        let is_text = |it: &&str| {
            !["", "true", "false"].contains(it)
                && it.parse::<u16>().is_err()
                && !it.starts_with("${")
        };
        Self(
            values
                .into_iter()
                .map(str::trim)
                .filter(is_text)
                .map(str::to_owned)
                .collect(),
        )
    }

    /// Adds what S1 hides of the server's other settings, since a start script may print the whole file.
    pub(super) fn with_unknown(mut self, settings: &ConfigMap) -> Self {
        for (name, value) in settings.iter().filter(|it| !is_public(it.0)) {
            if is_stray(name, value) && !name.is_empty() {
                self.0
                    .extend([name.clone(), format!("{name} is not a known")]);
            }
            if !value.is_empty() {
                self.0.insert(format!("{name}={value}"));
                self.0
                    .extend((value.len() >= MIN_LENGTH).then(|| format!("={value}")));
            }
        }
        self
    }

    /// The lines of `text` without secrets (S2, S3) and control characters.
    pub(super) fn remove_from(&self, text: &str) -> String {
        let mut clean = String::new();
        for line in text.lines() {
            let has_secret = self.0.iter().any(|it| has_value(line, it));
            let line = without_url_secrets(line).replace('\t', "  ");
            match has_secret || assigns_password(&line) {
                true => clean.push_str("[a line that may have a secret is left out]\n"),
                false => writeln!(clean, "{}", Escaped(&line)).unwrap_or_default(),
            }
        }
        clean
    }
}

fn has_value(line: &str, value: &str) -> bool {
    let is_whole = |at: usize| {
        line[..at].ends_with(['=', '"', '\''])
            && !line[at + value.len()..]
                .starts_with(|it: char| it.is_alphanumeric() || "._-".contains(it))
    };
    line.match_indices(value)
        .any(|(at, _)| value.len() >= MIN_LENGTH || is_whole(at))
}

/// Whether a line sets a password, as a start script may print one that the configuration no longer has.
fn assigns_password(line: &str) -> bool {
    assignments(line).any(|(name, value)| {
        let name = name.to_lowercase();
        let is_password = [
            "password",
            "passphrase",
            "secret",
            "access.key",
            "access_key",
            "jaas.config",
            "jaas_config",
        ]
        .iter()
        .any(|it| name.ends_with(it))
            // The users of SASL/PLAIN.
            || name.starts_with("user_");
        is_password && !["", "null", HIDDEN].contains(&value.trim_end_matches([',', '}']))
    })
}

/// Each `name=value` and `name="value"` in a text. A name may have quotes too.
fn assignments(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices('=').filter_map(|(at, _)| {
        let before = text[..at].trim_end();
        let name = match before.chars().next_back()? {
            quote @ ('"' | '\'') => before.rsplit(quote).nth(1)?,
            _ => before
                .rsplit(|it: char| !it.is_alphanumeric() && !"._-@$*".contains(it))
                .next()?
                .trim_start_matches(['@', '$', '*']),
        };
        let rest = text[at + 1..].trim_start();
        let value = match rest.chars().next()? {
            quote @ ('"' | '\'') => rest[1..].split(quote).next()?,
            _ => rest.split([' ', ';', '\n']).next()?,
        };
        Some((name, value))
    })
}

fn without_url_secrets(line: &str) -> String {
    let mut parts = line.split("://");
    let mut clean = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (url, rest) = part.split_at(part.find(char::is_whitespace).unwrap_or(part.len()));
        let (url, query) = url
            .split_once('?')
            .map_or((url, ""), |it| (it.0, "?[hidden]"));
        let (user, url) = match url.rsplit_once('@') {
            Some((_, url)) => ("[hidden]@", url),
            // The question mark may be part of a password.
            None if part[..part.len() - rest.len()].contains('@') => (HIDDEN, ""),
            None => ("", url),
        };
        clean.extend(["://", user, url, query, rest]);
    }
    clean
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_keep_only_their_host_and_path() {
        assert_eq!(
            without_url_secrets("at https://a:b@c/d?sig=e, A://f:1,B://g:2 or http://a:b?c@d"),
            "at https://[hidden]@c/d?[hidden] A://f:1,B://g:2 or http://[hidden]?[hidden]"
        );
    }

    #[test]
    fn a_malformed_url_loses_its_login_too() {
        let name = "ottla.console.schema.registry.url";
        for login in [
            "alice:m4rked",
            "https://alice:m4rked m4rked",
            "https://alice:m4rked@m4rked m4rked",
        ] {
            let value = format!("{login}@localhost:1");
            let text = format!("{}\n{value} is no URL", setting(name, &value));
            let text = Secrets::of([(name, &*value)].into_iter()).remove_from(&text);
            assert!(
                text.contains("[hidden]@localhost:1\n") && !text.contains("m4rked"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_malformed_url_loses_its_query_too() {
        let name = "ottla.console.schema.registry.url";
        for value in [
            "azure:/bucket?sv=1&sig=m4rked",
            "a:m4rked@host/?sig=m4rked",
            "host?sig=m4rked@m4rked",
            "a:m4rked?m4rked@host",
        ] {
            let text = format!("{}\n{value} is no URL", setting(name, value));
            let text = Secrets::of([(name, value)].into_iter()).remove_from(&text);
            assert!(text.starts_with(name) && !text.contains("m4rked"), "{text}");
        }
    }

    #[test]
    fn a_password_is_found_after_any_form_of_a_user_name() {
        for name in ["\"user_a@b.c\"", "'user_a b' ", "user_a@b.c", "user_a$"] {
            let option = format!("{name}=\"m4rked-value\"");
            let current =
                Secrets::of([("", &*option)].into_iter()).remove_from("It is m4rked-value");
            let former = Secrets::of([].into_iter()).remove_from(&option);
            assert!(!(current + &former).contains("m4rked"), "{name}");
        }
    }

    #[test]
    fn a_short_secret_does_not_hide_the_lines_that_have_it_as_a_word() {
        let secrets =
            Secrets::of([("sasl.jaas.config", "Module required user_a=\"kafka\";")].into_iter());
        let kept = "kafka_server 1\nssl.key.password=null\n";
        assert_eq!(secrets.remove_from(kept), kept);
        assert!(
            !secrets
                .remove_from("user_a='kafka'\nOLD_PASSWORD=kafka2")
                .contains("kafka")
        );
    }
}
