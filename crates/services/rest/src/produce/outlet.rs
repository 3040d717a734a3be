//! The way of one request's records to their topic, which all paths for producing share.

use std::sync::Arc;

use ottla_client::{
    Awaited, ClientError, Delivery, ErrorCode, Header, ProduceRecord, partition_for_key,
};
use ottla_operations::schemas::{self, Part};
use ottla_types::{
    Saturate,
    delivery::Timing,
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
    deliver_in: Option<String>,
    deliver_at: Option<String>,
    deliver_id: Option<String>,
}

/// A topic that a request writes to, with the request's login and notation.
pub(super) struct Outlet {
    pub(super) shared: Arc<Shared>,
    pub(super) caller: Arc<Caller>,
    pub(super) topic: String,
    notation: Notation,
    timing: Timing,
}

impl Outlet {
    /// The outlet of a request of version 2 or 3.
    pub(super) fn of(call: &Call<'_>, topic: &str) -> Result<Self> {
        let given = call.query::<Parameters>()?;
        let timing =
            [&given.deliver_in, &given.deliver_at, &given.deliver_id].map(Option::as_deref);
        Self::new(call, topic, given.notation, timing)
    }

    /// `timing` has the parameters `deliver_in`, `deliver_at` and `deliver_id`.
    pub(super) fn new(
        call: &Call<'_>,
        topic: &str,
        notation: Notation,
        timing: [Option<&str>; 3],
    ) -> Result<Self> {
        check_name(topic)?;
        let [delay, moment, id] = timing;
        // A query turns the plus sign of an offset into a space.
        let moment = moment.map(|it| match it.rsplit_once(' ') {
            Some((time, offset)) if time.contains(':') && offset.len() == "01:00".len() => {
                format!("{time}+{offset}")
            }
            _ => it.to_owned(),
        });
        let timing =
            Timing::parse(delay, moment.as_deref(), id).map_err(|it| refusal!(INVALID, "{it}"))?;
        Ok(Self {
            shared: Arc::clone(call.shared),
            caller: Arc::clone(&call.caller),
            topic: topic.to_owned(),
            notation,
            timing,
        })
    }

    /// The recent state of the topic; `None` if it does not exist. The state is current if the cached one lacks `partition`.
    /// Fails if the request has a time of delivery, and the topic is no waiting one.
    pub(super) async fn find(&self, partition: Option<i32>) -> Result<Option<Arc<Topic>>> {
        let topic = self
            .caller
            .topics
            .for_producer(&self.topic, partition)
            .await?;
        let delays = topic.as_ref().and_then(|it| it.metadata.delays.as_ref());
        (self.timing.check_topic(&self.topic, delays)).map_err(|it| refusal!(INVALID, "{it}"))?;
        Ok(topic)
    }

    /// The topic after which the subjects of the records' schemas are named.
    pub(super) async fn schema_topic(&self) -> Result<String> {
        let topic = self.find(None).await?;
        let name = topic
            .as_ref()
            .map(|it| it.metadata.schema_topic(&self.topic));
        Ok(name.unwrap_or(&self.topic).to_owned())
    }

    /// Gives `record` to the producer, with the request's time of delivery.
    pub(super) async fn send(&self, topic: &Topic, record: ProduceRecord<'_>) -> Result<Delivery> {
        let timing = self.timing.headers(super::now_ms());
        let own = timing.iter().map(|(name, value)| Header {
            key: name.as_bytes(),
            value: Some(value.as_bytes()),
        });
        let headers = Vec::from_iter(record.headers.iter().copied().chain(own));
        let record = ProduceRecord {
            headers: &headers,
            ..record
        };
        // The leader would refuse the whole batch, which also has the records of other requests.
        (topic.metadata.check_time(&record, super::now_ms()))
            .map_err(|it| refusal!(INVALID, "{it}"))?;
        let sent = self.caller.producer.send(&record).await;
        sent.map_err(|error| self.refusal(error))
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
