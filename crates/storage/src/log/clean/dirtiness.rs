//! How much of a log can be compacted, and which log is to be compacted next.

use std::cmp::Ordering;

use ottla_types::{Offset, WallMs};

use super::super::{Log, StorageError, append::scan_failed};

/// The part of a log that can be compacted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dirtiness {
    /// Records before this offset were compacted already.
    pub first_dirty: Offset,
    /// Records from this offset on must not be compacted yet. A segment begins here.
    pub first_uncleanable: Offset,
    /// Bytes of the segments before the one that holds `first_dirty`.
    pub clean_bytes: u64,
    /// Bytes of the segments from there to `first_uncleanable`.
    pub dirty_bytes: u64,
    /// By how much the oldest dirty record is older than `max.compaction.lag.ms`, 0 if it is not.
    pub overdue_ms: i64,
    /// Whether the offset in the cleaner checkpoint lay outside the log, and was ignored.
    pub was_reset: bool,
}

impl Dirtiness {
    /// The dirty bytes as a part of all bytes that may be compacted, from 0 to 1.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "a ratio need not be exact")]
    pub fn ratio(&self) -> f64 {
        let all = self.clean_bytes + self.dirty_bytes;
        if all == 0 {
            return 0.0;
        }
        self.dirty_bytes as f64 / all as f64
    }

    /// Whether the log is to be compacted. `min_ratio` is `min.cleanable.dirty.ratio`.
    #[must_use]
    pub fn is_due(&self, min_ratio: f64) -> bool {
        self.dirty_bytes > 0 && (self.overdue_ms > 0 || self.ratio() > min_ratio)
    }
}

/// Chooses the log to compact next, among logs with their `min.cleanable.dirty.ratio`: an overdue one
/// before all others, then the one with the largest dirty ratio.
pub fn next_to_clean<'a, K>(logs: impl IntoIterator<Item = (K, &'a Dirtiness, f64)>) -> Option<K> {
    let due = logs
        .into_iter()
        .filter(|(_, dirty, min_ratio)| dirty.is_due(*min_ratio));
    due.max_by(|(_, a, _), (_, b, _)| order(a, b))
        .map(|(key, _, _)| key)
}

fn order(a: &Dirtiness, b: &Dirtiness) -> Ordering {
    let overdue = (a.overdue_ms > 0).cmp(&(b.overdue_ms > 0));
    overdue.then_with(|| a.ratio().total_cmp(&b.ratio()))
}

impl Log {
    /// Finds the part before `high_watermark` that can be compacted. `checkpoint` is the offset up to
    /// which the log was compacted before. With `None`, a log from [`Log::open_dir`] continues after its last compaction if that has
    /// left closed segments dirty. Any other log begins at its start.
    ///
    /// # Errors
    /// [`StorageError`] when a segment cannot be read.
    pub fn dirtiness(
        &self,
        now: WallMs,
        high_watermark: Offset,
        checkpoint: Option<Offset>,
    ) -> Result<Dirtiness, StorageError> {
        let stable = self.last_stable_offset(high_watermark);
        let config = self.config();
        let is_unfinished = |end: &Offset| {
            (self.tiering().local_start_offset().0..self.view().active().base()).contains(&end.0)
        };
        let checkpoint = checkpoint.or_else(|| self.own_cleaner_checkpoint().filter(is_unfinished));
        self.consistently(|view| {
            let start = self.tiering().local_start_offset();
            let kept = checkpoint.unwrap_or(start);
            let was_reset = kept < start || kept > view.end;
            let first_dirty = if was_reset { start } else { kept };
            let first_dirty = self.lower_to_cut(first_dirty).max(start);
            let closed = view.segments.len() - 1;
            // The segment with the first unstable record, and those behind it, cannot be compacted.
            let mut end = view.floor(stable).min(closed);
            if self.log_start_offset() < start {
                // A tombstone must outlive the values before it, and remote segments are never compacted.
                end = 0;
            }
            let first = view.floor(first_dirty).min(end);
            let mut oldest = i64::MAX;
            for index in first..end {
                let Some(segment) = view.segments.get(index) else {
                    break;
                };
                if config.min_compaction_lag_ms > 0
                    && self.newest_timestamp(segment)?
                        > now.0.saturating_sub(config.min_compaction_lag_ms)
                {
                    end = index;
                    break;
                }
                if config.max_compaction_lag_ms < i64::MAX {
                    let first = segment.first_timestamp();
                    let first = first.map_err(|error| scan_failed(segment, error))?;
                    oldest = oldest.min(first.filter(|at| *at > 0).unwrap_or(i64::MAX));
                }
            }
            let overdue_from = now.0.saturating_sub(config.max_compaction_lag_ms.max(0));
            let (mut clean_bytes, mut dirty_bytes) = (0, 0);
            for (index, segment) in view.segments.iter().take(end).enumerate() {
                if index < first {
                    clean_bytes += segment.size();
                } else {
                    dirty_bytes += segment.size();
                }
            }
            let base = view.segments.get(end).map_or(view.end.0, |s| s.base());
            Ok(Dirtiness {
                first_dirty,
                first_uncleanable: Offset(base),
                clean_bytes,
                dirty_bytes,
                overdue_ms: overdue_from.saturating_sub(oldest).max(0),
                was_reset,
            })
        })
    }
}

impl Log {
    /// Lowers the first dirty offset to where the log was truncated since the last compaction.
    fn lower_to_cut(&self, first_dirty: Offset) -> Offset {
        let cut = self
            .published
            .lowest_truncation
            .load(std::sync::atomic::Ordering::Acquire);
        first_dirty.min(Offset(cut))
    }
}
