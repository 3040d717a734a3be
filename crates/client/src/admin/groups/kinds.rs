//! The kinds and states of groups.

use std::fmt;

/// The protocol with which a group is coordinated. Kafka calls this the group type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum GroupKind {
    /// The classic protocol, used by consumers and by other clients such as Kafka Connect.
    Classic,
    /// The consumer protocol of KIP-848.
    Consumer,
    /// A share group (KIP-932).
    Share,
    /// A Kafka Streams application with the protocol of KIP-1071.
    Streams,
    /// A kind that this client does not know.
    Unknown,
}

impl GroupKind {
    /// The kind with this name, in any case, or [`Unknown`](Self::Unknown).
    #[must_use]
    pub fn parse(name: &str) -> Self {
        [Self::Classic, Self::Consumer, Self::Share, Self::Streams]
            .into_iter()
            .find(|kind| kind.name().eq_ignore_ascii_case(name))
            .unwrap_or(Self::Unknown)
    }

    /// The name that Kafka prints, such as `Classic`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Classic => "Classic",
            Self::Consumer => "Consumer",
            Self::Share => "Share",
            Self::Streams => "Streams",
            Self::Unknown => "Unknown",
        }
    }

    /// The states that a group of this kind can have. Those of consumer groups include those of
    /// classic groups, since a group can move between the two protocols.
    #[must_use]
    pub const fn states(self) -> &'static [GroupState] {
        use GroupState::{
            Assigning, CompletingRebalance, Dead, Empty, NotReady, PreparingRebalance, Reconciling,
            Stable,
        };
        match self {
            Self::Classic => &[PreparingRebalance, CompletingRebalance, Stable, Dead, Empty],
            Self::Consumer => &[
                PreparingRebalance,
                CompletingRebalance,
                Stable,
                Dead,
                Empty,
                Assigning,
                Reconciling,
            ],
            Self::Share => &[Stable, Dead, Empty],
            Self::Streams => &[Stable, Dead, Empty, Assigning, Reconciling, NotReady],
            Self::Unknown => &[],
        }
    }
}

impl fmt::Display for GroupKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The state of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum GroupState {
    /// A classic group waits for its members to join.
    PreparingRebalance,
    /// A classic group waits for the assignment from its leader.
    CompletingRebalance,
    /// Every member has its assignment.
    Stable,
    /// The group has been deleted.
    Dead,
    /// The group has no members.
    Empty,
    /// The coordinator computes a new assignment.
    Assigning,
    /// The members move to the new assignment.
    Reconciling,
    /// A streams group waits for the topics of its topology.
    NotReady,
    /// A state that this client does not know, or that the broker does not report.
    Unknown,
}

impl GroupState {
    /// The state with this name, in any case, or [`Unknown`](Self::Unknown).
    #[must_use]
    pub fn parse(name: &str) -> Self {
        let known = GroupKind::Consumer.states().iter().chain(&[Self::NotReady]);
        known
            .copied()
            .find(|state| state.name().eq_ignore_ascii_case(name))
            .unwrap_or(Self::Unknown)
    }

    /// The name that Kafka prints, such as `PreparingRebalance`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::NotReady => "NotReady",
            Self::Unknown => "Unknown",
        }
    }

    /// Whether the group has no members, so that its offsets can be changed.
    #[must_use]
    pub const fn is_inactive(self) -> bool {
        matches!(self, Self::Empty | Self::Dead)
    }
}

impl fmt::Display for GroupState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
