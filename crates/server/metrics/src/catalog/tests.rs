use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::{Kind, Name, Scrape, Selection, Style};

fn by_name() -> BTreeMap<&'static str, Vec<(&'static Metric, &'static Name)>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for metric in metrics() {
        for name in metric.names {
            all.entry(name.name).or_default().push((metric, name));
        }
    }
    all
}

#[test]
fn names_are_valid_and_mean_one_thing() {
    let is_identifier = |text: &str| {
        text.bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'_')
    };
    for (text, uses) in by_name() {
        assert!(is_identifier(text), "{text}");
        let fixed: BTreeSet<_> = uses.iter().map(|(_, name)| name.fixed).collect();
        assert_eq!(fixed.len(), uses.len(), "{text} is declared twice");
        for (metric, name) in &uses {
            assert_eq!(metric.kind_of(name), uses[0].0.kind_of(uses[0].1), "{text}");
            assert_eq!(metric.labels_of(name).len(), metric.labels.len(), "{text}");
            assert!(
                metric.labels_of(name).iter().all(|it| is_identifier(it)),
                "{text}"
            );
        }
    }
}

#[test]
fn every_required_name_is_declared() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/required.tsv");
    let (table, declared) = (std::fs::read_to_string(path).unwrap(), by_name());
    assert!(table.lines().count() > 250);
    let mut faults = Vec::new();
    for line in table.lines().skip(1) {
        let [text, kind, labels, style, ..] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let wanted = labels.split(|it: char| !it.is_alphanumeric() && it != '_');
        let fits = |(metric, name): &(&Metric, &Name)| {
            let has = |label| {
                metric.labels_of(name).contains(&label) || name.fixed.iter().any(|it| it.0 == label)
            };
            metric.kind_of(name).name() == kind
                && name.style.name() == style
                && wanted.clone().filter(|it| !it.is_empty()).all(has)
        };
        if !declared.get(text).is_some_and(|uses| uses.iter().all(fits)) {
            faults.push(line);
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn every_name_of_apache_kafka_is_either_served_or_listed() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/apache-4.3.1.txt");
    let (recorded, declared) = (std::fs::read_to_string(path).unwrap(), by_name());
    let absent = BTreeSet::from_iter(recorded.lines().filter(|it| !declared.contains_key(it)));
    let mut listed = BTreeSet::new();
    for (replacement, names) in crate::documentation::missing() {
        listed.extend(names);
        let quoted = replacement.split('`').skip(1).step_by(2);
        for name in
            quoted.filter(|it| it.contains('_') && !it.starts_with('_') && !it.contains([' ', '=']))
        {
            assert!(
                declared.contains_key(name) || name == "scrape_duration_seconds",
                "{name}"
            );
        }
    }
    assert!(recorded.lines().count() > 300);
    assert_eq!(absent, listed);
}

fn samples(selection: Selection) -> Vec<String> {
    let mut scrape = Scrape::new(selection);
    scrape.add(&topics::BYTES_IN, &["a\"b\\c\nd"], 7);
    scrape.add(&logs::SIZE, &["t", "0"], f64::INFINITY);
    scrape.set(&topics::BYTES_IN, 9);
    let text = scrape.finish();
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.map(str::to_owned).collect()
}

#[test]
fn a_selection_chooses_names_and_series() {
    let jmx: Selection = " JMX, ".parse().unwrap();
    let expected = [
        r#"kafka_log_log_size{topic="t",partition="0"} +Inf"#,
        r#"kafka_server_brokertopicmetrics_bytesin_total{topic="a\"b\\c\nd"} 7"#,
        "kafka_server_brokertopicmetrics_bytesin_total 9",
    ];
    assert_eq!(samples(jmx), expected);
    assert_eq!(samples(jmx.with_partitions(false)), expected[1..]);
    assert_eq!(samples(jmx.without(Style::Jmx)), expected[..1]);
    assert_eq!(samples("bitnami".parse().unwrap()).len(), 1);
    assert_eq!(samples("".parse().unwrap()).len(), 8);
    let error = "jmx,other".parse::<Selection>().unwrap_err().to_string();
    assert!(error.starts_with("unknown metric style \"other\"; the styles are core, jmx"));
}

#[test]
fn a_histogram_is_cumulative() {
    let histogram = crate::Histogram::default();
    for micros in [1000, 1001, 20_000_000] {
        histogram.record(std::time::Duration::from_micros(micros));
    }
    assert_eq!(disks::COMMIT_TIME.kind, Kind::Histogram);
    let mut scrape = Scrape::new(Selection::default());
    scrape
        .series(&disks::COMMIT_TIME)
        .add_histogram(&[], &histogram);
    let text = scrape.finish();
    for line in [
        r#"_bucket{le="0.0005"} 0"#,
        r#"_bucket{le="0.001"} 1"#,
        r#"_bucket{le="10"} 2"#,
        r#"_bucket{le="+Inf"} 3"#,
        "_sum 20.002001",
        "_count 3",
    ] {
        assert!(
            text.contains(&format!("\nottla_journal_commit_duration_seconds{line}\n")),
            "{line}"
        );
    }
}
