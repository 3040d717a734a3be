//! Plans of partitions whose objects a manifest names.
#![allow(
    clippy::single_range_in_vec_init,
    reason = "lists of ranges are compared"
)]

use super::*;
use crate::{
    restore::{
        batches::abort_marker,
        testing::{Log, bounded, spans, transactional},
    },
    state::NamedSegment,
    testing::{batch, id},
};

const TIME: i64 = 1_000_000;

async fn plan(log: &Log, facts: Facts<'_>) -> PartitionPlan {
    PartitionPlan::make(&log.source, &facts).await.unwrap()
}

/// A log from offset 3, with three segments and a tail.
async fn tiered(log: &Log) -> Partition {
    let mut listed = bounded(3, 30, 0);
    for (number, start, end) in [(1, 0, 10), (2, 10, 20), (3, 20, 30)] {
        let segment = Arc::new(log.upload(number, start..end, &[(0, 0)]).await);
        listed.segments.push(NamedSegment {
            segment,
            start,
            end,
        });
    }
    log.append(&mut listed, 31, &batch(&[(30, 30)])).await;
    listed
}

#[tokio::test]
async fn only_the_named_objects_are_restored() {
    let log = Log::new();
    let listed = tiered(&log).await;
    log.upload(9, 0..50, &[(7, 0)]).await;
    let whole = plan(&log, log.facts(&listed)).await;
    assert_eq!(
        spans(&whole),
        [(1, 3..10), (2, 10..20), (3, 20..30), (0, 30..31)]
    );
    assert!(!whole.is_incomplete());

    let early = plan(
        &log,
        Facts {
            until: Some(14),
            is_late: true,
            ..log.facts(&listed)
        },
    )
    .await;
    assert!(early.damage[0].contains("before offset 3"), "{early:?}");
    assert_eq!((early.reached, early.offsets), (Some(14), 3..15));
}

#[tokio::test]
async fn a_lost_segment_is_a_gap_and_a_damaged_one_waits_for_a_decision() {
    let log = Log::new();
    let listed = tiered(&log).await;
    let intact = plan(&log, log.facts(&listed)).await.identity;
    let segment = &listed.segments[1].segment;
    let key = |kind| ObjectName::of(segment, kind).to_string();
    log.source
        .bucket
        .put(&key(ObjectKind::Log), "x".into())
        .await
        .unwrap();
    let damaged = plan(&log, log.facts(&listed)).await;
    assert!(damaged.unreadable.contains_key(&id(2)) && damaged.missing.is_empty());
    let skipped = plan(
        &log,
        Facts {
            skipped_segments: &[id(2)],
            ..log.facts(&listed)
        },
    )
    .await;
    assert_eq!(
        (skipped.missing, skipped.skipped),
        (vec![10..20], vec![id(2)])
    );
    assert_eq!([&damaged.identity, &skipped.identity], [&intact; 2]);

    log.source
        .bucket
        .put(&key(ObjectKind::Manifest), "{".into())
        .await
        .unwrap();
    let lost = plan(&log, log.facts(&listed)).await;
    assert_eq!((lost.missing, lost.damage.len()), (vec![10..20], 1));
    // A run that has passed the gap must not continue as if it had the records.
    assert_ne!(lost.identity, intact);
}

#[tokio::test]
async fn a_damaged_chunk_ends_only_a_compacted_partition() {
    let (log, mut listed) = (Log::new(), bounded(0, 0, 0));
    for offset in 0..3 {
        log.append(&mut listed, offset + 1, &batch(&[(offset, 0)]))
            .await;
    }
    listed.set.as_mut().unwrap().chunks[1].checksum ^= 1;
    for (is_compacted, offsets, missing) in [(true, 0..1, 1..3), (false, 0..3, 1..2)] {
        let plan = plan(
            &log,
            Facts {
                is_compacted,
                ..log.facts(&listed)
            },
        )
        .await;
        assert_eq!(
            (plan.offsets, plan.missing, plan.damage.len()),
            (offsets, vec![missing], 1)
        );
    }
}

#[tokio::test]
async fn a_missing_key_pair_or_permission_is_no_damage() {
    let log = Log::new();
    let listed = tiered(&log).await;
    for cause in [
        StoreCause::KeyPair,
        StoreCause::Refused,
        StoreCause::UnknownVersion,
    ] {
        let (mut plan, error) = (PartitionPlan::default(), StoreError::because(cause, "no"));
        for piece in log.facts(&listed).pieces(&listed, &(20..31)) {
            assert!(!is_lost(&piece, &error));
            plan.report_repairable(&piece, &error).unwrap();
        }
        assert_eq!((plan.blocked.len(), plan.is_incomplete()), (2, false));
    }
}

#[tokio::test]
async fn a_point_in_time_adds_only_records_that_keep_the_restore_point_consistent() {
    let marker = abort_marker((7, 1), 2, TIME).unwrap();
    for (batches, history_since, end, remark) in [
        (
            batch(&[(1, TIME), (2, TIME + 5), (3, TIME)]),
            0,
            4,
            "offsets 1-3",
        ),
        (
            batch(&[(1, TIME), (2, TIME + 6), (3, TIME)]),
            0,
            2,
            "earlier timestamps",
        ),
        (
            batch(&[(1, TIME), (2, 5), (3, TIME)]),
            0,
            2,
            "when it was written",
        ),
        (batch(&[(1, TIME), (3, TIME)]), 0, 2, "does not have it"),
        (
            [transactional(1, TIME), marker].concat(),
            0,
            2,
            "ends a transaction",
        ),
        (batch(&[(1, TIME)]), TIME + 9, 1, "lost records"),
    ] {
        let (log, mut listed) = (Log::new(), bounded(0, 0, 0));
        // The restore point proves that this record was written in time.
        log.append(&mut listed, 1, &batch(&[(0, TIME * 2)])).await;
        let mut next = Partition {
            history_since,
            ..listed.clone()
        };
        log.append(&mut next, 4, &batches).await;
        let facts = Facts {
            time: TIME,
            until: Some(TIME + 5),
            next: Some(&next),
            ..log.facts(&listed)
        };
        let plan = plan(&log, facts).await;
        assert!(plan.notes.concat().contains(remark), "{:?}", plan.notes);
        assert_eq!(
            (plan.is_incomplete(), plan.offsets),
            (false, 0..end),
            "{remark}"
        );
    }
}

#[tokio::test]
async fn a_partition_reaches_the_time_up_to_which_no_record_is_left_out() {
    let marker = |time| {
        [
            transactional(1, TIME + 1),
            abort_marker((7, 1), 2, TIME + time).unwrap(),
        ]
        .concat()
    };
    let records =
        |all: &[(i64, i64)]| batch(&Vec::from_iter(all.iter().map(|it| (it.0, TIME + it.1))));
    for (batches, next_read_at, reached, case) in [
        (records(&[(1, 1), (2, 2), (3, 3)]), 90, 50, "all are added"),
        (
            records(&[(1, 1), (2, 2), (3, 3)]),
            20,
            20,
            "the next backup is stale",
        ),
        (
            records(&[(1, 1), (2, 60), (3, 61)]),
            90,
            50,
            "later records",
        ),
        (records(&[(1, 1), (2, 60), (3, 30)]), 90, 29, "out of order"),
        (
            records(&[(1, 1), (2, 500), (3, 501)]),
            90,
            1,
            "a clock is ahead",
        ),
        (records(&[(1, 7), (3, 60)]), 90, 7, "compacted"),
        (records(&[(3, 60)]), 90, 0, "copied anew"),
        (marker(40), 90, 39, "an earlier marker"),
        (marker(60), 90, 50, "a later marker"),
    ] {
        let (log, mut listed) = (Log::new(), bounded(1, 1, 0));
        let mut next = listed.clone();
        log.append(&mut next, 4, &batches).await;
        listed.bounds.as_mut().unwrap().read_at = TIME;
        next.bounds.as_mut().unwrap().read_at = TIME + next_read_at;
        let facts = Facts {
            time: TIME,
            until: Some(TIME + 50),
            next: Some(&next),
            next_cut_at: Some(TIME + 100),
            ..log.facts(&listed)
        };
        assert_eq!(
            plan(&log, facts).await.reached,
            Some(TIME + reached),
            "{case}"
        );
    }
}
