//! The running cluster of a test broker, which carries out requests.

use std::{collections::BTreeSet, fs, io, path::Path, sync::Arc};

use ottla_broker::{Broker, EmbeddedCluster, Loggers, StartError};
use ottla_cli::{Io, Setup};
use ottla_client::{ClientConfig, ClientError, Connector};
use ottla_config::Properties;
use ottla_types::text::joined;
use serde_json::{Value, json};

use super::{
    options::Options,
    requests::Request,
    scratch::{self, Scratch},
    security::Security,
};

/// The version of the protocol. It changes only if a wrapper that knows this one would break.
const PROTOCOL: u32 = 1;

pub(super) struct Session {
    cluster: EmbeddedCluster,
    nodes: i32,
    /// The nodes that were started while no majority could run. Like any node without a quorum, they serve nobody.
    waiting: BTreeSet<i32>,
    /// Whether a reset has failed, so that the first topics and users may be missing.
    is_half_reset: bool,
    description: Value,
    /// The cluster files of `--apply`, and the client that applies them.
    setup: Option<(Setup, Connector)>,
}

impl Session {
    pub(super) fn start(
        options: &Options,
        scratch: &Scratch,
        loggers: Arc<Loggers>,
        has_socket: bool,
    ) -> Result<Self, String> {
        options
            .directory
            .as_deref()
            .map_or(Ok(()), scratch::check_lasting)?;
        let setup = (!options.apply.is_empty()).then(|| Setup::read(&options.apply));
        let setup = setup.transpose().map_err(|error| error.to_string())?;
        let security = options.secure.then(|| Security::create(scratch.path()));
        let security = (security.transpose())
            .map_err(|error| format!("cannot create the certificates: {error}"))?;
        let mut builder = options.builder()?;
        if let Some(security) = &security {
            builder = security.apply(builder, options);
        }
        let builder = builder.loggers(loggers).temporary_parent(scratch.path());
        let cluster = builder.start().map_err(|error| message(&error))?;
        if options.directory.is_some() {
            let checked = cluster.check_topics();
            checked.map_err(|error| {
                format!(
                    "{}; change the option, or use another --dir",
                    message(&error)
                )
            })?;
        }
        let properties = scratch.path().join("client.properties");
        let nodes = (1..=options.nodes).map(|id| {
            let address = cluster.address(id).map(|it| it.to_string());
            json!({
                "id": id,
                "address": address,
                "schema_registry_url": cluster.node(id).and_then(Broker::schema_registry_url),
                "rest_proxy_url": cluster.node(id).and_then(Broker::rest_proxy_url),
                "console_url": cluster.node(id).and_then(Broker::admin_url),
            })
        });
        let servers = cluster.bootstrap_servers();
        let mut description = json!({
            "protocol": PROTOCOL,
            "version": env!("CARGO_PKG_VERSION"),
            "bootstrap_servers": servers,
            "cluster_id": cluster.cluster_id(),
            "nodes": Vec::from_iter(nodes),
            "schema_registry_url": cluster.schema_registry_url(),
            "rest_proxy_url": cluster.node(1).and_then(Broker::rest_proxy_url),
            "console_url": cluster.node(1).and_then(Broker::admin_url),
            "java": {"bootstrap.servers": servers},
            "librdkafka": {"bootstrap.servers": servers},
            "security": null,
            "client_properties_file": properties.to_string_lossy(),
            "directory": cluster.directory().to_string_lossy(),
            "log_file": scratch.log().to_string_lossy(),
            "control_socket": has_socket.then(|| scratch.socket().to_string_lossy().into_owned()),
        });
        security.inspect(|it| it.describe(&mut description));
        write_properties(&properties, &description)
            .map_err(|error| format!("cannot write {}: {error}", properties.display()))?;
        let setup = setup
            .map(|it| Ok((it, connector(&description)?)))
            .transpose();
        let session = Self {
            cluster,
            nodes: options.nodes,
            waiting: BTreeSet::new(),
            is_half_reset: false,
            setup: setup.map_err(|error: ClientError| error.to_string())?,
            description,
        };
        let err = Io::process().err;
        match session.apply() {
            Ok(notes) => err.text(notes),
            // The caller's message has one line.
            Err(plan) => {
                err.line(plan);
                return Err("the cluster file cannot be applied".to_owned());
            }
        }
        Ok(session)
    }

    /// Applies the cluster files, and returns the notes about them.
    fn apply(&self) -> Result<String, String> {
        let applied =
            (self.setup.as_ref()).map(|(setup, connector)| setup.apply(connector.clone(), true));
        applied
            .transpose()
            .map(|it| it.unwrap_or_default().notes)
            .map_err(|error| error.to_string())
    }

    /// The first line.
    pub(super) fn description(&self) -> Value {
        self.description.clone()
    }

    /// Carries out a request, and returns its results as an object.
    pub(super) fn carry_out(&mut self, request: Request) -> Result<Value, String> {
        if self.is_half_reset && !matches!(request, Request::Reset | Request::Describe) {
            return Err("the last reset has failed; repeat it".to_owned());
        }
        self.check_nodes_run(&request)?;
        let cluster = &mut self.cluster;
        let done = |()| json!({});
        let outcome = match request {
            Request::Describe => Ok(self.description()),
            Request::CreateTopic(topic) => cluster.create_topic(topic).map(done),
            Request::StopNode(id) | Request::KillNode(id) if self.waiting.contains(&id) => {
                self.waiting.remove(&id);
                Ok(done(()))
            }
            Request::StopNode(id) => cluster.stop_node(id).map(done),
            Request::KillNode(id) => cluster.kill_node(id).map(done),
            Request::StartNode(id) => self.start_node(id).map(done),
            Request::Leader(topic, partition) => {
                (cluster.leader(&topic, partition)).map(|id| json!({"leader": id}))
            }
            Request::MoveLeader(topic, partition, node) => {
                (cluster.move_leader(&topic, partition, node)).map(|id| json!({"leader": id}))
            }
            Request::RunRetention(topic) => cluster.run_retention(&topic).map(done),
            Request::RunCompaction(topic) => cluster.run_compaction(&topic).map(done),
            Request::Inject(fault) => cluster.inject(fault).map(done),
            Request::PendingFaults => {
                cluster.log_pending_faults();
                Ok(json!({"pending": cluster.pending_faults()}))
            }
            Request::ClearFaults => {
                cluster.clear_faults();
                Ok(done(()))
            }
            Request::Reset => {
                let reset = cluster.reset();
                self.is_half_reset = !matches!(reset, Ok(()) | Err(StartError::InvalidArgument(_)));
                reset.map_err(|error| message(&error))?;
                self.waiting.clear();
                let applied = self.apply();
                self.is_half_reset = applied.is_err();
                return applied.map(drop).map(done);
            }
        };
        outcome.map_err(|error| message(&error))
    }

    /// Refuses a request about topics while the only started nodes wait for a majority.
    fn check_nodes_run(&self, request: &Request) -> Result<(), String> {
        let is_about_topics = matches!(
            request,
            Request::CreateTopic(_)
                | Request::Leader(..)
                | Request::MoveLeader(..)
                | Request::RunRetention(_)
                | Request::RunCompaction(_)
        );
        if !is_about_topics || (1..=self.nodes).any(|id| self.cluster.node(id).is_some()) {
            return Ok(());
        }
        let (ids, count) = (joined(&self.waiting), self.nodes);
        match self.waiting.len() {
            0 => Ok(()),
            1 => Err(format!(
                "node {ids} waits for a majority of the {count} nodes"
            )),
            _ => Err(format!(
                "the nodes {ids} wait for a majority of the {count} nodes"
            )),
        }
    }

    /// Starts a node. Without a majority, it waits for the node that completes one.
    fn start_node(&mut self, id: i32) -> Result<(), StartError> {
        let runs = |id: &i32| self.cluster.node(*id).is_some();
        if runs(&id) || self.cluster.address(id).is_none() {
            // The cluster has the error for this.
            return self.cluster.start_node(id);
        }
        if !self.waiting.insert(id) {
            let reason = format!("node {id} cannot be started: it is waiting for a majority");
            return Err(StartError::InvalidArgument(reason));
        }
        let (up, down): (Vec<_>, Vec<_>) =
            (1..=self.nodes).partition(|id| runs(id) || self.waiting.contains(id));
        if up.len() <= down.len() {
            return Ok(());
        }
        let ids = Vec::from_iter(std::mem::take(&mut self.waiting));
        self.cluster.start_nodes(&ids)
    }

    pub(super) fn stop(self) -> Result<(), String> {
        self.cluster.stop().map_err(|error| message(&error))
    }
}

/// The Java settings of the first line.
fn java_settings(description: &Value) -> impl Iterator<Item = (&str, &str)> {
    let java = description["java"].as_object().into_iter().flatten();
    java.filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
}

/// A client with the login of the first line.
fn connector(description: &Value) -> Result<Connector, ClientError> {
    let servers = description["bootstrap_servers"]
        .as_str()
        .unwrap_or_default();
    Connector::from(ClientConfig::new(servers)?).with_properties(java_settings(description))
}

/// Writes the Java settings of the first line, and those of all registries, for `--command-config`.
fn write_properties(path: &Path, description: &Value) -> io::Result<()> {
    let mut properties = Properties::from_pairs(java_settings(description));
    let nodes = description["nodes"].as_array().into_iter().flatten();
    let urls = Vec::from_iter(nodes.filter_map(|it| it["schema_registry_url"].as_str()));
    if !urls.is_empty() {
        properties.set("schema.registry.url", urls.join(","));
        if !description["security"].is_null() {
            properties.set("basic.auth.credentials.source", "SASL_INHERIT");
        }
    }
    fs::write(path, properties.to_bytes())
}

/// The message of an error, with the causes that it does not repeat.
fn message(error: &StartError) -> String {
    let mut text = match error {
        StartError::NotReady(state) => state.clone(),
        _ => error.to_string(),
    };
    let mut source = std::error::Error::source(error);
    while let Some(cause) = source {
        if !text.contains(&cause.to_string()) {
            text = format!("{text}: {cause}");
        }
        source = cause.source();
    }
    text
}
