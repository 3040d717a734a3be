//! An embedded broker whose backups the test writes, one round at a time.

use std::{
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use ottla_backup::{BackupId, Job, ListedTopic, Outcome};
use ottla_broker::{Broker, EmbeddedCluster};
use ottla_client::{Admin, ClientConfig, ProduceRecord, Producer, ProducerConfig};
use ottla_objects::{Bucket, StoreSettings};
use ottla_types::{WallMs, system_topics::CATALOGUE_TOPIC};
use tempfile::TempDir;

use crate::{
    replicas::block_on,
    server::tool::{command, finish, run},
    tiering::until,
};

pub(super) fn now() -> WallMs {
    WallMs(jiff::Timestamp::now().as_millisecond())
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .map(|it| it.unwrap().path());
    let mut all =
        Vec::from_iter(paths.flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] }));
    all.sort();
    all
}

pub(super) struct Site {
    cluster: EmbeddedCluster,
    directory: TempDir,
}

impl Site {
    /// Starts a broker with the tiered topic `tiered`, and a job that copies all topics.
    pub(super) fn start() -> (Self, Job) {
        let directory = TempDir::new().unwrap();
        fs::create_dir(directory.path().join("bucket")).unwrap();
        let url = format!("file://{}/bucket", directory.path().display());
        let builder = Broker::builder()
            .directory(directory.path().join("data"))
            .set("ottla.tiering.url", &url)
            .set("ottla.journal.bytes", 0)
            .set("rlmm.config.remote.log.metadata.topic.num.partitions", 1)
            .set("remote.log.manager.task.interval.ms", 30)
            .set("log.cleaner.backoff.ms", 20)
            .set("log.cleaner.min.cleanable.ratio", 0)
            .set("log.index.size.max.bytes", 4096);
        let site = Self {
            cluster: builder.start().unwrap(),
            directory,
        };
        site.ok("topics --create --topic tiered --config remote.storage.enable=true");
        let catalogue = || {
            site.topics()
                .into_iter()
                .find(|it| it.name == CATALOGUE_TOPIC)
        };
        until(|| catalogue().map(drop).ok_or_else(String::new));
        let id = BackupId::new(site.cluster.cluster_id(), catalogue().unwrap().id);
        let settings = StoreSettings::parse(&[("url".to_owned(), url)].into()).unwrap();
        let mut job = Job::new(Bucket::open(&settings).unwrap(), id);
        job.set_all_topics(true);
        job.cover_cluster("_schemas");
        (site, job)
    }

    #[track_caller]
    pub(super) fn ok(&self, line: &str) -> String {
        run(
            self.cluster.bootstrap_servers(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
        .ok()
    }

    #[track_caller]
    pub(super) fn ends_with(&self, code: i32, line: &str) {
        let line = format!("{line} --bootstrap-server {{B}}");
        let ran = run(self.cluster.bootstrap_servers(), &line);
        assert_eq!(ran.code, Some(code), "{ran:?}");
    }

    pub(super) fn wait_for_text(&self, line: &str, text: &str) {
        let line = format!("{line} --bootstrap-server {{B}}");
        until(|| {
            let said = format!("{:?}", run(self.cluster.bootstrap_servers(), &line));
            said.contains(text).then_some(()).ok_or(said)
        });
    }

    /// Waits until the cluster's settings have no record of a loss.
    pub(super) fn wait_for_no_loss(&self) {
        until(|| {
            let said = self.ok("configs --describe --entity-type brokers --entity-default");
            (!said.contains("ottla.loss.")).then_some(()).ok_or(said)
        });
    }

    /// Writes the words of `records`, which have the form `key:value`.
    pub(super) fn produce(&self, topic: &str, records: &str) {
        let mut line = format!("console-producer --bootstrap-server {{B}} --topic {topic}");
        for property in ["parse.key=true", "key.separator=:"] {
            write!(line, " --reader-property {property}").unwrap();
        }
        finish(
            &mut command(self.cluster.bootstrap_servers(), &line),
            &records.replace(' ', "\n"),
        )
        .ok();
    }

    /// Writes one record with this timestamp to `tiered`.
    pub(super) fn produce_dated(&self, value: &str, time: WallMs) {
        let record = ProduceRecord {
            topic: "tiered",
            value: Some(value.as_bytes()),
            timestamp: Some(time.0),
            ..ProduceRecord::default()
        };
        block_on(async {
            let connector = self.admin().cluster().connector().clone();
            let producer = Producer::new(connector, ProducerConfig::default());
            producer.send(&record).await.unwrap().wait().await.unwrap();
            producer.close().await;
        });
    }

    /// Writes one record in a transaction, and waits until readers see it.
    pub(super) fn commit(&self, topic: &str, value: &str) {
        let record = ProduceRecord {
            topic,
            value: Some(value.as_bytes()),
            ..ProduceRecord::default()
        };
        block_on(async {
            let connector = self.admin().cluster().connector().clone();
            let id = ottla_client::TransactionConfig::new("x");
            let producer =
                Producer::transactional(connector, ProducerConfig::default(), id).unwrap();
            producer.init_transactions().await.unwrap();
            producer.begin_transaction().unwrap();
            producer.send(&record).await.unwrap().wait().await.unwrap();
            producer.commit_transaction().await.unwrap();
            producer.close().await;
        });
        self.ok(&format!(
            "console-consumer --topic {topic} --from-beginning --max-messages 1 --isolation-level read_committed"
        ));
    }

    /// The first `count` values of a topic, as words.
    pub(super) fn values(&self, topic: &str, count: usize) -> String {
        let options =
            format!("--partition 0 --offset earliest --max-messages {count} --timeout-ms 30000");
        self.ok(&format!("console-consumer --topic {topic} {options}"))
            .trim()
            .replace('\n', " ")
    }

    /// Restores `topic` from the newest backup, and returns the exit code and the first `count` values.
    pub(super) fn restored(&self, job: &Job, topic: &str, count: usize) -> (i32, String) {
        let state = self.objects("/states/").pop().unwrap();
        let (time, bucket) = (
            state.file_name().unwrap().display(),
            self.directory.path().display(),
        );
        let copy = format!("copy-{topic}-{time}");
        let line = format!(
            "restore --bootstrap-server {{B}} --bucket file://{bucket}/bucket --backup={}/{time} --topic {topic} --as {copy} --no-groups --execute",
            job.id()
        );
        let ran = run(self.cluster.bootstrap_servers(), &line);
        assert!(matches!(ran.code, Some(0 | 3)), "{ran:?}");
        let values = self.values(&copy, count);
        self.ok(&format!("topics --delete --topic {copy}"));
        (ran.code.unwrap(), values)
    }

    /// The objects whose paths contain `part`.
    pub(super) fn objects(&self, part: &str) -> Vec<PathBuf> {
        let all = files(&self.directory.path().join("bucket")).into_iter();
        all.filter(|it| it.to_str().unwrap().contains(part))
            .collect()
    }

    /// Writes two records to `tiered`, and waits until both are in remote segments.
    pub(super) fn upload(&self, records: [&str; 2]) {
        self.ok("configs --alter --topic tiered --add-config segment.ms=1");
        for record in records {
            self.produce("tiered", record);
        }
        until(|| {
            let out = self.ok("get-offsets --topic tiered --time latest-tiered");
            out.contains("tiered:0:1").then_some(()).ok_or(out)
        });
    }

    pub(super) fn chunks(&self) -> Vec<PathBuf> {
        self.objects("/packs/")
    }

    pub(super) fn round(&self, job: &mut Job, clock: &dyn Fn() -> WallMs) -> Outcome {
        let mut topics = self.topics();
        topics.retain(|it| !it.name.starts_with("__"));
        // This only makes the job look for a new topic in its earlier backups.
        topics.iter_mut().for_each(|it| it.is_undeleted = true);
        block_on(async {
            job.round(&self.admin(), &topics, Duration::from_secs(600), clock)
                .await
        })
        .unwrap()
    }

    /// Stops the broker, replaces the directory `to` with a copy of `from`, and starts it again. Its own is `data`.
    pub(super) fn copy_disk(&mut self, from: &str, to: &str) {
        self.copy_files(from, to, |_| true);
    }

    /// Like [`Self::copy_disk`], for the files whose paths are chosen.
    pub(super) fn copy_files(&mut self, from: &str, to: &str, is_chosen: fn(&str) -> bool) {
        let chosen = |it: &Path| {
            files(it)
                .into_iter()
                .filter(move |it| is_chosen(it.to_str().unwrap()))
        };
        self.cluster.stop_node(1).unwrap();
        let [from, to] = [from, to].map(|it| self.directory.path().join(it));
        for file in chosen(&to) {
            fs::remove_file(&file).unwrap();
            let parent = file.parent().unwrap();
            if files(parent).is_empty() {
                fs::remove_dir_all(parent).unwrap();
            }
        }
        for file in chosen(&from) {
            let copy = to.join(file.strip_prefix(&from).unwrap());
            fs::create_dir_all(copy.parent().unwrap()).unwrap();
            fs::copy(file, copy).unwrap();
        }
        self.cluster.start_node(1).unwrap();
    }

    fn admin(&self) -> Admin {
        Admin::new(ClientConfig::new(self.cluster.bootstrap_servers()).unwrap())
    }

    fn topics(&self) -> Vec<ListedTopic> {
        let all = block_on(async { self.admin().list_topics().await })
            .unwrap()
            .into_iter();
        all.map(|it| ListedTopic::new(it.name, it.id, 1, 1))
            .collect()
    }
}
