//! Changes of dynamic configurations.
//!
//! Spec: KIP-133 (AlterConfigs), KIP-339 (IncrementalAlterConfigs), KIP-966 (min.insync.replicas), KIP-1066
//! (cordoned.log.dirs).

use std::{collections::BTreeMap, fmt};

use ottla_config::{AlterOp, Alteration, Scope, apply_alterations, entries_to_validate};
use ottla_protocol::metadata::{ClearElrRecord, MetadataRecord, PartitionChangeRecord};
use ottla_types::{
    BrokerId, ErrorCode,
    extensions::Right,
    system_topics::{HIGHEST_SCHEMA_ID, OWNER, OwnSetting, RELEASED, RESTORE_DONE, RESTORE_SOURCE},
};

use super::{
    Command, Controller, Draft, MIN_ISR, create_topics::EXCESSIVE_BATCH,
    delivery::is_fixed_by_delivery, protection::keep_highest_id, restore::release_held,
    topic_name::check_topic_name,
};
use crate::{
    Refusal, VersionedRecord,
    image::{config_record, numbers},
    state::{ConfigKind, ConfigMap, ConfigResource},
};

/// Changes some keys of resources and leaves the others. Reply: the outcome per resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncrementalAlterConfigs {
    /// The changes of each resource.
    pub resources: Vec<(ConfigResource, Vec<ConfigChange>)>,
    /// Resources that the node which received the request has refused already. The reply begins with them.
    pub refused: Vec<(ConfigResource, Refusal)>,
    /// Checks the changes without applying them.
    pub validate_only: bool,
}

/// A change of one key.
#[derive(Clone, PartialEq, Eq)]
pub struct ConfigChange {
    /// The key.
    pub name: String,
    /// The operation.
    pub operation: ConfigOperation,
    /// The new value, or the list items to add or remove.
    pub value: Option<String>,
}

/// Leaves out the value, which may be a password.
impl fmt::Debug for ConfigChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConfigChange")
            .field("name", &self.name)
            .field("operation", &self.operation)
            .finish_non_exhaustive()
    }
}

/// The operation on a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigOperation {
    /// Sets the value.
    Set,
    /// Restores the default.
    Delete,
    /// Adds items to a list.
    Append,
    /// Removes items from a list.
    Subtract,
}

impl ConfigOperation {
    /// Converts the number of the Kafka protocol; `None` if it is unknown.
    #[must_use]
    pub fn from_number(number: i8) -> Option<Self> {
        match number {
            0 => Some(Self::Set),
            1 => Some(Self::Delete),
            2 => Some(Self::Append),
            3 => Some(Self::Subtract),
            _ => None,
        }
    }
}

/// Keys and values in the order of a request. A key without a value goes back to its default.
pub type ConfigEntries = Vec<(String, Option<String>)>;

/// Replaces all keys of resources: those not named go back to their defaults.
#[derive(Clone, PartialEq, Eq)]
pub struct AlterConfigs {
    /// The new configuration of each resource.
    pub resources: Vec<(ConfigResource, ConfigEntries)>,
    /// Resources that the node which received the request has refused already. The reply begins with them.
    pub refused: Vec<(ConfigResource, Refusal)>,
    /// Checks the changes without applying them.
    pub validate_only: bool,
}

/// Leaves out the values, which may be passwords.
impl fmt::Debug for AlterConfigs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self
            .resources
            .iter()
            .map(|(resource, entries)| (resource, Vec::from_iter(entries.iter().map(|it| &it.0))));
        f.debug_struct("AlterConfigs")
            .field("resources", &Vec::from_iter(keys))
            .field("refused", &self.refused)
            .field("validate_only", &self.validate_only)
            .finish_non_exhaustive()
    }
}

impl Command for IncrementalAlterConfigs {
    type Reply = Vec<(ConfigResource, Result<(), Refusal>)>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let alter = |resource: &ConfigResource, changes: Vec<ConfigChange>| {
            controller.alter_config(resource, changes)
        };
        let decided = each_resource(self.resources, self.validate_only, draft, alter);
        controller.note_altered(draft);
        with_refused(self.refused, decided)
    }
}

impl Command for AlterConfigs {
    type Reply = Vec<(ConfigResource, Result<(), Refusal>)>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let replace = |resource: &ConfigResource, configs: ConfigEntries| {
            controller.replace_config(resource, configs)
        };
        let decided = each_resource(self.resources, self.validate_only, draft, replace);
        controller.note_altered(draft);
        with_refused(self.refused, decided)
    }
}

fn with_refused(
    refused: Vec<(ConfigResource, Refusal)>,
    decided: Vec<(ConfigResource, Result<(), Refusal>)>,
) -> Vec<(ConfigResource, Result<(), Refusal>)> {
    let refused = refused
        .into_iter()
        .map(|(resource, no)| (resource, Err(no)));
    refused.chain(decided).collect()
}

/// The most brokers in one request. The check of each covers its whole configuration.
const MAX_BROKER_RESOURCES: usize = 1000;

/// Decides for each resource that is named once, and refuses the others.
fn each_resource<C>(
    resources: Vec<(ConfigResource, C)>,
    validate_only: bool,
    draft: &mut Draft,
    decide: impl Fn(&ConfigResource, C) -> Result<Vec<VersionedRecord>, Refusal>,
) -> Vec<(ConfigResource, Result<(), Refusal>)> {
    // Resources that change nothing cost as much as others, but have no records to count.
    let brokers = resources
        .iter()
        .filter(|(it, _)| it.kind == ConfigKind::BROKER);
    if resources.len() > super::MAX_RECORDS_PER_DECISION || brokers.count() > MAX_BROKER_RESOURCES {
        let refusal = Refusal::new(
            ErrorCode::POLICY_VIOLATION,
            "Excessively large number of resources per request.",
        );
        return resources
            .into_iter()
            .map(|(it, _)| (it, Err(refusal.clone())))
            .collect();
    }
    let mut times: BTreeMap<ConfigResource, usize> = BTreeMap::new();
    for (resource, _) in &resources {
        *times.entry(resource.clone()).or_default() += 1;
    }
    let mut outcomes = Vec::with_capacity(times.len());
    for (resource, changes) in resources {
        match times.insert(resource.clone(), 0) {
            Some(1) => {
                let outcome = decide(&resource, changes).map(|records| draft.extend(records));
                outcomes.push((resource, outcome));
            }
            // Reported at its first appearance.
            Some(0) | None => {}
            Some(_) => {
                let refusal = Refusal::new(ErrorCode::INVALID_REQUEST, "Duplicate resource.");
                outcomes.push((resource, Err(refusal)));
            }
        }
    }
    if draft.is_excessive() {
        draft.records.clear();
        let refusal = Refusal::new(ErrorCode::POLICY_VIOLATION, EXCESSIVE_BATCH);
        outcomes
            .iter_mut()
            .for_each(|(_, outcome)| *outcome = Err(refusal.clone()));
    }
    if validate_only {
        draft.records.clear();
    }
    outcomes
}

impl Controller {
    fn alter_config(
        &self,
        resource: &ConfigResource,
        changes: Vec<ConfigChange>,
    ) -> Result<Vec<VersionedRecord>, Refusal> {
        let scope = scope_of(resource.kind)?;
        // The last change of a key counts.
        let by_key: BTreeMap<String, ConfigChange> = changes
            .into_iter()
            .map(|change| (change.name.clone(), change))
            .collect();
        let alterations: Vec<Alteration> = by_key
            .into_values()
            .map(|change| Alteration {
                key: change.name,
                op: match change.operation {
                    ConfigOperation::Set => AlterOp::Set,
                    ConfigOperation::Delete => AlterOp::Delete,
                    ConfigOperation::Append => AlterOp::Append,
                    ConfigOperation::Subtract => AlterOp::Subtract,
                },
                value: change.value,
            })
            .collect();
        let current = self.current_config(resource);
        let mut next = apply_alterations(scope, &current, &alterations)
            .map_err(|error| Refusal::new(error.code(), error.to_string()))?;
        let mut altered = Vec::from_iter(alterations.iter().map(|it| it.key.as_str()));
        if release_held(&mut next, &altered) {
            altered.push(RESTORE_SOURCE);
        }
        self.config_records(resource, &current, next, altered.into_iter())
    }

    fn replace_config(
        &self,
        resource: &ConfigResource,
        configs: ConfigEntries,
    ) -> Result<Vec<VersionedRecord>, Refusal> {
        scope_of(resource.kind)?;
        let given: BTreeMap<String, Option<String>> = configs.into_iter().collect();
        let current = self.current_config(resource);
        let mut next: ConfigMap = given
            .iter()
            .filter_map(|(key, value)| Some((key.clone(), value.clone()?)))
            .collect();
        // The caller has not set these values, has not seen them in a description, or may lack the right to remove them.
        let unseen = current.iter().filter(|(key, value)| {
            let is_note = key.starts_with(HIGHEST_SCHEMA_ID)
                || key.starts_with(RESTORE_DONE)
                || *key == ottla_types::repartition::Partitioner::SETTING
                || OwnSetting::of(key) == Some(OwnSetting::Delivery)
                || is_fixed_by_delivery(&current, key)
                || resource.kind == ConfigKind::TOPIC
                    && Right::of_topic_setting(key) == Some(Right::AlterCluster)
                || *key == OWNER && *value != RELEASED;
            is_note && !given.contains_key(*key)
        });
        next.extend(unseen.map(|(key, value)| (key.clone(), value.clone())));
        let dropped = current.keys().filter(|key| !given.contains_key(*key));
        let altered = given.keys().chain(dropped).map(String::as_str);
        // A client that sends a restore's note back also repeats the other values that it does not mean to change.
        let is_chosen = |key: &&str| {
            current.get(*key) != next.get(*key)
                || given.contains_key(*key) && !given.contains_key(RESTORE_SOURCE)
        };
        let changed = Vec::from_iter(altered.clone().filter(is_chosen));
        release_held(&mut next, &changed);
        self.config_records(resource, &current, next, altered)
    }

    fn current_config(&self, resource: &ConfigResource) -> ConfigMap {
        let current = self.image.configs().of(resource.kind, &resource.name);
        current.map(|map| (**map).clone()).unwrap_or_default()
    }

    /// The records that take the altered keys of a resource from `current` to `next`.
    fn config_records<'a>(
        &self,
        resource: &ConfigResource,
        current: &ConfigMap,
        mut next: ConfigMap,
        altered: impl Iterator<Item = &'a str>,
    ) -> Result<Vec<VersionedRecord>, Refusal> {
        keep_highest_id(
            current.get(HIGHEST_SCHEMA_ID).map(String::as_str),
            &mut next,
        );
        let noted = self.note_takeover(current, &mut next);
        // Brokers reload keys whose value points to something, such as a key store, that changed.
        let always = resource.kind == ConfigKind::BROKER;
        let mut changed: Vec<&str> = altered
            .chain(noted)
            .filter(|key| always || current.get(*key) != next.get(*key))
            .collect();
        let topic = self.image.topics().by_name(&resource.name);
        if let Some(topic) = topic.filter(|_| resource.kind == ConfigKind::TOPIC) {
            let added =
                self.shape_delivery(&topic.name, topic.partitions.len(), &mut next, &changed)?;
            changed.extend(added);
        }
        let next = &next;
        self.check_min_isr(resource, next, &changed)?;
        if always && changed.contains(&CORDONED_DIRS) {
            self.check_cordoning(current, next)?;
        }
        let scope = scope_of(resource.kind)?;
        self.check_configs(
            resource,
            &entries_to_validate(&self.effective, scope, current, next),
        )?;
        self.check_exists(resource)?;
        let ConfigResource { kind, name } = resource;
        if *kind == ConfigKind::GROUP {
            self.check_queue_support(next, &changed)?;
        }
        if *kind == ConfigKind::TOPIC {
            ottla_config::validate_topic_change(current, next)
                .map_err(|error| Refusal::new(error.code(), error.to_string()))?;
            self.check_shape(name, next, &changed)?;
            self.check_seal(name, next, &changed)?;
        }
        if *kind == ConfigKind::TOPIC && !self.is_registry_topic(name, next) {
            // Only changed keys count, so that a topic from before the policy can still be altered.
            let policy = self.effective.topic_policy();
            let chosen = changed
                .iter()
                .filter(|key| !is_fixed_by_delivery(next, key));
            for (key, value) in chosen.filter_map(|key| next.get_key_value(*key)) {
                policy.check_config(name, key, value)?;
            }
        }
        let mut records: Vec<VersionedRecord> = changed
            .iter()
            .map(|key| config_record(*kind, name, key, next.get(*key).map(String::as_str)))
            .collect();
        if *kind == ConfigKind::BROKER {
            records.extend(self.shield_from_defaults(next, &changed));
            records.extend(self.raise_producer_ids(resource, next)?);
        }
        records.extend(self.clear_eligible_after(*kind, name, &changed));
        Ok(records)
    }

    /// Whether a resource may have that configuration.
    pub(super) fn check_configs(
        &self,
        resource: &ConfigResource,
        configs: &ConfigMap,
    ) -> Result<(), Refusal> {
        if configs
            .values()
            .any(|value| value.encode_utf16().count() > MAX_VALUE_LEN)
        {
            let message = format!(
                "The configuration value cannot be added because it exceeds the maximum value \
                 size of {MAX_VALUE_LEN} bytes."
            );
            return Err(Refusal::new(ErrorCode::INVALID_CONFIG, message));
        }
        let checked = match resource.kind {
            ConfigKind::TOPIC => {
                if resource.name.is_empty() {
                    return invalid("Default topic resources are not allowed.");
                }
                check_topic_name(&resource.name)?;
                ottla_config::validate_topic(&self.effective, configs)
            }
            ConfigKind::BROKER => {
                let id = broker_id(&resource.name)?;
                // The broker that has received the request compares the values with its other settings.
                ottla_config::validate_dynamic_values(&self.effective, id.is_some(), configs)
            }
            ConfigKind::CLIENT_METRICS => {
                ottla_config::validate_client_metrics(&resource.name, configs)
            }
            ConfigKind::GROUP => {
                if resource.name.is_empty() {
                    return invalid("Default group resources are not allowed.");
                }
                ottla_config::validate_group(&self.effective, configs)
            }
            other => return invalid(&format!("Unknown resource type {other}")),
        };
        checked.map_err(|error| Refusal::new(error.code(), error.to_string()))
    }

    fn check_exists(&self, resource: &ConfigResource) -> Result<(), Refusal> {
        let name = &resource.name;
        match resource.kind {
            ConfigKind::TOPIC if self.image.topics().by_name(name).is_none() => {
                let message = format!("The topic '{name}' does not exist.");
                Err(Refusal::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message))
            }
            ConfigKind::BROKER => {
                let Some(id) = broker_id(name)? else {
                    return Ok(());
                };
                let cluster = self.image.cluster();
                if cluster.broker(id).is_some() || cluster.controller(id).is_some() {
                    return Ok(());
                }
                let message = format!("No node with id {id} found.");
                Err(Refusal::new(ErrorCode::BROKER_ID_NOT_REGISTERED, message))
            }
            _ => Ok(()),
        }
    }

    /// With eligible leader replicas, every controller must see one minimum of in-sync replicas.
    fn check_min_isr(
        &self,
        resource: &ConfigResource,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Result<(), Refusal> {
        let is_touched = resource.kind == ConfigKind::BROKER && changed.contains(&MIN_ISR);
        if !is_touched || !self.image.features().keeps_eligible_leaders() {
            return Ok(());
        }
        let message = if !resource.name.is_empty() {
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
        } else if !next.contains_key(MIN_ISR) {
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
        } else {
            return Ok(());
        };
        Err(Refusal::new(ErrorCode::INVALID_CONFIG, message))
    }

    /// Cordons need a metadata version that can record them. A value from an earlier release can always be deleted.
    fn check_cordoning(&self, current: &ConfigMap, next: &ConfigMap) -> Result<(), Refusal> {
        let version = self.image.features().metadata_version();
        let is_removal = current.contains_key(CORDONED_DIRS) && !next.contains_key(CORDONED_DIRS);
        if version.has_cordoned_directories() || is_removal {
            return Ok(());
        }
        let message = "The cordoned.log.dirs configuration value cannot be set because it requires \
                       metadata.version >= 4.3-IV0";
        Err(Refusal::new(ErrorCode::INVALID_CONFIG, message))
    }

    /// Clears the eligible leader replicas after a change of `min.insync.replicas`, since a leader with the new minimum
    /// may commit records without them.
    ///
    /// A partition without an ISR commits nothing, and gets its eligible replicas back. Apache Kafka leaves it offline
    /// until an unclean election.
    pub(super) fn clear_eligible_after(
        &self,
        kind: ConfigKind,
        name: &str,
        changed: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Vec<VersionedRecord> {
        let concerns_topics =
            kind == ConfigKind::TOPIC || (kind == ConfigKind::BROKER && name.is_empty());
        let is_changed = changed.into_iter().any(|key| key.as_ref() == MIN_ISR);
        if !concerns_topics || !is_changed || !self.image.features().keeps_eligible_leaders() {
            return Vec::new();
        }
        let record = ClearElrRecord {
            topic_name: name.to_owned().into(),
            ..ClearElrRecord::default()
        };
        let mut records = vec![VersionedRecord::new(
            MetadataRecord::ClearElrRecord(record),
            0,
        )];
        let version = self
            .image
            .features()
            .metadata_version()
            .partition_record_version();
        let topics = self.image.topics().iter_from(name);
        for topic in topics.take_while(|topic| name.is_empty() || *topic.name == *name) {
            for (index, partition) in topic.partitions.iter().filter(|(_, it)| it.isr.is_empty()) {
                let record = PartitionChangeRecord {
                    topic_id: topic.id,
                    partition_id: index.0,
                    eligible_leader_replicas: Some(numbers(&partition.eligible_leader_replicas)),
                    last_known_elr: Some(numbers(&partition.last_known_elr)),
                    ..PartitionChangeRecord::default()
                };
                records.push(VersionedRecord::new(
                    MetadataRecord::PartitionChangeRecord(record),
                    version,
                ));
            }
        }
        records
    }
}

fn scope_of(kind: ConfigKind) -> Result<Scope, Refusal> {
    match kind {
        ConfigKind::TOPIC => Ok(Scope::Topic),
        ConfigKind::BROKER => Ok(Scope::Broker),
        ConfigKind::CLIENT_METRICS => Ok(Scope::ClientMetrics),
        ConfigKind::GROUP => Ok(Scope::Group),
        other => Err(Refusal::new(
            ErrorCode::INVALID_REQUEST,
            format!("Unknown resource type {other}"),
        )),
    }
}

/// The broker that a resource name means; `None` for the default of all.
fn broker_id(name: &str) -> Result<Option<BrokerId>, Refusal> {
    if name.is_empty() {
        return Ok(None);
    }
    match name.parse::<i32>() {
        Ok(id) if id < 0 => invalid("Invalid negative broker ID."),
        Ok(id) => Ok(Some(BrokerId(id))),
        Err(_) => invalid("Unable to parse broker name as a base 10 number."),
    }
}

fn invalid<T>(message: &str) -> Result<T, Refusal> {
    Err(Refusal::new(ErrorCode::INVALID_REQUEST, message))
}

const CORDONED_DIRS: &str = "cordoned.log.dirs";

/// Longest value that Apache Kafka stores.
const MAX_VALUE_LEN: usize = 32_767;
