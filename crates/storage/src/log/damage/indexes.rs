//! The comparison of a segment's indexes with its batches. Index files have no checksums.
//!
//! The rules accept every index that gives right answers, since releases of Apache Kafka choose their entries differently.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    ops::Range,
};

use ottla_records::{AnyBatch, AnyHeader, BatchView};
use ottla_types::Offset;

use super::{tolerant::TolerantFile, versions, walk::offsets_of};
use crate::{
    file_names::Kind,
    fs::File,
    log::{
        AbortedTransaction, Log, Segment,
        append::marker_of,
        index::{Entry, OffsetEntry, SparseIndex, TimeEntry, TxnEntry},
        producers::snapshot,
        segment_list::Mark,
    },
};

/// The state of an index at one moment. Its file is read later, without a lock.
pub(super) struct Unread<E> {
    file: Option<TolerantFile>,
    on_disk: usize,
    tail: Vec<E>,
}

impl<E: Entry> Unread<E> {
    pub(super) fn of(index: &SparseIndex<E>, is_wanted: impl FnMut(&E) -> bool) -> Self {
        let tail = index.tail().iter().copied().filter(is_wanted).collect();
        Self {
            file: None,
            on_disk: index.on_disk(),
            tail,
        }
    }

    pub(super) fn open(mut self, log: &Log, segment: &Segment, kind: Kind) -> io::Result<Self> {
        if self.on_disk > 0 {
            self.file = Some(TolerantFile::new(
                log.fs.open_uncached(&segment.path(kind)),
            )?);
        }
        Ok(self)
    }

    /// The entries, and whether all could be read.
    pub(super) fn read(self) -> io::Result<(VecDeque<E>, bool)> {
        let mut bytes = Vec::new();
        if let Some(file) = &self.file {
            file.read_at(&mut bytes, self.on_disk * E::SIZE, 0)?;
        }
        let stored = bytes.chunks_exact(E::SIZE);
        // A file of a later release has its version in every entry.
        let is_known = |it: &[u8]| E::check_version(it).is_ok();
        let is_flipped = bytes.len() == E::SIZE && versions::is_flipped(bytes[1], 0);
        if !is_flipped && !stored.clone().any(is_known) {
            stored.clone().try_for_each(E::check_version)?;
        }
        let is_whole = stored.clone().all(is_known) && !self.file.is_some_and(|it| it.has_failed());
        Ok((
            stored.filter_map(E::decode).chain(self.tail).collect(),
            is_whole,
        ))
    }
}

/// The check of the offset index and the time index.
#[derive(Debug)]
pub(super) struct Positions {
    base: i64,
    offsets: VecDeque<OffsetEntry>,
    times: VecDeque<TimeEntry>,
    /// The largest timestamp so far, and that of the last entry of the time index.
    largest: i64,
    indexed: i64,
    /// The highest offset in the entries that were compared.
    reached: i64,
    is_wrong: bool,
}

impl Positions {
    /// `unindexed` is a timestamp that the time index gets later, or -1.
    pub(super) fn new(
        base: i64,
        offsets: VecDeque<OffsetEntry>,
        times: VecDeque<TimeEntry>,
        unindexed: i64,
    ) -> Self {
        let indexed = times.back().map_or(-1, |it| it.timestamp).max(unindexed);
        Self {
            base,
            offsets,
            times,
            largest: -1,
            indexed,
            reached: -1,
            is_wrong: false,
        }
    }

    pub(super) fn meet(&mut self, position: u64, header: &AnyHeader) {
        let (base, offsets) = (self.base, offsets_of(header));
        while let Some(entry) = self
            .offsets
            .pop_front_if(|it| u64::from(it.position) <= position)
        {
            let offset = base + i64::from(entry.relative);
            let is_early = matches!(header, AnyHeader::V2(_)) && offset < offsets.start.0;
            self.is_wrong |=
                u64::from(entry.position) < position || is_early || offset < self.reached;
            self.reached = offset;
        }
        self.largest = self.largest.max(header.max_timestamp());
        while let Some(entry) = self
            .times
            .pop_front_if(|it| base + i64::from(it.relative) < offsets.end.0)
        {
            self.is_wrong |= entry.timestamp != self.largest;
        }
    }

    /// Skips the entries of a hole that ends at `position`.
    pub(super) fn skip_to(&mut self, position: u64) {
        self.offsets.retain(|it| u64::from(it.position) >= position);
        // The largest timestamp is unknown from here on.
        self.times.clear();
        self.indexed = i64::MAX;
    }

    /// Whether an entry names one of these offsets after the last batch, so that they had a batch.
    pub(super) fn has_entry_in(&self, gap: &Range<Offset>) -> bool {
        let offsets = self.offsets.iter().map(|it| it.relative);
        let mut all = offsets.chain(self.times.iter().map(|it| it.relative));
        all.any(|it| gap.contains(&Offset(self.base + i64::from(it))))
    }

    /// The result after the last batch.
    pub(super) fn is_wrong(&self, end: Offset) -> bool {
        let has_more = !self.offsets.is_empty() || !self.times.is_empty() || self.reached >= end.0;
        self.is_wrong || has_more || self.indexed < self.largest
    }
}

/// The check of the transaction index, which also yields the right entries.
#[derive(Debug)]
pub(super) struct Aborts {
    /// The stored entries that no marker has claimed yet, by the offset of their marker.
    stored: BTreeMap<i64, TxnEntry>,
    /// The first offsets of the transactions that were open at the start of the segment and still are.
    inherited: BTreeMap<i64, i64>,
    /// The first offsets in this segment of the open transactions.
    open: BTreeMap<i64, i64>,
    last_markers: BTreeMap<i64, i64>,
    /// The lowest first offset of a transaction that is not inherited.
    floor: i64,
    /// Whether compaction may have removed the batches and entries of inherited transactions.
    is_compacted: bool,
    is_wrong: bool,
}

impl Aborts {
    pub(super) fn new(log: &Log, segment: &Segment, entries: &VecDeque<TxnEntry>) -> Self {
        let pending = log
            .pending
            .snapshots
            .lock()
            .iter()
            .find(|it| it.0 == segment.base())
            .cloned();
        // Without a usable snapshot, the check is only less strict.
        let bytes = pending
            .map(|it| it.1)
            .or_else(|| log.fs.read(&segment.path(Kind::Snapshot)).ok());
        let producers = bytes.and_then(|it| snapshot::decode(&it, 0, i64::MAX));
        let all = producers.iter().flat_map(|it| it.iter());
        let stored: BTreeMap<_, _> = entries.iter().map(|it| (it.last_offset, *it)).collect();
        Self {
            is_wrong: stored.len() < entries.len(),
            stored,
            inherited: all
                .filter_map(|(id, it)| Some((id.0, it.current_txn_first_offset?.0)))
                .collect(),
            open: BTreeMap::new(),
            last_markers: BTreeMap::new(),
            floor: if producers.is_some() {
                segment.base()
            } else {
                0
            },
            is_compacted: log.config().compact || segment.marks.has(Mark::Compacted),
        }
    }

    /// Adds the transactions among `aborted` that began before the segment at `base`, for lack of its snapshot.
    pub(super) fn inherit(&mut self, base: Offset, aborted: &[AbortedTransaction]) {
        for it in aborted.iter().filter(|it| it.first_offset < base) {
            self.inherited
                .entry(it.producer_id.0)
                .or_insert(it.first_offset.0);
        }
    }

    /// Whether the topic is compacted, or a batch has shown that it was.
    pub(super) const fn is_compacted(&self) -> bool {
        self.is_compacted
    }

    /// Takes the next batch. Returns the index entry for an abort marker.
    pub(super) fn meet(&mut self, batch: &AnyBatch<'_>) -> Option<TxnEntry> {
        let AnyBatch::V2(batch) = batch else {
            return None;
        };
        let (producer_id, offset) = (batch.producer_id().0, batch.base_offset().0);
        self.is_compacted |= shows_compaction(batch);
        if !batch.is_control() {
            if batch.is_transactional() && batch.records_count() > 0 {
                self.open.entry(producer_id).or_insert(offset);
            }
            return None;
        }
        let (inherited, seen) = (
            self.inherited.remove(&producer_id),
            self.open.remove(&producer_id),
        );
        let floor = self
            .last_markers
            .insert(producer_id, offset)
            .or(inherited)
            .unwrap_or(self.floor);
        marker_of(batch).filter(|it| !it.committed)?;
        let lowest =
            |firsts: &BTreeMap<i64, i64>| firsts.values().fold(offset + 1, |a, b| a.min(*b));
        let last_stable_offset = lowest(&self.open).min(lowest(&self.inherited));
        let (first, stable) = match self.is_compacted {
            // A marker gets its delete horizon when compaction has removed its batches and its entry.
            true if batch.has_delete_horizon() => (seen, lowest(&self.open)),
            true => (inherited.or(seen), lowest(&self.open)),
            false => (inherited.or(seen), last_stable_offset),
        };
        let stored = self.stored.remove(&offset);
        let valid = stored.filter(|it| {
            it.producer_id == producer_id
                && (floor..=first.unwrap_or(offset)).contains(&it.first_offset)
                && it.last_stable_offset <= stable
        });
        self.is_wrong |= valid.is_none() && (stored.is_some() || first.is_some());
        let rebuilt = |first_offset| TxnEntry {
            producer_id,
            first_offset,
            last_offset: offset,
            last_stable_offset,
        };
        valid.or_else(|| inherited.or(seen).map(rebuilt))
    }

    /// Skips offsets whose batches are unknown. Returns their stored entries.
    pub(super) fn skip(&mut self, offsets: &Range<Offset>) -> Vec<TxnEntry> {
        self.open.clear();
        self.inherited.clear();
        self.floor = 0;
        let inside = self
            .stored
            .extract_if(offsets.start.0..offsets.end.0, |_, _| true);
        inside.map(|(_, entry)| entry).collect()
    }

    /// The result after the last batch.
    pub(super) fn is_wrong(&self) -> bool {
        self.is_wrong || !self.stored.is_empty()
    }
}

fn shows_compaction(batch: &BatchView<'_>) -> bool {
    batch.has_delete_horizon()
        || i64::from(batch.records_count()) <= batch.last_offset().0 - batch.base_offset().0
}
