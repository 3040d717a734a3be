//! The transactions of one waiting partition.

use std::{sync::Arc, time::Duration};

use ottla_client::{
    Connector, Isolation, ProducerConfig, TransactionConfig,
    relay::{BatchProducer, Context as _, Failure, PreparedBatch},
};
use ottla_records::Compression;
use ottla_types::{TopicPartition, extensions::names::DELIVERY_TRANSACTION};

use crate::{Identity, Position, Replica, Result, copies, log};

/// The longest time for which a transaction of a failed broker holds up the target's consumers, if no new leader ends it.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(20);

/// A producer that has fenced all earlier ones of the partition.
#[derive(Debug)]
pub(crate) struct Writer {
    producer: BatchProducer,
    waiting: TopicPartition,
    pub(crate) target: TopicPartition,
    is_in_transaction: bool,
}

impl Writer {
    /// Returns when the last transaction of the partition has ended.
    pub(crate) async fn open(
        connector: &Connector,
        identity: &Identity,
        target: &Arc<str>,
        max_timeout: Duration,
    ) -> Result<Self> {
        let (waiting, index) = (identity.partition.clone(), identity.partition.partition.0);
        let id = format!("{DELIVERY_TRANSACTION}{}-{index}", identity.topic_id);
        let mut transactions = TransactionConfig::new(id);
        transactions.timeout = TRANSACTION_TIMEOUT.min(max_timeout);
        let config = ProducerConfig {
            max_block: TRANSACTION_TIMEOUT,
            ..ProducerConfig::default()
        };
        let mut producer = BatchProducer::new(connector.clone(), config, Some(transactions));
        producer.init().await.context("begin a transaction")?;
        let topics = vec![Arc::clone(&waiting.topic), Arc::clone(target)];
        producer
            .metadata(topics)
            .await
            .context("find the leaders")?;
        Ok(Self {
            producer,
            waiting,
            target: TopicPartition::new(Arc::clone(target), index),
            is_in_transaction: false,
        })
    }

    /// Begins a transaction with the encoded `position`, and returns its offset.
    pub(crate) async fn write_position(&mut self, position: &[u8], now_ms: i64) -> Result<i64> {
        let batch = copies::prepare(Position::batch(position, now_ms), Compression::None)?;
        let offsets = self.write(self.waiting.clone(), vec![batch]).await;
        Ok(offsets.context("store the position")?.pop().unwrap_or(-1))
    }

    /// Adds the copies of the records to the transaction.
    pub(crate) async fn write_copies(&mut self, batches: Vec<PreparedBatch>) -> Result<()> {
        self.write(self.target.clone(), batches).await.map(drop)
    }

    async fn write(
        &mut self,
        partition: TopicPartition,
        batches: Vec<PreparedBatch>,
    ) -> Result<Vec<i64>> {
        self.is_in_transaction = true;
        let written = self.producer.write(&[(partition, batches)]).await;
        let written = written
            .map_err(|it| Failure::of(it.cause))?
            .pop()
            .unwrap_or_default();
        written
            .error
            .map_or(Ok(written.offsets), |it| Err(Failure::of(it)))
    }

    pub(crate) async fn commit(&mut self) -> Result<()> {
        self.producer
            .commit()
            .await
            .context("commit the transaction")?;
        self.is_in_transaction = false;
        Ok(())
    }

    /// Ends the open transaction, so that the target's consumers do not wait for its timeout.
    pub(crate) async fn close(mut self) -> Result<()> {
        match self.is_in_transaction {
            true => self.producer.init().await.context("end the transaction"),
            false => Ok(()),
        }
    }
}

/// Checks that the local log has `position` at `offset`, below its high watermark (V3). This broker was then the leader
/// when it read the previous position.
pub(crate) fn check_local(replica: &dyn Replica, position: &[u8], offset: i64) -> Result<()> {
    let (extent, mut is_found) = (replica.extent()?, false);
    if (extent.start..extent.committed).contains(&offset) {
        log::read(replica, offset, 1, Isolation::ReadUncommitted, |found| {
            is_found |= found.offset() == offset && found.record.value == Some(position);
            Ok(())
        })?;
    }
    let failure = || Failure::new("Another broker has become the leader.");
    is_found.then_some(()).ok_or_else(failure)
}
