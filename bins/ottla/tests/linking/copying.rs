//! A copy keeps up under quotas, errors and damage.

use std::{net::SocketAddr, path::PathBuf};

use ottla_broker::{Fault, Topic};
use ottla_client::{
    ClientError, ConsumerConfig, OffsetSpec, Producer, ProducerConfig, TopicPartition,
    relay::{BatchFetcher, FetchPosition, FetchSession},
};
use ottla_test_wait as wait;
use serde_json::json;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

use crate::side::{Side, TOPIC, builder, pair, send};

const SESSION_SLOTS: &str = "max.incremental.fetch.session.cache.slots";

fn write_to(side: &Side, partition: i32, words: &str) {
    side.runtime.block_on(async {
        let producer = Producer::new(side.connector(), ProducerConfig::default());
        send(&producer, (TOPIC, partition), words).await.unwrap();
        producer.close().await;
    });
}

pub(crate) fn first_segment(side: &Side) -> PathBuf {
    let mut directories = vec![side.kafka.directory().join("node-1")];
    loop {
        let directory = directories.pop().unwrap();
        if directory.ends_with("t-0") {
            return directory.join(format!("{:020}.log", 0));
        }
        let entries = directory.read_dir().unwrap().map(|it| it.unwrap().path());
        directories.extend(entries.filter(|it| it.is_dir()));
    }
}

/// Flips one bit of the value `word`, or flips it back. A fetch notices that after a restart, also on tmpfs.
fn flip(side: &Side, word: &str) {
    use std::os::unix::fs::FileExt as _;
    let path = first_segment(side);
    let bytes = std::fs::read(&path).unwrap();
    let at = (bytes.windows(word.len()))
        .position(|it| it.eq_ignore_ascii_case(word.as_bytes()))
        .unwrap();
    let file = std::fs::OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(&[bytes[at] ^ 0x20], at as u64).unwrap();
}

fn fetcher(side: &Side) -> BatchFetcher {
    BatchFetcher::new(side.connector(), ConsumerConfig::default())
        .with_max_wait(std::time::Duration::ZERO)
}

fn position(partition: i32, offset: i64) -> FetchPosition {
    FetchPosition::new(TopicPartition::new(TOPIC, partition), offset, None)
}

#[test]
fn oversized_batches_are_served_in_turn_with_and_without_a_session() {
    for slots in [0, 10] {
        let source = Side::of(builder().topic(TOPIC, 3).set(SESSION_SLOTS, slots));
        (0..3).for_each(|index| write_to(&source, index, "a=1 b=1"));
        source.runtime.block_on(async {
            let (fetcher, mut session) = (fetcher(&source), FetchSession::new(1));
            let metadata = fetcher.metadata(&[TOPIC.into()]).await.unwrap();
            (0..3).for_each(|index| session.set(&metadata, position(index, 0), 1));
            let mut served = Vec::new();
            for round in 0..6 {
                if round == 4 {
                    source
                        .kafka
                        .inject(Fault::dropped_response("Fetch"))
                        .unwrap();
                    session.fetch(&fetcher, &metadata, 1).await.unwrap_err();
                }
                for (at, outcome) in session
                    .fetch(&fetcher, &metadata, 1)
                    .await
                    .unwrap()
                    .outcomes
                {
                    if outcome.unwrap().batches.is_some() {
                        let index = at.partition.partition.0;
                        served.push(index);
                        session.set(&metadata, position(index, at.offset + 1), 1);
                    }
                }
            }
            assert_eq!(served, [0, 1, 2, 0, 1, 2]);
            session.remove(&TopicPartition::new(TOPIC, 0));
            // The last position is confirmed once. Then a session has nothing to say.
            for expected in if slots == 0 { [2, 2] } else { [1, 0] } {
                let response = session.fetch(&fetcher, &metadata, 1).await.unwrap();
                assert_eq!(response.outcomes.len(), expected);
            }
        });
    }
}

#[test]
fn a_quota_slows_the_link_and_other_readers_without_an_error() {
    let source = Side::of(builder().topic(TOPIC, 2).set("quota.window.num", 2));
    let (target, words) = (
        Side::of(builder()),
        format!("a={} ", "x".repeat(20_000)).repeat(4),
    );
    (0..2).for_each(|index| write_to(&source, index, &words));
    source.tool("configs --alter --entity-type clients --entity-default --add-config consumer_byte_rate=100000");
    target.link(&source, "");
    for _ in 0..2 {
        assert_eq!(source.batches(0)[0], (0, 1));
    }
    target.catch_up(&source, TOPIC);
}

#[test]
fn a_copy_continues_after_each_kind_of_error_and_without_sessions() {
    for slots in [0, 10] {
        let source = Side::of(builder().topic(TOPIC, 2).set(SESSION_SLOTS, slots));
        let target = Side::of(builder());
        target.link(&source, "");
        for fault in [
            Fault::error("Fetch", "FETCH_SESSION_ID_NOT_FOUND"),
            Fault::error("Fetch", "NOT_LEADER_OR_FOLLOWER"),
            Fault::dropped_response("Fetch"),
        ] {
            source
                .kafka
                .inject(fault.client_id("ottla-link-dr"))
                .unwrap();
            source.write("a=1 b=1");
            wait::until("the fault has happened", || {
                source.kafka.pending_faults() == 0
            });
        }
        write_to(&source, 1, "c=1");
        target.assert_equal(&source, TOPIC);
    }
}

#[test]
fn damage_stops_one_partition_until_it_is_repaired_or_given_up() {
    let mut source = Side::of(builder().topic(TOPIC, 2).set("ottla.scrub.interval.ms", -1));
    let target = Side::of(builder());
    source.write("a=1 b=repaired c=1");
    let open = source.begin("x", "d=1");
    source.write("e=first f=second g=1");
    open.end(true);
    for word in ["repaired", "first", "second"] {
        flip(&source, word);
    }
    source.kafka.restart_node(1).unwrap();
    target.link(&source, "");
    target.wait_for_text("batch at offset 1 of t-0 is damaged");
    write_to(&source, 1, "x=1");
    wait::until("the intact records are copied", || {
        target.offsets(TOPIC, OffsetSpec::Latest) == [1, 1]
    });
    source.kafka.stop_node(1).unwrap();
    flip(&source, "repaired");
    for extension in ["index", "timeindex"] {
        std::fs::remove_file(first_segment(&source).with_extension(extension)).unwrap();
    }
    source.kafka.start_node(1).unwrap();
    target.wait_for_text("batch at offset 4 of t-0 is damaged");
    wait::until("the copy is committed", || {
        target.offsets(TOPIC, OffsetSpec::Latest) == [4, 1]
    });
    target.refuses("--recover --execute", "--accept-loss");
    let plan = target.mirrors("--recover --accept-loss");
    assert!(
        plan.contains("skips offsets 4 to 5") && plan.contains("1 open transaction"),
        "{plan}"
    );
    assert_eq!(target.status(TOPIC)["state"], "FAILED");
    target.mirrors("--recover --accept-loss --execute");
    target.catch_up(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=repaired 2:c=1 6:g=1");
    assert_eq!(
        target.status(TOPIC)["partitions"][0]["lost"],
        json!([[4, 6]])
    );
    wait::until("health has the loss", || {
        target.try_tool("health").1.contains("offsets 4 to 5")
    });

    // A copy of the copy has the same loss.
    let third = Side::of(builder());
    third.link(&target, "");
    third.catch_up(&target, TOPIC);
    assert_eq!(
        third.status(TOPIC)["partitions"][0]["lost"],
        json!([[4, 6]])
    );
}

#[test]
fn deletions_that_a_pause_has_hidden_stop_the_copy_and_its_promote() {
    let topic = Topic::new(TOPIC, 1).set("delete.retention.ms", 0);
    let (source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    let compact_once = |words| {
        source.tool("configs --alter --topic t --add-config cleanup.policy=compact");
        source.write(words);
        (0..2).for_each(|_| source.kafka.run_compaction(TOPIC).unwrap());
        source.tool("configs --alter --topic t --add-config cleanup.policy=delete");
    };
    compact_once("a=1 a=2");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    compact_once("a= b=1");
    target.mirrors("--resume");
    target.wait_for_text("continues with that risk");
    target.mirrors("--recover --accept-loss --execute");
    target.catch_up(&source, TOPIC);
    assert!(
        target
            .mirrors("--stop")
            .contains("may have keys that the source has deleted")
    );
    for command in ["--promote", "--promote --execute"] {
        target.refuses(command, "only the copy has the record at offset 1");
    }
    source.write("c=1");
    target.mirrors("--promote --accept-loss --execute");
}

#[test]
fn verify_leaves_out_skipped_damage() {
    let mut source = Side::of(builder().topic(TOPIC, 1).set("ottla.scrub.interval.ms", -1));
    let target = Side::of(builder());
    source.write("a=1 b=damaged c=1");
    flip(&source, "damaged");
    source.kafka.restart_node(1).unwrap();
    target.link(&source, "");
    target.wait_for_text("batch at offset 1 of t-0 is damaged");
    wait::until("the copy is committed", || {
        target.offsets(TOPIC, OffsetSpec::Latest) == [1]
    });
    target.mirrors("--recover --accept-loss --execute");
    target.catch_up(&source, TOPIC);
    let output = target.mirrors("--verify");
    assert!(
        output.contains("2 records are equal. The source has 1 offset"),
        "{output}"
    );
}

/// Passes requests on to `broker` until the second Fetch. Responses advertise the proxy's port.
async fn serve_one_fetch(mut client: TcpStream, broker: SocketAddr) -> std::io::Result<()> {
    async fn frame(from: &mut TcpStream) -> std::io::Result<Vec<u8>> {
        let size = from.read_u32().await?;
        let mut bytes = size.to_be_bytes().to_vec();
        bytes.resize(4 + size as usize, 0);
        from.read_exact(&mut bytes[4..]).await?;
        Ok(bytes)
    }
    let [real, own] = [broker, client.local_addr()?].map(|it| u32::from(it.port()).to_be_bytes());
    let (mut broker, mut has_fetched) = (TcpStream::connect(broker).await?, false);
    loop {
        let request = frame(&mut client).await?;
        let is_fetch = request[4..6] == [0, 1];
        if is_fetch && std::mem::replace(&mut has_fetched, true) {
            return Ok(());
        }
        broker.write_all(&request).await?;
        let mut response = frame(&mut broker).await?;
        if !is_fetch && let Some(at) = response.windows(4).position(|it| it == real) {
            response[at..at + 4].copy_from_slice(&own);
        }
        client.write_all(&response).await?;
    }
}

#[test]
fn a_copy_passes_the_ends_of_segments_with_one_fetch_for_each_connection() {
    let topic = Topic::new(TOPIC, 1).set("segment.bytes", 1 << 20);
    let (source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    source.write(&format!("a={} ", "x".repeat(600_000)).repeat(3));
    let listener = source
        .runtime
        .block_on(TcpListener::bind("127.0.0.1:0"))
        .unwrap();
    let (proxy, broker) = (
        listener.local_addr().unwrap(),
        source.kafka.address(1).unwrap(),
    );
    source.runtime.spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(serve_one_fetch(client, broker));
        }
    });
    let file = source.link_file("");
    std::fs::write(&file, format!("bootstrap.servers={proxy}")).unwrap();
    target.mirrors(&format!("--create --mirror-config {file}"));
    wait::until("all is copied", || {
        target.status(TOPIC)["partitions"][0]["end"] == 3
    });
    assert_eq!(target.read(TOPIC), source.read(TOPIC));
}

fn lose_first_segment(side: &mut Side) {
    side.kafka.stop_node(1).unwrap();
    std::fs::remove_file(first_segment(side)).unwrap();
    side.kafka.start_node(1).unwrap();
    crate::missing::await_loss(side);
}

#[test]
fn a_recover_saves_the_first_records_that_the_source_has_lost() {
    let topic = Topic::new(TOPIC, 1)
        .set("segment.bytes", 1 << 20)
        .set("delete.retention.ms", 0);
    let (mut source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    source.write(&format!("a={0} b={0}", "x".repeat(600_000)));
    target.link(&source, "config.properties.exclude=cleanup.policy");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    source.tool("configs --alter --topic t --add-config cleanup.policy=compact");
    source.write("c=1 c=2");
    source.kafka.run_compaction(TOPIC).unwrap();
    lose_first_segment(&mut source);
    target.mirrors("--resume");
    target.wait_for_text("continues with that risk");
    source.tool("configs --alter --topic t --delete-config delete.retention.ms");
    target.mirrors("--recover --execute");
    let topics = target.tool("topics --list");
    let saved = topics
        .lines()
        .find(|it| it.starts_with("t.saved-"))
        .unwrap();
    assert!(target.read(saved).starts_with("0:a=x"));
}

#[test]
fn the_risk_of_missed_deletions_can_be_accepted() {
    let topic = Topic::new(TOPIC, 1)
        .set("cleanup.policy", "compact")
        .set("delete.retention.ms", 0);
    let (source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    source.write("a=1");
    target.link(&source, "");
    for is_accepted in [false, true] {
        target.catch_up(&source, TOPIC);
        target.mirrors("--pause --topics t");
        source.write("b=1 b=2");
        source.kafka.run_compaction(TOPIC).unwrap();
        target.mirrors("--resume --topics t");
        if !is_accepted {
            target.wait_for_text("continues with that risk");
            assert!(
                target
                    .mirrors("--recover --accept-loss --execute")
                    .contains("Recorded 1")
            );
        }
    }
    target.catch_up(&source, TOPIC);
    assert!(target.mirrors("--promote --execute").contains(" equal."));
}

#[test]
fn a_gap_without_room_for_markers_can_be_widened() {
    let (source, target) = pair();
    target.link(&source, "");
    let open = [source.begin("x", "a=1"), source.begin("y", "b=1")];
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause --topics t");
    for transaction in open {
        transaction.end(false);
    }
    source.write("c=1");
    source.delete_before(3).unwrap();
    target.mirrors("--resume --topics t");
    target.wait_for_text("aborts them, and continues");
    assert!(
        target
            .mirrors("--recover --accept-loss --execute")
            .contains("skips offsets 2 to 3")
    );
    target.catch_up(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "4:c=1");
    assert_eq!(
        target.status(TOPIC)["partitions"][0]["lost"],
        json!([[2, 4]])
    );
}

#[test]
fn a_copy_keeps_the_first_records_that_its_source_has_lost() {
    let topic = Topic::new(TOPIC, 1).set("segment.bytes", 1 << 20);
    let (mut source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    source.write(&format!("a={} ", "x".repeat(600_000)).repeat(2));
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    lose_first_segment(&mut source);
    source.delete_before(1).unwrap();
    for _ in 0..2 {
        source.write("b=1");
        target.catch_up(&source, TOPIC);
    }
    assert_eq!(target.offsets(TOPIC, OffsetSpec::Earliest), [0]);
    source.tool("health --acknowledge-losses");
    // This saves the wait for the next lookup.
    target.mirrors("--pause");
    target.mirrors("--resume");
    wait::until("the copy follows", || {
        target.offsets(TOPIC, OffsetSpec::Earliest) == [1]
    });
}

#[test]
#[cfg_attr(
    target_os = "macos",
    ignore = "a connection to a stopped node's reserved port may time out"
)]
fn a_broker_that_cannot_be_reached_is_named_with_its_address() {
    let mut source = Side::of(builder().topic(TOPIC, 1));
    let (fetcher, port) = (fetcher(&source), source.kafka.address(1).unwrap().port());
    let metadata = source
        .runtime
        .block_on(fetcher.metadata(&[TOPIC.into()]))
        .unwrap();
    source.kafka.stop_node(1).unwrap();
    let error = source
        .runtime
        .block_on(fetcher.fetch(&metadata, 1, &[position(0, 0)], 1))
        .unwrap_err();
    assert!(matches!(error, ClientError::Disconnected));
    let text = fetcher.cluster().explain(&error);
    assert!(
        text.contains("broker 1 at") && text.contains(&format!(":{port}: Connection refused")),
        "{text}"
    );
}
