//! Runs with tiered topics, a simulated object store, and the faults of the random runs.
//!
//! These invariants hold in addition to V1, V2 and V4 to V11. S1 to S4 are checked after every event, also in a
//! scripted [`Cluster`](super::Cluster) that has tiering enabled.
//!
//! ```text
//! S1  every committed offset from the log start on is on the disk of each replica, or in a finished segment
//! S2  a log start moves only as far as retention, DeleteRecords or turning tiering off allow
//! S3  a finished segment has its objects, and the catalogue knows an upload before the store does
//! S4  an upload has exactly the committed batches of its offsets, and none of an open transaction
//! S5  a fetch returns the committed batches or a retriable error, and no OFFSET_OUT_OF_RANGE within the log
//! S6  a search by timestamp finds the first such record from the log start on
//! S7  after the faults, closed segments are uploaded, local retention applies, and the finished objects before the
//!     log start, of deleted topics and of topics that are no longer tiered are gone
//! S8  in the end every partition reads back exactly, from the log start that its leader reports
//! ```

mod committed;
mod end;
mod observer;
mod operator;
mod reader;
mod store;
#[cfg(test)]
mod tests;

use std::{hash::Hasher as _, time::Duration};

use ottla_node::{MoveStep, Node};
use ottla_types::{Mono, Saturate as _, SplitMix64};

use self::{
    observer::Observer,
    store::{Store, StoreEvent},
};
use super::{
    Event, Phase, Report, World, clients,
    layout::Layout,
    run::SHORT_TIMEOUTS,
    tasks::{Executor, REQUEST_TIMEOUT, TaskId},
};
use crate::{TestNode, history::Peace, test_node::number_starts_from};

/// The length of the phase with faults.
const TROUBLE: Duration = Duration::from_secs(40);
/// The time for which clients must be served after the recovery.
const PEACE: Duration = Duration::from_secs(9);
/// A phase without faults fails if it takes longer.
const PHASE_TIMEOUT: Duration = Duration::from_secs(120);
/// The interval of retention, and of the steps of moves between log directories.
const UPKEEP_INTERVAL: Duration = Duration::from_millis(400);
const HOUR: Duration = Duration::from_secs(3600);
/// The log directories of each broker.
const LOG_DIRS: [&str; 2] = ["/a", "/b"];

/// The part of the world that exists only if the brokers have tiering enabled.
#[derive(Debug)]
pub(super) struct Tiering {
    store: Store,
    observer: Observer,
    /// Whether S1 to S4 are checked. They assume that no disk returns to an earlier state.
    is_observed: bool,
}

/// An event of a world with tiering.
#[derive(Debug)]
pub(super) enum TieringEvent {
    Store(Box<StoreEvent>),
    /// The brokers apply retention, and continue their moves between log directories.
    Upkeep,
}

/// Runs one seed.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64) -> Report {
    number_starts_from(seed << 16);
    let mut random = SplitMix64::new(seed ^ 0x7469_6572_6564);
    let world = World::with_tiered_faults(&mut random);
    let mut executor = Executor::new(world, random.next());
    let producers = clients::spawn_for_tiering(&mut executor, random.below(2) == 0);
    for _ in 0..2 {
        executor.spawn(reader::run);
    }
    let operators = operator::spawn(&mut executor);

    executor.run_for(TROUBLE);
    executor.world().end_faults();
    executor.world().store().heal();
    wait_for(&mut executor, &operators, "V11: a procedure does not end");
    wait_until_none(&mut executor, "V11", World::ailment);

    let from = executor.world().now;
    executor.world().phase = Phase::Peace;
    executor.run_for(PEACE);
    executor.world().history.had_peace(Peace {
        from,
        until: from + PEACE,
        patience: REQUEST_TIMEOUT,
    });

    executor.world().phase = Phase::Rest;
    wait_for(&mut executor, &producers, "V6: a producer does not finish");
    wait_until_none(&mut executor, "V7", World::unreplicated);
    // Unfinished uploads are deleted after an hour, and two clocks can differ by two more.
    executor.world().advance_wall_clocks(3 * HOUR);
    wait_until_none(&mut executor, "S7", World::pending_tiering_work);
    let last_reader = executor.spawn(reader::read_everything);
    wait_for(&mut executor, &[last_reader], "S8: a log cannot be read");
    wait_until_none(&mut executor, "V10", World::undelivered);
    let mut world = executor.world();
    world.check_the_tiered_end();
    let finished = world.observer().finished.len().saturate();
    world.report.counts.insert("finished uploads", finished);
    world.report.seen.time = world.now.since(Mono(0));
    world.report.seen.trace = world.trace.finish();
    std::mem::take(&mut world.report)
}

fn wait_for(executor: &mut Executor, tasks: &[TaskId], failure: &str) {
    let have_ended = |it: &Executor| tasks.iter().all(|task| it.has_ended(*task));
    assert!(executor.run_until(PHASE_TIMEOUT, have_ended), "{failure}");
}

/// Lets time pass until `problem` finds none.
fn wait_until_none(executor: &mut Executor, rule: &str, problem: fn(&World) -> Option<String>) {
    executor.run_until(PHASE_TIMEOUT, |it| problem(&it.world()).is_none());
    if let Some(problem) = problem(&executor.world()) {
        panic!("{rule}: {problem}");
    }
}

/// The settings of all simulated brokers with tiering.
pub(super) const SETTINGS: [(&str, &str); 8] = [
    ("ottla.tiering.url", "file:///bucket"),
    ("log.dirs", "/a,/b"),
    ("metadata.log.dir", "/metadata"),
    ("log.segment.delete.delay.ms", "1000"),
    ("remote.log.manager.task.interval.ms", "500"),
    ("remote.log.manager.task.retry.backoff.ms", "200"),
    ("remote.log.manager.task.retry.backoff.max.ms", "2000"),
    ("rlmm.config.remote.log.metadata.topic.num.partitions", "2"),
];

/// Settings that a seed has with a probability of one in so many.
const OPTIONAL_SETTINGS: [(u64, &str, &str); 9] = [
    (2, "follower.fetch.last.tiered.offset.enable", "true"),
    (2, "ottla.journal.bytes", "1"),
    (3, "ottla.tiering.max.upload.delay.ms", "3000"),
    (4, "remote.log.manager.copier.thread.pool.size", "1"),
    (4, "remote.log.manager.expiration.thread.pool.size", "1"),
    (4, "remote.log.reader.threads", "1"),
    (6, "remote.log.reader.max.pending.tasks", "2"),
    (6, "remote.log.manager.copy.max.bytes.per.second", "10000"),
    (6, "remote.log.manager.fetch.max.bytes.per.second", "50000"),
];

impl World {
    /// Three brokers and a spare one, with random faults of the machines, the network and the store.
    fn with_tiered_faults(random: &mut SplitMix64) -> Self {
        let layout = match random.below(3) {
            0 => Layout::separate(3, 1),
            _ => Layout::combined(3),
        };
        let min_isr = if random.below(3) == 0 { "1" } else { "2" };
        let mut settings = [&SETTINGS[..], &SHORT_TIMEOUTS].concat();
        settings.extend([
            ("min.insync.replicas", min_isr),
            ("replica.lag.time.max.ms", "4000"),
            // Wrong clocks differ by up to two hours, and the catalogue's records have the time of their broker.
            ("log.message.timestamp.after.max.ms", "7200000"),
            ("offsets.topic.num.partitions", "1"),
            ("transaction.state.log.num.partitions", "1"),
            ("share.coordinator.state.topic.num.partitions", "1"),
        ]);
        for (period, key, value) in OPTIONAL_SETTINGS {
            settings.extend((random.below(period) == 0).then_some((key, value)));
        }
        tracing::info!("{layout}, {settings:?}");
        let configs = layout.with_spare_broker().configs(&settings);
        let mut world = Self::idle(random.next(), configs, None, None);
        world.machines.last_mut().expect("the spare").stays_down = true;
        if random.below(2) == 0 {
            for machine in &mut world.machines {
                machine.disk_latency = Duration::from_micros(500 + random.below(5_000));
            }
        }
        world.phase = Phase::Trouble;
        world.longest_fault_pause_ms = if random.below(2) == 0 { 7_000 } else { 16_000 };
        world.turns = Some(SplitMix64::new(random.next()));
        world.store().fault_period = Some(5 << random.below(4));
        let first_fault = Duration::from_millis(3_000 + random.below(9_000));
        world.after(first_fault, Event::Fault);
        if random.below(2) == 0 {
            let outages = SplitMix64::new(random.next());
            world.after(first_fault * 2, Event::Outage(outages));
        }
        world
    }

    /// Adds the store and the checks of tiering.
    pub(super) fn enable_tiering(&mut self, seed: u64) {
        self.tiering = Some(Tiering {
            store: Store::new(seed),
            observer: Observer::default(),
            is_observed: true,
        });
        self.after(UPKEEP_INTERVAL, Event::Tiering(TieringEvent::Upkeep));
    }

    pub(super) const fn stop_observing(&mut self) {
        self.tiering
            .as_mut()
            .expect("tiering is enabled")
            .is_observed = false;
    }

    fn is_observed(&self) -> bool {
        self.tiering.as_ref().is_some_and(|it| it.is_observed)
    }

    /// The contents of a topic's segments in the store.
    pub(super) fn remote_logs_of(&self, topic: &str) -> Vec<Vec<u8>> {
        let objects = &self
            .tiering
            .as_ref()
            .expect("tiering is enabled")
            .store
            .objects;
        let segments = objects
            .segments()
            .into_iter()
            .filter(|it| *it.topic == *topic);
        segments
            .filter_map(|it| Some(objects.get(&it)?.0.to_vec()))
            .collect()
    }

    const fn store(&mut self) -> &mut Store {
        &mut self.tiering.as_mut().expect("tiering is enabled").store
    }

    const fn observer(&self) -> &Observer {
        &self.tiering.as_ref().expect("tiering is enabled").observer
    }

    /// Makes all records and uploads older, without running any timer.
    pub(super) fn advance_wall_clocks(&mut self, by: Duration) {
        let ms: i64 = by.as_millis().saturate();
        for machine in &mut self.machines {
            machine.clock_ahead_ms += ms;
            if let Some(node) = &mut machine.node {
                node.advance_wall(by);
            }
        }
    }

    pub(super) fn count(&mut self, name: &'static str) {
        *self.report.counts.entry(name).or_default() += 1;
    }

    pub(super) fn on_tiering_event(&mut self, event: TieringEvent) {
        match event {
            TieringEvent::Store(event) => self.on_store_event(*event),
            TieringEvent::Upkeep => {
                (0..self.machines.len()).for_each(|place| self.keep_up(place));
                self.after(UPKEEP_INTERVAL, Event::Tiering(TieringEvent::Upkeep));
            }
        }
    }

    /// Checks a node that has run, and takes its calls to the store.
    pub(super) fn look_after_tiering(&mut self, place: usize) {
        if self.is_observed() {
            self.observe(place);
        }
        if self.tiering.is_some() {
            self.accept_store_calls(place);
        }
    }

    fn keep_up(&mut self, place: usize) {
        let machine = &mut self.machines[place];
        let Some(node) = machine.serving(self.now) else {
            return;
        };
        if !node.data_disk_hangs() {
            match run_upkeep(node) {
                Ok(true) => self.count("moves between log directories"),
                Ok(false) => {}
                Err(error) => assert!(machine.disk_may_fail(), "node {}: {error}", place + 1),
            }
        }
        self.look_after(place);
    }
}

/// Returns whether a move has ended.
fn run_upkeep(node: &mut TestNode) -> Result<bool, Box<dyn std::error::Error>> {
    node.in_each_directory(Node::apply_retention)?;
    node.in_each_directory(|node, now, id, _| node.remove_deleted_segments(now, id))?;
    for _ in 0..MOVE_STEPS {
        match node.step_move().transpose()? {
            Some(MoveStep::Copied(_)) => {}
            step => return Ok(matches!(step, Some(MoveStep::Done))),
        }
    }
    Ok(false)
}

/// The steps of moves in one round. With few, retention and faults happen in the middle of a move.
const MOVE_STEPS: usize = 4;
