//! Finds damage in the files of the metadata log, and sets them aside.

use std::{
    error::Error,
    io::{self, ErrorKind},
    path::Path,
    sync::Arc,
    time::Duration,
};

use ottla_metadata::Image;
use ottla_records::{BatchError, BatchView, batches};
use ottla_storage::{
    Fault,
    broker::{
        ReadError, StorageError,
        directory::meta_properties::META_PROPERTIES,
        snapshot::{self, Snapshot, SnapshotId},
    },
    fs::FileSystem,
};
use ottla_types::{LeaderEpoch, Mono, Now, Offset, extensions::files};
use tracing::warn;

use super::{MetadataLog, MetadataLogError, REPLAY_BYTES};
use crate::end_mark::LogEnd;

const SUFFIX: &str = files::DAMAGED;
/// The most sets of damaged files in a directory. It ends the repairs on a disk that keeps failing.
const MAX_SETS: u32 = 100;
const FILE_CHECK_INTERVAL: Duration = Duration::from_secs(2);

impl MetadataLogError {
    /// An error that a copy from another node can repair.
    fn damage(error: &(dyn Error + 'static)) -> Self {
        let causes = std::iter::successors(Some(error), |it| (*it).source());
        Self::Damaged(
            causes
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(": "),
        )
    }

    pub(super) fn of_storage(error: StorageError) -> Self {
        match &error {
            StorageError::Corrupt { .. } => Self::damage(&error),
            StorageError::Io(fault) if is_unreadable(fault) => Self::damage(&error),
            _ => error.into(),
        }
    }

    pub(super) fn of_file(path: &Path, error: io::Error) -> Self {
        Self::of_storage(Fault::new("read", path, error).into())
    }

    pub(super) fn of_read(error: ReadError) -> Self {
        match error {
            ReadError::Storage(error) => Self::of_storage(error),
            ReadError::Corrupt { .. } => Self::damage(&error),
            _ => error.into(),
        }
    }
}

/// Whether a fault is due to the stored bytes, and not to the limits, rights or version of this process.
fn is_unreadable(fault: &Fault) -> bool {
    use ErrorKind::{OutOfMemory, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    fault.operation() == "read"
        && !fault.is_shortage()
        && !matches!(
            fault.kind(),
            OutOfMemory | PermissionDenied | ReadOnlyFilesystem | Unsupported
        )
}

/// The content of a small file; `None` if it is missing or its bytes are unreadable.
pub(crate) fn read_if_possible(fs: &dyn FileSystem, path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs.read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => {
            let (kind, message) = (
                error.kind(),
                format!("Cannot read {}: {error}", path.display()),
            );
            if !is_unreadable(&Fault::new("read", path, error)) {
                return Err(io::Error::new(kind, message));
            }
            warn!("{message}. It is not used.");
            Ok(None)
        }
    }
}

pub(super) fn decode_snapshot(
    fs: &dyn FileSystem,
    path: &Path,
) -> Result<Snapshot, MetadataLogError> {
    let bytes = fs
        .read(path)
        .map_err(|error| MetadataLogError::of_file(path, error))?;
    snapshot::decode(&bytes)
        .map_err(|error| MetadataLogError::Damaged(format!("{}: {error}", path.display())))
}

/// Whether a file belongs to the segments of the log.
pub(crate) fn is_log_file(name: &str) -> bool {
    let kinds = ["log", "index", "timeindex", "txnindex", "snapshot"];
    name == "leader-epoch-checkpoint"
        || name
            .split_once('.')
            .is_some_and(|(_, kind)| kinds.contains(&kind))
}

/// Renames the files that `which` accepts to `NAME.N.damaged`, which Apache Kafka ignores.
pub(crate) fn set_aside(
    fs: &dyn FileSystem,
    directory: &Path,
    which: impl Fn(&str) -> bool,
) -> io::Result<()> {
    let entries = fs.read_dir(directory)?;
    let names = || entries.iter().filter_map(|it| it.name.to_str());
    let mut suffixes = (1..=MAX_SETS).map(|number| format!(".{number}{SUFFIX}"));
    let Some(suffix) = suffixes.find(|suffix| !names().any(|name| name.ends_with(suffix))) else {
        return Err(io::Error::other(format!(
            "{} was damaged {MAX_SETS} times. Replace its disk, or delete the files whose names end in {SUFFIX}",
            directory.display()
        )));
    };
    // The newest segment goes first, so that a crash leaves no gap.
    for name in names().rev().filter(|name| which(name)) {
        fs.rename(
            &directory.join(name),
            &directory.join(format!("{name}{suffix}")),
        )?;
    }
    fs.sync_dir(directory)
}

impl MetadataLog {
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn end(&self) -> LogEnd {
        self.end_at(self.log.log_end_offset())
    }

    /// The end of the log after a truncation to `offset`.
    pub(crate) fn end_at(&self, offset: Offset) -> LogEnd {
        let of_snapshot = || self.snapshots.last().map_or(LeaderEpoch(0), |it| it.epoch);
        (
            self.log
                .epoch_at(offset.plus(-1))
                .unwrap_or_else(of_snapshot),
            offset,
        )
    }

    /// Fails if somebody has deleted or replaced a segment or the newest snapshot. Looks at the files only every few seconds.
    pub(crate) fn check_files(&mut self, now: Mono) -> Result<(), MetadataLogError> {
        if now.since(self.files_checked_at) < FILE_CHECK_INTERVAL {
            return Ok(());
        }
        self.files_checked_at = now;
        let snapshot = self
            .snapshots
            .last()
            .map(|it| self.directory.join(it.file_name()));
        let is_gone = |path: &Path| {
            self.fs
                .metadata(path)
                .is_err_and(|it| it.kind() == ErrorKind::NotFound)
        };
        if self.log.repair().changed_files(false)?.is_none()
            && !snapshot.is_some_and(|it| is_gone(&it))
        {
            return Ok(());
        }
        // Without `meta.properties`, the disk itself is gone, and the repair must fail.
        if !is_gone(&self.directory.with_file_name(META_PROPERTIES)) {
            self.fs.create_dir_all(&self.directory)?;
        }
        let reason = "some of its files were deleted or replaced while the node was running";
        Err(MetadataLogError::Damaged(reason.to_owned()))
    }

    /// Whether the start has cut off intact batches after a damaged one, which a power cut rarely causes.
    pub(crate) fn has_quarantined(&self) -> bool {
        self.cut.as_ref().is_some_and(|it| it.quarantined > 0)
    }

    /// Reads whole, intact batches from the one with `from` on. Empty only if there is none before `end`.
    pub(crate) fn read(
        &self,
        from: Offset,
        max_bytes: usize,
        end: Offset,
    ) -> Result<Vec<u8>, MetadataLogError> {
        let log_end = self.log.log_end_offset();
        let slice = self
            .log
            .read(from, max_bytes, log_end, true)
            .map_err(MetadataLogError::of_read)?;
        let (mut intact, mut next) = (Vec::new(), from);
        let damaged = |at: Offset, reason: &dyn std::fmt::Display| {
            MetadataLogError::Damaged(format!("the batch at offset {at}: {reason}"))
        };
        for batch in batches(&slice.data) {
            let batch = match batch {
                Err(BatchError::Truncated { .. }) if next > from => break,
                batch => batch.map_err(|error| damaged(next, &error))?,
            };
            batch.check_crc().map_err(|error| damaged(next, &error))?;
            let is_next = batch.header().base_offset() == next
                || (next == from && self.spans(&batch, from)?);
            if !is_next || !self.has_right_epoch(&batch) {
                return Err(damaged(next, &"its offset or epoch is out of order"));
            }
            next = batch.header().last_offset().plus(1);
            if next > end {
                break;
            }
            intact.extend_from_slice(batch.bytes());
        }
        if next == from && from < log_end {
            return Err(damaged(from, &"it is missing"));
        }
        Ok(intact)
    }

    /// Whether a batch really begins before `offset`. No checksum covers its base offset.
    fn spans(&self, batch: &BatchView<'_>, offset: Offset) -> Result<bool, MetadataLogError> {
        let base = batch.header().base_offset();
        if base > offset {
            return Ok(false);
        }
        let first = self.log.read(
            base.max(self.log.log_start_offset()),
            1,
            self.log.log_end_offset(),
            true,
        );
        Ok(first
            .map_err(MetadataLogError::of_read)?
            .data
            .starts_with(batch.bytes()))
    }

    /// No checksum covers the epoch of a batch. But epochs rise, and each begins with a control batch.
    fn has_right_epoch(&self, batch: &BatchView<'_>) -> bool {
        let header = batch.header();
        let (base, epoch) = (header.base_offset(), header.partition_leader_epoch());
        let snapshot = self
            .snapshots
            .iter()
            .find(|it| it.end_offset == base && base > Offset(0));
        let before = snapshot
            .map(|it| it.epoch)
            .or_else(|| self.log.epoch_at(base.plus(-1)));
        self.log.epoch_at(header.last_offset()) == Some(epoch)
            && before.is_none_or(|it| it == epoch || (it < epoch && header.is_control()))
    }

    /// Checks a fetched snapshot before it replaces the log.
    pub(crate) fn check_fetched_snapshot(&self, id: SnapshotId) -> Result<(), MetadataLogError> {
        decode_snapshot(
            &*self.fs,
            &self.directory.join(format!("{}.part", id.file_name())),
        )
        .map(drop)
    }

    /// The batches from `from` on, up to the first damaged one, and the offset after them.
    pub(crate) fn salvage(&self, mut from: Offset) -> Result<(Vec<u8>, Offset), MetadataLogError> {
        let (mut intact, end) = (Vec::new(), self.log.log_end_offset());
        while from < end {
            let bytes = match self.read(from, REPLAY_BYTES, end) {
                Err(MetadataLogError::Damaged(reason)) => {
                    warn!("The metadata records from offset {from} on cannot be kept: {reason}");
                    break;
                }
                bytes => bytes?,
            };
            let Some(last) = batches(&bytes).last() else {
                break;
            };
            from = last?.header().last_offset().plus(1);
            intact.extend(bytes);
        }
        Ok((intact, from))
    }

    /// Sets the files aside, and goes on with a snapshot of `committed` and the batches that follow it.
    pub(crate) fn rebuild(
        &mut self,
        now: Now,
        committed: &Image,
        tail: &[u8],
    ) -> Result<(), MetadataLogError> {
        let id = self.secure_snapshot(now, committed)?;
        let is_outdated = |name: &str| {
            SnapshotId::parse(name).is_some_and(|it| it != id && it != SnapshotId::BOOTSTRAP)
        };
        set_aside(&*self.fs, &self.directory, |name| {
            is_log_file(name) || is_outdated(name)
        })?;
        self.forget_removals_from(id.end_offset);
        let removals = self.removals.take();
        *self = Self::open(Arc::clone(&self.fs), &self.directory, &self.limits, now)?;
        self.removals = removals;
        self.load_snapshot()?;
        for batch in batches(tail) {
            if self
                .append_fetched(now, LeaderEpoch(i32::MAX), &batch?)?
                .is_none()
            {
                break;
            }
        }
        self.sync().map(drop)
    }

    /// Makes sure that the disk has a readable snapshot of `image`, unless that is empty.
    fn secure_snapshot(&self, now: Now, image: &Image) -> Result<SnapshotId, MetadataLogError> {
        let id = super::snapshots::id_of(image);
        if id.end_offset == Offset(0) {
            return Ok(SnapshotId::BOOTSTRAP);
        }
        let name = id.file_name();
        let check = || decode_snapshot(&*self.fs, &self.directory.join(&name)).map(|_| id);
        if self.snapshots.contains(&id) {
            match check() {
                Err(MetadataLogError::Damaged(_)) => {
                    set_aside(&*self.fs, &self.directory, |it| it == name)?
                }
                outcome => return outcome,
            }
        }
        self.write_snapshot(now, image)?;
        check()
    }
}
