//! The part of the accumulator that only transactional producers use.

use ottla_types::TopicPartition;

use super::Accumulator;
use crate::{
    ClientError,
    producer::{
        batch::Identity,
        transaction_state::{Phase, ProducerTransaction},
    },
};

impl Accumulator {
    /// Makes the producer transactional, before its first record.
    pub(in crate::producer) fn enable_transactions(&self) {
        self.lock().is_transactional = true;
    }

    pub(in crate::producer) fn with_transaction<T>(
        &self,
        access: impl FnOnce(&mut ProducerTransaction) -> T,
    ) -> T {
        access(&mut self.lock().transaction)
    }

    /// Fails the present transaction, if there is one.
    pub(in crate::producer) fn fail_transaction(&self, cause: &ClientError) {
        self.lock().transaction.fail_write(cause);
    }

    /// Lets batches be sent to `partitions`, which the coordinator has added to the transaction.
    pub(in crate::producer) fn mark_added(&self, partitions: &[TopicPartition]) {
        let mut state = self.lock();
        for added in partitions {
            if let Some(partition) = state.partition_mut(&added.topic, added.partition.0) {
                partition.is_in_transaction = true;
            }
        }
    }

    /// Prepares for the next transaction, under `identity`. No batch may be left.
    pub(in crate::producer) fn start_afresh(&self, identity: Identity) {
        let mut guard = self.lock();
        let state = &mut *guard;
        state.identity = Some(identity);
        state.transaction = ProducerTransaction {
            phase: Phase::Ready,
            is_version_2: state.transaction.is_version_2,
            identity: Some(identity),
            ..ProducerTransaction::default()
        };
        for partition in state.topics.values_mut().flat_map(|it| &mut it.partitions) {
            partition.is_in_transaction = false;
            partition.retry_at = None;
            if partition.identity != Some(identity) {
                // The sequence numbers of a new epoch start at 0.
                partition.identity = None;
                partition.has_gap = false;
            }
        }
    }
}
