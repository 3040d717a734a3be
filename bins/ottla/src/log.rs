//! The server's log: lines on standard error in Apache Kafka's form, `[time] LEVEL message (logger)`, or as JSON.
//!
//! Responsible for the form of the lines, for writing them, and for the bound on their number. The
//! node keeps the level of each logger, which clients can change ([`Loggers`]).

mod capture;
mod footer;
mod journal;
mod json;
mod levels;
mod limits;
mod stderr;

use std::{
    fmt::{self, Write as _},
    fs::File,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use jiff::{Timestamp, tz::TimeZone};
use ottla_broker::{LogLevel, Loggers};
use ottla_types::text::Escaped;
use tracing::{
    Event, Level, Metadata, Subscriber,
    field::{Field, Visit},
    span,
    subscriber::Interest,
};

use self::limits::{Callsite, LeftOut, Limits};
pub(crate) use self::{capture::capture, footer::Footer};
use crate::environment::Environment;

static IS_JSON: AtomicBool = AtomicBool::new(false);

/// Applies a value of `ottla.log.format`.
pub(crate) fn set_format(format: Option<&str>) {
    IS_JSON.store(format == Some("json"), Ordering::Relaxed);
}

/// Starts logging, at the levels that the environment asks for. Also returns the mistakes in these levels, which the
/// caller logs once the format is known.
pub(crate) fn start(environment: &Environment) -> (Arc<Loggers>, Vec<String>) {
    // For the error of a configuration that cannot be loaded.
    set_format(environment.get("KAFKA_OTTLA_LOG_FORMAT"));
    let loggers = Arc::new(Loggers::default());
    let mistakes = levels::set(&loggers, environment);
    let mut log = Log::new(Arc::clone(&loggers), local_zone(environment));
    log.is_journal = journal::is_standard_error(environment);
    let is_installed = tracing::subscriber::set_global_default(log).is_ok();
    (loggers, if is_installed { mistakes } else { Vec::new() })
}

/// Starts logging to `file`. Of the environment, only `OTTLA_LOG` and `TZ` apply.
pub(crate) fn start_in_file(environment: &Environment, file: File) -> Result<Arc<Loggers>, String> {
    stderr::replace_by(file);
    let own = ["OTTLA_LOG", "TZ"].map(|name| Some((name, environment.get(name)?)));
    let (loggers, mistakes) = start(&Environment::of(&Vec::from_iter(own.into_iter().flatten())));
    mistakes.into_iter().next().map_or(Ok(loggers), Err)
}

/// The time zone of the log lines: that in `TZ`, else the machine's.
///
/// The machine's is read from its file. `TimeZone::system` would search the whole time zone database for its name,
/// which the log does not need.
fn local_zone(environment: &Environment) -> TimeZone {
    let read_machine_zone = || TimeZone::tzif("", &std::fs::read("/etc/localtime").ok()?).ok();
    let has_variable = environment.is_set("TZ");
    let machine_zone = (!has_variable).then(read_machine_zone).flatten();
    machine_zone.unwrap_or_else(TimeZone::system)
}

/// Writes the lines of the whole process.
struct Log {
    loggers: Arc<Loggers>,
    limits: Mutex<Limits>,
    started: Instant,
    zone: TimeZone,
    is_journal: bool,
}

impl Log {
    #[expect(
        clippy::disallowed_methods,
        reason = "the number of lines is bounded by time"
    )]
    fn new(loggers: Arc<Loggers>, zone: TimeZone) -> Self {
        Self {
            loggers,
            limits: Mutex::default(),
            started: Instant::now(),
            zone,
            is_journal: false,
        }
    }

    /// Whether this place in the code may write another line, whose text would be `text`. Also logs how many
    /// lines were left out in periods that have ended.
    fn admits(&self, metadata: &'static Metadata<'static>, text: impl FnOnce() -> String) -> bool {
        // Lines of lower levels are written only if an operator asks for them, and are not limited.
        // Nor are users' changes, since their line may be the only record of who has made them.
        if *metadata.level() > Level::INFO || CHANGES.contains(&metadata.target()) {
            return true;
        }
        let callsite = Callsite {
            logger: metadata.target(),
            line: metadata.line().unwrap_or(0),
        };
        let now = self.started.elapsed();
        let mut limits = self.limits.lock().unwrap_or_else(PoisonError::into_inner);
        let left_out = limits.take_left_out(now);
        let is_admitted = limits.admits(now, callsite, text);
        drop(limits);
        for LeftOut {
            callsite,
            count,
            first,
        } in left_out
        {
            let text = format!("{count} more lines like this one were left out: {first}");
            self.write(Level::WARN, &text, callsite.logger);
        }
        is_admitted
    }

    fn write(&self, level: Level, text: &str, logger: &str) {
        let prefix = match self.is_journal {
            true => journal::prefix(level),
            false => footer::eraser(),
        };
        if IS_JSON.load(Ordering::Relaxed) {
            let line = json::line(Timestamp::now(), level, text, logger);
            return stderr::write_line(&format!("{prefix}{line}"));
        }
        let time = self.zone.to_datetime(Timestamp::now());
        let time = time.strftime("%Y-%m-%d %H:%M:%S,%3f");
        stderr::write_line(&format!(
            "{prefix}[{time}] {level} {} ({logger})\n",
            printable(text)
        ));
    }
}

/// The loggers of the changes that users make in the console and in the schema registry.
const CHANGES: [&str; 2] = ["ottla_console::change", "ottla_registry::change"];

impl Subscriber for Log {
    /// Asked once for each place in the code that logs, and again when levels were changed.
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        self.loggers.register(metadata.target());
        if self.enabled(metadata) {
            Interest::always()
        } else {
            Interest::never()
        }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let mut level = level_of(*metadata.level());
        // This library reports each retry. The node reports the calls that fail.
        if level == LogLevel::Info && metadata.target().starts_with("object_store::") {
            level = LogLevel::Debug;
        }
        metadata.is_event() && level <= self.loggers.level_of(metadata.target())
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        let text = || {
            let mut text = Text::default();
            event.record(&mut text);
            text.0
        };
        if self.admits(metadata, text) {
            self.write(*metadata.level(), &text(), metadata.target());
        }
    }

    // There are no spans: none is enabled.

    fn new_span(&self, _span: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _span: &span::Id, _values: &span::Record<'_>) {}

    fn record_follows_from(&self, _span: &span::Id, _follows: &span::Id) {}

    fn enter(&self, _span: &span::Id) {}

    fn exit(&self, _span: &span::Id) {}
}

fn level_of(level: Level) -> LogLevel {
    match level {
        Level::ERROR => LogLevel::Error,
        Level::WARN => LogLevel::Warn,
        Level::INFO => LogLevel::Info,
        Level::DEBUG => LogLevel::Debug,
        Level::TRACE => LogLevel::Trace,
    }
}

/// The message of an event, followed by its other fields as `name=value`.
#[derive(Default)]
struct Text(String);

impl Visit for Text {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let written = match field.name() {
            "message" => write!(self.0, "{value:?}"),
            name => write!(self.0, " {name}={value:?}"),
        };
        // Writing to a string cannot fail.
        written.unwrap_or_default();
    }
}

/// The text as one line of bounded length: clients choose parts of it.
fn printable(text: &str) -> String {
    let mut line = Escaped(&text[..text.ceil_char_boundary(LINE_MAX + 1)]).to_string();
    if line.len() > LINE_MAX {
        line.truncate(line.floor_char_boundary(LINE_MAX));
        line.push_str("...");
    }
    line
}

/// Most bytes of a message.
const LINE_MAX: usize = 8192;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_one_line_of_bounded_length() {
        assert_eq!(printable("a\nb\x1b[31m \u{e9}"), "a\\nb\\u001B[31m \u{e9}");
        assert_eq!(printable("O=A\\, \"B\"\u{2028}"), r#"O=A\, "B"\u2028"#);
        let long = "x".repeat(100_000);
        assert_eq!(printable(&long).len(), LINE_MAX + 3);
    }
}
