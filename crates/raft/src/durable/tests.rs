//! Durable nodes in real directories, with a simulated clock and network.

use std::{fs, time::Duration};

use ottla_types::SplitMix64;
use tempfile::TempDir;

use super::{format::HEADER_BYTES, log::FILE_NAME, *};

const VOTERS: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];
const QUORUM: &str = "orders";
const NOW: Mono = Mono(0);

fn open_alone(dir: &TempDir) -> Result<DurableNode, NodeError> {
    DurableNode::open(dir, QUORUM, VOTERS[0], &VOTERS[..1], Timing::default(), NOW)
}

/// The values and snapshots of all pending events.
fn drain(node: &mut DurableNode) -> Vec<Vec<u8>> {
    let events = std::iter::from_fn(|| node.poll(NOW).unwrap());
    let data = events.filter_map(|event| match event {
        Event::Committed(_, data) | Event::Restore(data) => Some(data),
        Event::Send(_) => None,
    });
    data.collect()
}

/// A directory with the snapshot "ab" and the record "c", and the bytes of its file.
fn written() -> (TempDir, Vec<u8>) {
    let dir = tempfile::tempdir().unwrap();
    let mut node = open_alone(&dir).unwrap();
    node.propose(NOW, b"a").unwrap();
    node.propose(NOW, b"b").unwrap();
    assert_eq!(drain(&mut node), [b"a", b"b"]);
    node.propose(NOW, b"c").unwrap();
    node.snapshot(NOW, b"ab").unwrap();
    assert_eq!(drain(&mut node), [b"c"]);
    let bytes = fs::read(dir.path().join(FILE_NAME)).unwrap();
    (dir, bytes)
}

#[test]
fn a_restart_returns_the_snapshot_and_the_later_records_without_an_unfinished_write() {
    let (dir, bytes) = written();
    for tail in [&[][..], &[0; 40], &[0, 0, 0, 9, 1]] {
        fs::write(dir.path().join(FILE_NAME), [&bytes, tail].concat()).unwrap();
        let mut node = open_alone(&dir).unwrap();
        // The application has nothing yet, so its state is not stored.
        node.snapshot(NOW, b"").unwrap();
        assert_eq!(drain(&mut node), [&b"ab"[..], b"c"]);
    }
}

#[test]
fn any_changed_or_missing_byte_is_refused_and_the_file_is_kept() {
    let (dir, bytes) = written();
    let path = dir.path().join(FILE_NAME);
    assert!(bytes.len() > HEADER_BYTES);
    for position in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[position] ^= 1;
        for damaged in [&changed, &bytes[..position]] {
            fs::write(&path, damaged).unwrap();
            let error = open_alone(&dir).unwrap_err();
            let is_version = (8..12).contains(&position) && damaged.len() == bytes.len();
            assert_eq!(
                matches!(error, NodeError::UnknownVersion { .. }),
                is_version
            );
            assert_eq!(
                matches!(error, NodeError::Damaged { .. }),
                !is_version,
                "{error}"
            );
            assert_eq!(fs::read(&path).unwrap(), damaged);
        }
    }
}

#[test]
fn wrong_use_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let open = |local, voters: &[_]| {
        DurableNode::open(&dir, QUORUM, local, voters, Timing::default(), NOW)
    };
    assert!(matches!(
        open(BrokerId(7), &VOTERS),
        Err(NodeError::NotVoter(_))
    ));
    assert!(matches!(
        open(VOTERS[0], &[VOTERS[0]; 2]),
        Err(NodeError::Start(_))
    ));
    let mut node = open(VOTERS[0], &VOTERS).unwrap();
    assert!(matches!(open(VOTERS[0], &VOTERS), Err(NodeError::InUse(_))));

    assert!(matches!(
        node.propose(NOW, b"a"),
        Err(NodeError::NotLeader(None))
    ));
    let large = vec![0; VALUE_BYTES_MAX + 1];
    assert!(matches!(
        node.propose(NOW, &large),
        Err(NodeError::TooLarge(_))
    ));
    let Ok(Some(Event::Send(own))) = node.poll(NOW) else {
        panic!("it asks nobody for the leader");
    };
    let foreign = Packet {
        from: BrokerId(7),
        to: VOTERS[0],
        ..own.clone()
    };
    for packet in [own, foreign] {
        assert!(matches!(
            node.receive(NOW, packet),
            Err(NodeError::InvalidPacket(_))
        ));
    }
    assert_eq!(node.poll(NOW).unwrap(), None);

    drop(node);
    assert!(matches!(
        open(VOTERS[1], &VOTERS),
        Err(NodeError::OtherNode { .. })
    ));
    assert!(matches!(
        open(VOTERS[0], &VOTERS[..1]),
        Err(NodeError::OtherNode { .. })
    ));
}

#[test]
fn a_failed_write_stops_the_node() {
    let (dir, _) = written();
    let mut node = open_alone(&dir).unwrap();
    drain(&mut node);
    let (path, moved) = (dir.path().join(FILE_NAME), dir.path().join("moved"));
    let temporary = path.with_extension("tmp");
    // No file can be renamed to a directory.
    fs::rename(&path, &moved).unwrap();
    fs::create_dir(&path).unwrap();
    assert!(matches!(
        node.snapshot(NOW, b"abc"),
        Err(NodeError::Io { .. })
    ));
    assert!(matches!(node.propose(NOW, b"d"), Err(NodeError::Stopped)));
    assert!(!temporary.exists());
    drop(node);
    fs::remove_dir(&path).unwrap();
    fs::rename(&moved, &path).unwrap();
    fs::write(&temporary, "left by a crash").unwrap();
    assert_eq!(drain(&mut open_alone(&dir).unwrap()), [&b"ab"[..], b"c"]);
    assert!(!temporary.exists());
}

#[test]
fn the_directory_and_the_packets_of_another_quorum_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let open = |quorum, id: BrokerId| {
        let dir = dir.path().join(id.to_string());
        DurableNode::open(dir, quorum, id, &VOTERS, Timing::default(), NOW)
    };
    let Ok(Some(Event::Send(packet))) = open("earlier", VOTERS[0]).unwrap().poll(NOW) else {
        panic!("it asks nobody for the leader");
    };
    assert!(matches!(
        open(QUORUM, VOTERS[0]),
        Err(NodeError::OtherNode { .. })
    ));
    let mut node = open(QUORUM, packet.to()).unwrap();
    assert!(matches!(
        node.receive(NOW, packet),
        Err(NodeError::InvalidPacket(_))
    ));
}

#[test]
fn timeouts_that_would_overflow_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let fields: [fn(&mut Timing) -> &mut Duration; 5] = [
        |it| &mut it.election_timeout,
        |it| &mut it.fetch_timeout,
        |it| &mut it.request_timeout,
        |it| &mut it.election_backoff_max,
        |it| &mut it.retry_backoff,
    ];
    for field in fields {
        let mut timing = Timing::default();
        *field(&mut timing) = Duration::MAX;
        let opened = DurableNode::open(&dir, QUORUM, VOTERS[0], &VOTERS, timing, NOW);
        assert!(matches!(
            opened,
            Err(NodeError::Start(crate::machine::StartError::LongTimeout(_)))
        ));
    }
}

/// Three nodes whose state is all their values in a row.
struct Cluster {
    dir: TempDir,
    now: Mono,
    random: SplitMix64,
    nodes: [Option<(DurableNode, Vec<u8>)>; 3],
    packets: Vec<(Mono, Packet)>,
    /// The longest state that a node has had. Every other one is a prefix of it.
    longest: Vec<u8>,
    restore_count: usize,
}

impl Cluster {
    fn start_all(&mut self) {
        for (node, id) in self.nodes.iter_mut().zip(VOTERS) {
            let dir = self.dir.path().join(id.to_string());
            let open = || DurableNode::open(dir, QUORUM, id, &VOTERS, Timing::default(), self.now);
            node.get_or_insert_with(|| (open().unwrap(), Vec::new()));
        }
    }

    fn run(&mut self, ms: u64) {
        for _ in 0..ms / 10 {
            self.now = self.now + Duration::from_millis(10);
            let now = self.now;
            for (_, packet) in self.packets.extract_if(.., |it| it.0 <= now) {
                let index: usize = packet.to().0.saturate();
                if let Some((node, _)) = &mut self.nodes[index] {
                    node.receive(now, packet).unwrap();
                }
            }
            for (node, state) in self.nodes.iter_mut().flatten() {
                while let Some(event) = node.poll(now).unwrap() {
                    match event {
                        Event::Send(packet) => {
                            for longest_ms in [40, 20_000] {
                                let delay = Duration::from_millis(self.random.below(longest_ms));
                                self.packets.push((now + delay, packet.clone()));
                            }
                            continue;
                        }
                        Event::Restore(restored) => {
                            self.restore_count += usize::from(!state.is_empty());
                            *state = restored;
                        }
                        Event::Committed(_, value) => state.extend(value),
                    }
                    assert!(self.longest.starts_with(state) || state.starts_with(&self.longest));
                    if state.len() > self.longest.len() {
                        self.longest.clone_from(state);
                    }
                }
            }
        }
    }

    /// Proposes a value on the leader, if there is one. Three values fill more than a packet.
    fn propose(&mut self) {
        let value = self.random.next().to_be_bytes().repeat(400);
        for (node, _) in self.nodes.iter_mut().flatten() {
            let result = node.propose(self.now, &value);
            assert!(matches!(result, Ok(_) | Err(NodeError::NotLeader(_))));
        }
    }
}

#[test]
fn committed_values_survive_30_kills_with_late_and_repeated_packets() {
    let mut cluster = Cluster {
        dir: tempfile::tempdir().unwrap(),
        now: NOW,
        random: SplitMix64::new(1),
        nodes: [None, None, None],
        packets: Vec::new(),
        longest: Vec::new(),
        restore_count: 0,
    };
    for round in 0..30 {
        cluster.start_all();
        cluster.run(4000);
        // A leader that is killed now has a record that the others lack.
        cluster.propose();
        cluster.nodes[round % 3] = None;
        cluster.run(4000);
        cluster.propose();
        cluster.run(300);
        if round % 4 == 3 {
            for (node, state) in cluster.nodes.iter_mut().flatten() {
                node.snapshot(cluster.now, state).unwrap();
            }
        }
    }
    cluster.start_all();
    cluster.run(20_000);
    assert!(cluster.longest.len() >= 20 * 3200);
    assert!(
        cluster.restore_count > 0,
        "no follower has installed a snapshot"
    );
    assert!(
        cluster
            .nodes
            .iter()
            .flatten()
            .all(|it| it.1 == cluster.longest)
    );
}
