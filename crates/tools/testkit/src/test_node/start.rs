//! Starting and stopping a [`TestNode`].

use std::{
    cell::Cell,
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_config::{BrokerConfig, ConfigError, Sources};
use ottla_metadata::{
    commands::{RegisterBroker, RegisterController},
    state::{Endpoint, supported_features},
};
use ottla_node::{
    ConnectionFacts, Directories, DirectoryError, FormatError, Messenger, Node, open_storage,
};
use ottla_quorum::{MetadataLogError, Quorum, QuorumStart};
use ottla_security::Identity;
use ottla_storage::{broker::directory::DirectoryError as StorageError, fs::FileSystem};
use ottla_types::{BrokerEpoch, Mono, Now, Uuid, WallMs};

use super::{Hold, Loopback, TestNode, disks::Disks};

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum StartError {
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Metadata(#[from] MetadataLogError),
    #[error("the broker was not unfenced in time")]
    Fenced,
}

/// The wall clock at the beginning of a test.
const START_MS: i64 = 1_700_000_000_000;
/// A start fails if the broker is not unfenced after this time.
const START_LIMIT: Duration = Duration::from_secs(60);

/// A configuration of a single node with `overrides`. Its defaults suit tests: `__consumer_offsets` has two partitions,
/// and the controller writes no periodic records.
///
/// # Panics
/// When a value is invalid.
#[must_use]
pub fn config(overrides: &[(&str, &str)]) -> BrokerConfig {
    let defaults = [
        ("offsets.topic.num.partitions", "2"),
        ("transaction.state.log.num.partitions", "2"),
        ("share.coordinator.state.topic.num.partitions", "2"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("metadata.max.idle.interval.ms", "0"),
        ("ottla.journal.bytes", "0"),
        ("ottla.deleted.topic.retention.ms", "0"),
    ];
    let sources = Sources {
        overrides: defaults
            .iter()
            .chain(overrides)
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect(),
        default_log_dir: "/data".to_owned(),
        ..Sources::default()
    };
    let loaded: Result<_, ConfigError> = sources.load();
    loaded.expect("a good configuration").config
}

impl TestNode {
    /// Starts a node, formats empty log directories, and lets time pass until the broker is unfenced.
    ///
    /// # Errors
    /// When a log directory or the metadata log cannot be used, or the broker is not unfenced in time.
    pub fn start(fs: Arc<dyn FileSystem>, config: BrokerConfig) -> Result<Self, StartError> {
        let now = Now {
            mono: Mono(0),
            wall: WallMs(START_MS),
        };
        Self::start_at(fs, config, now)
    }

    /// Like [`Self::start`], with the clocks at `now`.
    ///
    /// # Errors
    /// When a log directory or the metadata log cannot be used, or the broker is not unfenced in time.
    pub fn start_at(
        fs: Arc<dyn FileSystem>,
        config: BrokerConfig,
        now: Now,
    ) -> Result<Self, StartError> {
        let mut node = Self::open(fs, config, now)?;
        node.become_unfenced()?;
        Ok(node)
    }

    /// Like [`Self::start`], with outputs of these kinds held back from the beginning.
    ///
    /// # Errors
    /// When a log directory or the metadata log cannot be used, or the broker is not unfenced in time.
    pub fn start_holding(
        fs: Arc<dyn FileSystem>,
        config: BrokerConfig,
        kinds: &[Hold],
    ) -> Result<Self, StartError> {
        let now = Now {
            mono: Mono(0),
            wall: WallMs(START_MS),
        };
        let mut node = Self::open(fs, config, now)?;
        kinds.iter().for_each(|kind| node.hold(*kind));
        node.become_unfenced()?;
        Ok(node)
    }

    /// Opens the files of a node, without registering the broker.
    pub(crate) fn open(
        fs: Arc<dyn FileSystem>,
        config: BrokerConfig,
        now: Now,
    ) -> Result<Self, StartError> {
        let start = start_number();
        let opened = open_storage(&fs, &config, Some(CLUSTER), now.wall, start)?;
        let directories = Directories::new(
            fs,
            opened.directories,
            opened.unusable.into_iter().map(|(path, _)| path).collect(),
            &config,
            start,
        )?;
        let mut seed = [9; 32];
        let (front, _) = seed.split_at_mut(8);
        front.copy_from_slice(&start.to_be_bytes());
        let mut incarnation = [5; 16];
        let (front, _) = incarnation.split_at_mut(8);
        front.copy_from_slice(&start.to_be_bytes());
        let incarnation_id = Uuid(incarnation);
        let roles = &config.identity.roles;
        let mut quorum = Quorum::open(
            QuorumStart {
                fs: directories.file_system(),
                directory: Path::new(&config.metadata_log.dir).to_owned(),
                directory_id: opened.metadata_id,
                cluster_id: CLUSTER.to_owned(),
                bootstrap: opened.bootstrap,
                broker: roles
                    .broker
                    .then(|| broker_registration(&config, &directories, incarnation_id)),
                controller: roles.controller.then(|| RegisterController {
                    controller: config.identity.node_id,
                    incarnation_id,
                    listeners: vec![controller_endpoint(&config)],
                    features: supported_features(),
                }),
                config: config.clone(),
                seed,
            },
            now,
        )?;
        directories.use_removals(quorum.removals());
        if directories.may_have_outdated_metadata() {
            quorum.doubt_log();
        }
        if directories.had_partitions() {
            quorum.expect_existing_log();
        }
        Ok(Self {
            fetchers: BTreeMap::new(),
            messenger: Messenger::new(&config),
            node: Arc::new(Node::new(
                CLUSTER.to_owned(),
                config,
                directories,
                Arc::default(),
                start,
            )),
            quorum,
            now,
            identity: Identity::anonymous(),
            connection: ConnectionFacts {
                id: 1,
                listener: "PLAINTEXT".into(),
                is_controller: false,
                local: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 9092),
                peer: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 50_000),
                client_id: OnceLock::new(),
                broker: Arc::default(),
            },
            orders: VecDeque::new(),
            held: BTreeMap::new(),
            parked: BTreeMap::new(),
            answers: BTreeMap::new(),
            next_token: 1,
            tick: None,
            tick_requests: 0,
            metadata_fault: None,
            fatal: None,
            client_id: "test".to_owned(),
            peers: ConnectionFacts {
                id: 2,
                listener: "CONTROLLER".into(),
                is_controller: true,
                local: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 9093),
                peer: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 50_001),
                client_id: OnceLock::new(),
                broker: Arc::default(),
            },
            link_orders: Vec::new(),
            loopback: None,
            holds_logs: false,
            holds_turn: false,
            resigned_at: None,
            disks: Disks::default(),
        })
    }

    fn become_unfenced(&mut self) -> Result<(), StartError> {
        self.loopback = Some(Loopback::default());
        let limit = self.now.mono + START_LIMIT;
        // Housekeeping may write the checkpoint files before any log is open.
        self.checkpoint()?;
        loop {
            self.turn_quorum();
            self.settle();
            if let Some(fault) = self.metadata_fault.take() {
                return Err(fault.into());
            }
            if self.quorum.is_running() {
                self.node
                    .directories()
                    .mark_strays(&self.node.image(), self.node.node_id())?;
                return Ok(());
            }
            let due = self.quorum.next_deadline().unwrap_or(limit);
            if due >= limit {
                return Err(StartError::Fenced);
            }
            self.set_mono(due);
        }
    }

    /// Begins a controlled shutdown. It continues as time passes, until [`Self::has_stopped`].
    pub(crate) fn begin_stop(&mut self) {
        self.quorum.shut_down(self.now);
        self.turn_quorum();
        self.settle();
    }

    /// Resigns as the leader of the metadata quorum.
    pub(crate) fn resign(&mut self) {
        self.quorum.resign(self.now);
        self.turn_quorum();
        self.settle();
    }

    /// Whether the controlled shutdown is complete. Then resigns, and waits until the other voters know.
    pub(crate) fn has_stopped(&mut self) -> bool {
        if self.resigned_at.is_none() && self.quorum.is_shut_down(self.now) {
            self.resigned_at = Some(self.now.mono);
            self.resign();
        }
        let is_late = |since: Mono| self.now.mono.since(since) >= RESIGNATION_TIMEOUT;
        let is_over = |since| is_late(since) || !self.quorum.is_resigning();
        self.resigned_at.is_some_and(is_over)
    }

    /// Stops the node after a controlled shutdown.
    ///
    /// # Errors
    /// When a log or a checkpoint cannot be written. The next start then recovers the logs.
    pub fn stop(mut self) -> Result<(), DirectoryError> {
        self.quorum.shut_down(self.now);
        for _ in 0..100 {
            self.turn_quorum();
            self.settle();
            if self.quorum.is_shut_down(self.now) || self.metadata_fault.is_some() {
                break;
            }
            if let Some(due) = self.quorum.next_deadline() {
                self.set_mono(due);
            }
        }
        self.node.close()
    }
}

/// How long a node that stops waits until the other voters know that it has resigned.
const RESIGNATION_TIMEOUT: Duration = Duration::from_secs(1);

/// Id of the cluster.
pub(crate) const CLUSTER: &str = "4L6g3nShT-eMCtK--X86sw";

/// The number of this start within its thread. Each test has its own thread, so the numbers are the same in each run.
fn start_number() -> u64 {
    STARTS.set(STARTS.get() + 1);
    STARTS.get()
}

/// Sets the number of the last start of this thread, so that the following starts are the same in each repetition.
pub(crate) fn number_starts_from(number: u64) {
    STARTS.set(number);
}

thread_local! {
    static STARTS: Cell<u64> = const { Cell::new(0) };
}

fn endpoint(name: &str, port: u16) -> Endpoint {
    Endpoint {
        name: name.to_owned(),
        host: "localhost".to_owned(),
        port,
        security_protocol: 0,
    }
}

/// The endpoint of this node's controller in `controller.quorum.voters`.
fn controller_endpoint(config: &BrokerConfig) -> Endpoint {
    let mut voters = config.quorum.voters.iter();
    let own = voters.find(|voter| voter.id == config.identity.node_id);
    match own {
        Some(voter) => Endpoint {
            host: voter.host.clone(),
            ..endpoint("CONTROLLER", voter.port)
        },
        None => endpoint("CONTROLLER", 9093),
    }
}

/// The host that a broker registers: that of its controller, or else that of its first listener.
fn broker_host(config: &BrokerConfig) -> String {
    let listener = config.listeners.listeners.first();
    let host = listener.and_then(|listener| listener.host.clone());
    host.filter(|_| !config.identity.roles.controller)
        .unwrap_or_else(|| controller_endpoint(config).host)
}

fn broker_registration(
    config: &BrokerConfig,
    directories: &Directories,
    incarnation_id: Uuid,
) -> RegisterBroker {
    RegisterBroker {
        cluster_id: CLUSTER.to_owned(),
        broker: config.identity.node_id,
        incarnation_id,
        listeners: vec![Endpoint {
            host: broker_host(config),
            ..endpoint("PLAINTEXT", 9092)
        }],
        features: supported_features(),
        rack: None,
        log_dirs: directories
            .online()
            .map(|directory| directory.id())
            .collect(),
        previous_broker_epoch: directories.previous_epoch().unwrap_or(BrokerEpoch::NONE),
    }
}

#[cfg(test)]
mod tests {
    use ottla_storage::fs::MemoryFileSystem;

    use super::*;

    #[test]
    fn a_stop_before_the_recovery_of_logs_is_not_clean() {
        let disk = Arc::new(MemoryFileSystem::new());
        let config = config(&[]);
        let data = config.logs.dirs.first().expect("a directory").clone();
        let is_clean = || {
            disk.metadata(&Path::new(&data).join(".kafka_cleanshutdown"))
                .is_ok()
        };
        let mut node = TestNode::start(disk.clone(), config.clone()).expect("a start");
        node.create_topic("t", 1, &[]);
        let now = node.now();
        drop(node);

        // The node stops before it has an image with its partitions.
        let node = TestNode::open(disk.clone(), config.clone(), now).expect("a start");
        node.node().close().expect("a stop");
        assert!(!is_clean());
        drop(node);

        let node = TestNode::start(disk.clone(), config).expect("a start");
        node.stop().expect("a stop");
        assert!(is_clean());
    }

    /// The next start would discard such a journal as one of another process.
    #[test]
    fn no_journal_is_created_before_the_node_is_registered() {
        let now = Now {
            mono: Mono(0),
            wall: WallMs(START_MS),
        };
        let disk = Arc::new(MemoryFileSystem::new());
        let config = config(&[("ottla.journal.bytes", "1")]);
        let mut node = TestNode::open(disk, config, now).expect("a start");
        let keeps = |node: &TestNode| {
            let directories = node.node().directories().all();
            let directory = directories.first().expect("a log directory").id();
            let kept = node
                .node()
                .keep_journal(now, directory, |_| (), &mut Vec::new());
            kept.expect("a good disk");
            node.node().has_journal(directory)
        };
        assert!(!keeps(&node));
        node.become_unfenced().expect("a registration");
        assert!(keeps(&node));
    }
}
