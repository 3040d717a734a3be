//! Small helpers that depend on no other part of the node.

pub(crate) mod random;
pub(crate) mod summary;
