//! Discovery: the source topics that a flow copies, and the state of their remote topics.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{ClientError, TopicMetadata, Uuid};
use tokio::sync::watch;

use super::{
    MirroredTopic, Shared,
    failures::{Errors, Failures},
    loops,
    ownership::{self, Objection},
    remote::{self, Wanted},
    schedule::Schedule,
};
use crate::config::Flow;

/// The longest time for which a process does not notice that a missing remote topic has been created.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// The number of retries during which the target's metadata may still lack a change that was made.
const PROPAGATION_RETRIES: u32 = 5;

/// Publishes the topics to copy. While this process owns slot 0, it also creates remote topics and partitions.
pub(super) async fn run(shared: &Shared, mut is_owner: watch::Receiver<bool>) {
    let Shared { context, .. } = shared;
    let flow = &context.flow;
    let mut source_retry = context.retry(format!("Listing the topics of {}", flow.source.name));
    let mut target_retry = context.retry(format!("Looking up topics on {}", flow.target.name));
    let mut failures = Failures::new(&context.status, "Mirroring the topic");
    let mut schedule = Schedule::new(flow.topics.refresh).with_longest_pause(LONGEST_PAUSE);
    let mut known = Known::default();
    let mut was_idle = false;
    let mut has_new_id = false;
    loop {
        let is_full = schedule.take_due();
        if is_full || known.is_source_incomplete {
            let list = || shared.source.describe_all_partitions();
            known.select(shared, &source_retry.until_ok(list).await.topics);
            let is_idle = known.selects_nothing(flow);
            if is_idle && !was_idle {
                let next = flow.topics.refresh.map_or_else(
                    || "Topics are looked up only at the start".to_owned(),
                    |it| format!("New topics are looked up every {} s", it.as_secs()),
                );
                tracing::warn!(
                    "[{flow}] No topic on {} is selected. Check topics, topics.exclude and the permission to describe \
                     topics. {next}",
                    flow.source.name
                );
            }
            was_idle = is_idle;
        }
        let names = known.remote_names(std::mem::take(&mut has_new_id) || is_full);
        let describe = || shared.target.describe_partitions(&names);
        let mut errors = known.learn(&target_retry.until_ok(describe).await.topics);
        known.drop_own_copies();
        known.check_owners(shared, is_full, &mut errors).await;
        known.publish(shared);

        let mut wanted = known.wanted();
        let is_finished = wanted.is_empty()
            && !known.is_source_incomplete
            && known.topics.values().all(|it| it.is_cleared);
        if *is_owner.borrow_and_update() {
            wanted.retain(|it| !errors.contains_key(&it.source));
            let is_recent = schedule.retries() < PROPAGATION_RETRIES;
            errors.extend(remote::provide(shared, &wanted, is_recent).await);
        }
        errors.extend(known.refused.clone());
        failures.set(&errors);

        tokio::select! {
            () = schedule.wait(is_finished) => {}
            () = context.new_remote_id.notified() => has_new_id = true,
            Ok(()) = is_owner.changed() => {
                // The previous owner may have left work that this process has not seen yet.
                if flow.topics.refresh.is_some() {
                    known.is_source_incomplete = true;
                }
            }
        }
    }
}

/// The topics as the last responses described them.
#[derive(Debug, Default)]
struct Known {
    /// The selected source topics.
    topics: BTreeMap<Arc<str>, Topic>,
    /// The source topics that the filters select, but whose copies would loop or overwrite state of the target.
    refused: Errors,
    is_source_incomplete: bool,
}

#[derive(Debug)]
struct Topic {
    id: Uuid,
    partitions: i32,
    remote: Arc<str>,
    remote_id: Uuid,
    /// 0 if the remote topic does not exist.
    remote_partitions: i32,
    /// Whether the remote topic exists, and is known to hold no state of the target.
    is_cleared: bool,
}

impl Known {
    /// Replaces the source topics with those of `listed` that the flow copies.
    fn select(&mut self, shared: &Shared, listed: &BTreeMap<Arc<str>, TopicMetadata>) {
        let flow = &shared.context.flow;
        let mut before = std::mem::take(self).topics;
        for (name, found) in listed {
            if found.is_internal || !flow.copies(name) {
                continue;
            }
            if let Some(route) = loops::route_back(flow, &shared.context.enabled_flows, name) {
                let error = format!(
                    "Its records would loop on the route {route}. Exclude the topic from one of these flows, or use \
                     DefaultReplicationPolicy with one separator for all of them."
                );
                self.refused.insert(Arc::clone(name), error);
                continue;
            }
            let old = before.remove(name);
            if found.partitions.is_empty() {
                self.is_source_incomplete = true;
                self.topics.extend(old.map(|old| (Arc::clone(name), old)));
                continue;
            }
            let topic = Topic {
                id: found.id,
                partitions: count(found),
                ..old.unwrap_or_else(|| Topic {
                    id: Uuid::ZERO,
                    partitions: 0,
                    remote: flow.remote_topic(name).into(),
                    remote_id: Uuid::ZERO,
                    remote_partitions: 0,
                    is_cleared: false,
                })
            };
            self.topics.insert(Arc::clone(name), topic);
        }
        for name in before.keys().filter(|it| !listed.contains_key(*it)) {
            tracing::warn!(
                "[{flow}] {} no longer lists the topic {name}: it was deleted, or the mirror's user may not describe \
                 it. It is not copied, and does not count towards the lag.",
                flow.source.name
            );
        }
    }

    /// Whether the source has no topic to copy, apart from heartbeats that the filters do not select.
    fn selects_nothing(&self, flow: &Flow) -> bool {
        let mut names = self.topics.keys().chain(self.refused.keys());
        !self.is_source_incomplete && !names.any(|it| flow.topics.filter.accepts(it))
    }

    /// The names of all remote topics, or of those that lack partitions.
    fn remote_names(&self, all: bool) -> Vec<Arc<str>> {
        let topics = self.topics.values();
        let asked = topics.filter(|it| all || it.remote_partitions < it.partitions);
        asked.map(|it| Arc::clone(&it.remote)).collect()
    }

    /// Takes in the target's description of remote topics, and returns the errors that retries do not cure.
    fn learn(&mut self, described: &BTreeMap<Arc<str>, TopicMetadata>) -> Errors {
        let mut errors = Errors::new();
        for (name, topic) in &mut self.topics {
            let Some(found) = described.get(&topic.remote) else {
                continue;
            };
            topic.is_cleared &= topic.remote_id == found.id && count(found) > 0;
            (topic.remote_id, topic.remote_partitions) = (found.id, count(found));
            if !found.error.is_none() && !found.error.is_retriable() {
                let error = ClientError::api(found.error);
                errors.insert(Arc::clone(name), remote::explain(&topic.remote, &error));
            }
        }
        errors
    }

    /// Drops the source topics that are remote topics of this flow, as when both aliases name one cluster.
    fn drop_own_copies(&mut self) {
        let ids = self.topics.values().map(|it| it.remote_id);
        let remote_ids: BTreeSet<_> = ids.filter(|id| *id != Uuid::ZERO).collect();
        let is_copy = |_: &Arc<str>, topic: &mut Topic| remote_ids.contains(&topic.id);
        for (name, topic) in self.topics.extract_if(.., is_copy) {
            if topic.remote == name {
                let error = "It would be copied into itself: the source and the target are the same cluster.";
                self.refused.insert(name, error.to_owned());
            }
        }
    }

    /// Checks the owners of all existing remote topics, or of the new ones. A failed check does not stop a running copy.
    async fn check_owners(&mut self, shared: &Shared, all: bool, errors: &mut Errors) {
        let due = self
            .topics
            .iter()
            .filter(|(_, it)| it.remote_partitions > 0 && (all || !it.is_cleared));
        let due = Vec::from_iter(due.map(|(name, it)| (Arc::clone(name), Arc::clone(&it.remote))));
        for (name, result) in ownership::check(shared, &due).await {
            let Some(topic) = self.topics.get_mut(&name) else {
                continue;
            };
            match result {
                Ok(()) => topic.is_cleared = true,
                Err(objection @ Objection::Owned(_)) => {
                    self.refused
                        .insert(Arc::clone(&name), objection.explain(&topic.remote));
                    self.topics.remove(&name);
                }
                Err(objection) => drop(errors.insert(name, objection.explain(&topic.remote))),
            }
        }
    }

    fn publish(&self, shared: &Shared) {
        let ready = self.topics.iter().filter(|it| it.1.is_cleared);
        let ready = ready.map(|(name, topic)| {
            let mirrored = MirroredTopic {
                remote: Arc::clone(&topic.remote),
                remote_id: topic.remote_id,
                partitions: topic.partitions.min(topic.remote_partitions),
                hazard: None,
            };
            (Arc::clone(name), mirrored)
        });
        let ready = Arc::new(ready.collect());
        shared.topics.send_if_modified(|published| {
            let is_new = *published != ready;
            *published = ready;
            is_new
        });
    }

    /// The remote topics that are missing or lack partitions.
    fn wanted(&self) -> Vec<Wanted> {
        let topics = self.topics.iter();
        let lacking = topics.filter(|(_, it)| it.remote_partitions < it.partitions);
        let wanted = lacking.map(|(name, topic)| Wanted {
            source: Arc::clone(name),
            remote: Arc::clone(&topic.remote),
            partitions: topic.partitions,
            exists: topic.remote_partitions > 0,
        });
        wanted.collect()
    }
}

fn count(topic: &TopicMetadata) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::MirrorConfig;

    #[test]
    fn heartbeats_do_not_hide_that_the_filter_selects_nothing() {
        let file = "clusters=A,B\nbootstrap.servers=127.0.0.1:1\nA->B.enabled=true\ntopics=orders";
        let config = MirrorConfig::parse(file).unwrap();
        let mut known = Known::default();
        for (name, expected) in [("heartbeats", true), ("orders", false)] {
            let topic = Topic {
                id: Uuid::ZERO,
                partitions: 1,
                remote: name.into(),
                remote_id: Uuid::ZERO,
                remote_partitions: 0,
                is_cleared: false,
            };
            known.topics.insert(name.into(), topic);
            assert_eq!(known.selects_nothing(&config.flows()[0]), expected);
        }
    }
}
