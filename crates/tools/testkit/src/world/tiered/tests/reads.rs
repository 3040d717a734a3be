//! Fetches of remote records.

use std::time::Duration;

use ottla_protocol::messages::FetchRequest;
use ottla_tiering::{SegmentState, StoreCall, StoreRequest};
use ottla_types::{ErrorCode, Saturate as _};

use super::{
    BATCH_BYTES, FAILS, Operation, Plan, SEGMENT_BYTES, SHORT_LOCAL_RETENTION, Script, T,
    check_retriable, size_of,
};
use crate::{fetch_request, records_of};

pub(super) const TOPICS: [&str; 4] = ["a", "b", "c", "d"];

/// A cluster in which broker 1 leads all [`TOPICS`], each with one remote segment.
pub(super) fn with_remote_topics(settings: &[(&str, &str)]) -> Script {
    let mut script = Script::new(settings);
    for topic in TOPICS {
        script.create(topic, &[1], &[SHORT_LOCAL_RETENTION]);
        script.write(topic, 3);
    }
    for topic in TOPICS {
        script.wait_for_local_start(topic, 2);
    }
    script
}

/// A fetch of all [`TOPICS`] from offset 0, with up to one segment of each, which waits for `min_bytes`.
pub(super) fn fetch_of_all(min_bytes: usize, max_bytes: usize) -> FetchRequest<'static> {
    let mut request = FetchRequest {
        max_wait_ms: 500,
        min_bytes: min_bytes.saturate(),
        max_bytes: max_bytes.saturate(),
        topics: TOPICS
            .into_iter()
            .flat_map(|it| fetch_request(it, 0, 0).topics)
            .collect(),
        ..fetch_request(T, 0, 0)
    };
    for topic in &mut request.topics {
        topic.partitions[0].partition_max_bytes = SEGMENT_BYTES.saturate();
    }
    request
}

/// KAFKA-16073: while local segments were deleted, their offsets were neither local nor remote.
#[test]
fn records_stay_readable_while_their_segment_leaves_the_disk() {
    let mut script = Script::new(&[]);
    script.create(T, &[1], &[]);
    script.write(T, 5);
    script.configure(Some(T), &[SHORT_LOCAL_RETENTION]);
    while script.starts(1, T) != Some((0, 4)) {
        assert_eq!(records_of(&script.fetch(T, 1))[0].0, 1);
        script.run_for(Duration::from_millis(50));
    }
    script.check_readable_from(T, 0);
}

/// KAFKA-14915: a fetch read only one remote partition.
#[test]
fn one_fetch_reads_several_remote_partitions_in_parallel() {
    let mut script = with_remote_topics(&[]);
    script.force(Operation::Fetch, Plan::Succeeds(Duration::from_millis(300)));
    let (request, began) = (fetch_of_all(4 * SEGMENT_BYTES, 1 << 20), script.world.now);
    // The first read that ends answers the request.
    script.fetch_with(1, &request);
    assert_eq!(script.calls(Operation::Fetch).len(), 4);
    let sizes: Vec<usize> = script.fetch_with(1, &request).iter().map(size_of).collect();
    assert_eq!(sizes, [SEGMENT_BYTES; 4]);
    assert!(script.world.now.since(began) < Duration::from_millis(600));
}

/// KAFKA-19763: parallel remote reads ran a broker out of memory.
#[test]
fn the_reads_that_wait_for_a_slow_store_are_limited_in_number_and_size() {
    let limits = [
        ("remote.log.reader.threads", "2"),
        ("remote.log.reader.max.pending.tasks", "1"),
    ];
    let mut script = with_remote_topics(&limits);
    script.force(Operation::Fetch, Plan::Succeeds(Duration::from_secs(5)));
    for topic in TOPICS {
        let mut request = fetch_request(topic, 0, 0);
        request.max_bytes = i32::MAX;
        request.topics[0].partitions[0].partition_max_bytes = i32::MAX;
        assert!(
            script
                .fetch_with(1, &request)
                .iter()
                .all(|it| size_of(it) == 0)
        );
    }
    let asked = script
        .calls(Operation::Fetch)
        .into_iter()
        .map(|it| match it {
            StoreRequest::Fetch(query) => query.max_bytes,
            _ => unreachable!(),
        });
    let asked: Vec<usize> = asked.collect();
    assert!(
        asked.len() == 2 && asked.iter().sum::<usize>() <= 64 << 20,
        "{asked:?}"
    );
    assert_eq!(script.status(1).pending_reads, 1);

    script.heal_store();
    for topic in TOPICS {
        script.check_readable_from(topic, 0);
    }
}

/// KAFKA-20019: the remote reads of one fetch together exceeded `fetch.max.bytes`.
#[test]
fn a_fetch_of_several_remote_partitions_stays_within_its_size() {
    let mut script = with_remote_topics(&[]);
    script.fetch_with(1, &fetch_of_all(1, 1 << 20));
    script.run_for(super::A_WHILE);
    // All results are ready. One batch is always allowed.
    for (max_bytes, expected) in [
        (1_700, 1_500),
        (1 << 20, 4_000),
        (1_700, 1_500),
        (1, BATCH_BYTES),
    ] {
        let partitions = script.fetch_with(1, &fetch_of_all(expected, max_bytes));
        let size: usize = partitions.iter().map(size_of).sum();
        assert_eq!(size, expected, "of {max_bytes}");
    }
}

/// KAFKA-15776: each timeout cancelled a slow read, so it never ended.
#[test]
fn a_read_that_is_slower_than_the_fetch_goes_on_for_the_next_one() {
    let mut script = Script::with_remote_records(&[]);
    script.force(Operation::Fetch, Plan::Succeeds(Duration::from_secs(2)));
    let sizes: Vec<usize> = (0..6).map(|_| size_of(&script.fetch(T, 0))).collect();
    assert_eq!((sizes[0], sizes[5]), (0, SEGMENT_BYTES));
    assert_eq!(
        script
            .called_for(Operation::Fetch)
            .iter()
            .filter(|it| **it == 0)
            .count(),
        1
    );
    assert!(script.status(1).expired_fetches > 0);
}

#[test]
fn an_outage_of_the_store_delays_only_remote_reads() {
    let mut script = Script::with_remote_records(&[]);
    for operation in [Operation::Copy, Operation::Fetch, Operation::Search] {
        script.force(operation, FAILS);
    }
    script.write(T, 4);
    script.check_outage(T);
    check_retriable(script.list_offset(T, 0).unwrap_err());
    script.run_for(super::A_WHILE);
    assert_eq!(script.starts(1, T), Some((0, 8)));
    assert!(script.status(1).store_failure.is_some());

    // A remote partition does not hold up a local one in the same fetch.
    script.create_topic("local", &[1], &[]);
    script.write("local", 1);
    script.force(Operation::Fetch, Plan::Succeeds(Duration::from_secs(5)));
    let mut request = fetch_request(T, 0, 2);
    request.max_wait_ms = 500;
    request.topics.extend(fetch_request("local", 0, 0).topics);
    let began = script.world.now;
    let sizes: Vec<usize> = script.fetch_with(1, &request).iter().map(size_of).collect();
    assert_eq!(sizes, [0, BATCH_BYTES]);
    assert!(script.world.now.since(began) < Duration::from_millis(100));

    script.heal_store();
    script.wait_for_local_start(T, 12);
    script.check_readable_from(T, 0);
}

#[test]
fn a_missing_object_is_an_error() {
    let mut script = Script::with_remote_records(&[]);
    let lost = script.segments(T, SegmentState::CopyFinished).remove(0);
    let deletion = StoreCall::new(0, StoreRequest::Delete(lost));
    script.world.store().run(&deletion).result.unwrap();
    assert_eq!(
        script.fetch(T, 0).error_code,
        ErrorCode::KAFKA_STORAGE_ERROR
    );
}
