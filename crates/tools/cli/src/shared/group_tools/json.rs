//! The JSON output of the group tools.

use ottla_client::{
    TopicPartition,
    admin::groups::{
        GroupDescription, GroupKind, GroupLag, GroupListing, GroupMember, TaskAssignment, Tasks,
    },
};
use serde_json::{Value, json};

use super::{
    list::{all_found, selected},
    session::{Failure, Session, executed},
};
use crate::print::output;

/// The document of `--list`, ordered by group id.
pub(crate) fn listings(groups: &[GroupListing]) -> Value {
    let mut groups: Vec<_> = groups.iter().collect();
    groups.sort_by_key(|group| &group.id);
    let groups = groups.into_iter().map(|group| {
        json!({
            "group": group.id,
            "type": group.kind.name(),
            "protocol": group.protocol_type,
            "state": group.state.name(),
        })
    });
    json!({ "groups": groups.collect::<Value>() })
}

/// Prints the document of `--describe`. Each group has its state and members. Unless `--members`
/// or `--state` is given, it also has its offsets and lag.
pub(crate) async fn describe(session: &Session<'_>, kind: GroupKind) -> Result<(), Failure> {
    let ids = selected(session, kind).await?;
    let groups: Value = if session.has("members") || session.has("state") {
        let groups = all_found(session, session.admin.describe_groups(kind, &ids).await);
        groups.map_err(executed)?.iter().map(group).collect()
    } else {
        let lags = all_found(session, session.lags(kind, &ids).await);
        let is_corrected = session.io.err.is_ottla();
        (lags
            .map_err(executed)?
            .iter()
            .map(|it| with_lag(it, is_corrected)))
        .collect()
    };
    output::json(&session.io.out, &json!({ "groups": groups }));
    Ok(())
}

fn group(group: &GroupDescription) -> Value {
    let node = &group.coordinator;
    let mut document = json!({
        "group": group.id,
        "type": group.kind.name(),
        "state": group.state.name(),
        "coordinator": { "id": node.id, "host": node.host, "port": node.port },
        "assignor": group.assignor,
        "groupEpoch": group.epoch,
        "targetAssignmentEpoch": group.target_epoch,
        "members": group.members.iter().map(member).collect::<Value>(),
    });
    if group.kind == GroupKind::Streams {
        document["topologyEpoch"] = json!(group.topology.as_ref().map(|it| it.epoch));
    }
    document
}

fn with_lag(lag: &GroupLag, is_corrected: bool) -> Value {
    let offset = match lag.group.kind {
        GroupKind::Share => "startOffset",
        _ => "currentOffset",
    };
    let offsets = lag.partitions.iter().map(|(partition, position)| {
        json!({
            "topic": &*partition.topic,
            "partition": partition.partition.0,
            offset: position.committed,
            "leaderEpoch": position.leader_epoch,
            "logEndOffset": position.end,
            "lag": position.lag,
            "error": position.error.as_ref().map(ToString::to_string),
        })
    });
    let mut document = group(&lag.group);
    document["lag"] = json!(lag.total());
    if is_corrected {
        document["unknownPartitions"] = json!(lag.unknown_partitions());
    }
    document["offsets"] = offsets.collect();
    document
}

fn member(member: &GroupMember) -> Value {
    let mut document = json!({
        "memberId": member.id,
        "groupInstanceId": member.instance_id,
        "clientId": member.client_id,
        "host": member.host,
        "rack": member.rack,
        "memberEpoch": member.epoch,
        "upgraded": member.is_upgraded,
        "assignment": partitions(&member.assignment),
        "targetAssignment": member.target_assignment.as_deref().map(partitions),
    });
    if let Some(streams) = &member.streams {
        document["processId"] = json!(streams.process_id);
        document["tasks"] = tasks(&streams.tasks);
        document["targetTasks"] = tasks(&streams.target_tasks);
    }
    document
}

fn partitions(partitions: &[TopicPartition]) -> Value {
    let partitions = partitions.iter();
    partitions
        .map(|it| json!({ "topic": &*it.topic, "partition": it.partition.0 }))
        .collect()
}

fn tasks(assignment: &TaskAssignment) -> Value {
    let list = |tasks: &[Tasks]| -> Value {
        let tasks = tasks.iter();
        tasks
            .map(|it| json!({ "subtopology": it.subtopology, "partitions": it.partitions }))
            .collect()
    };
    json!({
        "active": list(&assignment.active),
        "standby": list(&assignment.standby),
        "warmup": list(&assignment.warmup),
    })
}
