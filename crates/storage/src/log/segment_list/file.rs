//! The format of the segment list: one line for each closed segment, with a version and a checksum of its own.
//!
//! ```text
//! ottla-segment VERSION BASE NEXT_BASE BYTES [compacted] [healed] [short] [replacing] CRC32C
//! ```
//!
//! The file is overwritten in place, which needs no space if it shrinks.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind, IoSlice},
    path::Path,
};

use ottla_records::crc32c;
use ottla_types::{Saturate, text::Escaped};

use super::ListState;
use crate::{
    fault::Fault,
    file_names::SEGMENT_LIST,
    fs::{Access, FileSystem, copy_error, write_whole},
};

const KEYWORD: &str = "ottla-segment";
const VERSION: &str = "1";

/// One line: the segments at `base` and `next` exist, and the first of them has at least `size` bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListEntry {
    pub(crate) base: i64,
    pub(crate) next: i64,
    pub(crate) size: u64,
    pub(crate) is_compacted: bool,
    pub(crate) is_healed: bool,
    pub(crate) is_short: bool,
    /// Whether a new file of `size` bytes is about to replace the segments up to `next`, so that either may be there.
    pub(crate) is_replacing: bool,
}

impl ListEntry {
    /// The line of a first segment that is not durable yet. It says only where the log begins.
    pub(crate) fn start(base: i64) -> Self {
        Self {
            base,
            next: base,
            ..Self::default()
        }
    }

    pub(crate) const fn is_start(&self) -> bool {
        self.base == self.next
    }

    fn encode(&self) -> String {
        let (base, next, size) = (self.base, self.next, self.size);
        let mut line = format!("{KEYWORD} {VERSION} {base} {next} {size}");
        line.extend(self.is_compacted.then_some(" compacted"));
        line.extend(self.is_healed.then_some(" healed"));
        line.extend(self.is_short.then_some(" short"));
        line.extend(self.is_replacing.then_some(" replacing"));
        format!("{line} {:08x}\n", crc32c(line.as_bytes()))
    }

    /// Parses the words between the version and the checksum.
    fn parse(words: &[&str]) -> Option<Self> {
        let ([base, next, size], marks) = words.split_first_chunk()?;
        let entry = Self {
            base: base.parse().ok()?,
            next: next.parse().ok()?,
            size: size.parse().ok()?,
            is_compacted: marks.contains(&"compacted"),
            is_healed: marks.contains(&"healed"),
            is_short: marks.contains(&"short"),
            is_replacing: marks.contains(&"replacing"),
        };
        (0 <= entry.base && entry.base <= entry.next && entry.next < i64::MAX).then_some(entry)
    }
}

/// The content of a list file.
#[derive(Debug, Default)]
pub(crate) struct StoredList {
    /// The intact lines, by base offset.
    pub(crate) entries: BTreeMap<i64, ListEntry>,
    pub(crate) has_damaged_line: bool,
    /// The checksum of the whole file; `None` if there is none.
    pub(crate) checksum: Option<u32>,
}

impl StoredList {
    /// Reads the file, which must exist. An intact line of an unknown version is an error.
    pub(crate) fn read(fs: &dyn FileSystem, dir: &Path) -> Result<Self, Fault> {
        let path = dir.join(SEGMENT_LIST);
        let read = fs.read(&path).and_then(|bytes| Self::parse(&bytes));
        read.map_err(|error| Fault::new("read", &path, error))
    }

    fn parse(bytes: &[u8]) -> io::Result<Self> {
        let mut list = Self {
            checksum: Some(crc32c(bytes)),
            ..Self::default()
        };
        for line in String::from_utf8_lossy(bytes).lines() {
            let checked = line
                .rsplit_once(' ')
                .filter(|(text, sum)| u32::from_str_radix(sum, 16) == Ok(crc32c(text.as_bytes())));
            let words = Vec::from_iter(checked.iter().flat_map(|(text, _)| text.split(' ')));
            let entry = match words.as_slice() {
                [KEYWORD, VERSION, rest @ ..] => ListEntry::parse(rest),
                [KEYWORD, version, ..] => {
                    let version = Escaped(version).to_string();
                    let cause = format!("the segment list has the unknown version {version:.20}");
                    return Err(io::Error::new(ErrorKind::Unsupported, cause));
                }
                _ => None,
            };
            list.has_damaged_line |= entry.is_none();
            list.entries.extend(entry.map(|it| (it.base, it)));
        }
        Ok(list)
    }
}

pub(in crate::log) fn encode<'a>(entries: impl IntoIterator<Item = &'a ListEntry>) -> String {
    entries.into_iter().map(ListEntry::encode).collect()
}

/// Overwrites the file without a sync.
pub(super) fn write(fs: &dyn FileSystem, dir: &Path, text: &str) -> io::Result<()> {
    let file = fs.open(&dir.join(SEGMENT_LIST), Access::Create)?;
    write_whole(&*file, text.as_bytes())
}

/// Overwrites the file, and syncs its content.
pub(super) fn write_synced(fs: &dyn FileSystem, dir: &Path, text: &str) -> io::Result<()> {
    let file = fs.open(&dir.join(SEGMENT_LIST), Access::Create)?;
    file.write_at(&[IoSlice::new(text.as_bytes())], 0)?;
    // The length is set even if it looks right, since a failed sync may have lost an earlier truncation.
    file.set_len(text.len().saturate())?;
    file.sync_data()
}

/// Writes and syncs `text`. If that is empty or there is no space, it removes the file, so that retention works on a full disk.
/// The caller must sync the directory then.
pub(in crate::log) fn write_or_remove(
    fs: &dyn FileSystem,
    dir: &Path,
    text: &str,
) -> io::Result<ListState> {
    let path = dir.join(SEGMENT_LIST);
    let is_full = |it: &io::Error| Fault::new("write to", &path, copy_error(it)).is_no_space();
    if !text.is_empty() {
        match write_synced(fs, dir, text) {
            Err(error) if is_full(&error) => {
                tracing::warn!(
                    "No space for the segment list of {}. Until it is written again, a missing segment may go unnoticed",
                    dir.display()
                );
            }
            written => return written.map(|()| ListState::of(text)),
        }
    }
    match fs.remove_file(&path) {
        // Some file systems need space to remove a file. An empty list names no segment either.
        Err(error) if is_full(&error) => {
            write_synced(fs, dir, "").map(|()| ListState::Written(crc32c(b"")))
        }
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(ListState::Absent),
    }
}
