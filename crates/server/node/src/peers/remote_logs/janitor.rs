//! [`Janitor`]: finds the remote segments of topics that are deleted or no longer tiered.
//!
//! Such a partition may have no leader, so the leader of its metadata partition is responsible. The catalogue keeps the
//! segments until their objects are gone, so an outage only delays the work.
//!
//! This broker's image may be older than the catalogue, and lack a new topic or setting. So the janitor first notes the
//! segments, then asks the controller for the end of the metadata log, and decides when the image has reached it (U3).
//!
//! A topic's absence is no evidence of its deletion, since the metadata may come from an older copy. For the same reason,
//! the note of a deletion does not count if the topic has used its segments in a later leader epoch: it was undeleted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_metadata::{Image, deleted};
use ottla_protocol::messages::{
    DescribeQuorumRequest, DescribeQuorumResponse,
    describe_quorum_request::{PartitionData, TopicData},
};
use ottla_tiering::{RemoteSegment, SegmentState};
use ottla_types::{
    ErrorCode, LeaderEpoch, Mono, Offset, TopicId,
    text::{Quoted, counted},
};
use tracing::{info, warn};

use super::{
    POLL, Purpose, Sent, Turn,
    deletions::{Deletions, Reason},
};
use crate::{partitions::is_tiering_abandoned, remote::SharedCatalogue};

/// The pause before the controller is asked, in which a deposed one resigns.
const SUSPICION_TIME: Duration = Duration::from_secs(5);
/// The number of consecutive failed questions after which a warning is logged.
const PATIENCE: u32 = 10;

#[derive(Clone, Copy, Debug, Default)]
enum Stage {
    #[default]
    Searching,
    Suspecting,
    Asking,
    /// The image must reach this high watermark of the metadata log.
    CatchingUp(Offset),
}

#[derive(Debug, Default)]
pub(super) struct Janitor {
    stage: Stage,
    /// `None` before the first step, and while a question is unanswered.
    next_step: Option<Mono>,
    suspects: Vec<Arc<RemoteSegment>>,
    failures: u32,
    /// The topics whose removal this process has seen, and about which the controller has written no note.
    pub(super) removed: BTreeSet<TopicId>,
    /// The unknown topics that the log has named.
    reported: BTreeSet<TopicId>,
    /// The highest leader epoch in the remote segments of each topic that the metadata lacks.
    last_epochs: BTreeMap<TopicId, LeaderEpoch>,
}

/// The fate of a topic's segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    InUse,
    /// The topic is deleted, and may be undeleted.
    Kept,
    /// Neither the topic nor its last deletion is known.
    Unknown,
    Delete(Reason),
}

impl Janitor {
    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.next_step
    }

    pub(super) fn step(
        &mut self,
        turn: &mut Turn<'_>,
        catalogue: &SharedCatalogue,
        deletions: &mut Deletions,
    ) {
        let now = turn.now.mono;
        if self.next_step.is_some_and(|at| now < at) {
            return;
        }
        let pause = turn.interval().max(POLL);
        (self.stage, self.next_step) = match self.stage {
            Stage::Searching => {
                self.last_epochs = last_epochs(turn.image, catalogue);
                self.suspects = self.suspects(turn, catalogue, deletions);
                if self.suspects.is_empty() {
                    (Stage::Searching, Some(now + pause))
                } else {
                    (Stage::Suspecting, Some(now + SUSPICION_TIME))
                }
            }
            Stage::Suspecting => {
                let to = (Purpose::Query, turn.node.node_id());
                turn.send(to, describe_quorum(), Sent::DescribeQuorum);
                (Stage::Asking, None)
            }
            Stage::Asking => return,
            Stage::CatchingUp(end) if turn.image.position().offset.next() < end => {
                (self.stage, Some(now + POLL))
            }
            Stage::CatchingUp(_) => {
                self.last_epochs = last_epochs(turn.image, catalogue);
                let mut suspects = std::mem::take(&mut self.suspects);
                // Another broker may have deleted some meanwhile.
                suspects.retain(|it| {
                    let log = catalogue.log((it.topic_id, it.partition));
                    log.is_some_and(|log| log.state(it.id).is_some())
                });
                for segments in suspects.chunk_by(|a, b| a.topic_id == b.topic_id) {
                    self.decide(turn, segments, deletions);
                }
                (Stage::Searching, Some(now + pause))
            }
        };
    }

    pub(super) fn on_answer(&mut self, turn: &Turn<'_>, result: &RequestResult) {
        let now = turn.now.mono;
        match high_watermark(result) {
            Ok(end) => {
                (self.stage, self.next_step, self.failures) = (Stage::CatchingUp(end), Some(now), 0)
            }
            Err(code) => {
                self.failures = self.failures.saturating_add(1);
                if self.failures.is_multiple_of(PATIENCE) {
                    warn!(
                        "The remote segments of deleted or untiered topics stay, because the controller does not \
                         confirm the metadata ({code}). The brokers need the right DESCRIBE on the cluster."
                    );
                }
                (self.stage, self.next_step) = (Stage::Suspecting, Some(now + SUSPICION_TIME));
            }
        }
    }

    /// The fate of a topic's segments according to `image`. A purge is final, so no undelete can follow the verdict to delete.
    fn verdict(&self, image: &Image, id: TopicId) -> Verdict {
        let is_outdated =
            |note: deleted::Note| self.last_epochs.get(&id) > Some(&note.leader_epoch);
        match image.topics().by_id(id) {
            Some(topic) if is_tiering_abandoned(image, &topic.name) => {
                Verdict::Delete(Reason::TieringOff)
            }
            Some(_) => Verdict::InUse,
            None if deleted::note(image, id).is_some_and(is_outdated) => Verdict::Unknown,
            None if deleted::is_purged(image, id) => Verdict::Delete(Reason::Unneeded),
            None if deleted::has_note(image, id) => Verdict::Kept,
            None if self.removed.contains(&id) => Verdict::Delete(Reason::Unneeded),
            None => Verdict::Unknown,
        }
    }

    /// The segments that need a decision. Also resumes the started deletions of topics that are gone.
    fn suspects(
        &self,
        turn: &Turn<'_>,
        catalogue: &SharedCatalogue,
        deletions: &mut Deletions,
    ) -> Vec<Arc<RemoteSegment>> {
        let is_own = |id| {
            catalogue.place_of(id).and_then(|it| turn.leader_of(it)) == Some(turn.node.node_id())
        };
        let mut suspects = Vec::new();
        for (id, log) in catalogue.segments.partitions() {
            let verdict = self.verdict(turn.image, id.0);
            if verdict == Verdict::InUse || !catalogue.is_complete(id) || !is_own(id) {
                continue;
            }
            // The evidence against a note may be in any part of the catalogue.
            if verdict == Verdict::Delete(Reason::Unneeded) && !catalogue.is_all_loaded() {
                continue;
            }
            if verdict == Verdict::Kept
                || (verdict == Verdict::Unknown && self.reported.contains(&id.0))
            {
                for (segment, _) in log
                    .unfinished()
                    .filter(|it| it.1 == SegmentState::DeleteStarted)
                {
                    deletions.add(Arc::clone(segment), Reason::Unneeded);
                }
            } else {
                let segments = log.segments().map(|(segment, _)| segment);
                suspects.extend(segments.filter(|it| !deletions.contains(it.id)).cloned());
            }
        }
        suspects
    }

    /// Orders the deletion of the segments of one topic, if the current image gives a reason.
    fn decide(
        &mut self,
        turn: &Turn<'_>,
        segments: &[Arc<RemoteSegment>],
        deletions: &mut Deletions,
    ) {
        let Some(first) = segments.first() else {
            return;
        };
        let (count, topic, id) = (segments.len(), Quoted(&first.topic), first.topic_id);
        match self.verdict(turn.image, id) {
            Verdict::InUse | Verdict::Kept => {}
            // A purge is final, so only this verdict depends on a setting.
            Verdict::Delete(Reason::TieringOff) if !turn.may_delete() => {}
            Verdict::Unknown => {
                self.reported.insert(id);
                warn!(
                    "Keeping {} of topic {topic} with the id {id}, since the metadata has neither that topic nor its last \
                     deletion. `ottla restore` can recover the records, and `ottla topics --purge --topic NAME:ID` deletes \
                     them.",
                    counted(count, "remote segment")
                );
            }
            Verdict::Delete(reason) => {
                let cause = if reason == Reason::TieringOff {
                    "is no longer tiered"
                } else {
                    "was deleted"
                };
                info!(
                    "Deleting {} of topic {topic}, which {cause}.",
                    counted(count, "remote segment")
                );
                for segment in segments {
                    deletions.add(Arc::clone(segment), reason);
                }
            }
        }
    }
}

fn last_epochs(image: &Image, catalogue: &SharedCatalogue) -> BTreeMap<TopicId, LeaderEpoch> {
    let mut highest = BTreeMap::new();
    let logs = catalogue.segments.partitions();
    for ((id, _), log) in logs.filter(|((id, _), _)| image.topics().by_id(*id).is_none()) {
        let epochs = log.segments().filter_map(|(it, _)| it.last_used_in());
        let last = epochs.chain(highest.get(&id).copied()).max();
        highest.extend(last.map(|it| (id, it)));
    }
    highest
}

fn describe_quorum() -> OutgoingRequest {
    OutgoingRequest::new(DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData::default()],
            ..TopicData::default()
        }],
        ..DescribeQuorumRequest::default()
    })
}

fn high_watermark(result: &RequestResult) -> Result<Offset, ErrorCode> {
    let response = match result {
        RequestResult::Answered(answer) => answer.read(DescribeQuorumResponse::decode),
        _ => None,
    };
    let response = response.ok_or(ErrorCode::NETWORK_EXCEPTION)?;
    match response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first())
    {
        None => Err(response.error_code),
        Some(partition) if !partition.error_code.is_none() => Err(partition.error_code),
        Some(partition) if partition.high_watermark <= 0 => Err(ErrorCode::OFFSET_NOT_AVAILABLE),
        Some(partition) => Ok(Offset(partition.high_watermark)),
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Uuid;

    use super::*;

    #[test]
    fn a_topic_without_a_note_counts_as_deleted_only_if_its_removal_was_seen() {
        let (mut janitor, image, id) = (Janitor::default(), Image::default(), Uuid([7; 16]));
        assert_eq!(janitor.verdict(&image, id), Verdict::Unknown);
        janitor.removed.insert(id);
        assert_eq!(
            janitor.verdict(&image, id),
            Verdict::Delete(Reason::Unneeded)
        );
    }
}
