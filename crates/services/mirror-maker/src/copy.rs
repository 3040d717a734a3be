//! The data path of a flow: copies records from the source to the target.
//!
//! Source partitions are hashed into [`SLOTS`] slots, which a consumer group on the target shares among the
//! processes. Each slot has its own transactional id, connections and task. The task fetches batches, writes them,
//! and commits them together with the new positions.
//!
//! # Invariants
//!
//! - K1: with transactions, a position is committed if and only if the records before it are.
//! - K2: a slot reads its positions only after it has fenced its earlier producers, and up to the end of the positions
//!   topic. It does both again after any failure of a write or commit. Safety does not depend on the group.
//! - K3: a position moves past a record only if the target has acknowledged it, it is aborted or a control record, or
//!   the source has deleted or lost it, which is reported.
//! - K4: a refused record stops its own partition and no other. The records before it are copied.
//! - K5: an offset sync describes a committed record.
//! - K6: a batch whose checksum is wrong is not copied, unless `check.crcs` is off.
//! - K7: a flow that has nothing to copy writes no positions and begins no transactions.
//! - K8: memory does not grow with the backlog or during an outage. A slot holds two fetch responses for each source
//!   broker: one that is being written, and the next. The brokers share a size of `max.partition.fetch.bytes` (at least
//!   1 MB), but each may send 128 KiB, or one batch of any size. A slot also holds 4 MiB of re-encoded records. With
//!   the default settings and up to seven source brokers, that is at most 6 MiB for each slot. In addition, each thread
//!   keeps room for the largest batch that it has decompressed (at most 128 MiB), and each partition needs about
//!   1 KiB, and up to 8 KiB for offset syncs that wait.

mod gaps;
mod group;
mod lag;
mod partition;
mod peers;
mod plan;
mod position;
mod reader;
mod repartitioned;
mod replaced;
mod report;
mod slot;
mod start_group;
mod store;
mod survey;
mod syncs;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use ottla_client::{TopicPartition, Uuid, partition_for_key};
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::{sync::watch, time::Instant};

use crate::{context::Context, sync::MirroredTopics};

/// The number of slots of a flow. Changing it, or [`slot_of`], would let two versions copy the same partition.
const SLOTS: usize = 16;

/// The state that the tasks of the data path share.
#[derive(Debug)]
struct Shared {
    context: Context,
    topics: watch::Receiver<MirroredTopics>,
    /// The time until which the group cannot have removed this process.
    lease: watch::Sender<Option<Instant>>,
    /// The slots that this process owns.
    slots: Mutex<BTreeSet<i32>>,
    store: store::Store,
    syncs: syncs::Outbox,
    ends: lag::Ends,
    gaps: gaps::Gaps,
    /// The result of the latest survey.
    report: watch::Sender<report::Report>,
    /// The latest id of each source topic whose recreation has been counted.
    recreated: Mutex<BTreeMap<Arc<str>, Uuid>>,
}

/// Copies `topics` until the stop is requested. `is_leader` is kept true while this process owns slot 0.
pub(crate) async fn run(
    context: Context,
    topics: watch::Receiver<MirroredTopics>,
    is_leader: &watch::Sender<bool>,
) {
    let shared = Arc::new(Shared {
        store: store::Store::new(&context.flow),
        syncs: syncs::Outbox::default(),
        ends: lag::Ends::default(),
        gaps: gaps::Gaps::default(),
        lease: watch::Sender::new(None),
        report: watch::Sender::default(),
        slots: Mutex::default(),
        recreated: Mutex::default(),
        context,
        topics,
    });
    tokio::select! {
        () = group::run(&shared, is_leader) => {}
        never = peers::run(&shared) => match never {},
        never = report::run(&shared) => match never {},
        never = survey::run(&shared) => match never {},
        never = shared.syncs.run(&shared.context) => match never {},
        never = shared.gaps.run(&shared.context) => match never {},
        never = shared.ends.run(&shared.context) => match never {},
    }
}

/// Whether the group is certain to have this process as a member.
fn is_valid(lease: &Option<Instant>) -> bool {
    lease.is_some_and(|end| end > Instant::now())
}

/// The slot of a source partition. Consecutive partitions have consecutive slots.
fn slot_of(partition: &TopicPartition) -> i32 {
    let index: usize = partition.partition.0.saturate();
    ((partition_for_key(partition.topic.as_bytes(), SLOTS) + index) % SLOTS).saturate()
}

/// The current time in ms since the Unix epoch.
#[expect(
    clippy::disallowed_methods,
    reason = "records have wall-clock timestamps"
)]
fn wall_ms() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(-1, |elapsed| elapsed.as_millis().saturate())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_stable() {
        // The murmur2 hash of "foobar" is 0xd0e47bbe.
        let slots = [0, 1, 2, 18].map(|index| slot_of(&TopicPartition::new("foobar", index)));
        assert_eq!(slots, [14, 15, 0, 0]);
    }
}
