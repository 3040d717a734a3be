//! A simulated cluster for scripted tests.

use std::time::Duration;

use ottla_metadata::{Image, state::Partition};
use ottla_protocol::{Request, messages::ProduceResponse};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::{ErrorCode, PartitionIndex, WallMs, loss::Loss};

use super::{
    World,
    layout::{Layout, place_of},
    replicas,
    requests::{self, Change, Move, Resource},
};
use crate::{Answer, Response, TestNode, batch, produce_request};

/// The longest simulated time that a method waits.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The interval at which a condition is tested.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Several nodes on a simulated network, without random faults or clients.
///
/// Nodes are named by their ids, which start at 1. Methods that take a topic act on its partition 0. If the settings
/// enable tiering, the brokers share a simulated store.
///
/// # Panics
/// All methods panic if a node or topic that they need is missing, if an administrative request is refused, or if
/// they have waited for two simulated minutes.
#[derive(Debug)]
pub struct Cluster {
    pub(super) world: World,
}

impl Cluster {
    /// Starts nodes that are both broker and controller, and waits until they serve.
    #[must_use]
    pub fn combined(nodes: usize, settings: &[(&str, &str)]) -> Self {
        Self::new(&Layout::combined(nodes), settings)
    }

    /// Starts brokers, and controllers with the ids after theirs, and waits until they serve.
    #[must_use]
    pub fn separate(brokers: usize, controllers: usize, settings: &[(&str, &str)]) -> Self {
        Self::new(&Layout::separate(brokers, controllers), settings)
    }

    pub(super) fn new(layout: &Layout, settings: &[(&str, &str)]) -> Self {
        let world = World::idle(1, layout.configs(settings), None, None);
        let mut cluster = Self { world };
        cluster.wait_until("all nodes serve", |it| {
            it.world.machines.iter().all(super::Machine::is_running)
        });
        cluster
    }

    /// Lets time pass.
    pub fn run_for(&mut self, time: Duration) {
        self.world.run_to_next_task(self.world.now + time);
    }

    /// Lets time pass until `condition` holds. `what` describes it in the panic message.
    #[track_caller]
    pub fn wait_until(&mut self, what: &str, mut condition: impl FnMut(&Self) -> bool) {
        let deadline = self.world.now + TIMEOUT;
        while !condition(self) {
            assert!(self.world.now < deadline, "timed out waiting until {what}");
            self.run_for(POLL_INTERVAL);
        }
    }

    /// The latest committed metadata. Some nodes may not have it yet.
    #[must_use]
    pub const fn image(&self) -> &Image {
        &self.world.image
    }

    /// The state of a partition in [`Self::image`].
    #[must_use]
    pub fn partition(&self, topic: &str) -> &Partition {
        let topic = self.image().topics().by_name(topic).expect("a topic");
        topic.partition(PartitionIndex(0)).expect("a partition")
    }

    /// The leader of a partition.
    #[must_use]
    pub fn leader(&self, topic: &str) -> Option<i32> {
        self.partition(topic).leader.map(|id| id.0)
    }

    /// The ISR of a partition, sorted.
    #[must_use]
    pub fn isr(&self, topic: &str) -> Vec<i32> {
        let mut isr: Vec<i32> = self.partition(topic).isr.iter().map(|id| id.0).collect();
        isr.sort_unstable();
        isr
    }

    /// A running node.
    #[must_use]
    pub fn node(&self, id: i32) -> &TestNode {
        self.world.machines[place_of(id)]
            .node
            .as_ref()
            .expect("a running node")
    }

    /// The values on the disk of a node's replica, from its log start offset on. Empty if it has no replica.
    #[must_use]
    pub fn values(&self, id: i32, topic: &str) -> Vec<String> {
        let records = replicas::everything(self.node(id), topic, 0);
        records.into_iter().map(|(_, value)| value).collect()
    }

    /// Starts the process of a node. Does not wait until it serves.
    pub fn start(&mut self, id: i32) {
        self.world.switch_on(place_of(id));
    }

    /// Stops a node with a controlled shutdown, and waits until its process has ended.
    pub fn stop(&mut self, id: i32) {
        let place = place_of(id);
        self.world.machines[place].stays_down = true;
        self.world.stop(place);
        self.wait_until("the node has stopped", |it| {
            it.world.machines[place].node.is_none()
        });
    }

    /// Kills the process of a node.
    pub fn kill(&mut self, id: i32) {
        self.world.machines[place_of(id)].stays_down = true;
        self.world.crash(place_of(id), false);
    }

    /// The disk of a node. It is replaced by a copy whenever the process ends.
    #[must_use]
    pub fn disk(&self, id: i32) -> &MemoryFileSystem {
        &self.world.machines[place_of(id)].disk
    }

    /// Kills a node if it runs, and gives it an empty disk, which [`Self::start`] formats.
    pub fn replace_disk(&mut self, id: i32) {
        self.kill(id);
        self.world.machines[place_of(id)].disk = MemoryFileSystem::new();
    }

    /// Leaves no free space on the disk of a node, until [`Self::free_disk`] or the end of its process.
    pub fn fill_disk(&mut self, id: i32) {
        self.world.machines[place_of(id)].set_disk_full(true);
    }

    /// Undoes [`Self::fill_disk`].
    pub fn free_disk(&mut self, id: i32) {
        self.world.machines[place_of(id)].set_disk_full(false);
    }

    /// Stops the process of a node for a time. Its connections stay open.
    pub fn pause(&mut self, id: i32, time: Duration) {
        self.world.machines[place_of(id)].paused_until = self.world.now + time;
    }

    /// Drops the traffic of a broker's replica fetchers until [`Self::heal`]. Its heartbeats still arrive.
    pub fn stall_fetchers(&mut self, id: i32) {
        self.world.network.stall_fetchers(place_of(id));
    }

    /// Lets no sync complete for a time in the log directory that has a broker's replica of `topic`.
    pub fn hang_directory_of(&mut self, id: i32, topic: &str, time: Duration) {
        let node = self.world.machines[place_of(id)]
            .node
            .as_mut()
            .expect("a running node");
        let replica = node
            .node()
            .all_partitions()
            .into_iter()
            .find(|it| it.topic() == topic);
        node.hang_directory(replica.expect("a replica").directory());
        self.world
            .after(time, super::Event::RepairDisks(place_of(id)));
    }

    /// Makes a node learn of metadata changes a second or two late, until [`Self::heal`]. Its requests to the
    /// controller are answered at once.
    pub fn delay_metadata(&mut self, id: i32) {
        self.world.network.delay_metadata(place_of(id));
    }

    /// Ends all faults of the network.
    pub fn heal(&mut self) {
        self.world.network.heal();
    }

    /// Sends a request to a broker, once that serves and has the current metadata, and waits for the response.
    pub fn ask<R: Request>(&mut self, id: i32, version: i16, request: &R) -> Response {
        let (place, offset) = (place_of(id), self.image().position().offset);
        self.wait_until("the broker has the current metadata", |it| {
            let quorum = it.node(id).quorum();
            quorum.is_running() && quorum.image().position().offset >= offset
        });
        let token = self.world.put(place, version, request).expect("a broker");
        let deadline = self.world.now + TIMEOUT;
        loop {
            let node = self.world.machines[place].node.as_mut();
            match node.expect("a running node").answer(token) {
                Some(Answer::Response(response)) => return response,
                None if self.world.now < deadline => self.run_for(POLL_INTERVAL),
                other => panic!("no response to {}: {other:?}", R::API_KEY.name()),
            }
        }
    }

    /// Creates a topic of one partition.
    pub fn create_topic(&mut self, topic: &str, replicas: &[i32], configs: &[(&str, &str)]) {
        self.change(
            self.some_broker(),
            &requests::create_topic(topic, &[replicas], configs),
        );
    }

    /// Changes settings of a topic, or with `None` the defaults of all brokers.
    pub fn configure(&mut self, topic: Option<&str>, settings: &[(&str, &str)]) {
        let resource = topic.map_or(Resource::Brokers, Resource::Topic);
        self.change(self.some_broker(), &requests::configure(resource, settings));
    }

    /// The recorded losses of all partitions of a topic, including the acknowledged ones.
    #[must_use]
    pub fn losses(&self, topic: &str) -> Vec<Loss> {
        let (id, settings) = (
            self.image().topics().id_of(topic),
            self.image().configs().broker_default(),
        );
        let mut all = Loss::all(settings.into_iter().flat_map(|it| it.keys()));
        all.retain(|it| Some(it.id.0) == id);
        all
    }

    /// Acknowledges the recorded losses of a topic.
    pub fn acknowledge_losses(&mut self, topic: &str) {
        for loss in self.losses(topic).into_iter().filter(Loss::is_open) {
            let key = loss.with_acknowledgement(Some(loss.time)).key();
            self.configure(None, &[(&key, Loss::VALUE)]);
        }
    }

    /// Begins a reassignment.
    pub fn reassign(&mut self, topic: &str, replicas: &[i32]) {
        self.change(
            self.some_broker(),
            &requests::reassign(&[Move::new(topic, 0, replicas.iter().copied())]),
        );
    }

    /// Removes the registration of a broker.
    pub fn unregister(&mut self, id: i32) {
        self.change(self.some_broker(), &requests::unregister(id));
    }

    /// Deletes the records before an offset.
    pub fn delete_records(&mut self, topic: &str, before: i64) {
        let leader = self.leader(topic).expect("a leader");
        self.world.allow_deletion(topic, 0, before);
        self.change(leader, &requests::delete_records(topic, 0, before));
    }

    /// Sends one batch to the leader with `acks=all`, without retries.
    pub fn produce(&mut self, topic: &str, values: &[&str]) -> ErrorCode {
        self.send(topic, |now| batch(now, values, None))
    }

    /// Like [`Self::produce`], for one record with a key.
    pub(super) fn produce_with_key(&mut self, topic: &str, key: &str, value: &str) -> ErrorCode {
        self.send(topic, |now| {
            let mut builder = BatchBuilder::new();
            builder.append(&RecordDraft::new(
                now,
                Some(key.as_bytes()),
                Some(value.as_bytes()),
            ));
            builder.build().expect("a small batch")
        })
    }

    fn send(&mut self, topic: &str, batch_at: impl FnOnce(WallMs) -> Vec<u8>) -> ErrorCode {
        let leader = self.leader(topic).expect("a leader");
        let batches = [(0, batch_at(self.node(leader).now().wall))];
        let response = self.ask(leader, 12, &produce_request(-1, topic, &batches));
        response.read(ProduceResponse::decode).responses[0].partition_responses[0].error_code
    }

    fn some_broker(&self) -> i32 {
        let mut machines = self.world.machines.iter();
        let broker = machines.find(|it| it.is_broker() && it.is_running());
        broker.expect("a running broker").config.identity.node_id.0
    }

    pub(super) fn change<R: Request>(&mut self, id: i32, change: &Change<R>) {
        let response = self.ask(id, change.version, &change.request);
        assert_eq!(
            (change.outcome)(&response),
            ErrorCode::NONE,
            "{}",
            R::API_KEY.name()
        );
    }
}
