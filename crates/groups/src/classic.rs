//! Groups of the classic protocol, in which a member that is elected leader assigns the partitions.

pub(crate) mod group;
pub(crate) mod join;
pub(crate) mod member;
pub(crate) mod membership;
pub(crate) mod rebalance;
