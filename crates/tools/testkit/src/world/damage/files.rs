//! Reads the files of a replica without its node, which therefore learns nothing about their damage.

use std::{
    ops::Range,
    path::{Path, PathBuf},
};

use ottla_records::{BatchView, batches};
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};

use crate::world::clients::TOPIC;

pub(super) const METADATA_LOG: &str = "/data/__cluster_metadata-0";
pub(super) const JOURNAL: &str = "/data/ottla.journal";

pub(super) fn directory(index: usize) -> PathBuf {
    format!("/data/{TOPIC}-{index}").into()
}

/// The files of a directory that have an extension and are not empty, in the order of their names.
pub(super) fn list(disk: &MemoryFileSystem, directory: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = disk.read_dir(directory).unwrap_or_default().into_iter();
    entries
        .filter(|it| it.metadata.len > 0)
        .map(|it| directory.join(it.name))
        .filter(|it| it.extension().is_some_and(|it| it == extension))
        .collect()
}

/// The position of a batch on a disk.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub(super) path: PathBuf,
    pub(super) bytes: Range<usize>,
    pub(super) offsets: Range<i64>,
}

/// The batches of each segment in a directory, up to its first damage.
pub(super) fn stored_batches(disk: &MemoryFileSystem, directory: &Path) -> Vec<Stored> {
    let mut stored = Vec::new();
    for path in list(disk, directory, "log") {
        let (bytes, mut position) = (disk.read(&path).unwrap_or_default(), 0);
        for batch in intact_batches(&bytes) {
            let end = position + batch.bytes().len();
            stored.push(Stored {
                path: path.clone(),
                bytes: position..end,
                offsets: offsets_of(&batch),
            });
            position = end;
        }
    }
    stored
}

pub(super) fn offsets_of(batch: &BatchView<'_>) -> Range<i64> {
    batch.header().base_offset().0..batch.header().next_offset().0
}

/// The batches before the first one that is damaged or incomplete.
pub(super) fn intact_batches(bytes: &[u8]) -> impl Iterator<Item = BatchView<'_>> {
    batches(bytes).map_while(|it| it.ok().filter(|it| it.check_crc().is_ok()))
}

/// The batches in a directory that end after `start`. Fails if a segment is damaged.
pub(super) fn read_log(
    disk: &MemoryFileSystem,
    directory: &Path,
    start: i64,
) -> Result<Vec<u8>, String> {
    let mut log = Vec::new();
    for path in list(disk, directory, "log") {
        let bytes = disk
            .read(&path)
            .map_err(|error| format!("{}: {error}", path.display()))?;
        let mut position = 0;
        for batch in intact_batches(&bytes) {
            position += batch.bytes().len();
            if offsets_of(&batch).end > start {
                log.extend_from_slice(batch.bytes());
            }
        }
        if position < bytes.len() {
            return Err(format!("{} is damaged at byte {position}", path.display()));
        }
    }
    Ok(log)
}

/// The bytes of each commit in a journal, oldest first.
pub(super) fn journal_commits(journal: &[u8]) -> Vec<Range<usize>> {
    const BLOCK: usize = 4096;
    let number = |bytes: &[u8]| {
        bytes
            .iter()
            .fold(0, |sum, it| (sum << 8) | usize::from(*it))
    };
    let blocks = (0..).step_by(BLOCK).zip(journal.as_chunks::<BLOCK>().0);
    let mut commits: Vec<_> = blocks
        .filter(|(_, block)| block.starts_with(b"OTJC"))
        .map(|(at, block)| (number(&block[12..20]), at..at + number(&block[8..12])))
        .collect();
    commits.sort_by_key(|(position, _)| *position);
    commits.into_iter().map(|(_, bytes)| bytes).collect()
}
