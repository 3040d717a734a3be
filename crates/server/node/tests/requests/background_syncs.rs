//! A producer does not wait for a background task that happens to sync its records.

use std::{cell::OnceCell, sync::Arc, thread, time::Duration};

use ottla_node::{Node, Output, Partition};
use ottla_storage::fs::{Call, MemoryFileSystem, StallingFileSystem};
use ottla_testkit::{Hold, TestNode, batch, config, produce_request};
use ottla_types::{ErrorCode, Now, RequestToken};

fn produce(node: &mut TestNode, topic: &str) {
    let batch = batch(node.now().wall, &["value"], None);
    assert_eq!(node.produce(topic, 0, batch).error_code, ErrorCode::NONE);
}

/// Sends a write with `acks=all`, and holds back its sync.
fn begin_write(node: &mut TestNode, topic: &str, index: i32) -> RequestToken {
    node.hold(Hold::Syncs);
    let batches = [(index, batch(node.now().wall, &["value"], None))];
    let token = node.put(12, &produce_request(-1, topic, &batches));
    assert!(node.answer(token).is_none());
    token
}

/// Syncs a partition as its own thread would, and returns whether that wakes the request.
fn sync_wakes(node: &Node, now: Now, partition: &Arc<Partition>, token: RequestToken) -> bool {
    let mut out = Vec::new();
    node.synced(now, partition, partition.sync().expect("a sync"), &mut out);
    out.iter()
        .any(|it| matches!(it, Output::Wake(woken) if *woken == token))
}

#[test]
fn a_write_is_answered_while_the_journal_overwrites_deleted_records() {
    let settings = config(&[("ottla.journal.bytes", "4194304")]);
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), settings).unwrap();
    node.create_topic("busy", 1, &[]);
    let busy = node.node().all_partitions().remove(0);
    while !node.node().has_journal(busy.directory()) {
        produce(&mut node, "busy");
    }
    produce(&mut node, "busy");
    node.create_topic("expiring", 1, &[("retention.ms", "1")]);
    produce(&mut node, "expiring");
    node.advance(Duration::from_secs(1));
    let token = begin_write(&mut node, "busy", 0);

    let (node, now) = (node.node(), node.now());
    let directory = &node.directories().all()[0];
    // The second check after a deletion orders the overwriting.
    for _ in 0..2 {
        node.apply_retention(now, directory.id(), &mut Vec::new())
            .unwrap();
    }
    let is_woken = OnceCell::new();
    let pause = |_| {
        // The journal is empty once its logs are synced, so this pause belongs to the overwriting.
        if directory.metrics().journal_used == 0 {
            is_woken.get_or_init(|| sync_wakes(node, now, &busy, token));
        }
    };
    node.keep_journal(now, directory.id(), pause, &mut Vec::new())
        .unwrap();
    assert_eq!(is_woken.get(), Some(&true));
}

#[test]
fn a_write_is_answered_while_the_scheduler_flushes_another_log() {
    let fs = StallingFileSystem::new(Arc::new(MemoryFileSystem::new()));
    let mut node = TestNode::start(Arc::new(fs.clone()), config(&[])).unwrap();
    node.create_topic("t", 2, &[("flush.ms", "1")]);
    let partitions = node.node().all_partitions();
    let [first, second] = [&partitions[0], &partitions[1]];
    let token = begin_write(&mut node, "t", first.index().0);
    begin_write(&mut node, "t", second.index().0);
    node.advance(Duration::from_millis(10));

    let (node, now) = (node.node(), node.now());
    let stall = fs.stall(Call::Sync, format!("/data/{}", second.name()));
    thread::scope(|scope| {
        scope.spawn(|| {
            node.flush_old(now, first.directory(), &mut Vec::new())
                .expect("a good disk");
        });
        stall.wait_for_a_call();
        let is_flushed = first.log().synced_end_offset() == first.log().log_end_offset();
        let is_woken = sync_wakes(node, now, first, token);
        stall.end();
        assert_eq!((is_flushed, is_woken), (true, true));
    });
}
