//! Emptying a log, to continue after the records in the remote store.
//!
//! ```text
//! 1  the epochs, the producer snapshot and an empty segment are written under other names, and synced
//! 2  the old segments and snapshots are removed, the last one first
//! 3  the epochs and the snapshot get their names, and the directory is synced
//! 4  the segment gets its name: from here on the new log counts
//! ```
//! Only step 1 needs space. A power cut leaves the old log or a first part of it, a log without a segment,
//! which opens empty at its stored start, or the new log.

use std::sync::{Arc, atomic::Ordering};

use ottla_types::{Now, Offset};

use crate::{
    fault::Fault,
    file_names::{Kind, LOST_EPOCHS, STAGED},
    fs::{Access, remove_leftover, write_whole},
    log::{
        Flushing, Log, StorageError,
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

impl Log {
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
        Ok(self.restart_with(now, remote.map_err(RestartError::Invalid)?)?)
    }

    /// Removes all segments, and continues where the local records of `source` begin, in order to copy them.
    /// This log becomes tiered if `source` is, and takes the start, epochs and producer state of its remote
    /// part. Stored offsets must be lowered as after any restart.
    ///
    /// # Errors
    /// [`StorageError`] of either log.
    pub fn restart_like(&self, now: Now, source: &Self) -> Result<(), StorageError> {
        let remote = source.remote_part()?;
        let offset = remote.offset;
        self.set_tiered(source.is_tiered());
        if remote.log_start < offset {
            self.restart_with(now, remote)
        } else {
            self.truncate_fully_and_start_at(now, offset)
        }
    }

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
        let prepared = self
            .stage(&remote)
            .map_err(StorageError::from)
            .and_then(|()| self.leave_journal())
            .and_then(|()| self.lower_own_recovery_point(remote.offset));
        if let Err(error) = prepared {
            for name in STAGED {
                remove_leftover(&*self.fs, &self.dir.join(name));
            }
            return Err(error);
        }
        let has_lost_epochs = remote.has_lost_epochs();
        let segment = Segment::empty(&self.fs, &self.dir, remote.offset.0, now.wall.0);
        let segment = Arc::new(segment);
        let old = self.publish_restart(
            &segment,
            remote.log_start,
            Some(remote.epochs),
            remote.producers,
        );
        writer.bytes_since_index = 0;
        let installed = self.install(&mut flushing, &old, &segment, has_lost_epochs);
        self.latch_if_failed(
            installed
                .map_err(StorageError::from)
                .and_then(|()| self.write_own_checkpoints()),
        )
    }

    /// Step 1.
    fn stage(&self, remote: &RemotePart) -> Result<(), Fault> {
        let contents = [
            remote.epochs.encode(),
            snapshot::encode(&remote.producers),
            Vec::new(),
        ];
        for (name, bytes) in STAGED.into_iter().zip(contents) {
            let path = self.dir.join(name);
            let failed = |error| self.failed("write to", &path, error);
            let file = self.fs.open(&path, Access::Create).map_err(failed)?;
            if !bytes.is_empty() {
                write_whole(&*file, &bytes).map_err(failed)?;
                // Nothing relies on this file yet, so a lack of space loses nothing.
                file.sync_data().map_err(failed)?;
            }
        }
        if remote.has_lost_epochs() {
            let path = self.dir.join(LOST_EPOCHS);
            let created = self.fs.open(&path, Access::Create);
            created.map_err(|error| self.failed("create", &path, error))?;
        }
        self.syncs.note_new_name();
        Ok(())
    }

    /// Steps 2 to 4.
    fn install(
        &self,
        flushing: &mut Flushing,
        old: &[Arc<Segment>],
        new: &Segment,
        has_lost_epochs: bool,
    ) -> Result<(), Fault> {
        let rename = |name: &str, to: &std::path::Path| {
            let from = self.dir.join(name);
            self.syncs.note_new_name();
            let renamed = self.fs.rename(&from, to);
            renamed.map_err(|error| Fault::new("rename", &from, error))
        };
        let [staged_epochs, staged_snapshot, staged_segment] = STAGED;
        self.remove_all(flushing, old)?;
        if !has_lost_epochs {
            self.remove_if_there(&self.dir.join(LOST_EPOCHS))?;
        }
        rename(staged_epochs, &self.dir.join(epochs::FILE_NAME))?;
        rename(staged_snapshot, &new.path(Kind::Snapshot))?;
        flushing.snapshots.insert(new.base());
        self.sync_names()?;
        rename(staged_segment, &new.path(Kind::Log))?;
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
