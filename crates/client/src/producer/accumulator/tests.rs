use ottla_records::BatchView;
use ottla_types::{ProducerEpoch, ProducerId};

use super::*;
use crate::PartitionMetadata;

fn next(accumulator: &Accumulator) -> Drained {
    let batches = accumulator.drain(Instant::now()).by_leader;
    accumulator.landed(0);
    let mut first = batches.into_values().flatten().next().expect("a batch");
    first.batch.seal(first.identity).expect("builds");
    first
}

fn append(accumulator: &Accumulator, partition: i32) {
    accumulator
        .append("t", Some(partition), &RecordDraft::default())
        .expect("fits");
}

fn send(accumulator: &Accumulator, partition: i32) -> Drained {
    append(accumulator, partition);
    next(accumulator)
}

fn acknowledge(accumulator: &Accumulator, sent: &Drained) {
    accumulator.release("t", sent.partition, &sent.batch, false);
}

fn is_held_back(accumulator: &Accumulator) -> bool {
    accumulator.drain(Instant::now()).by_leader.is_empty()
}

fn renew_identity(accumulator: &Accumulator) {
    assert!(accumulator.drain(Instant::now()).needs_identity);
    accumulator.set_identity((ProducerId(2), ProducerEpoch(0)));
}

fn retry(accumulator: &Accumulator, sent: Drained) {
    accumulator.requeue("t", sent.partition, [sent.batch], Duration::ZERO);
}

fn id_and_sequence(sent: &Drained) -> (i64, i32) {
    let bytes = sent.batch.bytes();
    let (batch, _) = BatchView::parse(&bytes).expect("valid");
    (batch.producer_id().0, batch.base_sequence())
}

/// An accumulator with a producer id, for a topic `t` with two partitions.
fn accumulator(idempotent: bool, linger: Duration) -> Accumulator {
    let config = ProducerConfig {
        idempotent,
        linger,
        max_in_flight: 9,
        ..ProducerConfig::default()
    };
    let accumulator = Accumulator::new(&config.effective());
    let metadata = |index| PartitionMetadata {
        index,
        error: ErrorCode::NONE,
        leader: 0,
        leader_epoch: 0,
        replicas: vec![0],
        isr: vec![0],
    };
    let topic = TopicMetadata {
        delays: None,
        error: ErrorCode::NONE,
        id: Uuid::ZERO,
        is_internal: false,
        partitions: vec![metadata(0), metadata(1)],
        partitioner: None,
    };
    accumulator.learn("t", &topic, Instant::now());
    accumulator.set_identity((ProducerId(1), ProducerEpoch(0)));
    accumulator
}

/// The second batch of partition 0 has failed, and the response to a later one of `partition` was lost.
fn after_failure(partition: i32) -> Accumulator {
    let accumulator = accumulator(true, Duration::ZERO);
    acknowledge(&accumulator, &send(&accumulator, 0));
    let (failed, lost) = (send(&accumulator, 0), send(&accumulator, partition));
    accumulator.release("t", 0, &failed.batch, true);
    retry(&accumulator, lost);
    accumulator
}

#[test]
fn a_failure_neither_renumbers_nor_delays_other_partitions() {
    let accumulator = after_failure(1);
    append(&accumulator, 0);
    assert_eq!(id_and_sequence(&next(&accumulator)), (1, 0));
    renew_identity(&accumulator);
    assert_eq!(id_and_sequence(&next(&accumulator)), (2, 0));
}

#[test]
fn a_batch_after_a_gap_is_renumbered_only_when_the_broker_refuses_it() {
    let accumulator = after_failure(0);
    let mut sent = next(&accumulator);
    assert_eq!(id_and_sequence(&sent), (1, 2));
    sent.batch.out_of_sequence = true;
    retry(&accumulator, sent);
    renew_identity(&accumulator);
    assert_eq!(id_and_sequence(&next(&accumulator)), (2, 0));
}

#[test]
fn a_batch_that_is_refused_behind_a_failed_one_keeps_its_sequence_number() {
    let accumulator = accumulator(true, Duration::ZERO);
    acknowledge(&accumulator, &send(&accumulator, 0));
    let (first, mut second) = (send(&accumulator, 0), send(&accumulator, 0));
    second.batch.out_of_sequence = true;
    retry(&accumulator, second);
    retry(&accumulator, first);
    for sequence in [1, 2] {
        let sent = next(&accumulator);
        assert_eq!(id_and_sequence(&sent), (1, sequence));
        acknowledge(&accumulator, &sent);
    }
}

#[test]
fn the_first_batch_of_a_producer_id_is_sent_alone() {
    let accumulator = accumulator(true, Duration::ZERO);
    let first = send(&accumulator, 0);
    append(&accumulator, 0);
    assert!(is_held_back(&accumulator));
    acknowledge(&accumulator, &first);
    assert!(!is_held_back(&accumulator));
}

#[test]
fn at_most_four_batches_overtake_one_without_a_response() {
    let accumulator = accumulator(true, Duration::ZERO);
    acknowledge(&accumulator, &send(&accumulator, 0));
    let unanswered = send(&accumulator, 0);
    for _ in 0..4 {
        acknowledge(&accumulator, &send(&accumulator, 0));
    }
    append(&accumulator, 0);
    assert!(is_held_back(&accumulator));
    acknowledge(&accumulator, &unanswered);
    assert!(!is_held_back(&accumulator));
}

#[test]
fn batches_without_sequence_numbers_are_retried_in_order() {
    let accumulator = accumulator(false, Duration::ZERO);
    for sent in [send(&accumulator, 0), send(&accumulator, 0)] {
        retry(&accumulator, sent);
    }
    assert_eq!(next(&accumulator).batch.number, 0);
}

#[test]
fn a_flush_concerns_only_earlier_batches() {
    let accumulator = accumulator(true, Duration::from_secs(3600));
    append(&accumulator, 0);
    let mut flush = accumulator.start_flush();
    let earlier = next(&accumulator);
    append(&accumulator, 0);
    append(&accumulator, 1);
    assert!(!accumulator.is_flushed(&mut flush));
    acknowledge(&accumulator, &earlier);
    assert!(accumulator.is_flushed(&mut flush));
    assert!(is_held_back(&accumulator));
}

fn append_kib(accumulator: &Accumulator, partition: i32, kib: usize) {
    let value = vec![0; kib << 10];
    let draft = RecordDraft {
        value: Some(&value),
        ..RecordDraft::default()
    };
    accumulator
        .append("t", Some(partition), &draft)
        .expect("fits");
}

#[test]
fn a_growing_batch_is_due_at_the_batch_size_and_takes_records_while_it_waits() {
    let accumulator = accumulator(true, Duration::from_secs(3600));
    accumulator.let_batches_grow(64 << 10);
    append_kib(&accumulator, 0, 10);
    assert!(is_held_back(&accumulator));
    append_kib(&accumulator, 0, 10);
    let first = next(&accumulator);
    (0..8).for_each(|_| append_kib(&accumulator, 0, 10));
    acknowledge(&accumulator, &first);
    let counts = [first, next(&accumulator), next(&accumulator)].map(|it| it.batch.count());
    assert_eq!(counts, [2, 6, 2]);
}

#[test]
fn a_request_keeps_to_its_limit() {
    let accumulator = accumulator(false, Duration::ZERO);
    for partition in [0, 1] {
        append_kib(&accumulator, partition, 600);
    }
    for _ in 0..2 {
        assert_eq!(accumulator.drain(Instant::now()).by_leader[&0].len(), 1);
    }
    assert!(is_held_back(&accumulator));
}
