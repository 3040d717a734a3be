//! Scans over logs in memory, which answer like a broker.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{ClientError, ErrorCode};
use ottla_records::{
    BatchBuilder, Compression, Offset, ProducerEpoch, ProducerId, RecordDraft, control::ControlType,
};
use ottla_types::Saturate;

use super::{
    batches::MAX_BATCH_BYTES,
    source::{Fetched, Source, Want},
    *,
};

#[derive(Clone, Default)]
struct Log {
    /// The batches, by their last offsets.
    batches: BTreeMap<i64, Vec<u8>>,
    /// First offset, producer and offset of the marker.
    aborted: Vec<(i64, i64, i64)>,
    start: i64,
    end: i64,
    stable: Option<i64>,
    error: Option<ErrorCode>,
}

impl Log {
    /// Appends a batch of records, each with a timestamp and a value.
    fn append(&mut self, builder: BatchBuilder, records: &[(i64, &[u8])]) {
        let mut builder = builder.base_offset(Offset(self.end));
        for (timestamp, value) in records {
            builder.append(&RecordDraft {
                timestamp: *timestamp,
                key: None,
                value: Some(value),
                headers: &[],
            });
            self.end += 1;
        }
        self.batches.insert(self.end - 1, builder.build().unwrap());
    }

    fn mark(&mut self, producer: i64, kind: ControlType) {
        let mut builder = transactional(producer)
            .control()
            .base_offset(Offset(self.end));
        builder.append(&RecordDraft {
            timestamp: 0,
            key: Some(&kind.key()),
            value: Some(&[0; 6]),
            headers: &[],
        });
        self.batches.insert(self.end, builder.build().unwrap());
        self.end += 1;
    }
}

fn transactional(producer: i64) -> BatchBuilder {
    let builder = BatchBuilder::new().producer(ProducerId(producer), ProducerEpoch(0), 0);
    builder.transactional()
}

#[derive(Clone)]
struct Broker {
    logs: Vec<Log>,
    response_bytes: usize,
}

impl Source for Broker {
    async fn fetch(&mut self, wants: &[Want]) -> Vec<Result<Fetched, ClientError>> {
        let mut sent = 0;
        let results = wants.iter().map(|want| {
            let log = &self.logs[Saturate::<usize>::saturate(want.partition)];
            ClientError::check(log.error.unwrap_or(ErrorCode::NONE), None)?;
            if want.offset < log.start {
                return Ok(Fetched::DeletedUntil(log.start));
            }
            let end = log.stable.filter(|_| want.is_stable).unwrap_or(log.end);
            let mut batches = log
                .batches
                .range(want.offset..end)
                .map(|it| it.1)
                .peekable();
            let Some(first) = batches.peek() else {
                return Ok(Fetched::GapUntil(end));
            };
            let room = self.response_bytes.saturating_sub(sent);
            let least = if sent == 0 { first.len() } else { 0 };
            let limit = room.min(want.max_bytes.saturate()).max(least);
            let mut bytes = Vec::new();
            while let Some(batch) = batches.next().filter(|_| bytes.len() < limit) {
                bytes.extend_from_slice(batch);
            }
            bytes.truncate(limit);
            sent += bytes.len();
            let aborted = log.aborted.iter();
            let aborted = aborted.filter(|it| want.is_stable && it.2 >= want.offset);
            let aborted = aborted.map(|it| (it.0, it.1)).collect();
            Ok(Fetched::Batches { bytes, aborted })
        });
        results.collect()
    }

    async fn recover(&mut self) -> Result<(), ClientError> {
        Ok(())
    }
}

const UNLIMITED: Budget = Budget {
    records: usize::MAX,
    bytes: u64::MAX,
    time: Duration::from_secs(3600),
};

impl Broker {
    fn new(logs: impl Into<Vec<Log>>) -> Self {
        Self {
            logs: logs.into(),
            response_bytes: 1 << 20,
        }
    }

    fn plan(&self, direction: Direction, from: &Cursor) -> Plan {
        let ranges = (0..).zip(&self.logs).map(|(partition, log)| {
            let position = |wanted| from.get(partition).filter(|_| direction == wanted);
            Range {
                partition,
                low: position(Direction::Forward).unwrap_or(0),
                high: position(Direction::Backward).unwrap_or(log.end),
                stable: log.stable.unwrap_or(log.end),
            }
        });
        Plan {
            ranges: ranges.collect(),
            direction,
            filter: Filter::default(),
            decoder: None,
            keep: Keep::Whole,
            shows_aborted: false,
            problems: Problems::default(),
            origin: Cursor::default(),
        }
    }

    async fn run(&self, plan: Plan, budget: Budget) -> Outcome {
        let scan = Scan::new(self.clone(), plan, budget);
        scan.collect(usize::MAX).await.unwrap()
    }

    async fn all(&self, direction: Direction) -> Outcome {
        let plan = self.plan(direction, &Cursor::default());
        self.run(plan, UNLIMITED).await
    }

    /// The records of all pages, each read by a new scan from the cursor of the previous one.
    async fn pages(&self, direction: Direction, filter: &Filter, budget: Budget) -> Vec<Record> {
        let (mut records, mut cursor) = (Vec::new(), Cursor::default());
        loop {
            let mut plan = self.plan(direction, &cursor);
            plan.filter = filter.clone();
            let page = self.run(plan, budget).await;
            assert!(page.records.len() <= budget.records && page.problems.is_empty());
            records.extend(page.records);
            if page.stop == Stop::End {
                return records;
            }
            assert_ne!(page.end, page.start, "no progress");
            cursor = page.end;
        }
    }
}

fn offsets(records: &[Record]) -> Vec<i64> {
    records.iter().map(|record| record.offset).collect()
}

/// Logs with gaps and records of many sizes, and their records: partition, offset, whether it
/// contains "needle". The records are in the order of their timestamps, unless `is_shuffled`.
fn random_broker(seed: u64, is_shuffled: bool) -> (Broker, Vec<(i32, i64, bool)>) {
    let mut state = seed;
    let mut below = move |limit: usize| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        Saturate::<usize>::saturate(state >> 33) % limit
    };
    let mut logs = vec![Log::default(); 1 + below(5)];
    let (mut expected, mut now) = (Vec::new(), 0);
    for _ in 0..below(50) {
        let partition = below(logs.len());
        let log = &mut logs[partition];
        log.end += [0, 0, 0, 3, 1_000_000][below(5)];
        let mut values = Vec::new();
        for offset in (log.end..).take(1 + below(8)) {
            let is_needle = below(6) == 0;
            let mut value = vec![b'.'; [0, 10, 10, 900][below(4)]];
            value.extend(b"needle".iter().filter(|_| is_needle));
            now += 1;
            values.push((
                if is_shuffled {
                    below(9).saturate()
                } else {
                    now
                },
                value,
            ));
            expected.push((partition.saturate(), offset, is_needle));
        }
        let values: Vec<_> = values.iter().map(|it| (it.0, it.1.as_slice())).collect();
        let codec = [Compression::None, Compression::Lz4][below(2)];
        log.append(BatchBuilder::new().compression(codec), &values);
        log.end += [0, 0, 0, 500][below(4)];
    }
    let response_bytes = [100, 3000, 1 << 20][below(3)];
    (
        Broker {
            logs,
            response_bytes,
        },
        expected,
    )
}

#[tokio::test]
async fn pages_return_every_match_once_in_both_directions() {
    for seed in 0..24 {
        let is_shuffled = seed % 3 == 0;
        let (broker, all) = random_broker(seed, is_shuffled);
        for (query, records, bytes) in [
            ("", 7, u64::MAX),
            ("needle", 2, u64::MAX),
            ("needle", 9, 150_000),
        ] {
            let filter = Filter::new(SearchKind::ValueText, query).unwrap();
            let budget = Budget {
                records,
                bytes,
                ..UNLIMITED
            };
            for direction in [Direction::Forward, Direction::Backward] {
                let found = broker.pages(direction, &filter, budget).await;
                let mut found: Vec<_> = found.iter().map(|it| (it.partition, it.offset)).collect();
                if direction == Direction::Backward {
                    found.reverse();
                }
                let matching = all.iter().filter(|it| it.2 || query.is_empty());
                let mut expected: Vec<_> = matching.map(|it| (it.0, it.1)).collect();
                if is_shuffled || bytes < u64::MAX {
                    // Only the order within each partition is certain.
                    found.sort_by_key(|it| it.0);
                    expected.sort_by_key(|it| it.0);
                }
                assert_eq!(found, expected, "seed {seed}, {direction:?}, {query:?}");
            }
        }
    }
}

#[tokio::test]
async fn pages_count_each_unexamined_record_once() {
    let mut log = Log::default();
    let mut expected = 0;
    for batch in 0..60_usize {
        let values: [&[u8]; 4] = [b"{\"a\":1}", b"plain", b"{\"a\":2}", &[b'x'; 3000]];
        let values = (0..1 + batch % 9).map(|index| (0, values[(batch + index * index) % 4]));
        let values: Vec<_> = values.collect();
        expected += values.iter().filter(|it| it.1[0] != b'{').count();
        log.append(BatchBuilder::new(), &values);
    }
    let mut broker = Broker::new([log.clone(), log]);
    broker.response_bytes = 20_000;
    for direction in [Direction::Forward, Direction::Backward] {
        for (query, records) in [("a=1", 3), ("a=1", 1000), ("b=1", 3)] {
            let (mut cursor, mut stop, mut count) = (Cursor::default(), Stop::Records, 0);
            while stop != Stop::End {
                let mut plan = broker.plan(direction, &cursor);
                plan.filter = Filter::new(SearchKind::Json, query).unwrap();
                let page = broker
                    .run(
                        plan,
                        Budget {
                            records,
                            ..UNLIMITED
                        },
                    )
                    .await;
                count += page.unexamined.counts().iter().map(|it| it.1).sum::<u64>();
                (cursor, stop) = (page.end, page.stop);
            }
            assert_eq!(
                count,
                2 * u64::try_from(expected).unwrap(),
                "{direction:?} {query}"
            );
        }
    }
}

#[tokio::test]
async fn a_scan_on_all_cores_has_the_outcome_of_one_without_threads() {
    let mut log = Log::default();
    for batch in 0..30 {
        let values = Vec::from_iter((0..batch * 13).map(|index| match (batch + index) % 11 {
            0 => "plain".to_owned(),
            number => format!(r#"{{"a":{number},"pad":"{:200}"}}"#, ""),
        }));
        let records = Vec::from_iter(values.iter().map(|it| (batch, it.as_bytes())));
        let codec = [Compression::None, Compression::Lz4][usize::from(batch % 3 == 0)];
        log.append(BatchBuilder::new().compression(codec), &records);
    }
    let broker = Broker::new([log.clone(), log]);
    for direction in [Direction::Forward, Direction::Backward] {
        for (query, records) in [("a=3", usize::MAX), ("a>0", usize::MAX), ("a=3", 200)] {
            let scan = || {
                let mut plan = broker.plan(direction, &Cursor::default());
                plan.filter = Filter::new(SearchKind::Json, query).unwrap();
                Scan::new(
                    broker.clone(),
                    plan,
                    Budget {
                        records,
                        ..UNLIMITED
                    },
                )
            };
            let alone = scan().collect(usize::MAX).await.unwrap();
            let shared = scan().using_all_cores().collect(usize::MAX).await.unwrap();
            assert!(alone.records.len() >= 200);
            assert!(shared.records == alone.records, "{direction:?} {query}");
            assert_eq!(shared.unexamined, alone.unexamined);
            assert_eq!(shared.end, alone.end);
        }
    }
}

#[tokio::test]
async fn a_time_range_holds_for_records_that_are_out_of_order() {
    let mut log = Log::default();
    log.append(
        BatchBuilder::new(),
        &[(5, b""), (1, b""), (9, b""), (8, b"")],
    );
    let broker = Broker::new([log]);
    let mut plan = broker.plan(Direction::Forward, &Cursor::default());
    plan.filter = Filter::default().within(5..9);
    assert_eq!(offsets(&broker.run(plan, UNLIMITED).await.records), [0, 3]);
}

#[tokio::test]
async fn a_preview_keeps_the_context_of_a_distant_match() {
    let mut log = Log::default();
    let value = "é".repeat(2000) + "-Needle";
    log.append(BatchBuilder::new(), &[(0, value.as_bytes())]);
    let broker = Broker::new([log]);
    let mut plan = broker.plan(Direction::Forward, &Cursor::default());
    (plan.filter, plan.keep) = (
        Filter::new(SearchKind::Text, "needle").unwrap(),
        Keep::Preview,
    );
    let marks = broker.run(plan, UNLIMITED).await.records.remove(0).marks;
    assert_eq!(marks.places.first(), Some(&(4001..4007)));
    assert_eq!(
        marks.context,
        Some((3942, value.as_bytes()[3942..].to_vec()))
    );
}

#[tokio::test]
async fn markers_are_hidden_and_aborted_records_are_hidden_or_labelled() {
    let mut log = Log::default();
    log.append(transactional(1), &[(1, b"aborted"), (2, b"aborted")]);
    log.append(transactional(2), &[(3, b"committed")]);
    log.mark(1, ControlType::Abort);
    log.append(transactional(1), &[(4, b"committed")]);
    log.mark(1, ControlType::Commit);
    log.mark(2, ControlType::Commit);
    log.append(BatchBuilder::new(), &[(5, b"plain")]);
    log.append(transactional(3), &[(6, b"open")]);
    (log.aborted, log.stable) = (vec![(0, 1, 3)], Some(8));
    let broker = Broker::new([log]);

    let one_by_one = Budget {
        records: 1,
        ..UNLIMITED
    };
    let records = broker
        .pages(Direction::Backward, &Filter::default(), one_by_one)
        .await;
    assert_eq!(offsets(&records), [8, 7, 4, 2]);

    let mut plan = broker.plan(Direction::Forward, &Cursor::default());
    plan.shows_aborted = true;
    let records = broker.run(plan, UNLIMITED).await.records;
    let outcomes: Vec<_> = records.iter().map(|it| it.transaction).collect();
    use Transaction::{Aborted, Committed, Undecided};
    assert_eq!(
        outcomes,
        [
            Aborted,
            Aborted,
            Committed,
            Committed,
            Transaction::None,
            Undecided
        ]
    );
}

fn numbered(count: i64) -> Log {
    let mut log = Log::default();
    (0..count).for_each(|time| log.append(BatchBuilder::new(), &[(time, &[b'v'; 1000])]));
    log
}

#[tokio::test]
async fn a_failing_partition_is_reported_and_keeps_its_position() {
    let mut offline = numbered(3);
    offline.error = Some(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let outcome = Broker::new([numbered(2), offline])
        .all(Direction::Backward)
        .await;
    assert_eq!(offsets(&outcome.records), [1, 0]);
    assert_eq!(outcome.end.to_string(), "0.3");
    assert!(outcome.problems[0].starts_with("Partition 1: Reading stopped"));
}

#[tokio::test]
async fn a_denied_read_fails_the_scan() {
    let mut log = numbered(1);
    log.error = Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    let broker = Broker::new([log]);
    let plan = broker.plan(Direction::Forward, &Cursor::default());
    let error = Scan::new(broker, plan, UNLIMITED)
        .collect(usize::MAX)
        .await
        .unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
}

#[tokio::test]
async fn records_deleted_during_the_scan_are_reported() {
    let mut log = numbered(5);
    log.start = 3;
    let broker = Broker::new([log]);
    for (direction, expected) in [(Direction::Forward, [3, 4]), (Direction::Backward, [4, 3])] {
        let outcome = broker.all(direction).await;
        assert_eq!(offsets(&outcome.records), expected);
        assert!(outcome.problems[0].contains("before offset 3 were deleted"));
    }
}

#[tokio::test]
async fn corrupt_and_oversized_batches_are_skipped_and_reported() {
    let mut log = numbered(2);
    *log.batches.get_mut(&1).unwrap().last_mut().unwrap() ^= 1;
    let bomb = vec![0; MAX_BATCH_BYTES + 1];
    log.append(
        BatchBuilder::new().compression(Compression::Zstd),
        &[(2, &bomb)],
    );
    log.append(BatchBuilder::new(), &[(3, b"last")]);
    let outcome = Broker::new([log]).all(Direction::Forward).await;
    assert_eq!(offsets(&outcome.records), [0, 3]);
    assert!(outcome.problems[0].contains("offset 1 was skipped: stored checksum"));
    assert!(outcome.problems[1].contains("offset 2 was skipped: decompresses to more"));
}

#[tokio::test]
async fn a_search_stops_at_its_limits() {
    let broker = Broker::new([numbered(3000)]);
    let bytes = Budget {
        bytes: 300_000,
        ..UNLIMITED
    };
    let time = Budget {
        time: Duration::ZERO,
        ..UNLIMITED
    };
    for (budget, expected) in [(bytes, Stop::Bytes), (time, Stop::Time)] {
        let mut plan = broker.plan(Direction::Forward, &Cursor::default());
        plan.filter = Filter::new(SearchKind::Text, "absent").unwrap();
        let outcome = broker.run(plan, budget).await;
        assert_eq!(outcome.stop, expected);
        assert!(outcome.end.get(0).unwrap() < 1000);
    }
}

#[tokio::test]
async fn the_newest_page_reads_little_of_a_long_log() {
    let broker = Broker::new([numbered(3000)]);
    let budget = Budget {
        records: 10,
        bytes: 20_000,
        ..UNLIMITED
    };
    let page = broker
        .run(broker.plan(Direction::Backward, &Cursor::default()), budget)
        .await;
    assert_eq!(
        offsets(&page.records),
        (2990..3000).rev().collect::<Vec<_>>()
    );
    assert_eq!(page.stop, Stop::Records);
}

#[tokio::test]
async fn records_that_exceed_the_memory_of_a_scan_are_all_returned() {
    let mut log = Log::default();
    log.append(
        BatchBuilder::new().compression(Compression::Zstd),
        &[(1, &vec![0; 9 << 20])],
    );
    let broker = Broker::new(vec![log; 6]);
    for direction in [Direction::Forward, Direction::Backward] {
        let outcome = broker.all(direction).await;
        assert_eq!((outcome.records.len(), outcome.stop), (6, Stop::End));
    }
}
