//! [`DirectorySpace`]: the writes that a log directory refuses for lack of space. Its partitions share this state.

use std::{
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_storage::{
    Fault,
    broker::{Account, AppendError, Footprint},
};
use ottla_types::{
    Now,
    system_topics::{CATALOGUE_TOPIC, is_kafka_internal},
};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::{Claim, Partition, SetAsideFiles, VolumeSpace, volume_space::SEGMENT_FILES};

/// The space of a log directory.
#[derive(Debug)]
pub(crate) struct DirectorySpace {
    path: PathBuf,
    volume: Arc<VolumeSpace>,
    set_aside: Arc<SetAsideFiles>,
    /// The highest claim that was refused since the last check that has found space for it.
    refused: Mutex<Option<Claim>>,
    /// Whether the node has yet to react to a change of `refused`.
    has_changed: AtomicBool,
}

impl Claim {
    /// The claim of a write to `topic`. Offset commits and the end of transactions must go on, and uploads free space.
    pub(crate) fn in_topic(self, topic: &str) -> Self {
        match is_kafka_internal(topic) || topic == CATALOGUE_TOPIC {
            true => Self::Coordinator,
            false => self,
        }
    }
}

impl DirectorySpace {
    pub(crate) const fn new(
        path: PathBuf,
        volume: Arc<VolumeSpace>,
        set_aside: Arc<SetAsideFiles>,
    ) -> Self {
        Self {
            path,
            volume,
            set_aside,
            refused: Mutex::new(None),
            has_changed: AtomicBool::new(false),
        }
    }

    pub(crate) fn volume(&self) -> &VolumeSpace {
        &self.volume
    }

    pub(crate) fn set_aside(&self) -> &SetAsideFiles {
        &self.set_aside
    }

    /// Like [`VolumeSpace::admit`], and records a refusal.
    pub(crate) fn admit(
        &self,
        bytes: u64,
        purpose: impl FnOnce() -> (Claim, bool),
    ) -> Result<(), Fault> {
        self.volume.admit(bytes, purpose).map_err(|claim| {
            self.change(|refused| refused.max(Some(claim)));
            self.refusal()
        })
    }

    /// The error for a write that would take too much of the reserve.
    pub(crate) fn refusal(&self) -> Fault {
        let text = "No space left on the volume, apart from its reserve of bytes and inodes";
        let error = io::Error::new(io::ErrorKind::StorageFull, text);
        Fault::new("write to", &self.path, error)
    }

    /// Whether a write with this claim or a higher one was refused, and no check has found enough space since.
    pub(crate) fn refuses(&self, claim: Claim) -> bool {
        *self.refused.lock() >= Some(claim)
    }

    /// Whether producers are refused.
    pub(crate) fn is_full(&self) -> bool {
        self.refuses(Claim::Producer)
    }

    /// Records that the file system itself has refused a write.
    pub(crate) fn note_exhausted(&self) {
        self.change(|_| Some(Claim::Coordinator));
    }

    /// Records that there is space for all claims above `lacking`.
    pub(crate) fn note_space(&self, lacking: Option<Claim>) {
        self.change(|refused| refused.min(lacking));
    }

    fn change(&self, change: impl FnOnce(Option<Claim>) -> Option<Claim>) {
        let mut refused = self.refused.lock();
        let (before, after) = (*refused, change(*refused));
        *refused = after;
        drop(refused);
        self.has_changed.fetch_or(before != after, Ordering::AcqRel);
        let path = self.path.display();
        match (before, after) {
            (None, Some(_)) => warn!(
                "The disk of log directory {path} is full. Its partitions move to other in-sync replicas; \
                 those that cannot move serve reads and refuse producers. Enlarge the disk, lower retention, \
                 or move partitions away. `ottla health` has the details."
            ),
            (Some(_), None) => info!("The disk of log directory {path} has space again."),
            _ => {}
        }
    }

    /// The bytes that producers may still write; 0 if one was refused, and no inodes are left for a segment.
    pub(crate) fn usable_bytes(&self, account: &Account) -> u64 {
        match self.is_full() && !Claim::Producer.fits(account, Footprint::new(0, SEGMENT_FILES)) {
            true => 0,
            false => account.bytes.usable(),
        }
    }

    pub(crate) fn has_changed(&self) -> bool {
        self.has_changed.load(Ordering::Acquire)
    }

    /// Returns whether the state has changed since the last call.
    pub(crate) fn take_change(&self) -> bool {
        self.has_changed.swap(false, Ordering::AcqRel)
    }
}

impl Partition {
    /// Admits an append of `bytes` to the log. May wait for the disk.
    pub(super) fn claim_space(
        &self,
        now: Now,
        claim: Claim,
        bytes: u64,
    ) -> Result<(), AppendError> {
        let log = self.log.load();
        log.check_cut_stored()?;
        if !log.has_grown.load(Ordering::Relaxed) && !log.has_grown.swap(true, Ordering::Relaxed) {
            log.space.volume.note_growth(&log);
        }
        if !log.is_written.load(Ordering::Relaxed) {
            log.is_written.store(true, Ordering::Relaxed);
        }
        let admitted = log.space.admit(bytes, || {
            (
                claim.in_topic(self.topic()),
                log.log.is_about_to_roll(now, bytes),
            )
        });
        admitted.map_err(AppendError::NoSpace)
    }

    /// Whether a follower should stop fetching, since it has no space for records. It first has to learn that the records
    /// it has are committed, or retention could not remove them.
    pub(crate) fn waits_for_space(&self) -> bool {
        let log = self.log.load();
        log.space.refuses(Claim::Replica.in_topic(self.topic()))
            && self.high_watermark() >= log.log.log_end_offset()
    }

    /// Whether an append was attempted since the last call.
    pub(crate) fn take_written(&self) -> bool {
        let log = self.log.load();
        log.is_written.load(Ordering::Relaxed) && log.is_written.swap(false, Ordering::Relaxed)
    }

    /// The space of the log directory.
    pub(crate) fn directory_space(&self) -> Arc<DirectorySpace> {
        Arc::clone(&self.log.load().space)
    }
}
