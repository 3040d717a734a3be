//! The way of one request's records to their topic, which all paths for producing share.

use std::sync::Arc;

use ottla_client::{Awaited, ClientError, ErrorCode, partition_for_key};
use ottla_operations::schemas::{self, Part};
use ottla_types::{
    Saturate,
    repartition::{MISPLACED, SEALED},
};
use serde::Deserialize;

use crate::{
    call::Call,
    caller::Caller,
    error::{Refusal, Result, refusal},
    limits::Claim,
    media::Notation,
    proxy::Shared,
    topics::{Topic, check_name},
};

/// The time for which records without a key go to one partition, so that they form batches.
const STICKY_MS: i64 = 8;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    #[serde(default)]
    notation: Notation,
}

/// A topic that a request writes to, with the request's login and notation.
pub(super) struct Outlet {
    pub(super) shared: Arc<Shared>,
    pub(super) caller: Arc<Caller>,
    pub(super) topic: String,
    notation: Notation,
}

impl Outlet {
    /// The outlet of a request of version 2 or 3.
    pub(super) fn of(call: &Call<'_>, topic: &str) -> Result<Self> {
        Self::new(call, topic, call.query::<Parameters>()?.notation)
    }

    pub(super) fn new(call: &Call<'_>, topic: &str, notation: Notation) -> Result<Self> {
        check_name(topic)?;
        Ok(Self {
            shared: Arc::clone(call.shared),
            caller: Arc::clone(&call.caller),
            topic: topic.to_owned(),
            notation,
        })
    }

    /// An empty claim on the memory for requests.
    pub(super) fn claim(&self) -> Claim {
        self.shared
            .limits
            .request_bytes
            .claim_for_topic(&self.caller.account, &self.topic)
    }

    /// The notation in which `part` is encoded.
    pub(super) fn notation(&self, part: Part) -> schemas::Notation {
        schemas::Notation {
            orders_maps_as_java: part == Part::Key,
            max_bytes: Some(self.shared.settings.max_body_bytes),
            ..self.notation.0.clone()
        }
    }

    /// The answer for a record that the producer could not write.
    pub(super) fn refusal(&self, error: ClientError) -> Refusal {
        let topic = &self.topic;
        match &error {
            // The proxy has checked each key against the partitions that it knew, so those have changed.
            ClientError::Api {
                code: ErrorCode::POLICY_VIOLATION | ErrorCode::INVALID_RECORD,
                message: Some(message),
            } if message.contains(SEALED) || message.contains(MISPLACED) => {
                self.caller.topics.forget(topic);
                refusal!(
                    UNAVAILABLE,
                    "The number of partitions of topic {topic} is changing. The record was not written, so send it again"
                )
            }
            // A producer gets no id if it may write to no topic at all.
            _ if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                Refusal::from(error)
                    .during(format_args!("You need the right Write on topic {topic}"))
            }
            ClientError::Timeout(timeout) if timeout.awaited() == Awaited::Partition => {
                self.caller.topics.forget(topic);
                error.into()
            }
            ClientError::Timeout(_) => Refusal::from(error).during(format_args!(
                "The brokers take no records of topic {topic} in time"
            )),
            _ => error.into(),
        }
    }
}

/// The partition of a record: the one that the request has `named`, or that of its key. Without either, it is one with a leader, and changes
/// with the time.
pub(super) fn choose_partition(
    topic: &Topic,
    named: Option<i32>,
    key: Option<&[u8]>,
    now_ms: i64,
) -> Result<i32> {
    let home: Option<i32> = key
        .and_then(|it| topic.metadata.partition_for_key(it))
        .map(Saturate::saturate);
    // The leader would refuse the whole batch, which also has the records of other requests.
    if let (Some(named), Some(home), Some(partitioner)) = (named, home, topic.metadata.partitioner)
        && named != home
    {
        return Err(refusal!(
            INVALID,
            "{MISPLACED} {home}, not in {named}, since topic {} has ottla.partitioner={}",
            topic.name,
            partitioner.name()
        ));
    }
    Ok(named.or(home).unwrap_or_else(|| {
        let place = partition_for_key(&(now_ms / STICKY_MS).to_be_bytes(), topic.available.len());
        topic.available.get(place).copied().unwrap_or(0)
    }))
}
