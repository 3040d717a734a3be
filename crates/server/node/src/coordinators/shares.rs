//! The share coordinators: the state machine of `ottla_shares` that keeps the state of share partitions.

mod late_calls;

use std::{collections::VecDeque, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use ottla_config::BrokerConfig;
use ottla_metadata::{Image, deleted};
use ottla_protocol::{RecordError, share::ShareKey};
use ottla_shares::{Call, Coordinator, CoordinatorConfig, Output, Reply, Request, WriteId};
use ottla_types::{ErrorCode, Mono, Now, Offset, RequestToken, Saturate, TopicId};

use self::late_calls::{LateCalls, NewestConnection};
use super::{CoordinatorPlace, Loaded, Machine, MachineOutput, Unreadable};
use crate::{partitions::InternalRecords, topics::SHARE_STATE_TOPIC};

/// The share coordinator for one partition of `__share_group_state`.
#[derive(Debug)]
pub(crate) struct Shares {
    coordinator: Coordinator,
    place: CoordinatorPlace,
    image: Arc<ArcSwap<Image>>,
    late_calls: LateCalls,
    /// Requests that were refused before they reached `coordinator`, and that have no reply yet.
    refused: VecDeque<(RequestToken, ErrorCode)>,
    /// Whether the loaded states may include some of deleted topics.
    has_unchecked_topics: bool,
}

/// A request to a share coordinator, with the id of its connection.
#[derive(Clone, Debug)]
pub(crate) struct ShareRequest {
    pub(crate) connection: u64,
    pub(crate) request: Request,
}

impl Shares {
    /// Deletes the loaded states of topics that were deleted while the partition had no coordinator, or before the
    /// previous one could commit its tombstones.
    fn check_topics(&mut self, now: Now) {
        let image = self.image.load();
        let topics = image.topics();
        let own = topics.by_name(SHARE_STATE_TOPIC);
        let own = own.and_then(|topic| topic.partition(self.place.index));
        // An image from before this leadership may lack topics that the previous coordinator knew.
        if own.is_some_and(|it| it.leader_epoch >= self.place.leader_epoch) {
            self.has_unchecked_topics = false;
            self.delete_states(now, self.coordinator.topics());
        }
    }

    /// Deletes the states in those of `topics` that neither exist nor can be undeleted.
    fn delete_states(&mut self, now: Now, topics: impl IntoIterator<Item = TopicId>) {
        let image = self.image.load();
        let is_gone =
            |id: &TopicId| image.topics().by_id(*id).is_none() && !deleted::is_kept(&image, *id);
        let gone = Vec::from_iter(topics.into_iter().filter(is_gone));
        self.coordinator.topics_deleted(now, &gone);
    }

    /// Initialises a missing state in an undeleted topic before it is read. Apache Kafka or an older release may have
    /// deleted it with the topic, while the group still counts it as initialised.
    fn replace_lost_state(&mut self, now: Now, call: Call, request: &Request) {
        if let Request::Read { key, .. } = request
            && !self.coordinator.has_state(key)
            && deleted::note(&self.image.load(), key.topic_id).is_some()
        {
            let request = Request::Initialize {
                key: key.clone(),
                state_epoch: 0,
                start_offset: Offset::NONE,
            };
            // No request waits for this token. The read gets the outcome.
            let token = RequestToken(u64::MAX);
            self.coordinator
                .handle(now, Call { token, ..call }, &request);
        }
    }
}

/// The settings of the share coordinators.
#[derive(Debug)]
pub(crate) struct ShareSettings {
    config: CoordinatorConfig,
    /// The published metadata image.
    image: Arc<ArcSwap<Image>>,
    pub(crate) newest_connection: NewestConnection,
}

impl ShareSettings {
    pub(crate) fn new(config: &BrokerConfig, image: Arc<ArcSwap<Image>>) -> Self {
        let millis = |ms: i32| Duration::from_millis(ms.saturate());
        let shares = &config.shares;
        Self {
            config: CoordinatorConfig {
                updates_per_snapshot: shares.updates_per_snapshot.saturate(),
                idle_snapshot_interval: millis(shares.idle_snapshot_interval_ms),
                prune_interval: millis(shares.prune_interval_ms),
                write_timeout: millis(shares.write_timeout_ms),
            },
            image,
            newest_connection: NewestConnection::default(),
        }
    }
}

impl Machine for Shares {
    const TOPIC: &'static str = SHARE_STATE_TOPIC;
    const NAME: &'static str = "share coordinators";

    type Settings = ShareSettings;
    type Request = ShareRequest;
    type Reply = Reply;
    /// These topics were deleted, undeleted or purged.
    type Event = Arc<[TopicId]>;
    type Write = WriteId;
    /// The number of stored records that wait for a dead letter.
    type Summary = u64;

    fn new(settings: &ShareSettings, place: CoordinatorPlace, _: u64) -> Self {
        Self {
            coordinator: Coordinator::new(settings.config.clone()),
            place,
            image: Arc::clone(&settings.image),
            late_calls: LateCalls::new(settings.newest_connection.clone()),
            refused: VecDeque::new(),
            has_unchecked_topics: false,
        }
    }

    fn load(&mut self, loaded: &Loaded<'_>) -> Result<(), Unreadable> {
        if let Loaded::Record {
            key, value, offset, ..
        } = *loaded
        {
            self.coordinator.load(offset, key, value)?;
        }
        Ok(())
    }

    fn is_unknown_type(key: &[u8]) -> bool {
        matches!(ShareKey::decode(key), Err(RecordError::UnknownType(_)))
    }

    fn is_read(asked: &ShareRequest) -> bool {
        matches!(asked.request, Request::Summary { .. })
    }

    fn loaded(&mut self, now: Now) {
        self.coordinator.loaded(now);
        self.late_calls.reset(now.mono);
        self.has_unchecked_topics = true;
        self.check_topics(now);
    }

    fn handle(&mut self, now: Now, token: RequestToken, asked: ShareRequest) {
        let ShareRequest {
            connection,
            request,
        } = asked;
        let image = self.image.load();
        // Below level 2, the cluster may have brokers for which -1 is a valid epoch.
        if request.has_negative_epoch() && image.features().level("share.version") >= 2 {
            return self.refused.push_back((token, ErrorCode::INVALID_REQUEST));
        }
        if !self.late_calls.admit(now.mono, connection, &request) {
            return self
                .refused
                .push_back((token, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
        }
        let key = request.key();
        let topic = image.topics().by_id(key.topic_id);
        let call = Call {
            token,
            partition_exists: topic.is_some_and(|it| it.partition(key.partition).is_some())
                || matches!(request, Request::Delete { .. })
                    && deleted::is_kept(&image, key.topic_id),
        };
        if matches!(request, Request::Initialize { .. } | Request::Delete { .. })
            && let count @ 1.. = self.coordinator.archiving_count(Some(key))
        {
            tracing::warn!(
                "Share group {} resets or deletes its offsets in {}-{}, where {count} records wait for a dead letter. \
                 They get none.",
                ottla_types::text::Quoted(&key.group),
                topic.map_or("?", |it| &it.name),
                key.partition.0
            );
        }
        self.replace_lost_state(now, call, &request);
        self.coordinator.handle(now, call, &request);
    }

    fn summary(&self) -> u64 {
        let image = self.image.load();
        let live = self
            .coordinator
            .keys()
            .filter(|it| image.topics().by_id(it.topic_id).is_some());
        let counts = live.map(|it| self.coordinator.archiving_count(Some(it)));
        counts.fold(0, i64::saturating_add).saturate()
    }

    fn on_event(&mut self, now: Now, topics: Arc<[TopicId]>) {
        self.delete_states(now, topics.iter().copied());
    }

    fn appended(&mut self, write: &WriteId, first: Offset) {
        self.coordinator.appended(*write, first);
    }

    fn committed(&mut self, now: Now, write: WriteId) {
        self.coordinator.committed(now, write);
    }

    fn failed(&mut self, now: Now, write: WriteId, code: ErrorCode) {
        self.coordinator.failed(now, write, code);
    }

    fn tick(&mut self, now: Now) {
        if self.has_unchecked_topics {
            self.check_topics(now);
        }
        self.coordinator.tick(now);
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.coordinator.next_deadline()
    }

    fn poll_output(&mut self) -> Option<MachineOutput<Self>> {
        if let Some((token, code)) = self.refused.pop_front() {
            return Some(MachineOutput::Reply(token, Reply::Refused(code)));
        }
        Some(match self.coordinator.poll_output()? {
            Output::Append { write, records } => {
                let records = InternalRecords {
                    records,
                    transaction: None,
                };
                MachineOutput::Append(write, records)
            }
            Output::Reply { token, reply } => MachineOutput::Reply(token, reply),
            Output::DeleteRecords { before } => MachineOutput::DeleteRecords(before),
        })
    }

    fn check_invariants(&self) {
        self.coordinator.check_invariants();
    }

    fn unload(&mut self) {
        self.coordinator.unload();
    }
}
