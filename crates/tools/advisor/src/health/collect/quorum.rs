//! The second phase of a check: watches which nodes fetch from the leader of the quorum.
//!
//! A single description cannot show a node that died a moment ago, or a leader that has lost its majority and not yet
//! resigned. All times compared here come from the leader's clock.

use std::collections::BTreeMap;

use ottla_client::{
    ClientError, ConfigResource,
    admin::cluster::{Quorum, QuorumReplica},
};
use ottla_protocol::ApiKey;
use tokio::time::{Instant, sleep};

use super::{
    pool::{Address, Pool},
    survey::{POLL_INTERVAL, Survey, describe_quorum},
    topics::Source,
};
use crate::health::observations::{Progress, QuorumView, too_slow};

/// The time without a fetch after which a node is not waited for. An idle node fetches every 500 ms.
const SILENCE_MS: i64 = 2500;
/// The shortest watch in which the absence of a fetch is evidence of a fault.
const LEAST_WATCH_MS: i64 = 750;

pub(super) async fn watch(pool: &Pool, survey: &Survey, deadline: Instant) -> QuorumView {
    let mut answers = Vec::from_iter(&survey.quorums);
    answers.sort_by_key(|(id, _)| !survey.slow.contains(id));
    let described = answers
        .into_iter()
        .filter_map(|(id, it)| Some((survey.address(*id)?, it.as_ref().ok()?)));
    let mut described = Vec::from_iter(described);
    described.sort_by_key(|(_, it)| it.leader_epoch);
    let Some((mut address, first)) = described.pop() else {
        return without_description(survey);
    };
    // Kafka reports the times of fetches since 3.3.
    if first.leader.last_fetch_ms.is_none() {
        return QuorumView::Skipped(ClientError::UnsupportedApi(ApiKey::DESCRIBE_QUORUM));
    }
    let brokers = Vec::from_iter(survey.quorums.keys().copied());
    let mut latest = first.clone();
    let mut is_repeated = false;
    // The last request keeps some time for its answer.
    while !is_settled(first, &latest, &brokers)
        && (!is_repeated || Instant::now() + 3 * POLL_INTERVAL < deadline)
    {
        sleep(POLL_INTERVAL).await;
        match describe_quorum(pool, &address, deadline).await {
            Ok(next) => (latest, is_repeated) = (next, true),
            // The broker may have stopped since its first answer.
            Err(error) => match described.pop() {
                Some((other, _)) if Instant::now() < deadline => address = other,
                _ if matches!(error, ClientError::Timeout(_)) => {
                    return QuorumView::Skipped(too_slow());
                }
                _ => return QuorumView::Skipped(error),
            },
        }
    }
    match is_conclusive(first, &latest, &brokers) {
        true => view(first, latest),
        false => QuorumView::Skipped(too_slow()),
    }
}

/// The view if no broker has described the quorum.
fn without_description(survey: &Survey) -> QuorumView {
    let mut errors = survey.quorums.values().filter_map(|it| it.as_ref().err());
    let reaches_no_leader = |(id, answer): (&i32, &Result<_, ClientError>)| match answer {
        Err(ClientError::Timeout(_)) => survey.responsive.contains(id),
        // A closed connection says nothing about the quorum.
        _ => answer.as_ref().is_err_and(|it| it.code().is_some()),
    };
    let is_closed = |it: &Result<_, _>| matches!(it, Err(ClientError::Disconnected));
    match errors.find(|it| !it.is_transient()) {
        Some(refusal) => QuorumView::Skipped(refusal.clone()),
        None if survey.quorums.is_empty() => QuorumView::Skipped(survey.failure()),
        None if survey.quorums.iter().any(reaches_no_leader) => {
            QuorumView::Leaderless(BTreeMap::new())
        }
        None if survey.quorums.values().all(is_closed) => {
            QuorumView::Skipped(ClientError::Disconnected)
        }
        None => QuorumView::Skipped(too_slow()),
    }
}

/// Whether every working node has had the time to fetch.
fn is_conclusive(first: &Quorum, latest: &Quorum, brokers: &[i32]) -> bool {
    // A response may be delayed, so this client's clock serves only between two leaders.
    let [start, end] = [first, latest].map(|it| match first.leader.id == latest.leader.id {
        true => it.leader.last_fetch_ms.unwrap_or(0),
        false => it.received_at_ms,
    });
    is_settled(first, latest, brokers) || end.saturating_sub(start) >= LEAST_WATCH_MS
}

fn view(first: &Quorum, latest: Quorum) -> QuorumView {
    let by_id = |replicas: &[QuorumReplica]| {
        let mut all = BTreeMap::new();
        // A node whose disk was replaced is listed under each of its directory ids.
        for replica in replicas {
            let best = all.entry(replica.id).or_insert(Progress::Silent);
            *best = progress(first, &latest, replica).max(*best);
        }
        all
    };
    QuorumView::Led {
        voters: by_id(&latest.voters),
        observers: by_id(&latest.observers),
        quorum: Box::new(latest),
    }
}

fn progress(first: &Quorum, latest: &Quorum, replica: &QuorumReplica) -> Progress {
    // A leader that was elected during the check knows no earlier fetch.
    let since = first
        .leader
        .last_fetch_ms
        .filter(|_| first.leader_epoch == latest.leader_epoch);
    if *replica == latest.leader {
        Progress::CaughtUp
    } else if replica.last_fetch_ms <= since {
        Progress::Silent
    } else if replica.log_end_offset < first.high_watermark {
        Progress::Behind
    } else {
        Progress::CaughtUp
    }
}

/// Whether further watching would not change the progress of any voter, observer or one of `brokers`.
fn is_settled(first: &Quorum, latest: &Quorum, brokers: &[i32]) -> bool {
    let now = latest.leader.last_fetch_ms.unwrap_or(0);
    let is_past = |time: Option<i64>| time.is_some_and(|it| now.saturating_sub(it) >= SILENCE_MS);
    let mut replicas = latest.voters.iter().chain(&latest.observers);
    let are_listed = brokers
        .iter()
        .all(|id| replicas.clone().any(|it| it.id == *id));
    let is_decided = |it: &QuorumReplica| {
        progress(first, latest, it) == Progress::CaughtUp || is_past(it.last_fetch_ms)
    };
    is_past(first.leader.last_fetch_ms) || (are_listed && replicas.all(is_decided))
}

/// The answering broker that has the newest metadata. Among those that have caught up, a quick one is preferred.
pub(super) fn most_current(survey: &Survey, view: &QuorumView) -> Option<(i32, Address)> {
    let end = |id: i32| match view {
        QuorumView::Led { quorum, .. } => {
            let replicas = quorum.voters.iter().chain(&quorum.observers);
            replicas
                .filter(|it| it.id == id)
                .map(|it| it.log_end_offset)
                .max()
        }
        _ => None,
    };
    let brokers = survey.quorums.iter();
    let (id, _) = brokers.max_by_key(|(id, it)| {
        let (progress, is_quick) = (view.progress(**id), !survey.slow.contains(id));
        let is_preferred = is_quick && progress == Some(Progress::CaughtUp);
        (progress, it.is_ok(), is_preferred, end(**id), is_quick)
    })?;
    Some((*id, survey.address(*id)?))
}

/// The voters in the `controller.quorum.voters` of `source`, with their addresses. They only add detail to a
/// finding, so the map is empty if the quorum is dynamic or the setting cannot be read.
pub(super) async fn configured_voters(source: &Source<'_>) -> BTreeMap<i32, Option<String>> {
    let values = source
        .settings(
            &[ConfigResource::broker(source.id)],
            ["controller.quorum.voters"],
        )
        .await;
    let lists = values
        .into_iter()
        .flatten()
        .filter_map(|(_, values)| values.ok().and_then(|[list]| list));
    let mut voters = BTreeMap::new();
    for list in lists {
        voters.extend(list.split(',').filter_map(|voter| {
            let (id, address) = voter.trim().split_once('@')?;
            Some((id.parse::<i32>().ok()?, Some(address.to_owned())))
        }));
    }
    voters
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A quorum that node 1 leads at `now`, with the last fetch and the log end of nodes 2 and 3.
    fn quorum(leader_epoch: i32, now: i64, followers: [(Option<i64>, i64); 2]) -> Quorum {
        let states = [(Some(now), 100)].into_iter().chain(followers);
        let voters = Vec::from_iter((1..).zip(states).map(
            |(id, (last_fetch_ms, log_end_offset))| QuorumReplica {
                id,
                directory_id: None,
                log_end_offset,
                last_fetch_ms,
                last_caught_up_ms: None,
                endpoints: Vec::new(),
            },
        ));
        Quorum {
            leader: voters[0].clone(),
            leader_epoch,
            high_watermark: 100,
            voters,
            observers: Vec::new(),
            received_at_ms: now,
        }
    }

    fn followers(first: &Quorum, latest: &Quorum) -> [Progress; 2] {
        [1, 2].map(|index| progress(first, latest, &latest.voters[index]))
    }

    #[test]
    fn only_a_fetch_during_the_check_proves_that_a_voter_lives() {
        let first = quorum(1, 10_000, [(Some(9_990), 100); 2]);
        assert!(!is_settled(&first, &first, &[]));
        let later = |now| quorum(1, now, [(Some(now - 10), 100), (Some(9_990), 100)]);
        assert!(!is_settled(&first, &later(11_000), &[]));
        assert!(is_settled(&first, &later(12_490), &[]));
        assert_eq!(
            followers(&first, &later(12_490)),
            [Progress::CaughtUp, Progress::Silent]
        );
    }

    #[test]
    fn a_voter_that_died_long_ago_is_not_waited_for_but_an_unlisted_broker_is() {
        let at = |now| quorum(1, now, [(Some(now - 10), 100), (Some(0), 50)]);
        assert!(is_settled(&at(10_000), &at(10_100), &[1, 2]));
        assert!(!is_settled(&at(10_000), &at(10_100), &[4]));
        assert!(is_settled(&at(10_000), &at(12_500), &[4]));
    }

    #[test]
    fn a_watch_between_two_fetches_proves_no_silence() {
        let at = |now| quorum(1, now, [(Some(9_990), 100); 2]);
        let delayed = Quorum {
            received_at_ms: 12_000,
            ..at(10_300)
        };
        assert!(!is_conclusive(&at(10_000), &delayed, &[]));
        assert!(is_conclusive(&at(10_000), &at(11_000), &[]));
        let fetched = quorum(1, 10_100, [(Some(10_050), 100); 2]);
        assert!(is_conclusive(&at(10_000), &fetched, &[]));
    }

    #[test]
    fn one_responsive_broker_shows_a_lost_quorum_beside_slow_ones() {
        let mut survey = Survey::default();
        survey
            .quorums
            .extend([1, 2].map(|id| (id, Err(super::super::pool::overdue()))));
        assert!(!without_description(&survey).is_lost());
        survey.responsive.insert(2);
        assert!(without_description(&survey).is_lost());
    }

    #[test]
    fn a_closed_connection_shows_no_lost_quorum_but_an_error_code_does() {
        let mut survey = Survey::default();
        survey.quorums.insert(1, Err(ClientError::Disconnected));
        survey.responsive.insert(1);
        assert!(!without_description(&survey).is_lost());
        let refusal = ClientError::api(ottla_client::ErrorCode::NOT_LEADER_OR_FOLLOWER);
        survey.quorums.insert(2, Err(refusal));
        assert!(without_description(&survey).is_lost());
    }

    #[test]
    fn a_new_leader_has_a_clock_of_its_own() {
        let first = quorum(1, 10_000, [(Some(9_990), 100); 2]);
        let latest = quorum(2, 5_000, [(Some(4_990), 99), (None, -1)]);
        assert_eq!(
            followers(&first, &latest),
            [Progress::Behind, Progress::Silent]
        );
    }
}
