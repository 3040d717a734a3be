//! [`Site`]: a running cluster of one node, and the reading of its contents.

use std::{collections::BTreeMap, ops::ControlFlow, path::Path, time::Duration};

use ottla_broker::{Broker, EmbeddedCluster};
use ottla_client::{
    Admin, ClientConfig, ConfigResource, Consumer, ConsumerConfig, Decompressor, DescribedTopic,
    Isolation, NewTopic, TopicPartition,
    admin::{OffsetQuery, acls::AclFilter},
};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::TopicId;

use crate::{
    model::{GROUPS, Log, Model, Record, SETTINGS, TIERED, Topic},
    store::Store,
};

pub(crate) const ISOLATION: &str = "share.isolation.level";
const SCRATCH: &str = "_scratch";

pub(crate) fn group(name: &str) -> ConfigResource {
    ConfigResource::new(ConfigResource::GROUP, name)
}

/// Polls until `probe` returns a value. The caller's runtime has the deadline.
pub(crate) async fn eventually<T>(mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let mut polls = tokio::time::interval(Duration::from_millis(20));
    loop {
        polls.tick().await;
        if let Some(value) = probe().await {
            return value;
        }
    }
}

pub(crate) struct Site {
    pub(crate) admin: Admin,
    pub(crate) client: ClientConfig,
    pub(crate) cluster: EmbeddedCluster,
}

impl Site {
    /// Starts a node that uploads, compacts and deletes as soon as it may. Without a directory, it gets a temporary one.
    pub(crate) fn start(store: &Store, directory: Option<&Path>, keeps_deleted: bool) -> Self {
        let mut builder = Broker::builder()
            .set(
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            )
            .set("super.users", "User:ANONYMOUS")
            .set("auto.create.topics.enable", false)
            .set("ottla.journal.bytes", 0)
            .set("ottla.tiering.url", store.url())
            .set("rlmm.config.remote.log.metadata.topic.num.partitions", 1)
            .set("remote.log.manager.task.interval.ms", 30)
            .set("log.initial.task.delay.ms", 0)
            .set("log.retention.check.interval.ms", 50)
            .set("log.cleaner.backoff.ms", 50)
            .set("log.cleaner.min.cleanable.ratio", 0)
            .set("log.index.size.max.bytes", 4096)
            .set("log.segment.delete.delay.ms", 0);
        for (key, value) in store.encryption() {
            builder = builder.set(format!("rsm.config.{key}"), value);
        }
        if keeps_deleted {
            builder = builder.set("ottla.deleted.topic.retention.ms", 3_600_000);
        }
        if let Some(directory) = directory {
            builder = builder.directory(directory);
        }
        let cluster = builder.start().unwrap();
        let client = ClientConfig {
            retry_backoff: Duration::from_millis(10),
            ..ClientConfig::new(cluster.bootstrap_servers()).unwrap()
        };
        Self {
            admin: Admin::new(client.clone()),
            client,
            cluster,
        }
    }

    /// The id of `__remote_log_metadata`. A node without a backup of its own creates it only for a tiered topic.
    pub(crate) async fn catalogue(&self) -> TopicId {
        let find = async || {
            let mut topics = self.admin.list_topics().await.unwrap().into_iter();
            Some(topics.find(|it| it.name == METADATA_TOPIC)?.id)
        };
        if let Some(id) = find().await {
            return id;
        }
        let topic = NewTopic::new(SCRATCH).config(TIERED, "true");
        let mut created = self.admin.create_topics(&[topic]).await.unwrap();
        created.remove(0).result.unwrap();
        let id = eventually(find).await;
        self.delete_topic(SCRATCH).await;
        id
    }

    pub(crate) async fn delete_topic(&self, name: &str) {
        let mut deleted = self.admin.delete_topics(&[name.to_owned()]).await.unwrap();
        deleted.remove(0).result.unwrap();
    }

    /// The topics of the users.
    pub(crate) async fn topics(&self) -> Vec<DescribedTopic> {
        let all = self.admin.list_topics().await.unwrap().into_iter();
        let ids = Vec::from_iter(all.filter(|it| !it.name.starts_with('_')).map(|it| it.id));
        let described = self.admin.describe_topics_by_id(&ids).await.unwrap();
        described.into_iter().map(Result::unwrap).collect()
    }

    pub(crate) async fn offset(&self, name: &TopicPartition, query: OffsetQuery) -> i64 {
        let queries = [(name.clone(), query)];
        let mut found = self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await;
        found.remove(name).unwrap().unwrap().unwrap().offset
    }

    /// Reads everything. No transaction may be open.
    pub(crate) async fn contents(&self) -> Model {
        let mut model = Model::default();
        for described in self.topics().await {
            let settings = self
                .settings(ConfigResource::topic(&described.name), &SETTINGS)
                .await;
            let logs = vec![Log::default(); described.partitions.len()];
            model
                .topics
                .insert(described.name, Topic { settings, logs });
        }
        for name in model.partitions(|_| true) {
            *model.log(&name) = self.log(&name).await;
        }
        for (id, offsets) in self.admin.group_offsets(&GROUPS.map(str::to_owned)).await {
            let offsets = offsets.unwrap().into_iter();
            model
                .offsets
                .extend(offsets.map(|(name, it)| ((id.clone(), name), it.offset)));
            if self.settings(group(&id), &[ISOLATION]).await[ISOLATION] == "read_uncommitted" {
                model.configured_groups.insert(id);
            }
        }
        let acls = self
            .admin
            .describe_acls(&AclFilter::default())
            .await
            .unwrap();
        model
            .readers
            .extend(acls.into_iter().map(|it| (it.resource_name, it.principal)));
        model
    }

    async fn settings(&self, resource: ConfigResource, keys: &[&str]) -> BTreeMap<String, String> {
        let mut found = self.admin.describe_config_keys(&[resource], keys).await;
        let entries = found.remove(0).unwrap().into_iter();
        entries.map(|it| (it.name, it.value.unwrap())).collect()
    }

    async fn log(&self, name: &TopicPartition) -> Log {
        let start = self.offset(name, OffsetQuery::Earliest).await;
        let end = self.offset(name, OffsetQuery::Latest).await;
        let config = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            fetch_max_wait: Duration::from_millis(20),
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(self.client.clone(), config);
        consumer.assign([name.clone()]);
        consumer.seek(name, start);
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        let mut records = BTreeMap::new();
        while consumer.position(name) < Some(end) {
            for batches in consumer.poll(Duration::from_millis(20)).await.unwrap() {
                let read = batches.for_each(&mut Decompressor::new(), |consumed| {
                    let it = consumed.record;
                    let (key, value) = (text(it.key.unwrap()), it.value.map(text));
                    records.insert(
                        it.offset.0,
                        Record {
                            timestamp: it.timestamp,
                            key,
                            value,
                        },
                    );
                    ControlFlow::Continue(())
                });
                read.unwrap();
            }
        }
        consumer.close().await;
        Log { start, records }
    }
}
