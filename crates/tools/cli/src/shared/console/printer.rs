//! Prints records, counts them, and reports the end of a run.

use std::{ops::Range, time::Duration};

use ottla_client::{ConsumedRecord, PartitionBatches, TopicPartition};
use tokio::time::Instant;

use super::{Ended, OUTPUT_CLOSED, unknown_error};
use crate::{
    args::options::Parsed,
    io::Io,
    java::exception::Exception,
    print::{log::log_exception, report},
    shared::formatter::{Formatter, is_outage},
};

/// Output is buffered up to this number of bytes.
const BUFFER_BYTES: usize = 64 << 10;

/// Whether a run ends with the number of records on standard error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Total {
    Printed,
    Omitted,
}

/// The output of a console consumer.
pub(crate) struct Printer<'a> {
    formatter: Formatter,
    io: &'a Io,
    logger: &'static str,
    limit: u64,
    count: u64,
    /// The number of records at the last successful flush.
    written: u64,
    timeout: Option<Duration>,
    active_at: Instant,
    buffer: Vec<u8>,
    /// Whether the reader of the output has ended.
    is_closed: bool,
    /// The timestamps of the records that are printed, if they are limited.
    pub(crate) times: Option<Range<i64>>,
}

impl<'a> Printer<'a> {
    pub(crate) fn new(
        formatter: Formatter,
        timeout: Option<Duration>,
        logger: &'static str,
        io: &'a Io,
    ) -> Self {
        Self {
            formatter,
            io,
            logger,
            limit: u64::MAX,
            count: 0,
            written: 0,
            timeout,
            active_at: Instant::now(),
            buffer: Vec::with_capacity(BUFFER_BYTES),
            is_closed: false,
            times: None,
        }
    }

    /// Applies `--max-messages`. -1 means no limit; any other negative limit is reached at once, as in Apache
    /// Kafka.
    pub(crate) fn read_limit(&mut self, parsed: &Parsed) -> Result<(), Exception> {
        if let Some(limit) = parsed.number("max-messages")?.filter(|it| *it != -1) {
            self.limit = u64::try_from(limit).unwrap_or(0);
        }
        Ok(())
    }

    /// Whether the limit is reached, or the reader of the output has ended.
    pub(crate) const fn is_done(&self) -> bool {
        self.count >= self.limit || self.is_closed
    }

    /// Whether the output of all records so far has been written.
    pub(crate) const fn is_written(&self) -> bool {
        self.buffer.is_empty() && !self.is_closed
    }

    /// The time limit of the next poll.
    pub(crate) fn patience(&self) -> Duration {
        let left = |timeout: Duration| timeout.saturating_sub(self.active_at.elapsed());
        self.timeout.map_or(Duration::from_secs(1), left)
    }

    /// The result of `work`, or `None` if `--timeout-ms` is reached first.
    pub(crate) async fn unless_idle<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        match self.timeout {
            Some(_) => tokio::time::timeout(self.patience(), work).await.ok(),
            None => Some(work.await),
        }
    }

    /// Prepares for the records of `fetched` before the offset `end`, which are printed next.
    pub(crate) fn prepare(&mut self, fetched: &PartitionBatches, end: i64) {
        self.formatter.decode_ahead(fetched, end);
    }

    /// Counts and prints a record. `delivery` is the delivery count in a share group.
    pub(crate) fn print(
        &mut self,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
        delivery: Option<i16>,
    ) -> Result<(), Exception> {
        if (self.times.as_ref()).is_some_and(|it| !it.contains(&consumed.record.timestamp)) {
            return Ok(());
        }
        self.count += 1;
        self.formatter
            .write(partition, consumed, delivery, &mut self.buffer)
            .inspect_err(|exception| self.count -= u64::from(is_outage(exception)))?;
        if self.buffer.len() >= BUFFER_BYTES {
            self.flush();
        }
        Ok(())
    }

    /// Writes the buffered output, and restarts the timeout. Returns whether all output so far was written.
    pub(crate) fn flush(&mut self) -> bool {
        let out = &self.io.out;
        if !self.is_closed && out.bytes(&self.buffer).and_then(|()| out.flush()).is_err() {
            self.is_closed = true;
        }
        if self.is_closed {
            self.count = self.written;
        }
        self.written = self.count;
        self.buffer.clear();
        self.active_at = Instant::now();
        !self.is_closed
    }

    /// Logs an error in processing a record, with the tool's `reaction` to it.
    pub(crate) fn log_error(&self, reaction: &str, exception: &Exception) {
        let text = format!("Error processing message, {reaction}: ");
        log_exception(&self.io.err, &text, exception, self.logger);
    }

    /// Reports the end of a run, after the consumer was closed. Returns the exit code.
    pub(crate) fn finish(self, ended: &Ended, parsed: &Parsed, total: Total) -> i32 {
        if self.is_closed && total == Total::Printed {
            self.io.err.line(OUTPUT_CLOSED);
        }
        let terminate = |exception: &Exception| {
            self.log_error("terminating consumer process", exception);
            0
        };
        let code = match ended {
            Ended::Done | Ended::Failed(_) => 0,
            Ended::Idle if self.io.err.is_plain() => 0,
            Ended::Idle => terminate(&Exception::bare(
                "org.apache.kafka.common.errors.TimeoutException",
            )),
            Ended::Signal(code) => *code,
            Ended::Stopped(exception) => {
                report::failure(self.io, exception, || terminate(exception))
            }
        };
        if total == Total::Printed {
            let text = format_args!("Processed a total of {} messages", self.count);
            self.io.err.line(text);
        }
        if parsed.has("enable-systest-events") {
            self.io.out.line("shutdown_complete");
        }
        match ended {
            Ended::Failed(exception) => unknown_error(self.io, self.logger, exception),
            _ => code,
        }
    }
}
