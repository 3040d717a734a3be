//! A node of a durable, replicated counter, over UDP. This file is a whole program.
//!
//! Its arguments are `create`, `open` or `join`, the name of the quorum, a directory, its id from 0, and the addresses of all
//! nodes. Use `create` at the first start of the quorum, `join` to replace a lost directory, and otherwise `open`.
//!
//! A client sends `{"Increment":{"client":"alice","sequence":1}}` or `"Read"` to all nodes, until the leader answers.
#![allow(clippy::print_stderr, reason = "an example")]
#![allow(clippy::disallowed_methods, reason = "a program reads the clock")]

use std::{
    collections::BTreeMap,
    error::Error,
    io::ErrorKind,
    net::{SocketAddr, ToSocketAddrs as _, UdpSocket},
    process::ExitCode,
    time::{Duration, Instant},
};

use ottla_raft::{BrokerId, DurableNode, Event, Mono, NodeError, Packet, Timing};
use serde::{Deserialize, Serialize};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

#[derive(Serialize, Deserialize)]
pub(crate) enum Message {
    Raft(Box<Packet>),
    Increment(Increment),
    /// The answer to an increment, once it is committed.
    Counted {
        sequence: u64,
        total: u64,
    },
    Read,
    /// The answer to a read. It includes every increment that was answered before the read was sent.
    Total(u64),
    Status,
    /// The answer to `Status`: whether the node is a replacement that has not caught up.
    Joining(bool),
}

/// A client numbers its increments from 1, so that a repeated one counts only once.
#[derive(Serialize, Deserialize)]
pub(crate) struct Increment {
    pub(crate) client: String,
    pub(crate) sequence: u64,
}

#[derive(Default, Serialize, Deserialize)]
struct Counter {
    total: u64,
    last_sequences: BTreeMap<String, u64>,
}

pub(crate) fn main() -> ExitCode {
    exit_code(run(&std::env::args().skip(1).collect::<Vec<_>>()))
}

pub(crate) fn exit_code(result: Result<()>) -> ExitCode {
    let result = result.inspect_err(|error| eprintln!("{error}"));
    result.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn start(arguments: &[String], now: Mono) -> Result<(DurableNode, BTreeMap<BrokerId, SocketAddr>)> {
    let [action, quorum, dir, id, addresses @ ..] = arguments else {
        return Err("usage: counter create|open|join QUORUM DIRECTORY ID HOST:PORT...".into());
    };
    let start = match action.as_str() {
        "create" => DurableNode::create,
        "open" => DurableNode::open,
        "join" => DurableNode::join,
        _ => return Err(format!("{action} is not create, open or join").into()),
    };
    let mut peers = BTreeMap::<_, SocketAddr>::new();
    for (id, address) in (0..).zip(addresses) {
        let found = address.to_socket_addrs();
        // The lowest one, so that all nodes choose the same, and prefer IPv4.
        let lowest = found.map_err(|it| format!("{address}: {it}"))?.min();
        peers.insert(BrokerId(id), lowest.ok_or("a host has no address")?);
    }
    let voters = Vec::from_iter(peers.keys().copied());
    let timing = Timing {
        election_timeout: Duration::from_millis(500),
        fetch_timeout: Duration::from_millis(800),
        request_timeout: Duration::from_millis(300),
        fetch_max_wait: Duration::from_millis(100),
        ..Timing::default()
    };
    let node = start(dir, quorum, BrokerId(id.parse()?), &voters, timing, now)?;
    Ok((node, peers))
}

pub(crate) fn run(arguments: &[String]) -> Result<()> {
    let started = Instant::now();
    let now = || Mono(0) + started.elapsed();
    let (mut node, peers) = start(arguments, now())?;
    let socket = UdpSocket::bind(peers[&node.raft().local().id])?;
    let mut counter = Counter::default();
    // The clients of the waiting proposals and reads.
    let mut writers = BTreeMap::new();
    let mut readers = BTreeMap::new();
    let mut buffer = vec![0; 1 << 16];
    loop {
        while let Some(event) = node.poll(now())? {
            match event {
                Event::Send(it) => send(&socket, peers[&it.to()], &Message::Raft(it.into()))?,
                Event::Restore(state) => counter = serde_json::from_slice(&state)?,
                Event::Committed(record, value) => {
                    let Increment { client, sequence } = serde_json::from_slice(&value)?;
                    let last = counter.last_sequences.entry(client).or_default();
                    let is_new = sequence > *last;
                    *last = sequence.max(*last);
                    counter.total += u64::from(is_new);
                    let total = counter.total;
                    if let Some(client) = writers.remove(&record) {
                        send(&socket, client, &Message::Counted { sequence, total })?;
                    }
                    if is_new && total.is_multiple_of(10) {
                        node.snapshot(now(), &serde_json::to_vec(&counter)?)?;
                    }
                }
                Event::Readable(read) => {
                    if let Some(client) = readers.remove(&read) {
                        send(&socket, client, &Message::Total(counter.total))?;
                    }
                }
                // The clients try again, and the next leader answers.
                Event::LeadershipLost(_) => {
                    writers.clear();
                    readers.clear();
                }
                other => return Err(format!("unknown event: {other:?}").into()),
            }
        }
        let timeout = node.next_deadline().map(|due| due.since(now()));
        socket.set_read_timeout(timeout.map(|it| it.max(Duration::from_millis(1))))?;
        let (length, sender) = match socket.recv_from(&mut buffer) {
            Err(it) if matches!(it.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                continue;
            }
            received => received?,
        };
        let result = match serde_json::from_slice(&buffer[..length]) {
            Ok(Message::Raft(packet)) => node.receive(now(), *packet),
            // A larger value would not fit a datagram to the followers.
            Ok(Message::Increment(increment)) if length <= 1000 => node
                .propose(now(), &serde_json::to_vec(&increment)?)
                .map(|record| _ = writers.insert(record, sender)),
            Ok(Message::Read) => node
                .read(now())
                .map(|read| _ = readers.insert(read, sender)),
            Ok(Message::Status) => {
                send(&socket, sender, &Message::Joining(node.is_joining()))?;
                continue;
            }
            _ => Err(NodeError::InvalidPacket("it is no message for a node")),
        };
        match result {
            Ok(()) | Err(NodeError::NotLeader(_)) => {}
            Err(error @ NodeError::InvalidPacket(_)) => eprintln!("{sender}: {error}"),
            Err(error) => return Err(error.into()),
        }
    }
}

/// A message that cannot be sent is lost like any other, and its request is repeated.
pub(crate) fn send(socket: &UdpSocket, to: SocketAddr, message: &Message) -> Result<()> {
    if let Err(error) = socket.send_to(&serde_json::to_vec(message)?, to) {
        eprintln!("cannot send to {to}: {error}");
    }
    Ok(())
}
