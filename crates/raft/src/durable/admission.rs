//! The greetings with which a node begins each run, and the checks of each packet's sender.
//!
//! Responsible for keeping a node out of the quorum while it may have forgotten a vote or a record. Not responsible for the
//! packets that pass the checks.
//!
//! A1  a packet reaches the state machine only from a run whose lineage has satisfied this node's witness
//! A2  a node that learns of a mark which it lacks stops for good, unless it is a replacement
//! A3  a node takes part only after all voters have answered its greeting, or the silent ones have had time to
//! A4  a replacement takes part only after a member of each majority has answered. It votes in none of their epochs, and only for
//!     logs that are as complete as theirs
//! A5  no vote or acknowledgement of a replaced directory counts together with one from a node that knows of the replacement
//! A6  no packet passes between nodes with different histories, and the node with the older history stops

use std::collections::BTreeSet;

use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset};

use super::{
    DurableNode, NodeError,
    format::Standing,
    lineage::RunId,
    packet::{Body, Greeting, Payload, Stamp},
};
use crate::machine::{ElectionState, EpochEnd, Input, LostRecords, RequestId};

/// The wait for silent voters, in fetch timeouts, of a directory that has never been in an epoch. The wait is longer than at
/// other starts, because two such directories would begin a second log.
const FIRST_WAIT_FACTOR: u32 = 5;

/// The answers to the greetings of this run.
#[derive(Debug)]
pub(super) struct Admission {
    is_granted: bool,
    /// The other voters that have not accepted this run yet.
    unanswered: BTreeSet<BrokerId>,
    next_greeting: Mono,
    /// The end of the wait for the silent voters, which begins with the first answer.
    wait_end: Option<Mono>,
    /// The highest epoch in the answers.
    epoch: LeaderEpoch,
    /// The last epoch and the end of the most complete log in the answers.
    best_log: (LeaderEpoch, Offset),
}

impl Admission {
    pub(super) fn new(now: Mono, others: impl Iterator<Item = BrokerId>) -> Self {
        Self {
            is_granted: false,
            unanswered: others.collect(),
            next_greeting: now,
            wait_end: None,
            epoch: LeaderEpoch(0),
            best_log: (LeaderEpoch(0), Offset(0)),
        }
    }

    /// Whether the state machine runs.
    pub(super) const fn is_granted(&self) -> bool {
        self.is_granted
    }

    /// Whether all other voters have accepted this run.
    pub(super) fn is_complete(&self) -> bool {
        self.unanswered.is_empty()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let greeting = (!self.is_complete()).then_some(self.next_greeting);
        greeting.into_iter().chain(self.wait_end).min()
    }
}

impl DurableNode {
    /// Sends the greetings that are due, and starts the state machine once this node may take part.
    pub(super) fn seek_admission(&mut self, now: Mono) -> Result<(), NodeError> {
        if self.log.standing() == Standing::Refused {
            return Ok(());
        }
        if self.admission.next_greeting <= now {
            self.admission.next_greeting = now + self.timing.resend_interval();
            for voter in self.admission.unanswered.clone() {
                self.greet(voter, None, true);
            }
        }
        match !self.admission.is_granted && self.has_enough_answers(now) {
            true => self.admit(now),
            false => Ok(()),
        }
    }

    fn has_enough_answers(&self, now: Mono) -> bool {
        let admission = &self.admission;
        match self.is_joining() {
            // The silent voters and the replaced directory must not be a majority (A4).
            true => admission.unanswered.len() < self.log.voters().len() / 2,
            false => admission.is_complete() || admission.wait_end.is_some_and(|it| it <= now),
        }
    }

    fn admit(&mut self, now: Mono) -> Result<(), NodeError> {
        let mut lost = None;
        if self.is_joining() {
            let stored = self.log.election();
            let epoch = stored.epoch.max(self.admission.epoch);
            self.log.store_election(ElectionState {
                epoch,
                leader: stored.leader.filter(|_| stored.epoch == epoch),
                // This uses up the vote of the epoch, which the replaced directory may have given.
                voted: Some(self.raft.local()),
            })?;
            let (epoch, end) = self.admission.best_log;
            lost = Some(LostRecords::before(EpochEnd { epoch, end }));
        }
        self.raft = Self::machine(&self.log, self.timing, now, lost)?;
        self.admission.is_granted = true;
        self.admission.wait_end = None;
        self.step(now, Input::Tick, Payload::default())
    }

    fn greet(&mut self, to: BrokerId, answered: Option<RunId>, wants_answer: bool) {
        let greeting = Greeting {
            lineage: self.log.lineage(),
            epoch: self.log.election().epoch,
            is_joining: self.is_joining(),
            wants_answer,
        };
        self.send(to, answered, RequestId(0), Body::Greeting(greeting.into()));
    }

    /// Checks the sender of a packet, and learns from its stamp. Returns whether the packet is for the state machine.
    pub(super) fn screen(
        &mut self,
        now: Mono,
        from: BrokerId,
        stamp: &Stamp,
        body: &Body,
    ) -> Result<bool, NodeError> {
        self.check_own_directory(now, stamp)?;
        let greeting = body.greeting();
        let is_accepted = self.check_sender(from, stamp, greeting)?;
        let is_reply = stamp.answered == Some(self.log.mark().run);
        if is_accepted && is_reply && matches!(body, Body::Conflict) {
            return Err(NodeError::Diverged(from));
        }
        if is_accepted && self.has_other_history(stamp) {
            self.end_conflict(from, stamp)?;
            return Ok(false);
        }
        match greeting {
            Some(greeting) => {
                if is_accepted && is_reply {
                    self.note_answer(now, from, stamp, greeting);
                }
                if greeting.wants_answer {
                    let is_unanswered = self.admission.unanswered.contains(&from);
                    self.greet(from, Some(stamp.mark.run), is_unanswered && !is_reply);
                }
            }
            // The greeting makes a new run introduce itself, and a reverted one stop.
            None if !is_accepted => self.greet(from, None, true),
            None => {}
        }
        self.seek_admission(now)?;
        let is_for_this_run = stamp.answered.is_none() || is_reply;
        Ok(is_accepted && is_for_this_run && self.admission.is_granted)
    }

    /// Compares this directory with the sender's knowledge of it (A2).
    fn check_own_directory(&mut self, now: Mono, stamp: &Stamp) -> Result<(), NodeError> {
        let lineage = self.log.lineage();
        let witness = stamp.witness_of(self.log.local());
        let Some(witness) =
            witness.filter(|it| !lineage.covers(it.met) || !lineage.covers(it.heard))
        else {
            return Ok(());
        };
        if !self.is_joining() {
            self.log.set_standing(Standing::Refused)?;
            return Err(self.refusal());
        }
        // The answers so far were for a generation that an earlier replacement has used.
        self.log.supersede(witness.generation())?;
        self.admission = Admission::new(now, self.log.other_voters());
        self.packets.clear();
        self.callers.clear();
        Ok(())
    }

    pub(super) fn refusal(&self) -> NodeError {
        NodeError::Reverted(self.log.path().to_owned())
    }

    /// Returns whether the packet is from an accepted run (A1), and if so stores the marks in its stamp.
    fn check_sender(
        &mut self,
        from: BrokerId,
        stamp: &Stamp,
        greeting: Option<&Greeting>,
    ) -> Result<bool, NodeError> {
        let mut witnesses = self.log.witnesses().to_vec();
        let Some(sender) = witnesses.iter_mut().find(|it| it.voter == from) else {
            return Ok(false);
        };
        let is_introduced = greeting.is_some_and(|it| sender.is_satisfied_by(&it.lineage));
        if !is_introduced && !sender.accepts(stamp.mark) {
            return Ok(false);
        }
        sender.meet(stamp.mark);
        for (witness, before) in witnesses.iter_mut().zip(self.log.witnesses()) {
            if let Some(other) = stamp.witness_of(witness.voter) {
                witness.hear(other);
            }
            if witness.generation() > before.generation() {
                self.raft.forget_promises_of(witness.voter); // A5
            }
        }
        // A replacement relies on the answer to its greeting, so a power cut must not undo it.
        self.log.store_witnesses(witnesses, greeting.is_some())?;
        Ok(true)
    }

    fn has_other_history(&self, stamp: &Stamp) -> bool {
        let terms = self.log.terms();
        let is_comparable = stamp.committed.end <= self.committed();
        is_comparable && terms.contradict(stamp.committed)
            || stamp.log.term.is_some_and(|it| terms.have_twin_of(it))
    }

    /// Stops this node or the sender, whichever has committed less recently (A6).
    fn end_conflict(&mut self, from: BrokerId, stamp: &Stamp) -> Result<(), NodeError> {
        if self.log.terms().prefix(self.committed()).rank() <= stamp.committed.rank() {
            return Err(NodeError::Diverged(from));
        }
        // The sender takes the verdict only from a run that it has accepted.
        self.greet(from, None, false);
        self.send(from, Some(stamp.mark.run), RequestId(0), Body::Conflict);
        Ok(())
    }

    fn note_answer(&mut self, now: Mono, from: BrokerId, stamp: &Stamp, greeting: &Greeting) {
        let own = self.log.mark();
        let is_joining = self.is_joining();
        let has_accepted = stamp.witness_of(self.log.local()).is_some_and(|it| {
            it.met.run == own.run && it.met.progress.generation == own.progress.generation
        });
        // A replacement that has not caught up cannot tell another one which records to wait for.
        if !has_accepted || is_joining && greeting.is_joining {
            return;
        }
        let admission = &mut self.admission;
        admission.unanswered.remove(&from);
        admission.epoch = admission.epoch.max(greeting.epoch);
        admission.best_log = admission.best_log.max(stamp.log.rank());
        if !admission.is_granted && !is_joining {
            let is_new = self.log.election().epoch == LeaderEpoch(0);
            let wait = self.timing.fetch_timeout * if is_new { FIRST_WAIT_FACTOR } else { 1 };
            admission.wait_end.get_or_insert(now + wait);
        }
    }
}
