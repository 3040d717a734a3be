//! Keeps copies out of the target's system topics, and the target's registry out of a copy of the source's.
//!
//! Two registries give out the same ids. So a registry's topic is copied only into one without schemas of the target's
//! registry. The copy is marked, which makes that registry read-only.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    AlterConfig, AutoOffsetReset, ClientError, ConfigResource, Consumer, ConsumerConfig,
    Decompressor, ErrorCode, Isolation, OffsetSpec, PartitionBatches, TopicPartition,
};
use ottla_records::{AnyBatch, BatchError};
use ottla_types::system_topics::{
    DEFAULT_REGISTRY_TOPIC, HIGHEST_SCHEMA_ID, Identity, OWNER, REGISTRY, REGISTRY_COPY,
    SystemTopic, is_registry_noop, is_registry_producer,
};
use tokio::time::timeout;

use super::{Shared, internal::is_mark_refused};

const POLL_LIMIT: Duration = Duration::from_millis(200);

/// The reason why a topic is not copied.
#[derive(Debug)]
pub(super) enum Objection {
    /// The remote topic holds this state of the target.
    Owned(&'static str),
    /// The owner of the remote topic is unknown.
    Unchecked(ClientError),
}

impl From<ClientError> for Objection {
    fn from(error: ClientError) -> Self {
        Self::Unchecked(error)
    }
}

impl Objection {
    pub(super) fn explain(&self, remote: &str) -> String {
        match self {
            Self::Owned(holds) => format!(
                "It is not copied, since the target's topic {remote} holds {holds}. Add it to topics.exclude. Schemas can be \
                 copied with `ottla schemas import`, which reports conflicting ids."
            ),
            Self::Unchecked(error) => {
                format!("The owner of the remote topic {remote} cannot be checked: {error}")
            }
        }
    }
}

/// Checks existing remote topics. `topics` has the names on the source and on the target; the result has the former.
pub(super) async fn check(
    shared: &Shared,
    topics: &[(Arc<str>, Arc<str>)],
) -> BTreeMap<Arc<str>, Result<(), Objection>> {
    let (names, remotes): (Vec<_>, Vec<_>) = topics.iter().map(|it| (&*it.0, &*it.1)).unzip();
    let (sources, targets) = tokio::join!(
        shared.source.system_topics(&names),
        shared.target.system_topics(&remotes)
    );
    let mut results = BTreeMap::new();
    for ((name, remote), rows) in topics.iter().zip(sources.into_iter().zip(targets)) {
        let is_registry = |row: &SystemTopic| {
            name == remote && matches!(row.identity, Identity::Mark(REGISTRY | REGISTRY_COPY))
        };
        let result = match rows {
            (_, Ok(Some(row))) if row.identity == Identity::Mark(REGISTRY_COPY) => Ok(()),
            (_, Ok(Some(row))) => Err(Objection::Owned(row.holds)),
            (Err(error), _) | (_, Err(error)) => Err(error.into()),
            (Ok(source), Ok(None))
                if &**remote == DEFAULT_REGISTRY_TOPIC || source.is_some_and(is_registry) =>
            {
                reserve(shared, remote).await
            }
            _ => Ok(()),
        };
        results.insert(Arc::clone(name), result);
    }
    results
}

/// Marks `remote` as the copy of a registry's topic, unless the target's registry has used it.
async fn reserve(shared: &Shared, remote: &str) -> Result<(), Objection> {
    let topic = [ConfigResource::topic(remote)];
    let mut keys = Vec::new();
    for entries in shared
        .target
        .describe_config_keys(&topic, &[OWNER, HIGHEST_SCHEMA_ID])
        .await
    {
        keys.extend(entries?.into_iter().map(|it| it.name));
    }
    let has = |key| keys.iter().any(|it| it == key);
    let patience = shared.target.cluster().config().api_timeout;
    let late = |_| ClientError::Timeout(format!("Timed out reading {remote}.").into());
    // On Apache Kafka the topic has neither setting, and only its records show their writer.
    if has(HIGHEST_SCHEMA_ID)
        || timeout(patience, has_own_schemas(shared, remote))
            .await
            .map_err(late)??
    {
        return Err(Objection::Owned(
            "the ids of the target's own schema registry",
        ));
    }
    if has(OWNER) {
        return Ok(());
    }
    match shared
        .target
        .alter_configs(&topic[0], &[AlterConfig::set(OWNER, REGISTRY_COPY)])
        .await
    {
        Err(error) if is_mark_refused(&error) => {
            tracing::debug!("The topic {remote} cannot be marked as a copy: {error}");
            Ok(())
        }
        result => Ok(result?),
    }
}

/// Whether Ottla's registry has written a change to `remote`.
async fn has_own_schemas(shared: &Shared, remote: &str) -> Result<bool, ClientError> {
    let partition = [TopicPartition::new(remote, 0)];
    let ends = shared
        .target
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
    let mut consumer = Consumer::new(
        shared.context.flow.target.consumer.connector.clone(),
        config,
    );
    consumer.assign(partition.clone());
    let corrupt = |error: BatchError| {
        ClientError::api_with(ErrorCode::CORRUPT_MESSAGE, Some(&error.to_string()))
    };
    while consumer.position(&partition[0]).unwrap_or(0) < end {
        for batches in consumer.poll(POLL_LIMIT).await? {
            if has_own_change(&batches).map_err(corrupt)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn has_own_change(batches: &PartitionBatches) -> Result<bool, BatchError> {
    let mut decompressor = Decompressor::new();
    for batch in batches.batches() {
        if let (AnyBatch::V2(batch), _) = batch?
            && is_registry_producer(batch.producer_id().0)
        {
            for record in batch.records(&mut decompressor)? {
                if !record?.key.is_some_and(is_registry_noop) {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}
