//! The file of a durable node, and its copy in memory.
//!
//! The vote, the snapshot and the records share one file, so they are always from the same moment.
//!
//! L1  the header never claims more synced bytes than the disk has
//! L2  a snapshot replaces the whole file, by a rename
//! L3  only bytes after the synced ones are removed at a start
//! L4  each vote, sync and snapshot makes a step of the lineage durable with it

use std::{
    fs::{self, File, TryLockError},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{self, Path, PathBuf},
};

use ottla_types::{BrokerId, LeaderEpoch, Offset, Saturate};

use super::{
    NodeError,
    format::{self, Content, Entry, Header, Parsed, Standing, Unreadable},
    lineage::{Lineage, Mark, RunId, Witness},
    random_id,
    terms::Terms,
};
use crate::machine::{ElectionState, LogState, SnapshotId, StartError};

pub(super) const FILE_NAME: &str = "raft.log";

/// The call that starts a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Create,
    Open,
    Join,
}

/// The node that a file belongs to.
#[derive(Clone, Debug)]
pub(super) struct Owner<'a> {
    pub(super) quorum: &'a str,
    pub(super) local: BrokerId,
    pub(super) voters: &'a [BrokerId],
}

#[derive(Debug)]
pub(super) struct DiskLog {
    /// Holds the lock.
    directory: File,
    path: PathBuf,
    file: File,
    file_bytes: u64,
    content: Content,
    /// The terms of the snapshot and of the records.
    terms: Terms,
}

impl DiskLog {
    pub(super) fn open(dir: &Path, owner: &Owner<'_>, start: Start) -> Result<Self, NodeError> {
        // The program may change its working directory.
        let dir = &path::absolute(dir).map_err(NodeError::io(dir))?;
        let path = dir.join(FILE_NAME);
        let directory = lock_directory(dir, start)?;
        let file = open_file(&directory, &path, owner, start)?;
        let parsed = read(&file, &path)?;
        owner.check(&parsed.content, &path)?;
        let mut log = Self {
            directory,
            path,
            file,
            file_bytes: parsed.length.saturate(),
            content: parsed.content,
            terms: Terms::default(),
        };
        log.state()?;
        log.index_terms();
        log.clean_up(dir)?;
        if parsed.version < format::VERSION {
            log.content.header.witnesses = log.other_voters().map(Witness::new).collect();
            log.rewrite()?;
        }
        log.begin_run()?;
        Ok(log)
    }

    /// Completes or undoes the work of a killed process on the names in and of `dir`.
    fn clean_up(&self, dir: &Path) -> Result<(), NodeError> {
        let parent = dir.join("..");
        File::open(&parent)
            .and_then(|it| it.sync_all())
            .map_err(NodeError::io(&parent))?;
        let temporary = temporary_of(&self.path);
        match fs::remove_file(&temporary) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(NodeError::io(&temporary)),
        }
    }

    fn begin_run(&mut self) -> Result<(), NodeError> {
        self.write(|log| {
            // The records and the rename of a killed process may be only in the page cache.
            log.file.set_len(log.file_bytes)?;
            log.file.sync_data()?;
            log.directory.sync_all()
        })?;
        let header = &mut self.content.header;
        header.start_count = header.start_count.wrapping_add(1);
        header.lineage.begin_run(RunId(random_id()));
        // These records are now acknowledged, although a killed process may have made no step for them.
        if std::mem::replace(&mut header.synced_bytes, self.file_bytes) < self.file_bytes {
            header.lineage.step();
        }
        self.sync_header()
    }

    fn index_terms(&mut self) {
        self.terms = self.unsealed_snapshot().0;
        for (offset, entry) in (self.start().0..).zip(&self.content.entries) {
            self.terms.append(Offset(offset), entry.term());
        }
    }

    fn unsealed_snapshot(&self) -> (Terms, &[u8]) {
        format::unseal_snapshot(&self.content.sealed_snapshot)
            .expect("a snapshot is checked when it is read or received")
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) const fn local(&self) -> BrokerId {
        self.content.local
    }

    pub(super) fn voters(&self) -> &[BrokerId] {
        &self.content.voters
    }

    pub(super) fn other_voters(&self) -> impl Iterator<Item = BrokerId> {
        self.voters()
            .iter()
            .copied()
            .filter(|it| *it != self.local())
    }

    pub(super) const fn terms(&self) -> &Terms {
        &self.terms
    }

    pub(super) const fn standing(&self) -> Standing {
        self.content.header.standing
    }

    pub(super) const fn lineage(&self) -> Lineage {
        self.content.header.lineage
    }

    pub(super) const fn mark(&self) -> Mark {
        self.content.header.lineage.current()
    }

    pub(super) fn witnesses(&self) -> &[Witness] {
        &self.content.header.witnesses
    }

    /// The end of the records that are stored as committed.
    pub(super) fn committed(&self) -> Offset {
        Offset(self.content.header.committed.saturate()).max(self.start())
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
        self.content.end()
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
        self.unsealed_snapshot().1
    }

    /// The bytes of the stored snapshot, if it is `id`.
    pub(super) fn sealed_snapshot(&self, id: SnapshotId) -> Option<&[u8]> {
        (id == self.content.snapshot).then_some(&self.content.sealed_snapshot)
    }

    pub(super) fn store_election(&mut self, election: ElectionState) -> Result<(), NodeError> {
        self.content.header.election = election;
        self.content.header.lineage.step();
        self.sync_header()
    }

    pub(super) fn set_standing(&mut self, standing: Standing) -> Result<(), NodeError> {
        self.content.header.standing = standing;
        self.sync_header()
    }

    /// Makes this directory the replacement of all earlier ones of its voter, up to `generation`.
    pub(super) fn supersede(&mut self, generation: u32) -> Result<(), NodeError> {
        self.content.header.lineage.supersede(generation);
        self.sync_header()
    }

    /// Without `must_sync`, the witnesses survive a kill at once, and a power cut after the next sync.
    pub(super) fn store_witnesses(
        &mut self,
        witnesses: Vec<Witness>,
        must_sync: bool,
    ) -> Result<(), NodeError> {
        let before = std::mem::replace(&mut self.content.header.witnesses, witnesses);
        match must_sync {
            true => self.sync_header(),
            false if before == self.witnesses() => Ok(()),
            false => self.write(|log| log.write_header()),
        }
    }

    /// Stores that the synced records before `end` are committed. This survives a kill at once, and a power cut after the next sync.
    pub(super) fn store_committed(&mut self, end: Offset) -> Result<(), NodeError> {
        if end <= self.committed() {
            return Ok(());
        }
        self.content.header.committed = end.0.saturate();
        self.write(|log| log.write_header())
    }

    pub(super) fn append(&mut self, entry: Entry) -> Result<(), NodeError> {
        let mut bytes = Vec::new();
        entry.encode(&mut bytes);
        self.write(|log| log.write_at(log.file_bytes, &bytes))?;
        self.file_bytes += bytes.len() as u64;
        self.terms.append(self.content.end(), entry.term());
        self.content.entries.push(entry);
        Ok(())
    }

    pub(super) fn sync(&mut self) -> Result<(), NodeError> {
        self.content.header.lineage.step();
        self.sync_header()?;
        self.write(|log| {
            // The length becomes durable with the next sync. Until then, the older one is right too.
            log.mark_synced(log.file_bytes)
        })
    }

    /// Durably removes the records from `offset` on.
    pub(super) fn truncate(&mut self, offset: Offset) -> Result<(), NodeError> {
        let removed = self.entries_from(offset);
        let removed_bytes: usize = removed.iter().map(Entry::stored_bytes).sum();
        let kept = self.content.entries.len() - removed.len();
        self.content.entries.truncate(kept);
        self.terms.truncate(self.content.end());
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
        sealed: Vec<u8>,
        entries: Vec<Entry>,
    ) -> Result<(), NodeError> {
        self.content.snapshot = snapshot;
        self.content.sealed_snapshot = sealed;
        self.content.entries = entries;
        self.index_terms();
        self.rewrite()
    }

    fn rewrite(&mut self) -> Result<(), NodeError> {
        self.content.header.lineage.step();
        let bytes = self.content.encode();
        self.file = self.write(|log| write_whole(&log.directory, &log.path, &bytes))?;
        self.file_bytes = bytes.len() as u64;
        Ok(())
    }

    fn write<T>(&mut self, act: impl FnOnce(&mut Self) -> io::Result<T>) -> Result<T, NodeError> {
        act(self).map_err(NodeError::io(&self.path))
    }

    fn mark_synced(&mut self, bytes: u64) -> io::Result<()> {
        self.content.header.synced_bytes = bytes;
        self.write_header()
    }

    fn write_header(&self) -> io::Result<()> {
        self.write_at(0, &self.content.header.encode())
    }

    /// Writes the header, and syncs the whole file.
    fn sync_header(&mut self) -> Result<(), NodeError> {
        self.write(|log| log.write_header().and_then(|()| log.file.sync_data()))
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> io::Result<()> {
        let mut file = &self.file;
        file.seek(SeekFrom::Start(position))?;
        file.write_all(bytes)
    }
}

impl Owner<'_> {
    fn sorted_voters(&self) -> Vec<BrokerId> {
        let mut voters = self.voters.to_vec();
        voters.sort_unstable();
        voters
    }

    fn check(&self, content: &Content, path: &Path) -> Result<(), NodeError> {
        if content.quorum == self.quorum
            && content.local == self.local
            && content.voters == self.sorted_voters()
        {
            return Ok(());
        }
        Err(NodeError::OtherNode {
            path: path.to_owned(),
            quorum: content.quorum.clone(),
            local: content.local,
            voters: content.voters.clone(),
        })
    }

    fn empty_content(&self, start: Start) -> Content {
        let voters = self.sorted_voters();
        let others = voters.iter().copied().filter(|it| *it != self.local);
        let mut header = Header {
            witnesses: others.map(Witness::new).collect(),
            ..Header::default()
        };
        if start == Start::Join {
            header.standing = Standing::Joining;
            header.lineage.supersede(0);
        }
        Content {
            header,
            quorum: self.quorum.to_owned(),
            local: self.local,
            voters,
            snapshot: SnapshotId {
                end_offset: Offset(0),
                epoch: LeaderEpoch(0),
            },
            sealed_snapshot: format::seal_snapshot(&[], &[]),
            entries: Vec::new(),
        }
    }
}

fn lock_directory(dir: &Path, start: Start) -> Result<File, NodeError> {
    if start != Start::Open {
        check_unclaimed(dir)?;
        create_directory(dir).map_err(NodeError::io(dir))?;
    }
    let directory =
        File::open(dir).map_err(|error| match error.kind() == io::ErrorKind::NotFound {
            true => NodeError::Missing(dir.join(FILE_NAME)),
            false => NodeError::io(dir)(error),
        })?;
    directory.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => NodeError::InUse(dir.to_owned()),
        TryLockError::Error(error) => NodeError::io(dir)(error),
    })?;
    Ok(directory)
}

/// Refuses the directory of an event log, and any place in a broker's log directory, where the broker would rename or remove it.
fn check_unclaimed(dir: &Path) -> Result<(), NodeError> {
    let existing = dir.ancestors().find_map(|it| it.canonicalize().ok());
    let mut above = existing.iter().flat_map(|it| it.ancestors());
    let of_broker = above.find(|it| it.join("meta.properties").exists());
    match of_broker.or_else(|| dir.join(".lock").exists().then_some(dir)) {
        Some(owner) => Err(NodeError::Foreign(owner.to_owned())),
        None => Ok(()),
    }
}

fn open_file(
    directory: &File,
    path: &Path,
    owner: &Owner<'_>,
    start: Start,
) -> Result<File, NodeError> {
    let file = match File::options().read(true).write(true).open(path) {
        Ok(_) if start != Start::Open => return Err(NodeError::Exists(path.to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => match start {
            Start::Open => return Err(NodeError::Missing(path.to_owned())),
            Start::Create | Start::Join => {
                write_whole(directory, path, &owner.empty_content(start).encode())
            }
        },
        opened => opened,
    };
    file.map_err(NodeError::io(path))
}

fn read(mut file: &File, path: &Path) -> Result<Parsed, NodeError> {
    let mut bytes = Vec::new();
    let read = file.rewind().and_then(|()| file.read_to_end(&mut bytes));
    read.map_err(NodeError::io(path))?;
    let path = path.to_owned();
    match Content::parse(&bytes) {
        Ok(parsed) => Ok(parsed),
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
