//! The journal of a log directory: recovery after a power cut, removal, and outdated journals.

use std::{cell::Cell, path::Path, sync::Arc};

use ottla_storage::{
    RecordDraft,
    broker::journal::WRITE_BEHIND_BYTES,
    fs::{Access, Crash, FileSystem as _, MemoryFileSystem},
};
use ottla_testkit::{TestNode, batch, config};
use ottla_types::ErrorCode;

/// The journal of the only log directory.
const JOURNAL: &str = "/data/ottla.journal";

/// Starts a node whose journal has the minimum size, and is created at the first sync.
fn start(fs: &MemoryFileSystem) -> TestNode {
    let settings = config(&[("ottla.journal.bytes", "1")]);
    TestNode::start(Arc::new(fs.clone()), settings).expect("a start")
}

fn has_journal(fs: &MemoryFileSystem) -> bool {
    fs.metadata(Path::new(JOURNAL)).is_ok()
}

fn produce(node: &mut TestNode, partition: i32, value: &str) {
    let batch = batch(node.now().wall, &[value], None);
    let answer = node.produce("t", partition, batch);
    assert_eq!(answer.error_code, ErrorCode::NONE);
}

#[test]
fn acknowledged_records_of_many_partitions_survive_a_power_cut() {
    const PARTITIONS: i32 = 1000;
    let fs = MemoryFileSystem::new();
    let mut node = start(&fs);
    node.create_topic("t", PARTITIONS, &[]);
    assert!(!has_journal(&fs), "there was no sync yet");
    for round in 0..3 {
        for partition in 0..PARTITIONS {
            produce(&mut node, partition, &format!("{round}"));
        }
    }
    assert!(has_journal(&fs));
    let behind = node.node().all_partitions();
    let behind = behind.iter().filter(|partition| {
        let log = partition.log();
        log.synced_end_offset() < log.durable_end_offset()
    });
    assert!(behind.count() > 0, "no log has records in the journal only");
    let left = fs.crash(Crash::LoseUnsynced);
    let mut node = start(&left);
    for partition in 0..PARTITIONS {
        assert_eq!(node.read_all("t", partition).1.len(), 3, "{partition}");
    }
}

#[test]
fn the_journal_grows_with_the_number_of_partitions() {
    const MIB: u64 = 1 << 20;
    let fs = MemoryFileSystem::new();
    let settings = config(&[("ottla.journal.bytes", "-1")]);
    let mut node = TestNode::start(Arc::new(fs.clone()), settings).expect("a start");
    node.create_topic("t", 1, &[]);
    let size = || fs.metadata(Path::new(JOURNAL)).map_or(0, |it| it.len / MIB);
    while size() == 0 {
        produce(&mut node, 0, "small");
    }
    assert_eq!(size(), 64);
    node.create_topic("more", 2047, &[]);
    let large = "l".repeat(90_000);
    for _ in 0..500 {
        produce(&mut node, 0, &large);
    }
    assert_eq!(size(), 128);
}

/// Starts a node with a journal of 4 MiB and the topic `t`.
fn start_with_journal(fs: &MemoryFileSystem, partitions: i32) -> TestNode {
    let settings = config(&[("ottla.journal.bytes", "4194304")]);
    let mut node = TestNode::start(Arc::new(fs.clone()), settings).expect("a start");
    node.create_topic("t", partitions, &[]);
    while !has_journal(fs) {
        produce(&mut node, 0, "small");
    }
    node
}

#[test]
fn a_busy_log_is_written_back_before_the_journal_is_half_full() {
    let mut node = start_with_journal(&MemoryFileSystem::new(), 1);
    for _ in 0..40 {
        produce(&mut node, 0, &"v".repeat(16_000));
    }
    let journal = node.node().directories().all()[0].metrics();
    assert!(journal.journal_used < journal.journal_capacity / 2);
    assert!(journal.written_back >= 40 * 16_000 - WRITE_BEHIND_BYTES);
}

#[test]
fn a_log_without_syncs_is_written_back_steadily_and_gets_no_journal() {
    let fs = MemoryFileSystem::new();
    let settings = config(&[
        ("ottla.journal.bytes", "1"),
        ("ottla.acks.all.sync", "false"),
    ]);
    let mut node = TestNode::start(Arc::new(fs.clone()), settings).unwrap();
    node.create_topic("t", 1, &[]);
    for _ in 0..30 {
        produce(&mut node, 0, &"v".repeat(100_000));
    }
    let (log, mut unwritten) = (node.node().all_partitions()[0].log(), 0);
    log.begin_writing(|bytes| {
        unwritten += bytes;
        bytes
    });
    assert!(unwritten < 600_000, "{unwritten}");
    assert_eq!(log.durable_end_offset().0, 0);
    assert!(!has_journal(&fs));
}

/// The number of pauses while ten logs are synced, after commits have filled `percent` of the journal.
fn pauses_at(percent: u64) -> u32 {
    let node = start_with_journal(&MemoryFileSystem::new(), 10);
    let (node, now) = (node.node(), node.now());
    let (directory, partitions) = (&node.directories().all()[0], node.all_partitions());
    while directory.metrics().journal_used * 100 < directory.metrics().journal_capacity * percent {
        for partition in &partitions {
            let appended = partition.log().append(now, &[RecordDraft::default()]);
            appended.expect("an append");
        }
        node.sync(now, directory.id(), &partitions, &mut Vec::new());
    }
    let pauses = Cell::new(0);
    let pause = |_| pauses.set(pauses.get() + 1);
    node.keep_journal(now, directory.id(), pause, &mut Vec::new())
        .expect("a write-back");
    assert_eq!(directory.metrics().journal_used, 0);
    pauses.get()
}

#[test]
fn logs_are_synced_with_fewer_pauses_the_fuller_the_journal_is() {
    assert_eq!([51, 63, 76].map(pauses_at), [10, 5, 0]);
}

/// Whether the last third of 1,000 logs is synced together, if commits have filled `percent` of the journal by then.
fn syncs_the_volume_at(percent: u64) -> bool {
    let fs = MemoryFileSystem::new();
    let node = start_with_journal(&fs, 1000);
    let (node, now) = (node.node(), node.now());
    let (directory, partitions) = (&node.directories().all()[0], node.all_partitions());
    let commit = |count: usize| {
        for partition in &partitions[..count] {
            let appended = partition.log().append(now, &[RecordDraft::default()]);
            appended.expect("an append");
        }
        node.sync(now, directory.id(), &partitions[..count], &mut Vec::new());
    };
    let fill = |percent: u64| {
        while directory.metrics().journal_used * 100
            < directory.metrics().journal_capacity * percent
        {
            commit(1);
        }
    };
    commit(1000);
    fill(51);
    let (pauses, steps) = (Cell::new(0), Cell::new(None));
    let pause = |_| {
        if pauses.replace(pauses.get() + 1) == 640 {
            fill(percent);
            steps.set(Some(fs.steps()));
        }
    };
    node.keep_journal(now, directory.id(), pause, &mut Vec::new())
        .expect("a write-back");
    fs.steps() - steps.get().expect("enough pauses") < 100
}

#[test]
fn the_volume_is_synced_only_if_the_journal_may_fill_up() {
    assert_eq!([76, 90].map(syncs_the_volume_at), [false, true]);
}

#[test]
fn a_clean_stop_leaves_no_journal() {
    let fs = MemoryFileSystem::new();
    let mut node = start(&fs);
    node.create_topic("t", 1, &[]);
    produce(&mut node, 0, "one");
    produce(&mut node, 0, "two");
    assert!(has_journal(&fs));
    node.stop().unwrap();
    assert!(!has_journal(&fs));
    assert_eq!(start(&fs).read_all("t", 0).1.len(), 2);
}

#[test]
fn an_outdated_journal_does_not_overwrite_records_of_another_server() {
    let fs = MemoryFileSystem::new();
    let mut node = start(&fs);
    node.create_topic("t", 1, &[]);
    for value in ["one", "two", "three"] {
        produce(&mut node, 0, value);
    }
    let journal = fs.read(Path::new(JOURNAL)).unwrap();
    let left = fs.crash(Crash::LoseUnsynced);
    drop(node);
    // Another server does not use the journal.
    left.remove_file(Path::new(JOURNAL)).unwrap();
    let settings = config(&[]);
    let mut other = TestNode::start(Arc::new(left.clone()), settings).unwrap();
    let lost = 3 - other.read_all("t", 0).1.len();
    assert!(lost > 0);
    for _ in 0..3 {
        produce(&mut other, 0, "another");
    }
    let expected = other.read_all("t", 0);
    other.stop().unwrap();
    let file = left.open(Path::new(JOURNAL), Access::Create).unwrap();
    file.write_at(&[std::io::IoSlice::new(&journal)], 0)
        .unwrap();
    drop(file);

    let mut node = start(&left);
    assert_eq!(node.read_all("t", 0), expected);
    assert!(!has_journal(&left));
}

#[test]
fn a_recreated_topic_has_no_records_of_the_old_one() {
    let fs = MemoryFileSystem::new();
    let mut node = start(&fs);
    for value in ["old", "new"] {
        node.create_topic("t", 3, &[]);
        for partition in 0..3 {
            produce(&mut node, partition, value);
            produce(&mut node, partition, value);
        }
        if value == "old" {
            node.delete_topic("t");
        }
    }
    let mut node = start(&fs.crash(Crash::LoseUnsynced));
    for partition in 0..3 {
        assert_eq!(node.read_all("t", partition).1.len(), 2);
    }
}

#[test]
fn the_recovery_of_the_journal_keeps_the_age_of_a_replica() {
    let fs = MemoryFileSystem::new();
    let mut node = start(&fs);
    node.create_topic("t", 1, &[]);
    (0..3).for_each(|_| produce(&mut node, 0, "value"));
    let left = fs.crash(Crash::LoseUnsynced);
    assert!(has_journal(&left));
    let later = node.now().wall.0 + 3_600_000;
    left.set_now_ms(later);
    start(&left);
    let file = left.metadata(Path::new("/data/t-0/partition.metadata"));
    assert!(file.expect("a topic id").modified_ms < later);
}
