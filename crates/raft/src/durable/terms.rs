//! The leaderships that have written a log, by which two nodes find out that they have different histories.
//!
//! Raft takes two records with the same offset and epoch to be equal. After a lost vote, an epoch can be used twice. So each
//! leader also gives its term a random id. A snapshot keeps the terms of the records that it replaces.

use ottla_types::{LeaderEpoch, Offset};

/// The most terms in a snapshot. A node whose last commit is older than all of them cannot be compared.
pub(super) const TERM_COUNT_MAX: usize = 1 << 16;

/// The period in which a node leads an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Term {
    pub(super) epoch: LeaderEpoch,
    /// Zero for the terms from a file of version 0.
    pub(super) id: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TermStart {
    pub(super) term: Term,
    pub(super) start: Offset,
}

/// Identifies the records of a log before `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Prefix {
    pub(super) end: Offset,
    /// The term of the last of these records, if it is known.
    pub(super) term: Option<Term>,
}

/// The terms of a log, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Terms(pub(super) Vec<TermStart>);

impl Prefix {
    /// The order in which Raft compares logs.
    pub(super) fn rank(&self) -> (LeaderEpoch, Offset) {
        (self.term.map_or(LeaderEpoch(0), |it| it.epoch), self.end)
    }
}

impl Terms {
    /// Takes note of the record at `offset`. Only the first record of an epoch has the id of its term.
    pub(super) fn append(&mut self, offset: Offset, term: Term) {
        if self.0.last().is_none_or(|it| it.term.epoch != term.epoch) {
            let start = offset;
            self.0.push(TermStart { term, start });
        }
    }

    pub(super) fn truncate(&mut self, end: Offset) {
        self.0.truncate(self.before(end).len());
    }

    /// The terms that have records before `end`.
    pub(super) fn before(&self, end: Offset) -> &[TermStart] {
        &self.0[..self.0.partition_point(|it| it.start < end)]
    }

    pub(super) fn prefix(&self, end: Offset) -> Prefix {
        let term = self.before(end).last().map(|it| it.term);
        Prefix { end, term }
    }

    /// Whether this log, which must reach the end of `other`, has different records before that end.
    pub(super) fn contradict(&self, other: Prefix) -> bool {
        let terms = self.prefix(other.end).term.zip(other.term);
        terms.is_some_and(|(own, other)| own != other)
    }

    /// Whether this log has another term with the epoch of `term`.
    pub(super) fn have_twin_of(&self, term: Term) -> bool {
        let found = self.0.binary_search_by_key(&term.epoch, |it| it.term.epoch);
        found.is_ok_and(|index| self.0[index].term != term)
    }
}
