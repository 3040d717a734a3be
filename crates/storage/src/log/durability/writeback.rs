//! Early writeback of unsynced appends. It makes nothing durable, but leaves less for the next sync.

use std::{iter, ops::Range};

use crate::{
    fault::Fault,
    file_names::Kind,
    fs::{Background, SHARED_STEP, WritebackWatch},
    log::{Log, StorageError},
};

/// A multiple of every page size.
const PAGES: u64 = 64 << 10;
/// The size of a step while the disk keeps up. A sync waits behind one step at most.
const MIN_STEP: u64 = 128 << 10;
/// The size of a step for a large backlog. A disk with a high latency needs large steps to reach its throughput.
const MAX_STEP: u64 = 2 << 20;

/// The steps in which a backlog is written. They leave out its last pages, which appends still change.
/// `give_way` is called before each step, and returns whether commits use the disk.
fn steps(
    backlog: Range<u64>,
    mut give_way: impl FnMut() -> bool,
) -> impl Iterator<Item = Range<u64>> {
    let (mut from, end) = (backlog.start, backlog.end / PAGES * PAGES);
    let bytes = end.saturating_sub(from);
    iter::from_fn(move || {
        if from >= end {
            return None;
        }
        let size = if give_way() && bytes > SHARED_STEP {
            SHARED_STEP
        } else {
            (bytes / 4).clamp(MIN_STEP, MAX_STEP)
        };
        let step = from..end.min((from + size) / PAGES * PAGES);
        from = step.end;
        Some(step)
    })
}

impl Log {
    /// Starts writeback of the unsynced bytes for which it has not started, without waiting for it. `next` gets the number of
    /// bytes that are left, and returns how many are written next.
    pub fn begin_writing(&self, mut next: impl FnMut(u64) -> u64) {
        let view = self.view();
        let first = view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            let (mut from, to) = (segment.written(), view.size_of(index));
            // A file that cannot be opened now is written when it is synced.
            let Some(_open) = (from < to).then(|| segment.log().ok()).flatten() else {
                continue;
            };
            while from < to {
                from += next(to - from).clamp(1, to - from);
                segment.begin_writing(from);
            }
        }
    }

    /// Like [`Self::begin_writing`], but opens no file, and skips the last pages, which appends still change.
    pub fn write_behind(&self) {
        let view = self.view();
        let first = view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            segment.begin_writing(view.size_of(index) / PAGES * PAGES);
        }
    }

    /// Like [`Self::write_behind`], but in steps that each wait for the disk. The disk's queue thus stays short for
    /// the syncs of other logs. Ends early if the log is closed or truncated.
    ///
    /// # Errors
    /// When the disk fails a write. The log is then out of service, as after a failed sync.
    #[doc(hidden)]
    pub fn write_behind_in_steps(&self) -> Result<(), StorageError> {
        self.write_steps_if(|_| true)
    }

    /// Keeps a sync for which no client waits from writing the backlog in one burst, if that could delay commits.
    pub(super) fn prepare_background_sync(&self) -> Result<(), StorageError> {
        self.write_steps_if(Background::is_beside_journal)
    }

    fn write_steps_if(&self, is_wanted: fn(&Background) -> bool) -> Result<(), StorageError> {
        let (truncations, view) = (self.published.truncation_count(), self.view());
        let first = view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            let backlog = segment.written()..view.size_of(index) / PAGES * PAGES;
            if backlog.is_empty() {
                continue;
            }
            let file = segment.log_if_open();
            let mut work = Background::on(file.as_ref().and_then(|it| it.descriptor()));
            if !is_wanted(&work) {
                continue;
            }
            let watch = file.and_then(|it| WritebackWatch::open(it.descriptor()?));
            for step in steps(backlog, || work.give_way()) {
                if self.status.check_open().is_err()
                    || self.published.truncation_count() != truncations
                {
                    return Ok(());
                }
                segment.begin_writing(step.end);
                if let Some(Err(error)) = watch.as_ref().map(|it| it.wait(step)) {
                    let fault = Fault::new("write back", &segment.path(Kind::Log), error);
                    // The path of a closed log may belong to another one by now.
                    if self.status.check_open().is_ok() {
                        self.latch_unsynced(&fault);
                    }
                    return Err(fault.into());
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::{Now, Offset, SplitMix64};

    use super::*;
    use crate::{LogConfig, RecordDraft};

    #[test]
    fn steps_cover_the_complete_pages_of_a_backlog_once() {
        let mut random = SplitMix64::new(1);
        for _ in 0..1000 {
            let (start, end) = (random.below(4 << 20), random.below(16 << 20));
            let mut reached = start;
            for step in steps(start..end, || random.below(2) == 0) {
                assert_eq!((step.start, step.end % PAGES), (reached, 0));
                assert!(step.end - step.start <= MAX_STEP);
                reached = step.end;
            }
            assert_eq!(reached, start.max(end / PAGES * PAGES));
        }
        assert_eq!(steps(0..512 << 10, || true).next(), Some(0..MIN_STEP));
        assert_eq!(steps(0..1 << 30, || true).next(), Some(0..SHARED_STEP));
        assert_eq!(steps(0..1 << 30, || false).next(), Some(0..MAX_STEP));
    }

    #[test]
    fn writeback_does_not_count_as_a_sync() {
        let directory = tempfile::tempdir().unwrap();
        let (log, _) = Log::open_dir(directory.path(), LogConfig::default()).unwrap();
        let (now, value) = (Now::default(), vec![7; 600_000]);
        log.append(now, &[RecordDraft::new(now.wall, None, Some(&value))])
            .unwrap();
        log.write_behind_in_steps().unwrap();
        assert_eq!(log.view().segments[0].written(), 9 * PAGES);
        assert_eq!(log.durable_end_offset(), Offset(0));
    }
}
