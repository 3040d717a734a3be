//! The loggers of this process and their levels.
//!
//! Responsible for the level of each logger, and for changes by clients (IncrementalAlterConfigs for
//! `BROKER_LOGGER`). Not responsible for writing log lines: the log writer reads [`Loggers::level_of`], and
//! reads it again after [`Output::LogLevels`](crate::Output::LogLevels).
//!
//! A logger has the name of the module that logs, such as `ottla_net::connection`. As in log4j, a logger
//! without its own level inherits that of its parent (`ottla_net`), and finally that of the root logger.
//! Common logger names of Apache Kafka set the levels of the modules that do the same work. `kafka-configs.sh`
//! refuses a key with a colon, and one that the broker does not list, so each module also has a dotted name:
//! `ottla_net.connection`.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::{
    Refusal,
    commands::{ConfigChange, ConfigOperation},
};
use ottla_types::ErrorCode;
use parking_lot::RwLock;

mod kafka_names;

/// The level of a log line, or the lowest level that a logger writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// No line has this level, so a logger with it writes nothing.
    Fatal,
    /// Something failed.
    Error,
    /// An operator should look at it.
    Warn,
    /// Notable events, in few lines.
    Info,
    /// Details that explain the events.
    Debug,
    /// Everything.
    Trace,
}

impl LogLevel {
    /// In the order in which error messages list them.
    const ALL: [Self; 6] = [
        Self::Debug,
        Self::Error,
        Self::Fatal,
        Self::Info,
        Self::Trace,
        Self::Warn,
    ];

    /// The level of that name, in capitals.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == name)
    }

    /// Its name in log4j.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Fatal => "FATAL",
            Self::Error => "ERROR",
            Self::Warn => "WARN",
            Self::Info => "INFO",
            Self::Debug => "DEBUG",
            Self::Trace => "TRACE",
        }
    }
}

/// Name of the logger from which all others inherit.
const ROOT: &str = "root";

/// Parents of all loggers of this program, and the logger of connections. They exist from the start, so that
/// clients can set their levels before a module has logged.
const PREDEFINED: [&str; 16] = [
    "ottla",
    "ottla_broker",
    "ottla_cluster_links",
    "ottla_console",
    "ottla_http",
    "ottla_interbroker",
    "ottla_net",
    "ottla_net::connection",
    "ottla_node",
    "ottla_objects",
    "ottla_quorum",
    "ottla_registry",
    "ottla_rest",
    "ottla_security",
    "ottla_storage",
    "ottla_tls",
];

/// Every logger that exists, with its level. Several threads use it at once.
#[derive(Debug)]
pub struct Loggers {
    levels: RwLock<Levels>,
}

#[derive(Clone, Debug)]
struct Levels {
    root: LogLevel,
    /// Level by name; `None` for a logger that inherits it.
    own: BTreeMap<String, Option<LogLevel>>,
}

impl Default for Loggers {
    fn default() -> Self {
        let names = PREDEFINED
            .into_iter()
            .chain(kafka_names::all().flat_map(with_parents));
        let own = names.map(|name| (name.to_owned(), None));
        Self {
            levels: RwLock::new(Levels {
                root: LogLevel::Info,
                own: own.collect(),
            }),
        }
    }
}

impl Loggers {
    /// Adds a logger, so that clients can list and change it.
    pub fn register(&self, name: &str) {
        if !self.levels.read().own.contains_key(name) {
            let mut levels = self.levels.write();
            levels.own.entry(name.to_owned()).or_default();
        }
    }

    /// Sets the level of a logger, which need not exist yet.
    pub fn set(&self, name: &str, level: LogLevel) {
        self.levels.write().set(&undotted(name), level);
    }

    /// The effective level of a logger.
    #[must_use]
    pub fn level_of(&self, name: &str) -> LogLevel {
        self.levels.read().level_of(&undotted(name))
    }

    /// All loggers with their effective levels. A module is listed under both of its names.
    pub(crate) fn all(&self) -> Vec<(String, LogLevel)> {
        let levels = self.levels.read();
        let names = levels.own.keys().map(String::as_str);
        let mut all = Vec::new();
        for name in std::iter::once(ROOT).chain(names) {
            let level = levels.level_of(name);
            all.push((name.to_owned(), level));
            all.extend(dotted(name).map(|name| (name, level)));
        }
        all
    }

    /// Applies all changes of a request, or none if one is invalid. With `validate_only` they are only
    /// checked.
    pub(crate) fn change(
        &self,
        changes: &[ConfigChange],
        validate_only: bool,
    ) -> Result<(), Refusal> {
        let mut levels = self.levels.write();
        let mut changed = levels.clone();
        for change in changes {
            changed.change(change)?;
        }
        if !validate_only {
            *levels = changed;
        }
        Ok(())
    }
}

impl Levels {
    fn level_of(&self, name: &str) -> LogLevel {
        let own = |name: &str| self.own.get(name).copied().flatten();
        // Of several Kafka loggers for one module, the most verbose applies.
        let direct = |module| own(module).or_else(|| kafka_names::of(module).filter_map(own).max());
        let of_package = |module| {
            kafka_names::of(module)
                .filter_map(|name| with_parents(name).find_map(own))
                .max()
        };
        with_parents(name)
            .find_map(direct)
            .or_else(|| with_parents(name).find_map(of_package))
            .unwrap_or(self.root)
    }

    fn set(&mut self, name: &str, level: LogLevel) {
        if name == ROOT {
            self.root = level;
        } else {
            self.own.insert(name.to_owned(), Some(level));
        }
    }

    /// Applies one change. The error messages are those of Apache Kafka.
    fn change(&mut self, change: &ConfigChange) -> Result<(), Refusal> {
        let name = &*undotted(&change.name);
        let invalid = |text| Err(Refusal::new(ErrorCode::INVALID_REQUEST, text));
        let is_known = name == ROOT || self.own.contains_key(name);
        match change.operation {
            ConfigOperation::Append => invalid(not_allowed("APPEND")),
            ConfigOperation::Subtract => invalid(not_allowed("SUBTRACT")),
            ConfigOperation::Set | ConfigOperation::Delete if !is_known => Err(Refusal::new(
                ErrorCode::INVALID_CONFIG,
                format!("Logger {} does not exist!", change.name),
            )),
            ConfigOperation::Delete if name == ROOT => {
                invalid("Removing the log level of the root logger is not allowed".to_owned())
            }
            ConfigOperation::Delete => {
                self.own.insert(name.to_owned(), None);
                Ok(())
            }
            ConfigOperation::Set => {
                let value = change.value.as_deref().unwrap_or_default();
                let level =
                    LogLevel::named(value).ok_or_else(|| unsupported(&change.name, value))?;
                self.set(name, level);
                Ok(())
            }
        }
    }
}

/// The beginning of the name of each of Ottla's crates.
const OWN_PREFIX: &str = "ottla";

/// The dotted name of one of Ottla's modules; `None` for other loggers.
fn dotted(name: &str) -> Option<String> {
    (name.starts_with(OWN_PREFIX) && name.contains("::")).then(|| name.replace("::", "."))
}

/// The module path for a [`dotted`] name. Other names stay as they are.
fn undotted(name: &str) -> Cow<'_, str> {
    if name.starts_with(OWN_PREFIX) && name.contains('.') {
        name.replace('.', "::").into()
    } else {
        name.into()
    }
}

/// A logger and its ancestors, without the root logger.
fn with_parents(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |name| parent(name))
}

/// The parent of a logger; `None` if it is the root logger.
fn parent(name: &str) -> Option<&str> {
    let end = name.rfind([':', '.'])?;
    Some(name.get(..end)?.trim_end_matches(':'))
}

fn not_allowed(operation: &str) -> String {
    format!("{operation} operation is not allowed for the BROKER_LOGGER resource")
}

fn unsupported(name: &str, value: &str) -> Refusal {
    let levels = LogLevel::ALL.map(LogLevel::name).join(", ");
    let message = format!(
        "Cannot set the log level of {name} to {value} as it is not a supported log level. Valid log \
         levels are {levels}"
    );
    Refusal::new(ErrorCode::INVALID_CONFIG, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kafka_names_set_the_levels_of_their_modules() {
        let loggers = Loggers::default();
        let change = |name: &str, operation, level: &str| {
            let change = ConfigChange {
                name: name.to_owned(),
                operation,
                value: Some(level.to_owned()),
            };
            loggers.change(&[change], false).unwrap();
            loggers.level_of("ottla_node::partitions::partition::read")
        };
        let (manager, set) = ("kafka.server.ReplicaManager", ConfigOperation::Set);
        assert_eq!(change(manager, set, "ERROR"), LogLevel::Error);
        assert_eq!(loggers.level_of("ottla_net"), LogLevel::Info);
        assert_eq!(change("kafka", set, "WARN"), LogLevel::Error);
        assert_eq!(change(manager, ConfigOperation::Delete, ""), LogLevel::Warn);
        assert_eq!(change("ottla_node", set, "TRACE"), LogLevel::Trace);
        assert_eq!(change(manager, set, "DEBUG"), LogLevel::Debug);
    }

    #[test]
    fn a_logger_without_a_level_has_that_of_its_parent() {
        let loggers = Loggers::default();
        loggers.register("ottla_net::connection");
        let level = || loggers.level_of("ottla_net::connection");
        assert_eq!(level(), LogLevel::Info);
        loggers.set("root", LogLevel::Warn);
        assert_eq!(level(), LogLevel::Warn);
        // `ottla_ne` is a prefix of the name, but not a parent.
        loggers.set("ottla_ne", LogLevel::Trace);
        assert_eq!(level(), LogLevel::Warn);
        loggers.set("ottla_net", LogLevel::Debug);
        assert_eq!(level(), LogLevel::Debug);
        assert_eq!(loggers.level_of("kafka.server.KafkaApis"), LogLevel::Warn);
        loggers.set("kafka", LogLevel::Error);
        assert_eq!(loggers.level_of("kafka.server.KafkaApis"), LogLevel::Error);
    }
}
