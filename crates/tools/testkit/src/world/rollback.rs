//! Starts a cluster from older metadata, after changes of retention, compaction and tiering.
//!
//! ```text
//! R1  no record is deleted that the newest settings keep, before or after the operator has corrected and confirmed the settings
//! R2  a broker reports older metadata if a change was lost, and only then
//! R3  producers go on meanwhile, and retention continues afterwards
//! R4  a node that has refused its controller does so again after a restart
//! ```
//!
//! V2 shows that no node holds two histories. In all other simulations, V13 shows that no deleter waits without a rollback.

#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, path::Path, time::Duration};

use ottla_metadata::{Image, changes};
use ottla_quorum::METADATA_DIRECTORY;
use ottla_records::batches;
use ottla_storage::{
    OffsetMap,
    fs::{FileSystem as _, MemoryFileSystem},
};
use ottla_types::{ErrorCode, Saturate as _, SplitMix64, rollback::Rollback};

use super::{
    Cluster, Report, World,
    layout::{Layout, place_of},
    replicas, tiered,
};
use crate::test_node::number_starts_from;

const TOPICS: [&str; 4] = ["a", "b", "c", "d"];
/// The topic that shows whether retention works. Its settings never change.
const EXPIRING: &str = "expiring";
const METADATA: &str = "/metadata";
const STEP: Duration = Duration::from_millis(200);

/// The settings of a topic that decide about its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Policy {
    is_compacted: bool,
    expires: bool,
    is_tiered: bool,
}

impl Policy {
    fn random(random: &mut SplitMix64) -> Self {
        let kind = random.below(5);
        Self {
            is_compacted: kind == 0,
            expires: random.below(2) == 0,
            is_tiered: kind > 2,
        }
    }

    const fn settings(self) -> [(&'static str, &'static str); 3] {
        [
            (
                "cleanup.policy",
                if self.is_compacted {
                    "compact"
                } else {
                    "delete"
                },
            ),
            ("retention.ms", if self.expires { "60000" } else { "-1" }),
            (
                "remote.storage.enable",
                if self.is_tiered { "true" } else { "false" },
            ),
        ]
    }
}

/// The part of the cluster that returns to the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Extent {
    /// Nothing does, but a broker was down during the changes.
    Nothing,
    /// The metadata logs of so many controllers.
    Controllers(usize),
    /// The metadata logs of all nodes.
    AllMetadata,
    /// Only the bucket knows better.
    AllDisks,
}

struct Run {
    cluster: Cluster,
    random: SplitMix64,
    brokers: Vec<i32>,
    policies: [Policy; TOPICS.len()],
}

/// Runs one seed.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64) -> Report {
    run_with(seed, false)
}

/// Like [`run`], with an operator who confirms the settings without correcting them.
///
/// # Panics
/// If the run notices the loss of records.
#[must_use]
pub fn run_with_mistake(seed: u64) -> Report {
    run_with(seed, true)
}

fn run_with(seed: u64, is_careless: bool) -> Report {
    number_starts_from(seed << 16);
    let mut run = Run::new(seed);
    let controllers = run
        .cluster
        .world
        .machines
        .iter()
        .filter(|it| it.is_controller())
        .count();
    let extent = match run.random.below(6) {
        0 => Extent::Nothing,
        1 => Extent::AllMetadata,
        2 => Extent::AllDisks,
        _ => Extent::Controllers((1 + run.random.below(controllers.saturate())).saturate()),
    };
    tracing::info!("{extent:?}");
    run.live();
    let copies = run.copy_disks();
    if extent == Extent::Nothing && run.brokers.len() > 2 {
        run.cluster.stop(2);
    }
    run.live();
    // The change has to reach the brokers, and from them the bucket.
    run.pass(5);
    let (mut kept, last) = (run.kept_records(), changes::last(run.cluster.image()));
    run.cluster.roll_back(&copies, extent);
    for (topic, offsets) in TOPICS.iter().zip(&mut kept) {
        *offsets = &*offsets & &run.stored(topic);
    }
    run.start_all(extent);
    run.cluster
        .world
        .advance_wall_clocks(Duration::from_secs(3600));
    run.pass(100);
    run.check_kept(&kept);
    let is_lost = last.is_some_and(|it| changes::lacks(run.cluster.image(), it));
    run.check_report(is_lost);
    if !is_careless {
        run.correct();
    }
    run.confirm();
    run.check_kept(&kept);
    let mut report = std::mem::take(&mut run.cluster.world.report);
    report
        .counts
        .insert("rollbacks that lost a change", is_lost.into());
    report
        .counts
        .insert("kept records", kept.iter().flatten().count().saturate());
    report
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut random = SplitMix64::new(seed);
        let layout = match random.below(4) {
            0 => Layout::combined(1),
            1 => Layout::combined(3),
            2 => Layout::separate(2, 1),
            _ => Layout::separate(3, 3),
        };
        let brokers = Vec::from_iter(layout.brokers.clone().map(|it| it.saturate()));
        let replicas = brokers.len().to_string();
        let own = [
            ("log.dirs", "/data"),
            ("min.insync.replicas", "1"),
            (
                "rlmm.config.remote.log.metadata.topic.replication.factor",
                &replicas,
            ),
            ("rlmm.config.remote.log.metadata.topic.min.isr", "1"),
            // V2 cannot tell a snapshot of the lost history from one of a mixed history.
            (
                "metadata.log.max.record.bytes.between.snapshots",
                "100000000",
            ),
            ("metadata.log.max.snapshot.interval.ms", "0"),
        ];
        let mut cluster = Cluster::new(&layout, &[&tiered::SETTINGS[..], &own].concat());
        cluster.world.stop_observing();
        let common = [
            ("internal.segment.bytes", "300"),
            ("local.retention.ms", "500"),
            ("remote.log.delete.on.disable", "true"),
            ("min.cleanable.dirty.ratio", "0"),
        ];
        let policies = TOPICS.map(|topic| {
            let policy = Policy::random(&mut random);
            cluster.create_topic(topic, &brokers, &[&common[..], &policy.settings()].concat());
            policy
        });
        cluster.create_topic(EXPIRING, &brokers, &[("retention.ms", "1000")]);
        // The bucket has the time of a change only if the cluster uses it.
        cluster.create_topic("tiered", &brokers, &[("remote.storage.enable", "true")]);
        Self {
            cluster,
            random,
            brokers,
            policies,
        }
    }

    /// Copies all disks, in half of the runs while the controllers are stopped. A reverted controller then uses the epoch of the lost
    /// changes again, and only the batches tell the two histories apart.
    fn copy_disks(&mut self) -> Vec<MemoryFileSystem> {
        let nodes: i32 = self.cluster.world.machines.len().saturate();
        let stops = self.random.below(2) == 0;
        let stopped = Vec::from_iter((1..=nodes).filter(|id| stops && !self.brokers.contains(id)));
        stopped.iter().for_each(|id| self.cluster.kill(*id));
        let copies = self.cluster.copy_disks();
        stopped.iter().for_each(|id| self.cluster.start(*id));
        self.cluster
            .wait_until("the nodes serve", |it| it.world.ailment().is_none());
        copies
    }

    /// Writes records and changes settings, for a random time.
    fn live(&mut self) {
        for _ in 0..5 + self.random.below(20) {
            let index: usize = self.random.below(TOPICS.len().saturate()).saturate();
            if self.random.below(3) == 0 {
                self.policies[index] = Policy::random(&mut self.random);
                (self.cluster).configure(Some(TOPICS[index]), &self.policies[index].settings());
            } else {
                (0..4).for_each(|_| self.produce(TOPICS[index]));
            }
            let steps = self.random.below(8);
            self.pass(steps);
        }
    }

    /// All records have the same key.
    fn produce(&mut self, topic: &str) {
        let code = self.cluster.produce_with_key(topic, "key", "value");
        assert_eq!(code, ErrorCode::NONE, "R3: {topic}");
    }

    /// Lets time pass, in which the cleaners run.
    fn pass(&mut self, steps: u64) {
        for _ in 0..steps {
            self.cluster.run_for(STEP);
            let world = &mut self.cluster.world;
            for place in 0..world.machines.len() {
                let Some(node) = world.machines[place].serving(world.now) else {
                    continue;
                };
                let now = node.now();
                if let Some(job) = node.node().take_filthiest(now, &mut Vec::new()) {
                    let mut map = OffsetMap::new(1 << 10, 0.9, 1);
                    (node.node().clean(now, &job, &mut map, &mut |_| true)).expect("a compaction");
                }
            }
        }
    }

    /// The offsets of a topic that a broker's disk or the bucket has.
    fn stored(&self, topic: &str) -> BTreeSet<i64> {
        self.stored_on(&self.brokers, true, topic)
    }

    fn stored_on(&self, brokers: &[i32], with_bucket: bool, topic: &str) -> BTreeSet<i64> {
        let directory = Path::new("/data").join(format!("{topic}-0"));
        let mut files = self.cluster.world.remote_logs_of(topic);
        files.retain(|_| with_bucket);
        for disk in brokers.iter().map(|it| self.cluster.disk(*it)) {
            let entries = disk.read_dir(&directory).expect("a replica").into_iter();
            let logs = entries.filter(|it| it.name.as_encoded_bytes().ends_with(b".log"));
            files.extend(logs.map(|it| disk.read(&directory.join(it.name)).expect("a file")));
        }
        let all = files
            .iter()
            .flat_map(|it| batches(it).map_while(Result::ok));
        all.flat_map(|it| replicas::values_of(&it))
            .map(|it| it.0)
            .collect()
    }

    fn log_start(&self, topic: &str) -> i64 {
        let nodes = self.cluster.world.machines.iter().flat_map(|it| &it.node);
        let logs = nodes.filter_map(|it| replicas::find(it, topic, 0));
        (logs.map(|it| it.log().log_start_offset().0).max()).expect("a replica")
    }

    /// For each topic, the offsets that its present settings keep for ever. These exclude what compaction has removed from some
    /// replica, and the remote segments of a topic that is no longer tiered.
    fn kept_records(&self) -> Vec<BTreeSet<i64>> {
        let kept = |(topic, policy): (&str, Policy)| match policy.expires || policy.is_compacted {
            true => BTreeSet::new(),
            false => (self.brokers.iter())
                .filter(|id| self.cluster.world.machines[place_of(**id)].is_running())
                .map(|id| self.stored_on(&[*id], policy.is_tiered, topic))
                .reduce(|all, next| &all & &next)
                .expect("a broker")
                .split_off(&self.log_start(topic)),
        };
        TOPICS.into_iter().zip(self.policies).map(kept).collect()
    }

    fn check_kept(&self, kept: &[BTreeSet<i64>]) {
        for (topic, kept) in TOPICS.iter().zip(kept) {
            let left = self.stored(topic).split_off(&self.log_start(topic));
            assert!(
                kept.is_subset(&left),
                "R1: {topic} has lost {:?}",
                kept - &left
            );
        }
    }

    /// Starts the nodes. A node that refuses its controller gives up its metadata log, as the error advises.
    fn start_all(&mut self, extent: Extent) {
        let nodes: i32 = self.cluster.world.machines.len().saturate();
        // A reverted controller may run alone for a while, and so use the lost offsets again.
        let is_reverted = |id: &i32| matches!(extent, Extent::Controllers(count) if nodes - id < count.saturate());
        (1..=nodes)
            .filter(is_reverted)
            .for_each(|id| self.cluster.start(id));
        if self.brokers.len() < nodes.saturate() && self.random.below(2) == 0 {
            self.cluster.run_for(Duration::from_secs(40));
        }
        (1..=nodes).for_each(|id| self.cluster.start(id));
        let mut refusals = BTreeSet::new();
        loop {
            self.cluster.wait_until("the nodes serve or refuse", |it| {
                let mut machines = it.world.machines.iter();
                it.world.ailment().is_none() || machines.any(|it| it.refusal.is_some())
            });
            let Some(id) = (1..=nodes).find(|id| self.cluster.take_refusal(*id).is_some()) else {
                assert!(
                    refusals.is_empty(),
                    "R4: the nodes {refusals:?} have joined"
                );
                return;
            };
            if !refusals.insert(id) {
                refusals.remove(&id);
                self.cluster.world.count("refused controllers");
                self.cluster.remove_metadata(id);
            }
            self.cluster.start(id);
        }
    }

    fn check_report(&mut self, is_lost: bool) {
        for id in self.brokers.clone() {
            let problem = self.cluster.rollback_problem(id);
            assert_eq!(problem.is_some(), is_lost, "R2: broker {id}: {problem:?}");
        }
        self.produce(EXPIRING);
        self.pass(20);
        assert_eq!(
            self.log_start(EXPIRING) == 0,
            is_lost,
            "R2: retention waits"
        );
    }

    fn correct(&mut self) {
        for (topic, policy) in TOPICS.into_iter().zip(self.policies) {
            self.cluster.configure(Some(topic), &policy.settings());
        }
    }

    fn confirm(&mut self) {
        self.cluster.confirm_settings();
        self.pass(60);
        assert_eq!(self.log_start(EXPIRING), 1, "R3: retention continues");
        (self.cluster).wait_until("R3: all replicas are in sync", |it| {
            it.world.ailment().is_none()
        });
    }
}

impl Cluster {
    fn copy_disks(&self) -> Vec<MemoryFileSystem> {
        self.world
            .machines
            .iter()
            .map(|it| it.disk.fork())
            .collect()
    }

    /// Kills all nodes, and replaces a part of their disks by `copies`.
    fn roll_back(&mut self, copies: &[MemoryFileSystem], extent: Extent) {
        let ids = 1..=copies.len().saturate();
        ids.clone().for_each(|id| self.kill(id));
        // The controllers have the highest ids.
        for (rank, (id, copy)) in ids.rev().zip(copies.iter().rev()).enumerate() {
            match extent {
                Extent::AllDisks => self.world.machines[place_of(id)].disk = copy.fork(),
                Extent::AllMetadata => self.restore_metadata(id, copy),
                Extent::Controllers(count) if rank < count => self.restore_metadata(id, copy),
                Extent::Controllers(_) | Extent::Nothing => {}
            }
        }
        if extent != Extent::Nothing {
            self.world.forget_metadata();
        }
    }

    fn remove_metadata(&self, id: i32) {
        let directory = Path::new(METADATA).join(METADATA_DIRECTORY);
        self.disk(id)
            .remove_dir_all(&directory)
            .expect("a directory");
    }

    fn restore_metadata(&self, id: i32, copy: &MemoryFileSystem) {
        self.remove_metadata(id);
        let (disk, directory) = (self.disk(id), Path::new(METADATA).join(METADATA_DIRECTORY));
        disk.create_dir_all(&directory).expect("a directory");
        for entry in copy.read_dir(&directory).expect("a directory") {
            let path = directory.join(entry.name);
            (disk.replace(&path, &copy.read(&path).expect("a file"))).expect("a file");
        }
    }

    fn take_refusal(&mut self, id: i32) -> Option<String> {
        self.world.machines[place_of(id)].refusal.take()
    }

    /// The text with which a broker reports older metadata.
    fn rollback_problem(&mut self, id: i32) -> Option<String> {
        let problems = crate::client::problems(|request| self.ask(id, 4, request));
        let about_rollback = problems
            .into_iter()
            .filter(|it| it.contains(Rollback::BRIEF));
        about_rollback.reduce(|all, next| format!("{all} {next}"))
    }

    /// Does what `ottla health --confirm-settings` does.
    fn confirm_settings(&mut self) {
        let keys = self
            .image()
            .configs()
            .broker_default()
            .into_iter()
            .flat_map(|it| it.keys());
        for record in Vec::from_iter(keys.filter_map(|it| Rollback::parse(it))) {
            self.configure(None, &[(&record.confirmed().key(), Rollback::VALUE)]);
        }
    }
}

impl World {
    /// Starts the checks of the metadata again, since its epochs and offsets repeat from now on.
    fn forget_metadata(&mut self) {
        self.has_rollback = true;
        self.leaders.clear();
        self.images.clear();
        self.image = Image::default();
    }
}
