//! The reference page of all metrics.

use std::str::Lines;

use crate::{Metric, Name, catalog::SECTIONS};

const INTRODUCTION: &str = include_str!("introduction.md");
const MISSING_INTRODUCTION: &str = "
## Names that are not served

The JMX exporter 1.0.1 serves these names for Apache Kafka 4.3.1 with Strimzi's rules. Ottla serves every other name of that scrape. An alert on a
missing name never fires, so change it. The names that other rules give to these metrics are missing too.

| Names | Replacement or reason |
|---|---|
";

/// All metrics as a page of Markdown, for `docs/reference/metrics.md`.
#[must_use]
pub fn documentation() -> String {
    let mut page = INTRODUCTION.to_owned();
    for section in SECTIONS {
        page.extend(["\n## ", section.title, "\n\n", section.introduction, "\n\n"]);
        page.push_str("| Names and styles | Type | Labels | Meaning |\n|---|---|---|---|\n");
        page.extend(section.metrics.iter().map(|metric| row(metric)));
    }
    page.push_str(MISSING_INTRODUCTION);
    for (replacement, names) in missing() {
        let names = Vec::from_iter(names.map(|name| format!("`{name}`")));
        page.extend(["| ", &names.join("<br>"), " | ", replacement, " |\n"]);
    }
    page
}

/// The names of Apache Kafka that are not served, in groups with the same replacement or reason.
pub(crate) fn missing() -> impl Iterator<Item = (&'static str, Lines<'static>)> {
    include_str!("missing.txt").split("\n\n").map(|group| {
        let mut lines = group.lines();
        (lines.next().unwrap_or_default(), lines)
    })
}

fn row(metric: &Metric) -> String {
    let names = metric.names.iter().map(|name| describe(metric, name));
    format!(
        "| {} | {} | {} | {} |\n",
        names.collect::<Vec<_>>().join("<br>"),
        metric.kind.name(),
        quoted(metric.labels),
        metric.help().replace('|', r"\|"),
    )
}

/// A name with its style, and with everything in which it differs from the metric.
fn describe(metric: &Metric, name: &Name) -> String {
    let fixed = name.fixed.iter();
    let fixed: Vec<String> = fixed
        .map(|(key, value)| format!("{key}={value:?}"))
        .collect();
    let selector = match fixed.is_empty() {
        true => String::new(),
        false => format!("{{{}}}", fixed.join(",")),
    };
    let mut notes = vec![name.style.name().to_owned()];
    if metric.kind_of(name) != metric.kind {
        notes.push(metric.kind_of(name).name().to_owned());
    }
    if metric.labels_of(name) != metric.labels {
        notes.push(format!("labels {}", quoted(metric.labels_of(name))));
    }
    if name.omits_total {
        notes.push("no total".to_owned());
    }
    format!("`{}{selector}` ({})", name.name, notes.join("; "))
}

fn quoted(labels: &[&str]) -> String {
    let labels: Vec<String> = labels.iter().map(|label| format!("`{label}`")).collect();
    labels.join(", ")
}

#[cfg(test)]
mod tests {
    #[test]
    fn committed_page_is_current() {
        let committed = include_str!("../docs/metrics.md");
        let hint =
            "run: cargo run -p ottla-metrics --example metrics_page > docs/reference/metrics.md";
        assert!(committed == super::documentation(), "{hint}");
    }
}
