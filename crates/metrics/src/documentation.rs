//! The reference page of all metrics.

use crate::{Metric, Name, catalog::SECTIONS};

const INTRODUCTION: &str = include_str!("introduction.md");

/// All metrics as a page of Markdown, for `docs/reference/metrics.md`.
#[must_use]
pub fn documentation() -> String {
    let mut page = INTRODUCTION.to_owned();
    for section in SECTIONS {
        page.extend(["\n## ", section.title, "\n\n", section.introduction, "\n\n"]);
        page.push_str("| Names and styles | Type | Labels | Meaning |\n|---|---|---|---|\n");
        page.extend(section.metrics.iter().map(|metric| row(metric)));
    }
    page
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
