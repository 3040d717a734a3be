//! [`Archive`]: the objects of one cluster's backups.
//!
//! ```text
//! ottla/backup/CLUSTER_ID/INCARNATION/
//!     states/TIME                                    a root
//!     parts/TIME-NUMBER                              a pack of parts and pages
//!     packs/TIME-NUMBER                              a pack of small chunks
//!     topics/TOPIC_ID/TIME-PARTITION-OFFSET-RANDOM   a large chunk, or any chunk of version 2
//!     topics/TOPIC_ID/TIME.DIGEST                    the part of a topic, or a page, of version 2
//!     cluster/TIME.DIGEST                            ACLs, quotas or groups of version 2
//!     chunks/TIME-TOPIC_ID-PARTITION-OFFSET-CRC      a chunk of version 1
//! ```
//! `TIME` is in ms since 1970, with 13 digits. [`index`] and [`ottla_objects::holds`] describe the other keys.
//!
//! A job of an earlier release deletes no root of a later version, no part, chunk or segment while such a root exists, and
//! nothing in folders that it does not know.

mod cache;
mod draft;
mod index;
mod load;
mod packs;

use std::{collections::BTreeSet, fmt, ops::Range, sync::Arc};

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

use self::cache::Cache;
pub(crate) use self::{
    draft::{Draft, Parts},
    index::{Index, Marker, Stamp},
    load::Loaded,
    packs::{CONCURRENT_PACKS, Entries},
};
pub(crate) use crate::manifest::{Root, TopicEntry};
use crate::{
    format::{self, Kind},
    manifest::{Folder, PartName, Place},
    pack::PackId,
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

    pub(crate) fn part_key(&self, (folder, PartName { time, digest, slot }): Place) -> String {
        if let Some(slot) = slot {
            return self.key(slot.pack);
        }
        match folder {
            Some(topic) => self.key(format_args!("topics/{topic}/{time:013}.{digest}")),
            None => self.key(format_args!("cluster/{time:013}.{digest}")),
        }
    }

    pub(crate) fn chunk_key(&self, Chunk { name, slot, .. }: &Chunk) -> String {
        if let Some(slot) = slot {
            return self.key(slot.pack);
        }
        let folder = if is_v1_chunk(name) {
            "chunks"
        } else {
            "topics"
        };
        self.key(format_args!("{folder}/{name}"))
    }

    /// The pack, part, chunk or note of these backups that has this key.
    pub(crate) fn object(&self, key: &str) -> Option<Object> {
        let (folder, name) = key.strip_prefix(&self.key(""))?.split_once('/')?;
        let (topic, file) = match folder {
            "deleted" => return Note::parse(key).map(Object::Note),
            "packs" | "parts" => return PackId::parse(folder, name).map(Object::Pack),
            "cluster" => (None, name),
            "topics" => name.split_once('/').map(|it| (Some(it.0), it.1))?,
            "chunks" => (name.split_once('-')?.1.get(..ID_LENGTH), name),
            _ => return None,
        };
        let topic = topic.map(str::parse).transpose().ok()?;
        if let Some((time, digest)) = file.split_once('.') {
            let (time, digest) = (time.parse().ok()?, digest.parse().ok()?);
            return Some(Object::Part(
                topic,
                PartName {
                    time,
                    digest,
                    slot: None,
                },
            ));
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
    Pack(PackId),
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
pub(crate) fn about(key: &str, error: &StoreError) -> StoreError {
    StoreError::because(
        error.reason(),
        format_args!("Cannot use {}: {error}", Escaped(key)),
    )
}

fn unavailable(reason: impl fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, reason)
}

pub(crate) fn random_id() -> Result<Uuid, StoreError> {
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
            (id.key("") == *folder).then(|| Archive::new(bucket, id))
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
    cache: Arc<Cache>,
}

impl From<&Archive> for Endpoint {
    fn from(archive: &Archive) -> Self {
        crate::endpoint_of(&archive.bucket)
    }
}

impl Archive {
    pub(crate) fn new(bucket: Bucket, id: BackupId) -> Self {
        Self {
            bucket,
            id,
            cache: Arc::default(),
        }
    }

    /// The same archive with a cache for the chunks of the topics that it loads.
    pub(crate) fn caching(self) -> Self {
        Self {
            cache: Arc::new(Cache::of_chunks()),
            ..self
        }
    }

    /// The same archive with nothing cached, so that reads also check the stored data keys.
    pub(crate) fn uncached(&self) -> Self {
        Self::new(self.bucket.clone(), self.id.clone())
    }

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

    /// Whether `chunk` is stored and sealed as a new one would be.
    pub(crate) fn is_current(&self, chunk: &Chunk) -> bool {
        (chunk.slot.is_some() || !is_v1_chunk(&chunk.name))
            && chunk.key_pair.as_deref() == self.bucket.key_pair_id()
    }

    /// The batches of a chunk, if they are those that the state names.
    pub(crate) async fn chunk(&self, chunk: &Chunk) -> Result<Bytes, StoreError> {
        if let Some(slot) = chunk.slot {
            return self.checked(chunk, Box::pin(self.entry(slot)).await?);
        }
        let (key, cell) = (self.id.chunk_key(chunk), self.cache.chunk(chunk));
        let read = || async { self.checked(chunk, self.get(Kind::Chunk, &key).await?.1) };
        Box::pin(cell.get_or_try_init(read)).await.cloned()
    }

    fn checked(&self, chunk: &Chunk, batches: Bytes) -> Result<Bytes, StoreError> {
        if (batches.len().saturate(), crc32c(&batches)) != (chunk.size, chunk.checksum) {
            return Err(about(
                &self.id.chunk_key(chunk),
                &corrupt("the checksum of a chunk is wrong"),
            ));
        }
        Ok(batches)
    }

    /// The description of `batches`, as yet without a name or a slot.
    pub(crate) fn new_chunk(&self, offsets: Range<i64>, batches: &[u8]) -> Chunk {
        Chunk {
            name: String::new(),
            slot: None,
            start: offsets.start,
            end: offsets.end,
            size: batches.len().saturate(),
            checksum: crc32c(batches),
            key_pair: self.bucket.key_pair_id().map(str::to_owned),
        }
    }

    /// Writes a chunk to an object of its own, whose form is the same as in version 2.
    pub(crate) async fn put_chunk(
        &self,
        time: i64,
        (topic, partition): (TopicId, i32),
        offsets: Range<i64>,
        batches: &[u8],
    ) -> Result<Chunk, StoreError> {
        let mut chunk = self.new_chunk(offsets, batches);
        chunk.name = format!(
            "{topic}/{time:013}-{partition}-{}-{}",
            chunk.start,
            random_id()?
        );
        let object = format::wrap(Kind::Chunk, Version::V2, batches);
        self.put(&self.id.chunk_key(&chunk), object).await?;
        Ok(chunk)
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

    async fn put(&self, key: &str, object: Vec<u8>) -> Result<(), StoreError> {
        self.bucket.put(key, self.bucket.seal(object.into())?).await
    }
}
