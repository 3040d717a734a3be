//! Rebuilding the state of producers from a snapshot and the batches behind it.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use ottla_records::{AnyBatch, AnyHeader, BatchHeader, control::EndTxnMarker};
use ottla_types::Offset;

use crate::{
    fault::Fault,
    file_names::{self, Kind},
    log::{
        StorageError,
        append::{marker_of, scan_failed},
        damage::replay_around_holes,
        index::{Entry, TxnEntry},
        open::Opening,
        producers::{AppendOrigin, Change, Producers, snapshot},
        scan::{FULL_SCAN_BYTES, Scan, ScanError, ScannedBatch},
        segment::Segment,
    },
};

impl Opening {
    /// Deleted records count as long as their segment is there: the state of producers must not depend
    /// on when a segment is removed.
    pub(in crate::log) fn replay_producers(&mut self) -> Result<Producers, StorageError> {
        let first = self.segments.first().map_or(0, |first| first.base());
        let (from, mut producers) = self.newest_snapshot(Offset(first))?;
        // Versions that wrote no snapshots had no producers. No broker can have run one of them last.
        let had_none = self.listing.snapshots.is_empty()
            && !self.has_lost_snapshot
            && self.replica.or(self.sole).is_none();
        if self.start.clean && had_none && from.0 == first {
            return Ok(producers);
        }
        if self.replica.is_some() {
            self.check_trusted_batches(from)?;
        }
        let snapshots = replay_with(
            &self.segments,
            from..self.end,
            &mut producers,
            self.sole.is_some(),
        )?;
        self.new_snapshots = snapshots
            .into_iter()
            .filter(|(offset, _)| !self.listing.snapshots.contains(offset))
            .collect();
        Ok(producers)
    }

    /// Verifies the batches from `from` up to the recovery point. A repair would not correct the state that a damaged
    /// header gives its producer.
    fn check_trusted_batches(&self, from: Offset) -> Result<(), StorageError> {
        let end = self.start.recovery_point.min(self.end);
        let first = self.segments.partition_point(|it| it.base() <= from.0);
        let segments = self.segments.iter().skip(first.saturating_sub(1));
        segments
            .take_while(|it| it.base().max(from.0) < end.0)
            .try_for_each(|it| check_batches(it, from.0, it.size()))
    }

    /// Restores the missing entries of synced transaction indexes that end within an entry. Otherwise
    /// `read_committed` consumers would get aborted records.
    pub(in crate::log) fn complete_transaction_indexes(&mut self) -> Result<(), StorageError> {
        let segments = self.segments.clone();
        let first = Offset(segments.first().map_or(0, |first| first.base()));
        for (index, segment) in segments.iter().enumerate() {
            let end = segments
                .get(index + 1)
                .map_or(self.end, |next| Offset(next.base()));
            let len = self.listing.indexes.get(&(segment.base(), Kind::TxnIndex));
            let is_whole = len.is_none_or(|len| len.is_multiple_of(TxnEntry::SIZE as u64));
            if is_whole || end > self.trusted_before {
                continue;
            }
            let path = segment.path(Kind::TxnIndex);
            tracing::warn!("{} is damaged. Rebuilding it from the log", path.display());
            let mut later = self
                .listing
                .snapshots
                .split_off(&segment.base().saturating_add(1));
            let (from, mut producers) = self.newest_snapshot(first)?;
            self.listing.snapshots.append(&mut later);
            replay_with(
                segments.get(..=index).unwrap_or_default(),
                from..end,
                &mut producers,
                self.sole.is_some(),
            )?;
            segment.set_sealed(false);
        }
        Ok(())
    }

    /// Removes the snapshots after `limit`.
    pub(in crate::log) fn drop_snapshots(&mut self, limit: Offset) -> Result<(), StorageError> {
        let after = limit.0.saturating_add(1);
        let mut dropped = self.listing.snapshots.split_off(&after);
        dropped.extend(self.gap_snapshots.split_off(&after));
        self.has_lost_snapshot |= !dropped.is_empty();
        self.remove_snapshots(dropped)
    }

    /// Removes the producer snapshots past the recovery point. A snapshot at an offset gap stays, as proof that
    /// compaction caused the gap.
    pub(in crate::log) fn drop_doubtful_snapshots(&mut self) -> Result<(), StorageError> {
        let mut dropped = std::mem::take(&mut self.doubtful_snapshots);
        dropped.retain(|offset| !self.gap_snapshots.contains(offset));
        self.remove_snapshots(dropped)
    }

    fn remove_snapshots(&mut self, snapshots: BTreeSet<i64>) -> Result<(), StorageError> {
        let mut snapshots = snapshots.into_iter();
        Ok(snapshots.try_for_each(|offset| self.remove(offset, Kind::Snapshot))?)
    }

    /// Writes the snapshots at gaps again, with the right content, without ever removing them. If there
    /// is no space, the old content stays and the next flush replaces it.
    pub(in crate::log) fn rewrite_gap_snapshots(&mut self) -> Result<(), Fault> {
        for offset in std::mem::take(&mut self.gap_snapshots) {
            self.listing.snapshots.insert(offset);
            let is_it = |(at, _): &(i64, Vec<u8>)| *at == offset;
            let Some(index) = self.new_snapshots.iter().position(is_it) else {
                continue;
            };
            let (_, bytes) = self.new_snapshots.remove(index);
            let path = file_names::path(&self.dir, offset, Kind::Snapshot);
            let written = self.fs.replace(&path, &bytes);
            match written.map_err(|error| Fault::new("replace", &path, error)) {
                Err(fault) if fault.is_no_space() => {
                    self.new_snapshots.insert(index, (offset, bytes));
                }
                written => written?,
            }
        }
        Ok(())
    }

    /// Removes the snapshots that are neither at the start of a segment nor the last one.
    pub(in crate::log) fn drop_stray_snapshots(&mut self) -> Result<(), Fault> {
        let last = self.listing.snapshots.last().copied();
        let is_base = |offset: i64| self.segments.iter().any(|segment| segment.base() == offset);
        let all = std::mem::take(&mut self.listing.snapshots);
        let (kept, stray): (Vec<_>, Vec<_>) = all
            .into_iter()
            .partition(|offset| Some(*offset) == last || is_base(*offset));
        self.listing.snapshots = kept.into_iter().collect();
        stray
            .into_iter()
            .try_for_each(|offset| self.remove(offset, Kind::Snapshot))
    }

    fn drop_damaged_snapshot(&mut self, offset: i64) -> Result<(), Fault> {
        self.listing.snapshots.remove(&offset);
        self.remove(offset, Kind::Snapshot)?;
        self.has_lost_snapshot = true;
        snapshot::log_damage(&file_names::path(&self.dir, offset, Kind::Snapshot));
        Ok(())
    }

    pub(in crate::log) fn newest_snapshot(
        &mut self,
        first: Offset,
    ) -> Result<(Offset, Producers), Fault> {
        let expiration_ms = self.config.producer_id_expiration_ms;
        while let Some(offset) = self.listing.snapshots.last().copied() {
            if offset < first.0 {
                break;
            }
            let path = file_names::path(&self.dir, offset, Kind::Snapshot);
            let bytes = self
                .fs
                .read(&path)
                .map_err(|error| Fault::new("read", &path, error))?;
            let now_ms = self.start.now.wall.0;
            if let Some(producers) = snapshot::decode(&bytes, now_ms, expiration_ms) {
                return Ok((Offset(offset), producers));
            }
            self.drop_damaged_snapshot(offset)?;
        }
        Ok((first, Producers::default()))
    }
}

/// Applies the batches in `[from, end)` to the producers, and adds aborted transactions to the indexes.
/// Returns a snapshot for each segment that begins there.
pub(in crate::log) fn replay(
    segments: &[Arc<Segment>],
    from: Offset,
    end: Offset,
    producers: &mut Producers,
) -> Result<Vec<(i64, Vec<u8>)>, StorageError> {
    let skips_holes = segments.iter().any(|it| it.health.is_bridged());
    replay_with(segments, from..end, producers, skips_holes)
}

/// The same. With `skips_holes`, damage is no error.
fn replay_with(
    segments: &[Arc<Segment>],
    Range { start: from, end }: Range<Offset>,
    producers: &mut Producers,
    skips_holes: bool,
) -> Result<Vec<(i64, Vec<u8>)>, StorageError> {
    let mut snapshots = Vec::new();
    if from >= end {
        return Ok(snapshots);
    }
    let first = segments
        .partition_point(|segment| segment.base() <= from.0)
        .saturating_sub(1);
    for (index, segment) in segments.iter().enumerate().skip(first) {
        if segment.base() > from.0 {
            snapshots.push((segment.base(), snapshot::encode(producers)));
        }
        let next = segments.get(index + 1).map_or(end, |it| Offset(it.base()));
        let aborted = match skips_holes {
            true => replay_around_holes(segment, &(from..next), producers).map_err(ScanError::Io),
            false => replay_segment(segment, from, producers),
        };
        aborted
            .and_then(|it| add_aborted(segment, it))
            .map_err(|error| scan_failed(segment, error))?;
    }
    Ok(snapshots)
}

/// Verifies the checksums of the batches from the offset `from` on, within the first `size` bytes.
pub(in crate::log) fn check_batches(
    segment: &Segment,
    from: i64,
    size: u64,
) -> Result<(), StorageError> {
    let check = || {
        let file = segment.log()?;
        let start = segment.locate(from, size)?.map_or(size, |it| it.position);
        let mut scan = Scan::in_chunks(&*file, start, size, FULL_SCAN_BYTES);
        while let Some(found) = scan.next()? {
            let position = found.position;
            scan.whole(&found)?
                .check_crc()
                .map_err(|error| ScanError::Bad { position, error })?;
        }
        Ok(())
    };
    check().map_err(|error| scan_failed(segment, error))
}

fn replay_segment(
    segment: &Segment,
    from: Offset,
    producers: &mut Producers,
) -> Result<Vec<TxnEntry>, ScanError> {
    let (end, mut aborted) = (segment.size(), Vec::new());
    let Some(start) = segment.locate(from.0, end)? else {
        return Ok(aborted);
    };
    let file = segment.log()?;
    let mut scan = Scan::in_chunks(&*file, start.position, end, FULL_SCAN_BYTES);
    while let Some(found) = scan.next()? {
        aborted.extend(replay_batch(&mut scan, &found, producers)?);
    }
    Ok(aborted)
}

fn replay_batch(
    scan: &mut Scan<'_>,
    found: &ScannedBatch,
    producers: &mut Producers,
) -> Result<Vec<TxnEntry>, ScanError> {
    let AnyHeader::V2(header) = &found.header else {
        return Ok(Vec::new());
    };
    let marker = match header.is_control() {
        true => match scan.whole(found)? {
            AnyBatch::V2(batch) => marker_of(&batch),
            AnyBatch::Legacy(_) => None,
        },
        false => None,
    };
    Ok(apply(producers, header, marker))
}

/// Applies a stored batch to the producers. Returns the transaction that it aborts.
pub(in crate::log) fn apply(
    producers: &mut Producers,
    header: &BatchHeader,
    marker: Option<EndTxnMarker>,
) -> Vec<TxnEntry> {
    if !header.has_producer_id() {
        return Vec::new();
    }
    let mut change = Change::default();
    match producers.plan(&mut change, header, marker, AppendOrigin::Replication) {
        Ok(()) => producers.commit(change),
        // The batch was accepted once, so it stays in the log.
        Err(error) => {
            tracing::warn!(
                "The producer state skips the batch of producer {} at offset {}: {error}",
                header.producer_id(),
                header.base_offset()
            );
            Vec::new()
        }
    }
}

/// Adds the entries that the segment's transaction index lacks.
fn add_aborted(segment: &Segment, aborted: Vec<TxnEntry>) -> Result<(), ScanError> {
    let last = segment
        .aborted_transactions()?
        .last()
        .map(|it| it.last_offset);
    for entry in aborted.into_iter().filter(|it| Some(it.last_offset) > last) {
        segment.aborted.lock().push(entry);
    }
    Ok(())
}
