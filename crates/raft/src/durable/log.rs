//! The file of a durable node, and its copy in memory.
//!
//! The vote, the snapshot and the records share one file, so they are always from the same moment.
//!
//! L1  the header never claims more synced bytes than the disk has
//! L2  a snapshot replaces the whole file, by a rename
//! L3  only bytes after the synced ones are removed at a start

use std::{
    fs::{self, File, TryLockError},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{self, Path, PathBuf},
};

use ottla_types::{BrokerId, LeaderEpoch, Offset, Saturate};

use super::{
    NodeError,
    format::{self, Content, Entry, Header, SEAL_BYTES, Unreadable},
};
use crate::machine::{ElectionState, LogState, SnapshotId, StartError};

pub(super) const FILE_NAME: &str = "raft.log";

#[derive(Debug)]
pub(super) struct DiskLog {
    /// Holds the lock.
    directory: File,
    path: PathBuf,
    file: File,
    file_bytes: u64,
    content: Content,
}

impl DiskLog {
    pub(super) fn open(
        dir: &Path,
        quorum: &str,
        local: BrokerId,
        voters: &[BrokerId],
    ) -> Result<Self, NodeError> {
        // The program may change its working directory.
        let dir = &path::absolute(dir).map_err(NodeError::io(dir))?;
        let directory = create_directory(dir).and_then(|()| File::open(dir));
        let directory = directory.map_err(NodeError::io(dir))?;
        directory.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => NodeError::InUse(dir.clone()),
            TryLockError::Error(error) => NodeError::io(dir)(error),
        })?;
        let path = dir.join(FILE_NAME);
        let mut voters = voters.to_vec();
        voters.sort_unstable();
        let file = match File::options().read(true).write(true).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                write_whole(&directory, &path, &empty(quorum, local, &voters).encode())
            }
            opened => opened,
        };
        let file = file.map_err(NodeError::io(&path))?;
        let (content, file_bytes) = read(&file, &path)?;
        if (&*content.quorum, content.local, &content.voters) != (quorum, local, &voters) {
            let Content {
                quorum,
                local,
                voters,
                ..
            } = content;
            return Err(NodeError::OtherNode {
                path,
                quorum,
                local,
                voters,
            });
        }
        let mut log = Self {
            directory,
            path,
            file,
            file_bytes,
            content,
        };
        log.state()?;
        // A killed process may have created the directory without syncing its name.
        let parent = dir.join("..");
        File::open(&parent)
            .and_then(|it| it.sync_all())
            .map_err(NodeError::io(&parent))?;
        let temporary = temporary_of(&log.path);
        match fs::remove_file(&temporary) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed.map_err(NodeError::io(&temporary))?,
        }
        log.write(|log| {
            // The records and the rename of a killed process may be only in the page cache.
            log.file.set_len(log.file_bytes)?;
            log.file.sync_data()?;
            log.directory.sync_all()?;
            let header = &mut log.content.header;
            header.start_count = header.start_count.wrapping_add(1);
            log.mark_synced(log.file_bytes)?;
            log.file.sync_data()
        })?;
        Ok(log)
    }

    pub(super) fn quorum(&self) -> &str {
        &self.content.quorum
    }

    pub(super) const fn election(&self) -> ElectionState {
        self.content.header.election
    }

    /// How often the file was opened.
    pub(super) const fn start_count(&self) -> u32 {
        self.content.header.start_count
    }

    pub(super) fn state(&self) -> Result<LogState, StartError> {
        let snapshot = (self.start() > Offset(0)).then_some(self.content.snapshot);
        LogState::from_epochs(snapshot, self.content.entries.iter().map(|it| it.epoch))
    }

    pub(super) const fn start(&self) -> Offset {
        self.content.snapshot.end_offset
    }

    pub(super) fn end(&self) -> Offset {
        self.start().plus(self.content.entries.len().saturate())
    }

    pub(super) fn last_epoch(&self) -> LeaderEpoch {
        let last = self.content.entries.last();
        last.map_or(self.content.snapshot.epoch, |it| it.epoch)
    }

    /// The records from `offset` on; none if it is outside the log.
    pub(super) fn entries_from(&self, offset: Offset) -> &[Entry] {
        let index = usize::try_from(offset.0.saturating_sub(self.start().0)).ok();
        let entries = index.and_then(|it| self.content.entries.get(it..));
        entries.unwrap_or_default()
    }

    pub(super) fn snapshot_state(&self) -> &[u8] {
        let sealed = &self.content.sealed_state;
        &sealed[..sealed.len() - SEAL_BYTES]
    }

    /// The state with its checksum, if the stored snapshot is `id`.
    pub(super) fn sealed_snapshot(&self, id: SnapshotId) -> Option<&[u8]> {
        (id == self.content.snapshot).then_some(&self.content.sealed_state)
    }

    pub(super) fn store_election(&mut self, election: ElectionState) -> Result<(), NodeError> {
        self.content.header.election = election;
        self.write(|log| {
            log.write_at(0, &log.content.header.encode())?;
            log.file.sync_data()
        })
    }

    pub(super) fn append(&mut self, entry: Entry) -> Result<(), NodeError> {
        let mut bytes = Vec::new();
        entry.encode(&mut bytes);
        self.write(|log| log.write_at(log.file_bytes, &bytes))?;
        self.file_bytes += bytes.len() as u64;
        self.content.entries.push(entry);
        Ok(())
    }

    pub(super) fn sync(&mut self) -> Result<(), NodeError> {
        self.write(|log| {
            log.file.sync_data()?;
            // The mark becomes durable with the next sync. Until then, the older one is right too.
            log.mark_synced(log.file_bytes)
        })
    }

    /// Durably removes the records from `offset` on.
    pub(super) fn truncate(&mut self, offset: Offset) -> Result<(), NodeError> {
        let removed = self.entries_from(offset);
        let removed_bytes: usize = removed.iter().map(Entry::stored_bytes).sum();
        let kept = self.content.entries.len() - removed.len();
        self.content.entries.truncate(kept);
        self.file_bytes -= removed_bytes as u64;
        self.write(|log| {
            log.mark_synced(log.content.header.synced_bytes.min(log.file_bytes))?;
            log.file.sync_data()?;
            log.file.set_len(log.file_bytes)?;
            log.file.sync_data()
        })
    }

    /// Durably replaces the snapshot and all records.
    pub(super) fn replace(
        &mut self,
        snapshot: SnapshotId,
        sealed_state: Vec<u8>,
        entries: Vec<Entry>,
    ) -> Result<(), NodeError> {
        let content = &mut self.content;
        (content.snapshot, content.sealed_state) = (snapshot, sealed_state);
        content.entries = entries;
        let bytes = content.encode();
        self.file = self.write(|log| write_whole(&log.directory, &log.path, &bytes))?;
        self.file_bytes = bytes.len() as u64;
        Ok(())
    }

    fn write<T>(&mut self, act: impl FnOnce(&mut Self) -> io::Result<T>) -> Result<T, NodeError> {
        act(self).map_err(NodeError::io(&self.path))
    }

    fn mark_synced(&mut self, bytes: u64) -> io::Result<()> {
        self.content.header.synced_bytes = bytes;
        self.write_at(0, &self.content.header.encode())
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> io::Result<()> {
        let mut file = &self.file;
        file.seek(SeekFrom::Start(position))?;
        file.write_all(bytes)
    }
}

fn empty(quorum: &str, local: BrokerId, voters: &[BrokerId]) -> Content {
    Content {
        header: Header::default(),
        quorum: quorum.to_owned(),
        local,
        voters: voters.to_vec(),
        snapshot: SnapshotId {
            end_offset: Offset(0),
            epoch: LeaderEpoch(0),
        },
        sealed_state: format::seal(&[]),
        entries: Vec::new(),
    }
}

fn read(mut file: &File, path: &Path) -> Result<(Content, u64), NodeError> {
    let mut bytes = Vec::new();
    let read = file.rewind().and_then(|()| file.read_to_end(&mut bytes));
    read.map_err(NodeError::io(path))?;
    let path = path.to_owned();
    match Content::parse(&bytes) {
        Ok((content, length)) => Ok((content, length as u64)),
        Err(Unreadable::Version(version)) => Err(NodeError::UnknownVersion { path, version }),
        Err(Unreadable::DamagedAt(position)) => Err(NodeError::Damaged {
            path,
            position: position as u64,
        }),
    }
}

/// Creates a directory and its missing parents, so that they survive a power cut.
fn create_directory(dir: &Path) -> io::Result<()> {
    let Some(parent) = dir.parent().filter(|_| !dir.is_dir()) else {
        return Ok(());
    };
    create_directory(parent)?;
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o770)
        .create(dir)?;
    File::open(parent)?.sync_all()
}

fn temporary_of(path: &Path) -> PathBuf {
    path.with_extension("tmp")
}

/// Replaces the file at `path` durably (L2), and returns the new one.
fn write_whole(directory: &File, path: &Path, bytes: &[u8]) -> io::Result<File> {
    let temporary = temporary_of(path);
    let mut options = File::options();
    options
        .read(true)
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o660);
    let mut file = options.open(&temporary)?;
    let written = file.write_all(bytes).and_then(|()| file.sync_all());
    if let Err(error) = written.and_then(|()| fs::rename(&temporary, path)) {
        // It may have filled the disk. If it cannot be removed, the next start reports that.
        drop(fs::remove_file(&temporary));
        return Err(error);
    }
    directory.sync_all()?;
    Ok(file)
}
