//! Running totals of the clients' topic, for the invariants that are checked while the simulation runs (V9).

use std::{collections::BTreeMap, ops::Range};

use super::clients::partition;

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// The offset after the last acknowledged record, by partition.
    acknowledged: BTreeMap<i32, i64>,
    /// The highest offset in a DeleteRecords request, by partition.
    deleted: BTreeMap<i32, i64>,
    /// The offset of each producer's last acknowledged record in each partition, or the lowest that its first can have.
    last_records: BTreeMap<(i32, u32), i64>,
    values: u64,
    transactions: u32,
}

impl Ledger {
    /// Notes a new batch of a producer. Returns a unique number for each of its `count` records.
    pub(super) fn begin_batch(&mut self, producer: u32, index: i32, count: u64) -> Range<u64> {
        let lowest = self.acknowledged_end(index);
        self.last_records.entry((index, producer)).or_insert(lowest);
        self.values += count;
        self.values - count..self.values
    }

    /// Returns a unique number.
    pub(super) const fn begin_transaction(&mut self) -> u32 {
        self.transactions += 1;
        self.transactions
    }

    pub(super) fn acknowledge(&mut self, producer: u32, index: i32, offset: i64) {
        self.last_records.insert((index, producer), offset);
        let end = self.acknowledged.entry(index).or_default();
        *end = (offset + 1).max(*end);
    }

    pub(super) fn acknowledged_end(&self, index: i32) -> i64 {
        self.acknowledged.get(&index).copied().unwrap_or(0)
    }

    /// The offsets that a DeleteRecords request may name. The last batch of each producer must stay in the log: a new
    /// replica, of Apache Kafka too, knows its next sequence number only from that.
    pub(super) fn deletable(&self, index: i32) -> Range<i64> {
        let of_partition = self.last_records.range((index, 0)..=(index, u32::MAX));
        let last = of_partition.map(|(_, offset)| *offset).min().unwrap_or(0);
        self.deleted_end(index)..last + 1
    }

    pub(super) fn delete(&mut self, index: i32, before: i64) {
        self.deleted
            .insert(index, before.max(self.deleted_end(index)));
    }

    pub(super) fn deleted_end(&self, index: i32) -> i64 {
        self.deleted.get(&index).copied().unwrap_or(0)
    }

    /// Checks that a replica has deleted no more records than the operator has asked for.
    pub(super) fn check_log_start(&self, index: i32, start: i64) {
        let allowed = self.deleted_end(index);
        assert!(
            start <= allowed,
            "V9: {} starts at offset {start}, but records were deleted only before {allowed}",
            partition(index)
        );
    }
}
