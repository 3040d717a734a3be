//! Small helpers that depend on no other part of the node.

mod counter;
mod random;
mod summary;

pub(crate) use counter::Counter;
pub(crate) use random::Random;
pub(crate) use summary::{Summary, with_causes};
