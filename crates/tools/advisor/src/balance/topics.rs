//! The facts about topics that metadata leaves out: settings that make a move risky or short, and topics that the ACLs hide.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{ClientError, ConfigEntry, ConfigResource};
use ottla_types::ErrorCode;

use super::{Balancer, Layout, Move, throttle::is_deleted};

const TOPICS_PER_REQUEST: usize = 500;

impl Balancer<'_> {
    /// Sets `min_isr` and `elects_unclean` of all partitions whose settings the user may read, and the tiered topics.
    pub(super) async fn read_topic_settings(self, layout: &mut Layout) -> Result<(), ClientError> {
        let mut names = Vec::from_iter(layout.partitions.keys().map(|it| Arc::clone(&it.topic)));
        names.dedup();
        let mut settings = BTreeMap::new();
        for names in names.chunks(TOPICS_PER_REQUEST) {
            let resources = Vec::from_iter(names.iter().map(|it| ConfigResource::topic(&**it)));
            let described = self.admin.describe_each_config(&resources, false).await;
            for (name, entries) in names.iter().zip(described) {
                match entries {
                    Ok(entries) => {
                        let value = |key| setting(&entries, key);
                        let min_isr = value("min.insync.replicas").and_then(|it| it.parse().ok());
                        let unclean = value("unclean.leader.election.enable")
                            .is_some_and(|it| it.eq_ignore_ascii_case("true"));
                        settings.insert(name, (min_isr.unwrap_or(1), unclean));
                        if value("remote.storage.enable")
                            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
                        {
                            layout.restrictions.remote_topics.insert(Arc::clone(name));
                        }
                        (layout.tiered).extend(skips_uploaded(value).then(|| Arc::clone(name)));
                    }
                    Err(error) if is_deleted(&error) => {}
                    Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                        layout.lacks_settings = true
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        for (partition, state) in &mut layout.partitions {
            (state.min_isr, state.elects_unclean) =
                settings.get(&partition.topic).copied().unwrap_or_default();
        }
        Ok(())
    }

    /// Whether one of `moves` adds a replica that needs only the records that are not uploaded, as far as the user may
    /// read the settings.
    pub(super) async fn adds_tiered_replicas(self, moves: &[Move]) -> Result<bool, ClientError> {
        let copying = moves.iter().filter(|it| !it.added().is_empty());
        let mut topics = Vec::from_iter(copying.map(|it| &*it.partition.topic));
        topics.dedup();
        let resources = Vec::from_iter(topics.into_iter().map(ConfigResource::topic));
        for entries in self.admin.describe_each_config(&resources, false).await {
            match entries {
                Ok(entries) if skips_uploaded(|key| setting(&entries, key)) => return Ok(true),
                Ok(_) => {}
                Err(error) if is_deleted(&error) => {}
                Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// Marks the brokers with replicas of topics that the user may not describe. `unlisted` has the brokers of each topic
    /// that is in a log directory but not in the metadata, which includes topics that were just created or deleted.
    pub(super) async fn mark_hidden_replicas(
        self,
        layout: &mut Layout,
        unlisted: &BTreeMap<Arc<str>, Vec<i32>>,
    ) -> Result<(), ClientError> {
        if unlisted.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(unlisted.keys().cloned());
        for (name, topic) in &self.admin.describe_partitions(&names).await?.topics {
            if topic.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
                layout
                    .with_hidden_replicas
                    .extend(unlisted.get(name).into_iter().flatten());
            }
        }
        Ok(())
    }
}

fn setting<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    let entry = entries.iter().find(|it| it.name == key)?;
    entry.value.as_deref().map(str::trim)
}

/// Whether a topic with these settings is tiered, and has a local retention that is shorter than its total retention.
fn skips_uploaded<'a>(value: impl Fn(&'static str) -> Option<&'a str>) -> bool {
    let limit = |key| value(key)?.parse::<i64>().ok().filter(|it| *it >= 0);
    let is_shorter =
        |local, total| limit(local).is_some_and(|it| limit(total).is_none_or(|total| it < total));
    value("remote.storage.enable").is_some_and(|it| it.eq_ignore_ascii_case("true"))
        && (is_shorter("local.retention.ms", "retention.ms")
            || is_shorter("local.retention.bytes", "retention.bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploaded_records_are_skipped_only_with_a_shorter_local_retention() {
        for (settings, expected) in [
            (
                "remote.storage.enable=true local.retention.ms=5 retention.ms=6",
                true,
            ),
            (
                "remote.storage.enable=true local.retention.bytes=0 retention.bytes=-1",
                true,
            ),
            (
                "remote.storage.enable=true local.retention.ms=6 retention.ms=6",
                false,
            ),
            (
                "remote.storage.enable=true local.retention.ms=-2 retention.ms=-1",
                false,
            ),
            (
                "remote.storage.enable=false local.retention.ms=5 retention.ms=6",
                false,
            ),
        ] {
            let pairs = settings.split(' ').filter_map(|it| it.split_once('='));
            let values = BTreeMap::from_iter(pairs);
            assert_eq!(
                skips_uploaded(|key| values.get(key).copied()),
                expected,
                "{settings}"
            );
        }
    }
}
