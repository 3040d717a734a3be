//! [`RemoteLog`]: the remote segments of one partition, and the lookups of offsets in them.
//!
//! Responsible for the states of the segments and for choosing among overlapping ones. Not responsible for decoding
//! records, or for deciding what to upload or delete.
//!
//! I1  `entries` and `starts` have the same segments
//! I2  each segment is in `readable` if its copy has finished, and otherwise in `unfinished`
//! I3  `finished_bytes` is the size of the segments in `readable`

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    iter,
    ops::{Bound, Range},
    sync::Arc,
};

use bytes::Bytes;
use ottla_types::{LeaderEpoch, Offset, Uuid};

use crate::{History, RemoteSegment, SegmentState, history::segment_epoch_run, record::Renewal};

/// A part of a log that one remote segment holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The segment.
    pub segment: Arc<RemoteSegment>,
    /// The offsets, up to where the segment ends or leaves the log's history.
    pub offsets: Range<Offset>,
}

impl Span {
    /// Creates a span.
    #[must_use]
    pub const fn new(segment: Arc<RemoteSegment>, offsets: Range<Offset>) -> Self {
        Self { segment, offsets }
    }
}

/// The start offset and the id of a segment.
type Key = (Offset, u128);

/// The remote segments of one partition.
///
/// A lookup takes O(log n) steps, plus one for each segment that overlaps the others near the offset.
#[derive(Clone, Debug)]
pub struct RemoteLog {
    pub(crate) topic: Arc<str>,
    entries: BTreeMap<Key, (Arc<RemoteSegment>, SegmentState)>,
    starts: BTreeMap<u128, Offset>,
    unfinished: BTreeSet<Key>,
    /// The finished segments, grouped by [`length_class`]. Within a class, only those that start shortly before an offset
    /// can contain it, so one long segment does not make a lookup visit many short ones.
    readable: BTreeMap<(u32, Key), Arc<RemoteSegment>>,
    finished_bytes: u64,
}

impl RemoteLog {
    pub(crate) const fn new(topic: Arc<str>) -> Self {
        Self {
            topic,
            entries: BTreeMap::new(),
            starts: BTreeMap::new(),
            unfinished: BTreeSet::new(),
            readable: BTreeMap::new(),
            finished_bytes: 0,
        }
    }

    /// Name of the topic.
    #[must_use]
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// The state of an upload; `None` if it is unknown or its deletion has finished.
    #[must_use]
    pub fn state(&self, id: Uuid) -> Option<SegmentState> {
        self.segment(id).map(|(_, state)| state)
    }

    /// The upload with this id.
    #[must_use]
    pub fn segment(&self, id: Uuid) -> Option<(&Arc<RemoteSegment>, SegmentState)> {
        let id = u128::from_be_bytes(id.0);
        let (segment, state) = self.entries.get(&(*self.starts.get(&id)?, id))?;
        Some((segment, *state))
    }

    /// All segments, by start offset.
    pub fn segments(&self) -> impl Iterator<Item = (&Arc<RemoteSegment>, SegmentState)> {
        (self.entries.values()).map(|(segment, state)| (segment, *state))
    }

    /// The segments whose copy or deletion has started but not finished, by start offset.
    pub fn unfinished(&self) -> impl Iterator<Item = (&Arc<RemoteSegment>, SegmentState)> {
        (self.unfinished.iter())
            .filter_map(|key| self.entries.get(key))
            .map(|(segment, state)| (segment, *state))
    }

    /// The number of segments, in any state.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether there is no segment. A [`Catalogue`](crate::Catalogue) keeps no such partition.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The size of all finished segments, including those outside any history.
    #[must_use]
    pub const fn finished_bytes(&self) -> u64 {
        self.finished_bytes
    }

    /// A finished segment that has `offset` in the epoch that `history` gives it; of several, the one that reaches furthest.
    #[must_use]
    pub fn locate(&self, history: &History, offset: Offset) -> Option<Span> {
        furthest(&self.containing(offset), history, offset, false)
    }

    /// As [`locate`](Self::locate), but only among the segments that stay in `history` up to their end.
    #[must_use]
    pub fn locate_whole(&self, history: &History, offset: Offset) -> Option<Span> {
        furthest(&self.containing(offset), history, offset, true)
    }

    /// The span that [`locate`](Self::locate) gives for `from`, then that for its end, and so on up to the first gap.
    pub fn chain(&self, history: &History, from: Offset) -> impl Iterator<Item = Span> {
        self.sweep(history, from, false)
    }

    /// As [`chain`](Self::chain), with the spans of [`locate_whole`](Self::locate_whole).
    pub fn whole_chain(&self, history: &History, from: Offset) -> impl Iterator<Item = Span> {
        self.sweep(history, from, true)
    }

    /// The span at the lowest offset from `from` on that has one. Also visits the unusable segments before that span.
    #[must_use]
    pub fn first_from(&self, history: &History, from: Offset) -> Option<Span> {
        let Range { start, mut end } = history.offsets();
        let from = from.max(start);
        let later = self.starting_after(from).map(|(s, state)| (s, *state));
        let containing = self.containing(from).into_iter();
        for (segment, state) in (containing.map(|s| (s, SegmentState::CopyFinished))).chain(later) {
            if segment.start_offset >= end {
                break;
            }
            if state == SegmentState::CopyFinished
                && let Some(first) = history.first_shared(segment, from)
            {
                end = end.min(first);
            }
            if end == from {
                break;
            }
        }
        self.locate(history, end)
    }

    /// The finished segments that have `offset` in `epoch`, by end offset.
    #[must_use]
    pub fn all_in_epoch(&self, epoch: LeaderEpoch, offset: Offset) -> Vec<Arc<RemoteSegment>> {
        let mut found: Vec<_> = (self.containing(offset).into_iter())
            .filter(|segment| segment_epoch_run(segment, offset).is_some_and(|run| run.0 == epoch))
            .cloned()
            .collect();
        found.sort_by_key(|segment| (segment.end_offset, key_of(segment)));
        found
    }

    /// The first of [`all_in_epoch`](Self::all_in_epoch): the one that has the fewest records after `offset`.
    #[must_use]
    pub fn locate_in_epoch(
        &self,
        epoch: LeaderEpoch,
        offset: Offset,
    ) -> Option<Arc<RemoteSegment>> {
        self.all_in_epoch(epoch, offset).into_iter().next()
    }

    /// Adds a segment whose copy has started. Returns false if it is in a later state.
    pub(crate) fn start(&mut self, segment: RemoteSegment) -> bool {
        match self.segment(segment.id) {
            Some((known, SegmentState::CopyStarted)) => self.remove(&Arc::clone(known)),
            Some(_) => return false,
            None => {}
        }
        self.insert(Arc::new(segment), SegmentState::CopyStarted);
        true
    }

    /// Moves a segment to `state`. Returns false if it is unknown or the transition is not allowed.
    pub(crate) fn update(
        &mut self,
        id: Uuid,
        state: SegmentState,
        custom_metadata: Option<Bytes>,
        renewal: Option<Renewal>,
    ) -> bool {
        use SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted};
        let mut segment = match (self.segment(id), state) {
            (Some((segment, CopyStarted | CopyFinished)), CopyFinished)
            | (Some((segment, _)), DeleteStarted)
            | (Some((segment, DeleteStarted)), DeleteFinished) => Arc::clone(segment),
            _ => return false,
        };
        self.remove(&segment);
        if state != DeleteFinished {
            if segment.custom_metadata != custom_metadata {
                Arc::make_mut(&mut segment).custom_metadata = custom_metadata;
            }
            if let Some((retention, epoch)) = renewal {
                let renewed = Arc::make_mut(&mut segment);
                renewed.retention = Some(retention);
                renewed.renewed_in = renewed.renewed_in.max(Some(epoch));
            }
            self.insert(segment, state);
        }
        true
    }

    fn insert(&mut self, segment: Arc<RemoteSegment>, state: SegmentState) {
        let key = key_of(&segment);
        if state == SegmentState::CopyFinished {
            self.finished_bytes += segment.size;
            (self.readable).insert((length_class(&segment), key), Arc::clone(&segment));
        } else {
            self.unfinished.insert(key);
        }
        self.starts.insert(key.1, key.0);
        self.entries.insert(key, (segment, state));
    }

    fn remove(&mut self, segment: &RemoteSegment) {
        let key = key_of(segment);
        if !self.unfinished.remove(&key) {
            self.readable.remove(&(length_class(segment), key));
            self.finished_bytes -= segment.size;
        }
        self.starts.remove(&key.1);
        self.entries.remove(&key);
    }

    /// The finished segments whose range contains `offset`, in any epoch.
    fn containing(&self, offset: Offset) -> Vec<&Arc<RemoteSegment>> {
        let mut found = Vec::new();
        let mut lowest = (0, (Offset(i64::MIN), 0));
        while let Some((&(class, _), _)) = self.readable.range(lowest..).next() {
            let earliest = Offset(offset.0.saturating_sub_unsigned((1 << class) - 1));
            let near = (class, (earliest, 0))..=(class, (offset, u128::MAX));
            let near = self.readable.range(near).map(|(_, segment)| segment);
            found.extend(near.filter(|segment| segment.end_offset >= offset));
            lowest.0 = class + 1;
        }
        found
    }

    fn starting_after(
        &self,
        offset: Offset,
    ) -> impl Iterator<Item = (&Arc<RemoteSegment>, &SegmentState)> {
        let range = (Bound::Excluded((offset, u128::MAX)), Bound::Unbounded);
        (self.entries.range(range)).map(|(_, (segment, state))| (segment, state))
    }

    /// Walks over the segments once, in the order of their start offsets.
    fn sweep(
        &self,
        history: &History,
        mut offset: Offset,
        only_whole: bool,
    ) -> impl Iterator<Item = Span> {
        let mut candidates = self.containing(offset);
        let mut later = self.starting_after(offset).peekable();
        iter::from_fn(move || {
            while let Some((segment, state)) = later.next_if(|(s, _)| s.start_offset <= offset) {
                if *state == SegmentState::CopyFinished {
                    candidates.push(segment);
                }
            }
            candidates.retain(|segment| segment.end_offset >= offset);
            let span = furthest(&candidates, history, offset, only_whole)?;
            offset = span.offsets.end;
            Some(span)
        })
    }
}

/// The longest span from `offset` on. Ties go to a segment that ends with the span, then to the one that starts first.
fn furthest(
    candidates: &[&Arc<RemoteSegment>],
    history: &History,
    offset: Offset,
    only_whole: bool,
) -> Option<Span> {
    let (end, _, segment) = (candidates.iter())
        .map(|segment| {
            let end = history.shared_until(segment, offset);
            (end, end == segment.next_offset(), *segment)
        })
        .filter(|(end, is_whole, _)| *end > offset && (*is_whole || !only_whole))
        .max_by_key(|(end, is_whole, segment)| (*end, *is_whole, Reverse(key_of(segment))))?;
    Some(Span::new(Arc::clone(segment), offset..end))
}

const fn key_of(segment: &RemoteSegment) -> Key {
    (segment.start_offset, u128::from_be_bytes(segment.id.0))
}

/// The number of bits in the distance from a segment's start to its end; at most 63, since offsets are not negative.
const fn length_class(segment: &RemoteSegment) -> u32 {
    let distance = segment.end_offset.0.abs_diff(segment.start_offset.0);
    u64::BITS - distance.leading_zeros()
}
