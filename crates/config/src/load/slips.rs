//! Mistakes that show only in the way in which settings are written: broken lines, repeated lines and unresolved references.

use std::{collections::BTreeMap, sync::LazyLock};

use regex::Regex;

use super::environment::FURTHER_LINE;
use crate::{
    error::{Mistake, Origin},
    mistakes::{Protection, is_foreign},
    node::{broker::BrokerConfig, listeners::PROTOCOL_MAP},
    properties::{
        Properties,
        providers::{is_store_secret, next_reference},
    },
    schema::{
        key::Key,
        table::{base_name, find},
        value::{Value, split_list},
    },
    terms::{ConfigMap, Scope},
    topic::deletion_key,
};

/// The slips in the settings of `config`. `resolved` has the keys whose references were replaced, with their text as it is
/// written.
pub(super) fn find_all(
    config: &BrokerConfig,
    file: &Properties,
    origins: &BTreeMap<String, Origin>,
    resolved: &ConfigMap,
) -> Vec<Mistake> {
    let mut repeated = repeated_lines(file);
    repeated.extend(overruled_retention(config, origins));
    // No line counts for a key that a variable or an override sets.
    repeated.retain(|mistake| matches!(origins.get(&mistake.key), Some(Origin::Line(_))));
    [
        stray_lines(config, file, origins),
        repeated,
        unresolved_references(config, resolved),
    ]
    .concat()
}

fn is_secret(name: &str) -> bool {
    find(Scope::Broker, base_name(name)).is_some_and(Key::is_sensitive) || is_store_secret(name)
}

/// Lines that are the rest of the previous value, such as a pasted PEM key or a list that continues without a backslash.
fn stray_lines(
    config: &BrokerConfig,
    file: &Properties,
    origins: &BTreeMap<String, Origin>,
) -> Vec<Mistake> {
    // Neither Base64, nor the name of a JAAS option, nor a listener's name has a dot, while real keys do.
    let is_stray = |key: &str| !key.contains('.') && config.is_unknown_key(key) && !is_foreign(key);
    let stray = |key: &str, problem: String| {
        Mistake::new(
            key,
            problem,
            "End each line of the value but the last with a backslash.",
        )
    };
    let mut entries = Vec::from_iter(file.iter());
    entries.sort_by_key(|(key, _)| file.line_of(key));
    let mut mistakes = Vec::new();
    let mut unfinished = None;
    for (key, value) in entries {
        match unfinished {
            Some(owner) if is_stray(key) => {
                mistakes.push(stray(
                    key,
                    format!("the value of {owner} seems to continue"),
                ));
            }
            _ => {
                unfinished =
                    (is_secret(key) || value.trim_end().ends_with([',', ';'])).then_some(key)
            }
        }
    }
    for (key, origin) in origins {
        if matches!(origin, Origin::Variable(name) if name.starts_with(FURTHER_LINE))
            && is_stray(key)
        {
            mistakes.push(stray(key, "the value seems to continue".to_owned()));
        }
    }
    mistakes
}

/// Lines that contradict an earlier line.
fn repeated_lines(file: &Properties) -> Vec<Mistake> {
    let replaced = file.contradicted().filter(|(name, earlier, _)| {
        file.get(name)
            .is_some_and(|last| contradicts(name, earlier, last))
    });
    let mistake = |(name, _, line)| {
        let problem = format!("{name} has another value than on line {line}");
        Mistake::new(name, problem, "Remove one of the two lines.")
    };
    replaced.map(mistake).collect()
}

/// A line of the file with a longer retention than another line that takes precedence, since it has a smaller unit.
fn overruled_retention(
    config: &BrokerConfig,
    origins: &BTreeMap<String, Origin>,
) -> Option<Mistake> {
    let units = find(Scope::Topic, "retention.ms")?.synonyms.iter().copied();
    let mut written = units.filter_map(|name| {
        let Origin::Line(line) = origins.get(name)? else {
            return None;
        };
        let millis = config.values().millis(&[name])?;
        Some((name, line, if millis < 0 { i64::MAX } else { millis }))
    });
    let (ruling, line, kept) = written.next()?;
    let is_default =
        |name| config.value(name) == find(Scope::Broker, name).map(Key::default_value).as_ref();
    let (name, ..) = written.find(|(name, _, millis)| *millis > kept && !is_default(name))?;
    let problem = format!(
        "{name} has no effect, since {ruling} on line {line} keeps records for a shorter time"
    );
    Some(Mistake::new(name, problem, "Remove one of the two lines."))
}

/// Overrides that contradict an earlier override.
pub(super) fn repeated_overrides(overrides: &[(String, String)]) -> Vec<Mistake> {
    let last = ConfigMap::from_iter(overrides.iter().cloned());
    let replaced = overrides
        .iter()
        .filter(|(name, earlier)| contradicts(name, earlier, &last[name]));
    let mistake = |(name, _): &(String, String)| {
        Mistake::new(
            name,
            format!("{name} has two values in --override"),
            "Remove one of them.",
        )
    };
    replaced.map(mistake).collect()
}

/// Whether the `last` value of a key replaces an `earlier` retention or list of super users, or turns a protection off.
///
/// In all other cases the last value counts, as in Apache Kafka, since people and Helm charts append to sample files.
fn contradicts(name: &str, earlier: &str, last: &str) -> bool {
    let is_default = find(Scope::Broker, base_name(name)).is_some_and(|key| {
        key.parse(earlier)
            .is_ok_and(|value| value == key.default_value())
    });
    let asks = |text| Protection::asked_by(name, text).is_some();
    let matters =
        deletion_key(name).is_some() || asks(earlier) && (!asks(last) || name == "super.users");
    (matters || name == PROTOCOL_MAP && opens_listener(earlier, last))
        && !is_default
        && earlier.trim() != last.trim()
}

/// Whether the `last` protocol map gives PLAINTEXT to a listener that had another protocol in the `earlier` one.
fn opens_listener(earlier: &str, last: &str) -> bool {
    let [earlier, last] = [earlier, last].map(|map| split_list(&map.to_uppercase()));
    let mut pairs = earlier.iter().filter_map(|entry| entry.rsplit_once(':'));
    pairs.any(|(listener, protocol)| {
        protocol != "PLAINTEXT" && last.contains(&format!("{listener}:PLAINTEXT"))
    })
}

/// Values that would be used as written, although they refer to a provider or a variable.
fn unresolved_references(config: &BrokerConfig, resolved: &ConfigMap) -> Vec<Mistake> {
    static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"\$\{[A-Z_][A-Z0-9_]*\}").expect("invariant: the tests compile it")
    });
    let providers = config
        .value("config.providers")
        .map(Value::items)
        .unwrap_or_default();
    let is_provider = |name: &str| providers.iter().any(|provider| provider == name);
    let given = config.layers().fixed.iter();
    let read = given.filter(|(name, _)| !config.is_unknown_key(name));
    read.filter_map(|(name, text)| {
        let written = resolved.get(name).unwrap_or(text);
        let mut references = std::iter::successors(next_reference(written), |(.., after)| next_reference(after));
        let (cause, correction) = if references.any(|(_, provider, ..)| !is_provider(provider)) {
            (
                "a provider that config.providers does not list",
                "Declare the provider. To use such text literally, read it from a file with a provider.",
            )
        } else if is_secret(name) && VARIABLE.is_match(written) {
            (
                "a variable, which nothing replaces",
                "Read the variable with EnvVarConfigProvider, as ${PROVIDER:VARIABLE}.",
            )
        } else {
            return None;
        };
        Some(Mistake::new(name, format!("{name} would be used as written, but refers to {cause}"), correction))
    })
    .collect()
}
