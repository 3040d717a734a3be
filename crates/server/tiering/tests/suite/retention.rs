//! The log start under total retention.

use ottla_tiering::{Catalogue, History, SegmentState, Span, retained_start};
use ottla_types::{Offset, WallMs};

use crate::fixtures::{Random, history, log_of, segment, step, uploaded};

fn spans(catalogue: &Catalogue, history: &History, from: i64) -> Vec<Span> {
    log_of(catalogue).chain(history, Offset(from)).collect()
}

fn by_size(spans: &[Span], local_only_bytes: u64, limit: i64) -> Option<i64> {
    retained_start(spans, local_only_bytes, -1, limit, WallMs(1000)).map(|start| start.0)
}

fn by_time(spans: &[Span], limit: i64) -> Option<i64> {
    retained_start(spans, 0, limit, -1, WallMs(1000)).map(|start| start.0)
}

/// Three segments of 100 bytes, with the timestamps 10, 20 and 30.
fn three() -> Catalogue {
    uploaded((0..3).map(|id| segment(id, id * 10..id * 10 + 10, &[(0, id * 10)])))
}

#[test]
fn a_segment_expires_by_size_only_if_the_excess_covers_it() {
    let spans = spans(&three(), &history(&[(0, 0)], 40), 0);
    let starts = [-1, 350, 251, 250, 150, 0].map(|limit| by_size(&spans, 50, limit));
    assert_eq!(starts, [None, None, None, Some(10), Some(20), Some(30)]);
}

#[test]
fn a_segment_expires_by_time_only_if_it_is_older_than_the_limit() {
    let spans = spans(&three(), &history(&[(0, 0)], 40), 0);
    let starts = [-1, i64::MAX, 990, 989, 0].map(|limit| by_time(&spans, limit));
    assert_eq!(starts, [None, None, None, Some(10), Some(30)]);
}

#[test]
fn a_segment_without_timestamps_ages_from_its_upload() {
    let mut segment = segment(1, 0..10, &[(0, 0)]);
    (segment.max_timestamp, segment.started_at) = (WallMs(-1), WallMs(900));
    let spans = spans(&uploaded([segment]), &history(&[(0, 0)], 40), 0);
    assert_eq!(
        [by_time(&spans, 100), by_time(&spans, 99)],
        [None, Some(10)]
    );
}

#[test]
fn kafka_15479_a_segment_with_several_epochs_counts_once() {
    let entries = [(0, 10), (1, 13), (2, 16)];
    let catalogue = uploaded([segment(1, 0..10, &[(0, 0)]), segment(2, 10..20, &entries)]);
    let mut spans = spans(&catalogue, &history(&[(0, 0), (1, 13), (2, 16)], 20), 0);
    assert_eq!((spans.len(), by_size(&spans, 0, 101)), (2, None));

    spans.push(Span::new(spans[1].segment.clone(), Offset(16)..Offset(20)));
    spans[1].offsets.end = Offset(16);
    assert_eq!(by_size(&spans, 0, 101), None);
}

#[test]
fn a_log_within_its_limit_stays_whole_when_segments_overlap() {
    let segments = [(1, 0..10), (2, 10..20), (3, 11..21), (4, 21..31)];
    let catalogue = uploaded(segments.map(|(id, it)| segment(id, it.clone(), &[(0, it.start)])));
    let spans = spans(&catalogue, &history(&[(0, 0)], 31), 0);
    let starts = [310, 201, 200].map(|limit| by_size(&spans, 0, limit));
    assert_eq!(starts, [None, None, Some(10)]);
}

#[test]
fn kafka_17062_abandoned_uploads_do_not_count() {
    let mut catalogue = three();
    for id in 10..20 {
        step(
            &mut catalogue,
            &segment(id, 30..40, &[(0, 30)]),
            SegmentState::CopyStarted,
        );
    }
    let spans = spans(&catalogue, &history(&[(0, 0)], 40), 0);
    assert_eq!(log_of(&catalogue).finished_bytes(), 300);
    assert_eq!(by_size(&spans, 100, 301), None);
}

#[test]
fn kafka_16511_expiry_goes_on_when_the_log_starts_inside_an_overlapping_segment() {
    // The first segment has expired, and the history has lost epoch 0 with it.
    let catalogue = uploaded([
        segment(1, 0..20, &[(0, 0), (1, 15)]),
        segment(2, 10..30, &[(0, 10), (1, 15)]),
        segment(3, 30..40, &[(1, 30)]),
    ]);
    let spans = spans(&catalogue, &history(&[(1, 20)], 50), 20);
    assert_eq!(by_time(&spans, 965), Some(30));
}

#[test]
fn kafka_16890_an_overlapping_segment_does_not_lower_the_log_start() {
    let mut inner = segment(2, 10..20, &[(0, 10)]);
    inner.max_timestamp = WallMs(1);
    let catalogue = uploaded([
        segment(1, 0..30, &[(0, 0)]),
        inner,
        segment(3, 25..50, &[(0, 25)]),
    ]);
    let history = history(&[(0, 0)], 60);
    assert_eq!(by_time(&spans(&catalogue, &history, 0), 965), Some(30));
    // A follower that starts at the new log start still finds the segment before its local start.
    assert_eq!(
        spans(&catalogue, &history, 30)[0].offsets,
        Offset(30)..Offset(50)
    );
}

#[test]
fn kafka_20732_a_new_leader_does_not_count_its_uploaded_segments_twice() {
    // The leader has all four segments on its disk, and has uploaded none of them itself.
    let local = [0..10, 10..20, 20..30, 30..40];
    let spans = spans(&three(), &history(&[(0, 0), (1, 40)], 40), 0);
    let uploaded_end = spans.last().unwrap().offsets.end.0;
    let local_only: u64 = local
        .iter()
        .filter(|s| s.end > uploaded_end)
        .map(|_| 100)
        .sum();
    assert_eq!((local_only, by_size(&spans, local_only, 301)), (100, None));
}

#[test]
fn expiry_stops_at_the_first_segment_that_both_limits_need() {
    for seed in 0..300 {
        let mut random = Random::new(seed);
        let catalogue = uploaded((0..6).map(|id| {
            let mut segment = segment(id, id * 10..id * 10 + 10, &[(0, id * 10)]);
            segment.size = 1 + random.below(9).unsigned_abs();
            segment.max_timestamp = WallMs(id * 5 + random.below(20));
            segment
        }));
        let spans = spans(&catalogue, &history(&[(0, 0)], 60), 0);
        let (local, ms, bytes) = (random.below(9), random.below(60) - 1, random.below(50) - 1);
        let expires = |index: &usize| {
            let rest: u64 = spans[index + 1..]
                .iter()
                .map(|span| span.segment.size)
                .sum();
            (ms >= 0 && 50 - spans[*index].segment.max_timestamp.0 > ms)
                || (bytes >= 0 && rest.cast_signed() + local >= bytes)
        };
        let expected = (0..6)
            .take_while(expires)
            .last()
            .map(|index| spans[index].offsets.end);
        assert_eq!(
            retained_start(&spans, local.unsigned_abs(), ms, bytes, WallMs(50)),
            expected
        );
    }
}
