//! Asks the coordinators of share groups for their members (ShareGroupDescribe).

use std::collections::{BTreeMap, BTreeSet};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::messages::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse,
    share_group_describe_response::DescribedGroup,
};
use ottla_shares::SharePartitionKey;
use ottla_types::{BrokerId, ErrorCode, Mono, system_topics::OFFSETS_TOPIC};

use crate::{
    messages::{GroupMembers, MembersQuestion},
    node::Node,
    partitions::Output,
    topics::group_coordinator_index,
};

/// The questions that are not asked yet. Each is asked once.
#[derive(Debug, Default)]
pub(super) struct MembersQueue(pub(super) Vec<MembersQuestion>);

impl MembersQueue {
    /// Takes the questions that can be asked now, by the broker of their coordinator.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        now: Mono,
        is_busy: impl Fn(BrokerId) -> bool,
        out: &mut Vec<Output>,
    ) -> BTreeMap<BrokerId, Vec<MembersQuestion>> {
        let mut due: BTreeMap<BrokerId, Vec<MembersQuestion>> = BTreeMap::new();
        for question in std::mem::take(&mut self.0) {
            let image = node.image();
            let topic = image.topics().by_name(OFFSETS_TOPIC);
            let index = group_coordinator_index(&image, &question.key.group);
            match index.and_then(|it| topic?.partition(it)?.leader) {
                Some(leader) if is_busy(leader) => self.0.push(question),
                Some(leader) => due.entry(leader).or_default().push(question),
                None => {
                    let answer = Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
                    (node.share_partitions()).members_answered(now, question, answer, out);
                }
            }
        }
        due
    }
}

pub(super) fn request(questions: &[MembersQuestion]) -> OutgoingRequest {
    let groups = BTreeSet::from_iter(questions.iter().map(|it| &*it.key.group));
    OutgoingRequest::new(ShareGroupDescribeRequest {
        group_ids: groups.into_iter().map(|it| it.to_owned().into()).collect(),
        ..ShareGroupDescribeRequest::default()
    })
}

pub(super) fn on_answer(
    node: &Node,
    now: Mono,
    questions: Vec<MembersQuestion>,
    result: &RequestResult,
    out: &mut Vec<Output>,
) {
    let response = match result {
        RequestResult::Answered(answer) => answer.read(ShareGroupDescribeResponse::decode),
        _ => None,
    };
    let groups = response.iter().flat_map(|it| &it.groups);
    let groups = BTreeMap::from_iter(groups.map(|it| (&*it.group_id, it)));
    for question in questions {
        let answer = match groups.get(&*question.key.group) {
            Some(group) => members_of(group, &question.key),
            None => Err(ErrorCode::NETWORK_EXCEPTION),
        };
        (node.share_partitions()).members_answered(now, question, answer, out);
    }
}

fn members_of(
    group: &DescribedGroup<'_>,
    key: &SharePartitionKey,
) -> Result<GroupMembers, ErrorCode> {
    if !matches!(
        group.error_code,
        ErrorCode::NONE | ErrorCode::GROUP_ID_NOT_FOUND
    ) {
        return Err(group.error_code);
    }
    let mut members = GroupMembers::default();
    for member in &group.members {
        let mut topics = member.assignment.topic_partitions.iter();
        if topics.any(|it| it.topic_id == key.topic_id && it.partitions.contains(&key.partition.0))
        {
            members.assigned.insert(member.member_id.as_ref().into());
        }
        members.all.insert(member.member_id.as_ref().into());
    }
    Ok(members)
}
