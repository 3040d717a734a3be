//! Sends records at a limited rate, and reports their results as they arrive.

use std::{pin::pin, sync::Arc};

use futures_util::future::poll_immediate;
use ottla_client::{ClientError, DeliveryRun, ProduceRecord, Producer, RecordMetadata};
use tokio::{
    task::{JoinError, JoinSet, yield_now},
    time::sleep,
};

use super::{stopwatch::Stopwatch, throttle::Throttle};
use crate::java::exception::Exception;

/// The producer's tasks share the thread. They get a turn after this many bytes, and in each millisecond.
const BYTES_PER_TURN: usize = 64 << 10;

/// Reading the clock costs as much as sending a small record. Without a throttle, up to this many records of one
/// batch share a reading.
const RECORDS_PER_READING: u8 = 16;

/// The receiver of results. `Self::Label` is what it needs to know about a record.
pub(crate) trait Observer: Send + Sync + 'static {
    type Label: Send + 'static;

    /// Receives the result of consecutive records: the place of the first one, or the error of all.
    fn observe(&self, records: &[Self::Label], result: Result<RecordMetadata, ClientError>);
}

/// Sends records, and waits for them with one task for each batch.
pub(crate) struct Sending<'a, O: Observer> {
    producer: &'a Producer,
    observer: Arc<O>,
    throttle: Throttle,
    stopwatch: Stopwatch,
    sent: u64,
    /// The latest records, for which no task waits yet, and their labels.
    run: Option<DeliveryRun>,
    labels: Vec<O::Label>,
    waiting: JoinSet<()>,
    turn_bytes: usize,
    turn_millis: u64,
    /// The number of records that may still use `turn_millis` as the current time.
    fresh_for: u8,
}

impl<'a, O: Observer> Sending<'a, O> {
    /// `throttle` counts from the start of `stopwatch`.
    pub(crate) fn new(
        producer: &'a Producer,
        observer: Arc<O>,
        throttle: Throttle,
        stopwatch: Stopwatch,
    ) -> Self {
        Self {
            producer,
            observer,
            throttle,
            stopwatch,
            sent: 0,
            run: None,
            labels: Vec::new(),
            waiting: JoinSet::new(),
            turn_bytes: 0,
            turn_millis: 0,
            fresh_for: 0,
        }
    }

    /// The number of records that were sent or refused.
    pub(crate) const fn sent(&self) -> u64 {
        self.sent
    }

    /// Waits until the next record is due, and returns the time of the stopwatch.
    pub(crate) async fn pace(&mut self) -> Result<u64, Exception> {
        if let Some(fresh_for) = self.fresh_for.checked_sub(1) {
            self.fresh_for = fresh_for;
            return Ok(self.turn_millis);
        }
        let millis = self.stopwatch.millis();
        let pause = self.throttle.pause(self.sent, millis);
        if pause.is_none() && millis == self.turn_millis && self.turn_bytes < BYTES_PER_TURN {
            if self.throttle.rate < 0.0 {
                self.fresh_for = RECORDS_PER_READING - 1;
            }
            return Ok(millis);
        }
        self.watch();
        match pause {
            Some(pause) => sleep(pause).await,
            None => yield_now().await,
        }
        while let Some(joined) = self.waiting.try_join_next() {
            joined.map_err(lost)?;
        }
        self.turn_bytes = 0;
        self.turn_millis = self.stopwatch.millis();
        Ok(self.turn_millis)
    }

    /// Sends a record. If the future is dropped, the record is not sent.
    pub(crate) async fn send(&mut self, record: &ProduceRecord<'_>, label: O::Label) {
        let mut sent = pin!(self.producer.send(record));
        let result = match poll_immediate(&mut sent).await {
            Some(result) => result,
            None => {
                self.watch();
                sent.await
            }
        };
        match result {
            Ok(delivery) => {
                if !self.run.as_mut().is_some_and(|run| run.extend(&delivery)) {
                    self.watch();
                    self.run = Some(delivery.into());
                }
                self.labels.push(label);
            }
            Err(error) => self.observer.observe(&[label], Err(error)),
        }
        self.sent += 1;
        self.turn_bytes += record.value.map_or(0, <[u8]>::len);
    }

    /// Starts to wait for the latest records. Call this before a long wait for anything else.
    pub(crate) fn watch(&mut self) {
        self.fresh_for = 0;
        let Some(mut run) = self.run.take() else {
            return;
        };
        let next = Vec::with_capacity(self.labels.len());
        let mut labels = std::mem::replace(&mut self.labels, next);
        let observer = Arc::clone(&self.observer);
        self.waiting.spawn(async move {
            while let Some((count, result)) = run.next().await {
                let later = labels.split_off(count.min(labels.len()));
                observer.observe(&labels, result);
                labels = later;
            }
        });
    }

    /// Sends the remaining batches at once, and waits until all results are observed.
    pub(crate) async fn finish(&mut self) -> Result<(), Exception> {
        self.watch();
        self.producer.flush().await;
        while let Some(joined) = self.waiting.join_next().await {
            joined.map_err(lost)?;
        }
        Ok(())
    }
}

fn lost(error: JoinError) -> Exception {
    Exception::kafka(format!("The results of some records were lost: {error}"))
}
