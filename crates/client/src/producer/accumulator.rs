//! The batches that wait to be sent, by topic and partition.

mod queues;
#[cfg(test)]
mod tests;
mod transaction;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use ottla_records::RecordDraft;
use ottla_types::{ErrorCode, TopicPartition, Uuid};
use tokio::time::{Duration, Instant};

use super::{
    Delivery, ProducerConfig,
    batch::{Identity, PendingBatch, upper_bound},
    ledger::{Ledger, Phase},
    partitioner::Sticky,
};
use crate::{ClientError, ClusterMetadata, TopicMetadata};
use queues::{Partition, Topic};

/// The result of adding a record.
pub(super) enum Append {
    /// The record is in a batch. `ready` says whether to wake the sender.
    Done { delivery: Delivery, ready: bool },
    /// The topic's partitions are not known yet.
    TopicUnknown,
    /// The buffer is full.
    Full,
}

/// A batch to send now.
pub(super) struct Drained {
    pub(super) topic: Arc<str>,
    pub(super) topic_id: Uuid,
    pub(super) partition: i32,
    pub(super) batch: PendingBatch,
    pub(super) bytes: Bytes,
}

/// The next steps of the sender.
pub(super) struct Drain {
    /// The batches to send now, by leader.
    pub(super) by_leader: BTreeMap<i32, Vec<Drained>>,
    /// When the next batch will be ready.
    pub(super) next: Option<Instant>,
    /// Topics with batches whose leader is unknown.
    pub(super) stale: Vec<Arc<str>>,
    /// Whether the producer is closed and all batches are done.
    pub(super) finished: bool,
    /// Whether batches wait for a producer id.
    pub(super) needs_identity: bool,
    /// Partitions whose batches wait until the coordinator has added them to the transaction.
    pub(super) unadded: Vec<TopicPartition>,
    /// Batches that could not be built, by topic and partition. They count as in flight.
    pub(super) unbuilt: Vec<(Arc<str>, i32, PendingBatch, ClientError)>,
}

pub(super) struct Accumulator {
    config: ProducerConfig,
    state: Mutex<State>,
}

struct State {
    topics: BTreeMap<Arc<str>, Topic>,
    memory: usize,
    flushing: bool,
    closed: bool,
    identity: Option<Identity>,
    /// Whether batches were given up, so that their sequence numbers are missing. A new producer id
    /// is necessary then, as soon as no request is in flight.
    renumber: bool,
    /// Requests without a response yet, by leader.
    in_flight: BTreeMap<i32, usize>,
    /// Leaders that are being connected to. They are sent nothing more until then, so that the
    /// batches reach them in order.
    connecting: BTreeSet<i32>,
    is_transactional: bool,
    /// Stays uninitialized unless the producer is transactional.
    ledger: Ledger,
}

impl Accumulator {
    pub(super) fn new(config: &ProducerConfig) -> Self {
        Self {
            config: config.clone(),
            state: Mutex::new(State {
                topics: BTreeMap::new(),
                memory: 0,
                flushing: false,
                closed: false,
                identity: None,
                renumber: false,
                in_flight: BTreeMap::new(),
                connecting: BTreeSet::new(),
                is_transactional: false,
                ledger: Ledger::default(),
            }),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn append(
        &self,
        topic: &str,
        partition: Option<i32>,
        draft: &RecordDraft<'_>,
    ) -> Result<Append, ClientError> {
        let size = upper_bound(draft);
        if size > self.config.max_request_size {
            return Err(self.too_large(size));
        }
        let mut guard = self.lock();
        let state = &mut *guard;
        if state.is_transactional {
            let ledger = &state.ledger;
            ledger.check(&[Phase::Open]).map_err(|error| error.cause)?;
        }
        let Some((name, known)) = state.topics.get_key_value(topic) else {
            return Ok(Append::TopicUnknown);
        };
        let name = Arc::clone(name);
        if let Some(index) = partition
            && usize::try_from(index).map_or(true, |index| index >= known.partitions.len())
        {
            return Ok(Append::TopicUnknown);
        }
        if state.memory.saturating_add(size) > self.config.buffer_memory && state.memory > 0 {
            return Ok(Append::Full);
        }
        let Some(known) = state.topics.get_mut(topic) else {
            return Ok(Append::TopicUnknown);
        };
        let index = known.choose(partition, draft.key, &self.config);
        let Some(queue) = known.partitions.get_mut(index) else {
            return Ok(Append::TopicUnknown);
        };
        let (delivery, added, ready) = queue.append(&self.config, &name, index, draft, size);
        known
            .sticky
            .add(if partition.is_none() { added } else { 0 });
        state.memory = state.memory.saturating_add(added);
        Ok(Append::Done { delivery, ready })
    }

    fn too_large(&self, size: usize) -> ClientError {
        let limit = self.config.max_request_size;
        let text = format!(
            "The message is {size} bytes when serialized which is larger than {limit}, which is the value of the max.request.size configuration."
        );
        ClientError::api_with(ErrorCode::MESSAGE_TOO_LARGE, Some(&text))
    }

    /// Adopts the partitions and leaders of a topic.
    pub(super) fn learn(&self, name: &str, metadata: &TopicMetadata) {
        self.lock().learn(name, metadata);
    }

    /// Adopts the leaders in `metadata`, for the topics that the producer uses.
    pub(super) fn refresh(&self, metadata: &ClusterMetadata) {
        let mut state = self.lock();
        for (name, topic) in &metadata.topics {
            if topic.error.is_none() && state.topics.contains_key(name) {
                state.learn(name, topic);
            }
        }
    }

    pub(super) fn topics(&self) -> Vec<Arc<str>> {
        self.lock().topics.keys().cloned().collect()
    }

    pub(super) fn set_flushing(&self, flushing: bool) {
        self.lock().flushing = flushing;
    }

    pub(super) fn close(&self) {
        self.lock().closed = true;
    }

    /// Whether no batch waits or is in flight.
    pub(super) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Whether there are batches for partitions whose leader is unknown.
    pub(super) fn has_stale(&self) -> bool {
        self.lock()
            .topics
            .values()
            .flat_map(|topic| &topic.partitions)
            .any(|partition| {
                !partition.queue.is_empty() && (partition.stale || partition.leader.is_none())
            })
    }

    /// Sets the producer id for partitions that have none yet, or have a gap.
    pub(super) fn set_identity(&self, identity: Identity) {
        let mut state = self.lock();
        state.identity = Some(identity);
        state.renumber = false;
    }

    /// Takes out the batches to send now.
    pub(super) fn drain(&self, now: Instant) -> Drain {
        let mut guard = self.lock();
        let state = &mut *guard;
        let mut drain = Drain {
            by_leader: BTreeMap::new(),
            next: None,
            stale: Vec::new(),
            finished: state.closed && state.is_empty(),
            needs_identity: false,
            unadded: Vec::new(),
            unbuilt: Vec::new(),
        };
        if state.ledger.failure.is_some() {
            return drain;
        }
        let must_add = state.is_transactional && !state.ledger.is_version_2;
        let hurry = state.flushing
            || state.ledger.phase == Phase::Flushing
            || state.closed
            || state.memory.saturating_mul(10) > self.config.buffer_memory.saturating_mul(9);
        let blocked = self.config.idempotent && (state.identity.is_none() || state.renumber);
        let nothing_in_flight = state.in_flight.values().all(|count| *count == 0);
        for (name, topic) in &mut state.topics {
            for (index, partition) in (0i32..).zip(&mut topic.partitions) {
                let Some(ready_at) = partition.ready_at(&self.config, hurry, now) else {
                    continue;
                };
                if must_add && !partition.is_in_transaction {
                    drain
                        .unadded
                        .push(TopicPartition::new(Arc::clone(name), index));
                    continue;
                }
                if ready_at > now {
                    drain.next = Some(drain.next.map_or(ready_at, |next| next.min(ready_at)));
                    continue;
                }
                let Some(leader) = partition.leader.filter(|_| !partition.stale) else {
                    if drain.stale.last() != Some(name) {
                        drain.stale.push(Arc::clone(name));
                    }
                    continue;
                };
                if blocked {
                    drain.needs_identity |= nothing_in_flight;
                    continue;
                }
                if state.connecting.contains(&leader) {
                    continue;
                }
                let in_flight = state.in_flight.entry(leader).or_default();
                let batches = drain.by_leader.entry(leader).or_default();
                let started = usize::from(batches.is_empty());
                if in_flight.saturating_add(started) > self.config.max_in_flight {
                    continue;
                }
                let Some(mut batch) = partition.take(&self.config, state.identity) else {
                    continue;
                };
                batch.is_transactional = state.is_transactional;
                state.ledger.is_started |= state.is_transactional;
                partition.in_flight = partition.in_flight.saturating_add(1);
                match batch.bytes(partition.identity) {
                    Ok(bytes) => {
                        *in_flight = in_flight.saturating_add(started);
                        batches.push(Drained {
                            topic: Arc::clone(name),
                            topic_id: topic.id,
                            partition: index,
                            batch,
                            bytes,
                        });
                    }
                    Err(error) => drain.unbuilt.push((Arc::clone(name), index, batch, error)),
                }
            }
        }
        drain.by_leader.retain(|_, batches| !batches.is_empty());
        drain
    }

    /// Holds back the batches for `leader` until [`end_connecting`](Self::end_connecting).
    pub(super) fn start_connecting(&self, leader: i32) {
        self.lock().connecting.insert(leader);
    }

    /// Lets the batches for `leader` be drained again.
    pub(super) fn end_connecting(&self, leader: i32) {
        self.lock().connecting.remove(&leader);
    }

    /// Counts down the requests in flight to `leader`, after a response or an error.
    pub(super) fn landed(&self, leader: i32) {
        if let Some(count) = self.lock().in_flight.get_mut(&leader) {
            *count = count.saturating_sub(1);
        }
    }

    /// Releases the memory of a batch that is done. `gap` says whether it failed, so that its
    /// sequence numbers are missing.
    pub(super) fn release(&self, topic: &str, partition: i32, batch: &PendingBatch, gap: bool) {
        let mut state = self.lock();
        state.memory = state.memory.saturating_sub(batch.memory);
        state.renumber |= gap && self.config.idempotent;
        if let Some(partition) = state.partition_mut(topic, partition) {
            partition.in_flight = partition.in_flight.saturating_sub(1);
            partition.has_gap |= gap && self.config.idempotent;
            if partition.in_flight == 0 && !gap {
                partition.retry_at = None;
            }
        }
    }

    /// Puts a batch back, or the parts into which it was split, to be sent again after `backoff`.
    /// `refresh` says whether to look up the leader first.
    pub(super) fn requeue(
        &self,
        topic: &str,
        partition: i32,
        batches: impl IntoIterator<Item = PendingBatch>,
        backoff: Duration,
        refresh: bool,
    ) {
        let mut state = self.lock();
        let Some(partition) = state.partition_mut(topic, partition) else {
            return;
        };
        partition.in_flight = partition.in_flight.saturating_sub(1);
        partition.retry_at = Some(Instant::now() + backoff);
        partition.stale |= refresh;
        let batches: Vec<_> = batches.into_iter().collect();
        // Batches with lower sequence numbers that were put back already stay in front.
        let place = match batches.first().and_then(|batch| batch.sequence) {
            Some(sequence) => partition
                .queue
                .iter()
                .take_while(|other| {
                    other
                        .sequence
                        .is_some_and(|other| sequence.wrapping_sub(other) > 0)
                })
                .count(),
            None => 0,
        };
        for (offset, batch) in batches.into_iter().enumerate() {
            partition.queue.insert(place + offset, batch);
        }
    }

    /// Takes out the batches that are older than `delivery.timeout.ms`, or whose transaction has
    /// failed, each with its error.
    pub(super) fn expired(&self, now: Instant) -> Vec<(Arc<str>, PendingBatch, ClientError)> {
        let mut state = self.lock();
        let limit = self.config.delivery_timeout;
        let mut expired = state.remove(&self.config, |topic, index, batch| {
            (now.saturating_duration_since(batch.created) >= limit).then(|| {
                let (count, millis) = (batch.count(), limit.as_millis());
                let text = format!(
                    "Expiring {count} record(s) for {topic}-{index}:{millis} ms has passed since batch creation. The request has not been sent, or no server response has been received yet."
                );
                ClientError::Timeout(text.into())
            })
        });
        if let Some(failure) = state.ledger.failure.clone() {
            expired.extend(state.remove(&self.config, |_, _, _| Some(failure.cause.clone())));
        }
        expired
    }

    /// Takes out the waiting batches of the topics for which `error_of` has an error.
    pub(super) fn refused(
        &self,
        error_of: impl Fn(&str) -> Option<ClientError>,
    ) -> Vec<(Arc<str>, PendingBatch, ClientError)> {
        self.lock()
            .remove(&self.config, |topic, _, _| error_of(topic))
    }
}

impl State {
    /// Takes batches from the front of each queue for as long as `error_of` has an error for them.
    fn remove(
        &mut self,
        config: &ProducerConfig,
        error_of: impl Fn(&str, i32, &PendingBatch) -> Option<ClientError>,
    ) -> Vec<(Arc<str>, PendingBatch, ClientError)> {
        let mut removed = Vec::new();
        for (name, topic) in &mut self.topics {
            for (index, partition) in (0i32..).zip(&mut topic.partitions) {
                while let Some(error) = partition
                    .queue
                    .front()
                    .and_then(|it| error_of(name, index, it))
                    && let Some(batch) = partition.queue.pop_front()
                {
                    partition.has_gap |= batch.sequence.is_some();
                    self.renumber |= batch.sequence.is_some() && config.idempotent;
                    self.memory = self.memory.saturating_sub(batch.memory);
                    self.ledger.fail_write(&error);
                    removed.push((Arc::clone(name), batch, error));
                }
            }
        }
        removed
    }

    fn is_empty(&self) -> bool {
        self.topics
            .values()
            .flat_map(|topic| &topic.partitions)
            .all(|partition| partition.queue.is_empty() && partition.in_flight == 0)
    }

    fn partition_mut(&mut self, topic: &str, index: i32) -> Option<&mut Partition> {
        let partitions = &mut self.topics.get_mut(topic)?.partitions;
        partitions.get_mut(usize::try_from(index).ok()?)
    }

    fn learn(&mut self, name: &str, metadata: &TopicMetadata) {
        let topic = self.topics.entry(Arc::from(name)).or_insert_with(|| Topic {
            id: metadata.id,
            partitions: Vec::new(),
            available: Vec::new(),
            sticky: Sticky::default(),
        });
        topic.id = metadata.id;
        let known = metadata.partitions.len();
        let count = topic.partitions.len().max(known);
        topic.partitions.resize_with(count, Partition::default);
        for (partition, told) in topic.partitions.iter_mut().zip(&metadata.partitions) {
            partition.leader = (told.leader >= 0).then_some(told.leader);
            partition.stale = false;
        }
        topic.available = topic
            .partitions
            .iter()
            .enumerate()
            .filter(|(_, partition)| partition.leader.is_some())
            .map(|(index, _)| index)
            .collect();
    }
}
