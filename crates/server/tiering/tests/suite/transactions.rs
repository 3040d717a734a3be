//! The search for aborted transactions, and when it may end.

use bytes::Bytes;
use ottla_tiering::{FetchQuery, FetchedRecords, StoreErrorKind};
use ottla_types::Offset;

use crate::{fixtures::Random, partition::Partition};

fn listed(fetched: &FetchedRecords) -> Vec<(i64, i64, i64)> {
    (fetched
        .aborted
        .iter()
        .map(|a| (a.producer_id.0, a.first_offset.0, a.last_offset.0)))
    .collect()
}

/// The aborted transactions, whether they are complete, and the number of segments whose indexes were read.
fn outcome(partition: &Partition, query: FetchQuery) -> (Vec<(i64, i64, i64)>, bool, usize) {
    let fetched = partition.store.fetch(query).unwrap();
    (
        listed(&fetched),
        fetched.is_aborted_complete,
        partition.store.calls().indexes,
    )
}

/// Writes one segment for each word, then ten with a record of producer 9. A digit is a record of that producer's
/// transaction, `a` to `c` abort that of producer 1 to 3, and `A` to `C` commit it. Every index must be read to be known.
fn written(segments: &str) -> Partition {
    let mut partition = Partition::default();
    partition.omits_empty_flag = true;
    for word in segments.split(' ').chain(["9"; 10]) {
        for letter in word.bytes() {
            match letter {
                b'0'..=b'9' => partition.transact((letter - b'0').into()),
                _ => partition.end_transaction((letter & 3).into(), letter.is_ascii_uppercase()),
            }
        }
        partition.roll();
    }
    partition
}

fn without_snapshots(partition: Partition) -> Partition {
    for segment in &partition.segments {
        (partition.store).edit(segment, |_, indexes| {
            indexes.producer_snapshot = Bytes::new()
        });
    }
    partition
}

#[test]
fn no_abort_among_the_fetched_records_is_missed() {
    let (mut complete, mut incomplete) = (0, 0);
    for seed in 0..150 {
        let mut random = Random::new(seed);
        let mut partition = Partition::random(&mut random);
        if random.one_in(2) {
            partition = without_snapshots(partition);
        }
        for offset in 0..partition.next {
            let mut query = partition.committed_query(offset, random.index(900));
            query.abort_sources.truncate(random.index(5));
            let searched_end = query.abort_sources.last().map_or(0, |source| source.1.0);
            let batches = partition.expected(&query);
            let fetched = partition.store.fetch(query).unwrap();
            let listed = listed(&fetched);
            for aborted @ &(producer, first, marker) in &partition.aborted {
                let is_needed = (batches.iter())
                    .any(|b| b.producer == Some(producer) && (first..marker).contains(&b.first));
                if is_needed && (fetched.is_aborted_complete || marker < searched_end) {
                    assert!(listed.contains(aborted), "{aborted:?} at {offset}");
                }
            }
            assert!(listed.is_sorted_by(|a, b| a.2 < b.2));
            for aborted in &listed {
                assert!(partition.aborted.contains(aborted));
                assert!(aborted.1 < fetched.next_offset.0 && aborted.2 >= offset);
            }
            complete += usize::from(fetched.is_aborted_complete && !listed.is_empty());
            incomplete += usize::from(!fetched.is_aborted_complete);
        }
    }
    assert!(
        complete > 500 && incomplete > 500,
        "{complete} {incomplete}"
    );
}

#[test]
fn plain_and_committed_records_need_no_index() {
    for partition in [Partition::plain(3, 1, 0), written("12AB")] {
        assert_eq!(
            outcome(&partition, partition.committed_query(0, 1000)),
            (vec![], true, 0)
        );
    }
}

#[test]
fn the_search_ends_at_the_abort() {
    let partition = without_snapshots(written("21 1 a"));
    assert_eq!(
        outcome(&partition, partition.committed_query(1, 1000)),
        (vec![(1, 1, 3)], true, 3)
    );
}

#[test]
fn the_search_ends_at_a_last_stable_offset_after_the_fetch() {
    let partition = without_snapshots(written("1 A 2b"));
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![], true, 3)
    );
}

#[test]
fn the_search_ends_at_a_later_abort_of_the_same_producer() {
    let partition = without_snapshots(written("21 A 1a"));
    assert_eq!(
        outcome(&partition, partition.committed_query(1, 1000)),
        (vec![], true, 3)
    );
}

#[test]
fn the_search_ends_at_a_snapshot_in_which_the_transaction_has_ended() {
    let partition = written("1 1 A");
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![], true, 3)
    );
    let partition = written("1 1 A1");
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![], true, 3)
    );
    let partition = without_snapshots(partition);
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![], false, 13)
    );
}

#[test]
fn a_damaged_snapshot_proves_nothing() {
    let partition = written("1 a");
    partition.store.edit(&partition.segments[0], |_, indexes| {
        let mut snapshot = indexes.producer_snapshot.to_vec();
        *snapshot.last_mut().unwrap() = 5;
        indexes.producer_snapshot = snapshot.into();
    });
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![(1, 0, 1)], true, 2)
    );
}

#[test]
fn markers_and_snapshots_outside_the_history_do_not_count() {
    for segments in ["1 1a", "1 1A"] {
        let partition = written(segments);
        let mut query = partition.committed_query(0, 1000);
        query.abort_sources.truncate(2);
        query.abort_sources[1].1 = Offset(2);
        assert_eq!(outcome(&partition, query), (vec![], false, 2));
    }
}

#[test]
fn overlapping_sources_list_an_abort_once() {
    let partition = written("12 a b");
    let mut query = partition.committed_query(0, 1000);
    query
        .abort_sources
        .insert(1, query.abort_sources[1].clone());
    assert_eq!(
        outcome(&partition, query),
        (vec![(1, 0, 2), (2, 1, 3)], true, 4)
    );
}

#[test]
fn segments_without_a_transaction_index_are_skipped() {
    let mut partition = Partition::default();
    for _ in 0..5 {
        partition.transact(1);
        partition.roll();
    }
    partition.end_transaction(1, false);
    partition.roll();
    assert_eq!(
        outcome(&partition, partition.committed_query(0, 1000)),
        (vec![(1, 0, 5)], true, 1)
    );
}

#[test]
fn a_damaged_transaction_index_fails_the_fetch() {
    // An entry that is cut, and one that is missing although its marker was fetched.
    for (segments, damaged, length) in [("1 a", 1, 20), ("1a", 0, 0)] {
        let partition = written(segments);
        let segment = &partition.segments[damaged];
        (partition.store).edit(segment, |_, indexes| indexes.transaction.truncate(length));
        let error = partition
            .store
            .fetch(partition.committed_query(0, 1000))
            .unwrap_err();
        assert_eq!(
            (error.kind(), partition.store.calls().forgets),
            (StoreErrorKind::Corrupt, 1)
        );
        assert!(partition.store.fetch(partition.query(0, 1000)).is_ok());
    }
}
