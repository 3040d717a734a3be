//! The number of records in topics, and how long they are kept.
//!
//! A snapshot lacks these, so that sampling does not pay for them. A page loads them for the topics that it shows, with
//! one ListOffsets request for each leader and one DescribeConfigs request for each 1,000 topics.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::http::StatusCode;
use ottla_client::{
    Admin, ConfigEntry, ConfigResource, Isolation, TopicPartition, admin::OffsetQuery,
};
use ottla_operations::deleted::HeldRetention;
use ottla_types::cluster_mirror::{CopyOf, LINK, MirrorState, STATE};
use tokio::time::timeout;

use crate::{error::Error, format, snapshot::Topic};

const KEYS: [&str; 7] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    ottla_types::system_topics::RESTORE_IN_PROGRESS,
    STATE,
    LINK,
    ottla_types::system_topics::RESTORE_SOURCE,
];
/// The longest wait. The values that take longer are unknown.
const PATIENCE: Duration = Duration::from_secs(3);
const UNKNOWN: &str = "Unknown";

/// The values that are known, by topic.
#[derive(Default)]
pub(super) struct Contents {
    records: BTreeMap<Arc<str>, i64>,
    cleanups: BTreeMap<String, Cleanup>,
    /// The first error that has left a value unknown.
    pub(super) error: Option<Error>,
}

struct Cleanup {
    deletes: bool,
    compacts: bool,
    /// The limits that apply.
    max_age_ms: Option<i64>,
    max_bytes: Option<i64>,
    is_being_restored: bool,
    held: Option<HeldRetention>,
    mirror_state: MirrorState,
    /// Whether the topic is a copy whose log start follows the source's, so that its limits do not apply.
    follows_source: bool,
}

impl Contents {
    pub(super) async fn load(admin: &Admin, topics: &[(&str, &Topic)]) -> Self {
        let (mut counted, mut described) = (Self::default(), Self::default());
        let both = async {
            tokio::join!(
                counted.count(admin, topics),
                described.describe(admin, topics)
            )
        };
        let late = timeout(PATIENCE, both).await.err();
        let late = late.map(|_| {
            Error::new(
                StatusCode::GATEWAY_TIMEOUT,
                "A broker did not answer in time.",
            )
        });
        Self {
            records: counted.records,
            cleanups: described.cleanups,
            error: late.or(counted.error).or(described.error),
        }
    }

    /// Counts the records of the topics whose offsets are all known.
    async fn count(&mut self, admin: &Admin, topics: &[(&str, &Topic)]) {
        let (mut records, mut queries) = (BTreeMap::new(), Vec::new());
        for (name, topic) in topics {
            let Some(written) = topic.written() else {
                continue;
            };
            let name = Arc::<str>::from(*name);
            // A partition that ends at 0 also starts there.
            let used = topic
                .readable_partitions()
                .filter(|it| topic.end_offset(*it) != Some(0));
            queries.extend(used.map(|it| {
                (
                    TopicPartition::new(Arc::clone(&name), it),
                    OffsetQuery::Earliest,
                )
            }));
            records.insert(name, written);
        }
        for (partition, start) in admin
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await
        {
            match (start, records.get_mut(&partition.topic)) {
                (Ok(Some(start)), Some(count)) => {
                    *count = count.saturating_sub(start.offset).max(0)
                }
                (start, _) => {
                    records.remove(&partition.topic);
                    self.error = self.error.take().or_else(|| start.err().map(Error::from));
                }
            }
        }
        self.records = records;
    }

    async fn describe(&mut self, admin: &Admin, topics: &[(&str, &Topic)]) {
        let resources: Vec<_> = topics
            .iter()
            .map(|(name, _)| ConfigResource::topic(*name))
            .collect();
        let results = admin.describe_config_keys(&resources, &KEYS).await;
        for (resource, result) in resources.into_iter().zip(results) {
            match result {
                Ok(entries) => self
                    .cleanups
                    .extend(Cleanup::described(&resource, &entries).map(|it| (resource.name, it))),
                Err(error) => {
                    self.error.get_or_insert_with(|| error.into());
                }
            }
        }
    }

    /// The number of offsets in the topic. With compaction or transactions, it has fewer records.
    pub(super) fn records(&self, topic: &str) -> Option<i64> {
        self.records.get(topic).copied()
    }

    pub(super) fn records_text(&self, topic: &str) -> String {
        match self.records(topic) {
            Some(count @ 1..) if self.is_compacted(topic) => {
                format!("up to {}", format::count(count))
            }
            Some(count) => format::count(count),
            None => UNKNOWN.to_owned(),
        }
    }

    pub(super) fn is_compacted(&self, topic: &str) -> bool {
        self.cleanups.get(topic).is_some_and(|it| it.compacts)
    }

    /// Whether the topic refuses writes until `ottla restore` has finished.
    pub(super) fn is_being_restored(&self, topic: &str) -> bool {
        self.cleanups
            .get(topic)
            .is_some_and(|it| it.is_being_restored)
    }

    /// Whether the topic's retention is still off after an undelete or a restore; `None` if its settings are unknown.
    pub(super) fn is_retention_held(&self, topic: &str) -> Option<bool> {
        let cleanup = self.cleanups.get(topic)?;
        let held = cleanup
            .held
            .as_ref()
            .filter(|_| cleanup.deletes && !cleanup.is_being_restored);
        let mut settings = held.into_iter().flat_map(|it| &it.settings);
        Some(
            settings.any(|(key, value)| match (key.as_str(), value.as_deref()) {
                // Few clusters have a default size limit, so it does not count once the topic has an age limit.
                ("retention.bytes", None) => cleanup.max_age_ms.is_none(),
                ("retention.ms" | "retention.bytes", value) => value != Some("-1"),
                _ => false,
            }),
        )
    }

    pub(super) fn mirror_state(&self, topic: &str) -> MirrorState {
        let cleanup = self.cleanups.get(topic);
        cleanup.map(|it| it.mirror_state).unwrap_or_default()
    }

    /// The badge of a topic that a link has closed.
    pub(super) fn closed_as(&self, topic: &str) -> Option<&'static str> {
        match self.mirror_state(topic) {
            MirrorState::Open => None,
            MirrorState::Sealed => Some("sealed"),
            _ => Some("copy"),
        }
    }

    pub(super) fn policy(&self, topic: &str) -> &'static str {
        match self.cleanups.get(topic).map(|it| (it.compacts, it.deletes)) {
            Some((true, true)) => "compact, delete",
            Some((true, false)) => "compact",
            Some((false, true)) => "delete",
            Some((false, false)) => "none",
            None => UNKNOWN,
        }
    }

    /// The age at which records are deleted, for sorting.
    pub(super) fn retention_ms(&self, topic: &str) -> Option<i64> {
        Some(self.cleanups.get(topic)?.max_age_ms.unwrap_or(i64::MAX))
    }

    /// The limits of each partition, such as `7 days or 1 GiB`.
    pub(super) fn retention(&self, topic: &str) -> String {
        let Some(cleanup) = self.cleanups.get(topic) else {
            return UNKNOWN.to_owned();
        };
        if cleanup.follows_source {
            return "As the source".to_owned();
        }
        match (
            cleanup.max_age_ms.map(format::duration),
            cleanup.max_bytes.map(format::bytes),
        ) {
            (Some(age), Some(size)) => format!("{age} or {size}"),
            (age, size) => age.or(size).unwrap_or_else(|| "No limit".to_owned()),
        }
    }
}

impl Cleanup {
    fn described(topic: &ConfigResource, entries: &[ConfigEntry]) -> Option<Self> {
        let [policy, ms, bytes, restore, state, link, _] =
            KEYS.map(|key| entries.iter().find(|it| it.name == key)?.value.as_deref());
        let mirror_state = state.map(MirrorState::named).unwrap_or_default();
        let copy_of = link.and_then(CopyOf::parse);
        Some(Self {
            mirror_state,
            held: HeldRetention::of(topic, entries),
            follows_source: mirror_state.is_copy() && copy_of.is_none_or(|it| it.follows_start),
            is_being_restored: restore.is_some_and(|it| it.trim().eq_ignore_ascii_case("true")),
            ..Self::new(policy?, ms?.parse().ok()?, bytes?.parse().ok()?)
        })
    }

    fn new(policies: &str, retention_ms: i64, retention_bytes: i64) -> Self {
        let has = |policy| policies.split(',').any(|it| it.trim() == policy);
        let deletes = has("delete");
        let limit = |value| (deletes && (0..i64::MAX).contains(&value)).then_some(value);
        Self {
            deletes,
            compacts: has("compact"),
            max_age_ms: limit(retention_ms),
            max_bytes: limit(retention_bytes),
            is_being_restored: false,
            held: None,
            mirror_state: MirrorState::Open,
            follows_source: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_applies_only_with_the_policy_delete() {
        for (policy, ms, bytes, expected) in [
            ("delete", 3_600_000, -1, ["1 h", "5"]),
            ("delete", -1, -1, ["No limit", "5"]),
            ("delete,compact", 0, 1024, ["0 ms or 1 KiB", "up to 5"]),
            ("compact", 1000, 1024, ["No limit", "up to 5"]),
            ("", 1000, -1, ["No limit", "5"]),
        ] {
            let contents = Contents {
                records: [("t".into(), 5)].into(),
                cleanups: [("t".into(), Cleanup::new(policy, ms, bytes))].into(),
                error: None,
            };
            assert_eq!(
                [contents.retention("t"), contents.records_text("t")],
                expected
            );
            assert_eq!(
                [contents.retention("u"), contents.records_text("u")],
                [UNKNOWN; 2]
            );
        }
    }
}
