//! [`PartitionPlan`]: the objects from which one partition is restored, and the offsets that will be missing (B4).

use std::{collections::BTreeMap, fmt::Write as _, ops::Range, sync::Arc};

use futures_util::{StreamExt as _, stream};
use ottla_objects::{ObjectKind, ObjectName};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::Uuid;

use super::{
    CONCURRENT_READS, Source,
    batches::{Object, Piece, check_chunk},
    transactions::Unfinished,
    until,
};
use crate::{
    Context, Error,
    archive::Archive,
    state::{Bounds, Partition},
    utc,
};

/// The number of chunks that are checked at once. It is small, since each check reads a whole chunk.
const CONCURRENT_CHUNKS: usize = 2;

/// What the backups and the options say about a partition of the source.
#[derive(Debug, Default)]
pub(super) struct Facts<'a> {
    pub(super) archive: Option<Arc<Archive>>,
    /// The partition in the restore point.
    pub(super) listed: Option<&'a Partition>,
    /// The time of the restore point.
    pub(super) time: i64,
    /// The partition in the first backup after the point in time.
    pub(super) next: Option<&'a Partition>,
    /// The time by which the records of the first backup after the point in time had been written.
    pub(super) next_cut_at: Option<i64>,
    pub(super) until: Option<i64>,
    /// Whether the restore point is later than the point in time.
    pub(super) is_late: bool,
    /// Whether the user has named the restore point.
    pub(super) is_named: bool,
    pub(super) is_compacted: bool,
    /// The time of the last upload that an interrupted restore has found in the listing.
    pub(super) last_upload: Option<i64>,
    pub(super) skipped_segments: &'a [Uuid],
}

impl Facts<'_> {
    pub(super) fn bounds(&self) -> Option<Bounds> {
        Some(self.listed?.bounds.as_ref()?.value)
    }

    pub(super) fn next_bounds(&self) -> Option<Bounds> {
        Some(self.next?.bounds.as_ref()?.value)
    }

    /// The time at which the restore point read the partition; `None` unless that was before the point in time.
    pub(super) fn read_at(&self) -> Option<i64> {
        let bounds = self.listed.and_then(|it| it.bounds.as_ref());
        (self.archive.is_some() && !self.is_late).then(|| bounds.map_or(self.time, |it| it.read_at))
    }

    pub(super) fn next_read_at(&self) -> Option<i64> {
        Some(self.next?.bounds.as_ref()?.read_at)
    }

    pub(super) fn is_skipped(&self, piece: &Piece) -> bool {
        piece
            .segment_id()
            .is_some_and(|it| self.skipped_segments.contains(&it))
    }

    /// The objects that a manifest names for `offsets`, in ascending order.
    pub(super) fn pieces(&self, partition: &Partition, offsets: &Range<i64>) -> Vec<Piece> {
        let segments = partition.segments.iter().map(|it| Piece {
            object: Object::Segment(Arc::clone(&it.segment)),
            offsets: it.start..it.end,
        });
        let chunks = partition
            .set
            .iter()
            .flat_map(|it| &it.chunks)
            .filter_map(|it| {
                let object = Object::Chunk(self.archive.clone()?, it.clone());
                Some(Piece {
                    object,
                    offsets: it.start..it.end,
                })
            });
        let (mut pieces, mut position) = (Vec::from_iter(segments.chain(chunks)), offsets.start);
        pieces.sort_by_key(|it| it.offsets.start);
        pieces.retain_mut(|piece| {
            piece.offsets = piece.offsets.start.max(position)..piece.offsets.end.min(offsets.end);
            position = position.max(piece.offsets.end);
            !piece.offsets.is_empty()
        });
        pieces
    }
}

#[derive(Debug, Default)]
pub(super) struct PartitionPlan {
    pub(super) pieces: Vec<Piece>,
    /// The log start and the log end after the restore, without abort markers.
    pub(super) offsets: Range<i64>,
    pub(super) missing: Vec<Range<i64>>,
    /// With `--until`: the time up to which it has all committed records, apart from those in `missing`.
    pub(super) reached: Option<i64>,
    /// Sentences about objects that cannot be used, and other losses.
    pub(super) damage: Vec<String>,
    /// The names of the objects that are left out because they are missing or damaged.
    pub(super) lost: Vec<String>,
    /// Whether more records may be lost than `missing` names.
    pub(super) has_unknown_loss: bool,
    /// The segments among the pieces that are known to be damaged, each with the reason. The copy fails at the first.
    pub(super) unreadable: BTreeMap<Uuid, String>,
    /// The pieces that need a key pair or a permission, by their first offsets, each with the reason. The copy fails at the first.
    pub(super) blocked: BTreeMap<i64, String>,
    /// The segments that `--skip-segment` has matched.
    pub(super) skipped: Vec<Uuid>,
    pub(super) notes: Vec<String>,
    pub(super) last_upload: i64,
    /// The transactions whose marker lies after the cut.
    pub(super) unfinished: Unfinished,
    /// A text that is the same for two plans only if they have the same batches, apart from skipped segments.
    pub(super) identity: String,
}

impl PartitionPlan {
    /// The plan from a manifest that names all objects.
    pub(super) async fn make(source: &Source, facts: &Facts<'_>) -> Result<Self, Error> {
        let (mut plan, mut known) = (Self::default(), 0..0);
        match (facts.listed, facts.bounds()) {
            (Some(listed), Some(bounds)) => {
                known = bounds.start..bounds.end;
                plan.add_checked(source, facts.pieces(listed, &known), facts)
                    .await?;
                let set = listed.set.as_ref().filter(|_| facts.is_compacted);
                let copy = set.map_or(0, |it| it.started_at);
                plan.identity = format!("{} {copy} {:?}", listed.history_since, plan.gaps(&known));
            }
            (Some(_), None) => plan.report_unknown(),
            // The partition was created after the restore point.
            (None, _) => {}
        }
        plan.skip(facts);
        match facts.until {
            Some(until) if facts.is_late => {
                let cut = until::cut(&mut plan, source, facts, until).await?;
                known.end = cut.unwrap_or(known.end);
            }
            Some(until) => {
                known.end = until::extend(&mut plan, source, facts, until, &known).await?
            }
            None => {}
        }
        write!(plan.identity, " {known:?}").unwrap_or_default();
        plan.account(&known, facts);
        Ok(plan)
    }

    /// Whether it is known that the restored log will lack something.
    pub(super) fn is_incomplete(&self) -> bool {
        self.has_loss() || !self.unreadable.is_empty()
    }

    /// Whether the restored log will lack something even if its damaged segments are repaired.
    pub(super) const fn has_loss(&self) -> bool {
        !(self.missing.is_empty() && self.damage.is_empty())
    }

    pub(super) fn size(&self) -> u64 {
        self.pieces
            .iter()
            .map(Piece::size)
            .fold(0, u64::saturating_add)
    }

    pub(super) fn report_unknown(&mut self) {
        let text = "The bucket has nothing of this partition, and its size is unknown.";
        self.damage.push(text.to_owned());
        self.has_unknown_loss = true;
    }

    /// Removes the pieces that `--skip-segment` names.
    pub(super) fn skip(&mut self, facts: &Facts<'_>) {
        let skipped = self.pieces.extract_if(.., |it| facts.is_skipped(it));
        self.skipped
            .extend(skipped.filter_map(|it| it.segment_id()));
    }

    /// Ends the pieces at the offset `end`.
    pub(super) fn truncate(&mut self, end: i64) {
        self.pieces.retain(|it| it.offsets.start < end);
        if let Some(last) = self.pieces.last_mut() {
            last.offsets.end = last.offsets.end.min(end);
        }
    }

    /// The parts of `offsets` that no piece has.
    pub(super) fn gaps(&self, offsets: &Range<i64>) -> Vec<Range<i64>> {
        gaps(self.pieces.iter().map(|it| it.offsets.clone()), offsets)
    }

    /// Compares the pieces with the offsets that the log is known to have had.
    pub(super) fn account(&mut self, known: &Range<i64>, facts: &Facts<'_>) {
        self.missing = self.gaps(known);
        self.offsets = match self.pieces.first().zip(self.pieces.last()) {
            Some((first, last)) => first.offsets.start..last.offsets.end,
            None => known.end..known.end,
        };
        let pieces = &self.pieces;
        self.unreadable
            .retain(|id, _| pieces.iter().any(|it| it.segment_id() == Some(*id)));
        self.blocked.retain(|start, _| *start < known.end);
        if facts.is_late && known.is_empty() && known.start > 0 {
            let text = "The records from before the point in time, if there were any, had been deleted by the first backup.";
            self.damage.push(text.to_owned());
            self.has_unknown_loss = true;
        } else if facts.is_late && known.start > 0 {
            self.damage.push(format!(
                "The records before offset {} had been deleted by the first backup, and may have existed at the point in time.",
                known.start
            ));
        }
        let Some(set) = facts.listed.and_then(|it| it.set.as_ref()) else {
            return;
        };
        if set.may_lack_tombstones {
            let text = "Its copy took longer than delete.retention.ms, and may lack tombstones and abort markers. Deleted \
                        keys and aborted records may come back.";
            self.damage.push(text.to_owned());
        }
        if facts.is_late && facts.until.is_some_and(|until| set.compacted_at > until) {
            self.damage.push(format!(
                "The records were copied at {}, after compaction. Values that were replaced since the point in time may be gone.",
                utc(set.compacted_at)
            ));
        }
    }

    /// Adds the pieces, apart from those whose objects are lost. A skipped segment is added without a request.
    pub(super) async fn add_checked(
        &mut self,
        source: &Source,
        pieces: Vec<Piece>,
        facts: &Facts<'_>,
    ) -> Result<(), Error> {
        let chunks = pieces.iter().filter(|it| it.segment_id().is_none()).count();
        let width = if chunks * 2 > pieces.len() {
            CONCURRENT_CHUNKS
        } else {
            CONCURRENT_READS
        };
        let checks = stream::iter(pieces).map(|piece| async move {
            let result = if facts.is_skipped(&piece) {
                Ok(())
            } else {
                check(source, &piece).await
            };
            (piece, result)
        });
        let mut checks = checks.buffered(width);
        while let Some((piece, result)) = checks.next().await {
            let Err(error) = result else {
                self.pieces.push(piece);
                continue;
            };
            if !is_lost(&piece, &error) {
                self.report_repairable(&piece, &error).at(source)?;
                self.pieces.push(piece);
                continue;
            }
            let text = format!(
                "The {} at offset {} is unreadable: {error}.",
                piece.name(),
                piece.offsets.start
            );
            self.lost.push(piece.name());
            if facts.is_compacted {
                // The lost object may have had the tombstones for records before it.
                self.damage.push(format!("{text} Later records are left out too. An earlier backup may have another copy."));
                break;
            }
            self.damage.push(text);
        }
        Ok(())
    }

    /// Reports a piece whose object exists and cannot be read. Fails if the fault is that of the store as a whole.
    pub(super) fn report_repairable(
        &mut self,
        piece: &Piece,
        error: &StoreError,
    ) -> Result<(), Error> {
        match piece.segment_id() {
            Some(id) if error.reason() == StoreCause::Damaged => {
                self.unreadable.insert(id, error.to_string())
            }
            _ if super::is_of_object(error) => self
                .blocked
                .insert(piece.offsets.start, piece.unreadable(error).to_string()),
            _ => return Err(piece.unreadable(error)),
        };
        Ok(())
    }
}

/// The parts of `offsets` outside of `ranges`, which are in ascending order of their starts.
pub(crate) fn gaps(
    ranges: impl IntoIterator<Item = Range<i64>>,
    offsets: &Range<i64>,
) -> Vec<Range<i64>> {
    let (mut gaps, mut next) = (Vec::new(), offsets.start);
    for range in ranges {
        gaps.push(next..range.start.min(offsets.end));
        next = next.max(range.end);
    }
    gaps.push(next..offsets.end);
    gaps.retain(|it| !it.is_empty());
    gaps
}

/// Whether the restore goes on without the piece. A damaged segment is given up only by `--skip-segment`.
fn is_lost(piece: &Piece, error: &StoreError) -> bool {
    error.reason() == StoreCause::Missing
        || error.reason() == StoreCause::Damaged && piece.segment_id().is_none()
}

async fn check(source: &Source, piece: &Piece) -> Result<(), StoreError> {
    let segment = match &piece.object {
        Object::Chunk(archive, chunk) => return check_chunk(archive, chunk).await,
        Object::Segment(segment) => segment,
    };
    let result = source.segments.probe(segment).await;
    if result
        .as_ref()
        .is_err_and(|it| it.reason() == StoreCause::Damaged)
    {
        // A damaged manifest counts as a missing one.
        let key = ObjectName::of(segment, ObjectKind::Manifest).to_string();
        if let Err(error) = source.segments.describe(&key).await
            && error.reason() == StoreCause::Damaged
        {
            return Err(StoreError::because(StoreCause::Missing, error));
        }
    }
    result
}

#[cfg(test)]
mod tests;
