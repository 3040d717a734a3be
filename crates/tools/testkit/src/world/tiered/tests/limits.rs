//! The quotas, and the limit of the upload delay.

use std::time::Duration;

use super::{
    A_WHILE, BATCH_BYTES, FAILS, OK, Operation, SEGMENT_BYTES, SHORT_LOCAL_RETENTION, Script, T,
    reads::{TOPICS, fetch_of_all, with_remote_topics},
    size_of,
};

#[test]
fn the_copy_quota_spreads_the_uploads_of_a_broker() {
    let mut script = Script::new(&[
        ("remote.log.manager.copy.max.bytes.per.second", "1000"),
        ("remote.log.manager.copy.quota.window.num", "3"),
    ]);
    let began = script.world.now;
    for topic in ["a", "b"] {
        script.create(topic, &[1], &[]);
        script.write(topic, 13);
    }
    script.until("all is uploaded", |it| it.stored() == 12);
    // Twelve segments at one a second, less the window of three seconds and the segment that exceeds it.
    let time = script.world.now.since(began);
    assert!((8..20).contains(&time.as_secs()), "{time:?}");
    assert!(script.status(1).copy_throttle_time > Duration::ZERO);
}

#[test]
fn the_fetch_quota_holds_back_remote_records_without_an_error() {
    let mut script = Script::new(&[
        ("remote.log.manager.fetch.max.bytes.per.second", "1000"),
        ("remote.log.manager.fetch.quota.window.num", "3"),
    ]);
    script.create(T, &[1], &[SHORT_LOCAL_RETENTION]);
    script.write(T, 25);
    script.wait_for_local_start(T, 24);
    let (began, mut position, mut was_throttled) = (script.world.now, 0, false);
    while position < 24 {
        let data = script.fetch(T, position);
        assert_eq!(data.error_code, OK);
        if size_of(&data) == 0 {
            was_throttled = true;
            assert_eq!(size_of(&script.fetch(T, 24)), BATCH_BYTES);
        }
        position = script
            .world
            .partition_seen(T, 0)
            .check_fetched(position, false, &data);
        assert!(script.world.now.since(began) < Duration::from_secs(20));
    }
    let time = script.world.now.since(began);
    assert!(was_throttled && time >= Duration::from_secs(7), "{time:?}");
    assert!(script.status(1).fetch_throttle_time > Duration::ZERO);
}

/// KAFKA-19968: the parallel reads of one fetch all passed the quota before any was charged.
#[test]
fn the_fetch_quota_covers_the_parallel_reads_of_one_fetch() {
    let mut script = with_remote_topics(&[("remote.log.manager.fetch.max.bytes.per.second", "10")]);
    for _ in 0..4 {
        let partitions = script.fetch_with(1, &fetch_of_all(TOPICS.len() * SEGMENT_BYTES, 1 << 20));
        assert!(partitions.iter().all(|it| it.error_code == OK));
    }
    assert_eq!(script.calls(Operation::Fetch).len(), 1);
}

#[test]
fn a_quiet_partition_is_uploaded_within_the_upload_delay() {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[]);
    script.write(T, 1);
    script.run_for(A_WHILE);
    assert_eq!(script.stored(), 0);

    let delay = Duration::from_secs(4);
    script.configure(None, &[("ottla.tiering.max.upload.delay.ms", "4000")]);
    script.run_for(delay);
    assert_eq!(script.uploaded(T), [0]);
    script.write(T, 1);
    script.run_for(delay);
    assert_eq!(script.uploaded(T), [0, 1]);
    // No empty segments follow.
    script.run_for(delay);
    assert_eq!(script.stored(), 2);

    // A new leader takes over the records that wait.
    script.write(T, 1);
    script.elect(T, 2);
    script.run_for(delay);
    assert_eq!(script.list_offset(T, -5), Ok(2));
}

#[test]
fn an_upload_that_misses_the_upload_delay_is_reported() {
    let mut script = Script::new(&[("ottla.tiering.max.upload.delay.ms", "2000")]);
    script.create(T, &[1], &[]);
    script.force(Operation::Copy, FAILS);
    script.write(T, 1);
    let is_overdue = |it: &Script| it.status(1).partitions[0].is_upload_overdue;
    assert!(!is_overdue(&script));
    script.until("the upload is overdue", is_overdue);
    assert!(script.status(1).partitions[0].upload_lag >= Some(Duration::from_secs(2)));
    script.heal_store();
    script.until("the upload has caught up", |it| !is_overdue(it));
    assert_eq!(script.uploaded(T), [0]);
}
