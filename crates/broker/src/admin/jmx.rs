//! The filters in the file of a JMX exporter agent.
//!
//! A sample is served if the exporter would serve the MBean that it has in Apache Kafka. A metric without an MBean is
//! served only if the file excludes nothing. The rules select samples, but do not rename them.

mod file;
mod mbeans;

use ottla_metrics::{Filter, Metric, Name};
use ottla_types::text::Quoted;
use regex::Regex;
use serde_json::Value;
use tracing::warn;

pub(super) use self::file::{AgentFile, FileError};
use self::mbeans::{Bean, Pattern};
use super::exposure::names_in;

#[derive(Debug)]
pub(super) struct Filters {
    /// `None` for all MBeans.
    included: Option<Vec<Pattern>>,
    excluded: Vec<Pattern>,
    /// Empty for all attributes.
    included_attributes: Vec<(Pattern, Vec<String>)>,
    excluded_attributes: Vec<(Pattern, Vec<String>)>,
    /// `None` if the rules serve everything.
    rules: Option<Vec<Rule>>,
    excludes_jvm: bool,
}

#[derive(Debug)]
struct Rule {
    pattern: Regex,
    /// The groups of the pattern that the rule's name and labels use. `None` for the default format, which has all keys.
    shown: Option<Vec<usize>>,
}

impl Filters {
    pub(super) fn of(file: &AgentFile) -> Result<Self, FileError> {
        let file = &file.0;
        let mut by_name = [file, &file["httpServer"]]
            .into_iter()
            .flat_map(|it| ["metricFilter", "metricNameFilter"].map(|key| it.get(key)));
        if by_name.any(|it| it.is_some()) {
            return Err(FileError::NameFilter);
        }
        let [included, whitelist, excluded, blacklist] = [
            "includeObjectNames",
            "whitelistObjectNames",
            "excludeObjectNames",
            "blacklistObjectNames",
        ]
        .map(|key| field(file, key, patterns));
        let [included_attributes, excluded_attributes] =
            ["includeObjectNameAttributes", "excludeObjectNameAttributes"]
                .map(|key| field(file, key, attributes));
        let serves_all = |rule: &Rule| {
            rule.shown.is_none() && matches!(rule.pattern.as_str(), "" | ".*" | "(.*)" | ".+")
        };
        Ok(Self {
            included: included?.or(whitelist?),
            excluded: excluded?.into_iter().chain(blacklist?).flatten().collect(),
            included_attributes: included_attributes?.unwrap_or_default(),
            excluded_attributes: excluded_attributes?.unwrap_or_default(),
            rules: field(file, "rules", rules)?.filter(|it| !it.first().is_some_and(serves_all)),
            excludes_jvm: field(file, "excludeJvmMetrics", file::flag)?.unwrap_or(false),
        })
    }

    fn selects_all_beans(&self) -> bool {
        self.included.is_none()
            && self.excluded.is_empty()
            && self.included_attributes.is_empty()
            && self.excluded_attributes.is_empty()
            && self.rules.is_none()
    }

    fn selects(&self, bean: &Bean<'_>) -> bool {
        let mut included = self
            .included_attributes
            .iter()
            .filter(|(_, names)| names.contains(&bean.attribute));
        let mut excluded = self
            .excluded_attributes
            .iter()
            .filter(|(_, names)| names.contains(&bean.attribute));
        self.included
            .as_ref()
            .is_none_or(|all| all.iter().any(|it| it.matches(bean)))
            && !self.excluded.iter().any(|it| it.may_match(bean))
            && (self.included_attributes.is_empty() || included.any(|(it, _)| it.matches(bean)))
            && !excluded.any(|(it, _)| it.may_match(bean))
    }
}

impl Filter for Filters {
    fn admits(&self, metric: &Metric, name: &Name, labels: &[&str]) -> bool {
        let has_prefix = |prefix| name.name.starts_with(prefix);
        // The agent measures these itself, not through MBeans.
        if has_prefix("jvm_")
            || has_prefix("process_")
            || (self.excludes_jvm && has_prefix("java_"))
        {
            return !self.excludes_jvm;
        }
        if self.selects_all_beans() {
            return true;
        }
        let Some(bean) = Bean::of(metric, name, labels).filter(|it| self.selects(it)) else {
            return false;
        };
        self.rules.as_ref().is_none_or(|rules| {
            let input = bean.rule_input();
            let rule = rules.iter().find(|it| it.pattern.is_match(&input));
            rule.is_some_and(|it| names_in(metric, labels).all(|name| it.shows(&input, name)))
        })
    }
}

impl Rule {
    /// Whether the exporter's output for `input` would contain `name`.
    fn shows(&self, input: &str, name: &str) -> bool {
        let Some(shown) = &self.shown else {
            return true;
        };
        let groups = self.pattern.captures(input);
        let mut shown = shown.iter().filter_map(|it| groups.as_ref()?.get(*it));
        shown.any(|it| it.as_str().split([',', '=']).any(|part| part == name))
    }
}

/// Reads the value of `key`, if the file has one.
fn field<T>(
    file: &Value,
    key: &'static str,
    read: impl Fn(&Value) -> Option<T>,
) -> Result<Option<T>, FileError> {
    let value = file
        .get(key)
        .map(|it| read(it).ok_or(FileError::Invalid(key)));
    value.transpose()
}

fn items(list: &Value) -> Option<&[Value]> {
    match list {
        Value::Null => Some(&[]),
        list => list.as_array().map(Vec::as_slice),
    }
}

fn patterns(list: &Value) -> Option<Vec<Pattern>> {
    items(list)?
        .iter()
        .map(|it| Pattern::parse(it.as_str()?))
        .collect()
}

fn attributes(map: &Value) -> Option<Vec<(Pattern, Vec<String>)>> {
    if map.is_null() {
        return Some(Vec::new());
    }
    let entry = |(object, names): (&String, &Value)| {
        let names = items(names)?
            .iter()
            .map(|it| it.as_str().map(str::to_owned));
        Some((Pattern::parse(object)?, names.collect::<Option<_>>()?))
    };
    map.as_object()?.iter().map(entry).collect()
}

fn rules(list: &Value) -> Option<Vec<Rule>> {
    // The exporter applies the first rule that matches, so a rule that is skipped may hide names from all later ones.
    let (mut rules, mut may_show_names) = (Vec::new(), true);
    for rule in items(list)? {
        let text = rule
            .as_object()?
            .get("pattern")
            .map_or(Some(""), Value::as_str)?;
        // In Java, these escapes are no word boundaries.
        let Ok(pattern) = Regex::new(&text.replace(r"\<", "<").replace(r"\>", ">")) else {
            warn!(
                "The JMX exporter's rule {} selects no metrics, and later rules select none with names of topics or groups, \
                 since Ottla supports no look-around and no back references.",
                Quoted(text)
            );
            may_show_names = false;
            continue;
        };
        let shown = rule.get("name").map(|name| {
            let output = format!("{name}{}", rule["labels"]);
            let numbers = output
                .split('$')
                .skip(1)
                .filter_map(|it| it.split(|it: char| !it.is_ascii_digit()).next());
            numbers.filter_map(|it| it.parse().ok()).collect()
        });
        let shown = if may_show_names {
            shown
        } else {
            Some(Vec::new())
        };
        rules.push(Rule { pattern, shown });
    }
    Some(rules)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ottla_metrics::{
        Scrape,
        catalog::{dead_letters, logs, replicas, topics},
    };

    use super::*;

    fn parse(text: &str) -> Result<Filters, FileError> {
        Filters::of(&AgentFile::parse(text)?)
    }

    /// The values of the samples that a file admits.
    fn served(file: &str) -> String {
        let mut scrape = Scrape::new("jmx,ottla".parse().unwrap())
            .with_filter(Some(Arc::new(parse(file).unwrap())));
        scrape.add(&topics::BYTES_IN, &[""], 1);
        scrape.add(&topics::BYTES_IN, &["public"], 2);
        scrape.add(&topics::BYTES_IN, &["Secret"], 3);
        scrape.add(&logs::SIZE, &["Secret", "0"], 4);
        scrape.set(&replicas::PARTITION_COUNT, 5);
        scrape.add(&dead_letters::WAITING, &["group"], 6);
        let text = scrape.finish();
        let samples = text.lines().filter(|it| !it.starts_with('#'));
        let mut values = Vec::from_iter(samples.filter_map(|it| it.chars().last()));
        values.sort_unstable();
        values.into_iter().collect()
    }

    #[test]
    fn a_sample_is_served_only_if_the_exporter_would_serve_it() {
        for (file, values) in [
            ("", "123456"),
            ("rules:\n- pattern: '.*'", "123456"),
            ("includeObjectNames: ['java.lang:*']", ""),
            ("whitelistObjectNames: ['kafka.server:*']", "1235"),
            (
                "includeObjectNames: ['kafka.*:type=Broker*,name=BytesInPerSec']",
                "1",
            ),
            ("excludeObjectNames: ['*:topic=Secret,*']", "125"),
            (
                "blacklistObjectNames: ['kafka.log:*', 'kafka.server:type=*,name=*']",
                "23",
            ),
            (
                "includeObjectNameAttributes: {'kafka.server:type=ReplicaManager,name=PartitionCount': [Value]}",
                "5",
            ),
            (
                "excludeObjectNameAttributes: {'kafka.server:*': [Count]}",
                "45",
            ),
            ("rules: []", ""),
            (
                "rules:\n- pattern: kafka.server<type=(.+), name=(\\w+)><>(Count|Value)",
                "15",
            ),
            (
                "rules:\n- pattern: topic=([a-z]+)\n  name: a\n  labels: {topic: $1}",
                "2",
            ),
            (
                "rules:\n- pattern: kafka.server<type=(\\w+), .*Count\n  name: a_$1",
                "15",
            ),
            ("rules:\n- pattern: topic=(?!Secret)", ""),
            (
                "rules:\n- pattern: topic=(?!public)\n  name: a\n- pattern: '.*'",
                "15",
            ),
        ] {
            assert_eq!(served(file), values, "{file}");
        }
    }

    #[test]
    fn a_filter_that_cannot_be_applied_is_an_error() {
        for file in [
            "includeObjectNames: a:*",
            "excludeObjectNames: [a]",
            "rules: [a]",
            "metricFilter: {}",
            "rules: *all",
            "text",
        ] {
            assert!(parse(file).is_err(), "{file}");
        }
    }
}
