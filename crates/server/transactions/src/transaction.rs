//! The state of one transactional id, and the rules by which requests change it.
//!
//! Responsible for what a request does to a transactional id, and for the error codes. Not responsible
//! for appending the new state, nor for sending the answer.
//!
//! T1  a request leads to a new [`Transaction`] and leaves the old one as it is, since the new state
//!     applies only once its record is committed
//! T2  once a transaction is prepared to commit, it is never aborted, and the other way round
//! T3  with `transaction.version` 2, each transaction of a producer has its own epoch, so that a delayed
//!     request cannot change a later transaction
//!
//! Spec: KIP-98, KIP-360, KIP-588, KIP-890; the answers of Apache Kafka 4.3.1 in `tests/recorded`.

use std::{borrow::Cow, collections::BTreeSet, fmt, sync::Arc};

use ottla_protocol::{
    EncodeError,
    messages::{TransactionLogValue, transaction_log_value::PartitionsSchema},
    transaction::TransactionValue,
};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition, WallMs};

/// A producer id, and the epoch that tells its users apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Producer {
    /// The id.
    pub id: ProducerId,
    /// The epoch.
    pub epoch: ProducerEpoch,
}

/// A level of the feature `transaction.version`: 0, 1 (records in the flexible format), or 2 (each
/// transaction has an epoch of its own, KIP-890).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// Whether the epoch rises with each transaction.
    #[must_use]
    pub const fn bumps_epoch(self) -> bool {
        self.0 >= 2
    }

    /// The version at which the values of `__transaction_state` are encoded.
    const fn record_version(self) -> i16 {
        if self.0 >= 1 { 1 } else { 0 }
    }
}

/// State of a transactional id. The numbers are those of its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum TransactionState {
    /// The producer was initialized, and has not begun a transaction since.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The transaction will be committed. Commit markers are being written to its partitions.
    PrepareCommit,
    /// The transaction will be aborted. Abort markers are being written to its partitions.
    PrepareAbort,
    /// The last transaction was committed, and all its markers are written.
    CompleteCommit,
    /// The last transaction was aborted, and all its markers are written.
    CompleteAbort,
}

impl TransactionState {
    /// All states, in the order of their numbers in the log.
    pub const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// The name that Kafka's protocol uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }

    /// Whether markers are being written.
    #[must_use]
    pub const fn is_prepared(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// Whether this is the prepared or complete state of a commit.
    const fn is_commit(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::CompleteCommit)
    }
}

impl fmt::Display for TransactionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A transactional id's producer, and its current or last transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The producer that owns the transactional id. Requests with an older epoch are refused.
    pub producer: Producer,
    /// The state.
    pub state: TransactionState,
    /// How long a transaction may stay open, in milliseconds.
    pub timeout_ms: i32,
    /// The partitions that belong to the transaction; none in the complete states.
    pub partitions: BTreeSet<TopicPartition>,
    /// When the transaction began; `NONE` in the state [`Empty`](TransactionState::Empty).
    pub started: WallMs,
    /// When the last record was written for the transactional id.
    pub updated: WallMs,
    /// The level of `transaction.version` that the producer's last request implied.
    pub version: TransactionVersion,
    /// The producer id before the last change. It differs from the current one if that change replaced it.
    previous_id: ProducerId,
    /// The producer id that replaces the current one when the transaction is complete; `NONE` to keep it.
    next_id: ProducerId,
    /// The epoch that the producer had before the current one. A producer that still has it did not get
    /// the answer with the new epoch, and may ask again. This epoch is not in the record, so a new
    /// coordinator fences such a producer.
    last_epoch: ProducerEpoch,
}

/// The highest epoch that a producer is given. The one above it is kept to fence that producer.
const LAST_EPOCH: ProducerEpoch = ProducerEpoch(i16::MAX - 1);

/// The effect of an accepted request on a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The transactional id changes to this state once the record is committed.
    To(Transaction),
    /// The request was already carried out, or only reads.
    Unchanged,
}

/// Why a request was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// The error code for the client.
    Code(ErrorCode),
    /// The producer needs a new id, and the request came without an unused one.
    NeedsProducerId,
    /// The ongoing transaction has to be aborted before a new producer is initialized.
    Ongoing,
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Self {
        Self::Code(code)
    }
}

impl Transaction {
    /// The first state of a transactional id.
    pub(crate) const fn new(now: WallMs, id: ProducerId, timeout_ms: i32) -> Self {
        Self {
            producer: Producer {
                id,
                epoch: ProducerEpoch(0),
            },
            state: TransactionState::Empty,
            timeout_ms,
            partitions: BTreeSet::new(),
            started: WallMs::NONE,
            updated: now,
            version: TransactionVersion(0),
            previous_id: id,
            next_id: ProducerId::NONE,
            last_epoch: ProducerEpoch::NONE,
        }
    }

    /// A copy with another state.
    fn with_state(&self, now: WallMs, state: TransactionState) -> Self {
        Self {
            state,
            updated: now,
            previous_id: self.producer.id,
            next_id: ProducerId::NONE,
            ..self.clone()
        }
    }

    /// Gives the transactional id to the producer that asks, with a new epoch. `expected` is the id and
    /// epoch that this producer already has, if any (KIP-360).
    pub(crate) fn initialize(
        &self,
        now: WallMs,
        timeout_ms: i32,
        expected: Option<Producer>,
        unused_id: Option<ProducerId>,
    ) -> Result<Self, Refusal> {
        expected.map_or(Ok(()), |given| self.check_not_early(given))?;
        let is_known = |given: Producer| {
            given.id == self.producer.id
                || (given.id == self.previous_id && given.epoch >= LAST_EPOCH)
        };
        if expected.is_some_and(|given| !is_known(given)) {
            return Err(ErrorCode::PRODUCER_FENCED.into());
        }
        match self.state {
            TransactionState::Ongoing => return Err(Refusal::Ongoing),
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                return Err(ErrorCode::CONCURRENT_TRANSACTIONS.into());
            }
            TransactionState::Empty
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort => {}
        }
        let is_current = expected.is_none_or(|given| given == self.producer);
        let is_repeated = self.last_epoch != ProducerEpoch::NONE
            && expected.is_some_and(|given| given.epoch == self.last_epoch);
        if !is_current && !is_repeated {
            return Err(ErrorCode::PRODUCER_FENCED.into());
        }
        let mut next = self.with_state(now, TransactionState::Empty);
        next.timeout_ms = timeout_ms;
        next.partitions = BTreeSet::new();
        next.started = WallMs::NONE;
        let given_epoch = expected.map_or(ProducerEpoch::NONE, |given| given.epoch);
        if self.producer.epoch >= LAST_EPOCH {
            let id = unused_id.ok_or(Refusal::NeedsProducerId)?;
            next.producer = Producer {
                id,
                epoch: ProducerEpoch(0),
            };
            next.last_epoch = given_epoch;
        } else if is_current {
            next.producer.epoch = next_epoch(self.producer.epoch);
            next.last_epoch = given_epoch;
        }
        Ok(next)
    }

    /// Makes a producer wait that was given a new id at the end of its last epoch. That id applies once the markers are written.
    fn check_not_early(&self, producer: Producer) -> Result<(), ErrorCode> {
        if self.state.is_prepared()
            && self.next_id != ProducerId::NONE
            && producer.id == self.next_id
        {
            return Err(ErrorCode::CONCURRENT_TRANSACTIONS);
        }
        Ok(())
    }

    /// Checks that `producer` owns the transactional id, and that no markers are being written.
    fn check_producer(&self, producer: Producer) -> Result<(), ErrorCode> {
        self.check_not_early(producer)?;
        if producer.id != self.producer.id {
            Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
        } else if producer.epoch != self.producer.epoch {
            Err(ErrorCode::PRODUCER_FENCED)
        } else if self.state.is_prepared() {
            Err(ErrorCode::CONCURRENT_TRANSACTIONS)
        } else {
            Ok(())
        }
    }

    /// Returns which of `partitions` do not belong to the transaction of `producer`.
    pub(crate) fn missing_partitions(
        &self,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Result<Vec<TopicPartition>, ErrorCode> {
        self.check_producer(producer)?;
        let absent = partitions
            .iter()
            .filter(|partition| !self.partitions.contains(partition));
        Ok(absent.cloned().collect())
    }

    /// Adds partitions to the transaction of `producer`, and begins one if none is open.
    pub(crate) fn add_partitions(
        &self,
        now: WallMs,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
    ) -> Result<Step, Refusal> {
        let absent = self.missing_partitions(producer, partitions)?;
        let is_open = self.state == TransactionState::Ongoing;
        // Without a new epoch for each transaction, a deposed coordinator could take the producer's next transaction
        // for the one that it knows. So the state is written again, which only the current coordinator can commit.
        if is_open && absent.is_empty() && version.bumps_epoch() {
            return Ok(Step::Unchanged);
        }
        let mut next = self.with_state(now, TransactionState::Ongoing);
        next.partitions.extend(absent);
        next.version = version;
        if !is_open {
            next.started = now;
        }
        Ok(Step::To(next))
    }

    /// Commits or aborts the transaction of `producer`.
    pub(crate) fn end(
        &self,
        now: WallMs,
        producer: Producer,
        commit: bool,
        version: TransactionVersion,
        unused_id: Option<ProducerId>,
    ) -> Result<Step, Refusal> {
        self.check_not_early(producer)?;
        // The first request gave the producer a new epoch. If the answer was lost, the producer sends the
        // request again with the old epoch.
        let is_repeated = version.bumps_epoch() && self.replaced(producer);
        if !is_repeated {
            if producer.id != self.producer.id {
                return Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING.into());
            }
            if producer.epoch != self.producer.epoch {
                return Err(ErrorCode::PRODUCER_FENCED.into());
            }
        }
        let is_same_outcome = self.state.is_commit() == commit;
        match self.state {
            TransactionState::Empty | TransactionState::Ongoing if is_repeated => {
                Err(ErrorCode::PRODUCER_FENCED.into())
            }
            TransactionState::Ongoing => self.prepare(now, commit, version, unused_id),
            TransactionState::PrepareCommit | TransactionState::PrepareAbort
                if is_same_outcome || (version.bumps_epoch() && !is_repeated) =>
            {
                Err(ErrorCode::CONCURRENT_TRANSACTIONS.into())
            }
            // The coordinator aborted the transaction with the highest epoch: there is none left to return.
            TransactionState::CompleteCommit | TransactionState::CompleteAbort
                if is_repeated && self.producer.epoch > LAST_EPOCH =>
            {
                Err(ErrorCode::PRODUCER_FENCED.into())
            }
            TransactionState::CompleteCommit | TransactionState::CompleteAbort
                if is_same_outcome && is_repeated =>
            {
                Ok(Step::Unchanged)
            }
            // The request may be for a later transaction that a deposed coordinator does not know. So the state is
            // written again, as in `add_partitions`.
            TransactionState::CompleteCommit | TransactionState::CompleteAbort
                if is_same_outcome && !version.bumps_epoch() =>
            {
                Ok(Step::To(self.clone()))
            }
            // The producer aborts, but no partition was added. Its batches may still arrive at a partition:
            // the new epoch fences them.
            TransactionState::Empty
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
                if version.bumps_epoch() && !is_repeated && !commit =>
            {
                self.prepare(now, commit, version, unused_id)
            }
            TransactionState::Empty
            | TransactionState::PrepareCommit
            | TransactionState::PrepareAbort
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort => Err(ErrorCode::INVALID_TXN_STATE.into()),
        }
    }

    /// Whether the current producer id and epoch directly replaced those of `producer`.
    fn replaced(&self, producer: Producer) -> bool {
        let by_epoch = producer.id == self.producer.id
            && producer.epoch != self.producer.epoch
            && next_epoch(producer.epoch) == self.producer.epoch;
        let by_id = producer.id == self.previous_id
            && producer.id != self.producer.id
            && producer.epoch >= LAST_EPOCH;
        by_epoch || by_id
    }

    fn prepare(
        &self,
        now: WallMs,
        commit: bool,
        version: TransactionVersion,
        unused_id: Option<ProducerId>,
    ) -> Result<Step, Refusal> {
        let mut next = if version.bumps_epoch() {
            self.with_next_epoch(now)
        } else {
            self.with_state(now, TransactionState::PrepareAbort)
        };
        if commit {
            next.state = TransactionState::PrepareCommit;
        }
        next.version = version;
        if version.bumps_epoch() && self.producer.epoch >= LAST_EPOCH {
            next.next_id = unused_id.ok_or(Refusal::NeedsProducerId)?;
        }
        Ok(Step::To(next))
    }

    /// Aborts the transaction without its producer, whose later requests are refused. `version` is the
    /// cluster's level of `transaction.version`.
    pub(crate) fn abort_and_fence(&self, now: WallMs, version: TransactionVersion) -> Self {
        Self {
            version,
            ..self.with_next_epoch(now)
        }
    }

    /// Prepares an abort with the next epoch. The markers carry that epoch, so that partitions refuse
    /// later batches with the old one.
    fn with_next_epoch(&self, now: WallMs) -> Self {
        let mut next = self.with_state(now, TransactionState::PrepareAbort);
        next.producer.epoch = next_epoch(self.producer.epoch);
        next.last_epoch = self.producer.epoch;
        if self.state != TransactionState::Ongoing {
            next.started = now;
        }
        next
    }

    /// Completes the transaction, whose markers are all written.
    pub(crate) fn completed(&self, now: WallMs) -> Self {
        let state = if self.state.is_commit() {
            TransactionState::CompleteCommit
        } else {
            TransactionState::CompleteAbort
        };
        let mut next = self.with_state(now, state);
        next.producer = self.next_producer();
        next.partitions = BTreeSet::new();
        next
    }

    /// The id and epoch with which the producer begins its next transaction.
    pub(crate) fn next_producer(&self) -> Producer {
        if self.next_id == ProducerId::NONE {
            self.producer
        } else {
            Producer {
                id: self.next_id,
                epoch: ProducerEpoch(0),
            }
        }
    }

    /// Whether the transaction has been open for longer than its timeout.
    pub(crate) const fn is_timed_out(&self, now: WallMs) -> bool {
        matches!(self.state, TransactionState::Ongoing)
            && self.started.0.saturating_add(self.timeout_ms as i64) < now.0
    }

    /// Encodes the value of the record in `__transaction_state`. `version` is the cluster's level of
    /// `transaction.version`.
    ///
    /// # Errors
    /// If a string is longer than its length field can express.
    pub(crate) fn encode(&self, version: TransactionVersion) -> Result<Vec<u8>, EncodeError> {
        let version = version.record_version();
        let mut value = TransactionLogValue {
            producer_id: self.producer.id.0,
            producer_epoch: self.producer.epoch.0,
            transaction_timeout_ms: self.timeout_ms,
            transaction_status: self.state as i8,
            transaction_partitions: (self.state != TransactionState::Empty).then(|| self.topics()),
            transaction_last_update_timestamp_ms: self.updated.0,
            transaction_start_timestamp_ms: self.started.0,
            ..TransactionLogValue::default()
        };
        if version >= 1 {
            value.previous_producer_id = self.previous_id.0;
            value.next_producer_id = self.next_id.0;
            value.client_transaction_version = self.version.0;
        }
        TransactionValue::TransactionLog(value).encode(version)
    }

    fn topics(&self) -> Vec<PartitionsSchema<'_>> {
        let mut topics: Vec<PartitionsSchema<'_>> = Vec::new();
        for partition in &self.partitions {
            let index = partition.partition.0;
            match topics.last_mut() {
                Some(last) if *last.topic == *partition.topic => last.partition_ids.push(index),
                _ => topics.push(PartitionsSchema {
                    topic: Cow::Borrowed(&partition.topic),
                    partition_ids: vec![index],
                    ..PartitionsSchema::default()
                }),
            }
        }
        topics
    }

    /// Reads the value of a record; `None` if its state is unknown.
    pub(crate) fn decode(value: &TransactionLogValue<'_>) -> Option<Self> {
        let state = usize::try_from(value.transaction_status).ok()?;
        let topics = value.transaction_partitions.iter().flatten();
        let partitions = topics.flat_map(|topic| {
            let name: Arc<str> = topic.topic.as_ref().into();
            let ids = topic.partition_ids.iter();
            ids.map(move |index| TopicPartition::new(Arc::clone(&name), *index))
        });
        Some(Self {
            producer: Producer {
                id: ProducerId(value.producer_id),
                epoch: ProducerEpoch(value.producer_epoch),
            },
            state: *TransactionState::ALL.get(state)?,
            timeout_ms: value.transaction_timeout_ms,
            partitions: partitions.collect(),
            started: WallMs(value.transaction_start_timestamp_ms),
            updated: WallMs(value.transaction_last_update_timestamp_ms),
            version: TransactionVersion(value.client_transaction_version),
            previous_id: ProducerId(value.previous_producer_id),
            next_id: ProducerId(value.next_producer_id),
            last_epoch: ProducerEpoch::NONE,
        })
    }
}

const fn next_epoch(epoch: ProducerEpoch) -> ProducerEpoch {
    ProducerEpoch(epoch.0.saturating_add(1))
}
