//! [`Archive`]: the objects of one cluster's backups.
//!
//! ```text
//! ottla/backup/CLUSTER_ID/INCARNATION/states/TIME
//! ottla/backup/CLUSTER_ID/INCARNATION/chunks/TIME-TOPIC_ID-PARTITION-OFFSET-CHECKSUM
//! ```
//! `TIME` is in ms since 1970, with 13 digits.

use std::{fmt, ops::Range};

use bytes::Bytes;
use ottla_objects::Bucket;
use ottla_records::crc32c;
use ottla_tiering::{StoreError, StoreErrorKind};
use ottla_types::{Saturate, TopicId, Uuid};

use crate::{
    format::{self, Kind},
    state::{Chunk, State},
};

const PREFIX: &str = "ottla/backup/";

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
        let is_plain = |it: char| it.is_ascii_alphanumeric() || it == '-';
        let cluster = cluster_id.replace(|it| !is_plain(it), "_");
        Self {
            cluster,
            incarnation: metadata_topic,
        }
    }

    /// The backup and the time of the state with this key.
    pub(crate) fn of_state_key(key: &str) -> Option<(Self, i64)> {
        let (cluster, rest) = key.strip_prefix(PREFIX)?.split_once('/')?;
        let (incarnation, time) = rest.split_once("/states/")?;
        let id = Self::new(cluster, incarnation.parse().ok()?);
        let time = time.parse().ok()?;
        (id.state_key(time) == key).then_some((id, time))
    }

    pub(crate) fn state_key(&self, time: i64) -> String {
        format!("{PREFIX}{self}/states/{time:013}")
    }

    pub(crate) fn chunk_key(&self, name: &str) -> String {
        format!("{PREFIX}{self}/chunks/{name}")
    }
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

pub(crate) fn corrupt(reason: impl fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, reason)
}

#[derive(Clone, Debug)]
pub(crate) struct Archive {
    pub(crate) bucket: Bucket,
    pub(crate) id: BackupId,
}

impl Archive {
    /// The times of all states, in ascending order.
    pub(crate) async fn state_times(&self) -> Result<Vec<i64>, StoreError> {
        let prefix = format!("{PREFIX}{}/states/", self.id);
        let objects = self.bucket.list(&prefix).await?;
        let states = objects.iter().map(|it| BackupId::of_state_key(&it.key));
        let mut times = Vec::from_iter(states.flatten().map(|(_, time)| time));
        times.sort_unstable();
        Ok(times)
    }

    /// The name and time of each chunk.
    pub(crate) async fn chunk_names(&self) -> Result<Vec<(String, i64)>, StoreError> {
        let prefix = self.id.chunk_key("");
        let objects = self.bucket.list(&prefix).await?;
        let chunks = objects.iter().filter_map(|object| {
            let name = object.key.strip_prefix(&prefix)?;
            Some((name.to_owned(), name.split_once('-')?.0.parse().ok()?))
        });
        Ok(chunks.collect())
    }

    pub(crate) async fn state(&self, time: i64) -> Result<State, StoreError> {
        let contents = self.get(Kind::State, &self.id.state_key(time)).await?;
        let state = format::decode_state(&contents).map_err(corrupt)?;
        if state.time != time {
            return Err(corrupt("it has the contents of another state"));
        }
        Ok(state)
    }

    pub(crate) async fn put_state(&self, state: &State) -> Result<(), StoreError> {
        let contents = format::encode_state(state).map_err(corrupt)?;
        let key = self.id.state_key(state.time);
        self.put(Kind::State, &key, &contents).await
    }

    /// The batches of a chunk, if they are those that the state names.
    pub(crate) async fn chunk(&self, chunk: &Chunk) -> Result<Bytes, StoreError> {
        let key = self.id.chunk_key(&chunk.name);
        let batches = self.get(Kind::Chunk, &key).await?;
        if (batches.len().saturate(), crc32c(&batches)) != (chunk.size, chunk.checksum) {
            return Err(corrupt("it has the contents of another chunk"));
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
        let name = format!("{time:013}-{topic}-{partition}-{start}-{checksum:08x}");
        self.put(Kind::Chunk, &self.id.chunk_key(&name), batches)
            .await?;
        Ok(Chunk {
            name,
            start,
            end: offsets.end,
            size: batches.len().saturate(),
            checksum,
        })
    }

    async fn get(&self, kind: Kind, key: &str) -> Result<Bytes, StoreError> {
        let object = self.bucket.unseal(self.bucket.get(key).await?)?;
        let contents = format::open(kind, &object).map_err(corrupt)?;
        Ok(object.slice_ref(contents))
    }

    async fn put(&self, kind: Kind, key: &str, contents: &[u8]) -> Result<(), StoreError> {
        let object = self.bucket.seal(format::wrap(kind, contents).into())?;
        self.bucket.put(key, object).await
    }
}
