//! The result of a check.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    BrokerNode, ClientError, PartitionMetadata, TopicPartition,
    admin::{cluster::Quorum, scrub::ScrubReport},
};
use tokio::time::Instant;

use super::{PartitionCounts, observations::Observations, outline::Gist};
use crate::why::{Cause, Diagnosis};

/// The health of a cluster at one moment. `Display` gives all findings, and [`Self::outline`] a short form.
#[derive(Clone, Debug)]
pub struct Health {
    /// The worst status of the checks.
    pub status: Status,
    /// The headline as its summary, the causes followed by their consequences as its findings, and the checks that
    /// could not be made as its notes.
    pub diagnosis: Diagnosis,
    /// The start of the check, in ms since the Unix epoch.
    pub observed_at_ms: i64,
    /// The result of each check, in the order of [`Check::ALL`], and then that of a probe.
    pub checks: Vec<CheckResult>,
    /// The brokers that are registered or have replicas, by node id.
    pub brokers: BTreeMap<i32, BrokerState>,
    /// The voters of the metadata quorum, if they are known.
    pub voters: Option<Voters>,
    /// The quorum as its leader described it.
    pub quorum: Option<Quorum>,
    /// The states of the partitions, if a broker listed them.
    pub partitions: Option<PartitionCounts>,
    /// Whether leaders and ISRs may be out of date, since no broker is known to have contact with the quorum.
    pub is_stale: bool,
    /// One entry for each finding.
    pub(super) gists: Vec<Gist>,
    pub(super) started: Instant,
    pub(super) observations: Arc<Observations>,
}

/// The overall result, or that of one check. Worse values compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// Everything was checked, and nothing is wrong.
    Healthy,
    /// Nothing wrong was found, but something could not be checked.
    Unknown,
    /// Something is wrong, but no partition is known to refuse writes, except for a restore.
    Degraded,
    /// Partitions refuse writes, records are lost, the quorum has no leader, or a service of the brokers has stopped.
    Failing,
}

impl Status {
    /// All values, from best to worst.
    pub const ALL: &[Self] = &[Self::Healthy, Self::Unknown, Self::Degraded, Self::Failing];

    /// A stable name for scripts, such as `degraded`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Unknown => "unknown",
            Self::Degraded => "degraded",
            Self::Failing => "failing",
        }
    }
}

/// A part of the cluster that is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// The leader and the voters of the metadata quorum.
    Quorum,
    /// Whether the brokers answer, and have contact with the quorum.
    Brokers,
    /// The log directories, and the damaged records that brokers report in them.
    Disks,
    /// Leaders and ISRs.
    Partitions,
    /// Hanging transactions.
    Transactions,
    /// The expiry of certificates and revocation lists.
    Certificates,
    /// The object store, the catalogue of remote segments, uploads and the backup.
    Tiering,
    /// The brokers' own reports: coordinators, share groups, the schema registry, login providers, listeners and lasting errors.
    /// Also the disks of the metadata log, and the offsets of groups.
    Services,
    /// The requests of [`Monitor::probe`](super::Monitor::probe).
    Probe,
}

impl Check {
    /// The checks of every verdict, which are all but [`Self::Probe`].
    pub const ALL: &[Self] = &[
        Self::Quorum,
        Self::Brokers,
        Self::Disks,
        Self::Partitions,
        Self::Transactions,
        Self::Certificates,
        Self::Tiering,
        Self::Services,
    ];

    /// A stable name for scripts, such as `quorum`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Brokers => "brokers",
            Self::Disks => "disks",
            Self::Partitions => "partitions",
            Self::Transactions => "transactions",
            Self::Certificates => "certificates",
            Self::Tiering => "tiering",
            Self::Services => "services",
            Self::Probe => "probe",
        }
    }
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// The check.
    pub check: Check,
    /// Its status.
    pub status: Status,
    /// Its figures in a few words, such as `3 of 3 brokers run`.
    pub detail: String,
    /// A sentence with the reason, if all or part of the check could not be made.
    pub skipped: Option<String>,
    /// Whether that reason is a missing permission.
    pub is_forbidden: bool,
    /// The time by which the result is older than the verdict. Expensive checks are not repeated each time.
    pub age: Duration,
}

/// The state of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerState {
    /// The broker answers, and is not fenced.
    Running,
    /// The broker is not fenced, but does not answer.
    Unreachable,
    /// The broker is fenced or unregistered, and does not answer.
    Down,
    /// The broker answers, but is fenced, or does not keep up with a working quorum.
    CutOff,
}

impl BrokerState {
    /// A stable name for scripts, such as `cut-off`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Unreachable => "unreachable",
            Self::Down => "down",
            Self::CutOff => "cut-off",
        }
    }
}

/// The voters of the metadata quorum, by node id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voters {
    /// The active controller, unless the quorum is lost.
    pub leader: Option<i32>,
    /// All voters.
    pub all: Vec<i32>,
    /// The voters that fetched from the leader during the check. Without a leader, those that answered as brokers.
    pub answering: Vec<i32>,
}

impl Health {
    /// The status and its first cause, such as `Degraded: broker 2 is down.`
    #[must_use]
    pub fn headline(&self) -> &str {
        &self.diagnosis.summary
    }

    /// The time since the start of the check.
    #[must_use]
    pub fn age(&self) -> Duration {
        self.started.elapsed()
    }

    /// Whether `broker` answered, and is not fenced.
    #[must_use]
    pub fn is_running(&self, broker: i32) -> bool {
        self.observations.is_running(broker)
    }

    /// Whether `broker` is running, or is not known to have failed. Its partitions do not count as offline then.
    #[must_use]
    pub fn may_be_running(&self, broker: i32) -> bool {
        self.observations.may_be_running(broker)
    }

    /// The address and the rack of `broker`, if it is registered.
    #[must_use]
    pub fn registration(&self, broker: i32) -> Option<&BrokerNode> {
        self.observations.brokers.get(&broker).map(|it| &it.node)
    }

    /// Whether any broker has described its log directories, which shows that the user may describe the cluster.
    #[must_use]
    pub fn has_log_dirs(&self) -> bool {
        let mut brokers = self.observations.brokers.values();
        brokers.any(|it| it.directories.is_ok())
    }

    /// The report of `broker` on damaged records, if it gave one.
    #[must_use]
    pub fn scrub_report(&self, broker: i32) -> Option<&ScrubReport> {
        self.observations.scrub(broker)
    }

    /// The ids of the groups that need attention.
    pub fn troubled_groups(&self) -> impl Iterator<Item = &str> {
        let troubled = self.observations.groups.troubled.iter();
        troubled.map(|(id, _)| id.as_str())
    }

    pub(crate) fn is_quorum_lost(&self) -> bool {
        self.observations.quorum.is_lost()
    }

    /// The brokers that are not running. Requests to them would only time out.
    pub(crate) fn absent_brokers(&self) -> BTreeSet<i32> {
        let all = self.brokers.keys().copied();
        all.filter(|id| !self.is_running(*id)).collect()
    }

    /// Whether `broker` answers, but has not described its log directories in time.
    pub(crate) fn hangs_on_directories(&self, broker: i32) -> bool {
        let found = self.observations.brokers.get(&broker);
        found.is_some_and(|it| matches!(it.directories, Err(ClientError::Timeout(_))))
    }

    /// The partitions, or the reason why no broker listed them.
    pub(crate) fn partition_metadata(
        &self,
    ) -> Result<impl Iterator<Item = (&TopicPartition, &PartitionMetadata)>, ClientError> {
        let topology = self.observations.topology.as_ref();
        let partitions = topology.map_err(Clone::clone)?.partitions.iter();
        Ok(partitions.map(|it| (&it.id, &it.metadata)))
    }

    /// A sentence about the calls of `broker` to the object store, if they fail or hang.
    pub(crate) fn store_trouble(&self, broker: i32) -> Option<String> {
        self.observations.store_trouble(broker)
    }

    /// Whether `broker` is running, and has no fault of a disk that keeps it from replicating.
    pub(crate) fn can_replicate(&self, broker: i32) -> bool {
        let faults = [Cause::LogDirOffline, Cause::DiskFull, Cause::DiskStalled];
        let mut findings = self.diagnosis.findings.iter();
        self.brokers.get(&broker) == Some(&BrokerState::Running)
            && !findings.any(|it| faults.contains(&it.cause) && it.nodes.contains(&broker))
    }
}

impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.diagnosis.fmt(f)
    }
}
