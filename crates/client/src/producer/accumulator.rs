//! The batches that wait to be sent, by topic and partition.

mod queues;
#[cfg(test)]
mod tests;
mod transaction;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_records::RecordDraft;
use ottla_types::{ErrorCode, TopicPartition, Uuid};
use tokio::time::{Duration, Instant};

use super::{
    Delivery, ProducerConfig,
    batch::{Identity, PendingBatch, upper_bound},
    transaction_state::{Phase, ProducerTransaction},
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
    /// The producer id that the batch's sequence number belongs to.
    pub(super) identity: Option<Identity>,
}

/// A partition whose first batch may be sent now.
struct Ready<'a> {
    topic: &'a Arc<str>,
    topic_id: Uuid,
    index: i32,
    partition: &'a mut Partition,
}

/// The next steps of the sender.
pub(super) struct Drain {
    /// The batches to send now, by leader.
    pub(super) by_leader: BTreeMap<i32, Vec<Drained>>,
    /// When the next batch will be ready, or expire.
    pub(super) next: Option<Instant>,
    /// Whether the leader of a partition has to be looked up.
    pub(super) needs_metadata: bool,
    /// Whether the producer is closed and all batches are done.
    pub(super) finished: bool,
    /// Whether batches wait for a producer id.
    pub(super) needs_identity: bool,
    /// Partitions whose batches wait until the coordinator has added them to the transaction.
    pub(super) unadded: Vec<TopicPartition>,
}

impl Drain {
    fn wake_at(&mut self, at: Instant) {
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
    }
}

/// A batch to give up, with its topic, partition and error. It counts as in flight until it is released.
pub(super) type Failed = (Arc<str>, i32, PendingBatch, ClientError);

/// The batches that a flush waits for: for each partition, those below a number.
pub(super) struct Flush(Vec<(Arc<str>, i32, u64)>);

pub(super) struct Accumulator {
    config: ProducerConfig,
    state: Mutex<State>,
}

struct State {
    topics: BTreeMap<Arc<str>, Topic>,
    memory: usize,
    /// Whether a topic may use only as much memory as is free.
    shares_buffer: bool,
    /// The size up to which a batch takes records.
    max_batch_bytes: usize,
    closed: bool,
    /// The latest producer id. Partitions without a gap keep an earlier one.
    identity: Option<Identity>,
    /// Requests without a response yet, by leader.
    in_flight: BTreeMap<i32, usize>,
    /// Leaders that are being connected to. They are sent nothing more until then, so that the
    /// batches reach them in order.
    connecting: BTreeSet<i32>,
    is_transactional: bool,
    /// Stays uninitialized unless the producer is transactional.
    transaction: ProducerTransaction,
}

impl Accumulator {
    pub(super) fn new(config: &ProducerConfig) -> Self {
        Self {
            config: config.clone(),
            state: Mutex::new(State {
                topics: BTreeMap::new(),
                memory: 0,
                shares_buffer: false,
                max_batch_bytes: config.batch_size,
                closed: false,
                identity: None,
                in_flight: BTreeMap::new(),
                connecting: BTreeSet::new(),
                is_transactional: false,
                transaction: ProducerTransaction::default(),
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
            let transaction = &state.transaction;
            transaction
                .check(&[Phase::Open])
                .map_err(|error| error.cause)?;
        }
        let named = (Bound::Included(topic), Bound::Included(topic));
        let Some((name, known)) = state.topics.range_mut::<str, _>(named).next() else {
            return Ok(Append::TopicUnknown);
        };
        if !usize::try_from(partition.unwrap_or(0)).is_ok_and(|index| index < known.count) {
            return Ok(Append::TopicUnknown);
        }
        let free = self.config.buffer_memory.saturating_sub(state.memory);
        if (size > free && state.memory > 0) || (state.shares_buffer && known.memory > free) {
            return Ok(Append::Full);
        }
        let index = known.choose(partition, draft.key, &self.config);
        let Some(queue) = known.partitions.get_mut(index) else {
            return Ok(Append::TopicUnknown);
        };
        let (delivery, added, ready) = queue.append(
            &self.config,
            name,
            index,
            draft,
            size,
            state.max_batch_bytes,
        );
        known
            .sticky
            .add(if partition.is_none() { added } else { 0 });
        known.memory = known.memory.saturating_add(added);
        state.memory = state.memory.saturating_add(added);
        Ok(Append::Done { delivery, ready })
    }

    pub(super) fn share_buffer(&self) {
        self.lock().shares_buffer = true;
    }

    pub(super) fn let_batches_grow(&self, max_bytes: usize) {
        let max_bytes = max_bytes.min(self.config.max_request_size);
        self.lock().max_batch_bytes = max_bytes.max(self.config.batch_size);
    }

    fn too_large(&self, size: usize) -> ClientError {
        let limit = self.config.max_request_size;
        let text = format!(
            "The message is {size} bytes when serialized which is larger than {limit}, which is the value of the max.request.size configuration."
        );
        ClientError::api_with(ErrorCode::MESSAGE_TOO_LARGE, Some(&text))
    }

    /// Adopts the partitions and leaders of a topic, from a metadata request that was sent at `asked_at`.
    pub(super) fn learn(&self, name: &str, metadata: &TopicMetadata, asked_at: Instant) {
        let mut state = self.lock();
        let topic = state.topics.entry(Arc::from(name)).or_default();
        topic.learn(metadata, asked_at);
    }

    /// Like [`learn`](Self::learn), for all topics in `metadata` that the producer uses.
    pub(super) fn refresh(&self, metadata: &ClusterMetadata, asked_at: Instant) {
        let mut state = self.lock();
        for (name, told) in &metadata.topics {
            if let Some(topic) = state.topics.get_mut(name) {
                topic.learn(told, asked_at);
            }
        }
    }

    pub(super) fn topics(&self) -> Vec<Arc<str>> {
        self.lock().topics.keys().cloned().collect()
    }

    /// The topics that no longer exist, and have batches waiting.
    pub(super) fn missing_topics(&self) -> Vec<Arc<str>> {
        let state = self.lock();
        let missing = state.topics.iter().filter(|(_, topic)| {
            topic.count == 0 && topic.partitions.iter().any(|it| !it.queue.is_empty())
        });
        missing.map(|(name, _)| Arc::clone(name)).collect()
    }

    /// Ends the linger time of all present batches, and returns them for [`is_flushed`](Self::is_flushed).
    pub(super) fn start_flush(&self) -> Flush {
        let mut pending = Vec::new();
        for (name, topic) in &mut self.lock().topics {
            for (index, partition) in (0i32..).zip(&mut topic.partitions) {
                partition.flush_before = partition.next_number;
                if partition.oldest() < partition.next_number {
                    pending.push((Arc::clone(name), index, partition.next_number));
                }
            }
        }
        Flush(pending)
    }

    /// Whether all batches of `flush` are written or have failed.
    pub(super) fn is_flushed(&self, flush: &mut Flush) -> bool {
        let mut state = self.lock();
        flush.0.retain(|(topic, index, end)| {
            let partition = state.partition_mut(topic, *index);
            partition.is_some_and(|it| it.oldest() < *end)
        });
        flush.0.is_empty()
    }

    pub(super) fn close(&self) {
        self.lock().closed = true;
    }

    /// Whether no batch waits or is in flight.
    pub(super) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Whether the leader of a partition has to be looked up.
    pub(super) fn needs_metadata(&self) -> bool {
        self.lock().partitions().any(Partition::needs_metadata)
    }

    /// Holds back the batches of a partition until its leader has been looked up.
    pub(super) fn mark_stale(&self, topic: &str, partition: i32) {
        if let Some(partition) = self.lock().partition_mut(topic, partition) {
            partition.stale_since = Some(Instant::now());
        }
    }

    /// Like [`mark_stale`](Self::mark_stale), for all partitions of `leader`.
    pub(super) fn mark_leader_stale(&self, leader: i32) {
        let mut state = self.lock();
        let now = Instant::now();
        for partition in state.topics.values_mut().flat_map(|it| &mut it.partitions) {
            if partition.leader == Some(leader) {
                partition.stale_since = Some(now);
            }
        }
    }

    /// Whether batches wait for a new producer id.
    pub(super) fn needs_identity(&self) -> bool {
        let state = self.lock();
        let mut waiting = state.partitions().filter(|it| !it.queue.is_empty());
        waiting.any(|partition| partition.needs_identity(state.identity))
    }

    /// Sets the producer id for partitions that have none yet, or have a gap.
    pub(super) fn set_identity(&self, identity: Identity) {
        self.lock().identity = Some(identity);
    }

    /// Takes out the batches to send now.
    pub(super) fn drain(&self, now: Instant) -> Drain {
        let mut guard = self.lock();
        let state = &mut *guard;
        let mut drain = Drain {
            by_leader: BTreeMap::new(),
            next: None,
            needs_metadata: false,
            finished: state.closed && state.is_empty(),
            needs_identity: false,
            unadded: Vec::new(),
        };
        if state.transaction.failure.is_some() {
            return drain;
        }
        let must_add = state.is_transactional && !state.transaction.is_version_2;
        let hurry = state.transaction.phase == Phase::Flushing
            || state.closed
            || state.memory.saturating_mul(10) > self.config.buffer_memory.saturating_mul(9);
        let has_own_identity = self.config.idempotent && !state.is_transactional;
        let mut by_leader: BTreeMap<i32, Vec<Ready<'_>>> = BTreeMap::new();
        for (name, topic) in &mut state.topics {
            for (index, partition) in (0i32..).zip(&mut topic.partitions) {
                drain.needs_metadata |= partition.needs_metadata();
                if let Some(first) = partition.queue.front()
                    && let Some(expiry) = first.created.checked_add(self.config.delivery_timeout)
                {
                    drain.wake_at(expiry);
                }
                // The broker checks the first sequence number of a transaction.
                partition.is_known_to_log |= state.is_transactional;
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
                    drain.wake_at(ready_at);
                    continue;
                }
                let Some(leader) = partition.leader.filter(|_| !partition.needs_metadata()) else {
                    continue;
                };
                if has_own_identity && partition.needs_identity(state.identity) {
                    drain.needs_identity = true;
                    continue;
                }
                let in_flight = state.in_flight.get(&leader).copied().unwrap_or(0);
                if !state.connecting.contains(&leader) && in_flight < self.config.max_in_flight {
                    by_leader.entry(leader).or_default().push(Ready {
                        topic: name,
                        topic_id: topic.id,
                        index,
                        partition,
                    });
                }
            }
        }
        for (leader, ready) in by_leader {
            let mut batches = self.take_request(ready, state.identity);
            for drained in &mut batches {
                drained.batch.is_transactional = state.is_transactional;
            }
            state.transaction.is_started |= state.is_transactional;
            *state.in_flight.entry(leader).or_default() += 1;
            drain.by_leader.insert(leader, batches);
        }
        drain
    }

    /// Takes the batches for one request, in the order of their topics. If not all fit into `max.request.size`, the oldest go first.
    fn take_request(&self, mut ready: Vec<Ready<'_>>, identity: Option<Identity>) -> Vec<Drained> {
        ready.sort_by_key(|it| it.partition.queue.front().map(|batch| batch.created));
        let mut batches = Vec::new();
        let mut bytes = 0_usize;
        for it in ready {
            bytes = bytes.saturating_add(it.partition.queue.front().map_or(0, PendingBatch::size));
            if bytes > self.config.max_request_size && !batches.is_empty() {
                break;
            }
            let batch = it.partition.take(&self.config, identity);
            batches.extend(batch.map(|batch| Drained {
                topic: Arc::clone(it.topic),
                topic_id: it.topic_id,
                partition: it.index,
                batch,
                identity: it.partition.identity,
            }));
        }
        batches.sort_by(|a, b| a.topic.cmp(&b.topic).then(a.partition.cmp(&b.partition)));
        batches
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

    /// Releases the memory of a batch that is written or has failed.
    pub(super) fn release(&self, topic: &str, partition: i32, batch: &PendingBatch, failed: bool) {
        let mut state = self.lock();
        state.memory = state.memory.saturating_sub(batch.memory);
        if let Some(topic) = state.topics.get_mut(topic) {
            topic.memory = topic.memory.saturating_sub(batch.memory);
        }
        if let Some(partition) = state.partition_mut(topic, partition) {
            partition.land(batch);
            partition.has_gap |= failed && batch.sequence.is_some();
            partition.is_known_to_log |= !failed;
            if partition.in_flight.is_empty() && !failed {
                partition.retry_at = None;
            }
        }
    }

    /// Puts a batch back, or the parts into which it was split, to be sent again after `backoff`.
    pub(super) fn requeue(
        &self,
        topic: &str,
        partition: i32,
        batches: impl IntoIterator<Item = PendingBatch>,
        backoff: Duration,
    ) {
        let mut state = self.lock();
        let Some(partition) = state.partition_mut(topic, partition) else {
            return;
        };
        partition.retry_at = Some(Instant::now() + backoff);
        for (index, batch) in batches.into_iter().enumerate() {
            if index == 0 {
                partition.land(&batch);
            }
            // No earlier batch is left that could fill the gap, so the log has lost acknowledged ones.
            partition.has_gap |= batch.out_of_sequence && batch.was_first;
            let queue = &mut partition.queue;
            let place = queue.partition_point(|other| other.order() < batch.order());
            queue.insert(place, batch);
        }
    }

    /// Takes out the batches that are older than `delivery.timeout.ms`, or whose transaction has
    /// failed, each with its error.
    pub(super) fn expired(&self, now: Instant) -> Vec<Failed> {
        let mut state = self.lock();
        let limit = self.config.delivery_timeout;
        let mut expired = state.remove(|topic, index, batch| {
            (now.saturating_duration_since(batch.created) >= limit).then(|| {
                let (count, millis) = (batch.count(), limit.as_millis());
                let text = format!(
                    "Expiring {count} record(s) for {topic}-{index}:{millis} ms has passed since batch creation. The request has not been sent, or no server response has been received yet."
                );
                ClientError::Timeout(text.into())
            })
        });
        if let Some(failure) = state.transaction.failure.clone() {
            expired.extend(state.remove(|_, _, _| Some(failure.cause.clone())));
        }
        expired
    }

    /// Takes out the waiting batches of the topics for which `error_of` has an error.
    pub(super) fn refused(&self, error_of: impl Fn(&str) -> Option<ClientError>) -> Vec<Failed> {
        self.lock().remove(|topic, _, _| error_of(topic))
    }
}

impl State {
    /// Takes batches from the front of each queue for as long as `error_of` has an error for them.
    fn remove(
        &mut self,
        error_of: impl Fn(&str, i32, &PendingBatch) -> Option<ClientError>,
    ) -> Vec<Failed> {
        let mut removed = Vec::new();
        for (name, topic) in &mut self.topics {
            for (index, partition) in (0i32..).zip(&mut topic.partitions) {
                while let Some(error) = partition
                    .queue
                    .front()
                    .and_then(|it| error_of(name, index, it))
                    && let Some(batch) = partition.queue.pop_front()
                {
                    partition.in_flight.push(batch.number);
                    self.transaction.fail_write(&error);
                    removed.push((Arc::clone(name), index, batch, error));
                }
            }
        }
        removed
    }

    fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.values().flat_map(|topic| &topic.partitions)
    }

    fn is_empty(&self) -> bool {
        self.partitions()
            .all(|partition| partition.queue.is_empty() && partition.in_flight.is_empty())
    }

    fn partition_mut(&mut self, topic: &str, index: i32) -> Option<&mut Partition> {
        let partitions = &mut self.topics.get_mut(topic)?.partitions;
        partitions.get_mut(usize::try_from(index).ok()?)
    }
}
