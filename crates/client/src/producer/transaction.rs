//! Transactions (KIP-98, KIP-447), in transaction versions 1 and 2 (KIP-890).
//!
//! Each call can be repeated after a timeout or after its future was dropped: the [`Phase`] records
//! how far it got.

pub(super) mod requests;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};
use tokio::{
    sync::Mutex,
    time::{Instant, timeout_at},
};

use super::{
    Acks, Producer, ProducerConfig, Shared,
    accumulator::Accumulator,
    transaction_state::{Phase, ProducerTransaction},
};
use crate::{
    ClientError, Cluster, Connector, GroupMetadata, OffsetAndMetadata, TransactionError,
    TransactionErrorKind, clock,
    coordinator::{Coordinator, millis},
};
use requests::Requests;

/// The settings of a transactional producer.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TransactionConfig {
    /// `transactional.id`: the name of the producer across restarts. Only its latest instance can
    /// write.
    pub transactional_id: String,
    /// `transaction.timeout.ms`: the coordinator aborts transactions that are open for longer.
    /// Default: 60 s.
    pub timeout: Duration,
    /// Whether to use transaction version 2 (KIP-890) if the cluster has enabled it when the
    /// producer is initialized. Default: true.
    pub allow_version_2: bool,
}

impl TransactionConfig {
    /// The default settings for `transactional_id`.
    #[must_use]
    pub fn new(transactional_id: impl Into<String>) -> Self {
        Self {
            transactional_id: transactional_id.into(),
            timeout: Duration::from_secs(60),
            allow_version_2: true,
        }
    }
}

/// The coordinators of a transactional producer.
pub(super) struct Transactions {
    pub(super) config: TransactionConfig,
    coordinator: Coordinator,
    /// The coordinator of the last group that offsets were sent for. The lock is held throughout
    /// each transactional call, so that they run one at a time.
    calls: Mutex<Option<Coordinator>>,
    /// Held while the sender adds partitions, which an abort must not overtake.
    adding: Mutex<()>,
}

impl Transactions {
    pub(super) fn new(cluster: &Arc<Cluster>, config: TransactionConfig) -> Self {
        Self {
            coordinator: Coordinator::of_transactions(cluster, &config.transactional_id),
            config,
            calls: Mutex::new(None),
            adding: Mutex::new(()),
        }
    }

    fn requests(&self, transaction: &ProducerTransaction, deadline: Instant) -> Requests<'_> {
        let none = (ProducerId::NONE, ProducerEpoch::NONE);
        Requests {
            coordinator: &self.coordinator,
            identity: transaction.identity.unwrap_or(none),
            is_version_2: transaction.is_version_2,
            deadline,
        }
    }

    /// Makes one attempt to add `partitions` to the transaction (version 1). A permanent error fails
    /// the transaction; after a transient one, the sender asks again until the batches expire.
    pub(super) async fn add_partitions(&self, shared: &Shared, partitions: &[TopicPartition]) {
        let _adding = self.adding.lock().await;
        let deadline = clock::after(shared.cluster.config().request_timeout);
        let requests = shared.accumulator.with_transaction(|transaction| {
            transaction.check(&[Phase::Open, Phase::Flushing]).ok()?;
            transaction.is_started = true;
            Some(self.requests(transaction, deadline))
        });
        let Some(requests) = requests else {
            return;
        };
        match requests.add_partitions(partitions).await {
            Ok(()) => shared.accumulator.mark_added(partitions),
            // The deadline of this attempt does not limit the next one.
            Err(error) if error.is_transient() => {
                drop(self.coordinator.back_off(error, deadline).await);
            }
            Err(error) => shared.accumulator.fail_transaction(&error),
        }
    }
}

impl Producer {
    /// A producer that writes records in transactions. Must be called within a Tokio runtime.
    ///
    /// Each transactional call takes up to `max.block.ms`. Its error says how to go on.
    ///
    /// ```no_run
    /// use ottla_client::{
    ///     ProduceRecord, Producer, ProducerConfig, TransactionConfig, TransactionErrorKind,
    /// };
    ///
    /// # async fn example(client: ottla_client::ClientConfig) -> Result<(), Box<dyn std::error::Error>> {
    /// let transactions = TransactionConfig::new("payments-1");
    /// let producer = Producer::transactional(client, ProducerConfig::default(), transactions)?;
    /// producer.init_transactions().await?;
    /// producer.begin_transaction()?;
    /// for topic in ["debits", "credits"] {
    ///     let record = ProduceRecord { topic, value: Some(b"10"), ..ProduceRecord::default() };
    ///     producer.send(&record).await?;
    /// }
    /// while let Err(error) = producer.commit_transaction().await {
    ///     match error.kind {
    ///         TransactionErrorKind::Retriable => continue,
    ///         TransactionErrorKind::Abortable => producer.abort_transaction().await?,
    ///         _ => {}
    ///     }
    ///     return Err(error.into());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError::Config`] if the transactional id is empty, or unless `config` is idempotent
    /// with [`Acks::All`].
    pub fn transactional(
        client: impl Into<Connector>,
        config: ProducerConfig,
        transactions: TransactionConfig,
    ) -> Result<Self, ClientError> {
        let fault = if transactions.transactional_id.is_empty() {
            "Invalid value  for configuration transactional.id: String must be non-empty"
        } else if !config.idempotent || config.acks != Acks::All {
            "Cannot set a transactional.id without also enabling idempotence."
        } else {
            return Ok(Self::start(client.into(), config, Some(transactions)));
        };
        Err(ClientError::Config(fault.into()))
    }

    /// Fences earlier producers with the same transactional id, and waits until their open
    /// transaction is completed or aborted. Call it once, before the first transaction.
    ///
    /// # Errors
    /// A retriable or fatal error.
    pub async fn init_transactions(&self) -> Result<(), TransactionError> {
        let (transactions, accumulator, deadline) = self.context()?;
        let _call = transactions.calls.lock().await;
        let requests = accumulator.with_transaction(|transaction| {
            transaction.check(&[Phase::Uninitialized])?;
            Ok(transactions.requests(transaction, deadline))
        })?;
        let failed = |cause| self.record(TransactionError::of_recovery(cause));
        let config = &transactions.config;
        let is_version_2 =
            config.allow_version_2 && requests.has_version_2().await.map_err(failed)?;
        let identity = requests
            .init(millis(config.timeout))
            .await
            .map_err(failed)?;
        accumulator.with_transaction(|transaction| transaction.is_version_2 = is_version_2);
        accumulator.start_afresh(identity);
        Ok(())
    }

    /// Begins a transaction. It holds all records that are sent until it is committed or aborted.
    /// If one of them fails, also in [`send`](Self::send) itself, the transaction must be aborted.
    ///
    /// # Errors
    /// If transactions are not initialized, the last one has not ended, or an error was fatal.
    pub fn begin_transaction(&self) -> Result<(), TransactionError> {
        let (_, accumulator, _) = self.context()?;
        accumulator.with_transaction(|transaction| {
            transaction.check(&[Phase::Ready])?;
            transaction.phase = Phase::Open;
            Ok(())
        })
    }

    /// Adds a consumer's `offsets` to the transaction: they are committed if and only if it is.
    /// Pass [`Consumer::positions`](crate::Consumer::positions) and
    /// [`Consumer::group_metadata`](crate::Consumer::group_metadata), and turn automatic commits off.
    ///
    /// # Errors
    /// An abortable error, for example after a rebalance or a timeout, or a fatal one.
    pub async fn send_offsets_to_transaction(
        &self,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
        member: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        let (transactions, accumulator, deadline) = self.context()?;
        let mut group = transactions.calls.lock().await;
        let requests = accumulator.with_transaction(|transaction| {
            check_offsets_sent(transaction);
            transaction.check(&[Phase::Open])?;
            transaction.is_started |= !offsets.is_empty();
            transaction.is_sending_offsets = !offsets.is_empty();
            Ok(transactions.requests(transaction, deadline))
        })?;
        if offsets.is_empty() {
            return Ok(());
        }
        group.take_if(|known| known.key() != member.group_id);
        let cluster = &self.shared.cluster;
        let group = group.get_or_insert_with(|| Coordinator::of_group(cluster, &member.group_id));
        let result = requests.add_offsets(group, member, offsets).await;
        let result = result.map_err(|cause| self.record(TransactionError::of_write(cause)));
        accumulator.with_transaction(|transaction| transaction.is_sending_offsets = false);
        result
    }

    /// Waits until all records of the transaction are written, then commits it.
    ///
    /// # Errors
    /// An abortable error only if the transaction is certain not to be committed. After a retriable
    /// error, repeat the call. See [`TransactionError::is_outcome_unknown`].
    pub async fn commit_transaction(&self) -> Result<(), TransactionError> {
        let (transactions, accumulator, deadline) = self.context()?;
        let _call = transactions.calls.lock().await;
        accumulator.with_transaction(|transaction| {
            check_offsets_sent(transaction);
            transaction.check(&[Phase::Open, Phase::Flushing, Phase::Committing])?;
            if transaction.phase == Phase::Open {
                transaction.phase = Phase::Flushing;
            }
            Ok(())
        })?;
        self.settle_batches(deadline).await?;
        let (requests, is_started) = accumulator.with_transaction(|transaction| {
            transaction.check(&[Phase::Flushing, Phase::Committing])?;
            transaction.phase = Phase::Committing;
            Ok((
                transactions.requests(transaction, deadline),
                transaction.is_started,
            ))
        })?;
        if !is_started {
            accumulator.start_afresh(requests.identity);
            return Ok(());
        }
        let cause = loop {
            let was_in_doubt = accumulator.with_transaction(|transaction| transaction.is_in_doubt);
            let on_send =
                || accumulator.with_transaction(|transaction| transaction.is_in_doubt = true);
            let cause = match requests.end(true, on_send).await {
                Ok(identity) => {
                    accumulator.start_afresh(identity);
                    return Ok(());
                }
                Err(cause) => cause,
            };
            if is_refusal(&cause) {
                accumulator.with_transaction(|transaction| transaction.is_in_doubt = was_in_doubt);
            }
            if !cause.is_transient() {
                break cause;
            }
            if let Err(timeout) = transactions.coordinator.back_off(cause, deadline).await {
                break timeout;
            }
        };
        let is_in_doubt = accumulator.with_transaction(|transaction| transaction.is_in_doubt);
        Err(self.record(TransactionError::of_commit(cause, is_in_doubt)))
    }

    /// Aborts the transaction. Its records that have not been sent fail. A consumer whose records
    /// it held has to [go back](crate::Consumer::seek_to_committed).
    ///
    /// # Errors
    /// A retriable or fatal error. [`TransactionErrorKind::InvalidState`] while a commit may have
    /// taken effect.
    pub async fn abort_transaction(&self) -> Result<(), TransactionError> {
        let (transactions, accumulator, deadline) = self.context()?;
        let _call = transactions.calls.lock().await;
        accumulator.with_transaction(|transaction| {
            transaction.check_not_fatal()?;
            if transaction.phase != Phase::Committing || transaction.is_in_doubt {
                transaction.check_phase(&[
                    Phase::Open,
                    Phase::Flushing,
                    Phase::Aborting,
                    Phase::Bumping,
                ])?;
            }
            if transaction.phase != Phase::Bumping {
                transaction.phase = Phase::Aborting;
            }
            let cause = ClientError::Argument("Failing batch since transaction was aborted".into());
            transaction.fail(TransactionError::of_write(cause));
            Ok(())
        })?;
        self.settle_batches(deadline).await?;
        let adding = timeout_at(deadline, transactions.adding.lock()).await;
        drop(adding.map_err(|_| self.still_writing())?);
        let identity = self.end_aborted(transactions, deadline).await;
        let identity =
            identity.map_err(|cause| self.record(TransactionError::of_recovery(cause)))?;
        accumulator.start_afresh(identity);
        Ok(())
    }

    /// Has the coordinator abort the transaction. Returns a new epoch, which fences the requests of
    /// the transaction that are still on their way and lets sequence numbers restart.
    async fn end_aborted(
        &self,
        transactions: &Transactions,
        deadline: Instant,
    ) -> Result<(ProducerId, ProducerEpoch), ClientError> {
        let accumulator = &self.shared.accumulator;
        let (requests, is_started, mut phase) = accumulator.with_transaction(|transaction| {
            let requests = transactions.requests(transaction, deadline);
            (requests, transaction.is_started, transaction.phase)
        });
        if !is_started {
            return Ok(requests.identity);
        }
        while phase == Phase::Aborting {
            match requests.end(false, || ()).await {
                Ok(identity) if requests.is_version_2 => return Ok(identity),
                Ok(_) => phase = Phase::Bumping,
                // Under version 1 this means that nothing was added to the transaction after all.
                Err(error)
                    if error.code() == Some(ErrorCode::INVALID_TXN_STATE)
                        && !requests.is_version_2 =>
                {
                    phase = Phase::Bumping;
                }
                Err(error) if error.is_transient() => {
                    transactions.coordinator.back_off(error, deadline).await?;
                }
                Err(error) => return Err(error),
            }
        }
        accumulator.with_transaction(|transaction| transaction.phase = Phase::Bumping);
        requests.init(millis(transactions.config.timeout)).await
    }

    /// Aborts a transaction that is open when the producer is closed, so that it does not hold up
    /// consumers until its timeout.
    pub(super) async fn abort_if_open(&self) {
        let is_open = self.shared.accumulator.with_transaction(|transaction| {
            let is_over = matches!(transaction.phase, Phase::Uninitialized | Phase::Ready);
            !is_over && !transaction.is_in_doubt && transaction.check_not_fatal().is_ok()
        });
        if is_open && let Err(error) = self.abort_transaction().await {
            self.shared.cluster.config().warn(
                "org.apache.kafka.clients.producer.internals.TransactionManager",
                format_args!("Failed to abort the open transaction: {error}"),
            );
        }
    }

    /// The parts that each transactional call uses, and its deadline.
    fn context(&self) -> Result<(&Transactions, &Accumulator, Instant), TransactionError> {
        let shared = &*self.shared;
        let transactions = shared.transactions.as_ref().ok_or_else(|| {
            TransactionError::invalid_state("The producer has no transactional id.")
        })?;
        let deadline = clock::after(shared.config.max_block);
        Ok((transactions, &shared.accumulator, deadline))
    }

    /// Keeps `error` for later calls, unless it is retriable.
    fn record(&self, error: TransactionError) -> TransactionError {
        if error.kind == TransactionErrorKind::Retriable {
            return error;
        }
        let error = self
            .shared
            .accumulator
            .with_transaction(|transaction| transaction.fail(error));
        self.shared.work.notify_one();
        error
    }

    /// Waits until every batch is written or has failed.
    async fn settle_batches(&self, deadline: Instant) -> Result<(), TransactionError> {
        self.shared.work.notify_one();
        loop {
            let progress = self.shared.progress.notified();
            if self.shared.accumulator.is_empty() {
                return Ok(());
            }
            let waited = timeout_at(deadline, progress).await;
            waited.map_err(|_| self.still_writing())?;
        }
    }

    fn still_writing(&self) -> TransactionError {
        let millis = self.shared.config.max_block.as_millis();
        let text = format!("Records of the transaction are still in flight after {millis} ms.");
        TransactionError::of_recovery(ClientError::Timeout(text.into()))
    }
}

/// Fails the transaction if an earlier call to send offsets was dropped before its end.
fn check_offsets_sent(transaction: &mut ProducerTransaction) {
    if transaction.is_sending_offsets {
        let text = "Sending offsets to the transaction was interrupted.";
        transaction.fail_write(&ClientError::Argument(text.into()));
    }
}

/// Whether `error` proves that a request to commit has had no effect. A coordinator that has moved
/// or timed out may have written the commit all the same.
const fn is_refusal(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::CONCURRENT_TRANSACTIONS
                | ErrorCode::INVALID_TXN_STATE
                | ErrorCode::TRANSACTION_ABORTABLE
                | ErrorCode::PRODUCER_FENCED
                | ErrorCode::INVALID_PRODUCER_EPOCH
                | ErrorCode::INVALID_PRODUCER_ID_MAPPING
                | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        )
    )
}
