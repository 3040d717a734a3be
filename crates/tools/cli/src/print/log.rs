//! Log lines of the tools: `[time] LEVEL text (logger)` on standard error.

use std::{
    collections::VecDeque,
    fmt,
    sync::{Mutex, PoisonError},
    time::{SystemTime, UNIX_EPOCH},
};

use jiff::Timestamp;
use ottla_client::{Notice, Notices};
use ottla_types::Saturate;

use crate::{
    io::{Sink, printable},
    java::exception::Exception,
    print::report,
};

/// The level of a line.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Level {
    Warn,
    Error,
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Warn => "WARN",
            Self::Error => "ERROR",
        })
    }
}

/// Writes one line. A plain stream gets only its level and its text.
pub(crate) fn log(err: &Sink, level: Level, text: impl fmt::Display, logger: &str) {
    if err.is_plain() {
        let level = match level {
            Level::Warn => "warning",
            Level::Error => "error",
        };
        let text = text.to_string();
        let text = report::without_classes(text.trim_end());
        return err.line(format_args!("{level}: {}", printable(&text)));
    }
    err.line(format_args!(
        "[{}] {level} {text} ({logger})",
        timestamp(now_ms())
    ));
}

/// Logs an error with its exception: on one line for a plain stream, otherwise on two.
pub(crate) fn log_exception(err: &Sink, text: &str, exception: &Exception, logger: &str) {
    if err.is_plain() {
        let (text, cause) = (
            text.trim_end_matches([':', ' ']),
            report::cause(err, exception),
        );
        return log(err, Level::Error, format_args!("{text}: {cause}"), logger);
    }
    log(err, Level::Error, text, logger);
    err.line(exception);
}

/// Logs the notices of the client library. A plain stream does not get the repetitions that retries cause.
pub(crate) fn notices(err: &Sink) -> Notices {
    let err = err.clone();
    let recent = Mutex::new(VecDeque::new());
    Notices::new(move |notice: &Notice| {
        let reworded = err.is_ottla().then(|| reworded(&notice.text)).flatten();
        let mut text = reworded.as_deref().unwrap_or(&notice.text);
        if err.is_plain() {
            // The client's name in brackets tells a person nothing.
            let unnamed = text.strip_prefix('[').and_then(|it| it.split_once("] "));
            text = unnamed.map_or(text, |(_, rest)| rest);
            let mut recent = recent.lock().unwrap_or_else(PoisonError::into_inner);
            if recent.iter().any(|it| it == text) {
                return;
            }
            recent.push_front(text.to_owned());
            recent.truncate(16);
        }
        let level = if notice.error {
            Level::Error
        } else {
            Level::Warn
        };
        log(&err, level, text, notice.logger);
    })
}

/// Plain words for the notices that each retry repeats with other numbers.
fn reworded(notice: &str) -> Option<String> {
    if let Some((_, cause)) = notice.split_once(" attempts left). Error: ") {
        return Some(format!("A write has failed, and is tried again: {cause}"));
    }
    let (_, topic) = notice
        .strip_suffix("=UNKNOWN_TOPIC_OR_PARTITION}")?
        .split_once(" : {")?;
    (!topic.contains('=')).then(|| format!("The topic {topic} does not exist."))
}

#[expect(
    clippy::disallowed_methods,
    reason = "only log lines and warnings depend on the time"
)]
pub(crate) fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH);
    elapsed.unwrap_or_default().as_millis().saturate()
}

/// A time as log lines show it, in UTC.
fn timestamp(epoch_ms: i64) -> String {
    let time = Timestamp::from_millisecond(epoch_ms).unwrap_or_default();
    time.strftime("%F %T,%3f").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_print_as_log4j_does() {
        let at = |seconds: i64, millis: i64| timestamp(seconds * 1000 + millis);
        assert_eq!(at(0, 0), "1970-01-01 00:00:00,000");
        assert_eq!(at(951_827_696, 7), "2000-02-29 12:34:56,007");
        assert_eq!(at(1_798_761_599, 999), "2026-12-31 23:59:59,999");
    }
}
