//! The steps from a member's current partitions (or tasks) to its target assignment, in consumer
//! and streams groups.
//!
//! ```text
//!                   must give up some                has confirmed it
//!   Stable  ---------------------------> Unrevoked --------------------+
//!     |  ^                                                             |
//!     |  +-------------------------------------------------------------+
//!     |  |                                                             v
//!     |  +--------------------------- Unreleased <---------- others still have some
//!     |        others gave them up        ^
//!     +-----------------------------------+
//! ```
//!
//! The epoch of the member changes on all transitions but the first.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::ErrorCode;

use crate::{
    epochs::{JOIN, LEAVE_STATIC},
    refusals::Refusal,
};

/// The current assignment of a member. Each item comes with the epoch at which the member got it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CurrentAssignment<T> {
    pub(crate) epoch: i32,
    pub(crate) previous_epoch: i32,
    pub(crate) state: MemberState,
    pub(crate) assigned: BTreeMap<T, i32>,
    pub(crate) pending_revocation: BTreeMap<T, i32>,
}

/// How far a member has come with the assignment of its epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum MemberState {
    /// The member has its whole target assignment.
    #[default]
    Stable,
    /// The member still has to confirm that it has given up a part of its assignment.
    Unrevoked,
    /// Other members still have a part of the target assignment.
    Unreleased,
    /// A state that a later version has written. The member has to start again.
    Unknown,
}

impl<T: Clone + Ord> CurrentAssignment<T> {
    /// All items of the member, with those that it still has to give up.
    pub(crate) fn held(&self) -> impl Iterator<Item = &T> {
        self.assigned.keys().chain(self.pending_revocation.keys())
    }

    pub(crate) fn is_stable_at(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    /// The assignment that is kept for a static member while it is away.
    pub(crate) fn suspended(&self) -> Self {
        Self {
            epoch: LEAVE_STATIC,
            previous_epoch: self.previous_epoch,
            state: MemberState::Stable,
            assigned: self.assigned.keys().map(|item| (item.clone(), 0)).collect(),
            pending_revocation: BTreeMap::new(),
        }
    }

    /// The first assignment of the member that takes the place of this static member.
    pub(crate) fn for_successor(&self) -> Self {
        Self {
            epoch: JOIN,
            previous_epoch: JOIN,
            ..self.clone()
        }
    }

    /// Checks the epoch in a heartbeat. `owned` is what the member reports to have, if it does. The messages name
    /// the kind of the group and of its items.
    pub(crate) fn check_epoch(
        &self,
        epoch: i32,
        owned: Option<&BTreeSet<T>>,
        (kind, items): (&str, &str),
    ) -> Result<(), Refusal> {
        if self.state == MemberState::Unknown {
            if owned.is_some_and(BTreeSet::is_empty) {
                return Ok(());
            }
            let message = format!(
                "The {kind} group member is in a unknown state. The member must abandon all its {items} and rejoin."
            );
            return Err(Refusal::new(ErrorCode::FENCED_MEMBER_EPOCH, message));
        }
        let has_only = |owned: &BTreeSet<_>| owned.iter().all(|t| self.assigned.contains_key(t));
        let has_missed_epoch = epoch == self.previous_epoch && owned.is_some_and(has_only);
        if epoch == JOIN || epoch == self.epoch || has_missed_epoch {
            Ok(())
        } else {
            Err(Refusal::fenced_epoch(kind, epoch, self.epoch, None))
        }
    }

    /// Whether there is no next step towards the target assignment of the group epoch `target`: the member is
    /// there, or has not confirmed yet that it has given up what it has to.
    pub(crate) fn is_at_rest(&self, target: i32, owned: Option<&BTreeSet<T>>) -> bool {
        match self.state {
            MemberState::Stable => self.epoch == target,
            MemberState::Unrevoked => may_own(owned, &self.pending_revocation),
            MemberState::Unreleased | MemberState::Unknown => false,
        }
    }

    /// The next step towards `target`, the assignment of the group epoch `epoch`. For an item that is new to the
    /// member, `take` returns the epoch to note with it, or `None` if other members still have it.
    pub(crate) fn advance(
        &self,
        epoch: i32,
        target: &BTreeSet<&T>,
        owned: Option<&BTreeSet<T>>,
        take: impl Fn(&T) -> Option<i32>,
    ) -> Self {
        let (mut assigned, lost) = self.split(|item| target.contains(item));
        if !lost.is_empty() && may_own(owned, &lost) {
            return Self {
                epoch: self.epoch,
                previous_epoch: self.epoch,
                state: MemberState::Unrevoked,
                assigned,
                pending_revocation: lost,
            };
        }
        let mut state = MemberState::Stable;
        for &item in target {
            if assigned.contains_key(item) {
                continue;
            }
            match take(item) {
                Some(since) => _ = assigned.insert(item.clone(), since),
                None => state = MemberState::Unreleased,
            }
        }
        Self {
            epoch,
            previous_epoch: self.epoch,
            state,
            assigned,
            pending_revocation: BTreeMap::new(),
        }
    }

    /// The items of the member: those that stay, and the others.
    pub(crate) fn split(
        &self,
        is_staying: impl Fn(&T) -> bool,
    ) -> (BTreeMap<T, i32>, BTreeMap<T, i32>) {
        let assigned = self.assigned.iter();
        let assigned = assigned.map(|(item, since)| (item.clone(), *since));
        assigned.partition(|(item, _)| is_staying(item))
    }
}

/// Whether a member may still have some of `items`, if it has reported `owned`. `None` means that this has not
/// changed since its last report.
pub(crate) fn may_own<T: Ord>(owned: Option<&BTreeSet<T>>, items: &BTreeMap<T, i32>) -> bool {
    owned.is_none_or(|owned| items.keys().any(|item| owned.contains(item)))
}

impl<T> Default for CurrentAssignment<T> {
    fn default() -> Self {
        Self {
            epoch: 0,
            previous_epoch: 0,
            state: MemberState::default(),
            assigned: BTreeMap::new(),
            pending_revocation: BTreeMap::new(),
        }
    }
}

impl MemberState {
    /// The number in records, where `Stable` has the number `stable`.
    pub(crate) const fn number(self, stable: i8) -> i8 {
        match self {
            Self::Stable => stable,
            Self::Unrevoked => stable + 1,
            Self::Unreleased => stable + 2,
            Self::Unknown => 127,
        }
    }

    pub(crate) const fn from_number(number: i8, stable: i8) -> Self {
        match number.wrapping_sub(stable) {
            0 => Self::Stable,
            1 => Self::Unrevoked,
            2 => Self::Unreleased,
            _ => Self::Unknown,
        }
    }
}
