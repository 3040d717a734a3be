//! [`Load`]: the fate of each line that `ottla produce` sends.
//!
//! I1  results are taken in the order of the lines, so every line before the first open one is written or named as refused
//! I2  a refusal of a record concerns only that record; any other failure ends the load

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    ops::Range,
};

use ottla_client::{ClientError, Delivery, DeliveryRun, ErrorCode};
use ottla_types::{
    Saturate,
    text::{Quoted, counted, joined},
};
use tokio::sync::Notify;

use crate::{io::Sink, java::exception::Exception, print::report};

/// The most runs of lines without a result. A partition that hangs must not let the others fill the memory.
const MAX_OPEN: usize = 500_000;
/// The most ranges of lines in one message.
const MAX_RANGES: usize = 20;

/// Consecutive lines that are in one batch, or a line that the producer has refused.
struct Run {
    lines: Range<u64>,
    result: Result<DeliveryRun, ClientError>,
}

pub(super) struct Load<'a> {
    err: &'a Sink,
    open: RefCell<VecDeque<Run>>,
    /// The first line whose result is awaited.
    awaited: Cell<Option<u64>>,
    added: Notify,
    settled: Notify,
    /// The last line that was given to the producer.
    last: Cell<u64>,
    /// The number of records with a result, and that of the refused ones among them.
    results: Cell<u64>,
    refused: Cell<u64>,
    /// Whether a carriage return alone has ended a line. Other programs number such lines differently.
    has_lone_return: Cell<bool>,
    /// The refused lines that have not been named yet, and their cause.
    unnamed: RefCell<Option<(Exception, Vec<Range<u64>>)>>,
}

/// Whether the same record would always get this error, and another one might not (I2).
pub(super) const fn is_refusal(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::MESSAGE_TOO_LARGE
                | ErrorCode::RECORD_LIST_TOO_LARGE
                | ErrorCode::INVALID_RECORD
                | ErrorCode::INVALID_TIMESTAMP
                | ErrorCode::CORRUPT_MESSAGE
        )
    )
}

impl<'a> Load<'a> {
    pub(super) fn new(err: &'a Sink) -> Self {
        Self {
            err,
            open: RefCell::default(),
            awaited: Cell::new(None),
            added: Notify::new(),
            settled: Notify::new(),
            last: Cell::new(0),
            results: Cell::new(0),
            refused: Cell::new(0),
            has_lone_return: Cell::new(false),
            unnamed: RefCell::default(),
        }
    }

    pub(super) fn note_lone_return(&self, is_present: bool) {
        self.has_lone_return.update(|it| it || is_present);
    }

    /// Adds the result of sending `line`. Returns whether there is room for more.
    pub(super) fn add(&self, line: u64, sent: Result<Delivery, ClientError>) -> bool {
        self.last.set(line);
        let mut open = self.open.borrow_mut();
        if let (
            Ok(delivery),
            Some(Run {
                lines,
                result: Ok(run),
            }),
        ) = (&sent, open.back_mut())
            && lines.end == line
            && run.extend(delivery)
        {
            lines.end += 1;
            return true;
        }
        let (lines, result) = (line..line + 1, sent.map(DeliveryRun::from));
        open.push_back(Run { lines, result });
        self.added.notify_one();
        open.len() < MAX_OPEN
    }

    /// Waits until at most `count` runs lack their result. [`Self::confirm`] must be running.
    async fn shrink_to(&self, count: usize) {
        while self.open.borrow().len() + usize::from(self.awaited.get().is_some()) > count {
            self.settled.notified().await;
        }
    }

    pub(super) async fn await_room(&self) {
        self.shrink_to(MAX_OPEN / 2).await;
    }

    pub(super) async fn await_all(&self) {
        self.shrink_to(0).await;
    }

    /// The first line that has no result, if there is one.
    pub(super) fn first_open(&self) -> Option<u64> {
        let queued = || Some(self.open.borrow().front()?.lines.start);
        self.awaited.get().or_else(queued)
    }

    pub(super) fn has_refusals(&self) -> bool {
        self.refused.get() > 0
    }

    pub(super) fn results(&self) -> u64 {
        self.results.get()
    }

    /// Takes the results of the lines, until one ends the load (I1, I2).
    pub(super) async fn confirm(&self) -> ClientError {
        loop {
            let next = self.open.borrow_mut().pop_front();
            let Some(Run {
                mut lines,
                mut result,
            }) = next
            else {
                self.name_refused();
                self.added.notified().await;
                continue;
            };
            while !lines.is_empty() {
                self.awaited.set(Some(lines.start));
                let (count, error) = match &mut result {
                    Ok(run) => match run.next().await {
                        Some((count, result)) => (count.saturate(), result.err()),
                        None => break,
                    },
                    Err(error) => (1_u64, Some(error.clone())),
                };
                match error {
                    Some(error) if !is_refusal(&error) => return error,
                    Some(error) => self.refuse(lines.start..lines.start + count, error.into()),
                    None => {}
                }
                self.results.update(|it| it + count);
                lines.start += count;
            }
            self.awaited.set(None);
            self.settled.notify_one();
        }
    }

    fn refuse(&self, lines: Range<u64>, cause: Exception) {
        self.err.note_failure();
        self.refused.update(|it| it + (lines.end - lines.start));
        let unnamed = self.unnamed.borrow();
        let is_due = (unnamed.as_ref()).is_some_and(|it| it.0 != cause || it.1.len() == MAX_RANGES);
        drop(unnamed);
        if is_due {
            self.name_refused();
        }
        let mut unnamed = self.unnamed.borrow_mut();
        let (_, ranges) = unnamed.get_or_insert((cause, Vec::new()));
        match ranges.last_mut() {
            Some(last) if last.end == lines.start => last.end = lines.end,
            _ => ranges.push(lines),
        }
    }

    fn name_refused(&self) {
        let Some((cause, ranges)) = self.unnamed.take() else {
            return;
        };
        let names = joined(ranges.iter().map(|it| match it.end - it.start {
            1 => it.start.to_string(),
            _ => format!("{} to {}", it.start, it.end - 1),
        }));
        let subject = match ranges.as_slice() {
            [only] if only.end - only.start == 1 => format!("Line {names} was"),
            _ => format!("Lines {names} were"),
        };
        let text = format!("{subject} refused. {}", report::cause(self.err, &cause));
        report::on_terminal(self.err, &text, None);
    }

    /// Says what became of the records, unless all were written. `unread` is the first line that the load has not reached, if it
    /// ended early. A person who types the lines cannot run them again, so `is_typed` leaves that advice out.
    pub(super) fn summarize(&self, topic: &str, unread: Option<u64>, is_typed: bool) {
        self.name_refused();
        let (topic, refused, err) = (Quoted(topic), self.refused.get(), self.err);
        let (records, open) = (counted(self.results(), "record"), self.first_open());
        if refused > 0 {
            err.line(format_args!(
                "Writing to {topic} failed for {refused} of {records}."
            ));
        }
        let next = open.or_else(|| unread.map(|it| it.max(self.last.get() + 1)));
        if self.has_lone_return.get() && (refused > 0 || next.is_some()) {
            err.line("warning: The input has carriage returns without a line feed. Each ends a line here, but `tail` and `sed` do not count them.");
        }
        let Some(next) = next else { return };
        if refused == 0 && self.results() > 0 && (!is_typed || open.is_some()) {
            err.line(format_args!("Stopped after writing {records} to {topic}."));
        }
        if open.is_some() || (self.results() > 0 && !is_typed) {
            let doubt = match open {
                Some(_) if next == self.last.get() => {
                    " That line is not confirmed, and would repeat if it was written.".to_owned()
                }
                Some(_) => format!(
                    " Lines {next} to {} are not confirmed, and those that were written would repeat.",
                    self.last.get()
                ),
                None => String::new(),
            };
            err.line(format_args!(
                "To go on, send the input again from line {next}.{doubt}"
            ));
        }
    }
}
