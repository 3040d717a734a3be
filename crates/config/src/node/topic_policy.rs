//! [`TopicPolicy`]: the operator's rules for topics, in place of Apache Kafka's policy classes.

use std::{cmp::Ordering, fmt};

use ottla_types::{
    system_topics::{Protection, SystemTopic},
    text::{Escaped, Quoted},
};
use regex::Regex;
use thiserror::Error;

use super::values::Values;
use crate::{
    error::{ConfigError, Reason},
    schema::{key::Key, table::find, value::Value},
    terms::{Scope, Type},
};

const NAME: &str = "ottla.topic.policy.name.pattern";
const EXEMPT: &str = "ottla.topic.policy.exempt.pattern";
/// The only dynamic key of the policy.
pub(super) const PROTECTED: &str = "ottla.protected.topics.pattern";
const PARTITIONS: &str = "ottla.topic.policy.partitions";
const REPLICATION_FACTOR: &str = "ottla.topic.policy.replication.factor";
const CONFIGS: &str = "ottla.topic.policy.configs";

/// The keys for which a negative value means no limit, and so is above every maximum.
const UNLIMITED_IF_NEGATIVE: [&str; 2] = ["retention.ms", "retention.bytes"];

/// The rules for the names, sizes and configurations of topics. Every check passes for an exempt topic.
#[derive(Debug)]
#[non_exhaustive]
pub struct TopicPolicy {
    /// The pattern as it was given, and as it is applied to a whole name.
    name: Option<(String, Regex)>,
    exempt: Option<(String, Regex)>,
    protected: Option<(String, Regex)>,
    partitions: Option<Range>,
    replication_factor: Option<Range>,
    configs: Vec<(&'static Key, Allowed)>,
}

/// The reason why the [`TopicPolicy`] refuses a change, for the client.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
#[non_exhaustive]
pub struct PolicyViolation(String);

#[derive(Debug)]
enum Allowed {
    Range(Range),
    Values(Vec<Value>),
}

/// The least and the greatest value, which both belong to the range.
#[derive(Debug)]
struct Range(Option<Value>, Option<Value>);

impl TopicPolicy {
    pub(crate) fn of(values: &Values) -> Result<Self, ConfigError> {
        fn setting<T>(
            values: &Values,
            key: &str,
            parse: fn(&str) -> Result<T, String>,
        ) -> Result<Option<T>, ConfigError> {
            let text = values.find(key).and_then(Value::to_text);
            text.map(|it| parse(&it).map_err(|reason| invalid(key, &it, reason)))
                .transpose()
        }
        let counts = |text: &str| Range::parse(text, Type::Int);
        let rules = values.find(CONFIGS).map_or(&[][..], Value::items).iter();
        let rules = rules.map(|it| config_rule(it).map_err(|reason| invalid(CONFIGS, it, reason)));
        Ok(Self {
            name: setting(values, NAME, pattern)?,
            exempt: setting(values, EXEMPT, pattern)?,
            protected: setting(values, PROTECTED, pattern)?,
            partitions: setting(values, PARTITIONS, counts)?,
            replication_factor: setting(values, REPLICATION_FACTOR, counts)?,
            configs: rules.collect::<Result<_, _>>()?,
        })
    }

    /// Checks the name of a new topic.
    ///
    /// # Errors
    /// The name does not match `ottla.topic.policy.name.pattern`.
    pub fn check_name(&self, topic: &str) -> Result<(), PolicyViolation> {
        match &self.name {
            Some((text, regex)) if !regex.is_match(topic) => {
                self.refuse(topic, format_args!("a name that matches {text}"), NAME)
            }
            _ => Ok(()),
        }
    }

    /// Checks the number of partitions that a topic is to have.
    ///
    /// # Errors
    /// The number is outside `ottla.topic.policy.partitions`.
    pub fn check_partitions(&self, topic: &str, count: i32) -> Result<(), PolicyViolation> {
        match &self.partitions {
            Some(range) if !range.contains(&Value::Int(count)) => self.refuse(
                topic,
                format_args!("{range} partitions, not {count}"),
                PARTITIONS,
            ),
            _ => Ok(()),
        }
    }

    /// Checks the number of replicas that a partition of a topic is to have.
    ///
    /// # Errors
    /// The number is outside `ottla.topic.policy.replication.factor`.
    pub fn check_replication_factor(&self, topic: &str, count: i32) -> Result<(), PolicyViolation> {
        match &self.replication_factor {
            Some(range) if !range.contains(&Value::Int(count)) => self.refuse(
                topic,
                format_args!("{range} replicas, not {count}"),
                REPLICATION_FACTOR,
            ),
            _ => Ok(()),
        }
    }

    /// Checks a configuration that is to be set for a topic.
    ///
    /// # Errors
    /// The value breaks a rule of `ottla.topic.policy.configs`.
    pub fn check_config(&self, topic: &str, name: &str, text: &str) -> Result<(), PolicyViolation> {
        let mut rules = self.configs.iter().filter(|(key, _)| key.name == name);
        match rules
            .find(|(key, allowed)| !key.parse(text).is_ok_and(|it| allowed.contains(key, it)))
        {
            Some((_, allowed)) => self.refuse(
                topic,
                format_args!("{name} to be {allowed}, not {}", Quoted(text)),
                CONFIGS,
            ),
            None => Ok(()),
        }
    }

    /// The message for the client if `ottla.protected.topics.pattern` forbids the deletion of a topic.
    #[doc(hidden)]
    #[must_use]
    pub fn deletion_refusal(&self, topic: &str) -> Option<String> {
        let (text, regex) = self.protected.as_ref()?;
        let is_disposable =
            SystemTopic::named(topic).is_some_and(|it| it.protection == Protection::Disposable);
        (regex.is_match(topic) && !is_disposable).then(|| {
            format!(
                "The topic is protected by {PROTECTED}={}. To delete it, first set a pattern that does not match it: \
                 ottla configs --alter --entity-type brokers --entity-default --add-config '{PROTECTED}=[PATTERN]'",
                Escaped(text)
            )
        })
    }

    fn refuse(
        &self,
        topic: &str,
        need: fmt::Arguments<'_>,
        key: &str,
    ) -> Result<(), PolicyViolation> {
        if SystemTopic::named(topic).is_some()
            || self.exempt.as_ref().is_some_and(|it| it.1.is_match(topic))
        {
            return Ok(());
        }
        Err(PolicyViolation(format!(
            "Topic '{}' needs {need} ({key}).",
            Escaped(topic)
        )))
    }
}

fn invalid(key: &str, text: &str, reason: String) -> ConfigError {
    ConfigError::invalid(key, text, Reason::NotHonoured(reason))
}

fn pattern(text: &str) -> Result<(String, Regex), String> {
    // The pattern is checked alone too, since `a)(b` is valid between parentheses.
    let whole = Regex::new(text).and_then(|_| Regex::new(&format!(r"\A(?:{text})\z")));
    let whole = whole.map_err(|error| {
        error
            .to_string()
            .rsplit("error: ")
            .next()
            .unwrap_or_default()
            .to_owned()
    })?;
    Ok((text.to_owned(), whole))
}

/// Parses `KEY=MIN..MAX` or `KEY=VALUE|VALUE`.
fn config_rule(text: &str) -> Result<(&'static Key, Allowed), String> {
    let (name, rule) = text
        .split_once('=')
        .ok_or("A rule must be KEY=MIN..MAX or KEY=VALUE|VALUE")?;
    let key = find(Scope::Topic, name.trim()).ok_or("The key is not a topic configuration")?;
    if !rule.contains("..") {
        let values = rule
            .split('|')
            .map(|it| key.parse(it).map_err(|error| error.to_string()));
        return Ok((key, Allowed::Values(values.collect::<Result<_, _>>()?)));
    }
    let range = Range::parse(rule, key.kind)?;
    if [&range.0, &range.1]
        .into_iter()
        .flatten()
        .any(|it| is_unlimited(key, it))
    {
        return Err(
            "A negative value means no limit. To allow it, leave out the maximum".to_owned(),
        );
    }
    Ok((key, Allowed::Range(range)))
}

fn is_unlimited(key: &Key, value: &Value) -> bool {
    UNLIMITED_IF_NEGATIVE.contains(&key.name) && matches!(value, Value::Long(..0))
}

impl Allowed {
    fn contains(&self, key: &Key, value: Value) -> bool {
        match (self, value) {
            (Self::Range(range), value) if is_unlimited(key, &value) => range.1.is_none(),
            (Self::Range(range), value) => range.contains(&value),
            // An empty `cleanup.policy` keeps all records, so it has to be allowed explicitly.
            (Self::Values(values), Value::List(items)) if !items.is_empty() => items
                .iter()
                .all(|item| values.iter().any(|it| it.items().contains(item))),
            (Self::Values(values), value) => values.contains(&value),
        }
    }
}

impl Range {
    fn parse(text: &str, kind: Type) -> Result<Self, String> {
        let bound = |text: &str| match text.trim() {
            "" => Some(None),
            text => Value::parse("", kind, text)
                .ok()
                .filter(|it| compare(it, it).is_some())
                .map(Some),
        };
        let bounds = text
            .split_once("..")
            .and_then(|(min, max)| Some((bound(min)?, bound(max)?)));
        match bounds {
            None | Some((None, None)) => Err(
                "A range must be MIN..MAX, MIN.. or ..MAX, with numbers of the setting's type"
                    .to_owned(),
            ),
            Some((Some(min), Some(max))) if compare(&min, &max) == Some(Ordering::Greater) => {
                Err("The minimum is above the maximum".to_owned())
            }
            Some((min, max)) => Ok(Self(min, max)),
        }
    }

    fn contains(&self, value: &Value) -> bool {
        let is_ordered = |low, high| compare(low, high).is_some_and(Ordering::is_le);
        self.0.as_ref().is_none_or(|min| is_ordered(min, value))
            && self.1.as_ref().is_none_or(|max| is_ordered(value, max))
    }
}

/// The order of two numbers of the same type.
fn compare(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::Int(left), Value::Int(right)) => Some(left.cmp(right)),
        (Value::Long(left), Value::Long(right)) => Some(left.cmp(right)),
        (Value::Double(left), Value::Double(right)) => left.partial_cmp(right),
        _ => None,
    }
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self(Some(min), Some(max)) if min == max => min.fmt(f),
            Self(Some(min), Some(max)) => write!(f, "{min} to {max}"),
            Self(Some(min), None) => write!(f, "at least {min}"),
            Self(None, max) => write!(f, "at most {}", max.as_ref().unwrap_or(&Value::Null)),
        }
    }
}

impl fmt::Display for Allowed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(range) => range.fmt(f),
            Self::Values(values) => {
                f.write_str(&Vec::from_iter(values.iter().map(Value::to_string)).join(" or "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, ConfigError, Sources};

    fn load(key: &str, value: &str) -> Result<BrokerConfig, ConfigError> {
        let sources = Sources {
            overrides: vec![(format!("ottla.topic.policy.{key}"), value.to_owned())],
            ..Sources::default()
        };
        Ok(sources.load()?.config)
    }

    #[test]
    fn a_rule_allows_exactly_its_values() {
        for (rule, allowed, refused) in [
            (
                "retention.ms=10..20",
                &["10", " 20", "+15"][..],
                &["9", "21", "-1", "x"][..],
            ),
            ("retention.ms=10..", &["10", "-1"], &["0"]),
            ("retention.bytes=..20", &["0"], &["-1", "-2"]),
            (
                "min.cleanable.dirty.ratio=0.1..0.5",
                &["0.1", ".5"],
                &["0.51", "NaN"],
            ),
            ("min.insync.replicas=2|4", &["2", "04"], &["3"]),
            (
                "unclean.leader.election.enable=false",
                &["FALSE"],
                &["true"],
            ),
            (
                "cleanup.policy=delete",
                &["delete"],
                &["compact", "delete,compact", ""],
            ),
            ("cleanup.policy=delete|compact", &["compact, delete"], &[""]),
        ] {
            let config = load("configs", rule).unwrap();
            let key = rule.split_once('=').unwrap().0;
            let passes = |value: &&str| config.topic_policy().check_config("t", key, value).is_ok();
            assert!(
                allowed.iter().all(passes) && !refused.iter().any(passes),
                "{rule}"
            );
            assert_eq!(
                config.topic_policy().check_config("t", "segment.ms", "1"),
                Ok(())
            );
        }
    }

    #[test]
    fn a_rule_that_cannot_be_applied_is_refused() {
        for (key, value) in [
            ("name.pattern", "a)(b"),
            ("exempt.pattern", "(?=a)"),
            ("partitions", "3"),
            ("partitions", ".."),
            ("replication.factor", "3..2"),
            ("configs", "retention.ms"),
            ("configs", "retention.hours=1..2"),
            ("configs", "retention.ms=-1..5"),
            ("configs", "retention.ms=1h..2h"),
            ("configs", "cleanup.policy=a..z"),
            ("configs", "cleanup.policy=delet"),
        ] {
            let error = load(key, value).unwrap_err().to_string();
            assert!(
                error.contains(&format!("ottla.topic.policy.{key}")),
                "{error}"
            );
        }
    }
}
