//! Quotas that the free space of a volume does not show, such as those of users and of Btrfs subvolumes.
//!
//! Only a refused write reveals such a quota, and it may leave no room even to rename or shorten a file. Removing a file still works.
//!
//! Q1  from a refusal until [`KeptReplicas::leave_quota`], the volume reports no free space, and nothing is allocated ahead
//! Q2  a refusal removes the reserve files, whose space then serves the metadata log and the deletion of topics

use std::{io, sync::atomic::Ordering};

use ottla_types::extensions::files;

use super::{KeptReplicas, Root};
use crate::fs::{Access, remove_leftover};

impl KeptReplicas {
    /// Starts to watch for the quota of a log directory. The caller must then call [`Self::leave_quota`] when there is room again.
    #[doc(hidden)]
    pub fn watch_quota(&self, root: usize) {
        if let Some(root) = self.roots.get(root) {
            root.is_watched.store(true, Ordering::Release);
        }
    }

    /// Whether a quota has refused a write on the volume of a directory (Q1). No disk access.
    #[doc(hidden)]
    #[must_use]
    pub fn is_at_quota(&self, root: usize) -> bool {
        let root = self.roots.get(root);
        root.is_some_and(|it| it.is_at_quota.load(Ordering::Acquire))
    }

    /// Tests whether the quota of a directory has room for `bytes`. Waits for the disk.
    ///
    /// # Errors
    /// When it has not, or the disk fails.
    #[doc(hidden)]
    pub fn probe_quota(&self, root: usize, bytes: u64) -> io::Result<()> {
        let root = self.roots.get(root).ok_or(io::ErrorKind::NotFound)?;
        let path = root.path.join(files::SPACE_PROBE);
        let _probing = self.quota_lock.lock();
        let allocated = self.fs.open(&path, Access::Create)?.allocate(0, bytes);
        self.fs.remove_file(&path).and(allocated)
    }

    /// Lets the volume of a directory report its free space again.
    #[doc(hidden)]
    pub fn leave_quota(&self, root: usize) {
        for root in self.on_volume_of(root) {
            root.is_at_quota.store(false, Ordering::Release);
        }
    }

    /// Notes that a quota has refused a write in a directory (Q2). Waits for a probe, which may have taken the last room.
    pub(super) fn note_quota(&self, root: usize) {
        let _probing = self.quota_lock.lock();
        let roots = Vec::from_iter(self.on_volume_of(root));
        let is_watched = |it: &&&Root| it.is_watched.load(Ordering::Acquire);
        // A metadata log that has a volume to itself manages its reserve file, and no other writer takes its space.
        if roots.iter().any(|it| is_watched(&it)) {
            for root in &roots {
                root.is_at_quota.store(true, Ordering::Release);
            }
        }
        for root in roots.iter().filter(is_watched) {
            remove_leftover(&*self.fs, &root.path.join(files::RESERVE));
        }
    }

    fn on_volume_of(&self, root: usize) -> impl Iterator<Item = &Root> {
        let all = self.roots.iter().enumerate();
        all.filter(move |(index, _)| self.share_volume(*index, root))
            .map(|(_, it)| it)
    }
}
