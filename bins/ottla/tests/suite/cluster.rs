//! Three nodes as processes of their own, one of which dies again and again.

use std::{fs, net::TcpListener};

use rustix::process::{Signal, kill_process};
use tempfile::TempDir;

use crate::server::{cluster::Cluster, tool::Ran};

fn start() -> Cluster {
    Cluster::up_in(TempDir::new().unwrap(), "")
}

/// The number of the node whose controller is active.
fn leader(cluster: &Cluster) -> usize {
    let status = cluster.control("status");
    let mut lines = status.lines();
    let leader = lines.find(|line| line.contains("active controller"));
    let leader = leader.unwrap_or_else(|| panic!("{status}"));
    leader.split(' ').next().unwrap().parse().unwrap()
}

fn topics(cluster: &Cluster, node: usize, options: &str) -> String {
    let address = cluster.address(node);
    let line = format!("topics --bootstrap-server {address} {options}");
    cluster.run(&line).ok()
}

#[test]
fn topics_are_known_to_every_node_whichever_is_killed() {
    let cluster = start();
    let mut made = Vec::new();
    for round in 0..3 {
        let leader = leader(&cluster);
        let other = leader % 3 + 1;
        for (moment, is_killed) in [("before", false), ("after", true)] {
            if is_killed {
                cluster.control(&format!("kill {leader}"));
            }
            let topic = format!("{moment}-{round}");
            topics(&cluster, other, &format!("--create --topic {topic}"));
            made.push(topic);
        }
        cluster.control(&format!("restart {leader}"));
    }
    made.sort();
    for node in 1..=3 {
        let listed = topics(&cluster, node, "--list");
        assert_eq!(listed.lines().collect::<Vec<_>>(), made, "node {node}");
    }
}

#[test]
fn up_starts_all_nodes_or_none() {
    let cluster = start();
    let config = fs::read_to_string(cluster.directory().join("node-1.properties")).unwrap();
    assert!(config.contains("offsets.topic.replication.factor=3"));
    cluster.control("down");

    let _taken = TcpListener::bind(cluster.address(3).replace("localhost", "127.0.0.1")).unwrap();
    let Ran {
        code, err: said, ..
    } = cluster.try_control("up --nodes 4");
    assert_ne!(code, Some(0), "{said}");
    assert!(said.contains("--nodes 4 is not applied"), "{said}");
    assert!(
        said.contains("Node 3: Socket server failed to bind"),
        "{said}"
    );
    let status = cluster.control("status");
    assert_eq!(status.matches("stopped").count(), 3, "{said}{status}");
}

#[test]
fn status_shows_a_process_that_does_not_serve() {
    let cluster = start();
    kill_process(cluster.pid(2), Signal::STOP).unwrap();
    let status = cluster.control("status");
    cluster.control("kill 2");
    assert!(
        status.lines().nth(2).unwrap().contains("not serving"),
        "{status}"
    );
}
