//! Names of users that probably stand for something else, such as `User:bob` for `bob`.
//!
//! A broker stores a credential, a quota or an ACL under any name, and the entry then applies to nobody. Callers check
//! the names of the entries that they set. They must still show and delete the entries that exist.

use ottla_types::text::{Quoted, is_unprintable};

const QUOTES: [char; 6] = ['"', '\'', '\u{2018}', '\u{2019}', '\u{201c}', '\u{201d}'];

/// Checks the name of a user, which is a principal without `User:`. Subjects of certificates may have commas and blanks.
///
/// # Errors
/// A sentence with the name and its correction.
pub fn check(name: &str) -> Result<(), String> {
    let is_invisible = |it: char| {
        is_unprintable(it)
            || (it.is_whitespace() && it != ' ')
            || matches!(it, '\u{ad}' | '\u{200c}' | '\u{200d}')
    };
    let is_separator = |it: char| matches!(it, ',' | ';' | '|') || it.is_whitespace();
    let has_later_type = (name.split(is_separator).skip(1)).any(|it| without_type(it).is_some());
    let is_list = has_later_type || (name.contains([',', ';']) && !name.contains('='));
    let instead = |meant: &str| format!("Write {} instead.", Quoted(meant));
    let reason = if name.is_empty() {
        "is empty.".to_owned()
    } else if name.trim() != name {
        format!("begins or ends with a blank. {}", instead(name.trim()))
    } else if let Some(character) = name.chars().find(|it| is_invisible(*it)) {
        let code = u32::from(character);
        format!("has the invisible character U+{code:04X}. Type the name again.")
    } else if is_list {
        "looks like several names. Give one at a time.".to_owned()
    } else if let Some(meant) = without_type(name) {
        format!("begins with the type of a principal. {}", instead(meant))
    } else if name.starts_with(QUOTES) && name.ends_with(QUOTES) {
        format!(
            "includes its quotes. {}",
            instead(name.trim_matches(QUOTES))
        )
    } else {
        return Ok(());
    };
    Err(format!("The user name {} {reason}", Quoted(name)))
}

/// Like [`check`], for a user who logs in with SCRAM. Apache Kafka and Ottla accept only ASCII names in that exchange.
///
/// # Errors
/// A sentence with the name and its correction.
pub fn check_for_scram(name: &str) -> Result<(), String> {
    check(name)?;
    match name.is_ascii() {
        true => Ok(()),
        false => Err(format!(
            "The user {} could never log in. Choose a name with only ASCII characters, as SCRAM requires.",
            Quoted(name)
        )),
    }
}

/// The rest of `text` after `User:`, in any case.
fn without_type(text: &str) -> Option<&str> {
    let (kind, name) = text.split_once(':')?;
    kind.trim()
        .eq_ignore_ascii_case("User")
        .then(|| name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_from_all_kinds_of_logins_pass() {
        for name in [
            "bob",
            "jörg",
            "Bob Smith",
            "o'neil",
            "kafka/host@EXAMPLE.COM",
            "CN=Bob Smith, OU=User Services,O=Acme\\, Inc.",
            "system:serviceaccount:shop:user:orders",
            "auth0|5f7c8ec7",
        ] {
            assert_eq!(check(name), Ok(()));
        }
    }

    #[test]
    fn a_name_that_stands_for_another_gets_its_correction() {
        for (name, advice) in [
            ("", "is empty"),
            ("User:bob", "Write \"bob\""),
            ("user: bob", "Write \"bob\""),
            ("bob ", "Write \"bob\""),
            ("bob\u{a0}", "Write \"bob\""),
            ("“bob”", "Write \"bob\""),
            ("b\u{200b}ob", "U+200B"),
            ("ann,bob", "several"),
            ("CN=ann;User:CN=bob", "several"),
        ] {
            let reason = check(name).expect_err(name);
            assert!(reason.contains(advice), "{reason}");
        }
    }

    #[test]
    fn a_scram_user_needs_an_ascii_name() {
        assert_eq!(check_for_scram("bob@example.com"), Ok(()));
        assert!(check_for_scram("jörg").is_err_and(|it| it.contains("never log in")));
        assert!(check_for_scram("User:bob").is_err());
    }
}
