//! The transaction coordinators: the state machine of `ottla_transactions`, with the producer ids that it assigns.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicI16, Ordering},
    },
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_protocol::{RecordError, transaction::TransactionKey};
use ottla_transactions::{
    Call, Coordinator, Output, Producer, Reply, Request, TransactionConfig, TransactionVersion,
    WriteId,
};
use ottla_types::{ErrorCode, Mono, Now, RequestToken, Saturate, TopicPartition, WallMs};
use tracing::warn;

use super::{
    CoordinatorPlace, Loaded, Machine, MachineOutput, Unreadable, commit_gate::CommitGate,
};
use crate::{
    coordinators::producer_ids::ProducerIds,
    messages::{MarkerOrder, Message},
    partitions::{InternalRecords, Output as NodeOutput},
    support::Counter,
    topics::TRANSACTION_TOPIC,
};

/// The transaction coordinator for one partition of `__transaction_state`.
#[derive(Debug)]
pub(crate) struct Transactions {
    coordinator: Coordinator,
    place: CoordinatorPlace,
    outputs: VecDeque<Output>,
    version: Arc<AtomicI16>,
    producer_ids: Arc<ProducerIds>,
    counters: Arc<TransactionCounters>,
    gate: Arc<CommitGate>,
    seed: u64,
    /// The requests that wait for the end of a hold, in their order.
    held: Vec<(RequestToken, Request)>,
    /// The end of the lease that the first of them has met (H3).
    held_until: Option<Mono>,
}

/// The totals of all transaction coordinators of the node.
#[derive(Debug, Default)]
pub(crate) struct TransactionCounters {
    pub(crate) timeouts: Counter,
    pub(crate) commits: Counter,
    pub(crate) commit_ms: Counter,
    pub(crate) failed_appends: Counter,
}

/// The settings of the transaction coordinators, and what they share.
#[derive(Debug)]
pub(crate) struct TransactionSettings {
    config: TransactionConfig,
    /// The cluster's level of the feature `transaction.version`.
    version: Arc<AtomicI16>,
    producer_ids: Arc<ProducerIds>,
    pub(crate) counters: Arc<TransactionCounters>,
    pub(crate) gate: Arc<CommitGate>,
}

impl TransactionSettings {
    pub(crate) fn new(config: &BrokerConfig, producer_ids: Arc<ProducerIds>) -> Self {
        let settings = &config.transactions;
        let millis = |ms: i32| Duration::from_millis(ms.saturate());
        Self {
            config: TransactionConfig {
                max_timeout_ms: settings.max_timeout_ms,
                id_expiration_ms: settings.transactional_id_expiration_ms.into(),
                timeout_check_interval: millis(settings.abort_timed_out_interval_ms),
                expiration_check_interval: millis(settings.remove_expired_interval_ms),
                ..TransactionConfig::default()
            },
            version: Arc::default(),
            producer_ids,
            counters: Arc::default(),
            gate: Arc::default(),
        }
    }

    pub(crate) fn set_version(&self, version: i16) {
        self.version.store(version, Ordering::Relaxed);
    }
}

#[derive(Clone, Debug)]
pub(crate) enum TransactionEvent {
    Written(MarkersWritten),
    /// A hold of the commits has ended.
    Released,
}

/// These partitions of a transaction have their marker, or were deleted.
#[derive(Clone, Debug)]
pub(crate) struct MarkersWritten {
    pub(crate) transactional_id: Arc<str>,
    /// Producer id and epoch of the markers.
    pub(crate) producer: Producer,
    pub(crate) partitions: Vec<TopicPartition>,
}

impl Transactions {
    fn decide(&mut self, now: Now, token: RequestToken, request: &Request) {
        let version = TransactionVersion(self.version.load(Ordering::Relaxed));
        self.coordinator.set_version(version);
        let call = Call {
            token,
            unused_id: None,
        };
        self.coordinator.handle(now, call, request);
        while let Some(output) = self.coordinator.poll_output() {
            let needs_id = matches!(&output, Output::Reply { reply: Reply::NeedsProducerId, token: of } if *of == token);
            if !needs_id {
                self.outputs.push_back(output);
            } else if let Some(id) = self.producer_ids.take() {
                let call = Call {
                    token,
                    unused_id: Some(id),
                };
                self.coordinator.handle(now, call, request);
            } else {
                // The next block of ids has been requested. As in Apache Kafka, the client tries again.
                let reply = Reply::Refused(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
                self.outputs.push_back(Output::Reply { token, reply });
            }
        }
        if let Request::EndTransaction {
            transactional_id: id,
            ..
        } = request
            && let Some(partitions) = self.unfinished_commit(id)
        {
            self.gate.begin(now.mono, self.place, id, partitions);
        }
    }

    fn unfinished_commit(&self, id: &str) -> Option<Vec<TopicPartition>> {
        Some(
            self.coordinator
                .unfinished_commit(id)?
                .iter()
                .cloned()
                .collect(),
        )
    }

    fn drop_finished_commits(&self) {
        self.gate.retain(self.place, |id| {
            self.coordinator.unfinished_commit(id).is_some()
        });
    }

    /// Handles the requests that were held back.
    fn resume(&mut self, now: Now) {
        self.held_until = None;
        for (token, request) in std::mem::take(&mut self.held) {
            self.decide(now, token, &request);
        }
    }

    fn count_events(&mut self) {
        let tally = self.coordinator.take_tally();
        self.counters.timeouts.add(tally.timeouts);
        self.counters.commits.add(tally.commits);
        self.counters.commit_ms.add(tally.commit_ms);
    }
}

impl Machine for Transactions {
    const TOPIC: &'static str = TRANSACTION_TOPIC;
    const NAME: &'static str = "transaction coordinators";

    type Settings = TransactionSettings;
    type Request = Request;
    type Reply = Reply;
    type Event = TransactionEvent;
    type Write = WriteId;
    /// The number of transactional ids, and the start of the oldest open transaction.
    type Summary = (usize, Option<WallMs>);

    fn new(settings: &TransactionSettings, place: CoordinatorPlace, seed: u64) -> Self {
        let version = TransactionVersion(settings.version.load(Ordering::Relaxed));
        Self {
            coordinator: Coordinator::new(settings.config.clone(), version),
            place,
            outputs: VecDeque::new(),
            version: Arc::clone(&settings.version),
            producer_ids: Arc::clone(&settings.producer_ids),
            counters: Arc::clone(&settings.counters),
            gate: Arc::clone(&settings.gate),
            seed,
            held: Vec::new(),
            held_until: None,
        }
    }

    fn load(&mut self, loaded: &Loaded<'_>) -> Result<(), Unreadable> {
        if let Loaded::Record {
            key, value, offset, ..
        } = *loaded
        {
            match self.coordinator.load(key, value) {
                // Apache Kafka's transaction coordinator skips these too.
                Err(RecordError::UnknownVersion(version)) => warn!(
                    "Skipped a record of unknown version {version} at offset {offset} of {TRANSACTION_TOPIC}-{}. \
                     A newer release may have written it.",
                    self.place.index
                ),
                outcome => outcome?,
            }
        }
        Ok(())
    }

    fn is_unknown_type(key: &[u8]) -> bool {
        matches!(
            TransactionKey::decode(key),
            Err(RecordError::UnknownType(_))
        )
    }

    fn is_read(request: &Request) -> bool {
        matches!(request, Request::Describe { .. } | Request::List)
    }

    fn loaded(&mut self, now: Now) {
        self.coordinator.loaded(now);
    }

    fn activated(&mut self, now: Now) {
        let prepared = self.coordinator.prepared_ids();
        let commits = prepared.filter_map(|id| Some((Arc::clone(id), self.unfinished_commit(id)?)));
        self.gate
            .add(now.mono, self.place, self.seed.cast_signed(), commits);
    }

    /// A hold delays the whole commit, and not just its markers. A producer that had its response could act on a commit that
    /// the backup lacks, for example by committing offsets outside the transaction.
    fn handle(&mut self, now: Now, token: RequestToken, request: Request) {
        let is_commit = matches!(request, Request::EndTransaction { commit: true, .. });
        if is_commit && self.held_until.is_none() {
            self.held_until = self.gate.held_until(now.mono, self.place);
        }
        // A commit that was overtaken could end its producer's next transaction.
        let follows_commit = || {
            let mut ids = self.held.iter().map(|it| it.1.transactional_id());
            !Self::is_read(&request) && ids.any(|it| it == request.transactional_id())
        };
        if self.held_until.is_some() && (is_commit || follows_commit()) {
            self.held.push((token, request));
        } else {
            self.decide(now, token, &request);
        }
    }

    fn on_event(&mut self, now: Now, event: TransactionEvent) {
        match event {
            TransactionEvent::Written(written) => {
                self.coordinator.markers_written(
                    now,
                    &written.transactional_id,
                    written.producer,
                    &written.partitions,
                );
                self.drop_finished_commits();
            }
            TransactionEvent::Released => {
                if self.gate.held_until(now.mono, self.place).is_none() {
                    self.resume(now);
                }
            }
        }
    }

    fn committed(&mut self, now: Now, write: WriteId) {
        self.coordinator.committed(now, write);
        self.drop_finished_commits();
        self.count_events();
    }

    fn failed(&mut self, now: Now, write: WriteId, code: ErrorCode) {
        self.counters.failed_appends.add(1);
        self.coordinator
            .failed(now, write, code.to_coordinator_error());
        self.drop_finished_commits();
    }

    fn tick(&mut self, now: Now) {
        if self.held_until.is_some_and(|end| end <= now.mono) {
            self.resume(now);
        }
        self.coordinator.tick(now);
        self.count_events();
    }

    fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [self.coordinator.next_deadline(), self.held_until];
        deadlines.into_iter().flatten().min()
    }

    fn poll_output(&mut self) -> Option<MachineOutput<Self>> {
        let output = self.outputs.pop_front();
        let output = output.or_else(|| self.coordinator.poll_output())?;
        Some(match output {
            Output::Append { write, records } => {
                let records = InternalRecords {
                    records,
                    transaction: None,
                };
                MachineOutput::Append(write, records)
            }
            Output::Reply { token, reply } => MachineOutput::Reply(token, reply),
            Output::WriteMarkers {
                transactional_id,
                markers,
            } => {
                let order = Message::markers(MarkerOrder {
                    coordinator: self.place,
                    transactional_id,
                    markers,
                });
                MachineOutput::Order(NodeOutput::Message(order))
            }
        })
    }

    fn summary(&self) -> Self::Summary {
        (
            self.coordinator.transactional_id_count(),
            self.coordinator.oldest_open_transaction(),
        )
    }

    fn check_invariants(&self) {
        self.coordinator.check_invariants();
    }

    fn unload(&mut self) {
        self.coordinator.unload();
        self.gate.remove(self.place);
        self.held_until = None;
        for (token, _) in self.held.drain(..) {
            let reply = Reply::Refused(ErrorCode::NOT_COORDINATOR);
            self.outputs.push_back(Output::Reply { token, reply });
        }
    }
}
