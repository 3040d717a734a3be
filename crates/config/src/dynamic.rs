//! Configuration that changes while a node runs: altering, validating, resolving and describing it.

pub(crate) mod alter;
pub(crate) mod describe;
pub(crate) mod listeners;
pub(crate) mod stored;
pub(crate) mod validate;
