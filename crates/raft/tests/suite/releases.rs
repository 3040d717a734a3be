//! The directories that a `DurableNode` of each release has written. `bins/ottla/tests/fixtures/releases/README.md` describes them.

use std::fs;

use ottla_raft::{BrokerId, DurableNode, Event, Mono, Timing};

#[test]
fn the_log_of_5fcdac0f_returns_its_snapshot_and_records_and_continues() {
    let dir = tempfile::tempdir().unwrap();
    let stored = include_bytes!("../releases/5fcdac0f/raft.log");
    fs::write(dir.path().join("raft.log"), stored).unwrap();
    let (id, now) = (BrokerId(1), Mono(0));
    let mut node = DurableNode::open(&dir, "fixture", id, &[id], Timing::default(), now).unwrap();
    node.propose(now, b"d").unwrap();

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
