//! The thread that publishes new metadata images.
//!
//! For each image, it triggers the creation of new partitions' logs and the removal of deleted
//! ones, makes the image visible to the request handlers, and then passes the controller's replies
//! on. So a client that has its response finds the change on this node. The logs of a large topic
//! take seconds. Only the reply that creates the topic waits that long, and a change of leaders
//! does not wait at all. If a disk is full, the thread tries again periodically to create the logs.
//! The publisher also applies changed limits of connections and TLS settings, and closes the connections of deleted users.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    error::Error,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    thread::JoinHandle,
    time::Duration,
};

use crossbeam_channel::{Receiver, Sender, after, never, unbounded};
use ottla_config::{BrokerConfig, ConfigMap, Network};
use ottla_metadata::{Image, state::topic_changes};
use ottla_node::{ApplyFault, Node, Output};
use ottla_quorum::{QuorumOutput, Summary};
use ottla_types::{Mono, Offset, Uuid, text::counted};
use tracing::{info, warn};

use super::{
    dispatch::Dispatch,
    metadata::{MetadataMessage, Started},
    new_logs::NewLogs,
};
use crate::{
    clock::Clock,
    error::{StartError, with_causes},
    network::{
        memory,
        sockets::{listener_limits, quota_limits},
    },
};

/// How often the creation of logs is tried again while the disk is full.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time that a message waits for new logs. Within it, clients never see a partition that is not served yet.
const LOG_WAIT: Duration = Duration::from_millis(500);

/// A message from the metadata thread to the publisher thread.
#[derive(Debug)]
enum PublisherMessage {
    /// An output of the quorum.
    Quorum(QuorumOutput),
    /// Send [`MetadataMessage::Published`] when all previous messages are processed.
    NotifyQuorum,
    /// The broker is unfenced.
    Unfenced,
}

/// Sends messages to the publisher thread. When it is dropped, the thread ends after the messages that were sent
/// before.
#[derive(Debug)]
pub(crate) struct Publisher {
    messages: Sender<PublisherMessage>,
    published: Arc<AtomicI64>,
}

impl Publisher {
    pub(crate) fn start(
        node: &Arc<Node>,
        clock: Clock,
        dispatch: Dispatch,
        logs_created: Receiver<()>,
        started: Started,
    ) -> Result<(Self, JoinHandle<()>), StartError> {
        let (messages, received) = unbounded();
        let published = Arc::new(AtomicI64::new(Offset::NONE.0));
        let failure = dispatch.failed.clone();
        let publisher_thread = PublisherThread {
            node: Arc::clone(node),
            clock,
            dispatch,
            published: Arc::clone(&published),
            started: Some(started),
            new_logs: NewLogs::new(logs_created),
            messages: received,
            backlog: VecDeque::new(),
            is_retrying: false,
            network: None,
            tls_config: node.config(),
            own_config: None,
        };
        let thread = std::thread::Builder::new()
            .name("publisher".to_owned())
            .spawn(failure.catch_thread(move || publisher_thread.run()))
            .map_err(StartError::system("start the publisher thread"))?;
        Ok((
            Self {
                messages,
                published,
            },
            thread,
        ))
    }

    /// Offset of the published image.
    pub(crate) fn published(&self) -> Offset {
        Offset(self.published.load(Ordering::Acquire))
    }

    /// Sends outputs of the quorum to the thread. With `notify_quorum`, the metadata thread gets a message when their
    /// last image is published.
    pub(crate) fn take(&self, outputs: Vec<QuorumOutput>, notify_quorum: bool) {
        let is_image = |output: &QuorumOutput| matches!(output, QuorumOutput::Publish(_));
        let notify_quorum = notify_quorum && outputs.iter().any(is_image);
        let messages = outputs.into_iter().map(PublisherMessage::Quorum);
        for message in messages.chain(notify_quorum.then_some(PublisherMessage::NotifyQuorum)) {
            // The publisher thread runs until `self` is dropped, so this cannot fail.
            drop(self.messages.send(message));
        }
    }

    /// Tells the thread that the broker is unfenced. The start is complete when all previous messages are processed.
    pub(crate) fn unfenced(&self) {
        drop(self.messages.send(PublisherMessage::Unfenced));
    }
}

struct PublisherThread {
    node: Arc<Node>,
    clock: Clock,
    dispatch: Dispatch,
    published: Arc<AtomicI64>,
    /// `None` once the broker has started.
    started: Option<Started>,
    new_logs: NewLogs,
    messages: Receiver<PublisherMessage>,
    /// The received messages that are not handled yet, each with the time of its receipt.
    backlog: VecDeque<(Mono, PublisherMessage)>,
    /// Whether logs are being created that have lacked space before.
    is_retrying: bool,
    /// The configuration from which the current limits of connections were taken.
    network: Option<Network>,
    /// The configuration from which the TLS stores were last read.
    tls_config: Arc<BrokerConfig>,
    /// This node's dynamic configuration at that time. Each record for it makes a new `Arc`, even without a change.
    own_config: Option<Arc<ConfigMap>>,
}

impl PublisherThread {
    fn run(mut self) {
        // When the creation of logs on a full disk is tried again. Messages in the meantime do not postpone it.
        let mut retry_at: Option<Mono> = None;
        while !self.dispatch.failed.is_set() {
            let mut out = Vec::new();
            if let Some((received_at, message)) = self.backlog.pop_front() {
                self.handle(message, received_at, &mut out);
            } else {
                let timer = |at: Option<Mono>| {
                    at.map_or_else(never, |_| after(self.clock.until(at, SPACE_RETRY_INTERVAL)))
                };
                let (retry, review) = (timer(retry_at), timer(self.new_logs.deadline()));
                crossbeam_channel::select! {
                    recv(self.messages) -> message => match message {
                        Ok(message) => self.handle(message, self.clock.mono(), &mut out),
                        Err(_) => return,
                    },
                    recv(self.new_logs.logs_created()) -> _ => self.host_created(&mut out),
                    recv(review) -> _ => {}
                    recv(retry) -> _ => {
                        retry_at = None;
                        self.retry_creations(&mut out);
                    }
                }
            }
            self.new_logs.review(&self.dispatch, &mut out);
            self.dispatch.carry_out(out);
            let next = || self.clock.mono() + SPACE_RETRY_INTERVAL;
            let lacks_space = self.node.lacks_space();
            retry_at = lacks_space.then(|| retry_at.unwrap_or_else(next));
        }
    }

    /// Starts the creation of the logs of new partitions, and publishes the image.
    fn publish(&mut self, image: Image, received_at: Mono, out: &mut Vec<Output>) {
        let busy = self.node.directories_with_creations();
        let cordoned = self.node.directories().cordoned();
        let publication = self.node.prepare(self.clock.now(), image.clone(), out);
        if self.node.directories().cordoned() != cordoned {
            // The metadata thread reports cordons to the controller, which places replicas there until then.
            drop(self.dispatch.metadata.send(MetadataMessage::Published));
        }
        self.new_logs.create(&self.dispatch);
        self.wait_for_logs(&image, &busy, received_at + LOG_WAIT);
        if self.dispatch.failed.is_set() {
            return;
        }
        log_faults(&self.node.publish(self.clock.now(), publication, out));
        self.log_cuts();
    }

    /// Waits for the new logs of `image`, except in the directories that were `busy` before. The wait ends at `deadline`, or
    /// when a leader changes. A broker that starts waits for all its logs.
    fn wait_for_logs(&mut self, image: &Image, busy: &BTreeSet<Uuid>, deadline: Mono) {
        while !self.node.directories_with_creations().is_subset(busy)
            && !self.dispatch.failed.is_set()
        {
            if self.started.is_some() {
                self.new_logs
                    .logs_created()
                    .recv_timeout(LOG_WAIT)
                    .unwrap_or_default();
                continue;
            }
            let newest = self.backlog.iter().rev().find_map(|(_, it)| match it {
                PublisherMessage::Quorum(QuorumOutput::Publish(image)) => Some(image),
                _ => None,
            });
            if self.clock.mono() >= deadline
                || changes_leaders(&self.node.image(), newest.unwrap_or(image))
            {
                return;
            }
            crossbeam_channel::select! {
                recv(self.messages) -> message => match message {
                    Ok(message) => self.backlog.push_back((self.clock.mono(), message)),
                    Err(_) => return,
                },
                recv(self.new_logs.logs_created()) -> _ => {}
                default(self.clock.until(Some(deadline), LOG_WAIT)) => {}
            }
        }
    }

    /// Starts to serve partitions whose logs were created after their image had been published.
    fn host_created(&mut self, out: &mut Vec<Output>) {
        let is_last = self.node.directories_with_creations().is_empty();
        log_faults(&self.node.host_created(self.clock.now(), out));
        self.log_cuts();
        if is_last && std::mem::take(&mut self.is_retrying) && !self.node.lacks_space() {
            info!("No partition lacks space any more.");
        }
    }

    fn log_cuts(&self) {
        for cut in self.node.directories().take_cuts() {
            warn!("{cut}");
        }
    }

    fn retry_creations(&mut self, out: &mut Vec<Output>) {
        self.is_retrying = true;
        self.node.retry_creations();
        self.new_logs.create(&self.dispatch);
        self.host_created(out);
    }

    /// Applies the limits of connections if their configuration has changed.
    fn apply_connection_limits(&mut self) {
        let network = &self.node.config().network;
        if self.network.as_ref() != Some(network) {
            self.dispatch.connections.set_limits(quota_limits(network));
            self.dispatch.connections.close_excess();
            self.network = Some(network.clone());
        }
    }

    /// Updates the listeners if the node's dynamic configuration was altered. The TLS stores are read again even if the
    /// values are the same.
    fn update_listeners(&mut self) {
        let config = self.node.config();
        let own = self
            .node
            .image()
            .configs()
            .broker(self.node.node_id())
            .cloned();
        let is_rewritten =
            own.as_ref().map(Arc::as_ptr) != self.own_config.as_ref().map(Arc::as_ptr);
        if is_rewritten || !Arc::ptr_eq(&config, &self.tls_config) {
            self.dispatch.tls.reload(&config, self.started.is_some());
            let limits = listener_limits(&config);
            self.dispatch.connections.set_listener_limits(limits);
            self.dispatch.config_changed.notify_one();
            (self.tls_config, self.own_config) = (config, own);
        }
    }

    fn handle(&mut self, message: PublisherMessage, received_at: Mono, out: &mut Vec<Output>) {
        match message {
            PublisherMessage::Quorum(QuorumOutput::Publish(image)) => {
                let offset = image.position().offset;
                let changes_accounts = !has_same_accounts(&self.node.image(), &image);
                self.publish(image, received_at, out);
                if changes_accounts {
                    self.dispatch.enforce_grants();
                }
                self.apply_connection_limits();
                self.update_listeners();
                self.published.store(offset.0, Ordering::Release);
            }
            PublisherMessage::Quorum(QuorumOutput::Replied(Some(token), reply)) => {
                self.new_logs.hold(&self.dispatch, token, reply);
            }
            PublisherMessage::Quorum(QuorumOutput::Replied(None, reply)) => {
                self.node
                    .controller_replied(self.clock.now(), None, reply, out);
            }
            PublisherMessage::Quorum(QuorumOutput::Registered(epoch)) => {
                self.node.set_broker_epoch(epoch)
            }
            PublisherMessage::Quorum(QuorumOutput::Leader(id)) => {
                self.node.set_active_controller(id)
            }
            // The quorum has logged it.
            PublisherMessage::Quorum(QuorumOutput::Conflict(_)) => {}
            // Carried out by the metadata thread.
            PublisherMessage::Quorum(QuorumOutput::Link(_)) => {}
            PublisherMessage::NotifyQuorum => {
                drop(self.dispatch.metadata.send(MetadataMessage::Published));
            }
            PublisherMessage::Unfenced => {
                if let Some(started) = self.started.take() {
                    if self.node.config().identity.roles.broker {
                        info!(
                            "The broker has been unfenced. Transitioning from RECOVERY to RUNNING."
                        );
                    }
                    if self.dispatch.owns_process {
                        memory::give_back();
                    }
                    started.send(()).unwrap_or_default();
                }
            }
        }
    }
}

/// Whether two images share their users and delegation tokens, which they do until a record changes these.
fn has_same_accounts(old: &Image, new: &Image) -> bool {
    std::ptr::eq(old.scram(), new.scram())
        && std::ptr::eq(old.delegation_tokens(), new.delegation_tokens())
}

/// Whether a partition of `old` has another leader in `new`.
fn changes_leaders(old: &Image, new: &Image) -> bool {
    topic_changes(old, new)
        .changed
        .iter()
        .any(|(topic, index)| {
            let before = old.topics().partition(topic.id, *index);
            before
                .zip(topic.partition(*index))
                .is_some_and(|(before, after)| before.leader != after.leader)
        })
}

/// Logs the partitions whose logs could not be created or opened, in one line for each cause.
pub(crate) fn log_faults(faults: &[ApplyFault]) {
    let mut by_cause = BTreeMap::new();
    for fault in faults {
        let first: &dyn Error = fault;
        let causes = std::iter::successors(Some(first), |error| (*error).source());
        let root = causes.last().map(ToString::to_string);
        let (_, names) = by_cause
            .entry(root)
            .or_insert_with(|| (fault, Summary::default()));
        names.add(format_args!("{}-{}", fault.topic, fault.index.0));
    }
    for (first, names) in by_cause.values() {
        warn!(
            "There is no log on this broker for {} ({names}): {}. After a lack of space or file descriptors, this is \
             retried; otherwise repair the directory and restart the node.",
            counted(names.count().unwrap_or(0), "partition"),
            with_causes(first)
        );
    }
}
