//! The directories that a `DurableNode` of each release has written. `bins/ottla/tests/fixtures/releases/README.md` describes them.

use std::fs;

use ottla_raft::{BrokerId, DurableNode, Event, Mono, NodeError, Timing};

#[test]
fn the_log_of_5fcdac0f_returns_its_snapshot_and_records_and_continues() {
    check_fixture(include_bytes!("../releases/5fcdac0f/raft.log"));
}

#[test]
fn a_log_of_version_1_returns_its_snapshot_and_records_and_continues() {
    check_fixture(include_bytes!("../releases/version-1/raft.log"));
}

#[test]
fn the_packets_of_5fcdac0f_are_refused_with_the_reason() {
    let dir = tempfile::tempdir().unwrap();
    let voters = [0, 1, 2].map(BrokerId);
    let mut node = DurableNode::create(
        &dir,
        "fixture",
        voters[0],
        &voters,
        Timing::default(),
        Mono(0),
    )
    .unwrap();
    for line in include_str!("../releases/5fcdac0f/packets.jsonl").lines() {
        let error = node
            .receive(Mono(0), serde_json::from_str(line).unwrap())
            .unwrap_err();
        assert!(
            matches!(error, NodeError::InvalidPacket(it) if it.contains("earlier release")),
            "{error}"
        );
    }
}

fn check_fixture(stored: &[u8]) {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("raft.log"), stored).unwrap();
    let id = BrokerId(1);
    let now = Mono(0);
    let open = || DurableNode::open(&dir, "fixture", id, &[id], Timing::default(), now).unwrap();
    let mut node = open();
    node.propose(now, b"d").unwrap();
    check_events(&mut node, now);
    drop(node);
    check_events(&mut open(), now);
}

fn check_events(node: &mut DurableNode, now: Mono) {
    let restored = node.poll(now).unwrap();
    assert_eq!(restored, Some(Event::Restore(b"state of a".to_vec())));
    for (offset, epoch, value) in [(3, 2, b"b"), (5, 3, b"c"), (7, 4, b"d")] {
        let Some(Event::Committed(record, found)) = node.poll(now).unwrap() else {
            panic!("offset {offset} is not committed");
        };
        assert_eq!((record.offset.0, record.epoch.0), (offset, epoch));
        assert_eq!(found, value);
    }
    assert_eq!(node.poll(now).unwrap(), None);
}
