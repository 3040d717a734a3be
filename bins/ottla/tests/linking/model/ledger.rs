//! The acknowledged records, and their comparison with those of a cluster. No I/O.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Committed,
    Aborted,
    /// In the transaction of the producer with this number.
    Open(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) is_tombstone: bool,
    /// The record as `Side::read_partition` shows it, without its offset.
    pub(super) text: String,
    pub(super) outcome: Outcome,
    /// Whether its producer was not idempotent, so that a retry may have stored it at an earlier offset too.
    pub(super) may_repeat: bool,
}

/// One partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    pub(super) entries: BTreeMap<i64, Entry>,
    /// The offset before which records may be deleted.
    pub(super) start: i64,
    /// The committed offset of the present group.
    pub(super) committed: Option<i64>,
}

/// The words of `Side::read_partition`, by their offsets.
pub(super) fn by_offset(words: &[String]) -> BTreeMap<i64, &str> {
    let pairs = words.iter().map(|it| it.split_once(':').unwrap());
    let pairs = Vec::from_iter(pairs.map(|(offset, text)| (offset.parse().unwrap(), text)));
    assert!(pairs.is_sorted_by(|a, b| a.0 < b.0), "{words:?}");
    pairs.into_iter().collect()
}

impl Log {
    /// Ends the transactions of the selected producers. Returns whether there was one.
    pub(super) fn end(&mut self, selects: impl Fn(usize) -> bool, outcome: Outcome) -> bool {
        let is_selected = |it: &&mut Entry| matches!(it.outcome, Outcome::Open(id) if selects(id));
        let selected = Vec::from_iter(self.entries.values_mut().filter(is_selected));
        let has_any = !selected.is_empty();
        for entry in selected {
            entry.outcome = outcome;
        }
        has_any
    }

    /// The valid last stable offsets. A transaction whose first records are deleted may be unknown to a copy.
    pub(super) fn stable(&self, end: i64) -> RangeInclusive<i64> {
        let first_open = |from| {
            let mut entries = self.entries.range(from..);
            let open = entries.find(|it| matches!(it.1.outcome, Outcome::Open(_)));
            open.map_or(end, |it| *it.0)
        };
        first_open(0)..=first_open(self.start)
    }

    /// Checks a read of `read_committed` up to `stable`, or without that one of `read_uncommitted`.
    pub(super) fn check(
        &self,
        words: &[String],
        stable: Option<i64>,
        is_compacted: bool,
    ) -> Result<(), String> {
        let found = by_offset(words);
        for (offset, text) in &found {
            let is_repeat = |it: &Entry| it.may_repeat && it.text == *text;
            match self.entries.get(offset) {
                None if self.entries.range(offset..).any(|it| is_repeat(it.1)) => {}
                Some(it) if it.text == *text => {
                    if stable.is_some() && it.outcome != Outcome::Committed {
                        return Err(format!("{offset}:{text} is read, but is {:?}", it.outcome));
                    }
                }
                entry => return Err(format!("{offset}:{text} was written as {entry:?}")),
            }
        }
        // The keys with a later committed record, and those whose last committed record is a removed tombstone.
        let (mut replaced, mut erased) = (BTreeSet::new(), BTreeSet::new());
        let visible = self.entries.range(..stable.unwrap_or(i64::MAX));
        for (offset, entry) in visible.rev().take_while(|it| *it.0 >= self.start) {
            let (is_found, text) = (found.contains_key(offset), &entry.text);
            let (is_removable, is_last) = match entry.outcome {
                Outcome::Aborted => (is_compacted || stable.is_some(), false),
                Outcome::Open(_) => (false, false),
                Outcome::Committed => {
                    let is_last = replaced.insert(&entry.key);
                    (is_compacted && (!is_last || entry.is_tombstone), is_last)
                }
            };
            let is_value = entry.outcome == Outcome::Committed && !entry.is_tombstone;
            if !is_found && !is_removable {
                return Err(format!("{offset}:{text} is missing"));
            } else if is_found && is_value && erased.contains(&entry.key) {
                return Err(format!("{offset}:{text} has outlived its tombstone"));
            } else if is_last && !is_found {
                erased.insert(&entry.key);
            }
        }
        Ok(())
    }
}
