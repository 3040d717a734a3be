//! Changes of one partition: the election of its leader, its in-sync set and eligible leader replicas.
//!
//! A pure function: from the state of a partition, the wanted change and the current [`Rules`], it makes the
//! smallest PartitionChange record that has the effect, or none if nothing changes.
//!
//! - I1 A leader is in the in-sync set, or else in the eligible set while the in-sync set is
//!   empty, or has all records of such a replica. Otherwise the election is unclean, and the leader recovers.
//! - I2 Without eligible leader replicas the last in-sync replica is never removed.
//! - I3 The leader epoch rises with the leader, and whenever a replica is taken away.
//!
//! Spec: KIP-704 (recovery state), KIP-841 (fenced replicas), KIP-966 (eligible leader replicas).

use std::{collections::BTreeMap, fmt};

use ottla_protocol::metadata::{MetadataRecord, PartitionChangeRecord};
use ottla_types::{BrokerId, PartitionIndex, TopicId, Uuid};

use crate::{
    MetadataVersion, VersionedRecord,
    image::{LEADER_UNCHANGED, leader_number, numbers},
    state::{LeaderRecoveryState, Partition},
};

/// The kind of an election, which determines the replicas that may win.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// The preferred replica if it can lead; otherwise as [`Election::Online`].
    Preferred,
    /// Only replicas with every committed record. The current leader stays if it can.
    Online,
    /// If there is no replica with every committed record, any live one.
    Unclean,
}

/// The inputs of a partition change, apart from the partition itself.
pub(crate) struct Rules<'a> {
    pub(crate) version: MetadataVersion,
    /// Whether eligible leader replicas are kept.
    pub(crate) keeps_eligible_leaders: bool,
    /// In-sync replicas below which others stay eligible.
    pub(crate) min_isr: usize,
    /// Whether a broker could lead the partition now.
    pub(crate) is_acceptable: &'a dyn Fn(BrokerId) -> bool,
    /// Whether a replica has reported that it cannot read all its records.
    pub(crate) is_damaged: &'a dyn Fn(BrokerId) -> bool,
    /// Whether only [`PartitionChange::choose`] gives the partition a leader once it has none in its ISR.
    pub(crate) elects_by_reports: bool,
    /// Log directory for a replica that has none yet.
    pub(crate) default_dir: &'a dyn Fn(BrokerId) -> Uuid,
}

impl fmt::Debug for Rules<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rules")
            .field("version", &self.version)
            .field("keeps_eligible_leaders", &self.keeps_eligible_leaders)
            .field("min_isr", &self.min_isr)
            .finish_non_exhaustive()
    }
}

/// A wanted change of a partition. Fields that the caller does not change keep their value.
#[derive(Clone, Debug)]
pub(crate) struct PartitionChange<'a> {
    before: &'a Partition,
    pub(crate) isr: Vec<BrokerId>,
    pub(crate) replicas: Vec<BrokerId>,
    pub(crate) removing: Vec<BrokerId>,
    pub(crate) adding: Vec<BrokerId>,
    elr: Vec<BrokerId>,
    pub(crate) recovery: LeaderRecoveryState,
    pub(crate) election: Election,
    chosen: Option<Elected>,
    /// A broker that has restarted after an unclean shutdown, and may have lost records.
    pub(crate) unclean_shutdown: Option<BrokerId>,
    /// Directories that replicas move to.
    pub(crate) directories: BTreeMap<BrokerId, Uuid>,
}

/// The result of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Elected {
    leader: Option<BrokerId>,
    is_unclean: bool,
}

impl Elected {
    fn cleanly(leader: BrokerId) -> Self {
        Self {
            leader: Some(leader),
            is_unclean: false,
        }
    }

    fn uncleanly(leader: BrokerId) -> Self {
        Self {
            leader: Some(leader),
            is_unclean: true,
        }
    }

    const NOBODY: Self = Self {
        leader: None,
        is_unclean: false,
    };
}

impl<'a> PartitionChange<'a> {
    /// A change of `before` in which nothing differs yet.
    pub(crate) fn of(before: &'a Partition) -> Self {
        Self {
            before,
            isr: before.isr.clone(),
            replicas: before.replicas.clone(),
            removing: before.removing_replicas.clone(),
            adding: before.adding_replicas.clone(),
            elr: before.eligible_leader_replicas.clone(),
            recovery: before.leader_recovery_state,
            election: Election::Online,
            chosen: None,
            unclean_shutdown: None,
            directories: BTreeMap::new(),
        }
    }

    /// Sets the result of an election that has compared the logs.
    pub(crate) const fn choose(&mut self, leader: BrokerId, is_unclean: bool) {
        self.chosen = Some(Elected {
            leader: Some(leader),
            is_unclean,
        });
    }

    /// The record of the change, or `None` when nothing changes.
    pub(crate) fn into_record(
        mut self,
        topic: TopicId,
        index: PartitionIndex,
        rules: &Rules<'_>,
    ) -> Option<VersionedRecord> {
        let nothing = PartitionChangeRecord {
            topic_id: topic,
            partition_id: index.0,
            ..PartitionChangeRecord::default()
        };
        let mut record = nothing.clone();
        self.complete_reassignment();
        self.choose_eligible_leaders(rules);
        self.elect(rules, &mut record);
        self.bump_epoch_for_removed_replicas(&mut record);
        self.set_in_sync_fields(rules, &mut record);
        self.bump_epoch_for_shrink(rules, &mut record);
        self.set_last_known_leader(rules, &mut record);
        self.set_assignment(rules, &mut record);
        if self.recovery != self.before.leader_recovery_state {
            record.leader_recovery_state = self.recovery.number();
        }
        (record != nothing).then(|| {
            let version = rules.version.partition_record_version();
            VersionedRecord::new(MetadataRecord::PartitionChangeRecord(record), version)
        })
    }

    /// Ends a reassignment once all added replicas are in sync. If fewer are added than removed, all target
    /// replicas must be in sync.
    fn complete_reassignment(&mut self) {
        if self.removing.is_empty() && self.adding.is_empty() {
            return;
        }
        let stays = |id: &&BrokerId| !self.removing.contains(*id);
        let isr: Vec<BrokerId> = self.isr.iter().filter(stays).copied().collect();
        let replicas: Vec<BrokerId> = self.replicas.iter().filter(stays).copied().collect();
        let needed = if self.adding.len() < self.removing.len() {
            &replicas
        } else {
            &self.adding
        };
        let is_complete = needed.iter().all(|replica| isr.contains(replica));
        if is_complete && !isr.is_empty() && !replicas.is_empty() {
            self.isr = isr;
            self.replicas = replicas;
            self.removing.clear();
            self.adding.clear();
        }
    }

    /// While the in-sync set is smaller than `min.insync.replicas`, replicas that leave it become eligible
    /// leader replicas (KIP-966).
    fn choose_eligible_leaders(&mut self, rules: &Rules<'_>) {
        if !rules.keeps_eligible_leaders {
            return;
        }
        if self.isr.len() >= rules.min_isr.min(self.replicas.len()) {
            self.elr.clear();
            return;
        }
        let mut candidates = std::mem::take(&mut self.elr);
        for id in &self.before.isr {
            if !candidates.contains(id) {
                candidates.push(*id);
            }
        }
        let is_eligible = |id: &BrokerId| {
            self.replicas.contains(id)
                && !self.isr.contains(id)
                && self.unclean_shutdown != Some(*id)
        };
        candidates.retain(is_eligible);
        candidates.sort();
        self.elr = candidates;
    }

    fn elect(&mut self, rules: &Rules<'_>, record: &mut PartitionChangeRecord<'static>) {
        let elected = self.chosen.unwrap_or_else(|| self.electable(rules));
        if elected.leader == self.before.leader {
            return;
        }
        let starts_isr = |leader: &BrokerId| self.chosen.is_some() || self.elr.contains(leader);
        if let Some(leader) = elected.leader.filter(starts_isr) {
            self.isr = vec![leader];
            // If the leader alone is enough, it commits records that the other eligible replicas lack.
            let commits_alone = rules.min_isr <= 1;
            self.elr.retain(|id| *id != leader && !commits_alone);
        }
        record.leader = leader_number(elected.leader);
        if let (Some(leader), true) = (elected.leader, elected.is_unclean) {
            // The new leader may lack committed records, so that no other replica is in sync with it.
            record.isr = Some(numbers(&[leader]));
            self.isr = vec![leader];
            self.recovery = LeaderRecoveryState::Recovering;
        }
    }

    fn electable(&self, rules: &Rules<'_>) -> Elected {
        if rules.elects_by_reports && (self.isr.is_empty() || self.before.leader.is_none()) {
            return Elected::NOBODY;
        }
        let is_valid = |id: BrokerId| {
            let has_all = self.isr.contains(&id) || (self.isr.is_empty() && self.elr.contains(&id));
            has_all && (rules.is_acceptable)(id)
        };
        let preferred = self
            .replicas
            .first()
            .filter(|_| self.election == Election::Preferred);
        let in_order = preferred
            .into_iter()
            .chain(&self.before.leader)
            .chain(&self.replicas);
        let mut valid = in_order.copied().filter(|id| is_valid(*id));
        let undamaged = valid.clone().find(|id| !(rules.is_damaged)(*id));
        if let Some(leader) = undamaged.or_else(|| valid.next()) {
            return Elected::cleanly(leader);
        }
        if rules.elects_by_reports {
            return Elected::NOBODY;
        }
        if let Some(leader) = self.last_known_leader(rules) {
            return Elected::uncleanly(leader);
        }
        let alive = || {
            self.replicas
                .iter()
                .copied()
                .find(|id| (rules.is_acceptable)(*id))
        };
        match self.election {
            Election::Unclean => alive().map_or(Elected::NOBODY, Elected::uncleanly),
            Election::Preferred | Election::Online => Elected::NOBODY,
        }
    }

    /// The last known leader, if it is back and there is neither an in-sync nor an eligible leader replica.
    fn last_known_leader(&self, rules: &Rules<'_>) -> Option<BrokerId> {
        if !rules.keeps_eligible_leaders || !self.isr.is_empty() || !self.elr.is_empty() {
            return None;
        }
        match self.before.last_known_elr.as_slice() {
            [leader] => Some(*leader).filter(|id| (rules.is_acceptable)(*id)),
            _ => None,
        }
    }

    fn bump_epoch_for_removed_replicas(&self, record: &mut PartitionChangeRecord<'static>) {
        let is_removed = |id: &BrokerId| !self.replicas.contains(id);
        if record.leader == LEADER_UNCHANGED && self.before.replicas.iter().any(is_removed) {
            record.leader = leader_number(self.before.leader);
        }
    }

    fn set_in_sync_fields(
        &mut self,
        rules: &Rules<'_>,
        record: &mut PartitionChangeRecord<'static>,
    ) {
        if record.isr.is_some() || !rules.keeps_eligible_leaders {
            self.elr.clear();
        }
        if self.elr != self.before.eligible_leader_replicas {
            record.eligible_leader_replicas = Some(numbers(&self.elr));
        }
        let may_be_set = !self.isr.is_empty() || rules.keeps_eligible_leaders;
        if record.isr.is_none() && may_be_set && self.isr != self.before.isr {
            record.isr = Some(numbers(&self.isr));
        }
    }

    fn bump_epoch_for_shrink(
        &self,
        rules: &Rules<'_>,
        record: &mut PartitionChangeRecord<'static>,
    ) {
        let Some(isr) = &record.isr else {
            return;
        };
        let is_gone = |id: &BrokerId| !isr.contains(&id.0);
        if rules.version.bumps_epoch_on_shrink()
            && record.leader == LEADER_UNCHANGED
            && self.before.isr.iter().any(is_gone)
        {
            record.leader = leader_number(self.before.leader);
        }
    }

    /// Remembers the leader of a partition that loses its last in-sync replica; forgets it again
    /// when the partition has a leader.
    fn set_last_known_leader(
        &self,
        rules: &Rules<'_>,
        record: &mut PartitionChangeRecord<'static>,
    ) {
        if !rules.keeps_eligible_leaders {
            return;
        }
        let known = numbers(&self.before.last_known_elr);
        let leader = leader_number(self.before.leader);
        let loses_isr = record.isr.as_ref().is_some_and(Vec::is_empty);
        let has_leader = record.leader >= 0
            || (record.leader == LEADER_UNCHANGED && self.before.leader.is_some());
        if loses_isr && known != [leader] {
            record.last_known_elr = Some(vec![leader]);
        } else if has_leader && !known.is_empty() {
            record.last_known_elr = Some(Vec::new());
        }
    }

    fn set_assignment(&self, rules: &Rules<'_>, record: &mut PartitionChangeRecord<'static>) {
        if rules.version.has_directories() && !self.replicas.is_empty() {
            let directories: Vec<Uuid> = self
                .replicas
                .iter()
                .map(|id| self.dir(*id, rules))
                .collect();
            if directories != self.before.directories {
                record.directories = Some(directories);
            }
        }
        let changed = |now: &[BrokerId], then: &[BrokerId]| (now != then).then(|| numbers(now));
        record.replicas = changed(&self.replicas, &self.before.replicas);
        record.removing_replicas = changed(&self.removing, &self.before.removing_replicas);
        record.adding_replicas = changed(&self.adding, &self.before.adding_replicas);
    }

    fn dir(&self, replica: BrokerId, rules: &Rules<'_>) -> Uuid {
        let moved = self.directories.get(&replica).copied();
        moved
            .or_else(|| self.before.directory_of(replica))
            .unwrap_or_else(|| (rules.default_dir)(replica))
    }
}
