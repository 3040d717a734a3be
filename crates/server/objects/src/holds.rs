//! [`Holds`]: keeps the objects of deleted segments for the backups that name them.
//!
//! ```text
//! ottla/backup/CLUSTER_ID/INCARNATION/leases/TIME-EXPIRY
//! ottla/backup/CLUSTER_ID/INCARNATION/deleted/MANIFEST_KEY.TIME
//! ottla/backup/CLUSTER_ID/INCARNATION/lapsed/TIME
//! ```
//! These objects are empty, so they need no key pair and are never overwritten with other contents.
//!
//! H1  while a cluster's backups have a lease, its brokers leave a note in place of deleting a segment
//! H2  only a segment with a note is ever deleted on behalf of the backups, and its note goes last
//! H3  the writer of the backups renews the lease, so that it outlasts the retention of the newest one
//! H4  a broker ignores the note of a segment that its catalogue lists, as after a rollback of the disks

use bytes::Bytes;
use ottla_tiering::{RemoteSegment, StoreError};
use ottla_types::{TopicId, extensions::objects};

use crate::{Bucket, ObjectKind, ObjectName};

/// The prefix of all backups.
pub const BACKUPS: &str = objects::BACKUPS;
/// The most notes that are held in memory when a lease has run out.
const PAGE: usize = 1000;

/// A cluster id as part of a key. Characters that a key may not have become `_`.
#[must_use]
pub fn cluster_folder(cluster_id: &str) -> String {
    cluster_id.replace(|it: char| !it.is_ascii_alphanumeric() && it != '-', "_")
}

/// The topic whose part or chunk has this key, in the backups of any cluster.
#[must_use]
pub fn backed_up_topic(key: &str) -> Option<TopicId> {
    let rest = key.strip_prefix(BACKUPS)?.splitn(3, '/').nth(2)?;
    rest.strip_prefix("topics/")?
        .split_once('/')?
        .0
        .parse()
        .ok()
}

/// The note that tiered storage has deleted a segment from its catalogue, and left the objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The manifest of the segment.
    pub segment: ObjectName,
    /// The time of the deletion, in ms since 1970.
    pub time: i64,
    key: String,
}

impl Note {
    /// The note with this key, of any cluster.
    #[must_use]
    pub fn parse(key: &str) -> Option<Self> {
        let rest = key.strip_prefix(BACKUPS)?.splitn(3, '/').nth(2)?;
        let (name, time) = rest.strip_prefix("deleted/")?.rsplit_once('.')?;
        Some(Self {
            segment: ObjectName::parse(name)?,
            time: time.parse().ok()?,
            key: key.to_owned(),
        })
    }

    /// Deletes the objects of the segment, and then the note. Does nothing while the segment is in use (H4).
    ///
    /// # Errors
    /// When the store fails or refuses.
    pub async fn release(&self, bucket: &Bucket) -> Result<(), StoreError> {
        if bucket.is_in_use(&self.segment) {
            return Ok(());
        }
        let mut name = self.segment.clone();
        // The manifest goes first, so that it never stands for missing objects.
        for kind in ObjectKind::ALL.into_iter().rev() {
            name.kind = kind;
            bucket.delete(&name.to_string()).await?;
        }
        bucket.delete(&self.key).await
    }
}

/// The request to keep deleted segments. Times are in ms since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    /// The time at which it was written. The newest lease counts.
    pub time: i64,
    /// The time by which all backups have passed their retention.
    pub expiry: i64,
}

/// The leases and notes of one cluster. Each method fails when the store fails or refuses.
#[derive(Clone, Debug)]
pub struct Holds {
    bucket: Bucket,
    prefix: String,
}

impl Holds {
    /// `metadata_topic` is the id of `__remote_log_metadata`.
    #[must_use]
    pub fn new(bucket: Bucket, cluster_id: &str, metadata_topic: TopicId) -> Self {
        let prefix = format!("{BACKUPS}{}/{metadata_topic}/", cluster_folder(cluster_id));
        Self { bucket, prefix }
    }

    /// Leaves the note that `segment` was deleted at `time`.
    pub async fn note(&self, segment: &RemoteSegment, time: i64) -> Result<(), StoreError> {
        let name = ObjectName::of(segment, ObjectKind::Manifest);
        let key = format!("{}deleted/{name}.{time:013}", self.prefix);
        self.bucket.put(&key, Bytes::new()).await
    }

    /// The prefix of all notes.
    #[must_use]
    pub fn notes_prefix(&self) -> String {
        format!("{}deleted/", self.prefix)
    }

    /// The leases, with the newest last.
    pub async fn leases(&self) -> Result<Vec<Lease>, StoreError> {
        let prefix = format!("{}leases/", self.prefix);
        let objects = self.bucket.list(&prefix).await?;
        let leases = objects.iter().filter_map(|object| {
            let (time, expiry) = object.key.strip_prefix(&prefix)?.split_once('-')?;
            Some(Lease {
                time: time.parse().ok()?,
                expiry: expiry.parse().ok()?,
            })
        });
        Ok(leases.collect())
    }

    /// Adds a lease.
    pub async fn renew(&self, time: i64, expiry: i64) -> Result<Lease, StoreError> {
        let lease = Lease { time, expiry };
        self.bucket.put(&self.key_of(lease), Bytes::new()).await?;
        Ok(lease)
    }

    /// The key of a lease.
    #[must_use]
    pub fn key_of(&self, Lease { time, expiry }: Lease) -> String {
        format!("{}leases/{time:013}-{expiry:013}", self.prefix)
    }

    /// The expiry of the last lease that has run out. Earlier backups may have lost their segments.
    pub async fn lapsed_at(&self) -> Result<Option<i64>, StoreError> {
        let prefix = format!("{}lapsed/", self.prefix);
        let objects = self.bucket.list(&prefix).await?;
        let names = objects.iter().filter_map(|it| it.key.strip_prefix(&prefix));
        Ok(names.filter_map(|it| it.parse().ok()).max())
    }

    /// Ends the hold if no lease is valid at `now`, and the previous call has found the same. `seen` has the expired leases
    /// of that call. Returns the number of deleted segments.
    pub async fn expire(
        &self,
        seen: &mut Option<Vec<Lease>>,
        now: i64,
    ) -> Result<usize, StoreError> {
        let (before, leases) = (seen.take(), self.leases().await?);
        *seen = leases
            .last()
            .is_none_or(|it| it.expiry < now)
            .then_some(leases);
        match before {
            Some(expired) if seen.as_ref() == Some(&expired) => self.end(&expired).await,
            _ => Ok(0),
        }
    }

    /// Deletes the noted segments, and then `expired`. Stops if another lease appears.
    async fn end(&self, expired: &[Lease]) -> Result<usize, StoreError> {
        if let Some(last) = expired.last()
            && self.lapsed_at().await? < Some(last.expiry)
        {
            let key = format!("{}lapsed/{:013}", self.prefix, last.expiry);
            self.bucket.put(&key, Bytes::new()).await?;
        }
        let (prefix, mut after) = (self.notes_prefix(), String::new());
        let (mut count, mut refusal) = (0, None);
        loop {
            let mut page = self.bucket.list_after(&prefix, &after, PAGE).await?;
            if self.leases().await?.iter().any(|it| !expired.contains(it)) {
                return Ok(count);
            }
            let notes = Vec::from_iter(page.iter().filter_map(|it| Note::parse(&it.key)));
            for note in notes
                .iter()
                .filter(|it| !self.bucket.is_in_use(&it.segment))
            {
                match note.release(&self.bucket).await {
                    Ok(()) => count += 1,
                    Err(error) if error.reason().is_transient() => return Err(error),
                    Err(error) => refusal = Some(error),
                }
            }
            let Some(last) = page.pop() else { break };
            after = last.key;
        }
        for lease in expired {
            self.bucket.delete(&self.key_of(*lease)).await?;
        }
        refusal.map_or(Ok(count), Err)
    }
}
