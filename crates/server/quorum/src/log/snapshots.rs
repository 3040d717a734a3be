//! Writes and expires the snapshots of the metadata log, and transfers them between nodes.
//!
//! Spec: KIP-630.

use ottla_metadata::Image;
use ottla_storage::{
    broker::{
        Reason,
        snapshot::{self, Snapshot, SnapshotId},
    },
    fs::Access,
};
use ottla_types::{Now, Offset, WallMs};
use tracing::warn;

use super::{LOGGER, MetadataLog, MetadataLogConfig, MetadataLogError, damage};

/// How often the retention of snapshots is applied, in milliseconds.
const RETENTION_CHECK_MS: u64 = 60_000;

impl MetadataLog {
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
        let follows_undelete = self.take_undelete(image);
        let limits: &MetadataLogConfig = &self.limits;
        let is_due = follows_undelete
            || follows_downgrade
            || self.bytes_since_snapshot >= limits.max_record_bytes_between_snapshots
            || (limits.max_snapshot_interval_ms > 0
                && self.bytes_since_snapshot > 0
                && age >= limits.max_snapshot_interval_ms);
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
                target: LOGGER,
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

    pub(super) fn write_snapshot(&self, now: Now, image: &Image) -> Result<(), MetadataLogError> {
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
        if self.log.repair().has_set_aside()
            && let Err(error) = self.remove_old_diverged(now.wall)
        {
            warn!(target: LOGGER, "Cannot remove old .diverged files from {}: {error}", self.directory.display());
        }
        Ok(())
    }

    /// Removes the `.diverged` files that are a week old, once the log start has passed their truncation. A renamed segment keeps
    /// its time, so it can be old from the start. Quarantined files are left to the operator.
    fn remove_old_diverged(&self, now: WallMs) -> std::io::Result<()> {
        const WEEK_MS: i64 = 7 * 24 * 60 * 60 * 1000;
        let cut_of = |part: &str| match part.strip_prefix("after") {
            Some(last) => last.parse::<i64>().ok()?.checked_add(1),
            None => part.strip_prefix("at")?.parse().ok(),
        };
        for file in self.fs.read_dir(&self.directory)? {
            let name = file.name.to_string_lossy();
            if let Some(stem) =
                name.strip_suffix(ottla_storage::broker::SetAside::Diverged.suffix())
                && let Some(cut) = stem.split('.').find_map(cut_of)
                && cut < self.log.log_start_offset().0
                && now.0.saturating_sub(file.metadata.modified_ms) > WEEK_MS
            {
                Reason::Diverged.remove(&*self.fs, &self.directory.join(&file.name))?;
            }
        }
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
                warn!(target: LOGGER, "Cannot read {path}: {error}. It is kept until metadata.max.retention.bytes is exceeded.");
            });
            self.expiring = Some((id, time.ok()));
        }
        let time = self.expiring.and_then(|(_, time)| time);
        time.is_some_and(|time| now.0.saturating_sub(time.0) > self.limits.retention_ms)
    }
}

pub(super) fn id_of(image: &Image) -> SnapshotId {
    let position = image.position();
    SnapshotId {
        end_offset: position.offset.plus(1),
        epoch: position.epoch,
    }
}
