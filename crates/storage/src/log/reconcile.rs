//! Compares the files of a log with what is claimed about them, and plans how the log is opened.
//!
//! Valid batches are facts. The segment list, the checkpoints, the snapshots and the names of files are claims: a copy or a restore
//! can take each of them from another moment. [`reconcile`] has no I/O. `survey` reads the facts that it asks for, and
//! `open::apply` carries out its plan.
//!
//! ```text
//! 1  chain   the files that make up the log are chosen, and the others are moved out of the way
//! 2  gaps    offsets that are claimed and that no file has become holes, unless compaction or a deletion explains them
//! ```
//!
//! R1  no file is read if the claims agree with the names and lengths of the files
//! R2  a file with a valid batch is removed only for a [`Reason`]. One that loses a conflict is set aside whole
//! R3  no offset that was durable is used again

mod chain;
mod gaps;
pub(super) mod survey;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_types::LeaderEpoch;

use super::segment_list::file::ListEntry;
use crate::fs::Reason;

/// The lines of a segment list, by base offset.
pub(super) type Lines = BTreeMap<i64, ListEntry>;

/// The role that the name of a file gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Segment,
    /// The output of a compaction or a repair, which was about to replace segments.
    Swap,
    /// Batches that have no place in a segment yet, such as those of a journal that is newer than the segments.
    Loose,
}

/// A file with batches.
#[derive(Clone, Debug)]
pub(crate) struct LogFile {
    pub(crate) source: Source,
    pub(crate) base: i64,
    pub(crate) len: u64,
    pub(crate) modified_ms: i64,
    /// `None` until the file is read.
    pub(crate) run: Option<Box<Run>>,
}

/// A summary of the valid batches of a file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    /// The offset after the last batch, or the base offset.
    end: i64,
    /// The lowest value of `end` if the base offset of the last batch is damaged, since no checksum covers it.
    firm_end: i64,
    /// The checksum of the last batch.
    last_crc: Option<u32>,
    newest_ms: i64,
    /// The leader epoch of the last batch.
    last_epoch: Option<LeaderEpoch>,
    tail: Tail,
    /// Whether an index has an entry at or after `end`.
    is_indexed_beyond: bool,
    /// Whether the whole file was read. Otherwise the fields below are not set.
    is_whole: bool,
    /// Whether offsets are missing before a batch, as compaction leaves them.
    is_sparse: bool,
    /// The end offset of each other file whose last batch is in this one too, and the position after that batch.
    joints: Vec<(i64, u64)>,
}

/// The bytes after the last valid batch of a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Tail {
    #[default]
    None,
    Zeros,
    /// The file ends within a batch.
    Cut,
    Damaged,
}

/// The owner of a log, which decides what becomes of missing records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Owner {
    /// A program that stores the log's offsets itself.
    #[default]
    Caller,
    /// The log has no other replica, so it keeps its end.
    Sole,
    /// The log may end early, and fetch the rest again.
    Replica,
}

/// All that is stored about a log, other than its batches.
#[derive(Debug)]
pub(super) struct Claims<'a> {
    pub(super) owner: Owner,
    pub(super) is_compacted: bool,
    pub(super) is_clean: bool,
    /// Whether the recovery point and the high watermark were stored, rather than assumed to be 0.
    pub(super) has_end: bool,
    /// Whether a log without any segment keeps its end.
    pub(super) outlasts_segments: bool,
    pub(super) recovery_point: i64,
    pub(super) committed: i64,
    pub(super) log_start: i64,
    /// Whether the log's own files, or its owner, confirm that the records before `log_start` were deleted.
    pub(super) is_start_confirmed: bool,
    /// The first offset in the leader epoch checkpoint, which follows the log start.
    pub(super) first_epoch_start: i64,
    /// `None` if the log has no segment list.
    pub(super) list: Option<&'a Lines>,
    pub(super) has_damaged_line: bool,
    /// The base offsets of the segments that an earlier start has found missing.
    pub(super) markers: &'a BTreeSet<i64>,
    pub(super) snapshots: &'a BTreeSet<i64>,
    /// The modification time of the last snapshot.
    pub(super) snapshot_ms: i64,
}

/// A change to the file with an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Move {
    Remove(usize, Reason),
    /// Renames the file. With an offset, the log is not known to supersede its records, so it stays until the log start passes that.
    SetAside(usize, Option<i64>),
    /// Copies the batches from a position on to a loose file with a base offset.
    CopyTail(usize, u64, i64),
    /// Makes the file a segment.
    Install(usize),
}

/// The steps with which a log is opened.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// The new segment list, if it differs. It is stored before anything else changes.
    pub(super) list: Option<Lines>,
    /// If there are any, the files are listed and compared again afterwards, and only `changed` below is set.
    pub(super) moves: Vec<Move>,
    /// The segments that have batches which their indexes and the later snapshots may not know.
    pub(super) changed: Vec<i64>,
    /// The offsets of the segments whose files are absent or empty. Each gets an empty file and a marker.
    pub(super) missing: Vec<Range<i64>>,
    /// The base offset of a new, empty segment after missing ones.
    pub(super) active: Option<i64>,
    /// Whether the last segments are missing.
    pub(super) lacks_end: bool,
    /// The segment before which the log ends, since writes before it were lost, and whether it was durable.
    pub(super) ends_before: Option<(i64, bool)>,
    /// The offset after the last hole that recovery need not read across.
    pub(super) recovers_from: i64,
    /// The offset up to which the log is claimed to have been durable.
    pub(super) synced_end: i64,
}

/// A file that has to be read before there can be a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Unread {
    pub(super) index: usize,
    /// Whether its last batches are not enough.
    pub(super) is_whole: bool,
}

/// Plans the opening of a log with these `files`, which are in the order of their base offsets.
pub(super) fn reconcile(files: &[LogFile], claims: &Claims<'_>) -> Result<Plan, Unread> {
    let case = Case { files, claims };
    let plan = case.choose_chain()?;
    if plan.moves.is_empty() {
        case.explain_gaps()
    } else {
        Ok(plan)
    }
}

/// The segments whose ends [`reconcile`] will ask for, so that they can be read in one go.
pub(super) fn unlisted(files: &[LogFile], claims: &Claims<'_>) -> Vec<usize> {
    let case = Case { files, claims };
    let closed = 0..files.len().saturating_sub(1);
    closed.filter(|it| case.listed(*it).is_none()).collect()
}

/// The input of one comparison. Files are named by their indexes.
#[derive(Clone, Copy)]
struct Case<'a> {
    files: &'a [LogFile],
    claims: &'a Claims<'a>,
}

impl<'a> Case<'a> {
    /// The summary of a file, from at least its last batches.
    fn run(self, index: usize) -> Result<&'a Run, Unread> {
        let is_whole = false;
        let run = self.files[index].run.as_deref();
        run.ok_or(Unread { index, is_whole })
    }

    /// The summary of all batches of a file.
    fn whole_run(self, index: usize) -> Result<&'a Run, Unread> {
        let is_whole = true;
        let run = self.files[index].run.as_deref().filter(|it| it.is_whole);
        run.ok_or(Unread { index, is_whole })
    }

    /// The line of the closed segment at `base`.
    fn line(self, base: i64) -> Option<&'a ListEntry> {
        self.claims.list?.get(&base).filter(|it| !it.is_start())
    }

    /// The line of a file, if the file is the complete segment that the line describes.
    fn listed(self, index: usize) -> Option<&'a ListEntry> {
        let file = &self.files[index];
        self.line(file.base).filter(|it| {
            file.source == Source::Segment
                && it.size == file.len
                && !it.is_short
                && !it.is_replacing
        })
    }

    fn lines(self) -> Lines {
        self.claims.list.cloned().unwrap_or_default()
    }

    /// The highest offset in the checkpoints, if there are any.
    fn stored_end(self) -> Option<i64> {
        let claims = self.claims;
        let end = claims.recovery_point.max(claims.committed);
        (claims.has_end || end > 0).then_some(end)
    }
}
