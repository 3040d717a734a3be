//! An idempotent producer. It has one batch in flight, and sends that again until it is acknowledged.

use ottla_protocol::messages::ProduceResponse;
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId};

use super::{PARTITIONS, TOPIC, check, partition, share_group};
use crate::{
    Sequence,
    history::Event,
    produce_request,
    world::{Bug, Phase, tasks::Client},
};

/// The last version of Produce with topic names instead of ids.
pub(in crate::world) const PRODUCE: i16 = 12;
/// The id of the first producer. The controller never allocates ids as high as these.
pub(in crate::world) const FIRST_ID: i64 = 1 << 40;

pub(super) async fn run(client: &Client, number: u32) {
    client.topic_id().await;
    let index = number.cast_signed() % PARTITIONS;
    let mut sequence = Sequence {
        id: FIRST_ID + i64::from(number),
        epoch: 0,
        next: 0,
    };
    while client.phase() != Phase::Rest {
        let batch = Batch::new(client, number, index, None);
        let (bug, mut tries) = (client.world().bug, 0);
        let identity = (bug != Some(Bug::ForgetsProducers)).then_some(sequence);
        let offset = loop {
            tries += 1;
            if let Ok(offset) = batch.send(client, PRODUCE, identity, None).await {
                break offset;
            }
        };
        let is_misplaced = bug == Some(Bug::MisplacesRepeatedRecords) && tries > 1;
        sequence.next += batch.acknowledged(client, offset + i64::from(is_misplaced));
    }
}

/// One to three records for one partition.
pub(super) struct Batch {
    producer: u32,
    index: i32,
    values: Vec<String>,
}

impl Batch {
    /// Creates records with unique values, and notes them in the history as sent.
    pub(super) fn new(
        client: &Client,
        producer: u32,
        index: i32,
        transaction: Option<u32>,
    ) -> Self {
        let count = 1 + client.below(3);
        let numbers = client.world().ledger.begin_batch(producer, index, count);
        let values: Vec<String> = numbers.map(|it| format!("{producer}-{it}")).collect();
        for value in &values {
            client.note(Event::Send {
                producer,
                partition: partition(index),
                value: value.clone(),
                transaction,
            });
        }
        Self {
            producer,
            index,
            values,
        }
    }

    /// Sends the batch to the leader once. Returns its base offset.
    pub(super) async fn send(
        &self,
        client: &Client,
        version: i16,
        sequence: Option<Sequence>,
        transactional_id: Option<&str>,
    ) -> Result<i64, ErrorCode> {
        // A tiered run needs many segments rather than many records, which take most of its time.
        if client.world().tiering.is_some() {
            client.pause(300).await;
        }
        let leader = client.leader(TOPIC, self.index).await;
        let mut builder = BatchBuilder::new();
        if let Some(Sequence { id, epoch, next }) = sequence {
            builder = builder.producer(ProducerId(id), ProducerEpoch(epoch), next);
        }
        if transactional_id.is_some() {
            builder = builder.transactional();
        }
        let has_keys = share_group::has_key_order(client);
        for value in &self.values {
            builder.append(&RecordDraft {
                key: has_keys.then(|| share_group::key_of(value)),
                timestamp: client.world().wall_time().0,
                value: Some(value.as_bytes()),
                ..RecordDraft::default()
            });
        }
        let batches = [(self.index, builder.build().expect("a small batch"))];
        let is_unsafe = client.world().bug == Some(Bug::LeaderAcknowledgesAlone);
        let mut request = produce_request(if is_unsafe { 1 } else { -1 }, TOPIC, &batches);
        request.transactional_id = transactional_id.map(Into::into);
        let response = client.call(leader, version, &request).await?;
        let response = response.read(ProduceResponse::decode);
        let outcome = &response.responses[0].partition_responses[0];
        check(outcome.error_code).map(|()| outcome.base_offset)
    }

    /// Notes that the batch is at `base_offset`. Returns the number of its records.
    pub(super) fn acknowledged(self, client: &Client, base_offset: i64) -> i32 {
        let mut count = 0;
        for (offset, value) in (base_offset..).zip(self.values) {
            client.note(Event::Acknowledged { value, offset });
            let mut world = client.world();
            world.ledger.acknowledge(self.producer, self.index, offset);
            world.report.seen.records += 1;
            count += 1;
        }
        count
    }
}
