//! The MBeans that the metrics have in Apache Kafka, and the patterns that select MBeans.

use std::{collections::BTreeMap, sync::LazyLock};

use ottla_metrics::{Metric, Name};
use regex::Regex;

type Pair = (&'static str, &'static str);

/// The object name and the attribute, by the metric's name and its fixed label `name`.
static TABLE: LazyLock<BTreeMap<Pair, Pair>> = LazyLock::new(|| {
    let lines = include_str!("mbeans.txt")
        .lines()
        .filter(|it| !it.starts_with('#'));
    let row = |line: &'static str| {
        let (key, rest) = line.split_once(' ')?;
        Some((
            key.split_once('/').unwrap_or((key, "")),
            rest.split_once(' ')?,
        ))
    };
    lines.filter_map(row).collect()
});

fn key_of(name: &Name) -> Pair {
    let fixed = name.fixed.iter().find(|(label, _)| *label == "name");
    (name.name, fixed.map_or("", |(_, value)| value))
}

/// One attribute of one MBean.
#[derive(Debug)]
pub(super) struct Bean<'a> {
    domain: &'static str,
    keys: Vec<(&'static str, &'a str)>,
    pub(super) attribute: String,
    /// The field of a composite attribute.
    field: Option<&'static str>,
}

impl<'a> Bean<'a> {
    /// The MBean of a sample. `None` if Apache Kafka has no such metric.
    pub(super) fn of(metric: &Metric, name: &Name, labels: &[&'a str]) -> Option<Self> {
        let mut names = [name].into_iter().chain(metric.names);
        let (object, attribute) = names.find_map(|it| TABLE.get(&key_of(it)))?;
        // Splits a text that begins with {N} into the label's value and the rest.
        let placeholder = |text: &'static str| {
            let (index, rest) = text.strip_prefix('{')?.split_once('}')?;
            Some((
                labels
                    .get(index.parse::<usize>().ok()?)
                    .copied()
                    .unwrap_or_default(),
                rest,
            ))
        };
        let (domain, keys) = object.split_once(':')?;
        let keys = keys.split(',').filter_map(|it| it.split_once('='));
        let keys = keys.map(|(key, value)| (key, placeholder(value).map_or(value, |it| it.0)));
        let (attribute, field) = match (placeholder(attribute), attribute.split_once('.')) {
            (Some((quantile, rest)), _) => {
                ([quantile.trim_start_matches("0."), rest].concat(), None)
            }
            (None, Some((attribute, field))) => (attribute.to_owned(), Some(field)),
            (None, None) => ((*attribute).to_owned(), None),
        };
        Some(Self {
            domain,
            keys: keys.filter(|(_, value)| !value.is_empty()).collect(),
            attribute,
            field,
        })
    }

    /// The text that the exporter's rules are matched against, with the value 0.
    pub(super) fn rule_input(&self) -> String {
        let keys = Vec::from_iter(
            self.keys
                .iter()
                .map(|(key, value)| format!("{key}={value}")),
        );
        let (outer, inner) = match self.field {
            Some(field) => (&*self.attribute, field),
            None => ("", &*self.attribute),
        };
        format!("{}<{}><{outer}>{inner}: 0", self.domain, keys.join(", "))
    }
}

/// An object name of JMX, which may have the wildcards `*` and `?`.
#[derive(Debug)]
pub(super) struct Pattern {
    domain: Regex,
    keys: Vec<(String, Regex)>,
    allows_other_keys: bool,
}

impl Pattern {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let glob = |text: &str| {
            let pattern = regex::escape(text).replace(r"\*", ".*").replace(r"\?", ".");
            Regex::new(&format!("(?s)^{pattern}$")).ok()
        };
        let (domain, keys) = if text.is_empty() {
            ("*", "*")
        } else {
            text.split_once(':')?
        };
        let (stars, keys): (Vec<_>, Vec<_>) = keys.split(',').partition(|it| *it == "*");
        let keys = keys.into_iter().map(|it| {
            let (key, value) = it.split_once('=')?;
            Some((key.to_owned(), glob(value.trim_matches('"'))?))
        });
        Some(Self {
            domain: glob(domain)?,
            keys: keys.collect::<Option<_>>()?,
            allows_other_keys: !stars.is_empty(),
        })
    }

    pub(super) fn matches(&self, bean: &Bean<'_>) -> bool {
        self.compare(bean, |pattern, value| pattern.is_match(value))
    }

    /// Like [`Self::matches`], but a value with special characters matches anything, since Apache Kafka encodes those.
    pub(super) fn may_match(&self, bean: &Bean<'_>) -> bool {
        let is_special = |it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it);
        self.compare(bean, |pattern, value| {
            value.contains(is_special) || pattern.is_match(value)
        })
    }

    fn compare(&self, bean: &Bean<'_>, matches: impl Fn(&Regex, &str) -> bool) -> bool {
        let has = |(key, pattern): &(String, Regex)| {
            bean.keys
                .iter()
                .any(|(it, value)| it == key && matches(pattern, value))
        };
        self.domain.is_match(bean.domain)
            && (self.allows_other_keys || self.keys.len() == bean.keys.len())
            && self.keys.iter().all(has)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_about_a_served_name() {
        let names = ottla_metrics::catalog::metrics().flat_map(|it| it.names);
        let served = Vec::from_iter(names.map(key_of));
        let unknown = Vec::from_iter(TABLE.keys().filter(|it| !served.contains(it)));
        assert!(unknown.is_empty(), "{unknown:?}");
    }
}
