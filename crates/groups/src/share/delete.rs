//! DeleteGroups for share groups: the share coordinators delete the states of all partitions first.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::DeleteGroupsRequest;
use ottla_types::{ErrorCode, Now, RequestToken, TopicId};

use super::{calls::Purpose, edit::Edit};
use crate::{
    coordinator::{Coordinator, IncomingCall},
    request::{GroupReply, GroupRequest},
};

/// A DeleteGroups request that waits for the share coordinators.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct GroupDeletion {
    request: DeleteGroupsRequest<'static>,
    /// Share groups whose states this request deletes.
    groups: BTreeSet<Arc<str>>,
    /// The subset of `groups` whose call has not ended.
    waiting: BTreeSet<Arc<str>>,
    failed: BTreeMap<Arc<str>, ErrorCode>,
}

impl GroupDeletion {
    pub(super) fn refused(self, code: ErrorCode) -> GroupReply {
        GroupRequest::DeleteGroups(self.request).refused(0, code)
    }
}

impl Coordinator {
    /// Starts to delete the state of the share groups in `request`. Returns the groups that cannot
    /// be deleted now, or `None` if the request has to wait.
    pub(crate) fn begin_deleting_share_groups(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DeleteGroupsRequest<'static>,
    ) -> Option<BTreeMap<Arc<str>, ErrorCode>> {
        let IncomingCall { now, call } = incoming;
        let mut waiting = BTreeMap::new();
        let mut failed = BTreeMap::new();
        for id in &request.groups_names {
            let group = self.share_groups.get(id);
            let Some(group) = group.filter(|group| group.latest().members.is_empty()) else {
                continue;
            };
            if group.is_busy() || self.topics_update == 0 {
                // Clients try again after this code.
                failed.insert(
                    Arc::clone(&group.id),
                    ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
                );
                continue;
            }
            let partitions = group.latest().partitions.all(&self.topics);
            if !partitions.is_empty() {
                waiting.insert(Arc::clone(&group.id), partitions);
            }
        }
        if waiting.is_empty() {
            return Some(failed);
        }
        let deletion = GroupDeletion {
            request: request.clone(),
            groups: waiting.keys().cloned().collect(),
            waiting: waiting.keys().cloned().collect(),
            failed,
        };
        self.group_deletions.insert(call.token, deletion);
        for (id, partitions) in waiting {
            if let Some(mut edit) = self.edit_share_group(now, &id) {
                edit.begin_deletion(|_| true);
                edit.group.progress.is_being_deleted = true;
            }
            let purpose = Purpose::DeleteGroup(call.token);
            let then = self.delete_share_state(now, &id, partitions, purpose);
            self.append_share_changes(now, &id, then);
        }
        None
    }

    /// The states of a group are deleted, unless there is a `failure`. Goes on with the request if it was the
    /// last group.
    pub(super) fn share_state_deleted(
        &mut self,
        now: Now,
        group: &str,
        token: RequestToken,
        failure: Option<ErrorCode>,
    ) {
        let Some(deletion) = self.group_deletions.get_mut(&token) else {
            return;
        };
        let Some(id) = deletion.waiting.take(group) else {
            return;
        };
        deletion.failed.extend(failure.map(|code| (id, code)));
        if deletion.waiting.is_empty()
            && let Some(mut deletion) = self.group_deletions.remove(&token)
        {
            for id in &deletion.request.groups_names {
                let Some(group) = self.share_groups.get_mut(id) else {
                    continue;
                };
                if deletion.groups.contains(&group.id) {
                    group.progress.is_being_deleted = false;
                } else if !group.latest().partitions.all(&self.topics).is_empty() {
                    // The group has lost its members or gained states while the request waited. The client retries.
                    let code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
                    deletion.failed.insert(Arc::clone(&group.id), code);
                }
            }
            self.delete_groups(now, token, &deletion.request, &deletion.failed);
        }
    }
}

impl Edit<'_> {
    /// Notes that the states of some topics are about to be deleted. A retry writes the record again, so that its
    /// call also waits for a commit: the record of the first attempt may still fail.
    pub(super) fn begin_deletion(&mut self, is_meant: impl Fn(TopicId) -> bool) {
        let before = Arc::clone(&self.state().partitions);
        self.change_partitions(|stored| {
            let initialized = std::mem::take(&mut stored.initialized.0);
            for (id, (name, partitions)) in initialized {
                if is_meant(id) {
                    stored.deleting.insert(id, name);
                } else {
                    stored.initialized.0.insert(id, (name, partitions));
                }
            }
        });
        if self.state().partitions == before {
            self.put_partitions(before);
        }
    }
}
