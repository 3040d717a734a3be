//! The results of writing records, for the callers that wait for them.

pub(super) mod run;

use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

use crate::ClientError;

/// The place to which a record was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordMetadata {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition.
    pub partition: i32,
    /// Offset of the record; -1 if unknown, as with [`Acks::None`](crate::Acks::None).
    pub offset: i64,
}

/// The pending result of [`Producer::send`](crate::Producer::send).
#[derive(Debug)]
pub struct Delivery {
    pub(super) outcome: Arc<Outcome>,
    pub(super) index: usize,
}

impl Delivery {
    /// Waits until the record is written.
    ///
    /// # Errors
    /// - [`ClientError::Api`] if the broker refuses the record.
    /// - [`ClientError::Timeout`] if the record could not be written within `delivery.timeout.ms`.
    /// - Any other permanent error, or the last one after `retries` attempts.
    pub async fn wait(self) -> Result<RecordMetadata, ClientError> {
        self.result().await
    }

    /// Like [`Self::wait`], and also returns the timestamp that the leader has set, in a topic with `LogAppendTime`.
    #[doc(hidden)]
    pub async fn wait_with_append_time(self) -> Result<(RecordMetadata, Option<i64>), ClientError> {
        let written = self.result().await?;
        let parts = self.outcome.parts.lock();
        let parts = parts.unwrap_or_else(PoisonError::into_inner);
        let part = parts.iter().find(|part| part.contains(self.index));
        Ok((written, part.and_then(|part| part.append_time)))
    }

    async fn result(&self) -> Result<RecordMetadata, ClientError> {
        loop {
            let done = self.outcome.done.notified();
            if let Some(result) = self.outcome.of(self.index) {
                return result;
            }
            done.await;
        }
    }
}

/// The result of a batch. If the batch was split, its parts have results of their own.
#[derive(Debug)]
pub(super) struct Outcome {
    topic: Arc<str>,
    partition: i32,
    parts: Mutex<Vec<Part>>,
    done: Notify,
}

#[derive(Debug)]
struct Part {
    from: usize,
    count: usize,
    /// Offset of the part's first record.
    result: Result<i64, ClientError>,
    /// The timestamp that the leader has given all records of the part.
    append_time: Option<i64>,
}

impl Part {
    fn contains(&self, index: usize) -> bool {
        (self.from..self.from.saturating_add(self.count)).contains(&index)
    }
}

impl Outcome {
    pub(super) const fn new(topic: Arc<str>, partition: i32) -> Self {
        Self {
            topic,
            partition,
            parts: Mutex::new(Vec::new()),
            done: Notify::const_new(),
        }
    }

    pub(super) fn settle(&self, from: usize, count: usize, result: Result<i64, ClientError>) {
        self.settle_at(from, count, result, None);
    }

    pub(super) fn settle_at(
        &self,
        from: usize,
        count: usize,
        result: Result<i64, ClientError>,
        append_time: Option<i64>,
    ) {
        self.parts
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(Part {
                from,
                count,
                result,
                append_time,
            });
        self.done.notify_waiters();
    }

    fn of(&self, index: usize) -> Option<Result<RecordMetadata, ClientError>> {
        let parts = self.parts.lock().unwrap_or_else(PoisonError::into_inner);
        let part = parts.iter().find(|part| part.contains(index))?;
        let delta = i64::try_from(index - part.from).ok()?;
        Some(part.result.clone().map(|base| RecordMetadata {
            topic: Arc::clone(&self.topic),
            partition: self.partition,
            offset: if base < 0 {
                -1
            } else {
                base.saturating_add(delta)
            },
        }))
    }
}
