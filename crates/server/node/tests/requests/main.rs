//! Tests of one node through its requests, with `ottla-testkit`. They share a binary, which links much faster than
//! one per file. Tests that capture log messages are in `tests/recovery`.

mod admission;
mod amplified;
mod apis;
mod background_syncs;
mod broker_loggers;
mod checkpoints;
mod closed_topics;
mod cluster_admin;
mod consumer_groups;
mod directories;
mod expensive;
mod faults;
mod fetch;
mod groups;
mod hanging_disk;
mod health;
mod inspection;
mod journal;
mod late_logs;
mod leader_epochs;
#[path = "../recovery/lines.rs"]
#[expect(dead_code, reason = "only the tests of recovery use all of it")]
mod lines;
mod log_settings;
mod min_bytes;
mod moving;
mod odd_requests;
mod pacing;
mod private_messages;
mod produce;
mod recreated;
mod relaxed;
mod replicas;
mod restore;
mod retention;
mod schemas;
mod shares;
mod streams_groups;
mod sync_retries;
mod threads;
mod topics;
mod transactions;
