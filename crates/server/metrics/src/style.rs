//! Naming styles, and the selection of the names that a scrape contains.

use std::str::FromStr;

/// A family of metric names. Each exporter of Kafka's metrics has its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Style {
    /// Names that `Jmx`, `Confluent` and `Reporter` share.
    Core,
    /// The example rules of the JMX exporter, and Strimzi's rules.
    Jmx,
    /// The rules of Confluent and of Grafana Cloud.
    Confluent,
    /// Strimzi's metrics reporter.
    Reporter,
    /// The rules of Bitnami's chart.
    Bitnami,
    /// Old rules that put the name of the MBean into a label.
    Legacy,
    /// Names that dashboards use and Apache Kafka 4.3 does not have.
    Extra,
    /// Names of the JVM, with the equivalent values of a native process.
    Jvm,
    /// The standard `process_*` names.
    Process,
    /// The names of `kafka_exporter`.
    Cluster,
    /// The names of kminion.
    Kminion,
    /// Ottla's own `ottla_*` names.
    Ottla,
}

impl Style {
    /// All styles.
    pub const ALL: &[Self] = &[
        Self::Core,
        Self::Jmx,
        Self::Confluent,
        Self::Reporter,
        Self::Bitnami,
        Self::Legacy,
        Self::Extra,
        Self::Jvm,
        Self::Process,
        Self::Cluster,
        Self::Kminion,
        Self::Ottla,
    ];

    /// The name of the style in settings and URLs.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Core => "core",
            Self::Jmx => "jmx",
            Self::Confluent => "confluent",
            Self::Reporter => "reporter",
            Self::Bitnami => "bitnami",
            Self::Legacy => "legacy",
            Self::Extra => "extra",
            Self::Jvm => "jvm",
            Self::Process => "process",
            Self::Cluster => "cluster",
            Self::Kminion => "kminion",
            Self::Ottla => "ottla",
        }
    }

    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

/// The error for a name that is no [`Style`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown metric style {}; the styles are {known}", ottla_types::text::Quoted(.0), known = known_styles())]
pub struct UnknownStyle(String);

fn known_styles() -> String {
    let names: Vec<&str> = Style::ALL.iter().map(|style| style.name()).collect();
    names.join(", ")
}

impl FromStr for Style {
    type Err = UnknownStyle;

    fn from_str(name: &str) -> Result<Self, UnknownStyle> {
        let mut styles = Self::ALL.iter().copied();
        styles
            .find(|style| style.name().eq_ignore_ascii_case(name))
            .ok_or_else(|| UnknownStyle(name.chars().take(64).collect()))
    }
}

/// The names and series that a scrape contains. The default is everything.
///
/// Parses from a comma-separated list of styles, such as `jmx,process`. An empty list and `all`
/// select all styles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Selection {
    styles: u32,
    partitions: bool,
}

impl Default for Selection {
    fn default() -> Self {
        Self::of(Style::ALL.iter().copied())
    }
}

impl Selection {
    /// Selects `styles`. `Jmx`, `Confluent` and `Reporter` each include `Core`.
    #[must_use]
    pub fn of(styles: impl IntoIterator<Item = Style>) -> Self {
        let bits = |style: Style| match style {
            Style::Jmx | Style::Confluent | Style::Reporter => style.bit() | Style::Core.bit(),
            _ => style.bit(),
        };
        Self {
            styles: styles.into_iter().fold(0, |all, style| all | bits(style)),
            partitions: true,
        }
    }

    /// Removes a style, for example [`Style::Jvm`].
    #[must_use]
    pub const fn without(mut self, style: Style) -> Self {
        self.styles &= !style.bit();
        self
    }

    /// Sets whether series of single partitions are included.
    #[must_use]
    pub const fn with_partitions(mut self, partitions: bool) -> Self {
        self.partitions = partitions;
        self
    }

    /// Whether the names of `style` are selected.
    #[must_use]
    pub const fn has(self, style: Style) -> bool {
        self.styles & style.bit() != 0
    }

    /// Whether series of single partitions are selected.
    #[must_use]
    pub const fn has_partitions(self) -> bool {
        self.partitions
    }
}

impl FromStr for Selection {
    type Err = UnknownStyle;

    fn from_str(list: &str) -> Result<Self, UnknownStyle> {
        let mut styles = Vec::new();
        for name in list.split(',').map(str::trim) {
            match name {
                "" => {}
                "all" => styles.extend(Style::ALL),
                _ => styles.push(name.parse()?),
            }
        }
        Ok(if styles.is_empty() {
            Self::default()
        } else {
            Self::of(styles)
        })
    }
}
