//! The calls and the file of a single node. The submodules test quorums.

mod cluster;
mod lost_directory;
mod serving;
mod simulation;

use std::{fs, time::Duration};

use tempfile::TempDir;

use super::{log::FILE_NAME, *};

const VOTERS: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];
const QUORUM: &str = "orders";
const NOW: Mono = Mono(0);

fn open_alone(dir: &TempDir) -> Result<DurableNode, NodeError> {
    DurableNode::open(dir, QUORUM, VOTERS[0], &VOTERS[..1], Timing::default(), NOW)
}

fn create_alone(dir: &TempDir) -> Result<DurableNode, NodeError> {
    DurableNode::create(dir, QUORUM, VOTERS[0], &VOTERS[..1], Timing::default(), NOW)
}

/// The values and snapshots of all pending events.
fn drain(node: &mut DurableNode) -> Vec<Vec<u8>> {
    let events = std::iter::from_fn(|| node.poll(NOW).unwrap());
    let data = events.filter_map(|event| match event {
        Event::Committed(_, data) | Event::Restore(data) => Some(data),
        Event::Send(_) | Event::Readable(_) | Event::LeadershipLost(_) => None,
    });
    data.collect()
}

/// A directory with the snapshot "ab" and the record "c", and the bytes of its file.
fn written() -> (TempDir, Vec<u8>) {
    let dir = tempfile::tempdir().unwrap();
    let mut node = create_alone(&dir).unwrap();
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
    for position in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[position] ^= 2;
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
    let mut node =
        DurableNode::create(&dir, QUORUM, VOTERS[0], &VOTERS, Timing::default(), NOW).unwrap();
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
        panic!("it greets nobody");
    };
    let foreign = Packet {
        from: BrokerId(7),
        to: VOTERS[0],
        ..own.clone()
    };
    let twin = Packet {
        to: VOTERS[0],
        ..own.clone()
    };
    for packet in [own, foreign, twin] {
        assert!(matches!(
            node.receive(NOW, packet),
            Err(NodeError::InvalidPacket(_))
        ));
    }
    assert!(drain(&mut node).is_empty());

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
    let dir_of = |id: BrokerId| dir.path().join(id.to_string());
    let create =
        |quorum, id| DurableNode::create(dir_of(id), quorum, id, &VOTERS, Timing::default(), NOW);
    let Ok(Some(Event::Send(packet))) = create("earlier", VOTERS[0]).unwrap().poll(NOW) else {
        panic!("it greets nobody");
    };
    let opened = DurableNode::open(
        dir_of(VOTERS[0]),
        QUORUM,
        VOTERS[0],
        &VOTERS,
        Timing::default(),
        NOW,
    );
    assert!(matches!(opened, Err(NodeError::OtherNode { .. })));
    let mut node = create(QUORUM, packet.to()).unwrap();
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

#[test]
fn open_refuses_a_missing_log_and_creates_nothing() {
    let dir = tempfile::tempdir().unwrap();
    for path in [dir.path(), &dir.path().join("unmounted")] {
        let error = DurableNode::open(path, QUORUM, VOTERS[0], &VOTERS, Timing::default(), NOW)
            .unwrap_err();
        assert!(matches!(error, NodeError::Missing(_)));
        let text = error.to_string();
        assert!(text.contains("DurableNode::create") && text.contains("DurableNode::join"));
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
}

#[test]
fn create_and_join_refuse_an_existing_log_and_keep_it() {
    let (dir, bytes) = written();
    let join = |voters| DurableNode::join(&dir, QUORUM, VOTERS[0], voters, Timing::default(), NOW);
    assert!(matches!(create_alone(&dir), Err(NodeError::Exists(_))));
    assert!(matches!(join(&VOTERS), Err(NodeError::Exists(_))));
    assert!(matches!(join(&VOTERS[..1]), Err(NodeError::OnlyVoter)));
    assert_eq!(fs::read(dir.path().join(FILE_NAME)).unwrap(), bytes);
}

#[test]
fn a_quorum_continues_from_logs_of_version_0() {
    let mut cluster = cluster::Cluster::running(3);
    cluster.snapshot(0);
    cluster.commit(b"old");
    cluster.settle();
    cluster.in_flight.clear();
    for index in 0..3 {
        let old = as_version_0(&cluster.back_up(index));
        cluster.revert(index, &old);
        cluster.start(index, Start::Open);
    }
    cluster.commit(b"new");
    cluster.replace(1);
    cluster.settle();
    assert!(cluster.members.iter().all(|it| it.state == b"baseoldnew"));
}

/// Encodes the content of `file` as Ottla 0.1.3 would have.
fn as_version_0(file: &[u8]) -> Vec<u8> {
    let content = format::Content::parse(file).unwrap().content;
    let mut header = file[12..52].to_vec();
    header[..8].fill(0);
    let mut old = [&b"RAFT-LOG\0\0\0\0"[..], &format::seal(&header)].concat();
    // The frames with the voters and with the name follow the header and two cells, and are the same in both versions.
    old.extend(&file[640..][..36 + 8 + QUORUM.len()]);
    let state = format::seal(format::unseal_snapshot(&content.sealed_snapshot).unwrap().1);
    old.extend(u32::try_from(state.len()).unwrap().to_be_bytes());
    old.extend(state);
    for entry in content.entries {
        Entry {
            term_id: 0,
            ..entry
        }
        .encode(&mut old);
    }
    old
}

#[test]
fn a_node_with_other_voters_is_refused() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let five = [0, 1, 2, 3, 4].map(BrokerId);
    let mut node =
        DurableNode::create(&dirs[0], QUORUM, five[0], &five, Timing::default(), NOW).unwrap();
    let mut other =
        DurableNode::join(&dirs[1], QUORUM, VOTERS[2], &VOTERS, Timing::default(), NOW).unwrap();
    let Ok(Some(Event::Send(greeting))) = other.poll(NOW) else {
        panic!("it greets nobody");
    };
    let refusal = node.receive(NOW, greeting).unwrap_err();
    assert!(refusal.to_string().contains("other voters"), "{refusal}");
}

#[test]
fn no_node_is_created_among_the_files_of_a_broker_or_an_event_log() {
    for (marker, place) in [
        ("meta.properties", "raft-0/new"),
        ("meta.properties", ""),
        (".lock", ""),
    ] {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join(marker), "").unwrap();
        let created = DurableNode::create(
            home.path().join(place),
            QUORUM,
            VOTERS[0],
            &VOTERS,
            Timing::default(),
            NOW,
        );
        assert!(matches!(created, Err(NodeError::Foreign(_))));
        assert_eq!(fs::read_dir(&home).unwrap().count(), 1);
    }
}
