//! The requests for the facts. Brokers that do not know the tagged field answer with the offsets alone.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::{
    ApiKey,
    messages::{
        ListOffsetsRequest, ListOffsetsResponse, OffsetFetchRequest, OffsetFetchResponse,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        offset_fetch_request::OffsetFetchRequestGroup,
        offset_fetch_response::OffsetFetchResponseGroup,
    },
};
use ottla_types::{
    TopicPartition,
    extensions::tags::{GROUP_STATUS, NEXT_RECORDS, SHARE_PROGRESS, SKIPS},
};
use ottla_wire::{UnknownTags, Writer};

use super::{
    facts::{Arrivals, Commits, LogFacts, Moves, Span},
    rules::highest_start,
    waiting::asked_offset,
};
use crate::{
    Admin, ClientError, Connection, OffsetSpec,
    admin::{
        groups::{
            GroupKind, GroupLag, GroupResults,
            coordinators::{Batch, take},
        },
        partitions::{
            PartitionResults,
            leaders::{Answers, LeaderCall},
            requests::by_topic,
        },
    },
};

const CALL: LeaderCall = LeaderCall {
    name: "listOffsets",
    api: "LIST_OFFSETS",
    logger: "org.apache.kafka.clients.admin.internals.ListOffsetsHandler",
    waits_for_topics: false,
};
/// The first version of ListOffsets with tagged fields.
const TAGGED_LIST: i16 = 6;
/// The first version of OffsetFetch with several groups.
const BATCHED_FETCH: i16 = 8;

type Questions = BTreeMap<TopicPartition, Question>;

/// The offsets and share groups about which the leader of a partition is asked.
#[derive(Default)]
struct Question {
    /// The distinct offsets at which groups stand.
    offsets: BTreeSet<i64>,
    share_groups: BTreeSet<String>,
}

impl Question {
    fn add_to(&self, tags: &mut UnknownTags<'_>) -> Result<(), ClientError> {
        let bytes = Vec::from_iter(self.offsets.iter().flat_map(|it| it.to_be_bytes()));
        if !bytes.is_empty() {
            tags.push(GROUP_STATUS, &bytes);
        }
        if !self.share_groups.is_empty() {
            let mut writer = Writer::new();
            for group in &self.share_groups {
                writer.string(group)?;
            }
            tags.push(SHARE_PROGRESS, &writer.into_vec());
        }
        tags.push(SKIPS, &[]);
        Ok(())
    }

    fn facts(&self, start: i64, tags: &UnknownTags<'_>) -> LogFacts {
        let arrivals = tags.get(GROUP_STATUS).and_then(Arrivals::decode);
        let flags = tags.get(NEXT_RECORDS).unwrap_or_default().iter().copied();
        let mut facts = LogFacts::new(start, arrivals, self.offsets.iter().copied().zip(flags));
        let (times, _) = tags.get(SHARE_PROGRESS).unwrap_or_default().as_chunks();
        let times = times.iter().map(|it| i64::from_be_bytes(*it));
        let standstills = self.share_groups.iter().cloned().zip(times);
        facts.standstills = standstills.filter(|it| it.1 >= 0).collect();
        facts.skips = Span::decode_all(tags.get(SKIPS).unwrap_or_default());
        facts
    }
}

impl Admin {
    /// Asks about the partitions in which a group may be behind, or may have skipped records.
    pub(super) async fn log_facts(&self, lags: &[GroupLag]) -> PartitionResults<LogFacts> {
        let mut questions = Questions::new();
        for lag in lags {
            for (id, position) in &lag.partitions {
                if position.end <= Some(0) {
                    continue;
                }
                let question = questions.entry(id.clone()).or_default();
                if position.lag != Some(0) {
                    question.offsets.insert(asked_offset(position));
                    question.offsets.extend(highest_start(position));
                    if lag.group.kind == GroupKind::Share {
                        question.share_groups.insert(lag.group.id.clone());
                    }
                }
            }
        }
        let pending = questions.keys().map(|it| (it.clone(), ())).collect();
        let ask = |leader, batch| ask_leader(leader, batch, &questions);
        let answers = self.ask_partition_leaders(CALL, pending, ask).await;
        answers
            .into_iter()
            .map(|(id, it)| (id, it.and_then(|facts| facts)))
            .collect()
    }

    /// Whether a group has offsets in topics that the caller may not describe. Apache Kafka does not reveal that.
    ///
    /// # Errors
    /// The errors of [`group_offsets`](Self::group_offsets).
    #[doc(hidden)]
    pub async fn has_hidden_topics(&self, group: &str) -> Result<bool, ClientError> {
        let ids = [group.to_owned()];
        let mut commits = (self.ask_coordinators("offsetFetch", &ids, ask_coordinator)).await;
        Ok(take(&mut commits, group)?.has_hidden_topics)
    }

    pub(super) async fn commit_facts(&self, lags: &[GroupLag]) -> GroupResults<Commits> {
        let ids = Vec::from_iter(lags.iter().map(|it| it.group.id.clone()));
        self.ask_coordinators("offsetFetch", &ids, ask_coordinator)
            .await
    }
}

/// The inner error is the leader's. It is not retried, so that one unreadable log does not delay the status of every group.
async fn ask_leader(
    leader: Arc<Connection>,
    batch: Vec<(TopicPartition, ())>,
    questions: &Questions,
) -> Result<Answers<Result<LogFacts, ClientError>>, ClientError> {
    let has_tags = leader.version_of(ApiKey::LIST_OFFSETS)? >= TAGGED_LIST;
    let mut entries = Vec::new();
    for (id, ()) in &batch {
        let mut entry = ListOffsetsPartition {
            partition_index: id.partition.0,
            timestamp: OffsetSpec::Earliest.wire(),
            ..ListOffsetsPartition::default()
        };
        if let Some(question) = questions.get(id).filter(|_| has_tags) {
            question.add_to(&mut entry.unknown_tags)?;
        }
        entries.push((id, entry));
    }
    let mut request = ListOffsetsRequest {
        replica_id: -1,
        ..ListOffsetsRequest::default()
    };
    for (name, partitions) in by_topic(entries) {
        request.topics.push(ListOffsetsTopic {
            name: name.into(),
            partitions,
            ..ListOffsetsTopic::default()
        });
    }
    let (reply, mut answers) = (leader.call(&request).await?, Vec::new());
    for topic in reply.decode(ListOffsetsResponse::decode)?.topics {
        let name: Arc<str> = Arc::from(&*topic.name);
        for it in topic.partitions {
            let id = TopicPartition::new(Arc::clone(&name), it.partition_index);
            if let Some(question) = questions.get(&id) {
                let checked = ClientError::check(it.error_code, None);
                let facts = checked.map(|()| question.facts(it.offset, &it.unknown_tags));
                answers.push((id, Ok(facts)));
            }
        }
    }
    Ok(answers)
}

async fn ask_coordinator(batch: Batch) -> Result<GroupResults<Commits>, ClientError> {
    if batch.connection.version_of(ApiKey::OFFSET_FETCH)? < BATCHED_FETCH {
        return Ok(batch
            .groups
            .into_iter()
            .map(|id| (id, Ok(Commits::default())))
            .collect());
    }
    let mut request = OffsetFetchRequest::default();
    for id in &batch.groups {
        let mut group = OffsetFetchRequestGroup {
            group_id: id.into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        };
        group.unknown_tags.push(GROUP_STATUS, &[]);
        request.groups.push(group);
    }
    let reply = batch.connection.call_at(BATCHED_FETCH, &request).await?;
    let response = reply.decode(OffsetFetchResponse::decode)?;
    Ok(response
        .groups
        .iter()
        .map(|it| (it.group_id.to_string(), commits_of(it)))
        .collect())
}

fn commits_of(group: &OffsetFetchResponseGroup<'_>) -> Result<Commits, ClientError> {
    ClientError::check(group.error_code, None)?;
    let mut commits = Commits::default();
    if let Some([batch, hidden, rest @ ..]) = group.unknown_tags.get(GROUP_STATUS) {
        (commits.is_batch_job, commits.has_hidden_topics) = (*batch != 0, *hidden != 0);
        commits.occupied = rest.first_chunk().map(|it| i64::from_be_bytes(*it));
    }
    for topic in &group.topics {
        let name: Arc<str> = Arc::from(&*topic.name);
        for it in &topic.partitions {
            ClientError::check(it.error_code, None)?;
            let moves = it.unknown_tags.get(GROUP_STATUS).and_then(Moves::decode);
            let stride = Span::decode_all(it.unknown_tags.get(SKIPS).unwrap_or_default()).pop();
            let moves = moves.map(|moves| Moves { stride, ..moves });
            commits.offsets.insert(
                TopicPartition::new(Arc::clone(&name), it.partition_index),
                (it.committed_offset, moves),
            );
        }
    }
    Ok(commits)
}
