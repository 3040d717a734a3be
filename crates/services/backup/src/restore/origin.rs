//! [`Origin`]: the value of `ottla.restore.source`, and the other settings of a restored topic.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

pub(super) use ottla_types::held_retention::UNLIMITED;
use ottla_types::{
    TopicId, Uuid,
    cluster_mirror::{LINK, RESTORED},
    delivery,
    extensions::Right,
    held_retention::{self, UPLOAD_AT_ONCE},
    system_topics::{self, OwnSetting},
};
use xxhash_rust::xxh3::xxh3_64;

use crate::{BackupId, state::Settings};

pub(super) const SOURCE: &str = system_topics::RESTORE_SOURCE;
pub(super) const IN_PROGRESS: &str = system_topics::RESTORE_IN_PROGRESS;
pub(super) const TIERED: &str = "remote.storage.enable";

/// Settings that name the brokers of the lost cluster.
const DROPPED: [&str; 2] = [
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.replicas",
];
/// The local retention of a topic whose settings are unknown, while its retention is off.
const LOCAL_RETENTION_MS: &str = "3600000";

pub(super) type Map = BTreeMap<String, String>;

/// A fact about a topic's restore that a later run needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fact {
    /// A plan of the topic has named something as missing that no repair brings back.
    Incomplete,
    NoAcls,
    NoGroups,
    /// All groups have their offsets in the topic, except [`Origin::failed_groups`].
    OffsetsSet,
    /// The run has also created all other topics of its restore point, except [`Origin::excluded`].
    Whole,
}

impl Fact {
    const NAMES: [(Self, &str); 5] = [
        (Self::Incomplete, "incomplete"),
        (Self::NoAcls, "no-acls"),
        (Self::NoGroups, "no-groups"),
        (Self::OffsetsSet, "offsets-set"),
        (Self::Whole, "whole"),
    ];
}

/// The hash that stands for a text of any length and content in a setting.
pub(super) fn hash(text: &str) -> u64 {
    xxh3_64(text.as_bytes())
}

/// The source of a restored topic. The text is words of the form `key=value`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) topic: TopicId,
    pub(super) until: Option<i64>,
    /// The value of `--backup` that selects the states that were used.
    pub(super) backup: Option<String>,
    /// The time of the last upload that was used. A source that is still running adds later ones.
    pub(super) last_upload: i64,
    /// A hash of the objects and offsets of all partitions.
    pub(super) digest: String,
    pub(super) skipped_segments: Vec<Uuid>,
    /// Whether the text has version 1, which records no facts, failed groups or given settings.
    pub(super) is_version_1: bool,
    pub(super) facts: BTreeSet<Fact>,
    /// The [`hash`] of each group whose offsets could not be set.
    pub(super) failed_groups: BTreeSet<u64>,
    /// The [`hash`] of each topic that a whole restore has left out.
    pub(super) excluded: BTreeSet<u64>,
    /// The [`hash`] of the key and the value of each `--config` that was applied.
    pub(super) given: BTreeMap<u64, u64>,
    /// The settings that take effect when retention is enabled. `None` stands for the cluster's default. The controller
    /// removes a key from them when somebody alters it.
    pub(super) deferred: BTreeMap<String, Option<String>>,
}

impl Origin {
    /// `None` if the text is not that of a known version.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (mut origin, mut words) = (Self::default(), text.split(' '));
        origin.is_version_1 = match words.next()? {
            "version=1" => true,
            "version=2" => false,
            _ => return None,
        };
        for word in words {
            match word.split_once('=')? {
                ("topic", id) => origin.topic = id.parse().ok()?,
                ("until", time) => origin.until = Some(time.parse().ok()?),
                ("backup", name) => origin.backup = Some(name.to_owned()),
                ("upload", time) => origin.last_upload = time.parse().ok()?,
                ("digest", digest) => digest.clone_into(&mut origin.digest),
                ("skip", id) => origin.skipped_segments.push(id.parse().ok()?),
                ("fact", name) => origin
                    .facts
                    .extend([Fact::NAMES.iter().find(|it| it.1 == name)?.0]),
                ("failed", group) => origin.failed_groups.extend([group.parse::<u64>().ok()?]),
                ("excluded", topic) => origin.excluded.extend([topic.parse::<u64>().ok()?]),
                ("given", pair) => {
                    let (key, value) = pair.split_once(':')?;
                    origin.given.insert(key.parse().ok()?, value.parse().ok()?);
                }
                // No restore defers an internal setting, and the tool would set it with its own rights.
                (key, _) if Right::of_topic_setting(key).is_some() => return None,
                (key, value) => {
                    let value = (!value.is_empty()).then(|| value.to_owned());
                    origin.deferred.insert(key.to_owned(), value);
                }
            }
        }
        Some(origin)
    }

    pub(super) fn has(&self, fact: Fact) -> bool {
        self.facts.contains(&fact)
    }

    pub(super) fn is_from(&self, backup: &BackupId) -> bool {
        let name = self.backup.as_deref().and_then(|it| it.rsplit_once('/'));
        name.is_some_and(|(id, _)| id == backup.to_string())
    }

    /// Whether the run that has finished this topic has also created the topic `name` with the origin `other`.
    pub(super) fn has_created(&self, name: &str, other: &Self) -> bool {
        self.has(Fact::Whole)
            && (&self.backup, self.until) == (&other.backup, other.until)
            && !self.excluded.contains(&hash(name))
    }

    /// Whether an earlier run has set the offsets of `group`.
    pub(super) fn has_set_offsets(&self, group: &str) -> bool {
        self.has(Fact::OffsetsSet) && !self.failed_groups.contains(&hash(group))
    }

    /// Records the values of `--config`, and returns those that no earlier run has applied.
    pub(super) fn give(&mut self, settings: &[(String, String)]) -> Map {
        let mut new = Map::from_iter(settings.iter().cloned());
        new.retain(|key, value| self.given.insert(hash(key), hash(value)) != Some(hash(value)));
        new
    }

    /// Stops deferring the settings that were changed in `own` since the restore. Controllers of earlier releases do not.
    pub(super) fn release_changed(&mut self, own: &Map) {
        self.deferred
            .retain(|key, _| !held_retention::is_changed(own, key));
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (topic, upload, digest) = (self.topic, self.last_upload, &self.digest);
        let version = if self.is_version_1 { 1 } else { 2 };
        write!(
            f,
            "version={version} topic={topic} upload={upload} digest={digest}"
        )?;
        if let Some(until) = self.until {
            write!(f, " until={until}")?;
        }
        if let Some(backup) = &self.backup {
            write!(f, " backup={backup}")?;
        }
        for id in &self.skipped_segments {
            write!(f, " skip={id}")?;
        }
        for (_, name) in Fact::NAMES.iter().filter(|it| self.has(it.0)) {
            write!(f, " fact={name}")?;
        }
        for group in &self.failed_groups {
            write!(f, " failed={group}")?;
        }
        for topic in &self.excluded {
            write!(f, " excluded={topic}")?;
        }
        for (key, value) in &self.given {
            write!(f, " given={key}:{value}")?;
        }
        for (key, value) in &self.deferred {
            write!(f, " {key}={}", value.as_deref().unwrap_or_default())?;
        }
        Ok(())
    }
}

/// The settings that a topic is to have in the end: its own, and the inherited ones for which the target has other `defaults`.
pub(super) fn final_settings(original: &Settings, defaults: &Map) -> Map {
    let inherited = original.inherited.iter();
    let differing = inherited.filter(|(key, value)| defaults.get(*key) != Some(value));
    let all = differing.chain(&original.own);
    let mut settings = Map::from_iter(all.map(|(key, value)| (key.clone(), value.clone())));
    // The source was restored itself, and its retention was still off.
    let mut earlier = settings.get(SOURCE).and_then(|it| Origin::parse(it));
    if let Some(earlier) = &mut earlier {
        earlier.release_changed(&original.own);
    }
    for (key, value) in earlier.into_iter().flat_map(|it| it.deferred) {
        match value {
            Some(value) => settings.insert(key, value),
            None => settings.remove(&key),
        };
    }
    settings.retain(|key, _| {
        !DROPPED.contains(&key.as_str())
            && !matches!(
                OwnSetting::of(key),
                Some(OwnSetting::Ownership | OwnSetting::Restore)
            )
    });
    // The original may still deliver the same records.
    if settings.contains_key(delivery::TARGET) {
        settings.insert(delivery::PAUSED.to_owned(), "true".to_owned());
        settings.insert(LINK.to_owned(), RESTORED.to_owned());
    }
    settings
}

/// Turns retention off in `settings`, and returns the values that it has replaced. A tiered topic keeps its local retention
/// and uploads at once, since its disks would fill otherwise.
pub(super) fn hold_retention(
    settings: &mut Map,
    defaults: &Map,
    is_known: bool,
) -> BTreeMap<String, Option<String>> {
    let value = |key: &str| Some(settings.get(key).or_else(|| defaults.get(key))?.trim());
    let mut held = Vec::from(UNLIMITED);
    if value(TIERED).is_some_and(|it| it.eq_ignore_ascii_case("true")) {
        let local = |key, total| match value(key) {
            Some("-2") | None => value(total).unwrap_or("-1"),
            Some(local) => local,
        };
        let local_ms = if is_known || settings.contains_key("local.retention.ms") {
            local("local.retention.ms", "retention.ms")
        } else {
            LOCAL_RETENTION_MS
        };
        held.push(("local.retention.ms", local_ms));
        let local_bytes = local("local.retention.bytes", "retention.bytes");
        held.push(("local.retention.bytes", local_bytes));
        for (key, at_once) in UPLOAD_AT_ONCE {
            if value(key).is_some_and(|it| it != at_once) {
                held.push((key, at_once));
            }
        }
    }
    let held = Vec::from_iter(held.iter().map(|it| (it.0.to_owned(), it.1.to_owned())));
    let replaced = held.into_iter().map(|(key, value)| {
        let before = settings.insert(key.clone(), value);
        (key, before.map(|it| it.trim().to_owned()))
    });
    replaced.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{id, map};

    #[test]
    fn a_topic_keeps_its_retention_through_two_restores_and_other_defaults() {
        let defaults = map(&[("retention.ms", "7"), ("cleanup.policy", "delete")]);
        let original = Settings {
            own: map(&[(TIERED, "true"), (DROPPED[0], "0:1")]),
            inherited: map(&[("retention.ms", "30"), ("cleanup.policy", "delete")]),
        };
        let wanted = final_settings(&original, &defaults);
        assert_eq!(wanted, map(&[(TIERED, "true"), ("retention.ms", "30")]));

        let mut held = wanted.clone();
        let origin = Origin {
            topic: id(1),
            until: Some(5),
            backup: Some("c/i/1".to_owned()),
            skipped_segments: vec![id(2)],
            facts: Fact::NAMES.map(|it| it.0).into(),
            failed_groups: [hash("a b")].into(),
            excluded: [3].into(),
            given: [(1, 2)].into(),
            deferred: hold_retention(&mut held, &defaults, true),
            ..Origin::default()
        };
        assert_eq!(held["retention.ms"], "-1");
        assert_eq!(held["local.retention.ms"], "30");
        assert_eq!(Origin::parse(&origin.to_string()).as_ref(), Some(&origin));
        assert_eq!(Origin::parse("version=3 upload=1"), None);

        held.insert(SOURCE.to_owned(), origin.to_string());
        let mut restored = Settings {
            own: held,
            inherited: Map::new(),
        };
        assert_eq!(final_settings(&restored, &defaults), wanted);
        restored.own.extend(map(&[("retention.ms", "365")]));
        assert_eq!(final_settings(&restored, &defaults)["retention.ms"], "365");
    }

    #[test]
    fn an_origin_cannot_defer_an_internal_setting() {
        assert!(Origin::parse("version=1 retention.ms=5").is_some());
        assert_eq!(
            Origin::parse("version=1 ottla.restore.in.progress=true"),
            None
        );
    }
}
