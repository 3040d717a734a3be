//! The results of many records, at the cost of one for each batch.

use std::{
    ops::Range,
    sync::{Arc, PoisonError},
};

use super::{Delivery, Outcome, RecordMetadata};
use crate::ClientError;

/// The pending results of consecutive records of one batch.
///
/// Waiting for a run is much cheaper than waiting for each [`Delivery`].
///
/// ```no_run
/// # use ottla_client::{ClientError, DeliveryRun, ProduceRecord, Producer};
/// # async fn example(producer: Producer, records: &[ProduceRecord<'_>]) -> Result<(), ClientError> {
/// let mut runs: Vec<DeliveryRun> = Vec::new();
/// for record in records {
///     let delivery = producer.send(record).await?;
///     if !runs.last_mut().is_some_and(|run| run.extend(&delivery)) {
///         runs.push(delivery.into());
///     }
/// }
/// for mut run in runs {
///     while let Some((count, first)) = run.next().await {
///         println!("{count} records from offset {}", first?.offset);
///     }
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct DeliveryRun {
    outcome: Arc<Outcome>,
    /// The indexes in the batch of the records whose results have not been returned.
    pending: Range<usize>,
}

impl From<Delivery> for DeliveryRun {
    fn from(delivery: Delivery) -> Self {
        Self {
            pending: delivery.index..delivery.index.saturating_add(1),
            outcome: delivery.outcome,
        }
    }
}

impl DeliveryRun {
    /// Adds the record of `delivery` if it directly follows the run in the same batch. Returns whether it does.
    pub fn extend(&mut self, delivery: &Delivery) -> bool {
        let follows =
            Arc::ptr_eq(&self.outcome, &delivery.outcome) && delivery.index == self.pending.end;
        self.pending.end = self.pending.end.saturating_add(follows.into());
        follows
    }

    /// Waits for the next records that share a result. Returns their number, and the place of the first one or
    /// their error; `None` after the last record. There are several results only if the batch had to be split.
    ///
    /// Cancel safe.
    pub async fn next(&mut self) -> Option<(usize, Result<RecordMetadata, ClientError>)> {
        while !self.pending.is_empty() {
            let done = self.outcome.done.notified();
            let first = self.pending.start;
            if let Some(end) = self.end_of_part(first) {
                self.pending.start = end.min(self.pending.end);
                return Some((self.pending.start - first, self.outcome.of(first)?));
            }
            done.await;
        }
        None
    }

    /// The end of the part of the batch that contains `index`, if that part has its result.
    fn end_of_part(&self, index: usize) -> Option<usize> {
        let parts = self.outcome.parts.lock();
        let parts = parts.unwrap_or_else(PoisonError::into_inner);
        let mut ranges = parts
            .iter()
            .map(|part| part.from..part.from.saturating_add(part.count));
        Some(ranges.find(|range| range.contains(&index))?.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_run_has_one_result_for_each_part_of_a_split_batch() {
        let batch = || Arc::new(Outcome::new("t".into(), 0));
        let delivery = |outcome: &Arc<Outcome>, index| Delivery {
            outcome: Arc::clone(outcome),
            index,
        };
        let outcome = batch();
        let mut run = DeliveryRun::from(delivery(&outcome, 1));
        assert!(!run.extend(&delivery(&batch(), 2)));
        assert!(!run.extend(&delivery(&outcome, 3)));
        assert!((2..5).all(|index| run.extend(&delivery(&outcome, index))));
        outcome.settle(3, 3, Err(ClientError::Disconnected));
        outcome.settle(0, 3, Ok(100));
        let mut results = Vec::new();
        while let Some((count, first)) = run.next().await {
            results.push((count, first.ok().map(|first| first.offset)));
        }
        assert_eq!(results, [(2, Some(101)), (2, None)]);
    }
}
