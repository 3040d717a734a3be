//! [`History`]: the transactions of some producers around the deletion of a topic, from their coordinators' log.
//!
//! With `transaction.version` 2, the producer epoch identifies a transaction. An older producer keeps its epoch, so all
//! its transactions near the time of the deletion must have the same outcome.

use std::collections::BTreeMap;

use ottla_protocol::transaction::{TransactionKey, TransactionLogValue, TransactionValue};
use ottla_records::{Decompressor, batches};

use super::{ProducerState, TransactionOutcome};

/// The assumed limit of the difference between the nodes' clocks, and of the delay of their metadata.
const TOLERANCE_MS: i64 = 1000;

// The states in the coordinators' log.
const ONGOING: i8 = 1;
const PREPARE_COMMIT: i8 = 2;
const PREPARE_ABORT: i8 = 3;
const COMPLETE_COMMIT: i8 = 4;
const COMPLETE_ABORT: i8 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The coordinator has not decided yet.
    Ongoing,
    Ended(TransactionOutcome),
}

#[derive(Debug)]
pub(super) struct History {
    topic: String,
    /// The time before which every complete transaction has its markers in the topic.
    since_ms: i64,
    producers: BTreeMap<i64, Producer>,
    /// The offset after the last replayed record of the current partition.
    next_offset: i64,
    /// Whether compaction has removed earlier records of that partition.
    has_gaps: bool,
}

#[derive(Debug, Default)]
struct Producer {
    transactional_id: Option<String>,
    /// The time after which no transaction with records in the topic began.
    until_ms: i64,
    /// Whether compaction may have removed one of the producer's transactions near the deletion.
    may_lack_some: bool,
    transactions: Vec<Transaction>,
}

#[derive(Debug)]
struct Transaction {
    /// The producer epoch of the transaction's records.
    epoch: i16,
    has_own_epoch: bool,
    /// The transaction's partitions in the topic; `None` if only its completion is known.
    partitions: Option<Vec<i32>>,
    state: i8,
}

impl History {
    pub(super) fn new(topic: &str, deleted_at_ms: i64, open: &[(i32, ProducerState)]) -> Self {
        let mut producers = BTreeMap::<_, Producer>::new();
        for (_, it) in open {
            let until_ms = &mut producers.entry(it.producer_id).or_default().until_ms;
            *until_ms = deleted_at_ms
                .max(it.last_timestamp_ms)
                .saturating_add(TOLERANCE_MS)
                .max(*until_ms);
        }
        let since_ms = deleted_at_ms.saturating_sub(TOLERANCE_MS);
        Self {
            topic: topic.to_owned(),
            since_ms,
            producers,
            next_offset: 0,
            has_gaps: false,
        }
    }

    pub(super) const fn begin_partition(&mut self) {
        (self.next_offset, self.has_gaps) = (0, false);
    }

    /// Replays fetched batches, of which the last may be cut off. Returns the offset after them; `None` if one is invalid.
    pub(super) fn replay(&mut self, bytes: &[u8]) -> Option<i64> {
        let (mut decompressor, mut after) = (Decompressor::new(), 0);
        for batch in batches(bytes).map_while(Result::ok) {
            batch.check_crc().ok()?;
            for record in batch.records(&mut decompressor).ok()? {
                let record = record.ok()?;
                self.has_gaps |= record.offset.0 != self.next_offset;
                self.next_offset = record.offset.next().0;
                // Coordinators skip keys of an unknown type too.
                let key = record.key.and_then(|it| TransactionKey::decode(it).ok());
                if let Some((key, value)) = key.zip(record.value) {
                    let (TransactionValue::TransactionLog(value), _) =
                        key.decode_value(value).ok()?;
                    let TransactionKey::TransactionLog(key) = &key;
                    self.add(&key.transactional_id, &value);
                }
            }
            after = batch.header().next_offset().0;
        }
        Some(after)
    }

    fn add(&mut self, transactional_id: &str, value: &TransactionLogValue<'_>) {
        let Some(producer) = self.producers.get_mut(&value.producer_id) else {
            return;
        };
        let (state, started_ms) = (
            value.transaction_status,
            value.transaction_start_timestamp_ms,
        );
        let updated_ms = value.transaction_last_update_timestamp_ms;
        let is_transaction = (ONGOING..=COMPLETE_ABORT).contains(&state);
        if producer.transactional_id.is_none() {
            producer.transactional_id = Some(transactional_id.to_owned());
            let known_from_ms = if is_transaction {
                started_ms
            } else {
                updated_ms
            };
            producer.may_lack_some = self.has_gaps && known_from_ms > self.since_ms;
        }
        let unfinished = |it: &mut Transaction| is_transaction && it.state < COMPLETE_COMMIT;
        let has_own_epoch = value.client_transaction_version >= 2;
        let mut transaction = match producer.transactions.pop_if(unfinished) {
            Some(transaction) => Transaction {
                state,
                ..transaction
            },
            None if !is_transaction || started_ms > producer.until_ms => return,
            None => Transaction {
                epoch: value
                    .producer_epoch
                    .saturating_sub((has_own_epoch && state != ONGOING).into()),
                has_own_epoch,
                partitions: None,
                state,
            },
        };
        if state < COMPLETE_COMMIT {
            let topics = value
                .transaction_partitions
                .iter()
                .flatten()
                .filter(|it| it.topic == self.topic);
            transaction.partitions = Some(
                topics
                    .flat_map(|it| it.partition_ids.iter().copied())
                    .collect(),
            );
        }
        if state < COMPLETE_COMMIT || updated_ms >= self.since_ms {
            producer.transactions.push(transaction);
        }
    }

    pub(super) fn transactional_id(&self, producer_id: i64) -> Option<&str> {
        self.producers
            .get(&producer_id)?
            .transactional_id
            .as_deref()
    }

    /// The state of the transaction that is open in a partition.
    pub(super) fn verdict(&self, partition: i32, open: &ProducerState) -> Verdict {
        let Some(producer) = self.producers.get(&open.producer_id) else {
            return Verdict::Ended(TransactionOutcome::Unknown);
        };
        let candidates = Vec::from_iter(producer.transactions.iter().filter(|it| {
            it.epoch == open.producer_epoch
                && it
                    .partitions
                    .as_ref()
                    .is_none_or(|all| all.contains(&partition))
        }));
        let is_among_them = candidates
            .iter()
            .any(|it| it.has_own_epoch || !producer.may_lack_some);
        let are_all = |states: [i8; 2]| {
            is_among_them && candidates.iter().all(|it| states.contains(&it.state))
        };
        if candidates.iter().any(|it| it.state == ONGOING) {
            Verdict::Ongoing
        } else if are_all([PREPARE_COMMIT, COMPLETE_COMMIT]) {
            Verdict::Ended(TransactionOutcome::Committed)
        } else if are_all([PREPARE_ABORT, COMPLETE_ABORT]) {
            Verdict::Ended(TransactionOutcome::Aborted)
        } else {
            Verdict::Ended(TransactionOutcome::Unknown)
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::transaction::transaction_log_value::PartitionsSchema;

    use super::{
        TransactionOutcome::{Aborted, Committed, Unknown},
        *,
    };

    const COMMIT: &[i8] = &[ONGOING, PREPARE_COMMIT, COMPLETE_COMMIT];
    const ABORT: &[i8] = &[ONGOING, PREPARE_ABORT, COMPLETE_ABORT];

    /// The verdict on epoch 5 after a deletion at 10 s. Each transaction has its epoch, its time and its records.
    fn verdict(version: i16, has_gaps: bool, transactions: &[(i16, i64, &[i8])]) -> Verdict {
        let open = ProducerState {
            producer_id: 7,
            producer_epoch: 5,
            last_sequence: 0,
            last_timestamp_ms: 0,
            coordinator_epoch: None,
            transaction_start_offset: Some(0),
        };
        let mut history = History {
            has_gaps,
            ..History::new("t", 10_000, &[(0, open)])
        };
        for &(epoch, time, states) in transactions {
            for &state in states {
                let partitions = PartitionsSchema {
                    topic: "t".into(),
                    partition_ids: vec![0],
                    ..Default::default()
                };
                let value = TransactionLogValue {
                    producer_id: 7,
                    producer_epoch: epoch + i16::from(version == 2 && state != ONGOING),
                    transaction_status: state,
                    transaction_partitions: Some(vec![partitions]),
                    transaction_start_timestamp_ms: time,
                    transaction_last_update_timestamp_ms: time,
                    client_transaction_version: version,
                    ..Default::default()
                };
                history.add("id", &value);
            }
        }
        history.verdict(0, &open)
    }

    #[test]
    fn an_epoch_of_its_own_identifies_a_transaction() {
        let mixed = [(4, 9_900, ABORT), (5, 10_000, COMMIT), (6, 10_100, ABORT)];
        assert_eq!(verdict(2, false, &mixed), Verdict::Ended(Committed));
        assert_eq!(
            verdict(2, true, &[(5, 10_000, &[COMPLETE_ABORT])]),
            Verdict::Ended(Aborted)
        );
        assert_eq!(
            verdict(2, true, &[(6, 10_000, COMMIT)]),
            Verdict::Ended(Unknown)
        );
        assert_eq!(
            verdict(2, false, &[(5, 1_000, &[ONGOING])]),
            Verdict::Ongoing
        );
    }

    #[test]
    fn transactions_that_share_an_epoch_must_agree() {
        let apart = [(5, 5_000, ABORT), (5, 10_000, COMMIT), (5, 15_000, ABORT)];
        assert_eq!(verdict(0, true, &apart), Verdict::Ended(Committed));
        assert_eq!(verdict(0, true, &apart[1..]), Verdict::Ended(Unknown));
        assert_eq!(
            verdict(0, false, &[(5, 9_900, COMMIT), (5, 10_000, ABORT)]),
            Verdict::Ended(Unknown)
        );
    }
}
