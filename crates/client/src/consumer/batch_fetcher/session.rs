//! [`FetchSession`]: repeated fetches from one broker, which name only the partitions that have changed.
//!
//! S1  after an error or on a new connection, the next request is a full one, since the broker's state is unknown
//! S2  a partition that has returned records is read last in the next request, so each becomes the first with records in turn.
//!     Only that one gets a batch above the size limits. Within a session, the broker keeps this order itself
//!
//! Spec: KIP-74 (size limits), KIP-219 (throttling), KIP-227 (sessions), KIP-516 (topic ids).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_protocol::{
    ApiKey,
    messages::{FetchRequest, FetchResponse, fetch_request::ForgottenTopic},
};
use ottla_types::{ErrorCode, Saturate, TopicPartition, Uuid};

use super::{
    BatchFetcher, FetchOutcome, FetchPosition, empty_request, fetch_entry, roles, sequence,
    topic_id,
};
use crate::{
    ClientError, ClusterMetadata, Connection, ConsumerConfig, Reply,
    cluster::{Abandon, OVERDUE},
    record_requests::{LAST_BY_NAME, add_fetch, version_for},
};

/// The first version of Fetch with sessions.
const FIRST_WITH_SESSIONS: i16 = 7;

type Outcomes = Vec<(FetchPosition, Result<FetchOutcome, ClientError>)>;

/// The partitions that are fetched from one broker. If the broker grants no session, each request names all of them.
#[derive(Debug, Default)]
pub struct FetchSession {
    broker: i32,
    /// The broker's id of the session, or 0. A full request with an id replaces that session.
    id: i32,
    /// The epoch of the next request, which is 0 for a full one.
    epoch: i32,
    connection: Weak<Connection>,
    version: i16,
    entries: BTreeMap<TopicPartition, Entry>,
    names: BTreeMap<Uuid, Arc<str>>,
    /// The entries that the broker does not know as they are, and those that it has to forget.
    changed: BTreeSet<TopicPartition>,
    removed: BTreeSet<TopicPartition>,
    /// The entries that need an outcome even if the broker has no news.
    awaited: BTreeSet<TopicPartition>,
    turn: u64,
}

#[derive(Debug)]
struct Entry {
    position: FetchPosition,
    topic_id: Uuid,
    leader_epoch: i32,
    max_bytes: i32,
    /// The last outcome, without its batches. It holds for as long as the broker leaves the partition out.
    known: Option<FetchOutcome>,
    /// The turn in which it last returned records.
    served: u64,
}

/// The result of [`FetchSession::fetch`].
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct SessionResponse {
    /// The partitions with news, and those that were set since their last outcome.
    pub outcomes: Outcomes,
    /// The pause that a quota imposes. Unless it is zero, records and partitions may have been left out.
    pub throttle: Duration,
    /// The size of the returned records.
    pub bytes: usize,
    /// The connection on which the response has arrived.
    pub connection: Weak<Connection>,
    /// Whether the broker has compared the topic ids.
    pub has_topic_ids: bool,
}

impl FetchSession {
    /// A session without partitions. Sends nothing yet.
    #[must_use]
    pub fn new(broker: i32) -> Self {
        Self {
            broker,
            ..Self::default()
        }
    }

    /// Whether the next request names only the changes.
    #[must_use]
    pub const fn is_incremental(&self) -> bool {
        self.epoch > 0
    }

    /// Adds a partition or moves it, and asks for its outcome. A new `max_bytes` alone is not worth telling the broker.
    pub fn set(&mut self, metadata: &ClusterMetadata, position: FetchPosition, max_bytes: i32) {
        let name = position.partition.clone();
        let known = metadata.partition(&name.topic, name.partition.0);
        let mut entry = Entry {
            position,
            topic_id: topic_id(metadata, &name.topic),
            leader_epoch: known.map_or(-1, |it| it.leader_epoch),
            max_bytes,
            known: None,
            served: 0,
        };
        let was_removed = self.removed.remove(&name);
        self.awaited.insert(name.clone());
        match self.entries.get_mut(&name) {
            Some(old) if old.topic_id != entry.topic_id => self.epoch = 0,
            Some(old)
                if !was_removed
                    && old.position == entry.position
                    && old.leader_epoch == entry.leader_epoch =>
            {
                return;
            }
            Some(old) => (entry.known, entry.served) = (old.known.take(), old.served),
            None => entry.served = self.turn,
        }
        self.names.insert(entry.topic_id, Arc::clone(&name.topic));
        self.changed.insert(name.clone());
        self.entries.insert(name, entry);
    }

    /// Stops fetching a partition.
    pub fn remove(&mut self, name: &TopicPartition) {
        self.awaited.remove(name);
        if self.entries.contains_key(name) {
            self.removed.insert(name.clone());
        }
    }

    /// Fetches up to `max_bytes`, with the checks of [`BatchFetcher::fetch`]. An evicted session is opened again.
    /// `fetcher` takes the brokers' addresses from `metadata`, which another client may have requested.
    ///
    /// # Errors
    /// The errors of [`Connection::call`], and an error of the whole response.
    pub async fn fetch(
        &mut self,
        fetcher: &BatchFetcher,
        metadata: &Arc<ClusterMetadata>,
        max_bytes: i32,
    ) -> Result<SessionResponse, ClientError> {
        fetcher.cluster.store(Arc::clone(metadata));
        let config = ConsumerConfig {
            fetch_max_bytes: max_bytes,
            ..fetcher.config.clone()
        };
        let source = sequence::Source {
            fetcher,
            metadata,
            config: &config,
            broker: self.broker,
        };
        let mut response = match self.exchange(&source).await {
            Err(error) if is_session_error(&error) => self.exchange(&source).await,
            result => result,
        }?;
        let (wanted, outcomes): (Vec<_>, Vec<_>) = response.outcomes.into_iter().unzip();
        let outcomes = source.check_all(&wanted, outcomes).await;
        response.outcomes = wanted.into_iter().zip(outcomes).collect();
        Ok(response)
    }

    async fn exchange(
        &mut self,
        source: &sequence::Source<'_>,
    ) -> Result<SessionResponse, ClientError> {
        let (cluster, broker, abandon) =
            (&source.fetcher.cluster, self.broker, Abandon::IfAnyMoved);
        // Only a success restores the epoch (S1).
        let mut epoch = std::mem::take(&mut self.epoch);
        let forgotten = self.take_removed();
        let partitions = || roles(source.metadata, broker, self.entries.keys());
        let connect = cluster.connect(broker);
        let connection = cluster
            .unless_replaced(broker, Duration::ZERO, abandon, partitions, connect)
            .await?;
        // The unknown id is the lowest.
        let lowest_id = self.names.keys().next().copied();
        let version = version_for(&connection, ApiKey::FETCH, lowest_id)?;
        if self.connection.as_ptr() != Arc::as_ptr(&connection) || version != self.version {
            epoch = 0;
        }
        let mut request = self.request(source.config, version, epoch);
        if epoch > 0 {
            request.forgotten_topics_data = forgotten;
        }
        let wait = source.config.fetch_max_wait;
        let limit = cluster.config().request_timeout.saturating_add(wait);
        let answer = connection.send(version, &request, limit)?;
        drop(request);
        let reply = connection.wait(ApiKey::FETCH, version, answer, limit);
        // A large response from afar takes a while.
        let wait = wait.saturating_add(OVERDUE);
        let reply = (cluster.unless_replaced(broker, wait, abandon, partitions, reply)).await?;
        (self.connection, self.version) = (Arc::downgrade(&connection), version);
        self.take_reply(source.fetcher, &reply, epoch)
    }

    fn take_removed(&mut self) -> Vec<ForgottenTopic<'static>> {
        let mut topics = Vec::<ForgottenTopic<'static>>::new();
        for name in std::mem::take(&mut self.removed) {
            let Some(entry) = self.entries.remove(&name) else {
                continue;
            };
            match topics.last_mut().filter(|it| *it.topic == *name.topic) {
                Some(last) => last.partitions.push(name.partition.0),
                None => topics.push(ForgottenTopic {
                    topic: name.topic.to_string().into(),
                    topic_id: entry.topic_id,
                    partitions: vec![name.partition.0],
                    ..ForgottenTopic::default()
                }),
            }
            let mut later = (self.entries).range(TopicPartition::new(Arc::clone(&name.topic), 0)..);
            if later.next().is_none_or(|it| it.0.topic != name.topic) && !entry.topic_id.is_zero() {
                self.names.remove(&entry.topic_id);
            }
        }
        topics
    }

    fn request<'a>(
        &'a self,
        config: &'a ConsumerConfig,
        version: i16,
        epoch: i32,
    ) -> FetchRequest<'a> {
        let mut request = empty_request(config);
        if version >= FIRST_WITH_SESSIONS {
            (request.session_id, request.session_epoch) = (self.id, epoch);
        }
        let mut entries = match epoch {
            0 => Vec::from_iter(self.entries.values()),
            _ => Vec::from_iter(self.changed.iter().filter_map(|it| self.entries.get(it))),
        };
        entries.sort_by_key(|it| it.served);
        for it in entries {
            let entry = fetch_entry(&it.position, it.leader_epoch, it.max_bytes, version);
            add_fetch(
                &mut request,
                &it.position.partition.topic,
                it.topic_id,
                entry,
            );
        }
        request
    }

    /// Reads the response to a request with the session epoch `epoch`.
    fn take_reply(
        &mut self,
        fetcher: &BatchFetcher,
        reply: &Reply,
        epoch: i32,
    ) -> Result<SessionResponse, ClientError> {
        let response = reply.decode(FetchResponse::decode)?;
        if response.error_code == ErrorCode::FETCH_SESSION_ID_NOT_FOUND {
            self.id = 0;
        }
        ClientError::check(response.error_code, None)?;
        let mut result = SessionResponse {
            throttle: Duration::from_millis(response.throttle_time_ms.max(0).saturate()),
            connection: Weak::clone(&self.connection),
            has_topic_ids: reply.version() > LAST_BY_NAME,
            ..SessionResponse::default()
        };
        if epoch == 0 {
            self.entries.values_mut().for_each(|it| it.known = None);
            self.awaited = self.entries.keys().cloned().collect();
        }
        self.turn += 1;
        for topic in &response.responses {
            let name = match self.names.get(&topic.topic_id) {
                Some(name) if result.has_topic_ids => Arc::clone(name),
                _ => Arc::from(&*topic.topic),
            };
            for data in &topic.partitions {
                let name = TopicPartition::new(Arc::clone(&name), data.partition_index);
                let Some(entry) = self.entries.get_mut(&name) else {
                    continue;
                };
                let outcome = fetcher.outcome(reply, data, &entry.position);
                if let Some(batches) = outcome.as_ref().ok().and_then(|it| it.batches.as_ref()) {
                    result.bytes += batches.bytes().len();
                    if batches.batches().next().is_some() {
                        entry.served = self.turn;
                    }
                }
                entry.known = outcome.as_ref().ok().map(|it| FetchOutcome {
                    batches: None,
                    divergence: None,
                    preferred_replica: None,
                    ..*it
                });
                self.awaited.remove(&name);
                result.outcomes.push((entry.position.clone(), outcome));
            }
        }
        self.changed.clear();
        self.id = response.session_id;
        if self.id != 0 {
            self.epoch = epoch.checked_add(1).unwrap_or(1);
        }
        if result.throttle.is_zero() {
            self.add_unchanged(&mut result.outcomes);
        }
        Ok(result)
    }

    /// Adds the awaited partitions that the broker has left out.
    fn add_unchanged(&mut self, outcomes: &mut Outcomes) {
        let awaited = std::mem::take(&mut self.awaited);
        for entry in awaited.iter().filter_map(|it| self.entries.get(it)) {
            let outcome = entry.known.clone().ok_or_else(super::left_out);
            if outcome.is_err() {
                self.epoch = 0;
            }
            outcomes.push((entry.position.clone(), outcome));
        }
    }
}

const fn is_session_error(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::FETCH_SESSION_ID_NOT_FOUND
                | ErrorCode::INVALID_FETCH_SESSION_EPOCH
                | ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR
        )
    )
}
