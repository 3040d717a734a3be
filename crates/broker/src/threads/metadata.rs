//! The thread that runs this node's member of the metadata quorum.

mod backlog;

use std::{
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::JoinHandle,
    time::Duration,
};

use crossbeam_channel::{Receiver, Sender};
use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_node::Node;
use ottla_node::health::{Problem, Raised, Severity};
use ottla_quorum::{MetadataCommand, MetadataLogError, MetadataRequest, Quorum, QuorumOutput};
use ottla_types::{ErrorCode, Mono, Saturate, Uuid};
use tokio::runtime::Handle;
use tracing::error;

use self::backlog::{Backlog, Next};
use super::{dispatch::Dispatch, publisher::Publisher};
use crate::{
    clock::Clock,
    error::StartError,
    metrics::{BrokerState, QuorumObserver},
    network::peers::Peers,
};

/// The longest sleep before the next deadline.
const MAX_SLEEP: Duration = Duration::from_secs(1);
/// How long a leader that resigns waits until all other voters have received its EndQuorumEpoch requests.
const RESIGNATION_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of messages in one turn. The records of a turn share one sync.
const MAX_BATCH: usize = 256;

/// A message to the metadata thread.
#[derive(Debug)]
pub(crate) enum MetadataMessage {
    /// A command for the controller, and when it was sent.
    Request(MetadataRequest, Mono),
    /// The log directory of this id has failed.
    DirectoryFailed(Uuid),
    /// The listeners that the broker advertises from now on.
    Advertise(Vec<ottla_metadata::state::Endpoint>),
    /// The publisher thread has published the newest image, or changed the cordoned log directories.
    Published,
    /// An event of a connection to another node.
    Link(LinkId, LinkEvent),
    /// Do a controlled shutdown, then end the thread.
    ShutDown,
    /// Do the controlled shutdown of the broker, but stay a member of the quorum. The sender is dropped when it is
    /// complete.
    ShutDownBroker(Sender<()>),
    /// End the thread at once.
    End,
}

/// The channels and the runtime that the metadata thread and the publisher thread get from the
/// broker.
#[derive(Debug)]
pub(crate) struct MetadataInbox {
    /// A channel of the standard library, since that of crossbeam yields the processor several times before each sleep.
    pub(crate) messages: mpsc::Receiver<MetadataMessage>,
    /// Receives a message when logs of new partitions were created.
    pub(crate) logs_created: Receiver<()>,
    /// Runs the connections to other nodes.
    pub(crate) runtime: Handle,
}

/// The running metadata thread, and the publisher thread.
#[derive(Debug)]
pub(crate) struct MetadataThread {
    /// Returns `None` after a panic.
    thread: JoinHandle<Option<Result<(), StartError>>>,
    publisher: JoinHandle<()>,
}

/// Receives one message when the broker is unfenced. Closed without one if the threads end before.
pub(crate) type Started = Sender<()>;

impl MetadataThread {
    pub(crate) fn start(
        node: &Arc<Node>,
        quorum: Quorum,
        clock: Clock,
        dispatch: Dispatch,
        inbox: MetadataInbox,
        started: Started,
    ) -> Result<Self, StartError> {
        let MetadataInbox {
            messages,
            logs_created,
            runtime,
        } = inbox;
        let (publisher_handle, publisher) =
            Publisher::start(node, clock, dispatch.clone(), logs_created, started)?;
        let (failure, end) = (dispatch.failed.clone(), dispatch.metadata.clone());
        failure.on_set(move || drop(end.send(MetadataMessage::End)));
        let events = dispatch.metadata.clone();
        let send_event = move |link, event| drop(events.send(MetadataMessage::Link(link, event)));
        let identity = &node.config().identity;
        let timeout = Duration::from_millis(identity.initial_registration_timeout_ms.saturate());
        let quorum_thread = QuorumThread {
            node: Arc::clone(node),
            observer: QuorumObserver::new(dispatch.metrics.clone(), quorum.metrics()),
            quorum,
            clock,
            peers: Peers::new(runtime, &node.config(), "metadata", send_event)
                .with_failure(&failure)
                .with_login(dispatch.sasl.to_controllers.clone())
                .with_tls(
                    node.config()
                        .listeners
                        .controller_names
                        .first()
                        .and_then(|it| dispatch.tls.client(it)),
                ),
            dispatch,
            publisher: publisher_handle,
            backlog: Backlog::new(),
            has_started: false,
            other_cluster: None,
            is_shutting_down: false,
            must_end: false,
            awaits_shutdown: None,
            ends_at: None,
            register_by: identity.roles.broker.then(|| clock.mono() + timeout),
        };
        let thread = std::thread::Builder::new()
            .name("metadata".to_owned())
            .spawn(move || failure.catch(|| quorum_thread.run(&messages)))
            .map_err(StartError::system("start the metadata thread"))?;
        Ok(Self { thread, publisher })
    }

    /// Waits until the controlled shutdown is complete and both threads have ended.
    /// Returns the error that has ended them before, if any.
    pub(crate) fn join(self) -> Result<(), StartError> {
        match (self.thread.join(), self.publisher.join()) {
            // A panic is reported through the node's `Failure`.
            (Ok(outcome), Ok(())) => outcome.unwrap_or(Ok(())),
            _ => Err(StartError::MetadataStopped),
        }
    }
}

struct QuorumThread {
    node: Arc<Node>,
    quorum: Quorum,
    clock: Clock,
    dispatch: Dispatch,
    publisher: Publisher,
    peers: Peers,
    observer: QuorumObserver,
    backlog: Backlog<MetadataRequest>,
    has_started: bool,
    /// The health problem of a controller that belongs to another cluster.
    other_cluster: Option<Raised>,
    is_shutting_down: bool,
    must_end: bool,
    awaits_shutdown: Option<Sender<()>>,
    /// Set after the controlled shutdown: when the thread must end even if voters have not received the resignation.
    ends_at: Option<Mono>,
    /// When the start fails, until the broker is registered.
    register_by: Option<Mono>,
}

impl QuorumThread {
    fn run(mut self, messages: &mpsc::Receiver<MetadataMessage>) -> Result<(), StartError> {
        let outcome = self.run_turns(messages);
        if let Err(StartError::Metadata(fault)) = &outcome {
            let remedy = if fault.is_no_space() {
                ". Free some space in metadata.log.dir, then start the node again."
            } else {
                ""
            };
            // No decision may be based on a metadata log that fails. As with Apache Kafka, the process must end.
            error!("Encountered fatal fault: the metadata log has failed: {fault}{remedy}");
            self.dispatch
                .failed
                .set(format!("the metadata log has failed: {fault}"));
        }
        outcome
    }

    fn not_registered(&self) -> StartError {
        let cause = self
            .quorum
            .problem()
            .unwrap_or("No active controller has answered.");
        StartError::NotRegistered {
            timeout_ms: self.node.config().identity.initial_registration_timeout_ms,
            cause: cause.to_owned(),
        }
    }

    const fn broker_state(&self) -> BrokerState {
        if self.ends_at.is_some() {
            BrokerState::ShuttingDown
        } else if self.is_shutting_down {
            BrokerState::PendingControlledShutdown
        } else if self.has_started {
            BrokerState::Running
        } else if self.register_by.is_some() {
            BrokerState::Starting
        } else {
            BrokerState::Recovery
        }
    }

    fn run_turns(&mut self, messages: &mpsc::Receiver<MetadataMessage>) -> Result<(), StartError> {
        let mut woken_at = self.clock.mono();
        while !self.must_end {
            self.turn()?;
            let now = self.clock.now();
            self.observer.set_voters(self.quorum.voters());
            self.observer.turned(
                (woken_at, now.mono),
                self.quorum.metrics(),
                self.broker_state(),
            );
            if self.register_by.is_some_and(|by| now.mono >= by) {
                return Err(self.not_registered());
            }
            self.awaits_shutdown
                .take_if(|_| self.quorum.is_shut_down(now));
            if self.ends_at.is_some() || self.is_shutting_down && self.quorum.is_shut_down(now) {
                // A leader resigns before it ends, so that the other voters elect a successor immediately.
                match self.ends_at {
                    None => {
                        self.ends_at = Some(now.mono + RESIGNATION_TIMEOUT);
                        self.quorum.resign(now);
                        continue;
                    }
                    Some(end) if now.mono >= end || !self.quorum.is_resigning() => return Ok(()),
                    Some(_) => {}
                }
            }
            let due = [
                self.quorum.next_deadline(),
                self.ends_at,
                self.register_by,
                self.backlog.due(),
            ];
            let wait = self.clock.until(due.into_iter().flatten().min(), MAX_SLEEP);
            let received = messages.recv_timeout(wait);
            woken_at = self.clock.mono();
            match received {
                Ok(message) => {
                    self.handle(message)?;
                    self.handle_arrived(messages)?;
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
            self.work_on_backlog(messages)?;
        }
        Ok(())
    }

    /// Handles the messages that have arrived, without waiting.
    fn handle_arrived(
        &mut self,
        messages: &mpsc::Receiver<MetadataMessage>,
    ) -> Result<(), MetadataLogError> {
        messages
            .try_iter()
            .take(MAX_BATCH)
            .try_for_each(|message| self.handle(message))
    }

    /// Submits the commands of clients for a limited time.
    fn work_on_backlog(
        &mut self,
        messages: &mpsc::Receiver<MetadataMessage>,
    ) -> Result<(), MetadataLogError> {
        if self.backlog.due().is_none_or(|due| due > self.clock.mono()) || self.must_end {
            return Ok(());
        }
        // The answers to other nodes leave before a command can delay them.
        self.turn()?;
        let (began, mut out) = (self.clock.mono(), Vec::new());
        while let Some(next) = self.backlog.next(began, self.clock.mono()) {
            match next {
                Next::Submit(request, queued) => self.submit(request, queued)?,
                Next::Refuse(request) => {
                    let reply = request.command.refuse(ErrorCode::REQUEST_TIMED_OUT);
                    self.node
                        .controller_replied(self.clock.now(), request.token, reply, &mut out);
                }
            }
        }
        self.dispatch.carry_out(out);
        // The heartbeats that have arrived meanwhile count before the next turn looks for silent nodes.
        self.handle_arrived(messages)
    }

    fn submit(&mut self, request: MetadataRequest, queued: Mono) -> Result<(), MetadataLogError> {
        let now = self.clock.now();
        self.quorum.submit(now, request)?;
        self.observer.handled(queued, now.mono, self.clock.mono());
        Ok(())
    }

    fn handle(&mut self, message: MetadataMessage) -> Result<(), MetadataLogError> {
        match message {
            MetadataMessage::Request(request, queued)
                if matches!(request.command, MetadataCommand::Enveloped(_)) =>
            {
                self.backlog.push(request, queued);
                Ok(())
            }
            MetadataMessage::Request(request, queued) => self.submit(request, queued),
            MetadataMessage::DirectoryFailed(id) => {
                self.quorum.directory_failed(self.clock.now(), id);
                Ok(())
            }
            MetadataMessage::Advertise(listeners) => {
                self.quorum.advertise(listeners);
                Ok(())
            }
            // The message only starts a turn, which reads the published offset and the cordons.
            MetadataMessage::Published => Ok(()),
            MetadataMessage::Link(link, event) => {
                if matches!(event, LinkEvent::Closed) {
                    self.peers.closed(link);
                } else if let LinkEvent::Frame(frame) = &event {
                    self.observer.received(frame.len());
                }
                self.quorum.link_event(self.clock.now(), link, event);
                Ok(())
            }
            MetadataMessage::ShutDown => {
                self.quorum.shut_down(self.clock.now());
                self.is_shutting_down = true;
                Ok(())
            }
            MetadataMessage::ShutDownBroker(done) => {
                self.quorum.shut_down(self.clock.now());
                self.awaits_shutdown = Some(done);
                Ok(())
            }
            MetadataMessage::End => {
                self.must_end = true;
                Ok(())
            }
        }
    }

    /// Keeps a problem in the health report while a controller's address leads to another cluster.
    fn report_other_cluster(&mut self) {
        let raised = self.other_cluster.take();
        self.other_cluster = self.quorum.other_cluster().map(|line| {
            raised.unwrap_or_else(|| {
                let brief = "a controller has another cluster id";
                let problem = Problem::new(Severity::Failing, brief, line);
                self.node.problems().raise(problem)
            })
        });
    }

    fn turn(&mut self) -> Result<(), MetadataLogError> {
        self.quorum.published(self.publisher.published());
        let directories = self.node.directories();
        self.quorum.cordon(directories.cordoned());
        self.quorum.stay_fenced(directories.has_unreported_loss());
        let outputs = self.quorum.turn(self.clock.now())?;
        self.report_other_cluster();
        let mut out = Vec::new();
        let mut for_publisher = Vec::new();
        for output in outputs {
            match output {
                QuorumOutput::Link(order) => {
                    if let LinkOrder::Send { frame, .. } = &order {
                        self.observer.sent(frame.len());
                    }
                    self.peers.carry_out(order);
                }
                QuorumOutput::Replied(token, reply) if reply.is_independent() => {
                    self.node
                        .controller_replied(self.clock.now(), token, reply, &mut out);
                }
                QuorumOutput::Registered(_) => {
                    self.register_by = None;
                    for_publisher.push(output);
                }
                other => for_publisher.push(other),
            }
        }
        self.dispatch.carry_out(out);
        let is_running = self.quorum.is_running();
        self.publisher.take(for_publisher, !is_running);
        if is_running && !self.has_started {
            self.has_started = true;
            self.publisher.unfenced();
        }
        Ok(())
    }
}
