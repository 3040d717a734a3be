//! Deletes groups, and removes members from them.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, LeaveGroupRequest, LeaveGroupResponse,
    leave_group_request::MemberIdentity,
};

use super::{
    coordinators::{Batch, GroupResults, left_out},
    description::GroupMember,
};
use crate::{Admin, ClientError, Connection};

impl Admin {
    /// Deletes groups of any kind, with their offsets. A group that has members has the error
    /// `NON_EMPTY_GROUP`, and one that does not exist has `GROUP_ID_NOT_FOUND`.
    pub async fn delete_groups(&self, groups: &[String]) -> GroupResults<()> {
        self.ask_coordinators("deleteConsumerGroups", groups, delete)
            .await
    }

    /// Removes members from a classic or consumer group, without waiting for their sessions to
    /// expire. A member that is still running joins again. Returns the result for each member, by
    /// member id; one that has already left has the error `UNKNOWN_MEMBER_ID`.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the coordinator refuses the whole request;
    /// [`ClientError::Timeout`] if it does not answer in time.
    pub async fn remove_group_members(
        &self,
        group: &str,
        members: &[GroupMember],
    ) -> Result<BTreeMap<String, Result<(), ClientError>>, ClientError> {
        self.ask_coordinator("leaveGroup", group, |connection| {
            remove(connection, group, members)
        })
        .await
    }
}

async fn delete(batch: Batch) -> Result<GroupResults<()>, ClientError> {
    let request = DeleteGroupsRequest {
        groups_names: batch.groups.iter().map(Into::into).collect(),
        ..DeleteGroupsRequest::default()
    };
    let reply = batch.connection.call(&request).await?;
    let response = reply.decode(DeleteGroupsResponse::decode)?;
    let results = response.results.iter().map(|group| {
        let result = ClientError::check(group.error_code, None);
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

async fn remove(
    connection: Arc<Connection>,
    group: &str,
    members: &[GroupMember],
) -> Result<BTreeMap<String, Result<(), ClientError>>, ClientError> {
    let mut request = LeaveGroupRequest {
        group_id: group.into(),
        ..LeaveGroupRequest::default()
    };
    let mut results = BTreeMap::new();
    for member in members {
        request.members.push(MemberIdentity {
            member_id: member.id.as_str().into(),
            group_instance_id: member.instance_id.as_deref().map(Into::into),
            reason: Some("member was removed by an admin".into()),
            ..MemberIdentity::default()
        });
        results.insert(member.id.clone(), Err(left_out("this member")));
    }
    let reply = connection.call(&request).await?;
    let response = reply.decode(LeaveGroupResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    for member in &response.members {
        let result = ClientError::check(member.error_code, None);
        results.insert(member.member_id.to_string(), result);
    }
    Ok(results)
}
