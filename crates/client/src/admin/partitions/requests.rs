//! Helpers for requests about many partitions.

use std::{sync::Arc, time::Duration};

use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{Admin, Awaited, ClientError, Connection, TimedOut, cluster::Topics};

/// The most partitions in one request to the controller, which refuses to write more than 10,000
/// records for a request.
pub(super) const PARTITIONS_PER_REQUEST: usize = 5000;

/// Groups `entries` by topic, as requests list them. The entries of a topic must be adjacent.
pub fn by_topic<'a, T>(
    entries: impl IntoIterator<Item = (&'a TopicPartition, T)>,
) -> impl Iterator<Item = (&'a str, Vec<T>)> {
    let mut topics: Vec<(&str, Vec<T>)> = Vec::new();
    for (partition, entry) in entries {
        match topics.last_mut() {
            Some((name, entries)) if **name == *partition.topic => entries.push(entry),
            _ => topics.push((&partition.topic, vec![entry])),
        }
    }
    topics.into_iter()
}

/// The error of `call` when no broker could take it in time.
pub(crate) fn unassigned(call: &str) -> ClientError {
    let text = format!("Timed out waiting for a node assignment. Call: {call}");
    ClientError::Timeout(TimedOut::new(Awaited::Broker, text))
}

impl Admin {
    /// Runs `attempt` with a connection to `broker`, and again after each transient error, until
    /// the API timeout has passed. `call` names the call in the text of a timeout.
    pub(crate) async fn ask_one_broker<T, F>(
        &self,
        broker: i32,
        call: &str,
        attempt: impl Fn(Arc<Connection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        // The connections keep negative ids for the bootstrap addresses.
        if broker < 0 {
            return Err(unassigned(call));
        }
        let cluster = self.cluster();
        let deadline = Instant::now() + cluster.config().api_timeout;
        let mut pause = cluster.config().retry_backoff;
        let mut is_stale = !cluster.metadata().brokers.contains_key(&broker);
        let attempts = async {
            loop {
                let once = async {
                    if is_stale {
                        cluster.refresh(Topics::Named(&[]), false, deadline).await?;
                    }
                    attempt(cluster.connect(broker).await?).await
                };
                match once.await {
                    Err(error) if error.is_transient() => sleep(pause).await,
                    result => return result,
                }
                is_stale = true;
                pause = longer(pause);
            }
        };
        let result = timeout_at(deadline, attempts).await;
        result.unwrap_or_else(|_| Err(unassigned(call)))
    }
}

/// The next pause of a call that is repeated: twice the last, up to a second.
pub fn longer(pause: Duration) -> Duration {
    (pause * 2).min(Duration::from_secs(1).max(pause))
}

/// The error for a partition or replica that a response leaves out.
pub(super) fn unanswered(what: impl std::fmt::Display) -> ClientError {
    let text = format!("The response did not contain a result for {what}.");
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(&text))
}
