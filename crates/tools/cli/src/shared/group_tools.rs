//! The parts that consumer-groups, share-groups, streams-groups and their relatives have in common.

pub(crate) mod checks;
pub(crate) mod delete;
pub(crate) mod json;
pub(crate) mod list;
pub(crate) mod offsets_file;
pub(crate) mod reset;
pub(crate) mod session;
pub(crate) mod table;
pub(crate) mod time;
pub(crate) mod topics;
