//! Exactly-once delivery while mirrors and brokers fail.

use std::{collections::BTreeMap, sync::mpsc};

use ottla_broker::{Broker, Builder, EmbeddedCluster};
use ottla_client::{
    Admin, ProduceRecord, Producer, ProducerConfig,
    admin::cluster::{FeatureUpdate, UpdateKind},
};
use ottla_mirror_maker::{FlowSnapshot, Mirror, MirrorConfig, Monitor};
use tokio::sync::{mpsc as tasks, oneshot};

use super::{FLOW, expect, mirror, numbers};
use crate::harness::{Clusters, admin, client, stop, until, until_status};

const PARTITIONS: i32 = 6;
const SHORT_SESSIONS: &str = "B.session.timeout.ms = 1000";

fn target() -> Builder {
    Broker::builder().set("group.min.session.timeout.ms", 100)
}

pub(super) async fn use_transaction_version_1(admin: &Admin) {
    let update = FeatureUpdate::new(1, UpdateKind::SafeDowngrade).unwrap();
    let updates = BTreeMap::from([("transaction.version".to_owned(), update)]);
    let results = admin.update_features(&updates, false).await.unwrap();
    assert!(results.values().all(Result::is_ok), "{results:?}");
}

/// Writes consecutive numbers to all partitions of `t`.
struct Load {
    producer: Producer,
    count: usize,
}

impl Load {
    fn new(cluster: &EmbeddedCluster) -> Self {
        Self {
            producer: Producer::new(client(cluster), ProducerConfig::default()),
            count: 0,
        }
    }

    async fn step(&mut self) {
        for value in numbers(self.count..self.count + 10) {
            for partition in 0..PARTITIONS {
                let record = ProduceRecord {
                    partition: Some(partition),
                    ..super::record("t", &value)
                };
                self.producer.send(&record).await.unwrap();
            }
        }
        self.producer.flush().await;
        self.count += 10;
    }

    /// Writes until `monitor` has committed some of the new records, so that the mirror is in the middle of its work.
    async fn keep_busy(&mut self, monitor: &Monitor) {
        let written = i64::try_from(self.count).unwrap();
        until("progress", async || {
            self.step().await;
            let flow = flow(monitor);
            let mut partitions = flow.topic("t")?.partitions.iter();
            partitions
                .any(|it| it.position > Some(written))
                .then_some(())
        })
        .await;
        self.step().await;
    }

    /// Checks that each number has arrived once, and in order. The last step comes after any duplicate.
    async fn check(&mut self, clusters: &Clusters) {
        self.step().await;
        for partition in 0..PARTITIONS {
            expect(clusters, "A.t", partition, &numbers(0..self.count)).await;
        }
    }
}

fn flow(monitor: &Monitor) -> FlowSnapshot {
    monitor.status().flow("A", "B").unwrap().clone()
}

async fn until_slots(monitor: &Monitor, count: usize) {
    until(&format!("{count} slots"), async || {
        (flow(monitor).slots == count).then_some(())
    })
    .await;
}

async fn survive_kills(is_version_1: bool) {
    let mut clusters = Clusters::of(Broker::builder().topic("t", PARTITIONS), target());
    if is_version_1 {
        use_transaction_version_1(&admin(&clusters.b)).await;
    }
    let mut load = Load::new(&clusters.a);
    let mut running = mirror(&clusters, SHORT_SESSIONS);
    load.keep_busy(&running.monitor()).await;
    drop(running);
    running = mirror(&clusters, SHORT_SESSIONS);
    for is_target in [true, false, true] {
        load.keep_busy(&running.monitor()).await;
        let cluster = if is_target {
            &mut clusters.b
        } else {
            &mut clusters.a
        };
        cluster.kill_node(1).unwrap();
        cluster.start_node(1).unwrap();
    }
    load.keep_busy(&running.monitor()).await;
    load.check(&clusters).await;
    stop(running).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn records_arrive_once_while_mirrors_and_brokers_are_killed() {
    survive_kills(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn records_arrive_once_with_transaction_version_1() {
    survive_kills(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn two_processes_share_the_slots_and_hand_them_over() {
    let clusters = Clusters::start(&[("t", PARTITIONS)]);
    let mut load = Load::new(&clusters.a);
    // With this timeout, the test passes only if a stopping process leaves the group.
    let long_sessions = "B.session.timeout.ms = 600000\nB.rebalance.timeout.ms = 600000";
    let first = mirror(&clusters, long_sessions);
    load.keep_busy(&first.monitor()).await;
    let second = mirror(&clusters, long_sessions);
    until("equal shares", async || {
        load.step().await;
        [&first, &second]
            .iter()
            .all(|it| flow(&it.monitor()).slots == 8)
            .then_some(())
    })
    .await;
    load.check(&clusters).await;
    load.step().await;
    stop(first).await;
    until_status(&second, "all slots", |it| it.slots == 16).await;
    load.check(&clusters).await;
    stop(second).await;
}

/// A mirror on a thread of its own, which can be suspended like a process.
struct Suspendable {
    monitor: Monitor,
    suspensions: tasks::UnboundedSender<mpsc::Receiver<()>>,
}

impl Suspendable {
    async fn start(file: String) -> Self {
        let (suspensions, mut requests) = tasks::unbounded_channel::<mpsc::Receiver<()>>();
        let (sender, monitor) = oneshot::channel();
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            runtime.unwrap().block_on(async {
                let mirror = Mirror::start(&MirrorConfig::parse(file).unwrap());
                sender.send(mirror.monitor()).unwrap();
                while let Some(resumed) = requests.recv().await {
                    resumed.recv().unwrap_err();
                }
            });
        });
        Self {
            monitor: monitor.await.unwrap(),
            suspensions,
        }
    }

    /// Blocks all tasks of the mirror until the result is dropped.
    fn suspend(&self) -> mpsc::Sender<()> {
        let (resume, resumed) = mpsc::channel();
        self.suspensions.send(resumed).unwrap();
        resume
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_process_that_wakes_up_after_a_takeover_is_fenced() {
    let clusters = Clusters::of(Broker::builder().topic("t", PARTITIONS), target());
    let mut load = Load::new(&clusters.a);
    let zombie = Suspendable::start(clusters.file(&format!("{FLOW}\n{SHORT_SESSIONS}"))).await;
    load.keep_busy(&zombie.monitor).await;
    let suspension = zombie.suspend();
    load.step().await;
    let successor = mirror(&clusters, SHORT_SESSIONS);
    until_slots(&successor.monitor(), 16).await;
    load.check(&clusters).await;

    // The zombie has fetched records that are already copied, and still believes that it owns all slots.
    drop(suspension);
    until_slots(&successor.monitor(), 8).await;
    until_slots(&zombie.monitor, 8).await;
    load.check(&clusters).await;
    stop(successor).await;
    load.check(&clusters).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn processes_with_different_topics_in_one_group_are_reported() {
    let clusters = Clusters::of(Broker::builder().topic("t", 1).topic("u", 1), target());
    let start = |topics| mirror(&clusters, &format!("{SHORT_SESSIONS}\ntopics = {topics}"));
    let is_reported = |flow: &FlowSnapshot| {
        let mut problems = flow.problems.iter();
        problems.any(|it| it.0 == "Sharing the group A-mm2" && it.1.contains("B.group.id"))
    };
    let (first, same, other) = (start("t, u"), start("u,t"), start("t"));
    for running in [&first, &same, &other] {
        until_status(running, "the report", is_reported).await;
    }
    stop(other).await;
    for running in [&first, &same] {
        until_status(running, "its end", |it| !is_reported(it)).await;
    }
    stop(first).await;
    stop(same).await;
}
