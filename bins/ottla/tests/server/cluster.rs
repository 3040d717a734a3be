//! Nodes that `ottla cluster up` starts.

use std::{fs, path::Path, process::Command};

use ottla_client::{Admin, ClientConfig};
use rustix::process::Pid;
use tempfile::TempDir;

use super::{
    free_address, separate,
    tool::{Ran, finish, isolated_binary, with_words},
};

/// Creating the 50 partitions that each internal topic has by default would take longer than most tests.
const FEW_PARTITIONS: &str = "\
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
share.coordinator.state.topic.num.partitions=3
";

/// A cluster of `ottla cluster up`. It is stopped when the test ends.
pub(crate) struct Cluster {
    directory: TempDir,
    /// The binary with the environment of the nodes and the tools.
    binary: fn() -> Command,
    bootstrap: String,
    up_output: String,
}

impl Cluster {
    pub(crate) fn start(nodes: u16) -> Self {
        Self::up(&format!("--nodes {nodes}"))
    }

    /// A cluster with these options of `ottla cluster up`.
    pub(crate) fn up(options: &str) -> Self {
        Self::up_with(options, "")
    }

    /// `settings` are lines of a properties file. The nodes get them as `KAFKA_` variables, so a restart drops them.
    pub(crate) fn up_with(options: &str, settings: &str) -> Self {
        let settings = format!("{FEW_PARTITIONS}{settings}");
        Self::create(TempDir::new().unwrap(), isolated_binary, options, &settings)
    }

    /// A cluster in `directory`, whose commands inherit the test's environment unchanged.
    pub(crate) fn up_in(directory: TempDir, options: &str) -> Self {
        Self::create(directory, super::binary, options, "")
    }

    fn create(directory: TempDir, binary: fn() -> Command, options: &str, settings: &str) -> Self {
        let mut cluster = Self {
            directory,
            binary,
            bootstrap: String::new(),
            up_output: String::new(),
        };
        if separate::controller().is_some() {
            let nodes = options
                .strip_prefix("--nodes ")
                .and_then(|it| it.split(' ').next());
            cluster.write_brokers(nodes.unwrap().parse().unwrap());
        }
        let mut up = cluster.command(&format!("cluster up --port 0 {options} --dir"));
        for (key, value) in settings.lines().filter_map(|it| it.split_once('=')) {
            up.env(
                format!("KAFKA_{}", key.to_uppercase().replace('.', "_")),
                value,
            );
        }
        let out = finish(up.arg(cluster.directory()), "").ok();
        let addresses = out.lines().filter_map(|line| line.split_once(" runs at "));
        let addresses: Vec<_> = addresses.map(|(_, address)| address).collect();
        cluster.bootstrap = addresses.join(",");
        cluster.up_output = out;
        cluster
    }

    /// Writes and formats brokers of the separate controller, which `ottla cluster up` then starts like its own nodes.
    fn write_brokers(&self, nodes: u16) {
        let directory = self.directory().display();
        for id in 1..=nodes {
            let listener = free_address().to_string();
            let shared = separate::broker_settings(id, nodes, &listener).unwrap();
            let text = format!(
                "{}\nlog.dirs={directory}/data-{id}\nottla.admin.listener={}\nottla.schema.registry.listener=\n\
                 group.initial.rebalance.delay.ms=0\nbroker.heartbeat.interval.ms=500\n",
                shared.join("\n"),
                free_address(),
            );
            let file = format!("node-{id}.properties");
            fs::write(self.directory().join(&file), text).unwrap();
            let cluster_id = separate::CLUSTER_ID;
            self.run(&format!("storage format -t {cluster_id} -c {file}"))
                .ok();
        }
    }

    /// Starts a cluster, and restarts it with `settings` appended to the properties file of each node.
    pub(crate) fn start_with(nodes: u16, settings: &str) -> Self {
        let cluster = Self::start(nodes);
        cluster.control("down");
        for id in 1..=nodes {
            let path = cluster.directory().join(format!("node-{id}.properties"));
            fs::write(&path, fs::read_to_string(&path).unwrap() + settings).unwrap();
        }
        cluster.control("up");
        cluster
    }

    /// The addresses of all brokers, separated by commas.
    pub(crate) fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// The address of one broker. The first has the id 1.
    pub(crate) fn address(&self, node: usize) -> &str {
        self.bootstrap.split(',').nth(node - 1).unwrap()
    }

    /// The output of the `ottla cluster up` that created the cluster.
    pub(crate) fn up_output(&self) -> &str {
        &self.up_output
    }

    /// The URLs of the schema registries, separated by commas.
    pub(crate) fn registry(&self) -> &str {
        let mut lines = self.up_output.lines();
        let urls = lines.find_map(|it| it.strip_prefix("Schema registry: "));
        urls.unwrap_or_else(|| panic!("{}", self.up_output))
    }

    pub(crate) fn pid(&self, node: u16) -> Pid {
        let pid = fs::read_to_string(self.directory().join(format!("node-{node}.pid"))).unwrap();
        Pid::from_raw(pid.trim().parse().unwrap()).unwrap()
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn admin(&self) -> Admin {
        Admin::new(ClientConfig::new(&self.bootstrap).unwrap())
    }

    fn command(&self, line: &str) -> Command {
        with_words((self.binary)(), &self.bootstrap, line)
    }

    /// Runs a tool in the cluster's directory. `{B}` stands for the addresses of the brokers.
    pub(crate) fn run(&self, line: &str) -> Ran {
        self.run_with_input(line, "")
    }

    pub(crate) fn run_with_input(&self, line: &str, input: &str) -> Ran {
        let mut command = self.command(line);
        finish(command.current_dir(self.directory()), input)
    }

    /// Runs a sub-command of `ottla cluster`, such as `kill 2` or `restart 2`.
    pub(crate) fn control(&self, line: &str) -> String {
        self.try_control(line).ok()
    }

    /// Kills those nodes of [`Self::bootstrap`] that still run.
    pub(crate) fn kill_all(&self) {
        for id in 1..=self.bootstrap.split(',').count() {
            self.try_control(&format!("kill {id}"));
        }
    }

    pub(crate) fn try_control(&self, line: &str) -> Ran {
        let mut command = self.command(&format!("cluster {line} --dir"));
        finish(command.arg(self.directory()), "")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // When voters stop together, the last one may wait five seconds for the lost quorum.
        if self.bootstrap.contains(',') && separate::controller().is_none() {
            self.kill_all();
        }
        let down = self.try_control("down");
        if !std::thread::panicking() {
            down.ok();
        }
    }
}
