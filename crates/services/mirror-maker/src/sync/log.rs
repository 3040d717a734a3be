//! Reading and writing partition 0 of an internal topic.

use std::{ops::ControlFlow, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, Consumer, ConsumerConfig, Decompressor, Delivery,
    ErrorCode, Isolation, OffsetSpec, PartitionBatches, ProduceRecord, Producer, ProducerConfig,
    TopicPartition, admin::OffsetQuery,
};
use tokio::time::Instant;

use crate::{
    config::{Flow, Side},
    format::{Encoded, FormatError, RemoteId},
    retry::LogLimit,
};

const POLL_LIMIT: Duration = Duration::from_millis(200);

/// A reader that continues where it has stopped.
#[derive(Debug)]
pub(super) struct Reader {
    flow: String,
    admin: Admin,
    consumer: Consumer,
    partition: TopicPartition,
    isolation: Isolation,
    skips_history: bool,
    limit: LogLimit,
}

impl Reader {
    /// A reader at the start of `topic`. `admin` is a client of the cluster `side`.
    pub(super) fn new(
        flow: &Flow,
        (side, admin): (&Side, &Admin),
        topic: &str,
        isolation: Isolation,
    ) -> Self {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation,
            fetch_min_bytes: 1,
            ..side.consumer.config.clone()
        };
        let partition = TopicPartition::new(topic, 0);
        let mut consumer = Consumer::new(side.consumer.connector.clone(), config);
        consumer.assign([partition.clone()]);
        Self {
            flow: flow.to_string(),
            admin: admin.clone(),
            consumer,
            partition,
            isolation,
            skips_history: false,
            limit: LogLimit::default(),
        }
    }

    /// Skips the records that were written before the first read.
    pub(super) const fn without_history(mut self) -> Self {
        self.skips_history = true;
        self
    }

    /// Passes the key, value and remote topic id of each new record to `each`, up to the present end of the partition.
    /// Records that it cannot read are logged and skipped.
    pub(super) async fn read_to_end(
        &mut self,
        mut each: impl FnMut(&[u8], &[u8], RemoteId) -> Result<(), FormatError>,
    ) -> Result<(), ClientError> {
        let end = self.end().await?;
        if std::mem::take(&mut self.skips_history) {
            self.consumer.seek(&self.partition, end);
        } else if end == 0 {
            self.consumer.seek(&self.partition, 0);
        } else if self.position() > Some(end) {
            // The topic was truncated, or deleted and created again.
            self.consumer.seek_to(&self.partition, OffsetSpec::Earliest);
        }
        let patience = self.admin.cluster().config().api_timeout;
        let mut progress = Instant::now();
        let mut decompressor = Decompressor::new();
        while self.position() < Some(end) {
            if progress.elapsed() > patience {
                let text = format!("Timed out reading {}.", self.partition);
                return Err(ClientError::Timeout(text.into()));
            }
            for batches in self.consumer.poll(POLL_LIMIT).await? {
                progress = Instant::now();
                self.read(&batches, &mut decompressor, &mut each)?;
            }
        }
        Ok(())
    }

    fn position(&self) -> Option<i64> {
        self.consumer.position(&self.partition)
    }

    async fn end(&self) -> Result<i64, ClientError> {
        let query = [(self.partition.clone(), OffsetQuery::Latest)];
        let mut found = self.admin.partition_offsets(&query, self.isolation).await;
        let end = found.remove(&self.partition).transpose()?.flatten();
        let end = end.ok_or_else(|| ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))?;
        Ok(end.offset)
    }

    fn read(
        &mut self,
        batches: &PartitionBatches,
        decompressor: &mut Decompressor,
        each: &mut impl FnMut(&[u8], &[u8], RemoteId) -> Result<(), FormatError>,
    ) -> Result<(), ClientError> {
        let (mut skipped, mut first) = (0, None);
        let result = batches.for_each(decompressor, |consumed| {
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
            let (flow, partition) = (&self.flow, &self.partition);
            tracing::warn!(
                "[{flow}] Skipped {skipped} unreadable records in {partition}, the first at offset {offset}: {error}"
            );
        }
        result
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
