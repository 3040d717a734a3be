//! Delayed delivery: copies the records of a waiting topic to its target when they are due.
//!
//! Each broker runs a [`Service`] for the partitions that it leads. The service reads their logs through a [`Host`], and
//! writes as a transactional client. Each transaction has some due records for the target, and a position for the waiting
//! partition. `docs/develop/decisions/0017-delayed-delivery.md` has the reasons.
//!
//! - V1 The records that wait follow from the log alone: those that its last committed position does not cover, and that
//!   no later record with the same key and id has replaced.
//! - V2 A record is delivered only after all records that were acknowledged before its due time have been read.
//! - V3 A transaction commits only if its position is in this broker's log, so an outdated leader delivers nothing.
//! - V4 The memory is bounded for any number of waiting records.
//! - V5 A partition with records has a position, even before its first delivery, and keeps the last one. A copy therefore
//!   knows that it is one, and which fixed delay its records were written for.

mod clock;
mod copies;
mod host;
mod log;
mod partition;
mod position;
mod schedule;
mod service;
mod window;
mod writer;

pub use self::{
    host::{Batches, Extent, Host, Identity, Replica, Terms},
    service::{Report, Service},
};

use self::position::Position;

/// Runs the parsers of headers and positions on `bytes`, for the fuzz target `delivery`.
pub fn fuzz(bytes: &[u8]) {
    use ottla_types::delivery::{AT, Delays, IN, Label};
    let labels = [AT, IN].map(|name| Label::read([(name.as_bytes(), Some(bytes))]));
    if let Ok(mut position) = Position::decode(bytes, 0) {
        for step in position.steps.clone() {
            position.add(step);
            position.covers(None, step.due, step.offset);
        }
        assert_eq!(
            Position::decode(&position.encode().unwrap_or_default(), 0).as_ref(),
            Ok(&position)
        );
    }
    for label in labels {
        assert_ne!(label.time.is_some(), label.mistake.is_some());
    }
    if let Some(delays) = str::from_utf8(bytes).ok().and_then(Delays::parse) {
        assert_eq!(Delays::parse(&delays.to_string()), Some(delays));
    }
}

#[cfg(test)]
#[path = "../fuzz/replay.rs"]
mod replay;

#[test]
fn the_corpus_is_read_without_a_panic() {
    replay::replay("delivery", fuzz);
}

type Result<T> = std::result::Result<T, ottla_client::relay::Failure>;
