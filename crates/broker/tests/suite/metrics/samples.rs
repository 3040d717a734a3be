//! A strict reader of a node's scrape.

use std::collections::{BTreeMap, BTreeSet};

use ottla_broker::Broker;
use ottla_metrics::{Scrape, Selection};
use ottla_test_wait as wait;

type Labels = BTreeMap<String, String>;

/// The samples of a scrape, by name and labels.
#[derive(Debug)]
pub(crate) struct Samples(pub(crate) BTreeMap<String, BTreeMap<Labels, f64>>);

impl Samples {
    /// Panics for a malformed line, a repeated series, or a family whose lines are not adjacent.
    pub(crate) fn of(broker: &Broker) -> Self {
        let mut scrape = Scrape::new(Selection::default());
        broker.metrics().collect(&mut scrape);
        let text = scrape.finish();
        let (mut samples, mut families, mut family) = (Self(BTreeMap::new()), BTreeSet::new(), "");
        for line in text
            .split_terminator('\n')
            .filter(|line| !line.starts_with("# HELP "))
        {
            if let Some(declared) = line.strip_prefix("# TYPE ") {
                family = declared.split_once(' ').unwrap().0;
                assert!(families.insert(family), "{line}");
                continue;
            }
            let (series, value) = line.rsplit_once(' ').unwrap();
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            let suffix = name.strip_prefix(family).unwrap();
            assert!(
                ["", "_bucket", "_sum", "_count"].contains(&suffix),
                "{line}"
            );
            let known = samples.0.entry(name.to_owned()).or_default();
            assert_eq!(
                known.insert(parse(labels), value.parse().unwrap()),
                None,
                "{line}"
            );
        }
        samples
    }

    /// Scrapes until `condition` holds. A request is counted only after its response was sent.
    pub(crate) fn when(broker: &Broker, condition: impl Fn(&Self) -> bool) -> Self {
        wait::retry(|| match Self::of(broker) {
            samples if condition(&samples) => Ok(samples),
            samples => Err(format!("the condition never held: {samples:?}")),
        })
    }

    /// The value of the series with exactly these labels.
    pub(crate) fn get(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let labels = labels
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        self.0.get(name)?.get(&labels.collect()).copied()
    }

    /// The sum of all series of a name.
    pub(crate) fn sum(&self, name: &str) -> f64 {
        self.0.get(name).iter().flat_map(|it| it.values()).sum()
    }
}

/// Parses the text after the opening brace.
fn parse(mut text: &str) -> Labels {
    let mut labels = Labels::new();
    while let Some((key, rest)) = text.split_once("=\"") {
        assert!(
            key.chars()
                .all(|it| it.is_ascii_alphanumeric() || it == '_')
        );
        let (mut value, mut chars) = (String::new(), rest.chars());
        loop {
            match chars.next().unwrap() {
                '"' => break,
                '\\' => value.push(match chars.next().unwrap() {
                    'n' => '\n',
                    quoted @ ('"' | '\\') => quoted,
                    other => panic!("unknown escape {other}"),
                }),
                plain => value.push(plain),
            }
        }
        assert_eq!(labels.insert(key.to_owned(), value), None);
        let separator = chars.next().unwrap();
        text = chars.as_str();
        assert_eq!(separator, if text.is_empty() { '}' } else { ',' });
    }
    assert_eq!(text, "");
    labels
}
