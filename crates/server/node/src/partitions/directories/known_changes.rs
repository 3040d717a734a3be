//! The [changes of settings](ottla_metadata::changes) that this broker and the bucket know of, and the decision whether
//! records may be deleted under the settings of an image.
//!
//! O1  a change is stored in each log directory before its image is published, unless that disk is slow or full
//! O2  while the metadata lacks a change, no later one replaces it in the log directories or in the bucket

use ottla_metadata::{Image, changes};
use ottla_storage::broker::directory::inventory::last_change;
use ottla_types::{Uuid, WallMs};
use parking_lot::Mutex;
use tracing::warn;

use super::{Directories, Directory};
use crate::{context::has_metadata, support::with_causes};

/// The progress of the first read of the bucket's latest change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum BucketChange {
    /// The cluster uses no bucket.
    #[default]
    Unused,
    Awaited,
    /// The store has failed so far.
    Unreadable,
    Read(Option<WallMs>),
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct KnownChanges {
    /// The latest change in the log directories at the start, or in a published image.
    own: Option<WallMs>,
    bucket: BucketChange,
    /// The change that the log directories are to store.
    wanted: Option<WallMs>,
}

/// The file of one log directory.
#[derive(Debug, Default)]
pub(super) struct StoredChange {
    /// The time in the file. It is locked during a write.
    stored: Mutex<Option<WallMs>>,
    /// The latest time whose write has ended, with or without success.
    attempted: Mutex<Option<WallMs>>,
}

impl StoredChange {
    pub(super) const fn new(time: Option<WallMs>) -> Self {
        Self {
            stored: Mutex::new(time),
            attempted: Mutex::new(time),
        }
    }
}

impl KnownChanges {
    pub(super) fn found_in(directories: &[Directory]) -> Self {
        let stored = directories.iter().map(|it| *it.last_change.stored.lock());
        Self {
            own: stored.max().flatten(),
            ..Self::default()
        }
    }
}

impl Directories {
    /// The latest change that this broker or the bucket knows of, and that `image` lacks.
    pub(crate) fn lacked_change(&self, image: &Image) -> Option<WallMs> {
        let known = *self.known_changes.lock();
        let in_bucket = match known.bucket {
            BucketChange::Read(time) => time,
            _ => None,
        };
        let all = known.own.into_iter().chain(in_bucket);
        all.filter(|it| changes::lacks(image, *it)).max()
    }

    /// The latest change that `image` is known to lack, on the word of any broker.
    pub(crate) fn lost_change(&self, image: &Image) -> Option<WallMs> {
        changes::reported_loss(image).max(self.lacked_change(image))
    }

    /// Whether retention, compaction and the expiry of deleted topics may follow the settings of `image`. An outage of the store
    /// does not hold them up.
    pub(crate) fn may_delete(&self, image: &Image) -> bool {
        self.bucket_change() != BucketChange::Awaited
            && has_metadata(image)
            && self.lost_change(image).is_none()
    }

    /// Like [`Self::may_delete`], for remote segments.
    pub(crate) fn may_delete_remote(&self, image: &Image) -> bool {
        matches!(self.bucket_change(), BucketChange::Read(_)) && self.may_delete(image)
    }

    pub(crate) fn bucket_change(&self) -> BucketChange {
        self.known_changes.lock().bucket
    }

    pub(crate) fn set_bucket_change(&self, change: BucketChange) {
        self.known_changes.lock().bucket = change;
    }

    /// Orders the log directories to store the latest change of an image that is about to be published (O1, O2).
    pub(crate) fn expect_change(&self, image: &Image) {
        if self.lost_change(image).is_none() {
            self.known_changes.lock().wanted = changes::last(image);
        }
    }

    /// Notes that the image of the last [`Self::expect_change`] is published.
    pub(crate) fn note_published_change(&self) {
        let mut known = self.known_changes.lock();
        known.own = known.own.max(known.wanted);
    }

    /// The log directories that have yet to try [`Self::store_change`].
    pub(crate) fn directories_with_change(&self) -> impl Iterator<Item = Uuid> {
        let wanted = self.known_changes.lock().wanted;
        let usable = self.online().filter(|it| !it.is_unconfirmed());
        let behind = usable.filter(move |it| *it.last_change.attempted.lock() < wanted);
        behind.map(Directory::id)
    }

    /// Writes the latest change into a log directory, if it has an earlier one. A failure is logged.
    pub(crate) fn store_change(&self, directory: &Directory) {
        let mut stored = directory.last_change.stored.lock();
        let wanted = self.known_changes.lock().wanted;
        let is_usable = directory.is_online() && !directory.is_unconfirmed();
        if let Some(time) = wanted.filter(|_| is_usable && wanted > *stored) {
            match last_change::write(&*self.fs, directory.path(), time) {
                Ok(()) => *stored = wanted,
                Err(error) => warn!(
                    "{}. Until a checkpoint writes it, a start from older metadata may go unnoticed.",
                    with_causes(&error)
                ),
            }
            *directory.last_change.attempted.lock() = wanted;
        }
    }
}
