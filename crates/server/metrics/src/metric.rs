//! The declaration of a metric.

use crate::Style;

/// The Prometheus type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A total since the process started.
    Counter,
    /// A current value.
    Gauge,
    /// Cumulative buckets, with `_sum` and `_count`.
    Histogram,
}

impl Kind {
    /// The name of the type in a `# TYPE` line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }
}

/// A measured value, and all names under which it is served.
#[derive(Debug)]
pub struct Metric {
    pub(crate) help: &'static str,
    /// The type, unless a name has its own.
    pub kind: Kind,
    /// The names of the labels, in the order in which a sample gives their values.
    pub labels: &'static [&'static str],
    /// The names of the metric.
    pub names: &'static [Name],
}

impl Metric {
    /// The description, on one line.
    #[must_use]
    pub fn help(&self) -> &'static str {
        self.help.trim()
    }

    /// Whether the metric has one series for each partition.
    #[must_use]
    pub fn is_per_partition(&self) -> bool {
        let mut labels = self.labels.iter();
        labels.any(|label| matches!(*label, "partition" | "partition_id"))
    }

    /// The type of the metric under `name`.
    #[must_use]
    pub fn kind_of(&self, name: &Name) -> Kind {
        name.kind.unwrap_or(self.kind)
    }

    /// The labels of the metric under `name`, without those that have a fixed value.
    #[must_use]
    pub fn labels_of(&self, name: &Name) -> &'static [&'static str] {
        name.labels.unwrap_or(self.labels)
    }
}

/// The name of a metric in one style.
#[derive(Clone, Copy, Debug)]
pub struct Name {
    /// The style that the name belongs to.
    pub style: Style,
    /// The name.
    pub name: &'static str,
    /// Labels that all series under this name have, with their values.
    pub fixed: &'static [(&'static str, &'static str)],
    /// Whether the series without labels, which is the total of the node, is left out.
    pub omits_total: bool,
    pub(crate) keeps_empty: bool,
    kind: Option<Kind>,
    labels: Option<&'static [&'static str]>,
}

impl Name {
    pub(crate) const fn new(style: Style, name: &'static str) -> Self {
        Self {
            style,
            name,
            fixed: &[],
            omits_total: false,
            keeps_empty: false,
            kind: None,
            labels: None,
        }
    }

    /// Whether the name has exactly the labels of its metric.
    pub(crate) const fn has_plain_labels(&self) -> bool {
        !self.keeps_empty && self.fixed.is_empty() && self.labels.is_none()
    }

    /// Adds labels with fixed values. Metrics may share a name if these values differ.
    #[must_use]
    pub const fn fixed(mut self, labels: &'static [(&'static str, &'static str)]) -> Self {
        self.fixed = labels;
        self
    }

    /// Renames the labels of the metric, by position.
    #[must_use]
    pub const fn labels(mut self, labels: &'static [&'static str]) -> Self {
        self.labels = Some(labels);
        self
    }

    /// Gives the name another type than the metric has.
    #[must_use]
    pub const fn kind(mut self, kind: Kind) -> Self {
        self.kind = Some(kind);
        self
    }

    /// Writes labels even if their values are empty, as the original exporter does.
    #[must_use]
    pub const fn with_empty_labels(mut self) -> Self {
        self.keeps_empty = true;
        self
    }

    /// Leaves out the series without labels.
    #[must_use]
    pub const fn without_total(mut self) -> Self {
        self.omits_total = true;
        self
    }
}

/// Related metrics: one module of the catalog, and one section of the documentation.
#[derive(Debug)]
pub struct Section {
    /// The heading.
    pub title: &'static str,
    /// Markdown that precedes the metrics, and says which nodes serve them.
    pub introduction: &'static str,
    /// The metrics.
    pub metrics: &'static [&'static Metric],
}

/// Declares a static [`Metric`] for each entry, and `SECTION`, which lists them.
///
/// The doc comment of an entry is its help text, and must be one paragraph. A name is a [`Style`]
/// and a string, optionally followed by methods of [`Name`].
///
/// ```text
/// declare! {
///     title: "Topics",
///     introduction: "Served by every node.",
///
///     /// Bytes appended.
///     BYTES_IN: Counter ["topic"] = Jmx "a_total", Bitnami "a_count".without_total();
/// }
/// ```
macro_rules! declare {
    (
        title: $title:literal,
        introduction: $introduction:literal,
        $(
            $(#[doc = $help:literal])+
            $metric:ident: $kind:ident [$($label:literal),*] =
                $($style:ident $name:literal $(.$method:ident($($argument:expr)?))*),+;
        )*
    ) => {
        $(
            $(#[doc = $help])+
            pub static $metric: $crate::Metric = $crate::Metric {
                help: concat!($($help),+),
                kind: $crate::Kind::$kind,
                labels: &[$($label),*],
                names: &[$(
                    $crate::Name::new($crate::Style::$style, $name)$(.$method($($argument)?))*
                ),+],
            };
        )*

        /// All metrics of this module.
        pub static SECTION: $crate::Section = $crate::Section {
            title: $title,
            introduction: $introduction,
            metrics: &[$(&$metric),*],
        };
    };
}

pub(crate) use declare;
