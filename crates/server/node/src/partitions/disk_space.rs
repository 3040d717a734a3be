//! The node's reaction to a full disk, and the check for free space.
//!
//! A log directory refuses writes in the order of their [`Claim`]s. When it refuses producers, its leaders hand over. When it
//! refuses replicas, its followers stop fetching and leave their ISRs too (see `assignments`). The remaining leaders serve
//! reads, and every append that fits.

use std::io::{self, IoSlice};

use ottla_storage::{
    broker::{Account, Footprint, StorageError},
    fs::Access,
};
use ottla_types::{Mono, Now, extensions::files};
use tracing::debug;

use super::{
    HostedPartitions,
    directories::Directory,
    output::Output,
    partition::{Claim, Partition, SEGMENT_FILES},
};

/// A full disk has space again when a twentieth of it, or this many bytes, are usable. Without a margin its replicas
/// would join and leave their ISRs all the time.
const ENOUGH: u64 = 128 << 20;

const PROBE_BYTES: usize = 64 << 10;

impl HostedPartitions {
    /// Whether [`Self::follow_disk_space`] has work.
    pub(super) fn has_disk_space_changed(&self) -> bool {
        let mut directories = self.directories.all().iter();
        directories.any(|directory| directory.space().has_changed())
    }

    /// Withdraws the replicas of directories that have become full, and restores those with space. No disk access.
    pub(super) fn follow_disk_space(&self, now: Mono, out: &mut Vec<Output>) {
        for directory in self.directories.all() {
            if directory.space().take_change() {
                self.review_replicas_in(now, directory, out);
            }
        }
    }

    /// Reviews the directory ids and the fetching of all replicas in a directory whose state has changed.
    pub(super) fn review_replicas_in(
        &self,
        now: Mono,
        directory: &Directory,
        out: &mut Vec<Output>,
    ) {
        let partitions = self.partitions_in(directory.id());
        let ids = partitions.iter().map(|it| (it.topic_id(), it.index()));
        self.assignments.review(ids);
        self.assignments().send_assignments(now, out);
        for partition in &partitions {
            self.fetcher_routes().note_followed(partition, out);
        }
    }

    /// Measures a volume, and checks whether it has space again if it was full. Blocks on the disk.
    pub(super) fn look_for_space(&self, now: Now, directory: &Directory, out: &mut Vec<Output>) {
        let (space, volume) = (directory.space(), directory.space().volume());
        volume.advance(now.mono);
        volume.review_quota();
        let account = volume.measure();
        if let Some(reserve) = self.directories.reserve_file(directory) {
            reserve.restore();
        }
        if !space.is_full() {
            return;
        }
        let lacking = account.as_ref().and_then(highest_lacking);
        if lacking < Some(Claim::Coordinator) {
            match self.probe(directory) {
                Ok(()) => space.note_space(lacking),
                Err(error) => debug!(
                    "{} still refuses writes: {error}",
                    directory.path().display()
                ),
            }
        }
        if space.refuses(Claim::Replica) {
            // Some followers may have learned only now that their records are committed.
            let mut waiting = self.partitions_in(directory.id());
            waiting.retain(|it| !it.is_led() && it.waits_for_space());
            for partition in &waiting {
                self.fetcher_routes().note_followed(partition, out);
            }
        }
        self.follow_disk_space(now.mono, out);
    }

    /// Applies retention to a partition. If another process has taken the reserve, the space for a new segment comes from
    /// the reserve file.
    pub(super) fn retain(&self, now: Now, partition: &Partition) -> Result<(), StorageError> {
        let release = || {
            let directory = self.directories.by_id(partition.directory());
            let reserve = directory.and_then(|it| self.directories.reserve_file(it));
            reserve.is_some_and(|it| it.release_spare())
        };
        let may_expire = self.rollbacks().may_delete();
        loop {
            match partition.apply_retention(now, may_expire) {
                Err(StorageError::Io(fault)) if fault.is_no_space() && release() => {}
                Ok(()) if !may_expire => {
                    return self.rollbacks().note_expired_segments(now, partition);
                }
                outcome => return outcome,
            }
        }
    }

    /// Writes and removes a file. The number of free bytes does not show an exhausted quota.
    fn probe(&self, directory: &Directory) -> io::Result<()> {
        let (fs, path) = (
            self.directories.fs(),
            directory.path().join(files::SPACE_PROBE),
        );
        let file = fs.open(&path, Access::Create)?;
        let written = file.write_at(&[IoSlice::new(&vec![0; PROBE_BYTES])], 0);
        fs.remove_file(&path).and(written)
    }
}

/// The highest claim for which a full volume has not gained enough space yet.
fn highest_lacking(account: &Account) -> Option<Claim> {
    let margins = [
        (Claim::Coordinator, account.bytes.reserved / 8),
        (Claim::Replica, account.bytes.reserved / 2),
        (Claim::Producer, ENOUGH.min(account.bytes.total / 20)),
    ];
    let lacking = margins
        .into_iter()
        .find(|(it, margin)| !it.fits(account, Footprint::new(*margin, SEGMENT_FILES)));
    lacking.map(|(claim, _)| claim)
}
