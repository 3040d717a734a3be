//! New and stalled followers.

use std::time::Duration;

use ottla_protocol::messages::{
    WriteTxnMarkersRequest,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_testkit::{produce_request, world::Cluster};
use ottla_types::{Offset, ProducerEpoch, ProducerId};

use crate::{OK, capture};

#[test]
fn a_new_follower_copies_a_log_that_starts_at_any_offset() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    let values = ["a", "b", "c", "d"];
    for start in 0..=4_u8 {
        let topic = &format!("t{start}");
        cluster.create_topic(topic, &[1], &[]);
        for batch in values.chunks(2) {
            assert_eq!(cluster.produce(topic, batch), OK);
        }
        cluster.delete_records(topic, start.into());
        cluster.reassign(topic, &[2]);
        cluster.wait_until("the replica has moved", |it| it.isr(topic) == [2]);
        assert_eq!(cluster.values(2, topic), values[start.into()..]);
    }
}

#[test]
fn a_first_follower_that_stalls_leaves_the_isr_and_both_brokers_say_so() {
    let (lines, _guard) = capture();
    let settings = [
        ("replica.lag.time.max.ms", "2000"),
        ("replica.socket.timeout.ms", "3000"),
    ];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1], &[]);
    cluster.reassign("t", &[1, 2]);
    cluster.wait_until("it has joined", |it| it.isr("t") == [1, 2]);
    cluster.stall_fetchers(2);
    cluster.produce("t", &["a"]);
    cluster.run_for(Duration::from_secs(40));
    assert_eq!(cluster.isr("t"), [1]);
    let metrics = |cluster: &Cluster, id| cluster.node(id).node().metrics(cluster.node(id).now());
    let leader = metrics(&cluster, 1);
    assert_eq!((leader.isr_expands, leader.isr_shrinks), (1, 1));
    let replication = leader.topics[0].replicas[0].leader.expect("it leads");
    assert!(replication.is_under_replicated());
    assert_eq!(metrics(&cluster, 2).failing_fetches, 1);
    let logged = lines.take();
    for text in [
        "broker 2 left because it did not catch up",
        "(t-0) from broker 1 is stalled",
    ] {
        let count = logged.iter().filter(|line| line.contains(text)).count();
        assert_eq!(count, 1, "{text}: {logged:#?}");
    }

    cluster.heal();
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    lines.check(&["(t-0) no longer waits for broker 1"]);
    assert_eq!(metrics(&cluster, 1).isr_expands, 2);
    assert_eq!(metrics(&cluster, 2).failing_fetches, 0);
}

#[test]
fn a_hanging_directory_holds_up_only_its_own_followers() {
    let _capture = capture();
    let mut cluster = Cluster::separate(3, 1, &[("log.dirs", "/a,/b")]);
    for topic in ["hangs", "works"] {
        cluster.create_topic(topic, &[1, 2, 3], &[]);
        assert_eq!(cluster.produce(topic, &["a"]), OK);
    }
    cluster.hang_directory_of(3, "hangs", Duration::from_secs(60));
    assert_eq!(cluster.produce("hangs", &["b"]), OK);
    assert_eq!(cluster.produce("works", &["b"]), OK);
    assert_eq!(cluster.isr("hangs"), [1, 2]);
    assert_eq!(cluster.isr("works"), [1, 2, 3]);

    // The blocked thread keeps its partition, although that now belongs to the thread of another leader.
    cluster.stop(1);
    for topic in ["hangs", "works"] {
        assert_eq!(cluster.produce(topic, &["c"]), OK);
    }
    assert_eq!(cluster.values(3, "works"), ["a", "b", "c"]);
    assert_eq!(cluster.values(3, "hangs"), ["a", "b"]);
    cluster.wait_until("the directory is back", |it| it.isr("hangs") == [2, 3]);
    assert_eq!(cluster.values(3, "hangs"), ["a", "b", "c"]);
}

#[test]
fn the_fetchers_follow_the_setting_the_directories_and_the_machine() {
    let (lines, _guard) = capture();
    for (directories, configured, processors, expected) in [
        ("/a", None, 2, 1),
        ("/a", None, 12, 3),
        ("/a", Some("1"), 12, 1),
        ("/a", Some("6"), 2, 4),
        ("/a,/b", None, 2, 2),
        ("/a,/b", Some("4"), 2, 4),
    ] {
        let mut settings = vec![("log.dirs", directories)];
        settings.extend(configured.map(|it| ("num.replica.fetchers", it)));
        let mut cluster = Cluster::separate(2, 1, &settings);
        cluster.node(2).node().size_fetchers(processors, 16);
        cluster.node(2).node().limit_fetchers(4);
        for topic in ["a", "b", "c", "d", "e", "f"] {
            cluster.create_topic(topic, &[1, 2], &[]);
            assert_eq!(cluster.produce(topic, &["a"]), OK);
        }
        let sessions = cluster
            .node(2)
            .node()
            .metrics(cluster.node(2).now())
            .fetches;
        assert_eq!(
            sessions.len(),
            expected,
            "{directories} {configured:?} {processors}"
        );
    }
    lines.check(&["num.replica.fetchers is 6, but the limit of open files allows only 4"]);
}

#[test]
fn a_follower_forgets_transactions_below_its_high_watermark() {
    let _capture = capture();
    let settings = [("transaction.partition.verification.enable", "false")];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1, 2], &[]);
    let mut batch = BatchBuilder::new()
        .producer(ProducerId(7), ProducerEpoch(0), 0)
        .transactional();
    batch.append(&RecordDraft {
        value: Some(b"a"),
        ..RecordDraft::default()
    });
    let batches = [(0, batch.build().expect("a batch"))];
    let mut request = produce_request(-1, "t", &batches);
    request.transactional_id = Some("x".into());
    cluster.ask(1, 10, &request);
    let follower = cluster.node(2).node().all_partitions().remove(0);
    // For a high watermark at the marker, a transaction that is still in memory is unstable.
    let stable_offset = || follower.log().last_stable_offset(Offset(1));
    assert_eq!(stable_offset(), Offset(0));

    let marker = WritableTxnMarker {
        producer_id: 7,
        topics: vec![WritableTxnMarkerTopic {
            name: "t".into(),
            partition_indexes: vec![0],
            ..Default::default()
        }],
        ..Default::default()
    };
    let request = WriteTxnMarkersRequest {
        markers: vec![marker],
        ..Default::default()
    };
    cluster.ask(1, 1, &request);
    cluster.wait_until("the marker is committed", |_| {
        follower.high_watermark() == Offset(2)
    });
    assert_eq!(stable_offset(), Offset(1));
}
