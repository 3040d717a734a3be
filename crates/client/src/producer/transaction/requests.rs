//! The requests of a transactional producer to its coordinators.

use std::collections::BTreeMap;

use ottla_protocol::{
    ApiKey,
    messages::{
        AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
        AddPartitionsToTxnResponse, ApiVersionsRequest, ApiVersionsResponse, EndTxnRequest,
        EndTxnResponse, InitProducerIdRequest, InitProducerIdResponse, TxnOffsetCommitRequest,
        TxnOffsetCommitResponse,
        add_partitions_to_txn_request::AddPartitionsToTxnTopic,
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    },
};
use ottla_types::{ErrorCode, LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition};
use tokio::time::Instant;

use crate::{
    ClientError, GroupMetadata, OffsetAndMetadata, Reply,
    coordinator::{Coordinator, by_topic},
    producer::batch::Identity,
};

/// The last version of EndTxn and TxnOffsetCommit under transaction version 1.
const LAST_OF_VERSION_1: i16 = 4;
/// The last version of InitProducerId without two-phase commit.
const LAST_INIT_VERSION: i16 = 5;
/// The last version of AddPartitionsToTxn for clients.
const LAST_ADD_VERSION: i16 = 3;

/// The requests of one call, which share a deadline.
#[derive(Clone, Copy)]
pub(in crate::producer) struct Requests<'a> {
    pub(in crate::producer) coordinator: &'a Coordinator,
    pub(in crate::producer) identity: Identity,
    pub(in crate::producer) is_version_2: bool,
    pub(in crate::producer) deadline: Instant,
}

impl Requests<'_> {
    const fn max_version(self) -> i16 {
        if self.is_version_2 {
            i16::MAX
        } else {
            LAST_OF_VERSION_1
        }
    }

    /// Whether the cluster has enabled transaction version 2.
    pub(in crate::producer) async fn has_version_2(self) -> Result<bool, ClientError> {
        let request = |_| ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(ApiVersionsResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            let mut features = response.finalized_features.iter();
            Ok(features.any(|it| it.name == "transaction.version" && it.max_version_level >= 2))
        };
        let is_enabled = self
            .coordinator
            .call(self.deadline, i16::MAX, request, read);
        is_enabled.await
    }

    /// Requests the next epoch. Without an identity, this fences earlier producers and ends their
    /// transactions.
    pub(in crate::producer) async fn init(self, timeout_ms: i32) -> Result<Identity, ClientError> {
        let request = |_| InitProducerIdRequest {
            transactional_id: Some(self.coordinator.key().into()),
            transaction_timeout_ms: timeout_ms,
            producer_id: self.identity.0.0,
            producer_epoch: self.identity.1.0,
            ..InitProducerIdRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(InitProducerIdResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            Ok((
                ProducerId(response.producer_id),
                ProducerEpoch(response.producer_epoch),
            ))
        };
        self.coordinator
            .call(self.deadline, LAST_INIT_VERSION, request, read)
            .await
    }

    /// Sends one request to add `partitions` to the transaction.
    pub(in crate::producer) async fn add_partitions(
        self,
        partitions: &[TopicPartition],
    ) -> Result<(), ClientError> {
        let topics = by_topic(partitions.iter().map(|it| (&*it.topic, it.partition.0)));
        let topics = topics.map(|(name, partitions)| AddPartitionsToTxnTopic {
            name: name.into(),
            partitions,
            ..AddPartitionsToTxnTopic::default()
        });
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.coordinator.key().into(),
            v3_and_below_producer_id: self.identity.0.0,
            v3_and_below_producer_epoch: self.identity.1.0,
            v3_and_below_topics: topics.collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(AddPartitionsToTxnResponse::decode)?;
            let topics = response.results_by_topic_v3_and_below.iter();
            let results = topics.flat_map(|topic| &topic.results_by_partition);
            worst(results.map(|result| ErrorCode(result.partition_error_code)))
        };
        self.coordinator
            .call_once(self.deadline, LAST_ADD_VERSION, |_| request, read)
            .await
    }

    /// Adds `offsets` to the transaction. `group` is the coordinator of `member`'s group.
    pub(in crate::producer) async fn add_offsets(
        self,
        group: &Coordinator,
        member: &GroupMetadata,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<(), ClientError> {
        if !self.is_version_2 {
            let request = |_| AddOffsetsToTxnRequest {
                transactional_id: self.coordinator.key().into(),
                producer_id: self.identity.0.0,
                producer_epoch: self.identity.1.0,
                group_id: member.group_id.as_str().into(),
                ..AddOffsetsToTxnRequest::default()
            };
            let read = |reply: &Reply| {
                let response = reply.decode(AddOffsetsToTxnResponse::decode)?;
                ClientError::check(response.error_code, None)
            };
            let added = self
                .coordinator
                .call(self.deadline, i16::MAX, request, read);
            added.await?;
        }
        let request = |_| TxnOffsetCommitRequest {
            transactional_id: self.coordinator.key().into(),
            group_id: member.group_id.as_str().into(),
            producer_id: self.identity.0.0,
            producer_epoch: self.identity.1.0,
            generation_id_or_member_epoch: member.generation,
            member_id: member.member_id.as_str().into(),
            group_instance_id: member.instance_id.as_deref().map(Into::into),
            topics: offset_topics(offsets),
            ..TxnOffsetCommitRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(TxnOffsetCommitResponse::decode)?;
            let results = response.topics.iter().flat_map(|topic| &topic.partitions);
            worst(results.map(|result| result.error_code))
        };
        group
            .call(self.deadline, self.max_version(), request, read)
            .await
    }

    /// Sends one request to commit or abort, and calls `on_send` just before it goes out. Returns
    /// the identity for the next transaction.
    pub(in crate::producer) async fn end(
        self,
        commit: bool,
        on_send: impl FnOnce(),
    ) -> Result<Identity, ClientError> {
        let request = |_| {
            on_send();
            EndTxnRequest {
                transactional_id: self.coordinator.key().into(),
                producer_id: self.identity.0.0,
                producer_epoch: self.identity.1.0,
                committed: commit,
                ..EndTxnRequest::default()
            }
        };
        let read = |reply: &Reply| {
            let response = reply.decode(EndTxnResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            if reply.version() > LAST_OF_VERSION_1 {
                Ok((
                    ProducerId(response.producer_id),
                    ProducerEpoch(response.producer_epoch),
                ))
            } else if self.is_version_2 {
                Err(ClientError::UnsupportedApi(ApiKey::END_TXN))
            } else {
                Ok(self.identity)
            }
        };
        self.coordinator
            .call_once(self.deadline, self.max_version(), request, read)
            .await
    }
}

fn offset_topics(
    offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
) -> Vec<TxnOffsetCommitRequestTopic<'_>> {
    let partitions = offsets.iter().map(|(partition, offset)| {
        let entry = TxnOffsetCommitRequestPartition {
            partition_index: partition.partition.0,
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch.unwrap_or(LeaderEpoch::NONE).0,
            committed_metadata: Some(offset.metadata.as_str().into()),
            ..TxnOffsetCommitRequestPartition::default()
        };
        (&*partition.topic, entry)
    });
    let topics = by_topic(partitions).map(|(name, partitions)| TxnOffsetCommitRequestTopic {
        name: name.into(),
        partitions,
        ..TxnOffsetCommitRequestTopic::default()
    });
    topics.collect()
}

/// The error that decides a request with a code for each partition: a permanent one if there is
/// one. `OPERATION_NOT_ATTEMPTED` only reflects the error of another partition.
fn worst(codes: impl Iterator<Item = ErrorCode>) -> Result<(), ClientError> {
    let errors = codes.filter(|code| !code.is_none());
    let worst = errors.min_by_key(|code| {
        (
            *code == ErrorCode::OPERATION_NOT_ATTEMPTED,
            code.is_retriable(),
        )
    });
    worst.map_or(Ok(()), |code| Err(ClientError::api(code)))
}
