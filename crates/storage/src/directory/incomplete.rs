//! The file `ottla.incomplete` in a partition directory: the log may lack records at its end.
//!
//! The file has the format described in [`inventory`](super::inventory). An empty file says that a loss is possible.

use std::{io, path::Path};

use ottla_types::{LeaderEpoch, Offset};

use super::inventory::{HEADER, for_each_entry};
use crate::{
    fault::Fault,
    file_names::INCOMPLETE,
    fs::{Access, FileSystem},
};

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incomplete {
    /// Whether durable records are known to be missing.
    pub is_short: bool,
    /// Whether records after `end` may be missing too.
    pub is_unsynced: bool,
    /// Whether durable records after `end` may be missing too.
    pub had_more: bool,
    /// The former end of the log, if it is known.
    pub end: Option<Offset>,
    /// The leader epoch of the first intact batch that was quarantined.
    pub epoch: Option<LeaderEpoch>,
    /// The names of the quarantined files, each with whether it is the rest of a segment.
    pub files: Vec<(String, bool)>,
}

impl Incomplete {
    /// A loss of unknown extent.
    #[must_use]
    pub fn short() -> Self {
        Self {
            is_short: true,
            ..Self::default()
        }
    }

    /// Adds the knowledge of an earlier start.
    pub(crate) fn merge(&mut self, earlier: Self) {
        self.is_unsynced |= earlier.is_unsynced || earlier.end.is_none();
        self.had_more = earlier.had_more || earlier.is_short && earlier.end.is_none();
        self.end = self.end.max(earlier.end);
        self.is_short |= earlier.is_short;
        self.epoch = self.epoch.or(earlier.epoch);
        self.files.extend(earlier.files);
    }

    /// Parses the content of the file at `path`.
    ///
    /// # Errors
    /// When the version is unknown.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Self, Fault> {
        let mut found = Self::default();
        let parsed = for_each_entry(path, bytes, |words| match words {
            ["short"] => found.is_short = true,
            ["more"] => found.had_more = true,
            ["unsynced"] => found.is_unsynced = true,
            ["end", end] => found.end = end.parse().ok().map(Offset),
            ["epoch", epoch] => found.epoch = epoch.parse().ok().map(LeaderEpoch),
            [kind @ ("tail" | "segment"), name] if !name.contains('/') => {
                found.files.push(((*name).to_owned(), *kind == "tail"));
            }
            _ => {}
        });
        let unknown = |error| io::Error::new(io::ErrorKind::Unsupported, error);
        parsed.map_err(|error| Fault::new("read", path, unknown(error)))?;
        Ok(found)
    }

    /// The text of the file.
    #[must_use]
    pub fn encode(&self) -> String {
        let facts = [
            Some(HEADER.to_owned()),
            self.is_short.then(|| "short\n".to_owned()),
            self.is_unsynced.then(|| "unsynced\n".to_owned()),
            self.had_more.then(|| "more\n".to_owned()),
            self.end.map(|it| format!("end {}\n", it.0)),
            self.epoch.map(|it| format!("epoch {}\n", it.0)),
        ];
        let file = |(name, is_tail): &(String, bool)| {
            format!("{} {name}\n", if *is_tail { "tail" } else { "segment" })
        };
        facts
            .into_iter()
            .flatten()
            .chain(self.files.iter().map(file))
            .collect()
    }

    pub(crate) fn read(fs: &dyn FileSystem, dir: &Path) -> Result<Option<Self>, Fault> {
        let path = dir.join(INCOMPLETE);
        match fs.read(&path) {
            Ok(bytes) => Self::parse(&path, &bytes).map(Some),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Fault::new("read", &path, error)),
        }
    }

    /// Writes the file. A full disk must not keep a log from opening, so that is only logged.
    pub(crate) fn write(&self, fs: &dyn FileSystem, dir: &Path) -> Result<(), Fault> {
        let path = dir.join(INCOMPLETE);
        let written = fs.open(&path, Access::Create).and_then(|file| {
            // This concerns all unsynced logs after a crash. It needs no sync, since another crash has the same effect.
            if self.is_unsynced && !self.is_short && self.end.is_none() && file.is_empty()? {
                return Ok(());
            }
            fs.replace(&path, self.encode().as_bytes())
        });
        match written.map_err(|error| Fault::new("write", &path, error)) {
            Err(fault) if fault.is_no_space() => {
                tracing::warn!("No space to write {}", path.display());
                Ok(())
            }
            written => written,
        }
    }

    pub(crate) fn remove(fs: &dyn FileSystem, dir: &Path) -> Result<(), Fault> {
        let path = dir.join(INCOMPLETE);
        let removed = match fs.remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.and_then(|()| fs.sync_dir(dir)),
        };
        removed.map_err(|error| Fault::new("remove", &path, error))
    }
}
