//! Metadata (key 3), versions 0-13: the brokers, and the topics with their partition leaders.
//!
//! KIPs: 4 (auto creation flag), 430 (authorized operations), 516 (topic ids), 1102 (rebootstrap). As in
//! Apache Kafka, a topic that is being created automatically gets `UNKNOWN_TOPIC_OR_PARTITION`, which clients
//! retry.

use std::{borrow::Cow, collections::BTreeSet};

use ottla_metadata::{
    Image,
    commands::check_topic_name,
    state::{ConfigKind, Partition, Topic},
};
use ottla_protocol::messages::{
    MetadataRequest, MetadataResponse,
    metadata_request::MetadataRequestTopic,
    metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic},
};
use ottla_types::{
    BrokerId, ErrorCode, PartitionIndex, Uuid, extensions::tags, repartition::Partitioner,
};

use crate::{
    admission::{Resource, TopicKey},
    request::{Call, Reply},
    topics::is_listed_as_internal,
};

pub(crate) fn handle(call: &mut Call<'_>, request: MetadataRequest<'_>) -> Reply {
    let image = call.node.image();
    let all = call.version() == 0 && request.topics.as_ref().is_some_and(Vec::is_empty);
    if let Some(asked) = &request.topics
        && let Err(error_code) = check_names(call.version(), asked)
    {
        return refuse(call, asked, error_code);
    }
    let named = request.topics.as_deref().filter(|_| !all);
    if !call.may_compute(count_partitions(&image, named), NANOS_PER_PARTITION) {
        return Reply::Close;
    }
    let mut topics: Vec<_> = match &request.topics {
        Some(asked) if !all => once_each(asked)
            .into_iter()
            .map(|topic| answer_topic(call, &image, &request, topic))
            .collect(),
        _ => image
            .topics()
            .iter()
            .filter(|topic| {
                call.access()
                    .probing()
                    .topic(TopicKey::Name(&topic.name))
                    .is_ok()
            })
            .map(|topic| {
                describe(
                    call,
                    &image,
                    topic,
                    request.include_topic_authorized_operations,
                )
            })
            .collect(),
    };
    if request.unknown_tags.get(tags::PARTITIONER).is_some() {
        add_write_rules(&image, &mut topics);
    }
    let cluster_authorized_operations = if request.include_cluster_authorized_operations {
        call.access().cluster_operations()
    } else {
        i32::MIN
    };
    let response = MetadataResponse {
        brokers: alive_brokers(call, &image),
        cluster_id: Some(Cow::Borrowed(call.node.cluster_id())),
        controller_id: call.node.any_unfenced_broker(&image).0,
        topics,
        cluster_authorized_operations,
        ..MetadataResponse::default()
    };
    call.respond(response)
}

/// Tells a producer the partitioners and the delays that the leaders enforce. It may lack the right to read the topics' settings.
fn add_write_rules(image: &Image, topics: &mut [MetadataResponseTopic<'_>]) {
    for topic in topics.iter_mut().filter(|it| it.error_code.is_none()) {
        let name = topic.name.as_deref().unwrap_or_default();
        let setting = (image.configs()).value(ConfigKind::TOPIC, name, Partitioner::SETTING);
        let delays = ottla_metadata::delivery::delays(image, name);
        if let Some(partitioner) = setting.and_then(Partitioner::named) {
            (topic.unknown_tags).push(tags::PARTITIONER, partitioner.name().as_bytes());
        }
        if let Some(delays) = delays {
            (topic.unknown_tags).push(tags::DELIVERY, delays.to_string().as_bytes());
        }
    }
}

/// The time for describing and encoding a partition.
const NANOS_PER_PARTITION: u64 = 400;

/// The number of partitions in the response for these topics, or for all.
fn count_partitions(image: &Image, named: Option<&[MetadataRequestTopic<'_>]>) -> usize {
    let topics = image.topics();
    let Some(named) = named else {
        return topics.iter().map(|it| it.partitions.len()).sum();
    };
    let found = named.iter().filter_map(|it| {
        topics
            .by_id(it.topic_id)
            .or_else(|| topics.by_name(it.name.as_deref()?))
    });
    found.map(|it| it.partitions.len()).sum()
}

/// First version that supports topic ids. The two versions before it have the field, but do not support it.
const BY_ID: i16 = 12;

/// Checks that all topics have a name, or an id if the version supports ids.
fn check_names(version: i16, asked: &[MetadataRequestTopic<'_>]) -> Result<(), ErrorCode> {
    let has_ids = asked.iter().any(|topic| !topic.topic_id.is_zero());
    let all_named = asked.iter().all(|topic| topic.name.is_some());
    match (has_ids, all_named) {
        (true, _) | (_, false) if version < BY_ID => Err(ErrorCode::INVALID_REQUEST),
        (false, false) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
        _ => Ok(()),
    }
}

/// Answers all requested topics with the same error. As in Apache Kafka, the response has no brokers.
fn refuse(call: &Call<'_>, asked: &[MetadataRequestTopic<'_>], error_code: ErrorCode) -> Reply {
    let refused = |topic: &MetadataRequestTopic<'_>| MetadataResponseTopic {
        error_code,
        name: Some(Cow::Owned(
            topic.name.as_deref().unwrap_or_default().to_owned(),
        )),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    };
    call.respond(MetadataResponse {
        topics: asked.iter().map(refused).collect(),
        error_code,
        ..MetadataResponse::default()
    })
}

/// Removes repeated topics, as Apache Kafka does. Otherwise a small request could cause a very large
/// response. If any topic has an id, those without one are left out.
fn once_each<'t, 'a>(
    asked: &'t [MetadataRequestTopic<'a>],
) -> impl IntoIterator<Item = &'t MetadataRequestTopic<'a>> {
    let has_ids = asked.iter().any(|topic| !topic.topic_id.is_zero());
    let mut known = BTreeSet::new();
    asked.iter().filter(move |topic| {
        let name = topic.name.as_deref().filter(|_| !has_ids);
        has_ids != topic.topic_id.is_zero() && known.insert((name, topic.topic_id))
    })
}

fn alive_brokers(call: &Call<'_>, image: &Image) -> Vec<MetadataResponseBroker<'static>> {
    image
        .cluster()
        .brokers()
        .filter(|broker| !broker.fenced)
        .filter_map(|broker| {
            let (host, port) = call.advertised(image, broker)?;
            Some(MetadataResponseBroker {
                node_id: broker.id.0,
                host: Cow::Owned(host),
                port,
                rack: broker.rack.clone().map(Cow::Owned),
                ..MetadataResponseBroker::default()
            })
        })
        .collect()
}

fn answer_topic(
    call: &mut Call<'_>,
    image: &Image,
    request: &MetadataRequest<'_>,
    asked: &MetadataRequestTopic<'_>,
) -> MetadataResponseTopic<'static> {
    let with_operations = request.include_topic_authorized_operations;
    let Some(name) = asked.name.as_deref().filter(|_| asked.topic_id.is_zero()) else {
        return match image.topics().by_id(asked.topic_id) {
            Some(topic) if is_visible(call, &topic.name) => {
                describe(call, image, topic, with_operations)
            }
            Some(_) => unnamed(asked.topic_id, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            None => unnamed(asked.topic_id, ErrorCode::UNKNOWN_TOPIC_ID),
        };
    };
    if !is_visible(call, name) {
        return missing(name, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    if let Some(topic) = image.topics().by_name(name) {
        return describe(call, image, topic, with_operations);
    }
    let may_create = request.allow_auto_topic_creation && call.node.config().topics.auto_create;
    let is_valid = check_topic_name(name).is_ok();
    if may_create && is_valid {
        match call.access().creation(name) {
            Ok(name) => call.auto_create_topic(name),
            Err(refusal) => return missing(name, refusal),
        }
    }
    let code = if is_valid {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
    } else {
        ErrorCode::INVALID_TOPIC_EXCEPTION
    };
    let mut topic = missing(name, code);
    if with_operations {
        topic.topic_authorized_operations =
            call.access().authorized_operations(Resource::Topic(name));
    }
    topic
}

fn is_visible(call: &Call<'_>, topic: &str) -> bool {
    call.access().topic(TopicKey::Name(topic)).is_ok()
}

/// The result for a topic name that is unknown, invalid or not visible to the client.
fn missing(name: &str, error_code: ErrorCode) -> MetadataResponseTopic<'static> {
    MetadataResponseTopic {
        error_code,
        name: Some(Cow::Owned(name.to_owned())),
        is_internal: is_listed_as_internal(name),
        ..MetadataResponseTopic::default()
    }
}

/// The result for a topic id that is unknown or not visible to the client.
fn unnamed(topic_id: Uuid, error_code: ErrorCode) -> MetadataResponseTopic<'static> {
    MetadataResponseTopic {
        error_code,
        name: None,
        topic_id,
        ..MetadataResponseTopic::default()
    }
}

fn describe(
    call: &Call<'_>,
    image: &Image,
    topic: &Topic,
    with_operations: bool,
) -> MetadataResponseTopic<'static> {
    let partitions = topic
        .partitions
        .iter()
        .map(|(index, partition)| describe_partition(call, image, index, partition))
        .collect();
    MetadataResponseTopic {
        error_code: ErrorCode::NONE,
        name: Some(Cow::Owned(topic.name.to_string())),
        topic_id: topic.id,
        is_internal: is_listed_as_internal(&topic.name),
        partitions,
        topic_authorized_operations: if with_operations {
            call.access()
                .authorized_operations(Resource::Topic(&topic.name))
        } else {
            i32::MIN
        },
        ..MetadataResponseTopic::default()
    }
}

fn describe_partition(
    call: &Call<'_>,
    image: &Image,
    index: PartitionIndex,
    partition: &Partition,
) -> MetadataResponsePartition<'static> {
    let leader = partition
        .leader
        .filter(|leader| image.cluster().is_active(*leader));
    let reachable = leader
        .and_then(|leader| image.cluster().broker(leader))
        .is_some_and(|broker| call.advertised(image, broker).is_some());
    let (mut replica_nodes, mut isr_nodes) = (ids(&partition.replicas), ids(&partition.isr));
    if call.version() == 0 {
        // Clients of this version expect every replica among the brokers of the response.
        let is_listed = |id: &i32| {
            let broker = image.cluster().broker(BrokerId(*id));
            broker.is_some_and(|it| !it.fenced && call.advertised(image, it).is_some())
        };
        replica_nodes.retain(is_listed);
        isr_nodes.retain(is_listed);
    }
    let error_code = match leader {
        None => ErrorCode::LEADER_NOT_AVAILABLE,
        Some(_) if !reachable && call.version() >= 6 => ErrorCode::LISTENER_NOT_FOUND,
        Some(_) if !reachable => ErrorCode::LEADER_NOT_AVAILABLE,
        Some(_) if replica_nodes.len() < partition.replicas.len() => {
            ErrorCode::REPLICA_NOT_AVAILABLE
        }
        Some(_) => ErrorCode::NONE,
    };
    MetadataResponsePartition {
        error_code,
        partition_index: index.0,
        leader_id: leader.filter(|_| reachable).unwrap_or(BrokerId::NONE).0,
        leader_epoch: partition.leader_epoch.0,
        replica_nodes,
        isr_nodes,
        offline_replicas: offline_replicas(image, partition),
        ..MetadataResponsePartition::default()
    }
}

/// Converts broker ids to numbers.
pub(crate) fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.0).collect()
}

/// Replicas whose broker is fenced, shutting down or unregistered, or whose log directory is offline.
pub(crate) fn offline_replicas(image: &Image, partition: &Partition) -> Vec<i32> {
    partition
        .replicas
        .iter()
        .filter(|replica| {
            let broker = image.cluster().broker(**replica);
            let has_directory = broker.is_some_and(|broker| {
                let directory = partition.directory_of(broker.id);
                directory.is_none_or(|directory| broker.has_online_dir(directory))
            });
            !has_directory || !image.cluster().is_active(**replica)
        })
        .map(|replica| replica.0)
        .collect()
}
