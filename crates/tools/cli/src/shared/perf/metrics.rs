//! The table of `--print-metrics`. It has those of the Java clients' metrics that the tools measure.

use std::collections::BTreeMap;

use crate::{io::Sink, java::decimal::fixed};

/// The metrics of one client, by their full names.
#[derive(Debug)]
pub(crate) struct Metrics<'a> {
    client_id: &'a str,
    values: BTreeMap<String, f64>,
}

impl<'a> Metrics<'a> {
    pub(crate) const fn new(client_id: &'a str) -> Self {
        Self {
            client_id,
            values: BTreeMap::new(),
        }
    }

    /// Adds a metric. `name` has the form `group:name`.
    pub(crate) fn value(&mut self, name: &str, value: f64) {
        let name = format!("{name}:{{client-id={}}}", self.client_id);
        self.values.insert(name, value);
    }

    /// Adds `name-total`, and `name-rate`: the average per second over a run of `millis`.
    pub(crate) fn meter(&mut self, name: &str, total: u64, millis: u64) {
        let total = total as f64;
        self.value(&format!("{name}-total"), total);
        let rate = 1000.0 * total / millis.max(1) as f64;
        self.value(&format!("{name}-rate"), rate);
    }

    pub(crate) fn print(&self, out: &Sink) {
        let widths = self.values.keys().map(|name| name.chars().count());
        // The formatter accepts no larger width.
        let width = widths.max().unwrap_or(0).min(u16::MAX.into());
        out.line(format_args!("\n{:width$}   Value", "Metric Name"));
        for (name, value) in &self.values {
            out.line(format_args!("{name:width$} : {}", fixed(*value, 3)));
        }
    }
}
