//! A transactional producer. It writes records and a group's offset, and then commits or aborts.
//!
//! In the phase with faults it also abandons transactions, as a process does that crashes or hangs.

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse, InitProducerIdRequest,
    InitProducerIdResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
    add_partitions_to_txn_request::AddPartitionsToTxnTopic,
    txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
};
use ottla_types::{ErrorCode, Saturate as _};

use super::{
    Coordinator, PARTITIONS, TOPIC, check,
    consumer::{OFFSET_FETCH, fetched_offset, offset_fetch_request},
    partition,
    producer::{Batch, PRODUCE},
};
use crate::{
    Response, Sequence,
    history::Event,
    world::{Phase, tasks::Client},
};

const TIMEOUT_MS: i32 = 10_000;

/// The transaction protocol of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    /// The client adds partitions to its transaction.
    V1 = 1,
    /// Brokers add the partitions, and each transaction has a new epoch (KIP-890).
    V2 = 2,
}

impl Protocol {
    /// The version of a request: `v2`, with which the second protocol begins for its API, or the one before.
    fn version(self, v2: i16) -> i16 {
        v2 - i16::from(self == Self::V1)
    }
}

pub(super) async fn run(client: &Client, protocol: Protocol) {
    client.topic_id().await;
    let mut producer = Producer::new(client, protocol, 0).await;
    let mut retired = Vec::new();
    let mut has_recovered = false;
    while client.phase() != Phase::Rest {
        // A coordinator whose clock is ahead may abort a transaction before its timeout.
        let must_succeed = client.phase() == Phase::Peace && !client.world().has_wrong_clocks;
        match producer.transact().await {
            Ok(Some(commits)) => has_recovered |= commits && client.phase() == Phase::Peace,
            Ok(None) if client.one_in(3) => {
                // No successor has the transactional id, so the coordinator must abort at the timeout.
                let successor = Producer::new(client, protocol, retired.len() + 1).await;
                retired.push(std::mem::replace(&mut producer, successor));
            }
            Ok(None) => producer.fence_zombie().await,
            Err(code) => {
                assert!(!must_succeed, "V6: a transaction fails with {code}");
                producer.initialize().await;
            }
        }
    }
    assert!(has_recovered, "V6: {protocol:?} commits no transaction");
    // Timeouts follow the wall clocks, so a clock that was ahead delays them, as in Apache Kafka.
    if client.world().has_wrong_clocks {
        for producer in &mut retired {
            producer.initialize().await;
        }
    }
}

struct Producer<'a> {
    client: &'a Client,
    protocol: Protocol,
    /// The number in the history, of the producer and of its group.
    number: u32,
    transactions: Coordinator<'a>,
    group: Coordinator<'a>,
    id: i64,
    epoch: i16,
    /// The next sequence number in each partition.
    sequences: BTreeMap<i32, i32>,
    /// The number of the current transaction in the history.
    transaction: u32,
}

impl<'a> Producer<'a> {
    /// Each `instance` has another transactional id.
    async fn new(client: &'a Client, protocol: Protocol, instance: usize) -> Self {
        let number = 10 + protocol as u32;
        let mut producer = Self {
            client,
            protocol,
            number,
            transactions: Coordinator::of_transactions(client, &format!("{number}-{instance}")),
            group: Coordinator::of_group(client, &format!("group-{number}")),
            id: -1,
            epoch: -1,
            sequences: BTreeMap::new(),
            transaction: 0,
        };
        producer.initialize().await;
        producer
    }

    /// Gets a new epoch, as a restarted process does. The coordinator aborts an open transaction first.
    async fn initialize(&mut self) {
        let request = InitProducerIdRequest {
            transactional_id: Some(self.transactions.key.clone().into()),
            transaction_timeout_ms: TIMEOUT_MS,
            producer_id: -1,
            producer_epoch: -1,
            ..Default::default()
        };
        let read = |response: &Response| {
            let response = response.read(InitProducerIdResponse::decode);
            check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
        };
        let identity = self.transactions.call(5, &request, read).await;
        (self.id, self.epoch) =
            identity.unwrap_or_else(|code| panic!("V5: InitProducerId: {code}"));
        self.sequences.clear();
    }

    /// Runs one transaction. Returns whether it was committed, or `None` if it was left open.
    async fn transact(&mut self) -> Result<Option<bool>, ErrorCode> {
        let client = self.client;
        self.transaction = client.world().ledger.begin_transaction();
        self.log("begins");
        let mut added = BTreeSet::new();
        for _ in 0..=client.below(3) {
            let index = self.random_partition();
            if self.protocol == Protocol::V1 && added.insert(index) {
                self.add_partition(index).await?;
            }
            self.produce(index).await?;
        }
        let has_offset = client.one_in(2);
        if has_offset {
            self.commit_offset().await?;
        }
        if client.phase() == Phase::Trouble && client.one_in(8) {
            client.count("abandoned transactions");
            return Ok(None);
        }
        let commits = !client.one_in(4);
        self.log(if commits { "commits" } else { "aborts" });
        self.end(commits).await?;
        self.log("has ended");
        if has_offset {
            self.fetch_offset().await;
        }
        Ok(Some(commits))
    }

    fn log(&self, step: impl std::fmt::Display) {
        let (transaction, id, epoch) = (self.transaction, self.id, self.epoch);
        tracing::debug!("Transaction {transaction} of producer {id} with epoch {epoch} {step}");
    }

    fn random_partition(&self) -> i32 {
        self.client.below(PARTITIONS.saturate()).saturate()
    }

    fn sequence(&self, index: i32) -> Sequence {
        Sequence {
            id: self.id,
            epoch: self.epoch,
            next: self.sequences.get(&index).copied().unwrap_or(0),
        }
    }

    async fn send(&self, batch: &Batch, sequence: Sequence) -> Result<i64, ErrorCode> {
        let (version, id) = (self.protocol.version(PRODUCE), &self.transactions.key);
        batch
            .send(self.client, version, Some(sequence), Some(id))
            .await
    }

    async fn produce(&mut self, index: i32) -> Result<(), ErrorCode> {
        let batch = Batch::new(self.client, self.number, index, Some(self.transaction));
        let offset = loop {
            match self.send(&batch, self.sequence(index)).await {
                Err(code) if code.is_retriable() => {}
                outcome => break outcome?,
            }
        };
        self.log(format_args!(
            "has written offset {offset} of partition {index}"
        ));
        *self.sequences.entry(index).or_default() += batch.acknowledged(self.client, offset);
        Ok(())
    }

    /// Aborts the open transaction with a new epoch, and then delivers a delayed batch of the old epoch. A broker that
    /// appends it leaves a transaction that no coordinator ends.
    async fn fence_zombie(&mut self) {
        let index = self.random_partition();
        let batch = Batch::new(self.client, self.number, index, Some(self.transaction));
        let sequence = self.sequence(index);
        self.initialize().await;
        if let Ok(offset) = self.send(&batch, sequence).await {
            batch.acknowledged(self.client, offset);
        }
    }

    async fn add_partition(&mut self, index: i32) -> Result<(), ErrorCode> {
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactions.key.clone().into(),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: TOPIC.into(),
                partitions: vec![index],
                ..Default::default()
            }],
            ..Default::default()
        };
        let read = |response: &Response| {
            let topics = response
                .read(AddPartitionsToTxnResponse::decode)
                .results_by_topic_v3_and_below;
            check(ErrorCode(
                topics[0].results_by_partition[0].partition_error_code,
            ))
        };
        self.transactions.call(3, &request, read).await
    }

    /// Commits the number of the transaction as the group's offset of partition 0.
    async fn commit_offset(&mut self) -> Result<(), ErrorCode> {
        let (transactional_id, group_id) = (self.transactions.key.clone(), self.group.key.clone());
        if self.protocol == Protocol::V1 {
            let request = AddOffsetsToTxnRequest {
                transactional_id: transactional_id.as_str().into(),
                producer_id: self.id,
                producer_epoch: self.epoch,
                group_id: group_id.as_str().into(),
                ..Default::default()
            };
            let read = |response: &Response| {
                check(response.read(AddOffsetsToTxnResponse::decode).error_code)
            };
            self.transactions.call(3, &request, read).await?;
        }
        self.client.note(Event::Commit {
            group: self.number,
            partition: partition(0),
            offset: self.transaction.into(),
            transaction: Some(self.transaction),
        });
        let request = TxnOffsetCommitRequest {
            transactional_id: transactional_id.into(),
            group_id: group_id.into(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            generation_id_or_member_epoch: -1,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions: vec![TxnOffsetCommitRequestPartition {
                    committed_offset: self.transaction.into(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let read = |response: &Response| {
            check(response.read(TxnOffsetCommitResponse::decode).topics[0].partitions[0].error_code)
        };
        self.group
            .call(self.protocol.version(5), &request, read)
            .await
    }

    /// Asks the coordinator that has just stored the offset. Another one could be a stale leader.
    async fn fetch_offset(&mut self) {
        let request = offset_fetch_request(self.group.key.clone(), 0);
        let broker = self.group.find().await;
        let response = self.client.call(broker, OFFSET_FETCH, &request).await;
        if let Ok(offset) = response.and_then(|response| fetched_offset(&response)) {
            self.client.note(Event::OffsetFetched {
                group: self.number,
                partition: partition(0),
                offset,
            });
        }
    }

    async fn end(&mut self, commits: bool) -> Result<(), ErrorCode> {
        let (client, transaction) = (self.client, self.transaction);
        client.note(Event::End {
            transaction,
            commits,
        });
        let request = EndTxnRequest {
            transactional_id: self.transactions.key.clone().into(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            committed: commits,
            ..Default::default()
        };
        let read = |response: &Response| {
            let response = response.read(EndTxnResponse::decode);
            check(response.error_code).map(|()| (response.producer_id, response.producer_epoch))
        };
        let next = self
            .transactions
            .call(self.protocol.version(5), &request, read)
            .await?;
        if self.protocol == Protocol::V2 {
            (self.id, self.epoch) = next;
            self.sequences.clear();
        }
        client.note(Event::Ended { transaction });
        client.count(if commits {
            "committed transactions"
        } else {
            "aborted transactions"
        });
        Ok(())
    }
}
