//! The search for hanging transactions: those that are open in a partition, but that no coordinator will end.
//! They hold back the last stable offset, and with it `read_committed` consumers and compaction.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use ottla_protocol::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};
use ottla_types::{ErrorCode, TopicPartition, extensions::names, system_topics::TRANSACTION_TOPIC};
use thiserror::Error;

use super::{ProducerState, TransactionFilter};
use crate::{Admin, ClientError, clock};

/// The number of partitions per page of topic descriptions.
const PAGE: i32 = 2000;
/// The step that fails if a list of transactions may be incomplete.
const CONFIRMATION: &str = "Failed to confirm that idle transactions hang";

/// The scope of a search. The default is all partitions, at their leaders.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HangingSearch {
    /// Only the replicas on this broker.
    pub broker: Option<i32>,
    /// Only this topic.
    pub topic: Option<String>,
    /// Only this partition of the topic.
    pub partition: Option<i32>,
    /// Transactions with a more recent write are not suspected. The default is that of the brokers'
    /// `transaction.max.timeout.ms`, 15 minutes.
    pub max_timeout: Duration,
}

impl Default for HangingSearch {
    fn default() -> Self {
        Self {
            broker: None,
            topic: None,
            partition: None,
            max_timeout: Duration::from_mins(15),
        }
    }
}

/// A transaction that hangs in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HangingTransaction {
    /// The partition.
    pub partition: TopicPartition,
    /// The partition's state of the producer.
    pub producer: ProducerState,
    /// The time since the producer's last write, by the client's clock.
    pub idle: Duration,
}

impl HangingTransaction {
    /// The open transaction of `producer`, if it has had no write for longer than `limit`.
    #[doc(hidden)]
    pub fn suspect(
        partition: &TopicPartition,
        producer: ProducerState,
        now_ms: i64,
        limit: Duration,
    ) -> Option<Self> {
        let idle = now_ms.saturating_sub(producer.last_timestamp_ms);
        let idle = Duration::from_millis(idle.try_into().unwrap_or(0));
        (producer.transaction_start_offset.is_some() && idle > limit).then(|| Self {
            partition: partition.clone(),
            producer,
            idle,
        })
    }
}

/// The failure of one step of a search.
#[derive(Clone, Debug, Error)]
#[error("{step}")]
#[non_exhaustive]
pub struct SearchError {
    /// The step, in the words of Apache's tool: `Failed to list topics`.
    pub step: String,
    /// The error of the step.
    #[source]
    pub cause: ClientError,
}

fn failed(step: String) -> impl FnOnce(ClientError) -> SearchError {
    |cause| SearchError { step, cause }
}

fn hidden_ids() -> ClientError {
    let text = "An open transaction is idle, but this user may not describe all transactional ids.";
    ClientError::api_with(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, Some(text))
}

impl Admin {
    /// The hanging transactions in the scope of `search`, ordered by partition.
    ///
    /// # Errors
    /// If a partition or a coordinator cannot be asked, or `search` has a partition without a topic. Also if a
    /// transaction seems to hang, but an offline coordinator or the ACLs may hide its transactional id.
    pub async fn find_hanging_transactions(
        &self,
        search: &HangingSearch,
    ) -> Result<Vec<HangingTransaction>, SearchError> {
        let partitions = self.partitions_in(search).await?;
        let described = self.describe_producers(&partitions, search.broker).await;
        let now = clock::wall_ms();
        let mut suspects = Vec::new();
        for (partition, producers) in described {
            let producers = producers.map_err(|cause| {
                let broker = search.broker.map(|id| format!("Optional[{id}]"));
                let step = format!(
                    "Failed to describe producers for {} partitions on broker {}",
                    partitions.len(),
                    broker.as_deref().unwrap_or("Optional.empty")
                );
                SearchError { step, cause }
            })?;
            let suspect = |it| HangingTransaction::suspect(&partition, it, now, search.max_timeout);
            suspects.extend(producers.into_iter().filter_map(suspect));
        }
        if suspects.is_empty() {
            return Ok(suspects);
        }
        // This check precedes the list, since a coordinator may return after it.
        let all_run = self.confirm_coordinators().await;
        self.retain_uncoordinated(&mut suspects).await?;
        if !suspects.is_empty() {
            all_run.map_err(failed(CONFIRMATION.to_owned()))?;
        }
        Ok(suspects)
    }

    /// Fails unless all transaction coordinators are known to run. An offline one may still commit its transactions.
    async fn confirm_coordinators(&self) -> Result<(), ClientError> {
        let metadata = self
            .describe_partitions(&[TRANSACTION_TOPIC.into()])
            .await?;
        let refusal = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        if metadata.topics.values().any(|it| it.error == refusal) {
            let text = format!(
                "An open transaction is idle, but this user may not describe {TRANSACTION_TOPIC}."
            );
            return Err(ClientError::api_with(refusal, Some(&text)));
        }
        metadata.check_transaction_coordinators()
    }

    /// Fails unless an ACL allows all transactional ids. Apache Kafka's `ListTransactions` omits hidden ones silently.
    ///
    /// Any broker is asked, since it authorizes the id first. `FindCoordinator` could create the coordinators' topic.
    async fn check_ids_visible(&self) -> Result<(), ClientError> {
        let request = &DescribeTransactionsRequest {
            transactional_ids: vec![names::PROBE_TRANSACTION.into()],
            ..DescribeTransactionsRequest::default()
        };
        let reply = self.retry("describeTransactions", move |connection| async move {
            connection.call(request).await
        });
        let reply = reply.await?;
        let response = reply.decode(DescribeTransactionsResponse::decode)?;
        let refusal = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        if (response.transaction_states.iter()).any(|it| it.error_code == refusal) {
            return Err(hidden_ids());
        }
        Ok(())
    }

    /// Removes the transactions that a coordinator or a link will end. Fails if the ACLs may hide the ids of the rest.
    #[doc(hidden)]
    pub async fn retain_uncoordinated(
        &self,
        suspects: &mut Vec<HangingTransaction>,
    ) -> Result<(), SearchError> {
        let place =
            |it: &HangingTransaction| (Arc::clone(&it.partition.topic), it.producer.producer_id);
        let own = self.retain_own_transactions(suspects, place).await;
        own.map_err(failed(
            "Failed to describe the settings of topics".to_owned(),
        ))?;
        if !suspects.is_empty() {
            let producers = suspects.iter().map(|it| it.producer.producer_id).collect();
            let known = self.coordinated_partitions(producers).await?;
            suspects.retain(|it| {
                let partitions = known.get(&it.producer.producer_id);
                !partitions.is_some_and(|partitions| partitions.contains(&it.partition))
            });
        }
        if !suspects.is_empty() {
            let visible = self.check_ids_visible().await;
            visible.map_err(failed(CONFIRMATION.to_owned()))?;
        }
        Ok(())
    }

    async fn partitions_in(
        &self,
        search: &HangingSearch,
    ) -> Result<Vec<TopicPartition>, SearchError> {
        let names = match (&search.topic, search.partition) {
            (Some(topic), Some(index)) => return Ok(vec![TopicPartition::new(&**topic, index)]),
            (Some(topic), None) => vec![topic.clone()],
            (None, Some(_)) => {
                let cause = ClientError::Argument("a partition requires a topic".into());
                return Err(failed("Failed to select partitions".to_owned())(cause));
            }
            (None, None) => {
                let topics = self.list_topics().await;
                let topics = topics.map_err(failed("Failed to list topics".to_owned()))?;
                topics.into_iter().map(|topic| topic.name).collect()
            }
        };
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let topics = self.describe_topics(&names, PAGE).await;
        let topics: Vec<_> = topics
            .and_then(|topics| topics.into_iter().collect())
            .map_err(failed(format!("Failed to describe {} topics", names.len())))?;
        let mut partitions = Vec::new();
        for topic in topics {
            let all = topic.partitions.iter();
            let held = all.filter(|it| search.broker.is_none_or(|id| it.replicas.contains(&id)));
            partitions.extend(held.map(|it| TopicPartition::new(&*topic.name, it.index)));
        }
        Ok(partitions)
    }

    /// The partitions in which coordinators will end the transactions of `producers`, by producer id. Fails if the id of
    /// one of them is hidden.
    async fn coordinated_partitions(
        &self,
        producers: BTreeSet<i64>,
    ) -> Result<BTreeMap<i64, BTreeSet<TopicPartition>>, SearchError> {
        let count = producers.len();
        let filter = TransactionFilter {
            producer_ids: producers.into_iter().collect(),
            ..TransactionFilter::default()
        };
        let listings = self.list_visible_transactions(&filter).await;
        let step = format!("Failed to list transactions for {count} producers");
        let (listings, has_hidden) = listings.map_err(failed(step))?;
        if has_hidden {
            return Err(failed(CONFIRMATION.to_owned())(hidden_ids()));
        }
        let mut calls = Vec::new();
        for listing in &listings {
            calls.push(self.describe_transaction(&listing.transactional_id));
        }
        let mut known = BTreeMap::new();
        for (listing, described) in listings.iter().zip(join_all(calls).await) {
            match described {
                Ok(description) => {
                    known.insert(listing.producer_id, description.partitions);
                }
                // The id has expired since it was listed.
                Err(error) if error.code() == Some(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND) => {}
                Err(cause) => {
                    let step = format!("Failed to describe {} transactions", listings.len());
                    return Err(SearchError { step, cause });
                }
            }
        }
        Ok(known)
    }
}
