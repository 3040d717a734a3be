//! [`Archive`]: the objects of one cluster's backups.
//!
//! ```text
//! ottla/backup/CLUSTER_ID/INCARNATION/
//!     states/TIME                                    a root
//!     cluster/TIME.DIGEST                            ACLs, quotas or groups
//!     topics/TOPIC_ID/TIME.DIGEST                    the part of a topic, or a page
//!     topics/TOPIC_ID/TIME-PARTITION-OFFSET-RANDOM   a chunk
//!     chunks/TIME-TOPIC_ID-PARTITION-OFFSET-CRC      a chunk of version 1
//! ```
//! `TIME` is in ms since 1970, with 13 digits. [`index`] and [`ottla_objects::holds`] describe the other keys.
//!
//! A job of a release that knows only version 1 deletes no root of version 2, no chunk while such a root exists, and nothing
//! in the other folders.

mod draft;
mod index;
mod load;

use std::{collections::BTreeSet, fmt, ops::Range};

use bytes::Bytes;
use ottla_client::relay::Endpoint;
use ottla_objects::{
    Bucket,
    holds::{BACKUPS, Holds, Note, cluster_folder},
};
use ottla_records::crc32c;
use ottla_tiering::{StoreCause, StoreError, StoreErrorKind};
use ottla_types::{Saturate, TopicId, Uuid, text::Escaped};
use tokio::task::spawn_blocking;

pub(crate) use self::{
    draft::{Draft, Links, NewPart, Parts, chunk_hash, segment_hash},
    index::{Index, Marker, Stamp},
    load::Loaded,
};
pub(crate) use crate::manifest::{Root, TopicEntry};
use crate::{
    format::{self, Kind, Stored},
    manifest::{Folder, PartName, digest},
    state::{Chunk, Version},
};

/// The number of small objects that are read, written or deleted at once.
pub(crate) const CONCURRENT_REQUESTS: usize = 16;
/// The length of a UUID in Kafka's base64.
const ID_LENGTH: usize = 22;

/// The name of one cluster's backups.
///
/// A cluster that replaces a lost one often has its id, and must not prune its backups. So the name also has the id of the
/// topic `__remote_log_metadata`, which is new whenever a cluster starts from empty disks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupId {
    cluster: String,
    incarnation: Uuid,
}

impl BackupId {
    /// Creates the name. Characters of the cluster id that a key may not have become `_`.
    #[must_use]
    pub fn new(cluster_id: &str, metadata_topic: TopicId) -> Self {
        Self {
            cluster: cluster_folder(cluster_id),
            incarnation: metadata_topic,
        }
    }

    pub(crate) fn key(&self, rest: impl fmt::Display) -> String {
        format!("{BACKUPS}{self}/{rest}")
    }

    pub(crate) fn state_key(&self, time: i64) -> String {
        self.key(format_args!("states/{time:013}"))
    }

    pub(crate) fn part_key(
        &self,
        (folder, PartName { time, digest }): (Folder, PartName),
    ) -> String {
        match folder {
            Some(topic) => self.key(format_args!("topics/{topic}/{time:013}.{digest}")),
            None => self.key(format_args!("cluster/{time:013}.{digest}")),
        }
    }

    pub(crate) fn chunk_key(&self, name: &str) -> String {
        let folder = if is_v1_chunk(name) {
            "chunks"
        } else {
            "topics"
        };
        self.key(format_args!("{folder}/{name}"))
    }

    /// The part, chunk or note of these backups that has this key.
    pub(crate) fn object(&self, key: &str) -> Option<Object> {
        let (folder, name) = key.strip_prefix(&self.key(""))?.split_once('/')?;
        let (topic, file) = match folder {
            "deleted" => return Note::parse(key).map(Object::Note),
            "cluster" => (None, name),
            "topics" => name.split_once('/').map(|it| (Some(it.0), it.1))?,
            "chunks" => (name.split_once('-')?.1.get(..ID_LENGTH), name),
            _ => return None,
        };
        let topic = topic.map(str::parse).transpose().ok()?;
        if let Some((time, digest)) = file.split_once('.') {
            let (time, digest) = (time.parse().ok()?, digest.parse().ok()?);
            return Some(Object::Part(topic, PartName { time, digest }));
        }
        Some(Object::Chunk {
            topic: topic?,
            time: file.split_once('-')?.0.parse().ok()?,
            name: name.to_owned(),
            is_v1: is_v1_chunk(name),
        })
    }
}

/// Whether a chunk was written in version 1. Later names begin with the folder of their topic.
fn is_v1_chunk(name: &str) -> bool {
    !name.contains('/')
}

/// An object that stays while a state needs it.
#[derive(Debug)]
pub(crate) enum Object {
    Part(Folder, PartName),
    Chunk {
        topic: TopicId,
        time: i64,
        name: String,
        is_v1: bool,
    },
    Note(Note),
}

impl fmt::Display for BackupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.cluster, self.incarnation)
    }
}

/// Whether the error is a fact about an object, so that another attempt would end the same way.
pub(crate) const fn is_lasting(error: &StoreError) -> bool {
    matches!(
        error.kind(),
        StoreErrorKind::NotFound | StoreErrorKind::Corrupt
    )
}

/// Whether the error is [lasting](is_lasting), or the store refuses the object.
pub(crate) const fn is_unreadable(error: &StoreError) -> bool {
    is_lasting(error) || matches!(error.reason(), StoreCause::Refused)
}

/// Adds the key to an error about the contents of an object.
fn about(key: &str, error: &StoreError) -> StoreError {
    StoreError::because(
        error.reason(),
        format_args!("Cannot use {}: {error}", Escaped(key)),
    )
}

fn unavailable(reason: impl fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, reason)
}

fn random_id() -> Result<Uuid, StoreError> {
    let mut id = Uuid::default();
    getrandom::fill(&mut id.0).map_err(unavailable)?;
    Ok(id)
}

/// The archives of all clusters, including those without a state.
pub(crate) async fn archives(bucket: &Bucket) -> Result<Vec<Archive>, StoreError> {
    let mut archives = Vec::new();
    for cluster in bucket.list_level(BACKUPS).await?.folders {
        let folders = bucket.list_level(&cluster).await?.folders;
        archives.extend(folders.iter().filter_map(|folder| {
            let (cluster, rest) = folder.strip_prefix(BACKUPS)?.split_once('/')?;
            let id = BackupId::new(cluster, rest.strip_suffix('/')?.parse().ok()?);
            let bucket = bucket.clone();
            (id.key("") == *folder).then_some(Archive { bucket, id })
        }));
    }
    Ok(archives)
}

/// The names of the backups that have a state.
pub(crate) async fn backups(bucket: &Bucket) -> Result<Vec<BackupId>, StoreError> {
    let mut ids = Vec::new();
    for archive in archives(bucket).await? {
        if !archive.state_times().await?.is_empty() {
            ids.push(archive.id);
        }
    }
    Ok(ids)
}

pub(crate) fn corrupt(reason: impl fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, reason)
}

#[derive(Clone, Debug)]
pub(crate) struct Archive {
    pub(crate) bucket: Bucket,
    pub(crate) id: BackupId,
}

impl From<&Archive> for Endpoint {
    fn from(archive: &Archive) -> Self {
        crate::endpoint_of(&archive.bucket)
    }
}

impl Archive {
    /// A failure of the bucket that has its own wording.
    pub(crate) fn failure(&self, cause: &StoreError, text: String) -> crate::Error {
        crate::Error::of(cause.clone()).at(self).reworded(text)
    }

    pub(crate) fn holds(&self) -> Holds {
        Holds::new(self.bucket.clone(), &self.id.cluster, self.id.incarnation)
    }

    /// The times of all kept states, in ascending order.
    pub(crate) async fn state_times(&self) -> Result<Vec<i64>, StoreError> {
        Ok(self.index().await?.states.into_keys().collect())
    }

    /// The topics that were erased from the state at `time`.
    pub(crate) async fn erased(&self, time: i64) -> Result<BTreeSet<TopicId>, StoreError> {
        Ok(self
            .index_from(time)
            .await?
            .erased_topics()
            .into_keys()
            .collect())
    }

    pub(crate) async fn root(&self, time: i64) -> Result<Root, StoreError> {
        let key = self.id.state_key(time);
        let (version, contents) = match self.get(Kind::State, &key).await {
            Err(error) if error.reason() == StoreCause::Missing => {
                let erased = StoreError::because(StoreCause::Missing, "it was erased");
                let is_erased = self.index_from(time).await?.is_erased(time);
                return Err(if is_erased { erased } else { error });
            }
            result => result?,
        };
        match format::decode_root(&contents, version) {
            Ok(root) if root.time == time => Ok(root),
            Ok(_) => Err(about(
                &key,
                &corrupt("it has the contents of another state"),
            )),
            Err(error) => Err(about(&key, &corrupt(error))),
        }
    }

    /// The bytes of a part, if they have the digest in its name.
    pub(crate) async fn part_contents(
        &self,
        salt: Uuid,
        place: (Folder, PartName),
    ) -> Result<Bytes, StoreError> {
        let key = self.id.part_key(place);
        let (_, contents) = self.get(Kind::Part, &key).await?;
        if digest(salt, &contents) != place.1.digest {
            return Err(about(&key, &corrupt("it has the contents of another part")));
        }
        Ok(contents)
    }

    pub(crate) async fn part<T: Stored>(
        &self,
        salt: Uuid,
        place: (Folder, PartName),
    ) -> Result<T, StoreError> {
        let decoded = format::decode(&self.part_contents(salt, place).await?, Version::V2);
        decoded.map_err(|error| about(&self.id.part_key(place), &corrupt(error)))
    }

    /// Whether `chunk` is stored and sealed as a new one would be.
    pub(crate) fn is_current(&self, chunk: &Chunk) -> bool {
        !is_v1_chunk(&chunk.name) && chunk.key_pair.as_deref() == self.bucket.key_pair_id()
    }

    /// The batches of a chunk, if they are those that the state names.
    pub(crate) async fn chunk(&self, chunk: &Chunk) -> Result<Bytes, StoreError> {
        let key = self.id.chunk_key(&chunk.name);
        let (_, batches) = self.get(Kind::Chunk, &key).await?;
        if (batches.len().saturate(), crc32c(&batches)) != (chunk.size, chunk.checksum) {
            return Err(about(
                &key,
                &corrupt("it has the contents of another chunk"),
            ));
        }
        Ok(batches)
    }

    pub(crate) async fn put_chunk(
        &self,
        time: i64,
        (topic, partition): (TopicId, i32),
        offsets: Range<i64>,
        batches: &[u8],
    ) -> Result<Chunk, StoreError> {
        let (start, checksum) = (offsets.start, crc32c(batches));
        let name = format!("{topic}/{time:013}-{partition}-{start}-{}", random_id()?);
        self.put(Kind::Chunk, &self.id.chunk_key(&name), batches)
            .await?;
        Ok(Chunk {
            name,
            start,
            end: offsets.end,
            size: batches.len().saturate(),
            checksum,
            key_pair: self.bucket.key_pair_id().map(str::to_owned),
        })
    }

    /// Deletes the object with this key, and for a note also its segment.
    pub(crate) async fn delete(&self, key: &str) -> Result<(), StoreError> {
        match Note::parse(key) {
            Some(note) => note.release(&self.bucket).await,
            None => self.bucket.delete(key).await,
        }
    }

    async fn get(&self, kind: Kind, key: &str) -> Result<(Version, Bytes), StoreError> {
        let (stored, bucket) = (self.bucket.get(key).await?, self.bucket.clone());
        // The private key takes milliseconds, for which the thread must stay free for other tasks.
        let object = match bucket.is_encrypted() {
            true => spawn_blocking(move || bucket.unseal(stored))
                .await
                .map_err(unavailable)?,
            false => bucket.unseal(stored),
        };
        let object = object.map_err(|it| about(key, &it))?;
        let (version, contents) = format::open(kind, &object).map_err(|it| about(key, &it))?;
        Ok((version, object.slice_ref(contents)))
    }

    async fn put(&self, kind: Kind, key: &str, contents: &[u8]) -> Result<(), StoreError> {
        let object = self
            .bucket
            .seal(format::wrap(kind, Version::V2, contents).into())?;
        self.bucket.put(key, object).await
    }
}
