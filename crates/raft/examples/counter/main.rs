//! A replicated counter in three processes, which keeps every acknowledged increment while they are killed.
//!
//! `node.rs` is the counter. This file starts three of them, and plays their client and a bad network: it delays, repeats and
//! reorders their packets. Each round kills a node. The others write a snapshot meanwhile, which that node loads after its restart.
//! Every second round also deletes the directory of that node, and replaces it.
//!
//! ```sh
//! cargo run -p ottla-raft --example counter          # three rounds
//! cargo run -p ottla-raft --example counter -- 30
//! cargo run -p ottla-raft --example counter -- create counter-1 data/0 0 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002   # one node
//! ```
#![allow(clippy::print_stdout, reason = "an example")]
#![allow(clippy::disallowed_methods, reason = "a program reads the clock")]

mod node;

use std::{
    collections::BTreeMap,
    env, fs,
    io::{self, ErrorKind},
    net::{SocketAddr, UdpSocket},
    path::Path,
    process::{self, Child, Command, ExitCode, Stdio},
    thread,
    time::{Duration, Instant},
};

use node::{Increment, Message, Result, exit_code, send};
use ottla_raft::{BrokerId, Packet};

/// Makes this program a node. The value has its arguments, one in each line.
const NODE_VARIABLE: &str = "COUNTER_NODE";

fn main() -> ExitCode {
    match &env::args().skip(1).collect::<Vec<_>>()[..] {
        [] => exit_code(run(3)),
        [rounds] => exit_code(rounds.parse().map_err(Into::into).and_then(run)),
        _ => node::main(),
    }
}

fn run(rounds: u32) -> Result<()> {
    if let Ok(arguments) = env::var(NODE_VARIABLE) {
        // The node ends with its parent, which holds its standard input.
        thread::spawn(|| {
            let copied = io::copy(&mut io::stdin(), &mut io::sink());
            process::exit(i32::from(copied.is_err()))
        });
        return node::run(&arguments.lines().map(String::from).collect::<Vec<_>>());
    }
    let dir = tempfile::tempdir()?;
    let mut cluster = Cluster::new(dir.path())?;
    let mut leader = cluster.increment(5)?;
    for round in 1..=rounds {
        let victim = BrokerId((leader.0 + i32::from(round % 3 == 0)) % 3);
        println!(
            "The total is {}. Node {leader} leads, and node {victim} is killed.",
            cluster.total
        );
        cluster.nodes.remove(&victim);
        cluster.increment(12)?;
        if round % 2 == 0 {
            println!("Node {victim} loses its directory, and is replaced.");
            fs::remove_dir_all(dir.path().join(victim.to_string()))?;
            cluster.start(victim, "join")?;
            // The quorum tolerates the next failure only once the replacement has caught up.
            cluster.wait_until_joined(victim)?;
        } else {
            cluster.start(victim, "open")?;
        }
        leader = cluster.increment(3)?;
    }
    println!("The total is {}. All nodes are killed.", cluster.total);
    cluster.nodes.clear();
    (0..3).try_for_each(|id| cluster.start(BrokerId(id), "open"))?;
    assert_eq!(cluster.read()?, cluster.total, "a read was stale");
    cluster.increment(1)?;
    println!(
        "The total is {}. No increment was lost or counted twice.",
        cluster.total
    );
    Ok(())
}

/// A process that is killed when this is dropped.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        if let Err(error) = self.0.kill().and_then(|()| self.0.wait()) {
            println!("Cannot kill a node: {error}");
        }
    }
}

struct Cluster<'a> {
    dir: &'a Path,
    nodes: BTreeMap<BrokerId, Process>,
    /// The nodes send all packets here.
    socket: UdpSocket,
    /// Where the last packet of each node came from.
    addresses: BTreeMap<BrokerId, SocketAddr>,
    delayed: Vec<(Instant, Box<Packet>)>,
    packet_count: u64,
    /// The number of acknowledged increments.
    total: u64,
}

impl<'a> Cluster<'a> {
    fn new(dir: &'a Path) -> Result<Self> {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.set_read_timeout(Some(Duration::from_millis(2)))?;
        let mut cluster = Self {
            dir,
            nodes: BTreeMap::new(),
            socket,
            addresses: BTreeMap::new(),
            delayed: Vec::new(),
            packet_count: 0,
            total: 0,
        };
        (0..3).try_for_each(|id| cluster.start(BrokerId(id), "create"))?;
        Ok(cluster)
    }

    fn start(&mut self, id: BrokerId, action: &str) -> Result<()> {
        let mut addresses = vec![self.socket.local_addr()?.to_string(); 3];
        addresses[usize::try_from(id.0)?] = "localhost:0".into();
        let dir = self.dir.join(id.to_string());
        let arguments = format!(
            "{action}\nexample\n{}\n{id}\n{}",
            dir.display(),
            addresses.join("\n")
        );
        let child = Command::new(env::current_exe()?)
            .env(NODE_VARIABLE, arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()?;
        self.addresses.remove(&id);
        self.nodes.insert(id, Process(child));
        Ok(())
    }

    /// Makes `count` increments one after the other, and checks each total. Returns the node that has answered last.
    fn increment(&mut self, count: u64) -> Result<BrokerId> {
        let mut leader = BrokerId::NONE;
        for sequence in self.total + 1..=self.total + count {
            let client = "example".into();
            let message = Message::Increment(Increment { client, sequence });
            let total;
            (total, leader) = self.ask(&message, |answer, sender| match answer {
                Message::Counted {
                    sequence: answered,
                    total,
                } if answered == sequence => Some((total, sender)),
                _ => None,
            })?;
            assert_eq!(total, sequence, "an increment was lost or counted twice");
            self.total = total;
        }
        Ok(leader)
    }

    fn read(&mut self) -> Result<u64> {
        self.ask(&Message::Read, |answer, _| match answer {
            Message::Total(total) => Some(total),
            _ => None,
        })
    }

    fn wait_until_joined(&mut self, id: BrokerId) -> Result<()> {
        self.ask(&Message::Status, |answer, sender| {
            (sender == id && matches!(answer, Message::Joining(false))).then_some(())
        })
    }

    /// Sends `message` to all nodes until `accept` takes an answer and its sender.
    fn ask<T>(
        &mut self,
        message: &Message,
        accept: impl Fn(Message, BrokerId) -> Option<T>,
    ) -> Result<T> {
        let mut retry_at = Instant::now();
        loop {
            if retry_at <= Instant::now() {
                for id in self.nodes.keys() {
                    self.send_to(*id, message)?;
                }
                retry_at = Instant::now() + Duration::from_millis(200);
            }
            if let Some((answer, Some(sender))) = self.relay()?
                && let Some(accepted) = accept(answer, sender)
            {
                return Ok(accepted);
            }
        }
    }

    /// Delivers the packets that are due, and receives one message. Returns it with its sender, unless it is a packet.
    fn relay(&mut self) -> Result<Option<(Message, Option<BrokerId>)>> {
        for (id, Process(child)) in &mut self.nodes {
            if let Some(status) = child.try_wait()? {
                return Err(format!("node {id} has ended with {status}").into());
            }
        }
        let now = Instant::now();
        for (_, packet) in Vec::from_iter(self.delayed.extract_if(.., |it| it.0 <= now)) {
            self.send_to(packet.to(), &Message::Raft(packet))?;
        }
        let mut buffer = vec![0; 1 << 16];
        let (length, sender) = match self.socket.recv_from(&mut buffer) {
            Err(it) if matches!(it.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                return Ok(None);
            }
            received => received?,
        };
        let packet = match serde_json::from_slice(&buffer[..length])? {
            Message::Raft(packet) => packet,
            message => {
                let node = self.addresses.iter().find(|it| *it.1 == sender);
                return Ok(Some((message, node.map(|it| *it.0))));
            }
        };
        self.addresses.insert(packet.from(), sender);
        self.packet_count += 1;
        // The second copy often arrives after a restart of its receiver.
        for ms in [self.packet_count * 7 % 10, self.packet_count * 619 % 3000] {
            self.delayed
                .push((now + Duration::from_millis(ms), packet.clone()));
        }
        Ok(None)
    }

    fn send_to(&self, id: BrokerId, message: &Message) -> Result<()> {
        let address = self
            .addresses
            .get(&id)
            .filter(|_| self.nodes.contains_key(&id));
        address.map_or(Ok(()), |it| send(&self.socket, *it, message))
    }
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    run(2)
}
