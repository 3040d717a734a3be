//! The queues of one topic: the choice of a partition, and each partition's batches and sequence numbers.

use std::{collections::VecDeque, sync::Arc};

use ottla_records::RecordDraft;
use ottla_types::{Saturate, Uuid};
use tokio::time::Instant;

use crate::producer::{
    Delivery, ProducerConfig,
    batch::{Identity, PendingBatch, advance, is_compressed},
    delivery::Outcome,
    partitioner::{Sticky, partition_for_key},
};

pub(super) struct Topic {
    pub(super) id: Uuid,
    pub(super) partitions: Vec<Partition>,
    pub(super) available: Vec<usize>,
    pub(super) sticky: Sticky,
}

#[derive(Default)]
pub(super) struct Partition {
    pub(super) leader: Option<i32>,
    pub(super) queue: VecDeque<PendingBatch>,
    pub(super) in_flight: usize,
    /// The producer id that the sequence numbers belong to. It changes only after a gap.
    pub(super) identity: Option<Identity>,
    /// Whether a batch has failed, so that its sequence numbers may be missing from the log.
    pub(super) has_gap: bool,
    next_sequence: i32,
    /// After an error, the time of the next attempt. Until a batch is written, only one is sent at
    /// a time.
    pub(super) retry_at: Option<Instant>,
    /// Whether the leader may have changed, so that metadata have to be requested first.
    pub(super) stale: bool,
    /// Whether the coordinator has added the partition to the transaction (version 1).
    pub(super) is_in_transaction: bool,
}

impl Topic {
    pub(super) fn choose(
        &mut self,
        partition: Option<i32>,
        key: Option<&[u8]>,
        config: &ProducerConfig,
    ) -> usize {
        if let Some(index) = partition {
            return index.saturate();
        }
        match key {
            Some(key) if !config.ignore_keys => partition_for_key(key, self.partitions.len()),
            _ => self
                .sticky
                .choose(&self.available, self.partitions.len(), config.batch_size),
        }
    }
}

impl Partition {
    /// Adds a record to the last batch, or to a new one if that is full. Also returns the number of
    /// bytes that were added, and whether to wake the sender.
    pub(super) fn append(
        &mut self,
        config: &ProducerConfig,
        topic: &Arc<str>,
        index: usize,
        draft: &RecordDraft<'_>,
        size: usize,
    ) -> (Delivery, usize, bool) {
        if let Some(batch) = self.queue.back_mut()
            && batch.is_open()
            && batch.size().saturating_add(size) <= config.batch_size
            && batch.attempts == 0
        {
            let before = batch.size();
            if let Some(delivery) = batch.append(draft) {
                let added = batch.size().saturating_sub(before);
                batch.memory = batch.memory.saturating_add(added);
                return (delivery, added, false);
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
        batch.memory = batch.size();
        let added = batch.memory;
        self.queue.push_back(batch);
        // There is a new batch: either the one before it is full, or the sender has to wait for its
        // linger time.
        (delivery, added, true)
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
        if (self.retry_at.is_some() || self.has_gap) && self.in_flight > 0 {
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
            || (first.size() >= config.batch_size && !is_compressed(config));
        if full || hurry {
            return Some(now);
        }
        Some(first.created + config.linger)
    }

    /// Restarts the sequence numbers under `identity` if that is necessary and safe.
    ///
    /// A batch whose response was lost may be in the log. It keeps its producer id and sequence
    /// number until the broker accepts or refuses it, or else it could be written twice.
    fn update_identity(&mut self, identity: Option<Identity>) {
        let is_unwritten = |batch: &PendingBatch| batch.sequence.is_none() || batch.out_of_sequence;
        let restarts = self.has_gap && self.queue.front().is_some_and(is_unwritten);
        if self.identity.is_none() || restarts {
            self.identity = identity;
            self.has_gap = false;
            self.next_sequence = 0;
            for batch in &mut self.queue {
                batch.sequence = None;
            }
        }
    }

    pub(super) fn take(
        &mut self,
        config: &ProducerConfig,
        identity: Option<Identity>,
    ) -> Option<PendingBatch> {
        if config.idempotent {
            self.update_identity(identity);
        }
        let mut batch = self.queue.pop_front()?;
        if config.idempotent && batch.sequence.is_none() {
            batch.sequence = Some(self.next_sequence);
            let count: i32 = batch.count().saturate();
            self.next_sequence = advance(self.next_sequence, count);
        }
        batch.attempts = batch.attempts.saturating_add(1);
        batch.was_first = self.in_flight == 0;
        Some(batch)
    }
}
