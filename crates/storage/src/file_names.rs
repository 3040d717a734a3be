//! The names of a log's files.

use std::{
    io,
    path::{Path, PathBuf},
};

pub(crate) use ottla_types::extensions::files::{
    INCOMPLETE, LOST_EPOCHS, RESTARTING, SEGMENT_LIST, UNSYNCED,
};
use ottla_types::{
    Offset,
    extensions::files::{LOOSE, MISSING, RESTART_EPOCHS, RESTART_SNAPSHOT},
};

use crate::fs::FileSystem;

/// The leader epochs and the producer snapshot with which a tiered log is about to restart.
pub(crate) const STAGED: [&str; 2] = [RESTART_EPOCHS, RESTART_SNAPSHOT];

/// The path of the marker for the missing segment at `base`.
pub(crate) fn missing_marker(dir: &Path, base: i64) -> PathBuf {
    dir.join(format!("{base:020}{MISSING}"))
}

/// The path of batches from `base` on that have no place in a segment yet.
pub(crate) fn loose_path(dir: &Path, base: i64) -> PathBuf {
    dir.join(format!("{base:020}{LOOSE}"))
}

/// The base offset, if this is the name of such batches.
pub(crate) fn parse_loose(name: &str) -> Option<i64> {
    parse_base(name.strip_suffix(LOOSE)?)
}

fn parse_base(digits: &str) -> Option<i64> {
    let is_base = digits.len() == 20 && digits.bytes().all(|it| it.is_ascii_digit());
    digits.parse().ok().filter(|_| is_base)
}

/// The base offset, if this is the name of a marker for a missing segment.
pub(crate) fn parse_missing_marker(name: &str) -> Option<i64> {
    parse_base(name.strip_suffix(MISSING)?)
}

/// The files of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Log,
    OffsetIndex,
    TimeIndex,
    TxnIndex,
    Snapshot,
}

impl Kind {
    pub(crate) const ALL: [Self; 5] = [
        Self::Log,
        Self::OffsetIndex,
        Self::TimeIndex,
        Self::TxnIndex,
        Self::Snapshot,
    ];

    pub(crate) const fn extension(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::OffsetIndex => "index",
            Self::TimeIndex => "timeindex",
            Self::TxnIndex => "txnindex",
            Self::Snapshot => "snapshot",
        }
    }
}

/// The path of a segment's batches in the directory of its log.
pub(crate) fn segment_path(dir: &Path, base: i64) -> PathBuf {
    path(dir, base, Kind::Log)
}

/// The paths of all segments' batches in a log's directory, in order.
pub(crate) fn segment_paths(fs: &dyn FileSystem, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = fs.read_dir(dir)?;
    let segments = entries.iter().filter(|entry| {
        let name = SegmentFileName::parse(&entry.name.to_string_lossy());
        name.is_some_and(|name| name.kind == Kind::Log && name.suffix.is_none())
    });
    Ok(segments.map(|entry| dir.join(&entry.name)).collect())
}

/// The end of a file's name while the file is being replaced or removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suffix {
    /// The file was removed, and is unlinked later.
    Deleted,
    /// Compaction is writing the file.
    Cleaned,
    /// Compaction completed the file, which is about to replace others.
    Swap,
}

impl Suffix {
    /// The text at the end of the name.
    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::Deleted => ".deleted",
            Self::Cleaned => ".cleaned",
            Self::Swap => ".swap",
        }
    }
}

/// The parts of a file's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentFileName {
    pub(crate) offset: i64,
    pub(crate) kind: Kind,
    pub(crate) suffix: Option<Suffix>,
}

impl SegmentFileName {
    /// `None` if the name is not that of a segment's file.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let mut parts = name.split('.');
        let digits = parts.next()?;
        let extension = parts.next()?;
        let suffix = match parts.next() {
            None => None,
            Some("deleted") => Some(Suffix::Deleted),
            Some("cleaned") => Some(Suffix::Cleaned),
            Some("swap") => Some(Suffix::Swap),
            Some(_) => return None,
        };
        if parts.next().is_some()
            || name == SEGMENT_LIST
            || digits.len() != 20
            || !digits.bytes().all(|b| b.is_ascii_digit())
        {
            return None;
        }
        Some(Self {
            offset: digits.parse().ok()?,
            kind: Kind::ALL
                .into_iter()
                .find(|kind| kind.extension() == extension)?,
            suffix,
        })
    }
}

/// The base offset in the name of a segment's file.
pub(crate) fn base_of(path: &Path) -> Option<Offset> {
    Some(Offset(
        SegmentFileName::parse(path.file_name()?.to_str()?)?.offset,
    ))
}

/// Path of a segment's file.
pub(crate) fn path(dir: &Path, offset: i64, kind: Kind) -> PathBuf {
    dir.join(format!("{offset:020}.{}", kind.extension()))
}

/// The same path with `.deleted` behind it.
pub(crate) fn deleted(path: &Path) -> PathBuf {
    suffixed(path, Suffix::Deleted)
}

/// The same path with a suffix.
pub(crate) fn suffixed(path: &Path, suffix: Suffix) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix.text());
    PathBuf::from(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_parse_and_print() {
        assert_eq!(
            path(Path::new("t-0"), 42, Kind::TimeIndex),
            Path::new("t-0/00000000000000000042.timeindex")
        );
        assert_eq!(
            SegmentFileName::parse("00000000000000000042.log.swap"),
            Some(SegmentFileName {
                offset: 42,
                kind: Kind::Log,
                suffix: Some(Suffix::Swap),
            })
        );
        for other in [
            "leader-epoch-checkpoint",
            "partition.metadata",
            SEGMENT_LIST,
            "00000000000000000000-0000000000.checkpoint",
            "00000000000000000042.log.tmp",
            "x.log",
            ".log",
        ] {
            assert_eq!(SegmentFileName::parse(other), None, "{other}");
        }
    }
}
