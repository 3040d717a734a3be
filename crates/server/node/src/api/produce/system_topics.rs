//! The clients and the records that system topics accept.

use ottla_metadata::{Image, system_topics};
use ottla_records::{AnyBatch, Decompressor};
use ottla_tiering::{METADATA_TOPIC, check_record};
use ottla_types::{
    ErrorCode, ProducerId,
    cluster_mirror::STATE_TOPIC,
    system_topics::{Identity, REGISTRY, REGISTRY_COPY, is_registry_producer},
};

use crate::{
    admission::{Access, Operation, Resource},
    node::Node,
    partitions::{Partition, ProduceRefusal},
    topics::is_internal_topic,
};

/// Client id with which Apache Kafka's tools may write to internal topics.
const ADMIN_CLIENT_ID: &str = "__admin_client";

/// Checks a client that has the right to write to the topic.
pub(super) fn check_client(
    topic: &str,
    client_id: &str,
    access: Access<'_>,
) -> Result<(), ErrorCode> {
    if is_internal_topic(topic) && client_id != ADMIN_CLIENT_ID {
        return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
    }
    // The records of links make brokers connect to other hosts with their secrets.
    if topic == STATE_TOPIC && !access.allows(Operation::Alter, Resource::Cluster) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    // The records of tiered storage decide which objects the brokers read and delete.
    if topic == METADATA_TOPIC && !access.allows(Operation::ClusterAction, Resource::Cluster) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    Ok(())
}

/// Checks a batch of `producer` that has passed its validation.
pub(super) fn check_batch(
    node: &Node,
    partition: &Partition,
    producer: ProducerId,
    batch: &[u8],
    decompressor: &mut Decompressor,
) -> Result<(), ProduceRefusal> {
    if partition.topic() == METADATA_TOPIC {
        check_catalogue_records(batch, decompressor)?;
    }
    // A registry uses only partition 0 of a compacted topic, so other batches need no lookup.
    if partition.index().0 == 0 && partition.config().cleanup.compact {
        check_registry_writer(&node.image(), partition.topic(), producer)?;
    }
    Ok(())
}

/// Refuses a batch for `__remote_log_metadata` that has any other data, since no broker can read past such a record.
#[cold]
fn check_catalogue_records(
    batch: &[u8],
    decompressor: &mut Decompressor,
) -> Result<(), ProduceRefusal> {
    let mut check = || -> Result<(), Box<dyn std::error::Error>> {
        for record in AnyBatch::parse(batch)?.0.records(decompressor)? {
            check_record(record?.value.unwrap_or_default())?;
        }
        Ok(())
    };
    check().map_err(|error| ProduceRefusal {
        message: Some(format!(
            "{METADATA_TOPIC} takes only the records of tiered storage: {error}."
        )),
        ..ProduceRefusal::bare(ErrorCode::INVALID_RECORD)
    })
}

/// Admits only the registry to its topic, and keeps it out of a mirror's copy. Both would use the same version numbers,
/// and each learns of a takeover at another time than the leader.
fn check_registry_writer(
    image: &Image,
    topic: &str,
    producer: ProducerId,
) -> Result<(), ProduceRefusal> {
    let Some(row) = system_topics::find(image, topic) else {
        return Ok(());
    };
    let message = match (row.identity, is_registry_producer(producer.0)) {
        (Identity::Mark(REGISTRY), false) => {
            row.refusal(topic, "only that registry may write to it")
        }
        (Identity::Mark(REGISTRY_COPY), true) => format!(
            "The topic {topic} holds {}. After a takeover, try again.",
            row.holds
        ),
        _ => return Ok(()),
    };
    Err(ProduceRefusal {
        message: Some(message),
        ..ProduceRefusal::bare(ErrorCode::POLICY_VIOLATION)
    })
}
