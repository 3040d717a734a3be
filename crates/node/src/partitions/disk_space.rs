//! The node's reaction to a full disk, and the check for free space.
//!
//! While a log directory is full, its followers do not fetch, and its replicas leave their ISRs where another
//! replica can lead (see `assignments`). The remaining leaders serve reads, and every append that fits.

use std::io::{self, IoSlice};

use ottla_storage::fs::Access;
use ottla_types::{Mono, extensions::files};
use tracing::debug;

use super::{HostedPartitions, directories::Directory, output::Output};

/// A full disk has space again when a twentieth of it, or this many bytes, are free. Without a margin its replicas
/// would join and leave their ISRs all the time.
const ENOUGH: i64 = 128 << 20;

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
        self.send_assignments(now, out);
        self.fetcher_updates.lock().extend(partitions);
        out.push(Output::Fetch);
    }

    /// Checks whether a disk that was full has space again. Blocks on the disk.
    pub(super) fn look_for_space(&self, now: Mono, directory: &Directory, out: &mut Vec<Output>) {
        if !directory.space().is_full() {
            return;
        }
        let space = self.directories.space(directory);
        if space.is_none_or(|(total, free)| free >= ENOUGH.min(total / 20)) {
            match self.probe(directory) {
                Ok(()) => directory.space().set_full(false),
                Err(error) => debug!(
                    "{} still refuses writes: {error}",
                    directory.path().display()
                ),
            }
        }
        self.follow_disk_space(now, out);
    }

    /// Writes and removes a file. The number of free bytes does not show exhausted quotas or inodes.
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
