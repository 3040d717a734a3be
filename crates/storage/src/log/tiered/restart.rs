//! Emptying a log, to continue after the records in the remote store.
//!
//! ```text
//! 1  the epochs and the producer snapshot are written under other names, and synced
//! 2  a marker file is created and synced: from here on a power cut leaves an empty log at its stored start
//! 3  the new segment is created, and the snapshot and the epochs get their names
//! 4  readers get the new log, and the old files are removed
//! 5  the marker is removed: from here on the new log counts
//! ```
//! Only steps 1 to 3 need space, and they can be undone.

use std::{
    path::Path,
    sync::{Arc, atomic::Ordering},
};

use ottla_types::{Now, Offset};

use crate::{
    fault::Fault,
    file_names::{Kind, LOST_EPOCHS, RESTARTING, STAGED},
    fs::{Access, Reason, write_whole},
    log::{
        Flushing, Log, StorageError, Tiering,
        damage::set_aside::Disposal,
        epochs::{self, Epochs},
        producers::{Producers, snapshot},
        segment::Segment,
    },
};

/// The most bytes of a leader epoch checkpoint: about a million epochs.
const MAX_EPOCHS_BYTES: usize = 16 << 20;

/// Why a log did not restart after its remote part.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestartError {
    /// The offsets, epochs or snapshot cannot be used, or the log is not tiered. The log is unchanged.
    #[error("{0}")]
    Invalid(String),
    /// The disk failed, or is full.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// The state that the records from `log_start` up to `offset` leave behind.
struct RemotePart {
    log_start: Offset,
    offset: Offset,
    epochs: Epochs,
    producers: Producers,
}

impl Tiering<'_> {
    /// Removes all segments, and continues at `offset` as a log that starts at `log_start`. `leader_epochs`, of at
    /// most 16 MiB, and `producer_snapshot` are those of the remote segment that ends there. Its open
    /// transactions hold the last stable offset.
    ///
    /// The recovery point and the log start offset that the caller stored must be lowered to `offset` and
    /// `log_start` before anything is appended.
    ///
    /// # Errors
    /// [`RestartError`]. If there is no space for the new files, the log is unchanged and stays in service.
    pub fn restart_after_remote(
        &self,
        now: Now,
        log_start: Offset,
        offset: Offset,
        leader_epochs: &[u8],
        producer_snapshot: &[u8],
    ) -> Result<(), RestartError> {
        if !self.is_tiered() {
            return Err(RestartError::Invalid("the log is not tiered".to_owned()));
        }
        let remote = RemotePart::parse(log_start, offset, leader_epochs, producer_snapshot);
        Ok(self
            .log
            .restart_with(now, remote.map_err(RestartError::Invalid)?)?)
    }

    /// Removes all segments, and continues where the local records of `source` begin, in order to copy them.
    /// This log becomes tiered if `source` is, and takes the start, epochs and producer state of its remote
    /// part. Stored offsets must be lowered as after any restart.
    ///
    /// # Errors
    /// [`StorageError`] of either log.
    pub fn restart_like(&self, now: Now, source: &Log) -> Result<(), StorageError> {
        let remote = source.remote_part()?;
        let offset = remote.offset;
        self.set_tiered(source.tiering().is_tiered());
        if remote.log_start < offset {
            self.log.restart_with(now, remote)
        } else {
            self.log.truncate_fully_and_start_at(now, offset)
        }
    }
}

impl Log {
    fn remote_part(&self) -> Result<RemotePart, StorageError> {
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        let (view, log_start, mut epochs) = {
            let view = self.published.lock();
            (
                view.clone(),
                self.log_start_offset(),
                self.epochs.lock().clone(),
            )
        };
        let offset = log_start.max(Offset(self.published.first_base.load(Ordering::Acquire)));
        epochs.truncate_end(offset);
        let mut producers = Producers::default();
        if log_start < offset {
            let before = view.segments.get(..view.floor(offset)).unwrap_or_default();
            producers = self
                .snapshot_after(&mut flushing, before, offset.0)?
                .producers;
        }
        Ok(RemotePart {
            log_start,
            offset,
            epochs,
            producers,
        })
    }

    fn restart_with(&self, now: Now, mut remote: RemotePart) -> Result<(), StorageError> {
        let mut flushing = self.flushing.lock();
        let mut writer = self.lock_writer()?;
        let expiration_ms = writer.config.producer_id_expiration_ms;
        remote.producers.expire(now.wall.0, expiration_ms);
        self.leave_journal()?;
        self.lower_own_recovery_point(remote.offset)?;
        self.shrink_list(&flushing, &[])?;
        let segment = Segment::empty(&self.fs, &self.dir, remote.offset.0, now.wall.0);
        let segment = Arc::new(segment);
        if let Err(fault) = self.add_new_files(&mut flushing, &remote, &segment) {
            if self.fault().is_none() {
                self.latch_if_failed(self.undo_restart(&segment).map_err(StorageError::from))?;
            }
            return Err(fault.into());
        }
        let has_lost_epochs = remote.has_lost_epochs();
        let old = self.publish_restart(
            &segment,
            remote.log_start,
            Some(remote.epochs),
            remote.producers,
        );
        writer.bytes_since_index = 0;
        let finished = self.remove_old_files(&mut flushing, &old, &segment, has_lost_epochs);
        self.latch_if_failed(
            finished
                .map_err(StorageError::from)
                .and_then(|()| self.write_own_checkpoints()),
        )
    }

    /// Steps 1 to 3.
    fn add_new_files(
        &self,
        flushing: &mut Flushing,
        remote: &RemotePart,
        new: &Segment,
    ) -> Result<(), Fault> {
        let create = |path: &Path| {
            self.syncs.note_new_name();
            let created = self.fs.open(path, Access::Create);
            created.map_err(|error| self.failed("create", path, error))
        };
        let rename = |from: &Path, to: &Path| {
            let renamed = self.fs.rename(from, to);
            renamed.map_err(|error| self.failed("rename", from, error))
        };
        let [epochs, producers] = STAGED.map(|name| self.dir.join(name));
        for (path, bytes) in [
            (&epochs, remote.epochs.encode()),
            (&producers, snapshot::encode(&remote.producers)),
        ] {
            let file = create(path)?;
            // Nothing relies on this file yet, so a sync that finds no space loses nothing.
            let written = write_whole(&*file, &bytes).and_then(|()| file.sync_data());
            written.map_err(|error| self.failed("write to", path, error))?;
        }
        create(&self.dir.join(RESTARTING))?;
        self.sync_names()?;
        if remote.has_lost_epochs() {
            create(&self.dir.join(LOST_EPOCHS))?;
        }
        create(&new.path(Kind::Log))?;
        let path = new.path(Kind::Snapshot);
        let is_first = new.base() == self.published.first_base.load(Ordering::Acquire);
        let is_irreplaceable = is_first && flushing.snapshots.contains(new.base());
        rename(&producers, &path)?;
        flushing.snapshots.remove(new.base());
        rename(&epochs, &self.dir.join(epochs::FILE_NAME)).or_else(|fault| {
            // Any other snapshot of the old log can be rebuilt from its segments.
            if is_irreplaceable {
                self.status.latch(&fault);
            }
            self.remove_if_there(&path)
                .inspect_err(|fault| self.status.latch(fault))?;
            Err(fault)
        })
    }

    /// Removes the files of steps 1 to 3, after one of them has failed.
    fn undo_restart(&self, new: &Segment) -> Result<(), Fault> {
        for name in STAGED {
            self.remove_if_there(&self.dir.join(name))?;
        }
        if self
            .view()
            .segments
            .iter()
            .all(|old| old.base() != new.base())
        {
            self.remove_if_there(&new.path(Kind::Log))?;
        }
        self.remove_marker()
    }

    /// Steps 4 and 5.
    fn remove_old_files(
        &self,
        flushing: &mut Flushing,
        old: &[Arc<Segment>],
        new: &Segment,
        has_lost_epochs: bool,
    ) -> Result<(), Fault> {
        let others = old.iter().filter(|old| old.base() != new.base());
        let others: Vec<_> = others.cloned().collect();
        let reason = Reason::HeldElsewhere;
        self.remove_all(flushing, &others, Disposal::Remove(reason))?;
        flushing.snapshots.insert(new.base());
        if others.len() < old.len() {
            // The new segment has the files of an old one.
            let emptied = reason
                .apply(|| new.create_file(0))
                .and_then(|file| file.sync_data());
            emptied.map_err(|error| Fault::new("cut", &new.path(Kind::Log), error))?;
            for kind in [Kind::OffsetIndex, Kind::TimeIndex, Kind::TxnIndex] {
                self.remove_if_there(&new.path(kind))?;
            }
        }
        if !has_lost_epochs {
            self.remove_if_there(&self.dir.join(LOST_EPOCHS))?;
        }
        self.remove_marker()
    }

    /// Removes the marker, once all other names are on disk.
    fn remove_marker(&self) -> Result<(), Fault> {
        self.syncs.note_new_name();
        self.sync_names()?;
        self.remove_if_there(&self.dir.join(RESTARTING))?;
        self.sync_names()
    }
}

impl RemotePart {
    fn parse(
        log_start: Offset,
        offset: Offset,
        leader_epochs: &[u8],
        producer_snapshot: &[u8],
    ) -> Result<Self, String> {
        if log_start.0 < 0 || log_start > offset {
            return Err(format!(
                "the log start offset {log_start} is not within [0, {offset}]"
            ));
        }
        let mut epochs = parse_epochs(leader_epochs)?;
        epochs.truncate_start(log_start);
        epochs.truncate_end(offset);
        if log_start < offset && epochs.entries().is_empty() {
            return Err(format!(
                "the leader epoch checkpoint has no epoch before offset {offset}"
            ));
        }
        let producers = parse_producers(producer_snapshot, offset)?;
        Ok(Self {
            log_start,
            offset,
            epochs,
            producers,
        })
    }

    /// Whether the epochs begin after the log start.
    fn has_lost_epochs(&self) -> bool {
        self.log_start < self.offset && self.epochs.epoch_at(self.log_start).is_none()
    }
}

fn parse_epochs(bytes: &[u8]) -> Result<Epochs, String> {
    if bytes.len() > MAX_EPOCHS_BYTES {
        return Err(format!(
            "the leader epoch checkpoint has more than {MAX_EPOCHS_BYTES} bytes"
        ));
    }
    Epochs::check_version(bytes).map_err(|error| error.to_string())?;
    // Parsing drops the entries that contradict later ones.
    let listed = String::from_utf8_lossy(bytes).lines().skip(2).count();
    let epochs = Epochs::parse(bytes).filter(|epochs| epochs.entries().len() == listed);
    epochs.ok_or_else(|| "the leader epoch checkpoint is damaged".to_owned())
}

fn parse_producers(bytes: &[u8], offset: Offset) -> Result<Producers, String> {
    snapshot::check_version(bytes).map_err(|error| error.to_string())?;
    let producers = snapshot::decode(bytes, 0, i64::MAX);
    let producers = producers.ok_or_else(|| "the producer snapshot is damaged".to_owned())?;
    for (id, state) in producers.iter() {
        let last = state.batches.last().map(|batch| batch.last_offset);
        if last.max(state.current_txn_first_offset) >= Some(offset) {
            return Err(format!(
                "the producer snapshot has a record of producer {id} at or after offset {offset}"
            ));
        }
    }
    Ok(producers)
}
