//! The acknowledged records of a partition, with which its replicas and consumers are compared.

use std::{collections::BTreeMap, ops::Range};

#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) key: String,
    /// Unique in the run, or empty for a tombstone.
    pub(super) value: String,
    pub(super) timestamp: i64,
    pub(super) is_transactional: bool,
    /// `None` while its transaction is open.
    pub(super) is_committed: Option<bool>,
}

#[derive(Debug, Default)]
pub(super) struct Expected {
    pub(super) records: BTreeMap<i64, Record>,
    /// The offset of the last acknowledged DeleteRecords request.
    pub(super) start: i64,
    /// Whether an unclean election has undone that request for some replicas. `start` is then the end of the records
    /// that have survived it.
    pub(super) may_start_earlier: bool,
    pub(super) is_compacted: bool,
    /// The offsets whose loss is on record.
    pub(super) lost: Vec<Range<i64>>,
}

impl Expected {
    /// The offset after the last record. Transaction markers may follow.
    pub(super) fn end(&self) -> i64 {
        self.records.keys().next_back().map_or(0, |last| last + 1)
    }

    /// The first offset of the open transaction.
    pub(super) fn first_unstable(&self) -> Option<i64> {
        let mut records = self.records.iter();
        records.find_map(|(offset, it)| it.is_committed.is_none().then_some(*offset))
    }

    pub(super) fn end_transaction(&mut self, commits: bool) {
        for record in self.records.values_mut() {
            record.is_committed.get_or_insert(commits);
        }
    }

    /// Compares the records that were found at some offsets. With `is_isolated`, aborted ones must be missing.
    pub(super) fn compare(
        &self,
        offsets: Range<i64>,
        found: &[(i64, String)],
        is_isolated: bool,
    ) -> Result<(), String> {
        let is_visible = |it: &Record| !is_isolated || it.is_committed == Some(true);
        for (offset, value) in found.iter().filter(|(it, _)| offsets.contains(it)) {
            match self.records.get(offset).filter(|it| it.value == *value) {
                Some(record) if is_visible(record) => {}
                Some(_) => return Err(format!("the aborted record at offset {offset} is visible")),
                None => {
                    return Err(format!(
                        "the record at offset {offset} was not acknowledged there"
                    ));
                }
            }
        }
        let is_found = |offset: i64| found.iter().any(|(it, _)| *it == offset);
        let mut records = self.records.iter().filter(|(it, _)| offsets.contains(it));
        match records.find(|(offset, it)| {
            is_visible(it)
                && !is_found(**offset)
                && !self.may_be_cleaned(**offset, it)
                && !self.lost.iter().any(|lost| lost.contains(offset))
        }) {
            Some((offset, _)) => Err(format!("the record at offset {offset} is missing")),
            None => Ok(()),
        }
    }

    /// Whether a record was acknowledged at this offset, and has not been deleted or superseded.
    pub(super) fn is_wanted(&self, offset: i64) -> bool {
        let record = self.records.get(&offset);
        offset >= self.start && record.is_some_and(|it| !self.may_be_cleaned(offset, it))
    }

    fn may_be_cleaned(&self, offset: i64, record: &Record) -> bool {
        let mut later = self.records.range(offset + 1..);
        self.is_compacted
            && (record.value.is_empty()
                || record.is_committed == Some(false)
                || later.any(|(_, it)| it.key == record.key && it.is_committed != Some(false)))
    }

    /// The value of each key for a consumer that has read the records at these offsets.
    pub(super) fn table(&self, offsets: impl Iterator<Item = i64>) -> BTreeMap<&str, &str> {
        let records = offsets.filter_map(|it| self.records.get(&it));
        let mut table = BTreeMap::new();
        for record in records.filter(|it| it.is_committed == Some(true)) {
            table.insert(&*record.key, &*record.value);
        }
        table.retain(|_, value| !value.is_empty());
        table
    }
}
