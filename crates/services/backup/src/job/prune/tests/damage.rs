//! Objects that are missing, damaged or of a later release.

use std::time::Duration;

use super::*;

#[tokio::test]
async fn a_lost_part_is_reported_and_written_again() {
    for (is_removed, after_ms) in [(true, MINUTE_MS), (false, HOUR_MS)] {
        let mut writer = Writer::new().await;
        let key = writer.topic_key().await;
        writer.spoil(&key, is_removed).await;
        assert!(writer.problem(after_ms).await.contains(&key));
        let time = writer.round(1).await;
        assert_eq!(writer.archive.state(time).await.unwrap(), writer.state);
    }
}

#[tokio::test]
async fn lost_chunks_and_segments_are_handed_to_the_next_round() {
    for (is_removed, after_ms) in [(true, MINUTE_MS), (false, HOUR_MS)] {
        let mut writer = Writer::new().await;
        let (chunk, segment) = (writer.copy().await, writer.upload().await);
        writer.round(MINUTE_MS).await;
        let contents = writer.archive.bucket.get(&log_key(&segment)).await.unwrap();
        writer.spoil(&chunk, is_removed).await;
        writer.spoil(&log_key(&segment), is_removed).await;
        assert!(
            writer
                .problem(after_ms)
                .await
                .contains("missing or damaged")
        );
        assert!(chunk.ends_with(writer.pruner.lost.first().unwrap()));
        writer.partition().set = None;
        writer.partition().segments.remove(0);
        writer.round(MINUTE_MS).await;
        assert_eq!(writer.pruner.lost_segments, [segment.id].into());
        writer
            .archive
            .bucket
            .put(&log_key(&segment), contents)
            .await
            .unwrap();
        writer.round(MINUTE_MS).await;
        assert!(writer.pruner.lost.is_empty() && writer.pruner.lost_segments.is_empty());
    }
}

#[tokio::test]
async fn a_damaged_topic_continues_from_an_earlier_state_and_keeps_its_objects() {
    let mut writer = Writer::new().await;
    let earlier = writer.state.topics.clone();
    let chunk = writer.copy().await;
    writer.round(HOUR_MS).await;
    writer.spoil(&writer.topic_key().await, false).await;
    let mut writer = writer.successor();
    assert!(
        writer.resume().await[0]
            .to_string()
            .contains("the topic \"prices\"")
    );
    assert_eq!(writer.state.topics, earlier);
    assert!(writer.problem(HOUR_MS).await.contains("earlier backup"));
    writer.round(HOUR_MS).await;
    assert!(writer.has(&chunk));
}

#[tokio::test]
async fn a_damaged_root_keeps_its_objects_for_the_retention_and_a_later_version_for_good() {
    for is_later in [false, true] {
        let mut writer = Writer::new().await;
        writer.pruner.retention = Duration::from_secs(3 * 3600);
        let (chunk, segment) = (writer.copy().await, writer.upload().await);
        let time = writer.round(1).await;
        let keys = [writer.archive.id.state_key(time), chunk, log_key(&segment)];
        let checksum = ottla_records::crc32c(&[0, 4, 1]) ^ u32::from(!is_later);
        let object = [&b"OTBK"[..], &checksum.to_be_bytes(), &[0, 4, 1]].concat();
        writer
            .archive
            .bucket
            .put(&keys[0], object.into())
            .await
            .unwrap();
        writer.clear().await;
        for is_kept in [true, is_later] {
            let problem = writer.try_round(2 * HOUR_MS).await.unwrap();
            assert_eq!(
                problem.is_some_and(|it| it.to_string().contains(&keys[0])),
                is_kept
            );
            assert_eq!(keys.each_ref().map(|it| writer.has(it)), [is_kept; 3]);
        }
    }
}
