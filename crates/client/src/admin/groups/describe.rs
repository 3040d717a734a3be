//! Describes classic, consumer and share groups.

use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerProtocolAssignment,
    DescribeGroupsRequest, DescribeGroupsResponse, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse, consumer_group_describe_response, describe_groups_response,
    share_group_describe_response,
};
use ottla_types::{ErrorCode, TopicPartition};
use ottla_wire::Reader;

use super::{
    coordinators::{Batch, GroupResults},
    description::{GroupDescription, GroupMember, partitions_of},
    kinds::{GroupKind, GroupState},
    streams,
};
use crate::{Admin, BrokerNode, ClientConfig, ClientError};

const CONSUMER_PROTOCOL: &str = "consumer";

impl Admin {
    /// Describes groups of one kind.
    ///
    /// [`GroupKind::Consumer`] covers the groups of consumers with either protocol.
    /// [`GroupKind::Classic`] covers classic groups of any protocol type, such as those of Kafka
    /// Connect. A group that does not exist, or is of another kind, has the error
    /// `GROUP_ID_NOT_FOUND`; brokers before Kafka 4.0 describe it as a dead classic group instead.
    pub async fn describe_groups(
        &self,
        kind: GroupKind,
        groups: &[String],
    ) -> GroupResults<GroupDescription> {
        let results = match kind {
            GroupKind::Consumer => {
                self.ask_coordinators("describeConsumerGroups", groups, consumers)
                    .await
            }
            GroupKind::Classic | GroupKind::Unknown => {
                self.ask_coordinators("describeClassicGroups", groups, classic)
                    .await
            }
            GroupKind::Share => {
                self.ask_coordinators("describeShareGroups", groups, share)
                    .await
            }
            GroupKind::Streams => {
                self.ask_coordinators("describeStreamsGroups", groups, streams::describe)
                    .await
            }
        };
        report_unexpected(self.cluster().config(), kind, &results);
        results
    }
}

/// Logs the errors that Apache's admin client logs, such as that of an empty group id.
fn report_unexpected(
    config: &ClientConfig,
    kind: GroupKind,
    results: &GroupResults<GroupDescription>,
) {
    const EXPECTED: [ErrorCode; 3] = [
        ErrorCode::GROUP_ID_NOT_FOUND,
        ErrorCode::GROUP_AUTHORIZATION_FAILED,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED,
    ];
    let (api, logger, end) = match kind {
        GroupKind::Consumer => (
            "ConsumerGroupDescribe",
            "org.apache.kafka.clients.admin.internals.DescribeConsumerGroupsHandler",
            ".",
        ),
        GroupKind::Share => (
            "DescribeShareGroups",
            "org.apache.kafka.clients.admin.internals.DescribeShareGroupsHandler",
            "",
        ),
        GroupKind::Streams => (
            "DescribeStreamsGroups",
            "org.apache.kafka.clients.admin.internals.DescribeStreamsGroupsHandler",
            "",
        ),
        GroupKind::Classic | GroupKind::Unknown => (
            "DescribeGroups",
            "org.apache.kafka.clients.admin.internals.DescribeClassicGroupsHandler",
            ".",
        ),
    };
    for (id, result) in results {
        let code = result.as_ref().err().and_then(ClientError::code);
        if let Some(code) = code.filter(|code| !EXPECTED.contains(code)) {
            let name = code.name();
            let text = format_args!(
                "`{api}` request for group id {id} failed due to unexpected error {name}{end}"
            );
            config.error(logger, text);
        }
    }
}

/// Asks with the API of the consumer protocol, and then with the classic one about the rest.
async fn consumers(mut batch: Batch) -> Result<GroupResults<GroupDescription>, ClientError> {
    let mut results = match consumer(&batch).await {
        Err(ClientError::UnsupportedApi(_)) => GroupResults::new(),
        results => results?,
    };
    batch.groups.retain(|group| match results.get(group) {
        Some(Ok(_)) => false,
        Some(Err(error)) => {
            is_not_found(error) || error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
        }
        None => true,
    });
    if batch.groups.is_empty() {
        return Ok(results);
    }
    for (id, result) in classic(batch).await? {
        let result = match (result, results.remove(&id)) {
            // The first message says more: it names the kind that the group does not have.
            (Err(second), Some(Err(first))) if is_not_found(&second) && is_not_found(&first) => {
                Err(first)
            }
            (Ok(group), _) if !matches!(&*group.protocol_type, "" | CONSUMER_PROTOCOL) => {
                let protocol = group.protocol_type;
                let text = format!("GroupId {id} is not a consumer group ({protocol}).");
                Err(ClientError::Argument(text.into()))
            }
            (result, _) => result,
        };
        results.insert(id, result);
    }
    Ok(results)
}

fn is_not_found(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND)
}

async fn consumer(batch: &Batch) -> Result<GroupResults<GroupDescription>, ClientError> {
    let request = ConsumerGroupDescribeRequest {
        group_ids: batch.groups.iter().map(Into::into).collect(),
        ..ConsumerGroupDescribeRequest::default()
    };
    let reply = batch.connection.call(&request).await?;
    let response = reply.decode(ConsumerGroupDescribeResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let checked = ClientError::check(group.error_code, group.error_message.as_deref());
        let result = checked.map(|()| GroupDescription {
            id: group.group_id.to_string(),
            kind: GroupKind::Consumer,
            protocol_type: CONSUMER_PROTOCOL.to_owned(),
            state: GroupState::parse(&group.group_state),
            coordinator: batch.coordinator.clone(),
            assignor: non_empty(&group.assignor_name),
            epoch: Some(group.group_epoch),
            target_epoch: Some(group.assignment_epoch),
            members: group.members.iter().map(consumer_member).collect(),
            topology: None,
        });
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

fn consumer_member(member: &consumer_group_describe_response::Member<'_>) -> GroupMember {
    let partitions = |assignment: &consumer_group_describe_response::Assignment<'_>| {
        let topics = assignment.topic_partitions.iter();
        partitions_of(topics.map(|topic| (&*topic.topic_name, &topic.partitions)))
    };
    GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.as_deref().map(str::to_owned),
        rack: member.rack_id.as_deref().map(str::to_owned),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        assignment: partitions(&member.assignment),
        target_assignment: Some(partitions(&member.target_assignment)),
        is_upgraded: (member.member_type >= 0).then_some(member.member_type == 1),
        streams: None,
    }
}

async fn classic(batch: Batch) -> Result<GroupResults<GroupDescription>, ClientError> {
    let request = DescribeGroupsRequest {
        groups: batch.groups.iter().map(Into::into).collect(),
        ..DescribeGroupsRequest::default()
    };
    let reply = batch.connection.call(&request).await?;
    let response = reply.decode(DescribeGroupsResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let result = classic_group(group, &batch.coordinator);
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

fn classic_group(
    group: &describe_groups_response::DescribedGroup<'_>,
    coordinator: &BrokerNode,
) -> Result<GroupDescription, ClientError> {
    ClientError::check(group.error_code, group.error_message.as_deref())?;
    let mut members = Vec::with_capacity(group.members.len());
    for member in &group.members {
        members.push(GroupMember {
            id: member.member_id.to_string(),
            instance_id: member.group_instance_id.as_deref().map(str::to_owned),
            client_id: member.client_id.to_string(),
            host: member.client_host.to_string(),
            assignment: match &*group.protocol_type {
                CONSUMER_PROTOCOL => classic_assignment(&member.member_assignment)?,
                _ => Vec::new(),
            },
            ..GroupMember::default()
        });
    }
    Ok(GroupDescription {
        id: group.group_id.to_string(),
        kind: GroupKind::Classic,
        protocol_type: group.protocol_type.to_string(),
        state: GroupState::parse(&group.group_state),
        coordinator: coordinator.clone(),
        assignor: non_empty(&group.protocol_data),
        epoch: None,
        target_epoch: None,
        members,
        topology: None,
    })
}

/// Decodes an assignment of the classic consumer protocol. It is empty during a rebalance.
fn classic_assignment(bytes: &[u8]) -> Result<Vec<TopicPartition>, ClientError> {
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let mut reader = Reader::new(bytes);
    // Later versions only append fields.
    let version = reader.i16()?;
    let version = version.clamp(0, ConsumerProtocolAssignment::MAX_VERSION);
    let assignment = ConsumerProtocolAssignment::decode(&mut reader, version)?;
    let topics = assignment.assigned_partitions.iter();
    Ok(partitions_of(topics.map(|it| (&*it.topic, &it.partitions))))
}

async fn share(batch: Batch) -> Result<GroupResults<GroupDescription>, ClientError> {
    let request = ShareGroupDescribeRequest {
        group_ids: batch.groups.iter().map(Into::into).collect(),
        ..ShareGroupDescribeRequest::default()
    };
    let reply = batch.connection.call(&request).await?;
    let response = reply.decode(ShareGroupDescribeResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let checked = ClientError::check(group.error_code, group.error_message.as_deref());
        let result = checked.map(|()| GroupDescription {
            id: group.group_id.to_string(),
            kind: GroupKind::Share,
            protocol_type: "share".to_owned(),
            state: GroupState::parse(&group.group_state),
            coordinator: batch.coordinator.clone(),
            assignor: non_empty(&group.assignor_name),
            epoch: Some(group.group_epoch),
            target_epoch: Some(group.assignment_epoch),
            members: group.members.iter().map(share_member).collect(),
            topology: None,
        });
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

fn share_member(member: &share_group_describe_response::Member<'_>) -> GroupMember {
    let topics = member.assignment.topic_partitions.iter();
    GroupMember {
        id: member.member_id.to_string(),
        rack: member.rack_id.as_deref().map(str::to_owned),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        assignment: partitions_of(topics.map(|topic| (&*topic.topic_name, &topic.partitions))),
        ..GroupMember::default()
    }
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
