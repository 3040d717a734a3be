//! The simulated process around a node.

mod disks;
mod fetchers;
mod orders;
mod start;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_metadata::Image;
use ottla_node::{
    ApplyFault, Caller, ConnectionFacts, DirectoryError, FetcherGroup, Messenger, MoveFault,
    MoveStep, Node, Output, Parked, Partition, PeerClient, Reply,
};
use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::RequestHeader,
    metadata::{MetadataRecord, PartitionChangeRecord},
};
use ottla_quorum::{MetadataLogError, Quorum};
use ottla_security::Identity;
use ottla_tiering::StoreReply;
use ottla_types::{BrokerEpoch, BrokerId, Mono, Now, Offset, RequestToken, Saturate as _, Uuid};

pub(crate) use start::{CLUSTER, number_starts_from};
pub use start::{StartError, config};

use crate::answer::{Answer, Response};

/// Kinds of outputs that a test can hold back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hold {
    /// Syncs of partitions.
    Syncs,
    /// Results of syncs: the disk has synced, but the node does not know yet.
    Reports,
    /// Loads of group coordinators.
    Loads,
    /// Commands for the controller.
    Metadata,
    /// Messages to other brokers, for transactions and share groups.
    Messages,
}

/// A running node, with its member of the metadata quorum and its replica fetchers.
#[derive(Debug)]
pub struct TestNode {
    node: Arc<Node>,
    quorum: Quorum,
    fetchers: BTreeMap<usize, fetchers::FetcherThread>,
    messenger: Messenger,
    now: Now,
    connection: ConnectionFacts,
    /// The client on `connection`.
    identity: Identity,
    orders: VecDeque<Order>,
    held: BTreeMap<Hold, VecDeque<Order>>,
    parked: BTreeMap<RequestToken, (Parked, PendingRequest)>,
    answers: BTreeMap<RequestToken, Answer>,
    next_token: u64,
    tick: Option<Mono>,
    tick_requests: usize,
    metadata_fault: Option<MetadataLogError>,
    fatal: Option<String>,
    client_id: String,
    /// The connection on which the requests of other nodes arrive.
    peers: ConnectionFacts,
    link_orders: Vec<LinkOrder>,
    /// Its connections to itself, if no simulated network carries them.
    loopback: Option<Loopback>,
    /// Whether logs of new partitions are not created until [`Self::release_logs`].
    holds_logs: bool,
    /// Whether the quorum takes messages without running a turn, until [`Self::release_turn`].
    holds_turn: bool,
    /// When this node resigned from the quorum during its shutdown.
    resigned_at: Option<Mono>,
    disks: disks::Disks,
}

/// Something that the process must do for the node.
#[derive(Debug)]
enum Order {
    /// An output of the node.
    Node(Output),
    /// The result of a sync: the offset up to which the log is durable, or `None` if the sync has failed.
    Report(Arc<Partition>, Option<Offset>),
}

impl Order {
    const fn kind(&self) -> Option<Hold> {
        match self {
            Self::Node(Output::Sync(_) | Output::Flush(_)) => Some(Hold::Syncs),
            Self::Node(Output::LoadCoordinator(_)) => Some(Hold::Loads),
            Self::Node(Output::Metadata(_)) => Some(Hold::Metadata),
            Self::Node(Output::Message(_)) => Some(Hold::Messages),
            Self::Node(
                Output::Wake(_)
                | Output::LogLevels
                | Output::RoleChanged(_)
                | Output::Fetch
                | Output::Tick(_)
                | Output::LogFailed(_)
                | Output::WriteIndex(_)
                | Output::Coordinator(_)
                | Output::RemovePartitions(_)
                | Output::Move
                | Output::KeepJournal(_)
                | Output::DirectoryFailed(_),
            ) => None,
            Self::Report(..) => Some(Hold::Reports),
        }
    }
}

/// The connections of a node to itself.
#[derive(Debug, Default)]
struct Loopback {
    /// The requests without a response.
    sent: VecDeque<(LinkId, RequestToken)>,
    events: VecDeque<(LinkId, LinkEvent)>,
}

/// The header of a request that has no response yet.
#[derive(Clone, Copy, Debug)]
struct PendingRequest {
    api_key: ApiKey,
    version: i16,
    correlation_id: i32,
    /// Whether another node has sent the request.
    is_from_node: bool,
}

impl TestNode {
    /// Sets the client id of the following requests.
    pub fn set_client_id(&mut self, client_id: &str) {
        client_id.clone_into(&mut self.client_id);
        self.connection.client_id = OnceLock::new();
    }

    /// Sets the client of the following requests, and of those that are parked. At first it is anonymous.
    pub fn set_identity(&mut self, identity: Identity) {
        self.identity = identity;
    }

    /// Sends the following requests to a controller listener, or to a broker listener again.
    pub const fn use_controller_listener(&mut self, is_controller: bool) {
        self.connection.is_controller = is_controller;
    }

    /// Sends the following requests, also those of the node to itself, on the connection with this id. At first it is 1.
    pub const fn use_connection(&mut self, id: u64) {
        self.connection.id = id;
    }

    /// Sends a request to the node, which handles it as far as possible without time passing.
    pub fn put<R: Request>(&mut self, version: i16, request: &R) -> RequestToken {
        let token = RequestToken(self.next_token);
        self.next_token += 1;
        let correlation_id: i32 = token.0.saturate();
        let header = RequestHeader {
            correlation_id,
            client_id: Some(self.client_id.clone().into()),
            ..RequestHeader::default()
        };
        let frame = encode_request(version, &header, request)
            .unwrap_or_else(|error| panic!("{} v{version}: {error}", R::API_KEY.name()))
            .to_vec()
            .expect("requests have no file ranges");
        let request = PendingRequest {
            api_key: R::API_KEY,
            version,
            correlation_id,
            is_from_node: false,
        };
        self.handle(token, request, frame.get(4..).unwrap_or_default());
        token
    }

    /// Sends a frame without its length prefix. Its response cannot be decoded, but [`Answer::Closed`] can be tested.
    pub fn put_frame(&mut self, frame: &[u8]) -> RequestToken {
        self.put_bytes(frame, false)
    }

    /// Sends the frame of a request of another node, without its length prefix.
    pub(crate) fn put_of_peer(&mut self, frame: &[u8]) -> RequestToken {
        self.put_bytes(frame, true)
    }

    fn put_bytes(&mut self, frame: &[u8], is_from_node: bool) -> RequestToken {
        let token = RequestToken(self.next_token);
        self.next_token += 1;
        let request = PendingRequest {
            api_key: ApiKey(-1),
            version: 0,
            correlation_id: 0,
            is_from_node,
        };
        self.handle(token, request, frame);
        token
    }

    fn caller_of(&self, request: &PendingRequest) -> Caller<'_> {
        if request.is_from_node {
            Caller::anonymous(&self.peers)
        } else {
            Caller::new(&self.connection, &self.identity)
        }
    }

    fn handle(&mut self, token: RequestToken, request: PendingRequest, frame: &[u8]) {
        let (mut out, mut late, mut replies) = (Vec::new(), Vec::new(), Vec::new());
        let (caller, mut early) = (self.caller_of(&request), |outputs, _| out.extend(outputs));
        self.node.handle_each(
            self.now,
            caller,
            [(token, frame)],
            &mut late,
            &mut replies,
            &mut early,
        );
        out.extend(late);
        self.order(out);
        self.take(token, request, replies.pop().unwrap_or(Reply::Close));
        self.settle();
    }

    /// Takes the outcome of a request, if there is one yet.
    pub fn answer(&mut self, token: RequestToken) -> Option<Answer> {
        self.answers.remove(&token)
    }

    /// Takes the response to a request.
    ///
    /// # Panics
    /// When there is no response yet.
    pub fn response(&mut self, token: RequestToken) -> Response {
        match self.answer(token) {
            Some(Answer::Response(response)) => response,
            other => panic!("no response to {token:?} but {other:?}"),
        }
    }

    /// Sends a request and returns its response.
    ///
    /// # Panics
    /// When there is no response before time passes.
    pub fn ask<R: Request>(&mut self, version: i16, request: &R) -> Response {
        let token = self.put(version, request);
        self.response(token)
    }

    /// Reports that the connection of the clients is closed.
    pub fn drop_connection(&mut self) {
        let mut out = Vec::new();
        self.node.connection_closed(&self.connection, &mut out);
        self.order(out);
        self.settle();
    }

    /// Closes the connection of a parked request.
    pub fn cancel(&mut self, token: RequestToken) {
        if let Some((parked, _)) = self.parked.remove(&token) {
            self.node.cancel(parked);
        }
    }

    /// Flushes the logs, and writes the checkpoint files.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn checkpoint(&mut self) -> Result<(), DirectoryError> {
        self.in_each_directory(|node, now, directory, out| node.checkpoint(now, directory, 0, out))
    }

    /// Removes the directories of deleted partitions.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn remove_deleted(&mut self) -> Result<(), DirectoryError> {
        self.in_each_directory(|node, _, directory, out| node.remove_deleted(directory, out))
    }

    /// Runs a periodic task of the node in each log directory.
    ///
    /// # Errors
    /// The first error of the task.
    pub fn in_each_directory<E>(
        &mut self,
        task: impl Fn(&Node, Now, Uuid, &mut Vec<Output>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut out = Vec::new();
        let mut outcome = Ok(());
        for directory in self.node.directories().all() {
            let done = task(&self.node, self.now, directory.id(), &mut out);
            outcome = outcome.and(done);
        }
        self.order(out);
        self.settle();
        outcome
    }

    /// Begins a new leader epoch of a partition, with this node as the leader.
    ///
    /// # Panics
    /// When the node does not host the partition: the test is wrong.
    pub fn begin_leader_epoch(&mut self, topic: &str, index: i32) {
        self.elect(topic, index, self.node.node_id().0);
    }

    /// Begins a new leader epoch of a partition, with this broker as the leader. Only the node's image changes.
    ///
    /// # Panics
    /// When the node does not host the partition: the test is wrong.
    pub fn elect(&mut self, topic: &str, index: i32, leader: i32) {
        let mut image = Image::clone(&self.node.image());
        let change = PartitionChangeRecord {
            topic_id: image.topics().id_of(topic).expect("a topic"),
            partition_id: index,
            leader,
            ..PartitionChangeRecord::default()
        };
        let record = MetadataRecord::PartitionChangeRecord(change);
        let applied = image.apply(image.position(), &record);
        applied.expect("a change of a partition that is there");
        let mut out = Vec::new();
        let faults = self.publish(image, &mut out);
        assert!(faults.is_empty(), "{faults:?}");
        self.order(out);
        self.settle();
    }

    /// Publishes an image. First creates the logs of new partitions, unless a test holds that back.
    fn publish(&mut self, image: Image, out: &mut Vec<Output>) -> Vec<ApplyFault> {
        let publication = self.node.prepare(self.now, image, out);
        if !self.holds_logs && !self.data_disk_hangs() {
            self.make_partitions(out);
        }
        let faults = self.node.publish(self.now, publication, out);
        self.note_lost_copies(faults)
    }

    fn make_partitions(&self, out: &mut Vec<Output>) {
        for directory in self.node.directories_with_creations() {
            self.node.make_partitions(self.now, directory, out);
        }
    }

    /// Creates no logs of new partitions until [`Self::release_logs`], as if the disks hung.
    pub const fn hold_logs(&mut self) {
        self.holds_logs = true;
    }

    /// Creates the logs that were held back.
    ///
    /// # Panics
    /// When a log cannot be created.
    pub fn release_logs(&mut self) {
        self.holds_logs = false;
        let faults = self.create_logs();
        assert!(faults.is_empty(), "{faults:?}");
    }

    /// Wakes a parked request, as a thread outside the node does.
    pub fn wake(&mut self, token: RequestToken) {
        self.order(vec![Output::Wake(token)]);
        self.settle();
    }

    /// Creates the missing logs, and returns the errors.
    pub(crate) fn create_logs(&mut self) -> Vec<ApplyFault> {
        let mut out = Vec::new();
        self.make_partitions(&mut out);
        let faults = self.node.host_created(self.now, &mut out);
        self.order(out);
        self.settle();
        self.note_lost_copies(faults)
    }

    /// Runs one step of one move between log directories. Returns `None` if there is no move.
    pub fn step_move(&mut self) -> Option<Result<MoveStep, MoveFault>> {
        let moving = self.node.take_move()?;
        let mut out = Vec::new();
        let step = self.node.step_move(self.now, &moving, &mut out);
        self.node.put_back_move(&moving);
        self.order(out);
        self.settle();
        Some(step)
    }

    /// Tries again to create the logs for which there was no disk space. Returns whether all exist now.
    ///
    /// # Panics
    /// When a log cannot be created for another reason.
    pub fn retry_creations(&mut self) -> bool {
        self.node.retry_creations();
        self.release_logs();
        !self.node.lacks_space()
    }

    /// Completes all moves of partitions between log directories.
    ///
    /// # Panics
    /// When a move fails or does not end.
    pub fn move_replicas(&mut self) {
        for _ in 0..MAX_MOVE_STEPS {
            match self.step_move() {
                Some(step) => drop(step.expect("a step of a move")),
                None => return,
            }
        }
        panic!("the moves do not come to an end");
    }

    /// Lets time pass, and runs every timer when it is due.
    pub fn advance(&mut self, by: Duration) {
        let until = self.now.mono + by;
        while let Some(due) = self.next_deadline().filter(|due| *due <= until) {
            // Time must advance in each round, even if a deadline is in the past.
            let due = due.max(self.now.mono + Duration::from_nanos(1)).min(until);
            self.set_mono(due);
            self.run_due_tasks();
            if due == until {
                break;
            }
        }
        self.set_mono(until);
    }

    /// Lets time pass while the node is suspended. Timers that are due run at the end.
    pub fn stall(&mut self, by: Duration) {
        self.set_mono(self.now.mono + by);
        if self.next_deadline().is_some_and(|due| due <= self.now.mono) {
            self.run_due_tasks();
        }
    }

    /// Advances only the wall clock, which determines the age of records. No timer runs.
    pub fn advance_wall(&mut self, by: Duration) {
        let by: i64 = by.as_millis().saturate();
        self.now.wall.0 += by;
    }

    /// The time.
    #[must_use]
    pub const fn now(&self) -> Now {
        self.now
    }

    /// Holds back outputs of this kind until [`Self::release`].
    pub fn hold(&mut self, kind: Hold) {
        self.held.entry(kind).or_default();
    }

    /// Carries out the outputs of this kind that were held back, and no longer holds them back.
    pub fn release(&mut self, kind: Hold) {
        if let Some(held) = self.held.remove(&kind) {
            self.orders.extend(held);
            self.settle();
        }
    }

    /// Drops the outputs of this kind that were held back, and no longer holds them back.
    pub(crate) fn discard(&mut self, kind: Hold) {
        self.held.remove(&kind);
    }

    /// Carries out the oldest output of this kind that is held back. Returns whether there was one.
    pub fn release_one(&mut self, kind: Hold) -> bool {
        let Some(order) = self.held.get_mut(&kind).and_then(VecDeque::pop_front) else {
            return false;
        };
        self.carry_out(order);
        self.settle();
        true
    }

    /// The node itself.
    #[must_use]
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// The connection on which the requests of clients arrive.
    #[must_use]
    pub const fn connection(&self) -> &ConnectionFacts {
        &self.connection
    }

    /// The error with which the metadata log has failed.
    #[must_use]
    pub const fn metadata_fault(&self) -> Option<&MetadataLogError> {
        self.metadata_fault.as_ref()
    }

    /// The reason why a real process would have ended after the failure of a log directory.
    #[must_use]
    pub fn fatal(&self) -> Option<&str> {
        self.fatal.as_deref()
    }

    /// The number of parked requests.
    #[must_use]
    pub fn parked(&self) -> usize {
        self.parked.len()
    }

    /// How often the node has requested a tick. In a broker, each request wakes the timer thread.
    #[must_use]
    pub const fn tick_requests(&self) -> usize {
        self.tick_requests
    }

    fn set_mono(&mut self, mono: Mono) {
        // Rounding each step down would stop the wall clock of a busy node.
        let millis = |time: Mono| time.since(Mono(0)).as_millis();
        let passed: i64 = millis(mono)
            .saturating_sub(millis(self.now.mono))
            .saturate();
        self.now.mono = self.now.mono.max(mono);
        self.now.wall.0 += passed;
    }

    /// Takes the orders to open, use and close connections to other nodes.
    pub(crate) fn take_link_orders(&mut self) -> Vec<LinkOrder> {
        std::mem::take(&mut self.link_orders)
    }

    /// Passes on an event of a connection to another node.
    pub(crate) fn tell_link(&mut self, link: LinkId, event: LinkEvent) {
        let Some(event) = self.disks.queue_event(link, event) else {
            return;
        };
        if let Some(id) = FetcherGroup::of_link(link) {
            self.turn_fetcher(id, Some((link, event)));
        } else if Messenger::owns(link) {
            self.messenger.link_event(self.now, link, event);
            self.turn_messenger();
        } else {
            self.quorum.link_event(self.now, link, event);
            self.turn_quorum();
        }
        self.settle();
    }

    /// Passes on the reply to a call of the remote store.
    pub(crate) fn store_replied(&mut self, reply: StoreReply) {
        let mut out = Vec::new();
        self.node.store_replied(self.now, reply, &mut out);
        self.order(out);
        self.settle();
    }

    /// Takes the broker whose heartbeat was received last.
    pub(crate) fn take_heard(&self) -> Option<(BrokerId, BrokerEpoch)> {
        self.peers.broker.lock().take()
    }

    /// Reports that the connection on which a broker sends its heartbeats is closed.
    pub(crate) fn tell_lost(&mut self, broker: BrokerId, epoch: BrokerEpoch) {
        *self.peers.broker.lock() = Some((broker, epoch));
        let mut out = Vec::new();
        self.node.connection_closed(&self.peers, &mut out);
        self.order(out);
        self.settle();
    }

    /// Lets the messages for the quorum share one turn, as those that the metadata thread finds in its queue do.
    /// Returns `false` if the turn was held already.
    pub(crate) const fn hold_turn(&mut self) -> bool {
        !std::mem::replace(&mut self.holds_turn, true)
    }

    /// Runs the turn that was held back.
    pub(crate) fn release_turn(&mut self) {
        self.holds_turn = false;
        self.turn_quorum();
        self.settle();
    }

    /// The member of the metadata quorum.
    #[must_use]
    pub const fn quorum(&self) -> &Quorum {
        &self.quorum
    }

    /// Whether the metadata thread runs.
    const fn takes_turns(&self) -> bool {
        self.metadata_fault.is_none() && !self.holds_turn && !self.disks.blocks_quorum()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let requests = self
            .parked
            .values()
            .filter_map(|(parked, _)| parked.deadline());
        let quorum = self.quorum.next_deadline().filter(|_| self.takes_turns());
        let fetchers = self
            .fetchers
            .values()
            .filter_map(fetchers::FetcherThread::next_deadline);
        let others = self.tick.into_iter().chain(fetchers);
        let others = others.chain(self.disks.next_deadline());
        let others = others.chain(self.messenger.next_deadline());
        requests.chain(quorum).chain(others).min()
    }
}

/// The maximum number of steps that all moves together may take.
const MAX_MOVE_STEPS: usize = 10_000;
