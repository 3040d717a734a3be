//! The progress of a restore on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::{cell::Cell, time::Duration};

use indicatif::{HumanBytes, ProgressBar};
use ottla_backup::restore::Event;
use ottla_types::text::Escaped;
use tokio::time::Instant;

use crate::{io::Sink, print::progress};

/// The time between two lines of progress, where there is no bar.
const INTERVAL: Duration = Duration::from_secs(5);

/// Dropping it removes the bar.
pub(super) struct Progress<'a> {
    err: &'a Sink,
    bar: ProgressBar,
    total: u64,
    next_line: Cell<Instant>,
}

impl<'a> Progress<'a> {
    pub(super) fn new(err: &'a Sink, total: u64) -> Self {
        Self {
            err,
            bar: progress::bytes(err, total),
            total,
            next_line: Cell::new(Instant::now() + INTERVAL),
        }
    }

    pub(super) fn on(&self, event: Event<'_>) {
        let remark = match event {
            Event::Copied(bytes) => {
                self.bar.inc(bytes);
                String::new()
            }
            Event::Waiting(partition) => format!("({} waits for uploads)", Escaped(partition)),
            _ => return,
        };
        if self.bar.is_hidden() && Instant::now() >= self.next_line.get() {
            self.next_line.set(Instant::now() + INTERVAL);
            let (done, total) = (HumanBytes(self.bar.position()), HumanBytes(self.total));
            let line = format!("Restoring: {done} of {total} {remark}");
            self.err.line(format_args!("{}.", line.trim_end()));
        }
        self.bar.set_message(remark);
    }
}

impl Drop for Progress<'_> {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}
