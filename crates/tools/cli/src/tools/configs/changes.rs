//! The keys that `--alter` sets and deletes.

use ottla_types::units;
use ottla_types::{java::sort_like_hash_map, text::Quoted};

use super::entities::EntityType;
use crate::{
    args::{
        options::Parsed,
        slips::{check_entries, has_secret},
    },
    java::exception::Exception,
    properties,
};

const BAD_FORMAT: &str = "requirement failed: Invalid entity config: all configs to be added must be in the format \"key=val\" or  \"key=[val1,val2]\" to group values which contain commas.";

/// The changes to one entity. Values may be passwords, so there is no `Debug`.
#[derive(Default)]
pub(super) struct Changes {
    /// Keys with their new values, each key once.
    pub(super) added: Vec<(String, String)>,
    pub(super) deleted: Vec<String>,
}

impl Changes {
    pub(super) fn of(parsed: &Parsed, entity_type: EntityType) -> Result<Self, Exception> {
        let mut all = match parsed.value("add-config-file")? {
            // References to `config.providers` are for the broker to resolve.
            Some(path) => properties::load_verbatim(path)?,
            None => ottla_config::Properties::default(),
        };
        if let Some((key, _, line)) = all.contradicted().next() {
            return Err(Exception::illegal_argument(format!(
                "The file of --add-config-file has {} on line {line}, and again with another value. Give it once.",
                Quoted(key)
            )));
        }
        if let Some(list) = parsed.value("add-config")? {
            let pairs = pairs(list).ok_or_else(|| Exception::illegal_argument(BAD_FORMAT))?;
            check_entries(
                "--add-config",
                pairs.iter().map(|(key, value)| (key, value)),
            )?;
            for (key, value) in pairs {
                all.set(key, value);
            }
        }
        let mut added: Vec<_> = all
            .iter()
            .map(|(key, value)| {
                // A broker's other keys may belong to a plugin, which has its own syntax.
                let is_kafkas = entity_type != EntityType::Brokers || key.starts_with("log.");
                let number = units::convert(key, value).filter(|_| is_kafkas);
                (
                    key.to_owned(),
                    number.map_or_else(|| value.to_owned(), |it| it.to_string()),
                )
            })
            .collect();
        sort_like_hash_map(&mut added, |(key, _)| key);
        let punctuation = match entity_type {
            // Ottla's loggers are named after Rust modules.
            EntityType::BrokerLoggers => "$._-:",
            _ => "$._-",
        };
        let is_valid = |key: &str| {
            key.chars()
                .all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
        };
        if let Some((key, _)) = added.iter().find(|(key, _)| !is_valid(key)) {
            return Err(Exception::illegal_argument(format!(
                "Invalid character found for config key: {key}"
            )));
        }
        let deleted = parsed.separated("delete-config").into_iter();
        let deleted = Vec::from_iter(deleted.map(|key| key.trim().to_owned()));
        if let Some((key, _)) = added.iter().find(|(key, _)| deleted.contains(key)) {
            return Err(Exception::illegal_argument(format!(
                "{} is both set and deleted. Leave one of them out.",
                Quoted(key)
            )));
        }
        Ok(Self { added, deleted })
    }

    pub(super) fn added_keys(&self) -> impl Iterator<Item = &str> {
        self.added.iter().map(|(key, _)| key.as_str())
    }

    pub(super) fn deleted_keys(&self) -> impl Iterator<Item = &str> {
        self.deleted.iter().map(String::as_str)
    }
}

/// Parses `k1=v1,k2=[a,b]`. Returns `None` if an element is not one key and one value.
fn pairs(list: &str) -> Option<Vec<(&str, String)>> {
    let mut elements = split_outside_brackets(list, ',');
    while elements.len() > 1 && elements.last() == Some(&"") {
        elements.pop();
    }
    let pair = |element| match split_outside_brackets(element, '=')[..] {
        [key, value] => Some((key.trim(), value.replace(['[', ']'], "").trim().to_owned())),
        _ => None,
    };
    elements.into_iter().map(pair).collect()
}

/// Splits at each `separator` that is not followed by `]` before the next `[`.
fn split_outside_brackets(text: &str, separator: char) -> Vec<&str> {
    let (mut parts, mut end, mut is_inside) = (Vec::new(), text.len(), false);
    for (at, character) in text.char_indices().rev() {
        match character {
            ']' => is_inside = true,
            '[' => is_inside = false,
            _ if character == separator && !is_inside => {
                parts.push(&text[at + 1..end]);
                end = at;
            }
            _ => {}
        }
    }
    parts.push(&text[..end]);
    parts.reverse();
    parts
}

/// The command line for an error message, without the arguments that contain a password or a key.
pub(super) fn without_secrets(arguments: &[String]) -> Vec<&str> {
    let shown = arguments.iter().map(String::as_str);
    shown
        .map(|it| if has_secret(it) { "[hidden]" } else { it })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_protect_commas_and_equals_signs() {
        let parsed = pairs("a = 1, b=[x,y=z] ,c=,").expect("valid");
        let expected = [("a", "1"), ("b", "x,y=z"), ("c", "")];
        assert_eq!(parsed, expected.map(|(key, value)| (key, value.to_owned())));
        for list in ["", "a", "a=x,y", "a=b=c", "a=1,,b=2"] {
            assert_eq!(pairs(list), None, "{list}");
        }
    }

    #[test]
    fn passwords_are_left_out_of_error_messages() {
        let arguments = [
            "--user",
            "password",
            "--add-config",
            "SCRAM-SHA-256=[password=x]",
        ];
        let arguments = arguments.map(str::to_owned);
        assert_eq!(
            without_secrets(&arguments),
            ["--user", "password", "--add-config", "[hidden]"]
        );
    }
}
