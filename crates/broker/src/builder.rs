//! Starts a broker or a cluster inside the current process, on free ports and with defaults that suit tests.

mod cluster;
mod data;
mod ports;
mod probe;
mod settings;
mod unsynced;

use std::{path::PathBuf, sync::Arc, time::Duration};

use ottla_config::SecurityProtocol;
use ottla_node::Loggers;
use ottla_security::Secret;
use ottla_storage::fs::{FileSystem, OsFileSystem};

pub use self::cluster::EmbeddedCluster;
use self::settings::Settings;
use crate::{broker::Broker, error::StartError};

/// The most nodes of a cluster. All of them are voters of the metadata quorum.
const MAX_NODES: i32 = 9;

/// Configures and starts an [`EmbeddedCluster`] of one or more nodes. Created by [`Broker::builder`].
///
/// ```
/// use ottla_broker::{Broker, Topic};
///
/// let kafka = Broker::builder()
///     .set("auto.create.topics.enable", false)
///     .topic("orders", 3)
///     .topic_with(Topic::new("customers", 1).set("cleanup.policy", "compact"))
///     .start()?;
/// assert!(kafka.bootstrap_servers().starts_with("127.0.0.1:"));
/// # Ok::<(), ottla_broker::StartError>(())
/// ```
///
/// The nodes install no signal handler or logger. They log through `tracing`. The only limit of the process that they
/// change is a soft limit of open files below 1024, such as the default of macOS, which they raise.
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until `start` is called"]
pub struct Builder {
    settings: Settings,
    topics: Vec<Topic>,
    users: Vec<(String, Secret)>,
    directory: Option<PathBuf>,
    temporary_parent: Option<PathBuf>,
    loggers: Option<Arc<Loggers>>,
    file_system: Arc<dyn FileSystem>,
    timeout: Duration,
}

impl Broker {
    /// A builder for a broker or a cluster on free ports and a temporary directory.
    pub fn builder() -> Builder {
        Builder::default()
    }
}

impl Default for Builder {
    fn default() -> Self {
        Self {
            settings: Settings::default(),
            topics: Vec::new(),
            users: Vec::new(),
            directory: None,
            temporary_parent: None,
            loggers: None,
            file_system: Arc::new(OsFileSystem),
            timeout: Duration::from_secs(60),
        }
    }
}

impl Builder {
    /// Sets the number of nodes, from 1 (the default) to 9. Their ids count from 1. Each is a broker and a controller.
    pub const fn nodes(mut self, count: i32) -> Self {
        self.settings.nodes = count;
        self
    }

    /// Sets a broker setting on all nodes, as in `server.properties`.
    ///
    /// [`Self::start`] refuses unknown keys, and those that the builder manages: node ids, roles, listeners, voters and
    /// directories.
    pub fn set(mut self, key: impl Into<String>, value: impl ToString) -> Self {
        self.settings.set(None, key.into(), value.to_string());
        self
    }

    /// Sets a broker setting on one node, such as `broker.rack`. It takes precedence over [`Self::set`].
    pub fn set_on(mut self, node: i32, key: impl Into<String>, value: impl ToString) -> Self {
        self.settings.set(Some(node), key.into(), value.to_string());
        self
    }

    /// Sets the protocol of the listener for clients, which is named after it. Give the `ssl.*` and `sasl.*` settings
    /// with [`Self::set`].
    ///
    /// The nodes keep their plaintext listeners for each other, on which their principal is `User:ANONYMOUS`. With an
    /// authorizer, that must be one of the `super.users`.
    pub const fn security_protocol(mut self, protocol: SecurityProtocol) -> Self {
        self.settings.protocol = protocol;
        self
    }

    /// Serves the schema registry on a free port of each node. See [`EmbeddedCluster::schema_registry_url`].
    #[cfg(feature = "schemas")]
    pub const fn schema_registry(mut self) -> Self {
        self.settings.has_registry = true;
        self
    }

    /// Serves the REST proxy on a free port of each node. See [`Broker::rest_proxy_url`].
    #[cfg(feature = "rest")]
    pub const fn rest_proxy(mut self) -> Self {
        self.settings.has_rest_proxy = true;
        self
    }

    /// Serves the console and the metrics on a free port of each node. See [`Broker::admin_url`].
    #[cfg(feature = "console")]
    pub const fn console(mut self) -> Self {
        self.settings.has_console = true;
        self
    }

    /// Sets the ports for clients, one for each node. 0 stands for a free port.
    pub fn ports(mut self, ports: impl IntoIterator<Item = u16>) -> Self {
        self.settings.ports = Vec::from_iter(ports);
        self
    }

    /// Sets the SCRAM-SHA-512 password of a user.
    pub fn scram_user(mut self, name: impl Into<String>, password: impl Into<String>) -> Self {
        self.users.push((name.into(), Secret::new(password.into())));
        self
    }

    /// Enables [`EmbeddedCluster::inject`]. The nodes then reach each other on a listener of their own, `INTERNAL`, which
    /// faults do not affect.
    pub const fn fault_injection(mut self) -> Self {
        self.settings.has_faults = true;
        self
    }

    /// Creates the temporary directory in `parent`.
    #[doc(hidden)]
    pub fn temporary_parent(mut self, parent: impl Into<PathBuf>) -> Self {
        self.temporary_parent = Some(parent.into());
        self
    }

    /// Gives all nodes the levels that the process's logging uses.
    #[doc(hidden)]
    pub fn loggers(mut self, loggers: Arc<Loggers>) -> Self {
        self.loggers = Some(loggers);
        self
    }

    /// Whether the builder sets `key` itself.
    #[doc(hidden)]
    #[must_use]
    pub fn manages(key: &str) -> bool {
        settings::MANAGED.contains(&key)
    }

    /// Creates a topic with the default replication factor, unless it exists.
    pub fn topic(self, name: impl Into<String>, partitions: i32) -> Self {
        self.topic_with(Topic::new(name, partitions))
    }

    /// Creates a topic, unless it exists.
    pub fn topic_with(mut self, topic: Topic) -> Self {
        self.topics.push(topic);
        self
    }

    /// Keeps the data in `node-1`, `node-2` and so on under `path`, which is created if necessary and never removed. A
    /// later start with the same path and number of nodes continues with the data.
    ///
    /// Writes are then synced to disk as on any server. In the default temporary directory they are not.
    pub fn directory(mut self, path: impl Into<PathBuf>) -> Self {
        self.directory = Some(path.into());
        self
    }

    /// Makes the nodes use their files through `fs`, for example to inject faults of the disk.
    pub fn file_system(mut self, fs: Arc<dyn FileSystem>) -> Self {
        self.file_system = fs;
        self
    }

    /// Sets how long a start may take, including later starts of single nodes. The default is 60 seconds. A node that
    /// has found a controller by then gets 5 more seconds, so that it can stop cleanly.
    pub const fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Starts the nodes. Returns when each of them knows all others, the topics have leaders, and groups can commit.
    ///
    /// The call blocks the calling thread, and may be made from async code.
    ///
    /// # Errors
    /// When an argument or a setting is invalid, a node does not start, a topic cannot be created, or the
    /// [timeout](Self::timeout) passes. Nodes that have started are stopped again.
    pub fn start(self) -> Result<EmbeddedCluster, StartError> {
        let count = self.settings.nodes;
        if !(1..=MAX_NODES).contains(&count) {
            return Err(StartError::InvalidArgument(format!(
                "a cluster has 1 to {MAX_NODES} nodes, not {count}"
            )));
        }
        self.settings.check()?;
        EmbeddedCluster::start(self)
    }
}

/// A topic for [`Builder::topic_with`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Topic {
    name: String,
    partitions: i32,
    replication_factor: Option<i16>,
    configs: Vec<(String, String)>,
}

impl Topic {
    /// A topic with the cluster's default replication factor and settings.
    pub fn new(name: impl Into<String>, partitions: i32) -> Self {
        Self {
            name: name.into(),
            partitions,
            replication_factor: None,
            configs: Vec::new(),
        }
    }

    /// Sets the number of replicas of each partition.
    pub const fn replication_factor(mut self, replicas: i16) -> Self {
        self.replication_factor = Some(replicas);
        self
    }

    /// Sets a topic setting, such as `cleanup.policy`.
    pub fn set(mut self, key: impl Into<String>, value: impl ToString) -> Self {
        self.configs.push((key.into(), value.to_string()));
        self
    }
}
