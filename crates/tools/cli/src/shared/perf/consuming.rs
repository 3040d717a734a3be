//! The options and reports that `consumer-perf-test` and `share-consumer-perf-test` have in common.

use std::time::Duration;

use jiff::{Timestamp, tz::TimeZone};
use ottla_client::RecordView;
use ottla_config::Properties;
use ottla_types::Saturate;

use super::{Volume, date_format::DateFormat, stopwatch::Stopwatch};
use crate::{
    args::options::{Parsed, Usage},
    io::{Io, Sink},
    java::exception::Exception,
    properties::{given, keys::Owner, resolve, support},
    shared::new_topic,
};

/// The limit of each poll, after which the tools check their timeout.
pub(crate) const POLL_LIMIT: Duration = Duration::from_millis(100);

/// Checks the options that have a deprecated name. The error is the exit code.
pub(crate) fn check(usage: &Usage, parsed: &Parsed, io: &Io) -> Result<(), i32> {
    require_one(usage, parsed, ["messages", "num-records"], &io.err)?;
    usage.exclude(parsed, "consumer.config", &["command-config"], &io.err)?;
    for (old, new) in [
        ("messages", "num-records"),
        ("consumer.config", "command-config"),
    ] {
        if parsed.has(old) {
            io.out.line(format_args!(
                "Warning: --{old} is deprecated. Use --{new} instead."
            ));
        }
    }
    Ok(())
}

/// Refuses a command line that has both options, or neither.
pub(crate) fn require_one(
    usage: &Usage,
    parsed: &Parsed,
    [first, second]: [&str; 2],
    err: &Sink,
) -> Result<(), i32> {
    if parsed.has(first) != parsed.has(second) {
        return Ok(());
    }
    let message =
        format!("Exactly one of the following arguments is required: [{first}], [{second}]");
    Err(usage.refuse(err, message))
}

/// The consumer's properties. `--fetch-size` sets the property `fetch_key`.
pub(crate) fn properties(
    parsed: &Parsed,
    group: &str,
    fetch_key: &str,
    err: &Sink,
) -> Result<Properties, Exception> {
    let file = parsed.value("consumer.config")?;
    let file = file.or(parsed.value("command-config")?);
    let arguments = parsed.values("command-property");
    let mut properties = resolve(given::read(Owner::Client, file, &arguments, err)?)?;
    if parsed.number("socket-buffer-size")?.is_some() && parsed.has("socket-buffer-size") {
        support::ignore_buffer_size(err);
    }
    let fetch_size = parsed.number("fetch-size")?.unwrap_or_default().to_string();
    let bootstrap = parsed.value("bootstrap-server")?.unwrap_or_default();
    for (key, option, value) in [
        ("bootstrap.servers", "bootstrap-server", bootstrap),
        ("group.id", "group", group),
        (fetch_key, "fetch-size", &fetch_size),
    ] {
        support::set_from_option(&mut properties, key, option, value, err)?;
    }
    support::set_fixed(&mut properties, "check.crcs", "false", err)?;
    new_topic::forbid_creation(&mut properties, err);
    Ok(properties)
}

/// The volume of one record, without its headers.
pub(crate) fn volume_of(record: &RecordView<'_>) -> Volume {
    let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len) as u64;
    Volume {
        records: 1,
        bytes: length(record.key) + length(record.value),
    }
}

/// The length of a run, and the form of its reports.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) records: u64,
    pub(crate) is_detailed: bool,
    pub(crate) interval_ms: u64,
    timeout_ms: i64,
    date_format: DateFormat,
}

impl Plan {
    pub(crate) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        let records = parsed.number("messages")?;
        let records = records.or(parsed.number("num-records")?);
        let timeout_ms = parsed.number("timeout")?.unwrap_or_default();
        let interval_ms = parsed.number("reporting-interval")?.unwrap_or_default();
        if interval_ms <= 0 {
            let message = "Reporting interval must be greater than 0.";
            return Err(Exception::illegal_argument(message));
        }
        let pattern = parsed.value("date-format")?.unwrap_or_default();
        Ok(Self {
            records: records.unwrap_or_default().saturate(),
            is_detailed: parsed.has("show-detailed-stats"),
            interval_ms: interval_ms.saturate(),
            timeout_ms,
            date_format: DateFormat::parse(pattern).map_err(Exception::illegal_argument)?,
        })
    }

    /// Whether the run continues: the record target is not reached, and the idle timeout has not passed.
    pub(crate) fn continues(&self, records: u64, idle_ms: u64) -> bool {
        records < self.records && i128::from(idle_ms) <= self.timeout_ms.into()
    }

    /// Prints a warning if the run has ended with too few records. A run without any has failed.
    pub(crate) fn warn_if_short(&self, records: u64, out: &Sink) {
        if records < self.records {
            if records == 0 {
                out.note_failure();
            }
            out.line(format_args!(
                "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use the --timeout option to increase the timeout.",
                self.timeout_ms
            ));
        }
    }

    /// A time of the stopwatch, in the format of `--date-format` and in the local time zone.
    pub(crate) fn date(&self, stopwatch: &Stopwatch, millis: u64) -> String {
        let time = Timestamp::from_millisecond(stopwatch.epoch_ms(millis));
        let time = time
            .unwrap_or(Timestamp::MAX)
            .to_zoned_datetime(TimeZone::system());
        self.date_format.format(&time)
    }
}
