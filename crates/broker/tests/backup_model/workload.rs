//! [`Workload`]: random changes by clients, each applied to a cluster and to its model.

use std::{
    collections::BTreeMap,
    time::{Duration, UNIX_EPOCH},
};

use ottla_client::{
    AlterConfig, ConfigResource, GroupMetadata, NewPartitions, NewTopic, OffsetAndMetadata,
    ProduceRecord, Producer, ProducerConfig, TopicPartition, TransactionConfig,
    admin::{
        OffsetQuery,
        acls::{Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType},
        groups::CommittedOffset,
    },
};
use ottla_operations::deleted::{self, Selector};
use ottla_types::SplitMix64;

use crate::{
    model::{GROUPS, Log, Model, POLICY, Record, SETTINGS, TIERED, Topic},
    site::{ISOLATION, Site, eventually, group},
};

const NAMES: [&str; 4] = ["a", "b", "c", "d"];
/// The cleanup policy, and whether the topic is tiered.
pub(crate) const KINDS: [(&str, bool); 3] =
    [("delete", true), ("compact", false), ("delete", false)];

pub(crate) fn now() -> i64 {
    UNIX_EPOCH
        .elapsed()
        .unwrap()
        .as_millis()
        .try_into()
        .unwrap()
}

/// A millisecond that begins after this call and ends before its return.
pub(crate) async fn instant() -> i64 {
    let (time, mut polls) = (now() + 1, tokio::time::interval(Duration::from_millis(1)));
    while now() <= time {
        polls.tick().await;
    }
    time
}

/// The changes of an open transaction.
#[derive(Default)]
struct Pending {
    records: Vec<(TopicPartition, i64, Record)>,
    offsets: Vec<((String, TopicPartition), i64)>,
}

/// The part of the model that a deletion has removed.
pub(crate) struct Deleted {
    pub(crate) selector: Selector,
    topic: Topic,
    offsets: Vec<((String, TopicPartition), i64)>,
}

pub(crate) struct Workload {
    pub(crate) site: Site,
    pub(crate) model: Model,
    /// The model after each change, by its time. If this is kept, records have the time of their writing.
    pub(crate) timeline: Option<BTreeMap<i64, Model>>,
    random: SplitMix64,
    /// The producers, by the name of their group.
    producers: BTreeMap<&'static str, Producer>,
    open: BTreeMap<&'static str, Pending>,
}

impl Workload {
    pub(crate) fn new(site: Site, model: Model, seed: u64) -> Self {
        Self {
            site,
            model,
            timeline: None,
            random: SplitMix64::new(seed),
            producers: BTreeMap::new(),
            open: BTreeMap::new(),
        }
    }

    pub(crate) fn note(&mut self, time: i64) {
        if let Some(timeline) = &mut self.timeline {
            timeline.insert(time, self.model.clone());
        }
    }

    pub(crate) fn below(&mut self, end: i64) -> i64 {
        self.random.below(end.cast_unsigned()).cast_signed()
    }

    pub(crate) fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        let index = self.below(items.len().max(1).try_into().unwrap());
        items.get(usize::try_from(index).unwrap()).cloned()
    }

    fn partition(&mut self, wanted: impl Fn(&Topic) -> bool) -> Option<TopicPartition> {
        self.pick(&self.model.partitions(wanted))
    }

    fn offset_in(&mut self, name: &TopicPartition) -> i64 {
        let log = self.model.log(name);
        let (start, end) = (log.start, log.end());
        start + self.below(end - start + 1)
    }

    /// Creates a topic under the first free name, which a deleted topic may have had.
    pub(crate) async fn create_topic(&mut self, (policy, is_tiered): (&str, bool)) {
        let Some(name) = NAMES
            .into_iter()
            .find(|it| !self.model.topics.contains_key(*it))
        else {
            return;
        };
        let values = [policy.to_owned(), is_tiered.to_string(), "10000".to_owned()];
        let settings = BTreeMap::from_iter(SETTINGS.map(str::to_owned).into_iter().zip(values));
        let count = self.pick(&[1_u8, 2]).unwrap();
        let mut new = NewTopic::new(name)
            .partitions(count.into())
            .config("internal.segment.bytes", "400")
            .config("local.retention.bytes", self.pick(&["1", "-2"]).unwrap())
            .config(
                "delete.retention.ms",
                self.pick(&["0", "86400000"]).unwrap(),
            );
        for (key, value) in &settings {
            new = new.config(key, value);
        }
        self.site
            .admin
            .create_topics(&[new])
            .await
            .unwrap()
            .remove(0)
            .result
            .unwrap();
        let logs = vec![Log::default(); count.into()];
        self.model
            .topics
            .insert(name.to_owned(), Topic { settings, logs });
    }

    /// Deletes a topic, unless it is the last one.
    pub(crate) async fn delete_topic(&mut self) -> Option<Deleted> {
        if self.model.topics.len() == 1 {
            return None;
        }
        self.close_producers().await;
        let name = self.partition(|_| true).unwrap().topic.to_string();
        let mut described = self.site.topics().await.into_iter();
        let id = described.find(|it| it.name == name).unwrap().id;
        self.site.delete_topic(&name).await;
        let offsets = self
            .model
            .offsets
            .extract_if(.., |(_, it), _| *it.topic == *name);
        Some(Deleted {
            offsets: offsets.collect(),
            topic: self.model.topics.remove(&name).unwrap(),
            selector: Selector { name, id: Some(id) },
        })
    }

    /// Brings a topic back. If its name is taken, it gets a free one, unless it is tiered.
    pub(crate) async fn undelete(&mut self, deleted: Deleted) {
        let Deleted {
            selector,
            topic,
            offsets,
        } = deleted;
        let others = NAMES.into_iter().filter(|_| !topic.is_tiered());
        let mut names = [&*selector.name].into_iter().chain(others);
        let Some(name) = names.find(|it| !self.model.topics.contains_key(*it)) else {
            return;
        };
        let options = deleted::Options {
            new_name: (name != selector.name).then(|| name.to_owned()),
            skips_acls: true,
            keeps_retention: true,
            name_field: None,
        };
        let admin = &self.site.admin;
        let plan = deleted::Plan::make(admin, &selector, &options).await;
        let result = plan.unwrap().run(admin, &[]).await.unwrap();
        assert!(result.unknown.is_empty(), "{result:?}");
        self.model.topics.insert(name.to_owned(), topic);
        for ((group, old), offset) in offsets {
            let partition = TopicPartition::new(name, old.partition);
            self.model.offsets.insert((group, partition), offset);
        }
    }

    /// Adds a partition, changes a limit, or turns on tiering or compaction.
    pub(crate) async fn change_topic(&mut self) {
        let name = self.partition(|_| true).unwrap().topic;
        let (choice, limit) = (self.below(4), 10_000 + self.below(1000));
        let topic = self.model.topics.get_mut(&*name).unwrap();
        let is_plain = !topic.is_compacted() && !topic.is_tiered();
        let (key, value) = match choice {
            0 => {
                topic.logs.push(Log::default());
                let total = topic.logs.len().try_into().unwrap();
                let more = NewPartitions {
                    topic: name.to_string(),
                    total,
                    assignments: None,
                };
                self.site
                    .admin
                    .create_partitions(&[more])
                    .await
                    .unwrap()
                    .remove(0)
                    .result
                    .unwrap();
                return;
            }
            1 if is_plain => (TIERED, "true".to_owned()),
            2 if is_plain => (POLICY, "compact".to_owned()),
            _ => ("max.message.bytes", limit.to_string()),
        };
        topic.settings.insert(key.to_owned(), value.clone());
        self.configure(&name, key, &value).await;
    }

    async fn configure(&self, topic: &str, key: &str, value: &str) {
        let (topic, change) = (ConfigResource::topic(topic), AlterConfig::set(key, value));
        self.site
            .admin
            .alter_configs(&topic, &[change])
            .await
            .unwrap();
    }

    /// Adds an ACL or removes all, and flips a setting of a group.
    pub(crate) async fn change_access(&mut self) {
        let (topic, id) = (self.pick(&NAMES).unwrap(), self.pick(&GROUPS).unwrap());
        let user = format!("User:{}", self.below(2));
        let (admin, model) = (&self.site.admin, &mut self.model);
        if model.readers.len() < 2 {
            let resource = (ResourceType::TOPIC, topic, PatternType::LITERAL);
            let acl = Acl::new(
                resource,
                (&user, "*"),
                AclOperation::READ,
                Permission::ALLOW,
            );
            admin.create_acls(&[acl]).await.unwrap().remove(0).unwrap();
            model.readers.insert((topic.to_owned(), user));
        } else {
            admin
                .delete_acls(&[AclFilter::default()])
                .await
                .unwrap()
                .remove(0)
                .unwrap();
            model.readers.clear();
        }
        let change = if model.configured_groups.remove(id) {
            AlterConfig::delete(ISOLATION)
        } else {
            model.configured_groups.insert(id.to_owned());
            AlterConfig::set(ISOLATION, "read_uncommitted")
        };
        admin.alter_configs(&group(id), &[change]).await.unwrap();
    }

    pub(crate) async fn delete_records(&mut self) {
        if let Some(name) = self.partition(|it| !it.is_compacted()) {
            let start = self.offset_in(&name);
            let mut results = self
                .site
                .admin
                .delete_records(&[(name.clone(), start)])
                .await;
            results.remove(&name).unwrap().unwrap();
            self.advance(&name, start);
        }
    }

    /// Shortens the retention of a topic until all its records are gone.
    pub(crate) async fn expire(&mut self) {
        let Some(chosen) = self.partition(|it| !it.is_compacted()) else {
            return;
        };
        self.close_producers().await;
        self.configure(&chosen.topic, "retention.ms", "1").await;
        let partitions = self.model.partitions(|_| true);
        for name in partitions.iter().filter(|it| it.topic == chosen.topic) {
            let start = eventually(async || {
                let start = self.site.offset(name, OffsetQuery::Earliest).await;
                (start == self.site.offset(name, OffsetQuery::Latest).await).then_some(start)
            });
            let start = start.await;
            self.advance(name, start);
        }
        self.configure(&chosen.topic, "retention.ms", "-1").await;
    }

    fn advance(&mut self, name: &TopicPartition, start: i64) {
        let log = self.model.log(name);
        (log.start, log.records) = (start, log.records.split_off(&start));
    }

    async fn connect(&self, id: &str) -> Producer {
        let config = ProducerConfig {
            linger: Duration::ZERO,
            ..ProducerConfig::default()
        };
        let client = self.site.client.clone();
        if id == "plain" {
            return Producer::new(client, config);
        }
        let mut transactions = TransactionConfig::new(id);
        transactions.allow_version_2 = id == "version-2";
        transactions.timeout = Duration::from_mins(10);
        let producer = Producer::transactional(client, config, transactions).unwrap();
        producer.init_transactions().await.unwrap();
        producer
    }

    /// Writes records and a group offset. A transaction may stay open.
    pub(crate) async fn write(&mut self) {
        let id = self.pick(&GROUPS).unwrap();
        let producer = match self.producers.remove(id) {
            Some(producer) => producer,
            None => self.connect(id).await,
        };
        if id != "plain" && !self.open.contains_key(id) {
            producer.begin_transaction().unwrap();
        }
        let mut pending = self.open.remove(id).unwrap_or_default();
        for _ in 0..=self.below(12) {
            let name = self.partition(|_| true).unwrap();
            let record = Record {
                timestamp: match self.timeline {
                    Some(_) => instant().await,
                    None => now() - self.below(3_600_000),
                },
                key: self.below(3).to_string(),
                value: (self.below(5) > 0).then(|| self.below(1 << 30).to_string()),
            };
            let sent = ProduceRecord {
                topic: &name.topic,
                partition: Some(name.partition.0),
                timestamp: Some(record.timestamp),
                key: Some(record.key.as_bytes()),
                value: record.value.as_deref().map(str::as_bytes),
                ..ProduceRecord::default()
            };
            let written = producer.send(&sent).await.unwrap().wait().await.unwrap();
            let time = record.timestamp;
            pending.records.push((name, written.offset, record));
            if id == "plain" {
                self.apply(std::mem::take(&mut pending));
                self.note(time);
            }
        }
        let name = self.partition(|_| true).unwrap();
        let offset = self.offset_in(&name);
        pending
            .offsets
            .push(((id.to_owned(), name.clone()), offset));
        if id == "plain" {
            let offsets = [(name, CommittedOffset::new(offset))].into();
            let results = self
                .site
                .admin
                .alter_group_offsets(id, &offsets)
                .await
                .unwrap();
            results.into_values().for_each(Result::unwrap);
            self.apply(pending);
        } else {
            let offsets = [(name, OffsetAndMetadata::new(offset))].into();
            producer
                .send_offsets_to_transaction(&offsets, &GroupMetadata::new(id))
                .await
                .unwrap();
            self.open.insert(id, pending);
        }
        self.producers.insert(id, producer);
        if self.below(3) > 0 {
            self.end_transaction(id).await;
        }
    }

    async fn end_transaction(&mut self, id: &str) {
        match self.open.remove(id) {
            Some(pending) if self.below(4) > 0 => {
                self.producers[id].commit_transaction().await.unwrap();
                self.apply(pending);
            }
            Some(_) => self.producers[id].abort_transaction().await.unwrap(),
            None => return,
        }
        if self.timeline.is_some() {
            self.close_producer(id).await;
            self.note(instant().await);
        }
    }

    fn apply(&mut self, pending: Pending) {
        self.model.offsets.extend(pending.offsets);
        for (name, offset, record) in pending.records {
            let log = self.model.log(&name);
            log.records
                .extend((offset >= log.start).then_some((offset, record)));
        }
    }

    /// Ends all transactions, and waits for their markers.
    pub(crate) async fn close_producers(&mut self) {
        for id in GROUPS {
            self.end_transaction(id).await;
            self.close_producer(id).await;
        }
    }

    async fn close_producer(&mut self, id: &str) {
        if let Some(producer) = self.producers.remove(id) {
            producer.close().await;
            // A successor is initialized only when the markers are written.
            self.connect(id).await.close().await;
        }
    }
}
