//! OffsetFetch.

use std::borrow::Cow;

use ottla_protocol::messages::{
    offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
    offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
    },
};
use ottla_types::{ErrorCode, Saturate, TopicId, extensions::tags};

use crate::{
    coordinator::{Coordinator, IncomingCall},
    epochs::MemberEpoch,
    offsets::{CommittedOffset, Entry, GroupOffsets},
    request::GroupReply,
    topic_ids::FIRST_WITH_TOPIC_IDS,
};

impl Coordinator {
    pub(crate) fn fetch(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &OffsetFetchRequestGroup<'static>,
        require_stable: bool,
    ) {
        let view = if require_stable {
            View::Latest
        } else {
            View::Committed
        };
        let group = &*request.group_id;
        let consumer_group = match view {
            View::Latest => self.consumer_groups.latest(group),
            View::Committed => self.consumer_groups.committed(group),
        };
        let streams_group = match view {
            View::Latest => self.streams_groups.latest(group),
            View::Committed => self.streams_groups.committed(group),
        };
        let member = request.member_id.as_deref().unwrap_or_default();
        let epoch = consumer_group.map(|group| group.epoch_of(member));
        let epoch = epoch.or_else(|| streams_group.map(|group| group.epoch_of(member)));
        if let Some(Err(error_code)) = epoch.map(|epoch| check_epoch(request, epoch)) {
            let reply = GroupReply::OffsetFetch(OffsetFetchResponseGroup {
                group_id: request.group_id.clone(),
                error_code,
                ..OffsetFetchResponseGroup::default()
            });
            return self.journal.reply(incoming.call.token, reply);
        }
        let exists = consumer_group.is_some()
            || streams_group.is_some()
            || match view {
                View::Latest => self.groups.contains_key(group),
                View::Committed => self.committed_group(group).is_some(),
            };
        let offsets = if exists {
            self.offsets.group(group)
        } else {
            None
        };
        let mut topics: Vec<_> = match &request.topics {
            Some(topics) => topics
                .iter()
                .map(|topic| view.of_topic(topic, offsets))
                .collect(),
            None => view.of_all(offsets),
        };
        if request.topics.is_none() && incoming.call.api_version >= FIRST_WITH_TOPIC_IDS {
            self.topics.add_ids(&mut topics);
        }
        let mut response = OffsetFetchResponseGroup {
            group_id: request.group_id.clone(),
            ..OffsetFetchResponseGroup::default()
        };
        if request.unknown_tags.get(tags::GROUP_STATUS).is_some() {
            self.offsets
                .add_histories(incoming.now.wall, group, &mut topics);
            if let Some(time) = self.occupied_for(incoming.now.mono, group) {
                let ms: i64 = time.as_millis().saturate();
                let tags = &mut response.unknown_tags;
                tags.push(tags::GROUP_STATUS, &ms.to_be_bytes());
            }
        }
        response.topics = topics;
        let reply = GroupReply::OffsetFetch(response);
        self.note_fetch_for_reset(incoming, request);
        match view {
            View::Latest => self
                .journal
                .reply_when_committed(incoming.call.token, reply),
            View::Committed => self.journal.reply(incoming.call.token, reply),
        }
    }
}

/// Checks the epoch of a `member` of a consumer or streams group. Others, like administrators, send none.
fn check_epoch(
    request: &OffsetFetchRequestGroup<'static>,
    member: Result<MemberEpoch, ErrorCode>,
) -> Result<(), ErrorCode> {
    if request.member_id.is_none() && request.member_epoch < 0 {
        return Ok(());
    }
    let member = member?;
    if request.member_epoch == member.number {
        Ok(())
    } else if member.is_classic {
        Err(ErrorCode::ILLEGAL_GENERATION)
    } else {
        Err(ErrorCode::STALE_MEMBER_EPOCH)
    }
}

/// The offsets that a fetch sees.
#[derive(Clone, Copy, PartialEq, Eq)]
enum View {
    /// The committed ones.
    Committed,
    /// Also the offsets that are being appended. Offsets that an open transaction may change are
    /// refused.
    Latest,
}

impl View {
    fn see(self, entry: &Entry) -> Option<&CommittedOffset> {
        match self {
            Self::Committed => entry.committed(),
            Self::Latest => entry.latest(),
        }
    }

    fn of_topic(
        self,
        topic: &OffsetFetchRequestTopics<'static>,
        offsets: Option<&GroupOffsets>,
    ) -> OffsetFetchResponseTopics<'static> {
        let is_unknown = topic.name.is_empty() && !topic.topic_id.is_zero();
        let offsets = offsets.filter(|_| !is_unknown);
        let entries = offsets.and_then(|offsets| offsets.get(&*topic.name));
        let partitions = topic.partition_indexes.iter().map(|&partition| {
            let entry = entries.and_then(|entries| entries.get(&partition));
            let mut answer = self.of_partition(partition, entry, topic.topic_id);
            if is_unknown {
                answer.error_code = ErrorCode::UNKNOWN_TOPIC_ID;
            }
            answer
        });
        OffsetFetchResponseTopics {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: partitions.collect(),
            ..OffsetFetchResponseTopics::default()
        }
    }

    fn of_all(self, offsets: Option<&GroupOffsets>) -> Vec<OffsetFetchResponseTopics<'static>> {
        let mut topics = Vec::new();
        for (name, entries) in offsets.into_iter().flatten() {
            let seen = entries
                .iter()
                .filter(|(_, entry)| self.see(entry).is_some());
            let partitions: Vec<_> = seen
                .map(|(&partition, entry)| self.of_partition(partition, Some(entry), TopicId::ZERO))
                .collect();
            if !partitions.is_empty() {
                topics.push(OffsetFetchResponseTopics {
                    name: Cow::Owned(name.to_string()),
                    partitions,
                    ..OffsetFetchResponseTopics::default()
                });
            }
        }
        topics
    }

    /// The answer for one partition. An offset that was committed for an earlier topic of the same name is
    /// left out.
    fn of_partition(
        self,
        partition_index: i32,
        entry: Option<&Entry>,
        topic_id: TopicId,
    ) -> OffsetFetchResponsePartitions<'static> {
        let none = OffsetFetchResponsePartitions {
            partition_index,
            committed_offset: -1,
            committed_leader_epoch: -1,
            metadata: Some("".into()),
            ..OffsetFetchResponsePartitions::default()
        };
        let Some(entry) = entry else {
            return none;
        };
        if self == Self::Latest && entry.is_unstable() {
            return OffsetFetchResponsePartitions {
                error_code: ErrorCode::UNSTABLE_OFFSET_COMMIT,
                ..none
            };
        }
        let is_other =
            |id: TopicId| id != TopicId::ZERO && topic_id != TopicId::ZERO && id != topic_id;
        match self.see(entry) {
            Some(found) if !is_other(found.topic_id) => OffsetFetchResponsePartitions {
                committed_offset: found.offset,
                committed_leader_epoch: found.leader_epoch,
                metadata: Some(found.metadata.clone().into()),
                ..none
            },
            _ => none,
        }
    }
}
