//! The start of the batches that this process has just written. They are still in the page cache, and are served without a check.

use std::time::Duration;

use ottla_types::Mono;

use crate::log::Segment;

/// A batch is fresh for at least this time, and at most twice as long.
const PERIOD: Duration = Duration::from_millis(100);

/// The end of the log before an append.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FreshStart {
    time: Mono,
    /// The base offset of the active segment, and its size.
    pub(crate) place: (i64, u64),
    /// The number of entries in its transaction index.
    pub(crate) aborts: usize,
}

/// The first appends of the last two periods, oldest first.
#[derive(Debug, Default)]
pub(crate) struct FreshStarts(Option<Box<[FreshStart; 2]>>);

impl FreshStarts {
    /// To be called before each append to `segment`.
    pub(crate) fn note(&mut self, now: Mono, segment: &Segment) {
        let start = || FreshStart {
            time: now,
            place: (segment.base(), segment.size()),
            aborts: segment.aborted.lock().count(),
        };
        let starts = self.0.get_or_insert_with(|| Box::new([start(); 2]));
        if now.since(starts[1].time) >= PERIOD {
            **starts = [starts[1], start()];
        }
    }

    /// The start of the batches that are fresh at `now`.
    pub(crate) fn at(&self, now: Mono) -> Option<FreshStart> {
        let mut starts = self.0.as_deref()?.iter().copied();
        starts.find(|it| now.since(it.time) < 2 * PERIOD)
    }

    /// Forgets the positions, because a segment was truncated or replaced.
    pub(crate) fn clear(&mut self) {
        self.0 = None;
    }
}
