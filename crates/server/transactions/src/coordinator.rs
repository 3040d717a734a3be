//! The coordinator of the transactional ids of one partition of `__transaction_state`.
//!
//! Responsible for the order of appends, replies and markers, for timeouts, and for the expiry of
//! transactional ids. The rules for a single transactional id are in `transaction.rs`.
//!
//! C1  a new state applies once its record is committed; until then the transactional id is pending, and
//!     requests that would change it are refused with `CONCURRENT_TRANSACTIONS`
//! C2  every request gets one reply
//! C3  markers are requested after the prepared state is committed, and the complete state is
//!     appended after all markers are written
//! C4  after a load, the markers of all prepared transactions are requested again

mod commits;
mod tally;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::{
    EncodeError, RecordError,
    messages::TransactionLogKey,
    transaction::{TransactionKey, TransactionValue},
};
use ottla_types::{ErrorCode, Mono, Now, ProducerId, RequestToken, TopicPartition, WallMs};

use crate::{
    request::{Call, Listed, Markers, Reply, Request},
    transaction::{Producer, Refusal, Step, Transaction, TransactionState, TransactionVersion},
};

pub use tally::Tally;

/// The settings of a coordinator. The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionConfig {
    /// `transaction.max.timeout.ms`.
    pub max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`.
    pub id_expiration_ms: i64,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeout_check_interval: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub expiration_check_interval: Duration,
    /// How long a request waits for the commit of its record. Then it is refused with
    /// `COORDINATOR_NOT_AVAILABLE`.
    pub commit_timeout: Duration,
}

impl Default for TransactionConfig {
    fn default() -> Self {
        Self {
            max_timeout_ms: 15 * 60 * 1_000,
            id_expiration_ms: 7 * 24 * 60 * 60 * 1_000,
            timeout_check_interval: Duration::from_secs(10),
            expiration_check_interval: Duration::from_secs(60 * 60),
            commit_timeout: Duration::from_secs(5),
        }
    }
}

/// Key and value of a record. A record without a value is a tombstone.
pub type KeyValue = (Vec<u8>, Option<Vec<u8>>);

/// Id of an append, from [`Output::Append`] until it is committed or has failed. Later appends have
/// greater ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// An action that the caller must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Append the records, as one batch, to the coordinator's partition. Call
    /// [`committed`](Coordinator::committed) once the high watermark has passed them, or
    /// [`failed`](Coordinator::failed).
    Append {
        /// Id of the append.
        write: WriteId,
        /// Keys and values.
        records: Vec<KeyValue>,
    },
    /// Answer a request.
    Reply {
        /// The token it came with.
        token: RequestToken,
        /// The answer.
        reply: Reply,
    },
    /// Write the markers to the partitions of a transaction, and retry without limit. Call
    /// [`markers_written`](Coordinator::markers_written) for each partition that has its marker or was
    /// deleted.
    WriteMarkers {
        /// The transactional id.
        transactional_id: Arc<str>,
        /// The markers and their partitions.
        markers: Markers,
    },
}

/// Whether the coordinator serves requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Loading,
    Active,
    Unloaded,
}

/// An append that is not committed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PendingWrite {
    /// The new states of transactional ids; `None` deletes the id.
    changes: Vec<(Arc<str>, Option<Transaction>)>,
    /// The request that waits for the commit, and its reply.
    waiting: Option<(RequestToken, Reply)>,
    /// When the waiting request is refused.
    deadline: Mono,
}

/// Coordinator of the transactional ids of one partition.
///
/// Its caller first replays the records of the partition with [`load`](Self::load), then calls
/// [`loaded`](Self::loaded). After every call it carries out what
/// [`poll_output`](Self::poll_output) returns, and it calls [`tick`](Self::tick) when
/// [`next_deadline`](Self::next_deadline) is reached. When the broker stops leading the partition, it
/// calls [`unload`](Self::unload); a later leadership needs a new coordinator.
///
/// Spec: KIP-98, KIP-360, KIP-588, KIP-664, KIP-890, KIP-1228.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coordinator {
    config: TransactionConfig,
    version: TransactionVersion,
    phase: Phase,
    transactions: BTreeMap<Arc<str>, Transaction>,
    /// The partitions whose marker is not written yet, for each prepared transaction.
    missing_markers: BTreeMap<Arc<str>, BTreeSet<TopicPartition>>,
    last_write: WriteId,
    writes: BTreeMap<WriteId, PendingWrite>,
    /// The transactional ids in `writes` (C1).
    pending_ids: BTreeSet<Arc<str>>,
    outputs: VecDeque<Output>,
    /// When open transactions are checked for their timeout; `None` if none is open.
    timeout_check: Option<Mono>,
    /// When transactional ids are checked for their expiry; `None` if there are none.
    expiration_check: Option<Mono>,
    /// When complete states whose append has failed are appended again.
    completion_retry: Option<Mono>,
    tally: Tally,
}

/// Pause before a complete state is appended again after its append has failed.
const COMPLETION_RETRY: Duration = Duration::from_millis(100);

/// Limit for the transactional ids in one batch of tombstones, in bytes.
const TOMBSTONES_SIZE: usize = 16 << 10;

impl Coordinator {
    /// A coordinator that has not loaded anything. `version` is the cluster's level of the feature
    /// `transaction.version`.
    #[must_use]
    pub const fn new(config: TransactionConfig, version: TransactionVersion) -> Self {
        Self {
            config,
            version,
            phase: Phase::Loading,
            transactions: BTreeMap::new(),
            missing_markers: BTreeMap::new(),
            last_write: WriteId(0),
            writes: BTreeMap::new(),
            pending_ids: BTreeSet::new(),
            outputs: VecDeque::new(),
            timeout_check: None,
            expiration_check: None,
            completion_retry: None,
            tally: Tally::ZERO,
        }
    }

    /// Sets the cluster's level of the feature `transaction.version`, when it has changed.
    pub const fn set_version(&mut self, version: TransactionVersion) {
        self.version = version;
    }

    /// Replays one record of the partition.
    ///
    /// # Errors
    /// If the record cannot be decoded, or its state is unknown. Nothing has changed then.
    pub fn load(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), RecordError> {
        let key = TransactionKey::decode(key)?;
        let TransactionKey::TransactionLog(TransactionLogKey { transactional_id }) = &key;
        let Some(value) = value else {
            self.transactions.remove(&**transactional_id);
            return Ok(());
        };
        let (TransactionValue::TransactionLog(value), _) = key.decode_value(value)?;
        let status = i64::from(value.transaction_status);
        let transaction = Transaction::decode(&value).ok_or(RecordError::UnknownType(status))?;
        self.transactions
            .insert(transactional_id.as_ref().into(), transaction);
        Ok(())
    }

    /// Ends the replay: the coordinator serves requests from now on.
    pub fn loaded(&mut self, now: Now) {
        self.phase = Phase::Active;
        for (id, transaction) in std::mem::take(&mut self.transactions) {
            self.apply(now, id, transaction);
        }
    }

    /// Handles a request. [`poll_output`](Self::poll_output) returns the reply, now or later.
    pub fn handle(&mut self, now: Now, call: Call, request: &Request) {
        let token = call.token;
        let decided = match self.refusal(request) {
            Some(code) => Err(code.into()),
            None => self.decide(now.wall, request, call.unused_id),
        };
        let id = request.transactional_id().cloned().unwrap_or_default();
        let reply = match decided {
            Ok((Step::Unchanged, reply)) => reply,
            Ok((Step::To(next), reply)) => {
                return self.append(now, vec![(id, Some(next))], Some((token, reply)));
            }
            Err(Refusal::Ongoing) => {
                let reply = Reply::Refused(ErrorCode::CONCURRENT_TRANSACTIONS);
                return self.abort(now, &id, Some((token, reply)));
            }
            Err(Refusal::NeedsProducerId) => Reply::NeedsProducerId,
            Err(Refusal::Code(code)) => Reply::Refused(code),
        };
        self.outputs.push_back(Output::Reply { token, reply });
    }

    /// The error code for a request that is invalid, or that comes while the coordinator is not active.
    fn refusal(&self, request: &Request) -> Option<ErrorCode> {
        if request.transactional_id().is_some_and(|id| id.is_empty()) {
            return Some(ErrorCode::INVALID_REQUEST);
        }
        if let Request::InitProducerId { timeout_ms, .. } = request
            && !(1..=self.config.max_timeout_ms).contains(timeout_ms)
        {
            return Some(ErrorCode::INVALID_TRANSACTION_TIMEOUT);
        }
        match self.phase {
            Phase::Loading => Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
            Phase::Active => None,
            Phase::Unloaded => Some(ErrorCode::NOT_COORDINATOR),
        }
    }

    /// Decides how a request changes its transactional id, and the reply to send once the change is
    /// committed.
    fn decide(
        &self,
        now: WallMs,
        request: &Request,
        unused_id: Option<ProducerId>,
    ) -> Result<(Step, Reply), Refusal> {
        let find = |id: &Arc<str>, code: ErrorCode| self.transactions.get(id).ok_or(code);
        let unknown_producer = ErrorCode::INVALID_PRODUCER_ID_MAPPING;
        match request {
            Request::InitProducerId {
                transactional_id: id,
                timeout_ms,
                expected,
            } => {
                self.check_not_pending(id)?;
                let next = match self.transactions.get(id) {
                    Some(current) => current.initialize(now, *timeout_ms, *expected, unused_id)?,
                    None => {
                        let unused_id = unused_id.ok_or(Refusal::NeedsProducerId)?;
                        Transaction::new(now, unused_id, *timeout_ms)
                    }
                };
                let reply = Reply::Producer(next.producer);
                Ok((Step::To(next), reply))
            }
            Request::AddPartitions {
                transactional_id: id,
                producer,
                partitions,
                verify_only: true,
                ..
            } => {
                let missing =
                    find(id, unknown_producer)?.missing_partitions(*producer, partitions)?;
                Ok((Step::Unchanged, Reply::Partitions { missing }))
            }
            Request::AddPartitions {
                transactional_id: id,
                producer,
                partitions,
                verify_only: false,
                version,
            } => {
                self.check_not_pending(id)?;
                let current = find(id, unknown_producer)?;
                let step = current.add_partitions(now, *producer, partitions, *version)?;
                Ok((
                    step,
                    Reply::Partitions {
                        missing: Vec::new(),
                    },
                ))
            }
            Request::EndTransaction {
                transactional_id: id,
                producer,
                commit,
                version,
            } => {
                let current = find(id, unknown_producer)?;
                // Before `transaction.version` 2, Apache Kafka checks the producer first.
                if version.bumps_epoch() || current.producer == *producer {
                    self.check_not_pending(id)?;
                }
                let step = current.end(now, *producer, *commit, *version, unused_id)?;
                let producer = match &step {
                    Step::To(next) => next.next_producer(),
                    Step::Unchanged => current.producer,
                };
                Ok((step, Reply::Producer(producer)))
            }
            Request::Describe {
                transactional_id: id,
            } => {
                let current = find(id, ErrorCode::TRANSACTIONAL_ID_NOT_FOUND)?;
                Ok((Step::Unchanged, Reply::Described(current.clone())))
            }
            Request::List => Ok((Step::Unchanged, Reply::Listed(self.list()))),
        }
    }

    fn check_not_pending(&self, id: &Arc<str>) -> Result<(), ErrorCode> {
        if self.pending_ids.contains(id) {
            Err(ErrorCode::CONCURRENT_TRANSACTIONS)
        } else {
            Ok(())
        }
    }

    fn list(&self) -> Vec<Listed> {
        let all = self.transactions.iter();
        all.map(|(id, transaction)| Listed {
            transactional_id: Arc::clone(id),
            producer_id: transaction.producer.id,
            state: transaction.state,
            started: transaction.started,
        })
        .collect()
    }

    /// Appends new states. They apply once the append is committed (C1), and then the waiting request gets
    /// its reply.
    fn append(
        &mut self,
        now: Now,
        changes: Vec<(Arc<str>, Option<Transaction>)>,
        waiting: Option<(RequestToken, Reply)>,
    ) {
        let encoded: Result<Vec<KeyValue>, EncodeError> = changes
            .iter()
            .map(|(id, next)| {
                let key = TransactionKey::TransactionLog(TransactionLogKey {
                    transactional_id: (&**id).into(),
                });
                let value = next.as_ref().map(|next| next.encode(self.version));
                Ok((key.encode()?, value.transpose()?))
            })
            .collect();
        let Ok(records) = encoded else {
            return self.refuse(waiting, ErrorCode::UNKNOWN_SERVER_ERROR);
        };
        let write = WriteId(self.last_write.0 + 1);
        self.last_write = write;
        self.outputs.push_back(Output::Append { write, records });
        self.pending_ids
            .extend(changes.iter().map(|(id, _)| Arc::clone(id)));
        let deadline = now.mono + self.config.commit_timeout;
        let pending = PendingWrite {
            changes,
            waiting,
            deadline,
        };
        self.writes.insert(write, pending);
    }

    fn refuse(&mut self, waiting: Option<(RequestToken, Reply)>, code: ErrorCode) {
        if let Some((token, _)) = waiting {
            let reply = Reply::Refused(code);
            self.outputs.push_back(Output::Reply { token, reply });
        }
    }

    /// Aborts the ongoing transaction of a transactional id, and fences its producer.
    fn abort(&mut self, now: Now, id: &Arc<str>, waiting: Option<(RequestToken, Reply)>) {
        if let Some(current) = self.transactions.get(id) {
            let next = current.abort_and_fence(now.wall, self.version);
            self.append(now, vec![(Arc::clone(id), Some(next))], waiting);
        }
    }

    /// The high watermark has passed the records of `write`, and so those of all earlier appends.
    pub fn committed(&mut self, now: Now, write: WriteId) {
        while let Some(first) = self.writes.first_entry().filter(|e| *e.key() <= write) {
            let PendingWrite {
                changes, waiting, ..
            } = first.remove();
            if let Some((token, reply)) = waiting {
                self.outputs.push_back(Output::Reply { token, reply });
            }
            for (id, next) in changes {
                self.pending_ids.remove(&id);
                self.missing_markers.remove(&id);
                match next {
                    Some(next) => {
                        self.tally_change(now.wall, &id, &next);
                        self.apply(now, id, next);
                    }
                    None => _ = self.transactions.remove(&id),
                }
            }
        }
    }

    /// Makes a committed state the current one, and requests the markers of a prepared transaction
    /// (C3, C4).
    fn apply(&mut self, now: Now, id: Arc<str>, transaction: Transaction) {
        let check = now.mono + self.config.expiration_check_interval;
        self.expiration_check.get_or_insert(check);
        if transaction.state == TransactionState::Ongoing {
            let check = now.mono + self.config.timeout_check_interval;
            self.timeout_check.get_or_insert(check);
        }
        let markers = transaction.state.is_prepared().then(|| Markers {
            producer: transaction.producer,
            version: transaction.version,
            commit: transaction.state == TransactionState::PrepareCommit,
            partitions: transaction.partitions.iter().cloned().collect(),
        });
        let partitions = transaction.partitions.clone();
        self.transactions.insert(Arc::clone(&id), transaction);
        let Some(markers) = markers else { return };
        let needs_no_markers = partitions.is_empty();
        self.missing_markers.insert(Arc::clone(&id), partitions);
        if needs_no_markers {
            self.complete(now, &id);
        } else {
            self.outputs.push_back(Output::WriteMarkers {
                transactional_id: id,
                markers,
            });
        }
    }

    /// Reports that `partitions` have their marker, or were deleted. `producer` is the producer id and epoch
    /// of the markers: reports about an earlier transaction are ignored.
    pub fn markers_written(
        &mut self,
        now: Now,
        transactional_id: &Arc<str>,
        producer: Producer,
        partitions: &[TopicPartition],
    ) {
        let is_current = |current: &Transaction| current.producer == producer;
        if !self
            .transactions
            .get(transactional_id)
            .is_some_and(is_current)
        {
            return;
        }
        if let Some(missing) = self.missing_markers.get_mut(transactional_id)
            && !missing.is_empty()
        {
            for partition in partitions {
                missing.remove(partition);
            }
            if missing.is_empty() {
                self.complete(now, transactional_id);
            }
        }
    }

    fn complete(&mut self, now: Now, id: &Arc<str>) {
        if let Some(current) = self.transactions.get(id) {
            let next = current.completed(now.wall);
            self.append(now, vec![(Arc::clone(id), Some(next))], None);
        }
    }

    /// Reports that the records of `write` are not in the log. The waiting request is refused with `code`.
    pub fn failed(&mut self, now: Now, write: WriteId, code: ErrorCode) {
        let Some(PendingWrite {
            changes, waiting, ..
        }) = self.writes.remove(&write)
        else {
            return;
        };
        self.refuse(waiting, code);
        for (id, _) in changes {
            self.pending_ids.remove(&id);
            if self
                .missing_markers
                .get(&id)
                .is_some_and(BTreeSet::is_empty)
            {
                let retry = now.mono + COMPLETION_RETRY;
                self.completion_retry.get_or_insert(retry);
            }
        }
    }

    /// Refuses requests that have waited too long for a commit, aborts transactions that have timed out,
    /// and deletes expired transactional ids.
    pub fn tick(&mut self, now: Now) {
        let is_late =
            |write: &&mut PendingWrite| write.waiting.is_some() && write.deadline <= now.mono;
        let late = self.writes.values_mut().filter(is_late);
        let late: Vec<_> = late.map(|write| write.waiting.take()).collect();
        for waiting in late {
            self.refuse(waiting, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        let is_due = |due: &mut Mono| *due <= now.mono;
        if self.completion_retry.take_if(is_due).is_some() {
            let written = self
                .missing_markers
                .iter()
                .filter(|(_, left)| left.is_empty());
            let failed = written.filter(|(id, _)| !self.pending_ids.contains(*id));
            let failed: Vec<_> = failed.map(|(id, _)| Arc::clone(id)).collect();
            for id in failed {
                self.complete(now, &id);
            }
        }
        if self.timeout_check.take_if(is_due).is_some() {
            self.abort_timed_out(now);
        }
        if self.expiration_check.take_if(is_due).is_some() {
            self.expire(now);
        }
    }

    fn abort_timed_out(&mut self, now: Now) {
        let is_open =
            |(_, transaction): &(_, &Transaction)| transaction.state == TransactionState::Ongoing;
        let open: Vec<_> = self
            .transactions
            .iter()
            .filter(is_open)
            .map(|(id, transaction)| (Arc::clone(id), transaction.is_timed_out(now.wall)))
            .collect();
        if !open.is_empty() {
            self.timeout_check = Some(now.mono + self.config.timeout_check_interval);
        }
        for (id, is_timed_out) in open {
            if is_timed_out && !self.pending_ids.contains(&id) {
                self.tally.timeouts += 1;
                self.abort(now, &id, None);
            }
        }
    }

    fn expire(&mut self, now: Now) {
        if !self.transactions.is_empty() {
            self.expiration_check = Some(now.mono + self.config.expiration_check_interval);
        }
        let oldest = now.wall.0.saturating_sub(self.config.id_expiration_ms);
        let is_expired = |(id, transaction): &(&Arc<str>, &Transaction)| {
            let is_open =
                transaction.state == TransactionState::Ongoing || transaction.state.is_prepared();
            !is_open && transaction.updated.0 <= oldest && !self.pending_ids.contains(*id)
        };
        let all = self.transactions.iter();
        let expired: Vec<_> = all
            .filter(is_expired)
            .map(|(id, _)| (Arc::clone(id), None))
            .collect();
        let mut batch = Vec::new();
        let mut size = 0;
        for change in expired {
            size += change.0.len();
            batch.push(change);
            if size >= TOMBSTONES_SIZE {
                size = 0;
                self.append(now, std::mem::take(&mut batch), None);
            }
        }
        if !batch.is_empty() {
            self.append(now, batch, None);
        }
    }

    /// When [`tick`](Self::tick) must be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let waiting = self.writes.values().find(|write| write.waiting.is_some());
        let checks = [
            waiting.map(|write| write.deadline),
            self.completion_retry,
            self.timeout_check,
            self.expiration_check,
        ];
        checks.into_iter().flatten().min()
    }

    /// Takes the oldest output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Stops the coordinator, when the broker no longer leads the partition: refuses all waiting and all
    /// later requests with `NOT_COORDINATOR`.
    pub fn unload(&mut self) {
        let writes = std::mem::take(&mut self.writes);
        // Appends and markers that were not taken yet are dropped: another broker is the coordinator now.
        self.outputs
            .retain(|output| matches!(output, Output::Reply { .. }));
        for write in writes.into_values() {
            self.refuse(write.waiting, ErrorCode::NOT_COORDINATOR);
        }
        *self = Self {
            phase: Phase::Unloaded,
            last_write: self.last_write,
            outputs: std::mem::take(&mut self.outputs),
            ..Self::new(self.config.clone(), self.version)
        };
    }

    /// Panics when an invariant is broken. For tests and simulation.
    pub fn check_invariants(&self) {
        let changes = self.writes.values().flat_map(|write| &write.changes);
        let ids: Vec<_> = changes.map(|(id, _)| id).collect();
        assert!(ids.iter().all(|id| self.pending_ids.contains(*id)));
        assert_eq!(
            ids.len(),
            self.pending_ids.len(),
            "one append per transactional id (C1)"
        );
        if self.phase != Phase::Active {
            return;
        }
        for (id, transaction) in &self.transactions {
            let missing = self.missing_markers.get(id);
            assert_eq!(missing.is_some(), transaction.state.is_prepared());
            if missing.is_some_and(BTreeSet::is_empty) {
                assert!(self.pending_ids.contains(id) || self.completion_retry.is_some());
            }
        }
    }
}
