//! The answers to ListOffsets in the life of a tiered partition, compared with those of Apache Kafka 4.3.1.

use std::ops::Range;

use ottla_protocol::messages::{
    ProduceResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::{ProducerEpoch, ProducerId, Saturate as _};

use super::{A_WHILE, OK, Script, T};
use crate::{produce_request, world::START_MS};

/// The time of offset 0. The markers have the broker's time, which is later than that of all records.
const FIRST_TIME: i64 = START_MS - 1_000_000;
/// The time of offset 2, which is the largest apart from the markers.
const LARGEST_TIME: i64 = FIRST_TIME + 900_000;
/// Latest, earliest, largest timestamp, earliest local, latest tiered, earliest pending upload, and a search.
const QUERIES: [i64; 7] = [-1, -2, -3, -4, -5, -6, FIRST_TIME + 500_000];

impl Script {
    /// Writes one batch of 200 bytes for each offset, with `producer` as a transaction.
    fn write_offsets(&mut self, offsets: Range<i64>, producer: Option<i64>) {
        let leader = self.leader(T).unwrap();
        for offset in offsets.clone() {
            let mut batch = BatchBuilder::new();
            if let Some(id) = producer {
                let sequence = (offset - offsets.start).saturate();
                batch = batch
                    .producer(ProducerId(id), ProducerEpoch(0), sequence)
                    .transactional();
            }
            batch.append(&RecordDraft {
                timestamp: if offset == 2 {
                    LARGEST_TIME
                } else {
                    FIRST_TIME + offset
                },
                value: Some(&[b'x'; 130]),
                ..RecordDraft::default()
            });
            let batches = [(0, batch.build().unwrap())];
            let mut request = produce_request(-1, T, &batches);
            request.transactional_id = producer.map(|_| "x".into());
            let response = self.ask(leader, 10, &request);
            let outcome =
                &response.read(ProduceResponse::decode).responses[0].partition_responses[0];
            assert_eq!((outcome.error_code, outcome.base_offset), (OK, offset));
        }
    }

    fn end_transaction(&mut self, producer_id: i64, commits: bool) {
        let marker = WritableTxnMarker {
            producer_id,
            transaction_result: commits,
            topics: vec![WritableTxnMarkerTopic {
                name: T.into(),
                partition_indexes: vec![0],
                ..Default::default()
            }],
            ..Default::default()
        };
        let request = WriteTxnMarkersRequest {
            markers: vec![marker],
            ..Default::default()
        };
        let response = self.ask(1, 1, &request);
        let markers = response.read(WriteTxnMarkersResponse::decode).markers;
        assert_eq!(markers[0].topics[0].partitions[0].error_code, OK);
    }

    #[track_caller]
    fn check_answers(&mut self, expected: [i64; 7]) {
        self.run_for(A_WHILE);
        assert_eq!(QUERIES.map(|it| self.list_offset(T, it)), expected.map(Ok));
    }
}

/// Only the answers for the largest timestamp differ: Apache Kafka searches the local segments alone, and gives 25, 42,
/// 53, 53 and -1 where the record is remote.
#[test]
fn list_offsets_answers_as_apache_kafka_does() {
    let mut script = Script::new(&[("transaction.partition.verification.enable", "false")]);
    let settings = [
        ("internal.segment.bytes", "2048"),
        ("index.interval.bytes", "512"),
        ("local.retention.bytes", "1000"),
    ];
    script.create(T, &[1, 2], &settings);
    script.check_answers([0, 0, -1, 0, -1, -1, -1]);

    script.write_offsets(0..14, None);
    script.write_offsets(14..26, Some(1));
    script.check_answers([26, 0, 2, 10, 9, 10, 2]);

    // Apache Kafka began a segment here, because its records were older than `segment.ms`.
    for id in [1, 2] {
        let log = script.replica(id, T).unwrap().log();
        log.roll_if_not_empty(script.node(id).now()).unwrap();
    }
    script.end_transaction(1, false);
    script.write_offsets(27..33, Some(2));
    script.end_transaction(2, true);
    script.write_offsets(34..43, None);
    script.check_answers([43, 0, 33, 37, 36, 37, 2]);
    assert_eq!(script.uploaded(T), [0, 10, 20, 26]);

    script.elect(T, 2);
    script.write_offsets(43..54, None);
    script.check_answers([54, 0, 33, 47, 46, 47, 2]);

    script.delete_records(T, 13);
    script.check_answers([54, 13, 33, 47, 46, 47, 26]);

    let off = [
        ("remote.log.delete.on.disable", "true"),
        ("remote.storage.enable", "false"),
    ];
    script.configure(Some(T), &off);
    script.check_answers([54, 47, 53, 47, -1, -1, -1]);
    script.until("the objects are gone", |it| it.stored() == 0);

    script.configure(Some(T), &[("remote.storage.enable", "true")]);
    script.write_offsets(54..76, None);
    script.check_answers([76, 47, 75, 67, 66, 67, -1]);

    // An empty local log, as Apache Kafka has after a restore.
    script.configure(Some(T), &[("local.retention.ms", "1")]);
    script.wait_for_local_start(T, 76);
    script.check_answers([76, 47, 75, 76, 75, -1, -1]);
}

#[test]
fn the_log_start_is_pending_before_the_first_upload() {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[("internal.segment.bytes", "2048")]);
    script.write_offsets(0..4, None);
    script.check_answers([4, 0, 2, 0, -1, 0, 2]);

    script.delete_records(T, 1);
    script.check_answers([4, 1, 2, 1, -1, 1, 2]);
}
