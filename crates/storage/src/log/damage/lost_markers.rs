//! The transactions that are open at a hole, which may have had their markers.
//!
//! Without its marker, a transaction would share the outcome of its producer's next one, or stay open for good. So a start
//! ends it in the transaction index, and giving up the hole writes a marker. An outcome that is lost counts as an abort.

use std::{collections::BTreeMap, io, ops::Range};

use ottla_records::{AnyBatch, BatchHeader, BatchView, control::EndTxnMarker, crc32c};
use ottla_types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Saturate};

use super::{
    DamagedSegment, Hole, Patch,
    walk::{Item, Walk},
};
use crate::log::{
    Log, ProducerState, Repair, Segment, StorageError,
    append::{marker_of, scan_failed},
    index::TxnEntry,
    producers::Producers,
    recovery::replay::apply,
    segment_list::Mark,
};

/// The size of a batch with a transaction marker.
const MARKER_BYTES: usize = 78;
/// The positions of a batch's fields. The checksum covers everything after it.
const BASE_OFFSET: Range<usize> = 0..8;
const LENGTH: Range<usize> = 8..12;
const LEADER_EPOCH: Range<usize> = 12..16;
const MAGIC: usize = 16;
const CRC: Range<usize> = 17..21;
/// The last stable offset in the index entry of an abort that is only presumed. A low value only makes a search read on.
const PRESUMED: i64 = -1;
/// A larger hole is not examined.
const MOST_EXAMINED: u64 = 16 << 20;

/// The markers that take the place of lost offsets.
#[derive(Debug, Default)]
pub(super) struct Markers {
    pub(super) records: Vec<u8>,
    pub(super) aborted: Vec<TxnEntry>,
    /// The first offset of the transactions that count as aborted because their outcome is lost.
    first_presumed: Option<Offset>,
}

/// The producer and the outcome of each marker in a hole. `None` unless its bytes are one batch that is still recognizable.
fn markers_in(walk: &mut Walk, hole: &Hole) -> Option<Vec<(ProducerId, bool)>> {
    // A file that ends within a batch may have had any number of batches after it.
    if hole.bytes.end - hole.bytes.start > MOST_EXAMINED || walk.absence(hole).is_some() {
        return None;
    }
    let mut bytes = walk.read(hole.bytes.clone()).to_vec();
    let has_checksum = crc32c(bytes.get(CRC.end..)?).to_be_bytes() == bytes[CRC];
    let length = u32::to_be_bytes((bytes.len() - LENGTH.end).saturate());
    if bytes.len() != MARKER_BYTES {
        return (has_checksum || bytes[LENGTH] == length).then(Vec::new);
    }
    bytes[BASE_OFFSET].fill(0);
    bytes[LENGTH].copy_from_slice(&length);
    bytes[MAGIC] = 2;
    // The checksum shows which bit has flipped. The first attempt changes a bit that it does not cover.
    let mut bits = [LEADER_EPOCH.start * 8]
        .into_iter()
        .chain(CRC.start * 8..MARKER_BYTES * 8);
    bits.find_map(|bit| {
        let mut bytes = bytes.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let (batch, _) = BatchView::parse(&bytes).ok()?;
        batch.check_crc().ok()?;
        Some(Vec::from_iter(
            marker_of(&batch).map(|it| (batch.producer_id(), it.committed)),
        ))
    })
}

fn open_in(producers: &Producers) -> impl Iterator<Item = (ProducerId, Offset)> {
    producers
        .iter()
        .filter_map(|(id, it)| Some((id, it.current_txn_first_offset?)))
}

/// A marker for a producer with this state, or for no producer.
fn marker_batch(
    id: ProducerId,
    state: Option<&ProducerState>,
    committed: bool,
    offset: Offset,
) -> Vec<u8> {
    let marker = EndTxnMarker {
        committed,
        coordinator_epoch: state.map_or(0, |it| it.coordinator_epoch.max(0)),
    };
    let (epoch, timestamp) = state.map_or((ProducerEpoch::NONE, -1), |it| {
        (it.epoch, it.last_timestamp)
    });
    let built = marker.batch(id, epoch, timestamp);
    let mut bytes = built.expect("invariant: a marker fits a batch");
    bytes[BASE_OFFSET].copy_from_slice(&offset.0.to_be_bytes());
    bytes
}

/// Ends transactions with markers at `offsets`. Returns the batches of the markers, and the index entries of the aborts.
fn end(
    producers: &mut Producers,
    outcomes: &[(ProducerId, bool)],
    offsets: &Range<Offset>,
) -> (Vec<Vec<u8>>, Vec<TxnEntry>) {
    let (mut batches, mut entries) = (Vec::new(), Vec::new());
    for (&(id, commits), offset) in outcomes.iter().zip(offsets.start.0..offsets.end.0) {
        let Some(state) = producers
            .get(id)
            .filter(|it| it.current_txn_first_offset.is_some())
        else {
            continue;
        };
        let bytes = marker_batch(id, Some(state), commits, Offset(offset));
        let (batch, _) = BatchView::parse(&bytes).expect("invariant: a built batch is valid");
        entries.extend(apply(producers, batch.header(), marker_of(&batch)));
        batches.push(bytes);
    }
    (batches, entries)
}

fn replay(producers: &mut Producers, batch: &AnyBatch<'_>) -> Vec<TxnEntry> {
    match batch {
        AnyBatch::V2(it) => apply(producers, it.header(), marker_of(it)),
        AnyBatch::Legacy(_) => Vec::new(),
    }
}

/// Applies the intact batches of a segment at `offsets` to the producers, and ends the transactions whose markers may have been in
/// its holes. Returns the aborted transactions.
pub(in crate::log) fn replay_around_holes(
    segment: &Segment,
    offsets: &Range<Offset>,
    producers: &mut Producers,
) -> io::Result<Vec<TxnEntry>> {
    let mut walk = segment.walk(offsets.end)?;
    segment.seek(&mut walk, offsets.start.plus(-1))?;
    let mut aborted = Vec::new();
    while let Some(item) = walk.next() {
        match item {
            Item::Batch(_, it) if it.header().last_offset() < offsets.start => {}
            Item::Batch(_, it) => aborted.extend(replay(producers, &it)),
            Item::Hole(hole) => {
                segment.health.suspect();
                let lost = hole.offsets.start.max(offsets.start)..hole.offsets.end;
                let known = markers_in(&mut walk, &hole);
                let is_presumed = known.is_none();
                let outcomes = known
                    .unwrap_or_else(|| open_in(producers).map(|(id, _)| (id, false)).collect());
                for mut entry in end(producers, &outcomes, &lost).1 {
                    if is_presumed {
                        entry.last_stable_offset = PRESUMED;
                    }
                    aborted.push(entry);
                }
            }
        }
    }
    Ok(aborted)
}

impl Repair<'_> {
    /// The patch that turns the lost `offsets` of a segment into a gap. It has only the markers of the transactions that ended there.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn patch_for_lost(
        &self,
        damaged: &DamagedSegment,
        offsets: Range<Offset>,
    ) -> Result<Patch, StorageError> {
        let records = self.log.markers_for(damaged, &offsets)?.records;
        Ok(Patch { offsets, records })
    }

    /// The first offset of the transactions that count as aborted because their outcome is lost with these `offsets`.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn first_interrupted(
        &self,
        damaged: &DamagedSegment,
        offsets: Range<Offset>,
    ) -> Result<Option<Offset>, StorageError> {
        Ok(self.log.markers_for(damaged, &offsets)?.first_presumed)
    }
}

impl Log {
    pub(super) fn markers_for(
        &self,
        damaged: &DamagedSegment,
        offsets: &Range<Offset>,
    ) -> Result<Markers, StorageError> {
        let (segment, view) = (&damaged.segment, self.view());
        let index = view.floor(damaged.base());
        let mut producers = {
            let mut flushing = self.flushing.lock();
            self.status.check_open()?;
            let before = view.segments.get(..index).unwrap_or_default();
            self.snapshot_after(&mut flushing, before, segment.base())?
                .producers
        };
        let walk = segment.walk(view.end_of(index));
        let mut walk = walk.map_err(|error| scan_failed(segment, error.into()))?;
        while let Some(item) = walk.next() {
            let hole = match item {
                Item::Batch(_, batch) => {
                    replay(&mut producers, &batch);
                    continue;
                }
                Item::Hole(hole) => hole,
            };
            let is_wanted = hole.offsets.contains(&offsets.start);
            let lost = if is_wanted { offsets } else { &hole.offsets };
            let mut presumed = Vec::new();
            let outcomes = match markers_in(&mut walk, &hole) {
                Some(outcomes) => outcomes,
                None => self.outcomes_at(damaged, &producers, lost, &mut presumed)?,
            };
            let (mut batches, aborted) = end(&mut producers, &outcomes, lost);
            if is_wanted {
                let last = offsets.end.plus(-1);
                let has_last = batches
                    .last()
                    .is_some_and(|it| it[BASE_OFFSET] == last.0.to_be_bytes());
                if offsets.end == view.end && !has_last {
                    // Readers reach the end of a log only through a batch, and some clients cannot pass an empty one.
                    batches.push(marker_batch(ProducerId::NONE, None, true, last));
                }
                for bytes in &mut batches {
                    let epoch = BatchHeader::parse(bytes)
                        .ok()
                        .and_then(|it| self.epoch_at(it.base_offset()));
                    bytes[LEADER_EPOCH]
                        .copy_from_slice(&epoch.unwrap_or(LeaderEpoch::NONE).0.to_be_bytes());
                }
                return Ok(Markers {
                    records: batches.concat(),
                    aborted,
                    first_presumed: presumed.into_iter().min(),
                });
            }
        }
        // The offsets are a gap already.
        Ok(Markers::default())
    }

    /// The open transactions of `producers` that need a marker among the `lost` offsets, each with whether it commits. The
    /// aborts come first, since there may be fewer offsets than transactions. Adds the first offsets of presumed aborts to `presumed`.
    fn outcomes_at(
        &self,
        damaged: &DamagedSegment,
        producers: &Producers,
        lost: &Range<Offset>,
        presumed: &mut Vec<Offset>,
    ) -> Result<Vec<(ProducerId, bool)>, StorageError> {
        let open = Vec::from_iter(open_in(producers));
        if open.is_empty() {
            return Ok(Vec::new());
        }
        let (view, mut aborts) = (self.view(), BTreeMap::new());
        for segment in view.segments.iter().skip(view.floor(lost.start)) {
            let entries = segment
                .aborted_transactions()
                .map_err(|error| scan_failed(segment, error.into()))?;
            let across = entries
                .iter()
                .filter(|it| it.first_offset < lost.start.0 && lost.start.0 <= it.last_offset);
            aborts.extend(across.map(|it| (it.producer_id, *it)));
        }
        let mut later = view.segments.iter().skip(view.floor(lost.start) + 1);
        let snapshot = match later.find(|it| !it.marks.has(Mark::Short)) {
            Some(next) => self.known_snapshot(&self.flushing.lock(), next.base())?,
            None => None,
        };
        let ids = Vec::from_iter(open.iter().map(|(id, _)| id.0));
        let mut outcomes = Vec::new();
        for ((id, first), next) in open.into_iter().zip(self.next_markers(lost.end, &ids)?.0) {
            let after_hole = match &snapshot {
                Some(it) => it.producers.get(id).cloned(),
                None => self.producer(id),
            };
            let current = after_hole.and_then(|it| it.current_txn_first_offset);
            match aborts.get(&id.0) {
                Some(entry) if entry.last_offset < lost.end.0 => {
                    presumed.extend((entry.last_stable_offset == PRESUMED).then_some(first));
                    outcomes.insert(0, (id, false));
                }
                Some(_) => {}
                None if current.is_some_and(|it| it < lost.start) => {}
                // The transaction index has gone with the segment.
                None if damaged.is_missing() => {
                    presumed.push(first);
                    outcomes.push((id, false));
                }
                None if next.is_some_and(|(_, commits)| commits) => {}
                None => outcomes.push((id, true)),
            }
        }
        Ok(outcomes)
    }
}
