//! Turns retention off in an undeleted topic, whose oldest records may have expired while nobody could read them.
//!
//! The replaced values go into `ottla.restore.source`, from which `ottla restore --enable-retention` or
//! [`HeldRetention`] sets them again.

use std::collections::BTreeMap;

use ottla_client::{Admin, AlterConfig, ClientError, ConfigEntry, ConfigResource};
use ottla_protocol::broker::deleted_topics::KeptTopic;
use ottla_types::{
    TopicId,
    cluster_mirror::{MirrorState, STATE},
    held_retention,
    system_topics::{RESTORE_IN_PROGRESS, RESTORE_SOURCE},
};

use super::{Result, refusal};

const UNLIMITED: &str = "-1";
/// The value of a local limit that stands for the total one.
const INHERITED: &str = "-2";
/// Each total limit with its local one.
const LIMITS: [[&str; 2]; 2] = [
    ["retention.ms", "local.retention.ms"],
    ["retention.bytes", "local.retention.bytes"],
];
const POLICY: &str = "cleanup.policy";
const TIERED: &str = "remote.storage.enable";
const UPLOADS_OFF: &str = "remote.log.copy.disable";

/// The retention that an undeleted or restored topic is waiting for.
#[derive(Debug)]
pub struct HeldRetention {
    topic: ConfigResource,
    /// The values that the topic gets. `None` stands for the brokers' default.
    pub settings: Vec<(String, Option<String>)>,
}

impl HeldRetention {
    /// Reads the settings of a topic.
    ///
    /// # Errors
    /// If they cannot be read, the topic does not wait for its retention, or its restore has not finished.
    pub async fn load(admin: &Admin, name: &str) -> Result<Self> {
        let topic = ConfigResource::topic(name);
        let held = held_retention::UNLIMITED
            .iter()
            .chain(&held_retention::UPLOAD_AT_ONCE);
        let keys = Vec::from_iter(
            held.map(|it| it.0)
                .chain([RESTORE_SOURCE, RESTORE_IN_PROGRESS]),
        );
        let entries = settings(admin, topic.clone(), &keys).await?;
        if value(&entries, RESTORE_IN_PROGRESS).is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            return Err(refusal(
                "The restore of the topic has not finished. Run it again.".to_owned(),
            ));
        }
        let text = "The topic is not an undeleted or restored one whose retention is off.";
        Self::of(&topic, &entries).ok_or_else(|| refusal(text.to_owned()))
    }

    /// The held retention in the described settings of `topic`, if there is one.
    #[must_use]
    pub fn of(topic: &ConfigResource, entries: &[ConfigEntry]) -> Option<Self> {
        let own = entries.iter().filter(|it| it.is_set_on(topic));
        let own =
            BTreeMap::from_iter(own.filter_map(|it| Some((it.name.clone(), it.value.clone()?))));
        let deferred = held_retention::deferred(&own)?.into_iter();
        Some(Self {
            topic: topic.clone(),
            settings: deferred
                .map(|(key, value)| (key.to_owned(), value.map(str::to_owned)))
                .collect(),
        })
    }

    /// Gives the topic its settings back.
    ///
    /// # Errors
    /// Without Alter on the cluster and AlterConfigs on the topic, or if the settings are no longer valid.
    pub async fn enable(&self, admin: &Admin) -> Result<()> {
        let mut changes = Vec::from_iter(self.settings.iter().map(|(key, value)| match value {
            Some(value) => AlterConfig::set(key, value),
            None => AlterConfig::delete(key),
        }));
        changes.push(AlterConfig::delete(RESTORE_SOURCE));
        admin.alter_configs(&self.topic, &changes).await
    }
}

pub(super) async fn settings(
    admin: &Admin,
    resource: ConfigResource,
    keys: &[&str],
) -> Result<Vec<ConfigEntry>> {
    let mut results = admin.describe_config_keys(&[resource], keys).await;
    results.pop().unwrap_or(Err(ClientError::Disconnected))
}

/// The value of a setting, unless it is empty.
pub(super) fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    let entry = entries.iter().find(|it| it.name == key)?;
    entry
        .value
        .as_deref()
        .map(str::trim)
        .filter(|it| !it.is_empty())
}

/// Whether a restore or an undelete has turned the topic's retention off.
pub(super) fn is_held(topic: &KeptTopic) -> bool {
    topic.settings.iter().any(|(key, _)| key == RESTORE_SOURCE)
}

/// Turns retention off. Returns false if the topic has none, or is a copy, whose link sets the source's retention.
pub(super) async fn hold(admin: &Admin, name: &str, id: TopicId) -> Result<bool> {
    let topic = ConfigResource::topic(name);
    let keys = [
        LIMITS.as_flattened(),
        &[POLICY, TIERED, UPLOADS_OFF, RESTORE_SOURCE, STATE],
    ]
    .concat();
    let entries = settings(admin, topic.clone(), &keys).await?;
    if value(&entries, STATE).is_some_and(|it| MirrorState::named(it).is_copy()) {
        return Ok(false);
    }
    let (earlier, held) = (value(&entries, RESTORE_SOURCE), held_values(&entries));
    if held.is_empty() {
        return Ok(earlier.is_some());
    }
    let mut words = vec![earlier.map_or_else(|| format!("version=1 topic={id}"), str::to_owned)];
    let own = Vec::from_iter(entries.iter().filter(|it| it.is_set_on(&topic)).cloned());
    words.extend(
        held.iter()
            .map(|(key, _)| format!("{key}={}", value(&own, key).unwrap_or_default())),
    );
    let mut changes = Vec::from_iter(
        held.iter()
            .map(|(key, value)| AlterConfig::set(*key, *value)),
    );
    changes.push(AlterConfig::set(RESTORE_SOURCE, words.join(" ")));
    admin.alter_configs(&topic, &changes).await.map(|()| true)
}

/// The settings that turn retention off. A tiered topic keeps its local retention, since its disks would fill otherwise.
fn held_values(entries: &[ConfigEntry]) -> Vec<(&'static str, &str)> {
    let deletes = value(entries, POLICY).is_some_and(|it| it.contains("delete"));
    let is_tiered = value(entries, TIERED).is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let is_uploading =
        is_tiered && value(entries, UPLOADS_OFF).is_none_or(|it| !it.eq_ignore_ascii_case("true"));
    let mut held = Vec::new();
    for [total, local] in LIMITS {
        let Some(limit) = value(entries, total).filter(|it| deletes && *it != UNLIMITED) else {
            continue;
        };
        held.push((total, UNLIMITED));
        match value(entries, local).unwrap_or(INHERITED) {
            INHERITED => held.extend(is_uploading.then_some((local, limit))),
            // Without uploads, both limits must be equal.
            _ => held.extend((is_tiered && !is_uploading).then_some((local, INHERITED))),
        }
    }
    held
}
