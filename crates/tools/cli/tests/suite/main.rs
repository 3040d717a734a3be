//! The tools that work on files.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod dump_log;
mod storage;
