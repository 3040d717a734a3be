//! How the simulated process carries out what its node orders.

use std::{collections::BTreeSet, sync::Arc};

use ottla_interbroker::{LinkEvent, LinkOrder};
use ottla_node::{Output, Partition, PeerClient as _, Reply};
use ottla_quorum::{MetadataReply, MetadataRequest, QuorumOutput};
use ottla_types::RequestToken;

use super::{Order, PendingRequest, TestNode};
use crate::answer::{Answer, Response};

impl TestNode {
    pub(crate) fn run_due_tasks(&mut self) {
        self.complete_disk_tasks();
        self.turn_quorum();
        self.turn_due_fetchers();
        self.turn_messenger();
        self.tick_if_due();
        let due: Vec<RequestToken> = self
            .parked
            .iter()
            .filter(|(_, (parked, _))| parked.deadline().is_some_and(|at| at <= self.now.mono))
            .map(|(token, _)| *token)
            .collect();
        for token in due {
            self.resume(token);
        }
        self.settle();
    }

    fn tick_if_due(&mut self) -> bool {
        let is_due = self.tick.is_some_and(|tick| tick <= self.now.mono);
        if is_due {
            let mut out = Vec::new();
            self.node.tick(self.now, &mut out);
            self.tick = self.node.next_deadline();
            self.order(out);
        }
        is_due
    }

    pub(super) fn settle(&mut self) {
        for _ in 0..MAX_TICKS {
            while let Some(order) = self.orders.pop_front() {
                match order.kind().and_then(|kind| self.held.get_mut(&kind)) {
                    Some(held) => held.push_back(order),
                    None => self.begin(order),
                }
            }
            if !self.tick_if_due() && !self.turn_loopback() {
                return;
            }
        }
        panic!("the next tick of the node is always due");
    }

    pub(super) fn carry_out(&mut self, order: Order) {
        match order {
            Order::Node(output) => self.carry_out_output(output),
            Order::Report(partition, end) => {
                let mut out = Vec::new();
                match end {
                    Some(end) => self.node.synced(self.now, &partition, end, &mut out),
                    None => self.node.log_failed(&partition, &mut out),
                }
                self.order(out);
            }
        }
    }

    fn carry_out_output(&mut self, output: Output) {
        match output {
            Output::Wake(token) => self.resume(token),
            Output::Sync(partition) if self.node.has_journal(partition.directory()) => {
                self.sync_together(partition);
            }
            Output::KeepJournal(directory) => {
                let mut out = Vec::new();
                // Without a journal, each log is synced separately.
                let _kept = self
                    .node
                    .keep_journal(self.now, directory, |_| (), &mut out);
                self.order(out);
            }
            Output::Sync(partition) | Output::Flush(partition) => {
                let end = partition.sync().ok();
                self.orders.push_back(Order::Report(partition, end));
            }
            Output::LogFailed(partition) => {
                let mut out = Vec::new();
                self.node.log_failed(&partition, &mut out);
                self.order(out);
            }
            Output::WriteIndex(partition) => {
                let mut out = Vec::new();
                // A failure has no effect on clients.
                let _shown = self.node.write_index_entries(&partition, &mut out);
                self.order(out);
            }
            // Tests call `step_move`.
            Output::Move => {}
            Output::DirectoryFailed(failed) => {
                self.fatal = self.fatal.take().or(failed.fatal);
                self.quorum.directory_failed(self.now, failed.id);
                self.turn_quorum();
            }
            Output::LoadCoordinator(partition) => {
                let mut out = Vec::new();
                // If the load fails, requests for the coordinator get an error.
                let _loaded = self.node.load_coordinator(self.now, &partition, &mut out);
                self.order(out);
            }
            Output::RemovePartitions(directory) => {
                let mut out = Vec::new();
                // If that fails, the next start renames the directories as strays.
                let _removed = self.node.remove_partitions(directory, &mut out);
                self.order(out);
            }
            Output::Coordinator(task) => {
                let mut out = Vec::new();
                self.node.run_coordinator_task(self.now, task, &mut out);
                self.order(out);
            }
            Output::Metadata(request) => self.submit(request),
            Output::RoleChanged(partition) => {
                let mut out = Vec::new();
                self.node.role_changed(self.now, &partition, &mut out);
                self.order(out);
            }
            Output::Fetch => self.wake_fetchers(),
            Output::Message(message) => {
                self.messenger.receive(self.now, message);
                self.turn_messenger();
            }
            // Nothing is logged in tests.
            Output::LogLevels => {}
            Output::Tick(at) => {
                self.tick_requests += 1;
                self.tick = Some(self.tick.map_or(at, |tick| tick.min(at)));
            }
        }
    }

    /// Passes a request to the quorum, and checks that only its leader appends records for it.
    fn submit(&mut self, request: MetadataRequest) {
        if self.metadata_fault.is_some() {
            return;
        }
        let before = self.quorum.metrics();
        if let Err(fault) = self.quorum.submit(self.now, request) {
            self.metadata_fault = Some(fault);
            return;
        }
        assert!(
            before.role == "leader" || self.quorum.metrics().log_end == before.log_end,
            "V1: node {} appends to the metadata log as {} in epoch {}",
            self.node.node_id(),
            before.role,
            before.epoch
        );
        self.turn_quorum();
    }

    /// Commits the journal for a partition, and for all others of its log directory that wait for a sync.
    fn sync_together(&mut self, partition: Arc<Partition>) {
        let directory = partition.directory();
        let mut waiting = vec![partition];
        self.orders.retain(|order| match order {
            Order::Node(Output::Sync(other)) if other.directory() == directory => {
                waiting.push(Arc::clone(other));
                false
            }
            _ => true,
        });
        let mut out = Vec::new();
        self.node.sync(self.now, directory, &waiting, &mut out);
        self.order(out);
    }

    pub(super) fn order(&mut self, out: Vec<Output>) {
        self.orders.extend(out.into_iter().map(Order::Node));
    }

    pub(super) fn turn_quorum(&mut self) {
        if !self.takes_turns() {
            return;
        }
        let directories = self.node.directories();
        self.quorum.cordon(directories.cordoned());
        self.quorum.stay_fenced(directories.has_unreported_loss());
        let outputs = match self.quorum.turn(self.now) {
            Ok(outputs) => outputs,
            Err(fault) => {
                self.metadata_fault = Some(fault);
                return;
            }
        };
        let mut out = Vec::new();
        let mut published = None;
        for output in outputs {
            match output {
                QuorumOutput::Publish(image) => {
                    published = Some(image.position().offset);
                    // If a log cannot be created, requests for its partition get an error.
                    drop(self.publish(image, &mut out));
                }
                QuorumOutput::Replied(token, reply) => {
                    let reply: MetadataReply = reply;
                    self.node
                        .controller_replied(self.now, token, reply, &mut out);
                }
                QuorumOutput::Registered(epoch) => self.node.set_broker_epoch(epoch),
                QuorumOutput::Leader(id) => self.node.set_active_controller(id),
                QuorumOutput::Conflict(fault) => panic!("two leaders: {fault:?}"),
                QuorumOutput::Link(order) => self.link_orders.push(order),
            }
        }
        self.order(out);
        if let Some(offset) = published {
            self.quorum.published(offset);
            self.turn_quorum();
        }
    }

    pub(super) fn turn_messenger(&mut self) {
        let mut out = Vec::new();
        let orders = self.messenger.turn(&self.node, self.now, &mut out);
        self.link_orders.extend(orders);
        self.order(out);
    }

    /// Carries out the orders for connections of the node to itself. Returns whether there is more to do.
    fn turn_loopback(&mut self) -> bool {
        let Some(mut loopback) = self.loopback.take() else {
            return false;
        };
        for order in std::mem::take(&mut self.link_orders) {
            match order {
                LinkOrder::Connect { link, .. } => {
                    loopback.events.push_back((link, LinkEvent::Connected));
                }
                LinkOrder::Send { link, frame } => {
                    let frame = frame.to_vec().expect("requests have no file ranges");
                    let token = RequestToken(self.next_token);
                    loopback.sent.push_back((link, token));
                    self.put_frame(frame.get(4..).unwrap_or_default());
                }
                LinkOrder::Close { link } => loopback.sent.retain(|(of, _)| *of != link),
            }
        }
        // The responses of a connection leave in the order of its requests.
        let mut waiting = BTreeSet::new();
        let answers = &mut self.answers;
        let events = &mut loopback.events;
        loopback.sent.retain(|(link, token)| {
            if waiting.contains(link) {
                return true;
            }
            match answers.remove(token) {
                Some(Answer::Response(response)) => {
                    let frame = response.frame.get(4..).unwrap_or_default().to_vec();
                    events.push_back((*link, LinkEvent::Frame(frame)));
                }
                Some(Answer::None) => {}
                Some(Answer::Closed) => events.push_back((*link, LinkEvent::Closed)),
                None => _ = waiting.insert(*link),
            }
            waiting.contains(link)
        });
        let events = std::mem::take(&mut loopback.events);
        self.loopback = Some(loopback);
        let has_more = !events.is_empty() || !self.link_orders.is_empty();
        for (link, event) in events {
            self.tell_link(link, event);
        }
        has_more
    }

    fn resume(&mut self, token: RequestToken) {
        let Some((parked, request)) = self.parked.remove(&token) else {
            return;
        };
        let mut out = Vec::new();
        let caller = self.caller_of(&request);
        let reply = self.node.resume(self.now, caller, parked, false, &mut out);
        self.order(out);
        self.take(token, request, reply);
    }

    pub(super) fn take(&mut self, token: RequestToken, request: PendingRequest, reply: Reply) {
        let answer = match reply {
            Reply::Ready(frame) => Answer::Response(Response {
                api_key: request.api_key,
                version: request.version,
                correlation_id: request.correlation_id,
                frame: frame.to_vec().expect("readable ranges"),
            }),
            Reply::NoReply => Answer::None,
            Reply::Close => Answer::Closed,
            Reply::Parked(parked) => {
                self.parked.insert(token, (parked, request));
                return;
            }
        };
        self.answers.insert(token, answer);
    }
}

/// The maximum number of ticks without time passing.
const MAX_TICKS: usize = 1000;
