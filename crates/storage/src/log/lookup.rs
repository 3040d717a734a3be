//! Finding offsets by timestamp, and aborted transactions.

use std::sync::{Arc, atomic::Ordering};

use ottla_records::{BatchError, CompressionError, Decompressor};
use ottla_types::{LeaderEpoch, Offset, ProducerId, WallMs};

use super::{
    Log, View,
    append::scan_failed,
    damage::missing_at,
    error::StorageError,
    index::{OffsetEntry, TimeEntry, TxnEntry},
    scan::{Scan, ScanError},
    segment::Segment,
    segment_list::Mark,
};
use crate::file_names::Kind;

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampedOffset {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp, ms since 1970.
    pub timestamp: i64,
    /// The epoch of the leader that appended it; `NONE` for old formats.
    pub leader_epoch: LeaderEpoch,
}

/// An aborted transaction. Readers of committed records skip its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// Its producer.
    pub producer_id: ProducerId,
    /// Its first offset.
    pub first_offset: Offset,
}

impl Log {
    /// The first local record, in offset order, whose timestamp is `timestamp` or later.
    ///
    /// # Errors
    /// [`StorageError`].
    ///
    /// Spec: KIP-79; ListOffsets.
    pub fn offset_for_timestamp(
        &self,
        timestamp: i64,
    ) -> Result<Option<TimestampedOffset>, StorageError> {
        self.consistently(|view| {
            let start = self.tiering().local_start_offset();
            for index in view.floor(start)..view.segments.len() {
                let Some(segment) = view.segments.get(index) else {
                    break;
                };
                let fail = |error| scan_failed(segment, error);
                let largest = segment.largest_timestamp().map_err(|e| fail(e.into()))?;
                if largest.is_none_or(|(largest, _)| largest < timestamp) {
                    if segment.marks.has(Mark::Short)
                        && !segment.health.is_bridged()
                        && !begins_before(view, index + 1, timestamp)?
                    {
                        return Err(fail(missing_at(segment.size())));
                    }
                    continue;
                }
                let size = view.size_of(index);
                let position = segment.position_before(timestamp, start).map_err(fail)?;
                let found = segment.find(position, size, timestamp, start);
                if let Some(found) = found.map_err(fail)? {
                    return Ok(Some(found));
                }
            }
            Ok(None)
        })
    }

    /// The first record with the largest timestamp of the local segments.
    ///
    /// # Errors
    /// [`StorageError`].
    ///
    /// Spec: KIP-734; ListOffsets with timestamp -3.
    pub fn max_timestamp_offset(&self) -> Result<Option<TimestampedOffset>, StorageError> {
        self.consistently(|view| {
            let Some((index, timestamp)) = largest_of(view)? else {
                return Ok(None);
            };
            let Some(segment) = view.segments.get(index) else {
                return Ok(None);
            };
            let fail = |error| scan_failed(segment, error);
            let from = Offset(segment.base());
            let position = segment.position_before(timestamp, from).map_err(fail)?;
            let found = segment.find(position, view.size_of(index), timestamp, Offset(i64::MIN));
            found.map_err(fail)
        })
    }

    /// The last stable offset: every transaction before it is over. It is at least the log start offset
    /// and at most `high_watermark`.
    ///
    /// Spec: KIP-98.
    #[must_use]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        let first_unstable = self.first_unstable_offset(high_watermark);
        // The first records of the transaction may have been deleted. Remote ones still count.
        let first = first_unstable.map(|first| first.max(self.log_start_offset()));
        first.map_or(high_watermark, |first| first.min(high_watermark))
    }

    /// Frees the memory of the transactions that ended before `high_watermark`. Call it whenever the high
    /// watermark moves, on followers too. Takes no lock if the log has no transaction.
    pub fn release_transactions(&self, high_watermark: Offset) {
        self.first_unstable_offset(high_watermark);
    }

    /// Whether a transaction is open whose producer's last record is older than `time`.
    #[must_use]
    pub fn has_transaction_idle_since(&self, time: WallMs) -> bool {
        self.producers.is_unstable.load(Ordering::Acquire)
            && self.producers.lock().has_open_before(time.0)
    }

    fn first_unstable_offset(&self, high_watermark: Offset) -> Option<Offset> {
        if !self.producers.is_unstable.load(Ordering::Acquire) {
            return None;
        }
        let mut producers = self.producers.lock();
        let first = producers.first_unstable(high_watermark);
        self.set_unstable(&producers);
        first
    }

    /// The aborted transactions with a record in `[start, end)`, in the order of their markers.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn aborted_transactions(
        &self,
        start: Offset,
        end: Offset,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        self.consistently(|view| aborted_in(view, start, end, None))
    }

    /// The aborted transactions with a record in `[from, to)` whose marker is in a local segment.
    /// `from` may lie before the local start. The markers before the local start, as it is after this
    /// call, must be looked up in the remote store.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn aborted_transactions_between(
        &self,
        from: Offset,
        to: Offset,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        self.aborted_transactions(from, to)
    }

    /// The aborted transactions that a consumer needs with the `size` bytes that it read from `offset`
    /// on, and perhaps some behind them.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn aborted_transactions_read(
        &self,
        offset: Offset,
        size: u64,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        self.aborted_since(None, offset, size)
    }

    /// The same, without the entries before `first_entry`, which is the base offset of a segment and a number in its transaction index.
    pub(super) fn aborted_since(
        &self,
        first_entry: Option<(i64, usize)>,
        offset: Offset,
        size: u64,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        self.consistently(|view| {
            let mut rest = view.segments.iter().skip(view.floor(offset));
            if size == 0
                || rest.all(|it| it.aborted.lock().count() == 0 && !it.marks.has(Mark::Short))
            {
                return Ok(Vec::new());
            }
            let (first, end) = (view.floor(offset), end_of_read(view, offset, size)?);
            if view
                .segments
                .get(first)
                .is_some_and(|it| it.marks.has(Mark::Short))
            {
                view.check_ended_before((offset, end), first)?;
            }
            aborted_in(view, offset, end, first_entry)
        })
    }
}

/// Whether the first batch from the segment at `index` on is older than `timestamp`.
fn begins_before(view: &View, index: usize, timestamp: i64) -> Result<bool, StorageError> {
    let has_batch =
        |it: &&Arc<Segment>| it.size() > 0 && it.health.bridge_at(Offset(it.base())).is_none();
    let Some(segment) = view.segments.iter().skip(index).find(has_batch) else {
        return Ok(false);
    };
    let first = segment
        .first_timestamp()
        .map_err(|error| scan_failed(segment, error))?;
    Ok(first.is_some_and(|it| it < timestamp))
}

fn aborted_in(
    view: &View,
    start: Offset,
    end: Offset,
    first_entry: Option<(i64, usize)>,
) -> Result<Vec<AbortedTransaction>, StorageError> {
    let mut found = Vec::new();
    for (index, segment) in view.segments.iter().enumerate().skip(view.floor(start)) {
        // Replicas with holes in the same segment must still be able to repair each other.
        if segment.marks.has(Mark::Short) && start.0 < segment.base() {
            view.check_ended_before((start, end), index)?;
        }
        let skipped = first_entry.filter(|it| it.0 == segment.base());
        let entries = segment.aborted_from(skipped.map_or(0, |it| it.1));
        let mut entries = entries.map_err(|error| scan_failed(segment, error.into()))?;
        for bridge in segment.health.bridges() {
            // A consumer needs the marker of each aborted transaction that it is told about.
            entries.retain(|it| !bridge.hole.offsets.contains(&Offset(it.last_offset)));
            entries.extend(bridge.aborted);
            entries.sort_by_key(|it| it.last_offset);
        }
        for entry in entries {
            if entry.last_offset >= start.0 && entry.first_offset < end.0 {
                found.push(AbortedTransaction {
                    producer_id: ProducerId(entry.producer_id),
                    first_offset: Offset(entry.first_offset),
                });
            }
            if entry.last_stable_offset >= end.0 {
                return Ok(found);
            }
        }
    }
    Ok(found)
}

/// An offset at or behind the end of the `size` bytes that were read from `offset` on. A read stays
/// within one segment.
fn end_of_read(view: &View, offset: Offset, size: u64) -> Result<Offset, StorageError> {
    for index in view.floor(offset)..view.segments.len() {
        let Some(segment) = view.segments.get(index) else {
            break;
        };
        let fail = |error| scan_failed(segment, error);
        let from = offset.max(Offset(segment.base()));
        let from = segment
            .health
            .bridge_at(from)
            .map_or(from, |it| it.hole.offsets.end);
        if from >= view.end_of(index) {
            continue;
        }
        let first = segment.locate(from.0, view.size_of(index));
        let Some(first) = first.map_err(fail)? else {
            continue;
        };
        let behind = segment.offset_behind(first.position + size);
        if let Some(behind) = behind.map_err(|error| fail(error.into()))? {
            return Ok(behind);
        }
        let next = view.segments.get(index + 1);
        return Ok(next.map_or(view.end, |next| Offset(next.base())));
    }
    Ok(view.end)
}

/// The index of the segment with the largest timestamp, and the timestamp.
fn largest_of(view: &View) -> Result<Option<(usize, i64)>, StorageError> {
    let mut largest: Option<(usize, i64)> = None;
    for (index, segment) in view.segments.iter().enumerate() {
        let found = segment
            .largest_timestamp()
            .map_err(|error| scan_failed(segment, error.into()))?;
        if let Some((timestamp, _)) = found
            && largest.is_none_or(|(_, largest)| timestamp > largest)
        {
            largest = Some((index, timestamp));
        }
    }
    Ok(largest)
}

impl Segment {
    /// The offset behind the first batch that begins at `position` or later and is in the index.
    fn offset_behind(&self, position: u64) -> std::io::Result<Option<Offset>> {
        let is_before = |entry: &OffsetEntry| u64::from(entry.position) < position;
        let disk = self.open_offsets()?;
        let at = disk.partition_point(is_before)?;
        let on_disk = disk.entries::<OffsetEntry>(at, usize::from(at < disk.count))?;
        let found = on_disk.first().copied().or_else(|| {
            let offsets = self.offsets.lock();
            let tail = offsets.tail();
            tail.get(tail.partition_point(is_before)).copied()
        });
        let Some(entry) = found.filter(|it| !is_before(it)) else {
            return Ok(None);
        };
        // A damaged entry would hide aborted transactions, so its batch has to confirm it.
        let last = Offset(self.base() + i64::from(entry.relative));
        let batch =
            Scan::in_chunks(&*self.log()?, entry.position.into(), self.size(), 0).next_intact()?;
        Ok(batch
            .filter(|it| it.header.last_offset() == last)
            .map(|_| last.next()))
    }

    /// A position before which no record from `start` on has `timestamp` or a later one.
    fn position_before(&self, timestamp: i64, start: Offset) -> Result<u64, ScanError> {
        let in_tail = {
            let times = self.times.lock();
            let tail = times.index.tail();
            let count = tail.partition_point(|entry| entry.timestamp < timestamp);
            count
                .checked_sub(1)
                .and_then(|last| tail.get(last))
                .copied()
        };
        let before = match in_tail {
            Some(entry) => Some(entry),
            None => {
                let disk = self.open_times()?;
                let count =
                    disk.partition_point(|entry: &TimeEntry| entry.timestamp < timestamp)?;
                match count.checked_sub(1) {
                    Some(last) => disk.entries::<TimeEntry>(last, 1)?.first().copied(),
                    None => None,
                }
            }
        };
        let offset = before.map_or_else(
            || self.base(),
            |entry| self.base() + i64::from(entry.relative),
        );
        Ok(self.floor_position(offset.max(start.0))?)
    }

    /// The first record from `position` and `start` on with `timestamp` or a later one, outside the holes that readers pass.
    fn find(
        &self,
        position: u64,
        end: u64,
        timestamp: i64,
        start: Offset,
    ) -> Result<Option<TimestampedOffset>, ScanError> {
        let parts = self.health.around_bridges(end).into_iter();
        parts
            .map(|it| self.find_within(it.start.max(position), it.end, timestamp, start))
            .find_map(Result::transpose)
            .transpose()
    }

    /// The same within one part. Batches whose records are all older than `timestamp` are not decompressed.
    fn find_within(
        &self,
        position: u64,
        end: u64,
        timestamp: i64,
        start: Offset,
    ) -> Result<Option<TimestampedOffset>, ScanError> {
        let file = self.log()?;
        let mut scan = Scan::new(&*file, position, end);
        let mut decompressor = Decompressor::new();
        while let Some(found) = scan.next()? {
            let bad = |error| ScanError::Bad {
                position: found.position,
                error,
            };
            let batch = scan.whole(&found)?;
            batch.check_crc().map_err(bad)?;
            if matches!(&batch, ottla_records::AnyBatch::V2(it) if it.max_timestamp() < timestamp) {
                continue;
            }
            let leader_epoch = match &batch {
                ottla_records::AnyBatch::V2(batch) => batch.partition_leader_epoch(),
                ottla_records::AnyBatch::Legacy(_) => LeaderEpoch::NONE,
            };
            let records = match batch.timestamps(&mut decompressor) {
                // An error would mark the segment as damaged. `effort::metered_later` discards this result.
                Err(BatchError::Compression(CompressionError::Interrupted)) => return Ok(None),
                records => records.map_err(bad)?,
            };
            for record in records {
                let (offset, time) = record.map_err(bad)?;
                if time >= timestamp && offset >= start {
                    return Ok(Some(TimestampedOffset {
                        offset,
                        timestamp: time,
                        leader_epoch,
                    }));
                }
            }
        }
        Ok(None)
    }

    /// All entries of the transaction index.
    pub(super) fn aborted_transactions(&self) -> std::io::Result<Vec<TxnEntry>> {
        self.aborted_from(0)
    }

    /// The entries of the transaction index after the first `skipped`.
    fn aborted_from(&self, skipped: usize) -> std::io::Result<Vec<TxnEntry>> {
        // The count and the tail are read under one lock, since a flush moves entries from the tail to the file.
        let (on_disk, tail) = {
            let index = self.aborted.lock();
            let tail = index.tail().get(skipped.saturating_sub(index.on_disk())..);
            (index.on_disk(), tail.unwrap_or_default().to_vec())
        };
        let count = on_disk.saturating_sub(skipped);
        let mut entries = self
            .open_index(Kind::TxnIndex, count)?
            .entries(skipped, count)?;
        entries.extend(tail);
        Ok(entries)
    }
}
