//! The messages that this broker sends to other brokers for transactions and share groups.
//!
//! As the leader of a partition, a broker asks the transaction coordinator whether the partition belongs to a
//! transaction before it appends the first batch (`questions.rs`). As the coordinator, it sends the leaders the
//! markers that end a transaction (`markers.rs`). For share groups, it reads and writes state at the share
//! coordinators (`share_states.rs`), asks leaders for end offsets to compute the lag (`end_offsets.rs`), asks group
//! coordinators for members (`members.rs`), and produces dead letters (`dead_letters.rs`). It also drives the background
//! work of tiered storage (`../remote_logs.rs`).
//!
//! One caller drives the messenger; it passes the time, and owns the sockets. A message to this broker itself also
//! goes over its listener.
//!
//! M1  each broker has one unanswered request of a kind, or of a kind and share group; later messages
//!     go into the next one. Dead letters have a limit of their own
//! M2  every question gets one verdict
//! M3  markers are sent until their partitions have them, or the coordinator is no longer on this broker

mod dead_letters;
mod end_offsets;
mod markers;
mod members;
mod overdue;
mod questions;
mod share_states;

use std::{collections::BTreeSet, time::Duration};

use ottla_config::BrokerConfig;
use ottla_interbroker::{LinkEvent, LinkId, LinkOrder, Links};
use ottla_types::{BrokerId, Mono, Now, Saturate};

use self::{
    dead_letters::LetterQueue,
    end_offsets::EndOffsetQueue,
    markers::{MarkerQueue, SentMarkers},
    members::MembersQueue,
    overdue::{Subject, Unanswered},
    questions::{QuestionQueue, Retries},
    share_states::{Queued, StateQueue},
};
use super::{PeerClient, remote_logs::RemoteLogManager};
use crate::{
    coordinators::groups::GroupEvent,
    messages::{
        CLIENT_ID_SUFFIX, Content, EndOffsetQuestion, LetterBatch, LetterRoute, MembersQuestion,
        Message, Question, Receiver, ReplyCollector,
    },
    node::Node,
    partitions::Output,
};

/// First connection id of the messenger. The replica fetchers use lower ones.
pub(super) const FIRST_LINK: u64 = 1 << 62;

/// The use of a connection. Responses arrive in the order of the requests, so requests that may wait long have a
/// connection of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// Questions to transaction coordinators.
    Verification,
    /// Transaction markers for the leaders of partitions.
    Markers,
    /// Requests to share coordinators.
    ShareStates,
    /// Requests for the end offsets of logs.
    EndOffsets,
    /// Produce requests with dead letters.
    DeadLetters,
    /// Requests for the members of share groups.
    Members,
}

/// The content of an unanswered request.
#[derive(Debug)]
enum Sent {
    Questions(Vec<Question>),
    Markers(Vec<SentMarkers>),
    ShareStates(Vec<Queued>),
    EndOffsets(Vec<EndOffsetQuestion>),
    Members(Vec<MembersQuestion>),
    DeadLetters(LetterRoute, LetterBatch),
}

impl Sent {
    /// `None` for share states, which have a shorter time limit of their own.
    fn subject(&self, node: &Node) -> Option<Subject> {
        match self {
            Self::Markers(markers) => {
                let partitions = markers.iter().flat_map(|it| it.partitions.iter().cloned());
                Some(Subject::Markers(partitions.collect()))
            }
            Self::Questions(_) | Self::EndOffsets(_) | Self::Members(_) | Self::DeadLetters(..) => {
                Some(Subject::Question(node.image()))
            }
            Self::ShareStates(_) => None,
        }
    }
}

/// Sends messages to other brokers, and processes the responses.
#[derive(Debug)]
pub struct Messenger {
    links: Links<Purpose, (BrokerId, Sent)>,
    /// The brokers with an unanswered request (M1); those for share groups are known to their queue.
    busy: BTreeSet<(Purpose, BrokerId)>,
    /// `None` without fast failover.
    unanswered: Option<Unanswered>,
    questions: QuestionQueue,
    markers: MarkerQueue,
    share_states: StateQueue,
    end_offsets: EndOffsetQueue,
    members: MembersQueue,
    dead_letters: LetterQueue,
    /// `None` if tiered storage is off.
    remote_logs: Option<Box<RemoteLogManager>>,
    /// Time limit of a response (`request.timeout.ms`).
    limit: Duration,
    /// When the queues were last looked through.
    checked_at: Mono,
}

impl Messenger {
    /// Creates the messenger, without messages.
    #[must_use]
    pub fn new(config: &BrokerConfig) -> Self {
        let millis = |ms: i32| Duration::from_millis(ms.saturate());
        let local = config.identity.node_id;
        let retries = Retries {
            longest_pause: millis(config.transactions.add_partitions_backoff_ms),
            limit: millis(config.transactions.add_partitions_backoff_max_ms),
        };
        Self {
            links: Links::new(format!("broker-{local}{CLIENT_ID_SUFFIX}"), FIRST_LINK),
            busy: BTreeSet::new(),
            unanswered: config.fast_failover().is_enabled.then(Unanswered::default),
            questions: QuestionQueue::new(retries),
            markers: MarkerQueue::default(),
            share_states: StateQueue::default(),
            end_offsets: EndOffsetQueue::default(),
            members: MembersQueue::default(),
            dead_letters: LetterQueue::default(),
            remote_logs: config
                .tiering()
                .is_enabled
                .then(|| Box::new(RemoteLogManager::new(config))),
            limit: millis(config.network.request_timeout_ms),
            checked_at: Mono(0),
        }
    }

    /// Whether a connection belongs to the messenger.
    #[must_use]
    pub const fn owns(link: LinkId) -> bool {
        link.0 >= FIRST_LINK
    }

    fn send(&mut self, node: &Node, now: Now, (purpose, broker): (Purpose, BrokerId), sent: Sent) {
        let request = match &sent {
            Sent::Questions(questions) => questions::request(questions),
            Sent::Markers(markers) => markers::request(markers),
            Sent::ShareStates(requests) => share_states::request(requests),
            Sent::EndOffsets(questions) => end_offsets::request(questions),
            Sent::Members(questions) => members::request(questions),
            Sent::DeadLetters(route, batch) => dead_letters::request(route, batch),
        };
        let limit = if let Sent::ShareStates(requests) = &sent {
            share_states::time_limit(requests, now.mono).min(self.limit)
        } else {
            if purpose != Purpose::DeadLetters {
                self.busy.insert((purpose, broker));
            }
            self.limit
        };
        match node.context().address_of(broker) {
            Some(address) => {
                if let Some(unanswered) = &mut self.unanswered
                    && let Some(subject) = sent.subject(node)
                {
                    unanswered.sent(now.mono, (purpose, broker), address.clone(), subject);
                }
                let to = (purpose, &address);
                self.links
                    .send(now.mono, to, request, (broker, sent), limit);
            }
            None => self.links.fail((broker, sent)),
        }
    }
}

impl PeerClient for Messenger {
    type Message = Message;

    fn receive(&mut self, now: Now, message: Message) {
        match message.0 {
            Content::Question(question) => self.questions.add(now.mono, question),
            Content::Markers(order) => self.markers.add(now.mono, order),
            Content::ShareState(request) => self.share_states.add(now.mono, request),
            Content::EndOffset(question) => self.end_offsets.0.push(question),
            Content::Members(question) => self.members.0.push(question),
            Content::LettersWaiting(sender) => self.dead_letters.add_waiting(sender),
            Content::Letters(route, batch) => self.dead_letters.add_built(route, batch),
            // The next turn takes them.
            Content::RemoteEvents => {}
        }
    }

    fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder> {
        self.checked_at = now.mono;
        self.links.expire(now.mono);
        if let Some(unanswered) = &mut self.unanswered {
            unanswered.retain(|purpose, address| self.links.is_busy(purpose, address));
            for (purpose, address) in unanswered.take_obsolete(now.mono, &node.image()) {
                self.links.close(purpose, &address);
            }
        }
        loop {
            while let Some(((broker, sent), result)) = self.links.take_completed() {
                match sent {
                    Sent::Questions(questions) => {
                        self.busy.remove(&(Purpose::Verification, broker));
                        self.questions
                            .on_answer(node, now.mono, questions, &result, out);
                    }
                    Sent::Markers(markers) => {
                        self.busy.remove(&(Purpose::Markers, broker));
                        self.markers
                            .on_answer(node, now.mono, markers, &result, out);
                    }
                    Sent::ShareStates(requests) => {
                        let sent = (broker, requests);
                        self.share_states
                            .on_answer(node, now.mono, sent, &result, out);
                    }
                    Sent::EndOffsets(questions) => {
                        self.busy.remove(&(Purpose::EndOffsets, broker));
                        end_offsets::on_answer(node, &questions, &result, out);
                    }
                    Sent::Members(questions) => {
                        self.busy.remove(&(Purpose::Members, broker));
                        members::on_answer(node, now.mono, questions, &result, out);
                    }
                    Sent::DeadLetters(route, batch) => {
                        self.dead_letters
                            .on_answer(node, now.mono, (route, batch), &result, out);
                    }
                }
            }
            let busy = &self.busy;
            let is_busy = |purpose| move |broker| busy.contains(&(purpose, broker));
            let mut due: Vec<((Purpose, BrokerId), Sent)> = Vec::new();
            let purpose = Purpose::Verification;
            let questions = self
                .questions
                .take_due(node, now.mono, is_busy(purpose), out);
            due.extend(to_each(purpose, questions, Sent::Questions));
            let purpose = Purpose::Markers;
            let markers = self.markers.take_due(node, now.mono, is_busy(purpose), out);
            due.extend(to_each(purpose, markers, Sent::Markers));
            let requests = self.share_states.take_due(node, now.mono, out);
            due.extend(to_each(Purpose::ShareStates, requests, Sent::ShareStates));
            let purpose = Purpose::EndOffsets;
            let questions = self.end_offsets.take_due(node, is_busy(purpose), out);
            due.extend(to_each(purpose, questions, Sent::EndOffsets));
            let purpose = Purpose::Members;
            let questions = self.members.take_due(node, now.mono, is_busy(purpose), out);
            due.extend(to_each(purpose, questions, Sent::Members));
            for (route, batch) in self.dead_letters.take_due(node, now.mono, out) {
                due.push((
                    (Purpose::DeadLetters, route.leader),
                    Sent::DeadLetters(route, batch),
                ));
            }
            if due.is_empty() {
                let mut orders = self.links.take_orders();
                if let Some(remote_logs) = &mut self.remote_logs {
                    orders.extend(remote_logs.turn(node, now, out));
                }
                return orders;
            }
            for (to, sent) in due {
                self.send(node, now, to, sent);
            }
        }
    }

    fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        match &mut self.remote_logs {
            Some(remote_logs) if RemoteLogManager::owns(link) => {
                remote_logs.link_event(now, link, event);
            }
            _ => self.links.on_event(now.mono, link, event),
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        let queued = self.questions.deadlines().chain(self.markers.deadlines());
        let queued = queued.chain(self.share_states.next_deadline());
        // Messages whose time has passed wait for a response, not for a deadline.
        let queued = queued.filter(|at| *at > self.checked_at);
        let overdue = self.unanswered.as_ref().and_then(Unanswered::next_deadline);
        queued
            .chain(overdue)
            .chain(self.remote_logs.as_ref().and_then(|it| it.next_deadline()))
            .chain(self.links.next_deadline())
            .min()
    }
}

fn to_each<T>(
    purpose: Purpose,
    due: impl IntoIterator<Item = (BrokerId, Vec<T>)>,
    content: impl Fn(Vec<T>) -> Sent,
) -> impl Iterator<Item = ((Purpose, BrokerId), Sent)> {
    let due = due.into_iter();
    due.map(move |(broker, messages)| ((purpose, broker), content(messages)))
}

/// Notifies the receiver of a collector that has all its replies.
fn notify_receiver(node: &Node, replies: &ReplyCollector, out: &mut Vec<Output>) {
    match replies.receiver() {
        Receiver::Request(token) => out.push(Output::Wake(*token)),
        Receiver::GroupCoordinator(place, call) => {
            let event = GroupEvent::ShareStateAnswered(call.clone(), replies.state_results());
            node.coordinators().groups.tell(*place, event, out);
        }
    }
}
