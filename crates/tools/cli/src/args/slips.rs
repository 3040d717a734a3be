//! Slips that a parser accepts, although the user probably means something else.
//!
//! Responsible for the rules that all three parsers share: options with typographic dashes, options that are taken as the
//! value of another one, and repeats with another value. Not responsible for deciding to which commands the rules apply.
//!
//! I1  a message shows no value of an option or entry, since any value may be a secret

use std::{collections::BTreeMap, fmt};

use clap::Command;
use ottla_types::text::{Escaped, Quoted, is_unprintable};

use super::suggest::closest;
use crate::java::exception::Exception;

/// The reason why a command line is refused, and its correction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Slip {
    pub(crate) message: String,
    pub(crate) remedy: String,
}

impl fmt::Display for Slip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.message, self.remedy)
    }
}

impl From<Slip> for Exception {
    fn from(slip: Slip) -> Self {
        Self::illegal_argument(slip.to_string())
    }
}

/// The meaning of an option that is given several times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repeat {
    /// The option has one value, so the values must be equal.
    Single,
    /// All values count.
    List,
    /// Each value is a key, this separator and the key's value. The values of one key must be equal.
    Entries(char),
}

/// An option and its values, at one place of a command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Occurrence {
    /// The long name, without dashes.
    pub(crate) option: String,
    pub(crate) values: Vec<String>,
    /// Whether the value is in the option's own word, as in `--key=-x`.
    pub(crate) is_joined: bool,
    pub(crate) repeat: Repeat,
}

/// Checks the options of a command line. `command` has the names of all options.
pub(crate) fn check_options(command: &Command, occurrences: &[Occurrence]) -> Result<(), Slip> {
    let separate = occurrences.iter().filter(|it| !it.is_joined);
    for Occurrence { option, values, .. } in separate {
        // A no-break space does not end a word in a shell.
        let is_odd_space = |it: char| it.is_whitespace() && !it.is_ascii();
        let mut pieces = values.iter().flat_map(|it| it.split(is_odd_space));
        if let Some(piece) = pieces.find(|it| names_option(command, it)) {
            let typed = Quoted(without_value(piece));
            let advice = match retyped(piece) {
                Some(meant) => format!("Type {meant} again, with ordinary hyphens and blanks"),
                None => format!("Give --{option} its value"),
            };
            return Err(Slip {
                message: format!("{typed} would be read as a value of --{option}."),
                remedy: format!("{advice}. If it is the value, write --{option}=VALUE."),
            });
        }
    }
    check_repeats(occurrences)
}

fn check_repeats(occurrences: &[Occurrence]) -> Result<(), Slip> {
    let singles = occurrences.iter().filter(|it| it.repeat == Repeat::Single);
    if let Some(option) = contradicted(singles.map(|it| (&it.option, &it.values))) {
        return Err(Slip {
            message: format!("--{option} is given several times, with different values."),
            remedy: "Give it once.".to_owned(),
        });
    }
    let mut entries = Vec::new();
    for occurrence in occurrences {
        if let Repeat::Entries(separator) = occurrence.repeat {
            entries.extend(occurrence.values.iter().map(|text| {
                let (key, value) = text.split_once(separator).unwrap_or((text, ""));
                ((&occurrence.option, key.trim()), value.trim())
            }));
        }
    }
    contradicted(entries).map_or(Ok(()), |(option, key)| {
        Err(repeated_entry(&format!("--{option}"), key))
    })
}

/// Refuses a key that has two different values. `place` names the option or the file with the entries.
pub(crate) fn check_entries<K: Ord + fmt::Display, V: PartialEq>(
    place: &str,
    entries: impl IntoIterator<Item = (K, V)>,
) -> Result<(), Slip> {
    contradicted(entries).map_or(Ok(()), |key| Err(repeated_entry(place, key)))
}

fn repeated_entry(place: &str, key: impl fmt::Display) -> Slip {
    let key = Quoted(key);
    Slip {
        message: format!("{key} is given several times in {place}, with different values."),
        remedy: "Give it once.".to_owned(),
    }
}

/// The first key that is repeated with another value.
fn contradicted<K: Ord, V: PartialEq>(entries: impl IntoIterator<Item = (K, V)>) -> Option<K> {
    let mut seen = BTreeMap::new();
    for (key, value) in entries {
        if seen.get(&key).is_some_and(|first| *first != value) {
            return Some(key);
        }
        seen.insert(key, value);
    }
    None
}

/// Refuses an operand that is an option with altered dashes. Operands after `--` need no check.
pub(crate) fn check_operand(word: &str) -> Result<(), Slip> {
    retyped(word).map_or(Ok(()), |meant| {
        Err(Slip {
            message: format!(
                "{} is not an option, since it does not begin with ordinary hyphens.",
                Quoted(without_value(word))
            ),
            remedy: format!("Did you mean {meant}?"),
        })
    })
}

/// Whether `word` has a password or a key as the value of a setting.
pub(crate) fn has_secret(word: &str) -> bool {
    const SECRETS: [&str; 4] = ["password", "jaas.config", "keystore.key", "secret"];
    word.contains('=') && SECRETS.iter().any(|it| word.contains(it))
}

/// The hyphen, or a character that word processors and web pages put in its place.
const fn is_dash(character: char) -> bool {
    matches!(
        character,
        '-' | '\u{ad}' | '\u{2010}'
            ..='\u{2015}' | '\u{2043}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}'
    )
}

fn without_value(word: &str) -> &str {
    word.split('=').next().unwrap_or(word)
}

/// The dashes and the name of a word in the form of an option. Blanks and invisible characters may precede the dashes.
fn split_dashes(word: &str) -> Option<(&str, &str)> {
    let word = without_value(word);
    let name =
        word.trim_start_matches(|it| is_dash(it) || is_unprintable(it) || it.is_whitespace());
    let dashes = &word[..word.len() - name.len()];
    let is_option =
        dashes.ends_with(is_dash) && name.starts_with(|it: char| it.is_ascii_alphabetic());
    is_option.then_some((dashes, name))
}

/// The option that `word` stands for, if it begins with anything but hyphens.
fn retyped(word: &str) -> Option<String> {
    let (_, name) = split_dashes(word).filter(|(dashes, _)| dashes.contains(|it| it != '-'))?;
    let hyphens = if name.len() == 1 { "-" } else { "--" };
    let name = name.replace(is_dash, "-");
    Some(format!("{hyphens}{}", Escaped(name)))
}

/// Whether `word` is an option of `command` or of a sub-command, perhaps misspelt or with altered dashes.
fn names_option(command: &Command, word: &str) -> bool {
    let Some((dashes, name)) = split_dashes(word) else {
        return false;
    };
    let name = name.replace(is_dash, "-");
    let commands = || std::iter::once(command).chain(command.get_subcommands());
    let options = || commands().flat_map(Command::get_arguments);
    let is_known = options().any(|option| {
        option.get_long() == Some(&name)
            || option.get_short().is_some_and(|it| name.parse() == Ok(it))
    });
    // Names of topics and groups may begin with one hyphen.
    is_known || dashes != "-" && closest(&name, options().filter_map(clap::Arg::get_long)).is_some()
}
