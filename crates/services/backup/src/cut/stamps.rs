//! The stamps of transaction coordinators, and the hold of their commits.
//!
//! Apache Kafka and earlier releases report no stamps. There, the end of the coordinator's log takes the place of the
//! sequence, provided that no commit is prepared.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{ClientError, Connection};
use ottla_protocol::messages::{ListTransactionsRequest, ListTransactionsResponse};
use ottla_tiering::cut::{COMMITS_TAG, CommitQuestion, CommitReport, CommitStamp, Field};
use ottla_types::{ErrorCode, TopicPartition, system_topics::TRANSACTION_TOPIC};
use tokio::time::{Instant, sleep};

use super::brokers::{Brokers, Step, partitions_of, unusable};

/// The pause between two looks at the commits that are under way.
const DRAIN_POLL: Duration = Duration::from_millis(1);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stamp {
    Reported(CommitStamp),
    /// The log end of a coordinator that cannot hold back commits; `None` while it is busy.
    Inferred(Option<i64>),
}

/// Stamps by partition of `__transaction_state` and leader epoch.
pub(super) type Stamps = BTreeMap<(i32, i32), Stamp>;

impl Brokers<'_> {
    /// Holds back new commits, and waits up to half the lease for those under way.
    pub(super) async fn hold(&mut self, id: i64, lease_ms: u32) -> Stamps {
        let mut stamps = self.inferred().await;
        let deadline = Instant::now() + Duration::from_millis(lease_ms.into()) / 2;
        let mut reported = self.reported(CommitQuestion::Hold { id, lease_ms }).await;
        let is_draining = |it: &Stamp| matches!(it, Stamp::Reported(it) if it.is_draining);
        while reported.values().any(is_draining) && Instant::now() < deadline {
            sleep(DRAIN_POLL).await;
            reported = self.reported(CommitQuestion::Report).await;
        }
        stamps.extend(reported);
        stamps
    }

    /// The stamps of all coordinators that answer. The proof names the others.
    pub(super) async fn stamps(&mut self, question: CommitQuestion) -> Stamps {
        let mut stamps = self.reported(question).await;
        stamps.extend(self.inferred().await);
        stamps
    }

    async fn reported(&mut self, question: CommitQuestion) -> Stamps {
        let brokers = self.answering.iter().filter(|it| *it.1);
        let questions = brokers.map(|(id, _)| (*id, question)).collect();
        let reports = self.ask(Step::Probe, questions, report).await;
        let stamps = reports
            .into_values()
            .flatten()
            .flatten()
            .flat_map(|it| it.coordinators);
        stamps
            .map(|it| ((it.partition, it.leader_epoch), Stamp::Reported(it)))
            .collect()
    }

    async fn inferred(&mut self) -> Stamps {
        let mut partitions = partitions_of(&self.metadata, TRANSACTION_TOPIC).to_vec();
        partitions.retain(|it| self.answering.get(&it.leader) == Some(&false));
        let name = |index| TopicPartition::new(TRANSACTION_TOPIC, index);
        let names = Vec::from_iter(partitions.iter().map(|it| name(it.index)));
        let leaders = partitions.iter().map(|it| (it.leader, ())).collect();
        // A commit shows in the listing from its first marker on, and leaves it only after it has moved the log end.
        let first = self.offsets(Step::Ends, names.clone()).await;
        let prepared = self
            .ask(Step::Transactions, leaders, |to, ()| {
                has_prepared_commit(to)
            })
            .await;
        let second = self.offsets(Step::Ends, names).await;
        let stamps = partitions.iter().filter_map(|it| {
            let [first, second] =
                [&first, &second].map(|ends| ends.get(&name(it.index))?.as_ref().ok().copied());
            let is_busy = *prepared.get(&it.leader)?.as_ref().ok()? || first? != second?;
            Some((
                (it.index, it.leader_epoch),
                Stamp::Inferred(first.filter(|_| !is_busy)),
            ))
        });
        stamps.collect()
    }
}

fn prepared_commits() -> ListTransactionsRequest<'static> {
    ListTransactionsRequest {
        state_filters: vec!["PrepareCommit".into()],
        ..ListTransactionsRequest::default()
    }
}

async fn has_prepared_commit(broker: Arc<Connection>) -> Result<bool, ClientError> {
    let reply = broker.call(&prepared_commits()).await?;
    let response = reply.decode(ListTransactionsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    Ok(!response.transaction_states.is_empty())
}

/// The report of a broker; `None` if it does not know the question.
pub(super) async fn report(
    broker: Arc<Connection>,
    question: CommitQuestion,
) -> Result<Option<CommitReport>, ClientError> {
    let mut request = prepared_commits();
    request
        .unknown_tags
        .push(COMMITS_TAG, &question.encode().map_err(unusable)?);
    let reply = broker.call(&request).await?;
    let response = reply.decode(ListTransactionsResponse::decode)?;
    // Without the right, a listing could leave out transactions too.
    if response.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED {
        return Err(ClientError::api(response.error_code));
    }
    let field = response.unknown_tags.iter().find(|it| it.0 == COMMITS_TAG);
    field
        .map(|it| CommitReport::decode(it.1).map_err(unusable))
        .transpose()
}
