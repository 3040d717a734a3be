//! A consume-transform-produce loop. Each input record leads to exactly one committed output record,
//! whichever brokers or processors fail.

use std::{error::Error, ops::ControlFlow, time::Duration};

use ottla_client::{
    AutoOffsetReset, ClientConfig, Consumer, ConsumerConfig, Decompressor, GroupProtocol,
    Isolation, PartitionBatches, ProduceRecord, Producer, ProducerConfig, Subscription,
    TransactionConfig, TransactionError, TransactionErrorKind,
};

pub(crate) type Failure = Box<dyn Error + Send + Sync>;

/// The settings of a processor. Processors with the same `group` share the work.
#[derive(Clone, Debug)]
pub(crate) struct Processor {
    pub(crate) client: ClientConfig,
    pub(crate) input: String,
    pub(crate) output: String,
    pub(crate) group: ConsumerConfig,
    pub(crate) protocol: GroupProtocol,
    pub(crate) transactions: TransactionConfig,
}

impl Processor {
    /// Copies records with their values in upper case, and calls `on_commit` with the partitions of
    /// each transaction. Ends only after a fatal error; a new processor continues where it stopped.
    pub(crate) async fn run(
        self,
        mut on_commit: impl FnMut(&[PartitionBatches]),
    ) -> Result<(), Failure> {
        let config = ProducerConfig::default();
        let producer = Producer::transactional(self.client.clone(), config, self.transactions)?;
        // This ends the transaction that an earlier processor with the same id has left open.
        repeat(|| producer.init_transactions()).await?;

        let config = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            auto_offset_reset: AutoOffsetReset::Earliest,
            auto_commit: None,
            ..self.group
        };
        let mut consumer = Consumer::with_protocol(self.client, config, self.protocol)?;
        consumer.subscribe(Subscription::Topics(vec![self.input.into()]));

        let mut decompressor = Decompressor::new();
        loop {
            // Partitions move only during a poll, and no transaction is open then.
            let polled = consumer.poll(Duration::from_secs(1)).await?;
            if polled.is_empty() {
                continue;
            }
            let results = transform(&polled, &mut decompressor)?;
            producer.begin_transaction()?;
            for (key, value) in &results {
                let record = ProduceRecord {
                    topic: &self.output,
                    key: key.as_deref(),
                    value: value.as_deref(),
                    ..ProduceRecord::default()
                };
                // An error here fails the transaction, so the calls below report it.
                if producer.send(&record).await.is_err() {
                    break;
                }
            }
            let (offsets, member) = (consumer.positions(), consumer.group_metadata()?);
            let outcome = match producer
                .send_offsets_to_transaction(&offsets, &member)
                .await
            {
                Ok(()) => repeat(|| producer.commit_transaction()).await,
                Err(error) => Err(error),
            };
            match outcome {
                Ok(()) => on_commit(&polled),
                Err(error) if error.kind == TransactionErrorKind::Abortable => {
                    eprintln!("aborting a transaction: {error}");
                    repeat(|| producer.abort_transaction()).await?;
                    consumer.seek_to_committed();
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}

type KeyAndValue = (Option<Vec<u8>>, Option<Vec<u8>>);

fn transform(
    polled: &[PartitionBatches],
    decompressor: &mut Decompressor,
) -> Result<Vec<KeyAndValue>, Failure> {
    let mut results = Vec::new();
    for batches in polled {
        batches.for_each(decompressor, |consumed| {
            let key = consumed.record.key.map(<[u8]>::to_vec);
            results.push((key, consumed.record.value.map(<[u8]>::to_ascii_uppercase)));
            ControlFlow::Continue(())
        })?;
    }
    Ok(results)
}

/// Repeats `call` for as long as it times out.
pub(crate) async fn repeat<F: Future<Output = Result<(), TransactionError>>>(
    call: impl Fn() -> F,
) -> Result<(), TransactionError> {
    loop {
        match call().await {
            Err(error) if error.kind == TransactionErrorKind::Retriable => {
                eprintln!("trying again: {error}");
            }
            result => return result,
        }
    }
}
