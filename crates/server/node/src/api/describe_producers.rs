//! DescribeProducers (key 61), version 0: the active producers of a partition, answered by any of its replicas.
//!
//! KIPs: 664. Each partition is described once, even if the request names it several times.

use std::{borrow::Cow, collections::BTreeSet};

use ottla_metadata::commands::check_topic_name;
use ottla_protocol::messages::{
    DescribeProducersRequest, DescribeProducersResponse,
    describe_producers_request::TopicRequest,
    describe_producers_response::{PartitionResponse, ProducerState, TopicResponse},
};
use ottla_storage::broker::ProducerState as Known;
use ottla_types::{ErrorCode, ProducerId};

use crate::{
    admission::{Admitted, TopicKey},
    request::{Call, Refusal, Reply},
};

/// Apache Kafka's message for an unknown topic.
const NOT_HOSTED: &str = "This server does not host this topic-partition.";

pub(crate) fn handle(call: &mut Call<'_>, request: DescribeProducersRequest<'_>) -> Reply {
    let mut told = BTreeSet::new();
    let topics = request
        .topics
        .iter()
        .map(|topic| {
            let admitted = admit(call, topic);
            let partitions = topic.partition_indexes.iter();
            let partitions = partitions.filter(|index| told.insert((&*topic.name, **index)));
            TopicResponse {
                name: Cow::Owned(topic.name.to_string()),
                partitions: partitions
                    .map(|index| match &admitted {
                        Ok(topic) => describe(call, *topic, *index),
                        Err(refusal) => refuse(*index, refusal.code, refusal.message.clone()),
                    })
                    .collect(),
                ..TopicResponse::default()
            }
        })
        .collect();
    call.respond(DescribeProducersResponse {
        topics,
        ..DescribeProducersResponse::default()
    })
}

/// Checks the name of a topic, the right to read it, and that it exists.
fn admit<'t>(
    call: &Call<'_>,
    topic: &'t TopicRequest<'_>,
) -> Result<Admitted<TopicKey<'t>>, Refusal> {
    check_topic_name(&topic.name).map_err(|refused| Refusal {
        code: refused.code,
        message: refused.message,
    })?;
    let admitted = call.access().topic(TopicKey::Name(&topic.name));
    let admitted = admitted.map_err(Refusal::of_right)?;
    match call.node.image().topics().by_name(&topic.name) {
        Some(_) => Ok(admitted),
        None => Err(Refusal::new(
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            NOT_HOSTED,
        )),
    }
}

fn refuse(
    index: i32,
    error_code: ErrorCode,
    message: Option<String>,
) -> PartitionResponse<'static> {
    PartitionResponse {
        partition_index: index,
        error_code,
        error_message: message.map(Cow::Owned),
        ..PartitionResponse::default()
    }
}

fn describe(
    call: &Call<'_>,
    topic: Admitted<TopicKey<'_>>,
    index: i32,
) -> PartitionResponse<'static> {
    let partition = match call.node.partitions().replica(topic, index) {
        Ok(partition) if partition.log().fault().is_some() => {
            return refuse(index, ErrorCode::KAFKA_STORAGE_ERROR, None);
        }
        Ok(partition) => partition,
        Err(error) => return refuse(index, error.error_code, None),
    };
    let producers = partition.log().producers().into_iter();
    PartitionResponse {
        active_producers: producers.map(|(id, known)| state(id, &known)).collect(),
        ..refuse(index, ErrorCode::NONE, None)
    }
}

fn state(id: ProducerId, known: &Known) -> ProducerState<'static> {
    ProducerState {
        producer_id: id.0,
        producer_epoch: known.epoch.0.into(),
        last_sequence: known.last_sequence(),
        last_timestamp: known.last_timestamp,
        coordinator_epoch: known.coordinator_epoch,
        current_txn_start_offset: known.current_txn_first_offset.map_or(-1, |offset| offset.0),
        ..ProducerState::default()
    }
}
