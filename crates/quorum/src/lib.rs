//! This node's part in the metadata quorum: consensus, metadata log, active controller, and the registration of
//! this broker.
//!
//! Responsible for carrying out the orders of the state machines (`Raft`, `Controller`, `Lifecycle`) in a
//! sequence that keeps the invariants below. Not responsible for threads and clocks: one caller drives it with
//! [`Quorum::turn`] and passes the time.
//!
//! Q1  a vote or a new epoch is on the disk before any message or record that depends on it leaves this node
//! Q2  the active controller applies records as soon as they are appended; the published image and the replies
//!     have them only when the high watermark has passed them
//! Q3  after an error of the metadata log, no further command is decided
//! Q4  no image is published before it has all records that the leader had committed when this node joined

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_links::{Address, LinkEvent, LinkId, LinkOrder, Links};
use ottla_metadata::{
    Bootstrap, Controller, ControllerConfig, Image, RegisterBroker, RegisterController, Tick,
};
use ottla_protocol::messages::{VotersRecord, voters_record};
use ottla_raft::{
    Fault as RaftFault, Input, Output as RaftOutput, Raft, RaftStart, ReplicaKey, RequestId, Timing,
};
use ottla_storage::fs::FileSystem;
use ottla_types::{
    BrokerEpoch, BrokerId, LeaderEpoch, Mono, Now, Offset, RequestToken, Saturate, Uuid,
};

use self::{
    forwarding::{PendingCommand, RequestContext, Requester},
    lifecycle::Lifecycle,
    log::{LoggedVoters, MetadataLog},
    members::Members,
    problems::Problems,
    quorum_state::FileVersion,
    raft_wire::RequestEncoder,
    reserve::ReservedSpace,
};

mod active_controller;
// The wire forms are shared with `ottla-node`, and are not part of the public API.
#[doc(hidden)]
pub mod alter_partition;
mod command;
mod compat;
mod decisions;
mod envelope;
mod features;
mod forwarding;
mod kraft_version;
mod lifecycle;
mod log;
mod log_cut;
mod lost_data;
mod members;
mod metrics;
mod opaque;
mod peers;
mod problems;
pub mod quorum_state;
#[doc(hidden)]
pub mod raft_wire;
mod remote;
mod reserve;
mod settings;
mod status;
mod summary;
mod voters;

pub use command::{MetadataCommand, MetadataReply, MetadataRequest};
pub use envelope::{Envelope, ForwardedClient, ForwardedResponse};
pub use log::{METADATA_DIRECTORY, MetadataLogError};
pub use log_cut::LogCut;
pub use metrics::{ControllerCounts, QuorumMetrics};
pub use opaque::RaftCall;
pub use settings::{is_sole_voter, metadata_directory};
pub use status::{QuorumReplica, QuorumStatus};
#[doc(hidden)]
pub use summary::Summary;
pub use voters::{VoterChange, VoterChangeKind};

/// Arguments of [`Quorum::open`].
#[derive(Debug)]
pub struct QuorumStart {
    /// File system that has the metadata log.
    pub fs: Arc<dyn FileSystem>,
    /// The metadata log directory (`metadata.log.dir`, or the first of `log.dirs`).
    pub directory: PathBuf,
    /// Id of that directory.
    pub directory_id: Uuid,
    /// The node's configuration.
    pub config: BrokerConfig,
    /// Id of the cluster.
    pub cluster_id: String,
    /// The first records of the metadata log, if this node creates the cluster.
    pub bootstrap: Bootstrap,
    /// Registration as a broker; `None` if this node has the controller role only.
    pub broker: Option<RegisterBroker>,
    /// Registration as a controller; `None` if this node has the broker role only.
    pub controller: Option<RegisterController>,
    /// Random seed of the election timers, and of the ids that the controller generates.
    pub seed: [u8; 32],
}

/// A result of [`Quorum::turn`], for the caller to act on.
#[derive(Debug)]
pub enum QuorumOutput {
    /// A newer committed image. Call [`Quorum::published`] once it is published.
    Publish(Image),
    /// The controller's reply to a command, and the token of the request that waits for it, if any.
    Replied(Option<RequestToken>, MetadataReply),
    /// The controller has registered this broker under this broker epoch.
    Registered(BrokerEpoch),
    /// The leader of the quorum has changed; `NONE` while it is not known, or has been unreachable for longer than a failover.
    Leader(BrokerId),
    /// Another quorum member sent a message that contradicts the protocol. It was ignored.
    Conflict(RaftFault),
    /// An order for a connection to another node. Report its events with [`Quorum::link_event`].
    Link(LinkOrder),
}

/// The use of a connection. Responses arrive in the order of the requests, so requests that may wait long have a
/// connection of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// Requests of the quorum protocol, one at a time.
    Raft,
    /// Registrations and heartbeats of a broker.
    Heartbeats,
    /// Commands for the controller.
    Commands,
    /// The active controller's test whether a broker is alive.
    Probe,
}

/// A decision of the active controller whose records are not committed yet.
#[derive(Debug)]
struct UncommittedDecision {
    /// Offset after its last record: the decision is committed when the high watermark reaches it.
    end: Offset,
    requester: Requester,
    reply: Option<MetadataReply>,
    /// The controller's image with all records before `end`.
    image: Image,
}

/// This node's part in the metadata quorum.
#[derive(Debug)]
pub struct Quorum {
    fs: Arc<dyn FileSystem>,
    state_file: PathBuf,
    log: MetadataLog,
    /// Whether `raft` has asked for a sync of the log.
    is_sync_due: bool,
    reserve: ReservedSpace,
    raft: Raft,
    controller_config: ControllerConfig,
    seed: [u8; 32],
    committed: Image,
    high_watermark: Offset,
    leading: Option<Leading>,
    uncommitted: VecDeque<UncommittedDecision>,
    lifecycle: Option<Lifecycle>,
    registration: Option<RegisterController>,
    /// Earliest time of the next registration with an active controller on another node, while the metadata lacks
    /// this controller.
    register_at: Mono,
    /// Earliest time of the next request for a change of the voter set, if this node wants one.
    voter_change_at: Mono,
    /// When this node became the active controller, until it has probed whether the brokers are alive.
    unprobed_since: Option<Mono>,
    /// The last epoch whose leader has received this voter's endpoints and directory id.
    reported_in_epoch: LeaderEpoch,
    outputs: Vec<QuorumOutput>,
    /// The newest committed image, if the caller has not received it yet.
    unpublished: Option<Image>,
    /// Whether this node has once had all that the leader had committed (Q4).
    has_caught_up: bool,
    /// Offset of the last record in the image that this broker has published.
    published: Offset,
    /// The image of all records that the log had when it was opened, kept until it is known that they are
    /// committed. It saves a second replay.
    replayed: Option<Image>,
    links: Links<Purpose, RequestContext>,
    members: Members,
    encoder: RequestEncoder,
    /// Records or snapshot bytes of the response that `raft` is processing.
    received: Option<(RequestId, Vec<u8>)>,
    /// Requests of other members that are not answered yet, with the most bytes that each accepts.
    unanswered: BTreeMap<RequestToken, usize>,
    /// Commands that wait until an active controller is known.
    pending_commands: VecDeque<PendingCommand>,
    /// When they are sent to the active controller again.
    retry_commands_at: Mono,
    /// When a node in controlled shutdown stops without the controller's consent.
    shutdown_deadline: Option<Mono>,
    /// The latest time to which the controller's answers can extend that. Set once the node is stopping.
    shutdown_limit: Option<Mono>,
    problems: Problems,
    decisions: ControllerCounts,
    /// When this node last led the quorum or fetched from its leader; at first, the time of the first turn.
    leader_seen_at: Option<Mono>,
    /// Whether no leader has been reachable for longer than a failover. Raft names the old one until the next epoch.
    is_leader_lost: bool,
}

#[derive(Debug)]
struct Leading {
    epoch: LeaderEpoch,
    controller: Controller,
    /// Endpoints and directory ids that the voters of `controller.quorum.voters` have reported to this leader.
    voters: BTreeMap<BrokerId, voters_record::Voter<'static>>,
}

impl Quorum {
    /// The end that was truncated when the metadata log was opened, for the caller to report. `None` after the
    /// first call.
    pub fn take_cut(&mut self) -> Option<LogCut> {
        self.log.take_cut()
    }

    /// Opens the metadata log and joins the quorum.
    ///
    /// # Errors
    /// When the metadata log or `quorum-state` cannot be read.
    pub fn open(start: QuorumStart, now: Now) -> Result<Self, MetadataLogError> {
        let directory = start.directory.join(METADATA_DIRECTORY);
        let limits = &start.config.metadata_log;
        let mut reserve = ReservedSpace::find(&start.fs, &start.directory);
        let mut log = with_reserve(&mut reserve, now, || {
            MetadataLog::open(Arc::clone(&start.fs), &directory, limits, now)
        })?;
        let committed = log.load_snapshot()?;
        let state_file = directory.join(quorum_state::FILE);
        let election = quorum_state::load(&*start.fs, &state_file)?;
        let end = log.log().log_end_offset();
        let mut replayed = committed.clone();
        log.replay(&mut replayed, end)?;
        let (local, voters) = initial_voters(&start.config, &log, start.directory_id);
        let changes = log.voter_sets().iter();
        let changes = changes.filter(|voters| voters.offset != Offset::NONE);
        let voter_changes: Vec<_> = changes
            .map(|voters| (voters.offset, voter_keys(&voters.record)))
            .collect();
        let current = voter_changes.last().map_or(&voters, |(_, newest)| newest);
        let may_have_voted = current.len() > 1 && current.iter().any(|voter| voter.covers(&local));
        let was_lost = match start.fs.metadata(&state_file) {
            Ok(_) => false,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => true,
            Err(error) => return Err(error.into()),
        };
        if was_lost && end > Offset(0) && may_have_voted {
            return Err(MetadataLogError::NoQuorumState(state_file));
        }
        let mut members = Members::new(&start.config);
        if let Some(voters) = log.voters() {
            members.learn_voters(&voters.record);
        }
        let [a, b, c, d, e, f, g, h, ..] = start.seed;
        let raft = Raft::new(RaftStart {
            now: now.mono,
            local,
            voters,
            voter_changes,
            election,
            log: log.state(),
            timing: timing(&start.config),
            seed: u64::from_be_bytes([a, b, c, d, e, f, g, h]),
        });
        let encoder = encoder(&start);
        let interval: u64 = start
            .config
            .identity
            .heartbeat_interval_ms
            .max(1)
            .saturate();
        let limit = Duration::from_millis(start.config.logs.dir_failure_timeout_ms.saturate());
        let lifecycle = start.broker.map(|registration| {
            Lifecycle::new(registration, Duration::from_millis(interval), limit)
        });
        Ok(Self {
            links: Links::new(start.config.identity.node_id.to_string(), 0),
            members,
            encoder,
            received: None,
            unanswered: BTreeMap::new(),
            pending_commands: VecDeque::new(),
            retry_commands_at: Mono(0),
            shutdown_deadline: None,
            shutdown_limit: None,
            problems: Problems::default(),
            decisions: ControllerCounts::default(),
            leader_seen_at: None,
            is_leader_lost: false,
            replayed: Some(replayed),
            has_caught_up: false,
            register_at: Mono(0),
            voter_change_at: Mono(0),
            unprobed_since: None,
            reported_in_epoch: LeaderEpoch::NONE,
            fs: start.fs,
            state_file,
            log,
            is_sync_due: false,
            reserve,
            raft,
            controller_config: ControllerConfig {
                cluster_id: start.cluster_id,
                broker: start.config,
                bootstrap: start.bootstrap,
            },
            seed: start.seed,
            high_watermark: committed.position().offset.plus(1),
            committed,
            leading: None,
            uncommitted: VecDeque::new(),
            lifecycle,
            registration: start.controller,
            outputs: Vec::new(),
            unpublished: None,
            published: Offset::NONE,
        })
    }

    /// Processes all inputs and timers that are due, and returns what the caller has to do.
    ///
    /// # Errors
    /// When the metadata log cannot be written, or has records that cannot be applied. The node must stop.
    pub fn turn(&mut self, now: Now) -> Result<Vec<QuorumOutput>, MetadataLogError> {
        self.extend_sessions(now.mono);
        self.links.expire(now.mono);
        let is_due = |deadline: Mono| now.mono >= deadline;
        if self.raft.next_deadline().is_some_and(is_due) {
            self.raft.handle(now.mono, Input::Tick);
        }
        loop {
            while let Some(order) = self.raft.poll_output() {
                self.carry_out(now, order)?;
            }
            if let Some((context, result)) = self.links.take_completed() {
                self.on_completed(now, context, result)?;
            } else if !self.start_due_task(now)? && !self.sync_log(now)? {
                break;
            }
        }
        if let Some(id) = self
            .lifecycle
            .as_ref()
            .and_then(|life| life.overdue(now.mono))
        {
            return Err(MetadataLogError::DirectoryNotReported(id));
        }
        if self.log.snapshot_if_due(now, &self.committed)? {
            self.report_snapshots(now);
        }
        self.reserve.restore(now.mono);
        self.check_leader(now.mono);
        self.check_voter_directory(now.mono);
        let mut outputs = std::mem::take(&mut self.outputs);
        // Publish before any reply, so that a client that gets one finds the change in the image; but after the
        // registration, so that the broker epoch is known when the image with this broker is published.
        self.has_caught_up |= self.raft.is_caught_up();
        let is_registration = |output: &QuorumOutput| matches!(output, QuorumOutput::Registered(_));
        outputs.sort_by_key(|output| !is_registration(output));
        if self.has_caught_up
            && let Some(image) = self.unpublished.take()
        {
            features::check_image(&image)?;
            let place = outputs.iter().filter(|it| is_registration(it)).count();
            outputs.insert(place, QuorumOutput::Publish(image));
        }
        let orders = self.links.take_orders().into_iter();
        outputs.extend(orders.map(QuorumOutput::Link));
        Ok(outputs)
    }

    /// When [`Self::turn`] must be called at the latest.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let controller = self
            .leading
            .as_ref()
            .and_then(|leading| leading.controller.next_deadline());
        let can_speak = self.leading.is_some() || self.controller_at().is_some();
        let lifecycle = self.lifecycle.as_ref().filter(|_| can_speak);
        let lifecycle = lifecycle.and_then(Lifecycle::next_deadline);
        let held = self.pending_commands_deadline(can_speak);
        let registration = (can_speak && self.must_register()).then_some(self.register_at);
        let joining = can_speak && self.needed_voter_change().is_some();
        let joining = joining.then_some(self.voter_change_at);
        let all = [
            self.raft.next_deadline(),
            self.links.next_deadline(),
            controller,
            lifecycle,
            held,
            registration,
            joining,
            self.shutdown_deadline,
            self.probes_due_at(),
        ];
        all.into_iter().flatten().min()
    }

    /// Processes an event of a connection to another node. Call [`Self::turn`] afterwards.
    pub fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        if matches!(event, LinkEvent::Closed) {
            self.heartbeat_now(now);
        }
        self.links.on_event(now.mono, link, event);
    }

    /// Sends the next heartbeat at once: the active controller may have lost the connection to this broker, or be
    /// another node than before.
    fn heartbeat_now(&mut self, now: Now) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.heartbeat_now(now.mono);
        }
    }

    /// Reports the cordoned log directories to the controller. Call [`Self::turn`] afterwards.
    pub fn cordon(&mut self, directories: Vec<Uuid>) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.cordon(directories);
        }
    }

    /// Reports a failed log directory to the controller. Call [`Self::turn`] afterwards.
    pub fn directory_failed(&mut self, now: Now, id: Uuid) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.directory_failed(now.mono, id);
        }
    }

    /// Notes that the image up to the record at `offset` is published, which the next heartbeat reports. Call
    /// [`Self::turn`] afterwards if the broker is fenced or shutting down.
    pub fn published(&mut self, offset: Offset) {
        if offset > self.published {
            self.published = offset;
            if let Some(lifecycle) = &mut self.lifecycle {
                lifecycle.caught_up();
            }
        }
    }

    /// Starts the controlled shutdown of this broker. It ends after a time limit if the controller does not
    /// answer, and at once without `controlled.shutdown.enable`.
    pub fn shut_down(&mut self, now: Now) {
        if let Some(lifecycle) = &mut self.lifecycle {
            if self
                .controller_config
                .broker
                .identity
                .controlled_shutdown_enable
            {
                lifecycle.shut_down();
            } else {
                lifecycle.stop();
            }
        }
        self.shutdown_limit = Some(now.mono + MAX_SHUTDOWN_TIME);
        self.shutdown_deadline = Some(now.mono + SHUTDOWN_TIMEOUT);
    }

    /// Whether the controlled shutdown has ended: with the controller's consent, or at the time limit.
    #[must_use]
    pub fn is_shut_down(&self, now: Now) -> bool {
        let is_late = self.shutdown_deadline.is_some_and(|at| now.mono >= at);
        is_late || self.lifecycle.as_ref().is_none_or(Lifecycle::is_shut_down)
    }

    /// Resigns as leader of the quorum, so that the other voters elect a new one without waiting for a timeout.
    /// Call [`Self::turn`] afterwards.
    pub fn resign(&mut self, now: Now) {
        let is_approved = self.lifecycle.as_ref().is_none_or(Lifecycle::is_shut_down);
        if self.shutdown_deadline.take().is_some() && !is_approved {
            tracing::warn!(
                "No controller has approved the controlled shutdown in time. The partitions of this broker get new \
                 leaders when a controller fences it."
            );
        }
        self.raft.handle(now.mono, Input::Resign);
    }

    /// Whether this node has resigned and some voters have not acknowledged that yet.
    #[must_use]
    pub fn is_resigning(&self) -> bool {
        self.raft.is_resigning()
    }

    /// Whether the broker is registered and unfenced.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.lifecycle.as_ref().is_none_or(Lifecycle::is_running)
    }

    /// The leader epoch of this node's controller; `None` if it is not active.
    #[must_use]
    pub fn leads(&self) -> Option<LeaderEpoch> {
        self.leading.as_ref().map(|leading| leading.epoch)
    }

    /// The voters, as far as this node knows them.
    pub fn voters(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.raft.voters().iter().map(|voter| voter.id)
    }

    /// Id of the directory that holds the metadata log.
    #[must_use]
    pub const fn directory(&self) -> Uuid {
        self.raft.local().directory
    }

    /// The committed image.
    #[must_use]
    pub const fn image(&self) -> &Image {
        &self.committed
    }

    /// Starts one task that is due: the controller's activation, a request to the controller, or a tick. Returns
    /// whether any was.
    fn start_due_task(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        if self.leading.is_none()
            && let Some(epoch) = self.raft.append_epoch()
        {
            self.lead(now, epoch)?;
            return Ok(true);
        }
        // The heartbeat goes before the tick: after a pause of this process, its own broker's session must not
        // expire before the heartbeat is processed.
        if self.send_lifecycle_request(now)?
            || self.send_pending_commands(now)?
            || self.register(now)
            || self.probe_all(now)
            || self.request_voter_change(now)?
        {
            return Ok(true);
        }
        let controller = self.leading.as_ref().map(|leading| &leading.controller);
        let due = controller.and_then(Controller::next_deadline);
        if due.is_some_and(|deadline| now.mono >= deadline) {
            self.decide(now, Tick, Requester::Nobody, |()| None)?;
            return Ok(true);
        }
        Ok(false)
    }

    /// Syncs the metadata log if `raft` has asked for that, and returns whether it had. A turn does this last, when
    /// there is nothing else to do, so that all its records share one sync.
    fn sync_log(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        let is_due = std::mem::take(&mut self.is_sync_due);
        if is_due {
            let end = with_reserve(&mut self.reserve, now, || self.log.sync())?;
            self.raft.handle(now.mono, Input::Synced { end });
        }
        Ok(is_due)
    }

    fn carry_out(&mut self, now: Now, order: RaftOutput) -> Result<(), MetadataLogError> {
        match order {
            RaftOutput::PersistElection(election) => {
                let form = match self.log.voters() {
                    Some(_) => FileVersion::WithDirectories,
                    None => FileVersion::WithVoters(
                        self.raft.voters().iter().map(|voter| voter.id).collect(),
                    ),
                };
                with_reserve(&mut self.reserve, now, || {
                    quorum_state::store(&*self.fs, &self.state_file, &election, &form)
                })?;
                self.raft.handle(now.mono, Input::ElectionPersisted);
            }
            RaftOutput::AppendLeaderChange {
                epoch,
                leader,
                voters,
                granting_voters,
            } => {
                self.begin_epoch(now, epoch, leader, &voters, &granting_voters)?;
            }
            RaftOutput::SyncLog => self.is_sync_due = true,
            RaftOutput::HighWatermark(end) => self.commit(now, end)?,
            RaftOutput::BecameLeader { .. } => self.note_leader(self.controller_config.node_id()),
            RaftOutput::BecameFollower { leader, .. } => {
                self.note_leader(leader);
                self.heartbeat_now(now);
            }
            RaftOutput::BecameUnattached { .. } => self.note_leader(BrokerId::NONE),
            RaftOutput::Resigned { .. } => {
                self.step_down(now);
                self.note_leader(BrokerId::NONE);
            }
            RaftOutput::AppendFetched { id, max_epoch, .. } => {
                self.append_fetched(now, id, max_epoch)?;
            }
            RaftOutput::Truncate { to } => {
                self.replayed = None;
                let end = self.log.truncate(now, to)?;
                self.raft.handle(now.mono, Input::Truncated { end });
            }
            RaftOutput::StoreSnapshotPart {
                id,
                snapshot,
                position,
            } => self.store_snapshot_part(now, id, snapshot, position)?,
            RaftOutput::InstallSnapshot { snapshot } => self.install_snapshot(now, snapshot)?,
            RaftOutput::Send { id, to, request } => self.send(now, id, to, request),
            RaftOutput::Respond { token, response } => self.respond(token, response)?,
            RaftOutput::Fault(fault @ RaftFault::TruncationBelowHighWatermark { .. }) => {
                return Err(MetadataLogError::Quorum(fault));
            }
            RaftOutput::Fault(fault @ RaftFault::ConflictingLeader { .. }) => {
                self.report_conflict(now.mono, &fault);
                self.outputs.push(QuorumOutput::Conflict(fault));
            }
        }
        Ok(())
    }

    /// Appends the LeaderChange batch that begins an epoch. In an empty log the batch has the formatted voter set
    /// too, so that the log alone names the voters.
    fn begin_epoch(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        leader: BrokerId,
        voters: &[BrokerId],
        granting_voters: &[BrokerId],
    ) -> Result<(), MetadataLogError> {
        let offset = self.log.log().log_end_offset();
        let formatted = self
            .log
            .voters()
            .filter(|_| offset == Offset(0))
            .map(|voters| voters.record.clone());
        let batch = quorum_state::leader_change(
            (leader, voters, granting_voters),
            formatted.as_ref(),
            offset,
            epoch,
            now.wall,
        )?;
        let end = with_reserve(&mut self.reserve, now, || {
            self.log.append_batch(now, epoch, &batch)
        })?;
        self.raft.handle(now.mono, Input::Appended { end, epoch });
        if let Some(record) = formatted {
            let offset = end.plus(-1);
            let keys = voter_keys(&record);
            self.log.set_voters(LoggedVoters { offset, record });
            self.raft.handle(
                now.mono,
                Input::VotersAppended {
                    offset,
                    voters: keys,
                },
            );
        }
        Ok(())
    }
}

/// Runs `work`, which writes to the metadata log's disk. If the disk is full, releases the reserved space and
/// runs it again.
fn with_reserve<T>(
    reserve: &mut ReservedSpace,
    now: Now,
    mut work: impl FnMut() -> Result<T, MetadataLogError>,
) -> Result<T, MetadataLogError> {
    match work() {
        Err(error) if error.is_no_space() && reserve.release(now.mono) => work(),
        outcome => outcome,
    }
}

/// How long a controlled shutdown waits for a controller that does not answer.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits for a controller that answers but does not approve, as in Apache Kafka.
const MAX_SHUTDOWN_TIME: Duration = Duration::from_secs(300);

/// The facts about this node that its requests to quorum members contain.
fn encoder(start: &QuorumStart) -> RequestEncoder {
    let listener = start
        .controller
        .iter()
        .flat_map(|own| &own.listeners)
        .next();
    RequestEncoder {
        cluster_id: start.cluster_id.clone(),
        listener: listener.map(|it| it.name.clone()).unwrap_or_default(),
        address: listener.map(|it| Address {
            host: it.host.clone(),
            port: it.port,
        }),
        max_bytes: start.config.quorum.fetch_max_bytes,
        max_snapshot_bytes: start.config.quorum.fetch_snapshot_max_bytes,
    }
}

/// This node's replica key, and the voters before the first record of the log: those of the newest snapshot, else
/// the configured ones, else this node alone if its configuration lets it create a cluster.
fn initial_voters(
    config: &BrokerConfig,
    log: &MetadataLog,
    directory: Uuid,
) -> (ReplicaKey, Vec<ReplicaKey>) {
    let local = ReplicaKey {
        id: config.identity.node_id,
        directory,
    };
    let first = log.voter_sets().first();
    if let Some(first) = first.filter(|first| first.offset == Offset::NONE) {
        return (local, voter_keys(&first.record));
    }
    let configured = config.quorum.voters.iter();
    let configured: Vec<_> = configured
        .map(|voter| ReplicaKey::without_directory(voter.id))
        .collect();
    let founds_cluster = configured.is_empty() && first.is_none() && is_sole_voter(config);
    let founder = founds_cluster.then(|| ReplicaKey::without_directory(local.id));
    (local, configured.into_iter().chain(founder).collect())
}

fn voter_keys(record: &VotersRecord<'_>) -> Vec<ReplicaKey> {
    let key = |voter: &voters_record::Voter<'_>| ReplicaKey {
        id: BrokerId(voter.voter_id),
        directory: voter.voter_directory_id,
    };
    record.voters.iter().map(key).collect()
}

fn timing(config: &BrokerConfig) -> Timing {
    let millis = |ms: i32| Duration::from_millis(ms.saturate());
    Timing {
        election_timeout: millis(config.quorum.election_timeout_ms),
        fetch_timeout: millis(config.quorum.fetch_timeout_ms),
        election_backoff_max: millis(config.quorum.election_backoff_max_ms),
        request_timeout: millis(config.quorum.request_timeout_ms),
        retry_backoff: millis(config.quorum.retry_backoff_ms),
        ..Timing::default()
    }
}
