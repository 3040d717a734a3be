//! A message between durable nodes, with its addresses and its data.

use ottla_types::{BrokerId, Saturate};

use super::{NodeError, STATE_BYTES_MAX, VALUE_BYTES_MAX, format, format::Entry};
use crate::machine::{Raft, Request, RequestId, Response};

/// A message from one [`DurableNode`](super::DurableNode) to another. Encode it with the feature `serde`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Packet {
    pub(super) quorum: String,
    pub(super) from: BrokerId,
    pub(super) to: BrokerId,
    pub(super) id: RequestId,
    pub(super) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum Body {
    Request(Request),
    Response(Response, Payload),
}

/// The data that a response announces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Payload {
    pub(super) entries: Vec<Entry>,
    /// A part of a sealed snapshot.
    pub(super) part: Vec<u8>,
}

impl Packet {
    /// The sender. It is one of the voters, unless [`DurableNode::receive`](super::DurableNode::receive) refuses the packet.
    #[must_use]
    pub const fn from(&self) -> BrokerId {
        self.from
    }

    /// The node to deliver the packet to. In an [`Event::Send`](super::Event::Send), it is one of the voters.
    #[must_use]
    pub const fn to(&self) -> BrokerId {
        self.to
    }

    pub(super) fn check(&self, quorum: &str, receiver: &Raft) -> Result<(), NodeError> {
        let is_voter = |id| receiver.voters().iter().any(|it| it.id == id);
        let (named, is_intact) = match &self.body {
            Body::Request(Request::Vote(it)) => (Some(it.replica.id), true),
            Body::Request(Request::BeginQuorumEpoch(it)) => (Some(it.leader), true),
            Body::Request(Request::EndQuorumEpoch(it)) => (Some(it.leader), true),
            Body::Request(Request::Fetch(it)) => (Some(it.replica.id), true),
            Body::Request(Request::FetchSnapshot(it)) => (Some(it.replica.id), true),
            Body::Response(response, payload) => {
                (response.outcome().leader, payload.fits(response))
            }
        };
        let fault = if self.quorum != quorum {
            "it is from another quorum"
        } else if self.to != receiver.local().id {
            "it is for another node"
        } else if !is_voter(self.from) || !named.is_none_or(is_voter) {
            "it names a node that is not a voter"
        } else if !is_intact {
            "its data has a wrong size"
        } else {
            return Ok(());
        };
        Err(NodeError::InvalidPacket(fault))
    }
}

impl Payload {
    fn fits(&self, response: &Response) -> bool {
        if let Response::FetchSnapshot(part) = response {
            let size: usize = part.size.saturate();
            return self.part.len() == part.length.saturate()
                && size <= STATE_BYTES_MAX + format::SEAL_BYTES;
        }
        let mut values = self.entries.iter().flat_map(|it| &it.value);
        values.all(|it| it.len() <= VALUE_BYTES_MAX)
    }
}
