//! The versions in a registry's topic, as hashes, for a comparison with another such topic.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    time::Duration,
};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, Consumer, ConsumerConfig, Decompressor, ErrorCode,
    Isolation, OffsetSpec, PartitionBatches, TopicPartition,
};
use ottla_records::{AnyBatch, BatchError};
use ottla_types::system_topics::{is_registry_noop, is_registry_producer};
use serde_json::Value;
use tokio::time::timeout;

use crate::config::Side;

const POLL_LIMIT: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Schema {
    /// The hash of the id and its context.
    id: u64,
    text: u64,
}

#[derive(Default)]
pub(super) struct Contents {
    /// Whether Ottla's registry has written a change to this very topic.
    pub(super) has_own_change: bool,
    /// The last record of each subject and version number. `None` is a tombstone.
    versions: BTreeMap<u64, Option<Schema>>,
    /// The schemas of all records, including replaced ones.
    history: BTreeSet<Schema>,
}

impl Contents {
    pub(super) async fn read(admin: &Admin, side: &Side, topic: &str) -> Result<Self, ClientError> {
        let partition = [TopicPartition::new(topic, 0)];
        let ends = admin
            .list_offsets(&partition, OffsetSpec::Latest, Isolation::ReadUncommitted)
            .await?;
        let end = *ends
            .get(&partition[0])
            .ok_or_else(|| ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))?;
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadUncommitted,
            allow_auto_create: false,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(side.consumer.connector.clone(), config);
        consumer.assign(partition.clone());
        let corrupt = |error: BatchError| {
            ClientError::api_with(ErrorCode::CORRUPT_MESSAGE, Some(&error.to_string()))
        };
        let read = async {
            let mut contents = Self::default();
            while consumer.position(&partition[0]).unwrap_or(0) < end {
                for batches in consumer.poll(POLL_LIMIT).await? {
                    contents.add_batches(&batches).map_err(corrupt)?;
                }
            }
            Ok(contents)
        };
        let late = |_| ClientError::Timeout(format!("Timed out reading {topic}.").into());
        timeout(admin.cluster().config().api_timeout, read)
            .await
            .map_err(late)?
    }

    fn add_batches(&mut self, batches: &PartitionBatches) -> Result<(), BatchError> {
        let mut decompressor = Decompressor::new();
        for batch in batches.batches() {
            if let (AnyBatch::V2(batch), true) = batch? {
                let is_own = is_registry_producer(batch.producer_id().0);
                for record in batch.records(&mut decompressor)? {
                    let record = record?;
                    let key = record.key.unwrap_or_default();
                    self.has_own_change |= is_own && !is_registry_noop(key);
                    self.add(key, record.value);
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, key: &[u8], value: Option<&[u8]>) {
        // Registries skip records that are not JSON.
        let parse = |bytes| serde_json::from_slice::<Value>(bytes).unwrap_or_default();
        let key = parse(key);
        let Some(subject) = key["subject"]
            .as_str()
            .filter(|_| key["keytype"] == "SCHEMA")
        else {
            return;
        };
        let context = subject
            .strip_prefix(":.")
            .and_then(|it| it.split(':').next());
        let schema = value.map(parse).map(|it| Schema {
            id: hash((context.unwrap_or_default(), it["id"].as_i64())),
            text: hash(it["schema"].as_str()),
        });
        self.history.extend(schema);
        self.versions
            .insert(hash((subject, key["version"].as_i64())), schema);
    }

    pub(super) fn has_schemas(&self) -> bool {
        self.versions.values().any(Option::is_some)
    }

    /// Whether an id has another meaning in `source`.
    pub(super) fn conflicts_with(&self, source: &Self) -> bool {
        let ids = BTreeSet::from_iter(source.history.iter().map(|it| it.id));
        let mut schemas = self.versions.values().flatten();
        schemas.any(|it| ids.contains(&it.id) && !source.history.contains(it))
    }

    /// Whether `source` has, or has deleted, each of the schemas.
    pub(super) fn is_part_of(&self, source: &Self) -> bool {
        self.versions.iter().all(|(place, schema)| {
            schema.is_none_or(|it| source.history.contains(&it))
                || source.versions.get(place) == Some(&None)
        })
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
