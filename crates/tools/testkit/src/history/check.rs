//! Finds the anomalies of a history: first in the content of the replicas, then in the responses to producers, readers
//! and groups.

mod groups;
mod readers;

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{Mono, TopicPartition};

use super::{Anomaly, Event, History, Record, Stuck};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut checker = Checker::default();
    for (time, event) in &history.events {
        checker.add_event(*time, event);
    }
    checker.compare_replicas(history);
    checker.check_logs();
    checker.check_transactions();
    checker.check_acknowledgements(history);
    checker.check_readers(history);
    checker.check_groups(history);
    checker.anomalies.into_iter().collect()
}

/// A record that a producer has sent.
#[derive(Debug)]
struct Sent<'a> {
    at: Mono,
    producer: u32,
    partition: &'a TopicPartition,
    transaction: Option<u32>,
    /// Position of the record among all that were sent.
    number: usize,
    /// When it was acknowledged, and at which offset.
    acknowledged: Option<(Mono, i64)>,
}

/// The request of a producer to end a transaction.
#[derive(Clone, Copy, Debug)]
struct TransactionEnd {
    commits: bool,
    is_acknowledged: bool,
}

/// The content of all replicas of a partition together.
#[derive(Debug, Default)]
struct PartitionContent<'a> {
    start: i64,
    last_stable: i64,
    records: BTreeMap<i64, &'a Record>,
    /// Offsets by value. Only the first one if a record is duplicated.
    offsets: BTreeMap<&'a str, i64>,
    /// The first value that a replica or a client has reported for an offset.
    values: BTreeMap<i64, &'a str>,
}

#[derive(Debug, Default)]
struct Checker<'a> {
    sent: BTreeMap<&'a str, Sent<'a>>,
    transaction_ends: BTreeMap<u32, TransactionEnd>,
    contents: BTreeMap<&'a TopicPartition, PartitionContent<'a>>,
    anomalies: BTreeSet<Anomaly>,
}

impl<'a> Checker<'a> {
    fn add_event(&mut self, now: Mono, event: &'a Event) {
        match event {
            Event::Send {
                producer,
                partition,
                value,
                transaction,
            } => {
                let sent = Sent {
                    at: now,
                    producer: *producer,
                    partition,
                    transaction: *transaction,
                    number: self.sent.len(),
                    acknowledged: None,
                };
                self.sent.insert(value, sent);
            }
            Event::Acknowledged { value, offset } => {
                if let Some(sent) = self.sent.get_mut(value.as_str()) {
                    sent.acknowledged = Some((now, *offset));
                }
            }
            Event::End {
                transaction,
                commits,
            } => {
                let ending = TransactionEnd {
                    commits: *commits,
                    is_acknowledged: false,
                };
                self.transaction_ends.insert(*transaction, ending);
            }
            Event::Ended { transaction } => {
                if let Some(ending) = self.transaction_ends.get_mut(transaction) {
                    ending.is_acknowledged = true;
                }
            }
            Event::Seek { .. }
            | Event::Read { .. }
            | Event::Subscribe { .. }
            | Event::Assigned { .. }
            | Event::Commit { .. }
            | Event::Committed { .. }
            | Event::OffsetFetched { .. } => {}
        }
    }

    /// Compares the offset of a record, as a replica or a client has reported it, with all previous reports.
    fn check_offset(&mut self, partition: &'a TopicPartition, offset: i64, value: &'a str) {
        let contents = self.contents.entry(partition).or_default();
        let known = *contents.values.entry(offset).or_insert(value);
        if known != value {
            let mut values = [known.to_owned(), value.to_owned()];
            values.sort();
            self.anomalies.insert(Anomaly::TwoValues {
                partition: partition.clone(),
                offset,
                values,
            });
        }
        let first = *contents.offsets.entry(value).or_insert(offset);
        if first != offset {
            self.anomalies.insert(Anomaly::Duplicate {
                partition: partition.clone(),
                value: value.to_owned(),
                offsets: [first.min(offset), first.max(offset)],
            });
        }
    }

    fn compare_replicas(&mut self, history: &'a History) {
        for (partition, replica) in &history.replicas {
            let contents = self.contents.entry(partition).or_default();
            contents.start = contents.start.max(replica.start);
            contents.last_stable = contents.last_stable.max(replica.last_stable);
            for (offset, record) in &replica.records {
                contents.records.entry(*offset).or_insert(record);
            }
            for (offset, record) in &replica.records {
                self.check_offset(partition, *offset, &record.value);
            }
            if history.peace.is_none() {
                continue;
            }
            let what = if replica.high_watermark < replica.end {
                Stuck::HighWatermark(replica.node)
            } else if replica.last_stable < replica.high_watermark {
                Stuck::Transaction(replica.node)
            } else {
                continue;
            };
            self.anomalies.insert(Anomaly::Stuck {
                partition: partition.clone(),
                what,
            });
        }
        for (partition, replica) in &history.replicas {
            let has: BTreeSet<i64> = replica.records.iter().map(|(offset, _)| *offset).collect();
            let Some(contents) = self.contents.get(partition) else {
                continue;
            };
            for (offset, record) in contents.records.range(replica.start..) {
                if !has.contains(offset) {
                    self.anomalies.insert(Anomaly::ReplicasDiffer {
                        partition: partition.clone(),
                        offset: *offset,
                        value: record.value.clone(),
                        node: replica.node,
                    });
                }
            }
        }
    }

    /// Checks that every record was sent, and that the records of each producer are in the order of sending.
    fn check_logs(&mut self) {
        for (partition, contents) in &self.contents {
            let mut latest: BTreeMap<u32, (usize, &str)> = BTreeMap::new();
            for (offset, record) in &contents.records {
                let value = record.value.as_str();
                let sent = self.sent.get(value);
                let Some(sent) = sent.filter(|sent| sent.partition == *partition) else {
                    self.anomalies.insert(Anomaly::InventedRecord {
                        partition: (*partition).clone(),
                        offset: *offset,
                        value: value.to_owned(),
                    });
                    continue;
                };
                if contents.offsets.get(value) != Some(offset) {
                    continue;
                }
                let (number, later) = *latest
                    .entry(sent.producer)
                    .and_modify(|latest| *latest = (*latest).max((sent.number, value)))
                    .or_insert((sent.number, value));
                if number != sent.number {
                    self.anomalies.insert(Anomaly::Reorder {
                        partition: (*partition).clone(),
                        earlier: value.to_owned(),
                        later: later.to_owned(),
                    });
                }
            }
        }
    }

    /// Checks that each transaction is committed or aborted as a whole, as its producer has requested.
    fn check_transactions(&mut self) {
        let mut outcomes: BTreeMap<u32, BTreeSet<bool>> = BTreeMap::new();
        for contents in self.contents.values() {
            for (_, record) in contents.records.range(..contents.last_stable) {
                let sent = self.sent.get(record.value.as_str());
                if let Some(transaction) = sent.and_then(|sent| sent.transaction) {
                    let outcome = outcomes.entry(transaction).or_default();
                    outcome.insert(!record.is_aborted);
                }
            }
        }
        for (transaction, outcome) in outcomes {
            let ending = self.transaction_ends.get(&transaction);
            let may_be_committed = ending.is_some_and(|ending| ending.commits);
            let must_be_committed =
                may_be_committed && ending.is_some_and(|ending| ending.is_acknowledged);
            let is_torn = outcome.len() > 1
                || outcome.contains(&true) && !may_be_committed
                || outcome.contains(&false) && must_be_committed;
            if is_torn {
                self.anomalies
                    .insert(Anomaly::TornTransaction { transaction });
            }
        }
    }

    /// Whether a record is committed for certain: it has no transaction, or the producer knows that this is committed.
    fn is_committed(&self, transaction: Option<u32>) -> bool {
        transaction.is_none_or(|transaction| {
            let ending = self.transaction_ends.get(&transaction);
            ending.is_some_and(|ending| ending.commits && ending.is_acknowledged)
        })
    }

    /// Whether a record is missing. A record below the log start offset was deleted, and is not.
    fn is_missing(&self, partition: &TopicPartition, offset: i64, value: &str) -> bool {
        let contents = self.contents.get(partition);
        contents.is_none_or(|contents| {
            offset >= contents.start && !contents.offsets.contains_key(value)
        })
    }

    fn check_acknowledgements(&mut self, history: &'a History) {
        let mut claims = Vec::new();
        for (value, sent) in &self.sent {
            if let Some((_, offset)) = sent.acknowledged {
                if !self.is_missing(sent.partition, offset, value) {
                    claims.push((sent.partition, offset, *value));
                } else if self.is_committed(sent.transaction) {
                    self.anomalies.insert(Anomaly::LostWrite {
                        partition: sent.partition.clone(),
                        offset,
                        value: (*value).to_owned(),
                    });
                }
            }
            // A producer may give up a transaction before its records are acknowledged.
            let is_needed = sent.transaction.is_none_or(|it| self.is_committing(it));
            let Some(peace) = history.peace.filter(|_| is_needed) else {
                continue;
            };
            let limit = sent.at.max(peace.from) + peace.patience;
            let is_in_time = sent.acknowledged.is_some_and(|(at, _)| at <= limit);
            if !is_in_time && limit <= peace.until {
                self.anomalies.insert(Anomaly::Stuck {
                    partition: sent.partition.clone(),
                    what: Stuck::Send((*value).to_owned()),
                });
            }
        }
        for (partition, offset, value) in claims {
            self.check_offset(partition, offset, value);
        }
    }
}
