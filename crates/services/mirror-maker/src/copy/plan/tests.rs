//! Property tests: any log, copied under any limits, arrives as its visible records in batches that a leader accepts.

use ottla_records::{
    BatchView, Header, ProducerEpoch, ProducerId, RecordDraft, WallMs, any_batches,
    validate::{Rules, validate_produce_batch},
};
use proptest::{prelude::*, test_runner::Config};

use super::*;

const OPEN: Limits = Limits {
    codec: None,
    level: None,
    max_bytes: usize::MAX,
    merged_bytes: 1 << 20,
    max_records: i32::MAX,
    max_batches: usize::MAX,
    merges_tiny: false,
    may_pass: true,
    check_crcs: true,
};

/// The producer whose batches count as aborted.
const ABORTED: ProducerId = ProducerId(13);

/// Timestamp, key, value and headers.
type Content = (
    i64,
    Option<Vec<u8>>,
    Option<Vec<u8>>,
    Vec<(Vec<u8>, Option<Vec<u8>>)>,
);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Plain,
    Transactional,
    Aborted,
    AppendTime,
    DeleteHorizon,
}

/// A batch: for each offset, the size of its value, or `None` if compaction has removed it.
#[derive(Clone, Debug)]
struct Shape(Kind, Compression, Vec<Option<usize>>);

fn log_of(shapes: &[Shape]) -> Bytes {
    let (mut bytes, mut offset) = (Vec::new(), 0);
    for Shape(kind, codec, sizes) in shapes {
        let builder = BatchBuilder::new()
            .base_offset(Offset(offset))
            .leader_epoch(LeaderEpoch(4));
        let builder = builder.compression(*codec);
        let mut builder = match kind {
            Kind::Plain => builder,
            Kind::Transactional => builder
                .producer(ProducerId(7), ProducerEpoch(1), 9)
                .transactional(),
            Kind::Aborted => builder
                .producer(ABORTED, ProducerEpoch(1), 9)
                .transactional(),
            Kind::AppendTime => builder.log_append_time(5000 + offset),
            Kind::DeleteHorizon => builder.delete_horizon(1 << 50),
        };
        for size in sizes {
            if let Some(size) = *size {
                let (key, value) = (offset.to_be_bytes(), vec![key_byte(offset); size]);
                let headers = [Header {
                    key: b"h",
                    value: (size % 2 == 0).then_some(&key[..]),
                }];
                let draft = RecordDraft {
                    timestamp: 1000 + offset * 37 % 101,
                    key: (size % 5 != 0).then_some(&key[..]),
                    value: (size % 7 != 0).then_some(&value[..]),
                    headers: &headers[..usize::from(size % 3 == 0)],
                };
                builder.append_at(Offset(offset), &draft);
            }
            offset += 1;
        }
        builder.keep_last_offset(Offset(offset - 1));
        bytes.extend(builder.build().unwrap());
    }
    bytes.into()
}

fn key_byte(offset: i64) -> u8 {
    offset.to_le_bytes()[0]
}

fn flagged(log: &[u8]) -> impl Iterator<Item = Result<(AnyBatch<'_>, bool), BatchError>> {
    let is_visible =
        |batch: &AnyBatch<'_>| !matches!(batch, AnyBatch::V2(it) if it.producer_id() == ABORTED);
    any_batches(log).map(move |batch| batch.map(|batch| (batch, is_visible(&batch))))
}

fn visible_records(log: &[u8]) -> Vec<(i64, Content)> {
    let (mut all, mut decompressor) = (Vec::new(), Decompressor::new());
    for (batch, _) in flagged(log).map(Result::unwrap).filter(|it| it.1) {
        for record in batch
            .records(&mut decompressor)
            .unwrap()
            .map(Result::unwrap)
        {
            let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
            let headers = record
                .headers
                .map(|it| (it.key.to_vec(), owned(it.value)))
                .collect();
            all.push((
                record.offset.0,
                (
                    record.timestamp,
                    owned(record.key),
                    owned(record.value),
                    headers,
                ),
            ));
        }
    }
    all
}

/// The bytes that a producer sends for `batch`, which a leader must accept.
fn sent(batch: &PreparedBatch) -> Vec<u8> {
    let bytes = batch
        .to_records((ProducerId(99), ProducerEpoch(2)), 5, false)
        .to_vec()
        .unwrap();
    validate_produce_batch(
        &bytes,
        &Rules::default(),
        WallMs(10_000),
        &mut Decompressor::new(),
    )
    .unwrap();
    let view = BatchView::parse(&bytes).unwrap().0;
    assert!(!view.is_transactional() && !view.has_delete_horizon());
    bytes
}

fn plan_all(log: &Bytes, limits: &Limits) -> Plan {
    plan(log, flagged(log), Cursor::default(), limits, &mut (1 << 30))
}

fn shapes() -> impl Strategy<Value = Vec<Shape>> {
    let kinds = vec![
        Kind::Plain,
        Kind::Transactional,
        Kind::Aborted,
        Kind::AppendTime,
        Kind::DeleteHorizon,
    ];
    let size = prop::option::weighted(0.85, prop_oneof![8 => 0..60usize, 1 => 0..5000usize]);
    let shape = (
        prop::sample::select(kinds),
        codecs(),
        prop::collection::vec(size, 1..7),
    );
    prop::collection::vec(
        shape.prop_map(|(kind, codec, sizes)| Shape(kind, codec, sizes)),
        1..9,
    )
}

fn codecs() -> impl Strategy<Value = Compression> {
    prop::sample::select(Compression::ALL.to_vec())
}

prop_compose! {
    fn limits()(
        codec in prop::option::weighted(0.2, codecs()),
        max_bytes in prop_oneof![Just(usize::MAX), 1..3000usize],
        max_records in prop_oneof![Just(i32::MAX), 1..5],
        max_batches in 1..6usize,
        merges_tiny in any::<bool>(),
    ) -> Limits {
        Limits { codec, max_bytes, max_records, max_batches, merges_tiny, ..OPEN }
    }
}

proptest! {
    #![proptest_config(Config { cases: 200, failure_persistence: None, ..Config::default() })]

    #[test]
    fn each_visible_record_is_planned_once(
        shapes in shapes(),
        limits in limits(),
        from in 0..6i64,
        budget in 1..4000usize,
        accepted in 1..6usize,
    ) {
        let log = log_of(&shapes);
        let (mut cursor, mut copied) = (Cursor { next: from, epoch: None }, Vec::new());
        loop {
            let plan = plan(&log, flagged(&log), cursor, &limits, &mut budget.clone());
            prop_assert!(plan.batches.len() <= limits.max_batches);
            let before = cursor.next;
            // The target takes only the first batches.
            for (batch, origin) in plan.batches.iter().zip(&plan.origins).take(accepted) {
                let bytes = sent(batch);
                let view = BatchView::parse(&bytes).unwrap().0;
                prop_assert!(limits.codec.is_none_or(|codec| view.compression() == Ok(codec)));
                prop_assert!(view.records_count() <= limits.max_records);
                let is_plain = view.compression() == Ok(Compression::None);
                prop_assert!(bytes.len() <= limits.max_bytes || view.records_count() == 1 || !is_plain);
                let offsets: Vec<_> = origin.runs.iter().flat_map(|run| run.first..run.first + run.count).collect();
                let records = visible_records(&bytes);
                prop_assert_eq!(offsets.len(), records.len());
                copied.extend(offsets.into_iter().zip(records.into_iter().map(|it| it.1)));
                cursor = origin.after;
            }
            if plan.batches.len() <= accepted {
                cursor = plan.after;
                if plan.end == End::Complete {
                    break;
                }
                prop_assert_eq!(plan.end, End::Full);
            }
            prop_assert!(cursor.next > before);
        }
        let mut expected = visible_records(&log);
        expected.retain(|(offset, _)| *offset >= from);
        prop_assert_eq!(copied, expected);
        let end = any_batches(&log).last().unwrap().unwrap().header().last_offset().0 + 1;
        prop_assert_eq!(cursor.next, end.max(from));
    }

    #[test]
    fn a_batch_passes_through_whenever_that_is_valid(shapes in shapes()) {
        let log = log_of(&shapes);
        let valid = shapes.iter().zip(ottla_records::batches(&log)).filter(|(Shape(kind, _, sizes), _)| {
            ![Kind::Aborted, Kind::AppendTime].contains(kind) && sizes.iter().all(Option::is_some)
        });
        let expected: Vec<_> = valid.map(|(_, batch)| batch.unwrap().payload().to_vec()).collect();
        let plan = plan_all(&log, &OPEN);
        let passed = plan.batches.iter().zip(&plan.origins).filter(|it| it.1.is_passed_through);
        let payloads: Vec<_> = passed.map(|it| sent(it.0).split_off(ottla_records::HEADER_LEN)).collect();
        prop_assert_eq!(payloads, expected);
    }
}

#[test]
fn tiny_batches_are_merged_and_large_ones_are_not() {
    let tiny = Shape(Kind::Plain, Compression::Lz4, vec![Some(10)]);
    let large = Shape(Kind::Plain, Compression::None, vec![Some(TINY)]);
    let mut shapes = vec![tiny.clone(); 100];
    shapes.extend([large.clone(), tiny, large]);
    let plan = plan_all(
        &log_of(&shapes),
        &Limits {
            merges_tiny: true,
            ..OPEN
        },
    );
    let batches = plan.batches.iter().zip(&plan.origins);
    let batches: Vec<_> = batches
        .map(|(batch, origin)| (batch.records_count(), origin.is_passed_through))
        .collect();
    assert_eq!(batches, [(100, false), (1, true), (1, true), (1, true)]);
    let merged = sent(&plan.batches[0]);
    assert_eq!(
        BatchView::parse(&merged).unwrap().0.compression(),
        Ok(Compression::Lz4)
    );
}

#[test]
fn a_corrupt_batch_ends_the_plan_after_the_records_before_it() {
    let shape = Shape(Kind::AppendTime, Compression::None, vec![Some(10); 3]);
    let mut log = log_of(&[shape.clone(), shape]).to_vec();
    *log.last_mut().unwrap() ^= 1;
    let plan = plan_all(&log.into(), &OPEN);
    assert!(matches!(plan.end, End::Fault(_)), "{:?}", plan.end);
    assert_eq!((plan.batches.len(), plan.after.next), (1, 3));
}

#[test]
fn a_malformed_batch_ends_a_plan_that_reads_the_records() {
    let shape = |count| Shape(Kind::Plain, Compression::Gzip, vec![Some(1); count]);
    let (mut log, first) = (
        log_of(&[shape(1), shape(2)]).to_vec(),
        log_of(&[shape(1)]).len(),
    );
    // The header of the second batch claims one offset for its two records.
    log[first + 26] = 0;
    let (header, payload) = log[first..].split_first_chunk_mut().unwrap();
    ottla_records::recompute_crc(header, payload);
    let plan = plan_all(
        &log.into(),
        &Limits {
            may_pass: false,
            ..OPEN
        },
    );
    assert!(matches!(plan.end, End::Fault(_)));
    assert_eq!((plan.batches.len(), plan.after.next), (1, 1));
}

#[test]
fn messages_of_old_formats_are_converted() {
    let mut log = Vec::new();
    for offset in [4i64, 6] {
        // Checksum, magic 1, attributes, timestamp, a null key and a value.
        let message = [
            &[0, 0, 0, 0, 1, 0][..],
            &77i64.to_be_bytes(),
            &[255; 4],
            &[0, 0, 0, 1, b'v'],
        ]
        .concat();
        log.extend([&offset.to_be_bytes()[..], &23i32.to_be_bytes(), &message].concat());
    }
    let plan = plan_all(
        &log.into(),
        &Limits {
            check_crcs: false,
            ..OPEN
        },
    );
    let content = (77, None, Some(b"v".to_vec()), Vec::new());
    assert_eq!(
        visible_records(&sent(&plan.batches[0])),
        [(0, content.clone()), (1, content)]
    );
    assert_eq!(
        plan.after,
        Cursor {
            next: 7,
            epoch: None
        }
    );
}
