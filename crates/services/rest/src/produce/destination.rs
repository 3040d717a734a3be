//! The check of records before a request creates a topic or registers a schema.
//!
//! A request that is then refused would leave an empty topic behind, often with a misspelt name, or a schema with which all
//! later ones must be compatible. So the proxy first makes the checks of the topic's leader, and goes on only if a record
//! passes them.

use ottla_client::{
    ClientError, ConfigResource, ErrorCode, NewTopic, ProduceRecord, TimestampType, Uuid,
    relay::produce_once,
};
use ottla_records::{
    BatchBuilder, Decompressor, RecordDraft, WallMs,
    validate::{Rules, validate_produce_batch},
};
use ottla_types::Saturate;
use tokio::time::Instant;
use tracing::debug;

use crate::{
    backend::CALL_TIMEOUT,
    caller::Caller,
    error::{Refusal, Result, refusal},
    topics::Topic,
};

/// A topic as it is, or as the brokers would create it.
pub(super) struct Destination<'a> {
    name: &'a str,
    is_missing: bool,
    /// `None` if the cluster does not tell the caller. Only partition 0 is then certain to exist.
    partitions: Option<i32>,
    /// If the cluster does not tell the caller, they are Kafka's defaults for a missing topic, and `None` for another.
    rules: Option<Rules>,
}

impl<'a> Destination<'a> {
    /// Asks the cluster for the settings of `topic`. Fails if the caller may not write to it.
    pub(super) async fn existing(caller: &Caller, topic: &'a Topic) -> Result<Self> {
        let name = &*topic.name;
        check_write_right(caller, name).await?;
        let described = caller
            .admin
            .describe_configs(&[ConfigResource::topic(name)])
            .await;
        let described =
            described.inspect_err(|error| debug!("The settings of a topic are unknown: {error:?}"));
        let rules = described.ok().map(|found| {
            let mut rules = Rules::default();
            for entry in found.into_iter().flat_map(|(_, entries)| entries) {
                apply(
                    &mut rules,
                    &entry.name,
                    entry.value.as_deref().unwrap_or_default(),
                );
            }
            rules
        });
        Ok(Self {
            name,
            is_missing: false,
            partitions: Some(topic.metadata.partitions.len().saturate()),
            rules,
        })
    }

    /// Asks the cluster for the defaults of a new topic. Returns `None` if the topic exists by now, and fails if the caller
    /// may not write to it.
    pub(super) async fn missing(caller: &Caller, name: &'a str) -> Result<Option<Self>> {
        check_write_right(caller, name).await?;
        let described = match caller.admin.validate_topic(&NewTopic::new(name)).await {
            Ok(described) => described,
            Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => return Ok(None),
            // If the topic cannot be created either, the caller gets that error.
            Err(error) => {
                debug!(
                    "The defaults of a new topic are unknown, so Kafka's are assumed: {error:?}"
                );
                None
            }
        };
        let mut rules = Rules::default();
        for (key, value) in described.iter().flat_map(|it| &it.configs) {
            apply(&mut rules, key, value);
        }
        let partitions = described.map(|it| it.partitions);
        Ok(Some(Self {
            name,
            is_missing: true,
            partitions,
            rules: Some(rules),
        }))
    }

    pub(super) fn check_partition(&self, index: i32) -> Result<()> {
        let name = self.name;
        match self.partitions {
            _ if index == 0 => Ok(()),
            Some(count) if (0..count).contains(&index) => Ok(()),
            Some(_) => Err(refusal!(
                NO_TOPIC,
                "Topic {name} not found, and a new topic would have no partition {index}. Correct the name, or create the topic first"
            )),
            None => Err(refusal!(
                NO_TOPIC,
                "Topic {name} not found, and a new topic may have no partition {index}. Correct the name, or create the topic first"
            )),
        }
    }

    /// Checks a record as the topic's leader would.
    pub(super) fn check_record(&self, record: &ProduceRecord<'_>) -> Result<()> {
        let Some(rules) = &self.rules else {
            return Ok(());
        };
        let now = super::now_ms();
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft {
            timestamp: record.timestamp.unwrap_or(now),
            key: record.key,
            value: record.value,
            headers: record.headers,
        });
        let batch = builder
            .build()
            .map_err(|error| refusal!(INVALID, "{error}"))?;
        let checked = validate_produce_batch(&batch, rules, WallMs(now), &mut Decompressor::new());
        checked.map(drop).map_err(|refusal| {
            let reason = match refusal.record_errors() {
                [first, ..] => first.kind.to_string(),
                [] => refusal.to_string(),
            };
            let name = self.name;
            let text = match self.is_missing {
                true => format!(
                    "Topic {name} not found, and a new topic would refuse the record: {reason}. Correct the record, or create the topic first"
                ),
                false => format!("Topic {name} would refuse the record: {reason}"),
            };
            ClientError::api_with(refusal.code(), Some(&text)).into()
        })
    }
}

/// Sends a Produce request without records to no partition. Brokers check the right to write before they look for it.
async fn check_write_right(caller: &Caller, name: &str) -> Result<()> {
    let refuse = |error| Refusal::from(error).during(format_args!("Topic {name}"));
    let cluster = caller.admin.cluster();
    let connection = cluster.any(Instant::now() + CALL_TIMEOUT, "produce").await;
    match produce_once(
        &*connection.map_err(refuse)?,
        name,
        Uuid::ZERO,
        -1,
        &[],
        CALL_TIMEOUT,
    )
    .await
    {
        Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            Err(refuse(error))
        }
        _ => Ok(()),
    }
}

/// Takes a topic setting into `rules`, if it can make a leader refuse a record.
fn apply(rules: &mut Rules, key: &str, value: &str) {
    match (key, value) {
        ("max.message.bytes", _) if let Ok(limit) = value.parse() => rules.max_batch_bytes = limit,
        ("segment.bytes", _) if let Ok(limit) = value.parse() => rules.segment_bytes = limit,
        ("message.timestamp.before.max.ms", _) if let Ok(limit) = value.parse() => {
            rules.timestamp_before_max_ms = limit;
        }
        ("message.timestamp.after.max.ms", _) if let Ok(limit) = value.parse() => {
            rules.timestamp_after_max_ms = limit;
        }
        ("message.timestamp.type", "LogAppendTime") => {
            rules.timestamp_type = TimestampType::LogAppendTime;
        }
        ("cleanup.policy", _) => rules.compacted = value.contains("compact"),
        _ => {}
    }
}
