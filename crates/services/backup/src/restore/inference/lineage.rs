//! Chooses among overlapping segments those that belong to the log's last history.
//!
//! After an unclean election, the bucket has different records for the same offsets. The segment with the highest leader epoch
//! has the history that the cluster went on with. An offset and an epoch name one record and all records before it, so a
//! segment is valid up to the last offset at which it agrees with that history.

use std::{cmp::Reverse, collections::BTreeMap, ops::Range, sync::Arc};

use ottla_tiering::{RemoteSegment, SegmentStore, read_leader_epochs};
use ottla_types::{LeaderEpoch, Offset, Uuid, WallMs};

use crate::{Context, Error, restore::is_of_object};

/// Leader epochs in ascending order, each with its first offset.
pub(super) type Epochs = Vec<(LeaderEpoch, Offset)>;

#[derive(Debug, Default)]
pub(super) struct Lineage {
    pub(super) epochs: Epochs,
    /// The log start at the last upload, if its epoch file was read.
    pub(super) log_start: Option<i64>,
    /// The offset after the last segment that has a manifest.
    pub(super) end: i64,
}

/// Orders segments by the progress of the log.
pub(super) fn rank(it: &RemoteSegment) -> (Option<LeaderEpoch>, Offset, WallMs) {
    (
        it.epochs.last().map(|it| it.0),
        it.end_offset,
        it.started_at,
    )
}

impl Lineage {
    /// Takes the epoch file of the last segment. Of last segments whose file is unreadable, the manifests count.
    pub(super) async fn read(
        store: &impl SegmentStore,
        mut segments: Vec<&Arc<RemoteSegment>>,
    ) -> Result<Self, Error> {
        segments.sort_by_key(|it| Reverse(rank(it)));
        let mut lineage = Self {
            end: segments.first().map_or(0, |it| it.next_offset().0),
            ..Self::default()
        };
        let mut unread = Vec::new();
        for segment in segments {
            let indexes = store.indexes(segment).await;
            match indexes.and_then(|it| read_leader_epochs(&it.leader_epochs)) {
                Ok(epochs) if !epochs.is_empty() => {
                    lineage.log_start = epochs.first().map(|it| it.1.0);
                    lineage.epochs = epochs;
                    break;
                }
                Err(error) if !is_of_object(&error) => {
                    return Err(error).context("read the indexes of a segment");
                }
                _ => unread.push(segment),
            }
        }
        unread
            .into_iter()
            .rev()
            .for_each(|it| lineage.add_epochs(it));
        Ok(lineage)
    }

    /// Adds later segments of the same history. Their epoch files are not read, since they may begin after a deletion.
    pub(super) fn continue_with(&mut self, mut segments: Vec<&Arc<RemoteSegment>>) {
        segments.sort_by_key(|it| rank(it));
        for segment in segments {
            if segment.next_offset().0 > self.end {
                self.add_epochs(segment);
                self.end = segment.next_offset().0;
            }
        }
    }

    fn add_epochs(&mut self, segment: &RemoteSegment) {
        for (epoch, start) in &segment.epochs {
            let epochs = &mut self.epochs;
            epochs.retain(|it| it.0 <= *epoch && (it.0 == *epoch || it.1 < *start));
            if epochs.last().is_none_or(|it| it.0 < *epoch) {
                epochs.push((*epoch, *start));
            }
        }
    }

    /// The offset up to which the segment belongs to this history; `None` if no part does.
    pub(super) fn valid_end(&self, segment: &RemoteSegment) -> Option<i64> {
        let ends = segment.epochs.iter().skip(1).map(|it| it.1);
        let ranges = segment
            .epochs
            .iter()
            .zip(ends.chain([segment.next_offset()]));
        let shared = ranges.filter_map(|((epoch, start), end)| {
            let place = self.epochs.binary_search_by_key(epoch, |it| it.0).ok()?;
            let end = self.epochs.get(place + 1).map_or(end, |it| it.1.min(end));
            (end > *start).then_some(end.0)
        });
        shared.max()
    }

    /// The fewest segments that cover as much of `offsets` as possible, each with the range that it contributes. A
    /// segment in `limits` is valid only up to that offset.
    pub(super) fn cover(
        &self,
        segments: &[Arc<RemoteSegment>],
        limits: &BTreeMap<Uuid, i64>,
        offsets: Range<i64>,
    ) -> Vec<(Arc<RemoteSegment>, Range<i64>)> {
        let valid = segments.iter().filter_map(|segment| {
            let end = self.valid_end(segment)?.min(offsets.end);
            let end = limits.get(&segment.id).map_or(end, |it| end.min(*it));
            Some((segment.start_offset.0, end, segment))
        });
        let mut valid = Vec::from_iter(valid);
        valid.sort_by_key(|(start, _, segment)| (*start, segment.id));
        let (mut spans, mut position) = (Vec::new(), offsets.start);
        let mut rest = &valid[..];
        while let Some((first_start, ..)) = rest.first() {
            let start = position.max(*first_start);
            let (begun, later) = rest.split_at(rest.partition_point(|it| it.0 <= start));
            if let Some((_, end, segment)) = begun.iter().max_by_key(|it| it.1)
                && *end > start
            {
                spans.push((Arc::clone(segment), start..*end));
                position = *end;
            }
            rest = later;
        }
        spans
    }
}
