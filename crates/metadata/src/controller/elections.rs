//! Elections of leaders, and changes of in-sync sets when brokers come and go.

use ottla_types::{BrokerId, ErrorCode, Mono, PartitionIndex, Uuid};

use super::{
    Command, Controller, Draft,
    partition_change::{Election, PartitionChange, Rules},
};
use crate::{
    Refusal, VersionedRecord,
    state::{Broker, Partition, Topic},
};

/// A change of one broker that is decided together with the changes of its partitions, and so is not in the
/// image yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BrokerChange {
    /// This broker leaves every in-sync set, and leads no partition.
    pub(super) remove: Option<BrokerId>,
    /// This broker may lead again.
    pub(super) add: Option<BrokerId>,
    /// This broker leaves every in-sync set and is no eligible leader replica, since it may have lost
    /// records.
    pub(super) unclean_shutdown: Option<BrokerId>,
}

impl BrokerChange {
    pub(super) fn remove(broker: BrokerId) -> Self {
        Self {
            remove: Some(broker),
            ..Self::default()
        }
    }

    pub(super) fn add(broker: BrokerId) -> Self {
        Self {
            add: Some(broker),
            ..Self::default()
        }
    }

    pub(super) fn unclean_shutdown(broker: BrokerId) -> Self {
        Self {
            unclean_shutdown: Some(broker),
            ..Self::default()
        }
    }

    fn excludes(&self, broker: BrokerId) -> bool {
        self.remove == Some(broker) || self.unclean_shutdown == Some(broker)
    }
}

/// The kind of an election, which determines the replicas that may win.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionKind {
    /// The preferred replica.
    Preferred,
    /// Any live replica, even one that lacks committed records.
    Unclean,
}

/// Elects leaders on request. Reply: each topic with the outcome per partition. If the request is for all
/// topics, partitions that need no election are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ElectLeaders {
    /// The kind of election.
    pub kind: ElectionKind,
    /// The partitions by topic, or `None` for all that need an election.
    pub topics: Option<Vec<(String, Vec<PartitionIndex>)>>,
}

/// A topic, and the outcome for each of its partitions.
pub type ElectedLeaders = (String, Vec<(PartitionIndex, Result<(), Refusal>)>);

impl Command for ElectLeaders {
    type Reply = Vec<ElectedLeaders>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        draft.allow_splitting();
        controller.reports.expire(draft.mono());
        let are_all = self.topics.is_none();
        let topics = self.topics.unwrap_or_else(|| {
            let all = controller.image.topics().iter();
            all.map(|topic| (topic.name.to_string(), topic.partitions.indexes().collect()))
                .collect()
        });
        let mut elect = |(name, partitions): (String, Vec<PartitionIndex>)| {
            let mut outcomes = Vec::with_capacity(partitions.len());
            for index in partitions {
                let outcome = controller.elect_leader(draft.mono(), &name, index, self.kind);
                let outcome = outcome.map(|record| draft.push(record));
                let code = outcome.as_ref().err().map(|refusal| refusal.code);
                if !are_all || code != Some(ErrorCode::ELECTION_NOT_NEEDED) {
                    outcomes.push((index, outcome));
                }
            }
            (name, outcomes)
        };
        topics.into_iter().map(&mut elect).collect()
    }
}

impl Controller {
    /// Changes every partition that `touches` selects as the change of the broker requires.
    pub(super) fn change_partitions(
        &self,
        broker_change: BrokerChange,
        touches: impl Fn(&Partition) -> bool,
        draft: &mut Draft,
    ) {
        let touched = self
            .image
            .topics()
            .partitions()
            .filter(|(_, _, p)| touches(p));
        for (topic, index, partition) in touched {
            let change = self.change_for(broker_change, topic, partition);
            draft.extend(self.change_record(topic, index, change, broker_change));
        }
    }

    /// The change of one partition that the change of a broker requires.
    pub(super) fn change_for<'a>(
        &self,
        broker_change: BrokerChange,
        topic: &Topic,
        partition: &'a Partition,
    ) -> PartitionChange<'a> {
        let mut change = PartitionChange::of(partition);
        change.isr.retain(|id| !broker_change.excludes(*id));
        change.unclean_shutdown = broker_change.unclean_shutdown;
        if self.elects_unclean_leaders(&topic.name) {
            change.election = Election::Unclean;
        }
        change
    }

    /// The record of a partition change, or `None` if nothing changes.
    pub(super) fn change_record(
        &self,
        topic: &Topic,
        index: PartitionIndex,
        change: PartitionChange<'_>,
        broker_change: BrokerChange,
    ) -> Option<VersionedRecord> {
        let partition = topic.partition(index)?;
        let cluster = self.image.cluster();
        // The new log directory of a replica decides whether it can lead.
        let moved = change.directories.clone();
        let is_acceptable = |id: BrokerId| {
            let Some(broker) = cluster.broker(id) else {
                return false;
            };
            let dir = moved
                .get(&id)
                .copied()
                .or_else(|| partition.directory_of(id));
            !broker_change.excludes(id)
                && (broker_change.add == Some(id) || broker.is_active())
                && dir.is_none_or(|dir| broker.has_online_dir(dir))
        };
        let default_dir = |id: BrokerId| {
            cluster
                .broker(id)
                .map_or(Uuid::UNASSIGNED_DIR, Broker::default_dir)
        };
        let rules = Rules {
            version: self.image.features().metadata_version(),
            keeps_eligible_leaders: self.image.features().keeps_eligible_leaders(),
            min_isr: self.effective_min_isr(topic),
            is_acceptable: &is_acceptable,
            is_damaged: &|id| self.reports.is_damaged((topic.id, index), id),
            elects_by_reports: self.elects_by_reports(partition),
            default_dir: &default_dir,
        };
        change.into_record(topic.id, index, &rules)
    }

    /// Elects preferred replicas where another one leads, in at most `limit` partitions.
    pub(super) fn balance_leaders(&self, limit: usize, draft: &mut Draft) {
        let imbalanced = self
            .image
            .topics()
            .partitions()
            .filter(|(_, _, partition)| {
                partition.leader.is_some() && partition.leader != partition.preferred_leader()
            });
        let records = imbalanced.filter_map(|(topic, index, partition)| {
            let mut change = PartitionChange::of(partition);
            change.election = Election::Preferred;
            self.change_record(topic, index, change, BrokerChange::default())
        });
        draft.extend(records.take(limit));
    }

    /// Holds unclean elections in at most `limit` partitions without a leader whose topic allows them.
    pub(super) fn elect_unclean_leaders(&self, limit: usize, draft: &mut Draft) {
        let leaderless = self
            .image
            .topics()
            .partitions()
            .filter(|(topic, _, partition)| {
                partition.leader.is_none() && self.elects_unclean_leaders(&topic.name)
            });
        let records = leaderless.filter_map(|(topic, index, partition)| {
            let mut change = PartitionChange::of(partition);
            change.election = Election::Unclean;
            self.change_record(topic, index, change, BrokerChange::default())
        });
        draft.extend(records.take(limit));
    }

    /// Whether a broker leads any partition.
    pub(super) fn leads_any(&self, broker: BrokerId) -> bool {
        let mut partitions = self.image.topics().partitions();
        partitions.any(|(_, _, partition)| partition.is_led_by(broker))
    }

    fn elect_leader(
        &mut self,
        now: Mono,
        name: &str,
        index: PartitionIndex,
        kind: ElectionKind,
    ) -> Result<VersionedRecord, Refusal> {
        let unknown = |message| Refusal::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message);
        let topic = self.image.topics().by_name(name).cloned();
        let topic = &topic.ok_or_else(|| unknown(format!("No such topic as {name}")))?;
        let partition = topic.partition(index);
        let partition =
            partition.ok_or_else(|| unknown(format!("No such partition as {name}-{index}")))?;
        let (is_needed, election, none_found) = match kind {
            ElectionKind::Preferred => (
                partition.leader != partition.preferred_leader(),
                Election::Preferred,
                ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE,
            ),
            ElectionKind::Unclean => (
                partition.leader.is_none(),
                Election::Unclean,
                ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
            ),
        };
        if !is_needed {
            return Err(Refusal::bare(ErrorCode::ELECTION_NOT_NEEDED));
        }
        if kind == ElectionKind::Unclean && self.elects_by_reports(partition) {
            let record = self.elect_best(now, (topic, index), partition)?;
            return record.ok_or_else(|| Refusal::bare(none_found));
        }
        let mut change = PartitionChange::of(partition);
        change.election = election;
        let record = self.change_record(topic, index, change, BrokerChange::default());
        record.ok_or_else(|| Refusal::bare(none_found))
    }
}
