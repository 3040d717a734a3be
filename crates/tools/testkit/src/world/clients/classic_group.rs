//! A member of a group with the classic protocol. It reads with `read_uncommitted`.

use ottla_protocol::messages::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    LeaveGroupResponse, SyncGroupRequest, SyncGroupResponse,
    join_group_request::JoinGroupRequestProtocol, leave_group_request::MemberIdentity,
    sync_group_request::SyncGroupRequestAssignment,
};
use ottla_types::ErrorCode;

use super::{PARTITIONS, check, consumer::Member};
use crate::{
    Response,
    world::{Phase, tasks::Client},
};

/// The number of the group in the history.
const GROUP: u32 = 1;
const PROTOCOL_TYPE: &str = "consumer";
const PROTOCOL: &str = "simulated";
/// The default of `group.min.session.timeout.ms`. Also used as the rebalance timeout.
const SESSION_TIMEOUT_MS: i32 = 6_000;

pub(super) async fn run(client: &Client, number: u32) {
    client.topic_id().await;
    let mut member = Member::new(client, GROUP, number, false);
    loop {
        member.assign(&[]);
        match run_generation(client, &mut member).await {
            Ok(()) => {
                member.id.clear();
                client.pause(3_000).await;
            }
            Err(ErrorCode::UNKNOWN_MEMBER_ID) => member.id.clear(),
            Err(
                ErrorCode::MEMBER_ID_REQUIRED
                | ErrorCode::REBALANCE_IN_PROGRESS
                | ErrorCode::ILLEGAL_GENERATION,
            ) => {}
            Err(code) => panic!("V5: a member of the classic group fails with {code}"),
        }
    }
}

/// Joins the group, and consumes until the next rebalance. Succeeds if the member has left the group.
async fn run_generation(client: &Client, member: &mut Member<'_>) -> Result<(), ErrorCode> {
    let members = join(member).await?;
    let assignment = sync(member, &members).await?;
    member.assign(&assignment);
    while !(client.phase() == Phase::Trouble && client.one_in(20)) {
        member.consume().await?;
        let request = HeartbeatRequest {
            group_id: member.group_id().into(),
            generation_id: member.epoch,
            member_id: member.id.as_str().into(),
            ..Default::default()
        };
        let read = |response: &Response| check(response.read(HeartbeatResponse::decode).error_code);
        member.coordinator.call(4, &request, read).await?;
    }
    let request = LeaveGroupRequest {
        group_id: member.group_id().into(),
        members: vec![MemberIdentity {
            member_id: member.id.as_str().into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let read = |response: &Response| check(response.read(LeaveGroupResponse::decode).error_code);
    member.coordinator.call(5, &request, read).await
}

/// Returns the ids of all members to the leader of the group, and none to the others.
async fn join(member: &mut Member<'_>) -> Result<Vec<String>, ErrorCode> {
    let request = JoinGroupRequest {
        group_id: member.group_id().into(),
        session_timeout_ms: SESSION_TIMEOUT_MS,
        rebalance_timeout_ms: SESSION_TIMEOUT_MS,
        member_id: member.id.as_str().into(),
        protocol_type: PROTOCOL_TYPE.into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: PROTOCOL.into(),
            metadata: b"all"[..].into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let read = |response: &Response| {
        let response = response.read(JoinGroupResponse::decode);
        match response.error_code {
            ErrorCode::NONE | ErrorCode::MEMBER_ID_REQUIRED => Ok(response.into_owned()),
            code => Err(code),
        }
    };
    let response = member.coordinator.call(9, &request, read).await?;
    member.id = response.member_id.into_owned();
    member.epoch = response.generation_id;
    let members = response.members.into_iter();
    check(response.error_code).map(|()| members.map(|it| it.member_id.into_owned()).collect())
}

/// Distributes the partitions over `members`, with one byte for each partition. Returns the member's own.
async fn sync(member: &mut Member<'_>, members: &[String]) -> Result<Vec<i32>, ErrorCode> {
    let assignments = members.iter().enumerate().map(|(position, id)| {
        let indexes = (0..PARTITIONS).skip(position).step_by(members.len());
        SyncGroupRequestAssignment {
            member_id: id.as_str().into(),
            assignment: indexes.flat_map(u8::try_from).collect::<Vec<u8>>().into(),
            ..Default::default()
        }
    });
    let request = SyncGroupRequest {
        group_id: member.group_id().into(),
        generation_id: member.epoch,
        member_id: member.id.as_str().into(),
        protocol_type: Some(PROTOCOL_TYPE.into()),
        protocol_name: Some(PROTOCOL.into()),
        assignments: assignments.collect(),
        ..Default::default()
    };
    let read = |response: &Response| {
        let response = response.read(SyncGroupResponse::decode);
        check(response.error_code)?;
        Ok(response.assignment.iter().copied().map(i32::from).collect())
    };
    member.coordinator.call(5, &request, read).await
}
