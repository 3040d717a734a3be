//! ListOffsets (key 2), versions 1-11.
//!
//! KIPs: 79 (timestamps), 320 (epochs), 734 (max timestamp), 405, 1005, 1023 (offsets in tiered storage),
//! 1075 (the request is parked during a remote search).

mod backlog;
mod queue;

use std::{collections::BTreeSet, sync::Arc, task::Poll, time::Duration};

use ottla_protocol::broker::delivery_status;
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::ListOffsetsPartition,
    list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse},
};
use ottla_types::{ErrorCode, Mono, RequestToken, Saturate, effort};

use crate::{
    admission::{Admitted, TopicKey},
    node::Node,
    partitions::{FoundOffset, OffsetQuery, Partition, ReadBound},
    request::{Call, Reply, WaitingRequest},
};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// The replica id of consumers. All other senders see the offsets up to the log end.
const CONSUMER: i32 = -1;
/// The replica id of debugging tools, which followers answer too.
const DEBUGGING: i32 = -2;

/// First version with a leader epoch in the response.
const LEADER_EPOCH_SINCE: i16 = 4;

pub(crate) fn handle(call: &mut Call<'_>, request: ListOffsetsRequest<'_>) -> Reply {
    let bound = if request.replica_id != CONSUMER {
        ReadBound::LogEnd
    } else if request.isolation_level == 1 {
        ReadBound::LastStable
    } else {
        ReadBound::HighWatermark
    };
    let group = queue::asked_group(call, &request);
    let twice = asked_twice(&request);
    let mut answers = Answers {
        bound,
        topics: Vec::with_capacity(request.topics.len()),
        searches: Vec::new(),
    };
    for (topic_place, topic) in request.topics.iter().enumerate() {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for asked in each_once(&topic.partitions) {
            let found = call.access().topic(TopicKey::Name(&topic.name));
            let found = found.and_then(|admitted| {
                if twice.contains(&(&*topic.name, asked.partition_index)) {
                    return Err(ErrorCode::INVALID_REQUEST);
                }
                group.as_ref().map_err(|code| *code)?;
                let place = (topic_place, partitions.len());
                Question::new(call, admitted, asked, request.replica_id, place)
            });
            partitions.push(match found {
                Ok(question) => match question.answer(call, bound) {
                    Some(mut answer) => match &group {
                        Ok(Some(group)) => {
                            answer.unknown_tags = call
                                .node
                                .share_partitions()
                                .waits(group, &question.partition)
                                .to_tags();
                            answer
                        }
                        _ if delivery_status::is_asked(&request.unknown_tags) => {
                            let status = call.node.delivery_status(&question.partition);
                            answer.unknown_tags = status.map(|it| it.to_tags()).unwrap_or_default();
                            answer
                        }
                        _ => backlog::add(call, &question.partition, asked, answer),
                    },
                    None => {
                        answers.searches.push(question);
                        refused(asked.partition_index, ErrorCode::REQUEST_TIMED_OUT)
                    }
                },
                Err(error_code) => refused(asked.partition_index, error_code),
            });
        }
        answers.topics.push(ListOffsetsTopicResponse {
            name: topic.name.to_string().into(),
            partitions,
            ..ListOffsetsTopicResponse::default()
        });
    }
    if answers.searches.is_empty() {
        return answers.respond(call);
    }
    let timeout = match request.timeout_ms {
        ms @ 1.. => Duration::from_millis(ms.saturate()),
        _ => call.node.config().tiering().list_offsets_timeout,
    };
    call.park(Some(call.now.mono + timeout), Box::new(answers))
}

/// The response, in which partitions whose remote search has not ended have `REQUEST_TIMED_OUT`.
#[derive(Debug)]
struct Answers {
    bound: ReadBound,
    topics: Vec<ListOffsetsTopicResponse<'static>>,
    searches: Vec<Question>,
}

impl Answers {
    fn respond(self, call: &Call<'_>) -> Reply {
        call.respond(ListOffsetsResponse {
            topics: self.topics,
            ..ListOffsetsResponse::default()
        })
    }
}

impl WaitingRequest for Answers {
    fn resume(mut self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        for question in std::mem::take(&mut self.searches) {
            let topic = self.topics.get_mut(question.place.0);
            let place = topic.and_then(|topic| topic.partitions.get_mut(question.place.1));
            match place.zip(question.answer(call, self.bound)) {
                Some((place, answer)) => *place = answer,
                None => self.searches.push(question),
            }
        }
        if !self.searches.is_empty() {
            if call.now.mono < deadline {
                return call.park(Some(deadline), self);
            }
            call.node.remote().search_expired();
        }
        self.respond(call)
    }

    fn cancel(self: Box<Self>, _: &Node, _: RequestToken) {}
}

/// Partitions that the request names several times. As in Apache Kafka, they are refused.
fn asked_twice<'r>(request: &'r ListOffsetsRequest<'_>) -> BTreeSet<(&'r str, i32)> {
    let mut known = BTreeSet::new();
    let named = request.topics.iter().flat_map(|topic| {
        let of_topic = |asked: &ListOffsetsPartition<'_>| (&*topic.name, asked.partition_index);
        topic.partitions.iter().map(of_topic)
    });
    named
        .filter(|partition| !known.insert(*partition))
        .collect()
}

/// The partitions of a topic without repetitions.
fn each_once<'r, 'a>(
    partitions: &'r [ListOffsetsPartition<'a>],
) -> impl Iterator<Item = &'r ListOffsetsPartition<'a>> {
    let mut known = BTreeSet::new();
    partitions
        .iter()
        .filter(move |asked| known.insert(asked.partition_index))
}

fn refused(partition_index: i32, error_code: ErrorCode) -> ListOffsetsPartitionResponse<'static> {
    ListOffsetsPartitionResponse {
        partition_index,
        error_code,
        ..ListOffsetsPartitionResponse::default()
    }
}

/// The question about one partition of this broker.
#[derive(Debug)]
struct Question {
    partition: Arc<Partition>,
    query: OffsetQuery,
    current_leader_epoch: i32,
    /// The indexes of its topic and partition in the response.
    place: (usize, usize),
}

impl Question {
    fn new(
        call: &Call<'_>,
        topic: Admitted<TopicKey<'_>>,
        asked: &ListOffsetsPartition<'_>,
        replica_id: i32,
        place: (usize, usize),
    ) -> Result<Self, ErrorCode> {
        let query = query_of(asked.timestamp, call.version())?;
        let (hosted, index) = (call.node.partitions(), asked.partition_index);
        let partition = match replica_id {
            DEBUGGING => hosted.replica(topic, index),
            _ => hosted.leader_in_epoch(topic, index, asked.current_leader_epoch),
        };
        let partition = partition.map_err(|error| error.error_code)?;
        if replica_id == CONSUMER && call.awaits_swap(&partition) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        Ok(Self {
            partition,
            query,
            current_leader_epoch: asked.current_leader_epoch,
            place,
        })
    }

    /// `None` while a remote search runs.
    fn answer(
        &self,
        call: &Call<'_>,
        bound: ReadBound,
    ) -> Option<ListOffsetsPartitionResponse<'static>> {
        let (index, query) = (
            self.partition.index().0,
            (self.query, bound, self.current_leader_epoch),
        );
        let remote = call.node.remote();
        let search = || remote.list_offset(call.now.mono, &self.partition, query, call.token);
        Some(
            match effort::metered_later(search).unwrap_or(Err(ErrorCode::REQUEST_TIMED_OUT)) {
                Ok(Poll::Pending) => return None,
                Ok(Poll::Ready(found)) => answered(index, &found, call.version()),
                Err(ErrorCode::OFFSET_NOT_AVAILABLE) if call.version() < 5 => {
                    refused(index, ErrorCode::LEADER_NOT_AVAILABLE)
                }
                Err(error_code) => refused(index, error_code),
            },
        )
    }
}

fn answered(
    partition_index: i32,
    found: &FoundOffset,
    version: i16,
) -> ListOffsetsPartitionResponse<'static> {
    let mut response = ListOffsetsPartitionResponse {
        partition_index,
        timestamp: found.timestamp.0,
        offset: found.offset.0,
        ..ListOffsetsPartitionResponse::default()
    };
    // In older versions the response could not be encoded with a leader epoch.
    if version >= LEADER_EPOCH_SINCE {
        response.leader_epoch = found.leader_epoch.0;
    }
    response
}

/// The meaning of a timestamp. Each negative value is valid from some version on.
fn query_of(timestamp: i64, version: i16) -> Result<OffsetQuery, ErrorCode> {
    let (query, since) = match timestamp {
        LATEST => (OffsetQuery::Latest, 1),
        EARLIEST => (OffsetQuery::Earliest, 1),
        MAX_TIMESTAMP => (OffsetQuery::MaxTimestamp, 7),
        EARLIEST_LOCAL => (OffsetQuery::EarliestLocal, 8),
        LATEST_TIERED => (OffsetQuery::LatestTiered, 9),
        EARLIEST_PENDING_UPLOAD => (OffsetQuery::PendingUpload, 11),
        ..0 => return Err(ErrorCode::UNSUPPORTED_VERSION),
        _ => (OffsetQuery::Timestamp(timestamp), 1),
    };
    if version < since {
        Err(ErrorCode::UNSUPPORTED_VERSION)
    } else {
        Ok(query)
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::{LeaderEpoch, Offset, WallMs};

    use super::*;

    #[test]
    fn an_offset_is_told_in_every_version() {
        let found = FoundOffset {
            timestamp: WallMs(5),
            offset: Offset(7),
            leader_epoch: LeaderEpoch(3),
        };
        for version in ListOffsetsResponse::MIN_VERSION..=ListOffsetsResponse::MAX_VERSION {
            let topic = ListOffsetsTopicResponse {
                partitions: vec![answered(0, &found, version)],
                ..ListOffsetsTopicResponse::default()
            };
            let response = ListOffsetsResponse {
                topics: vec![topic],
                ..ListOffsetsResponse::default()
            };
            let encoded = ottla_protocol::encode_response(version, 1, &response);
            assert!(encoded.is_ok(), "version {version}: {encoded:?}");
        }
    }

    #[test]
    fn special_timestamps_exist_from_a_version_on() {
        for (timestamp, since) in [(MAX_TIMESTAMP, 7), (EARLIEST_LOCAL, 8), (LATEST_TIERED, 9)] {
            assert!(query_of(timestamp, since).is_ok());
            assert!(query_of(timestamp, since - 1).is_err());
        }
        assert!(query_of(EARLIEST_PENDING_UPLOAD, 10).is_err());
        assert!(query_of(EARLIEST_PENDING_UPLOAD, 11).is_ok());
    }
}
