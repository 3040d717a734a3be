//! The metadata log of this node: records and snapshots on the disk.
//!
//! Responsible for encoding records as batches, for their replay, and for snapshots. Not responsible for the high
//! watermark.
//!
//! N5  no record is reported as durable before the log was synced
//!
//! Spec: KIP-631, KIP-630 (snapshots).

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_config::MetadataLog as MetadataLogConfig;
use ottla_metadata::{
    FinalizedFeatures, Image, KRAFT_VERSION, MetadataVersion, Position, ReplayFault,
    VersionedRecord,
};
use ottla_protocol::{
    RecordError,
    messages::{KRaftVersionRecord, VotersRecord},
    metadata::MetadataRecord,
    quorum_state::QuorumStateError,
};
use ottla_raft::{EpochStart, LogState};
use ottla_records::{
    BatchBuilder, BatchError, BatchView, BuildError, Decompressor, RecordDraft, batches,
    control::ControlType,
};
use ottla_storage::{
    AppendError, Cut, Fault, Log, LogConfig, OpenState, ReadError, StorageError,
    fs::{Access, FileSystem},
    snapshot::{self, Snapshot, SnapshotError, SnapshotId},
};
use ottla_types::{LeaderEpoch, Now, Offset, Saturate, WallMs, text::Escaped};
use ottla_wire::{EncodeError, Reader};
use tracing::warn;

use super::{LogCut, Removals, features, problems::DIVERGED};

pub(crate) mod damage;

/// Name of the directory of the metadata log's partition.
pub const METADATA_DIRECTORY: &str = "__cluster_metadata-0";

/// Bytes per read of a replay.
const REPLAY_BYTES: usize = 1 << 20;

/// Least disk space that stays reserved for further records. An idle cluster writes some 200 bytes a second, and
/// a start some 200 bytes per partition: 4 MiB last for hours, or for 20,000 partitions.
const LEAST_AHEAD: u64 = 4 << 20;

/// Disk space that one reservation adds.
const MOST_AHEAD: u64 = 2 * LEAST_AHEAD;

/// How often the retention of snapshots is applied, in milliseconds.
const RETENTION_CHECK_MS: u64 = 60_000;

/// Why the metadata log cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum MetadataLogError {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Log(#[from] StorageError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Build(#[from] BuildError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// Never returned: a voter recovers from the loss of `quorum-state`.
    #[error("{} is missing beside a metadata log that has records", .0.display())]
    NoQuorumState(PathBuf),
    #[error("the metadata log is damaged: {0}")]
    Damaged(String),
    #[error(
        "the metadata log in {} is damaged, and no other voter is known to have a copy: {reason}. See 'A damaged \
         metadata log' in operate/disks.md",
        path.display()
    )]
    OnlyCopyDamaged { path: PathBuf, reason: String },
    #[error("committed records of the metadata quorum would be truncated: {0}. {DIVERGED}")]
    Quorum(ottla_raft::Fault),
    #[error("Shutting down because couldn't communicate offline log dir {0} with controllers")]
    DirectoryNotReported(ottla_types::Uuid),
    #[deprecated(note = "never returned: a quorum may have several voters")]
    #[error("the controller quorum has several voters: {}", ottla_types::text::joined(.0))]
    ManyVoters(Vec<ottla_types::BrokerId>),
    #[error("quorum-state: {0}")]
    QuorumState(#[from] QuorumStateError),
    #[error("a record of the metadata log cannot be written: {0}")]
    Encode(#[from] EncodeError),
    #[error(
        "the metadata log starts at offset {start}, but no snapshot has the records from offset {next} on"
    )]
    Gap { next: Offset, start: Offset },
    #[error("the record at offset {offset} of the metadata log cannot be read: {source}")]
    Record { offset: i64, source: RecordError },
    #[error("the record at offset {offset} of the metadata log cannot be read")]
    Framing { offset: i64 },
    #[error(
        "the record at offset {offset} of the metadata log contradicts those before it: {source}. {DIVERGED}"
    )]
    Replay { offset: i64, source: ReplayFault },
    #[error(
        "the cluster uses {} level {level}, but this release supports only levels {min} to {max}. Run a release \
         that supports it",
        Escaped(name)
    )]
    UnsupportedFeature {
        name: String,
        level: i16,
        min: i16,
        max: i16,
    },
}

impl MetadataLogError {
    /// Whether the disk is full, so that the operation may succeed later.
    #[must_use]
    pub fn is_no_space(&self) -> bool {
        let of_kind = |error: &std::io::Error| {
            use std::io::ErrorKind::{QuotaExceeded, StorageFull};
            matches!(error.kind(), StorageFull | QuotaExceeded)
        };
        match self {
            Self::Io(error) | Self::Snapshot(SnapshotError::Io(error)) => of_kind(error),
            Self::Log(error) | Self::Append(AppendError::Storage(error)) => {
                error.fault().is_some_and(Fault::is_no_space)
            }
            Self::Append(AppendError::NoSpace(_)) => true,
            _ => false,
        }
    }
}

/// The log and its snapshots.
#[derive(Debug)]
pub(crate) struct MetadataLog {
    fs: Arc<dyn FileSystem>,
    directory: PathBuf,
    log: Log,
    limits: MetadataLogConfig,
    snapshots: Vec<SnapshotId>,
    bytes_since_snapshot: i64,
    /// The feature levels of the last committed image.
    levels: FinalizedFeatures,
    /// The offset of the last downgrade of a feature that no snapshot covers yet. A release that lacks the former level
    /// can start only from a later snapshot.
    downgraded_at: Option<Offset>,
    /// The offset of the latest undelete for which a snapshot was considered.
    undeleted_at: Option<Offset>,
    snapshot_due_from: WallMs,
    retention_checked_at: WallMs,
    /// The snapshot that expires next, and the time of its last record if it is readable.
    expiring: Option<(SnapshotId, Option<WallMs>)>,
    /// Voter sets in the newest snapshot and in the log after it, by ascending offset.
    voters: Vec<LoggedVoters>,
    /// Base offset of the segment for which disk space is reserved, and the file size up to which it is.
    allocated: (Offset, u64),
    /// The end that was truncated when the log was opened, until it is reported.
    cut: Option<Cut>,
    /// The removals that a replay finds, while the start of the broker needs them.
    pub(crate) removals: Option<Removals>,
}

/// A batch that was appended.
#[derive(Clone, Debug)]
pub(crate) struct AppendedBatch {
    /// The offset after its last record.
    pub(crate) end: Offset,
    pub(crate) epoch: LeaderEpoch,
    /// The voter set in the batch, if it has one.
    pub(crate) voters: Option<LoggedVoters>,
}

/// A voter set, and where it is in the log.
#[derive(Clone, Debug)]
pub(crate) struct LoggedVoters {
    /// Offset of its record; `NONE` if it comes from a snapshot.
    pub(crate) offset: Offset,
    pub(crate) record: VotersRecord<'static>,
}

impl MetadataLog {
    /// Opens the log in `directory`, which is created if it does not exist.
    pub(crate) fn open(
        fs: Arc<dyn FileSystem>,
        directory: &Path,
        limits: &MetadataLogConfig,
        now: Now,
    ) -> Result<Self, MetadataLogError> {
        fs.create_dir_all(directory)?;
        let snapshots = snapshot::list(&*fs, directory)?;
        let newest = snapshots
            .last()
            .map_or(Offset(0), |newest| newest.end_offset);
        let config = LogConfig {
            segment_bytes: limits.segment_bytes.saturate(),
            segment_ms: limits.segment_ms,
            retention_ms: -1,
            retention_bytes: -1,
            ..LogConfig::default()
        };
        let start = OpenState {
            clean: false,
            // The records of a snapshot were committed, so they were synced.
            recovery_point: newest,
            log_start_offset: Offset(0),
            now,
        };
        let (log, recovered) =
            Log::open_unlisted(Arc::clone(&fs), directory.to_owned(), config, start)
                .map_err(MetadataLogError::of_storage)?;
        if let Some(newest) = snapshots.last()
            && !continues(&log, newest)
        {
            if log.log_end_offset() > newest.end_offset {
                // The cause may be a damaged epoch, and then the records are committed ones.
                warn!(
                    "The log in {} does not continue its snapshot, and is set aside.",
                    directory.display()
                );
                drop(log);
                damage::set_aside(&*fs, directory, damage::is_log_file)?;
                return Self::open(fs, directory, limits, now);
            }
            log.truncate_fully_and_start_at(now, newest.end_offset)?;
        }
        // `Raft` takes all records for durable, but those of a killed process may still be in the page cache.
        log.flush()?;
        Ok(Self {
            fs,
            directory: directory.to_owned(),
            log,
            limits: limits.clone(),
            snapshots,
            bytes_since_snapshot: 0,
            levels: FinalizedFeatures::default(),
            downgraded_at: None,
            undeleted_at: None,
            snapshot_due_from: now.wall,
            retention_checked_at: now.wall,
            expiring: None,
            voters: Vec::new(),
            allocated: (Offset::NONE, 0),
            cut: recovered.cut,
            removals: None,
        })
    }

    /// The end that was truncated when the log was opened. `None` after the first call.
    pub(crate) fn take_cut(&mut self) -> Option<LogCut> {
        let path = self.directory.clone();
        self.cut.take().map(|cut| LogCut { path, cut })
    }

    pub(crate) const fn log(&self) -> &Log {
        &self.log
    }

    /// The offsets, epochs and snapshots of the log, for the start of `Raft`.
    pub(crate) fn state(&self) -> LogState {
        let snapshot = |id: &SnapshotId| ottla_raft::SnapshotId {
            end_offset: id.end_offset,
            epoch: id.epoch,
        };
        let epochs = self.log.epochs();
        let start = self.log.log_start_offset();
        // A log that a snapshot has replaced does not continue the earlier ones.
        let oldest = self.snapshots.iter().find(|it| it.end_offset >= start);
        LogState {
            start,
            end: self.log.log_end_offset(),
            epochs: epochs
                .into_iter()
                .map(|(epoch, start)| EpochStart { epoch, start })
                .collect(),
            oldest_snapshot: oldest.map(snapshot),
            latest_snapshot: self.snapshots.last().map(snapshot),
        }
    }

    /// The image of the newest snapshot; empty if there is none.
    pub(crate) fn load_snapshot(&mut self) -> Result<Image, MetadataLogError> {
        let mut image = Image::default();
        let Some(id) = self.snapshots.last() else {
            return Ok(image);
        };
        let content = damage::decode_snapshot(&*self.fs, &self.directory.join(id.file_name()))?;
        for (kind, value) in &content.controls {
            note_control(&mut self.voters, *kind, value, Offset::NONE)?;
        }
        if *id == SnapshotId::BOOTSTRAP {
            return Ok(image); // Its data records are bootstrap records, not state.
        }
        let at = Position {
            offset: id.end_offset.plus(-1),
            epoch: id.epoch,
            timestamp: content.last_contained_timestamp,
        };
        for record in &content.records {
            apply(&mut image, at, record, None)?;
        }
        image.skip(at);
        Ok(image)
    }

    /// The newest voter set in the log or its snapshot; `None` if the voters are configured.
    pub(crate) fn voters(&self) -> Option<&LoggedVoters> {
        self.voters.last()
    }

    /// All known voter sets, by ascending offset.
    pub(crate) fn voter_sets(&self) -> &[LoggedVoters] {
        &self.voters
    }

    /// Notes the voter set in a batch that was appended.
    pub(crate) fn set_voters(&mut self, voters: LoggedVoters) {
        note(&mut self.voters, voters);
    }

    /// Appends a batch that was fetched from the leader. `None` if it is corrupt, has another offset than the
    /// next one, or an epoch above `max_epoch`.
    pub(crate) fn append_fetched(
        &mut self,
        now: Now,
        max_epoch: LeaderEpoch,
        batch: &BatchView<'_>,
    ) -> Result<Option<AppendedBatch>, MetadataLogError> {
        let header = batch.header();
        let epoch = header.partition_leader_epoch();
        let is_next = header.base_offset() == self.log.log_end_offset();
        if !is_next || epoch > max_epoch || batch.check_crc().is_err() {
            return Ok(None);
        }
        let end = self.append_batch(now, max_epoch, batch.bytes())?;
        let known = self.voters.len();
        if header.is_control() {
            self.note_controls(batch, &mut Decompressor::new())?;
        }
        let voters = self.voters.get(known..).and_then(<[_]>::last).cloned();
        Ok(Some(AppendedBatch { end, epoch, voters }))
    }

    /// Notes the voter sets in a control batch.
    fn note_controls(
        &mut self,
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<(), MetadataLogError> {
        let offset = batch.header().base_offset().0;
        let framing = |_| MetadataLogError::Framing { offset };
        for record in batch.records(decompressor).map_err(framing)? {
            let record = record.map_err(framing)?;
            let kind = record.key.and_then(ControlType::parse);
            if let (Some(kind), Some(value)) = (kind, record.value) {
                note_control(&mut self.voters, kind, value, record.offset)?;
            }
        }
        Ok(())
    }

    /// Truncates the log to `to`, since the leader's log has other records from there on. Returns the new end.
    pub(crate) fn truncate(&mut self, now: Now, to: Offset) -> Result<Offset, MetadataLogError> {
        let end = self
            .log
            .truncate_to(now, to)
            .map_err(MetadataLogError::of_storage)?;
        self.forget_removals_from(end);
        self.voters.retain(|voters| voters.offset < end);
        self.allocated = (Offset::NONE, 0);
        Ok(end)
    }

    /// The bytes of a snapshot from `position` on, and its whole size. `None` if it does not exist.
    pub(crate) fn read_snapshot(
        &self,
        id: SnapshotId,
        position: u64,
        max_bytes: usize,
    ) -> Result<Option<(Vec<u8>, u64)>, MetadataLogError> {
        if !self.snapshots.contains(&id) {
            return Ok(None);
        }
        let path = self.directory.join(id.file_name());
        if position == 0 {
            damage::decode_snapshot(&*self.fs, &path)?;
        }
        let failed = |error| MetadataLogError::of_file(&path, error);
        let file = self.fs.open(&path, Access::Read).map_err(failed)?;
        let size = file.len().map_err(failed)?;
        let mut bytes = Vec::new();
        if position < size {
            file.read_at(&mut bytes, max_bytes, position)
                .map_err(failed)?;
        }
        Ok(Some((bytes, size)))
    }

    /// Stores a part of a snapshot that was fetched from the leader. Returns how many bytes are stored by now.
    pub(crate) fn store_snapshot_part(
        &self,
        id: SnapshotId,
        position: u64,
        bytes: &[u8],
    ) -> Result<u64, MetadataLogError> {
        let held = snapshot::write_part(&*self.fs, &self.directory, id, position, bytes)?;
        Ok(held)
    }

    /// Replaces the log by a snapshot of the leader whose parts are all stored. Returns its image.
    pub(crate) fn install_snapshot(
        &mut self,
        now: Now,
        id: SnapshotId,
    ) -> Result<Image, MetadataLogError> {
        snapshot::complete(&*self.fs, &self.directory, id)?;
        self.log.truncate_fully_and_start_at(now, id.end_offset)?;
        self.snapshots.retain(|older| *older < id);
        self.snapshots.push(id);
        self.voters.clear();
        self.allocated = (Offset::NONE, 0);
        self.bytes_since_snapshot = 0;
        self.snapshot_due_from = now.wall;
        self.load_snapshot()
    }

    /// Applies to `image` the records after its position and before `end`.
    pub(crate) fn replay(
        &mut self,
        image: &mut Image,
        end: Offset,
    ) -> Result<(), MetadataLogError> {
        let mut decompressor = Decompressor::new();
        let mut next = image.position().offset.plus(1);
        let start = self.log.log_start_offset();
        if next < start {
            return Err(MetadataLogError::Gap { next, start });
        }
        while next < end {
            let bytes = self.read(next, REPLAY_BYTES, end)?;
            if bytes.is_empty() {
                return Ok(());
            }
            for batch in batches(&bytes) {
                let batch = batch?;
                let header = batch.header();
                let last = header.last_offset();
                if last < next {
                    continue;
                }
                let timestamp = WallMs(header.max_timestamp());
                let epoch = header.partition_leader_epoch();
                if header.is_control() {
                    self.note_controls(&batch, &mut decompressor)?;
                    image.skip(Position {
                        offset: last,
                        epoch,
                        timestamp,
                    });
                } else {
                    let offset = header.base_offset().0;
                    let framing = |_| MetadataLogError::Framing { offset };
                    for record in batch.records(&mut decompressor).map_err(framing)? {
                        let record = record.map_err(framing)?;
                        if record.offset < next {
                            continue;
                        }
                        let at = Position {
                            offset: record.offset,
                            epoch,
                            timestamp,
                        };
                        if apply(
                            image,
                            at,
                            record.value.unwrap_or_default(),
                            self.removals.as_ref(),
                        )? {
                            self.downgraded_at = self.downgraded_at.max(Some(at.offset));
                        }
                    }
                }
                next = last.plus(1);
            }
        }
        Ok(())
    }

    /// Appends records as one batch and returns the new end. They are not durable before [`Self::sync`].
    pub(crate) fn append(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        records: &[VersionedRecord],
    ) -> Result<Offset, MetadataLogError> {
        let mut builder = BatchBuilder::new()
            .base_offset(self.log.log_end_offset())
            .leader_epoch(epoch);
        for written in records {
            let value = written.encode()?;
            builder.append(&RecordDraft {
                timestamp: now.wall.0,
                key: None,
                value: Some(&value),
                headers: &[],
            });
        }
        self.append_batch(now, epoch, &builder.build()?)
    }

    /// Appends an encoded batch whose offsets and epoch are set.
    pub(crate) fn append_batch(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        batch: &[u8],
    ) -> Result<Offset, MetadataLogError> {
        self.log.append_as_follower(now, batch, epoch)?;
        self.allocate_ahead();
        let size: i64 = batch.len().saturate();
        self.bytes_since_snapshot = self.bytes_since_snapshot.saturating_add(size);
        Ok(self.log.log_end_offset())
    }

    /// Reserves disk space for further records, so that the quorum can go on after others have filled the disk. A
    /// failure is ignored here, since later appends report it.
    fn allocate_ahead(&mut self) {
        let Some((base, size)) = self.log.segments().last().copied() else {
            return;
        };
        let ahead = match self.allocated {
            (of, to) if of == base => to,
            _ => 0,
        };
        if ahead < size + LEAST_AHEAD && self.log.allocate_ahead(MOST_AHEAD).is_ok() {
            self.allocated = (base, size + MOST_AHEAD);
        }
    }

    /// Syncs the log, and returns its end.
    pub(crate) fn sync(&self) -> Result<Offset, MetadataLogError> {
        Ok(self.log.flush()?)
    }

    /// Writes a snapshot of `image` if one is due, and deletes old snapshots and segments. Returns whether the
    /// snapshots may have changed.
    pub(crate) fn snapshot_if_due(
        &mut self,
        now: Now,
        image: &Image,
    ) -> Result<bool, MetadataLogError> {
        let offset = image.position().offset;
        // The leader does not replay its own records.
        if self.levels != *image.features() {
            if self
                .levels
                .iter()
                .any(|(name, level)| image.features().level(name) < level)
            {
                self.downgraded_at = self.downgraded_at.max(Some(offset));
            }
            self.levels = image.features().clone();
        }
        let follows_downgrade =
            !image.in_transaction() && self.downgraded_at.take_if(|at| *at <= offset).is_some();
        let age = now.wall.0.saturating_sub(self.snapshot_due_from.0);
        let is_due = self.take_undelete(image)
            || follows_downgrade
            || self.bytes_since_snapshot >= self.limits.max_record_bytes_between_snapshots
            || (self.limits.max_snapshot_interval_ms > 0
                && self.bytes_since_snapshot > 0
                && age >= self.limits.max_snapshot_interval_ms);
        let outcome = if is_due && !image.in_transaction() {
            self.snapshot(now, image)
        } else if now.wall.0.abs_diff(self.retention_checked_at.0) >= RETENTION_CHECK_MS {
            self.drop_old_snapshots(now)
        } else {
            return Ok(false);
        };
        match outcome {
            // The log still has all records, so the next snapshot can wait until it is due.
            Err(error) if error.is_no_space() => warn!(
                "Cannot update the metadata snapshots in {}: {error}. Free some space: the node stops when the \
                 metadata log cannot grow.",
                self.directory.display()
            ),
            outcome => outcome?,
        }
        Ok(true)
    }

    /// Whether `image` has a new undelete that no snapshot covers. At its start, Apache Kafka would replay the removal
    /// and the return of the topic in one update, and lose it.
    fn take_undelete(&mut self, image: &Image) -> bool {
        let latest = ottla_metadata::deleted::last_undelete(image);
        !image.in_transaction()
            && std::mem::replace(&mut self.undeleted_at, latest) != latest
            && self.snapshots.last().map(|it| it.end_offset) <= latest
    }

    fn snapshot(&mut self, now: Now, image: &Image) -> Result<(), MetadataLogError> {
        let id = id_of(image);
        self.bytes_since_snapshot = 0;
        self.snapshot_due_from = now.wall;
        if self.snapshots.last() == Some(&id) {
            return Ok(());
        }
        self.write_snapshot(now, image)?;
        self.snapshots.push(id);
        self.drop_old_snapshots(now)
    }

    fn write_snapshot(&self, now: Now, image: &Image) -> Result<(), MetadataLogError> {
        let (id, position) = (id_of(image), image.position());
        let mut records = Vec::new();
        for written in image.snapshot_records() {
            records.push(written.encode()?);
        }
        let mut sets = self.voters.iter().rev();
        let controls = match sets.find(|voters| voters.offset < id.end_offset) {
            Some(voters) => snapshot::voter_controls(&voters.record)?,
            None => Vec::new(),
        };
        let content = Snapshot {
            last_contained_timestamp: position.timestamp,
            controls,
            records,
        };
        let bytes = snapshot::encode(id, now.wall, &content)?;
        Ok(snapshot::write(&*self.fs, &self.directory, id, &bytes)?)
    }

    /// Deletes the oldest snapshots, but never the last one, until log and snapshots are within
    /// `metadata.max.retention.bytes` and `metadata.max.retention.ms`. The log then starts at the oldest snapshot that
    /// is left.
    fn drop_old_snapshots(&mut self, now: Now) -> Result<(), MetadataLogError> {
        self.retention_checked_at = now.wall;
        while self.snapshots.len() > 1
            && (self.is_too_large()? || self.has_expired_snapshot(now.wall))
        {
            let oldest = self.snapshots.remove(0);
            self.fs
                .remove_file(&self.directory.join(oldest.file_name()))?;
            if let Some(next) = self.snapshots.first() {
                self.log.delete_records_before(next.end_offset)?;
                self.log.apply_retention(now, next.end_offset)?;
            }
        }
        self.log.delete_pending(now)?;
        Ok(())
    }

    fn is_too_large(&self) -> Result<bool, MetadataLogError> {
        let Ok(limit) = u64::try_from(self.limits.retention_bytes) else {
            return Ok(false);
        };
        let mut size = self.log.size();
        for id in &self.snapshots {
            size = size.saturating_add(self.fs.metadata(&self.directory.join(id.file_name()))?.len);
        }
        Ok(size > limit)
    }

    /// Whether the oldest snapshot with records is older than `metadata.max.retention.ms`.
    fn has_expired_snapshot(&mut self, now: WallMs) -> bool {
        let oldest = self
            .snapshots
            .iter()
            .find(|id| **id != SnapshotId::BOOTSTRAP);
        let Some(&id) = oldest.filter(|_| self.limits.retention_ms >= 0) else {
            return false;
        };
        if self.expiring.is_none_or(|(known, _)| known != id) {
            let path = self.directory.join(id.file_name());
            let read = || -> Result<_, MetadataLogError> {
                Ok(snapshot::decode(&self.fs.read(&path)?)?.last_contained_timestamp)
            };
            let time = read().inspect_err(|error| {
let path = path.display();
warn!("Cannot read {path}: {error}. It is kept until metadata.max.retention.bytes is exceeded.");
});
            self.expiring = Some((id, time.ok()));
        }
        let time = self.expiring.and_then(|(_, time)| time);
        time.is_some_and(|time| now.0.saturating_sub(time.0) > self.limits.retention_ms)
    }
}

fn id_of(image: &Image) -> SnapshotId {
    let position = image.position();
    SnapshotId {
        end_offset: position.offset.plus(1),
        epoch: position.epoch,
    }
}

/// Whether the records in the log after a snapshot belong to the same history. Offsets alone do not tell: a node
/// that was isolated can have a longer log than the cluster has committed.
fn continues(log: &Log, snapshot: &SnapshotId) -> bool {
    if snapshot.end_offset > log.log_end_offset() {
        return false;
    }
    let last = snapshot.end_offset.plus(-1);
    log.epoch_at(last)
        .is_none_or(|epoch| epoch == snapshot.epoch)
}

fn note(known: &mut Vec<LoggedVoters>, voters: LoggedVoters) {
    if known.last().is_none_or(|last| last.offset < voters.offset) {
        known.push(voters);
    }
}

/// Notes a voter set, and checks a level of `kraft.version`.
fn note_control(
    voters: &mut Vec<LoggedVoters>,
    kind: ControlType,
    value: &[u8],
    offset: Offset,
) -> Result<(), MetadataLogError> {
    let reader = &mut Reader::trusted(value);
    let unreadable = |_| MetadataLogError::Framing { offset: offset.0 };
    if kind == ControlType::KraftVoters {
        let record = VotersRecord::decode(reader, 0)
            .map_err(unreadable)?
            .into_owned();
        note(voters, LoggedVoters { offset, record });
    } else if kind == ControlType::KraftVersion {
        let record = KRaftVersionRecord::decode(reader, 0).map_err(unreadable)?;
        features::check_level(KRAFT_VERSION, record.k_raft_version)?;
    }
    Ok(())
}

/// Returns whether the record lowers the level of a feature.
fn apply(
    image: &mut Image,
    at: Position,
    bytes: &[u8],
    removals: Option<&Removals>,
) -> Result<bool, MetadataLogError> {
    let offset = at.offset.0;
    let (record, _) = MetadataRecord::decode_any(bytes)
        .map_err(|source| MetadataLogError::Record { offset, source })?;
    // The records that follow a newer metadata version may be unreadable, or have another meaning.
    if let MetadataRecord::FeatureLevelRecord(feature) = &record
        && feature.name == MetadataVersion::FEATURE
        && feature.feature_level > MetadataVersion::LATEST.0
    {
        features::check_level(&feature.name, feature.feature_level)?;
    }
    let is_downgrade = matches!(&record, MetadataRecord::FeatureLevelRecord(it)
        if it.feature_level < image.features().level(&it.name));
    if let Some(removals) = removals {
        removals.note(image, at, &record);
    }
    image
        .apply(at, &record)
        .map_err(|source| MetadataLogError::Replay { offset, source })?;
    Ok(is_downgrade)
}

#[cfg(test)]
mod tests;
