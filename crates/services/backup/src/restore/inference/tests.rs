//! Plans of partitions that are inferred from a listing.
#![allow(
    clippy::single_range_in_vec_init,
    reason = "lists of ranges are compared"
)]

use ottla_objects::{ObjectKind, ObjectName};

use super::*;
use crate::{
    archive::is_lasting,
    restore::{
        batches::{BlockReader, abort_marker, restored_producer},
        selection::Selected,
        testing::{Log, UPLOADED_AT, bounded, spans, transactional},
    },
    testing::{batch, id},
};

impl Log {
    async fn plan(&self, facts: Facts<'_>) -> PartitionPlan {
        let topic = Selected {
            name: "t".to_owned(),
            id: id(1),
            listed: None,
            is_new: false,
        };
        let uploads = list_uploads(&self.source, &topic, 0).await.unwrap();
        plan(&self.source, &uploads, &facts).await.unwrap()
    }
}

#[tokio::test]
async fn the_history_after_an_unclean_election_wins_over_a_longer_one() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..30, &[(0, 0)]).await;
    log.upload(3, 30..40, &[(0, 0), (1, 35)]).await;
    let plan = log.plan(log.facts(&bounded(0, 15, 2))).await;
    assert_eq!(spans(&plan), [(1, 0..10), (2, 10..15)]);
    assert!(plan.damage[0].contains("unclean"));

    let last = log.upload(4, 18..25, &[(0, 0), (2, 15)]).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(spans(&plan), [(1, 0..10), (2, 10..15), (4, 18..25)]);
    assert_eq!(plan.missing, [15..18]);

    log.upload(5, 12..18, &[(0, 0), (2, 15)]).await;
    let plan = log.plan(Facts::default()).await;
    let whole = [(1, 0..10), (2, 10..15), (5, 15..18), (4, 18..25)];
    assert_eq!((spans(&plan), plan.missing), (whole.to_vec(), vec![]));

    log.remove(&last, ObjectKind::Log).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(
        (spans(&plan), plan.missing),
        (whole[..3].to_vec(), vec![18..25])
    );
}

#[tokio::test]
async fn every_kind_of_loss_is_named() {
    let log = Log::new();
    assert_eq!(log.plan(Facts::default()).await.damage.len(), 1);
    let empty = log.plan(log.facts(&bounded(3, 9, 0))).await;
    assert_eq!((empty.missing, empty.offsets), (vec![3..9], 9..9));

    let mut segments = Vec::new();
    for number in 1..=6 {
        let start = i64::from(number) * 10;
        segments.push(log.upload(number, start..start + 10, &[(0, 0)]).await);
    }
    log.remove(&segments[1], ObjectKind::Log).await;
    let key = ObjectName::of(&segments[3], ObjectKind::Manifest).to_string();
    log.source.bucket.put(&key, "{".into()).await.unwrap();
    log.remove(&segments[5], ObjectKind::Manifest).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(plan.missing, [0..10, 20..30, 40..50]);
    assert_eq!(plan.damage.len(), 3, "{:?}", plan.damage);
    assert!(plan.has_unknown_loss);

    let listed = bounded(0, 75, 0);
    let skipping = Facts {
        skipped_segments: &[id(3)],
        ..log.facts(&listed)
    };
    let skipping = log.plan(skipping).await;
    assert_eq!(skipping.missing, [0..10, 20..50, 60..75]);
    assert_eq!(skipping.identity, plan.identity);
}

#[tokio::test]
async fn deleted_records_stay_deleted() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..20, &[(0, 4)]).await;
    for (facts, start) in [(Facts::default(), 4), (log.facts(&bounded(13, 20, 0)), 13)] {
        let plan = log.plan(facts).await;
        assert_eq!((plan.offsets, plan.missing), (start..20, vec![]));
        assert!(plan.notes[0].contains("had been deleted"));
    }
}

#[tokio::test]
async fn a_resumed_plan_ignores_later_uploads() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    let first = log.plan(Facts::default()).await;
    log.upload(2, 10..20, &[(0, 0)]).await;
    assert_ne!(log.plan(Facts::default()).await.identity, first.identity);
    let resumed = Facts {
        last_upload: Some(first.last_upload),
        ..Facts::default()
    };
    assert_eq!(log.plan(resumed).await.identity, first.identity);
}

#[tokio::test]
async fn a_point_in_time_cuts_at_the_first_later_record_that_may_have_been_written_later() {
    let log = Log::new();
    let future = UPLOADED_AT * 9;
    let history = [(0, 0)];
    log.upload_records(1, &[(0, 10), (1, future), (2, 12)], &history)
        .await;
    log.upload_records(2, &[(3, 13), (4, 50), (5, 14), (6, future)], &history)
        .await;
    for (until, end_before, end, remark) in [
        (20, None, 1, "3 records after it"),
        (20, Some(2), 4, "1 records after it"),
        (UPLOADED_AT + 1, None, 6, "later timestamp."),
    ] {
        let listed = bounded(0, end_before.unwrap_or(9), 0);
        let facts = Facts {
            until: Some(until),
            is_late: end_before.is_none(),
            ..log.facts(&listed)
        };
        let plan = log.plan(facts).await;
        assert_eq!((plan.offsets, plan.missing), (0..end, vec![]));
        assert!(plan.notes[0].contains(remark), "{:?}", plan.notes);
    }
}

#[tokio::test]
async fn a_changed_record_or_offset_in_a_segment_fails_its_read() {
    for position in [7, 65] {
        let log = Log::new();
        let segment = log.upload(1, 0..3, &[(0, 0)]).await;
        let key = ObjectName::of(&segment, ObjectKind::Log).to_string();
        let mut bytes = log.source.bucket.get(&key).await.unwrap().to_vec();
        bytes[position] ^= 1;
        log.source.bucket.put(&key, bytes.into()).await.unwrap();
        let plan = log.plan(Facts::default()).await;
        let read = BlockReader::new(&log.source, &plan.pieces[0]).next().await;
        assert!(read.is_err_and(|it| is_lasting(&it)), "{position}");
    }
}

#[tokio::test]
async fn a_part_of_a_segment_has_a_part_of_its_size() {
    let log = Log::new();
    let segment = log.upload(1, 0..10, &[(0, 0)]).await;
    let facts = Facts {
        until: Some(4),
        ..Facts::default()
    };
    assert_eq!(log.plan(facts).await.size(), segment.size / 2);
}

#[tokio::test]
async fn a_segment_that_fails_its_check_is_left_out_only_on_request() {
    let log = Log::new();
    let segment = log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..20, &[(0, 0)]).await;
    let intact = log.plan(Facts::default()).await;
    let key = ObjectName::of(&segment, ObjectKind::Log).to_string();
    log.source.bucket.put(&key, "x".into()).await.unwrap();
    let plan = log.plan(Facts::default()).await;
    assert!(plan.unreadable.contains_key(&id(1)));
    assert_eq!((plan.missing, plan.identity), (vec![], intact.identity));
    let skipping = Facts {
        skipped_segments: &[id(1)],
        ..Facts::default()
    };
    let plan = log.plan(skipping).await;
    assert!(plan.unreadable.is_empty() && !plan.has_unknown_loss);
    assert_eq!(plan.missing, [0..10]);
}

#[tokio::test]
async fn a_transaction_whose_marker_begins_the_next_chunk_is_unfinished() {
    let (log, mut listed) = (Log::new(), bounded(0, 0, 0));
    let marker = |id| abort_marker((id, 1), 1, 50).unwrap();
    log.append(&mut listed, 1, &transactional(0, 1)).await;
    let mut next = listed.clone();
    log.append(&mut next, 2, &marker(7)).await;
    let plan = log
        .plan(Facts {
            until: Some(20),
            next: Some(&next),
            ..log.facts(&listed)
        })
        .await;
    let revoked = plan.unfinished.revoke(&marker(restored_producer(7)));
    assert!(revoked.unwrap().is_some());
}

#[tokio::test]
async fn an_upload_after_the_chosen_time_hides_no_records() {
    // The log restarts on an empty disk, restarts in the same epoch, or loses its start to DeleteRecords.
    for (offsets, history) in [
        (0..3, (2, 0)),
        (0..30, (2, 0)),
        (0..3, (0, 0)),
        (10..13, (1, 10)),
    ] {
        let (log, listed, time) = (Log::new(), bounded(0, 10, 0), UPLOADED_AT + 1);
        log.upload(1, 0..10, &[(0, 0)]).await;
        let later = Vec::from_iter(offsets.map(|it| (it, time + 1)));
        log.upload_records(2, &later, &[history]).await;
        for facts in [
            Facts {
                until: Some(time),
                ..Facts::default()
            },
            Facts {
                until: Some(time),
                time,
                ..log.facts(&listed)
            },
            Facts {
                is_named: true,
                time,
                ..log.facts(&listed)
            },
            // The backup was written before the first upload.
            Facts {
                is_named: true,
                time: 5,
                ..log.facts(&listed)
            },
        ] {
            let plan = log.plan(facts).await;
            assert_eq!(
                (spans(&plan), plan.is_incomplete()),
                (vec![(1, 0..10)], false),
                "{history:?}"
            );
        }
        assert_eq!(
            log.plan(Facts::default()).await.is_incomplete(),
            history.1 == 0
        );
    }
}

#[tokio::test]
async fn a_rollback_replaces_the_abandoned_history_and_is_reported() {
    for end in [15, 20, 30, 40] {
        let (log, listed) = (Log::new(), bounded(0, end, 1));
        log.upload(1, 0..10, &[(0, 0)]).await;
        log.upload(2, 10..20, &[(0, 0), (1, 10)]).await;
        log.upload(3, 20..30, &[(0, 0), (1, 10), (2, 20)]).await;
        let current = Vec::from_iter((10..end).map(|it| (it, 99)));
        log.upload_records(4, &current, &[(0, 0), (1, 10)]).await;
        for facts in [
            Facts::default(),
            Facts {
                time: UPLOADED_AT + 9,
                ..log.facts(&listed)
            },
        ] {
            let plan = log.plan(facts).await;
            assert_eq!(spans(&plan), [(1, 0..10), (4, 10..end)]);
            assert!(
                plan.damage[0].contains("--until 10003"),
                "{:?}",
                plan.damage
            );
        }
    }
}

#[tokio::test]
async fn a_repeated_upload_is_no_other_history() {
    let log = Log::new();
    for (number, offsets) in [(1, 0..10), (2, 10..20), (3, 0..10), (4, 15..25)] {
        log.upload(number, offsets, &[(0, 0)]).await;
    }
    let plan = log.plan(Facts::default()).await;
    assert_eq!((plan.is_incomplete(), plan.offsets), (false, 0..25));
}

#[tokio::test]
async fn the_next_state_bounds_a_point_in_time_and_supplies_no_compacted_copy() {
    let log = Log::new();
    log.upload(1, 0..20, &[(0, 0)]).await;
    let (listed, next) = (bounded(0, 5, 0), bounded(7, 8, 0));
    let plan = log
        .plan(Facts {
            until: Some(99),
            next: Some(&next),
            ..log.facts(&listed)
        })
        .await;
    assert_eq!((plan.is_incomplete(), plan.offsets), (false, 0..8));

    let (mut listed, mut next) = (bounded(0, 0, 0), bounded(0, 0, 0));
    log.append(&mut listed, 1, &batch(&[(0, 1)])).await;
    log.append(&mut next, 2, &batch(&[(1, 2)])).await;
    next.set.as_mut().unwrap().started_at = 100;
    let plan = log
        .plan(Facts {
            until: Some(99),
            next: Some(&next),
            ..log.facts(&listed)
        })
        .await;
    assert_eq!(spans(&plan), [(0, 0..1)]);
}
