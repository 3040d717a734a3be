//! The running nodes of a [`Builder`], and their stops and restarts.

mod control;

use std::{
    fmt,
    net::SocketAddr,
    panic::resume_unwind,
    path::Path,
    sync::{Arc, OnceLock},
    thread,
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_node::Loggers;
use ottla_security::Secret;
use ottla_storage::fs::FileSystem;
use tracing::error;

use super::{
    Builder, Topic,
    data::Data,
    ports::Ports,
    probe::{Deadline, Probe},
    unsynced::Unsynced,
};
use crate::{
    broker::{Broker, Guest},
    error::{StartError, with_causes},
    faults::Faults,
    opening::Options,
    running::Ending,
};

/// One or more nodes that run in this process. [`Builder::start`] creates it.
///
/// A node keeps its ports and its data when it is stopped and started again. Dropping the cluster stops all nodes, frees
/// the ports and removes the temporary directory. All methods block the calling thread, and may be called from async code.
///
/// ```
/// let mut kafka = ottla_broker::Broker::builder().nodes(3).topic("orders", 3).start()?;
/// kafka.stop_node(2)?;
/// assert!(kafka.node(2).is_none());
/// kafka.start_node(2)?;
/// # Ok::<(), ottla_broker::StartError>(())
/// ```
#[must_use = "dropping the cluster stops it"]
pub struct EmbeddedCluster {
    members: Vec<Member>,
    bootstrap_servers: String,
    cluster_id: String,
    fs: Arc<dyn FileSystem>,
    timeout: Duration,
    guest: Guest,
    loggers: Option<Arc<Loggers>>,
    /// The topics and users of the first start.
    topics: Vec<Topic>,
    users: Vec<(String, Secret)>,
    data: Data,
}

/// A node, which may be stopped.
struct Member {
    id: i32,
    ports: Ports,
    config: BrokerConfig,
    broker: Option<Broker>,
}

impl EmbeddedCluster {
    pub(super) fn start(builder: Builder) -> Result<Self, StartError> {
        crate::descriptors::raise_low_limit();
        let settings = &builder.settings;
        let data = Data::new(builder.directory, builder.temporary_parent)?;
        let fs = match data.is_temporary() {
            true => Arc::new(Unsynced(builder.file_system)),
            false => builder.file_system,
        };
        let (mut reserved, mut voters, mut servers) = (Vec::new(), Vec::new(), Vec::new());
        let wanted = settings.ports.iter().copied().chain(std::iter::repeat(0));
        for (id, port) in (1..=settings.nodes).zip(wanted) {
            let ports = Ports::reserve(settings, port)?;
            voters.push(format!("{id}@{}", ports.controller));
            servers.push(ports.clients.to_string());
            reserved.push((id, ports));
        }
        let mut members = Vec::new();
        for (id, ports) in reserved {
            members.push(Member {
                id,
                config: settings.config(id, &ports, &voters.join(","), &data)?,
                ports,
                broker: None,
            });
        }
        let faults = || Arc::new(Faults::new(settings.protocol.to_string()));
        let mut cluster = Self {
            members,
            bootstrap_servers: servers.join(","),
            cluster_id: data.cluster_id(&*fs, settings.nodes)?,
            fs,
            timeout: builder.timeout,
            guest: Guest {
                faults: settings.has_faults.then(faults),
                first_producer_id: 0,
            },
            loggers: builder.loggers,
            topics: builder.topics,
            users: builder.users,
            data,
        };
        cluster.start_first()?;
        Ok(cluster)
    }

    /// Starts all nodes, and creates the topics and users of the builder.
    fn start_first(&mut self) -> Result<(), StartError> {
        let deadline = Deadline::after(self.timeout);
        self.start_stopped(|_| true, &self.topics.clone(), deadline)?;
        let probe = self.probe(deadline);
        (self.users.iter()).try_for_each(|(name, password)| probe.set_password(name, password))
    }

    /// The value of `bootstrap.servers` for clients: the addresses of all nodes, including stopped ones.
    #[must_use]
    pub fn bootstrap_servers(&self) -> &str {
        &self.bootstrap_servers
    }

    /// The address at which node `id` serves clients; `None` if there is no such node.
    #[must_use]
    pub fn address(&self, id: i32) -> Option<SocketAddr> {
        let member = self.members.iter().find(|member| member.id == id);
        member.map(|member| member.ports.clients)
    }

    /// Node `id`; `None` if it is stopped, or there is no such node.
    #[must_use]
    pub fn node(&self, id: i32) -> Option<&Broker> {
        let member = self.members.iter().find(|member| member.id == id);
        member?.broker.as_ref()
    }

    /// The value of `schema.registry.url` for clients: the URL of the first running node that serves the registry.
    #[must_use]
    pub fn schema_registry_url(&self) -> Option<&str> {
        let mut running = self.members.iter().filter_map(|it| it.broker.as_ref());
        running.find_map(Broker::schema_registry_url)
    }

    /// The id of the cluster.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The parent of the nodes' log directories `node-1`, `node-2` and so on.
    #[must_use]
    pub fn directory(&self) -> &Path {
        self.data.path()
    }

    /// Stops a node cleanly. If a majority of the nodes remains, returns when they have taken over.
    ///
    /// # Errors
    /// When the node is not running, has [failed](Broker::failed), or cannot close its logs. In the last two cases it is
    /// stopped all the same. Also when the other nodes do not take over in time.
    pub fn stop_node(&mut self, id: i32) -> Result<(), StartError> {
        self.end_node(id, self.clean_ending())?;
        if self.is_majority(self.running()) {
            self.probe(Deadline::after(self.timeout))
                .wait_until_serving(&[])?;
        }
        Ok(())
    }

    /// Halts a node as if its process had been killed. Returns at once: the other nodes have yet to notice.
    ///
    /// # Errors
    /// When the node is not running, or had [failed](Broker::failed) before.
    pub fn kill_node(&mut self, id: i32) -> Result<(), StartError> {
        self.end_node(id, Ending::Abrupt)
    }

    /// Starts a stopped node. Returns when it serves, its replicas are in sync, and each partition that needs no stopped
    /// node has a leader.
    ///
    /// # Errors
    /// When the node is running or does not start in time, or when it would not form a majority with the running nodes.
    /// Use [`Self::start_nodes`] or [`Self::restart`] then.
    pub fn start_node(&mut self, id: i32) -> Result<(), StartError> {
        self.start_nodes(&[id])
    }

    /// Starts several stopped nodes together.
    ///
    /// # Errors
    /// The errors of [`Self::start_node`].
    pub fn start_nodes(&mut self, ids: &[i32]) -> Result<(), StartError> {
        let count = self.members.iter().filter(|it| ids.contains(&it.id));
        let has_majority = self.is_majority(self.running() + count.count());
        for &id in ids {
            let reason = if self.member(id)?.broker.is_some() {
                "it is running"
            } else if !has_majority {
                "a majority of the nodes must run; use restart"
            } else {
                continue;
            };
            let message = format!("node {id} cannot be started: {reason}");
            return Err(StartError::InvalidArgument(message));
        }
        // Until the controller has fenced a killed node, it refuses its successor for a whole session.
        let deadline = Deadline::after(self.timeout);
        if self.is_majority(self.running()) {
            self.probe(deadline).wait_until_fenced(ids)?;
        }
        self.start_stopped(|it| ids.contains(&it), &[], deadline)
    }

    /// Calls [`Self::stop_node`] and [`Self::start_node`].
    ///
    /// # Errors
    /// The errors of those.
    pub fn restart_node(&mut self, id: i32) -> Result<(), StartError> {
        self.stop_node(id)?;
        self.start_node(id)
    }

    /// Stops the running nodes cleanly, then starts all nodes.
    ///
    /// # Errors
    /// When a node has [failed](Broker::failed), cannot close its logs, or does not start in time.
    pub fn restart(&mut self) -> Result<(), StartError> {
        self.end_all(true)?;
        self.start_stopped(|_| true, &[], Deadline::after(self.timeout))
    }

    /// Stops all nodes and removes the temporary directory. Dropping the cluster does the same, but only logs errors.
    ///
    /// # Errors
    /// When a node has [failed](Broker::failed) or cannot close its logs, or the directory cannot be removed.
    pub fn stop(mut self) -> Result<(), StartError> {
        self.close()
    }

    fn close(&mut self) -> Result<(), StartError> {
        let ended = self.end_all(!self.data.is_temporary());
        first_error(ended, self.data.remove())
    }

    fn end_all(&mut self, is_clean: bool) -> Result<(), StartError> {
        // The next start would otherwise wait for the sessions of these brokers to expire.
        if is_clean && self.is_majority(self.running()) {
            let brokers = self.members.iter().filter_map(|it| it.broker.as_ref());
            brokers.for_each(Broker::shut_down_broker);
        }
        let ending = if is_clean {
            Ending::Uncontrolled
        } else {
            Ending::Abrupt
        };
        let mut outcome = Ok(());
        for broker in self.members.iter_mut().filter_map(|it| it.broker.take()) {
            outcome = first_error(outcome, broker.end(ending).map(drop));
        }
        outcome
    }

    fn end_node(&mut self, id: i32, ending: Ending) -> Result<(), StartError> {
        match self.member(id)?.broker.take() {
            Some(broker) => broker.end(ending).map(drop),
            None => Err(StartError::InvalidArgument(format!(
                "node {id} is not running"
            ))),
        }
    }

    /// Without a majority there is no controller, and a controlled shutdown would only wait for its timeout.
    fn clean_ending(&self) -> Ending {
        match self.is_majority(self.running()) {
            true => Ending::Controlled,
            false => Ending::Uncontrolled,
        }
    }

    /// Starts the chosen nodes together, since none completes its start without a quorum.
    fn start_stopped(
        &mut self,
        is_chosen: impl Fn(i32) -> bool,
        topics: &[Topic],
        deadline: Deadline,
    ) -> Result<(), StartError> {
        let error = OnceLock::new();
        let start = |member: &mut Member| {
            let options = Options {
                config: member.config.clone(),
                cluster_id: Some(self.cluster_id.clone()),
                loggers: self.loggers.clone().unwrap_or_default(),
            };
            let is_stopped = || error.get().is_some() || deadline.has_passed();
            match Broker::launch(
                Arc::clone(&self.fs),
                options,
                &crate::admin_defaults::AdminDefaults::default(),
                Some(&self.guest),
                is_stopped,
            ) {
                Ok(broker) => member.broker = Some(broker),
                Err(StartError::Stopped | StartError::Cancelled) => {
                    error.get_or_init(|| {
                        deadline.error(&format!(
                            "node {} has not started; a node that has ended without a majority beside it first \
                             waits for broker.session.timeout.ms (9 s by default)",
                            member.id
                        ))
                    });
                }
                Err(cause) => {
                    error.get_or_init(|| cause);
                }
            }
        };
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for member in self.members.iter_mut().filter(|it| is_chosen(it.id)) {
                let thread = thread::Builder::new().name("broker-start".to_owned());
                match thread.spawn_scoped(scope, || start(member)) {
                    Ok(thread) => threads.push(thread),
                    Err(cause) => {
                        error.get_or_init(|| StartError::system("start a thread")(cause));
                    }
                }
            }
            for thread in threads {
                thread.join().unwrap_or_else(|panic| resume_unwind(panic));
            }
        });
        error.into_inner().map_or(Ok(()), Err)?;
        self.probe(deadline).wait_until_serving(topics)
    }

    /// A probe of the nodes that have not been stopped.
    fn probe(&self, deadline: Deadline) -> Probe<'_> {
        let nodes = self
            .members
            .iter()
            .filter_map(|member| Some((member.broker.as_ref()?, member.ports.plaintext)));
        Probe {
            nodes: nodes.collect(),
            deadline,
        }
    }

    fn member(&mut self, id: i32) -> Result<&mut Member, StartError> {
        let count = self.members.len();
        let member = self.members.iter_mut().find(|member| member.id == id);
        member.ok_or_else(|| {
            StartError::InvalidArgument(format!("there is no node {id}; the ids are 1 to {count}"))
        })
    }

    /// The number of nodes that are running and have not failed.
    fn running(&self) -> usize {
        let brokers = self.members.iter().filter_map(|it| it.broker.as_ref());
        brokers.filter(|it| !it.failure().is_set()).count()
    }

    const fn is_majority(&self, nodes: usize) -> bool {
        nodes > self.members.len() / 2
    }
}

/// Returns the first error, and logs the second one if there are two.
fn first_error(
    first: Result<(), StartError>,
    second: Result<(), StartError>,
) -> Result<(), StartError> {
    if let (Err(_), Err(error)) = (&first, &second) {
        log(error);
    }
    first.and(second)
}

fn log(error: &StartError) {
    error!("The shutdown was not clean: {}", with_causes(error));
}

impl Drop for EmbeddedCluster {
    fn drop(&mut self) {
        if let Err(error) = self.close() {
            log(&error);
        }
    }
}

impl fmt::Debug for EmbeddedCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EmbeddedCluster")
            .field("bootstrap_servers", &self.bootstrap_servers)
            .field("directory", &self.directory())
            .finish_non_exhaustive()
    }
}
