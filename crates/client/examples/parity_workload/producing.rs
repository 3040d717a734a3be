//! A producer that reports the outcome of each record.

use std::sync::Arc;

use ottla_client::{
    ClientError, Delivery, ProduceRecord, Producer, TransactionError, TransactionErrorKind,
};

use crate::{Commands, Failure, report, settings::Settings};

/// Every transaction with a multiple of this number is preceded by one that is aborted.
const ABORT_EVERY: usize = 3;

/// The arguments of a `send` command.
struct Order {
    topic: String,
    /// `None` if the key decides.
    partition: Option<i32>,
    number: String,
}

impl Order {
    fn parse(command: &str) -> Result<Self, Failure> {
        let words: Vec<_> = command.split(' ').collect();
        let ["send", topic, partition, number] = words[..] else {
            return Err(format!("unknown command `{command}`").into());
        };
        Ok(Self {
            topic: topic.into(),
            partition: (partition != "key")
                .then(|| partition.parse())
                .transpose()?,
            number: number.into(),
        })
    }

    async fn send(&self, producer: &Producer, name: &str) -> Result<Delivery, ClientError> {
        let value = format!("{name}:{}", self.number);
        let record = ProduceRecord {
            topic: &self.topic,
            partition: self.partition,
            key: Some(self.number.as_bytes()),
            value: Some(value.as_bytes()),
            ..ProduceRecord::default()
        };
        producer.send(&record).await
    }
}

pub(crate) async fn run(
    name: &Arc<str>,
    settings: Settings,
    mut commands: Commands,
) -> Result<(), Failure> {
    if !settings.transactions.transactional_id.is_empty() {
        return run_transactions(name, settings, commands).await;
    }
    let producer = Producer::new(settings.client, settings.producer);
    while let Some(command) = commands.recv().await {
        let order = Order::parse(&command)?;
        let sent = order.send(&producer, name).await;
        let name = Arc::clone(name);
        tokio::spawn(async move {
            match async { sent?.wait().await }.await {
                Ok(_) => report(&name, "acked", order.number),
                Err(error) => report(&name, "failed", format_args!("{} {error}", order.number)),
            }
        });
    }
    producer.close().await;
    Ok(())
}

/// Writes all waiting records in one transaction, and repeats it after an abortable error.
async fn run_transactions(
    name: &str,
    settings: Settings,
    mut commands: Commands,
) -> Result<(), Failure> {
    let producer =
        Producer::transactional(settings.client, settings.producer, settings.transactions)?;
    repeat(|| producer.init_transactions()).await?;
    let mut waiting = Vec::new();
    for turn in 0usize.. {
        if commands.recv_many(&mut waiting, 1000).await == 0 {
            break;
        }
        let orders = waiting.drain(..).map(|command| Order::parse(&command));
        let orders = orders.collect::<Result<Vec<_>, _>>()?;
        if turn.is_multiple_of(ABORT_EVERY) {
            write(&producer, name, &orders).await?;
            producer.flush().await;
            repeat(|| producer.abort_transaction()).await?;
        }
        loop {
            write(&producer, name, &orders).await?;
            match repeat(|| producer.commit_transaction()).await {
                Ok(()) => break,
                Err(error) if error.kind == TransactionErrorKind::Abortable => {
                    report(name, "aborted", error);
                    repeat(|| producer.abort_transaction()).await?;
                }
                Err(error) => return Err(error.into()),
            }
        }
        for order in orders {
            report(name, "acked", order.number);
        }
    }
    producer.close().await;
    Ok(())
}

/// Begins a transaction, and sends the records.
async fn write(producer: &Producer, name: &str, orders: &[Order]) -> Result<(), Failure> {
    producer.begin_transaction()?;
    for order in orders {
        // An error here fails the transaction, so the commit reports it.
        if order.send(producer, name).await.is_err() {
            break;
        }
    }
    Ok(())
}

/// Repeats `call` for as long as it times out.
async fn repeat<F: Future<Output = Result<(), TransactionError>>>(
    call: impl Fn() -> F,
) -> Result<(), TransactionError> {
    loop {
        match call().await {
            Err(error) if error.kind == TransactionErrorKind::Retriable => {}
            result => return result,
        }
    }
}
