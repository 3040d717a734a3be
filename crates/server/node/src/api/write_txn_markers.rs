//! WriteTxnMarkers (key 27), versions 1-2: writes the markers that end transactions to partitions of this broker.
//!
//! KIPs: 98, 1228 (from version 2 on, a marker cannot end a later transaction). Sent by transaction coordinators, and by
//! administrators for hanging transactions (KIP-664). Markers for `__consumer_offsets` pass through the group
//! coordinator.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc, time::Duration};

use ottla_config::Writer;
use ottla_protocol::messages::{
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::WritableTxnMarker,
    write_txn_markers_response::{
        WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
    },
};
use ottla_records::control::EndTxnMarker;
use ottla_transactions::{Producer, TransactionVersion};
use ottla_types::{
    ErrorCode, Mono, PartitionIndex, ProducerEpoch, ProducerId, RequestToken, Saturate,
    TopicPartition, text::joined,
};

use crate::{
    admission::{Admitted, TopicKey},
    coordinators::{
        PendingCall,
        groups::{GroupAnswer, GroupCall, Groups},
    },
    node::Node,
    partitions::{CommitWait, Partition, ProducerMarker},
    request::{Call, Reply, WaitingRequest, answer_when_complete},
    topics::OFFSETS_TOPIC,
};

/// Producer id and partition of a marker.
type Place = (i64, TopicPartition);

/// The outcomes of a request, and the markers that are not committed yet.
#[derive(Debug, Default)]
struct MarkerState {
    /// Whether the request ends the transactions of an undeleted topic.
    is_of_undelete: bool,
    outcomes: BTreeMap<Place, ErrorCode>,
    waits: Vec<(Place, Arc<Partition>, CommitWait)>,
}

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<WriteTxnMarkersRequest<'_>>) -> Reply {
    let mut state = MarkerState {
        is_of_undelete: request
            .unknown_tags
            .get(ottla_protocol::broker::deleted_topics::TAG)
            .is_some(),
        ..MarkerState::default()
    };
    let mut of_groups = Vec::new();
    let mut calls = Vec::new();
    for marker in &request.markers {
        let written = marker_of(marker);
        call.access().log_changes(|| changes(marker));
        for topic in &marker.topics {
            let name: Arc<str> = topic.name.as_ref().into();
            for index in &topic.partition_indexes {
                let partition = TopicPartition {
                    topic: Arc::clone(&name),
                    partition: PartitionIndex(*index),
                };
                let place = (marker.producer_id, partition);
                if &*name == OFFSETS_TOPIC {
                    calls.push(call_group_coordinator(call, *index, written));
                    of_groups.push(place);
                } else {
                    let topic = request.with(TopicKey::Name(&name));
                    state.write(call, (topic, *index), place, written);
                }
            }
        }
    }
    let timeout_ms = call.node.config().network.request_timeout_ms.saturate();
    let deadline = call.now.mono + Duration::from_millis(timeout_ms);
    answer_when_complete(call, calls, move |call, answers| {
        let codes = answers.into_iter().map(|answer| match answer {
            GroupAnswer::Marked(code) => code,
            GroupAnswer::Reply(_) | GroupAnswer::SavedGroups(..) => ErrorCode::UNKNOWN_SERVER_ERROR,
        });
        state.outcomes.extend(of_groups.into_iter().zip(codes));
        state.finish_or_park(call, deadline)
    })
}

pub(crate) fn refuse(call: &Call<'_>, request: &WriteTxnMarkersRequest<'_>) -> Reply {
    let mut state = MarkerState::default();
    for marker in &request.markers {
        for topic in &marker.topics {
            let name: Arc<str> = topic.name.as_ref().into();
            let partitions = topic.partition_indexes.iter().map(|index| TopicPartition {
                topic: Arc::clone(&name),
                partition: PartitionIndex(*index),
            });
            let places = partitions.map(|partition| (marker.producer_id, partition));
            let refused = places.map(|place| (place, ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
            state.outcomes.extend(refused);
        }
    }
    state.respond(call)
}

/// The marker's lines in the audit log.
fn changes(marker: &WritableTxnMarker<'_>) -> impl Iterator<Item = String> {
    let verb = verb(marker.transaction_result);
    marker.topics.iter().map(move |topic| {
        format!(
            "{verb} the transaction of producer {} in topic {}, partitions {}",
            marker.producer_id,
            topic.name,
            joined(&topic.partition_indexes)
        )
    })
}

const fn verb(is_committed: bool) -> &'static str {
    if is_committed { "commit" } else { "abort" }
}

fn marker_of(marker: &WritableTxnMarker<'_>) -> ProducerMarker {
    ProducerMarker {
        producer: Producer {
            id: ProducerId(marker.producer_id),
            epoch: ProducerEpoch(marker.producer_epoch),
        },
        marker: EndTxnMarker {
            committed: marker.transaction_result,
            coordinator_epoch: marker.coordinator_epoch,
        },
        version: TransactionVersion(marker.transaction_version.into()),
    }
}

fn call_group_coordinator(
    call: &mut Call<'_>,
    index: i32,
    marker: ProducerMarker,
) -> PendingCall<Groups> {
    let coordinators = &call.node.coordinators().groups;
    match coordinators.get(PartitionIndex(index)) {
        Some(coordinator) => {
            let request = GroupCall::Marker(marker);
            coordinators.ask(&coordinator, call.now, call.token, request, call.out)
        }
        None => PendingCall::Answered(GroupAnswer::Marked(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
    }
}

impl MarkerState {
    fn write(
        &mut self,
        call: &mut Call<'_>,
        (topic, index): (Admitted<TopicKey<'_>>, i32),
        place: Place,
        marker: ProducerMarker,
    ) {
        let found = call.node.partitions().leader(topic, index);
        let writer = if self.is_of_undelete {
            Writer::UndeleteMarker(marker.producer.id)
        } else {
            Writer::Marker(marker.producer.id)
        };
        let written = found.map_err(|it| it.error_code).and_then(|partition| {
            let is_undeleting = || call.node.directories().is_closed(partition.topic_id());
            let commit = partition.append_marker(
                call.now,
                (writer, marker),
                is_undeleting,
                call.token,
                call.out,
            )?;
            Ok((partition, commit))
        });
        if self.is_of_undelete && written.is_ok() {
            let (verb, (producer, name)) = (verb(marker.marker.committed), &place);
            tracing::info!(
                "The undelete of {name} {verb}s the open transaction of producer {producer}."
            );
        }
        match written {
            Ok((partition, Some(commit))) => self.waits.push((place, partition, commit)),
            Ok((_, None)) => _ = self.outcomes.insert(place, ErrorCode::NONE),
            Err(code) => _ = self.outcomes.insert(place, code),
        }
    }

    /// Answers the request, or parks it until its markers are committed.
    fn finish_or_park(mut self, call: &Call<'_>, deadline: Mono) -> Reply {
        let is_due = call.now.mono >= deadline;
        for (place, partition, commit) in std::mem::take(&mut self.waits) {
            match partition.acknowledged(&commit) {
                Some(outcome) => {
                    let code = outcome.err().unwrap_or(ErrorCode::NONE);
                    self.outcomes.insert(place, code);
                }
                None if is_due => {
                    partition.stop_waiting(call.token);
                    self.outcomes.insert(place, ErrorCode::REQUEST_TIMED_OUT);
                }
                None => self.waits.push((place, partition, commit)),
            }
        }
        if self.waits.is_empty() {
            return self.respond(call);
        }
        call.park(Some(deadline), Box::new(self))
    }

    /// Answers with one entry for each producer id.
    fn respond(self, call: &Call<'_>) -> Reply {
        let mut markers: Vec<WritableTxnMarkerResult<'static>> = Vec::new();
        for ((producer_id, partition), error_code) in self.outcomes {
            if markers
                .last()
                .is_none_or(|last| last.producer_id != producer_id)
            {
                markers.push(WritableTxnMarkerResult {
                    producer_id,
                    ..WritableTxnMarkerResult::default()
                });
            }
            let topics = markers.last_mut().map(|marker| &mut marker.topics);
            let Some(topics) = topics else { continue };
            if topics
                .last()
                .is_none_or(|last| *last.name != *partition.topic)
            {
                topics.push(WritableTxnMarkerTopicResult {
                    name: Cow::Owned(partition.topic.to_string()),
                    ..WritableTxnMarkerTopicResult::default()
                });
            }
            if let Some(topic) = topics.last_mut() {
                topic.partitions.push(WritableTxnMarkerPartitionResult {
                    partition_index: partition.partition.0,
                    error_code,
                    ..WritableTxnMarkerPartitionResult::default()
                });
            }
        }
        call.respond(WriteTxnMarkersResponse {
            markers,
            ..WriteTxnMarkersResponse::default()
        })
    }
}

impl WaitingRequest for MarkerState {
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        self.finish_or_park(call, deadline)
    }

    fn cancel(self: Box<Self>, _: &Node, token: RequestToken) {
        for (_, partition, _) in &self.waits {
            partition.stop_waiting(token);
        }
    }
}
