//! The facts that one check has collected, and what they say about a single broker or partition.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{
    BrokerNode, ClientError, PartitionMetadata,
    admin::{
        cluster::Quorum, partitions::LogDir, scrub::ScrubReport, transactions::HangingTransaction,
    },
};
use ottla_protocol::broker::health_report::HealthReport;
use ottla_types::{ErrorCode, TopicPartition, system_topics::TRANSACTION_TOPIC};

use super::{BrokerState, Expiring, PartitionState, probe::Outcome};
use crate::tiering::{TieringReport, store_trouble};

#[derive(Clone, Debug)]
pub(super) struct Observations {
    /// The start of the check, in ms since the Unix epoch.
    pub(super) at_ms: i64,
    /// The addresses at which the check began, as `--bootstrap-server` takes them.
    pub(super) bootstrap: String,
    /// The registered brokers. The map is empty if no broker answered.
    pub(super) brokers: BTreeMap<i32, Broker>,
    pub(super) quorum: QuorumView,
    pub(super) topology: Result<Topology, ClientError>,
    pub(super) transactions: Transactions,
    pub(super) groups: Groups,
    /// The certificates that brokers presented, and those that the caller added.
    pub(super) expiring: Vec<Expiring>,
    /// The outcome of each step of a probe, if one was asked for.
    pub(super) probe: Option<Vec<Outcome>>,
}

#[derive(Clone, Debug)]
pub(super) struct Broker {
    /// The registration at the start of the check.
    pub(super) node: BrokerNode,
    /// The reason why the broker gave no answer.
    pub(super) silence: Option<ClientError>,
    /// Whether the broker answered simple requests while its quorum or disk request was pending. A timeout proves no fault without this.
    pub(super) is_responsive: bool,
    pub(super) directories: Result<Vec<LogDir>, ClientError>,
    /// The state of tiered storage, if the broker reports it.
    pub(super) tiering: Result<Option<TieringReport>, ClientError>,
    /// The results of the scan for damaged records, if the broker reports them.
    pub(super) scrub: Result<Option<ScrubReport>, ClientError>,
    /// The problems of its subsystems, if the broker reports them.
    pub(super) services: Result<Option<HealthReport>, ClientError>,
}

#[derive(Clone, Debug)]
pub(super) enum QuorumView {
    /// A leader has described the quorum.
    Led {
        quorum: Box<Quorum>,
        voters: BTreeMap<i32, Progress>,
        observers: BTreeMap<i32, Progress>,
    },
    /// Brokers answer, but none reaches a leader. The map has the voters' addresses, as far as they are known.
    Leaderless(BTreeMap<i32, Option<String>>),
    Skipped(ClientError),
}

/// The progress of a replica of the metadata log during the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    /// The replica has not fetched.
    Silent,
    /// The replica has fetched, but lacks records that were committed before the check.
    Behind,
    CaughtUp,
}

/// The metadata of one broker.
#[derive(Clone, Debug)]
pub(super) struct Topology {
    /// The broker that supplied it.
    pub(super) source: i32,
    pub(super) unfenced: BTreeSet<i32>,
    /// The partitions. Those of internal topics come last, since lists name only their first items.
    pub(super) partitions: Vec<Partition>,
    /// The reason why `partitions` may be incomplete.
    pub(super) omission: Option<ClientError>,
}

#[derive(Clone, Debug)]
pub(super) struct Partition {
    pub(super) id: TopicPartition,
    pub(super) metadata: PartitionMetadata,
    /// The replicas that cannot be elected, because of their broker or their log directory.
    pub(super) offline: Vec<i32>,
    /// The replicas that a reassignment is adding.
    pub(super) adding: Vec<i32>,
    /// The topic's `min.insync.replicas`.
    pub(super) min_isr: Result<usize, ClientError>,
    /// Whether the topic is known to have `remote.storage.enable`.
    pub(super) is_tiered: bool,
    /// Whether the topic is known to have `ottla.restore.in.progress`.
    pub(super) is_being_restored: bool,
    /// Whether the topic is known to have `ottla.restore.source`, which an undelete or a restore sets.
    pub(super) is_recovered: bool,
}

/// The result of a search for hanging transactions.
#[derive(Clone, Debug, Default)]
pub(super) struct Transactions {
    pub(super) hanging: Vec<HangingTransaction>,
    /// The reason why some partitions were not searched.
    pub(super) omission: Option<ClientError>,
    /// The time between the search and this check.
    pub(super) age: Duration,
}

/// The result of comparing the committed offsets of groups with the ends of their logs.
#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    pub(super) beyond_end: Vec<OffsetBeyondEnd>,
    /// The groups that need attention, the worst first.
    pub(super) troubled: Vec<(String, ottla_client::admin::groups::GroupStatus)>,
    /// The failure because of which some offsets were not compared.
    pub(super) omission: Option<ClientError>,
    /// Whether some offsets were not compared because of missing rights, or of a fault that another check reports.
    pub(super) is_partial: bool,
}

#[derive(Clone, Debug)]
pub(super) struct OffsetBeyondEnd {
    pub(super) group: String,
    pub(super) partition: TopicPartition,
    pub(super) committed: i64,
    pub(super) end: i64,
}

/// The reason for skipping a check for which late answers have left too little time.
pub(super) fn too_slow() -> ClientError {
    let text = "Answers came too late, as in an election or under overload. Check again, or raise --timeout-ms of ottla health.";
    ClientError::Timeout(text.into())
}

/// The smallest majority of `voters`.
pub(super) const fn majority(voters: usize) -> usize {
    voters / 2 + 1
}

impl QuorumView {
    /// Whether it is known that the quorum cannot commit.
    pub(super) fn is_lost(&self) -> bool {
        match self {
            Self::Led { voters, .. } => {
                let answering = voters.values().filter(|it| **it != Progress::Silent);
                answering.count() < majority(voters.len())
            }
            Self::Leaderless(_) => true,
            Self::Skipped(_) => false,
        }
    }

    /// The progress of `node` as a voter or an observer. It is unknown unless the quorum works.
    pub(super) fn progress(&self, node: i32) -> Option<Progress> {
        match self {
            Self::Led {
                voters, observers, ..
            } if !self.is_lost() => {
                let best = voters.get(&node).max(observers.get(&node));
                Some(best.copied().unwrap_or(Progress::Silent))
            }
            _ => None,
        }
    }
}

impl Observations {
    pub(super) fn partitions(&self) -> &[Partition] {
        self.topology.as_ref().map_or(&[], |it| &it.partitions)
    }

    /// Whether the metadata is not known to be current (H3).
    pub(super) fn is_stale(&self) -> bool {
        let source = self.topology.as_ref().ok().map(|it| it.source);
        source.and_then(|id| self.quorum.progress(id)) != Some(Progress::CaughtUp)
    }

    pub(super) fn answers(&self, broker: i32) -> bool {
        let found = self.brokers.get(&broker);
        found.is_some_and(|it| it.silence.is_none())
    }

    /// Whether the broker neither answers nor refuses connections.
    pub(super) fn times_out(&self, broker: i32) -> bool {
        let silence = self.brokers.get(&broker).and_then(|it| it.silence.as_ref());
        matches!(silence, Some(ClientError::Timeout(_)))
    }

    pub(super) fn is_unfenced(&self, broker: i32) -> bool {
        match &self.topology {
            Ok(topology) => topology.unfenced.contains(&broker),
            Err(_) => (self.brokers.get(&broker)).is_some_and(|it| !it.node.is_fenced),
        }
    }

    pub(super) fn is_running(&self, broker: i32) -> bool {
        self.answers(broker) && self.is_unfenced(broker)
    }

    /// Whether this client gets no answer from an unfenced broker, although nothing shows that the broker has failed.
    pub(super) fn is_unobserved(&self, broker: i32) -> bool {
        let silence = self.brokers.get(&broker).and_then(|it| it.silence.as_ref());
        matches!(
            silence,
            Some(ClientError::Timeout(_) | ClientError::Disconnected)
        ) && self.state_of_broker(broker) == BrokerState::Unreachable
            && match self.quorum {
                QuorumView::Skipped(_) => self.may_be_out_of_reach(broker),
                _ => self.quorum.progress(broker) == Some(Progress::CaughtUp),
            }
    }

    /// Whether the silence of `broker` may be due to the time limit, or to a port mapping that hides all brokers.
    pub(super) fn may_be_out_of_reach(&self, broker: i32) -> bool {
        self.times_out(broker) || !self.brokers.keys().any(|id| self.answers(*id))
    }

    pub(super) fn may_be_running(&self, broker: i32) -> bool {
        self.is_running(broker) || self.is_unobserved(broker)
    }

    /// Discards the answers that came from another broker at a broker's address, as after the replacement of a machine.
    pub(super) fn discard_foreign_answers(&mut self) {
        for id in Vec::from_iter(self.brokers.keys().copied()) {
            let answering = match (self.shares_address_with(id), self.services(id)) {
                // Two running brokers with one address have a finding of their own.
                (Some(_), _) if self.is_unfenced(id) => None,
                (_, Some(report)) => Some(report.broker.0),
                (other, None) => other.filter(|_| self.answers(id)),
            };
            if let (Some(other), Some(broker)) =
                (answering.filter(|it| *it != id), self.brokers.get_mut(&id))
            {
                let error = ClientError::Config(format!("Broker {other} answers there").into());
                (broker.silence, broker.directories) = (Some(error.clone()), Err(error));
            }
        }
    }

    pub(super) fn services(&self, broker: i32) -> Option<&HealthReport> {
        let found = self.brokers.get(&broker).filter(|_| self.answers(broker))?;
        found.services.as_ref().ok()?.as_ref()
    }

    /// Whether `broker` reports records of `partition` that wait for their repair.
    pub(super) fn awaits_repair(&self, broker: i32, partition: &TopicPartition) -> bool {
        let mut ranges = self.scrub(broker).into_iter().flat_map(|it| &it.damaged);
        ranges.any(|it| {
            !it.is_lost && it.partition == partition.partition && it.topic == partition.topic
        })
    }

    /// Another unfenced broker with the address of `broker`.
    pub(super) fn shares_address_with(&self, broker: i32) -> Option<i32> {
        let node = &self.brokers.get(&broker)?.node;
        let mut others = self.brokers.iter().filter(|(id, it)| {
            **id != broker && it.node.port == node.port && it.node.host == node.host
        });
        others.find_map(|(id, _)| self.is_unfenced(*id).then_some(*id))
    }

    /// Fails unless all transaction coordinators are known to run. `ListTransactions` silently omits the others' ids.
    pub(super) fn check_coordinators(&self) -> Result<(), ClientError> {
        let all = self.partitions().iter();
        let mut parts = all
            .filter(|it| &*it.id.topic == TRANSACTION_TOPIC)
            .peekable();
        let all_run = match parts.peek() {
            Some(_) => parts.all(|it| self.is_running(it.metadata.leader)),
            // The ACLs may hide the topic.
            None => self.brokers.keys().all(|id| {
                self.is_running(*id) && self.directories(*id).iter().all(|it| it.error.is_none())
            }),
        };
        if all_run && !self.is_stale() {
            return Ok(());
        }
        let text = "An open transaction is idle, but its coordinator may be unavailable.";
        Err(ClientError::api_with(
            ErrorCode::COORDINATOR_NOT_AVAILABLE,
            Some(text),
        ))
    }

    pub(super) fn state_of_broker(&self, broker: i32) -> BrokerState {
        let has_contact = (self.quorum.progress(broker)).is_none_or(|it| it == Progress::CaughtUp);
        // A broker that became unfenced during the check was still starting when it was asked.
        let was_unfenced = (self.brokers.get(&broker)).is_some_and(|it| !it.node.is_fenced);
        match (self.answers(broker), self.is_unfenced(broker)) {
            (true, true) if self.shares_address_with(broker).is_some() => BrokerState::Unreachable,
            (true, true) if has_contact => BrokerState::Running,
            (true, _) => BrokerState::CutOff,
            (false, true) if was_unfenced => BrokerState::Unreachable,
            (false, _) => BrokerState::Down,
        }
    }

    /// The registered brokers, and those that only have replicas.
    pub(super) fn broker_states(&self) -> BTreeMap<i32, BrokerState> {
        let mut ids = BTreeSet::from_iter(self.brokers.keys().copied());
        ids.extend(self.topology.iter().flat_map(|it| &it.unfenced));
        ids.extend(
            self.partitions()
                .iter()
                .flat_map(|it| &it.metadata.replicas),
        );
        let states = ids.into_iter().map(|id| (id, self.state_of_broker(id)));
        states.collect()
    }

    pub(super) fn state_of(&self, partition: &Partition) -> PartitionState {
        PartitionState::of(&partition.metadata, |id| self.may_be_running(id))
    }

    pub(super) fn tiering(&self, broker: i32) -> Option<&TieringReport> {
        let found = self.brokers.get(&broker).filter(|_| self.answers(broker))?;
        found.tiering.as_ref().ok()?.as_ref()
    }

    pub(super) fn scrub(&self, broker: i32) -> Option<&ScrubReport> {
        let found = self.brokers.get(&broker).filter(|_| self.answers(broker))?;
        found.scrub.as_ref().ok()?.as_ref()
    }

    pub(super) fn store_trouble(&self, broker: i32) -> Option<String> {
        store_trouble(broker, self.tiering(broker)?)
    }

    pub(super) fn directories(&self, broker: i32) -> &[LogDir] {
        let found = self.brokers.get(&broker);
        found.map_or(&[], |it| it.directories.as_deref().unwrap_or_default())
    }
}

impl Partition {
    /// The size of the ISR that `acks=all` needs. Brokers limit `min.insync.replicas` to the number of replicas.
    pub(super) fn required_isr(&self) -> Result<usize, &ClientError> {
        match self.metadata.replicas.len() {
            ..=1 => Ok(1),
            replicas => self.min_isr.as_ref().map(|it| (*it).clamp(1, replicas)),
        }
    }
}
