//! The audit's decisions on constructed catalogues and segments.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use ottla_client::{ClientError, ErrorCode, TopicPartition};
use ottla_objects::{ObjectKind, ObjectName};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_tiering::{
    MemorySegments, RemoteSegment, SegmentIndexes,
    SegmentState::{self, CopyFinished, CopyStarted, DeleteFinished, DeleteStarted},
    StoreCause, StoreError, StoreErrorKind, started_record, update_record,
};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid, WallMs};
use serde_json::Value;

use super::{
    catalogue::View,
    gaps::{Coverage, Covered, uncovered},
    judge::{Evidence, judge},
    report::Report,
    topics::{Topic, Topics},
};
use crate::{
    io::Io,
    shared::{
        runtime::block_on,
        segments::{Checks, check_all},
    },
};

const TOPIC_ID: Uuid = Uuid([7; 16]);
const NOW_MS: i64 = 1_800_000_000_000;
const GRACE_MS: i64 = 1000;

fn segment(id: u8, offsets: Range<i64>, epochs: &[(i32, i64)]) -> Arc<RemoteSegment> {
    let mut segment = RemoteSegment::new("t".into(), TOPIC_ID, PartitionIndex(0), Uuid([id; 16]));
    (segment.start_offset, segment.end_offset) = (Offset(offsets.start), Offset(offsets.end - 1));
    segment.epochs = epochs
        .iter()
        .map(|it| (LeaderEpoch(it.0), Offset(it.1)))
        .collect();
    (segment.size, segment.started_at) = (100, WallMs(NOW_MS - GRACE_MS));
    Arc::new(segment)
}

fn record(view: &mut View, segment: &RemoteSegment, states: &[SegmentState], at_ms: i64) {
    for state in states {
        let value = match state {
            CopyStarted => started_record(segment),
            _ => update_record(segment, *state, BrokerId(1), WallMs(at_ms)),
        };
        view.apply(Some(&value.unwrap()), at_ms).unwrap();
    }
}

fn covered(log_start: i64, gaps: &[(i64, i64)]) -> Coverage {
    let covered = Covered {
        topic_id: TOPIC_ID,
        log_start: Some(log_start),
        local_start: Some(10),
        gaps: Ok(gaps.iter().map(|it| it.0..it.1).collect()),
        is_confirmed: false,
    };
    Coverage([(TopicPartition::new("t", 0), covered)].into())
}

/// A tiered topic with one finished segment, whose check has failed with `error`.
fn evidence(error: Option<(StoreCause, &str)>) -> (Evidence, Arc<RemoteSegment>) {
    let first = segment(1, 0..10, &[(0, 0)]);
    let mut catalogue = View {
        partition_count: 1,
        ..View::default()
    };
    record(&mut catalogue, &first, &[CopyStarted, CopyFinished], 0);
    catalogue.just_deleted = Some(BTreeSet::new());
    let topic = Topic {
        id: TOPIC_ID,
        partitions: Vec::new(),
        is_tiered: Ok(true),
    };
    let failed = error.map(|(cause, text)| (Arc::clone(&first), StoreError::because(cause, text)));
    let evidence = Evidence {
        started_ms: NOW_MS,
        catalogue,
        backed_up: Ok([].into()),
        listing: Ok(vec![(
            ObjectName::of(&first, ObjectKind::Log).to_string(),
            100,
        )]),
        checks: Checks {
            failed: failed.into_iter().collect(),
            ..Checks::default()
        },
        topics: Topics {
            described: [("t".into(), topic)].into(),
            ..Topics::default()
        },
        hosted_error: None,
        coverage: covered(0, &[]),
    };
    (evidence, first)
}

/// The status, followed by the causes.
fn verdict(evidence: &Evidence) -> String {
    let mut report = Report::new("file:///bucket", NOW_MS);
    judge(evidence, GRACE_MS, &mut report);
    let document = report.document();
    let causes = document["findings"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["cause"]);
    let words = [&document["status"]].into_iter().chain(causes);
    Vec::from_iter(words.filter_map(Value::as_str)).join(" ")
}

const GONE: Option<(StoreCause, &str)> = Some((StoreCause::Missing, "gone"));

#[test]
fn only_an_answer_about_the_segment_is_a_fault() {
    for (error, expected) in [
        (None, "healthy"),
        (GONE, "failing missing-object"),
        (
            Some((StoreCause::Damaged, "short")),
            "failing damaged-object",
        ),
        (Some((StoreCause::KeyPair, "no key")), "unknown"),
        (Some((StoreCause::UnknownVersion, "later")), "unknown"),
        (Some((StoreCause::Busy, "503")), "unknown"),
    ] {
        assert_eq!(verdict(&evidence(error).0), expected);
    }
}

#[test]
fn a_segment_that_expires_during_the_audit_is_no_fault() {
    for states in [&[DeleteStarted][..], &[DeleteStarted, DeleteFinished]] {
        let (mut seen, first) = evidence(GONE);
        record(&mut seen.catalogue, &first, states, NOW_MS);
        assert_eq!(verdict(&seen), "healthy");
    }
    for (log_start, expected) in [(9, "failing missing-object"), (10, "healthy")] {
        let (mut seen, _) = evidence(GONE);
        seen.coverage = covered(log_start, &[]);
        assert_eq!(verdict(&seen), expected);
    }
}

#[test]
fn unfinished_work_is_reported_after_the_grace_time() {
    let (mut seen, first) = evidence(None);
    record(
        &mut seen.catalogue,
        &segment(2, 10..20, &[(0, 10)]),
        &[CopyStarted],
        0,
    );
    assert_eq!(verdict(&seen), "degraded unfinished-upload");
    // A retry does not make a deletion recent.
    for at_ms in [NOW_MS - GRACE_MS, NOW_MS] {
        record(&mut seen.catalogue, &first, &[DeleteStarted], at_ms);
    }
    assert_eq!(
        verdict(&seen),
        "degraded unfinished-upload unfinished-deletion"
    );
    seen.started_ms -= 1;
    assert_eq!(verdict(&seen), "healthy");
}

#[test]
fn a_hidden_topic_is_neither_deleted_nor_checked() {
    let denied = || ClientError::api(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    let (mut seen, _) = evidence(None);
    seen.topics.described.get_mut("t").unwrap().is_tiered = Err(denied());
    assert_eq!(verdict(&seen), "unknown");
    seen.topics.described.get_mut("t").unwrap().is_tiered = Ok(false);
    assert_eq!(verdict(&seen), "healthy deleted-topic");
    seen.topics.described.clear();
    assert_eq!(verdict(&seen), "healthy deleted-topic");
    seen.topics.refused.insert("t".into(), denied());
    assert_eq!(verdict(&seen), "unknown");
    let (mut seen, _) = evidence(None);
    seen.hosted_error = Some(denied());
    assert_eq!(verdict(&seen), "unknown");
}

#[test]
fn objects_are_unknown_only_if_the_catalogue_was_read() {
    let (mut seen, _) = evidence(GONE);
    let foreign = ObjectName::of(&segment(9, 0..1, &[]), ObjectKind::Log).to_string();
    seen.listing = Ok(vec![("ottla/backup/x".to_owned(), 1)]);
    assert_eq!(verdict(&seen), "failing missing-object");
    for key in ["notes.txt".to_owned(), foreign] {
        seen.listing = Ok(vec![(key, 1)]);
        assert_eq!(verdict(&seen), "failing missing-object unknown-object");
    }
    assert!(seen.catalogue.apply(Some(&[1, 9, 0]), 0).is_err());
    seen.catalogue
        .unread
        .insert(0, "An unknown record.".to_owned());
    assert_eq!(verdict(&seen), "unknown");
    let (mut seen, _) = evidence(None);
    seen.listing = Err(StoreError::new(StoreErrorKind::Unavailable, "403"));
    assert_eq!(verdict(&seen), "unknown");
}

#[test]
fn a_gap_counts_once_it_has_shown_twice() {
    let (mut seen, _) = evidence(None);
    for (earlier, expected) in [
        (&[][..], "unknown"),
        (&[(0, 5)], "unknown"),
        (&[(4, 8)], "failing gap"),
    ] {
        seen.coverage = covered(0, &[(5, 8)]);
        seen.coverage.confirm(&covered(0, earlier));
        assert_eq!(verdict(&seen), expected);
    }
    seen.coverage.keep_current(&Topics::default());
    assert_eq!(verdict(&seen), "healthy");
}

#[test]
fn segments_cover_only_the_offsets_that_the_leader_has_in_their_epochs() {
    let mut view = View::default();
    for finished in [
        segment(1, 0..10, &[(0, 0)]),
        segment(2, 5..30, &[(0, 5), (1, 20)]),
        segment(3, 40..50, &[(2, 40)]),
    ] {
        record(&mut view, &finished, &[CopyStarted, CopyFinished], 0);
    }
    record(
        &mut view,
        &segment(4, 30..40, &[(2, 30)]),
        &[CopyStarted],
        0,
    );
    let gaps = |range: Range<i64>, ends: &[(i32, i64)]| {
        let ends = ends.iter().map(|it| (LeaderEpoch(it.0), it.1)).collect();
        let gaps = uncovered(
            view.catalogue.partition(TOPIC_ID, PartitionIndex(0)),
            &range,
            &ends,
        );
        Vec::from_iter(gaps.iter().map(|it| (it.start, it.end)))
    };
    let clean = [(0, 20), (1, 30), (2, 99)];
    assert_eq!(gaps(3..30, &clean), []);
    assert_eq!(gaps(3..55, &clean), [(30, 40), (50, 55)]);
    // An unclean leader has replaced the records from 15 on.
    assert_eq!(gaps(0..50, &[(0, 15), (2, 99)]), [(15, 40)]);
    assert_eq!(uncovered(None, &(2..4), &[].into()).first(), Some(&(2..4)));
}

#[test]
fn verification_finds_damage_anywhere_in_a_segment() {
    // The second batch spans two reads.
    let (mut file, mut starts) = (Vec::new(), Vec::new());
    for (offset, size) in [(10, 50), (11, 5 << 20), (14, 50)] {
        let (value, mut builder) = (
            vec![1; size],
            BatchBuilder::new().base_offset(Offset(offset)),
        );
        builder.append(&RecordDraft::new(WallMs(0), None, Some(&value)));
        starts.push(file.len());
        file.extend(builder.build().unwrap());
    }
    let problem = |file: &[u8], indexed: usize| {
        let mut stored = (*segment(1, 10..15, &[(0, 10)])).clone();
        stored.size = file.len() as u64;
        let indexes = SegmentIndexes {
            offset: (indexed as u64 | 1 << 32).to_be_bytes().to_vec().into(),
            ..SegmentIndexes::default()
        };
        let (store, io) = (MemorySegments::new(), Io::captured(b"").0);
        store.insert(&stored, file.to_vec().into(), indexes);
        let checks = block_on(check_all(&store, vec![Arc::new(stored)], true, &io.err)).unwrap();
        assert_eq!(checks.passed + checks.failed.len(), 1);
        checks
            .failed
            .first()
            .map(|it| it.1.to_string())
            .unwrap_or_default()
    };
    assert_eq!(problem(&file, starts[1]), "");
    assert!(problem(&file, starts[1] + 1).contains("offset index"));
    assert!(problem(&file[..file.len() - 1], 0).contains("past the end"));
    for (position, words) in [
        (starts[2] - 9, "checksum"),
        (starts[2] + 7, "not within"),
        (starts[1] + 8, "past the end"),
    ] {
        let mut damaged = file.clone();
        damaged[position] ^= 1;
        assert!(problem(&damaged, 0).contains(words), "{words}");
    }
}

fn text(evidence: &Evidence) -> String {
    let mut report = Report::new("file:///bucket", NOW_MS);
    judge(evidence, GRACE_MS, &mut report);
    report.to_string()
}

#[test]
fn offsets_that_have_another_copy_are_never_to_be_deleted() {
    for local_start in [Some(9), None] {
        let (mut seen, _) = evidence(GONE);
        seen.coverage
            .0
            .values_mut()
            .for_each(|it| it.local_start = local_start);
        assert_eq!(verdict(&seen), "failing local-copy");
        assert!(!text(&seen).contains("delete-records"));
    }
    let (mut seen, _) = evidence(GONE);
    let second = segment(2, 0..12, &[(0, 0)]);
    record(
        &mut seen.catalogue,
        &second,
        &[CopyStarted, CopyFinished],
        0,
    );
    assert_eq!(verdict(&seen), "failing second-copy");
    assert!(!text(&seen).contains("delete-records"));
    seen.checks
        .failed
        .push((second, StoreError::new(StoreErrorKind::Corrupt, "short")));
    assert_eq!(verdict(&seen), "failing local-copy missing-object");
    let text = text(&seen);
    assert!(
        text.contains("still have; 1 segment with a missing object.\n"),
        "{text}"
    );
}

#[test]
fn foreign_topics_are_listed_by_directory_and_the_backup_is_not_checked() {
    let (mut seen, first) = evidence(None);
    assert!(!text(&seen).contains("backup"));
    let mut old = (*first).clone();
    old.topic_id = Uuid([8; 16]);
    let keys =
        [ObjectKind::Log, ObjectKind::Indexes].map(|it| ObjectName::of(&old, it).to_string());
    let keys = keys.into_iter().chain(["ottla/backup/x".to_owned()]);
    seen.listing = Ok(keys.map(|it| (it, 5)).collect());
    assert_eq!(verdict(&seen), "healthy unknown-topic");
    let text = text(&seen);
    assert!(
        text.contains(&format!("t-{}/: 2 objects, 10 B", old.topic_id)),
        "{text}"
    );
    assert!(
        text.contains("Note: The backup below ottla/ is not checked"),
        "{text}"
    );
}
