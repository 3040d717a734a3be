//! Compares the transaction index, which has no checksum, with the markers of the transactions in a read.
//!
//! A marker may lie far after the read. The markers on the way to it are remembered, so that a consumer's next reads need not
//! pass those batches again. The index alone decides if the limits below hide a marker, or if damage does that no other replica can
//! repair.

use std::{collections::BTreeMap, ops::Range};

use ottla_records::AnyBatch;
use ottla_types::{Offset, ProducerId, Saturate};

use crate::log::{
    AbortedTransaction, Log, StorageError, View,
    append::{marker_of, scan_failed},
    damage::missing_at,
    segment_list::Mark,
};

/// The most bytes that one read searches for markers. The next read continues the search.
const SEARCH_BYTES: u64 = 64 << 20;
/// The most markers that one search remembers, and the most searches that a log remembers.
const MOST_MARKERS: usize = 16 << 10;
const MOST_SEARCHES: usize = 4;

/// The offset of a transaction marker, and whether it commits.
type Marker = (Offset, bool);

/// The part of a transaction that is in a read.
#[derive(Clone, Copy, Debug, Default)]
struct Part {
    /// The offset of its first batch with records.
    first: Option<Offset>,
    marker: Option<Marker>,
}

/// The transactions of the batches of a read.
#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// By producer id, in offset order.
    parts: BTreeMap<i64, Vec<Part>>,
    /// The offset after the last batch.
    end: i64,
}

impl Transactions {
    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Takes the next batch.
    #[inline]
    pub(super) fn meet(&mut self, batch: &AnyBatch<'_>) {
        self.end = batch.header().last_offset().next().0;
        let AnyBatch::V2(batch) = batch else { return };
        if !batch.is_transactional() || batch.records_count() == 0 {
            return;
        }
        let (parts, offset) = (
            self.parts.entry(batch.producer_id().0).or_default(),
            batch.base_offset(),
        );
        let mut part = parts.pop_if(|it| it.marker.is_none()).unwrap_or_default();
        match batch.is_control() {
            true => part.marker = marker_of(batch).map(|it| (offset, it.committed)),
            false => part.first = part.first.or(Some(offset)),
        }
        parts.push(part);
    }

    /// The aborted transactions according to the markers, and the offset of a marker that contradicts `indexed`.
    fn compare(&self, indexed: &[AbortedTransaction]) -> (Vec<AbortedTransaction>, Option<Offset>) {
        let mut firsts = BTreeMap::<i64, Vec<Offset>>::new();
        for it in indexed.iter().filter(|it| it.first_offset.0 < self.end) {
            firsts
                .entry(it.producer_id.0)
                .or_default()
                .push(it.first_offset);
        }
        let (mut aborted, mut contradiction) = (Vec::new(), None);
        for (id, parts) in &self.parts {
            let mut firsts = firsts.remove(id).unwrap_or_default();
            firsts.sort_unstable();
            let mut later = &firsts[..];
            for part in parts {
                let (offset, commits) = part.marker.unwrap_or((Offset(self.end), later.is_empty()));
                let own;
                (own, later) = later.split_at(later.partition_point(|it| *it <= offset));
                let agrees = match own {
                    [] => commits || part.first.is_none(),
                    [first] => !commits && *first <= part.first.unwrap_or(offset),
                    _ => false,
                };
                contradiction = contradiction.or_else(|| (!agrees).then_some(offset));
                aborted.extend(part.first.filter(|_| !commits).map(|first_offset| {
                    AbortedTransaction {
                        producer_id: ProducerId(*id),
                        first_offset,
                    }
                }));
            }
        }
        aborted.sort_unstable_by_key(|it| it.first_offset);
        (aborted, contradiction)
    }
}

/// All transaction markers among some offsets.
#[derive(Debug)]
pub(in crate::log) struct MarkerSearch {
    truncations: u64,
    offsets: Range<Offset>,
    /// Whether each commits, by its producer id and offset.
    markers: BTreeMap<(i64, Offset), bool>,
}

impl MarkerSearch {
    fn first_of(&self, id: i64) -> Option<Marker> {
        let mut own = self
            .markers
            .range((id, self.offsets.start)..(id, self.offsets.end));
        own.next().map(|((_, offset), commits)| (*offset, *commits))
    }

    /// Reads on until each of the `open` producers has a marker. Returns the error for the damage that has stopped the search, if any.
    fn extend(
        &mut self,
        log: &Log,
        view: &View,
        mut open: Vec<i64>,
    ) -> Result<Option<StorageError>, StorageError> {
        let mut left = SEARCH_BYTES;
        open.retain(|id| self.first_of(*id).is_none());
        for (index, segment) in view
            .segments
            .iter()
            .enumerate()
            .skip(view.floor(self.offsets.end))
        {
            if open.is_empty() {
                break;
            }
            let failed = |error: std::io::Error| scan_failed(segment, error.into());
            let (from, next) = (self.offsets.end, view.end_of(index));
            let mut walk = segment
                .walk_before_hole(from..next, view.size_of(index))
                .map_err(failed)?;
            segment.seek(&mut walk, from.plus(-1)).map_err(failed)?;
            while !open.is_empty()
                && left > 0
                && self.markers.len() < MOST_MARKERS
                && let Some(batch) = walk.next_intact()
            {
                left = left.saturating_sub(batch.bytes().len().saturate());
                let offset = batch.header().last_offset();
                self.offsets.end = from.max(offset.next());
                if let AnyBatch::V2(batch) = batch
                    && let Some(marker) = marker_of(&batch).filter(|_| offset >= from)
                {
                    self.markers
                        .insert((batch.producer_id().0, offset), marker.committed);
                    open.retain(|id| *id != batch.producer_id().0);
                }
            }
            let end = self.offsets.end;
            if !walk.bytes.is_empty() || walk.offsets.end < next {
                let is_damage = !open.is_empty()
                    && left > 0
                    && self.markers.len() < MOST_MARKERS
                    && !segment.health.is_bridged();
                return Ok(is_damage.then(|| scan_failed(segment, missing_at(walk.bytes.start))));
            }
            if end < next && log.may_lack_end(segment, end) {
                // The index may be as incomplete as the segment. A known hole is checked where the index is read.
                if !open.is_empty()
                    && index + 1 < view.segments.len()
                    && !segment.marks.has(Mark::Short)
                {
                    return Err(scan_failed(segment, missing_at(segment.size())));
                }
                break;
            }
            self.offsets.end = next.max(end);
        }
        Ok(None)
    }
}

impl Log {
    /// The first marker of each of the `producers` from `offset` on, if it can be found, and the damage that hides the others.
    pub(in crate::log) fn next_markers(
        &self,
        offset: Offset,
        producers: &[i64],
    ) -> Result<(Vec<Option<Marker>>, Option<StorageError>), StorageError> {
        self.consistently_at(|view, truncations| {
            let covers = |it: &mut MarkerSearch| {
                it.truncations == truncations
                    && (it.offsets.start..=it.offsets.end).contains(&offset)
            };
            let earlier = self.marker_searches.lock().extract_if(.., covers).next();
            let mut search = earlier.unwrap_or_else(|| MarkerSearch {
                truncations,
                offsets: offset..offset,
                markers: BTreeMap::new(),
            });
            search.offsets.start = offset;
            search.markers.retain(|(_, at), _| *at >= offset);
            let damage = search.extend(self, view, producers.to_vec())?;
            let found = producers.iter().map(|id| search.first_of(*id)).collect();
            let mut searches = self.marker_searches.lock();
            searches.truncate(MOST_SEARCHES - 1);
            searches.insert(0, search);
            Ok((found, damage))
        })
    }

    /// The aborted transactions for a read with these `transactions`: `indexed`, unless the markers contradict it.
    pub(super) fn confirm_aborted(
        &self,
        mut transactions: Transactions,
        indexed: Result<Vec<AbortedTransaction>, StorageError>,
    ) -> Result<Vec<AbortedTransaction>, StorageError> {
        let lasts = transactions.parts.iter_mut();
        let (producers, open): (Vec<_>, Vec<_>) = lasts
            .filter_map(|(id, parts)| {
                Some((*id, parts.last_mut().filter(|it| it.marker.is_none())?))
            })
            .unzip();
        let mut is_decided = true;
        if !open.is_empty() {
            let end = Offset(transactions.end);
            let (markers, damage) = self.next_markers(end, &producers)?;
            let mut seems_committed = false;
            for ((part, marker), id) in open.into_iter().zip(markers).zip(producers) {
                part.marker = marker;
                is_decided &= marker.is_some();
                let mut aborted = indexed.iter().flatten();
                seems_committed |= marker.is_none()
                    && !aborted.any(|it| it.producer_id.0 == id && it.first_offset < end);
            }
            // The index may have lost an entry together with the marker, so the read waits for the repair.
            if let Some(error) = damage.filter(|_| seems_committed && self.repair().is_replicated())
            {
                return Err(error);
            }
        }
        let (aborted, contradiction) = transactions.compare(indexed.as_deref().unwrap_or_default());
        match (indexed, contradiction) {
            (Ok(_), Some(offset)) => self.dispute_index(offset),
            // The failure has ordered a check, which reports the cause.
            (Err(error), _) if is_decided => {
                tracing::debug!("Reading without the transaction index: {error}")
            }
            (indexed, _) => return indexed,
        }
        Ok(aborted)
    }
}
