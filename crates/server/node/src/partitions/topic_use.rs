//! When clients have last written and read each topic on this broker.
//!
//! A tool takes the latest time among the brokers of a topic. A broker also tells it from when on its record is complete,
//! so that a topic never looks unused for lack of knowledge.
//!
//! U1  a topic's record starts again when any of its replicas moves, since the broker that is left takes its record along
//! U2  the records outlast only a clean shutdown, and a start within [`MAX_DOWNTIME_MS`]. Otherwise the stored times are
//!     kept, but later ones may be missing
//! U3  the records also start again if the metadata shows that the broker has run since that shutdown, so that the file is
//!     from an older copy of the directory

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_metadata::{
    Image,
    state::{ConfigKind, Topic, TopicChanges},
};
use ottla_protocol::broker::use_report;
use ottla_storage::broker::directory::inventory::topic_use::{StoredUse, TopicUse};
use ottla_types::{
    BrokerEpoch, BrokerId, Saturate, TopicId, Uuid, WallMs,
    cluster_mirror::{MirrorState, STATE},
    system_topics::{OWNER, RESTORE_IN_PROGRESS, RESTORE_SOURCE, SystemTopic},
};
use parking_lot::Mutex;

use super::{Component, counters::TopicCounters};
use crate::context::has_metadata;

/// After a longer stop, the clients may have had no chance to use a topic, or the directory may be an old copy.
const MAX_DOWNTIME_MS: i64 = 3_600_000;
/// The file is written when a time has advanced this far beyond the stored one.
const STORE_STEP_MS: i64 = 600_000;

#[derive(Debug, Default)]
pub(crate) struct TopicUses(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The topics with a replica on this broker.
    topics: BTreeMap<TopicId, Record>,
    /// The stored topics that no image has had yet.
    stored: BTreeMap<TopicId, TopicUse>,
    /// The epoch of the broker when it wrote the file at its shutdown.
    stopped_in: Option<BrokerEpoch>,
}

#[derive(Debug)]
struct Record {
    /// Its `times` are those in the file.
    stored: TopicUse,
    counters: Arc<TopicCounters>,
}

/// The stored topics, as they hold at the start (U2).
fn resumed(
    file: StoredUse,
    previous: Option<BrokerEpoch>,
    now: WallMs,
) -> BTreeMap<TopicId, TopicUse> {
    let is_complete = file.stopped_in.is_some()
        && file.stopped_in == previous
        && (0..=MAX_DOWNTIME_MS).contains(&now.0.saturating_sub(file.time.0));
    let mut topics = file.topics;
    for topic in topics.values_mut().filter(|_| !is_complete) {
        (topic.since, topic.is_since_creation) = (now, false);
    }
    topics
}

/// A checksum of the brokers of each partition, in any order.
fn placement(topic: &Topic) -> u32 {
    let mut bytes = Vec::new();
    for (_, partition) in topic.partitions.iter() {
        let mut brokers = partition.replicas.clone();
        brokers.sort_unstable();
        brokers.push(BrokerId::NONE);
        bytes.extend(brokers.iter().flat_map(|it| it.0.to_be_bytes()));
    }
    ottla_records::crc32c(&bytes)
}

fn brokers(topic: &Topic) -> impl Iterator<Item = BrokerId> {
    (topic.partitions.iter()).flat_map(|(_, it)| it.replicas.iter().copied())
}

fn is_of_service(image: &Image, topic: &str) -> bool {
    let value = |key| image.configs().value(ConfigKind::TOPIC, topic, key);
    let is_on = |key| value(key).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
    SystemTopic::named(topic).is_some()
        || SystemTopic::of(topic, value(OWNER)).is_some()
        || value(STATE).is_some_and(|it| MirrorState::named(it).is_copy())
        || is_on(RESTORE_IN_PROGRESS)
        || ottla_metadata::delivery::delays(image, topic).is_some()
        || is_on("errors.deadletterqueue.group.enable")
}

impl Component<'_, TopicUses> {
    /// Starts and ends the records of topics, before `image` replaces `old`.
    pub(crate) fn follow_use(
        &self,
        now: WallMs,
        old: &Image,
        image: &Image,
        changes: &TopicChanges,
    ) {
        let own = self.hosted.context.node_id();
        let registration = old.cluster().broker(own);
        let is_running =
            registration.is_some_and(|it| it.epoch == self.hosted.context.broker_epoch());
        let mut state = self.own.0.lock();
        if is_running {
            state.stored.clear();
        } else if !has_metadata(old)
            && let Some(file) = self.hosted.directories.take_stored_use()
        {
            state.stopped_in = file.stopped_in;
            state.stored = resumed(file, self.hosted.directories.previous_epoch(), now);
        }
        let last_run = image.cluster().previous_epoch(own);
        if state
            .stopped_in
            .take_if(|it| Some(*it) < last_run)
            .is_some()
        {
            state.start_again(now);
        }
        for topic in &changes.removed {
            state.topics.remove(&topic.id);
        }
        for changed in changes.changed.chunk_by(|a, b| a.0.id == b.0.id) {
            let topic = &changed[0].0;
            let before = old.topics().by_id(topic.id);
            let has_moved = |(_, index): &(_, _)| {
                let replicas = |topic: &Topic| Some(topic.partition(*index)?.replicas.clone());
                before.and_then(|it| replicas(it)) != replicas(topic)
            };
            if state.topics.contains_key(&topic.id) && !changed.iter().any(has_moved) {
                continue;
            }
            let known = state.topics.remove(&topic.id).map(|it| it.current());
            let known = known.or_else(|| state.stored.remove(&topic.id));
            if !brokers(topic).any(|it| it == own) {
                continue;
            }
            // An undeleted topic returns with its records.
            let origin = image
                .configs()
                .value(ConfigKind::TOPIC, &topic.name, RESTORE_SOURCE);
            let is_new = before.is_none()
                && origin.is_none()
                && topic
                    .partitions
                    .iter()
                    .all(|(_, it)| it.leader_epoch.0 == 0);
            let fresh = TopicUse {
                placement: placement(topic),
                since: now,
                is_since_creation: is_running && is_new,
                times: known.map(|it| it.times).unwrap_or_default(),
            };
            let stored = known
                .filter(|it| it.placement == fresh.placement)
                .unwrap_or(fresh);
            let counters = self.hosted.counters.of_topic(topic.id);
            counters.raise_times(stored.times);
            state.topics.insert(topic.id, Record { stored, counters });
        }
    }

    /// Writes the records if `directory` is the one that holds them, and a time has advanced by [`STORE_STEP_MS`]. A failure is logged.
    pub(crate) fn store_use(&self, now: WallMs, directory: Uuid) {
        if self
            .hosted
            .directories
            .directory_of_use()
            .is_some_and(|it| it.id() == directory)
        {
            let mut state = self.own.0.lock();
            if state.topics.values().any(Record::is_due) {
                let file = state.file(now, None);
                drop(state);
                self.hosted.directories.store_use(&file);
            }
        }
    }

    /// Writes the records after the last client has gone. A failure is logged.
    pub(crate) fn store_last_use(&self, now: WallMs) {
        let epoch = Some(self.hosted.context.broker_epoch()).filter(|it| *it != BrokerEpoch::NONE);
        let file = self.own.0.lock().file(now, epoch);
        if !file.topics.is_empty() {
            self.hosted.directories.store_use(&file);
        }
    }

    /// The record of `topic`; `None` if this broker has no replica of it.
    pub(crate) fn use_of(
        &self,
        now: WallMs,
        image: &Image,
        topic: &Topic,
    ) -> Option<use_report::TopicUse> {
        let known = self.own.0.lock().topics.get(&topic.id)?.current();
        let age = |time: WallMs| -> u64 { now.0.saturating_sub(time.0).saturate() };
        let [written_ms, read_ms] = known.times.map(|it| (it.0 > 0).then(|| age(it)));
        Some(use_report::TopicUse {
            id: topic.id,
            brokers: BTreeSet::from_iter(brokers(topic)).into_iter().collect(),
            known_ms: age(known.since),
            is_since_creation: known.is_since_creation,
            is_of_service: is_of_service(image, &topic.name),
            written_ms,
            read_ms,
        })
    }
}

impl State {
    /// Keeps the times, but no longer claims that they are the latest (U3).
    fn start_again(&mut self, now: WallMs) {
        let hosted = self.topics.values_mut().map(|it| &mut it.stored);
        for topic in hosted.chain(self.stored.values_mut()) {
            (topic.since, topic.is_since_creation) = (now, false);
        }
    }

    fn file(&mut self, time: WallMs, stopped_in: Option<BrokerEpoch>) -> StoredUse {
        let topics = self.topics.iter_mut().map(|(id, record)| {
            record.stored = record.current();
            (*id, record.stored)
        });
        StoredUse {
            time,
            stopped_in,
            topics: topics.collect(),
        }
    }
}

impl Record {
    fn current(&self) -> TopicUse {
        TopicUse {
            times: self.counters.times(),
            ..self.stored
        }
    }

    fn is_due(&self) -> bool {
        let mut times = self.counters.times().into_iter().zip(self.stored.times);
        times.any(|(now, stored)| now.0.saturating_sub(stored.0) >= STORE_STEP_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_short_and_clean_stop_keeps_a_record_complete() {
        let topic = TopicUse {
            since: WallMs(5),
            is_since_creation: true,
            times: [WallMs(6), WallMs(7)],
            ..TopicUse::default()
        };
        let is_kept = |stopped_in: Option<i64>, marker: Option<i64>, downtime: i64| {
            let file = StoredUse {
                time: WallMs(100),
                stopped_in: stopped_in.map(BrokerEpoch),
                topics: [(Uuid::ZERO, topic)].into(),
            };
            let now = WallMs(100 + downtime);
            let found = resumed(file, marker.map(BrokerEpoch), now)[&Uuid::ZERO];
            assert_eq!(found.times, topic.times);
            assert!(found == topic || (found.since, found.is_since_creation) == (now, false));
            found == topic
        };
        assert!(is_kept(Some(3), Some(3), MAX_DOWNTIME_MS));
        assert!(!is_kept(Some(3), Some(3), MAX_DOWNTIME_MS + 1));
        assert!(!is_kept(Some(3), Some(3), -1));
        // Apache Kafka or an earlier release has run in between.
        assert!(!is_kept(Some(3), Some(9), 0));
        assert!(
            !is_kept(Some(3), None, 0) && !is_kept(None, None, 0) && !is_kept(None, Some(3), 0)
        );
    }
}
