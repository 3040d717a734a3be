//! The settings with which a topic requires registered schemas.

use super::Resolved;

/// The schema checks of a topic's keys and values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SchemaValidation {
    /// The check of keys; `None` if they are not checked.
    pub key: Option<SchemaRule>,
    /// The check of values; `None` if they are not checked.
    pub value: Option<SchemaRule>,
}

/// The check of a topic's keys, or of its values. Each needs the id of a schema that is registered under its subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct SchemaRule {
    /// `confluent.{key,value}.subject.name.strategy`; `None` if the stored value is not a known strategy.
    pub strategy: Option<SubjectStrategy>,
    /// `ottla.{key,value}.schema.data.validation`: whether the data must also decode under the schema.
    pub checks_data: bool,
}

/// The way in which the subject of a key or value is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SubjectStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    Topic,
    /// The full name of the record type.
    Record,
    /// `TOPIC-RECORD`, with the full name of the record type.
    TopicRecord,
}

impl SchemaValidation {
    /// Whether keys or values are checked.
    #[must_use]
    pub const fn is_on(&self) -> bool {
        self.key.is_some() || self.value.is_some()
    }

    pub(super) fn of(values: &Resolved) -> Self {
        let rule = |[ids, data, strategy]: [&str; 3]| {
            let checks_data = values.get(data);
            (checks_data || values.get(ids)).then(|| SchemaRule {
                strategy: SubjectStrategy::of_class(&values.get::<String>(strategy)),
                checks_data,
            })
        };
        Self {
            key: rule(KEY_SETTINGS),
            value: rule(VALUE_SETTINGS),
        }
    }

    /// Notes that the stored value of a setting is invalid. The default strategy must not stand in for another one,
    /// since it would refuse valid records.
    pub(crate) fn skip(&mut self, setting: &str) {
        for (rule, [.., strategy]) in [
            (&mut self.key, KEY_SETTINGS),
            (&mut self.value, VALUE_SETTINGS),
        ] {
            if let Some(rule) = rule.as_mut().filter(|_| setting == strategy) {
                rule.strategy = None;
            }
        }
    }
}

impl SubjectStrategy {
    fn of_class(class: &str) -> Option<Self> {
        match class.strip_prefix("io.confluent.kafka.serializers.subject.")? {
            "TopicNameStrategy" => Some(Self::Topic),
            "RecordNameStrategy" => Some(Self::Record),
            "TopicRecordNameStrategy" => Some(Self::TopicRecord),
            _ => None,
        }
    }
}

const KEY_SETTINGS: [&str; 3] = [
    "confluent.key.schema.validation",
    "ottla.key.schema.data.validation",
    "confluent.key.subject.name.strategy",
];

const VALUE_SETTINGS: [&str; 3] = [
    "confluent.value.schema.validation",
    "ottla.value.schema.data.validation",
    "confluent.value.subject.name.strategy",
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BrokerConfig, ConfigMap, Sources, TopicConfig, describe_topic, validate_topic};

    fn node() -> BrokerConfig {
        Sources::default().load().unwrap().config
    }

    fn map(settings: &[(&str, &str)]) -> ConfigMap {
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        settings.iter().map(owned).collect()
    }

    fn resolve(settings: &[(&str, &str)]) -> SchemaValidation {
        let (topic, _) = TopicConfig::resolve_lenient(&node(), &map(settings));
        topic.schema_validation
    }

    #[test]
    fn the_data_check_implies_the_id_check() {
        assert!(!resolve(&[]).is_on());
        let on = resolve(&[(KEY_SETTINGS[0], "true"), (VALUE_SETTINGS[1], "true")]);
        let rule = |checks_data| SchemaRule {
            strategy: Some(SubjectStrategy::Topic),
            checks_data,
        };
        assert_eq!((on.key, on.value), (Some(rule(false)), Some(rule(true))));
    }

    #[test]
    fn only_three_strategies_are_known() {
        for (name, strategy) in [
            ("TopicNameStrategy", Some(SubjectStrategy::Topic)),
            ("RecordNameStrategy", Some(SubjectStrategy::Record)),
            (
                "TopicRecordNameStrategy",
                Some(SubjectStrategy::TopicRecord),
            ),
            ("OwnStrategy", None),
        ] {
            let class = format!("io.confluent.kafka.serializers.subject.{name}");
            let settings = [(VALUE_SETTINGS[0], "true"), (VALUE_SETTINGS[2], &class)];
            assert_eq!(resolve(&settings).value.unwrap().strategy, strategy);
            let accepted = validate_topic(&node(), &map(&settings));
            assert_eq!(accepted.is_ok(), strategy.is_some(), "{name}");
        }
    }

    #[test]
    fn the_settings_are_described_only_where_they_are_set() {
        let names = [KEY_SETTINGS, VALUE_SETTINGS].concat();
        let count = |settings| describe_topic(&node(), &map(settings), Some(&names)).len();
        assert_eq!(count(&[]), 0);
        assert_eq!(count(&[(KEY_SETTINGS[0], "true")]), 1);
    }
}
