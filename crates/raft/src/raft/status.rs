//! The role and the vote of a member, for monitoring.

use ottla_types::BrokerId;

use super::Raft;
use crate::role::Role;

impl Raft {
    /// The name of the current role, as in Apache Kafka's `current-state` metric.
    #[must_use]
    pub fn role_name(&self) -> &'static str {
        match self.role {
            Role::Unattached(_) if self.election.voted.is_some() => "unattached-voted",
            Role::Unattached(_) => "unattached",
            Role::Prospective(_) if self.election.voted.is_some() => "prospective-voted",
            Role::Prospective(_) => "prospective",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
            Role::Follower(_) if self.is_voter() => "follower",
            Role::Follower(_) => "observer",
            Role::Resigned(_) => "resigned",
        }
    }

    /// The candidate that this node has voted for in the current epoch.
    #[must_use]
    pub fn voted_for(&self) -> Option<BrokerId> {
        self.election.voted.map(|candidate| candidate.id)
    }
}
