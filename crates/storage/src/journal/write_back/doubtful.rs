//! Selects the pieces of a damaged journal that are safe to write back.
//!
//! An unreadable commit may have voided earlier pieces (J4), because their log was truncated, compacted or
//! deleted. Such doubtful pieces may only complete a segment: they never replace other bytes, leave a hole, or
//! restore a segment before the last one.

use std::{collections::BTreeMap, io, path::Path};

use ottla_types::Saturate;

use super::Piece;
use crate::{
    file_names::{segment_path, segment_paths},
    fs::{Access, File, FileSystem},
};

/// The pieces to write to the log in `directory`, in their original order.
pub(super) fn safe_pieces(
    fs: &dyn FileSystem,
    journal: &dyn File,
    directory: &Path,
    all: &[Piece],
) -> io::Result<Vec<Piece>> {
    // A log that goes back was truncated. All earlier bytes were synced at that time.
    let goes_back = |pair: &[Piece]| matches!(pair, [a, b] if a.is_doubtful && (b.segment, b.position) < (a.segment, a.end()));
    let first = all.windows(2).rposition(goes_back).map_or(0, |at| at + 1);
    let all = all.get(first..).unwrap_or_default();
    let (doubtful, certain) = all.split_at(all.partition_point(|piece| piece.is_doubtful));
    if doubtful.is_empty() {
        return Ok(certain.to_vec());
    }
    let existing = match segment_paths(fs, directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        existing => existing?,
    };
    let mut by_segment = BTreeMap::<i64, Vec<Piece>>::new();
    for piece in doubtful {
        by_segment.entry(piece.segment).or_default().push(*piece);
    }
    let mut safe = Vec::new();
    for (segment, pieces) in by_segment {
        let path = segment_path(directory, segment);
        let is_before_last = existing.last().is_some_and(|last| path < *last);
        let file = match existing.contains(&path) {
            true => Some(fs.open(&path, Access::Read)?),
            false if is_before_last => continue,
            false => None,
        };
        let count = count_fitting(journal, file.as_deref(), &pieces)?;
        safe.extend(pieces.iter().take(count));
        if count < pieces.len() && !is_before_last {
            break;
        }
    }
    safe.extend(certain);
    Ok(safe)
}

/// The number of leading pieces that only add missing bytes to a segment.
fn count_fitting(
    journal: &dyn File,
    segment: Option<&dyn File>,
    pieces: &[Piece],
) -> io::Result<usize> {
    let mut len = segment.map_or(Ok(0), File::len)?;
    for (index, piece) in pieces.iter().enumerate() {
        if piece.position > len {
            return Ok(index);
        }
        if let Some(segment) = segment {
            let (mut old, mut new) = (Vec::new(), Vec::new());
            if let Err(error) = segment.read_at(&mut old, piece.len.saturate(), piece.position) {
                // The opening of the log takes the unreadable bytes for damage.
                tracing::warn!(
                    "Cannot compare the damaged journal with segment {}: {error}",
                    piece.segment
                );
                return Ok(index);
            }
            journal.read_at(&mut new, old.len(), piece.at)?;
            // Bytes that never reached the disk read as zeros.
            if old
                .iter()
                .zip(&new)
                .any(|(old, new)| *old != 0 && old != new)
            {
                return Ok(index);
            }
        }
        len = len.max(piece.end());
    }
    Ok(pieces.len())
}
