//! The search for hanging transactions, which asks about every partition and so is not repeated at each check.

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError,
    admin::transactions::{HangingSearch, HangingTransaction},
    internal::{clock, producers},
};
use ottla_types::{ErrorCode, TopicPartition, text::counted};
use tokio::time::{Instant, timeout_at};

use super::{
    Monitor, REFRESH_INTERVAL,
    pool::{address_of, overdue},
};
use crate::health::observations::{Observations, Transactions};

/// The time after which a search that found something is repeated, so that an abort shows soon.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The time for which a result stands in for searches that a failover interrupts.
const MAX_AGE: Duration = Duration::from_secs(120);

#[derive(Debug, Default)]
pub(super) struct History {
    /// The result to report, and the time of its search.
    result: Option<(Instant, Transactions)>,
    /// The time of the latest search, and whether a transient failure left it incomplete.
    attempt: Option<(Instant, bool)>,
}

impl History {
    fn is_due(&self, now: Instant, all_have_leaders: bool) -> bool {
        let (Some((_, result)), Some((at, was_interrupted))) = (&self.result, self.attempt) else {
            return true;
        };
        let interval = if result.hanging.is_empty() {
            REFRESH_INTERVAL
        } else {
            RECHECK_INTERVAL
        };
        now - at >= interval || (was_interrupted && all_have_leaders)
    }

    fn record(&mut self, now: Instant, found: Transactions) {
        let is_interrupted = found
            .omission
            .as_ref()
            .is_some_and(ClientError::is_transient);
        self.attempt = Some((now, is_interrupted));
        let stands_in = |(at, earlier): &(Instant, Transactions)| {
            earlier.omission.is_none() && now - *at < MAX_AGE
        };
        if !(is_interrupted
            && found.hanging.is_empty()
            && self.result.as_ref().is_some_and(stands_in))
        {
            self.result = Some((now, found));
        }
    }

    fn latest(&self, now: Instant) -> Transactions {
        let (at, result) = self.result.clone().unwrap_or_else(|| {
            let omission = Some(overdue());
            (
                now,
                Transactions {
                    omission,
                    ..Transactions::default()
                },
            )
        });
        Transactions {
            age: now - at,
            ..result
        }
    }
}

pub(super) async fn search(
    monitor: &Monitor,
    seen: &Observations,
    deadline: Instant,
) -> Transactions {
    let now = Instant::now();
    let all = seen.partitions();
    let all_have_leaders = all.iter().all(|it| seen.is_running(it.metadata.leader));
    if seen.topology.is_ok() && monitor.memory().transactions.is_due(now, all_have_leaders) {
        let found = find(monitor, seen, deadline).await;
        monitor.memory().transactions.record(now, found);
    }
    let latest = monitor.memory().transactions.latest(now);
    let offline = all.iter().filter(|it| !seen.is_running(it.metadata.leader));
    // An earlier result says nothing about partitions that cannot be searched now.
    let gap = match &seen.topology {
        Ok(_) => lack_of_leaders(offline.count()),
        Err(error) => Some(error.clone()),
    };
    Transactions {
        omission: latest.omission.or(gap),
        ..latest
    }
}

fn lack_of_leaders(partitions: usize) -> Option<ClientError> {
    (partitions > 0).then(|| {
        let text = format!(
            "No leader answers for {}.",
            counted(partitions, "partition")
        );
        ClientError::api_with(ErrorCode::LEADER_NOT_AVAILABLE, Some(&text))
    })
}

async fn find(monitor: &Monitor, seen: &Observations, deadline: Instant) -> Transactions {
    let mut found = suspects(monitor, seen, deadline, |_| true).await;
    if found.hanging.is_empty() {
        return found;
    }
    let admin = Admin::new(monitor.pool.connector().clone());
    let mut unknown = std::mem::take(&mut found.hanging);
    let confirmation = async {
        seen.check_coordinators()?;
        let retained = admin.retain_uncoordinated(&mut unknown).await;
        retained.map_err(|it| it.cause)
    };
    match timeout_at(deadline, confirmation).await {
        Ok(Ok(())) => {
            // A transaction that has ended meanwhile is unknown to its coordinator too.
            let is_suspect = |id: &TopicPartition| unknown.iter().any(|it| it.partition == *id);
            let again = suspects(monitor, seen, deadline, is_suspect).await;
            found.omission = found.omission.or(again.omission);
            found.hanging = again.hanging;
            found.hanging.retain(|it| {
                (unknown.iter())
                    .any(|old| old.partition == it.partition && old.producer == it.producer)
            });
        }
        Ok(Err(error)) => found.omission = Some(error),
        Err(_) => found.omission = Some(overdue()),
    }
    found
}

/// The open transactions in the selected partitions that have had no write for longer than any may last.
async fn suspects(
    monitor: &Monitor,
    seen: &Observations,
    deadline: Instant,
    is_selected: impl Fn(&TopicPartition) -> bool,
) -> Transactions {
    let mut by_leader = BTreeMap::<i32, Vec<_>>::new();
    for partition in seen.partitions().iter().filter(|it| is_selected(&it.id)) {
        let led = by_leader.entry(partition.metadata.leader).or_default();
        led.push((partition.id.clone(), ()));
    }
    let (mut requests, mut offline) = (Vec::new(), 0);
    for (leader, batch) in by_leader {
        let Some(broker) = seen
            .brokers
            .get(&leader)
            .filter(|_| seen.is_running(leader))
        else {
            offline += batch.len();
            continue;
        };
        requests.push(async move {
            let ask = |connection| producers(connection, batch.clone(), Some(leader));
            monitor
                .pool
                .with(&address_of(&broker.node), deadline, ask)
                .await
        });
    }
    let mut found = Transactions {
        omission: lack_of_leaders(offline),
        ..Transactions::default()
    };
    let answers = join_all(requests).await;
    let (now, limit) = (clock::wall_ms(), HangingSearch::default().max_timeout);
    for answer in answers {
        let answer = answer.map_err(|error| found.omission = Some(error));
        for (partition, producers) in answer.unwrap_or_default() {
            match producers {
                Ok(all) => found.hanging.extend(
                    (all.into_iter())
                        .filter_map(|it| HangingTransaction::suspect(&partition, it, now, limit)),
                ),
                // The topic has just been deleted, or created.
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
                Err(error) => found.omission = Some(error),
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn omitting(code: ErrorCode) -> Transactions {
        Transactions {
            omission: Some(ClientError::api(code)),
            ..Transactions::default()
        }
    }

    #[test]
    fn a_result_outlasts_a_failover_but_not_a_long_outage() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut history = History::default();
        assert!(history.is_due(at(0), false) && history.latest(at(0)).omission.is_some());
        history.record(at(0), Transactions::default());
        assert!(!history.is_due(at(59), true) && history.is_due(at(60), true));

        history.record(at(60), omitting(ErrorCode::LEADER_NOT_AVAILABLE));
        let reported = history.latest(at(65));
        assert_eq!(
            (reported.age.as_secs(), reported.omission.is_some()),
            (65, false)
        );
        assert!(!history.is_due(at(65), false) && history.is_due(at(65), true));

        history.record(at(120), omitting(ErrorCode::LEADER_NOT_AVAILABLE));
        assert!(history.latest(at(120)).omission.is_some());
    }

    #[test]
    fn a_refusal_is_reported_at_once_and_not_retried_at_each_check() {
        let now = Instant::now();
        let mut history = History::default();
        history.record(now, Transactions::default());
        history.record(now, omitting(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        assert!(history.latest(now).omission.is_some() && !history.is_due(now, true));
    }
}
