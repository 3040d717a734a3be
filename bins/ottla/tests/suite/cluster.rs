//! Three nodes as processes of their own, one of which dies again and again.

use std::{fs, net::TcpListener, path::Path, process::Command};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

fn ottla(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_ottla"))
        .args(arguments)
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    let (out, err) = (text(output.stdout), text(output.stderr));
    assert!(output.status.success(), "{arguments:?}: {out}{err}");
    out
}

/// A cluster that is stopped when the test ends, however it does.
struct Cluster {
    directory: TempDir,
    addresses: Vec<String>,
}

impl Cluster {
    fn start() -> Self {
        let directory = TempDir::new().unwrap();
        let out = ottla(&["cluster", "up", "--port", "0", "--dir", path(&directory)]);
        let addresses = out.lines().filter_map(|line| line.split_once(" runs at "));
        let addresses = addresses.map(|(_, address)| address.to_owned()).collect();
        Self {
            directory,
            addresses,
        }
    }

    fn run(&self, arguments: &[&str]) -> String {
        let arguments = [&["cluster"], arguments, &["--dir", path(&self.directory)]].concat();
        ottla(&arguments)
    }

    /// The number of the node whose controller is active.
    fn leader(&self) -> usize {
        let status = self.run(&["status"]);
        let mut lines = status.lines();
        let leader = lines.find(|line| line.contains("active controller"));
        let leader = leader.unwrap_or_else(|| panic!("{status}"));
        leader.split(' ').next().unwrap().parse().unwrap()
    }

    fn create(&self, topic: &str, node: usize) {
        let address = &self.addresses[node - 1];
        ottla(&[
            "topics",
            "--bootstrap-server",
            address,
            "--create",
            "--topic",
            topic,
        ]);
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.run(&["down"]);
    }
}

fn path(directory: &TempDir) -> &str {
    Path::to_str(directory.path()).unwrap()
}

#[test]
fn topics_are_known_to_every_node_whichever_is_killed() {
    let cluster = Cluster::start();
    let mut made = Vec::new();
    for round in 0..3 {
        let leader = cluster.leader();
        let other = leader % 3 + 1;
        for (moment, is_killed) in [("before", false), ("after", true)] {
            if is_killed {
                cluster.run(&["kill", &leader.to_string()]);
            }
            let topic = format!("{moment}-{round}");
            cluster.create(&topic, other);
            made.push(topic);
        }
        cluster.run(&["restart", &leader.to_string()]);
    }
    made.sort();
    for address in &cluster.addresses {
        let listed = ottla(&["topics", "--bootstrap-server", address, "--list"]);
        assert_eq!(listed.lines().collect::<Vec<_>>(), made, "{address}");
    }
}

#[test]
fn up_starts_all_nodes_or_none() {
    let cluster = Cluster::start();
    let config = fs::read_to_string(cluster.directory.path().join("node-1.properties")).unwrap();
    assert!(config.contains("offsets.topic.replication.factor=3"));
    cluster.run(&["down"]);

    let _taken = TcpListener::bind(cluster.addresses[2].replace("localhost", "127.0.0.1")).unwrap();
    let mut up = Command::new(env!("CARGO_BIN_EXE_ottla"));
    let output = up
        .args([
            "cluster",
            "up",
            "--nodes",
            "4",
            "--dir",
            path(&cluster.directory),
        ])
        .output()
        .unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success(), "{said}");
    assert!(said.contains("--nodes 4 is not applied"), "{said}");
    assert!(
        said.contains("Node 3: Socket server failed to bind"),
        "{said}"
    );
    let status = cluster.run(&["status"]);
    assert_eq!(status.matches("stopped").count(), 3, "{said}{status}");
}

#[test]
fn status_shows_a_process_that_does_not_serve() {
    let cluster = Cluster::start();
    let pid = fs::read_to_string(cluster.directory.path().join("node-2.pid")).unwrap();
    let pid = Pid::from_raw(pid.parse().unwrap()).unwrap();
    kill_process(pid, Signal::STOP).unwrap();
    let status = cluster.run(&["status"]);
    cluster.run(&["kill", "2"]);
    assert!(
        status.lines().nth(2).unwrap().contains("not serving"),
        "{status}"
    );
}
