//! Opens the metadata log, and restores this node's state in the quorum from it.

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use ottla_config::{BrokerConfig, FastFailover};
use ottla_links::{Address, Links};
use ottla_metadata::{Bootstrap, Consent, ControllerConfig, RegisterBroker, RegisterController};
use ottla_raft::{Raft, RaftStart, ReplicaKey};
use ottla_storage::fs::FileSystem;
use ottla_types::{LeaderEpoch, Mono, Now, Offset, Saturate, Uuid};
use tracing::info;

use super::{
    lifecycle::Lifecycle,
    liveness::Liveness,
    log::{METADATA_DIRECTORY, MetadataLog, MetadataLogError},
    members::Members,
    metrics::ControllerCounts,
    problems::Problems,
    quorum::Quorum,
    quorum_state,
    raft_wire::RequestEncoder,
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
    /// Puts this node's consent to fast failover into its registrations, and logs the parts that are turned off.
    fn register_consent(&mut self, failover: &FastFailover) {
        let consent = Consent::of_config(failover).with_log_comparison();
        let broker = self.broker.iter_mut().map(|it| &mut it.incarnation_id);
        let controller = self.controller.iter_mut().map(|it| &mut it.incarnation_id);
        for id in broker.chain(controller) {
            *id = consent.stamp(*id);
        }
        if !failover.explicit_keys.is_empty() && !is_sole_voter(&self.config) {
            info!(
                "These timeouts are set explicitly, so fast failover does not shorten them: {}",
                failover.explicit_keys.join(", ")
            );
        }
    }
}

impl Quorum {
    /// Opens the metadata log and joins the quorum.
    ///
    /// # Errors
    /// When the metadata log or `quorum-state` cannot be read.
    pub fn open(mut start: QuorumStart, now: Now) -> Result<Self, MetadataLogError> {
        let failover = start.config.fast_failover();
        start.register_consent(&failover);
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
        let seed = u64::from_be_bytes([a, b, c, d, e, f, g, h]);
        let mut raft = Raft::new(RaftStart {
            now: now.mono,
            local,
            voters,
            voter_changes,
            election,
            log: log.state(),
            timing: timing(&start.config),
            seed,
        });
        raft.set_detection(detection(&failover));
        let encoder = encoder(&start);
        let lifecycle = start.broker.map(|it| lifecycle(&start.config, it));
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
