//! A healthy cluster with default timeouts and steady writers, and the checks that all failover runs share.

use std::{hash::Hasher as _, time::Duration};

use ottla_types::{Mono, Saturate as _, SplitMix64};

use super::writer;
use crate::{
    test_node::number_starts_from,
    world::{
        Fault, Machine, Phase, Report, World,
        clients::TOPIC,
        layout::{Layout, place_of},
        outage::Outage,
        requests,
        tasks::{Executor, TaskId},
        timeline::Change,
    },
};

/// The longest time for the start of the cluster.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest time from the end of a fault until the cluster is as before.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// A recovered cluster takes no decision for this time. It is longer than any acceptable wait.
const CALM: Duration = Duration::from_secs(4);
/// The time for the last high watermarks to reach the followers.
const REST: Duration = Duration::from_secs(3);

/// The properties of a cluster that its seed does not choose.
#[derive(Clone, Copy)]
pub(super) struct Setup<'a> {
    pub(super) settings: &'a [(&'a str, &'a str)],
    /// The shortest and the longest time that a message takes, in microseconds.
    pub(super) latency_us: (u64, u64),
    pub(super) has_writers: bool,
}

impl Setup<'_> {
    pub(super) const LAN: Self = Self {
        settings: &[],
        latency_us: (50, 1_000),
        has_writers: true,
    };
}

pub(super) struct Stage {
    pub(super) executor: Executor,
    pub(super) random: SplitMix64,
    /// The seed, the cluster and its fault, for messages.
    title: String,
    writers: Vec<TaskId>,
    /// The end of the cluster's start. Only later events are checked.
    pub(super) began: Mono,
}

impl Stage {
    /// Starts a cluster in which each broker leads one partition of three replicas, and lets it run for some seconds.
    pub(super) fn new(seed: u64, setup: Setup<'_>) -> Self {
        number_starts_from(seed << 16);
        let mut random = SplitMix64::new(!seed);
        let layout = match random.below(8) {
            0..4 => Layout::combined(3),
            4 => Layout::combined(4),
            5 => Layout::combined(5),
            6 => Layout::separate(3, 3),
            _ => Layout::separate(4, 3),
        };
        let journal = random.below(2);
        let title = format!(
            "seed {seed}, {layout}, {} journal",
            if journal == 0 { "no" } else { "with" }
        );
        let common = [
            ("min.insync.replicas", "2"),
            ("leader.imbalance.check.interval.seconds", "5"),
            ("ottla.journal.bytes", &journal.to_string()),
        ];
        let brokers: i32 = (*layout.brokers.end()).saturate();
        let layout = layout.with_default_timeouts();
        let configs = layout.configs(&[&common[..], setup.settings].concat());
        let mut world = World::idle(random.next(), configs, None, None);
        world.network.set_latency(setup.latency_us);
        world.turns = Some(SplitMix64::new(random.next()));
        for machine in &mut world.machines {
            machine.disk_latency = Duration::from_micros(500 + random.below(5_000));
        }
        let mut stage = Self {
            executor: Executor::new(world, random.next()),
            random,
            title,
            writers: Vec::new(),
            began: Mono(0),
        };
        stage.create_topic(brokers);
        for index in (0..brokers).filter(|_| setup.has_writers) {
            let executor = &mut stage.executor;
            let task = executor.spawn(async move |client| writer::run(client, index).await);
            stage.writers.push(task);
        }
        stage.began = stage.now();
        let warm_up = stage.millis(2_000, 6_000);
        stage.executor.run_for(warm_up);
        stage
    }

    fn create_topic(&mut self, brokers: i32) {
        self.wait_until(START_TIMEOUT, "the nodes do not start", |world| {
            world.machines.iter().all(Machine::is_running)
        });
        let replicas = |index: i32| [0, 1, 2].map(|step| (index + step) % brokers + 1);
        let replicas: Vec<[i32; 3]> = (0..brokers).map(replicas).collect();
        self.executor.spawn(async move |client| {
            let replicas: Vec<&[i32]> = replicas.iter().map(|it| &it[..]).collect();
            let created = client
                .change(&requests::create_topic(TOPIC, &replicas, &[]))
                .await;
            assert_eq!(created, Ok(()), "the creation of the topic");
        });
        self.wait_until(START_TIMEOUT, "the topic is not created", |world| {
            let mut nodes = world.machines.iter().flat_map(|it| &it.node);
            nodes.all(|it| it.node().image().topics().by_name(TOPIC).is_some())
        });
    }

    pub(super) fn now(&self) -> Mono {
        self.executor.world().now
    }

    /// A random time between two numbers of milliseconds.
    pub(super) fn millis(&mut self, least: u64, most: u64) -> Duration {
        Duration::from_millis(least + self.random.below(most - least + 1))
    }

    /// Chooses a node for a fault, often the active controller.
    pub(super) fn choose_outage(&mut self, fault: Fault, needs_broker: bool) -> Outage {
        let world = self.executor.world();
        let needs_broker = needs_broker || fault.is_of_data_disk();
        let count = world.machines.len();
        let is_eligible = |place: &usize| !needs_broker || world.machines[*place].is_broker();
        let eligible: Vec<usize> = (0..count).filter(is_eligible).collect();
        let index: usize = self.random.below(eligible.len() as u64).saturate();
        let controller = world.leaders.values().next_back().copied();
        let controller = controller.filter(|it| is_eligible(it) && self.random.below(3) == 0);
        let victim = controller.unwrap_or(eligible[index]);
        Outage::new(fault, victim, count, &mut self.random)
    }

    /// Names the fault of the run in messages.
    pub(super) fn describe(&mut self, outage: &Outage) {
        let world = self.executor.world();
        let controller = world.leaders.values().next_back().map_or(0, |it| it + 1);
        self.title = format!("{}, controller {controller}, {outage}", self.title);
    }

    /// Begins a fault, and lets time pass until it has ended.
    pub(super) fn suffer(&mut self, outage: Outage, time: Duration) {
        self.executor.world().report.seen.faults += 1;
        self.executor.world().begin_outage(outage, time);
        self.executor.run_for(time);
    }

    #[track_caller]
    fn wait_until(&mut self, limit: Duration, failure: &str, condition: impl Fn(&World) -> bool) {
        if !self.executor.run_until(limit, |it| condition(&it.world())) {
            self.fail(failure);
        }
    }

    /// Lets time pass until all brokers are unfenced and in all their ISRs (F4).
    pub(super) fn wait_for_full_isrs(&mut self, limit: Duration) {
        let failure = "F4: a broker stays fenced, or out of an ISR";
        self.wait_until(limit, failure, |world| world.ailment().is_none());
    }

    /// Lets time pass until the cluster is as before the fault, and stays so (F4).
    pub(super) fn wait_for_recovery(&mut self) {
        let deadline = self.now() + RECOVERY_TIMEOUT;
        while self.now() < deadline {
            self.wait_for_full_isrs(deadline.since(self.now()));
            self.wait_for_preferred_leaders(deadline.since(self.now()));
            let since = self.now();
            self.executor.run_for(CALM);
            let world = self.executor.world();
            if !world.timeline.since(since).any(|(_, it)| it.is_decision()) {
                return;
            }
        }
        self.fail("F4: the cluster does not come to rest");
    }

    fn wait_for_preferred_leaders(&mut self, limit: Duration) {
        let failure = "F4: a partition does not return to its preferred leader";
        self.wait_until(limit, failure, |world| {
            let mut partitions = world.image.topics().partitions();
            partitions.all(|(.., it)| it.leader == it.preferred_leader())
                && world.ailment().is_none()
        });
    }

    /// Checks that no writer has waited for longer than `limit` (F1).
    pub(super) fn check_waits(&self, limit: Duration) {
        let (wait, index) = self.longest_wait();
        if wait > limit {
            let wait = wait.as_secs_f64();
            self.fail(&format!(
                "F1: {TOPIC}-{index} waits {wait:.3} s for an acknowledgement"
            ));
        }
    }

    fn longest_wait(&self) -> (Duration, i32) {
        let world = self.executor.world();
        world.waits.longest(world.now)
    }

    /// Fails with `rule` if the timeline has an entry for which `is_wrong` holds.
    pub(super) fn forbid(&self, rule: &str, is_wrong: impl Fn(Mono, &Change) -> bool) {
        let world = self.executor.world();
        let mut entries = world.timeline.since(self.began);
        let wrong = entries.find(|(time, change)| is_wrong(*time, change));
        let failure = wrong.map(|(_, change)| format!("{rule}: {change}"));
        drop(entries);
        drop(world);
        if let Some(failure) = failure {
            self.fail(&failure);
        }
    }

    /// Checks that each partition has always had a leader and two in-sync replicas (F3).
    pub(super) fn check_availability(&self) {
        self.forbid("F3", |_, change| {
            matches!(change, Change::Partition { leader, isr, .. } if leader.is_none() || isr.len() < 2)
        });
    }

    /// Checks that the partition that a broker has led at first has had another leader (F8).
    pub(super) fn check_handover(&self, place: usize) {
        let is_handover = |(_, change): (Mono, &Change)| {
            matches!(change, Change::Partition { index, leader: Some(leader), .. }
                if place_of(index + 1) == place && place_of(leader.0) != place)
        };
        let has_handed_over = self
            .executor
            .world()
            .timeline
            .since(self.began)
            .any(is_handover);
        if !has_handed_over {
            self.fail("F8: the broker keeps its leadership");
        }
    }

    #[track_caller]
    pub(super) fn fail(&self, failure: &str) -> ! {
        let timeline = self.executor.world().timeline.show(self.began);
        panic!("{failure} ({})\n{timeline}", self.title);
    }

    /// Stops the writers, and checks the logs (F2). Returns the statistics and the longest wait.
    pub(super) fn finish(mut self) -> (Report, Duration) {
        self.executor.world().phase = Phase::Rest;
        let have_ended = |it: &Executor| self.writers.iter().all(|task| it.has_ended(*task));
        if !self.executor.run_until(RECOVERY_TIMEOUT, have_ended) {
            self.fail("F1: a writer does not finish");
        }
        self.executor.run_for(REST);
        let (wait, _) = self.longest_wait();
        let mut world = self.executor.world();
        world.check_the_end();
        world.report.seen.time = world.now.since(Mono(0));
        world.report.seen.trace = world.trace.finish();
        (std::mem::take(&mut world.report), wait)
    }
}
