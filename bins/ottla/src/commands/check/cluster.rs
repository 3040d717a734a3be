//! The checks that ask the running cluster. All of its requests only read.

use std::{collections::BTreeSet, fs, io, path::Path, time::Duration};

use ottla_client::{
    Admin, ClientConfig, ClientError, ConfigEntry, ConfigResource, Connector, ErrorCode,
    admin::acls::AclFilter, sasl,
};
use ottla_config::{BrokerConfig, ConfigMap};
use ottla_login::{System, TlsRole};
use ottla_metadata::{Image, MetadataVersion};
use ottla_quorum::check_feature_level;
use ottla_types::{
    TopicId,
    cluster_mirror::{MirrorState, STATE},
};

use super::{
    Arguments,
    node::Node,
    report::{Kind, Report, some_of},
    stored::{Stored, Topic},
};
use crate::{commands::console::properties, environment::Environment};

/// The most resources or partitions in one request.
const PAGE: u16 = 1000;
/// The values of [`ConfigEntry::source`] for the settings of a topic, of all brokers, and of a group.
const DYNAMIC_SOURCES: [i8; 3] = [1, 3, 8];

/// Checks the cluster of `--bootstrap-server`. With `reads_settings`, returns what it has stored.
pub(super) fn check(
    arguments: &Arguments,
    node: &Node,
    reads_settings: bool,
    report: &mut Report,
) -> Option<Stored> {
    let servers = arguments.bootstrap_server.as_ref()?;
    let timeout = Duration::from_millis(arguments.timeout_ms);
    let mut ask = || -> Result<_, String> {
        let mut config = ClientConfig::new(servers).map_err(|it| it.to_string())?;
        (config.request_timeout, config.api_timeout) = (timeout, timeout);
        let file = properties(arguments.command_config.as_deref(), Environment::read())?;
        let connector = Connector::from(config.clone()).with_properties(file.iter());
        let connector = connector.map_err(|it| it.to_string())?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        runtime.map_err(|it| it.to_string())?.block_on(async {
            check_controllers(node, config, report).await;
            let cluster = Cluster {
                admin: Admin::new(connector),
                node,
            };
            let mut stored = cluster.check(report).await.map_err(|it| it.to_string())?;
            if let Some(stored) = stored.as_mut().filter(|_| reads_settings) {
                cluster.read_settings(stored, report).await;
            }
            Ok(stored.filter(|_| reads_settings))
        })
    };
    ask().unwrap_or_else(|reason| {
        let text = format_args!("The cluster at {servers}: {reason}");
        report.advise(
            Kind::NotChecked,
            text,
            "Check --bootstrap-server and --command-config.",
        );
        None
    })
}

struct Cluster<'a> {
    admin: Admin,
    node: &'a Node,
}

impl Cluster<'_> {
    /// Checks the cluster's identity, features and replicas. Returns its features and topics, without settings, unless
    /// it is another cluster.
    async fn check(&self, report: &mut Report) -> Result<Option<Stored>, ClientError> {
        let (node, id) = (self.node, self.node.config.identity.node_id.0);
        let cluster = self.admin.describe_cluster(false).await?;
        let (theirs, own) = (cluster.id.unwrap_or_default(), node.run.cluster_id.as_ref());
        if own.map_or(node.run.formats, |own| *own != theirs) {
            let own = own.map_or_else(
                || "a new cluster".to_owned(),
                |it| format!("the cluster {it}"),
            );
            report.advise(
                Kind::Obstacle,
                format_args!("This node would belong to {own}, but the brokers belong to {theirs} (INCONSISTENT_CLUSTER_ID)."),
                "Check --bootstrap-server, log.dirs and CLUSTER_ID.",
            );
            return Ok(None);
        }
        let is_idle = !node.is_running() && !node.scope.skips_storage;
        let other = cluster.nodes.iter().find(|it| it.id == id && is_idle);
        // Without a quorum, the session of a dead broker never expires.
        let earlier = node
            .run
            .image
            .as_ref()
            .and_then(|it| it.cluster().broker(node.config.identity.node_id));
        let is_own = other.zip(earlier).is_some_and(|(other, earlier)| {
            let mut advertised = node.config.listeners.effective_advertised();
            earlier
                .listeners
                .iter()
                .any(|it| it.host == other.host && i32::from(it.port) == other.port)
                && advertised.any(|it| {
                    i32::from(it.port) == other.port
                        && it
                            .host
                            .as_ref()
                            .is_none_or(|it| it.is_empty() || *it == other.host)
                })
        });
        if is_own {
            report.advise(Kind::Warning,
format_args!("Broker {id} is still registered at this node's address, so it has just crashed, or the quorum has no leader."),
"Start the node, unless another process serves that address. It registers when the old session has ended.");
        } else if let Some(other) = other {
            report.advise(
                Kind::Obstacle,
                format_args!(
                    "Broker {id} is registered at {}:{}, but no server uses these log directories (DUPLICATE_BROKER_REGISTRATION).",
                    other.host, other.port
                ),
                "Give this node another node.id. If that broker has just stopped, check again when its session has expired.",
            );
        }
        let levels = self.admin.describe_features(None).await?.levels.into_iter();
        let levels = levels.filter(|(_, it)| it.finalized != 0);
        // The list lacks this node while it is stopped. `replication::check` adds a node that is not formatted yet.
        let is_unlisted = node.config.identity.roles.broker
            && !node.run.formats
            && cluster.nodes.iter().all(|it| it.id != id);
        let mut stored = Stored {
            features: levels.map(|(name, it)| (name, it.finalized)).collect(),
            broker_count: cluster.nodes.len() + usize::from(is_unlisted),
            racks: cluster
                .nodes
                .iter()
                .map(|it| (it.id, it.rack.clone()))
                .collect(),
            ..Stored::default()
        };
        if !stored.features.contains_key(MetadataVersion::FEATURE) {
            report.advise(
                Kind::Obstacle,
                "The cluster has no metadata.version, so it does not use KRaft.",
                "Migrate it to KRaft with Apache Kafka 3.9, or see operate/migrate.md.",
            );
        }
        for (name, level) in &stored.features {
            if let Err(error) = check_feature_level(name, *level) {
                let remedy =
                    "Change the level with kafka-features.sh, or use another release of Ottla.";
                report.advise(Kind::Obstacle, error, remedy);
            }
        }
        self.check_replicas(&mut stored, report).await?;
        Ok(Some(stored))
    }

    async fn check_replicas(
        &self,
        stored: &mut Stored,
        report: &mut Report,
    ) -> Result<(), ClientError> {
        let id = self.node.config.identity.node_id.0;
        let names = self
            .admin
            .list_topics()
            .await?
            .into_iter()
            .map(|it| it.name);
        let (mut behind, mut only) = (Vec::new(), Vec::new());
        for names in Vec::from_iter(names).chunks(PAGE.into()) {
            for topic in self.admin.describe_topics(names, PAGE.into()).await? {
                let topic = match topic {
                    Err(error) if is_deleted(&error) => continue,
                    topic => topic?,
                };
                let own = || {
                    topic
                        .partitions
                        .iter()
                        .filter(|it| it.replicas.contains(&id))
                };
                let others_lag =
                    own().any(|it| it.replicas.iter().any(|r| *r != id && !it.isr.contains(r)));
                behind.extend(others_lag.then(|| topic.name.clone()));
                let single = own().filter(|it| it.replicas.len() == 1);
                only.extend(single.map(|it| (format!("{}-{}", topic.name, it.index), topic.id)));
                let found = Topic {
                    id: topic.id,
                    replicas: topic
                        .partitions
                        .iter()
                        .map(|it| it.replicas.clone())
                        .collect(),
                    has_only_replica: own().any(|it| it.replicas.len() == 1),
                    ..Topic::default()
                };
                stored.topics.insert(topic.name, found);
            }
        }
        if !behind.is_empty() {
            report.advise(
                Kind::Warning,
                format_args!("Other replicas of this node's partitions are not in sync, in these topics: {}.", some_of(&behind)),
                format_args!("Stop this node only when ottla health --can-stop {id} succeeds."),
            );
        }
        self.check_files(only, report);
        Ok(())
    }

    /// Looks for the partitions whose only replica is on this node. With a metadata log, the dry run has done that.
    fn check_files(&self, only: Vec<(String, TopicId)>, report: &mut Report) {
        let Node { config, run, .. } = self.node;
        let is_empty = |image: &Image| image.features().iter().next().is_none();
        if !run.image.as_ref().is_some_and(is_empty) {
            return;
        }
        let mut partitions = Vec::new();
        for (name, topic) in only {
            let is_in = |directory: &String| {
                let path = Path::new(directory).join(&name);
                has_log(&path, topic).unwrap_or_else(|error| {
                    if error.kind() != io::ErrorKind::NotFound {
                        report.add(
                            Kind::NotChecked,
                            format_args!("{}: {error}", path.display()),
                        );
                    }
                    false
                })
            };
            if !config.logs.dirs.iter().any(is_in) {
                partitions.push(name);
            }
        }
        if !partitions.is_empty() {
            report.advise(
                Kind::Obstacle,
                format_args!("These partitions would stay offline, since the files of their only replica are missing: {}.", some_of(&partitions)),
                "Mount the disk or put the directories back; operate/disks.md covers a real loss.",
            );
        }
    }

    async fn read_settings(&self, stored: &mut Stored, report: &mut Report) {
        let mut resources = vec![ConfigResource::new(ConfigResource::BROKER, "")];
        resources.extend(stored.topics.keys().map(ConfigResource::topic));
        // Only groups with settings matter, and these came with Kafka 4.
        if stored.features.contains_key("share.version") {
            match self
                .admin
                .list_config_resources(ConfigResource::GROUP)
                .await
            {
                Ok(names) => resources.extend(
                    names
                        .iter()
                        .map(|it| ConfigResource::new(ConfigResource::GROUP, it)),
                ),
                Err(error) => report.add(
                    Kind::NotChecked,
                    format_args!("The settings of groups: {error}"),
                ),
            }
        }
        let (mut unread, mut cause) = (Vec::new(), String::new());
        for resources in resources.chunks(PAGE.into()) {
            let results = self.admin.describe_each_config(resources, false).await;
            for (resource, result) in resources.iter().zip(results) {
                let name = resource.name.clone();
                match (result.map(dynamic), resource.kind) {
                    (Ok(settings), ConfigResource::BROKER) => stored.broker_settings[0] = settings,
                    (Ok(settings), ConfigResource::GROUP) => {
                        drop(stored.groups.insert(name, settings))
                    }
                    (Ok(settings), _) => stored.topics.entry(name).or_default().settings = settings,
                    (Err(error), _) if is_deleted(&error) => {}
                    (Err(error), _) => {
                        unread.push(if name.is_empty() {
                            "all brokers".to_owned()
                        } else {
                            name
                        });
                        cause = error.to_string();
                    }
                }
            }
        }
        if !unread.is_empty() {
            report.add(
                Kind::NotChecked,
                format_args!("The settings of {}: {cause}", some_of(&unread)),
            );
        }
        self.read_mirror_states(stored, &unread, report).await;
        match self.admin.enforced_acls(&AclFilter::default()).await {
            Ok(Some(acls)) => stored.acl_hosts = acls.into_iter().map(|it| it.host).collect(),
            Ok(None) => {}
            Err(error) => report.add(Kind::NotChecked, format_args!("The ACLs: {error}")),
        }
    }

    /// Adds `ottla.mirror.state`, which is described only by name. The topics in `unread` have been reported already.
    async fn read_mirror_states(
        &self,
        stored: &mut Stored,
        unread: &[String],
        report: &mut Report,
    ) {
        let unread = BTreeSet::from_iter(unread);
        let topics = stored.topics.iter_mut().filter(|it| !unread.contains(it.0));
        let (names, topics): (Vec<&str>, Vec<&mut Topic>) =
            topics.map(|it| (&**it.0, it.1)).unzip();
        let mut failure = None;
        for (topic, state) in topics
            .into_iter()
            .zip(self.admin.mirror_states(&names).await)
        {
            match state {
                Ok(MirrorState::Open) => {}
                Ok(state) => drop(topic.settings.insert(STATE.into(), state.name().into())),
                Err(error) if is_deleted(&error) => {}
                Err(error) => failure = Some(error),
            }
        }
        if let Some(error) = failure {
            let text = format_args!("Whether topics are copies of another cluster's: {error}");
            report.add(Kind::NotChecked, text);
        }
    }
}

/// Whether a partition directory has the id of `topic`, and a segment.
fn has_log(directory: &Path, topic: TopicId) -> io::Result<bool> {
    let metadata = fs::read_to_string(directory.join("partition.metadata"))?;
    let files = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    let is_segment = |it: &fs::DirEntry| it.path().extension().is_some_and(|it| it == "log");
    Ok(metadata.contains(&topic.to_string()) && files.iter().any(is_segment))
}

fn is_deleted(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

fn dynamic(entries: Vec<ConfigEntry>) -> ConfigMap {
    let entries = entries
        .into_iter()
        .filter(|it| DYNAMIC_SOURCES.contains(&it.source));
    entries
        .filter_map(|it| Some((it.name, it.value?)))
        .collect()
}

/// Connects to each other controller that the configuration names, with this node's own key and login.
async fn check_controllers(node: &Node, client: ClientConfig, report: &mut Report) {
    let (config, quorum) = (&node.config, &node.config.quorum);
    if node.scope.skips_listeners {
        return;
    }
    if ottla_quorum::is_sole_voter(config) {
        if node.run.is_sole_voter == Some(false) {
            report.add(
                Kind::NotChecked,
                "The connections to the other controllers, since the configuration names none of them.",
            );
        }
        return;
    }
    let Some(connector) = as_node(config, client) else {
        return report.add(
            Kind::NotChecked,
            "The connections to the controllers, since their TLS or SASL settings cannot be used.",
        );
    };
    let others = quorum
        .voters
        .iter()
        .filter(|it| it.id != config.identity.node_id);
    let mut addresses: Vec<_> = others.map(|it| (it.host.clone(), it.port)).collect();
    if quorum.voters.is_empty() {
        let is_own = |(host, port): &&(String, u16)| {
            let mut own = config.listeners.advertised_controllers();
            own.any(|it| it.host.as_ref() == Some(host) && it.port == *port)
        };
        addresses.extend(
            quorum
                .bootstrap_servers
                .iter()
                .filter(|it| !is_own(it))
                .cloned(),
        );
    }
    let mut failures = Vec::new();
    for (host, port) in &addresses {
        if let Err(error) = connector.connect(host, *port).await {
            failures.push(format!("{host}:{port} ({error})"));
        }
    }
    if !failures.is_empty() {
        report.advise(
            if failures.len() == addresses.len() { Kind::Obstacle } else { Kind::Warning },
            format_args!("This node cannot connect or log in to these controllers: {}.", some_of(&failures)),
            "Check that they run, the controller.quorum settings, and the TLS and SASL settings of the controller listener.",
        );
    }
}

/// A client of the controller listener. `None` if its settings have an error, which the dry run has reported.
fn as_node(config: &BrokerConfig, client: ClientConfig) -> Option<Connector> {
    let name = config.listeners.controller_names.first()?;
    let (protocol, system) = (
        config.listeners.protocol_of(name)?,
        System::from_environment(),
    );
    let mut connector = Connector::from(client);
    if protocol.uses_tls() {
        let properties = config.tls_properties(name);
        let role = if config.identity.roles.controller {
            TlsRole::Listener
        } else {
            TlsRole::Client
        };
        let settings = system.tls_settings(role, |key| properties.get(key).map(String::as_str));
        connector = connector.with_tls(&settings.ok()?).ok()?;
    }
    if protocol.uses_sasl() {
        let (key, properties) = (
            "sasl.mechanism.controller.protocol",
            config.sasl().properties,
        );
        let login = sasl::Client::of_node(name, key, &properties, &system.shared());
        connector = connector.with_sasl(login.ok()?);
    }
    Some(connector)
}
