//! The example `exactly_once` and a share consumer, while each of three nodes is killed in turn.

use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    sync::{Arc, Mutex},
    time::Duration,
};

use ottla_client::{
    Admin, AlterConfig, ClientConfig, ConfigResource, Consumer, Decompressor, GroupProtocol,
    NewTopic, Producer, ProducerConfig, ShareConsumer, ShareConsumerConfig, TopicPartition,
    TransactionConfig,
};
use tokio::{runtime::Runtime, sync::watch, task::spawn_blocking};

use super::{
    HASTY, POLL, block_on, client, create, processor::Processor, produce, read_until, reader,
    record,
};
use crate::server::cluster::Cluster;

const INPUT: &str = "input";
const PARTITIONS: i32 = 3;

/// Settings with which dead nodes and members are noticed soon. With three partitions in each
/// topic, every node is a leader and a coordinator.
const IMPATIENT: [&str; 10] = [
    "controller.quorum.fetch.timeout.ms=800",
    "controller.quorum.election.timeout.ms=400",
    "controller.quorum.election.backoff.max.ms=200",
    "broker.session.timeout.ms=1500",
    "broker.heartbeat.interval.ms=200",
    "group.min.session.timeout.ms=1000",
    "group.consumer.session.timeout.ms=2000",
    "group.consumer.min.session.timeout.ms=2000",
    "offsets.topic.num.partitions=3",
    "min.insync.replicas=2",
];

/// A processor on a runtime of its own. Dropping it is a crash: its tasks stop wherever they are,
/// and its sockets close.
struct Running(Option<Runtime>);

impl Running {
    /// Starts `processor`, and again after each fatal error, as a supervisor would.
    #[expect(clippy::print_stderr, reason = "explains a failed test")]
    fn start(processor: Processor, commits: watch::Sender<u64>) -> Self {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(1).enable_all().build().unwrap();
        runtime.spawn(async move {
            loop {
                let count = |_: &_| commits.send_modify(|count| *count += 1);
                let ended = processor.clone().run(count).await;
                eprintln!("{} has ended: {ended:?}", processor.output);
            }
        });
        Self(Some(runtime))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.take().unwrap().shutdown_background();
    }
}

/// Two processors in one group.
struct Pipeline {
    processors: [Processor; 2],
    running: [Running; 2],
    commits: watch::Sender<u64>,
}

impl Pipeline {
    async fn start(client: &ClientConfig, output: &str, protocol: GroupProtocol) -> Self {
        create(client, topic(output)).await;
        let mut group = reader(Some(output));
        if protocol == GroupProtocol::default() {
            group.session_timeout = Duration::from_secs(2);
            group.heartbeat_interval = Duration::from_millis(100);
        }
        let processors = [1, 2].map(|version| {
            let mut transactions = TransactionConfig::new(format!("{output}-{version}"));
            transactions.allow_version_2 = version == 2;
            Processor {
                client: client.clone(),
                input: INPUT.to_owned(),
                output: output.to_owned(),
                group: group.clone(),
                protocol: protocol.clone(),
                transactions,
            }
        });
        let commits = watch::Sender::new(0);
        let running = processors
            .clone()
            .map(|it| Running::start(it, commits.clone()));
        Self {
            processors,
            running,
            commits,
        }
    }

    fn crash_and_restart(&mut self, index: usize) {
        self.running[index] = Running::start(self.processors[index].clone(), self.commits.clone());
    }

    async fn progress(&self) {
        let wanted = *self.commits.borrow() + 5;
        let mut commits = self.commits.subscribe();
        commits.wait_for(|count| *count >= wanted).await.unwrap();
    }

    /// The output, once the group has committed the offsets `ends` of the input.
    async fn output(&self, ends: &[i64]) -> Vec<String> {
        let Processor { client, output, .. } = &self.processors[0];
        let observer = Consumer::new(client.clone(), reader(Some(output)));
        let partitions: Vec<_> = (0..PARTITIONS)
            .map(|it| TopicPartition::new(INPUT, it))
            .collect();
        loop {
            let committed = observer.committed(&partitions).await.unwrap();
            if committed.values().map(|it| &it.offset).eq(ends) {
                break;
            }
            tokio::time::sleep(POLL).await;
        }
        produce(client, output, PARTITIONS, "end").await;
        read_until(client, output, PARTITIONS, "end").await
    }
}

fn topic(name: &str) -> NewTopic {
    NewTopic::new(name)
        .partitions(PARTITIONS)
        .replication_factor(3)
}

/// Writes numbered values until `stop` changes. Returns them, and the end offset of each partition.
async fn feed(client: ClientConfig, stop: watch::Receiver<bool>) -> (Vec<String>, Vec<i64>) {
    let producer = Producer::new(client, ProducerConfig::default());
    let (mut sent, mut deliveries) = (Vec::new(), Vec::new());
    let mut pace = tokio::time::interval(POLL);
    while !*stop.borrow() {
        pace.tick().await;
        for partition in 0..PARTITIONS {
            let value = format!("value-{:06}", sent.len());
            deliveries.push(
                producer
                    .send(&record(INPUT, partition, &value))
                    .await
                    .unwrap(),
            );
            sent.push(value);
        }
    }
    let mut ends = Vec::new();
    for delivery in deliveries {
        ends.push(delivery.wait().await.unwrap().offset + 1);
    }
    let ends = ends.split_off(ends.len() - usize::try_from(PARTITIONS).unwrap());
    (sent, ends)
}

/// Collects the input as a member of a share group.
async fn share(client: ClientConfig, seen: Arc<Mutex<BTreeSet<String>>>) {
    let mut consumer = ShareConsumer::new(client, ShareConsumerConfig::new("shared"));
    consumer.subscribe([INPUT]);
    loop {
        for records in consumer.poll(Duration::MAX).await.unwrap() {
            let read = records.for_each(&mut Decompressor::new(), |it| {
                let value = it.consumed.record.value.unwrap().escape_ascii();
                seen.lock().unwrap().insert(value.to_string());
                ControlFlow::Continue(())
            });
            read.unwrap();
        }
    }
}

/// Waits until every partition has three replicas in sync, so that another node may fail.
async fn in_sync(client: &ClientConfig) {
    let admin = Admin::new(client.clone());
    loop {
        let topics = admin.list_topics().await.unwrap();
        let names: Vec<_> = topics.into_iter().map(|topic| topic.name).collect();
        let described = admin.describe_topics(&names, 1000).await.unwrap();
        let mut partitions = described.iter().flatten().flat_map(|it| &it.partitions);
        if partitions.all(|partition| partition.isr.len() == 3) {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
}

#[test]
fn records_are_processed_once_while_nodes_and_processors_are_killed() {
    let settings = [&HASTY[..], &IMPATIENT].concat().join("\n") + "\n";
    let cluster = Arc::new(Cluster::start_with(3, &settings));
    let control = |line: String| {
        let cluster = Arc::clone(&cluster);
        spawn_blocking(move || cluster.control(&line))
    };
    block_on(async {
        let client = client(cluster.bootstrap());
        create(&client, topic(INPUT)).await;
        let mut pipelines = [
            Pipeline::start(&client, "classic", GroupProtocol::default()).await,
            Pipeline::start(&client, "consumer", GroupProtocol::Consumer(None)).await,
        ];
        let (stop, stopped) = watch::channel(false);
        let feeding = tokio::spawn(feed(client.clone(), stopped));
        let group = ConfigResource::new(ConfigResource::GROUP, "shared");
        let earliest = [AlterConfig::set("share.auto.offset.reset", "earliest")];
        let admin = Admin::new(client.clone());
        admin.alter_configs(&group, &earliest).await.unwrap();
        let shared = Arc::new(Mutex::new(BTreeSet::new()));
        let sharing = tokio::spawn(share(client.clone(), Arc::clone(&shared)));
        for node in 1..=3 {
            for pipeline in &pipelines {
                pipeline.progress().await;
            }
            in_sync(&client).await;
            control(format!("kill {node}")).await.unwrap();
            for pipeline in &mut pipelines {
                // In the first round, the processors have to get over the failure themselves.
                if node > 1 {
                    pipeline.crash_and_restart(node - 2);
                }
            }
            for pipeline in &pipelines {
                pipeline.progress().await;
            }
            if node < 3 {
                control(format!("restart {node}")).await.unwrap();
            }
        }
        stop.send_replace(true);
        let (sent, ends) = feeding.await.unwrap();
        let expected: Vec<_> = sent.iter().map(|value| value.to_uppercase()).collect();
        for pipeline in &pipelines {
            let mut output = pipeline.output(&ends).await;
            output.sort();
            assert_eq!(output.len(), expected.len());
            assert_eq!(output, expected);
        }
        while !shared.lock().unwrap().iter().eq(&sent) {
            assert!(!sharing.is_finished());
            tokio::time::sleep(POLL).await;
        }
    });
}
