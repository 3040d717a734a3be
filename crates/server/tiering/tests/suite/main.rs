//! The tests of `ottla-tiering`, in one binary.
#![allow(clippy::unwrap_used, reason = "tests")]

mod catalogue;
mod corpus;
mod damage;
mod fixtures;
mod lineage;
mod partition;
mod reads;
mod records;
mod reference;
mod retention;
mod store;
mod transactions;
