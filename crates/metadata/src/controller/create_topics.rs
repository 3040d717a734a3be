//! Creation of topics.
//!
//! Spec: KIP-4 (topic commands), KIP-525 (configs in the answer), KIP-516 (topic ids).

use std::collections::BTreeMap;

use ottla_config::PolicyViolation;
use ottla_protocol::metadata::{MetadataRecord, TopicRecord};
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, PartitionIndex, Saturate, TopicId, repartition::is_work_topic,
};

use super::{
    Command, Controller, Draft, MAX_RECORDS_PER_DECISION,
    delivery::is_fixed_by_delivery,
    placement::{self, UsableBroker},
    topic_name::check_topic_name,
};
use crate::{
    Refusal, VersionedRecord,
    image::config_record,
    state::{
        Broker, ConfigKind, ConfigMap, ConfigResource, LeaderRecoveryState, Partition,
        PartitionEpoch,
    },
};

/// Creates topics. Each is created or refused on its own; those created appear together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateTopics {
    /// The topics.
    pub topics: Vec<NewTopic>,
    /// Checks the request without creating topics.
    pub validate_only: bool,
}

/// A topic to create.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewTopic {
    /// Its name.
    pub name: String,
    /// Number of partitions; -1 for the default, or when assignments are given.
    pub num_partitions: i32,
    /// Replicas of each partition; -1 for the default, or when assignments are given.
    pub replication_factor: i16,
    /// The brokers of each partition. If empty, the controller chooses them.
    pub assignments: Vec<ManualAssignment>,
    /// Configuration overrides; a null value is refused.
    pub configs: Vec<(String, Option<String>)>,
}

/// The brokers of one partition, chosen by the caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManualAssignment {
    /// The partition.
    pub partition: i32,
    /// Its replicas, the preferred leader first.
    pub replicas: Vec<BrokerId>,
}

/// The outcome for one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicOutcome {
    /// Name in the request.
    pub name: String,
    /// The topic, or why there is none.
    pub outcome: Result<CreatedTopic, Refusal>,
}

/// A topic that was created, or would be without `validate_only`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreatedTopic {
    /// Its id.
    pub id: TopicId,
    /// Number of its partitions.
    pub num_partitions: i32,
    /// Replicas of each partition.
    pub replication_factor: i16,
    /// Its configuration overrides.
    pub configs: ConfigMap,
}

impl From<PolicyViolation> for Refusal {
    fn from(violation: PolicyViolation) -> Self {
        Self::new(ErrorCode::POLICY_VIOLATION, violation.to_string())
    }
}

impl Command for CreateTopics {
    type Reply = Vec<TopicOutcome>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let mut times: BTreeMap<&str, usize> = BTreeMap::new();
        for topic in &self.topics {
            *times.entry(&topic.name).or_default() += 1;
        }
        let is_single = |topic: &&NewTopic| times.get(topic.name.as_str()) == Some(&1);
        let single: Vec<&NewTopic> = self.topics.iter().filter(is_single).collect();
        let mut outcomes = controller.create_topics(&single, draft);
        let duplicates = times.iter().filter(|(_, count)| **count > 1);
        outcomes.extend(duplicates.map(|(name, _)| TopicOutcome {
            name: (*name).to_owned(),
            outcome: Err(Refusal::new(
                ErrorCode::INVALID_REQUEST,
                "Duplicate topic name.",
            )),
        }));
        if self.validate_only {
            draft.records.clear();
        }
        outcomes
    }
}

impl Controller {
    fn create_topics(&mut self, topics: &[&NewTopic], draft: &mut Draft) -> Vec<TopicOutcome> {
        let refuse_all = |message: &str| {
            let refusal = Refusal::new(ErrorCode::POLICY_VIOLATION, message);
            topics
                .iter()
                .map(|topic| TopicOutcome {
                    name: topic.name.clone(),
                    outcome: Err(refusal.clone()),
                })
                .collect()
        };
        if self.requested_partitions(topics) > MAX_RECORDS_PER_DECISION {
            return refuse_all("Excessively large number of partitions per request.");
        }
        let mut outcomes = Vec::with_capacity(topics.len());
        for topic in topics {
            let outcome = self.create_topic(topic).map(|(created, records)| {
                draft.extend(records);
                created
            });
            if draft.is_excessive() {
                draft.records.clear();
                return refuse_all(EXCESSIVE_BATCH);
            }
            outcomes.push(TopicOutcome {
                name: topic.name.clone(),
                outcome,
            });
        }
        outcomes
    }

    fn requested_partitions(&self, topics: &[&NewTopic]) -> usize {
        let of = |topic: &&NewTopic| match (topic.assignments.len(), topic.num_partitions) {
            (0, -1) => self.default_partitions(topic).saturate(),
            // A topic with an invalid count is checked too, so it counts.
            (0, count) => usize::try_from(count).unwrap_or(0).max(1),
            (assigned, _) => assigned,
        };
        topics.iter().map(of).fold(0, usize::saturating_add)
    }

    fn create_topic(
        &mut self,
        topic: &NewTopic,
    ) -> Result<(CreatedTopic, Vec<VersionedRecord>), Refusal> {
        self.check_new_name(&topic.name)?;
        let mut configs = self.check_new_configs(topic)?;
        let partitions = if topic.assignments.is_empty() {
            self.place_new_topic(topic)?
        } else {
            self.assign_new_topic(topic)?
        };
        if !self.is_registry_topic(&topic.name, &configs) {
            self.check_policy(&topic.name, &partitions, &configs)?;
        }
        self.check_seal(&topic.name, &configs, &[ottla_types::repartition::STATE])?;
        self.shape_new_topic(&topic.name, partitions.len(), &mut configs)?;
        let given = Vec::from_iter(topic.configs.iter().map(|(key, _)| key.as_str()));
        self.shape_delivery(&topic.name, partitions.len(), &mut configs, &given)?;
        let inherited = self.inherit_highest_id(&topic.name, &mut configs);
        let version = self.image.features().metadata_version();
        let id = self.entropy.uuid();
        let record = TopicRecord {
            name: topic.name.clone().into(),
            topic_id: id,
            ..TopicRecord::default()
        };
        let mut records = vec![VersionedRecord::new(MetadataRecord::TopicRecord(record), 0)];
        let set = |(key, value): (&String, &String)| {
            config_record(ConfigKind::TOPIC, &topic.name, key, Some(value))
        };
        records.extend(configs.iter().map(set).chain(inherited));
        records.extend(self.clear_eligible_after(ConfigKind::TOPIC, &topic.name, configs.keys()));
        let created = CreatedTopic {
            id,
            num_partitions: partitions.len().saturate(),
            replication_factor: partitions
                .first()
                .map_or(0, |p| p.replicas.len().saturate()),
            configs,
        };
        for (index, partition) in (0..).zip(&partitions) {
            records.push(partition.to_record(id, PartitionIndex(index), version));
        }
        Ok((created, records))
    }

    fn check_policy(
        &self,
        name: &str,
        partitions: &[Partition],
        configs: &ConfigMap,
    ) -> Result<(), PolicyViolation> {
        if is_work_topic(name) {
            return self.check_work_policy(name, partitions.len().saturate(), configs);
        }
        let policy = self.effective.topic_policy();
        let replicas = partitions.first().map_or(0, |it| it.replicas.len());
        policy.check_name(name)?;
        policy.check_partitions(name, partitions.len().saturate())?;
        policy.check_replication_factor(name, replicas.saturate())?;
        (configs.iter())
            .filter(|(key, _)| !is_fixed_by_delivery(configs, key))
            .try_for_each(|(key, value)| policy.check_config(name, key, value))
    }

    pub(super) fn check_new_name(&self, name: &str) -> Result<(), Refusal> {
        if name == "__cluster_metadata" {
            let message = format!("Creation of internal topic {name} is prohibited.");
            return Err(Refusal::new(ErrorCode::INVALID_REQUEST, message));
        }
        check_topic_name(name)?;
        if is_work_topic(name) {
            // The swap at the end of a repartition is an undelete.
            self.check_support(crate::Consent::keeps_deleted_topics, "repartition")?;
        }
        if self.image.topics().by_name(name).is_some() {
            let message = format!("Topic '{name}' already exists.");
            return Err(Refusal::new(ErrorCode::TOPIC_ALREADY_EXISTS, message));
        }
        if let Some(other) = self.image.topics().colliding_with(name) {
            let message = format!(
                "Topic '{name}' collides with existing topic: {}",
                other.name
            );
            return Err(Refusal::new(ErrorCode::INVALID_TOPIC_EXCEPTION, message));
        }
        Ok(())
    }

    fn check_new_configs(&self, topic: &NewTopic) -> Result<ConfigMap, Refusal> {
        let without_value = topic.configs.iter().filter(|(_, value)| value.is_none());
        let without_value: Vec<&str> = without_value.map(|(key, _)| key.as_str()).collect();
        if !without_value.is_empty() {
            let keys = without_value.join(",");
            let message = format!("Null value not supported for topic configs: {keys}");
            return Err(Refusal::new(ErrorCode::INVALID_CONFIG, message));
        }
        let given = topic.configs.iter().filter_map(|(key, value)| {
            let value = value.clone()?;
            Some((key.clone(), value))
        });
        let configs: ConfigMap = given.collect();
        self.check_configs(&ConfigResource::topic(&topic.name), &configs)?;
        Ok(configs)
    }

    /// The partitions of a new topic, on brokers that the controller chooses.
    fn place_new_topic(&mut self, topic: &NewTopic) -> Result<Vec<Partition>, Refusal> {
        if topic.replication_factor < -1 || topic.replication_factor == 0 {
            let message =
                "Replication factor must be larger than 0, or -1 to use the default value.";
            return Err(Refusal::new(ErrorCode::INVALID_REPLICATION_FACTOR, message));
        }
        if topic.num_partitions < -1 || topic.num_partitions == 0 {
            let message = "Number of partitions was set to an invalid non-positive value.";
            return Err(Refusal::new(ErrorCode::INVALID_PARTITIONS, message));
        }
        let partitions = match topic.num_partitions {
            -1 => self.default_partitions(topic),
            given => given,
        };
        let replication_factor = match topic.replication_factor {
            -1 => self.image.default_factor(&self.effective, &topic.name),
            given => given,
        };
        let placed = self.place(partitions.saturate(), replication_factor);
        let placed = placed.map_err(|reason| cannot_replicate(replication_factor, &reason))?;
        self.new_partitions(placed, replication_factor)
    }

    /// Chooses the brokers of `partitions` new partitions. The error is Apache Kafka's message.
    pub(super) fn place(
        &mut self,
        partitions: usize,
        replication_factor: i16,
    ) -> Result<Vec<Vec<BrokerId>>, String> {
        let brokers = self.usable_brokers(replication_factor);
        let placed = placement::place(brokers, partitions, replication_factor, &mut self.entropy);
        placed.map_err(|reason| {
            let mut all = self.image.cluster().brokers();
            match all.find_map(|it| self.drain_notice(it.id)) {
                Some(notice) => format!("{reason} {notice}"),
                None => reason,
            }
        })
    }

    /// The initial states of partitions on the brokers that [`Controller::place`] has chosen.
    pub(super) fn new_partitions(
        &self,
        placed: Vec<Vec<BrokerId>>,
        replication_factor: i16,
    ) -> Result<Vec<Partition>, Refusal> {
        let nobody = || {
            let reason = "All brokers are currently fenced or in controlled shutdown.";
            cannot_replicate(replication_factor, reason)
        };
        placed
            .into_iter()
            .map(|replicas| self.new_partition(replicas).ok_or_else(nobody))
            .collect()
    }

    /// Brokers that new replicas can be placed on. One that is shutting down counts as fenced, but only if the others are
    /// too few, so that a rolling restart neither refuses topics nor gives them fewer replicas.
    fn usable_brokers(&self, replication_factor: i16) -> Vec<UsableBroker> {
        let is_stopping = |it: &Broker| self.sessions.shutdown_offset(it.id).is_some();
        let (stopping, mut usable): (Vec<_>, Vec<_>) =
            self.image.open_brokers().partition(|it| is_stopping(it));
        if usize::try_from(replication_factor).is_ok_and(|it| usable.len() < it) {
            usable.extend(stopping);
        }
        usable
            .into_iter()
            .map(|broker| UsableBroker {
                id: broker.id,
                rack: broker.rack.clone(),
                fenced: broker.fenced || is_stopping(broker),
            })
            .collect()
    }

    /// The partitions of a new topic, on brokers that the caller has chosen.
    fn assign_new_topic(&self, topic: &NewTopic) -> Result<Vec<Partition>, Refusal> {
        let invalid = |message| Err(Refusal::new(ErrorCode::INVALID_REQUEST, message));
        if topic.replication_factor != -1 {
            return invalid(
                "A manual partition assignment was specified, but replication factor was not set to -1.",
            );
        }
        if topic.num_partitions != -1 {
            return invalid(
                "A manual partition assignment was specified, but numPartitions was not set to -1.",
            );
        }
        let invalid = |message| Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message);
        let mut partitions: BTreeMap<i32, Partition> = BTreeMap::new();
        let mut replication_factor = None;
        for assignment in &topic.assignments {
            let ManualAssignment {
                partition: index,
                replicas,
            } = assignment;
            if partitions.contains_key(index) {
                let message =
                    format!("Found multiple manual partition assignments for partition {index}");
                return Err(invalid(message));
            }
            self.check_assignment(replicas, replication_factor)?;
            self.check_not_cordoned(replicas)?;
            replication_factor = Some(replicas.len());
            let partition = self.assigned_partition(*index, replicas)?;
            partitions.insert(*index, partition);
        }
        if !(0..)
            .zip(partitions.keys())
            .all(|(expected, index)| expected == *index)
        {
            let message = "partitions should be a consecutive 0-based integer sequence".to_owned();
            return Err(invalid(message));
        }
        Ok(partitions.into_values().collect())
    }

    /// The initial state of a partition on brokers that the caller has chosen, after
    /// [`Controller::check_assignment`].
    pub(super) fn assigned_partition(
        &self,
        index: i32,
        replicas: &[BrokerId],
    ) -> Result<Partition, Refusal> {
        self.new_partition(replicas.to_vec()).ok_or_else(|| {
            let message = format!(
                "All brokers specified in the manual partition assignment for partition {index} \
                 are fenced or in controlled shutdown."
            );
            Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message)
        })
    }

    /// Refuses new replicas on a drained broker. From `metadata.version` 4.4-IV0 on, also refuses them on a broker whose
    /// log directories are all cordoned.
    pub(super) fn check_not_cordoned<'a>(
        &self,
        replicas: impl IntoIterator<Item = &'a BrokerId>,
    ) -> Result<(), Refusal> {
        let replicas = Vec::from_iter(replicas);
        if let Some(notice) = replicas.iter().find_map(|id| self.drain_notice(**id)) {
            return Err(Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, notice));
        }
        let applies = self
            .image
            .features()
            .metadata_version()
            .refuses_cordoned_assignments();
        let mut brokers = replicas
            .into_iter()
            .filter_map(|id| self.image.cluster().broker(*id));
        match brokers.find(|it| applies && self.is_cordoned_now(it)) {
            Some(broker) => Err(Refusal::new(
                ErrorCode::INVALID_REPLICA_ASSIGNMENT,
                format!(
                    "The manual partition assignment includes broker {}, but all its log directories are cordoned.",
                    broker.id
                ),
            )),
            None => Ok(()),
        }
    }

    /// Whether all log directories of a broker are cordoned. A stored `*` or empty list counts at once, since a client
    /// may see its change before the broker's heartbeat reports it. Only the broker can interpret paths.
    pub(super) fn is_cordoned_now(&self, broker: &Broker) -> bool {
        let (configs, id) = (self.image.configs(), broker.id.to_string());
        let stored = configs.value(ConfigKind::BROKER, &id, "cordoned.log.dirs");
        match stored.map(str::trim) {
            Some("*") => true,
            Some("") => false,
            _ => broker.is_cordoned(),
        }
    }

    /// Checks the brokers that the caller has chosen for a partition.
    pub(super) fn check_assignment(
        &self,
        replicas: &[BrokerId],
        replication_factor: Option<usize>,
    ) -> Result<(), Refusal> {
        let invalid = |message| Err(Refusal::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        if replicas.is_empty() {
            let message = "The manual partition assignment includes an empty replica list.";
            return invalid(message.to_owned());
        }
        let mut sorted = replicas.to_vec();
        sorted.sort();
        let mut before = None;
        for id in sorted {
            if self.image.cluster().broker(id).is_none() {
                return invalid(format!(
                    "The manual partition assignment includes broker {id}, but no such broker is registered."
                ));
            }
            if before == Some(id) {
                return invalid(format!(
                    "The manual partition assignment includes the broker {id} more than once."
                ));
            }
            before = Some(id);
        }
        match replication_factor {
            Some(expected) if expected != replicas.len() => invalid(format!(
                "The manual partition assignment includes a partition with {} replica(s), but \
                 this is not consistent with previous partitions, which have {expected} replica(s).",
                replicas.len()
            )),
            _ => Ok(()),
        }
    }

    /// The initial state of a partition on `replicas`; `None` if none of them is active.
    pub(super) fn new_partition(&self, replicas: Vec<BrokerId>) -> Option<Partition> {
        let cluster = self.image.cluster();
        let is_active = |id: &BrokerId| cluster.is_active(*id);
        let isr: Vec<BrokerId> = replicas.iter().copied().filter(is_active).collect();
        let unassigned = ottla_types::Uuid::UNASSIGNED_DIR;
        let dir = |id: &BrokerId| cluster.broker(*id).map_or(unassigned, Broker::default_dir);
        Some(Partition {
            leader: Some(isr.first().copied()?),
            directories: replicas.iter().map(dir).collect(),
            replicas,
            isr,
            removing_replicas: Vec::new(),
            adding_replicas: Vec::new(),
            eligible_leader_replicas: Vec::new(),
            last_known_elr: Vec::new(),
            leader_recovery_state: LeaderRecoveryState::Recovered,
            leader_epoch: LeaderEpoch(0),
            partition_epoch: PartitionEpoch(0),
        })
    }
}

fn cannot_replicate(replication_factor: i16, reason: &str) -> Refusal {
    let message =
        format!("Unable to replicate the partition {replication_factor} time(s): {reason}");
    Refusal::new(ErrorCode::INVALID_REPLICATION_FACTOR, message)
}

/// Apache Kafka's message for a decision with too many records.
pub(super) const EXCESSIVE_BATCH: &str = "Unable to perform excessively large batch operation.";
