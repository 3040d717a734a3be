//! Encodes the responses of this node to other quorum members.

use std::borrow::Cow;

use ottla_interbroker::Address;
use ottla_protocol::{
    Records,
    messages::{
        BeginQuorumEpochResponse, EndQuorumEpochResponse, FetchResponse, FetchSnapshotResponse,
        VoteResponse, begin_quorum_epoch_response, end_quorum_epoch_response, fetch_response,
        fetch_snapshot_response, vote_response,
    },
};
use ottla_raft::machine::Response;
use ottla_types::{Saturate, Uuid};

use super::TOPIC;

/// A response of this node to another quorum member, with its records.
#[derive(Clone, Debug)]
pub struct MemberAnswer {
    pub(crate) response: Response,
    /// Record batches, or a part of a snapshot.
    pub(crate) records: Vec<u8>,
    /// Address of the leader that the response names.
    pub(crate) leader_at: Option<Address>,
}

impl MemberAnswer {
    fn leader(&self) -> (i32, i32) {
        let outcome = self.response.outcome();
        let leader = outcome.leader.map_or(-1, |leader| leader.0);
        (leader, outcome.epoch.0)
    }

    /// The response to a Vote request.
    #[must_use]
    pub fn vote(&self, version: i16) -> VoteResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = vote_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            vote_granted: matches!(self.response, Response::Vote { granted: true, .. }),
            ..vote_response::PartitionData::default()
        };
        let endpoint = self
            .leader_at
            .as_ref()
            .map(|address| vote_response::NodeEndpoint {
                node_id: leader_id,
                host: Cow::Borrowed(&*address.host),
                port: address.port,
                ..vote_response::NodeEndpoint::default()
            });
        VoteResponse {
            topics: vec![vote_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..vote_response::TopicData::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| version >= 1).collect(),
            ..VoteResponse::default()
        }
    }

    /// The response to a BeginQuorumEpoch request.
    #[must_use]
    pub fn begin(&self) -> BeginQuorumEpochResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = begin_quorum_epoch_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            ..begin_quorum_epoch_response::PartitionData::default()
        };
        BeginQuorumEpochResponse {
            topics: vec![begin_quorum_epoch_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..begin_quorum_epoch_response::TopicData::default()
            }],
            ..BeginQuorumEpochResponse::default()
        }
    }

    /// The response to an EndQuorumEpoch request.
    #[must_use]
    pub fn end(&self) -> EndQuorumEpochResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let partition = end_quorum_epoch_response::PartitionData {
            error_code: self.response.outcome().error,
            leader_id,
            leader_epoch,
            ..end_quorum_epoch_response::PartitionData::default()
        };
        EndQuorumEpochResponse {
            topics: vec![end_quorum_epoch_response::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..end_quorum_epoch_response::TopicData::default()
            }],
            ..EndQuorumEpochResponse::default()
        }
    }

    /// The response to a Fetch request.
    #[must_use]
    pub fn fetch(&self, version: i16) -> FetchResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let mut partition = fetch_response::PartitionData {
            error_code: self.response.outcome().error,
            current_leader: fetch_response::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
                ..fetch_response::LeaderIdAndEpoch::default()
            },
            high_watermark: -1,
            records: Some(Records::View(&self.records)),
            ..fetch_response::PartitionData::default()
        };
        if let Response::Fetch(fetch) = &self.response {
            partition.high_watermark = fetch.high_watermark.0;
            partition.log_start_offset = fetch.log_start.0;
            if let Some(diverging) = fetch.diverging {
                partition.diverging_epoch.epoch = diverging.epoch.0;
                partition.diverging_epoch.end_offset = diverging.end.0;
            }
            if let Some(snapshot) = fetch.snapshot {
                partition.snapshot_id.end_offset = snapshot.end_offset.0;
                partition.snapshot_id.epoch = snapshot.epoch.0;
            }
        }
        let endpoint = self
            .leader_at
            .as_ref()
            .map(|address| fetch_response::NodeEndpoint {
                node_id: leader_id,
                host: Cow::Borrowed(&*address.host),
                port: address.port.into(),
                ..fetch_response::NodeEndpoint::default()
            });
        let has_endpoints = version >= WITH_ENDPOINTS;
        FetchResponse {
            responses: vec![fetch_response::FetchableTopicResponse {
                topic: Cow::Borrowed(TOPIC),
                topic_id: Uuid::METADATA_TOPIC,
                partitions: vec![partition],
                ..fetch_response::FetchableTopicResponse::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| has_endpoints).collect(),
            ..FetchResponse::default()
        }
    }

    /// The response to a FetchSnapshot request.
    #[must_use]
    pub fn fetch_snapshot(&self, version: i16) -> FetchSnapshotResponse<'_> {
        let (leader_id, leader_epoch) = self.leader();
        let mut partition = fetch_snapshot_response::PartitionSnapshot {
            error_code: self.response.outcome().error,
            current_leader: fetch_snapshot_response::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
                ..fetch_snapshot_response::LeaderIdAndEpoch::default()
            },
            unaligned_records: Records::View(&self.records),
            ..fetch_snapshot_response::PartitionSnapshot::default()
        };
        if let Response::FetchSnapshot(part) = &self.response {
            partition.snapshot_id.end_offset = part.snapshot.end_offset.0;
            partition.snapshot_id.epoch = part.snapshot.epoch.0;
            partition.size = part.size.saturate();
            partition.position = part.position.saturate();
        }
        let endpoint = self.leader_at.as_ref();
        let endpoint = endpoint.map(|address| fetch_snapshot_response::NodeEndpoint {
            node_id: leader_id,
            host: Cow::Borrowed(&*address.host),
            port: address.port,
            ..fetch_snapshot_response::NodeEndpoint::default()
        });
        let has_endpoints = version >= 1;
        FetchSnapshotResponse {
            topics: vec![fetch_snapshot_response::TopicSnapshot {
                name: Cow::Borrowed(TOPIC),
                partitions: vec![partition],
                ..fetch_snapshot_response::TopicSnapshot::default()
            }],
            node_endpoints: endpoint.into_iter().filter(|_| has_endpoints).collect(),
            ..FetchSnapshotResponse::default()
        }
    }
}

/// First version of Fetch whose response has the leader's address.
const WITH_ENDPOINTS: i16 = 16;
