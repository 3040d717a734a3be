//! Finds the offsets between a partition's log start and its local start that no remote segment has.
//!
//! After an unclean election, a segment may hold records that the log has replaced. So each part of a segment counts only
//! up to the offset at which its leader epoch ends in the leader's log.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
};

use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, TopicPartition,
    admin::OffsetQuery,
    protocol::messages::{
        OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
        offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
    },
};
use ottla_tiering::{RemoteLog, SegmentState};
use ottla_types::{LeaderEpoch, TopicId};

use super::{catalogue::View, topics::Topics};

type Offsets = BTreeMap<TopicPartition, Result<i64, ClientError>>;

/// The end offsets of those leader epochs that a log has.
pub(super) type EpochEnds = BTreeMap<LeaderEpoch, i64>;

/// The result for each partition of a tiered topic whose catalogue was read.
#[derive(Debug, Default)]
pub(super) struct Coverage(pub(super) BTreeMap<TopicPartition, Covered>);

#[derive(Debug)]
pub(super) struct Covered {
    pub(super) topic_id: TopicId,
    pub(super) log_start: Option<i64>,
    /// The first offset on the leader's disk.
    pub(super) local_start: Option<i64>,
    pub(super) gaps: Result<Vec<Range<i64>>, ClientError>,
    /// Whether the previous comparison has found each of the gaps too.
    pub(super) is_confirmed: bool,
}

impl Coverage {
    /// Drops the partitions of the topics that have since been deleted, or are no longer tiered.
    pub(super) fn keep_current(&mut self, topics: &Topics) {
        (self.0).retain(|partition, it| !topics.is_retired(&partition.topic, it.topic_id));
    }

    pub(super) fn confirm(&mut self, earlier: &Self) {
        for (partition, covered) in &mut self.0 {
            let before = earlier
                .0
                .get(partition)
                .filter(|it| it.topic_id == covered.topic_id);
            let before = before
                .and_then(|it| it.gaps.as_deref().ok())
                .unwrap_or_default();
            let is_old = |gap: &Range<i64>| {
                before
                    .iter()
                    .any(|it| it.start < gap.end && gap.start < it.end)
            };
            covered.is_confirmed = covered
                .gaps
                .as_ref()
                .is_ok_and(|gaps| gaps.iter().all(is_old));
        }
    }

    /// Whether another comparison could add nothing.
    pub(super) fn is_settled(&self) -> bool {
        self.0.values().all(|it| it.is_confirmed)
    }
}

/// An offset of each partition of the tiered topics. Partitions without a leader fail at once.
pub(super) async fn offsets(admin: &Admin, topics: &Topics, query: OffsetQuery) -> Offsets {
    let (mut offsets, mut queries) = (Offsets::new(), Vec::new());
    for (name, topic) in topics.tiered() {
        for partition in &topic.partitions {
            let id = TopicPartition::new(Arc::clone(name), partition.index);
            queries.extend((partition.leader >= 0).then(|| (id.clone(), query)));
            offsets.insert(id, Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE)));
        }
    }
    for (partition, listed) in admin
        .partition_offsets(&queries, Isolation::ReadUncommitted)
        .await
    {
        let listed =
            listed.and_then(|it| it.ok_or(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE)));
        offsets.insert(partition, listed.map(|it| it.offset));
    }
    offsets
}

/// A partition with remote offsets, and the epochs whose ends are still to be asked for.
struct Question<'a> {
    partition: TopicPartition,
    leader_epoch: i32,
    log: Option<&'a RemoteLog>,
    remote: Range<i64>,
    epochs: BTreeSet<LeaderEpoch>,
    ends: Result<EpochEnds, ClientError>,
}

pub(super) async fn find(
    admin: &Admin,
    topics: &Topics,
    view: &View,
    local_starts: &Offsets,
    log_starts: &Offsets,
) -> Coverage {
    let (mut coverage, mut leaders) = (Coverage::default(), BTreeMap::<_, Vec<_>>::new());
    for (name, topic) in topics.tiered() {
        for metadata in &topic.partitions {
            let partition = TopicPartition::new(Arc::clone(name), metadata.index);
            if !view.knows(topic.id, partition.partition) {
                continue;
            }
            let missing = || Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE));
            let [start, local] = [log_starts, local_starts]
                .map(|it| it.get(&partition).cloned().unwrap_or_else(missing));
            let log_start = start.as_ref().ok().copied();
            let local_start = local.as_ref().ok().copied();
            let remote = start.and_then(|start| Ok(start..local?));
            if let Some(remote) = remote.as_ref().ok().filter(|it| !it.is_empty()) {
                let log = view.catalogue.partition(topic.id, partition.partition);
                leaders.entry(metadata.leader).or_default().push(Question {
                    partition: partition.clone(),
                    leader_epoch: metadata.leader_epoch,
                    log,
                    remote: remote.clone(),
                    epochs: parts(log, remote).map(|(epoch, _)| epoch).collect(),
                    ends: Ok(EpochEnds::new()),
                });
            }
            let covered = Covered {
                topic_id: topic.id,
                log_start,
                local_start,
                gaps: remote.map(|_| Vec::new()),
                is_confirmed: false,
            };
            coverage.0.insert(partition, covered);
        }
    }
    for (leader, mut questions) in leaders {
        let asked = ask_for_ends(admin, leader, &mut questions).await;
        for question in questions {
            if let Some(covered) = coverage.0.get_mut(&question.partition) {
                let ends = asked.clone().and(question.ends);
                covered.gaps = ends.map(|ends| uncovered(question.log, &question.remote, &ends));
            }
        }
    }
    coverage
}

/// Asks `leader` for the ends of all epochs. A request has at most one epoch of each partition.
async fn ask_for_ends(
    admin: &Admin,
    leader: i32,
    questions: &mut [Question<'_>],
) -> Result<(), ClientError> {
    loop {
        let open = questions.iter_mut().filter(|it| it.ends.is_ok());
        let asked = Vec::from_iter(open.filter_map(|it| Some((it.epochs.pop_first()?, it))));
        if asked.is_empty() {
            return Ok(());
        }
        let mut request = OffsetForLeaderEpochRequest {
            replica_id: -1,
            ..OffsetForLeaderEpochRequest::default()
        };
        for topic in asked.chunk_by(|a, b| a.1.partition.topic == b.1.partition.topic) {
            let partitions = topic.iter().map(|(epoch, it)| OffsetForLeaderPartition {
                partition: it.partition.partition.0,
                current_leader_epoch: it.leader_epoch,
                leader_epoch: epoch.0,
                ..OffsetForLeaderPartition::default()
            });
            request.topics.push(OffsetForLeaderTopic {
                topic: topic[0].1.partition.topic.to_string().into(),
                partitions: partitions.collect(),
                ..OffsetForLeaderTopic::default()
            });
        }
        let reply = admin.cluster().node(leader).await?.call(&request).await?;
        let response = reply.decode(OffsetForLeaderEpochResponse::decode)?;
        let mut answers = BTreeMap::new();
        for topic in &response.topics {
            answers.extend(
                topic
                    .partitions
                    .iter()
                    .map(|it| ((&*topic.topic, it.partition), it)),
            );
        }
        for (epoch, question) in asked {
            let answer = answers.get(&(&*question.partition.topic, question.partition.partition.0));
            let code = answer.map_or(ErrorCode::UNKNOWN_SERVER_ERROR, |it| it.error_code);
            if let Err(error) = ClientError::check(code, None) {
                question.ends = Err(error);
            } else if let Ok(ends) = &mut question.ends {
                // For an epoch that its log lacks, the leader answers with an earlier one.
                let known = answer.filter(|it| it.leader_epoch == epoch.0);
                ends.extend(known.map(|it| (epoch, it.end_offset)));
            }
        }
    }
}

/// The offsets of each leader epoch in each finished segment, as far as they lie within `range`.
fn parts<'a>(
    log: Option<&'a RemoteLog>,
    range: &'a Range<i64>,
) -> impl Iterator<Item = (LeaderEpoch, Range<i64>)> + 'a {
    let segments = log.into_iter().flat_map(RemoteLog::segments);
    let finished = segments.filter(|(_, state)| *state == SegmentState::CopyFinished);
    let parts = finished.flat_map(move |(segment, _)| {
        let ends = segment.epochs.iter().skip(1).map(|(_, start)| *start);
        let parts = segment
            .epochs
            .iter()
            .zip(ends.chain([segment.next_offset()]));
        parts.map(move |((epoch, start), end)| {
            let start = start.0.max(segment.start_offset.0).max(range.start);
            (*epoch, start..end.0.min(range.end))
        })
    });
    parts.filter(|(_, offsets)| !offsets.is_empty())
}

/// The parts of `range` that no finished segment has in an epoch of the leader's log.
pub(super) fn uncovered(
    log: Option<&RemoteLog>,
    range: &Range<i64>,
    ends: &EpochEnds,
) -> Vec<Range<i64>> {
    let valid = parts(log, range)
        .filter_map(|(epoch, it)| Some((it.start, it.end.min(*ends.get(&epoch)?))));
    let mut valid = Vec::from_iter(valid.filter(|(start, end)| start < end));
    valid.sort_unstable();
    let (mut gaps, mut next) = (Vec::new(), range.start);
    for (start, end) in valid.into_iter().chain([(range.end, range.end)]) {
        gaps.extend((next < start).then_some(next..start));
        next = next.max(end);
    }
    gaps
}
