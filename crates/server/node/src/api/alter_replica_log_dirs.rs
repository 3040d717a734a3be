//! AlterReplicaLogDirs (key 34), versions 1-2: moves replicas between the log directories of this broker.
//!
//! KIPs: 113, 858.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse,
    alter_replica_log_dirs_response::{
        AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
    },
};
use ottla_types::{ErrorCode, TopicPartition};

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<AlterReplicaLogDirsRequest<'_>>,
) -> Reply {
    let results = each(&request, |partition, path| {
        call.access()
            .log_changes(|| [format!("move partition {partition} to {path}")]);
        let partition = request.with(partition);
        call.node
            .partitions()
            .moves()
            .alter_log_dir(&partition, path, call.out)
    });
    respond(call, results)
}

pub(crate) fn refuse(call: &Call<'_>, request: &AlterReplicaLogDirsRequest<'_>) -> Reply {
    let refused = |_, _: &str| ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    respond(call, each(request, refused))
}

/// Calls `alter` with each partition and the path of its new log directory, and collects the error codes.
fn each(
    request: &AlterReplicaLogDirsRequest<'_>,
    mut alter: impl FnMut(TopicPartition, &str) -> ErrorCode,
) -> Vec<AlterReplicaLogDirTopicResult<'static>> {
    let mut topics: BTreeMap<&str, Vec<AlterReplicaLogDirPartitionResult<'static>>> =
        BTreeMap::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            let name: Arc<str> = Arc::from(&*topic.name);
            let results = topics.entry(&topic.name).or_default();
            for index in &topic.partitions {
                let partition = TopicPartition::new(Arc::clone(&name), *index);
                results.push(AlterReplicaLogDirPartitionResult {
                    partition_index: *index,
                    error_code: alter(partition, &dir.path),
                    ..AlterReplicaLogDirPartitionResult::default()
                });
            }
        }
    }
    let results = topics.into_iter();
    let results = results.map(|(name, partitions)| AlterReplicaLogDirTopicResult {
        topic_name: Cow::Owned(name.to_owned()),
        partitions,
        ..AlterReplicaLogDirTopicResult::default()
    });
    results.collect()
}

fn respond(call: &Call<'_>, results: Vec<AlterReplicaLogDirTopicResult<'_>>) -> Reply {
    call.respond(AlterReplicaLogDirsResponse {
        results,
        ..AlterReplicaLogDirsResponse::default()
    })
}
