//! [`PartitionPlan`]: the objects from which one partition is restored, and the offsets that will be missing (B4).

use std::{collections::BTreeMap, fmt::Write as _, ops::Range, sync::Arc};

use ottla_records::Decompressor;
use ottla_tiering::StoreError;
use ottla_types::Uuid;

use super::{
    Source,
    batches::{BlockReader, Object, Piece, visit_times},
    inventory::{self, Unusable, Uploads},
    lineage::Lineage,
    text::offsets,
    transactions::{Tracker, Unfinished},
};
use crate::{
    Context, Error,
    archive::{Archive, corrupt, is_lasting},
    state::{Bounds, ChunkSet},
    utc,
};

/// After the cut of `--until`, this many bytes are searched for earlier records, and before it for transactions.
const SEARCH_BYTES: usize = 64 << 20;

/// What is known about a partition of the source.
#[derive(Debug, Default)]
pub(super) struct Facts<'a> {
    pub(super) uploads: Option<&'a Uploads>,
    pub(super) set: Option<(Arc<Archive>, &'a ChunkSet)>,
    pub(super) bounds: Option<Bounds>,
    pub(super) until: Option<i64>,
    /// The log start and end at a time before `until`.
    pub(super) before: Option<Range<i64>>,
    /// Later uploads are ignored.
    pub(super) last_upload: Option<i64>,
    pub(super) skipped_segments: &'a [Uuid],
}

#[derive(Debug, Default)]
pub(super) struct PartitionPlan {
    pub(super) pieces: Vec<Piece>,
    /// The log start and the log end after the restore, without abort markers.
    pub(super) offsets: Range<i64>,
    pub(super) missing: Vec<Range<i64>>,
    /// Objects that cannot be used.
    pub(super) damage: Vec<String>,
    /// Whether more records may be lost than `missing` names.
    pub(super) has_unknown_loss: bool,
    /// The segments among the pieces that are known to be damaged, each with the reason. The copy fails at the first.
    pub(super) unreadable: BTreeMap<Uuid, String>,
    pub(super) notes: Vec<String>,
    pub(super) last_upload: i64,
    /// The transactions whose marker lies after the cut.
    pub(super) unfinished: Unfinished,
    /// A text that is the same for two plans only if they have the same batches, apart from skipped segments.
    pub(super) identity: String,
}

impl PartitionPlan {
    pub(super) async fn make(source: &Source, facts: &Facts<'_>) -> Result<Self, Error> {
        let mut plan = Self::default();
        let known = facts.bounds.map(|it| it.start..it.end);
        let mut known = match (&facts.set, facts.uploads) {
            (Some((archive, set)), _) => {
                plan.add_chunks(archive, set, facts).await?;
                known.map(|it| it.start..it.end.max(set.next_offset))
            }
            (None, Some(uploads)) => Some(plan.add_segments(source, uploads, facts).await?),
            (None, None) => known,
        }
        .unwrap_or_else(|| {
            let text = "The bucket has nothing of this partition, and its size is unknown.";
            plan.damage.push(text.to_owned());
            plan.has_unknown_loss = true;
            0..0
        });
        for piece in &plan.pieces {
            let Range { start, end } = piece.offsets;
            write!(plan.identity, "{} {start} {end} ", piece.name()).unwrap_or_default();
        }
        let end = plan.pieces.last().map_or(known.end, |it| it.offsets.end);
        known.end = known.end.max(end);
        let is_skipped = |id| facts.skipped_segments.contains(&id);
        plan.pieces
            .retain(|it| !it.segment_id().is_some_and(is_skipped));
        if let Some(until) = facts.until {
            let end_before = facts.before.as_ref().map(|it| it.end);
            let cut = plan.cut(source, until, end_before).await?;
            known.end = cut.unwrap_or(known.end).max(known.start);
            write!(plan.identity, "cut {}", cut.unwrap_or(-1)).unwrap_or_default();
        }
        if let Some(before) = facts.before.as_ref().filter(|it| it.start < known.start) {
            plan.notes.push(format!(
                "After the last backup before the point in time, the log start moved past {}. Some of that may have been \
                 deleted before the point in time, or written after it.",
                offsets(&(before.start..known.start))
            ));
            known.start = before.start;
        }
        let used = Vec::from_iter(plan.pieces.iter().filter_map(Piece::segment_id));
        plan.unreadable.retain(|id, _| used.contains(id));
        plan.account(known);
        Ok(plan)
    }

    /// Whether offsets are missing before the restored log end.
    pub(super) fn has_gap(&self) -> bool {
        self.missing.iter().any(|it| it.start < self.offsets.end)
    }

    /// The first of the missing offsets that no restored record follows.
    pub(super) fn lost_from(&self) -> Option<i64> {
        let last = self.missing.last()?;
        (last.end >= self.offsets.end).then_some(last.start)
    }

    pub(super) fn size(&self) -> u64 {
        self.pieces
            .iter()
            .map(Piece::size)
            .fold(0, u64::saturating_add)
    }

    /// Compares the pieces with the offsets that the log is known to have had.
    fn account(&mut self, known: Range<i64>) {
        let mut position = known.start;
        for piece in &self.pieces {
            self.missing.push(position..piece.offsets.start);
            position = piece.offsets.end;
        }
        self.missing.push(position..known.end);
        self.missing.retain(|it| !it.is_empty());
        self.offsets = match self.pieces.first() {
            Some(first) => first.offsets.start..position,
            None => known.end..known.end,
        };
    }

    /// Takes the chunks up to the first damaged one. Those after it could lack the tombstones for records before it.
    async fn add_chunks(
        &mut self,
        archive: &Arc<Archive>,
        set: &ChunkSet,
        facts: &Facts<'_>,
    ) -> Result<(), Error> {
        let start = facts.bounds.map_or(0, |it| it.start);
        for chunk in set.chunks.iter().filter(|it| it.end > start) {
            match archive.chunk(chunk).await {
                Err(error) if is_lasting(&error) => {
                    self.damage.push(format!(
                        "The chunk {} is unreadable ({error}), so the records from offset {} on are left out. Backups \
                         from before {} have another copy of the partition, if any are left.",
                        chunk.name, chunk.start, utc(set.started_at)
                    ));
                    break;
                }
                result => result.context("read a chunk")?,
            };
            self.pieces.push(Piece {
                object: Object::Chunk(Arc::clone(archive), chunk.clone()),
                offsets: chunk.start.max(start)..chunk.end,
            });
        }
        if set.may_lack_tombstones {
            let text = "Its copy took longer than delete.retention.ms, and may lack tombstones and abort markers. Deleted \
                        keys and aborted records may come back.";
            self.notes.push(text.to_owned());
        }
        if facts.until.is_some_and(|until| set.compacted_at > until) {
            self.notes.push(format!(
                "The records were copied at {}, after compaction. Values that were replaced since the point in time may be gone.",
                utc(set.compacted_at)
            ));
        }
        Ok(())
    }

    /// Returns the offsets that the log is known to have had.
    async fn add_segments(
        &mut self,
        source: &Source,
        uploads: &Uploads,
        facts: &Facts<'_>,
    ) -> Result<Range<i64>, Error> {
        let (mut usable, unusable) = inventory::describe(source, uploads).await?;
        let last_upload = facts.last_upload.unwrap_or(i64::MAX);
        usable.retain(|it| it.started_at.0 <= last_upload);
        let damaged = unusable.iter().filter_map(|it| it.manifest.as_ref());
        let damaged = damaged.filter(|it| it.started_at.0 <= last_upload);
        let described = Vec::from_iter(usable.iter().chain(damaged));
        self.last_upload = described.iter().map(|it| it.started_at.0).fold(0, i64::max);
        let lineage = Lineage::read(&source.segments, described).await?;

        let first = uploads.keys().next().map_or(0, |it| it.0);
        let start = facts.bounds.map(|it| it.start).max(lineage.log_start);
        let start = start.unwrap_or(first);
        if first < start {
            self.notes.push(format!(
                "The bucket still has {}, which had been deleted and are not restored.",
                offsets(&(first..start))
            ));
        }
        let mut end = lineage.end;
        if let Some(bounds) = facts.bounds
            && lineage
                .epochs
                .last()
                .is_some_and(|it| it.0.0 < bounds.leader_epoch)
            && bounds.end < end
        {
            self.notes.push(format!(
                "After the last upload, an unclean election cut the log to offset {} or less. Later records are not \
                 restored; the last ones before it may be records that the cluster had lost.",
                bounds.end
            ));
            end = bounds.end;
        }
        let mut spans = lineage.cover(&usable, start..end);
        // Damaged segments fill the gaps, so that their records are given up only by --skip-segment.
        let damaged = unusable.iter().filter(|it| it.is_damaged);
        self.unreadable = damaged
            .clone()
            .map(|it| (it.id, it.reason.clone()))
            .collect();
        let mut damaged = Vec::from_iter(damaged.filter_map(|it| it.manifest.clone()));
        damaged.retain(|it| it.started_at.0 <= last_upload);
        let starts = [start].into_iter().chain(spans.iter().map(|it| it.1.end));
        let gaps = starts.zip(spans.iter().map(|it| it.1.start).chain([end]));
        let gaps = Vec::from_iter(gaps.filter(|(from, to)| from < to));
        for (from, to) in gaps {
            spans.extend(lineage.cover(&damaged, from..to));
        }
        spans.sort_by_key(|it| it.1.start);
        self.pieces
            .extend(spans.into_iter().map(|(segment, offsets)| Piece {
                object: Object::Segment(segment),
                offsets,
            }));
        for segment in unusable {
            self.report(&segment, start);
        }
        Ok(start..facts.bounds.map_or(end, |it| it.end.max(end)).max(start))
    }

    /// Reports an unusable segment, unless its records were deleted or others have them.
    fn report(&mut self, segment: &Unusable, log_start: i64) {
        let Unusable {
            start, id, reason, ..
        } = segment;
        let from = log_start.max(*start);
        // The offset up to which the pieces continue from there.
        let reach = self.pieces.iter().fold(from, |reach, piece| {
            let continues = piece.offsets.contains(&reach);
            if continues { piece.offsets.end } else { reach }
        });
        let is_harmless = match &segment.manifest {
            Some(manifest) => manifest.next_offset().0 <= reach,
            // Its end is unknown. It is a failed attempt if a later segment follows on.
            None => self
                .pieces
                .iter()
                .any(|it| (from + 1..reach).contains(&it.offsets.start)),
        };
        let text = format!("The segment {id} at offset {start} is unusable: {reason}.");
        match is_harmless {
            true => {}
            false if segment.manifest.is_none() && reach > from => self.notes.push(format!(
                "{text} Another upload covers its start, but it may have reached further."
            )),
            false => {
                let is_last = self.pieces.last().is_none_or(|it| it.offsets.start <= from);
                self.has_unknown_loss |= is_last && segment.manifest.is_none();
                self.damage.push(text);
            }
        }
    }

    /// Ends the pieces before the first record or marker whose timestamp is after `until`, and returns its offset.
    /// Records that were provably written by then do not end them, whatever their timestamps are.
    async fn cut(
        &mut self,
        source: &Source,
        until: i64,
        end_before: Option<i64>,
    ) -> Result<Option<i64>, Error> {
        let uploaded = self.pieces.iter().filter(|piece| {
            matches!(&piece.object, Object::Segment(it) if (1..=until).contains(&it.started_at.0))
        });
        let written = uploaded.map(|it| it.offsets.end).max().max(end_before);
        let mut search = Search {
            until,
            written: written.unwrap_or(0),
            ..Search::default()
        };
        // The pieces from this one on were read without a break.
        let mut first_read = 0;
        for (index, piece) in self.pieces.iter().enumerate() {
            let is_early =
                matches!(&piece.object, Object::Segment(it) if it.max_timestamp.0 <= until);
            if search.cut.is_none() && (is_early || piece.offsets.end <= search.written) {
                (first_read, search.transactions) = (index + 1, Tracker::default());
                continue;
            }
            match search.read(source, piece).await {
                // Damage after the cut does no harm.
                Err(error) if search.cut.is_some() && is_lasting(&error) => {
                    search.bytes = SEARCH_BYTES
                }
                result => result.map_err(|error| piece.unreadable(&error))?,
            }
            if search.bytes >= SEARCH_BYTES {
                break;
            }
        }
        let Some(cut) = search.cut else {
            return Ok(None);
        };
        if !search.look_back(source, &self.pieces[..first_read]).await? {
            let text = "The records of a transaction that ends after the cut were not found. It is aborted here, but may stay \
                        committed in other partitions.";
            self.notes.push(text.to_owned());
        }
        self.unfinished = search.transactions.unfinished;
        self.pieces.retain(|it| it.offsets.start < cut);
        if let Some(last) = self.pieces.last_mut() {
            last.offsets.end = last.offsets.end.min(cut);
        }
        let mut note = format!("The log is cut at offset {cut}, the first with a later timestamp.");
        let is_partial = search.bytes >= SEARCH_BYTES;
        match (search.earlier, is_partial) {
            (0, false) => {}
            (0, true) => {
                note += " The records after it were not all searched for earlier timestamps."
            }
            (count, _) => {
                let bound = if is_partial { "At least " } else { "" };
                note += &format!(
                    " {bound}{count} records after it have earlier timestamps, and are left out too."
                );
            }
        }
        self.notes.push(note);
        Ok(Some(cut))
    }
}

/// The search for the cut of `--until`.
#[derive(Debug, Default)]
struct Search {
    until: i64,
    /// The records before this offset were written by `until`.
    written: i64,
    cut: Option<i64>,
    /// The number of records after the cut that are not later than `until`.
    earlier: u64,
    /// The bytes that were read after the cut.
    bytes: usize,
    transactions: Tracker,
}

impl Search {
    async fn read(&mut self, source: &Source, piece: &Piece) -> Result<(), StoreError> {
        let (mut reader, mut decompressor) = (BlockReader::new(source, piece), Decompressor::new());
        while self.bytes < SEARCH_BYTES
            && let Some(block) = reader.next().await?
        {
            let visit = |offset, timestamp, is_marker: bool| {
                if !piece.offsets.contains(&offset) || offset < self.written {
                    return;
                }
                match self.cut {
                    None => self.cut = (timestamp > self.until).then_some(offset),
                    Some(_) => self.earlier += u64::from(timestamp <= self.until && !is_marker),
                }
            };
            visit_times(&block, &mut decompressor, visit).map_err(corrupt)?;
            self.transactions.read(&block, &piece.offsets, self.cut);
            self.bytes += self.cut.map_or(0, |_| block.len());
        }
        Ok(())
    }

    /// Searches the `earlier` pieces for the records of markers after the cut. Returns false if it gives up.
    async fn look_back(&mut self, source: &Source, earlier: &[Piece]) -> Result<bool, Error> {
        let mut bytes = 0;
        for piece in earlier.iter().rev() {
            if !self.transactions.needs_earlier() {
                break;
            }
            if bytes >= SEARCH_BYTES {
                return Ok(false);
            }
            let (mut reader, mut tracker) = (BlockReader::new(source, piece), Tracker::default());
            loop {
                let block = match reader.next().await {
                    Ok(Some(block)) => block,
                    Ok(None) => break,
                    Err(error) if is_lasting(&error) => return Ok(false),
                    Err(error) => return Err(piece.unreadable(&error)),
                };
                tracker.read(&block, &piece.offsets, None);
                bytes += block.len();
            }
            self.transactions.prepend(&tracker);
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
