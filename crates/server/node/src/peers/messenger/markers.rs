//! Sends the markers that end a transaction to the leaders of its partitions (WriteTxnMarkers).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_metadata::Image;
use ottla_protocol::messages::{
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_transactions::{Markers, Producer};
use ottla_types::{BrokerId, ErrorCode, Mono, PartitionIndex, TopicPartition, text::Quoted};
use tracing::{info, warn};

use super::questions::by_topic;
use crate::{
    coordinators::transactions::{MarkersWritten, TransactionEvent},
    health::{Problem, Raised, Severity, Subject},
    messages::{CoordinatorPlace, MarkerOrder},
    node::Node,
    partitions::Output,
    support::Summary,
};

/// Pause before a marker is sent again.
const PAUSE: Duration = Duration::from_millis(100);

/// Time after which a transaction without all its markers is reported.
const PATIENCE: Duration = Duration::from_secs(10);

/// The markers of one transaction in an unanswered request.
#[derive(Debug)]
pub(super) struct SentMarkers {
    key: Key,
    coordinator: CoordinatorPlace,
    producer: Producer,
    marker: WritableTxnMarker<'static>,
    pub(super) partitions: Vec<TopicPartition>,
}

/// Partition of the coordinator, and transactional id.
type Key = (PartitionIndex, Arc<str>);

/// A transaction whose partitions do not all have their marker.
#[derive(Debug)]
struct Ending {
    order: MarkerOrder,
    /// The partitions without a marker, and when it can be sent; `None` while it is in an unanswered request.
    missing: BTreeMap<TopicPartition, Option<Mono>>,
    /// When the missing markers are reported; `None` once they were.
    report_at: Option<Mono>,
    last_error: ErrorCode,
    problem: Option<Raised>,
}

/// The transactions that are being ended.
#[derive(Debug, Default)]
pub(super) struct MarkerQueue(BTreeMap<Key, Ending>);

/// Where a marker has to go.
enum Destination {
    Leader(BrokerId),
    /// The partition has no leader at the moment.
    Nobody,
    /// The partition was deleted.
    Deleted,
}

impl MarkerQueue {
    pub(super) fn add(&mut self, now: Mono, order: MarkerOrder) {
        let partitions = order.markers.partitions.iter();
        let missing = partitions.map(|partition| (partition.clone(), Some(Mono(0))));
        let missing = missing.collect();
        let key = (order.coordinator.index, Arc::clone(&order.transactional_id));
        self.0.insert(
            key,
            Ending {
                order,
                missing,
                report_at: Some(now + PATIENCE),
                last_error: ErrorCode::REQUEST_TIMED_OUT,
                problem: None,
            },
        );
    }

    pub(super) fn deadlines(&self) -> impl Iterator<Item = Mono> {
        let missing = self.0.values().flat_map(|ending| ending.missing.values());
        missing.filter_map(|not_before| *not_before)
    }

    /// Takes the markers that can be sent now, by the leader of their partitions.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        now: Mono,
        is_busy: impl Fn(BrokerId) -> bool,
        out: &mut Vec<Output>,
    ) -> BTreeMap<BrokerId, Vec<SentMarkers>> {
        let mut due: BTreeMap<BrokerId, Vec<SentMarkers>> = BTreeMap::new();
        if self.0.is_empty() {
            return due;
        }
        let image = node.image();
        let coordinators = &node.coordinators().transactions;
        self.0
            .retain(|_, ending| coordinators.has(ending.order.coordinator));
        let mut producers = BTreeSet::new();
        for (key, ending) in &mut self.0 {
            ending.report_if_late(node, now);
            let mut of_leaders: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
            let mut deleted = Vec::new();
            for (partition, not_before) in &mut ending.missing {
                if not_before.is_none_or(|not_before| not_before > now) {
                    continue;
                }
                match destination(&image, partition) {
                    Destination::Leader(leader) if is_busy(leader) => {}
                    Destination::Leader(leader) => {
                        *not_before = None;
                        of_leaders
                            .entry(leader)
                            .or_default()
                            .push(partition.clone());
                    }
                    Destination::Nobody => {
                        *not_before = Some(now + PAUSE);
                        ending.last_error = ErrorCode::LEADER_NOT_AVAILABLE;
                    }
                    Destination::Deleted => deleted.push(partition.clone()),
                }
            }
            for (leader, partitions) in of_leaders {
                let producer = ending.order.markers.producer;
                // The response does not tell two markers of one producer apart.
                if !producers.insert((leader, producer.id)) {
                    ending.send_later(&partitions, now);
                    continue;
                }
                due.entry(leader).or_default().push(SentMarkers {
                    key: key.clone(),
                    coordinator: ending.order.coordinator,
                    producer,
                    marker: marker(&ending.order, &partitions),
                    partitions,
                });
            }
            ending.written(node, deleted, out);
        }
        self.0.retain(|_, ending| !ending.missing.is_empty());
        due
    }

    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        now: Mono,
        sent: Vec<SentMarkers>,
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let codes = match result {
            RequestResult::Answered(answer) => {
                let response = answer.read(WriteTxnMarkersResponse::decode);
                response.map(|response| codes_of(&response))
            }
            _ => None,
        };
        let codes = codes.unwrap_or_default();
        for SentMarkers {
            key,
            coordinator,
            producer,
            partitions,
            ..
        } in sent
        {
            let ending = self.0.get_mut(&key);
            // Since then this broker may have become the coordinator again, with a newer order.
            let is_same = |ending: &&mut Ending| {
                let order = &ending.order;
                (order.coordinator, order.markers.producer) == (coordinator, producer)
            };
            let Some(ending) = ending.filter(is_same) else {
                continue;
            };
            let mut written = Vec::new();
            let mut failed = Vec::new();
            let mut is_refused = false;
            for partition in partitions {
                let code = codes.get(&(producer.id.0, partition.clone()));
                match code.copied().unwrap_or(ErrorCode::NETWORK_EXCEPTION) {
                    ErrorCode::NONE
                    | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT
                    | ErrorCode::UNSUPPORTED_VERSION => written.push(partition),
                    code @ (ErrorCode::INVALID_PRODUCER_EPOCH
                    | ErrorCode::TRANSACTION_COORDINATOR_FENCED) => {
                        let (id, name) = (&key.1, &partition.topic);
                        warn!(
                            "The leader of {name}-{} has refused the marker for the transaction of {id}: {code}.",
                            partition.partition.0
                        );
                        is_refused = true;
                    }
                    code => {
                        ending.last_error = code;
                        failed.push(partition);
                    }
                }
            }
            ending.send_later(&failed, now + PAUSE);
            ending.written(node, written, out);
            // Another coordinator or a newer producer has taken over.
            if is_refused || ending.missing.is_empty() {
                self.0.remove(&key);
            }
        }
    }
}

impl Ending {
    fn report_if_late(&mut self, node: &Node, now: Mono) {
        if self.report_at.take_if(|at| *at <= now).is_some() {
            let text = format!(
                "The transaction of {} cannot end: its markers are not written to {} ({}). read_committed \
                 consumers wait meanwhile. Check that these partitions have leaders and enough in-sync replicas.",
                Quoted(&self.order.transactional_id),
                Summary::from_iter(self.missing.keys()),
                self.last_error
            );
            warn!("{text}");
            let topics = BTreeSet::from_iter(self.missing.keys().map(|it| Arc::clone(&it.topic)));
            let problem = Problem::new(Severity::Failing, "transactions cannot end", text)
                .symptom()
                .naming([Subject::TransactionalId(Arc::clone(
                    &self.order.transactional_id,
                ))])
                .naming(topics.into_iter().map(Subject::Topic));
            self.problem = Some(node.problems().raise(problem));
        }
    }

    fn send_later(&mut self, partitions: &[TopicPartition], at: Mono) {
        for partition in partitions {
            if let Some(not_before) = self.missing.get_mut(partition) {
                *not_before = Some(at);
            }
        }
    }

    /// Reports to the coordinator that these partitions no longer need a marker.
    fn written(&mut self, node: &Node, partitions: Vec<TopicPartition>, out: &mut Vec<Output>) {
        if partitions.is_empty() {
            return;
        }
        for partition in &partitions {
            self.missing.remove(partition);
        }
        if self.missing.is_empty() && self.report_at.is_none() {
            info!(
                "The transaction of {} has all its markers now.",
                Quoted(&self.order.transactional_id)
            );
        }
        let event = MarkersWritten {
            transactional_id: Arc::clone(&self.order.transactional_id),
            producer: self.order.markers.producer,
            partitions,
        };
        let coordinators = &node.coordinators().transactions;
        coordinators.tell(
            self.order.coordinator,
            TransactionEvent::Written(event),
            out,
        );
    }
}

fn destination(image: &Image, partition: &TopicPartition) -> Destination {
    let topic = image.topics().by_name(&partition.topic);
    match topic.and_then(|topic| topic.partition(partition.partition)) {
        None => Destination::Deleted,
        Some(found) => found
            .leader
            .map_or(Destination::Nobody, Destination::Leader),
    }
}

fn marker(order: &MarkerOrder, partitions: &[TopicPartition]) -> WritableTxnMarker<'static> {
    let Markers {
        producer,
        version,
        commit,
        ..
    } = &order.markers;
    let topics = by_topic(partitions).into_iter();
    let topics = topics.map(|(name, partition_indexes)| WritableTxnMarkerTopic {
        name: name.to_owned().into(),
        partition_indexes,
        ..WritableTxnMarkerTopic::default()
    });
    WritableTxnMarker {
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
        transaction_result: *commit,
        topics: topics.collect(),
        coordinator_epoch: order.coordinator.leader_epoch.0,
        transaction_version: i8::try_from(version.0).unwrap_or_default(),
        ..WritableTxnMarker::default()
    }
}

pub(super) fn request(sent: &[SentMarkers]) -> OutgoingRequest {
    OutgoingRequest::new(WriteTxnMarkersRequest {
        markers: sent.iter().map(|sent| sent.marker.clone()).collect(),
        ..WriteTxnMarkersRequest::default()
    })
}

/// The outcomes in a response, by producer id and partition.
fn codes_of(response: &WriteTxnMarkersResponse<'_>) -> BTreeMap<(i64, TopicPartition), ErrorCode> {
    let mut codes = BTreeMap::new();
    for marker in &response.markers {
        for topic in &marker.topics {
            for result in &topic.partitions {
                let partition = TopicPartition {
                    topic: topic.name.as_ref().into(),
                    partition: PartitionIndex(result.partition_index),
                };
                codes.insert((marker.producer_id, partition), result.error_code);
            }
        }
    }
    codes
}
