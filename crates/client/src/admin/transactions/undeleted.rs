//! Ends the transactions that were open in a topic at its deletion.
//!
//! Their coordinators have dropped the markers for the deleted topic, even of acknowledged commits. The outcomes are in
//! `__transaction_state` until it is compacted.

mod history;

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::{
    broker::deleted_topics::{Action, KeptTopic, TAG},
    hash::coordinator_partition,
};
use ottla_types::{ErrorCode, TopicPartition, system_topics::TRANSACTION_TOPIC};
use ottla_wire::UnknownTags;

use self::history::{History, Verdict};
use super::{AbortSpec, ProducerState, TransactionFilter};
use crate::{
    Admin, ClientError, Isolation,
    admin::{OffsetQuery, partitions::leaders::LeaderCall},
    record_requests::fetch_partition,
};

const READ: LeaderCall = LeaderCall {
    name: "readTransactionLog",
    api: "FETCH",
    logger: "ottla.undelete",
    waits_for_topics: false,
};
const FETCH_BYTES: i32 = 4 << 20;

/// A transaction that an undelete has ended in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EndedTransaction {
    /// The partition.
    pub partition: i32,
    /// The producer id.
    pub producer_id: i64,
    /// The offset of its first record.
    pub first_offset: i64,
    /// The transactional id, if it is still known.
    pub transactional_id: Option<String>,
    /// The outcome.
    pub outcome: TransactionOutcome,
}

/// The outcome of an [`EndedTransaction`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// The transaction is committed, as at its coordinator.
    Committed,
    /// The transaction is aborted, as at its coordinator.
    Aborted,
    /// The transaction is aborted here, and may have committed elsewhere.
    Unknown,
}

impl Admin {
    /// Ends the open transactions of an undeleted topic that is still closed. The producer of one that its coordinator
    /// has not ended yet is fenced. The call needs READ on the topic. Open transactions need READ on
    /// `__transaction_state`, and fencing needs WRITE on the transactional id.
    ///
    /// # Errors
    /// If a partition or the coordinators' log cannot be read, or a marker is refused. The call can be repeated.
    #[doc(hidden)]
    pub async fn end_undeleted_transactions(
        &self,
        topic: &KeptTopic,
        current_name: &str,
    ) -> Result<Vec<EndedTransaction>, ClientError> {
        let partitions =
            Vec::from_iter((0..topic.partitions).map(|it| TopicPartition::new(current_name, it)));
        let mut open = Vec::new();
        for (partition, producers) in self.describe_producers(&partitions, None).await {
            let producers = producers?
                .into_iter()
                .filter(|it| it.transaction_start_offset.is_some());
            open.extend(producers.map(|it| (partition.partition.0, it)));
        }
        let place = |it: &(i32, ProducerState)| (current_name.into(), it.1.producer_id);
        self.retain_own_transactions(&mut open, place).await?;
        // If another undelete has opened the topic meanwhile, these transactions may have begun since.
        if open.is_empty()
            || !self
                .change_deleted_topic(topic.id, Action::Describe)
                .await?
                .is_closed
        {
            return Ok(Vec::new());
        }
        let history = self.settled_history(topic, &open).await?;
        let mut ended = Vec::new();
        for (partition, producer) in open {
            let Verdict::Ended(outcome) = history.verdict(partition, &producer) else {
                return Err(ClientError::api(ErrorCode::CONCURRENT_TRANSACTIONS));
            };
            let transaction = EndedTransaction {
                partition,
                producer_id: producer.producer_id,
                first_offset: producer.transaction_start_offset.unwrap_or_default(),
                transactional_id: history
                    .transactional_id(producer.producer_id)
                    .map(str::to_owned),
                outcome,
            };
            ended.push((
                transaction,
                AbortSpec::of(TopicPartition::new(current_name, partition), &producer),
            ));
        }
        if ended
            .iter()
            .any(|(it, _)| it.outcome == TransactionOutcome::Unknown)
        {
            self.change_deleted_topic(topic.id, Action::NoteLoss)
                .await?;
        }
        let mut tags = UnknownTags::default();
        tags.push(TAG, &[1]);
        for (transaction, spec) in &ended {
            self.end_transaction(
                spec,
                transaction.outcome == TransactionOutcome::Committed,
                &tags,
            )
            .await?;
        }
        Ok(ended.into_iter().map(|(it, _)| it).collect())
    }

    /// The history of the `open` transactions, after their coordinators have ended those that were still ongoing.
    async fn settled_history(
        &self,
        topic: &KeptTopic,
        open: &[(i32, ProducerState)],
    ) -> Result<History, ClientError> {
        let history = self.read_history(topic, open).await?;
        let ongoing = open
            .iter()
            .filter(|(partition, it)| history.verdict(*partition, it) == Verdict::Ongoing);
        let ids = BTreeSet::from_iter(
            ongoing.filter_map(|(_, it)| history.transactional_id(it.producer_id)),
        );
        if ids.is_empty() {
            return Ok(history);
        }
        for id in ids {
            self.force_terminate_transaction(id).await?;
        }
        self.read_history(topic, open).await
    }

    async fn read_history(
        &self,
        topic: &KeptTopic,
        open: &[(i32, ProducerState)],
    ) -> Result<History, ClientError> {
        let producer_ids = BTreeSet::from_iter(open.iter().map(|(_, it)| it.producer_id));
        let filter = TransactionFilter {
            producer_ids: producer_ids.iter().copied().collect(),
            ..TransactionFilter::default()
        };
        let listed = self.list_transactions(&filter).await?;
        let is_all_listed = producer_ids
            .iter()
            .all(|id| listed.iter().any(|it| it.producer_id == *id));
        let mut history = History::new(&topic.written_as, topic.written_until.0, open);
        let count = self.transaction_log_partitions().await?;
        let holders = BTreeSet::from_iter(
            listed
                .iter()
                .map(|it| coordinator_partition(&it.transactional_id, count.max(1))),
        );
        for index in (0..)
            .take(count)
            .filter(|it| !is_all_listed || holders.contains(it))
        {
            self.read_transaction_log(&TopicPartition::new(TRANSACTION_TOPIC, index), &mut history)
                .await?;
        }
        Ok(history)
    }

    async fn transaction_log_partitions(&self) -> Result<usize, ClientError> {
        match self
            .describe_topics(&[TRANSACTION_TOPIC.to_owned()], 2000)
            .await?
            .pop()
            .transpose()
        {
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(0),
            described => Ok(described?
                .ok_or(ClientError::Disconnected)?
                .partitions
                .len()),
        }
    }

    /// Replays one partition of `__transaction_state` up to its current high watermark.
    async fn read_transaction_log(
        &self,
        partition: &TopicPartition,
        history: &mut History,
    ) -> Result<(), ClientError> {
        let query = [(partition.clone(), OffsetQuery::Earliest)];
        let start = self
            .partition_offsets(&query, Isolation::ReadUncommitted)
            .await
            .remove(partition);
        let mut next = start.transpose()?.flatten().map_or(0, |it| it.offset);
        let mut end = i64::MAX;
        history.begin_partition();
        while next < end {
            let (bytes, high_watermark) = self.fetch_transaction_log(partition, next).await?;
            end = end.min(high_watermark);
            match history.replay(&bytes) {
                Some(after) if after > next => next = after,
                Some(_) if bytes.is_empty() => break,
                _ => {
                    let text =
                        format!("{partition} has an unreadable record at or after offset {next}.");
                    return Err(ClientError::api_with(
                        ErrorCode::CORRUPT_MESSAGE,
                        Some(&text),
                    ));
                }
            }
        }
        Ok(())
    }

    /// The batches from `offset` on, and the high watermark.
    async fn fetch_transaction_log(
        &self,
        partition: &TopicPartition,
        offset: i64,
    ) -> Result<(Vec<u8>, i64), ClientError> {
        let pending = BTreeMap::from([(partition.clone(), ())]);
        let results = self.ask_partition_leaders(READ, pending, |connection, _| async move {
            let (topic, index) = (TRANSACTION_TOPIC, partition.partition.0);
            let isolation = Isolation::ReadUncommitted;
            let (code, bytes, high_watermark) =
                fetch_partition(&connection, topic, index, offset, isolation, FETCH_BYTES).await?;
            let text =
                format!("The outcomes of open transactions cannot be read from {partition}.");
            ClientError::check(code, Some(&text))?;
            Ok(vec![(partition.clone(), Ok((bytes, high_watermark)))])
        });
        results
            .await
            .remove(partition)
            .unwrap_or(Err(ClientError::Disconnected))
    }
}
