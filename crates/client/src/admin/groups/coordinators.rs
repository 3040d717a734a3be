//! Sends requests about groups to their coordinators, in batches, and retries them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::{join_all, try_join_all};
use ottla_protocol::{
    ApiKey,
    messages::{FindCoordinatorRequest, FindCoordinatorResponse},
};
use ottla_types::ErrorCode;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::{
    Admin, BrokerNode, ClientError, Cluster, Connection,
    cluster::{Topics, is_coordinator_lost},
};

/// The most groups in one request. It bounds the time for which a coordinator is busy with it.
pub(crate) const GROUPS_PER_REQUEST: usize = 1000;

/// The result for each group, by group id.
pub type GroupResults<T> = BTreeMap<String, Result<T, ClientError>>;

/// The groups that one request asks a coordinator about.
pub(super) struct Batch {
    pub(super) connection: Arc<Connection>,
    pub(super) coordinator: BrokerNode,
    pub(super) groups: Vec<String>,
}

impl Admin {
    /// Calls `ask` for each coordinator of `groups`, concurrently. Groups whose coordinator has
    /// moved, is loading or cannot be reached are asked about again until the API timeout has
    /// passed. `call` names the call in the text of a timeout.
    pub(super) async fn ask_coordinators<T, F>(
        &self,
        call: &str,
        groups: &[String],
        ask: impl Fn(Batch) -> F,
    ) -> GroupResults<T>
    where
        F: Future<Output = Result<GroupResults<T>, ClientError>>,
    {
        let config = self.cluster().config();
        let deadline = Instant::now() + config.api_timeout;
        let distinct: BTreeSet<_> = groups.iter().cloned().collect();
        let mut pending: Vec<_> = distinct.into_iter().collect();
        let mut results = GroupResults::new();
        let mut is_retry = false;
        while !pending.is_empty() {
            let round = self.ask_once(call, &pending, is_retry, deadline, &ask);
            let round = round.await;
            pending.clear();
            for (group, result) in round {
                let Some(error) = result.as_ref().err().filter(|error| is_temporary(error)) else {
                    results.insert(group, result);
                    continue;
                };
                results.insert(group.clone(), Err(timed_out(call, error)));
                pending.push(group);
            }
            if pending.is_empty() {
                break;
            }
            sleep_until(deadline.min(Instant::now() + config.retry_backoff)).await;
            if Instant::now() >= deadline {
                break;
            }
            is_retry = true;
        }
        results
    }

    /// Like [`ask_coordinators`](Self::ask_coordinators), for a request about a single group.
    pub(super) async fn ask_coordinator<T, F>(
        &self,
        call: &str,
        group: &str,
        ask: impl Fn(Arc<Connection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let groups = [group.to_owned()];
        let results = self.ask_coordinators(call, &groups, |batch| {
            let answer = ask(batch.connection);
            async move { Ok(GroupResults::from([(group.to_owned(), answer.await)])) }
        });
        take(&mut results.await, group)
    }

    /// One attempt for each of `groups`.
    async fn ask_once<T, F>(
        &self,
        call: &str,
        groups: &[String],
        is_retry: bool,
        deadline: Instant,
        ask: &impl Fn(Batch) -> F,
    ) -> GroupResults<T>
    where
        F: Future<Output = Result<GroupResults<T>, ClientError>>,
    {
        let mut found = match self.coordinators(call, groups, is_retry, deadline).await {
            Ok(found) => found,
            Err(error) => return fail_all(groups, &error),
        };
        let mut results = GroupResults::new();
        let mut by_node: BTreeMap<i32, (BrokerNode, Vec<String>)> = BTreeMap::new();
        for group in groups {
            match take(&mut found, group) {
                Ok(node) => {
                    let entry = by_node.entry(node.id).or_insert_with(|| (node, Vec::new()));
                    entry.1.push(group.clone());
                }
                Err(error) => {
                    results.insert(group.clone(), Err(error));
                }
            }
        }
        let mut requests = Vec::new();
        for (node, groups) in by_node.values() {
            for groups in groups.chunks(GROUPS_PER_REQUEST) {
                requests.push(self.ask_node(call, node, groups, deadline, ask));
            }
        }
        results.extend(join_all(requests).await.into_iter().flatten());
        results
    }

    async fn ask_node<T, F>(
        &self,
        call: &str,
        coordinator: &BrokerNode,
        groups: &[String],
        deadline: Instant,
        ask: &impl Fn(Batch) -> F,
    ) -> GroupResults<T>
    where
        F: Future<Output = Result<GroupResults<T>, ClientError>>,
    {
        let request = async {
            let batch = Batch {
                connection: self.cluster().connect(coordinator.id).await?,
                coordinator: coordinator.clone(),
                groups: groups.to_vec(),
            };
            ask(batch).await
        };
        match within(call, deadline, request).await {
            Ok(mut answers) => groups
                .iter()
                .map(|group| (group.clone(), take(&mut answers, group)))
                .collect(),
            Err(error) => fail_all(groups, &error),
        }
    }

    /// Finds the coordinators, and makes sure that the cluster knows their addresses.
    async fn coordinators(
        &self,
        call: &str,
        groups: &[String],
        is_retry: bool,
        deadline: Instant,
    ) -> Result<GroupResults<BrokerNode>, ClientError> {
        let call = format!("{call}(api=FIND_COORDINATOR)");
        let cluster = self.cluster();
        let connection = cluster.any(deadline, &call).await?;
        let lookup = async {
            let version = connection.version_of(ApiKey::FIND_COORDINATOR)?;
            let chunks = groups.chunks(if version >= 4 { GROUPS_PER_REQUEST } else { 1 });
            let requests = chunks.map(|groups| find(cluster, &connection, groups));
            let answers = try_join_all(requests).await?;
            let found: GroupResults<_> = answers.into_iter().flatten().collect();
            let known = cluster.metadata();
            let mut nodes = found.values().flatten();
            if is_retry || nodes.any(|node| !known.brokers.contains_key(&node.id)) {
                cluster.refresh(Topics::Named(&[]), false, deadline).await?;
            }
            Ok(found)
        };
        within(&call, deadline, lookup).await
    }
}

/// Sends FindCoordinator to `first`, and to other brokers if `first` hangs. Before version 4, a request has only one group.
async fn find(
    cluster: &Cluster,
    first: &Arc<Connection>,
    groups: &[String],
) -> Result<GroupResults<BrokerNode>, ClientError> {
    let node = |id, host: &str, port| BrokerNode {
        id,
        host: host.to_owned(),
        port,
        rack: None,
        is_fenced: false,
    };
    let request = |version| {
        let mut request = FindCoordinatorRequest::default();
        match (version, groups) {
            (..4, [group]) => request.key = group.into(),
            _ => request.coordinator_keys = groups.iter().map(Into::into).collect(),
        }
        request
    };
    let (reply, _) = cluster.call_any(Arc::clone(first), request).await?;
    let response = reply.decode(FindCoordinatorResponse::decode)?;
    if let (..4, [group]) = (reply.version(), groups) {
        let result = ClientError::check(response.error_code, None)
            .map(|()| node(response.node_id, &response.host, response.port));
        return Ok(GroupResults::from([(group.clone(), result)]));
    }
    let results = response.coordinators.iter().map(|found| {
        let result = ClientError::check(found.error_code, None)
            .map(|()| node(found.node_id, &found.host, found.port));
        (found.key.to_string(), result)
    });
    Ok(results.collect())
}

/// Fails with a timeout unless `request` is complete at `deadline`.
pub(super) async fn within<T>(
    call: &str,
    deadline: Instant,
    request: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    timeout_at(deadline, request).await.unwrap_or_else(|_| {
        let text = format!("Timed out waiting for a response. Call: {call}");
        Err(ClientError::Timeout(text.into()))
    })
}

/// Removes the result for `group`. A response that leaves the group out is an error.
pub(super) fn take<T>(results: &mut GroupResults<T>, group: &str) -> Result<T, ClientError> {
    results
        .remove(group)
        .unwrap_or_else(|| Err(left_out(format_args!("the group {group}"))))
}

/// The error for something that was in a request and is not in its response.
pub(super) fn left_out(what: impl std::fmt::Display) -> ClientError {
    let message = format!("The response has no result for {what}.");
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(&message))
}

/// Whether `code` says that the coordinator has moved or is not ready.
pub(super) fn is_coordinator_error(code: ErrorCode) -> bool {
    is_coordinator_lost(code) || code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
}

fn is_temporary(error: &ClientError) -> bool {
    match error.code() {
        Some(code) => is_coordinator_error(code) || code == ErrorCode::REBALANCE_IN_PROGRESS,
        None => error.is_transient(),
    }
}

/// The error of a call whose last attempt has failed with the temporary error `cause`.
fn timed_out(call: &str, cause: &ClientError) -> ClientError {
    match cause {
        ClientError::Timeout(_) => cause.clone(),
        _ => ClientError::Timeout(format!("Call {call} timed out. Last error: {cause}").into()),
    }
}

/// The error of a call that was repeated after transient errors, and has ended with `error`.
pub(super) fn after_retries(call: &str, error: ClientError) -> ClientError {
    if error.is_transient() {
        timed_out(call, &error)
    } else {
        error
    }
}

fn fail_all<T>(groups: &[String], error: &ClientError) -> GroupResults<T> {
    let failed = |group: &String| (group.clone(), Err(error.clone()));
    groups.iter().map(failed).collect()
}
