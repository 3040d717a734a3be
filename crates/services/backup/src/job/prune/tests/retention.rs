//! Which states and segments stay.

use std::time::Duration;

use ottla_types::system_topics::{RESTORE_IN_PROGRESS, RESTORE_SOURCE};

use super::*;
use crate::{
    BackupId,
    archive::Marker,
    format::{self, Kind},
    state::{Mark, MarkKind, Version},
};

const fn hours(count: u64) -> Duration {
    Duration::from_secs(count * 3600)
}

fn set(writer: &mut Writer, key: &str, value: &str) {
    let settings = &mut writer.state.topics[0].settings.as_mut().unwrap().value;
    settings.own.insert(key.to_owned(), value.to_owned());
}

/// Writes twelve states.
async fn pass_a_day(writer: &mut Writer) {
    for _ in 0..12 {
        writer.round(2 * HOUR_MS).await;
    }
}

#[tokio::test]
async fn states_are_thinned_to_hours_and_days_and_do_not_expire_by_a_jump_of_the_clock() {
    let mut writer = Writer::new().await;
    let other = Archive::new(writer.archive.bucket.clone(), BackupId::new("c", id(2)));
    other.put_state(&full_state()).await.unwrap();
    writer.pruner.retention = hours(100);
    writer.round(MINUTE_MS).await;
    assert_eq!(writer.times().await.len(), 2);
    for _ in 0..60 {
        writer.round(2 * HOUR_MS).await;
    }
    let kept = Vec::from_iter(writer.times().await.iter().map(|it| (it - START) / HOUR_MS));
    assert_eq!(
        kept,
        Vec::from_iter([24, 48].into_iter().chain((72..=120).step_by(2)))
    );
    let mut writer = writer.successor();
    writer.resume().await;
    writer.round(9000 * HOUR_MS).await;
    assert_eq!(writer.times().await.len(), kept.len() + 1);
    other.state(1000).await.unwrap();
}

#[tokio::test]
async fn the_last_state_before_a_loss_stays_for_the_whole_retention() {
    for event in [
        "none",
        "expiry",
        "deletion",
        "undelete",
        "removal",
        "retention",
        "mark",
    ] {
        let mut writer = Writer::new().await;
        writer.pruner.retention = hours(27);
        set(
            &mut writer,
            "retention.ms",
            if event == "expiry" { "1000" } else { "-1" },
        );
        writer.round(2 * HOUR_MS).await;
        writer.round(2 * HOUR_MS).await;
        writer.upload().await;
        let (last, before) = (writer.round(MINUTE_MS).await, writer.state.topics.clone());
        match event {
            "deletion" | "undelete" => writer.state.topics.clear(),
            "removal" | "expiry" => writer.clear().await,
            "retention" => set(&mut writer, "retention.ms", "1000"),
            "mark" => writer.state.marks.push(Mark {
                kind: MarkKind::RecordsLost,
                topic: None,
                partition: None,
                since: last + 1,
                last_good: Some(last),
                detail: String::new(),
            }),
            _ => {}
        }
        writer.round(MINUTE_MS).await;
        writer.state.marks.clear();
        if event == "undelete" {
            writer.state.topics = before;
        }
        pass_a_day(&mut writer).await;
        writer.round(HOUR_MS).await;
        let mut writer = writer.successor();
        writer.resume().await;
        writer.round(HOUR_MS).await;
        assert_eq!(
            writer.times().await.contains(&last),
            !["none", "expiry"].contains(&event),
            "{event}"
        );
        writer.assert_all_readable().await;
        writer.round(HOUR_MS).await;
        assert!(!writer.times().await.contains(&last), "{event}");
    }
}

#[tokio::test]
async fn a_topic_that_is_purged_in_every_round_pins_few_states() {
    let mut writer = Writer::new().await;
    for _ in 0..30 {
        writer.clear().await;
        writer.bounds().end += 10;
        writer.round(1000).await;
    }
    pass_a_day(&mut writer).await;
    assert_eq!(writer.times().await.len(), 31 + 12, "all stay for a day");
    writer.round(2 * HOUR_MS).await;
    assert_eq!(writer.times().await.len(), 18 + 12);
}

#[tokio::test]
async fn the_source_of_a_restore_stays_until_that_has_finished() {
    let mut writer = Writer::new().await;
    writer.pruner.retention = hours(1);
    let source = format!("version=1 backup={}/{START}", writer.archive.id);
    set(&mut writer, RESTORE_SOURCE, &source);
    for is_running in [true, true, false] {
        set(&mut writer, RESTORE_IN_PROGRESS, &is_running.to_string());
        writer.round(2 * HOUR_MS).await;
        assert_eq!(writer.times().await.contains(&START), is_running);
    }
}

#[tokio::test]
async fn a_segment_goes_only_with_a_note_and_after_its_last_state() {
    let mut writer = Writer::new().await;
    writer.pruner.retention = hours(3);
    let (noted, unnoted) = (writer.upload().await, writer.upload().await);
    // Enough for a page.
    for _ in 0..9 {
        writer.upload().await;
    }
    writer.round(1).await;
    writer.partition().segments.remove(1);
    writer.clear().await;
    for is_kept in [true, true, false] {
        writer.round(HOUR_MS + 1).await;
        assert_eq!(writer.has(&log_key(&noted)), is_kept);
        writer = writer.successor();
        writer.resume().await;
    }
    assert!(writer.has(&log_key(&unnoted)) && writer.keys("deleted/").await.is_empty());
}

#[tokio::test]
async fn a_state_of_version_1_keeps_its_chunks_and_the_segments_of_its_topics() {
    let mut writer = Writer::new().await;
    writer.pruner.retention = hours(3);
    let mut old = State {
        time: START - 1,
        ..full_state()
    };
    let name = format!("0000000000900-{}-0-5-deadbeef", id(1));
    let chunk = writer.archive.id.key(format_args!("chunks/{name}"));
    old.topics[0].partitions[0].set.as_mut().unwrap().chunks[0].name = name;
    writer
        .archive
        .bucket
        .put(&chunk, format::wrap(Kind::Chunk, Version::V1, b"").into())
        .await
        .unwrap();
    writer.archive.put_state_v1(&old).await.unwrap();
    let keys = [
        log_key(&*writer.upload().await),
        chunk,
        writer.archive.id.state_key(old.time),
    ];
    writer.clear().await;
    for is_kept in [true, false] {
        writer.round(2 * HOUR_MS).await;
        assert_eq!(keys.each_ref().map(|it| writer.has(it)), [is_kept; 3]);
    }
}

#[tokio::test]
async fn a_state_that_the_store_has_kept_is_no_restore_point_and_is_deleted_later() {
    let mut writer = Writer::new().await;
    let time = writer.round(1).await;
    writer
        .archive
        .put_marker(START, Marker::Expired)
        .await
        .unwrap();
    assert_eq!(writer.times().await, [time]);
    writer.round(MINUTE_MS).await;
    writer.round(MINUTE_MS).await;
    assert_eq!(writer.keys("states/").await.len(), 3);
}

#[tokio::test]
async fn held_segments_go_when_the_lease_has_run_out_at_two_looks() {
    let mut writer = Writer::new().await;
    let key = log_key(&*writer.upload().await);
    writer.round(1).await;
    writer.clear().await;
    let (holds, mut seen) = (writer.archive.holds(), None);
    for hour in [47, 48, 60] {
        assert_eq!(holds.expire(&mut seen, START + hour * HOUR_MS).await, Ok(0));
    }
    writer.round(60 * HOUR_MS).await;
    for (hour, count) in [(61, 0), (120, 0), (121, 1)] {
        assert_eq!(
            holds.expire(&mut seen, START + hour * HOUR_MS).await,
            Ok(count)
        );
    }
    assert!(!writer.has(&key) && holds.leases().await.unwrap().is_empty());
    let points = crate::points::list(&writer.archive.bucket, &Default::default())
        .await
        .unwrap();
    assert_eq!(points[0].marks[0].kind, "expired");
}
