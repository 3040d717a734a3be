//! The states of segments in the catalogue.

use std::{collections::BTreeMap, sync::Arc};

use ottla_tiering::{
    Catalogue,
    SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted},
};
use ottla_types::PartitionIndex;

use crate::fixtures::{Random, TOPIC, id_of, log_of, segment, step, uploaded};

#[test]
fn any_records_give_the_states_of_a_simple_model() {
    let numbered = |id: i64| segment(id, id % 4 * 10..id % 4 * 10 + id + 1, &[(0, 0)]);
    for seed in 0..40 {
        let mut random = Random::new(seed);
        let (mut catalogue, mut model) = (Catalogue::default(), BTreeMap::new());
        for _ in 0..150 {
            let id = random.below(6);
            let state = [CopyStarted, CopyFinished, DeleteStarted, DeleteFinished][random.index(4)];
            let before = model.get(&(id % 4, id)).copied();
            let is_allowed = before == Some(state)
                || matches!(
                    (before, state),
                    (None, CopyStarted)
                        | (Some(CopyStarted), CopyFinished | DeleteStarted)
                        | (Some(CopyFinished), DeleteStarted)
                        | (Some(DeleteStarted), DeleteFinished)
                );
            let change = step(&mut catalogue, &numbered(id), state);
            let expected = is_allowed.then_some((numbered(id).id, state));
            assert_eq!(change.map(|change| (change.id, change.state)), expected);
            if is_allowed {
                model.insert((id % 4, id), state);
                model.retain(|_, state| *state != DeleteFinished);
            }

            assert_eq!(catalogue.partitions().count(), model.len().min(1));
            let Some(log) = catalogue.partition(TOPIC, PartitionIndex(0)) else {
                continue;
            };
            let all = model.iter().map(|(key, state)| (key.1, *state));
            let (finished, others): (Vec<_>, Vec<_>) =
                all.clone().partition(|s| s.1 == CopyFinished);
            assert!(log.segments().map(|(s, state)| (id_of(s), state)).eq(all));
            assert!(
                log.unfinished()
                    .map(|(s, state)| (id_of(s), state))
                    .eq(others)
            );
            assert_eq!(log.len(), model.len());
            assert_eq!(
                log.state(numbered(id).id),
                model.get(&(id % 4, id)).copied()
            );
            let bytes: u64 = finished.iter().map(|(id, _)| numbered(*id).size).sum();
            assert_eq!(log.finished_bytes(), bytes);
        }
    }
}

#[test]
fn the_custom_metadata_comes_from_the_finished_record() {
    let (mut catalogue, mut segment) = (Catalogue::default(), segment(1, 0..10, &[(0, 0)]));
    step(&mut catalogue, &segment, CopyStarted);
    segment.custom_metadata = Some(vec![1, 2].into());
    step(&mut catalogue, &segment, CopyFinished);
    assert_eq!(**log_of(&catalogue).segment(segment.id).unwrap().0, segment);
}

#[test]
fn the_segments_of_a_topic_share_its_name() {
    let catalogue = uploaded([3, 0, 3, 1].into_iter().zip(0..).map(|(partition, id)| {
        let mut segment = segment(id, 0..10, &[(0, 0)]);
        segment.partition = PartitionIndex(partition);
        segment
    }));
    let segments = catalogue.partitions().flat_map(|(_, log)| log.segments());
    let names: Vec<_> = segments.map(|(segment, _)| &segment.topic).collect();
    assert_eq!((names.len(), log_of(&catalogue).topic()), (4, "orders"));
    assert!(names.iter().all(|name| Arc::ptr_eq(name, names[0])));
}

#[test]
fn only_the_deletion_of_a_finished_segment_shows_that_its_offsets_have_expired() {
    let (finished, abandoned) = (segment(1, 0..10, &[(0, 0)]), segment(2, 10..20, &[(0, 10)]));
    let mut catalogue = uploaded([finished.clone()]);
    let end = |it: &Catalogue| it.deleted_end(TOPIC, PartitionIndex(0)).map(|it| it.0);
    for state in [CopyStarted, DeleteStarted, DeleteFinished] {
        step(&mut catalogue, &abandoned, state);
    }
    assert_eq!(end(&catalogue), None);
    for state in [DeleteStarted, DeleteFinished] {
        step(&mut catalogue, &finished, state);
        assert_eq!(end(&catalogue), Some(10));
    }
}
