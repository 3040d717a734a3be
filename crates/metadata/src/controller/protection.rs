//! The protection of system topics against changes that would destroy their owners' state.
//!
//! - P1 Only changed settings are judged, so a topic in a wrong shape can be repaired step by step.
//! - P2 A change of the brokers' defaults is never refused. System topics get values of their own instead.
//! - P3 The highest schema id of a topic name never falls, and outlives the topic, unless the setting itself is deleted.

use ottla_config::Scope;
use ottla_types::{
    ErrorCode,
    cluster_mirror::{CopyOf, FAILOVER, LINK, MirrorState, STATE},
    system_topics::{
        HIGHEST_SCHEMA_ID, OWNER, OwnSetting, REGISTRY, REGISTRY_COPY, RESTORE_IN_PROGRESS, Rule,
        SystemTopic,
    },
};

use super::Controller;
use crate::{
    Refusal, VersionedRecord,
    image::config_record,
    state::{ConfigKind, ConfigMap},
    system_topics::{find, is_configurable, value_in_effect},
};

/// The most deleted topics whose highest schema id is kept. Each takes a cluster-wide broker setting.
const MAX_KEPT_IDS: usize = 1000;

/// The cluster-wide broker setting with the highest schema id of a deleted topic.
fn kept_id_key(topic: &str) -> String {
    format!("{HIGHEST_SCHEMA_ID}.{topic}")
}

fn row_of(name: &str, configs: &ConfigMap) -> Option<&'static SystemTopic> {
    SystemTopic::of(name, configs.get(OWNER).map(String::as_str))
}

fn refusal(row: &SystemTopic, name: &str, consequence: &str) -> Refusal {
    Refusal::new(ErrorCode::POLICY_VIOLATION, row.refusal(name, consequence))
}

fn enforced_rules(row: &'static SystemTopic) -> impl Iterator<Item = &'static Rule> {
    row.rules()
        .filter(|rule| row.is_protected() || OwnSetting::of(rule.key).is_some())
}

/// Raises the highest schema id in `next` to `earlier`, since the request of a paused registry can arrive late (P3).
pub(super) fn keep_highest_id(earlier: Option<&str>, next: &mut ConfigMap) {
    let number = |text: &str| text.trim().parse::<u32>().ok();
    if let Some((earlier, next)) = earlier
        .and_then(number)
        .zip(next.get_mut(HIGHEST_SCHEMA_ID))
        && number(next).is_some_and(|it| it < earlier)
    {
        *next = earlier.to_string();
    }
}

impl Controller {
    /// Whether the topic is that of Ottla's registry, which the topic policy exempts. The mark alone does not suffice, since
    /// anyone who creates a topic can set it.
    pub(super) fn is_registry_topic(&self, name: &str, configs: &ConfigMap) -> bool {
        name == self.effective.admin.registry_topic
            && (configs.get(OWNER).is_some_and(|it| it == REGISTRY)
                || configs.contains_key(RESTORE_IN_PROGRESS)
                || configs
                    .get(STATE)
                    .is_some_and(|it| MirrorState::named(it).is_copy()))
    }

    /// Checks the shape of a new topic, and adds the required settings that `configs` lacks.
    pub(super) fn shape_new_topic(
        &self,
        name: &str,
        partitions: usize,
        configs: &mut ConfigMap,
    ) -> Result<(), Refusal> {
        let refuse = |need: &dyn std::fmt::Display, row: &SystemTopic| {
            let message = format!(
                "The topic {name} is to hold {}, so it needs {need}. To create it anyway, add the setting {OWNER}=none.",
                row.holds
            );
            Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
        };
        let expected = self.effective.serves_registry_on(name).then_some(REGISTRY);
        let row = SystemTopic::of(name, configs.get(OWNER).map(String::as_str).or(expected));
        if let Some(row) = row.filter(|it| it.has_one_partition && partitions > 1) {
            return refuse(&"exactly one partition", row);
        }
        let Some(row) = row_of(name, configs) else {
            return Ok(());
        };
        for rule in enforced_rules(row) {
            let is_valid = value_in_effect(&self.effective, configs, rule.key)
                .is_none_or(|it| rule.allows(&it));
            if configs.contains_key(rule.key) {
                if !is_valid && !is_configurable(name, rule) {
                    return refuse(rule, row);
                }
            } else if !is_valid || row.retention.contains(rule) {
                configs.insert(rule.key.to_owned(), rule.value.to_owned());
            }
        }
        Ok(())
    }

    /// Gives a new topic the highest schema id of its deleted namesake, and returns the record that drops the kept one (P3).
    pub(super) fn inherit_highest_id(
        &self,
        name: &str,
        configs: &mut ConfigMap,
    ) -> Option<VersionedRecord> {
        let key = kept_id_key(name);
        let kept = self.image.configs().value(ConfigKind::BROKER, "", &key)?;
        configs
            .entry(HIGHEST_SCHEMA_ID.to_owned())
            .or_insert_with(|| kept.to_owned());
        keep_highest_id(Some(kept), configs);
        Some(config_record(ConfigKind::BROKER, "", &key, None))
    }

    /// Notes a failover in `next` if the topic stops being a mirror's copy of a registry, so that the registry skips the
    /// ids that the source may have given out. Returns the changed key.
    pub(super) fn note_takeover(
        &self,
        current: &ConfigMap,
        next: &mut ConfigMap,
    ) -> Option<&'static str> {
        let is_copy = |configs: &ConfigMap| {
            configs
                .get(OWNER)
                .is_some_and(|it| it.trim() == REGISTRY_COPY)
        };
        let has_link = next.get(LINK).is_some_and(|it| !it.starts_with(FAILOVER));
        (is_copy(current) && !is_copy(next) && !has_link).then(|| {
            let time = self.image.position().timestamp;
            next.insert(LINK.to_owned(), format!("{FAILOVER}{}", time.0));
            LINK
        })
    }

    /// Checks that a topic may be deleted, and returns the record that keeps its highest schema id (P3).
    pub(super) fn prepare_deletion(&self, name: &str) -> Result<Option<VersionedRecord>, Refusal> {
        if let Some(row) = find(&self.image, name).filter(|it| it.is_protected()) {
            return Err(refusal(row, name, "it cannot be deleted"));
        }
        if let Some(message) = self.effective.topic_policy().deletion_refusal(name) {
            return Err(Refusal::new(ErrorCode::TOPIC_DELETION_DISABLED, message));
        }
        let configs = self.image.configs();
        let Some(id) = configs.value(ConfigKind::TOPIC, name, HIGHEST_SCHEMA_ID) else {
            return Ok(None);
        };
        let keys = configs
            .broker_default()
            .into_iter()
            .flat_map(|it| it.keys());
        if keys.filter(|it| it.starts_with(HIGHEST_SCHEMA_ID)).count() >= MAX_KEPT_IDS {
            let message = format!(
                "The cluster already keeps the highest schema ids of {MAX_KEPT_IDS} deleted topics. Delete the setting \
                 {HIGHEST_SCHEMA_ID} of {name} first."
            );
            return Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message));
        }
        Ok(Some(config_record(
            ConfigKind::BROKER,
            "",
            &kept_id_key(name),
            Some(id),
        )))
    }

    pub(super) fn check_may_grow(&self, name: &str, count: i32) -> Result<(), Refusal> {
        let value = |key| self.image.configs().value(ConfigKind::TOPIC, name, key);
        let of_source = value(LINK).and_then(CopyOf::parse).map(|it| it.partitions);
        match value(STATE).map_or(MirrorState::Open, MirrorState::named) {
            MirrorState::Open => {}
            MirrorState::Copy if Some(count) <= of_source => return Ok(()),
            MirrorState::Copy
            | MirrorState::Paused
            | MirrorState::Stopping
            | MirrorState::Sealed => {
                let message = format!(
                    "The topic {name} is a copy of another cluster's topic, or sealed. Add the partitions in the cluster that accepts its records."
                );
                return Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message));
            }
        }
        match find(&self.image, name).filter(|it| it.has_fixed_partitions()) {
            Some(row) => Err(refusal(row, name, "its number of partitions cannot change")),
            None => Ok(()),
        }
    }

    /// Checks the `changed` keys of a topic that is to have the settings `next` (P1).
    pub(super) fn check_shape(
        &self,
        name: &str,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Result<(), Refusal> {
        let Some(row) = row_of(name, next) else {
            return Ok(());
        };
        let is_broken = |rule: &&Rule| {
            // A separate controller does not know the defaults in the brokers' files.
            row.retention.contains(rule) && !next.contains_key(rule.key)
                || value_in_effect(&self.effective, next, rule.key)
                    .is_some_and(|it| !rule.allows(&it))
        };
        match enforced_rules(row)
            .filter(|it| changed.contains(&it.key))
            .find(is_broken)
        {
            Some(rule) => Err(refusal(
                row,
                name,
                &format!("it needs {rule}, and this change is refused"),
            )),
            None => Ok(()),
        }
    }

    /// The records that keep system topics from inheriting the `changed` keys of the broker settings `next` (P2).
    pub(super) fn shield_from_defaults(
        &self,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Vec<VersionedRecord> {
        let mut records = Vec::new();
        for name in self.image.topics().iter().map(|it| &*it.name) {
            let Some(row) = find(&self.image, name) else {
                continue;
            };
            for rule in row.rules() {
                let is_retention = row.retention.contains(rule);
                let is_harmful = |synonym: &&str| {
                    changed.contains(synonym)
                        && next
                            .get(*synonym)
                            .map_or(is_retention, |it| !rule.allows(it))
                };
                if (is_retention || row.is_protected())
                    && ottla_config::find(Scope::Topic, rule.key)
                        .is_some_and(|key| key.synonyms.iter().any(is_harmful))
                    && self
                        .image
                        .configs()
                        .value(ConfigKind::TOPIC, name, rule.key)
                        .is_none()
                {
                    records.push(config_record(
                        ConfigKind::TOPIC,
                        name,
                        rule.key,
                        Some(rule.value),
                    ));
                }
            }
        }
        records
    }
}
