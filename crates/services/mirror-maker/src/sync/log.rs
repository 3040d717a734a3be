//! Reading and writing partition 0 of an internal topic.

use std::ops::ControlFlow;

use ottla_client::{
    ClientError, ConsumerConfig, Decompressor, Delivery, ProduceRecord, Producer, ProducerConfig,
    relay::{BatchFetcher, Failure, TailOptions, Tailed, TopicTail},
};

use crate::{
    config::{Flow, Side},
    format::{Encoded, FormatError, RemoteId},
    retry::LogLimit,
};

/// A reader that continues where it has stopped.
#[derive(Debug)]
pub(super) struct Reader {
    flow: String,
    tail: TopicTail,
    limit: LogLimit,
}

impl Reader {
    /// A reader of `topic` in the cluster `side`. `options` choose the isolation level, and where the reading begins.
    pub(super) fn new(flow: &Flow, side: &Side, topic: &str, options: TailOptions) -> Self {
        let config = ConsumerConfig {
            isolation: options.end,
            fetch_min_bytes: 1,
            rack: String::new(),
            ..side.consumer.config.clone()
        };
        let fetcher = BatchFetcher::new(side.consumer.connector.clone(), config);
        let options = TailOptions {
            is_first_partition_only: true,
            awaits_topic: true,
            follows_truncation: true,
            ..options
        };
        Self {
            flow: flow.to_string(),
            tail: TopicTail::new(fetcher, topic, options),
            limit: LogLimit::default(),
        }
    }

    /// Passes the key, value and remote topic id of each new record to `each`, up to the present end of the partition.
    /// Records that it cannot read are logged and skipped.
    pub(super) async fn read_to_end(
        &mut self,
        mut each: impl FnMut(&[u8], &[u8], RemoteId) -> Result<(), FormatError>,
    ) -> Result<(), Failure> {
        let mut decompressor = Decompressor::new();
        let read = self.tail.read_to_end(|_, step| {
            let Tailed::Batches(batches) = step else {
                return Ok(());
            };
            let (mut skipped, mut first) = (0, None);
            let result = batches.for_each(&mut decompressor, |consumed| {
                let record = consumed.record;
                let (key, value) = (record.key, record.value);
                let id = RemoteId::find(record.headers);
                if let Err(error) = each(key.unwrap_or_default(), value.unwrap_or_default(), id) {
                    skipped += 1;
                    first.get_or_insert((record.offset, error));
                }
                ControlFlow::Continue(())
            });
            if let Some((offset, error)) = first.filter(|_| self.limit.allows()) {
                let (flow, partition) = (&self.flow, batches.partition());
                tracing::warn!(
                    "[{flow}] Skipped {skipped} unreadable records in {partition}, the first at offset {offset}: {error}"
                );
            }
            result
        });
        read.await
    }
}

/// A writer to the target. Replace it after an error, which may be fatal for its producer.
#[derive(Debug)]
pub(super) struct Writer<'a> {
    producer: Producer,
    topic: &'a str,
}

impl<'a> Writer<'a> {
    pub(super) fn new(flow: &Flow, topic: &'a str) -> Self {
        let patience = flow.target.admin.config.api_timeout;
        let config = ProducerConfig {
            max_block: patience,
            delivery_timeout: patience.saturating_add(flow.writer.config.linger),
            // Repeated records are harmless, and old brokers demand a permission for idempotence.
            idempotent: false,
            max_in_flight: 1,
            ..flow.writer.config.clone()
        };
        let producer = Producer::new(flow.writer.connector.clone(), config);
        Self { producer, topic }
    }

    /// Writes `records`, and waits until the target has acknowledged all of them. `timestamp` defaults to the present.
    pub(super) async fn write(
        &self,
        records: &[(Encoded, RemoteId)],
        timestamp: Option<i64>,
    ) -> Result<(), ClientError> {
        let mut deliveries: Vec<Delivery> = Vec::with_capacity(records.len());
        for (record, id) in records {
            let header = id.header();
            let record = ProduceRecord {
                topic: self.topic,
                partition: Some(0),
                timestamp,
                key: Some(&record.key),
                value: Some(&record.value),
                headers: header.as_slice(),
            };
            deliveries.push(self.producer.send(&record).await?);
        }
        self.producer.flush().await;
        for delivery in deliveries {
            delivery.wait().await?;
        }
        Ok(())
    }
}
