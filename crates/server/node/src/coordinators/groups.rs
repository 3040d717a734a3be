//! The group coordinators: the state machine of `ottla_groups`, and the transaction markers of their partitions.
//!
//! A marker commits or aborts the offsets that a transaction has written. So it is appended in sequence with the
//! records of the coordinator, and the coordinator applies it once the marker is committed.

mod deleted;
mod settings;

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::Arc,
};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{
    Call, Coordinator, GroupCounts, GroupReply, GroupRequest, Output, RegexJob, RegexMatches,
    ShareCallId, ShareStateCall, ShareStateRequest, ShareStateResult, TopicFilter, Topics,
    Transaction, WriteId, broker::OwnSettings,
};
use ottla_metadata::commands::CreateTopics;
use ottla_protocol::{
    RecordError,
    broker::saved_offsets::{GroupsQuestion, SavedGroup},
    group::GroupKey,
    messages::create_topics_request::CreatableTopic,
};
use ottla_quorum::{ForwardedClient, MetadataCommand, MetadataRequest};
use ottla_shares::{Request, SharePartitionKey};
use ottla_storage::broker::Verification;
use ottla_transactions::Producer;
use ottla_types::{ErrorCode, Mono, Now, Offset, PartitionIndex, RequestToken, TopicId};

use super::{CoordinatorPlace, Job, Loaded, Machine, MachineOutput, Unreadable};
use crate::{
    admission::Operation,
    messages::{Message, Receiver, ReplyCollector, StateRequest, StateSender},
    partitions::{InternalRecords, Output as NodeOutput, ProducerMarker},
    topics::{OFFSETS_TOPIC, new_topic},
};

pub(crate) use settings::{GroupSettings, own_settings};

/// The group coordinator for one partition of `__consumer_offsets`.
#[derive(Debug)]
pub(crate) struct Groups {
    coordinator: Coordinator,
    place: CoordinatorPlace,
    settings: Arc<GroupSettings>,
    /// The topics that the state machine knows.
    topics: Arc<Topics>,
    outputs: VecDeque<MachineOutput<Self>>,
    /// Topics that are being created, and the groups that need them.
    creations: BTreeMap<String, Arc<str>>,
    /// Whether it is loaded, and the node leads the partition.
    is_active: bool,
    reviews: deleted::Reviews,
}

/// A request to a group coordinator.
#[derive(Clone, Debug)]
pub(crate) enum GroupCall {
    /// A request of a client.
    Request(Box<ClientRequest>),
    /// Write a transaction marker to the partition.
    Marker(ProducerMarker),
    /// List the groups of a deleted topic.
    SavedGroups(GroupsQuestion),
}

/// A request of a client to a group coordinator.
#[derive(Clone, Debug)]
pub(crate) struct ClientRequest {
    pub(crate) api_version: i16,
    pub(crate) client_id: String,
    /// Kafka writes it with a slash in front.
    pub(crate) client_host: String,
    pub(crate) request: GroupRequest,
    pub(crate) details: RequestDetails,
    pub(crate) rights: TopicRights,
}

/// The facts about a request that only some APIs have.
#[derive(Clone, Debug)]
pub(crate) struct RequestDetails {
    /// For offsets that are committed in a transaction: the proof that it is open.
    pub(crate) verification: Verification,
    /// For the heartbeat of a streams group: its `streams.rack.aware.assignment.tags`.
    pub(crate) rack_aware_tags: Vec<String>,
}

impl Default for RequestDetails {
    fn default() -> Self {
        Self {
            verification: Verification::Off,
            rack_aware_tags: Vec::new(),
        }
    }
}

/// The rights of a client on topics.
#[derive(Clone, Default)]
pub(crate) struct TopicRights {
    /// `None` if it may do everything.
    pub(crate) allows: Option<Arc<Allows>>,
    /// The client in whose name topics are created, if its request can cause that.
    pub(crate) client: Option<ForwardedClient>,
}

type Allows = dyn Fn(Operation, &str) -> bool + Send + Sync;

impl TopicRights {
    fn filter(&self, operation: Operation) -> Option<TopicFilter> {
        let allows = self.allows.clone()?;
        Some(TopicFilter::new(move |topic| allows(operation, topic)))
    }

    fn allow(&self, operation: Operation, topic: &str) -> bool {
        self.allows
            .as_ref()
            .is_none_or(|allows| allows(operation, topic))
    }
}

impl fmt::Debug for TopicRights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TopicRights")
    }
}

/// Events that group coordinators react to.
#[derive(Clone, Debug)]
pub(crate) enum GroupEvent {
    /// Topics were deleted, undeleted or purged. The list has the deleted ones.
    DeletionsChanged(Arc<[(Arc<str>, TopicId)]>),
    /// The settings of a group have changed; `None` for the defaults.
    SettingsChanged(Arc<str>, Option<OwnSettings>),
    /// The controller has created these topics, or has refused them. A refused topic has the reason.
    TopicsDecided(Arc<[(String, Option<String>)]>),
    /// The share coordinators have answered a call.
    ShareStateAnswered(ShareCallId, Arc<[ShareStateResult]>),
    /// The regular expressions of a group were matched against the topics.
    RegexesMatched(RegexMatches),
    /// The coordinator's partition has lost records.
    RecordsLost,
}

/// The reply to a [`GroupCall`].
#[derive(Debug)]
pub(crate) enum GroupAnswer {
    Reply(Box<GroupReply>),
    /// The outcome for a marker.
    Marked(ErrorCode),
    /// The coordinator's partition, and the groups of a deleted topic unless it is loading.
    SavedGroups(PartitionIndex, Option<Vec<SavedGroup>>),
}

/// An append of a group coordinator.
#[derive(Debug)]
pub(crate) enum GroupWrite {
    Records(WriteId),
    Marker(RequestToken, ProducerMarker),
}

impl Groups {
    /// Queues an output of the state machine.
    fn take(&mut self, output: Output, verification: Verification, rights: &TopicRights) {
        let adapted = match output {
            Output::CallShareCoordinators(call) => {
                let messages = share_state_messages(self.place, call).into_iter();
                let orders =
                    messages.map(|message| MachineOutput::Order(NodeOutput::Message(message)));
                return self.outputs.extend(orders);
            }
            Output::CreateInternalTopics { group, topics, .. } => {
                return self.create_topics(&group, &topics, rights);
            }
            Output::MatchRegexes(job) => MachineOutput::Job(match_regexes(job, rights.clone())),
            Output::Append {
                write,
                records,
                transaction,
            } => {
                let producer = |of: Transaction| Producer {
                    id: of.producer_id,
                    epoch: of.producer_epoch,
                };
                let transaction = transaction.map(|of| (producer(of), verification));
                let records = InternalRecords {
                    records,
                    transaction,
                };
                MachineOutput::Append(GroupWrite::Records(write), records)
            }
            Output::Reply { token, reply } => {
                MachineOutput::Reply(token, GroupAnswer::Reply(Box::new(reply)))
            }
        };
        self.outputs.push_back(adapted);
    }

    /// Asks the controller to create the topics that a streams group needs, in the name of the client.
    fn create_topics(
        &mut self,
        group: &Arc<str>,
        topics: &[CreatableTopic<'_>],
        rights: &TopicRights,
    ) {
        let groups = topics.iter();
        let groups = groups.map(|topic| (topic.name.to_string(), Arc::clone(group)));
        self.creations.extend(groups);
        let command = CreateTopics {
            topics: topics.iter().map(new_topic).collect(),
            validate_only: false,
        };
        let command = match rights.client.clone() {
            Some(client) => client.create_topics(command),
            None => MetadataCommand::CreateTopics(command),
        };
        let order = NodeOutput::Metadata(MetadataRequest {
            token: None,
            command,
            may_forward: true,
        });
        self.outputs.push_back(MachineOutput::Order(order));
    }

    /// Tells each streams group which of its topics the controller has refused, and why.
    fn topics_decided(&mut self, topics: &[(String, Option<String>)]) {
        const NAMED_MAX: usize = 3;
        let mut failures = BTreeMap::<_, Vec<_>>::new();
        for (topic, refusal) in topics {
            if let Some(group) = self.creations.remove(topic)
                && let Some(reason) = refusal
            {
                failures
                    .entry(group)
                    .or_default()
                    .push(format!("{topic} ({reason})"));
            }
        }
        for (group, mut failures) in failures {
            let others = failures.len().saturating_sub(NAMED_MAX);
            failures.truncate(NAMED_MAX);
            let reason = match others {
                0 => failures.join(", "),
                _ => format!("{} and {others} more", failures.join(", ")),
            };
            self.coordinator.internal_topics_failed(&group, &reason);
        }
    }

    /// Tells the state machine of changed topics, unless it has no use for them.
    fn follow_topics(&mut self, has_need: bool) {
        if has_need || self.coordinator.has_subscribed_groups() {
            let topics = self.settings.topics();
            if !Arc::ptr_eq(&topics, &self.topics) {
                self.topics = Arc::clone(&topics);
                self.coordinator.topics_changed(topics);
            }
        }
    }

    fn answer_marker(&mut self, token: RequestToken, code: ErrorCode) {
        let reply = MachineOutput::Reply(token, GroupAnswer::Marked(code));
        self.outputs.push_back(reply);
    }
}

impl Machine for Groups {
    const TOPIC: &'static str = OFFSETS_TOPIC;
    const NAME: &'static str = "group coordinators";
    const COMBINES_WRITES: bool = true;

    type Settings = Arc<GroupSettings>;
    type Request = GroupCall;
    type Reply = GroupAnswer;
    type Event = GroupEvent;
    type Write = GroupWrite;
    type Summary = GroupCounts;

    fn new(settings: &Arc<GroupSettings>, place: CoordinatorPlace, seed: u64) -> Self {
        Self {
            place,
            coordinator: Coordinator::new(settings.config(), seed),
            settings: Arc::clone(settings),
            topics: Arc::default(),
            outputs: VecDeque::new(),
            creations: BTreeMap::new(),
            is_active: false,
            reviews: deleted::Reviews::default(),
        }
    }

    fn load(&mut self, loaded: &Loaded<'_>) -> Result<(), Unreadable> {
        let outcome = match *loaded {
            Loaded::Marker(producer, is_commit) => {
                self.coordinator.transaction_completed(producer, is_commit);
                Ok(())
            }
            Loaded::Record {
                key,
                value,
                offset,
                transaction: Some(producer),
            } => self
                .coordinator
                .load_transactional(key, value, offset, producer),
            Loaded::Record {
                key, value, offset, ..
            } => self.coordinator.load(key, value, offset),
        };
        Ok(outcome?)
    }

    fn is_unknown_type(key: &[u8]) -> bool {
        matches!(GroupKey::decode(key), Err(RecordError::UnknownType(_)))
            && !ottla_groups::broker::is_saved_offset(key)
    }

    fn is_read(call: &GroupCall) -> bool {
        // A stable offset must also reflect the records above the high watermark.
        matches!(call, GroupCall::Request(client) if matches!(
            client.request,
            GroupRequest::OffsetFetch { require_stable: false, .. }
                | GroupRequest::ListGroups(_)
                | GroupRequest::DescribeGroups(_)
                | GroupRequest::ConsumerGroupDescribe(_)
                | GroupRequest::ShareGroupDescribe(_)
                | GroupRequest::StreamsGroupDescribe(_)
                | GroupRequest::DescribeShareGroupOffsets(_)
        ))
    }

    fn loaded(&mut self, now: Now) {
        self.is_active = true;
        self.follow_topics(false);
        self.coordinator.loaded(now);
        self.review(now);
    }

    fn handle(&mut self, now: Now, token: RequestToken, call: GroupCall) {
        self.review_if_due(now);
        match call {
            GroupCall::Request(client) if self.awaits_saved_offsets(now.mono, &client.request) => {
                let code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
                let reply = Box::new(client.request.refused(client.api_version, code));
                self.outputs
                    .push_back(MachineOutput::Reply(token, GroupAnswer::Reply(reply)));
            }
            GroupCall::SavedGroups(question) => {
                let answer = GroupAnswer::SavedGroups(
                    self.place.index,
                    self.saved_groups(now.mono, question),
                );
                self.outputs.push_back(MachineOutput::Reply(token, answer));
            }
            GroupCall::Request(client) => {
                let call = Call {
                    token,
                    api_version: client.api_version,
                    client_id: &client.client_id,
                    client_host: &client.client_host,
                };
                self.follow_topics(client.request.needs_topics());
                self.coordinator
                    .default_settings_changed(self.settings.defaults());
                let filter = client.rights.filter(Operation::Describe);
                let creatable = client.rights.filter(Operation::Create);
                let mut details = ottla_groups::CallDetails::default();
                details.filter = filter.as_ref();
                details.creatable = creatable.as_ref();
                // `api::offset_commit` has checked the right.
                details.allows_forced_reset = true;
                details.rack_aware_tags = &client.details.rack_aware_tags;
                self.coordinator
                    .handle_with(now, call, &client.request, details);
                while let Some(output) = self.coordinator.poll_output() {
                    self.take(output, client.details.verification, &client.rights);
                }
            }
            GroupCall::Marker(marker) if self.is_active => {
                let write = GroupWrite::Marker(token, marker);
                self.outputs
                    .push_back(MachineOutput::AppendMarker(write, marker));
            }
            GroupCall::Marker(_) => {
                self.answer_marker(token, ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
        }
    }

    fn on_event(&mut self, now: Now, event: GroupEvent) {
        match event {
            GroupEvent::DeletionsChanged(removed) => {
                self.reviews.removed.extend(removed.iter().cloned());
                self.review(now);
                self.follow_topics(false);
                // Only the share groups are left to update.
                self.coordinator.partitions_deleted(now, &[]);
            }
            GroupEvent::SettingsChanged(group, settings) => {
                self.coordinator.group_settings_changed(&group, settings);
            }
            GroupEvent::RecordsLost if self.is_active => self.coordinator.rewrite_offsets(now),
            GroupEvent::RecordsLost => {}
            GroupEvent::TopicsDecided(topics) => self.topics_decided(&topics),
            GroupEvent::ShareStateAnswered(call, results) => {
                self.coordinator.share_state_answered(now, &call, &results);
            }
            GroupEvent::RegexesMatched(matches) => {
                self.coordinator.regexes_matched(now, &matches);
            }
        }
    }

    fn committed(&mut self, now: Now, write: GroupWrite) {
        match write {
            GroupWrite::Records(write) => self.coordinator.committed(now, write),
            GroupWrite::Marker(
                token,
                ProducerMarker {
                    producer, marker, ..
                },
            ) => {
                self.coordinator
                    .transaction_completed(producer.id, marker.committed);
                self.answer_marker(token, ErrorCode::NONE);
            }
        }
    }

    fn failed(&mut self, now: Now, write: GroupWrite, code: ErrorCode) {
        match write {
            GroupWrite::Records(write) => self.coordinator.failed(now, write, code),
            GroupWrite::Marker(token, _) => self.answer_marker(token, code),
        }
    }

    fn tick(&mut self, now: Now) {
        self.review_if_due(now);
        self.coordinator.tick(now);
    }

    fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [self.coordinator.next_deadline(), self.next_review()];
        deadlines.into_iter().flatten().min()
    }

    fn poll_output(&mut self) -> Option<MachineOutput<Self>> {
        if self.outputs.is_empty()
            && let Some(output) = self.coordinator.poll_output()
        {
            self.take(
                output,
                Verification::Required(None),
                &TopicRights::default(),
            );
        }
        self.outputs.pop_front()
    }

    fn summary(&self) -> GroupCounts {
        self.coordinator.group_counts()
    }

    fn check_invariants(&self) {
        self.coordinator.check_invariants();
    }

    fn unload(&mut self) {
        self.is_active = false;
        self.coordinator.unload();
    }
}

/// Converts the call of a group coordinator to messages for the share coordinators.
fn share_state_messages(place: CoordinatorPlace, call: ShareStateCall) -> Vec<Message> {
    let mut requests = Vec::new();
    let key = |group: &str, topic_id, partition| SharePartitionKey {
        group: group.into(),
        topic_id,
        partition: PartitionIndex(partition),
    };
    match call.request {
        ShareStateRequest::Initialize(request) => {
            for topic in &request.topics {
                let partitions = topic.partitions.iter();
                requests.extend(partitions.map(|partition| Request::Initialize {
                    key: key(&request.group_id, topic.topic_id, partition.partition),
                    state_epoch: partition.state_epoch,
                    start_offset: Offset(partition.start_offset),
                }));
            }
        }
        ShareStateRequest::Delete(request) => {
            for topic in &request.topics {
                let partitions = topic.partitions.iter();
                requests.extend(partitions.map(|partition| Request::Delete {
                    key: key(&request.group_id, topic.topic_id, partition.partition),
                }));
            }
        }
    }
    let receiver = Receiver::GroupCoordinator(place, call.id);
    let answers = ReplyCollector::new(requests.len(), receiver);
    let messages = requests.into_iter().map(|request| {
        let sender = StateSender::OneOf(Arc::clone(&answers));
        Message::share_state(StateRequest { request, sender })
    });
    messages.collect()
}

fn match_regexes(job: RegexJob, rights: TopicRights) -> Job<GroupEvent> {
    Job::new(move || {
        // The copy of a repartition would give the group each record twice.
        let may_describe = |topic: &str| {
            !ottla_types::repartition::is_work_topic(topic)
                && rights.allow(Operation::Describe, topic)
        };
        GroupEvent::RegexesMatched(job.run(may_describe))
    })
}
