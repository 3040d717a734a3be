//! Infers a partition from a listing of its segments, where no manifest names them: for backups of version 1, for buckets of
//! Apache Kafka, and for `--backup none`.
//!
//! An upload after the chosen time may supply records, but decides neither the history nor the start of the log.

mod history;
mod lineage;
mod uploads;
mod version1;

use std::{fmt::Write as _, ops::Range, sync::Arc};

use ottla_tiering::{RemoteSegment, StoreCause};

use self::{history::History, lineage::Lineage, uploads::Unusable};
pub(super) use self::{
    uploads::{Uploads, last_upload_after, list_partitions, list_topics, list_uploads},
    version1::{lost_output, mark_losses, outline},
};
use super::{
    Source,
    batches::{Object, Piece},
    partition::{Facts, PartitionPlan},
    text::offsets,
    until,
};
use crate::{
    Context, Error,
    state::{ChunkSet, Partition},
    utc,
};

pub(super) async fn plan(
    source: &Source,
    uploads: &Uploads,
    facts: &Facts<'_>,
) -> Result<PartitionPlan, Error> {
    let mut plan = PartitionPlan::default();
    let copied = facts.listed.and_then(|it| Some((it, it.set.as_ref()?)));
    let mut known = match (copied, facts.bounds()) {
        (Some((listed, set)), _) => add_chunks(&mut plan, source, (listed, set), facts).await?,
        _ if !uploads.is_empty() => add_segments(&mut plan, source, uploads, facts).await?,
        (_, Some(bounds)) => bounds.start..bounds.end,
        _ => {
            plan.report_unknown();
            0..0
        }
    };
    for piece in &plan.pieces {
        let Range { start, end } = piece.offsets;
        write!(plan.identity, "{} {start} {end} ", piece.name()).unwrap_or_default();
    }
    plan.skip(facts);
    if let Some(until) = facts.until {
        let cut = until::cut(&mut plan, source, facts, until).await?;
        known.end = cut.unwrap_or(known.end).max(known.start);
        write!(plan.identity, "cut {}", cut.unwrap_or(-1)).unwrap_or_default();
    }
    plan.account(&known, facts);
    Ok(plan)
}

/// Returns the offsets that the log is known to have had.
async fn add_chunks(
    plan: &mut PartitionPlan,
    source: &Source,
    mut copy: (&Partition, &ChunkSet),
    facts: &Facts<'_>,
) -> Result<Range<i64>, Error> {
    let (start, end) = facts.bounds().map_or((0, 0), |it| (it.start, it.end));
    if let Some((next, set)) = facts.next.and_then(|it| Some((it, it.set.as_ref()?))) {
        let is_continued = (set.started_at, set.compacted_at)
            == (copy.1.started_at, copy.1.compacted_at)
            && facts.next_bounds().is_some_and(|it| it.start == start);
        if is_continued {
            copy = (next, set);
        } else if set.next_offset != copy.1.next_offset {
            let text = "The next backup was copied after compaction or a deletion, so no records are added from it.";
            plan.notes.push(text.to_owned());
        }
    }
    let pieces = facts.pieces(copy.0, &(start..i64::MAX));
    plan.add_checked(source, pieces, facts).await?;
    Ok(start..end.max(copy.1.next_offset))
}

/// The offset from which the backups prove that the records are later than the chosen time.
fn limit(facts: &Facts<'_>) -> i64 {
    let end = facts.bounds().map(|it| it.end);
    match facts.next_bounds() {
        Some(next) if Some(next.end) >= end => next.end,
        _ => end
            .filter(|_| facts.is_named || facts.is_late)
            .unwrap_or(i64::MAX),
    }
}

/// The epochs of `history`, and the log start if it is known.
async fn trace(
    source: &Source,
    history: &History,
    first: i64,
    facts: &Facts<'_>,
) -> Result<(Lineage, Option<i64>), Error> {
    let (early, late): (Vec<_>, Vec<_>) = history
        .segments
        .iter()
        .partition(|it| it.started_at.0 <= history.time);
    let mut lineage = Lineage::read(&source.segments, early).await.at(source)?;
    let mut start = facts.bounds().map(|it| it.start).max(lineage.log_start);
    if facts.bounds().is_none() && !late.is_empty() {
        // Records that the cluster has deleted since are restored if they are there, and are not missing otherwise.
        let deleted = Lineage::read(&source.segments, late.clone())
            .await
            .at(source)?
            .log_start;
        start = start.max(deleted.map(|it| it.min(first)));
    }
    lineage.continue_with(late);
    Ok((lineage, start))
}

/// Returns the offsets that the log is known to have had.
async fn add_segments(
    plan: &mut PartitionPlan,
    source: &Source,
    uploads: &Uploads,
    facts: &Facts<'_>,
) -> Result<Range<i64>, Error> {
    let ids = uploads.keys().map(|it| it.1);
    plan.skipped
        .extend(ids.filter(|it| facts.skipped_segments.contains(it)));
    let (mut described, mut unusable) =
        uploads::describe(source, uploads, limit(facts), facts.skipped_segments).await?;
    described.retain(|it| facts.last_upload.is_none_or(|last| it.started_at.0 <= last));
    plan.last_upload = described.iter().map(|it| it.started_at.0).fold(0, i64::max);
    let history = History::of(described, facts);
    let first = uploads.keys().next().map_or(0, |it| it.0);
    let (lineage, start) = trace(source, &history, first, facts).await?;
    let start = start.unwrap_or(first);
    if first < start {
        let deleted = offsets(&(first..start));
        plan.notes.push(format!("The bucket still has {deleted}, which had been deleted. An earlier --until may restore them."));
    }
    report_other_history(plan, &history, &lineage);
    let mut end = lineage.end.min(limit(facts));
    if let Some(bounds) = facts.bounds()
        && lineage
            .epochs
            .last()
            .is_some_and(|it| it.0.0 < bounds.leader_epoch)
        && bounds.end < end
    {
        plan.damage.push(format!(
            "After the last upload, an unclean election or a lost disk cut the log to offset {} or less. Later records are not \
             restored; the last ones before it may be records that the cluster had lost.",
            bounds.end
        ));
        end = bounds.end;
    }
    let cover = |segments: &[Arc<RemoteSegment>], offsets| {
        let spans = lineage
            .cover(segments, &history.limits, offsets)
            .into_iter();
        spans.map(|(segment, offsets)| Piece {
            object: Object::Segment(segment),
            offsets,
        })
    };
    let (mut faulty, usable): (Vec<_>, Vec<_>) =
        history.segments.iter().cloned().partition(|it| {
            unusable.contains_key(&it.id) || facts.skipped_segments.contains(&it.id)
        });
    unusable.retain(|id, it| it.manifest.is_none() || faulty.iter().any(|it| it.id == *id));
    plan.pieces.extend(cover(&usable, start..end));
    // Segments that a repair may bring back fill the gaps, so that their records are given up only by --skip-segment.
    faulty.retain(|it| {
        unusable
            .get(&it.id)
            .is_none_or(|it| it.error.reason() != StoreCause::Missing)
    });
    for piece in plan
        .gaps(&(start..end))
        .into_iter()
        .flat_map(|gap| cover(&faulty, gap))
    {
        if let Some(segment) = piece.segment_id().and_then(|it| unusable.get(&it)) {
            plan.report_repairable(&piece, &segment.error).at(source)?;
        }
        plan.pieces.push(piece);
    }
    plan.pieces.sort_by_key(|it| it.offsets.start);
    for segment in unusable.values() {
        report(plan, segment, start);
    }
    Ok(start..facts.bounds().map_or(end, |it| it.end.max(end)).max(start))
}

fn report_other_history(plan: &mut PartitionPlan, history: &History, lineage: &Lineage) {
    if let Some(time) = history.replaced_after {
        plan.damage.push(format!(
            "The cluster lost records that it had uploaded by {}. --backup none --until {time} restores those instead.",
            utc(time)
        ));
    }
    if let Some(last) = history.segments.last()
        && last.next_offset().0 > lineage.log_start.unwrap_or(0)
        && lineage.valid_end(last) != Some(last.next_offset().0)
    {
        plan.damage.push(format!(
            "The last upload, the segment {}, has other records than those of the highest leader epoch, which are restored.",
            last.id
        ));
    }
}

/// Reports an unusable segment, unless its records were deleted or others have them.
fn report(plan: &mut PartitionPlan, segment: &Unusable, log_start: i64) {
    let Unusable {
        start, id, error, ..
    } = segment;
    let from = log_start.max(*start);
    // The offset up to which the pieces continue from there.
    let reach = plan.pieces.iter().fold(from, |reach, piece| {
        let continues = piece.offsets.contains(&reach);
        if continues { piece.offsets.end } else { reach }
    });
    let is_harmless = match &segment.manifest {
        Some(manifest) => manifest.next_offset().0 <= reach,
        // Its end is unknown. It is a failed attempt if a later segment follows on.
        None => plan
            .pieces
            .iter()
            .any(|it| (from + 1..reach).contains(&it.offsets.start)),
    };
    let text = format!("The segment {id} at offset {start} is unusable: {error}.");
    match is_harmless {
        true => {}
        false if segment.manifest.is_none() && reach > from => plan.notes.push(format!(
            "{text} Another upload covers its start, but it may have reached further."
        )),
        false => {
            let is_last = plan.pieces.last().is_none_or(|it| it.offsets.start <= from);
            plan.has_unknown_loss |= is_last && segment.manifest.is_none();
            plan.damage.push(text);
        }
    }
}

#[cfg(test)]
mod tests;
