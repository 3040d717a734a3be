//! A member of a group with the consumer protocol. It reads with `read_committed`.
//!
//! Spec: KIP-848.

use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    consumer_group_heartbeat_request::TopicPartitions,
};
use ottla_types::{ErrorCode, TopicId};

use super::{TOPIC, check, consumer::Member};
use crate::{
    Response,
    world::{Phase, tasks::Client},
};

/// The number of the group in the history.
const GROUP: u32 = 2;
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

pub(super) async fn run(client: &Client, number: u32) {
    let topic = client.topic_id().await;
    let mut member = Member::new(client, GROUP, number, true);
    member.id = format!("member-{number}");
    loop {
        member.assign(&[]);
        member.epoch = JOIN_EPOCH;
        match run_membership(client, &mut member, topic).await {
            Ok(()) => client.pause(3_000).await,
            Err(ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH) => {}
            Err(code) => panic!("V5: a member of the consumer group fails with {code}"),
        }
    }
}

/// Joins the group, and consumes until the member is fenced. Succeeds if it has left the group.
async fn run_membership(
    client: &Client,
    member: &mut Member<'_>,
    topic: TopicId,
) -> Result<(), ErrorCode> {
    heartbeat(client, member, topic).await?;
    while !(client.phase() == Phase::Trouble && client.one_in(20)) {
        match member.consume().await {
            // The next heartbeat brings the current epoch.
            Ok(()) | Err(ErrorCode::STALE_MEMBER_EPOCH) => heartbeat(client, member, topic).await?,
            Err(code) => return Err(code),
        }
    }
    member.assign(&[]);
    member.epoch = LEAVE_EPOCH;
    heartbeat(client, member, topic).await
}

/// Reports the partitions that the member owns, and applies the assignment in the response.
async fn heartbeat(
    client: &Client,
    member: &mut Member<'_>,
    topic_id: TopicId,
) -> Result<(), ErrorCode> {
    let owned = TopicPartitions {
        topic_id,
        partitions: member.assignment(),
        ..Default::default()
    };
    let request = ConsumerGroupHeartbeatRequest {
        group_id: member.group_id().into(),
        member_id: member.id.as_str().into(),
        member_epoch: member.epoch,
        rebalance_timeout_ms: 6_000,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::from_iter(
            Some(owned).filter(|it| !it.partitions.is_empty()),
        )),
        ..Default::default()
    };
    let read = |response: &Response| {
        let response = response.read(ConsumerGroupHeartbeatResponse::decode);
        check(response.error_code).map(|()| response.into_owned())
    };
    let response = member.coordinator.call(1, &request, read).await?;
    if response.member_epoch > member.epoch {
        client.count("member epochs (KIP-848)");
    }
    member.epoch = response.member_epoch;
    if let Some(assignment) = response.assignment {
        let topics = assignment.topic_partitions.into_iter();
        member.assign(&topics.flat_map(|it| it.partitions).collect::<Vec<_>>());
    }
    Ok(())
}
