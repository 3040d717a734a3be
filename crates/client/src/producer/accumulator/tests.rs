use ottla_records::BatchView;
use ottla_types::{ProducerEpoch, ProducerId};

use super::*;
use crate::PartitionMetadata;

fn next(accumulator: &Accumulator) -> Drained {
    let batches = accumulator.drain(Instant::now()).by_leader;
    accumulator.landed(0);
    batches.into_values().flatten().next().expect("a batch")
}

fn send(accumulator: &Accumulator, partition: i32) -> Drained {
    accumulator
        .append("t", Some(partition), &RecordDraft::default())
        .expect("fits");
    next(accumulator)
}

fn retry(accumulator: &Accumulator, sent: Drained) {
    accumulator.requeue("t", sent.partition, [sent.batch], Duration::ZERO, false);
}

fn id_and_sequence(sent: &Drained) -> (i64, i32) {
    let (batch, _) = BatchView::parse(&sent.bytes).expect("valid");
    (batch.producer_id().0, batch.base_sequence())
}

/// A batch of partition 0 has failed, and the response to a later one of `partition` was lost.
fn after_failure(partition: i32) -> Accumulator {
    let accumulator = Accumulator::new(&ProducerConfig::default());
    let metadata = |index| PartitionMetadata {
        index,
        error: ErrorCode::NONE,
        leader: 0,
        leader_epoch: 0,
        replicas: vec![0],
        isr: vec![0],
    };
    let topic = TopicMetadata {
        error: ErrorCode::NONE,
        id: Uuid::ZERO,
        is_internal: false,
        partitions: vec![metadata(0), metadata(1)],
    };
    accumulator.learn("t", &topic);
    accumulator.set_flushing(true);
    accumulator.set_identity((ProducerId(1), ProducerEpoch(0)));
    let (failed, lost) = (send(&accumulator, 0), send(&accumulator, partition));
    accumulator.release("t", 0, &failed.batch, true);
    retry(&accumulator, lost);
    assert!(accumulator.drain(Instant::now()).needs_identity);
    accumulator.set_identity((ProducerId(2), ProducerEpoch(0)));
    accumulator
}

#[test]
fn a_failure_does_not_renumber_other_partitions() {
    let accumulator = after_failure(1);
    assert_eq!(id_and_sequence(&next(&accumulator)), (1, 0));
    assert_eq!(id_and_sequence(&send(&accumulator, 0)), (2, 0));
}

#[test]
fn a_batch_after_a_gap_is_renumbered_only_when_the_broker_refuses_it() {
    let accumulator = after_failure(0);
    let mut sent = next(&accumulator);
    assert_eq!(id_and_sequence(&sent), (1, 1));
    sent.batch.out_of_sequence = true;
    retry(&accumulator, sent);
    assert_eq!(id_and_sequence(&next(&accumulator)), (2, 0));
}
