//! [`Quorum`]: the state of this node in the metadata quorum, and the calls that only read it or report a fact.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use ottla_config::FastFailover;
use ottla_interbroker::{Address, LinkEvent, LinkId, LinkOrder, Links};
use ottla_metadata::{Controller, ControllerConfig, Image, commands::RegisterController};
use ottla_protocol::messages::voters_record;
use ottla_raft::machine::{Fault as RaftFault, Raft, RequestId};
use ottla_storage::fs::FileSystem;
use ottla_types::{BrokerEpoch, BrokerId, LeaderEpoch, Mono, Now, Offset, RequestToken, Uuid};

use super::{
    command::MetadataReply,
    continuity::Continuity,
    end_mark::EndMark,
    forwarding::{PendingCommand, RequestContext, Requester},
    lifecycle::Lifecycle,
    liveness::Liveness,
    log::MetadataLog,
    log_cut::LogCut,
    members::Members,
    metrics::ControllerCounts,
    probes::HeartbeatArrivals,
    problems::Problems,
    raft_wire::RequestEncoder,
    reserve::ReservedSpace,
};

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

/// This node's part in the metadata quorum.
#[derive(Debug)]
pub struct Quorum {
    pub(crate) fs: Arc<dyn FileSystem>,
    /// `None` on a node that is only a broker.
    pub(crate) end_mark: Option<EndMark>,
    /// Whether the log lacked lost records after the previous turn.
    pub(crate) lacked_records: bool,
    pub(crate) log: MetadataLog,
    pub(crate) continuity: Continuity,
    /// Whether `raft` has asked for a sync of the log.
    pub(crate) is_sync_due: bool,
    pub(crate) reserve: ReservedSpace,
    pub(crate) raft: Raft,
    pub(crate) controller_config: ControllerConfig,
    pub(crate) seed: [u8; 32],
    pub(crate) committed: Image,
    pub(crate) high_watermark: Offset,
    pub(crate) leading: Option<Leading>,
    pub(crate) uncommitted: VecDeque<UncommittedDecision>,
    pub(crate) lifecycle: Option<Lifecycle>,
    pub(crate) registration: Option<RegisterController>,
    /// Earliest time of the next registration with an active controller on another node, while the metadata lacks
    /// this controller.
    pub(crate) register_at: Mono,
    /// Earliest time of the next request for a change of the voter set, if this node wants one.
    pub(crate) voter_change_at: Mono,
    /// When this node became the active controller, until it has probed whether the brokers are alive.
    pub(crate) unprobed_since: Option<Mono>,
    /// The last epoch whose leader has received this voter's endpoints and directory id.
    pub(crate) reported_in_epoch: LeaderEpoch,
    pub(crate) outputs: Vec<QuorumOutput>,
    /// The newest committed image, if the caller has not received it yet.
    pub(crate) unpublished: Option<Image>,
    /// Whether this node has once had all that the leader had committed (Q4).
    pub(crate) has_caught_up: bool,
    /// Offset of the last record in the image that this broker has published.
    pub(crate) published: Offset,
    /// The image of all records that the log had when it was opened, kept until it is known that they are
    /// committed. It saves a second replay.
    pub(crate) replayed: Option<Image>,
    pub(crate) links: Links<Purpose, RequestContext>,
    pub(crate) members: Members,
    pub(crate) encoder: RequestEncoder,
    /// Records or snapshot bytes of the response that `raft` is processing.
    pub(crate) received: Option<(RequestId, Vec<u8>)>,
    /// Requests of other members that are not answered yet, with the most bytes that each accepts.
    pub(crate) unanswered: BTreeMap<RequestToken, usize>,
    /// Commands that wait until an active controller is known.
    pub(crate) pending_commands: VecDeque<PendingCommand>,
    /// When they are sent to the active controller again.
    pub(crate) retry_commands_at: Mono,
    /// When a node in controlled shutdown stops without the controller's consent.
    pub(crate) shutdown_deadline: Option<Mono>,
    /// The latest time to which the controller's answers can extend that. Set once the node is stopping.
    pub(crate) shutdown_limit: Option<Mono>,
    pub(crate) problems: Problems,
    pub(crate) decisions: ControllerCounts,
    /// When this node last led the quorum or fetched from its leader; at first, the time of the first turn.
    pub(crate) leader_seen_at: Option<Mono>,
    /// Whether no leader has been reachable for longer than a failover. Raft names the old one until the next epoch.
    pub(crate) is_leader_lost: bool,
    pub(crate) failover: FastFailover,
    pub(crate) liveness: Liveness,
    /// The recent heartbeats that this node has received as the active controller.
    pub(crate) heartbeat_arrivals: BTreeMap<BrokerId, HeartbeatArrivals>,
    /// Address of the last known leader, if that is another node.
    pub(crate) leader_address: Option<Address>,
    /// The silent leader that this node has replaced, until its controller is active.
    pub(crate) replaced_leader: Option<BrokerId>,
}

#[derive(Debug)]
pub(crate) struct Leading {
    pub(crate) epoch: LeaderEpoch,
    pub(crate) controller: Controller,
    /// Endpoints and directory ids that the voters of `controller.quorum.voters` have reported to this leader.
    pub(crate) voters: BTreeMap<BrokerId, voters_record::Voter<'static>>,
    pub(crate) suspicions: crate::decisions::Suspicions,
}

/// A decision of the active controller whose records are not committed yet.
#[derive(Debug)]
pub(crate) struct UncommittedDecision {
    /// Offset after its last record: the decision is committed when the high watermark reaches it.
    pub(crate) end: Offset,
    pub(crate) requester: Requester,
    pub(crate) reply: Option<MetadataReply>,
    /// The controller's image with all records before `end`.
    pub(crate) image: Image,
}

/// The use of a connection. Responses arrive in the order of the requests, so requests that may wait long have a
/// connection of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    /// Requests of the quorum protocol, one at a time.
    Raft,
    /// Registrations and heartbeats of a broker.
    Heartbeats,
    /// A controller's own registration and changes of the voter set.
    Membership,
    /// Commands for the controller.
    Commands,
    /// Forwarded requests of clients, which must not delay ISR changes.
    Envelopes,
    /// The active controller's test whether a broker is alive.
    Probe,
}

impl Quorum {
    /// The end that was truncated when the metadata log was opened, for the caller to report. `None` after the
    /// first call.
    pub fn take_cut(&mut self) -> Option<LogCut> {
        self.log.take_cut()
    }

    /// Processes an event of a connection to another node. Call [`Self::turn`] afterwards.
    pub fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        if matches!(event, LinkEvent::Closed) {
            self.heartbeat_now(now);
            self.continuity.doubt();
        }
        self.links.on_event(now.mono, link, event);
    }

    /// Sends the next heartbeat at once: the active controller may have lost the connection to this broker, or be
    /// another node than before.
    pub(crate) fn heartbeat_now(&mut self, now: Now) {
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

    /// The image of all records that the metadata log had when it was opened, committed or not. `None` once the quorum
    /// has taken it over.
    #[must_use]
    pub const fn stored_image(&self) -> Option<&Image> {
        self.replayed.as_ref()
    }

    /// Registers other listeners for this broker. Call [`Self::turn`] afterwards.
    pub fn advertise(&mut self, listeners: Vec<ottla_metadata::state::Endpoint>) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.advertise(listeners);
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

    /// Panics if an invariant of Raft, the committed image or the active controller is broken. For the simulation.
    pub fn check_invariants(&self) {
        self.raft.check_invariants();
        self.committed.check_invariants();
        if let Some(leading) = &self.leading {
            leading.controller.check_invariants();
        }
    }
}
