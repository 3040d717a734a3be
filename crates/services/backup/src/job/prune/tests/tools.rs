//! Listing, verifying and erasing.

use super::*;
use crate::points::{self, Erasure, Filter, Verification};

fn filter(backup: Option<String>, topic: Option<&str>) -> Filter {
    let mut filter = Filter::default();
    (filter.backup, filter.topic) = (backup, topic.map(str::to_owned));
    filter
}

/// Returns the sentences about what stays.
async fn erase(writer: &Writer, filter: &Filter, after_ms: i64) -> Result<Vec<String>, Error> {
    let (keys, now) = (writer.keys("").await, writer.state.time + after_ms);
    let mut plan = Erasure::plan(&writer.archive.bucket, filter, &BTreeSet::new(), now).await?;
    assert_eq!(writer.keys("").await, keys);
    plan.run().await.map(|()| plan.remaining)
}

#[tokio::test]
async fn the_list_names_removals_deletions_and_unreadable_states() {
    let mut writer = Writer::new().await;
    writer.copy().await;
    writer.round(1).await;
    writer.clear().await;
    writer.round(1).await;
    writer.state.topics.clear();
    writer.round(1).await;
    writer
        .spoil(&writer.archive.id.state_key(START), false)
        .await;
    let points = points::list(&writer.archive.bucket, &filter(None, Some("prices")))
        .await
        .unwrap();
    let kinds = points
        .iter()
        .map(|it| String::from_iter(it.marks.iter().chain(&it.events).map(|it| it.kind)));
    assert_eq!(
        Vec::from_iter(kinds),
        ["unreadable", "before-removal", "before-deletion"]
    );
    let page = points::newest(
        &writer.archive.bucket,
        writer.archive.id.clone(),
        Some(START + 3),
        1,
    )
    .await
    .unwrap();
    assert_eq!((page.len(), &page[0].events), (1, &points[2].events));
}

#[tokio::test]
async fn a_verification_finds_damaged_chunks_and_offsets_without_an_object() {
    let mut writer = Writer::new().await;
    let (chunk, segment) = (writer.copy().await, writer.upload().await);
    writer.round(1).await;
    let (bucket, all) = (writer.archive.bucket.clone(), Filter::default());
    let found = Verification::start(&bucket, &all, None).await.unwrap();
    assert_eq!(
        (found.chunks, found.segments, found.damaged.len()),
        (1, vec![segment], 0)
    );
    writer.bounds().end += 3;
    let time = writer.round(1).await;
    writer.spoil(&chunk, false).await;
    let found = Verification::start(&bucket, &all, None).await.unwrap();
    assert!(found.damaged[0].contains("offsets 2 to 4") && found.damaged[1].contains(&chunk));
    found.finish().await.unwrap();
    writer.spoil(&writer.archive.id.state_key(time), true).await;
    assert!(found.finish().await.is_err());
}

#[tokio::test]
async fn an_erasure_spares_live_topics_and_segments_without_a_note() {
    let (mut writer, prices) = (Writer::new().await, filter(None, Some("prices")));
    let (chunk, segment) = (writer.copy().await, writer.upload().await);
    let last = writer.round(1).await;
    for after_ms in [0, HOUR_MS] {
        assert!(erase(&writer, &prices, after_ms).await.is_err());
    }
    writer.state.topics = vec![topic("prices", 2)];
    let live = writer.copy().await;
    writer.round(1).await;
    assert!(erase(&writer, &prices, 0).await.unwrap()[0].contains("--purge"));
    assert!(!writer.has(&chunk) && writer.has(&log_key(&segment)));
    writer.archive.holds().note(&segment, last).await.unwrap();
    assert_eq!(erase(&writer, &prices, 0).await, Ok(Vec::new()));
    assert!(writer.has(&live) && !writer.has(&log_key(&segment)));
    assert!(writer.keys(&format!("topics/{}/", id(1))).await.is_empty());
    assert_eq!(writer.archive.erased(last).await.unwrap(), [id(1)].into());

    // An undelete brings the id back.
    let mut writer = writer.successor();
    writer.resume().await;
    writer.state.topics.insert(0, topic("again", 1));
    let chunk = writer.copy().await;
    let time = writer.round(HOUR_MS).await;
    assert!(erase(&writer, &prices, 0).await.is_err());
    assert!(writer.archive.erased(time).await.unwrap().is_empty() && writer.has(&chunk));
}

#[tokio::test]
async fn a_restore_point_is_erased_at_any_time_and_a_backup_only_after_its_end() {
    let mut writer = Writer::new().await;
    let name = writer.archive.id.to_string();
    let segment = writer.upload().await;
    let time = writer.round(1).await;
    erase(&writer, &filter(Some(format!("{name}/{time}")), None), 0)
        .await
        .unwrap();
    writer.resume().await;
    writer.round(1).await;
    assert_eq!(writer.times().await, [START, START + 2]);
    let whole = filter(Some(name), None);
    assert!(erase(&writer, &whole, 0).await.is_err());
    assert!(
        erase(&writer, &filter(Some("c".to_owned()), None), HOUR_MS)
            .await
            .is_err()
    );
    erase(&writer, &whole, HOUR_MS).await.unwrap();
    assert!(writer.keys("").await.len() == 1 && writer.has(&log_key(&segment)));
    assert!(
        writer
            .archive
            .root(START)
            .await
            .is_err_and(|it| it.to_string().contains("erased"))
    );
}

#[tokio::test]
async fn the_history_of_another_cluster_or_of_an_open_loss_is_not_erased() {
    use crate::state::{Mark, MarkKind};
    let (mut writer, prices) = (Writer::new().await, filter(None, Some("prices")));
    writer.copy().await;
    let since = writer.round(1).await;
    let bucket = writer.archive.bucket.clone();
    let plan = async |topic| Erasure::plan_history(&bucket, &prices, &[id(topic)].into()).await;
    assert!(plan(1).await.is_ok());
    assert!(
        plan(2)
            .await
            .unwrap_err()
            .to_string()
            .contains("another cluster")
    );
    writer.state.marks.push(Mark {
        kind: MarkKind::RecordsLost,
        topic: Some(id(1)),
        partition: None,
        since,
        last_good: None,
        detail: String::new(),
    });
    writer.round(1).await;
    assert!(
        plan(1)
            .await
            .unwrap_err()
            .to_string()
            .contains("records-lost")
    );
}
