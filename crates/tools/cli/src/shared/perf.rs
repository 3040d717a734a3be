//! The shared parts of the tools that measure performance.

pub(crate) mod consuming;
mod date_format;
pub(crate) mod latencies;
pub(crate) mod metrics;
pub(crate) mod random;
pub(crate) mod sending;
pub(crate) mod stopwatch;
pub(crate) mod throttle;

use crate::{
    args::options::{Parsed, Usage},
    io::Io,
    java::exception::Exception,
};

/// The largest record that a tool generates, in bytes.
const MAX_RECORD_BYTES: u64 = 1 << 30;

/// Refuses generated records that are too large to be held in memory.
pub(crate) fn check_record_size(bytes: u64) -> Result<(), Exception> {
    if bytes <= MAX_RECORD_BYTES {
        return Ok(());
    }
    Err(Exception::illegal_argument(format!(
        "A record of {bytes} bytes is larger than the limit of {MAX_RECORD_BYTES} bytes."
    )))
}

/// Parses a command line, and answers `--help` and `--version`. The error is the exit code.
pub(crate) fn parse(usage: &Usage, arguments: &[String], io: &Io) -> Result<Parsed, i32> {
    let parsed = usage.parse(arguments);
    let parsed = parsed.map_err(|error| usage.refuse(&io.err, error))?;
    usage
        .answer(&parsed, &io.out, &io.err)
        .map_or(Ok(parsed), Err)
}

/// Numbers of records and of their bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Volume {
    pub(crate) records: u64,
    pub(crate) bytes: u64,
}

impl Volume {
    pub(crate) const fn add(&mut self, other: Self) {
        self.records += other.records;
        self.bytes += other.bytes;
    }

    /// The part that was added after `earlier`.
    pub(crate) const fn since(self, earlier: Self) -> Self {
        Self {
            records: self.records - earlier.records,
            bytes: self.bytes - earlier.bytes,
        }
    }

    /// The size in units of 2<sup>20</sup> bytes, which Kafka's tools call MB.
    pub(crate) fn megabytes(self) -> f64 {
        self.bytes as f64 / f64::from(1 << 20)
    }

    /// The rate over `millis`. A run that is too short to measure counts as one millisecond.
    pub(crate) fn megabytes_per_second(self, millis: u64) -> f64 {
        1000.0 * self.megabytes() / millis.max(1) as f64
    }

    pub(crate) fn records_per_second(self, millis: u64) -> f64 {
        1000.0 * self.records as f64 / millis.max(1) as f64
    }
}
