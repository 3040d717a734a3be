//! A message between durable nodes, with its addresses and its data.

use ottla_types::{BrokerId, LeaderEpoch, Saturate};

use super::{
    NodeError, STATE_BYTES_MAX, VALUE_BYTES_MAX,
    burst::PACKET_COUNT_MAX,
    format::{self, Entry},
    lineage::{Lineage, Mark, RunId, Witness},
    terms::Prefix,
};
use crate::machine::{Raft, Request, RequestId, Response};

/// A message from one [`DurableNode`](super::DurableNode) to another. Encode it with the feature `serde`.
///
/// A packet has at most 8 KiB of data, or one larger value. If no value exceeds 8 KiB, it fits a UDP datagram, even as JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Packet {
    pub(super) quorum: String,
    pub(super) from: BrokerId,
    pub(super) to: BrokerId,
    pub(super) id: RequestId,
    pub(super) body: Body,
    /// `None` in the packets of Ottla 0.1.3, which are decoded so that their refusal can give the reason.
    #[cfg_attr(feature = "serde", serde(default))]
    pub(super) stamp: Option<Box<Stamp>>,
}

/// The state of the sender, which the receiver checks before it acts on a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Stamp {
    /// The sender's voters, in order. Nodes with different voters would count different majorities.
    pub(super) voters: Vec<BrokerId>,
    pub(super) mark: Mark,
    /// The run whose packet this one answers.
    pub(super) answered: Option<RunId>,
    pub(super) witnesses: Vec<Witness>,
    /// The records that the sender knows to be committed.
    pub(super) committed: Prefix,
    /// All records of the sender.
    pub(super) log: Prefix,
    /// The most packets that the response may have.
    pub(super) window: usize,
}

/// Introduces a run of the sender.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Greeting {
    pub(super) lineage: Lineage,
    pub(super) epoch: LeaderEpoch,
    pub(super) is_joining: bool,
    pub(super) wants_answer: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum Body {
    Request(Request),
    Response(Response, Payload),
    Greeting(Box<Greeting>),
    /// Tells the receiver to stop, because the sender has another and more recent history.
    Conflict,
    /// Asks for the receiver's epoch. The id of the packet is that of a read.
    Probe,
    /// Answers a probe.
    Epoch(LeaderEpoch),
}

/// The data that a response announces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Payload {
    pub(super) entries: Vec<Entry>,
    /// A part of a sealed snapshot.
    pub(super) part: Vec<u8>,
    /// The number of packets of the whole response.
    #[cfg_attr(feature = "serde", serde(default))]
    pub(super) packet_count: usize,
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
            Body::Greeting(_) | Body::Conflict | Body::Probe | Body::Epoch(_) => (None, true),
        };
        let fault = if self.quorum != quorum {
            "it is from another quorum"
        } else if self.to != receiver.local().id {
            "it is for another node"
        } else if self.from == self.to {
            "it is from another node with this node's id"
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

impl Stamp {
    pub(super) fn witness_of(&self, voter: BrokerId) -> Option<&Witness> {
        self.witnesses.iter().find(|it| it.voter == voter)
    }
}

impl Body {
    pub(super) fn greeting(&self) -> Option<&Greeting> {
        match self {
            Self::Greeting(greeting) => Some(greeting),
            Self::Request(_)
            | Self::Response(..)
            | Self::Conflict
            | Self::Probe
            | Self::Epoch(_) => None,
        }
    }
}

impl Payload {
    /// The number of records, or of bytes of a snapshot.
    pub(super) fn length(&self) -> u64 {
        (self.entries.len() + self.part.len()).saturate()
    }

    fn fits(&self, response: &Response) -> bool {
        if self.packet_count > PACKET_COUNT_MAX {
            return false;
        }
        if let Response::FetchSnapshot(part) = response {
            let size: usize = part.size.saturate();
            return self.length() == part.length
                && size <= STATE_BYTES_MAX + format::SNAPSHOT_FRAMING_BYTES_MAX
                && self.entries.is_empty();
        }
        let mut values = self.entries.iter().flat_map(|it| &it.value);
        self.part.is_empty() && values.all(|it| it.len() <= VALUE_BYTES_MAX)
    }
}
