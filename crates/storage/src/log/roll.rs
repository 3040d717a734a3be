//! Rolling: beginning a new segment.

use std::sync::Arc;

use ottla_types::{Now, Offset, Saturate, WallMs};

use super::{
    Log, StorageError, Writer,
    append::{Appended, PlacedBatch, no_space, scan_failed},
    error::AppendError,
    index::{Entry, OffsetEntry, TimeEntry},
    producers::snapshot,
    segment::{NO_TIMESTAMP, Segment},
};
use crate::{
    fault::Fault,
    file_names::{self, Kind},
};

/// Batches that are about to be appended together, in sum.
#[derive(Clone, Copy, Debug)]
pub(super) struct AppendSummary {
    pub(super) first: Offset,
    pub(super) last: Offset,
    pub(super) max_timestamp: i64,
    pub(super) size: u64,
    pub(super) batches: usize,
}

impl AppendSummary {
    /// The sum of consecutive batches; `None` if there are none.
    pub(super) fn of(placed: &[PlacedBatch]) -> Option<Self> {
        let (first, rest) = placed.split_first()?;
        Some(rest.iter().fold(Self::alone(first), Self::with))
    }

    /// A single batch.
    pub(super) const fn alone(batch: &PlacedBatch) -> Self {
        Self {
            first: batch.first,
            last: batch.last,
            max_timestamp: batch.max_timestamp,
            size: batch.size,
            batches: 1,
        }
    }

    /// The same with the next batch added.
    pub(super) fn with(self, next: &PlacedBatch) -> Self {
        Self {
            first: self.first,
            last: next.last,
            max_timestamp: self.max_timestamp.max(next.max_timestamp),
            size: self.size + next.size,
            batches: self.batches + 1,
        }
    }

    /// The outcome of appending them.
    pub(super) const fn appended(&self) -> Appended {
        Appended {
            first_offset: self.first,
            last_offset: self.last,
            max_timestamp: self.max_timestamp,
            log_append_time: WallMs::NONE,
            duplicate: false,
        }
    }
}

impl Log {
    /// Begins a new segment, unless the last one is empty.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn roll(&self, now: Now) -> Result<(), StorageError> {
        self.roll_if_not_empty(now).map(drop)
    }

    /// Like [`roll`](Self::roll), but returns whether a new segment was begun.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn roll_if_not_empty(&self, now: Now) -> Result<bool, StorageError> {
        let mut writer = self.lock_writer()?;
        let view = self.view();
        if view.position > 0 {
            self.roll_at(&mut writer, now, view.end)?;
        }
        Ok(view.position > 0)
    }

    /// Begins a new segment if the last one was created or opened more than `segment.ms` ago, whatever the timestamps
    /// of its records. Returns whether it did.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn roll_if_old(&self, now: Now) -> Result<bool, StorageError> {
        let mut writer = self.lock_writer()?;
        let view = self.view();
        let age_ms = now.wall.0.saturating_sub(view.active().created_ms());
        if view.position == 0 || age_ms <= self.max_age_ms(&writer, view.active()) {
            return Ok(false);
        }
        self.roll_at(&mut writer, now, view.end)?;
        Ok(true)
    }

    pub(super) fn roll_if_due(
        &self,
        writer: &mut Writer,
        now: Now,
        incoming: &AppendSummary,
    ) -> Result<(), AppendError> {
        let view = self.view();
        let segment = view.active();
        // A follower's new segment begins at the end of the log, even if offsets were compacted away
        // behind it: a gap between two segments would look like lost records.
        let base = match i32::try_from(incoming.last.0.saturating_sub(view.end.0)) {
            Ok(_) => view.end,
            Err(_) => incoming.first,
        };
        // An empty segment would only be replaced by another one at the same offset.
        let is_same = view.position == 0 && segment.base() == base.0;
        if is_same || !self.is_due(writer, segment, now, incoming, 1)? {
            return Ok(());
        }
        self.roll_at(writer, now, base).map_err(no_space)
    }

    /// Whether a batch may share a write with those before it; `incoming` is the sum of all. An empty
    /// segment gets its first batch alone, because that batch decides when the segment is old.
    pub(super) fn has_room(&self, writer: &Writer, now: Now, incoming: &AppendSummary) -> bool {
        let view = self.view();
        view.position > 0
            && matches!(
                self.is_due(writer, view.active(), now, incoming, incoming.batches),
                Ok(false)
            )
    }

    /// Whether the append needs a new segment. `entries` is how many index entries it may add to the
    /// old one.
    fn is_due(
        &self,
        writer: &Writer,
        segment: &Segment,
        now: Now,
        incoming: &AppendSummary,
        entries: usize,
    ) -> Result<bool, StorageError> {
        let config = &writer.config;
        let size = segment.size();
        Ok(size > config.segment_bytes.saturating_sub(incoming.size)
            || size + incoming.size > MAX_SEGMENT_BYTES
            || (size > 0 && self.is_old(writer, segment, now, incoming.max_timestamp)?)
            || segment.offsets.lock().count() + entries
                > capacity::<OffsetEntry>(config.segment_index_bytes)
            // The last place is for the entry that is added when the segment is closed.
            || segment.times.lock().index.count() + entries
                >= capacity::<TimeEntry>(config.segment_index_bytes)
            || !segment.can_hold(incoming.last.0))
    }

    /// Whether the segment is too old for a batch with `timestamp`. The clock counts only if it has no first timestamp.
    fn is_old(
        &self,
        writer: &Writer,
        segment: &Segment,
        now: Now,
        timestamp: i64,
    ) -> Result<bool, StorageError> {
        let first = match segment
            .first_timestamp()
            .map_err(|error| scan_failed(segment, error))
        {
            Err(StorageError::Io(fault)) if fault.is_shortage() => return Err(fault.into()),
            // Appends go on while the first batch waits for its repair.
            Err(error)
                if self.repair().is_replicated()
                    || error.damaged_segment().is_some()
                    || segment.health.next_hole(Offset::NONE).is_some() =>
            {
                segment.set_first_timestamp(Some(NO_TIMESTAMP));
                None
            }
            first => first?,
        };
        let waited = match first.filter(|first| *first >= 0) {
            Some(first) => timestamp.saturating_sub(first),
            None => now.wall.0.saturating_sub(segment.created_ms()),
        };
        Ok(waited > self.max_age_ms(writer, segment))
    }

    fn max_age_ms(&self, writer: &Writer, segment: &Segment) -> i64 {
        let config = &writer.config;
        let limit_ms = config.segment_jitter_ms.min(config.segment_ms);
        let jitter = self.jitter_ms(segment.base(), limit_ms);
        config.segment_ms_max().saturating_sub(jitter)
    }

    /// A number between 0 and `limit_ms` that depends on the segment, so that not all partitions roll
    /// at the same time.
    fn jitter_ms(&self, base: i64, limit_ms: i64) -> i64 {
        if limit_ms <= 0 {
            return 0;
        }
        let path = self.dir.as_os_str().as_encoded_bytes();
        let mut hash = 0xcbf2_9ce4_8422_2325_u64;
        for byte in path.iter().chain(&base.to_be_bytes()) {
            hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
        let limit: u64 = limit_ms.saturate();
        (hash % limit.max(1)).saturate()
    }

    pub(super) fn roll_at(&self, writer: &mut Writer, now: Now, base: Offset) -> Result<(), Fault> {
        let view = self.view();
        let old = view.active();
        let path = file_names::path(&self.dir, base.0, Kind::Log);
        // Loaded now, because the last entry of the old segment's time index is derived from it.
        old.largest_timestamp()
            .map_err(|error| Fault::new("read", &old.path(Kind::TimeIndex), error))?;
        old.trim()
            .map_err(|error| self.failed("cut", &old.path(Kind::Log), error))?;
        self.sync_first_segment_name()?;
        self.begin_list()?;
        let first_len = writer.config.first_len();
        let new = Segment::empty(&self.fs, &self.dir, base.0, now.wall.0);
        let created = new.create_file(first_len);
        let file = created.map_err(|error| self.failed("create", &path, error))?;
        new.keep(Kind::Log, file);
        old.push_largest_timestamp();
        let snapshot = snapshot::encode(&self.producers.lock());
        self.pending.snapshots.lock().push((base.0, snapshot));
        self.syncs.note_new_name();
        writer.bytes_since_index = 0;

        let mut segments: Vec<_> = view.segments.to_vec();
        segments.retain(|segment| segment.base() != base.0);
        segments.push(Arc::new(new));
        let mut view = self.published.lock();
        view.segments = segments.into();
        view.position = 0;
        Ok(())
    }
}

/// The number of entries in a full index. With fewer than two in the time index, each batch gets its own segment.
fn capacity<E: Entry>(bytes: u64) -> usize {
    let bytes: usize = bytes.saturate();
    bytes / E::SIZE
}

/// Index entries hold positions in 31 bits.
const MAX_SEGMENT_BYTES: u64 = i32::MAX as u64;
