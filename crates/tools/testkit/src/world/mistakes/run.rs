//! One run of the cluster, from its start to its power cut or clean stop.

use std::{collections::BTreeMap, time::Duration};

use ottla_config::BrokerConfig;
use ottla_protocol::messages::ProduceResponse;
use ottla_storage::fs::{Crash, MemoryFileSystem};
use ottla_types::RequestToken;

use super::{Setup, mounts::Mounts};
use crate::{
    Answer, Response, TestNode, batch, produce_request,
    test_node::number_starts_from,
    world::{World, machine::Machine, replicas, requests},
};

/// The acknowledged values by topic, partition and offset.
pub(super) type Acknowledged = BTreeMap<(String, i32), BTreeMap<i64, String>>;

/// A process that is about to start.
#[derive(Clone, Debug)]
pub(super) struct Process {
    pub(super) config: BrokerConfig,
    pub(super) mounts: Mounts,
    /// Whether it refuses to start with these disks.
    pub(super) is_refused: bool,
}

/// A cluster that runs.
pub(super) struct Run {
    world: World,
}

/// The longest time that nodes take to start or stop, or to serve all partitions.
const PATIENCE: Duration = Duration::from_secs(40);

/// The longest time that a request, an election or the copying of a replica takes.
const MOMENT: Duration = Duration::from_secs(3);

/// Sets the random ids of the next start, so that they depend only on the run and the node.
pub(super) fn seed_start(number: usize, place: usize) {
    number_starts_from((number * 10 + place) as u64);
}

impl Run {
    /// Starts the nodes that do not refuse, and waits until they serve if they can. `number` counts the runs.
    pub(super) fn start(
        disks: &[MemoryFileSystem],
        processes: Vec<Process>,
        number: usize,
    ) -> Self {
        let config = |it: &Process| it.config.clone();
        let mut world = World::idle(1, processes.iter().map(config).collect(), None, None);
        for (place, process) in processes.into_iter().enumerate() {
            let machine = &mut world.machines[place];
            machine.disk = disks[place].fork();
            machine.clock_ahead_ms = 1_000_000 * i64::try_from(number).expect("few runs");
            machine.stays_down = process.is_refused;
            machine.mounts = Some(process.mounts);
        }
        for place in 0..disks.len() {
            seed_start(number, place);
            world.start(place);
        }
        let mut run = Self { world };
        let has_majority = run.nodes().count() * 2 > disks.len();
        run.wait(if has_majority { PATIENCE } else { MOMENT }, |it| {
            it.world
                .machines
                .iter()
                .all(|it| it.is_running() || it.stays_down)
        });
        run
    }

    /// Lets time pass until `condition` holds, at most `limit`. Returns whether it holds.
    pub(super) fn wait(
        &mut self,
        limit: Duration,
        mut condition: impl FnMut(&mut Self) -> bool,
    ) -> bool {
        let deadline = self.world.now + limit;
        while !condition(self) {
            if self.world.now >= deadline {
                return false;
            }
            self.world
                .run_to_next_task(self.world.now + Duration::from_millis(50));
        }
        true
    }

    /// Waits until all partitions are fully replicated, or would have been, and checks E1 meanwhile.
    pub(super) fn settle(&mut self, acknowledged: &Acknowledged) {
        self.wait(MOMENT, |it| {
            it.check_leaders(acknowledged);
            it.world.ailment().is_none()
        });
    }

    /// Waits until all acknowledged records are served, and checks E1 meanwhile. Returns the partitions that are not.
    pub(super) fn await_records(&mut self, acknowledged: &Acknowledged) -> Vec<String> {
        let mut offline = Vec::new();
        self.wait(MOMENT * 3, |it| {
            offline = it.check_leaders(acknowledged);
            offline.is_empty()
        });
        offline
    }

    fn nodes(&self) -> impl Iterator<Item = &TestNode> {
        self.world.machines.iter().filter_map(|it| it.node.as_ref())
    }

    /// The index of the running node that leads a partition, and its high watermark.
    fn leader(&self, topic: &str, index: i32) -> Option<(usize, &TestNode, i64)> {
        let machines = self.world.machines.iter().enumerate();
        machines
            .filter(|(_, it)| it.is_running())
            .find_map(|(place, machine)| {
                let node = machine.node.as_ref()?;
                let replica = replicas::find(node, topic, index)?;
                let image = node.node().image();
                let record = image.topics().by_name(topic)?.partition(replica.index())?;
                let leads = record.leader == Some(machine.config.identity.node_id);
                leads.then(|| (place, node, replica.high_watermark().0))
            })
    }

    /// Checks E1. Returns the partitions whose acknowledged records cannot be read now.
    fn check_leaders(&self, acknowledged: &Acknowledged) -> Vec<String> {
        let mut offline = Vec::new();
        for ((topic, index), records) in acknowledged {
            for machine in self.world.machines.iter().filter(|it| it.is_running()) {
                let image = machine.node.as_ref().map(|it| it.quorum().image());
                let is_known = image.is_some_and(|it| it.topics().by_name(topic).is_some());
                let id = machine.config.identity.node_id;
                assert!(is_known, "E1: node {id} runs without the topic {topic}");
            }
            let Some((place, node, high_watermark)) = self.leader(topic, *index) else {
                offline.push(format!("{topic}-{index}"));
                continue;
            };
            let found: BTreeMap<_, _> = replicas::everything(node, topic, *index)
                .into_iter()
                .collect();
            assert!(
                records
                    .iter()
                    .all(|(offset, value)| found.get(offset) == Some(value)),
                "E1: node {} leads {topic}-{index} with {found:?}, but {records:?} were acknowledged",
                place + 1
            );
            if records.keys().any(|offset| *offset >= high_watermark) {
                offline.push(format!("{topic}-{index}"));
            }
        }
        offline
    }

    /// Tries to create a topic for each replication factor. Each disk of the first two nodes gets partitions.
    pub(super) fn create_topics(&mut self, setup: &Setup, prefix: &str) {
        let topics: &[&[&[i32]]] = match setup.nodes {
            1 => &[&[&[1], &[1]]],
            _ => &[
                &[&[1], &[1], &[2], &[2]],
                &[&[1, 2], &[1, 2]],
                &[&[1, 2, 3], &[3, 2, 1]],
            ],
        };
        let Some(place) = self.world.serving_brokers().pop() else {
            return;
        };
        for partitions in topics {
            let name = format!("{prefix}.{}", partitions[0].len());
            let change = requests::create_topic(&name, partitions, &[]);
            let token = self.world.put(place, change.version, &change.request);
            self.responses(token.map(|token| (place, token, ())).into_iter().collect());
        }
        let offset = self.world.image.position().offset;
        self.wait(MOMENT, |it| {
            it.nodes()
                .all(|it| it.quorum().image().position().offset >= offset)
        });
    }

    /// Sends `value` with `acks=all` to every partition that has a leader, and records the acknowledgements.
    pub(super) fn produce(&mut self, value: &str, acknowledged: &mut Acknowledged) {
        let image = self.world.image.clone();
        let mut sent = Vec::new();
        for (topic, index, _) in image.topics().partitions() {
            let Some((place, node, _)) = self.leader(&topic.name, index.0) else {
                continue;
            };
            let batches = [(index.0, batch(node.now().wall, &[value], None))];
            let token = self
                .world
                .put(place, 12, &produce_request(-1, &topic.name, &batches));
            sent.extend(token.map(|token| (place, token, (topic.name.to_string(), index.0))));
        }
        for (partition, response) in self.responses(sent) {
            let response = response.read(ProduceResponse::decode);
            let produced = &response.responses[0].partition_responses[0];
            if produced.error_code.is_none() {
                let records = acknowledged.entry(partition.clone()).or_default();
                let earlier = records.insert(produced.base_offset, value.to_owned());
                assert_eq!(earlier, None, "E1: {partition:?} has used an offset twice");
            }
        }
    }

    /// The responses that arrive in time, each with the key of its request.
    fn responses<K: Clone>(
        &mut self,
        mut sent: Vec<(usize, RequestToken, K)>,
    ) -> Vec<(K, Response)> {
        let mut responses = Vec::new();
        self.wait(MOMENT, |it| {
            sent.retain(|(place, token, key)| {
                let node = it.world.machines[*place].node.as_mut();
                let answer = node.and_then(|node| node.answer(*token));
                let is_waiting = answer.is_none();
                if let Some(Answer::Response(response)) = answer {
                    responses.push((key.clone(), response));
                }
                is_waiting
            });
            sent.is_empty()
        });
        responses
    }

    /// Cuts the power or stops the nodes, and returns their files.
    pub(super) fn end(mut self, setup: &Setup) -> Vec<MemoryFileSystem> {
        if setup.cuts_power {
            let cut = |machine: &Machine| machine.disk.crash(Crash::LoseUnsynced);
            return self.world.machines.iter().map(cut).collect();
        }
        for place in 0..self.world.machines.len() {
            self.world.machines[place].stays_down = true;
            self.world.stop(place);
        }
        let has_stopped = self.wait(PATIENCE * 10, |it| it.nodes().next().is_none());
        assert!(has_stopped, "the nodes do not stop");
        self.world.machines.into_iter().map(|it| it.disk).collect()
    }
}
