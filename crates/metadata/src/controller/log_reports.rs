//! Elections by the reports of brokers about their logs, and the handover from a damaged leader.
//!
//! The reports are not in the metadata log. Brokers repeat them, so that a new controller gets them too, and no
//! election needs a timer.
//!
//! R1  these rules apply to a partition only if all its brokers and all voters [compare logs](Consent::compares_logs)
//! R2  such a partition gets a leader from outside its running ISR only through the reports. So a crashed replica can
//!     stay eligible: its report says whether it still is complete
//! R3  a report counts only for the broker epoch and the leader epoch in which it was made
//! R4  a failed broker does not leave an ISR to members of which none responds. They all leave it, and stay eligible

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, PartitionIndex, TopicId};

use super::{
    Command, Controller, Draft,
    best_log::{Choice, Replica, SHORT_WAIT, choose},
    early::RESPONSIVE_FOR,
    elections::BrokerChange,
    partition_change::PartitionChange,
};
use crate::{
    Consent, LogCondition, LogReport, Refusal, ReportLogs, VersionedRecord,
    state::{Broker, Partition, Topic},
};

type Id = (TopicId, PartitionIndex);

/// A report is forgotten unless it is repeated within this time.
const REPORT_LIFETIME: Duration = Duration::from_secs(3);

/// The recent reports.
#[derive(Clone, Debug, Default)]
pub(super) struct LogReports {
    partitions: BTreeMap<Id, BTreeMap<BrokerId, Received>>,
    pub(super) voters: Vec<BrokerId>,
    /// The elections of the last decision, each with whether it may have lost records.
    elected: BTreeMap<Id, bool>,
}

#[derive(Clone, Copy, Debug)]
struct Received {
    log: LogReport,
    broker_epoch: BrokerEpoch,
    /// The first and the last arrival of this content.
    since: Mono,
    at: Mono,
}

impl LogReports {
    pub(super) fn begin_decision(&mut self) {
        self.elected.clear();
    }

    pub(super) fn expire(&mut self, now: Mono) {
        self.partitions.retain(|_, reports| {
            reports.retain(|_, it| now.since(it.at) <= REPORT_LIFETIME);
            !reports.is_empty()
        });
    }

    fn add(&mut self, now: Mono, (broker, broker_epoch): (BrokerId, BrokerEpoch), log: LogReport) {
        let reports = self.partitions.entry(log.id).or_default();
        let same = reports
            .get(&broker)
            .filter(|it| (it.log, it.broker_epoch) == (log, broker_epoch));
        let since = same.map_or(now, |it| it.since);
        reports.insert(
            broker,
            Received {
                log,
                broker_epoch,
                since,
                at: now,
            },
        );
    }

    fn of(&self, id: Id, broker: BrokerId) -> Option<&Received> {
        self.partitions.get(&id)?.get(&broker)
    }

    pub(super) fn is_damaged(&self, id: Id, broker: BrokerId) -> bool {
        self.of(id, broker).is_some_and(|it| it.log.is_damaged)
    }

    /// The time since the reports of a partition last changed.
    fn quiet_for(&self, now: Mono, id: Id) -> Duration {
        let reports = self
            .partitions
            .get(&id)
            .into_iter()
            .flat_map(BTreeMap::values);
        reports
            .map(|it| now.since(it.since))
            .min()
            .unwrap_or_default()
    }
}

impl Command for ReportLogs {
    type Reply = Result<(), ErrorCode>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let checked = controller.check_broker_epoch(self.broker, self.broker_epoch);
        checked.map_err(|refusal| refusal.code)?;
        draft.allow_splitting();
        let (now, image, mut seen) = (draft.mono(), controller.image.clone(), BTreeSet::new());
        for log in self.logs.into_iter().filter(|it| seen.insert(it.id)) {
            let partition = image.topics().partition(log.id.0, log.id.1);
            if partition.is_some_and(|it| it.replicas.contains(&self.broker)) {
                controller
                    .reports
                    .add(now, (self.broker, self.broker_epoch), log);
            }
        }
        controller.reports.expire(now);
        for (topic, index) in seen {
            let topic = image.topics().by_id(topic);
            draft.extend(topic.and_then(|it| controller.review_leader(now, it, index)));
        }
        Ok(())
    }
}

impl Controller {
    /// Sets the current voters of the quorum (R1).
    #[doc(hidden)]
    pub fn set_voters(&mut self, voters: Vec<BrokerId>) {
        self.reports.voters = voters;
    }

    /// Whether an election of the last decision may have lost records; `None` if it has not compared the logs.
    #[doc(hidden)]
    #[must_use]
    pub fn may_have_lost_records(&self, id: (TopicId, PartitionIndex)) -> Option<bool> {
        self.reports.elected.get(&id).copied()
    }

    /// Whether the removal of a failed broker should wait, because this controller is too new to know whether the other
    /// members of an ISR run (R4).
    #[doc(hidden)]
    #[must_use]
    pub fn awaits_successors(&self, now: Mono, broker: BrokerId) -> bool {
        let is_expected = |id: &BrokerId| *id != broker && self.sessions.is_expected(now, *id);
        self.image.cluster().brokers().any(|it| is_expected(&it.id))
            && self.image.topics().partitions().any(|(_, _, partition)| {
                partition.isr.iter().any(is_expected)
                    && self.lacks_successor(now, partition, broker)
            })
    }

    /// Whether the whole ISR leaves together with `broker` (R4).
    pub(super) fn fails_with(&self, now: Mono, partition: &Partition, broker: BrokerId) -> bool {
        let is_expected = |id: &BrokerId| *id != broker && self.sessions.is_expected(now, *id);
        self.lacks_successor(now, partition, broker) && !partition.isr.iter().any(is_expected)
    }

    fn lacks_successor(&self, now: Mono, partition: &Partition, broker: BrokerId) -> bool {
        let responds = |other: &Broker| {
            let is_frequent = Consent::of(other.incarnation_id).may_be_fenced()
                && other.id != self.config.node_id();
            let recently = if is_frequent {
                RESPONSIVE_FOR
            } else {
                self.config.session_timeout() / 2
            };
            other.id != broker && self.sessions.was_heard_within(now, other.id, recently)
        };
        let mut members = partition
            .isr
            .iter()
            .filter_map(|id| self.image.cluster().broker(*id));
        partition.isr.contains(&broker)
            && !members.any(responds)
            && self.image.features().keeps_eligible_leaders()
            && self.elects_by_reports(partition)
    }

    /// Whether the rules of this module apply to a partition (R1).
    pub(super) fn elects_by_reports(&self, partition: &Partition) -> bool {
        let cluster = self.image.cluster();
        let compares = |incarnation_id| Consent::of(incarnation_id).compares_logs();
        let mut brokers = partition
            .replicas
            .iter()
            .filter_map(|id| cluster.broker(*id));
        let mut voters = self.reports.voters.iter().map(|id| cluster.controller(*id));
        partition.replicas.len() > 1
            && voters.len() > 0
            && brokers.all(|it| compares(it.incarnation_id))
            && voters.all(|it| it.is_some_and(|it| compares(it.incarnation_id)))
    }

    /// The leader change that the current log reports require, if any.
    fn review_leader(
        &mut self,
        now: Mono,
        topic: &Topic,
        index: PartitionIndex,
    ) -> Option<VersionedRecord> {
        let (id, partition) = ((topic.id, index), topic.partition(index)?);
        if partition.leader.is_some() || !self.elects_by_reports(partition) {
            let change = PartitionChange::of(partition);
            return self.change_record(topic, index, change, BrokerChange::default());
        }
        let choice = choose(
            &self.replicas(id, partition),
            self.elects_unclean_leaders(&topic.name),
        )?;
        if self.reports.quiet_for(now, id) < choice.wait? {
            return None;
        }
        self.elect_chosen(topic, index, choice)
    }

    /// Elects the best replica that can be reached, at the operator's request.
    pub(super) fn elect_best(
        &mut self,
        now: Mono,
        (topic, index): (&Topic, PartitionIndex),
        partition: &Partition,
    ) -> Result<Option<VersionedRecord>, Refusal> {
        let replicas = self.replicas((topic.id, index), partition);
        let mut reachable = replicas.iter().filter(|it| it.is_reachable());
        let is_alone = reachable.clone().count() == 1;
        let choice = match reachable.find(|it| it.log.is_none()) {
            Some(only) if is_alone => Some(Choice {
                leader: only.id,
                may_lose_records: true,
                wait: None,
            }),
            Some(silent) if self.reports.quiet_for(now, (topic.id, index)) < SHORT_WAIT => {
                let message = format!(
                    "Broker {} may have the best log, and has not reported it yet. Try again in a few seconds.",
                    silent.id
                );
                return Err(Refusal::new(
                    ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
                    message,
                ));
            }
            _ => choose(&replicas, true),
        };
        Ok(choice.and_then(|choice| self.elect_chosen(topic, index, choice)))
    }

    fn elect_chosen(
        &mut self,
        topic: &Topic,
        index: PartitionIndex,
        choice: Choice,
    ) -> Option<VersionedRecord> {
        let mut change = PartitionChange::of(topic.partition(index)?);
        change.choose(choice.leader, choice.may_lose_records);
        self.reports
            .elected
            .insert((topic.id, index), choice.may_lose_records);
        self.change_record(topic, index, change, BrokerChange::default())
    }

    /// The registered replicas of a partition without a leader, with their current reports (R3).
    fn replicas(&self, id: Id, partition: &Partition) -> Vec<Replica> {
        let (eligible, at_best) = if !partition.isr.is_empty() {
            (&partition.isr, LogCondition::Intact)
        } else if partition.eligible_leader_replicas.is_empty() {
            (&partition.last_known_elr, LogCondition::Unproven)
        } else {
            (&partition.eligible_leader_replicas, LogCondition::Intact)
        };
        let replica = |broker: &Broker| {
            let received = self.reports.of(id, broker.id).filter(|it| {
                (it.broker_epoch, it.log.leader_epoch) == (broker.epoch, partition.leader_epoch)
            });
            let mut log = received.map(|it| it.log);
            if let Some(log) = &mut log {
                log.condition = log.condition.max(at_best);
                // No checksum covers the epoch of a batch.
                if log.last_epoch > partition.leader_epoch {
                    (log.last_epoch, log.is_damaged) = (LeaderEpoch::NONE, true);
                }
            }
            let directory = partition.directory_of(broker.id);
            Replica {
                id: broker.id,
                is_eligible: eligible.contains(&broker.id),
                is_active: broker.is_active(),
                is_online: directory.is_none_or(|it| broker.has_online_dir(it)),
                log,
            }
        };
        let brokers = partition
            .replicas
            .iter()
            .filter_map(|id| self.image.cluster().broker(*id));
        brokers.map(replica).collect()
    }
}
