//! Describes streams groups, and recognizes the internal topics of Kafka Streams.

use std::borrow::Cow;

use ottla_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
    streams_group_describe_response as wire,
};
use ottla_types::TopicPartition;

use super::{
    coordinators::{Batch, GroupResults},
    description::{
        GroupDescription, GroupMember, StreamsMember, Subtopology, TaskAssignment, Tasks, Topology,
        partitions_of,
    },
    kinds::{GroupKind, GroupState},
};
use crate::ClientError;

/// Whether `topic` has the name of a topic that Kafka Streams creates for the application
/// `application_id`: a changelog, a repartition topic, or a topic of a foreign-key join.
///
/// ```
/// use ottla_client::admin::groups::is_internal_streams_topic;
///
/// assert!(is_internal_streams_topic("shop", "shop-totals-changelog"));
/// assert!(!is_internal_streams_topic("shop", "shop-orders"));
/// ```
#[must_use]
pub fn is_internal_streams_topic(application_id: &str, topic: &str) -> bool {
    const NAMED: [&str; 4] = [
        "-changelog",
        "-repartition",
        "-subscription-registration-topic",
        "-subscription-response-topic",
    ];
    const NUMBERED: [&str; 2] = [
        "-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION",
        "-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE",
    ];
    let rest = topic.strip_prefix(application_id);
    let Some(rest) = rest.filter(|rest| rest.starts_with('-')) else {
        return false;
    };
    let numbered = rest
        .strip_suffix("-topic")
        .and_then(|it| it.rsplit_once('-'));
    NAMED.iter().any(|suffix| rest.ends_with(suffix))
        || numbered.is_some_and(|(name, number)| {
            !number.is_empty()
                && number.bytes().all(|byte| byte.is_ascii_digit())
                && NUMBERED.iter().any(|suffix| name.ends_with(suffix))
        })
}

pub(super) async fn describe(batch: Batch) -> Result<GroupResults<GroupDescription>, ClientError> {
    let request = StreamsGroupDescribeRequest {
        group_ids: batch.groups.iter().map(Into::into).collect(),
        ..StreamsGroupDescribeRequest::default()
    };
    let reply = batch.connection.call(&request).await?;
    let response = reply.decode(StreamsGroupDescribeResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let checked = ClientError::check(group.error_code, group.error_message.as_deref());
        let topology = group.topology.as_ref().map(topology);
        let members = group.members.iter();
        let members = members.map(|it| member(it, topology.as_ref())).collect();
        let result = checked.map(|()| GroupDescription {
            id: group.group_id.to_string(),
            kind: GroupKind::Streams,
            protocol_type: "streams".to_owned(),
            state: GroupState::parse(&group.group_state),
            coordinator: batch.coordinator.clone(),
            assignor: None,
            epoch: Some(group.group_epoch),
            target_epoch: Some(group.assignment_epoch),
            members,
            topology,
        });
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

fn topology(topology: &wire::Topology<'_>) -> Topology {
    let owned = |names: &[Cow<'_, str>]| names.iter().map(ToString::to_string).collect();
    let names =
        |topics: &[wire::TopicInfo<'_>]| topics.iter().map(|it| it.name.to_string()).collect();
    let subtopologies = topology.subtopologies.iter().flatten();
    let subtopologies = subtopologies.map(|it| Subtopology {
        id: it.subtopology_id.to_string(),
        source_topics: owned(&it.source_topics),
        repartition_source_topics: names(&it.repartition_source_topics),
        repartition_sink_topics: owned(&it.repartition_sink_topics),
        changelog_topics: names(&it.state_changelog_topics),
    });
    Topology {
        epoch: topology.epoch,
        subtopologies: subtopologies.collect(),
    }
}

fn member(member: &wire::Member<'_>, topology: Option<&Topology>) -> GroupMember {
    let tasks = assignment(&member.assignment);
    let target_tasks = assignment(&member.target_assignment);
    GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.as_deref().map(str::to_owned),
        rack: member.rack_id.as_deref().map(str::to_owned),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        assignment: read_by(&tasks.active, topology),
        target_assignment: Some(read_by(&target_tasks.active, topology)),
        is_upgraded: Some(!member.is_classic),
        streams: Some(StreamsMember {
            process_id: member.process_id.to_string(),
            topology_epoch: member.topology_epoch,
            tasks,
            target_tasks,
        }),
    }
}

fn assignment(assignment: &wire::Assignment<'_>) -> TaskAssignment {
    let tasks = |ids: &[wire::TaskIds<'_>]| {
        let tasks = ids.iter().map(|ids| Tasks {
            subtopology: ids.subtopology_id.to_string(),
            partitions: ids.partitions.clone(),
        });
        tasks.collect()
    };
    TaskAssignment {
        active: tasks(&assignment.active_tasks),
        standby: tasks(&assignment.standby_tasks),
        warmup: tasks(&assignment.warmup_tasks),
    }
}

/// The partitions that `tasks` read.
fn read_by(tasks: &[Tasks], topology: Option<&Topology>) -> Vec<TopicPartition> {
    let subtopologies = topology.map_or(&[][..], |it| &it.subtopologies);
    partitions_of(tasks.iter().flat_map(|tasks| {
        let own = subtopologies.iter().filter(|it| it.id == tasks.subtopology);
        let topics = own.flat_map(Subtopology::read_topics);
        topics.map(|topic| (topic.as_str(), &tasks.partitions))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_topics_have_the_prefix_and_a_known_suffix() {
        for (topic, expected) in [
            ("app-store-changelog", true),
            ("app-repartition", true),
            ("app-j-subscription-response-topic", true),
            (
                "app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic",
                true,
            ),
            ("app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE--topic", false),
            ("app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-x-topic", false),
            ("app2-store-changelog", false),
            ("app-orders", false),
        ] {
            assert_eq!(is_internal_streams_topic("app", topic), expected, "{topic}");
        }
    }
}
