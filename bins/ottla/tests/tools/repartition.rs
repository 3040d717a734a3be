//! `ottla topics repartition`.

mod history;
mod model;

use std::{
    collections::{BTreeMap, BTreeSet},
    process::Command,
    time::Duration,
};

use ottla_client::{
    AlterConfig, AutoOffsetReset, ConfigResource, Consumer, ConsumerConfig, ErrorCode,
    ProduceRecord, Producer, ProducerConfig, TopicPartition, admin::groups::CommittedOffset,
    partition_for_key,
};
use ottla_test_wait::{block_on, until};
use ottla_types::repartition::{Role, STATE, is_copy};

use self::history::History;
use crate::{
    page::examples,
    server::{
        Server, binary_directory,
        tool::{self, Ran, finish},
    },
};

const SETTINGS: [&str; 3] = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
];

fn start(more: &[&str]) -> Server {
    Server::start_with(
        tempfile::TempDir::new().unwrap(),
        &[&SETTINGS[..], more].concat(),
    )
}

fn run(server: &Server, line: &str) -> Ran {
    tool::run(
        server.address(),
        &format!("{line} --bootstrap-server {{B}}"),
    )
}

#[track_caller]
fn refused(server: &Server, line: &str, reason: &str) {
    let ran = run(server, line);
    assert!(ran.code == Some(1) && ran.err.contains(reason), "{ran:?}");
}

fn send(history: &History, key: &[u8], partition: usize) -> Result<(), Option<ErrorCode>> {
    block_on(async {
        let producer = Producer::new(history.client(), ProducerConfig::default());
        let record = ProduceRecord {
            topic: &history.topic,
            partition: Some(partition.try_into().unwrap()),
            key: Some(key),
            ..ProduceRecord::default()
        };
        let outcome = producer.send(&record).await.unwrap().wait().await;
        outcome.map(drop).map_err(|it| it.code())
    })
}

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    let server = start(&[]);
    let mut history = History::create(server.address(), "orders", 6, "");
    history.write(100);
    history.commit("billing", |_, count| count);
    for (line, shown) in examples(include_str!("../../../../docs/guide/repartition.md")) {
        let mut shell = Command::new("bash");
        let script = format!("PATH=$0:$PATH; exec 2>&1; {line}");
        shell.args(["-c", &script]).arg(binary_directory());
        let ran = finish(shell.env("KAFKA_BOOTSTRAP_SERVERS", server.address()), "");
        let is_printed = |shown: &str| {
            let start = shown.trim_end_matches("...");
            ran.out.lines().any(|it| it.starts_with(start))
        };
        assert!(
            ran.code == Some(0) && shown.lines().all(is_printed),
            "$ {line}\n{}",
            ran.out
        );
    }
    history.check(12);
}

/// The topic `orders` of `history` must have been repartitioned to 2 partitions.
fn check_outdated_producer(server: &Server, history: &History) {
    let stray = 1 - partition_for_key(b"k", 2);
    assert_eq!(
        send(history, b"k", stray),
        Err(Some(ErrorCode::INVALID_RECORD))
    );
    run(server, "topics alter orders --partitions 4").ok();
    until("the keys are no longer checked", || {
        send(history, b"k", stray).is_ok()
    });
}

#[test]
fn records_settings_and_groups_survive_and_an_outdated_producer_is_refused() {
    let server = start(&[]);
    let settings = "--config message.timestamp.type=LogAppendTime --config retention.ms=86400000";
    let mut history = History::create(server.address(), "orders", 3, settings);
    history.write(30);
    history.abort();
    history.write(30);
    let before = history.contents();
    history.commit("behind", |partition, count| count - partition - 1);
    history.commit("done", |_, count| count);
    run(
        &server,
        "share-groups reset queue --topic orders --to-earliest --new-group --execute",
    )
    .ok();
    let copied = run(
        &server,
        "topics repartition orders --partitions 2 --execute",
    )
    .ok();
    let row = copied.lines().find(|it| it.starts_with("behind")).unwrap();
    let repeats: usize = row.split_whitespace().last().unwrap().parse().unwrap();

    refused(
        &server,
        "topics alter orders --partitions 9",
        "is being repartitioned",
    );
    refused(
        &server,
        "topics trim orders --offset latest --execute",
        "being repartitioned",
    );
    refused(
        &server,
        "topics repartition orders --partitions 5",
        "first run",
    );
    let finish = "topics repartition orders --finish --execute";
    refused(
        &server,
        finish,
        "These share groups have unfinished records: \"queue\".",
    );
    run(
        &server,
        "share-groups reset queue --topic orders --to-latest --new-group --execute",
    )
    .ok();
    refused(
        &server,
        finish,
        "These groups would repeat records: \"behind\".",
    );
    run(&server, "topics set orders retention.ms=7200000").ok();
    let finished = run(&server, &format!("{finish} --allow-repeats")).ok();
    assert!(
        run(&server, finish)
            .ok()
            .contains("There is nothing to do.")
    );

    assert_eq!(history.contents(), before);
    history.check(2);
    assert!(repeats > 0);
    assert_eq!(history.repeats("behind"), repeats);
    assert_eq!(history.repeats("done"), 0);
    let queue =
        block_on(history.admin().share_group_offsets(&["queue".to_owned()])).remove("queue");
    let starts = queue
        .unwrap()
        .unwrap()
        .into_iter()
        .filter_map(|it| it.1.start_offset);
    assert_eq!(starts.sum::<i64>(), 60);
    let described = run(&server, "topics describe orders").ok();
    for setting in [
        "LogAppendTime",
        "retention.ms=7200000",
        "ottla.partitioner=murmur2",
    ] {
        assert!(described.contains(setting), "{described}");
    }
    assert!(!run(&server, "topics list").ok().contains("repartition"));
    check_outdated_producer(&server, &history);

    let original = finished
        .split_whitespace()
        .find(|it| it.starts_with("orders:"))
        .unwrap();
    run(&server, "topics delete orders").ok();
    run(
        &server,
        &format!(
            "topics undelete {} --execute",
            original.trim_end_matches('.')
        ),
    )
    .ok();
    history.write(10);
    history.check(3);
    assert_eq!(history.repeats("behind"), 0);
}

#[test]
fn what_cannot_be_done_safely_is_refused_before_anything_is_created() {
    let server = start(&[
        "ottla.topic.policy.partitions=1..8",
        "ottla.topic.policy.name.pattern=[a-z-]+",
    ]);
    let mut history = History::create(
        server.address(),
        "orders",
        3,
        "--config retention.bytes=1000",
    );
    let to = |count: u32| format!("topics repartition orders --partitions {count} --execute");
    refused(&server, &to(4), "Add --partitioner with one of: murmur2");
    history.write(60);
    history.commit("shop", |_, count| count);
    refused(&server, &to(0), "must be between 1 and");
    refused(&server, &to(9), "ottla.topic.policy.partitions");
    refused(&server, &to(1), "retention.bytes=1000 would delete");
    refused(
        &server,
        &format!("{} --partitioner fnv1a", to(4)),
        "under the partitioner fnv1a",
    );
    refused(
        &server,
        "topics repartition __consumer_offsets --partitions 2",
        "is a system topic",
    );
    refused(
        &server,
        "topics repartition orders --finish --execute",
        "has no copy",
    );
    for (setting, reason) in [
        (
            "ottla.deleted.topic.retention.ms=0",
            "could not be undeleted",
        ),
        ("ottla.protected.topics.pattern=ord.*", "is protected"),
    ] {
        run(
            &server,
            &format!("configs --alter --broker-defaults --add-config {setting}"),
        )
        .ok();
        refused(&server, &to(4), reason);
        let key = setting.split('=').next().unwrap();
        run(
            &server,
            &format!("configs --alter --broker-defaults --delete-config {key}"),
        )
        .ok();
    }
    run(&server, "topics create shop-totals-changelog").ok();
    refused(
        &server,
        &to(4),
        "the Kafka Streams application \"shop\" uses it",
    );
    run(&server, "topics delete shop-totals-changelog").ok();
    assert_eq!(
        run(&server, "topics list").ok(),
        "__consumer_offsets\norders\n"
    );

    run(&server, &to(6)).ok();
    send(&history, b"k", (partition_for_key(b"k", 3) + 1) % 3).unwrap();
    refused(
        &server,
        "topics repartition orders --finish --execute",
        "belongs in partition",
    );
    assert!(
        run(&server, "topics repartition orders --cancel")
            .ok()
            .starts_with("Cancelled")
    );
    assert_eq!(
        run(&server, "topics list").ok(),
        "__consumer_offsets\norders\n"
    );
    run(&server, "topics trim orders --offset latest --execute").ok();
}

#[test]
fn a_connected_reader_holds_the_finish_up_and_a_finished_queue_does_not() {
    let server = start(&[]);
    let mut history = History::create(server.address(), "orders", 2, "");
    history.write(20);
    run(
        &server,
        "share-groups reset queue --topic orders --to-earliest --new-group --execute",
    )
    .ok();
    run(
        &server,
        "console-share-consumer --topic orders --group queue --max-messages 20",
    )
    .ok();
    let first = BTreeMap::from([(TopicPartition::new("orders", 0), CommittedOffset::new(1))]);
    block_on(history.admin().alter_group_offsets("partial", &first)).unwrap();
    run(
        &server,
        "topics repartition orders --partitions 4 --execute",
    )
    .ok();
    let finish = "topics repartition orders --finish --execute";
    block_on(async {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            ..ConsumerConfig::default()
        };
        let mut reader = Consumer::new(history.client(), config);
        reader.assign([TopicPartition::new("orders", 0)]);
        while reader
            .poll(Duration::from_secs(1))
            .await
            .unwrap()
            .is_empty()
        {}
        refused(&server, finish, "These clients read the topic");
        until("the queue has left", || {
            run(&server, &format!("{finish} --allow-readers")).code == Some(0)
        });
    });
    history.check(4);
    let offsets =
        block_on(history.admin().group_offsets(&["partial".to_owned()])).remove("partial");
    let partitions = offsets
        .unwrap()
        .unwrap()
        .into_iter()
        .map(|it| it.0.partition.0);
    assert_eq!(BTreeSet::from_iter(partitions), [0, 2].into());
    refused(
        &server,
        "topics set orders ottla.repartition=false",
        "Only `ottla topics repartition` sets",
    );
}

/// The errors of a consumer's requests for records, for the end offset, and for its group's offset.
fn consumer_errors(history: &History) -> [ErrorCode; 3] {
    use ottla_client::protocol::messages::{
        self as m, fetch_request, list_offsets_request, offset_fetch_request,
    };
    block_on(async {
        let admin = history.admin();
        let described = admin.describe_partitions(&["orders".into()]).await.unwrap();
        let topic_id = described.topics["orders"].id;
        let broker = *described.brokers.keys().next().unwrap();
        let connection = admin.cluster().node(broker).await.unwrap();
        let fetch = m::FetchRequest {
            topics: vec![fetch_request::FetchTopic {
                topic: "orders".into(),
                topic_id,
                partitions: vec![Default::default()],
                ..Default::default()
            }],
            ..Default::default()
        };
        let list = m::ListOffsetsRequest {
            replica_id: -1,
            topics: vec![list_offsets_request::ListOffsetsTopic {
                name: "orders".into(),
                partitions: vec![list_offsets_request::ListOffsetsPartition {
                    timestamp: -1,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let offsets = m::OffsetFetchRequest {
            groups: vec![offset_fetch_request::OffsetFetchRequestGroup {
                group_id: "billing".into(),
                topics: Some(vec![offset_fetch_request::OffsetFetchRequestTopics {
                    name: "orders".into(),
                    topic_id,
                    partition_indexes: vec![0],
                    ..Default::default()
                }]),
                ..Default::default()
            }],
            ..Default::default()
        };
        let fetched = connection.call(&fetch).await.unwrap();
        let listed = connection.call(&list).await.unwrap();
        let committed = connection.call(&offsets).await.unwrap();
        [
            fetched.decode(m::FetchResponse::decode).unwrap().responses[0].partitions[0].error_code,
            listed
                .decode(m::ListOffsetsResponse::decode)
                .unwrap()
                .topics[0]
                .partitions[0]
                .error_code,
            committed
                .decode(m::OffsetFetchResponse::decode)
                .unwrap()
                .groups[0]
                .error_code,
        ]
    })
}

#[test]
fn no_consumer_can_start_between_the_last_check_and_the_swap() {
    let server = start(&[]);
    let mut history = History::create(server.address(), "orders", 2, "");
    history.write(20);
    history.commit("billing", |_, count| count);
    run(
        &server,
        "topics repartition orders --partitions 4 --execute",
    )
    .ok();

    // The steps of a finish that is interrupted before its last check.
    let topics = block_on(history.admin().describe_all_partitions())
        .unwrap()
        .topics;
    let (copy, described) = topics.iter().find(|it| is_copy(it.0)).unwrap();
    let seal = [AlterConfig::set(
        STATE,
        Role::Sealed(described.id).to_string(),
    )];
    block_on(
        history
            .admin()
            .alter_configs(&ConfigResource::topic("orders"), &seal),
    )
    .unwrap();
    assert_eq!(consumer_errors(&history), [ErrorCode::NONE; 3]);
    let deleted = block_on(history.admin().delete_topics(&[copy.to_string()]));
    deleted.unwrap().remove(0).result.unwrap();
    let waits = [
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
    ];
    until("consumers wait", || consumer_errors(&history) == waits);

    run(
        &server,
        "topics repartition orders --finish --execute --allow-readers",
    )
    .ok();
    assert_eq!(consumer_errors(&history), [ErrorCode::NONE; 3]);
    history.check(4);
}
