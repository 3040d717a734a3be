//! Finds the end of a partition for `--until`.
//!
//! [`extend`] adds records to a consistent restore point. It adds no transaction marker, so the committed transactions stay
//! those of that point, and agree with its group offsets. [`cut`] has no such point, and judges by timestamps alone.
//! Both set the time that the partition reaches.

use std::ops::Range;

use ottla_records::Decompressor;
use ottla_tiering::StoreError;

use super::{
    Source,
    batches::{BlockReader, Object, Piece, visit_times},
    is_of_object,
    partition::{Facts, PartitionPlan},
    text::offsets,
    transactions::Tracker,
};
use crate::{Error, archive::corrupt};

/// The number of bytes that are searched after the cut for earlier records, and before it for transactions.
const SEARCH_BYTES: usize = 64 << 20;
/// The number of bytes that [`extend`] searches for earlier records after the first later one.
const LOOKAHEAD_BYTES: usize = 4 << 20;
/// The default `delivery.timeout.ms`. A record that reached the log this long after its timestamp carries the time of an
/// event, which does not tell when it was written.
const DELIVERY_MS: i64 = 120_000;

/// The offset before which the uploads prove that the records were written by `until`.
fn uploaded_by(pieces: &[Piece], until: i64) -> Option<i64> {
    let uploaded = pieces.iter().filter(|piece| {
        matches!(&piece.object, Object::Segment(it) if (1..=until).contains(&it.started_at.0))
    });
    uploaded.map(|it| it.offsets.end).max()
}

/// The reason why no more records are added to a restore point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stop {
    Later,
    Marker,
    EventTime,
    Hole,
}

/// Adds the records that follow `known` in the next backup, up to the timestamp `until`. Returns the new end.
pub(super) async fn extend(
    plan: &mut PartitionPlan,
    source: &Source,
    facts: &Facts<'_>,
    until: i64,
    known: &Range<i64>,
) -> Result<i64, Error> {
    let read_at = facts.read_at().unwrap_or(facts.time);
    plan.reached = Some(read_at);
    let reach = plan.pieces.last().map_or(known.start, |it| it.offsets.end);
    let next = facts.next.zip(facts.next_bounds());
    let Some((next, bounds)) = next.filter(|_| reach == known.end && !plan.has_unknown_loss) else {
        return Ok(known.end);
    };
    if facts
        .listed
        .is_some_and(|it| it.history_since != next.history_since)
    {
        let text = "The cluster lost records before the next backup, so none are added from that.";
        plan.notes.push(text.to_owned());
        return Ok(known.end);
    }
    let pieces = facts.pieces(next, &(known.end..bounds.end));
    let mut walk = Walk {
        times: facts.time.saturating_sub(DELIVERY_MS)..until.saturating_add(1),
        written: uploaded_by(&pieces, until).unwrap_or(0),
        end: known.end,
        stop: None,
        cut_at: facts.next_cut_at.unwrap_or(i64::MAX),
        added_at: read_at,
        left_out_at: i64::MAX,
        searched: 0,
    };
    for mut piece in pieces {
        if facts.is_skipped(&piece) && walk.stop.is_some() {
            break;
        } else if facts.is_skipped(&piece) {
            plan.skipped.extend(piece.segment_id());
            plan.damage.push(format!(
                "The skipped {} may have records from before the point in time.",
                piece.name()
            ));
            break;
        }
        match walk.read(source, &piece).await {
            // Damage after the last added record does no harm.
            Err(error) if walk.stop.is_some() && is_of_object(&error) => {
                walk.searched = LOOKAHEAD_BYTES
            }
            Err(error) if piece.segment_id().is_none() && is_of_object(&error) => {
                let (error, time) = (piece.unreadable(&error).at(source), facts.time);
                let name =
                    String::from_iter(facts.archive.iter().map(|it| format!("{}/{time}", it.id)));
                return Err(error.reworded(format!(
                    "{error} To stop at the backup before it, add {}",
                    super::text::backup_option(name)
                )));
            }
            result => result.map_err(|error| piece.unreadable(&error).at(source))?,
        }
        piece.offsets.end = walk.end;
        plan.pieces
            .extend((!piece.offsets.is_empty()).then_some(piece));
        if walk.is_done() {
            break;
        }
    }
    if walk.end > known.end {
        let added = offsets(&(known.end..walk.end));
        plan.notes
            .push(format!("Added from the next backup by timestamp: {added}."));
    }
    let reached = match walk.stop {
        _ if walk.end >= bounds.end => facts.next_read_at().unwrap_or(read_at),
        Some(Stop::Later | Stop::Marker) => walk.left_out_at.saturating_sub(1),
        _ => read_at,
    };
    plan.reached = Some(reached.max(walk.added_at).min(until));
    let reason = match walk.stop {
        _ if walk.end >= bounds.end => return Ok(walk.end),
        Some(Stop::Later) if reached >= until => return Ok(walk.end),
        Some(Stop::Later) => {
            "it is after the point in time, although later offsets have earlier timestamps"
        }
        Some(Stop::Marker) => "it ends a transaction that is not in this backup",
        Some(Stop::EventTime) => "its timestamp does not tell when it was written",
        Some(Stop::Hole) | None => "the next backup does not have it",
    };
    plan.notes.push(format!(
        "Offset {} and later ones are left out: {reason}.",
        walk.end
    ));
    Ok(walk.end)
}

/// Follows the records after a restore point while they can be added to it.
#[derive(Debug)]
struct Walk {
    /// The timestamps of the records that were written between the restore point and the point in time.
    times: Range<i64>,
    /// The offset before which the records were written in time, whatever their timestamps are.
    written: i64,
    end: i64,
    stop: Option<Stop>,
    /// The time by which all records had been written. A later timestamp comes from a wrong clock, or is that of an event.
    cut_at: i64,
    /// The time of the restore point, or of the latest added record.
    added_at: i64,
    /// The earliest timestamp of the records that are left out.
    left_out_at: i64,
    /// The bytes that were read after the stop.
    searched: usize,
}

impl Walk {
    fn is_done(&self) -> bool {
        self.stop
            .is_some_and(|it| it != Stop::Later || self.searched >= LOOKAHEAD_BYTES)
    }

    async fn read(&mut self, source: &Source, piece: &Piece) -> Result<(), StoreError> {
        let (mut reader, mut decompressor) = (BlockReader::new(source, piece), Decompressor::new());
        while !self.is_done()
            && let Some(block) = reader.next().await?
        {
            let visit = |offset, timestamp, is_marker| {
                if piece.offsets.contains(&offset) && !self.is_done() {
                    self.visit(offset, timestamp, is_marker);
                }
            };
            visit_times(&block, &mut decompressor, visit).map_err(corrupt)?;
            self.searched += self.stop.map_or(0, |_| block.len());
        }
        Ok(())
    }

    fn visit(&mut self, offset: i64, timestamp: i64, is_marker: bool) {
        self.stop = self
            .stop
            .or_else(|| self.judge(offset, timestamp, is_marker));
        if self.stop.is_some() {
            self.left_out_at = self.left_out_at.min(timestamp);
            return;
        }
        self.end += 1;
        if self.times.contains(&timestamp) {
            self.added_at = self.added_at.max(timestamp);
        }
    }

    const fn judge(&self, offset: i64, timestamp: i64, is_marker: bool) -> Option<Stop> {
        let is_proved = offset < self.written;
        if offset != self.end {
            // The removed record may have been a marker, a tombstone, or a key's value at the point in time.
            Some(Stop::Hole)
        } else if !is_proved && timestamp > self.cut_at {
            Some(Stop::EventTime)
        } else if !is_proved && timestamp >= self.times.end {
            Some(Stop::Later)
        } else if is_marker {
            Some(Stop::Marker)
        } else if !is_proved && timestamp < self.times.start {
            Some(Stop::EventTime)
        } else {
            None
        }
    }
}

/// Ends the pieces before the first record or marker whose timestamp is after `until`, and returns its offset.
/// Records that were provably written by then do not end them, whatever their timestamps are.
pub(super) async fn cut(
    plan: &mut PartitionPlan,
    source: &Source,
    facts: &Facts<'_>,
    until: i64,
) -> Result<Option<i64>, Error> {
    let end_before = facts.bounds().filter(|_| !facts.is_late).map(|it| it.end);
    let written = uploaded_by(&plan.pieces, until).max(end_before);
    let mut search = Search {
        until,
        written: written.unwrap_or(0),
        reached: until,
        ..Search::default()
    };
    // The pieces from this one on were read without a break.
    let mut first_read = 0;
    for (index, piece) in plan.pieces.iter().enumerate() {
        let is_early = matches!(&piece.object, Object::Segment(it) if it.max_timestamp.0 <= until);
        if search.cut.is_none() && (is_early || piece.offsets.end <= search.written) {
            (first_read, search.transactions) = (index + 1, Tracker::default());
            continue;
        }
        match search.read(source, piece).await {
            // Damage after the cut does no harm.
            Err(error) if search.cut.is_some() && is_of_object(&error) => {
                search.bytes = SEARCH_BYTES
            }
            result => result.map_err(|error| piece.unreadable(&error).at(source))?,
        }
        if search.bytes >= SEARCH_BYTES {
            break;
        }
    }
    // A timestamp after the backup that has the record does not tell when it was written.
    if let Some((cut, bounds)) = search.cut.zip(facts.bounds())
        && cut < bounds.end
        && facts
            .next_cut_at
            .is_some_and(|it| search.cut_timestamp > it)
    {
        let unread = latest_timestamp(&plan.pieces[..first_read]).filter(|it| *it <= until);
        search.reached = search.reached.min(search.kept_at.max(unread.unwrap_or(0)));
    }
    let reached = search.cut.map(|_| search.reached);
    let reached = reached.or_else(|| time_of_end(&plan.pieces, facts));
    plan.reached = reached.max(facts.read_at()).map(|it| it.min(until));
    let Some(cut) = search.cut else {
        return Ok(None);
    };
    if !search.look_back(source, &plan.pieces[..first_read]).await? {
        let text = "The records of a transaction that ends after the cut were not found. It is aborted here, but may stay \
                        committed in other partitions.";
        plan.damage.push(text.to_owned());
    }
    plan.unfinished = search.transactions.unfinished;
    plan.truncate(cut);
    let mut note = format!("The log is cut at offset {cut}, the first with a later timestamp.");
    let is_partial = search.bytes >= SEARCH_BYTES;
    match (search.earlier, is_partial) {
        (0, false) => {}
        (0, true) => note += " The records after it were not all searched for earlier timestamps.",
        (count, _) => {
            let bound = if is_partial { "At least " } else { "" };
            note += &format!(
                " {bound}{count} records after it have earlier timestamps, and are left out too."
            );
        }
    }
    plan.notes.push(note);
    Ok(Some(cut))
}

/// The last time at which the log is known to have had no records after `pieces`.
fn time_of_end(pieces: &[Piece], facts: &Facts<'_>) -> Option<i64> {
    if facts.is_late {
        return facts.until;
    }
    let end = pieces.last().map(|it| it.offsets.end);
    let end = end.max(facts.bounds().map(|it| it.end));
    if facts.next_bounds().is_some_and(|it| Some(it.end) == end) {
        return facts.next_read_at();
    }
    latest_timestamp(pieces)
}

/// The latest timestamp of the segments among `pieces`.
fn latest_timestamp(pieces: &[Piece]) -> Option<i64> {
    let times = pieces.iter().filter_map(|piece| match &piece.object {
        Object::Segment(it) => Some(it.max_timestamp.0),
        Object::Chunk(..) => None,
    });
    times.max()
}

/// The search for the cut of `--until`.
#[derive(Debug, Default)]
struct Search {
    until: i64,
    /// The offset before which the records were written by `until`.
    written: i64,
    cut: Option<i64>,
    cut_timestamp: i64,
    /// The latest timestamp that was read before the cut.
    kept_at: i64,
    /// The number of records after the cut that are not later than `until`.
    earlier: u64,
    /// The last time up to `until` that is before all timestamps after the cut.
    reached: i64,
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
            let visit = |offset, timestamp: i64, is_marker: bool| {
                if !piece.offsets.contains(&offset) || offset < self.written {
                    return;
                }
                if self.cut.is_none() && timestamp > self.until {
                    (self.cut, self.cut_timestamp) = (Some(offset), timestamp);
                } else if self.cut.is_none() {
                    self.kept_at = self.kept_at.max(timestamp);
                } else if timestamp <= self.until {
                    self.earlier += u64::from(!is_marker);
                    self.reached = self.reached.min(timestamp.max(1) - 1);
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
                    Err(error) if is_of_object(&error) => return Ok(false),
                    Err(error) => return Err(piece.unreadable(&error).at(source)),
                };
                tracker.read(&block, &piece.offsets, None);
                bytes += block.len();
            }
            self.transactions.prepend(&tracker);
        }
        Ok(true)
    }
}
