//! Opens the metadata log, and restores this node's state in the quorum from it.

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use ottla_config::{BrokerConfig, FastFailover};
use ottla_interbroker::{Address, Links};
use ottla_metadata::{
    Bootstrap, Consent, ControllerConfig, Image,
    commands::{RegisterBroker, RegisterController},
};
use ottla_raft::machine::{ElectionState, FirstElection, LostRecords, Raft, RaftStart, ReplicaKey};
use ottla_storage::fs::FileSystem;
use ottla_types::{BrokerId, LeaderEpoch, Mono, Now, Offset, Saturate, Uuid, is_loopback};
use tracing::{info, warn};

use super::{
    continuity::Continuity,
    lifecycle::Lifecycle,
    liveness::Liveness,
    log::{MetadataLog, MetadataLogError},
    members::Members,
    metrics::ControllerCounts,
    problems::Problems,
    quorum::Quorum,
    raft_wire::RequestEncoder,
    recovery::{Recovery, StoredLog},
    reserve::{ReservedSpace, with_reserve},
    settings::{detection, is_sole_voter, timing},
    voters::voter_keys,
};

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

impl QuorumStart {
    /// Puts this node's consent to fast failover into its registrations.
    fn register_consent(&mut self, failover: &FastFailover) {
        let consent = Consent::of_config(failover)
            .with_log_comparison()
            .with_deleted_topics()
            .with_queues();
        let broker = self.broker.iter_mut().map(|it| &mut it.incarnation_id);
        let controller = self.controller.iter_mut().map(|it| &mut it.incarnation_id);
        for id in broker.chain(controller) {
            *id = consent.stamp(*id);
        }
    }

    const fn timer_seed(&self) -> u64 {
        let [a, b, c, d, e, f, g, h, ..] = self.seed;
        u64::from_be_bytes([a, b, c, d, e, f, g, h])
    }
}

impl Quorum {
    /// Opens the metadata log and joins the quorum.
    ///
    /// # Errors
    /// When the files cannot be used or have an unknown version, or when the log of the only voter is damaged.
    pub fn open(mut start: QuorumStart, now: Now) -> Result<Self, MetadataLogError> {
        let failover = start.config.fast_failover();
        start.register_consent(&failover);
        let mut reserve = ReservedSpace::find(&start.fs, &start.directory);
        let mut recovery = Recovery::new(&start)?;
        let stored = with_reserve(&mut reserve, now, || recovery.open_log(now))?;
        let Recovery { vote, end_mark, .. } = recovery;
        let lost = end_mark
            .as_ref()
            .and_then(|it| it.lost_after(stored.log.end()));
        let seed = start.timer_seed();
        stored.log.check_state()?;
        let mut raft = start_raft(&start, &stored, vote.state(), lost, now);
        let StoredLog {
            log,
            committed,
            replayed,
        } = stored;
        let mut members = Members::new(&start.config);
        if let Some(voters) = log.voters() {
            members.learn_voters(&voters.record);
        }
        raft.set_detection(detection(&failover));
        let encoder = encoder(&start);
        let lifecycle = start.broker.map(|it| lifecycle(&start.config, it));
        let mut quorum = Self {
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
            failover,
            liveness: Liveness::new(!seed),
            leader_address: None,
            replaced_leader: None,
            replayed: Some(replayed),
            has_caught_up: false,
            register_at: Mono(0),
            voter_change_at: Mono(0),
            unprobed_since: None,
            reported_in_epoch: LeaderEpoch::NONE,
            continuity: Continuity::load(&*start.fs, &log)?,
            fs: start.fs,
            end_mark,
            lacked_records: false,
            heartbeat_arrivals: BTreeMap::new(),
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
        };
        // The copy of the vote shows that the mark is current, so it is written second.
        quorum.mark_end(now)?;
        if let Some(election) = vote.state().filter(|_| vote.original != vote.copy) {
            quorum.store_election(now, &election)?;
        }
        if !quorum.failover.explicit_keys.is_empty() && !quorum.is_sole_voter() {
            info!(
                "These timeouts are set explicitly, so fast failover does not shorten them: {}",
                quorum.failover.explicit_keys.join(", ")
            );
        }
        Ok(quorum)
    }
}

fn lifecycle(config: &BrokerConfig, registration: RegisterBroker) -> Lifecycle {
    let interval = Duration::from_millis(config.identity.heartbeat_interval_ms.max(1).saturate());
    let report_limit = Duration::from_millis(config.logs.dir_failure_timeout_ms.saturate());
    Lifecycle::new(registration, interval, report_limit)
}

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

fn start_raft(
    start: &QuorumStart,
    stored: &StoredLog,
    election: Option<ElectionState>,
    lost: Option<LostRecords>,
    now: Now,
) -> Raft {
    let (config, id) = (&start.config, start.config.identity.node_id);
    let (mut voters, voter_changes) = voter_history(config, &stored.log);
    if voters.is_empty() && voter_changes.is_empty() && is_sole_voter(config) {
        if has_led_alone(id, &stored.replayed, election) {
            voters.push(ReplicaKey::without_directory(id));
        } else {
            warn!(
                "This controller was formatted to join a quorum, but controller.quorum.bootstrap.servers names no other \
                 node. It waits until a leader contacts it. List the other controllers there; or, to start a new \
                 cluster, format empty directories with --standalone."
            );
        }
    }
    let initial = RaftStart {
        now: now.mono,
        local: ReplicaKey {
            id,
            directory: start.directory_id,
        },
        voters,
        voter_changes,
        election: election.unwrap_or_default(),
        log: stored.log.state(),
        timing: timing(config),
        seed: start.timer_seed(),
    };
    let has_peers = may_have_peers(config);
    let mut raft = Raft::with_precautions(initial, lost, FirstElection::Guarded { has_peers });
    let has_run = lost.is_some() || raft.log_end() > Offset(0);
    if election.is_none() && has_run && raft.is_voter() && raft.voters().len() > 1 {
        info!(
            "The vote in quorum-state is lost. This voter asks the others for their epochs before it takes part."
        );
        raft.recover_lost_vote();
    }
    raft
}

/// Whether the configuration provides for other nodes: this node is no broker, it names other controllers, or its own
/// controller has an address for other hosts.
fn may_have_peers(config: &BrokerConfig) -> bool {
    let voters = config.quorum.voters.iter().map(|it| it.host.as_str());
    let advertised = config.listeners.advertised.iter();
    let own = advertised.filter(|it| config.listeners.is_controller(&it.listener));
    let mut hosts = voters.chain(own.filter_map(|it| it.host.as_deref()));
    !config.identity.roles.broker || !is_sole_voter(config) || hosts.any(|it| !is_loopback(it))
}

/// Whether a log without a voter set is that of a cluster whose only controller is this node. Such a log was begun with
/// `controller.quorum.voters`, or by an earlier release.
fn has_led_alone(id: BrokerId, image: &Image, election: Option<ElectionState>) -> bool {
    image.position().offset >= Offset(0)
        && image.cluster().controllers().all(|it| it.id == id)
        && election.and_then(|it| it.leader).is_none_or(|it| it == id)
}

/// A voter set, and its later changes with their offsets.
type VoterHistory = (Vec<ReplicaKey>, Vec<(Offset, Vec<ReplicaKey>)>);

/// The voters of the newest snapshot, or else the configured ones, and their changes in the log.
pub(crate) fn voter_history(config: &BrokerConfig, log: &MetadataLog) -> VoterHistory {
    let sets = log.voter_sets().iter();
    let mut sets = sets
        .map(|it| (it.offset, voter_keys(&it.record)))
        .peekable();
    let configured = config
        .quorum
        .voters
        .iter()
        .map(|it| ReplicaKey::without_directory(it.id));
    let first = sets.next_if(|(offset, _)| *offset == Offset::NONE);
    (
        first.map_or_else(|| configured.collect(), |(_, voters)| voters),
        sets.collect(),
    )
}
