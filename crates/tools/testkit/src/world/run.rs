//! One run of the simulation: the cluster that a seed selects, its phases, and the report.

use std::{collections::BTreeMap, hash::Hasher as _, time::Duration};

use ottla_types::{Mono, SplitMix64};

use super::{
    Bug, Defect, Event, Fault, Phase, World, clients,
    failover::Kind,
    layout::Layout,
    operator,
    tasks::{Executor, REQUEST_TIMEOUT},
    voters::VoterChanges,
};
use crate::{history::Peace, test_node::number_starts_from};

/// The settings of a run.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// Number of brokers at the start. The seed decides whether they are the controllers too.
    pub nodes: usize,
    /// Length of the phase with faults.
    pub trouble: Duration,
    /// Minimum length of the phases without faults.
    pub peace: Duration,
    /// A planted bug, which the run should find.
    pub bug: Option<Bug>,
}

impl Default for Scenario {
    fn default() -> Self {
        Self {
            nodes: 3,
            trouble: Duration::from_secs(40),
            peace: Duration::from_secs(40),
            bug: None,
        }
    }
}

/// Statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// Simulated time.
    pub time: Duration,
    /// Events.
    pub events: u64,
    /// Crashes, stops, pauses, cuts and lost connections.
    pub faults: u64,
    /// Power failures of all machines at once.
    pub blackouts: u64,
    /// Complete rolling restarts.
    pub restarts: u64,
    /// Epochs with an active controller.
    pub elections: u64,
    /// Metadata changes that were acknowledged to clients.
    pub decisions: u64,
    /// Changes of the voter set among them.
    pub voter_changes: u64,
    /// Acknowledged records.
    pub records: u64,
    /// Hash of all events. Runs with the same seed have the same one.
    pub trace: u64,
}

impl Seen {
    /// The sum of two runs.
    #[must_use]
    pub fn with(&self, other: &Self) -> Self {
        Self {
            time: self.time + other.time,
            events: self.events + other.events,
            faults: self.faults + other.faults,
            blackouts: self.blackouts + other.blackouts,
            restarts: self.restarts + other.restarts,
            elections: self.elections + other.elections,
            decisions: self.decisions + other.decisions,
            voter_changes: self.voter_changes + other.voter_changes,
            records: self.records + other.records,
            trace: self.trace ^ other.trace,
        }
    }
}

/// Statistics of one or more runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Faults, elections and records.
    pub seen: Seen,
    /// The number of each kind of operation, such as `replaced disks` or `aborted transactions`.
    pub counts: BTreeMap<&'static str, u64>,
    /// The longest wait for an acknowledgement in [`failover`](super::failover) runs, and the seed that had it.
    pub longest_waits: BTreeMap<(Kind, Fault), (Duration, u64)>,
}

impl Report {
    /// Adds the statistics of another run.
    pub fn add(&mut self, other: &Self) {
        self.seen = self.seen.with(&other.seen);
        for (name, count) in &other.counts {
            *self.counts.entry(name).or_default() += count;
        }
        for (run, wait) in &other.longest_waits {
            let longest = self.longest_waits.entry(*run).or_default();
            *longest = (*longest).max(*wait);
        }
    }
}

/// Time for the last records to reach all nodes and consumers.
pub(super) const REST: Duration = Duration::from_secs(6);
/// A phase without faults fails if it takes longer.
const PHASE_TIMEOUT: Duration = Duration::from_secs(240);

/// Runs one seed.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64, scenario: &Scenario) -> Seen {
    run_with(seed, scenario, None).seen
}

/// Like [`run`], with an optional defect and more statistics.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run_with(seed: u64, scenario: &Scenario, defect: Option<Defect>) -> Report {
    number_starts_from(seed << 16);
    let mut seeds = SplitMix64::new(seed);
    let mut world = World::with_faults(&mut seeds, scenario, defect);
    // Half of the runs have silent faults too. The others make more progress, which some bugs need.
    let mut outages = SplitMix64::new(!seed);
    if outages.below(2) == 0 {
        let first = Duration::from_millis(4_000 + outages.below(6_000));
        world.after(first, Event::Outage(outages));
    }
    let mut executor = Executor::new(world, seeds.next());
    let producers = clients::spawn(&mut executor, seed % 4 == 1);
    let replication_factor = scenario.nodes.min(3);
    executor.spawn(async move |client| operator::administer(client, replication_factor).await);
    let operator = executor.spawn(operator::run);

    executor.run_for(scenario.trouble);
    executor.world().end_faults();
    let earliest_end = executor.world().now + scenario.peace;
    let has_recovered = executor.run_until(PHASE_TIMEOUT, |it| it.has_ended(operator));
    assert!(has_recovered, "V11: the operator's procedure does not end");

    let from = executor.world().now;
    executor.world().phase = Phase::Peace;
    executor.world().begin_rolling_restart();
    let has_restarted = executor.run_until(PHASE_TIMEOUT, |it| {
        let world = it.world();
        world.restarting.is_none() && world.now >= earliest_end && world.ailment().is_none()
    });
    let ailment = executor.world().ailment().unwrap_or_default();
    assert!(
        has_restarted,
        "V6: the rolling restart does not end. {ailment}"
    );
    let until = executor.world().now;
    executor.world().history.had_peace(Peace {
        from,
        until,
        patience: REQUEST_TIMEOUT,
    });

    executor.world().phase = Phase::Rest;
    let have_ended = |it: &Executor| producers.iter().all(|task| it.has_ended(*task));
    assert!(
        executor.run_until(PHASE_TIMEOUT, have_ended),
        "V6: a producer does not finish"
    );
    executor.run_for(REST);
    let mut world = executor.world();
    world.check_the_end();
    world.report.seen.time = world.now.since(Mono(0));
    world.report.seen.trace = world.trace.finish();
    std::mem::take(&mut world.report)
}

impl World {
    /// A cluster with random faults, and a spare broker that is switched off.
    fn with_faults(seeds: &mut SplitMix64, scenario: &Scenario, defect: Option<Defect>) -> Self {
        let layout = match seeds.below(4) {
            0 => Layout::separate(scenario.nodes, 3),
            1 if seeds.below(2) == 0 => Layout::separate(scenario.nodes, 1),
            _ => Layout::combined(scenario.nodes),
        };
        let layout = layout.with_spare_broker();
        let replicas = &scenario.nodes.min(3).to_string();
        let min_isr = if scenario.nodes >= 3 && seeds.below(2) == 0 {
            "2"
        } else {
            "1"
        };
        let is_unclean = scenario.bug == Some(Bug::UncleanElections);
        let checks_lag = defect != Some(Defect::NoLagCheck);
        let chosen = [
            ("min.insync.replicas", min_isr),
            ("transaction.state.log.replication.factor", replicas),
            ("transaction.state.log.min.isr", min_isr),
            ("share.coordinator.state.topic.replication.factor", replicas),
            ("share.coordinator.state.topic.min.isr", min_isr),
            ("unclean.leader.election.enable", &is_unclean.to_string()),
            (
                "replica.lag.time.max.ms",
                if checks_lag { "4000" } else { "86400000" },
            ),
            ("ottla.deleted.topic.retention.ms", "86400000"),
            // The smallest journal, or none.
            ("ottla.journal.bytes", &seeds.below(2).to_string()),
        ];
        let configs = layout.configs(&[&chosen[..], &SHORT_TIMEOUTS].concat());
        let mut world = Self::idle(seeds.next(), configs, scenario.bug, defect);
        world.machines.last_mut().expect("the spare").stays_down = true;
        world.voters = (seeds.below(2) == 0).then(|| VoterChanges::new(layout.controllers));
        world.phase = Phase::Trouble;
        // With fewer faults, more of the operator's procedures overlap with them.
        world.longest_fault_pause_ms = if seeds.below(2) == 0 { 5_000 } else { 12_000 };
        world.turns = Some(SplitMix64::new(seeds.next()));
        world.after(Duration::from_secs(2), Event::Work);
        world.after(Duration::from_secs(4), Event::Fault);
        world
    }
}

/// Timeouts that expire within a run.
pub(super) const SHORT_TIMEOUTS: [(&str, &str); 14] = [
    // Messages to coordinators that the simulated network loses are not sent again before this.
    ("request.timeout.ms", "5000"),
    ("group.consumer.min.heartbeat.interval.ms", "1000"),
    ("group.consumer.heartbeat.interval.ms", "1000"),
    ("group.consumer.min.session.timeout.ms", "6000"),
    ("group.consumer.session.timeout.ms", "6000"),
    ("group.share.min.heartbeat.interval.ms", "1000"),
    ("group.share.heartbeat.interval.ms", "1000"),
    ("group.share.min.session.timeout.ms", "6000"),
    ("group.share.session.timeout.ms", "6000"),
    ("group.share.min.record.lock.duration.ms", "2000"),
    ("group.share.record.lock.duration.ms", "2000"),
    ("group.share.delivery.count.limit", "10"),
    ("group.share.initialize.retry.interval.ms", "5000"),
    (
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        "1000",
    ),
];
