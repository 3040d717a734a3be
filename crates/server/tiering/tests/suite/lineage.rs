//! The lookups of offsets among overlapping segments, and among those of other histories.

use std::ops::Range;

use ottla_tiering::{RemoteSegment, SegmentState};
use ottla_types::{LeaderEpoch, Offset};

use crate::fixtures::{Random, history, id_of, log_of, outline, segment, step, uploaded};

#[test]
fn kafka_15168_overlapping_segments_do_not_hide_each_other() {
    let shorter = segment(2, 10..20, &[(0, 10)]);
    let longer = segment(3, 15..150, &[(0, 15)]);
    let mut catalogue = uploaded([segment(1, 0..100, &[(0, 0)]), shorter]);
    let history = history(&[(0, 0)], 200);
    assert_eq!(
        outline(log_of(&catalogue).locate(&history, Offset(50))),
        [(1, 50..100)]
    );

    step(&mut catalogue, &longer, SegmentState::CopyStarted);
    step(&mut catalogue, &longer, SegmentState::CopyFinished);
    let chain = outline(log_of(&catalogue).chain(&history, Offset(0)));
    assert_eq!(chain, [(1, 0..100), (3, 100..150)]);

    step(&mut catalogue, &longer, SegmentState::DeleteStarted);
    assert_eq!(
        outline(log_of(&catalogue).locate(&history, Offset(50))),
        [(1, 50..100)]
    );
}

#[test]
fn kafka_15241_the_uploaded_end_follows_the_history_after_an_unclean_election() {
    // The old leader uploaded up to 200. The new one had only 120 records of epoch 0.
    let catalogue = uploaded([
        segment(1, 0..100, &[(0, 0)]),
        segment(2, 100..200, &[(0, 100)]),
    ]);
    let (log, history) = (log_of(&catalogue), history(&[(0, 0), (1, 120)], 300));
    assert_eq!(
        outline(log.chain(&history, Offset(0))),
        [(1, 0..100), (2, 100..120)]
    );
    assert_eq!(outline(log.whole_chain(&history, Offset(0))), [(1, 0..100)]);
    assert_eq!(log.first_from(&history, Offset(120)), None);
}

#[test]
fn epochs_without_records_do_not_break_a_span() {
    let catalogue = uploaded([segment(
        1,
        0..30,
        &[(0, 0), (1, 0), (2, 10), (4, 10), (6, 30)],
    )]);
    let history = history(&[(1, 0), (3, 10), (4, 10), (5, 30), (7, 30)], 30);
    assert_eq!(
        outline(log_of(&catalogue).whole_chain(&history, Offset(0))),
        [(1, 0..30)]
    );
}

#[test]
fn a_history_without_epochs_has_no_segments() {
    let catalogue = uploaded([segment(1, 0..30, &[(0, 0)])]);
    assert_eq!(
        log_of(&catalogue).first_from(&history(&[], 30), Offset(0)),
        None
    );
}

#[test]
fn the_longest_possible_segment_is_found() {
    let mut longest = segment(1, 0..1, &[(0, 0)]);
    longest.end_offset = Offset(i64::MAX - 1);
    let (catalogue, history) = (uploaded([longest]), history(&[(0, 0)], i64::MAX));
    let locate = |offset| outline(log_of(&catalogue).locate(&history, Offset(offset)));
    assert_eq!(locate(i64::MAX - 1), [(1, i64::MAX - 1..i64::MAX)]);
    assert_eq!([locate(i64::MIN), locate(i64::MAX)], [[], []]);
}

/// A lookup that scanned the segments would need billions of steps here.
#[test]
fn a_partition_can_have_100_000_segments() {
    const COUNT: i64 = 100_000;
    let short = (0..COUNT).map(|id| segment(id, id * 10..id * 10 + 10, &[(1, id * 10)]));
    let catalogue = uploaded(short.chain([segment(COUNT, 0..COUNT * 10, &[(0, 0)])]));
    let (log, history) = (log_of(&catalogue), history(&[(1, 0)], COUNT * 10));
    assert!(
        log.chain(&history, Offset(0))
            .map(|span| id_of(&span.segment))
            .eq(0..COUNT)
    );
    for id in (0..COUNT).step_by(5) {
        let span = log.locate(&history, Offset(id * 10 + 9)).unwrap();
        assert_eq!(id_of(&span.segment), id);
    }
}

const END: i64 = 60;

/// The epochs of replicas that have diverged: each continues a prefix of an earlier one.
fn lineages(random: &mut Random) -> Vec<Vec<(i32, i64)>> {
    let (mut lineages, mut epoch) = (vec![vec![(0, 0)]], 0);
    for _ in 0..4 {
        let mut offset = random.below(END);
        let mut entries = lineages[random.index(lineages.len())].clone();
        entries.retain(|entry| entry.1 <= offset);
        for _ in 0..=random.below(3) {
            epoch += 1;
            entries.push((epoch, offset));
            offset += random.below(3) * random.below(10);
        }
        lineages.push(entries);
    }
    lineages
}

/// The entries from the one at the start of `offsets` on, with the first ones moved to that start.
fn cut(entries: &[(i32, i64)], offsets: &Range<i64>) -> Vec<(i32, i64)> {
    let first = entries
        .iter()
        .rposition(|e| e.1 < offsets.start)
        .unwrap_or(0);
    let kept = entries[first..].iter().filter(|e| e.1 <= offsets.end);
    kept.map(|e| (e.0, e.1.max(offsets.start))).collect()
}

fn epoch_in(segment: &RemoteSegment, offset: i64) -> Option<i32> {
    let entry = segment.epochs.iter().rfind(|entry| entry.1.0 <= offset)?;
    (offset <= segment.end_offset.0).then_some(entry.0.0)
}

#[test]
fn lookups_agree_with_a_comparison_of_every_offset() {
    for seed in 0..80 {
        let mut random = Random::new(seed);
        let lineages = lineages(&mut random);
        let mut segments = Vec::new();
        for id in 0..14 {
            let start = random.below(END);
            let longest = [4, 12, 40][random.index(3)];
            let offsets = start..start + 1 + random.below(longest);
            let entries = cut(&lineages[random.index(lineages.len())], &offsets);
            segments.push(segment(id, offsets, &entries));
        }
        let mut catalogue = uploaded(segments[1..].to_vec());
        step(
            &mut catalogue,
            &segments.remove(0),
            SegmentState::CopyStarted,
        );
        step(
            &mut catalogue,
            &segments.remove(0),
            SegmentState::DeleteStarted,
        );
        let log = log_of(&catalogue);

        let offsets = random.below(15)..END - random.below(15);
        let entries = cut(&lineages[random.index(lineages.len())], &offsets);
        let history = history(&entries, offsets.end);
        let epoch_at = |offset: i64| {
            let entry = entries.iter().rfind(|entry| entry.1 <= offset)?;
            (offset < offsets.end).then_some(entry.0)
        };
        let reach = |segment: &RemoteSegment, from: i64| {
            let differs = |o: &i64| epoch_at(*o).is_none() || epoch_at(*o) != epoch_in(segment, *o);
            (from..).find(differs).unwrap()
        };
        let best = |from: i64, only_whole: bool| {
            let ends = segments.iter().map(|s| (reach(s, from), s.next_offset().0));
            let ends = ends.filter(|(end, next)| *end > from && (end == next || !only_whole));
            ends.map(|(end, _)| end).max()
        };

        for from in -1..=END {
            let offset = Offset(from);
            assert_eq!(history.epoch_at(offset).map(|e| e.0), epoch_at(from));
            let found = [
                log.locate(&history, offset),
                log.locate_whole(&history, offset),
            ];
            for (span, only_whole) in found.into_iter().zip([false, true]) {
                assert_eq!(
                    span.as_ref().map(|s| s.offsets.end.0),
                    best(from, only_whole)
                );
                let Some(span) = span else { continue };
                assert!(segments.contains(&span.segment));
                assert_eq!(span.offsets, offset..Offset(reach(&span.segment, from)));
                assert!(!only_whole || span.offsets.end == span.segment.next_offset());
            }

            let first = log.locate(&history, offset);
            let repeated = std::iter::successors(first, |s| log.locate(&history, s.offsets.end));
            assert!(log.chain(&history, offset).eq(repeated));
            let first = log.locate_whole(&history, offset);
            let repeated =
                std::iter::successors(first, |s| log.locate_whole(&history, s.offsets.end));
            assert!(log.whole_chain(&history, offset).eq(repeated));
            let first = (from..END).find_map(|offset| log.locate(&history, Offset(offset)));
            assert_eq!(log.first_from(&history, offset), first);

            let epoch = epoch_at(from).unwrap_or(0);
            let mut expected: Vec<_> = segments
                .iter()
                .filter(|s| epoch_in(s, from) == Some(epoch))
                .collect();
            expected.sort_by_key(|s| (s.end_offset, s.start_offset));
            let found = log.all_in_epoch(LeaderEpoch(epoch), offset);
            assert!(found.iter().map(|segment| &**segment).eq(expected));
            assert_eq!(
                log.locate_in_epoch(LeaderEpoch(epoch), offset).as_ref(),
                found.first()
            );
        }
    }
}
