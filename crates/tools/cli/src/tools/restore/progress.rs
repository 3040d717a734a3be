//! The progress of a restore on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::cell::{Cell, RefCell};

use indicatif::ProgressBar;
use ottla_backup::restore::Event;
use ottla_types::text::{Escaped, size};

use crate::{io::Sink, print::progress};

/// Dropping it removes the bar.
pub(super) struct Progress<'a> {
    err: &'a Sink,
    bar: ProgressBar,
    total: u64,
    /// Whether bytes were copied since the last tick.
    has_advanced: Cell<bool>,
    /// The number of reads of the bucket that are under way.
    reads: Cell<usize>,
    /// The partition that has begun to wait for uploads since bytes were last copied.
    waiting: RefCell<Option<String>>,
}

impl<'a> Progress<'a> {
    pub(super) fn new(err: &'a Sink, total: u64) -> Self {
        Self {
            err,
            bar: progress::bytes(err, total),
            total,
            has_advanced: Cell::new(false),
            reads: Cell::new(0),
            waiting: RefCell::new(None),
        }
    }

    pub(super) fn on(&self, event: Event<'_>) {
        match event {
            Event::Copied(bytes) => {
                self.bar.inc(bytes);
                self.bar.set_message("");
                self.has_advanced.set(true);
                self.waiting.take();
            }
            Event::ReadStarted => self.reads.update(|it| it + 1),
            Event::ReadEnded => self.reads.update(|it| it.saturating_sub(1)),
            Event::Waiting(partition) => *self.waiting.borrow_mut() = Some(partition.to_string()),
            _ => {}
        }
    }

    /// Shows the progress, and if there was none since the last call, what the restore waits for.
    pub(super) fn tick(&self) {
        let remark = match &*self.waiting.borrow() {
            _ if self.has_advanced.take() => String::new(),
            _ if self.reads.get() > 0 => "(waiting for the object store)".to_owned(),
            Some(partition) => format!("({} waits for uploads)", Escaped(partition)),
            None => "(waiting for the cluster)".to_owned(),
        };
        if self.bar.is_hidden() {
            let (done, total) = (size(self.bar.position()), size(self.total));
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
