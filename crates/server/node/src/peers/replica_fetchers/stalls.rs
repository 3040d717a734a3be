//! Log messages about followers that make no progress.
//!
//! Short errors are normal while leaders change. A partition is reported once all its fetches have failed for
//! [`PATIENCE`], again every [`REMINDER`], and when it recovers.

use std::{collections::BTreeMap, fmt, time::Duration};

use ottla_types::{BrokerId, ErrorCode, Mono, TopicPartition, text::counted};
use tracing::{info, warn};

use super::Id;
use crate::{partitions::Partition, support::Summary};

const PATIENCE: Duration = Duration::from_secs(5);
const REMINDER: Duration = Duration::from_secs(60);

/// The reason why a fetch of a partition has failed.
#[derive(Clone, Debug)]
pub(super) enum Cause {
    NoAddress,
    NoResponse,
    UnusableResponse,
    Refused(ErrorCode),
    Unsynced,
    /// An error of the local log.
    Log(String),
    /// The reason why the follower cannot start after the uploaded part of the log.
    Restart(String),
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoAddress => f.write_str(
                "the leader has no listener with the name in inter.broker.listener.name. Check its \
                 advertised.listeners",
            ),
            Self::NoResponse => f.write_str(
                "the leader does not respond. Check that it runs, and that this broker can reach its \
                 advertised address",
            ),
            Self::UnusableResponse => f.write_str(
                "the leader supports no common Fetch version, or its response is malformed. Check its version \
                 and its advertised address",
            ),
            Self::Unsynced => f.write_str("the sync of the fetched records fails or does not finish. Check this broker's disk and its open files"),
Self::Refused(code) => write!(
                f,
                "the leader responds with {code}. Check its log, and that both brokers reach the controller"
            ),
            Self::Restart(reason) => write!(
                f,
                "the follower cannot start after the uploaded records: {reason}. Run `ottla health`"
            ),
            Self::Log(error) => write!(
                f,
                "{error}. Check this broker's disk, and the leader's segments with `ottla dump-log`"
            ),
        }
    }
}

#[derive(Debug)]
struct Stall {
    name: TopicPartition,
    cause: Cause,
    report_at: Mono,
    is_reported: bool,
}

/// The partitions of one fetcher whose last fetch has failed.
#[derive(Debug, Default)]
pub(super) struct Stalls {
    failing: BTreeMap<Id, Stall>,
    /// Reported partitions that have recovered, or are no longer fetched from this leader.
    ended: Summary,
    next_report: Option<Mono>,
}

impl Stalls {
    /// The number of partitions whose last fetch has failed.
    pub(super) fn count(&self) -> usize {
        self.failing.len()
    }

    pub(super) fn failed(&mut self, now: Mono, partition: &Partition, cause: &Cause) {
        let entry = self
            .failing
            .entry((partition.topic_id(), partition.index()));
        let stall = entry
            .and_modify(|it| it.cause.clone_from(cause))
            .or_insert_with(|| Stall {
                name: partition.name(),
                cause: cause.clone(),
                report_at: now + PATIENCE,
                is_reported: false,
            });
        self.next_report.get_or_insert(stall.report_at);
    }

    pub(super) fn end(&mut self, id: Id) {
        if let Some(stall) = self.failing.remove(&id).filter(|it| it.is_reported) {
            self.ended.add(stall.name);
        }
    }

    pub(super) const fn next_report(&self) -> Option<Mono> {
        self.next_report
    }

    /// Logs the lines that are due: at most one warning per [`PATIENCE`].
    pub(super) fn report(&mut self, now: Mono, leader: BrokerId) {
        let ended = std::mem::take(&mut self.ended);
        if let Some(count) = ended.count() {
            info!(
                "Replication of {} ({ended}) no longer waits for broker {leader}.",
                counted(count, "partition")
            );
        }
        if self.next_report.is_none_or(|at| now < at) {
            return;
        }
        self.next_report = (!self.failing.is_empty()).then(|| now + PATIENCE);
        let (mut names, mut first_cause) = (Summary::default(), None);
        for stall in self.failing.values_mut().filter(|it| it.report_at <= now) {
            (stall.report_at, stall.is_reported) = (now + REMINDER, true);
            names.add(&stall.name);
            first_cause.get_or_insert(&stall.cause);
        }
        if let (Some(count), Some(cause)) = (names.count(), first_cause) {
            warn!(
                "Replication of {} ({names}) from broker {leader} is stalled: {cause}.",
                counted(count, "partition")
            );
        }
    }
}
