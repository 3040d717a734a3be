//! The writer of the Prometheus text format, version 0.0.4.

use std::{collections::BTreeMap, fmt::Debug, panic::RefUnwindSafe, sync::Arc};

use crate::{Distribution, Histogram, Metric, Name, Selection, quantiles::QUANTILES};

/// The `Content-Type` of a scrape. Prometheus 3 refuses a response without it.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The value of a sample. Converts from integers, `f64` and `bool`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Value(Number);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Number {
    Signed(i64),
    Unsigned(u64),
    Float(f64),
}

macro_rules! value_from {
    ($($variant:ident: $($type:ty),+;)+) => {$($(
        impl From<$type> for Value {
            fn from(value: $type) -> Self {
                Self(Number::$variant(value.into()))
            }
        }
    )+)+};
}

value_from! {
    Signed: i16, i32, i64;
    Unsigned: bool, u8, u16, u32, u64;
    Float: f64;
}

impl From<usize> for Value {
    fn from(value: usize) -> Self {
        Self(Number::Unsigned(value as u64))
    }
}

impl Value {
    fn write(self, text: &mut String) {
        match self.0 {
            Number::Signed(value) => text.push_str(itoa::Buffer::new().format(value)),
            Number::Unsigned(value) => text.push_str(itoa::Buffer::new().format(value)),
            Number::Float(f64::INFINITY) => text.push_str("+Inf"),
            Number::Float(f64::NEG_INFINITY) => text.push_str("-Inf"),
            Number::Float(value) => text.push_str(&value.to_string()),
        }
    }
}

/// A choice among the samples of a [`Scrape`].
pub trait Filter: Debug + RefUnwindSafe + Send + Sync {
    /// Whether a sample is written under `name`. `labels` are the values of the declared labels.
    fn admits(&self, metric: &Metric, name: &Name, labels: &[&str]) -> bool;
}

/// The response to one scrape, while it is being written.
///
/// Samples may be added in any order. A metric without samples does not appear.
#[derive(Debug)]
pub struct Scrape {
    selection: Selection,
    filter: Option<Arc<dyn Filter>>,
    /// The index in `families` of each name. The format requires the lines of a name to be adjacent.
    by_name: BTreeMap<&'static str, usize>,
    families: Vec<String>,
    /// A buffer for the part of a line after the name.
    tail: String,
}

impl Scrape {
    /// Starts an empty scrape.
    #[must_use]
    pub const fn new(selection: Selection) -> Self {
        Self {
            selection,
            filter: None,
            by_name: BTreeMap::new(),
            families: Vec::new(),
            tail: String::new(),
        }
    }

    /// Leaves out the samples that `filter` does not admit.
    #[must_use]
    pub fn with_filter(mut self, filter: Option<Arc<dyn Filter>>) -> Self {
        self.filter = filter;
        self
    }

    /// The names and series that the scrape contains.
    #[must_use]
    pub const fn selection(&self) -> Selection {
        self.selection
    }

    /// Whether any name of `metric` is selected. Use it to skip an expensive measurement.
    #[must_use]
    pub fn wants(&self, metric: &Metric) -> bool {
        selected(self.selection, metric).next().is_some()
    }

    /// Adds a sample without labels.
    pub fn set(&mut self, metric: &'static Metric, value: impl Into<Value>) {
        self.series(metric).add(&[], value);
    }

    /// Adds one sample, like [`Series::add`].
    pub fn add(&mut self, metric: &'static Metric, labels: &[&str], value: impl Into<Value>) {
        self.series(metric).add(labels, value);
    }

    /// Returns a writer for many samples of `metric`, which looks up its names only once.
    pub fn series(&mut self, metric: &'static Metric) -> Series<'_> {
        let names = selected(self.selection, metric).map(|name| {
            let index = *self.by_name.entry(name.name).or_insert_with(|| {
                self.families.push(String::new());
                self.families.len() - 1
            });
            (name, index)
        });
        Series {
            metric,
            names: names.collect(),
            filter: self.filter.as_deref(),
            families: &mut self.families,
            tail: &mut self.tail,
        }
    }

    /// Returns the text, sorted by name.
    #[must_use]
    pub fn finish(mut self) -> String {
        let mut text = String::with_capacity(self.families.iter().map(String::len).sum());
        for index in self.by_name.into_values() {
            text.push_str(&std::mem::take(&mut self.families[index]));
        }
        text
    }
}

fn selected(selection: Selection, metric: &Metric) -> impl Iterator<Item = &'static Name> + use<> {
    let is_wanted = selection.has_partitions() || !metric.is_per_partition();
    let names = metric.names.iter();
    names.filter(move |name| is_wanted && selection.has(name.style))
}

/// A writer of the samples of one metric.
#[derive(Debug)]
pub struct Series<'a> {
    metric: &'static Metric,
    names: Vec<(&'static Name, usize)>,
    filter: Option<&'a dyn Filter>,
    families: &'a mut Vec<String>,
    tail: &'a mut String,
}

impl Series<'_> {
    /// Adds a sample under all selected names.
    ///
    /// `labels` are the values of the declared labels, in their order, and may hold any text. A
    /// label whose value is empty or missing is left out, except with [`Name::with_empty_labels`].
    pub fn add(&mut self, labels: &[&str], value: impl Into<Value>) {
        self.write("", labels, None, value.into());
    }

    /// Adds one sample for each of Apache Kafka's quantiles, in milliseconds. `labels` are those before the last
    /// declared label, which is `quantile`.
    pub fn add_quantiles(&mut self, labels: &[&str], distribution: &Distribution) {
        for (quantile, label) in QUANTILES {
            let value = distribution.quantile_ms(quantile).into();
            self.write("", labels, Some(("quantile", label)), value);
        }
    }

    /// Adds the buckets, the sum and the count of a histogram, in seconds.
    pub fn add_histogram(&mut self, labels: &[&str], histogram: &Histogram) {
        let mut total = 0;
        for (bound, count) in histogram.cumulative() {
            self.write("_bucket", labels, Some(("le", bound)), count.into());
            total = count;
        }
        self.write("_sum", labels, None, histogram.sum().as_secs_f64().into());
        self.write("_count", labels, None, total.into());
    }

    fn write(&mut self, suffix: &str, values: &[&str], last: Option<(&str, &str)>, value: Value) {
        debug_assert!(values.len() <= self.metric.labels.len());
        let filter = self.filter.map(|filter| {
            let quantile = last.filter(|(label, _)| *label == "quantile");
            (
                filter,
                [values, quantile.map(|it| it.1).as_slice()].concat(),
            )
        });
        // Most names of a metric have the same labels, and share the rest of the line.
        let mut is_tail_plain = false;
        for &(name, index) in &self.names {
            if name.omits_total && values.iter().all(|value| value.is_empty()) {
                continue;
            }
            if filter
                .as_ref()
                .is_some_and(|(it, labels)| !it.admits(self.metric, name, labels))
            {
                continue;
            }
            let is_plain = name.has_plain_labels();
            if !(is_plain && is_tail_plain) {
                let labels = self.metric.labels_of(name).iter().copied();
                let labels = labels.zip(values.iter().copied());
                self.tail.clear();
                self.tail.push_str(suffix);
                let labels = name.fixed.iter().copied().chain(labels).chain(last);
                let labels = labels.filter(|(_, value)| name.keeps_empty || !value.is_empty());
                write_labels(self.tail, labels);
                self.tail.push(' ');
                value.write(self.tail);
                self.tail.push('\n');
                is_tail_plain = is_plain;
            }
            let text = &mut self.families[index];
            if text.is_empty() {
                write_header(text, self.metric, name);
            }
            text.push_str(name.name);
            text.push_str(self.tail);
        }
    }
}

fn write_header(text: &mut String, metric: &Metric, name: &Name) {
    // Metrics that differ in a `name` label share this header.
    let help = match name.fixed.iter().any(|(label, _)| *label == "name") {
        true => "The attribute of the MBean that the label `name` identifies.",
        false => metric.help(),
    };
    let help = help.replace('\\', r"\\");
    let kind = metric.kind_of(name).name();
    text.extend(["# HELP ", name.name, " ", &help, "\n"]);
    text.extend(["# TYPE ", name.name, " ", kind, "\n"]);
}

fn write_labels<'a>(text: &mut String, labels: impl Iterator<Item = (&'a str, &'a str)>) {
    let mut separator = '{';
    for (label, value) in labels {
        text.push(separator);
        text.push_str(label);
        text.push_str("=\"");
        write_escaped(text, value);
        text.push('"');
        separator = ',';
    }
    if separator == ',' {
        text.push('}');
    }
}

fn write_escaped(text: &mut String, value: &str) {
    let mut start = 0;
    for (at, byte) in value.bytes().enumerate() {
        let escaped = match byte {
            b'\\' => r"\\",
            b'"' => r#"\""#,
            b'\n' => r"\n",
            _ => continue,
        };
        text.push_str(&value[start..at]);
        text.push_str(escaped);
        start = at + 1;
    }
    text.push_str(&value[start..]);
}
