//! The file `ottla.scrub` in a log directory: the progress of the background scan, and its open findings.
//!
//! The file has the format described in [`inventory`](super::inventory), and only decides what is checked when.

use std::{collections::BTreeSet, path::Path};

use ottla_types::{Offset, WallMs, extensions::files};

use super::{
    DirectoryError,
    inventory::{HEADER, ReplicaId, for_each_entry, replace, replica},
    read,
};
use crate::fs::FileSystem;

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScrubState {
    /// The end of the last complete scan.
    pub finished: Option<WallMs>,
    /// The segment at which the running scan continues.
    pub next: Option<(ReplicaId, Offset)>,
    /// The segments that the next start checks at once.
    pub findings: BTreeSet<(ReplicaId, Offset)>,
}

impl ScrubState {
    /// Reads the file of a log directory, if there is one.
    ///
    /// # Errors
    /// When the disk fails, or the version is unknown.
    pub fn read(fs: &dyn FileSystem, directory: &Path) -> Result<Self, DirectoryError> {
        let path = directory.join(files::SCRUB);
        Self::parse(&path, &read(fs, &path)?.unwrap_or_default())
    }

    /// Parses the content of the file at `path`.
    ///
    /// # Errors
    /// When the version is unknown.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Self, DirectoryError> {
        let mut state = Self::default();
        let segment = |topic: &str, index: &str, base: &str| {
            replica(topic, index).zip(base.parse().ok().map(Offset))
        };
        for_each_entry(path, bytes, |words| match words {
            ["finished", ms] => state.finished = ms.parse().ok().map(WallMs),
            ["next", topic, index, base] => state.next = segment(topic, index, base),
            ["check", topic, index, base] => state.findings.extend(segment(topic, index, base)),
            _ => {}
        })?;
        Ok(state)
    }

    /// The text of the file.
    #[must_use]
    pub fn encode(&self) -> String {
        let next = self.next.iter().map(|it| ("next", it));
        let segments = next.chain(self.findings.iter().map(|it| ("check", it)));
        let lines = segments.map(|(kind, ((topic, index), base))| {
            format!("{kind} {topic} {} {}\n", index.0, base.0)
        });
        let finished = self.finished.map(|it| format!("finished {}\n", it.0));
        std::iter::once(HEADER.to_owned())
            .chain(finished)
            .chain(lines)
            .collect()
    }

    /// Replaces the file of a log directory.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write(&self, fs: &dyn FileSystem, directory: &Path) -> Result<(), DirectoryError> {
        replace(fs, &directory.join(files::SCRUB), &self.encode())
    }
}
