//! Chooses the segments of a log from the names in its directory, which a running broker may be changing.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::Offset;

use super::ReaderError;
use crate::{
    file_names::{self, Kind, RESTARTING, SEGMENT_LIST, SegmentFileName, Suffix},
    fs::{Access, File, FileSystem, Metadata},
    log::{
        BatchFile, FilePart,
        segment_list::file::{ListEntry, StoredList},
    },
};

/// The number of oldest segments that stay open, so that retention and compaction cannot take them. The last one stays open too.
const MOST_PINNED: usize = 64;

/// A file with batches.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) path: PathBuf,
    pub(super) metadata: Metadata,
    pub(super) pinned: Option<Arc<dyn File>>,
}

/// The evidence about one segment.
#[derive(Debug, Default)]
pub(super) struct Found {
    /// `None` if the file is missing.
    pub(super) file: Option<Listed>,
    /// The size that the segment list gives it.
    pub(super) size: u64,
    /// Whether batches at its end are known to be missing.
    pub(super) is_short: bool,
}

/// The names in a log's directory.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// The segments and the finished outputs of compaction, by base offset and whether they are such an output.
    logs: BTreeMap<(i64, bool), Metadata>,
    missing: BTreeSet<i64>,
    has_list: bool,
    pub(super) snapshots: BTreeSet<i64>,
    /// The highest base offset of batches that have no place in a segment yet.
    pub(super) loose: Option<Offset>,
}

impl Listing {
    /// Lists `dir`, and opens its segments. Fails with [`ReaderError::Changed`] if the result may mix two states.
    pub(super) fn take(
        fs: &dyn FileSystem,
        dir: &Path,
    ) -> Result<(Self, BTreeMap<i64, Found>), ReaderError> {
        let changed = || ReaderError::Changed(dir.to_owned());
        let before = Self::read(fs, dir)?;
        let list = match before.has_list.then(|| StoredList::read(fs, dir)) {
            Some(Err(fault)) if fault.kind() == io::ErrorKind::NotFound => return Err(changed()),
            list => list
                .transpose()
                .map_err(ReaderError::Io)?
                .unwrap_or_default(),
        };
        let listing = Self::read(fs, dir)?;
        let segments = listing.segments(fs, dir, &list)?;
        let is_steady = listing.continues(&before) && Self::read(fs, dir)?.continues(&listing);
        is_steady.then_some((listing, segments)).ok_or_else(changed)
    }

    fn read(fs: &dyn FileSystem, dir: &Path) -> Result<Self, ReaderError> {
        let entries = match fs.read_dir(dir) {
            // Only the journal has the log.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries.map_err(ReaderError::reading(dir))?,
        };
        let mut listing = Self::default();
        let mut first_unfinished = i64::MAX;
        for entry in entries.iter().filter(|it| !it.metadata.is_dir) {
            let name = entry.name.to_string_lossy();
            match SegmentFileName::parse(&name).map(|it| (it.offset, it.kind, it.suffix)) {
                Some((base, Kind::Log, suffix @ (None | Some(Suffix::Swap)))) => {
                    listing
                        .logs
                        .insert((base, suffix.is_some()), entry.metadata);
                }
                Some((base, _, Some(Suffix::Cleaned))) => {
                    first_unfinished = first_unfinished.min(base)
                }
                Some((offset, Kind::Snapshot, None)) => listing.snapshots.extend([offset]),
                Some(_) => {}
                None if name == RESTARTING => {
                    return Err(ReaderError::Changed(dir.join(RESTARTING)));
                }
                None => {
                    listing.has_list |= name == SEGMENT_LIST;
                    listing
                        .missing
                        .extend(file_names::parse_missing_marker(&name));
                    listing.loose = listing
                        .loose
                        .max(file_names::parse_loose(&name).map(Offset));
                }
            }
        }
        listing
            .logs
            .retain(|&(base, is_swap), _| !is_swap || base < first_unfinished);
        Ok(listing)
    }

    /// Whether only appends and new segments have changed the log since an `earlier` listing.
    fn continues(&self, earlier: &Self) -> bool {
        let mut closed = earlier.logs.iter();
        let last = closed.next_back().map(|it| it.0);
        let mut files = self.logs.iter();
        closed.all(|it| files.next() == Some(it))
            && last.is_none_or(|it| files.next().map(|it| it.0) == Some(it))
    }

    fn segments(
        &self,
        fs: &dyn FileSystem,
        dir: &Path,
        list: &StoredList,
    ) -> Result<BTreeMap<i64, Found>, ReaderError> {
        let mut segments = BTreeMap::<i64, Found>::new();
        // The offsets of which the segment list may describe the old or the new files.
        let replacing = list.entries.values().filter(|it| it.is_replacing);
        let mut unsettled = Vec::from_iter(replacing.map(|it| it.base..it.next));
        let mut replaced = 0..0;
        for (index, (&(base, is_swap), &metadata)) in self.logs.iter().enumerate() {
            if !is_swap && replaced.contains(&base) {
                continue;
            }
            let mut path = file_names::segment_path(dir, base);
            if is_swap {
                path = file_names::suffixed(&path, Suffix::Swap);
            }
            let is_pinned = is_swap || index < MOST_PINNED || index + 1 == self.logs.len();
            let pinned = is_pinned.then(|| open(fs, &path)).transpose()?;
            if let Some(file) = pinned.as_ref().filter(|_| is_swap) {
                replaced = replaced_by(file, base, metadata.len, list.entries.get(&base));
                unsettled.push(replaced.clone());
            }
            segments.entry(base).or_default().file = Some(Listed {
                path,
                metadata,
                pinned,
            });
        }
        let is_settled = |base: &i64| !unsettled.iter().any(|it| it.contains(base));
        for line in list.entries.values().filter(|it| is_settled(&it.base)) {
            let segment = segments.entry(line.base).or_default();
            segment.size = line.size;
            segment.is_short = line.is_short;
            if is_settled(&line.next) {
                segments.entry(line.next).or_default();
            }
        }
        for base in &self.missing {
            let segment = segments.entry(*base).or_default();
            segment.file.take_if(|it| it.metadata.len == 0);
        }
        Ok(segments)
    }
}

/// Opens a file that was listed.
pub(super) fn open(fs: &dyn FileSystem, path: &Path) -> Result<Arc<dyn File>, ReaderError> {
    fs.open(path, Access::Read)
        .map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => ReaderError::Changed(path.to_owned()),
            _ => ReaderError::reading(path)(error),
        })
}

/// The base offsets of the segments that the output of a compaction replaces. Without its line in the segment list, its last batch
/// tells them, as in Apache Kafka.
fn replaced_by(swap: &Arc<dyn File>, base: i64, len: u64, line: Option<&ListEntry>) -> Range<i64> {
    if let Some(line) = line.filter(|it| it.is_replacing && it.size == len) {
        return base..line.next;
    }
    let mut batches = BatchFile::new(Arc::clone(swap), 0..len, Offset(base)..Offset(i64::MAX));
    let mut last = base;
    while let Some(part) = batches.next_part() {
        if let FilePart::Batch { batch, .. } = part {
            last = batch.header().last_offset().0;
        }
    }
    base..last.saturating_add(1)
}
