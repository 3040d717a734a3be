//! The topics of the cluster, as one caller sees them.

pub(crate) mod answers;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, ClusterMetadata, ErrorCode, Isolation, PartitionMetadata, Reply,
    TopicMetadata, TopicPartition,
    admin::OffsetQuery,
    protocol::ApiKey,
    protocol::messages::{
        MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic,
    },
    relay::Retries,
};
use ottla_types::text::Quoted;
use parking_lot::Mutex;
use tokio::{sync::OnceCell, time::Instant};

use crate::{
    backend::CALL_TIMEOUT,
    error::{Refusal, Result, code, refusal},
};

/// The time for which producers use a topic's partitions before they are requested again.
const MAX_AGE: Duration = Duration::from_secs(1);
/// The number of cached topics from which the outdated ones are removed.
const CACHED_TOPICS: usize = 1000;
/// The time that brokers get to create a topic. Their answer is the same whether they have begun to, or never will.
const CREATION_TIME: Duration = Duration::from_secs(3);
/// The pause before a call to the cluster is repeated.
pub(crate) const BACKOFF: Duration = Duration::from_millis(50);
const MAX_NAME_BYTES: usize = 249;

/// The number of partitions of each topic.
pub(crate) type Counts = BTreeMap<Arc<str>, usize>;

/// A topic with its partitions.
#[derive(Debug)]
pub(crate) struct Topic {
    pub(crate) name: Arc<str>,
    pub(crate) metadata: TopicMetadata,
    /// The indexes of the partitions that have a leader.
    pub(crate) available: Vec<i32>,
}

impl Topic {
    fn of(name: Arc<str>, metadata: TopicMetadata) -> Self {
        let led = metadata.partitions.iter().filter(|it| it.leader >= 0);
        Self {
            name,
            available: led.map(|it| it.index).collect(),
            metadata,
        }
    }

    pub(crate) fn partition(&self, index: i32) -> Result<&PartitionMetadata> {
        let found = usize::try_from(index)
            .ok()
            .and_then(|it| self.metadata.partitions.get(it));
        found.ok_or_else(|| {
            refusal!(
                NO_PARTITION,
                "Partition {index} of topic {} not found",
                self.name
            )
        })
    }

    pub(crate) fn key(&self, index: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.name), index)
    }
}

/// The handling of a topic that does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Missing {
    Refuse,
    /// Brokers create it, if `auto.create.topics.enable` and the caller's rights allow that.
    Create,
}

/// Looks up topics and offsets with the rights of one caller.
#[derive(Debug)]
pub(crate) struct Topics {
    admin: Admin,
    cached: Mutex<BTreeMap<Arc<str>, Cached>>,
    cluster_id: OnceCell<String>,
}

/// A topic, and the time of the broker's answer.
type Cached = (Arc<Topic>, Instant);

impl Topics {
    pub(crate) fn new(admin: Admin) -> Self {
        Self {
            admin,
            cached: Mutex::default(),
            cluster_id: OnceCell::new(),
        }
    }

    pub(crate) async fn cluster_id(&self) -> Result<&str> {
        let ask = async || {
            Ok::<_, Refusal>(
                self.admin
                    .describe_cluster(false)
                    .await?
                    .id
                    .unwrap_or_default(),
            )
        };
        Ok(self.cluster_id.get_or_try_init(ask).await?)
    }

    /// The current state of a topic.
    pub(crate) async fn describe(&self, name: &str) -> Result<Topic> {
        self.request(name, Missing::Refuse).await
    }

    /// The recent state of a topic to produce to; `None` if it does not exist. The state is current if the cached one lacks
    /// `partition`.
    pub(crate) async fn for_producer(
        &self,
        name: &str,
        partition: Option<i32>,
    ) -> Result<Option<Arc<Topic>>> {
        if let Some((topic, checked)) = self.cached.lock().get_mut(name)
            && partition.is_none_or(|it| topic.partition(it).is_ok())
            && checked.elapsed() < MAX_AGE
        {
            return Ok(Some(Arc::clone(topic)));
        }
        check_name(name)?;
        match Box::pin(self.describe(name)).await {
            Ok(topic) => Ok(Some(self.remember(topic))),
            Err(refusal) if refusal.code == code::NO_TOPIC => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    /// Asks the brokers to create a topic with their defaults, and waits for it.
    pub(crate) async fn create(&self, name: &str) -> Result<Arc<Topic>> {
        Ok(self.remember(self.request(name, Missing::Create).await?))
    }

    /// Makes the next producer ask for the state of a topic.
    pub(crate) fn forget(&self, name: &str) {
        self.cached.lock().remove(name);
    }

    fn remember(&self, topic: Topic) -> Arc<Topic> {
        let topic = Arc::new(topic);
        let mut cached = self.cached.lock();
        if cached.len() >= CACHED_TOPICS {
            cached.retain(|_, (_, checked)| checked.elapsed() < MAX_AGE);
        }
        cached.insert(
            Arc::clone(&topic.name),
            (Arc::clone(&topic), Instant::now()),
        );
        topic
    }

    async fn request(&self, name: &str, missing: Missing) -> Result<Topic> {
        check_name(name)?;
        let start = Instant::now();
        let is_unknown =
            |it: &ClientError| it.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        let is_awaited = || missing != Missing::Refuse && start.elapsed() < CREATION_TIME;
        let may_pass = |it: &ClientError| it.is_transient() && (!is_unknown(it) || is_awaited());
        let retries = Retries::new(CALL_TIMEOUT, BACKOFF);
        let attempt = async || self.request_once(name, missing, retries.deadline).await;
        retries
            .run(may_pass, attempt)
            .await
            .map_err(|error| match is_unknown(&error) {
                true => refusal!(NO_TOPIC, "Topic {name} not found"),
                false => Refusal::from(error).during(format_args!("Topic {name}")),
            })
    }

    /// The partition counts of the topics with these `names`, or else of all. A topic that does not exist has none.
    pub(crate) async fn partition_counts(&self, names: Option<&[Arc<str>]>) -> Result<Counts> {
        let names = names.map(|names| Vec::from_iter(names.iter().map(|it| &**it)));
        let deadline = Instant::now() + CALL_TIMEOUT;
        let reply = self.metadata(names, Missing::Refuse, deadline).await?;
        let topics = reply.decode(MetadataResponse::decode)?.topics.into_iter();
        Ok(topics
            .filter_map(|it| Some(((&*it.name?).into(), it.partitions.len())))
            .collect())
    }

    async fn metadata(
        &self,
        names: Option<Vec<&str>>,
        missing: Missing,
        deadline: Instant,
    ) -> std::result::Result<Reply, ClientError> {
        let topics = names.map(|names| {
            Vec::from_iter(names.into_iter().map(|name| MetadataRequestTopic {
                name: Some(name.into()),
                ..MetadataRequestTopic::default()
            }))
        });
        let mut request = MetadataRequest {
            topics,
            allow_auto_topic_creation: missing == Missing::Create,
            ..MetadataRequest::default()
        };
        let connection = self.admin.cluster().any(deadline, "metadata").await?;
        TopicMetadata::ask_for_partitioner(&mut request, connection.version_of(ApiKey::METADATA)?);
        connection.call(&request).await
    }

    async fn request_once(
        &self,
        name: &str,
        missing: Missing,
        deadline: Instant,
    ) -> std::result::Result<Topic, ClientError> {
        let reply = self.metadata(Some(vec![name]), missing, deadline).await?;
        let mut found = ClusterMetadata::of(&reply.decode(MetadataResponse::decode)?).topics;
        let (name, described) = found.pop_first().ok_or(ClientError::Disconnected)?;
        ClientError::check(described.error, None)?;
        if described.partitions.is_empty() {
            return Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE));
        }
        Ok(Topic::of(name, described))
    }

    /// Looks up one offset in each partition. A time after the last record stands for the end.
    pub(crate) async fn offsets(
        &self,
        queries: Vec<(TopicPartition, OffsetQuery)>,
        isolation: Isolation,
    ) -> Result<BTreeMap<TopicPartition, i64>> {
        let mut offsets = BTreeMap::new();
        // The ends come first, so that a record which arrives between the two calls is not skipped.
        let by_time = queries
            .iter()
            .filter(|it| matches!(it.1, OffsetQuery::Timestamp(_)));
        let ends = Vec::from_iter(by_time.map(|it| (it.0.clone(), OffsetQuery::Latest)));
        for queries in [ends, queries] {
            if queries.is_empty() {
                continue;
            }
            for (partition, found) in self.admin.partition_offsets(&queries, isolation).await {
                let found = found.map_err(|error| Refusal::from(error).during(&partition))?;
                if let Some(found) = found {
                    offsets.insert(partition, found.offset);
                } else if !offsets.contains_key(&partition) {
                    return Err(refusal!(UNAVAILABLE, "{partition} has no offset yet"));
                }
            }
        }
        Ok(offsets)
    }

    /// The largest timestamp in `partitions`, or 0 if they have no records.
    pub(crate) async fn newest_time(&self, partitions: Vec<TopicPartition>) -> Result<i64> {
        let queries = Vec::from_iter(
            partitions
                .into_iter()
                .map(|it| (it, OffsetQuery::MaxTimestamp)),
        );
        let mut newest = 0;
        for (partition, found) in self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await
        {
            let found = found.map_err(|error| Refusal::from(error).during(&partition))?;
            newest = newest.max(found.and_then(|it| it.timestamp).unwrap_or(0));
        }
        Ok(newest)
    }

    /// Like [`Self::offsets`], for one partition.
    pub(crate) async fn offset(
        &self,
        partition: &TopicPartition,
        query: OffsetQuery,
        isolation: Isolation,
    ) -> Result<i64> {
        let mut found = self
            .offsets(vec![(partition.clone(), query)], isolation)
            .await?;
        found
            .remove(partition)
            .ok_or_else(|| ClientError::Disconnected.into())
    }
}

/// Fails for a name that no topic can have. Other names need no escapes in JSON, URLs and messages.
pub(crate) fn check_name(name: &str) -> Result<()> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if !matches!(name, "" | "." | "..")
        && name.len() <= MAX_NAME_BYTES
        && name.bytes().all(is_legal)
    {
        return Ok(());
    }
    Err(refusal!(
        NO_TOPIC,
        "A topic's name has up to {MAX_NAME_BYTES} ASCII letters, digits, '.', '_' and '-', so there is no topic {}",
        Quoted(name)
    ))
}
