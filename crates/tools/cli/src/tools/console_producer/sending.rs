//! Gives the records of the input to the producer, in order.

use std::{cell::Cell, ops::Range, time::Duration};

use ottla_client::{Awaited, ClientError, FailedRecord, ProduceRecord, Producer};
use ottla_records::{BatchView, Decompressor, Header};
use tokio::time::sleep;

use super::{
    bulk::Bulk,
    failures,
    lines::Lines,
    load::{Load, is_refusal},
    parser::{Parsed, SERIALIZATION},
    retention::Retention,
    settings::{Input, Settings},
};
use crate::{io::Sink, java::exception::Exception};

/// The wait before a last line without a line end. Ctrl-C also ends the writer of a pipe, and its half line must not be sent.
const SIGNAL_PAUSE: Duration = Duration::from_millis(30);

pub(super) struct Sending<'a> {
    pub(super) producer: &'a Producer,
    pub(super) settings: &'a Settings,
    /// The results of the lines, unless the tool reports them as Apache Kafka's does.
    pub(super) load: Option<&'a Load<'a>>,
    pub(super) err: &'a Sink,
    /// The number of lines that were given to the producer or passed over.
    pub(super) passed: Cell<u64>,
    /// Whether a record waits for its topic, or for room in the producer.
    pub(super) is_blocked: Cell<bool>,
    pub(super) retention: Retention,
    /// Whether the topic is still to be created. That waits for the first valid line, so that a refused load leaves nothing.
    pub(super) lacks_topic: Cell<bool>,
    /// The partitions that each get every record. Without any, a record goes to its own.
    pub(super) partitions: Range<i32>,
}

impl Sending<'_> {
    pub(super) async fn all(&self, mut lines: Lines) -> Result<(), Exception> {
        let mut has_text = false;
        let mut bulk = Bulk::new(self.settings, self.err);
        while let Some(mut chunk) = lines.next().await? {
            if let Some(load) = self.load {
                load.note_lone_return(chunk.has_lone_return);
                if !chunk.has_line_end {
                    sleep(SIGNAL_PAUSE).await;
                }
            }
            if let Some(first) = chunk.first_text.filter(|it| it.is_exported && !has_text) {
                let text = "The lines are exported records. To load the records, add --input json. To send each line whole as a value, add --input text.";
                chunk.labels.retain(|it| it.line < first.line);
                chunk.last_line = first.line - 1;
                chunk.failure = Some(Exception::new(SERIALIZATION, text));
            }
            has_text |= chunk.first_text.is_some();
            let bytes = chunk.contents.size_in_bytes();
            self.chunk(chunk).await?;
            match self.load.is_some_and(Load::has_refusals) {
                true => bulk.note_refusal(self.producer),
                false => bulk.add(bytes, self.producer, self.settings).await,
            }
            // The results and the signals are taken by the same task.
            tokio::task::yield_now().await;
        }
        self.create_topic().await
    }

    async fn chunk(&self, chunk: Parsed) -> Result<(), Exception> {
        let bytes = chunk.contents.build().map_err(unusable)?;
        let (batch, _) = BatchView::parse(&bytes).map_err(unusable)?;
        let mut decompressor = Decompressor::new();
        let contents = batch.records(&mut decompressor).map_err(unusable)?;
        let mut headers = Vec::new();
        let timing = self
            .settings
            .timing
            .headers(ottla_client::internal::clock::wall_ms());
        for (label, content) in chunk.labels.iter().zip(contents) {
            let content = content.map_err(unusable)?;
            self.passed.set(label.line - 1);
            if matches!(self.settings.input, Input::Json { .. }) {
                (self.retention)
                    .check(label.timestamp, Some(label.line), self.settings, self.err)
                    .await?;
            }
            headers.clear();
            headers.extend(content.headers);
            headers.extend(timing.iter().map(|(name, value)| Header {
                key: name.as_bytes(),
                value: Some(value.as_bytes()),
            }));
            let record = ProduceRecord {
                topic: &self.settings.topic,
                partition: label.partition,
                timestamp: label.timestamp,
                key: content.key,
                value: content.value.filter(|_| !self.settings.cancels),
                headers: &headers,
            };
            if self.partitions.is_empty() {
                self.one(&record).await?;
            }
            for partition in self.partitions.clone().map(Some) {
                self.one(&ProduceRecord {
                    partition,
                    ..record
                })
                .await?;
            }
        }
        self.passed.set(chunk.last_line);
        chunk.failure.map_or(Ok(()), Err)
    }

    async fn create_topic(&self) -> Result<(), Exception> {
        if self.lacks_topic.take() {
            Box::pin(self.settings.destination().create()).await?;
        }
        Ok(())
    }

    async fn one(&self, record: &ProduceRecord<'_>) -> Result<(), Exception> {
        self.is_blocked.set(true);
        self.create_topic().await?;
        let sent = self.producer.send(record).await;
        self.is_blocked.set(false);
        match (sent, self.load) {
            // The partition was not found, and each further line would wait as long.
            (Err(ClientError::Timeout(timeout)), _)
                if record.partition.is_some() && !self.settings.sync =>
            {
                let option = if self.settings.partition.is_some() {
                    "--partition"
                } else {
                    "--keep-partitions"
                };
                return Err(match timeout.awaited() {
                    Awaited::Partition => Exception::kafka(format!(
                        "{timeout} Add partitions to the topic, or leave out {option}."
                    )),
                    _ => ClientError::Timeout(timeout).into(),
                });
            }
            (Err(error), Some(_)) if !is_refusal(&error) => return Err(error.into()),
            (sent, Some(load)) => {
                if !load.add(self.passed.get() + 1, sent) {
                    load.await_room().await;
                }
                if self.settings.sync {
                    load.await_all().await;
                }
                if self.settings.sync && load.has_refusals() {
                    return Err(Exception::kafka(
                        "With --sync, a refused line ends the load.",
                    ));
                }
            }
            (sent, None) if self.settings.sync => {
                let delivery = sent.map_err(Exception::of_call)?;
                delivery.wait().await.map_err(Exception::of_call)?;
            }
            (Ok(_), None) => {}
            (Err(error), None) => {
                let [key_len, value_len] = [record.key, record.value].map(|it| it.map(<[u8]>::len));
                let (topic, error) = (record.topic, &error);
                failures::log(
                    self.err,
                    &FailedRecord {
                        topic,
                        key_len,
                        value_len,
                        error,
                    },
                );
            }
        }
        Ok(())
    }
}

fn unusable(error: impl std::error::Error) -> Exception {
    Exception::new(SERIALIZATION, format!("The lines cannot be sent: {error}"))
}
