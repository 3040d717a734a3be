//! Decides which bytes of a journal can be written to their places in the segments.
//!
//! A copy or a restore can pair a journal with segments that are older or newer. So bytes are written only where they continue a
//! segment, and replace no valid batch. The others become loose files, which the opening of the log compares with its segments.

use std::{collections::BTreeMap, io, path::Path};

use ottla_records::{AnyHeader, HEADER_LEN};
use ottla_types::{Offset, Saturate};

use super::Piece;
use crate::{
    file_names::{Kind, SegmentFileName, segment_path},
    fs::{Access, File, FileSystem},
    log::{StoredSegments, end_of_segment, epoch_of, offsets_of},
};

/// Two batches are the same if they agree from their checksums on. The journal then corrects a damaged offset or leader epoch.
const CHECKSUM_AT: usize = 17;

/// The relation of adjacent pieces to their segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fit {
    /// The segment has them.
    Present,
    /// They continue the segment.
    Continues,
    Apart,
}

/// Splits the pieces of the log in `directory` into adjacent ones, and compares these with the segments.
pub(super) fn fit<'a>(
    fs: &dyn FileSystem,
    journal: &dyn File,
    directory: &Path,
    all: &'a [Piece],
) -> io::Result<Vec<(&'a [Piece], Fit)>> {
    // An unreadable commit may have voided doubtful pieces (J4). A log that goes back was truncated, and synced at that time.
    let goes_back = |pair: &[Piece]| matches!(pair, [a, b] if a.is_doubtful && (b.segment, b.position) < (a.segment, a.end()));
    let first = all.windows(2).rposition(goes_back).map_or(0, |at| at + 1);
    let mut log = Target {
        fs,
        journal,
        directory,
        lengths: segment_lengths(fs, directory)?,
        continued: None,
    };
    let (mut fits, mut has_parted) = (Vec::new(), false);
    for run in all[first..].chunk_by(|a, b| a.adjoins(b) && a.is_doubtful == b.is_doubtful) {
        let fit = match log.fit(run)? {
            Fit::Continues if has_parted => Fit::Apart,
            fit => fit,
        };
        let last = run[run.len() - 1];
        has_parted |= fit == Fit::Apart && !last.is_doubtful;
        if fit == Fit::Continues {
            let len = log.lengths.entry(last.segment).or_default();
            *len = last.end().max(*len);
            log.continued = Some(last.segment);
        }
        fits.push((run, fit));
    }
    Ok(fits)
}

/// The offset of the first batch of a piece.
pub(super) fn first_offset(journal: &dyn File, piece: &Piece) -> io::Result<i64> {
    let mut front = Vec::new();
    journal.read_at(&mut front, size_of::<i64>(), piece.at)?;
    let offset = front.try_into().map_or(piece.segment, i64::from_be_bytes);
    Ok(offset.max(piece.segment))
}

/// The lengths of the segments in `directory`, which may not exist, by base offset.
pub(super) fn segment_lengths(
    fs: &dyn FileSystem,
    directory: &Path,
) -> io::Result<BTreeMap<i64, u64>> {
    let entries = match fs.read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        entries => entries?,
    };
    let lengths = entries.iter().filter_map(|entry| {
        let name = SegmentFileName::parse(entry.name.to_str()?)?;
        (name.kind == Kind::Log && name.suffix.is_none())
            .then_some((name.offset, entry.metadata.len))
    });
    Ok(lengths.collect())
}

/// A log, with the lengths that its segments have once the earlier pieces are written.
struct Target<'a> {
    fs: &'a dyn FileSystem,
    journal: &'a dyn File,
    directory: &'a Path,
    lengths: BTreeMap<i64, u64>,
    /// The last segment that the earlier pieces continue.
    continued: Option<i64>,
}

impl Target<'_> {
    fn fit(&self, run: &[Piece]) -> io::Result<Fit> {
        let base = run[0].segment;
        let file = match self
            .fs
            .open(&segment_path(self.directory, base), Access::Read)
        {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            opened => Some(opened?),
        };
        let mut rest = run;
        while let (Some(file), [piece, later @ ..]) = (&file, rest)
            && self.has(&**file, piece)
        {
            rest = later;
        }
        let Some(first) = rest.first() else {
            return Ok(Fit::Present);
        };
        let offset = first_offset(self.journal, first)?;
        let next = self.lengths.range(base + 1..).next().map(|it| *it.0);
        let is_misplaced = first.position > self.lengths.get(&base).copied().unwrap_or(0)
            || next.is_some_and(|it| it <= offset)
            || next.is_some() && self.is_closed(first, file.is_some())?;
        let continues = !is_misplaced
            && match file {
                None => first.position > 0 || self.follows_previous(base)?,
                // The equal pieces show that the next one begins with a batch of this segment.
                Some(file) => {
                    let is_aligned = rest.len() < run.len();
                    let segment = StoredSegments::new(self.fs, self.directory);
                    let from = if is_aligned {
                        first.position
                    } else {
                        segment.floor(base, first.position, &file)
                    };
                    self.agrees(&file, from, rest, offset)?
                }
            };
        Ok(if continues {
            Fit::Continues
        } else {
            Fit::Apart
        })
    }

    /// Whether the file has the piece. Unreadable bytes count as damaged, which the opening of the log reports.
    fn has(&self, file: &dyn File, piece: &Piece) -> bool {
        let (mut stored, mut journaled) = (Vec::new(), Vec::new());
        let len = piece.len.saturate();
        file.read_at(&mut stored, len, piece.position)
            .is_ok_and(|it| it == len)
            && self.journal.read_at(&mut journaled, len, piece.at).is_ok()
            && stored == journaled
    }

    /// Whether the segment of a piece, which has a successor, was complete without it, or has been merged or removed since.
    fn is_closed(&self, piece: &Piece, exists: bool) -> io::Result<bool> {
        let is_first = self.lengths.range(..piece.segment).next().is_none();
        if !exists && (is_first || piece.is_doubtful) {
            return Ok(true);
        }
        let segments = StoredSegments::new(self.fs, self.directory);
        segments.is_complete(
            piece.segment,
            self.lengths.get(&piece.segment).copied(),
            piece.end(),
        )
    }

    /// Whether the segment before `base` ends at that offset, if there is one.
    fn follows_previous(&self, base: i64) -> io::Result<bool> {
        Ok(match self.lengths.range(..base).next_back() {
            Some((&previous, &len)) if self.continued != Some(previous) => {
                end_of_segment(self.fs, self.directory, previous, len)? == base
            }
            _ => true,
        })
    }

    /// Whether the valid batches of a file from the position `from` on leave room for `run`, which begins at `offset`.
    fn agrees(
        &self,
        file: &std::sync::Arc<dyn File>,
        from: u64,
        run: &[Piece],
        offset: i64,
    ) -> io::Result<bool> {
        let (start, end) = (run[0].position, run[run.len() - 1].end());
        let first = AnyHeader::parse(&self.bytes_at(run, start, HEADER_LEN)?);
        let epoch = first.ok().and_then(|it| epoch_of(&it));
        let (mut outcome, mut reached) = (Ok(true), (from == 0).then_some(Offset(run[0].segment)));
        StoredSegments::visit(file, from, |position, header: &AnyHeader, bytes| {
            let is_before = position.saturating_add(bytes.len().saturate()) <= start;
            outcome = match is_before {
                true => {
                    // No checksum covers a base offset, so a batch that jumps over `offset` counts from the one before it.
                    let count = header.last_offset().0 - offsets_of(header).start.0 + 1;
                    reached = Some(header.last_offset().next())
                        .filter(|it| it.0 <= offset)
                        .or_else(|| Some(reached?.plus(count)));
                    // A log that was created again can have the same length by chance, but has a later leader epoch.
                    Ok(reached.is_some_and(|it| it.0 <= offset) && epoch_of(header) <= epoch)
                }
                false if position >= end => Ok(header.last_offset() > Offset(offset)),
                false => self
                    .bytes_at(run, position, bytes.len())
                    .map(|it| it.get(CHECKSUM_AT..) == bytes.get(CHECKSUM_AT..)),
            };
            position < end && matches!(outcome, Ok(true))
        })?;
        outcome
    }

    /// Up to `len` bytes that `run` has for a position of its segment.
    fn bytes_at(&self, run: &[Piece], position: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for piece in &run[run.partition_point(|it| it.end() <= position)..] {
            let at = position.saturating_add(bytes.len().saturate());
            if bytes.len() == len || at < piece.position {
                break;
            }
            let count = (len - bytes.len()).min((piece.end() - at).saturate());
            self.journal
                .read_at(&mut bytes, count, piece.at + at - piece.position)?;
        }
        Ok(bytes)
    }
}
