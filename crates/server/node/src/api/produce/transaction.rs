//! The transaction of a produce request: before the first batch of a transaction is appended to a partition, its
//! coordinator has to confirm that it is open.
//!
//! Spec: KIP-890.

use std::collections::BTreeMap;

use ottla_records::BatchHeader;
use ottla_storage::broker::{UnverifiedBatch, Verification, VerificationGuard};
use ottla_transactions::Producer;
use ottla_types::{ErrorCode, Mono, Now, TopicPartition};

use super::RequestOrigin;
use crate::{
    messages::{Question, Verdict},
    node::Node,
    partitions::{Partition, ProduceRefusal},
    request::{Call, Reply},
};

/// First version whose partitions are added to the transaction, not only looked up in it.
const ADDS_PARTITIONS: i16 = 12;
/// First version that knows `TRANSACTION_ABORTABLE`.
const KNOWS_ABORTABLE: i16 = 11;

/// The transactional batches of one request, while it is validated.
pub(super) struct VerifiedBatches<'v> {
    verified: Option<&'v Verified>,
    producer: Option<Producer>,
    is_mixed: bool,
    /// The partitions in which the transaction is not open yet.
    guards: BTreeMap<TopicPartition, VerificationGuard>,
    /// Whether the coordinator has to be asked about them.
    must_ask: bool,
}

/// The answer of the transaction coordinator to a request that has waited for it.
#[derive(Debug)]
pub(super) struct Verified {
    guards: BTreeMap<TopicPartition, VerificationGuard>,
    verdict: Verdict,
}

/// A request that has to wait for the transaction coordinator.
#[derive(Debug)]
pub(super) struct Unverified {
    question: Question,
    guards: BTreeMap<TopicPartition, VerificationGuard>,
}

impl<'v> VerifiedBatches<'v> {
    pub(super) fn new(verified: Option<&'v Verified>) -> Self {
        Self {
            verified,
            producer: None,
            is_mixed: false,
            guards: BTreeMap::new(),
            must_ask: false,
        }
    }

    /// Adds a batch. Returns the proof with which it can be appended.
    pub(super) fn add(
        &mut self,
        node: &Node,
        now: Now,
        version: i16,
        partition: &Partition,
        header: &BatchHeader,
    ) -> Result<Verification, ProduceRefusal> {
        if !header.is_transactional() {
            return Ok(Verification::Off);
        }
        let producer = Producer {
            id: header.producer_id(),
            epoch: header.producer_epoch(),
        };
        self.is_mixed |= self
            .producer
            .replace(producer)
            .is_some_and(|it| it != producer);
        let adds = version >= ADDS_PARTITIONS;
        if !adds
            && !node
                .context()
                .setting(|it| it.transactions.partition_verification)
        {
            return Ok(Verification::Off);
        }
        let name = partition.name();
        let known = self.verified.and_then(|it| it.guards.get(&name));
        if let Some(verified) = self.verified.filter(|_| known.is_some()) {
            check(verified.verdict.of(&name), version)?;
        }
        let first = UnverifiedBatch {
            producer_id: producer.id,
            epoch: producer.epoch,
            sequence: header.base_sequence(),
            supports_epoch_bump: adds,
        };
        let guard = partition.log().start_verification(now, &first);
        if let Some(guard) = guard {
            // A marker of the producer's last transaction may have come after the question, and made another guard
            // necessary. The answer is for the old one.
            self.must_ask |= known != Some(&guard);
            self.guards.insert(name, guard);
        }
        Ok(Verification::Required(guard))
    }

    /// Whether the request has transactional batches of several producers.
    pub(super) const fn is_mixed(&self) -> bool {
        self.is_mixed
    }

    /// The request, if it has to wait for the transaction coordinator.
    pub(super) fn unverified(
        self,
        origin: RequestOrigin<'_>,
        transactional_id: &str,
    ) -> Option<Unverified> {
        let producer = self.producer.filter(|_| !self.is_mixed)?;
        if !self.must_ask {
            return None;
        }
        Some(Unverified {
            question: Question {
                transactional_id: transactional_id.into(),
                producer,
                partitions: self.guards.keys().cloned().collect(),
                adds: origin.context.version >= ADDS_PARTITIONS,
                tokens: Vec::new(),
            },
            guards: self.guards,
        })
    }
}

impl Unverified {
    /// Parks the request until the transaction coordinator has answered. Then `then` continues it.
    pub(super) fn wait(
        self,
        call: &mut Call<'_>,
        deadline: Mono,
        then: impl FnOnce(&mut Call<'_>, Verified) -> Reply + Send + 'static,
    ) -> Reply {
        let Self { question, guards } = self;
        call.verify(question, deadline, move |call, verdict| {
            let verdict = verdict.clone();
            then(call, Verified { guards, verdict })
        })
    }
}

/// The error for a partition that the coordinator has not confirmed, with the messages of Apache Kafka.
fn check(code: ErrorCode, version: i16) -> Result<(), ProduceRefusal> {
    let refused = |code, message: String| {
        Err(ProduceRefusal {
            message: Some(message),
            ..ProduceRefusal::bare(code)
        })
    };
    match code {
        ErrorCode::NONE => Ok(()),
        ErrorCode::PRODUCER_FENCED => Err(ProduceRefusal::bare(ErrorCode::INVALID_PRODUCER_EPOCH)),
        ErrorCode::TRANSACTION_ABORTABLE if version < KNOWS_ABORTABLE => {
            Err(ProduceRefusal::bare(ErrorCode::INVALID_TXN_STATE))
        }
        ErrorCode::CONCURRENT_TRANSACTIONS if version >= ADDS_PARTITIONS => {
            Err(ProduceRefusal::bare(code))
        }
        ErrorCode::CONCURRENT_TRANSACTIONS
        | ErrorCode::NETWORK_EXCEPTION
        | ErrorCode::OPERATION_NOT_ATTEMPTED
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => refused(
            ErrorCode::NOT_ENOUGH_REPLICAS,
            format!(
                "Unable to verify the partition has been added to the transaction. Underlying error: {}",
                code.name()
            ),
        ),
        other => Err(ProduceRefusal::bare(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_errors_that_their_version_knows() {
        let refused = |code, version| check(code, version).map_err(|refusal| refusal.code);
        let abortable = ErrorCode::TRANSACTION_ABORTABLE;
        assert_eq!(refused(abortable, 10), Err(ErrorCode::INVALID_TXN_STATE));
        assert_eq!(refused(abortable, 11), Err(abortable));
        let concurrent = ErrorCode::CONCURRENT_TRANSACTIONS;
        let retriable = Err(ErrorCode::NOT_ENOUGH_REPLICAS);
        assert_eq!(refused(concurrent, 11), retriable);
        assert_eq!(refused(concurrent, 12), Err(concurrent));
        assert_eq!(refused(ErrorCode::NOT_COORDINATOR, 12), retriable);
        let fenced = refused(ErrorCode::PRODUCER_FENCED, 12);
        assert_eq!(fenced, Err(ErrorCode::INVALID_PRODUCER_EPOCH));
        assert_eq!(refused(ErrorCode::NONE, 12), Ok(()));
    }
}
