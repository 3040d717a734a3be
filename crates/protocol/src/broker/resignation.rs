//! The request with which `ottla metadata-quorum resign` makes the active controller hand over.
//!
//! A resignation is a RemoveRaftVoter request without a valid voter, so a controller that does not know the tag refuses it.

use ottla_types::{BrokerId, LeaderEpoch, extensions::tags::RESIGNATION};

use crate::messages::RemoveRaftVoterRequest;

/// The value of the tag: two 32-bit numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resignation {
    /// The epoch whose leader is to resign.
    pub epoch: LeaderEpoch,
    /// The voter that is to take over, or a negative id for any.
    pub successor: BrokerId,
}

impl Resignation {
    /// The resignation that `request` asks for, if it is one.
    #[must_use]
    pub fn of(request: &RemoveRaftVoterRequest<'_>) -> Option<Self> {
        let value = request.unknown_tags.get(RESIGNATION)?;
        let (epoch, rest) = value.split_first_chunk()?;
        let resignation = Self {
            epoch: LeaderEpoch(i32::from_be_bytes(*epoch)),
            successor: BrokerId(i32::from_be_bytes(*rest.first_chunk()?)),
        };
        (request.voter_id < 0).then_some(resignation)
    }

    /// The request that asks for this resignation.
    #[must_use]
    pub fn to_request(self) -> RemoveRaftVoterRequest<'static> {
        let mut request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: -1,
            ..RemoveRaftVoterRequest::default()
        };
        let value = [self.epoch.0, self.successor.0].map(i32::to_be_bytes);
        request.unknown_tags.push(RESIGNATION, value.as_flattened());
        request
    }
}
