//! The periodic checkpoint of the logs in one log directory.
//!
//! A log's checkpoint takes about six syncs. To keep them from delaying producers, only the logs with the most bytes to
//! recover get one, and they are spread over time. Other tasks of the housekeeper run between the steps.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_node::{DirectoryError, Output, Partition};
use ottla_types::{Mono, Saturate, Uuid};
use parking_lot::Mutex;

use crate::threads::dispatch::Dispatch;

/// The time between two steps of a round.
pub(super) const STEP: Duration = Duration::from_millis(50);
/// Logs get no checkpoint as long as a start after a crash would read at most this many bytes in their directory, plus
/// [`RECOVERED_PER_LOG`] for each changed log. A disk reads them in about a tenth of a second.
const RECOVERED: u64 = 128 << 20;
/// Reading this much takes less time than opening the files of a log, which recovery does in any case.
const RECOVERED_PER_LOG: u64 = 64 << 10;

/// One checkpoint of a log directory. The timer thread orders its steps until it is done.
#[derive(Debug)]
pub(crate) struct Round {
    directory: Uuid,
    /// The time over which the logs may be spread.
    span: Duration,
    is_done: AtomicBool,
    /// `None` before the first step, and after the last one. Only the housekeeper locks it.
    progress: Mutex<Option<Progress>>,
}

impl PartialEq for Round {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

#[derive(Debug)]
struct Progress {
    logs: Spread<Weak<Partition>>,
    summary: Summary,
}

/// The result of the steps of a round.
#[derive(Debug, Default)]
pub(super) struct Summary {
    /// Their total time, without the pauses between them.
    pub(super) took: Duration,
    /// The first error.
    pub(super) error: Option<DirectoryError>,
}

impl Round {
    pub(super) const fn new(directory: Uuid, span: Duration) -> Self {
        Self {
            directory,
            span,
            is_done: AtomicBool::new(false),
            progress: Mutex::new(None),
        }
    }

    pub(super) const fn directory(&self) -> Uuid {
        self.directory
    }

    pub(super) fn is_done(&self) -> bool {
        self.is_done.load(Ordering::Acquire)
    }

    /// Checkpoints the logs that are due. The last step also writes the recovery points, and returns the summary.
    pub(super) fn step(&self, dispatch: &Dispatch, out: &mut Vec<Output>) -> Option<Summary> {
        if self.is_done() {
            return None;
        }
        let (node, clock, directory) = (&dispatch.node, dispatch.clock, self.directory);
        let began = clock.mono();
        let mut progress = self.progress.lock();
        let Progress { logs, summary } = progress.get_or_insert_with(|| {
            let logs = node.logs_to_checkpoint(directory, RECOVERED, RECOVERED_PER_LOG);
            Progress {
                logs: Spread::new(logs.iter().map(Arc::downgrade).collect(), began, self.span),
                summary: Summary::default(),
            }
        });
        let mut note = |outcome: Result<(), DirectoryError>| {
            summary.error = summary.error.take().or_else(|| outcome.err());
        };
        while let Some(partition) = logs.pop_due(began) {
            // The partition may have been deleted, or moved to another disk.
            if let Some(partition) = partition.upgrade().filter(|it| it.directory() == directory) {
                note(node.checkpoint_log(clock.now(), &partition, out));
            }
        }
        let is_last = logs.items.is_empty();
        if is_last {
            note(node.checkpoint(clock.now(), directory, u64::MAX, out));
        }
        summary.took += clock.mono().since(began);
        self.is_done.store(is_last, Ordering::Release);
        progress.take_if(|_| is_last).map(|it| it.summary)
    }
}

/// Items that become due one [`STEP`] after another, or faster if they would not fit in their span.
#[derive(Debug)]
struct Spread<T> {
    items: VecDeque<T>,
    next: Mono,
    gap: Duration,
}

impl<T> Spread<T> {
    fn new(items: VecDeque<T>, now: Mono, span: Duration) -> Self {
        let count: u32 = items.len().max(1).saturate();
        Self {
            items,
            next: now,
            gap: STEP.min(span / count),
        }
    }

    fn pop_due(&mut self, now: Mono) -> Option<T> {
        if now < self.next {
            return None;
        }
        self.next = self.next + self.gap;
        self.items.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of items that are due at each of these times, if they are spread over a second.
    fn due_at<const N: usize>(count: u32, times_ms: [u64; N]) -> [usize; N] {
        let mut spread = Spread::new((0..count).collect(), Mono(0), Duration::from_secs(1));
        times_ms.map(|ms| std::iter::from_fn(|| spread.pop_due(Mono::from_ms(ms))).count())
    }

    #[test]
    fn few_logs_get_a_step_each() {
        assert_eq!(due_at(3, [0, 49, 50, 100, 150]), [1, 0, 1, 1, 0]);
        assert_eq!(due_at(0, [0]), [0]);
    }

    #[test]
    fn many_logs_are_done_within_the_span_even_if_steps_are_late() {
        assert_eq!(due_at(1000, [0, 50, 100, 1000]), [1, 50, 50, 899]);
    }
}
