//! Three Raft nodes in memory: they elect a leader, replicate records, and survive the loss of the leader.
//!
//! [`Raft`] only decides. It sees offsets and epochs, and asks its caller to store records and to deliver messages.
//! Here the disk is a `Vec`, the network is a queue and the clock is a counter, so every run is the same.
//! The example `counter` has files, processes and snapshots.
//!
//! ```sh
//! cargo run -p ottla-raft --example three_nodes
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{
    collections::{BTreeMap, VecDeque},
    error::Error,
    time::Duration,
};

use ottla_raft::{
    BrokerId, LeaderEpoch, Mono, Offset, Timing,
    machine::{
        Destination, ElectionState, FetchResponse, Input, LogState, Output, Raft, RaftStart,
        ReplicaKey, RequestId, RequestToken, Response,
    },
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> Result<()> {
    let mut cluster = Cluster::new()?;
    let first = cluster.wait_for_leader()?;
    cluster.append(first, "one")?;
    cluster.run_until(|cluster| cluster.all_committed(&["one"]))?;

    println!("Node {first} is cut off.");
    cluster.isolated = Some(first);
    // It still believes that it leads, but without a majority this record is never committed.
    cluster.append(first, "lost")?;
    let second = cluster.wait_for_leader()?;
    assert_ne!(first, second);
    cluster.append(second, "two")?;
    cluster.run_until(|cluster| cluster.nodes[&second].committed() == ["one", "two"])?;

    println!("Node {first} is back.");
    cluster.isolated = None;
    cluster.run_until(|cluster| cluster.all_committed(&["one", "two"]))?;
    assert_eq!(cluster.nodes[&first].log, cluster.nodes[&second].log);
    println!("All nodes have committed [\"one\", \"two\"].");
    Ok(())
}

/// A log entry. Its offset is its position in the log.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Record {
    epoch: LeaderEpoch,
    /// `None` in the record with which a leader starts its epoch.
    value: Option<&'static str>,
}

/// An input on its way to a node. A fetch response travels with its records.
struct Message {
    from: BrokerId,
    to: BrokerId,
    input: Input,
    records: Vec<Record>,
}

#[derive(Default)]
struct Network {
    messages: VecDeque<Message>,
    /// The sender and the id of each request that has no response yet.
    requests: BTreeMap<RequestToken, (BrokerId, RequestId)>,
    last_token: u64,
}

struct Node {
    id: BrokerId,
    raft: Raft,
    log: Vec<Record>,
}

impl Node {
    fn new(id: BrokerId, voters: &[BrokerId]) -> Result<Self> {
        let raft = Raft::try_new(RaftStart {
            now: Mono(0),
            local: ReplicaKey::without_directory(id),
            voters: voters
                .iter()
                .copied()
                .map(ReplicaKey::without_directory)
                .collect(),
            voter_changes: Vec::new(),
            // After a restart, pass the stored election state, snapshot and epochs.
            election: ElectionState::default(),
            log: LogState::from_epochs(None, [])?,
            timing: Timing::default(),
            // Each node needs another seed, and a new one at each start.
            seed: id.0.unsigned_abs().into(),
        })?;
        Ok(Self {
            id,
            raft,
            log: Vec::new(),
        })
    }

    fn end(&self) -> Result<Offset> {
        Ok(Offset(self.log.len().try_into()?))
    }

    /// The values below the high watermark. A majority has stored them, so an application may act on them.
    fn committed(&self) -> Vec<&'static str> {
        let high_watermark = self.raft.high_watermark().unwrap_or(Offset(0));
        let records = self.log.iter().zip(0..high_watermark.0);
        records.filter_map(|(record, _)| record.value).collect()
    }

    fn append(&mut self, now: Mono, record: Record) -> Result<()> {
        self.log.push(record);
        let (end, epoch) = (self.end()?, record.epoch);
        self.raft.handle(now, Input::Appended { end, epoch });
        Ok(())
    }

    /// Passes an input to the state machine, and carries out all of its outputs in order.
    fn step(
        &mut self,
        now: Mono,
        input: Input,
        fetched: &[Record],
        network: &mut Network,
    ) -> Result<()> {
        self.raft.handle(now, input);
        while let Some(output) = self.raft.poll_output() {
            match output {
                // A real node writes and syncs a file before it reports these two.
                Output::PersistElection(_) => self.raft.handle(now, Input::ElectionPersisted),
                Output::SyncLog => self.raft.handle(now, Input::Synced { end: self.end()? }),
                Output::AppendLeaderChange { epoch, .. } => {
                    self.append(now, Record { epoch, value: None })?
                }
                Output::AppendFetched { at, max_epoch, .. } => {
                    if at == self.end()? {
                        for record in fetched.iter().take_while(|it| it.epoch <= max_epoch) {
                            self.append(now, *record)?;
                        }
                    }
                }
                Output::Truncate { to } => {
                    println!(
                        "Node {} drops its uncommitted records from offset {to}.",
                        self.id
                    );
                    self.log.truncate(to.0.try_into()?);
                    self.raft.handle(now, Input::Truncated { end: to });
                }
                Output::Send {
                    id,
                    to: Destination::Node(to),
                    request,
                } => {
                    network.last_token += 1;
                    let token = RequestToken(network.last_token);
                    network.requests.insert(token, (self.id, id));
                    let (from, input) = (self.id, Input::Request { token, request });
                    network.messages.push_back(Message {
                        from,
                        to,
                        input,
                        records: Vec::new(),
                    });
                }
                Output::Respond { token, response } => {
                    let (to, id) = network.requests.remove(&token).ok_or("unknown token")?;
                    // The state machine says which records a fetch gets, and its caller adds them.
                    let records = match response {
                        Response::Fetch(FetchResponse {
                            records_from: Some(start),
                            ..
                        }) => self.log[start.0.try_into()?..].to_vec(),
                        _ => Vec::new(),
                    };
                    let (from, input) = (self.id, Input::Response { id, response });
                    network.messages.push_back(Message {
                        from,
                        to,
                        input,
                        records,
                    });
                }
                Output::BecameLeader { epoch, .. } => {
                    println!("Node {} leads epoch {epoch}.", self.id)
                }
                Output::BecameFollower { leader, .. } => {
                    println!("Node {} follows node {leader}.", self.id)
                }
                Output::BecameUnattached { .. }
                | Output::Resigned { .. }
                | Output::HighWatermark(_) => {}
                // Faults, and outputs that only occur with snapshots or bootstrap servers.
                other => return Err(format!("unexpected output: {other:?}").into()),
            }
        }
        Ok(())
    }
}

struct Cluster {
    now: Mono,
    nodes: BTreeMap<BrokerId, Node>,
    network: Network,
    /// A node whose messages are all lost.
    isolated: Option<BrokerId>,
}

impl Cluster {
    fn new() -> Result<Self> {
        let voters = [1, 2, 3].map(BrokerId);
        let nodes = voters.map(|id| Ok((id, Node::new(id, &voters)?)));
        Ok(Self {
            now: Mono(0),
            nodes: nodes.into_iter().collect::<Result<_>>()?,
            network: Network::default(),
            isolated: None,
        })
    }

    fn leader(&self) -> Option<BrokerId> {
        let mut reachable = self
            .nodes
            .values()
            .filter(|node| Some(node.id) != self.isolated);
        reachable
            .find(|node| node.raft.append_epoch().is_some())
            .map(|node| node.id)
    }

    fn wait_for_leader(&mut self) -> Result<BrokerId> {
        self.run_until(|cluster| cluster.leader().is_some())?;
        Ok(self.leader().ok_or("no leader")?)
    }

    fn append(&mut self, leader: BrokerId, value: &'static str) -> Result<()> {
        let node = self.nodes.get_mut(&leader).ok_or("unknown node")?;
        let epoch = node.raft.append_epoch().ok_or("not the leader")?;
        println!("Node {leader} appends {value:?}.");
        node.append(
            self.now,
            Record {
                epoch,
                value: Some(value),
            },
        )
    }

    fn all_committed(&self, values: &[&str]) -> bool {
        self.nodes.values().all(|node| node.committed() == values)
    }

    /// Advances the clock in steps of 10 ms. A real program sleeps until [`Raft::next_deadline`] instead.
    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        for _ in 0..6_000 {
            if is_done(self) {
                return Ok(());
            }
            self.now = self.now + Duration::from_millis(10);
            for node in self.nodes.values_mut() {
                node.step(self.now, Input::Tick, &[], &mut self.network)?;
            }
            for message in std::mem::take(&mut self.network.messages) {
                // A lost message needs no report: the request times out.
                if self
                    .isolated
                    .is_none_or(|id| id != message.from && id != message.to)
                {
                    let node = self.nodes.get_mut(&message.to).ok_or("unknown node")?;
                    node.step(self.now, message.input, &message.records, &mut self.network)?;
                }
            }
        }
        Err("no result after a simulated minute".into())
    }
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    main()
}
