//! The queues of one topic: the choice of a partition, and each partition's batches and sequence numbers.

use std::{collections::VecDeque, sync::Arc};

use ottla_records::RecordDraft;
use ottla_types::{ErrorCode, Saturate, Uuid, repartition::Partitioner};
use tokio::time::Instant;

use crate::{
    TopicMetadata,
    producer::{
        Delivery, ProducerConfig,
        batch::{Identity, PendingBatch, advance},
        delivery::Outcome,
        partitioner::{Sticky, home_of_key},
    },
};

#[derive(Default)]
pub(super) struct Topic {
    pub(super) id: Uuid,
    /// The number of partitions; 0 while the topic does not exist.
    pub(super) count: usize,
    /// The queues. There are more than `count` if the topic had more partitions before it was deleted.
    pub(super) partitions: Vec<Partition>,
    available: Vec<usize>,
    partitioner: Option<Partitioner>,
    pub(super) sticky: Sticky,
    /// The bytes of the batches that have no result yet.
    pub(super) memory: usize,
}

#[derive(Default)]
pub(super) struct Partition {
    pub(super) leader: Option<i32>,
    pub(super) queue: VecDeque<PendingBatch>,
    /// The numbers of the batches that have left the queue, and have no result yet.
    pub(super) in_flight: Vec<u64>,
    /// The number of the next new batch.
    pub(super) next_number: u64,
    /// Batches with lower numbers do not linger, because a flush has asked for them.
    pub(super) flush_before: u64,
    /// The producer id that the sequence numbers belong to. It changes only after a gap.
    pub(super) identity: Option<Identity>,
    /// Whether the log has accepted a batch with this producer id. Until then it accepts any sequence number, so a
    /// batch could overtake an earlier one that fails.
    pub(super) is_known_to_log: bool,
    /// Whether sequence numbers may be missing from the log, because a batch has failed or the log was truncated.
    pub(super) has_gap: bool,
    next_sequence: i32,
    /// After an error, the time of the next attempt. Until a batch is written, only one is sent at
    /// a time.
    pub(super) retry_at: Option<Instant>,
    /// The time of the last sign that the leader has changed. Nothing is sent until a later metadata request has
    /// been answered.
    pub(super) stale_since: Option<Instant>,
    /// Whether the coordinator has added the partition to the transaction (version 1).
    pub(super) is_in_transaction: bool,
}

impl Topic {
    /// Adopts the response to a metadata request that was sent at `asked_at`.
    pub(super) fn learn(&mut self, metadata: &TopicMetadata, asked_at: Instant) {
        let mut is_recreated = false;
        match metadata.error {
            ErrorCode::NONE => {
                is_recreated = self.id != metadata.id;
                self.id = metadata.id;
                self.count = metadata.partitions.len();
                self.partitioner = metadata.partitioner;
            }
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => self.count = 0,
            _ => {}
        }
        let queues = self.partitions.len().max(self.count);
        self.partitions.resize_with(queues, Partition::default);
        self.available.clear();
        for (index, partition) in self.partitions.iter_mut().enumerate() {
            let told = metadata.partitions.get(index);
            let told = told.filter(|it| metadata.error.is_none() && it.leader >= 0);
            partition.leader = told.map(|it| it.leader);
            partition.stale_since.take_if(|since| *since <= asked_at);
            partition.is_known_to_log &= !is_recreated;
            self.available.extend(told.map(|_| index));
        }
    }

    pub(super) fn choose(
        &mut self,
        partition: Option<i32>,
        key: Option<&[u8]>,
        config: &ProducerConfig,
    ) -> usize {
        if let Some(index) = partition {
            return index.saturate();
        }
        let key = key.filter(|_| !config.ignore_keys);
        key.and_then(|it| home_of_key(self.partitioner, it, self.count))
            .unwrap_or_else(|| (self.sticky).choose(&self.available, self.count, config.batch_size))
    }
}

impl Partition {
    /// Adds a record of up to `size` bytes to the last batch, or to a new one if that would exceed `max_batch_bytes`. Also
    /// returns the number of bytes that were added, and whether to wake the sender.
    pub(super) fn append(
        &mut self,
        config: &ProducerConfig,
        topic: &Arc<str>,
        index: usize,
        draft: &RecordDraft<'_>,
        size: usize,
        max_batch_bytes: usize,
    ) -> (Delivery, usize, bool) {
        if let Some(batch) = self.queue.back_mut()
            && batch.is_open()
            && batch.size().saturating_add(size) <= max_batch_bytes
            && batch.attempts == 0
        {
            let before = batch.size();
            if let Some(delivery) = batch.append(draft) {
                let added = batch.size().saturating_sub(before);
                batch.memory = batch.memory.saturating_add(added);
                let is_due = before < config.batch_size && batch.size() >= config.batch_size;
                return (delivery, added, is_due);
            }
        }
        let partition: i32 = index.saturate();
        let outcome = Arc::new(Outcome::new(Arc::clone(topic), partition));
        let mut batch = PendingBatch::open(config, outcome, Instant::now());
        // A new batch accepts its first record, so the alternative is never used.
        let delivery = batch.append(draft).unwrap_or_else(|| Delivery {
            outcome: Arc::new(Outcome::new(Arc::clone(topic), partition)),
            index: 0,
        });
        batch.number = self.next_number;
        self.next_number = self.next_number.saturating_add(1);
        batch.memory = batch.size();
        let added = batch.memory;
        self.queue.push_back(batch);
        // There is a new batch: either the one before it is full, or the sender has to wait for its
        // linger time.
        (delivery, added, true)
    }

    /// The number of the oldest batch without a result, or else of the next new one.
    pub(super) fn oldest(&self) -> u64 {
        let queued = self.queue.front().map(|batch| batch.number);
        let numbers = self.in_flight.iter().copied().chain(queued);
        numbers.min().unwrap_or(self.next_number)
    }

    /// Whether the leader has to be looked up.
    pub(super) fn needs_metadata(&self) -> bool {
        self.stale_since.is_some() || (self.leader.is_none() && !self.queue.is_empty())
    }

    /// Removes `batch` from those in flight.
    pub(super) fn land(&mut self, batch: &PendingBatch) {
        if let Some(place) = self.in_flight.iter().position(|it| *it == batch.number) {
            self.in_flight.swap_remove(place);
        }
    }

    /// Whether `first` has to wait for the batches in flight.
    fn must_wait(&self, first: &PendingBatch, config: &ProducerConfig) -> bool {
        // The limit holds across leaders, so that the oldest batch stays among those that a broker recognizes as
        // duplicates.
        let ahead: usize = first.number.saturating_sub(self.oldest()).saturate();
        let is_alone =
            self.retry_at.is_some() || self.has_gap || (config.idempotent && !self.is_known_to_log);
        !self.in_flight.is_empty() && (is_alone || ahead >= config.max_in_flight)
    }

    /// When the first batch may be sent; `None` if there is none, or another has to be written
    /// first.
    pub(super) fn ready_at(
        &self,
        config: &ProducerConfig,
        hurry: bool,
        now: Instant,
    ) -> Option<Instant> {
        let first = self.queue.front()?;
        if self.must_wait(first, config) {
            return None;
        }
        if let Some(at) = self.retry_at
            && at > now
        {
            return Some(at);
        }
        let full = self.queue.len() > 1
            || first.attempts > 0
            || !first.is_open()
            || first.size() >= config.batch_size;
        if full || hurry || first.number < self.flush_before {
            return Some(now);
        }
        Some(first.created + config.linger)
    }

    /// Whether the sequence numbers have to restart, and can do so safely.
    ///
    /// A batch whose response was lost may be in the log. It keeps its producer id and sequence
    /// number until the broker accepts or refuses it, or else it could be written twice.
    fn must_restart(&self) -> bool {
        let is_unwritten = |batch: &PendingBatch| batch.sequence.is_none() || batch.out_of_sequence;
        self.identity.is_none() || (self.has_gap && self.queue.front().is_some_and(is_unwritten))
    }

    /// Whether the first batch needs a newer producer id than `latest`.
    pub(super) fn needs_identity(&self, latest: Option<Identity>) -> bool {
        self.must_restart() && self.identity == latest
    }

    pub(super) fn take(
        &mut self,
        config: &ProducerConfig,
        identity: Option<Identity>,
    ) -> Option<PendingBatch> {
        if config.idempotent && self.must_restart() {
            self.identity = identity;
            self.is_known_to_log = false;
            self.has_gap = false;
            self.next_sequence = 0;
            for batch in &mut self.queue {
                batch.sequence = None;
            }
        }
        let mut batch = self.queue.pop_front()?;
        if config.idempotent && batch.sequence.is_none() {
            batch.sequence = Some(self.next_sequence);
            let count: i32 = batch.count().saturate();
            self.next_sequence = advance(self.next_sequence, count);
        }
        batch.attempts = batch.attempts.saturating_add(1);
        batch.was_first = self.in_flight.is_empty();
        self.in_flight.push(batch.number);
        Some(batch)
    }
}
