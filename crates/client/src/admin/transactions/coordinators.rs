//! Calls that transaction coordinators answer.

use std::{collections::BTreeSet, fmt, sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use ottla_protocol::{
    Request,
    messages::{
        DescribeTransactionsRequest, DescribeTransactionsResponse, FindCoordinatorRequest,
        FindCoordinatorResponse, InitProducerIdRequest, InitProducerIdResponse,
        ListTransactionsRequest, ListTransactionsResponse,
    },
};
use ottla_types::{ErrorCode, TopicPartition, extensions::tags};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::{
    Admin, ClientError, Cluster, Connection, Reply, admin::partitions::requests::unassigned, clock,
    cluster::Topics, coordinator::millis,
};

const LIST_LOGGER: &str = "org.apache.kafka.clients.admin.internals.ListTransactionsHandler";

/// The key type of transactional ids in FindCoordinator.
const TRANSACTION_KEY: i8 = 1;

/// The state of a transactional id. Its text form is Kafka's name for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransactionState {
    /// No transaction has begun yet.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The commit markers are being written.
    PrepareCommit,
    /// The abort markers are being written.
    PrepareAbort,
    /// The last transaction was committed.
    CompleteCommit,
    /// The last transaction was aborted.
    CompleteAbort,
    /// The producer is being fenced.
    PrepareEpochFence,
    /// A state that this client does not know.
    Unknown,
}

impl TransactionState {
    fn parse(name: &str) -> Self {
        match name {
            "Empty" => Self::Empty,
            "Ongoing" => Self::Ongoing,
            "PrepareCommit" => Self::PrepareCommit,
            "PrepareAbort" => Self::PrepareAbort,
            "CompleteCommit" => Self::CompleteCommit,
            "CompleteAbort" => Self::CompleteAbort,
            "PrepareEpochFence" => Self::PrepareEpochFence,
            _ => Self::Unknown,
        }
    }
}

impl fmt::Display for TransactionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// The transactions to list. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionFilter {
    /// Only those of these producers, unless it is empty.
    pub producer_ids: Vec<i64>,
    /// Only those that began longer ago than this. Needs Kafka 3.8.
    pub longer_than: Option<Duration>,
    /// Only those whose whole transactional id matches this RE2 expression. Needs Kafka 4.1.
    pub id_pattern: Option<String>,
}

/// A transactional id in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionListing {
    /// The transactional id.
    pub transactional_id: String,
    /// The node id of the coordinator.
    pub coordinator: i32,
    /// The current producer id.
    pub producer_id: i64,
    /// The state.
    pub state: TransactionState,
}

/// The coordinator's state of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The node id of the coordinator.
    pub coordinator: i32,
    /// The current producer id.
    pub producer_id: i64,
    /// The current producer epoch.
    pub producer_epoch: i16,
    /// The state.
    pub state: TransactionState,
    /// The producer's `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// The start of the latest transaction, in ms since the Unix epoch.
    pub start_time_ms: Option<i64>,
    /// The time since that start, by the client's clock.
    pub duration_ms: Option<i64>,
    /// The partitions that are in the transaction, or still lack its marker.
    pub partitions: BTreeSet<TopicPartition>,
}

impl Admin {
    /// The transactional ids of all running coordinators, ordered by coordinator. See
    /// [`check_transaction_coordinators`](Self::check_transaction_coordinators).
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`], for any of the brokers. [`ClientError::Api`] if the pattern is invalid.
    pub async fn list_transactions(
        &self,
        filter: &TransactionFilter,
    ) -> Result<Vec<TransactionListing>, ClientError> {
        Ok(self.list_visible_transactions(filter).await?.0)
    }

    /// Like [`list_transactions`](Self::list_transactions). Also returns whether a broker has said that ACLs hide the id of
    /// one of the filter's producers, which Apache Kafka never does.
    pub(super) async fn list_visible_transactions(
        &self,
        filter: &TransactionFilter,
    ) -> Result<(Vec<TransactionListing>, bool), ClientError> {
        let cluster = self.cluster();
        let brokers = self.retry("listTransactions(api=METADATA)", async |connection| {
            let topics = Topics::Named(&[]);
            let metadata = cluster.refresh_from(&connection, topics, false).await?;
            match metadata.brokers.len() {
                0 => Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE)),
                _ => Ok(metadata),
            }
        });
        let metadata = brokers.await?;
        let longer_than = filter.longer_than.map(|it| it.as_millis().try_into());
        let pattern = filter.id_pattern.clone().filter(|it| !it.is_empty());
        let mut request = ListTransactionsRequest {
            producer_id_filters: filter.producer_ids.clone(),
            duration_filter: longer_than.map_or(-1, |ms| ms.unwrap_or(i64::MAX)),
            transactional_id_pattern: pattern.map(Into::into),
            ..ListTransactionsRequest::default()
        };
        if !filter.producer_ids.is_empty() {
            request.unknown_tags.push(tags::HIDDEN_PRODUCERS, &[]);
        }
        let (request, mut calls) = (&request, Vec::new());
        for &broker in metadata.brokers.keys() {
            let call = "listTransactions(api=LIST_TRANSACTIONS)";
            calls.push(
                self.ask_one_broker(broker, call, move |connection| async move {
                    self.listings(broker, &connection.call(request).await?)
                }),
            );
        }
        let answers = try_join_all(calls).await?;
        let has_hidden = answers.iter().any(|it| it.1);
        Ok((
            answers.into_iter().flat_map(|it| it.0).collect(),
            has_hidden,
        ))
    }

    fn listings(
        &self,
        broker: i32,
        reply: &Reply,
    ) -> Result<(Vec<TransactionListing>, bool), ClientError> {
        let response = reply.decode(ListTransactionsResponse::decode)?;
        let code = response.error_code;
        if !code.is_none() && !code.is_retriable() {
            let text = format!(
                "The `ListTransactions` request sent to broker {broker} failed because of an unexpected error {}",
                code.name()
            );
            self.cluster().config().error(LIST_LOGGER, text);
        }
        let text = format!(
            "ListTransactions request sent to broker {broker} failed with an unexpected exception"
        );
        ClientError::check(code, Some(&text))?;
        let listings = response.transaction_states.iter();
        let listings = listings.map(|it| TransactionListing {
            transactional_id: it.transactional_id.to_string(),
            coordinator: broker,
            producer_id: it.producer_id,
            state: TransactionState::parse(&it.transaction_state),
        });
        let has_hidden = response.unknown_tags.get(tags::HIDDEN_PRODUCERS).is_some();
        Ok((listings.collect(), has_hidden))
    }

    /// The coordinator's state of the transactional id `id`.
    ///
    /// # Errors
    /// [`ClientError::Api`] with `TRANSACTIONAL_ID_NOT_FOUND` if it is unknown; otherwise as [`Admin::brokers`].
    pub async fn describe_transaction(
        &self,
        id: &str,
    ) -> Result<TransactionDescription, ClientError> {
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![id.to_owned().into()],
            ..DescribeTransactionsRequest::default()
        };
        let read = |coordinator, reply: &Reply| description(id, coordinator, reply);
        self.ask_transaction_coordinator(
            ("describeTransactions", "DESCRIBE_TRANSACTIONS"),
            id,
            request,
            read,
        )
        .await
    }

    /// Aborts the open transaction of the transactional id `id`, if there is one, and fences its producer. An
    /// unknown id is created.
    ///
    /// # Errors
    /// [`ClientError::Argument`] if `id` is empty; otherwise as [`Admin::brokers`].
    pub async fn force_terminate_transaction(&self, id: &str) -> Result<(), ClientError> {
        if id.is_empty() {
            return Err(ClientError::Argument(
                "The transactional id is empty".into(),
            ));
        }
        let request = InitProducerIdRequest {
            transactional_id: Some(id.to_owned().into()),
            transaction_timeout_ms: millis(self.cluster().config().request_timeout),
            ..InitProducerIdRequest::default()
        };
        let read = |_, reply: &Reply| {
            let code = reply.decode(InitProducerIdResponse::decode)?.error_code;
            let reason = match code {
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "cluster authorization failure",
                ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => {
                    "transactional ID authorization failure"
                }
                _ => "unexpected error",
            };
            let text =
                format!("InitProducerId request for transactionalId `{id}` failed due to {reason}");
            ClientError::check(code, Some(&text))
        };
        self.ask_transaction_coordinator(("fenceProducer", "INIT_PRODUCER_ID"), id, request, read)
            .await
    }

    /// Sends `request` to the coordinator of `id`. After a transient error, the coordinator is looked up again.
    /// The names of the call and of its API are for the text of a timeout.
    async fn ask_transaction_coordinator<Q: Request, T>(
        &self,
        (call, request_api): (&str, &str),
        id: &str,
        request: Q,
        read: impl Fn(i32, &Reply) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let cluster = self.cluster();
        cluster.check_supported(call)?;
        let deadline = Instant::now() + cluster.config().api_timeout;
        let mut api = "FIND_COORDINATOR";
        let mut is_retry = false;
        while Instant::now() < deadline {
            let attempt = async {
                let connection = cluster.any(deadline, call).await?;
                let node = coordinator(cluster, connection, id).await?;
                api = request_api;
                if is_retry || !cluster.metadata().brokers.contains_key(&node) {
                    cluster.refresh(Topics::Named(&[]), false, deadline).await?;
                }
                let reply = cluster.connect(node).await?.call(&request).await?;
                read(node, &reply)
            };
            match timeout_at(deadline, attempt).await {
                Ok(Err(error)) if is_temporary(&error) => {}
                Ok(result) => return result,
                Err(_) => break,
            }
            is_retry = true;
            sleep_until(deadline.min(Instant::now() + cluster.config().retry_backoff)).await;
        }
        Err(unassigned(&format!("{call}(api={api})")))
    }
}

fn is_temporary(error: &ClientError) -> bool {
    error.is_transient() || error.code() == Some(ErrorCode::CONCURRENT_TRANSACTIONS)
}

/// The node id of the coordinator of the transactional id `id`.
async fn coordinator(
    cluster: &Cluster,
    first: Arc<Connection>,
    id: &str,
) -> Result<i32, ClientError> {
    let request = |version| {
        let mut request = FindCoordinatorRequest {
            key_type: TRANSACTION_KEY,
            ..FindCoordinatorRequest::default()
        };
        match version {
            ..4 => request.key = id.into(),
            _ => request.coordinator_keys = vec![id.into()],
        }
        request
    };
    let (reply, _) = cluster.call_any(first, request).await?;
    let response = reply.decode(FindCoordinatorResponse::decode)?;
    let (code, node) = match response.coordinators.first() {
        Some(found) => (found.error_code, found.node_id),
        None => (response.error_code, response.node_id),
    };
    let (kind, reason) = match code {
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => {
            ("transactionalId", "authorization failure")
        }
        _ => ("key", "an unexpected error"),
    };
    let key = format!("CoordinatorKey(idValue='{id}', type=TRANSACTION)");
    let text = format!("FindCoordinator request for {kind} `{key}` failed due to {reason}");
    ClientError::check(code, Some(&text)).map(|()| node)
}

fn description(
    id: &str,
    coordinator: i32,
    reply: &Reply,
) -> Result<TransactionDescription, ClientError> {
    let failed = |code| {
        let reason = match code {
            ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => "due to authorization failure",
            ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => "because the ID could not be found",
            _ => "due to unexpected error",
        };
        let text =
            format!("DescribeTransactions request for transactionalId `{id}` failed {reason}");
        ClientError::api_with(code, Some(&text))
    };
    let response = reply.decode(DescribeTransactionsResponse::decode)?;
    let state = match response.transaction_states.first() {
        Some(state) if state.error_code.is_none() => state,
        Some(state) => return Err(failed(state.error_code)),
        None => return Err(failed(ErrorCode::UNKNOWN_SERVER_ERROR)),
    };
    let partitions = state.topics.iter().flat_map(|topic| {
        let indexes = topic.partitions.iter();
        indexes.map(|index| TopicPartition::new(&*topic.topic, *index))
    });
    let start_time_ms = Some(state.transaction_start_time_ms).filter(|time| *time >= 0);
    Ok(TransactionDescription {
        coordinator,
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        state: TransactionState::parse(&state.transaction_state),
        timeout_ms: state.transaction_timeout_ms,
        start_time_ms,
        duration_ms: start_time_ms.map(|start| clock::wall_ms().saturating_sub(start)),
        partitions: partitions.collect(),
    })
}
