//! Linearizable reads by a read index (Ongaro's thesis, section 6.4).
//!
//! R1  a read is ready only after a majority has confirmed, since the read began, that it knows no later epoch

use std::collections::BTreeMap;

use ottla_types::{BrokerId, Mono};

use super::ReadId;

/// The reads of a leader. They are numbered in order, so the confirmation of one also confirms the earlier ones.
#[derive(Debug, Default)]
pub(super) struct Reads {
    last_begun: u64,
    last_ended: u64,
    /// The last read that each other voter has confirmed.
    confirmed: BTreeMap<BrokerId, u64>,
    next_probe: Option<Mono>,
}

impl Reads {
    pub(super) const fn begin(&mut self, now: Mono) -> ReadId {
        self.last_begun += 1;
        self.next_probe = Some(now);
        ReadId(self.last_begun)
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.next_probe
            .filter(|_| self.last_ended < self.last_begun)
    }

    /// The read to ask the other voters about, if that is due. The question is repeated at `retry`.
    pub(super) fn take_probe(&mut self, now: Mono, retry: Mono) -> Option<ReadId> {
        self.next_deadline().filter(|due| *due <= now)?;
        self.next_probe = Some(retry);
        Some(ReadId(self.last_begun))
    }

    pub(super) fn confirm(&mut self, voter: BrokerId, read: ReadId) {
        if read.0 <= self.last_begun {
            let last = self.confirmed.entry(voter).or_default();
            *last = read.0.max(*last);
        }
    }

    /// Ends the oldest read, if this node and the voters that have confirmed it are a majority (R1).
    pub(super) fn take_ready(&mut self, voter_count: usize) -> Option<ReadId> {
        let oldest = self.last_ended + 1;
        let count = self.confirmed.values().filter(|it| **it >= oldest).count();
        (oldest <= self.last_begun && count >= voter_count / 2).then(|| {
            self.last_ended = oldest;
            ReadId(oldest)
        })
    }

    pub(super) const fn cancel_all(&mut self) {
        self.last_ended = self.last_begun;
    }
}
