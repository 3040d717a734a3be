//! Writing the bytes of a journal back to the files they were meant for, after a crash.
//!
//! An interrupted write-back starts again: the journal is removed only after all files are synced.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, IoSlice},
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::{Saturate, TopicId, Uuid, extensions::files, text::Quoted};

use super::{
    Content, JOURNAL,
    damage::{Cause, Damage},
    form, remove_file,
    scan::{FoundCommit, Scan, Window},
};
use crate::{
    directory::{
        CLEAN_SHUTDOWN, DirectoryError, METADATA_LOG, incomplete::Incomplete,
        inventory::ReplicaList, parse_name, partition_metadata,
    },
    file_names::{loose_path, segment_path},
    fs::{Access, File, FileSystem, Reason, rewrite},
};

mod compare;
mod fit;
mod overlay;

pub use compare::{JournaledLog, LogState};
use fit::Fit;

/// A journal left by an earlier process that did not shut down cleanly.
#[derive(Debug)]
pub struct Leftover {
    fs: Arc<dyn FileSystem>,
    directory: PathBuf,
    /// The path of the file, which is in `directory`.
    path: PathBuf,
    incarnations: Vec<Uuid>,
    /// Keyed by directory name.
    logs: BTreeMap<String, Pieces>,
    pub(super) damage: Option<Cause>,
}

/// The journal's bytes for one log.
#[derive(Debug, Default)]
struct Pieces {
    topic_id: TopicId,
    all: Vec<Piece>,
}

/// Bytes of a segment that are in the journal.
#[derive(Clone, Copy, Debug)]
struct Piece {
    segment: i64,
    position: u64,
    /// Where they begin in the journal's file.
    at: u64,
    len: u32,
    /// Whether an unreadable part of the journal may have voided them.
    is_doubtful: bool,
}

impl Piece {
    fn end(&self) -> u64 {
        self.position + u64::from(self.len)
    }

    /// Whether `next` follows it in the same segment.
    fn adjoins(&self, next: &Self) -> bool {
        self.segment == next.segment && self.end() == next.position
    }
}

/// The amount of data that was written back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WrittenBack {
    /// The number of logs with bytes in the journal.
    pub logs: usize,
    /// The total number of those bytes.
    pub bytes: u64,
}

impl Leftover {
    /// The journal in a log directory; `None` if there is none.
    ///
    /// # Errors
    /// When the disk fails, or the journal has an [unknown format](DirectoryError::UnknownFormat).
    pub fn find(
        fs: &Arc<dyn FileSystem>,
        directory: &Path,
    ) -> Result<Option<Self>, DirectoryError> {
        Self::read(fs, &directory.join(JOURNAL))
    }

    /// The journal at `path` in its log directory, such as one that was set aside; `None` if there is no such file.
    ///
    /// # Errors
    /// The errors of [`Self::find`].
    pub fn read(fs: &Arc<dyn FileSystem>, path: &Path) -> Result<Option<Self>, DirectoryError> {
        let directory = path.parent().unwrap_or(path);
        let file = match fs.open(path, Access::Read) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(DirectoryError::io("read", path)(error)),
        };
        let scan = Scan::of(&*file, path)?;
        let mut found = Self {
            fs: Arc::clone(fs),
            directory: directory.to_owned(),
            path: path.to_owned(),
            incarnations: scan.incarnations,
            logs: BTreeMap::new(),
            damage: scan.damage,
        };
        let mut window = Window::default();
        for (index, commit) in scan.commits.iter().enumerate() {
            let bytes = window.read(&*file, commit.at, commit.len);
            let bytes = bytes.map_err(DirectoryError::io("read", path))?;
            found.add_commit(bytes, commit, index < scan.doubtful)?;
        }
        found.logs.retain(|_, pieces| !pieces.all.is_empty());
        Ok(Some(found))
    }

    /// Whether it holds nothing that may have to be written back.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.logs.is_empty()
    }

    /// Whether parts of the file are unreadable, other than a last write that a power cut may have interrupted.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.damage.is_some_and(|cause| cause != Cause::LastWrite)
    }

    /// Whether the journal was written under this registration of the node.
    #[must_use]
    pub fn is_of(&self, incarnation: Uuid) -> bool {
        self.incarnations.contains(&incarnation)
    }

    /// The amount of data in the journal.
    #[must_use]
    pub fn content(&self) -> WrittenBack {
        let pieces = self.logs.values().flat_map(|pieces| &pieces.all);
        let bytes = pieces.map(|piece| u64::from(piece.len));
        WrittenBack {
            logs: self.logs.len(),
            bytes: bytes.sum(),
        }
    }

    /// Removes the journal. A damaged one is logged and renamed instead.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn discard(self) -> Result<(), DirectoryError> {
        self.remove_or_keep().map(drop)
    }

    pub(super) fn remove_or_keep(self) -> Result<Option<Damage>, DirectoryError> {
        let remove =
            |path: &Path| remove_file(&*self.fs, path).map_err(DirectoryError::io("remove", path));
        let Some(cause) = self.damage else {
            return remove(&self.path).map(|()| None);
        };
        // Records may be lost: the logs need recovery, and the controller must not trust this replica. The
        // marker beside an outdated journal is that of the later process.
        if cause != Cause::Outdated {
            remove(&self.directory.join(CLEAN_SHUTDOWN))?;
        }
        if !matches!(
            cause,
            Cause::LastWrite | Cause::Outdated | Cause::MissingLog
        ) {
            self.mark_logs_short()?;
        }
        Damage::keep(&*self.fs, &self.directory, &self.path, cause).map(Some)
    }

    /// Notes in every partition directory that records may be missing, since the damaged part may have had any log's.
    fn mark_logs_short(&self) -> Result<(), DirectoryError> {
        let entries = self
            .fs
            .read_dir(&self.directory)
            .map_err(DirectoryError::io("list", &self.directory))?;
        for entry in entries.iter().filter(|it| it.metadata.is_dir) {
            let name = entry.name.to_string_lossy();
            if compare::is_partition(&name) && name != METADATA_LOG {
                let path = self.directory.join(&entry.name);
                let written = Incomplete::short().write(&*self.fs, &path);
                written.map_err(|fault| {
                    DirectoryError::io("mark", &path)(io::Error::new(fault.kind(), fault))
                })?;
            }
        }
        Ok(())
    }

    /// Writes everything back to the files it was meant for, durably, and removes the journal. Call
    /// it before a log of the directory is opened. If the journal is damaged, its readable part is
    /// written, and the file is logged and renamed.
    ///
    /// # Errors
    /// When the disk fails. The journal is still there then.
    pub fn write_back(mut self) -> Result<WrittenBack, DirectoryError> {
        let content = self.content();
        self.write_logs()?;
        self.discard()?;
        Ok(content)
    }

    pub(super) fn write_logs(&mut self) -> Result<(), DirectoryError> {
        if self.is_empty() {
            return Ok(());
        }
        let journal = self.open()?;
        let mut written = Vec::new();
        for (name, pieces) in &self.logs {
            if !compare::is_partition(name) {
                tracing::warn!(
                    "Skipping journal entries for {}, which is not the name of a partition",
                    Quoted(&name)
                );
            } else if !self.lacks_beginning(&self.directory.join(name), pieces)? {
                let path = self.directory.join(name);
                let fits = fit::fit(&*self.fs, &*journal, &path, &pieces.all);
                let fits = fits.map_err(DirectoryError::io("read", &path))?;
                self.write_log(&*journal, name, pieces, &fits, &mut written)?;
            } else if !self.is_damaged() {
                self.damage = Some(Cause::MissingLog);
                // The power cut may have taken the entry that keeps the replica from starting empty.
                if let Some((partition, _)) = parse_name(name) {
                    let id = (pieces.topic_id, partition.partition);
                    ReplicaList::append(&*self.fs, &self.directory, id)?;
                }
            }
        }
        self.sync(&written)
    }

    fn open(&self) -> Result<Arc<dyn File>, DirectoryError> {
        let journal = self.fs.open(&self.path, Access::Read);
        journal.map_err(DirectoryError::io("read", &self.path))
    }

    /// Whether the pieces continue a log that has no trace in `directory`. Its beginning was synced, so no power cut has removed it.
    /// The pieces alone would look like a complete replica.
    fn lacks_beginning(&self, directory: &Path, pieces: &Pieces) -> Result<bool, DirectoryError> {
        let first = pieces.all.first();
        if first.is_none_or(|first| first.segment == 0 && first.position == 0) {
            return Ok(false);
        }
        let segments = fit::segment_lengths(&*self.fs, directory);
        let is_empty = segments
            .map_err(DirectoryError::io("list", directory))?
            .is_empty();
        Ok(is_empty
            && !matches!(partition_metadata::read(&*self.fs, directory), Ok(Some(id)) if id == pieces.topic_id))
    }

    fn add_commit(
        &mut self,
        commit: &[u8],
        found: &FoundCommit,
        is_doubtful: bool,
    ) -> Result<(), DirectoryError> {
        let path = || self.path.clone();
        let Some(mut entries) = form::decode_commit(commit, found.position, found.id) else {
            let changed = io::Error::other("two reads returned different bytes");
            return Err(DirectoryError::io("read", &path())(changed));
        };
        while let Some(entry) = entries.next() {
            // The checksum is valid, so this is not damage.
            let entry = entry.ok_or_else(|| DirectoryError::UnknownFormat {
                path: path(),
                found: format!(
                    "an unknown kind of entry in the commit at byte {}",
                    found.at
                ),
            })?;
            let pieces = self.logs.entry(entry.name.to_owned()).or_default();
            if pieces.topic_id != entry.topic_id {
                if matches!(entry.content, Content::Void { .. }) {
                    continue;
                }
                // A topic was deleted, and recreated under the same name.
                *pieces = Pieces {
                    topic_id: entry.topic_id,
                    all: Vec::new(),
                };
            }
            match entry.content {
                Content::Bytes {
                    segment,
                    position,
                    bytes,
                } => {
                    let behind = commit.len() - entries.remaining();
                    let from: u64 = (behind - bytes.len()).saturate();
                    pieces.all.push(Piece {
                        segment,
                        position,
                        at: found.at + from,
                        len: bytes.len().saturate(),
                        is_doubtful,
                    });
                }
                Content::Void { first, end } => {
                    let is_kept = |piece: &Piece| piece.segment < first || piece.segment >= end;
                    pieces.all.retain(is_kept);
                }
            }
        }
        Ok(())
    }

    /// Writes the bytes of one log, and adds the files to sync to `written`.
    fn write_log(
        &self,
        journal: &dyn File,
        name: &str,
        pieces: &Pieces,
        fits: &[(&[Piece], Fit)],
        written: &mut Vec<PathBuf>,
    ) -> Result<(), DirectoryError> {
        let path = self.directory.join(name);
        // A doubtful piece may have been voided, so it only completes a segment.
        let is_wanted = |(run, fit): &&(&[Piece], Fit)| *fit != Fit::Apart || !run[0].is_doubtful;
        if !fits.iter().any(|it| is_wanted(&it)) {
            return Ok(());
        }
        self.fs
            .create_dir_all(&path)
            .map_err(DirectoryError::io("create", &path))?;
        let metadata = path.join(partition_metadata::PARTITION_METADATA);
        let topic_id = match partition_metadata::read(&*self.fs, &path) {
            Ok(topic_id) => topic_id,
            Err(error) if error.fault().is_some_and(|it| it.is_shortage()) => return Err(error),
            Err(error) => {
                let kept = metadata.with_extension(format!("metadata{}", files::QUARANTINED));
                self.fs
                    .rename(&metadata, &kept)
                    .map_err(DirectoryError::io("rename", &metadata))?;
                tracing::warn!(
                    "Restoring the topic id of {} from the journal: {error}",
                    path.display()
                );
                None
            }
        };
        if topic_id.is_some_and(|topic_id| topic_id != pieces.topic_id) {
            // Another topic's partition has the name now.
            return Ok(());
        }
        // The time of the file says whether the replica is older than a record that removes it.
        let dated = if topic_id.is_some() {
            &metadata
        } else {
            &self.path
        };
        let modified_ms = self
            .fs
            .metadata(dated)
            .map_err(DirectoryError::io("look at", dated))?
            .modified_ms;
        if topic_id.is_some() {
            // After a failed sync, the disk may lack what can be read from the file.
            rewrite(&*self.fs, &metadata).map_err(DirectoryError::io("write", &metadata))?;
        } else {
            partition_metadata::write(&*self.fs, &path, pieces.topic_id)?;
        }
        let file = self.fs.open(&metadata, Access::Write);
        if let Err(error) = file.and_then(|it| it.set_modified(modified_ms)) {
            tracing::warn!("Cannot keep the time of {}: {error}", metadata.display());
        }
        written.push(metadata);
        if fits.iter().any(|it| it.1 != Fit::Present) {
            // The next start must recover the logs, to index the restored batches.
            let marker = self.directory.join(CLEAN_SHUTDOWN);
            remove_file(&*self.fs, &marker).map_err(DirectoryError::io("remove", &marker))?;
        }
        for (run, fit) in fits.iter().filter(is_wanted) {
            let outcome = match fit {
                // After a failed sync, the disk may lack even the pieces that can be read from the file.
                Fit::Present | Fit::Continues => {
                    let segment = segment_path(&path, run[0].segment);
                    self.write_run(journal, run, &segment, 0)
                        .map(|()| written.push(segment))
                }
                Fit::Apart => self.write_loose(journal, run, &path, written),
            };
            outcome.map_err(DirectoryError::io("write to", &path))?;
        }
        Ok(())
    }

    /// Writes adjacent pieces to a file, `shift` bytes before their positions.
    fn write_run(
        &self,
        journal: &dyn File,
        run: &[Piece],
        path: &Path,
        shift: u64,
    ) -> io::Result<()> {
        let file = self.fs.open(path, Access::Create)?;
        for together in run.chunks(WRITTEN_TOGETHER) {
            let mut bytes = Vec::new();
            for piece in together {
                journal.read_at(&mut bytes, piece.len.saturate(), piece.at)?;
            }
            let position = together[0].position - shift;
            Reason::NoValidBatch.apply(|| file.write_at(&[IoSlice::new(&bytes)], position))?;
        }
        Ok(())
    }

    /// Writes adjacent pieces to a loose file in the directory of their log.
    fn write_loose(
        &self,
        journal: &dyn File,
        run: &[Piece],
        directory: &Path,
        written: &mut Vec<PathBuf>,
    ) -> io::Result<()> {
        if fit::segment_lengths(&*self.fs, directory)?.is_empty() {
            // An empty segment shows that the log began earlier.
            let segment = segment_path(directory, run[0].segment);
            self.fs.open(&segment, Access::Create)?;
            written.push(segment);
        }
        let path = loose_path(directory, fit::first_offset(journal, &run[0])?);
        // An interrupted recovery may have left a part of the file.
        Reason::HeldElsewhere.apply(|| remove_file(&*self.fs, &path))?;
        self.write_run(journal, run, &path, run[0].position)?;
        written.push(path);
        Ok(())
    }

    /// Syncs files, the directories they are in, and the log directory.
    fn sync(&self, files: &[PathBuf]) -> Result<(), DirectoryError> {
        fn failed(path: &Path) -> impl FnOnce(io::Error) -> DirectoryError {
            DirectoryError::io("sync", path)
        }
        if files.len() > WORTH_A_VOLUME {
            let synced = self.fs.sync_volumes(&[&self.directory]);
            if synced.map_err(failed(&self.directory))? {
                return Ok(());
            }
        }
        for path in files {
            let file = self.fs.open(path, Access::Read);
            file.and_then(|file| file.sync_data())
                .map_err(failed(path))?;
        }
        let directories: BTreeSet<&Path> = files.iter().filter_map(|file| file.parent()).collect();
        for directory in directories.into_iter().chain([&*self.directory]) {
            self.fs.sync_dir(directory).map_err(failed(directory))?;
        }
        Ok(())
    }
}

/// How many adjacent pieces are written at once. Few have more than 128 KiB.
const WRITTEN_TOGETHER: usize = 64;

/// With at least this many files, the whole volume is synced at once.
const WORTH_A_VOLUME: usize = 16;
