//! Reads the properties that a user gives to a client, a reader or a formatter, and refuses the slips in them.
//!
//! Under the name `ottla`, every slip is refused. Under the names of Apache Kafka's scripts, only a slip that can lose data or
//! grant access is. A client's file may hold the keys of other programs, but the command line may not. Values may be secret, so
//! messages show only those of switches.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, fmt::Display, path::Path};

use ottla_config::{Properties, key_before_blank, near_miss};
use ottla_types::text::{Escaped, Quoted};

use super::{
    keys::{Owner, is_foreign},
    load_verbatim, support,
};
use crate::{io::Sink, java::exception::Exception};

/// The client properties that are safe by default, so that only a second value can do harm.
const SAFE_BY_DEFAULT: [&str; 2] = ["acks", "enable.idempotence"];

/// The properties in `file`, overridden by the `KEY=VALUE` `arguments`. References to providers are not resolved.
pub(crate) fn read(
    owner: Owner,
    file: Option<&str>,
    arguments: &[&str],
    err: &Sink,
) -> Result<Properties, Exception> {
    let properties = file.map(load_verbatim).transpose()?.unwrap_or_default();
    merge(owner, file.unwrap_or_default(), properties, arguments, err)
}

/// Like [`read`], for the `properties` that the caller has read from `path`.
pub(crate) fn merge(
    owner: Owner,
    path: &str,
    mut properties: Properties,
    arguments: &[&str],
    err: &Sink,
) -> Result<Properties, Exception> {
    let check = Check {
        owner,
        is_strict: err.is_ottla(),
    };
    check.file(path, &properties)?;
    let mut typed = BTreeMap::new();
    for argument in arguments {
        let (key, value) = match argument.split_once('=') {
            Some((key, value)) if !key.is_empty() => (key, value),
            None if !check.is_strict && !argument.is_empty() => (*argument, ""),
            _ => return Err(refusal(owner, argument, "must have the form KEY=VALUE.")),
        };
        let is_repeated = typed.insert(key, value).is_some_and(|it| it != value);
        if is_repeated && check.refuses_second_value(key) {
            let reason = "is given twice, with different values. Remove one.";
            return Err(refusal(owner, key, reason));
        }
        if let Some(reason) = check.slip(key, value, true) {
            return Err(refusal(owner, key, reason));
        }
        properties.set(key, value);
    }
    Ok(properties)
}

/// Refuses the slips in the client `properties` from the file at `path`, for a command that is no tool.
///
/// # Errors
/// A sentence with the line, the key and the correction.
pub fn check_client_file(path: &Path, properties: &Properties) -> Result<(), String> {
    let check = Check {
        owner: Owner::Client,
        is_strict: true,
    };
    // These commands may name a schema registry in an option.
    let result = (check.file(&path.to_string_lossy(), properties))
        .and_then(|()| support::require_protocol(properties, true));
    result.map_err(|exception| exception.text().to_owned())
}

struct Check {
    owner: Owner,
    /// Whether harmless slips are refused too.
    is_strict: bool,
}

impl Check {
    fn file(&self, path: &str, properties: &Properties) -> Result<(), Exception> {
        let refuse = |key: &str, reason: String| {
            let (path, line) = (Escaped(path), properties.line_of(key).unwrap_or(1));
            let text = refusal(self.owner, key, reason);
            let text = format!("{path}, line {line}: {}", text.text());
            Err(Exception::config(text))
        };
        let contradiction = properties
            .contradicted()
            .find(|(key, ..)| self.refuses_second_value(key));
        if let Some((key, _, line)) = contradiction {
            let reason = format!("has another value on line {line}. Remove one of the lines.");
            return refuse(key, reason);
        }
        for (key, value) in properties.iter() {
            if let Some(reason) = self.slip(key, value, false) {
                return refuse(key, reason);
            }
        }
        Ok(())
    }

    fn refuses(&self, key: &str) -> bool {
        self.is_strict || (self.owner.keys().contains(key) && self.owner.is_critical(key))
    }

    fn refuses_second_value(&self, key: &str) -> bool {
        self.refuses(key) || (self.owner == Owner::Client && SAFE_BY_DEFAULT.contains(&key))
    }

    /// The reason to refuse one property. `is_typed` says that it is on the command line.
    fn slip(&self, key: &str, value: &str, is_typed: bool) -> Option<String> {
        let owner = self.owner;
        if owner.keys().contains(key) {
            let is_boolean = ["true", "false"].map(|it| value.trim().eq_ignore_ascii_case(it));
            let is_invalid = owner.is_switch(key) && !is_boolean.contains(&true);
            return (is_invalid && self.refuses(key))
                .then(|| format!("is {}. Write {key}=true or {key}=false.", Quoted(value)));
        }
        let is_shared_file = owner == Owner::Client && !is_typed;
        let is_provider = key == "config.providers" || key.starts_with("config.providers.");
        if is_provider || (is_shared_file && is_foreign(key)) {
            return None;
        }
        if let Some(other) = owner_of(key, owner) {
            return self.is_strict.then(|| misplaced(other, key));
        }
        let known = || owner.keys().iter().map(String::as_str);
        let meant = key_before_blank(key, value, known()).or_else(|| near_miss(key, known()));
        match meant.filter(|_| !is_foreign(key)) {
            Some(meant) => self
                .refuses(meant)
                .then(|| format!("is unknown. Did you mean {meant}?")),
            None => (self.is_strict && !is_shared_file)
                .then(|| "is not one that this tool reads. Remove it.".to_owned()),
        }
    }
}

/// The first owner of `key` other than `given_to`.
fn owner_of(key: &str, given_to: Owner) -> Option<Owner> {
    let mut others = Owner::ALL.into_iter().filter(|other| *other != given_to);
    others.find(|other| other.keys().contains(key))
}

fn misplaced(owner: Owner, key: &str) -> String {
    let tool = match owner {
        Owner::Client => "",
        Owner::Reader if Owner::Formatter.keys().contains(key) => {
            return "belongs to the reader or the formatter. Give it with --reader-property or --formatter-property.".to_owned();
        }
        Owner::Reader => " of the console producer",
        Owner::Formatter => " of the console consumers",
    };
    let (name, option) = (owner.name(), owner.option());
    format!("belongs to the {name}. Give it with {option}{tool}.")
}

/// The error for the property `key` of `owner`. `reason` continues the sentence.
pub(crate) fn refusal(owner: Owner, key: &str, reason: impl Display) -> Exception {
    let owner = owner.name();
    Exception::config(format!("The {owner} property {} {reason}", Quoted(key)))
}

/// Refuses a critical property that is given only to the wrong one of the `client` and the reader or formatter `owner`.
///
/// Apache Kafka's scripts accept one file for both, so this is the only check of misplaced keys under their names.
pub(crate) fn check_places(
    owner: Owner,
    own: &Properties,
    client: &Properties,
) -> Result<(), Exception> {
    let sides = [(owner, own), (Owner::Client, client)];
    for [(wrong, given), (right, needed)] in [sides, [sides[1], sides[0]]] {
        for (key, value) in given.iter() {
            let is_at_home =
                wrong.keys().contains(key) || (wrong == Owner::Client && is_foreign(key));
            let is_lost = needed.get(key).map(str::trim) != Some(value.trim());
            if !is_at_home && is_lost && right.keys().contains(key) && right.is_critical(key) {
                return Err(refusal(wrong, key, misplaced(right, key)));
            }
        }
    }
    Ok(())
}

/// Whether `key` is set, and does not come from a file. Before a tool adds its defaults, it is then on the command line.
pub(crate) fn is_typed(properties: &Properties, key: &str) -> bool {
    properties.get(key).is_some() && properties.line_of(key).is_none()
}

/// Under the name `ottla`, refuses a command line that gives `key` another value than the `value` of `--option`.
pub(crate) fn check_option(
    owner: Owner,
    properties: &Properties,
    key: &str,
    option: &str,
    value: &str,
    err: &Sink,
) -> Result<(), Exception> {
    if err.is_ottla() && is_typed(properties, key) && properties.get(key) != Some(value) {
        let reason = format_args!("contradicts --{option}. Remove one of them.");
        return Err(refusal(owner, key, reason));
    }
    Ok(())
}

/// Sets `key` to the `value` of `--option`, after [`check_option`].
pub(crate) fn set_option(
    owner: Owner,
    properties: &mut Properties,
    key: &str,
    option: &str,
    value: &str,
    err: &Sink,
) -> Result<(), Exception> {
    check_option(owner, properties, key, option, value, err)?;
    properties.set(key, value);
    Ok(())
}

/// Refuses the first of the `properties` for which `missing` names an addition without which it has no effect.
pub(crate) fn require_effects(
    owner: Owner,
    properties: &Properties,
    missing: impl Fn(&str) -> Option<&'static str>,
) -> Result<(), Exception> {
    let mut keys = properties.iter().map(|(key, _)| key);
    match keys.find_map(|key| Some((key, missing(key)?))) {
        Some((key, addition)) => {
            let reason = format_args!("has no effect without {addition}.");
            Err(refusal(owner, key, reason))
        }
        None => Ok(()),
    }
}

/// Whether a switch is on.
pub(crate) fn is_on(properties: &Properties, key: &str) -> bool {
    let value = properties.get(key);
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}
