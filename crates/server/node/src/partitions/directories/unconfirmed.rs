//! The marker file `ottla.unconfirmed`, which the operator deletes to confirm that missing data is lost for good.
//!
//! A start puts it into each directory that it formats beside formatted ones. Such a directory may be a new disk, or
//! the mount point of a disk that is not mounted. If the only copy of a partition is missing and there is no such
//! directory, the marker goes into the directory of the metadata log.
//!
//! U1  no log is created in an unconfirmed directory
//! U2  the node confirms a directory by itself only if it misses no directory and no replica, and the path is new
//! U3  the deletion of the markers confirms only the losses that an earlier start has reported

use std::{collections::BTreeSet, io, path::PathBuf, sync::atomic::Ordering};

use ottla_metadata::Image;
use ottla_storage::broker::directory::{
    DirectoryError as StorageDirectoryError,
    inventory::{UNCONFIRMED, is_unconfirmed, mark_unconfirmed},
};
use ottla_types::{
    Uuid,
    text::{by_count, counted},
};
use tracing::{error, warn};

use super::{
    Directories, Directory,
    lost::{Hold, is_assigned},
    paths,
};
use crate::support::{Summary, with_causes};

impl Directory {
    /// Whether it may be the mount point of a disk that is not mounted.
    pub(super) fn is_unconfirmed(&self) -> bool {
        self.is_unconfirmed.load(Ordering::Relaxed)
    }

    /// Whether it is unconfirmed and has no logs.
    pub(crate) fn is_mount_point(&self) -> bool {
        self.is_unconfirmed() && self.logs_found == 0
    }
}

impl Directories {
    /// The empty directories that may be the mount points of missing disks. Operators see them as offline.
    pub fn mount_points(&self) -> impl Iterator<Item = &Directory> {
        self.online().filter(|it| it.is_mount_point())
    }

    /// Reads which of the reported losses the operator has confirmed (U3).
    pub(super) fn read_confirmations(&self) -> Result<(), StorageDirectoryError> {
        let has_marker = self.all.iter().any(Directory::is_unconfirmed)
            || is_unconfirmed(&*self.fs, &self.history.metadata_path)?;
        let is_here = |id: Uuid| !self.is_gone(id) || self.history.metadata_id == Some(id);
        let mut lost = self.lost.lock();
        for (replica, marked) in &self.history.stored.withheld {
            lost.reported.insert(*replica);
            if !has_marker && is_here(*marked) {
                lost.confirmed.insert(*replica);
            }
        }
        Ok(())
    }

    /// Begins to use the directories that were only added (U2). Call it for each image, after the lost replicas are
    /// known and before logs are created. Only the first image counts.
    pub(crate) fn confirm_added_at_start(&self) {
        if self.lost.lock().is_first_image() {
            self.confirm_added();
        }
    }

    fn confirm_added(&self) {
        if self.lost.lock().held.is_empty() && !self.has_offline() {
            // A directory with partitions has only lost its `meta.properties`.
            let is_real = |it: &&Directory| it.logs_found > 0 || !self.may_replace_another(it);
            for directory in self.all.iter().filter(is_real) {
                directory.is_unconfirmed.store(false, Ordering::Relaxed);
            }
        }
    }

    /// Ends the start: reports the missing data, and brings the markers and the history up to date.
    pub(super) fn report_losses(&self, image: &Image) {
        self.confirm_added();
        for directory in &self.all {
            directory
                .listed
                .retain(|id| is_assigned(image, *id, self.node));
        }
        let (mut only_copies, mut awaiting) = (Summary::default(), Summary::default());
        let (mut last_in_sync, mut withheld) = (Summary::default(), Vec::new());
        for (id, (name, hold)) in &self.lost.lock().held {
            match hold {
                Hold::OnlyCopy => only_copies.add(name),
                Hold::AwaitsElection => last_in_sync.add(name),
                Hold::Unreported | Hold::AwaitsDisk => {
                    awaiting.add(name);
                    continue;
                }
            }
            withheld.push(*id);
        }
        let markers = self.update_markers(!withheld.is_empty());
        let files: Vec<PathBuf> = markers.iter().map(|(_, path)| path.clone()).collect();
        log_losses(&only_copies, &last_in_sync, &awaiting, &files);
        let with_markers = |replica| markers.iter().map(move |(id, _)| (replica, *id));
        let withheld: BTreeSet<_> = withheld.into_iter().flat_map(with_markers).collect();
        self.write_history(withheld);
    }

    /// Removes the markers that are no longer needed, and creates one if `needs_one` and no directory is unconfirmed.
    /// Returns the remaining ones, each with the id of its directory.
    fn update_markers(&self, needs_one: bool) -> Vec<(Uuid, PathBuf)> {
        let metadata_path = &*self.history.metadata_path;
        let (unconfirmed, confirmed): (Vec<_>, Vec<_>) =
            self.online().partition(|it| it.is_unconfirmed());
        let marker = |it: &&Directory| (it.id, it.path().join(UNCONFIRMED));
        let mut markers: Vec<_> = unconfirmed.iter().map(marker).collect();
        let mut unneeded: BTreeSet<_> = confirmed.into_iter().map(Directory::path).collect();
        unneeded.insert(metadata_path);
        if needs_one && markers.is_empty() {
            unneeded.remove(metadata_path);
            match mark_unconfirmed(&*self.fs, metadata_path) {
                Ok(()) => {
                    let path = metadata_path.join(UNCONFIRMED);
                    markers.extend(self.history.metadata_id.map(|id| (id, path)));
                }
                Err(error) => error!("{}", with_causes(&error)),
            }
        }
        for directory in unneeded {
            let removed = match is_unconfirmed(&*self.fs, directory) {
                Ok(false) => Ok(()),
                _ => self.fs.remove_file(&directory.join(UNCONFIRMED)),
            };
            if let Some(error) = removed
                .err()
                .filter(|it| it.kind() != io::ErrorKind::NotFound)
            {
                warn!(
                    "Cannot remove {UNCONFIRMED} in {}: {error}",
                    directory.display()
                );
            }
        }
        markers
    }
}

fn log_losses(
    only_copies: &Summary,
    last_in_sync: &Summary,
    awaiting: &Summary,
    markers: &[PathBuf],
) {
    let remedy = if markers.is_empty() {
        "repair or remove the log directory that has failed, and restart the node".to_owned()
    } else {
        format!("delete {} and restart the node", paths(markers))
    };
    if let Some(count) = only_copies.count() {
        error!(
            "{} will stay offline, because the only replica is in a log directory that is gone, or its files were removed \
             ({only_copies}). If a disk is not mounted, stop this node and mount it; if directories were moved, put them \
             back. If the records are lost, {remedy}: the partitions then start empty.",
            counted(count, "partition")
        );
    }
    if let Some(count) = last_in_sync.count() {
        error!(
            "{} {} no other leader, and this broker has lost its copy ({last_in_sync}). It does not start an empty log, \
             because the other replicas would truncate their logs. Put the files back, or start the other replicas' \
             brokers. If the partitions stay offline, stop this broker, and run 'ottla leader-election --election-type \
             unclean' for these partitions only. If all replicas are lost, set unclean.leader.election.enable=true on the \
             topics, then {remedy}.",
            counted(count, "partition"),
            by_count(count, "has", "have")
        );
    }
    if let Some(count) = awaiting.count() {
        error!(
            "{} will stay offline, because a log directory is gone ({awaiting}). If a disk is not mounted, stop this node \
             and mount it. If it is lost, {remedy}: the replicas are then copied from their leaders.",
            counted(count, "replica")
        );
    }
    let all = [only_copies, last_in_sync, awaiting];
    if all.iter().all(|it| it.count().is_none()) && !markers.is_empty() {
        warn!(
            "An empty log directory gets no partitions, because it may be the mount point of a disk that this node \
             has had. If a disk is not mounted, stop this node and mount it. If the directory is new, {remedy}."
        );
    }
}
