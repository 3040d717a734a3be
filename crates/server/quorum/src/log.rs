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
use ottla_metadata::{VersionedRecord, state::FinalizedFeatures};
use ottla_raft::machine::{EpochStart, LogState};
use ottla_records::{BatchBuilder, BatchView, Decompressor, RecordDraft, batches};
use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{
        Cut, Footprint, LogSlice, SetAside,
        snapshot::{self, SnapshotId},
    },
    fs::FileSystem,
};
use ottla_types::{LeaderEpoch, Mono, Now, Offset, Saturate, WallMs};
use tracing::{info, warn};

pub use self::error::MetadataLogError;
pub(crate) use self::voter_sets::LoggedVoters;
use super::{LogCut, Removals, end_mark::LogEnd};

mod changes;
pub(crate) mod damage;
mod error;
mod replay;
mod snapshots;
mod voter_sets;

/// The logger of this module, which `snapshots` shares.
const LOGGER: &str = module_path!();

/// Name of the directory of the metadata log's partition.
pub const METADATA_DIRECTORY: &str = "__cluster_metadata-0";

/// Bytes per read of a replay.
const REPLAY_BYTES: usize = 1 << 20;

/// Least disk space that stays reserved for further records. An idle cluster writes some 200 bytes a second, and
/// a start some 200 bytes per partition: 4 MiB last for hours, or for 20,000 partitions.
const LEAST_AHEAD: u64 = 4 << 20;

/// Disk space that one reservation adds.
const MOST_AHEAD: u64 = 2 * LEAST_AHEAD;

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
    files_checked_at: Mono,
    /// The snapshot that expires next, and the time of its last record if it is readable.
    expiring: Option<(SnapshotId, Option<WallMs>)>,
    /// Voter sets in the newest snapshot and in the log after it, by ascending offset.
    voters: Vec<LoggedVoters>,
    /// Base offset of the segment for which disk space is reserved, and the file size up to which it is.
    allocated: (Offset, u64),
    /// The end that was truncated when the log was opened, until it is reported.
    cut: Option<Cut>,
    last_change: Option<LogEnd>,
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
        let (log, recovered) = Log::open(
            Arc::clone(&fs),
            directory.to_owned(),
            config,
            start.in_mode(ottla_storage::broker::OpenMode::Unlisted),
        )
        .map_err(MetadataLogError::of_storage)?;
        if let Some(newest) = snapshots.last()
            && begins_after_gap(&log, newest.end_offset)
        {
            log.delete_records_before(newest.end_offset)?;
        } else if let Some(newest) = snapshots.last()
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
            files_checked_at: now.mono,
            expiring: None,
            voters: Vec::new(),
            allocated: (Offset::NONE, 0),
            cut: recovered.cut,
            last_change: None,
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
        let snapshot = |id: &SnapshotId| ottla_raft::machine::SnapshotId {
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

    /// Refuses a [state](Self::state) on which `Raft` would panic.
    pub(crate) fn check_state(&self) -> Result<(), MetadataLogError> {
        let checked = self.state().check_safety();
        checked.map_err(|error| MetadataLogError::Damaged(error.to_string()))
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

    /// Truncates the log to `to`, since the leader's log has other records from there on. Returns the new end.
    ///
    /// The removed records are set aside. This node may have missed that they were committed, and has perhaps their last copy if
    /// the controllers have started from older metadata.
    pub(crate) fn truncate(&mut self, now: Now, to: Offset) -> Result<Offset, MetadataLogError> {
        let former_end = self.log.log_end_offset();
        let end = self
            .log
            .truncate_keeping(now, to, SetAside::Diverged)
            .map_err(MetadataLogError::of_storage)?;
        info!(target: LOGGER, "Truncated the metadata log to match its leader: the log end offset changes from {former_end} to {end}.");
        self.forget_removals_from(end);
        self.last_change = self.last_change.min(Some(self.end()));
        self.voters.retain(|voters| voters.offset < end);
        self.allocated = (Offset::NONE, 0);
        Ok(end)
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
        batches(batch)
            .map_while(Result::ok)
            .for_each(|it| self.note_change(&it));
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
        // The allocation must not take the reserve of a small volume. One that fails may keep the blocks that it got.
        let has_room = || match self.fs.volume(&self.directory) {
            Ok(Some(volume)) => volume.account(Footprint::default()).bytes.usable() > MOST_AHEAD,
            Ok(None) | Err(_) => true,
        };
        if ahead < size + LEAST_AHEAD && has_room() && self.log.allocate_ahead(MOST_AHEAD).is_ok() {
            self.allocated = (base, size + MOST_AHEAD);
        }
    }

    /// Syncs the log, and returns its end.
    pub(crate) fn sync(&self) -> Result<Offset, MetadataLogError> {
        Ok(self.log.flush()?)
    }
}

/// Whether a segment begins at `offset`, and the records before it are missing. Earlier segments are then left over from an older
/// copy of the directory, and their epochs say nothing about this one.
fn begins_after_gap(log: &Log, offset: Offset) -> bool {
    let last = offset.plus(-1);
    let lacks_last = |slice: LogSlice| {
        let first = batches(&slice.data).next();
        first.is_none_or(|it| it.is_ok_and(|it| it.header().base_offset() > last))
    };
    offset > log.log_start_offset()
        && log.segments().iter().any(|(base, _)| *base == offset)
        // After an error, the comparison of the epochs decides.
        && log.read(last, 1, log.log_end_offset(), true).is_ok_and(lacks_last)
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

#[cfg(test)]
mod tests;
