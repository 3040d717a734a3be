//! The state of a log that readers see.
//!
//! Readers take the list of segments and the end of the log as one [`View`], which is replaced as a
//! whole. Single values are read without a lock.
//!
//! V1  a view is consistent in itself: all its segments hold whole batches up to its end
//! V2  the numbers are those of the newest view; they change under its lock, except that the durable, the
//!     on-file and the checkpointed end may rise without it
//! V3  the count of truncations changes before anything that readers of an older view rely on

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering},
};

use ottla_types::Offset;
use parking_lot::{Mutex, MutexGuard};

use super::{append::positions::AppendPositions, readers::Readers, segment::Segment};

/// The published state of a log.
#[derive(Debug)]
pub(super) struct Published {
    view: Mutex<View>,
    /// Where the last appends lie, so that a consumer at the end of the log needs no look into the file.
    pub(super) append_positions: Mutex<AppendPositions>,
    pub(super) log_start: AtomicI64,
    /// The base offset of the first segment that can be read. It rises before segments are removed, and
    /// stays if their removal fails.
    pub(super) first_base: AtomicI64,
    /// Whether the log start may lie before the first segment.
    pub(super) is_tiered: AtomicBool,
    pub(super) log_end: AtomicI64,
    /// Never behind `synced_end`, and past it for what the journal of the directory holds.
    pub(super) durable_end: AtomicI64,
    /// Everything before this offset is in synced files.
    pub(super) synced_end: AtomicI64,
    /// Everything before this offset is in the index files, closing entries included.
    pub(super) checkpointed: AtomicI64,
    /// Bytes of all segments.
    pub(super) size: AtomicU64,
    /// How often the end of the log was cut off. Readers begin again when this changed while they read,
    /// and ranges of files that they left to be sent are refused.
    pub(super) truncations: Arc<AtomicU64>,
    /// The lowest offset that the log was cut back to since it was compacted.
    pub(super) lowest_truncation: AtomicI64,
    pub(super) readers: Readers,
}

/// A consistent snapshot of the log for readers.
#[derive(Clone, Debug)]
pub(super) struct View {
    /// In offset order, never empty. The last one is appended to.
    pub(super) segments: Arc<[Arc<Segment>]>,
    pub(super) end: Offset,
    /// Bytes of the last segment before `end`.
    pub(super) position: u64,
}

impl Published {
    /// The state of a newly opened log that is on disk up to `durable_end`.
    pub(super) fn new(view: View, log_start: Offset, durable_end: Offset, is_tiered: bool) -> Self {
        let size = view.segments.iter().map(|segment| segment.size()).sum();
        let published = Self {
            append_positions: Mutex::default(),
            log_start: AtomicI64::new(log_start.0),
            first_base: AtomicI64::new(view.segments.first().map_or(0, |first| first.base())),
            is_tiered: AtomicBool::new(is_tiered),
            log_end: AtomicI64::new(view.end.0),
            durable_end: AtomicI64::new(durable_end.0),
            synced_end: AtomicI64::new(durable_end.0),
            checkpointed: AtomicI64::new(durable_end.0),
            size: AtomicU64::new(size),
            truncations: Arc::default(),
            lowest_truncation: AtomicI64::new(i64::MAX),
            readers: Readers::default(),
            view: Mutex::new(view),
        };
        published.assert_order();
        published
    }

    /// Asserts L1. The caller holds the view's lock or `flushing`, so that the offsets can only rise.
    pub(super) fn assert_order(&self) {
        // Each offset is read before its upper bound.
        let [start, first_base, synced, durable, end] = [
            &self.log_start,
            &self.first_base,
            &self.synced_end,
            &self.durable_end,
            &self.log_end,
        ]
        .map(|offset| offset.load(Ordering::Acquire));
        assert!(
            start.max(first_base) <= end && synced <= durable && durable <= end,
            "L1: log start {start}, first segment {first_base}, synced end {synced}, durable end {durable}, log end {end}"
        );
    }

    /// The view, to be changed.
    pub(super) fn lock(&self) -> MutexGuard<'_, View> {
        self.view.lock()
    }

    /// How often the log was truncated.
    pub(super) fn truncation_count(&self) -> u64 {
        self.truncations.load(Ordering::Acquire)
    }

    /// Notes that everything before `end` is in synced files.
    pub(super) fn raise_synced_end(&self, end: Offset) {
        // In this order, so that the durable end is never behind.
        self.durable_end.fetch_max(end.0, Ordering::AcqRel);
        self.synced_end.fetch_max(end.0, Ordering::AcqRel);
        self.assert_order();
    }

    /// Shows the log with its end moved up.
    pub(super) fn extend(&self, view: &mut MutexGuard<'_, View>, end: Offset, position: u64) {
        view.position = position;
        view.end = end;
        self.log_end.store(end.0, Ordering::Release);
        self.assert_order();
    }

    /// Announces that the end of the log is about to be cut off. A reader that meets any of the changes made
    /// after this call reads again (V3).
    pub(super) fn begin_truncation(&self, _view: &MutexGuard<'_, View>) {
        self.truncations.fetch_add(1, Ordering::AcqRel);
        self.forget_positions();
    }

    /// Forgets where the last appends lie.
    pub(super) fn forget_positions(&self) {
        self.append_positions.lock().clear();
    }

    /// Publishes the truncated view, and returns the previous one.
    pub(super) fn truncate(&self, view: &mut MutexGuard<'_, View>, kept: View) -> View {
        let end = kept.end.0;
        let size = kept.segments.iter().map(|segment| segment.size()).sum();
        let old = std::mem::replace(&mut **view, kept);
        self.size.store(size, Ordering::Release);
        self.log_end.store(end, Ordering::Release);
        self.lowest_truncation.fetch_min(end, Ordering::AcqRel);
        self.synced_end.fetch_min(end, Ordering::AcqRel);
        self.durable_end.fetch_min(end, Ordering::AcqRel);
        self.checkpointed.fetch_min(end, Ordering::AcqRel);
        self.log_start.fetch_min(end, Ordering::AcqRel);
        self.first_base.fetch_min(end, Ordering::AcqRel);
        self.assert_order();
        old
    }

    /// Publishes a log that begins at `log_start` and has no local record, and returns the previous view.
    pub(super) fn restart(
        &self,
        view: &mut MutexGuard<'_, View>,
        empty: View,
        log_start: Offset,
    ) -> View {
        let at = empty.end.0;
        let old = self.truncate(view, empty);
        let ends = [
            &self.first_base,
            &self.durable_end,
            &self.synced_end,
            &self.checkpointed,
        ];
        for end in ends {
            end.store(at, Ordering::Release);
        }
        self.log_start.store(log_start.0, Ordering::Release);
        self.assert_order();
        old
    }
}

impl View {
    pub(super) fn active(&self) -> &Arc<Segment> {
        self.segments
            .last()
            .expect("invariant: a log has a segment")
    }

    /// Index of the segment that holds `offset`.
    pub(super) fn floor(&self, offset: Offset) -> usize {
        self.segments
            .partition_point(|segment| segment.base() <= offset.0)
            .saturating_sub(1)
    }

    /// The offset at which the segment at `index` ends.
    pub(super) fn end_of(&self, index: usize) -> Offset {
        self.segments
            .get(index + 1)
            .map_or(self.end, |next| Offset(next.base()))
    }

    /// Bytes of batches in the segment at `index`.
    pub(super) fn size_of(&self, index: usize) -> u64 {
        match self.segments.get(index) {
            Some(_) if index + 1 == self.segments.len() => self.position,
            Some(segment) => segment.size(),
            None => 0,
        }
    }
}
