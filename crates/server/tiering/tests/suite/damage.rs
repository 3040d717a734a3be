//! Fetches and searches in damaged segments and indexes.

use bytes::Bytes;
use ottla_tiering::StoreErrorKind::Corrupt;
use ottla_types::Offset;

use crate::{
    fixtures::Random,
    partition::{Partition, joined},
};

fn flip(bytes: &mut Bytes, random: &mut Random) {
    let mut changed = bytes.to_vec();
    if let Some(byte) = changed.get_mut(random.index(bytes.len())) {
        *byte ^= 1 << random.below(8);
    }
    *bytes = changed.into();
}

#[test]
fn kafka_15511_a_damaged_offset_or_time_index_changes_no_answer() {
    let mut noticed = 0;
    for seed in 0..150 {
        let mut random = Random::new(seed);
        let partition = Partition::random(&mut random);
        for segment in &partition.segments {
            partition.store.edit(segment, |_, indexes| {
                (0..=random.below(8)).for_each(|_| flip(&mut indexes.offset, &mut random));
                flip(&mut indexes.time, &mut random);
            });
        }
        for offset in 0..partition.next {
            let query = partition.query(offset, 300);
            let expected = joined(partition.expected(&query));
            let fetched = partition.store.fetch(query).unwrap();
            assert_eq!(fetched.records, expected);
            assert_eq!(
                partition.store.calls().forgets,
                usize::from(fetched.damage.is_some())
            );
            noticed += partition.store.calls().forgets;

            let found = partition
                .store
                .search(partition.search_query(offset * 10, 0, i64::MAX));
            let found = found
                .unwrap()
                .map(|f| (f.offset.0, f.timestamp.0, f.leader_epoch));
            assert_eq!(found, partition.expected_record(offset * 10, 0, i64::MAX));
        }
    }
    assert!(noticed > 100, "{noticed}");
}

#[test]
fn a_flipped_bit_never_gives_wrong_or_missing_records() {
    for index_interval in [0, 150, 1000] {
        let partition = Partition::plain(6, 1, index_interval);
        let (segment, size) = (&partition.segments[0], partition.batches[0].bytes.len());
        // Neither the checksum nor an order covers the leader epoch, in the bytes 12 to 15.
        let bits = (0..size * 6 * 8).filter(|bit| !(12..16).contains(&(bit / 8 % size)));
        for bit in bits {
            partition
                .store
                .edit(segment, |log, _| log[bit / 8] ^= 1 << (bit % 8));
            let damaged = i64::try_from(bit / 8 / size).unwrap();
            for offset in 0..6 {
                let query = partition.query(offset, [1, 1000][bit % 2]);
                let expected = joined(partition.expected(&query));
                match partition.store.fetch(query) {
                    Ok(fetched) => {
                        assert!(!fetched.records.is_empty(), "bit {bit}, offset {offset}");
                        assert!(
                            expected.starts_with(&fetched.records),
                            "bit {bit}, offset {offset}"
                        );
                        assert!(fetched.records == expected || fetched.next_offset.0 == damaged);
                    }
                    Err(error) => {
                        assert!(offset >= damaged, "bit {bit}, offset {offset}: {error}");
                        assert_eq!(
                            (error.kind(), partition.store.calls().forgets),
                            (Corrupt, 1)
                        );
                    }
                }
                match partition
                    .store
                    .search(partition.search_query(offset * 10, 0, 6))
                {
                    Ok(found) => assert_eq!(found.unwrap().offset.0, offset, "bit {bit}"),
                    Err(error) => assert!(offset >= damaged && error.kind() == Corrupt),
                }
            }
            partition
                .store
                .edit(segment, |log, _| log[bit / 8] ^= 1 << (bit % 8));
        }
    }
}

#[test]
fn the_batches_before_and_after_a_damaged_one_are_served() {
    let partition = Partition::plain(6, 10, 4096);
    let position = partition.batches[3].position;
    (partition.store).edit(&partition.segments[0], |log, _| log[position + 70] ^= 1);
    for (offset, served) in [(0, 0..3), (4, 4..6)] {
        let fetched = partition
            .store
            .fetch(partition.query(offset, 1000))
            .unwrap();
        assert_eq!(fetched.records, joined(&partition.batches[served]));
        assert!(fetched.damage.is_some());
        assert_eq!(partition.store.calls().forgets, 1);
    }
    let error = partition.store.fetch(partition.query(3, 1000)).unwrap_err();
    let expected =
        format!("of orders-0 at offset 0 is damaged: the batch at position {position} is invalid");
    assert!(error.to_string().contains(&expected), "{error}");
}

#[test]
fn the_batches_before_a_part_that_the_store_cannot_decode_are_served() {
    let mut partition = Partition::plain(100, 100, 4096);
    let position = partition.batches[60].position + 100;
    partition.store.failing_position = Some((position.try_into().unwrap(), Corrupt));
    let mut offset = 0;
    while let Ok(fetched) = partition.store.fetch(partition.query(offset, 1 << 20)) {
        let query = partition.query(offset, fetched.records.len());
        assert_eq!(fetched.records, joined(partition.expected(&query)));
        assert!(fetched.damage.is_some());
        offset = fetched.next_offset.0;
    }
    assert_eq!(offset, 60);
}

#[test]
fn a_walk_without_indexes_has_bounded_reads() {
    let mut partition = Partition::plain(200, 100_000, 4096);
    partition.store.failing_indexes = Some(Corrupt);
    let fetched = partition.store.fetch(partition.query(199, 1)).unwrap();
    assert!(fetched.records == partition.batches[199].bytes && fetched.damage.is_some());
    let reads = partition.store.calls().reads;
    assert!(reads.len() < 10 && reads.iter().all(|read| read.end - read.start < 5 << 20));
}

#[test]
fn a_damaged_size_field_causes_no_large_read() {
    let partition = Partition::plain(200, 100_000, 4096);
    (partition.store).edit(&partition.segments[0], |log, _| log[8] ^= 1);
    let error = partition.store.fetch(partition.query(0, 1000)).unwrap_err();
    assert_eq!(error.kind(), Corrupt);
    let reads = partition.store.calls().reads;
    assert!(
        reads.iter().all(|read| read.end - read.start < 2000),
        "{reads:?}"
    );
}

#[test]
fn a_segment_that_ends_inside_a_batch_is_damaged() {
    let partition = Partition::plain(3, 10, 4096);
    for missing in [1, 40, 70] {
        let mut query = partition.query(0, 1000);
        std::sync::Arc::make_mut(&mut query.segment).size -= missing;
        assert_eq!(
            partition.store.fetch(query.clone()).unwrap().next_offset,
            Offset(2)
        );
        query.offset = Offset(2);
        assert_eq!(partition.store.fetch(query).unwrap_err().kind(), Corrupt);
    }
}

#[test]
fn a_batch_that_its_producer_has_malformed_is_no_damage() {
    let mut partition = Partition::default();
    partition.append_malformed(10);
    partition.append_malformed(20);
    partition.roll();
    let query = partition.query(0, 1000);
    let expected = joined(partition.expected(&query));
    assert_eq!(partition.store.fetch(query).unwrap().records, expected);
    for (time, start, expected) in [(5, 0, (0, 10)), (5, 1, (1, 10)), (15, 0, (2, 20))] {
        let query = partition.search_query(time, start, i64::MAX);
        let found = partition.store.search(query).unwrap().unwrap();
        assert_eq!((found.offset.0, found.timestamp.0), expected);
        assert_eq!(partition.store.calls().forgets, 0);
    }
}
