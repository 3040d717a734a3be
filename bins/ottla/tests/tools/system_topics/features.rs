//! A cluster on which every feature with a system topic has state, and the check that this state survives.

use ottla_broker::{Broker, Topic};
use ottla_client::{ProduceRecord, Producer, ProducerConfig, TransactionConfig};
use ottla_test_wait::block_on;
use ottla_types::system_topics::{
    Identity, OWNER, Protection, REGISTRY_COPY, SYSTEM_TOPICS, SystemTopic,
};
use tempfile::{NamedTempFile, TempDir};

use super::site::{Site, tiered};

pub(super) struct Features {
    pub(super) site: Site,
    /// The source of a mirror and of a link.
    source: Site,
    /// The schema id of each round. A round also adds one record to each topic.
    ids: Vec<i64>,
    /// The coordinators' state after the last round.
    coordinated: Option<[String; 3]>,
    _bucket: TempDir,
}

/// A topic that the brokers' defaults do not affect.
fn kept(name: &str) -> Topic {
    Topic::new(name, 1)
        .set("cleanup.policy", "delete")
        .set("retention.ms", -1)
        .set("retention.bytes", -1)
}

impl Features {
    pub(super) fn start() -> Self {
        let bucket = TempDir::new().unwrap();
        let cold = kept("cold")
            .set("remote.storage.enable", true)
            .set("local.retention.ms", 1);
        let mut builder = tiered(Broker::builder(), bucket.path())
            .set("ottla.schema.registry.topic", "renamed")
            .topic_with(cold)
            .topic_with(kept("paid"))
            .topic_with(
                Topic::new("copy", 1)
                    .set(OWNER, REGISTRY_COPY)
                    .set("cleanup.policy", "compact"),
            );
        for row in SYSTEM_TOPICS {
            if let (Identity::Name(name), Protection::Disposable) = (row.identity, row.protection) {
                builder = builder.topic(name, 1);
            }
        }
        let mut features = Self {
            site: Site::start(builder),
            source: Site::start(Broker::builder().topic_with(kept("far"))),
            ids: Vec::new(),
            coordinated: None,
            _bucket: bucket,
        };
        let source = features.source.cluster.bootstrap_servers();
        let file = NamedTempFile::new().unwrap();
        let settings = format!(
            "bootstrap.servers={source}\ntopics.include=far\ntopics.exclude=_schemas\ngroups.include=none\nsync.interval.ms=500"
        );
        std::fs::write(&file, settings).unwrap();
        features.site.ok(&format!(
            "cluster-mirrors --mirror dr --create --mirror-config {}",
            file.path().display()
        ));
        features.use_all();
        features
    }

    /// The system topics of the cluster, which cover all rows of the table.
    pub(super) fn system_topics(&self) -> Vec<(String, &'static SystemTopic)> {
        let list = self.site.ok("topics --list");
        let names = Vec::from_iter(list.lines());
        let rows = self.site.admin(async |it| it.system_topics(&names).await);
        let found = names
            .iter()
            .zip(rows)
            .filter_map(|(name, row)| Some(((*name).to_owned(), row.unwrap()?)));
        let found = Vec::from_iter(found);
        for row in SYSTEM_TOPICS {
            assert!(
                found.iter().any(|it| it.1.identity == row.identity),
                "no topic for {row:?}"
            );
        }
        found
    }

    /// Expects groups and transactions to start afresh, as they do in Apache Kafka after their topics are deleted.
    pub(super) fn forget_coordinators(&mut self) {
        self.coordinated = None;
    }

    pub(super) fn restart_and_check(&mut self) {
        self.site.cluster.restart().unwrap();
        if let Some(before) = &self.coordinated {
            assert_eq!(&self.coordinator_state(), before);
        }
        self.use_all();
    }

    fn coordinator_state(&self) -> [String; 3] {
        self.site
            .await_output("transactions list", "CompleteCommit");
        [
            "consumer-groups --describe --group readers",
            "share-groups --describe --group workers",
            "transactions list",
        ]
        .map(|it| self.site.ok(it))
    }

    /// Adds to the state of each feature, and reads back that of all rounds.
    fn use_all(&mut self) {
        let (site, round) = (&self.site, self.ids.len());
        let id = site.register(&format!("s{round}"), &format!("field{round}"));
        assert!(
            self.ids.iter().all(|it| *it < id),
            "{id} after {:?}",
            self.ids
        );
        self.ids.push(id);
        for (round, id) in self.ids.iter().enumerate() {
            assert!(
                site.ok(&format!("schemas show --id {id}"))
                    .contains(&format!("field{round}"))
            );
        }

        let (value, count) = (round.to_string(), round + 1);
        let check = |topic: &str| {
            let line = format!(
                "console-consumer --topic {topic} --partition 0 --offset earliest --max-messages {count} \
                 --isolation-level read_committed --timeout-ms 60000"
            );
            let read = Vec::from_iter(
                site.ok(&line)
                    .lines()
                    .map(|it| it.parse::<usize>().unwrap()),
            );
            assert_eq!(read, Vec::from_iter(0..count), "{topic}");
        };
        site.run_with_input("console-producer --topic cold", &value)
            .ok();
        site.await_output(
            "get-offsets --topic cold --time earliest-local",
            &format!("cold:0:{count}"),
        );
        check("cold");

        commit(site, "paid", &value, || {});
        check("paid");

        self.source
            .run_with_input("console-producer --topic far", &value)
            .ok();
        self.source.mirror_to(
            site,
            "topics=far\noffset-syncs.topic.location=target",
            |_| {
                site.await_output("topics --list", "A.far");
                check("A.far");
            },
        );

        site.await_output("get-offsets --topic far", &format!("far:0:{count}"));
        check("far");
        site.ok("cluster-mirrors --mirror dr --pause");
        site.ok("cluster-mirrors --mirror dr --resume");

        site.ok(
            "consumer-groups --reset-offsets --new-group --execute --group readers --topic paid --to-latest",
        );
        site.ok("share-groups --reset-offsets --new-group --execute --group workers --topic paid --to-latest");
        self.coordinated = Some(self.coordinator_state());
    }
}

/// Writes `value` in a transaction, and calls `meanwhile` before the commit.
pub(super) fn commit(site: &Site, topic: &str, value: &str, meanwhile: impl FnOnce()) {
    block_on(async {
        let producer = Producer::transactional(
            site.client(),
            ProducerConfig::default(),
            TransactionConfig::new("payer"),
        )
        .unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        let record = ProduceRecord {
            topic,
            value: Some(value.as_bytes()),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
        meanwhile();
        producer.commit_transaction().await.unwrap();
        producer.close().await;
    });
}
