//! The cluster of a damage run, its clients, and the steps of which plots and tests consist.

use std::{hash::Hasher as _, ops::Range, time::Duration};

use ottla_metadata::state::Partition;
use ottla_storage::OffsetMap;
use ottla_types::{Mono, PartitionIndex, Saturate as _, SplitMix64};

use super::{
    expected::Expected,
    writer::{Write, Writer},
};
use crate::{
    test_node::number_starts_from,
    world::{
        Cluster, Defect, Machine, Report, World,
        clients::{TOPIC, check},
        layout::{Layout, place_of},
        requests,
        timeline::Change,
    },
};

pub(super) const BROKERS: [i32; 3] = [1, 2, 3];
/// The interval at which the writers run, and conditions are tested.
const STEP_MS: usize = 10;
/// The steps between two fetches of a consumer, writes in the background, and runs of the cleaner.
const STEPS_PER_ROUND: u64 = 40;
/// The longest time that the cluster may take for anything.
pub(super) const PATIENCE: Duration = Duration::from_secs(40);

#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    /// The number of dedicated controllers. With 0, the brokers are the voters.
    pub(super) controllers: usize,
    pub(super) partitions: usize,
    /// The replication factor, 1 or 3. Broker 1 has a replica of every partition.
    pub(super) replicas: usize,
    pub(super) min_isr: usize,
    pub(super) has_journal: bool,
    pub(super) has_transactions: bool,
    pub(super) is_compacted: bool,
    pub(super) segment_bytes: usize,
    pub(super) scrub_interval_ms: usize,
}

/// The way in which a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Exit {
    Stop,
    Kill,
    /// The machine also answers no packet until it starts again.
    PowerCut,
}

/// The clients of one partition, and its damage since it was last whole.
#[derive(Debug)]
pub(super) struct Tracked {
    pub(super) expected: Expected,
    pub(super) writer: Writer,
    /// The damaged offsets, each with its broker.
    pub(super) damaged: Vec<(i32, Range<i64>)>,
}

pub(super) struct Stage {
    pub(super) cluster: Cluster,
    pub(super) setup: Setup,
    pub(super) partitions: Vec<Tracked>,
    /// The broker that never returns.
    pub(super) lost: Option<i32>,
    /// Whether some damage looks like a torn write after a crash.
    pub(super) has_torn_end: bool,
    /// Whether the clients write and read in the background.
    pub(super) keeps_writing: bool,
    pub(super) keeps_reading: bool,
    pub(super) title: String,
    random: SplitMix64,
    steps: u64,
    began: Mono,
}

impl Stage {
    /// Starts a cluster with an empty topic. Broker 1 leads its first partition, broker 2 the second, and so on.
    pub(super) fn new(seed: u64, setup: Setup, defect: Option<Defect>) -> Self {
        number_starts_from(seed << 16);
        let mut random = SplitMix64::new(seed);
        let world = new_world(&setup, defect, &mut random);
        let track = |index: usize| Tracked {
            expected: Expected {
                is_compacted: setup.is_compacted,
                ..Expected::default()
            },
            writer: Writer::new(index.saturate(), random.next()),
            damaged: Vec::new(),
        };
        let mut stage = Self {
            cluster: Cluster { world },
            setup,
            partitions: (0..setup.partitions).map(track).collect(),
            lost: None,
            has_torn_end: false,
            keeps_writing: false,
            keeps_reading: false,
            title: format!("seed {seed}"),
            random,
            steps: 0,
            began: Mono(0),
        };
        stage.cluster.wait_until("all nodes serve", |it| {
            it.world.machines.iter().all(Machine::is_running)
        });
        stage.create_topic(TOPIC);
        stage.began = stage.now();
        stage
    }

    pub(super) fn create_topic(&mut self, name: &str) {
        let choices: &[&[i32]] = match self.setup.replicas {
            1 => &[&[1]],
            _ => &[&[1, 2, 3], &[2, 3, 1], &[3, 1, 2]],
        };
        let replicas = Vec::from_iter(choices.iter().copied().cycle().take(self.setup.partitions));
        let policy = if self.setup.is_compacted {
            "compact"
        } else {
            "delete"
        };
        let settings = [
            ("cleanup.policy", policy),
            (
                "internal.segment.bytes",
                &self.setup.segment_bytes.to_string(),
            ),
            ("index.interval.bytes", "200"),
            ("retention.ms", "-1"),
            ("delete.retention.ms", "1000"),
            ("min.cleanable.dirty.ratio", "0.01"),
        ];
        let change = requests::create_topic(name, &replicas, &settings);
        self.cluster.change(1, &change);
    }

    pub(super) fn below(&mut self, end: usize) -> usize {
        self.random.below(end as u64).saturate()
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn choose<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    pub(super) fn shuffled<T: AsMut<[i32]>>(&mut self, mut ids: T) -> T {
        for last in 1..ids.as_mut().len() {
            ids.as_mut().swap(last, self.below(last + 1));
        }
        ids
    }

    pub(super) const fn now(&self) -> Mono {
        self.cluster.world.now
    }

    /// The ids of the brokers, and then of the dedicated controllers.
    pub(super) fn nodes(&self) -> Vec<i32> {
        (1..).take(self.cluster.world.machines.len()).collect()
    }

    pub(super) fn machine(&self, id: i32) -> &Machine {
        &self.cluster.world.machines[place_of(id)]
    }

    pub(super) fn state(&self, index: usize) -> &Partition {
        let topic = self.cluster.image().topics().by_name(TOPIC);
        topic
            .and_then(|it| it.partition(PartitionIndex(index.saturate())))
            .expect("a partition")
    }

    pub(super) fn leader(&self, index: usize) -> Option<i32> {
        self.state(index).leader.map(|id| id.0)
    }

    /// Adds a fault to the timeline.
    pub(super) fn note(&mut self, text: String) {
        let world = &mut self.cluster.world;
        world.timeline.add(world.now, Change::Step(text));
    }

    /// Counts a fault in the report.
    pub(super) fn count(&mut self, name: &'static str) {
        *self.cluster.world.report.counts.entry(name).or_default() += 1;
    }

    #[track_caller]
    pub(super) fn fail(&self, failure: &str) -> ! {
        let timeline = self.cluster.world.timeline.show(self.began);
        panic!("{failure} ({})\n{:?}\n{timeline}", self.title, self.setup);
    }

    fn step(&mut self) {
        self.steps += 1;
        // Files with truncated records expire by their modification times.
        for machine in &self.cluster.world.machines {
            machine.disk.set_now_ms(self.cluster.world.wall_time().0);
        }
        let begins_round = self.steps.is_multiple_of(STEPS_PER_ROUND);
        for index in 0..self.partitions.len() {
            let leader = self.leader(index).map(place_of);
            let Tracked {
                writer, expected, ..
            } = &mut self.partitions[index];
            if begins_round && self.keeps_writing && writer.is_idle() {
                writer.push_random(self.setup.has_transactions);
            }
            if let Err(failure) = writer.poll(&mut self.cluster.world, leader, expected) {
                self.fail(&format!("D1: {TOPIC}-{index}: {failure}"));
            }
            if begins_round && self.keeps_reading {
                self.read_somewhere(index);
            }
        }
        if begins_round && self.setup.is_compacted {
            self.run_cleaners();
        }
        self.cluster.run_for(Duration::from_millis(STEP_MS as u64));
    }

    fn run_cleaners(&mut self) {
        for place in self.cluster.world.serving_brokers() {
            let world = &mut self.cluster.world;
            let Some(process) = world.machines[place].serving(world.now) else {
                continue;
            };
            let cleaned = process.in_each_directory(|node, now, _, out| {
                for partition in node.unhealed() {
                    if node.heal(now, &partition, &mut |_| true).is_err() {
                        node.log_failed(&partition, out);
                    }
                }
                let job = node.take_filthiest(now, &mut Vec::new()).ok_or(())?;
                let mut map = OffsetMap::new(1 << 14, 0.9, 1);
                let cleaned = node.clean(now, &job, &mut map, &mut |_| true);
                cleaned
                    .map(drop)
                    .map_err(|_| node.log_failed(&job.partition, out))
            });
            world.look_after(place);
            if cleaned.is_ok() {
                self.count("compactions");
            }
        }
    }

    pub(super) fn run_for(&mut self, millis: usize) {
        for _ in 0..millis / STEP_MS {
            self.step();
        }
    }

    /// Lets a random time of less than `millis` pass.
    pub(super) fn run_up_to(&mut self, millis: usize) {
        let millis = self.below(millis);
        self.run_for(millis);
    }

    /// Lets time pass until `condition` holds. Returns false if it does not in time.
    fn run_until(&mut self, condition: impl Fn(&Self) -> bool) -> bool {
        let deadline = self.now() + PATIENCE;
        while !condition(self) && self.now() < deadline {
            self.step();
        }
        condition(self)
    }

    #[track_caller]
    pub(super) fn wait_until(&mut self, failure: &str, condition: impl Fn(&Self) -> bool) {
        if !self.run_until(condition) {
            self.fail(failure);
        }
    }

    /// Queues random writes for each partition.
    pub(super) fn begin_writes(&mut self, count: usize) {
        for partition in &mut self.partitions {
            for _ in 0..count {
                partition.writer.push_random(self.setup.has_transactions);
            }
        }
    }

    pub(super) fn write(&mut self, count: usize) {
        self.begin_writes(count);
        self.flush();
    }

    pub(super) fn write_one(&mut self, write: Write) {
        for partition in &mut self.partitions {
            partition.writer.push(write);
        }
        self.flush();
    }

    pub(super) fn end_transactions(&mut self) {
        for partition in &mut self.partitions {
            partition.writer.end_transaction();
        }
        self.flush();
    }

    /// Waits until all writes are acknowledged (D2).
    pub(super) fn flush(&mut self) {
        let busy = |stage: &Self| stage.partitions.iter().position(|it| !it.writer.is_idle());
        self.run_until(|it| busy(it).is_none());
        if let Some(index) = busy(self) {
            let reason = match self.leader(index) {
                Some(id) => format!(
                    "the last error of leader {id} is {}",
                    self.partitions[index].writer.last_error
                ),
                None => "it has no leader".to_owned(),
            };
            self.fail(&format!(
                "D2: {TOPIC}-{index} acknowledges no write: {reason}"
            ));
        }
    }

    pub(super) fn delete_records(&mut self, index: usize, before: i64) {
        let change = requests::delete_records(TOPIC, index.saturate(), before);
        // Until the acknowledgement, a consumer may find either log start.
        let keeps_reading = std::mem::take(&mut self.keeps_reading);
        self.retry(|stage| {
            let leader = stage.leader(index).expect("a leader");
            let response = stage.cluster.ask(leader, change.version, &change.request);
            check((change.outcome)(&response))
                .map_err(|code| format!("D2: DeleteRecords fails with {code}"))
        });
        self.keeps_reading = keeps_reading;
        self.partitions[index].expected.start = before;
        self.note(format!(
            "the records of {TOPIC}-{index} before {before} are deleted"
        ));
        self.count("record deletions");
    }

    /// Flushes the logs of a broker, so that its next start does not read them.
    pub(super) fn checkpoint(&mut self, id: i32) {
        let world = &mut self.cluster.world;
        if let Some(node) = world.machines[place_of(id)].serving(world.now) {
            node.checkpoint().expect("a working disk");
            world.look_after(place_of(id));
        }
    }

    /// Ends processes: clean stops one after the other, and crashes at the same moment.
    pub(super) fn end(&mut self, ids: &[i32], exit: Exit) {
        self.note(format!("{exit:?} of nodes {ids:?}"));
        let is_blackout = exit == Exit::PowerCut && ids.len() == self.nodes().len();
        self.cluster.world.report.seen.blackouts += u64::from(is_blackout);
        for &id in ids {
            let (world, place) = (&mut self.cluster.world, place_of(id));
            world.report.seen.faults += 1;
            world.machines[place].stays_down = true;
            if exit == Exit::Stop {
                world.stop(place);
                self.wait_until("D2: a node does not stop", |it| {
                    it.machine(id).node.is_none()
                });
            } else {
                world.crash(place, exit == Exit::PowerCut);
                self.set_silent(id, exit == Exit::PowerCut);
            }
        }
    }

    /// Takes a host away for good.
    pub(super) fn lose(&mut self, id: i32) {
        self.end(&[id], Exit::PowerCut);
        self.lost = Some(id);
        self.note(format!("node {id} never returns"));
        self.count("hosts that never return");
    }

    pub(super) fn start(&mut self, ids: &[i32]) {
        for &id in ids {
            if self.lost != Some(id) || self.machine(id).may_refuse_start {
                self.note(format!("node {id} starts"));
                self.set_silent(id, false);
                self.cluster.start(id);
            }
        }
    }

    pub(super) fn wait_for_start(&mut self, ids: &[i32]) {
        self.wait_until("D2: a node does not complete its start", |it| {
            ids.iter().all(|id| it.machine(*id).is_running())
        });
    }

    fn set_silent(&mut self, id: i32, is_silent: bool) {
        let (world, place) = (&mut self.cluster.world, place_of(id));
        world.machines[place].is_unplugged = is_silent;
        for (other, machine) in world.machines.iter().enumerate() {
            for way in [(place, other), (other, place)] {
                world
                    .network
                    .blocks
                    .set(way, is_silent || machine.is_unplugged);
            }
        }
    }

    pub(super) fn into_report(self) -> Report {
        let World {
            mut report,
            now,
            trace,
            ..
        } = self.cluster.world;
        let records = self
            .partitions
            .iter()
            .map(|it| it.expected.records.len() as u64);
        report.seen.records = records.sum();
        report.seen.time = now.since(Mono(0));
        report.seen.trace = trace.finish();
        report
    }
}

fn new_world(setup: &Setup, defect: Option<Defect>, random: &mut SplitMix64) -> World {
    let layout = match setup.controllers {
        0 => Layout::combined(BROKERS.len()),
        count => Layout::separate(BROKERS.len(), count),
    };
    let snapshot_bytes = if random.below(2) == 0 {
        "1500"
    } else {
        "20000"
    };
    let configs = layout.with_default_timeouts().configs(&[
        ("min.insync.replicas", &setup.min_isr.to_string()),
        (
            "ottla.journal.bytes",
            if setup.has_journal { "1" } else { "0" },
        ),
        (
            "ottla.scrub.interval.ms",
            &setup.scrub_interval_ms.to_string(),
        ),
        (
            "metadata.log.max.record.bytes.between.snapshots",
            snapshot_bytes,
        ),
        ("offsets.topic.num.partitions", "1"),
        ("leader.imbalance.check.interval.seconds", "5"),
        ("transaction.partition.verification.enable", "false"),
    ]);
    let mut world = World::idle(random.next(), configs, None, defect);
    world.network.set_latency((50, 1_000));
    world.turns = Some(SplitMix64::new(random.next()));
    for machine in &mut world.machines {
        machine.disk_latency = Duration::from_micros(500 + random.below(8_000));
    }
    world
}
