//! Finds the volumes of the log directories, and answers questions about their space.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
};

use ottla_storage::{
    Fault,
    broker::{
        Account, Balance, Footprint, ReserveFile,
        directory::{LogDirectory, kept::KeptReplicas},
    },
};
use ottla_types::text::Quoted;

use super::{Directories, Directory};
use crate::{
    health::{Problem, Severity},
    partitions::partition::{Claim, DirectorySpace, SetAsideFiles, VolumeSpace},
};

/// The directory and the small files of a log with one segment.
const NEW_LOG: Footprint = Footprint::new(16 << 10, 8);
/// The files that a new log creates only later, at the latest when it is closed.
const LATER_FILES: u64 = 4;

/// The space of each directory. Directories share an account if they have the same device and size; project quotas give
/// those of one device their own free space.
pub(super) fn spaces(kept: &Arc<KeptReplicas>, handles: &[LogDirectory]) -> Vec<DirectorySpace> {
    let fs = kept.file_system();
    let mut volumes = BTreeMap::<_, Vec<_>>::new();
    for (root, handle) in handles.iter().enumerate() {
        // The first measurement logs an error.
        let volume = fs.volume(handle.path()).ok().flatten();
        let key = volume.and_then(|it| Some((it.device?, it.total.bytes)));
        let member = (root, handle.path(), Arc::<SetAsideFiles>::default());
        volumes.entry(key.ok_or(root)).or_default().push(member);
    }
    let mut spaces = BTreeMap::new();
    for members in volumes.values() {
        let Some((_, first, _)) = members.first() else {
            continue;
        };
        let copies = members.iter().map(|it| (it.0, Arc::clone(&it.2)));
        let volume = Arc::new(VolumeSpace::new(kept, first.into(), copies));
        for (root, path, files) in members {
            let space = DirectorySpace::new(path.into(), Arc::clone(&volume), Arc::clone(files));
            spaces.insert(*root, space);
        }
    }
    spaces.into_values().collect()
}

impl Directory {
    /// The account of its volume at the last measurement, which is a few seconds old. Does not access the disk.
    #[must_use]
    pub fn account(&self) -> Option<Account> {
        self.space.volume().latest()
    }

    /// 0 if a tenth of the volume is usable, and more with each halving below that. The steps are coarse, so that
    /// similar directories take new partitions in turn.
    pub(super) fn tightness(&self) -> u32 {
        let of = |it: Balance, planned: u64| {
            let ratio = it.total / 10 / it.usable().saturating_sub(planned).max(1);
            ratio.checked_ilog2().map_or(0, |steps| steps + 1)
        };
        // The partitions of a topic are all placed before the first is created, so the measurement may not show them.
        let count = self.partitions.load(Ordering::Relaxed);
        self.account().map_or(0, |it| {
            let by_inodes = it.inodes.map_or(0, |it| of(it, count * NEW_LOG.inodes));
            of(it.bytes, count * NEW_LOG.bytes).max(by_inodes)
        })
    }

    /// Admits the creation of a log. A refusal does not affect the existing ones. Waits for the disk.
    pub(super) fn admit_log(&self, topic: &str) -> Result<(), Fault> {
        let young =
            (self.created.load(Ordering::Relaxed)).min(self.partitions.load(Ordering::Relaxed));
        let need = NEW_LOG + Footprint::new(0, young * LATER_FILES);
        if !self
            .space
            .volume()
            .has_room(Claim::Replica.in_topic(topic), need)
        {
            return Err(self.space.refusal());
        }
        self.created.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}

impl Directories {
    /// Removes the safety copies beyond their budget from the volume of a directory. Waits for the disk.
    pub(crate) fn keep_budget(&self, directory: &Directory) {
        directory.space.volume().keep_budget();
    }

    /// The reserve file of a directory whose volume can be measured.
    pub(crate) fn reserve_file(&self, directory: &Directory) -> Option<ReserveFile> {
        (directory.account()).map(|_| ReserveFile::new(&self.fs, directory.path()))
    }

    /// The volumes that are short of inodes, which DescribeLogDirs cannot express.
    pub(crate) fn inode_problems(&self) -> impl Iterator<Item = Problem> {
        self.online().filter_map(|directory| {
            let inodes = directory.account()?.scarce_inodes()?;
            let text = format!(
                "The volume of {} has {} of {} inodes left for new segments and partitions. Remove files from it, \
                 delete topics, or raise segment.bytes and segment.ms.",
                Quoted(&directory.path().to_string_lossy()),
                inodes.usable(),
                inodes.total
            );
            Some(Problem::new(Severity::Degraded, "a disk is running out of inodes", text))
        })
    }
}
