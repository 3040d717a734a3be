//! Comparisons with samples that Apache Kafka 4.3.1 and Aiven's plugin wrote.
//!
//! `tests/data/README.md` describes them.

use std::{fs, path::PathBuf};

use bytes::Bytes;
use ottla_records::batches;
use ottla_tiering::{
    Catalogue, FetchQuery, RemoteSegment, SearchQuery, SegmentIndexes, SegmentState, Span,
    metadata_partition, read_leader_epochs, started_record, update_record,
};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, WallMs};

use crate::{
    fixtures::{epochs, from_hex, history},
    store::TestStore,
};

fn sample(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(name)
}

fn rows(name: &str) -> Vec<Vec<String>> {
    let text = fs::read_to_string(sample(name)).unwrap();
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines
        .map(|line| line.split(' ').map(str::to_owned).collect())
        .collect()
}

#[test]
fn metadata_partitions_are_apaches() {
    let rows = rows("partitioner.txt");
    assert_eq!(rows.len(), 12);
    for row in rows {
        let partition = PartitionIndex(row[1].parse().unwrap());
        assert_eq!(
            metadata_partition(row[0].parse().unwrap(), partition, 50).to_string(),
            row[2]
        );
    }
}

#[test]
fn records_are_apaches_byte_for_byte() {
    let (mut catalogue, rows) = (Catalogue::default(), rows("metadata-records.txt"));
    assert_eq!(rows.len(), 28);
    for row in rows {
        let (value, before) = (from_hex(&row[3]), catalogue.clone());
        let change = catalogue.apply(&value).unwrap().unwrap();
        let state = row[1].replace("_SEGMENT_", "");
        assert_eq!(format!("{:?}", change.state).to_uppercase(), state);
        let find = |c: &Catalogue| {
            Some(
                c.partition(change.topic_id, change.partition)?
                    .segment(change.id)?
                    .0
                    .clone(),
            )
        };
        let segment = find(&catalogue).or_else(|| find(&before)).unwrap();
        assert_eq!(segment.start_offset.to_string(), row[2]);
        let encoded = if change.state == SegmentState::CopyStarted {
            started_record(&segment)
        } else {
            // The catalogue does not keep these two fields, which follow the ids.
            let broker = i32::from_be_bytes(value[48..52].try_into().unwrap());
            let time = i64::from_be_bytes(value[52..60].try_into().unwrap());
            update_record(&segment, change.state, BrokerId(broker), WallMs(time))
        };
        assert_eq!(encoded.unwrap(), value);
    }
    assert_eq!(catalogue.partitions().count(), 0);
}

fn load(segment: &RemoteSegment) -> (Bytes, SegmentIndexes) {
    let (topic, start, id) = (segment.topic_id, segment.start_offset.0, segment.id);
    let read = |suffix| {
        fs::read(sample(&format!(
            "bucket/demo/orders-{topic}/0/{start:020}-{id}.{suffix}"
        )))
        .unwrap()
    };
    let manifest = String::from_utf8(read("rsm-manifest")).unwrap();
    let mut rest = Bytes::from(read("indexes"));
    let mut parts = (manifest.split("\"size\":").skip(1))
        .map(|text| rest.split_to(text.split('}').next().unwrap().parse().unwrap()));
    let indexes = SegmentIndexes {
        offset: parts.next().unwrap(),
        time: parts.next().unwrap(),
        producer_snapshot: parts.next().unwrap(),
        leader_epochs: parts.next().unwrap(),
        transaction: parts.next().unwrap_or_default(),
    };
    (read("log").into(), indexes)
}

fn bucket() -> (TestStore, Vec<Span>) {
    let (mut catalogue, store) = (Catalogue::default(), TestStore::default());
    for row in &rows("metadata-records.txt")[..10] {
        catalogue.apply(&from_hex(&row[3])).unwrap();
    }
    let (_, log) = catalogue.partitions().next().unwrap();
    let spans: Vec<_> = log
        .chain(&history(&[(0, 0), (1, 43)], 54), Offset(0))
        .collect();
    assert!(
        spans
            .iter()
            .map(|span| span.offsets.end.0)
            .eq([10, 20, 26, 37, 47])
    );
    for span in &spans {
        let (log, indexes) = load(&span.segment);
        store.memory.insert(&span.segment, log, indexes);
    }
    (store, spans)
}

#[test]
fn fetches_from_apaches_bucket_return_its_records() {
    let (store, spans) = bucket();
    let (_, indexes) = load(&spans[4].segment);
    assert_eq!(
        read_leader_epochs(&indexes.leader_epochs),
        Ok(epochs(&[(0, 0), (1, 43)]))
    );
    for (offset, max_bytes) in (0..47).flat_map(|offset| [(offset, 1), (offset, 1 << 20)]) {
        let later = spans.iter().filter(|span| span.offsets.end.0 > offset);
        let sources: Vec<_> = later
            .map(|span| (span.segment.clone(), span.offsets.end))
            .collect();
        let (segment, end) = sources[0].clone();
        let mut query = FetchQuery::new(segment, Offset(offset), end, max_bytes);
        query.abort_sources = sources;
        let fetched = store.fetch(query).unwrap();
        let end = if max_bytes == 1 { offset + 1 } else { end.0 };
        assert!(
            batches(&fetched.records)
                .map(|batch| batch.unwrap().base_offset().0)
                .eq(offset..end)
        );
        assert_eq!(fetched.damage, None);
        assert!(max_bytes == 1 || store.calls().reads.len() == 1);
        let aborted: Vec<_> = fetched
            .aborted
            .iter()
            .map(|a| (a.first_offset.0, a.last_offset.0))
            .collect();
        if offset != 26 {
            let expected = (offset < 26 && end > 14).then_some((14, 26));
            assert_eq!(aborted, Vec::from_iter(expected), "{offset}");
        }
        // Within the committed transaction, only Apache's producer snapshot shows this.
        assert!(fetched.is_aborted_complete, "{offset}");
    }
}

#[test]
fn searches_in_apaches_bucket_give_its_answers() {
    let (store, spans) = bucket();
    let search = |timestamp: i64, log_start: i64| {
        let mut query = SearchQuery::new(WallMs(timestamp));
        for Span {
            segment, offsets, ..
        } in &spans
        {
            query.segments.push((
                segment.clone(),
                offsets.start.max(Offset(log_start))..offsets.end,
            ));
        }
        let found = store.search(query).unwrap();
        assert_eq!(store.calls().forgets, 0);
        found.map(|found| (found.offset.0, found.leader_epoch))
    };
    let found = [0, 13, 37].map(|log_start| search(1_790_000_500_000, log_start));
    assert_eq!(
        found,
        [Some((2, LeaderEpoch(0))), Some((26, LeaderEpoch(0))), None]
    );
    assert_eq!(
        search(spans[4].segment.max_timestamp.0, 37),
        Some((46, LeaderEpoch(1)))
    );
}
