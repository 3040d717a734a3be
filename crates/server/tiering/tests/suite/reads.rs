//! Fetches and searches in intact segments.

use ottla_records::BatchBuilder;
use ottla_tiering::StoreErrorKind;
use ottla_types::Offset;

use crate::{
    fixtures::Random,
    partition::{Partition, joined},
};

#[test]
fn a_fetch_returns_the_batches_of_a_simple_model() {
    for seed in 0..100 {
        let mut random = Random::new(seed);
        let partition = Partition::random(&mut random);
        for offset in 0..partition.next {
            let mut query = partition.query(offset, random.index(900));
            query.end = query.end.min(Offset(offset + 1 + random.below(40)));
            let expected = partition.expected(&query);
            let fetched = partition.store.fetch(query.clone()).unwrap();
            assert_eq!(fetched.records, joined(expected.clone()), "{query:?}");
            assert_eq!(
                fetched.next_offset.0,
                expected.last().map_or(query.end.0, |b| b.last + 1)
            );
            assert_eq!(
                (&fetched.damage, partition.store.calls().forgets),
                (&None, 0)
            );

            (query.max_bytes, query.end) = (
                random.index(query.max_bytes),
                query.end.plus(-random.below(4)),
            );
            let expected = joined(partition.expected(&query));
            assert_eq!(fetched.within(query.max_bytes, query.end, true), expected);
            let is_over = expected.len() > query.max_bytes;
            let strict = fetched.within(query.max_bytes, query.end, false);
            assert_eq!(strict, if is_over { Vec::new() } else { expected });
        }
    }
}

#[test]
fn a_search_finds_the_record_of_a_simple_model() {
    for seed in 0..100 {
        let mut random = Random::new(seed);
        let partition = Partition::random(&mut random);
        for _ in 0..40 {
            let time = random.below(partition.next * 2 + 20) * 5;
            let start = random.below(2) * random.below(partition.next);
            let end = partition.next - random.below(2) * random.below(partition.next);
            let found = partition
                .store
                .search(partition.search_query(time, start, end))
                .unwrap();
            let found = found.map(|found| (found.offset.0, found.timestamp.0, found.leader_epoch));
            assert_eq!(found, partition.expected_record(time, start, end));
            assert_eq!(partition.store.calls().forgets, 0);
        }
    }
}

#[test]
fn the_largest_timestamp_is_found_within_any_offsets() {
    for seed in 0..100 {
        let mut random = Random::new(seed);
        let partition = Partition::random(&mut random);
        let start = random.below(partition.next);
        let end = partition.next - random.below(2) * random.below(partition.next);
        let first = partition.expected_record(0, start, end);
        let larger = |(_, time, _): &(i64, i64, _)| partition.expected_record(time + 1, start, end);
        let mut query = partition.search_query(0, start, end);
        query.finds_largest = true;
        let found = partition.store.search(query).unwrap();
        let found = found.map(|found| (found.offset.0, found.timestamp.0, found.leader_epoch));
        assert_eq!(found, std::iter::successors(first, larger).last());
    }
}

#[test]
fn kafka_15388_a_fetch_in_a_gap_continues_after_it() {
    let mut partition = Partition::default();
    for next in [5, 20] {
        partition.next = next;
        partition.append(BatchBuilder::new(), &[1], 1, None);
    }
    for next in [30, 40] {
        partition.next = next;
        partition.roll();
    }
    let fetch = |offset| {
        let fetched = partition.store.fetch(partition.query(offset, 1)).unwrap();
        (fetched.records.is_empty(), fetched.next_offset.0)
    };
    // Before the first batch, between two, after the last one, and in a segment without batches.
    assert_eq!(
        [0, 6, 21, 35].map(fetch),
        [(false, 6), (false, 21), (true, 30), (true, 40)]
    );

    let mut query = partition.query(21, 1);
    query.end = Offset(1000);
    assert_eq!(
        partition.store.fetch(query).unwrap().next_offset,
        Offset(30)
    );
}

#[test]
fn a_fetch_takes_one_read_and_does_not_copy() {
    let partition = Partition::plain(500, 1000, 4096);
    let (stored, _) = partition.store.memory.get(&partition.segments[0]).unwrap();
    for offset in 0..500 {
        let fetched = partition
            .store
            .fetch(partition.query(offset, 10_000))
            .unwrap();
        let calls = partition.store.calls();
        assert_eq!(
            (calls.reads.len(), calls.indexes),
            (1, usize::from(offset > 0))
        );
        assert!(calls.reads[0].end - calls.reads[0].start < 16_000);
        assert!(stored.as_ptr_range().contains(&fetched.records.as_ptr()));
    }
}

#[test]
fn a_search_takes_one_read() {
    let partition = Partition::plain(500, 1000, 4096);
    for offset in 0..500 {
        let found = partition
            .store
            .search(partition.search_query(offset * 10, 0, 500));
        assert_eq!(found.unwrap().unwrap().offset, Offset(offset));
        assert_eq!(partition.store.calls().reads.len(), 1);
    }
    assert_eq!(
        partition.store.search(partition.search_query(5000, 0, 500)),
        Ok(None)
    );
    assert_eq!(partition.store.calls().indexes, 0);
}

#[test]
fn a_first_batch_of_any_size_is_returned_whole() {
    let partition = Partition::plain(2, 9 << 20, 4096);
    for (offset, batch) in (0..).zip(&partition.batches) {
        let fetched = partition.store.fetch(partition.query(offset, 100)).unwrap();
        assert!(fetched.records == batch.bytes);
        assert!(partition.store.calls().reads.len() <= 3);
    }
}

#[test]
fn indexes_of_older_brokers_are_not_taken_for_damage() {
    let mut partition = Partition::default();
    for _ in 0..6 {
        partition.append(BatchBuilder::new(), &[1, 2], 1, None);
    }
    partition.roll();
    let position = u32::try_from(partition.batches[2].position).unwrap();
    // The first offset of the batch, and the last offset of an append of two batches; then the rest of an untrimmed file.
    for indexed in [4_u32, 7] {
        let entries = [indexed, position, 0, 0, 0, 0]
            .map(u32::to_be_bytes)
            .concat();
        (partition.store).edit(&partition.segments[0], |_, indexes| {
            indexes.offset = entries.into()
        });
        let fetched = partition.store.fetch(partition.query(8, 1)).unwrap();
        assert_eq!((fetched.next_offset, fetched.damage), (Offset(10), None));
        assert_eq!(partition.store.calls().reads[0].start, u64::from(position));
    }
}

#[test]
fn a_failure_of_the_store_is_returned_and_is_not_damage() {
    let mut partition = Partition::plain(10, 10, 0);
    let check = |partition: &Partition, kind| {
        assert_eq!(
            partition
                .store
                .fetch(partition.query(5, 1000))
                .unwrap_err()
                .kind(),
            kind
        );
        assert_eq!(partition.store.calls().forgets, 0);
        let result = partition.store.search(partition.search_query(50, 0, 10));
        assert_eq!(result.unwrap_err().kind(), kind);
    };
    partition.store.failing_position = Some((700, StoreErrorKind::Unavailable));
    check(&partition, StoreErrorKind::Unavailable);
    partition.store.memory.remove(&partition.segments[0]);
    check(&partition, StoreErrorKind::NotFound);
}
