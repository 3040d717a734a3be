//! Checks of readers: each of them receives every committed record once and in order, and no others.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::TopicPartition;

use super::Checker;
use crate::history::{Anomaly, Event, History};

/// A record that a reader has received.
struct ReceivedRecord<'a> {
    reader: u32,
    partition: &'a TopicPartition,
    offset: i64,
    value: &'a str,
    is_isolated: bool,
}

impl<'a> Checker<'a> {
    pub(super) fn check_readers(&mut self, history: &'a History) {
        // The position of each reader: the next offset that it expects.
        let mut positions: BTreeMap<(u32, &TopicPartition), i64> = BTreeMap::new();
        let mut committing = BTreeSet::new();
        for (_, event) in &history.events {
            match event {
                Event::End {
                    transaction,
                    commits: true,
                } => {
                    committing.insert(*transaction);
                }
                Event::Seek {
                    reader,
                    partition,
                    offset,
                } => {
                    positions.insert((*reader, partition), *offset);
                }
                Event::Read {
                    reader,
                    partition,
                    offset,
                    value,
                    is_isolated,
                } => {
                    let received = ReceivedRecord {
                        reader: *reader,
                        partition,
                        offset: *offset,
                        value,
                        is_isolated: *is_isolated,
                    };
                    let position = positions.entry((*reader, partition)).or_insert(0);
                    let previous = std::mem::replace(position, offset + 1);
                    self.check_position(&received, previous);
                    self.check_value(&received, &committing);
                }
                _ => {}
            }
        }
    }

    /// Checks that the reader did not go back, and skipped no record before this one.
    fn check_position(&mut self, received: &ReceivedRecord<'a>, position: i64) {
        let ReceivedRecord {
            reader,
            partition,
            offset,
            ..
        } = *received;
        if offset < position {
            self.anomalies.insert(Anomaly::ReaderWentBack {
                partition: partition.clone(),
                reader,
                position,
                offset,
            });
            return;
        }
        let Some(contents) = self.contents.get(partition) else {
            return;
        };
        for (between, record) in contents.records.range(position..offset) {
            if !(received.is_isolated && record.is_aborted) {
                self.anomalies.insert(Anomaly::Skipped {
                    partition: partition.clone(),
                    offset: *between,
                    value: record.value.clone(),
                    reader,
                });
            }
        }
    }

    /// Checks that a record is in a replica. For a reader with `read_committed`, its transaction must be committed.
    fn check_value(&mut self, received: &ReceivedRecord<'a>, committing: &BTreeSet<u32>) {
        let contents = self.contents.get(received.partition);
        let record = contents
            .and_then(|contents| contents.records.get(contents.offsets.get(received.value)?));
        let transaction = self
            .sent
            .get(received.value)
            .and_then(|sent| sent.transaction);
        let is_open = transaction.is_some_and(|transaction| !committing.contains(&transaction));
        let is_aborted = is_open || record.is_some_and(|record| record.is_aborted);
        let (partition, value) = (received.partition.clone(), received.value.to_owned());
        let (offset, reader) = (received.offset, received.reader);
        if received.is_isolated && is_aborted {
            self.anomalies.insert(Anomaly::AbortedRead {
                partition,
                offset,
                value,
                reader,
            });
        } else if !self.is_missing(received.partition, received.offset, received.value) {
            self.check_offset(received.partition, received.offset, received.value);
        } else if self.is_committed(transaction) {
            // Compaction removes the records of aborted transactions.
            self.anomalies.insert(Anomaly::DirtyRead {
                partition,
                offset,
                value,
                reader,
            });
        }
    }
}
