//! Writes records with single Produce requests over the visitor's connections.
//!
//! Unlike the producer of `ottla-client`, this never makes a broker create a topic, and never
//! repeats a request: after a failure nothing is still on its way, and the visitor decides.

use ottla_client::{ClientError, ErrorCode, relay::produce_once};
use ottla_operations::records::{Content, Topic};
use ottla_records::{BatchBuilder, Compression, Header, RecordDraft};
use ottla_types::Saturate;

use crate::{error::Error, format};

/// Larger batches are compressed: their records may have fitted in the source topic only that way.
const MAX_PLAIN_BYTES: usize = 512 << 10;

#[derive(Debug)]
pub(super) struct WriteError {
    cause: ClientError,
    /// Whether the records may be in the log in spite of the error.
    is_uncertain: bool,
}

impl WriteError {
    pub(super) fn is_too_large(&self) -> bool {
        !self.is_uncertain && self.cause.code() == Some(ErrorCode::MESSAGE_TOO_LARGE)
    }
}

impl From<WriteError> for Error {
    fn from(error: WriteError) -> Self {
        let outcome = match error.is_uncertain {
            true => "The write may still have succeeded: look at the topic before you repeat it.",
            false => "The write did not take place.",
        };
        let Self {
            status, message, ..
        } = error.cause.into();
        Self::new(
            status,
            format!("{}. {outcome}", message.trim_end_matches('.')),
        )
    }
}

impl From<ClientError> for WriteError {
    fn from(cause: ClientError) -> Self {
        Self {
            cause,
            is_uncertain: false,
        }
    }
}

/// The partition that a producer would choose: by the key, or else any that has a leader.
pub(super) fn choose_partition(topic: &Topic, key: Option<&[u8]>) -> i32 {
    if let Some(home) = key.and_then(|it| topic.metadata().partition_for_key(it)) {
        return home.saturate();
    }
    let mut online: Vec<_> = topic.metadata().partitions.iter().collect();
    online.retain(|partition| partition.leader >= 0);
    let turn: usize = format::now_ms().saturate();
    online
        .get(turn % online.len().max(1))
        .map_or(0, |it| it.index)
}

/// Appends `records` as one batch, with the current time, and returns the offset of the first.
pub(super) async fn append(
    topic: &Topic,
    partition: i32,
    records: &[&Content],
) -> Result<i64, WriteError> {
    let batch = batch(records, format::now_ms())?;
    let cluster = topic.admin().cluster();
    let connection = cluster.node(topic.leader(partition)?.0).await?;
    let (name, id) = (topic.name(), topic.metadata().id);
    let timeout = cluster.config().request_timeout / 2;
    let offset = produce_once(&connection, name, id, partition, &batch, timeout).await;
    offset.map_err(|cause| {
        let is_unsent = matches!(cause, ClientError::UnsupportedApi(_));
        WriteError {
            is_uncertain: !is_unsent && !cause.code().is_some_and(precedes_append),
            cause,
        }
    })
}

/// Whether a leader reports `code` only before it has appended anything.
const fn precedes_append(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::INVALID_TOPIC_EXCEPTION
            | ErrorCode::UNKNOWN_TOPIC_ID
            | ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::RECORD_LIST_TOO_LARGE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::INVALID_TIMESTAMP
            | ErrorCode::CORRUPT_MESSAGE
            | ErrorCode::NOT_ENOUGH_REPLICAS
    )
}

fn batch(records: &[&Content], timestamp: i64) -> Result<Vec<u8>, ClientError> {
    let mut builder = BatchBuilder::new();
    for record in records {
        let headers = record.headers.iter().map(|(key, value)| Header {
            key,
            value: value.as_deref(),
        });
        builder.append(&RecordDraft {
            timestamp,
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            headers: &headers.collect::<Vec<_>>(),
        });
    }
    if builder.size_in_bytes() > MAX_PLAIN_BYTES {
        builder = builder.compression(Compression::Gzip);
    }
    let built = builder.build();
    built.map_err(|error| ClientError::Records(error.to_string().into()))
}
