//! [`Brokers`]: the newest metadata of a cluster, and single requests to its brokers with a time limit.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{
    ClientError, Cluster, ClusterMetadata, Connection, PartitionMetadata, internal::Topics,
};
use ottla_protocol::messages::{
    MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic,
};
use ottla_tiering::cut::CommitQuestion;
use ottla_types::{ErrorCode, TopicPartition, system_topics::TRANSACTION_TOPIC};
use tokio::time::{Instant, timeout_at};

use super::stamps::report;

/// The time after which a broker counts as hanging.
const REQUEST_LIMIT: Duration = Duration::from_secs(4);

/// A kind of request. A broker with a hanging disk may answer some kinds and not others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// Requests that need no disk. A broker that does not answer them gets no others.
    Probe,
    Starts,
    Ends,
    Groups,
    ShareGroups,
    Transactions,
    Uploads,
}

pub(super) struct Brokers<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) metadata: Arc<ClusterMetadata>,
    pub(super) next_producer_id: Option<i64>,
    /// The brokers that answered the last probe, and whether they report their commits.
    pub(super) answering: BTreeMap<i32, bool>,
    timed_out: BTreeSet<(i32, Step)>,
}

impl<'a> Brokers<'a> {
    pub(super) async fn find(cluster: &'a Cluster) -> Result<Self, ClientError> {
        let mut brokers = Self {
            cluster,
            metadata: Arc::default(),
            next_producer_id: None,
            answering: BTreeMap::new(),
            timed_out: BTreeSet::new(),
        };
        brokers.refresh().await?;
        Ok(brokers)
    }

    /// Replaces the metadata with the newest that any broker has. Returns the previous one.
    pub(super) async fn refresh(&mut self) -> Result<Arc<ClusterMetadata>, ClientError> {
        let deadline = Instant::now() + self.cluster.config().api_timeout;
        let lookup = || self.cluster.refresh(Topics::Named(&[]), false, deadline);
        let known = match lookup().await {
            // An idle connection may have outlived its broker.
            Err(ClientError::Disconnected) => lookup().await?,
            result => result?,
        };
        let all = known.brokers.keys().map(|id| (*id, ())).collect();
        let probes = self.ask(Step::Probe, all, |to, ()| {
            report(to, CommitQuestion::Report)
        });
        let (mut newest, mut sources) = (None, BTreeMap::new());
        let probes = probes.await;
        let failure = probes.values().find_map(|it| it.as_ref().err().cloned());
        self.answering.clear();
        for (id, report) in probes
            .into_iter()
            .filter_map(|(id, it)| Some((id, it.ok()?)))
        {
            self.answering.insert(id, report.is_some());
            if let Some(report) = report {
                newest = newest.max(Some((report.metadata_offset, id)));
                self.next_producer_id = self.next_producer_id.max(Some(report.next_producer_id));
            } else {
                sources.insert(id, ());
            }
        }
        sources.extend(newest.map(|(_, id)| (id, ())));
        let views = self.ask(Step::Probe, sources, |to, ()| describe(to)).await;
        let views: Vec<_> = views.into_values().collect::<Result<_, _>>()?;
        let metadata = views.into_iter().reduce(merge);
        let metadata = metadata.ok_or_else(|| failure.unwrap_or(ClientError::Disconnected))?;
        Ok(std::mem::replace(&mut self.metadata, Arc::new(metadata)))
    }

    /// The brokers that are not fenced, and did not answer the last probe.
    pub(super) fn silent(&self) -> Vec<i32> {
        let ids = self.metadata.brokers.keys().copied();
        ids.filter(|id| !self.answering.contains_key(id)).collect()
    }

    pub(super) fn leader(&self, partition: &TopicPartition) -> Result<i32, ClientError> {
        match self
            .metadata
            .partition(&partition.topic, partition.partition.0)
        {
            Some(it) if it.leader >= 0 => Ok(it.leader),
            Some(_) => Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE)),
            None => Err(ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        }
    }

    /// Calls `ask` once for each broker, all at the same time (K4).
    pub(super) async fn ask<I, T, F>(
        &mut self,
        step: Step,
        inputs: BTreeMap<i32, I>,
        ask: impl Fn(Arc<Connection>, I) -> F,
    ) -> BTreeMap<i32, Result<T, ClientError>>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let mut calls = Vec::new();
        for (id, input) in inputs {
            let (this, ask) = (&*self, &ask);
            calls.push(async move { (id, this.ask_one(id, step, |to| ask(to, input)).await) });
        }
        let answers = BTreeMap::from_iter(join_all(calls).await);
        let late = answers
            .iter()
            .filter(|it| matches!(it.1, Err(ClientError::Timeout(_))));
        self.timed_out.extend(late.map(|(id, _)| (*id, step)));
        answers
    }

    async fn ask_one<T, F>(
        &self,
        id: i32,
        step: Step,
        ask: impl FnOnce(Arc<Connection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let late = || ClientError::Timeout(format!("Broker {id} does not answer.").into());
        if [Step::Probe, step]
            .iter()
            .any(|it| self.timed_out.contains(&(id, *it)))
        {
            return Err(late());
        }
        let deadline = Instant::now() + REQUEST_LIMIT.min(self.cluster.config().api_timeout);
        let connection = timeout_at(deadline, self.cluster.connect(id))
            .await
            .map_err(|_| late())??;
        timeout_at(deadline, ask(Arc::clone(&connection)))
            .await
            .unwrap_or_else(|_| {
                // Later responses would wait behind this one.
                connection.close();
                Err(late())
            })
    }

    /// Like [`Self::ask`], for a list of items for each broker. Every item gets a result.
    pub(super) async fn ask_about<K: Ord + Clone, T, F>(
        &mut self,
        step: Step,
        items: Vec<(K, Result<i32, ClientError>)>,
        ask: impl Fn(Arc<Connection>, Vec<K>) -> F,
    ) -> BTreeMap<K, Result<T, ClientError>>
    where
        F: Future<Output = Result<BTreeMap<K, Result<T, ClientError>>, ClientError>>,
    {
        let mut batches = BTreeMap::<i32, Vec<K>>::new();
        for (item, broker) in &items {
            if let Ok(broker) = broker {
                batches.entry(*broker).or_default().push(item.clone());
            }
        }
        let mut answers = self.ask(step, batches, ask).await;
        let results = items.into_iter().map(|(item, broker)| {
            let result = broker.and_then(|broker| {
                let answer = answers.get_mut(&broker).and_then(|it| match it {
                    Ok(results) => results.remove(&item),
                    Err(error) => Some(Err(error.clone())),
                });
                answer.unwrap_or_else(|| Err(unusable("a result is missing")))
            });
            (item, result)
        });
        results.collect()
    }
}

/// The error for a response that cannot be used.
pub(super) fn unusable(cause: impl std::fmt::Display) -> ClientError {
    let text = format!("The broker's response cannot be used: {cause}.");
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(&text))
}

/// The partitions of a topic; none if it does not exist.
pub(super) fn partitions_of<'a>(
    metadata: &'a ClusterMetadata,
    topic: &str,
) -> &'a [PartitionMetadata] {
    metadata.topics.get(topic).map_or(&[], |it| &it.partitions)
}

/// The metadata of one broker, without the client's memory of leader epochs, which a rollback of the cluster outdates.
async fn describe(broker: Arc<Connection>) -> Result<ClusterMetadata, ClientError> {
    let mut request = MetadataRequest {
        topics: None,
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let reply = broker.call(&request).await?;
    let mut metadata = ClusterMetadata::of(&reply.decode(MetadataResponse::decode)?);
    if !metadata.topics.contains_key(TRANSACTION_TOPIC) {
        // The list of all topics also leaves out those that the user may not describe.
        request.topics = Some(vec![MetadataRequestTopic {
            name: Some(TRANSACTION_TOPIC.into()),
            ..MetadataRequestTopic::default()
        }]);
        let reply = broker.call(&request).await?;
        let mut named = ClusterMetadata::of(&reply.decode(MetadataResponse::decode)?).topics;
        named.retain(|_, it| it.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        metadata.topics.append(&mut named);
    }
    Ok(metadata)
}

/// Combines the metadata of brokers that do not say which is newer. The higher leader epoch of a partition counts.
fn merge(mut merged: ClusterMetadata, other: ClusterMetadata) -> ClusterMetadata {
    merged.brokers.extend(other.brokers);
    for (name, mut topic) in other.topics {
        if let Some(known) = merged.topics.remove(&name).filter(|it| it.id == topic.id) {
            topic.partitions.extend(known.partitions);
            topic
                .partitions
                .sort_by_key(|it| (it.index, std::cmp::Reverse(it.leader_epoch)));
            topic.partitions.dedup_by_key(|it| it.index);
        }
        merged.topics.insert(name, topic);
    }
    merged
}
