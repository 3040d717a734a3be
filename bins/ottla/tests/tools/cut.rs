//! The cuts of the backup under transactions, and the remote segments that leaders list for it.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use ottla_backup::cut::{ClusterCut, CutRequest, UploadQuestion, take, uploads};
use ottla_client::{
    Admin, ClientConfig, GroupMetadata, Isolation, OffsetAndMetadata, OffsetSpec, ProduceRecord,
    Producer, ProducerConfig, TopicPartition, TransactionConfig,
    protocol::messages::{MetadataRequest, MetadataResponse},
};
use ottla_test_wait::sample_or_all;
use ottla_types::{Offset, system_topics::SystemTopic};
use tokio::time::Instant;

use crate::{
    replicas::{block_on, tool},
    server::cluster::Cluster,
    tiering::until,
};

fn client(cluster: &Cluster) -> ClientConfig {
    ClientConfig {
        retry_backoff: Duration::from_millis(10),
        ..ClientConfig::new(cluster.bootstrap()).unwrap()
    }
}

/// A request for all topics, from a broker that knows the topic `last`.
async fn request(admin: &Admin, last: &str) -> CutRequest {
    let mut request = CutRequest::default();
    let deadline = Instant::now() + Duration::from_mins(1);
    while !request.topics.contains_key(last) {
        let broker = admin.cluster().any(deadline, "metadata").await.unwrap();
        let all = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let reply = broker.call(&all).await.unwrap();
        for topic in reply.decode(MetadataResponse::decode).unwrap().topics {
            let count = i32::try_from(topic.partitions.len()).unwrap();
            request
                .topics
                .insert(topic.name.unwrap().into(), (topic.topic_id, count));
        }
    }
    request
        .topics
        .retain(|name, _| SystemTopic::named(name).is_none());
    request
}

async fn send(producer: &Producer, topic: &str, partition: i32, value: &[u8]) -> i64 {
    let record = ProduceRecord {
        topic,
        partition: Some(partition),
        value: Some(value),
        ..ProduceRecord::default()
    };
    producer
        .send(&record)
        .await
        .unwrap()
        .wait()
        .await
        .unwrap()
        .offset
}

async fn end_of(admin: &Admin, topic: &str, index: i32, isolation: Isolation) -> i64 {
    let partition = [TopicPartition::new(topic, index)];
    admin
        .list_offsets(&partition, OffsetSpec::Latest, isolation)
        .await
        .unwrap()[&partition[0]]
}

/// An exactly-once application. Each transaction writes a record to three partitions, and commits its number as an offset.
#[derive(Default)]
struct Stage {
    /// Its output topic, group and transactional id.
    name: &'static str,
    /// The offsets of each transaction's records.
    written: RefCell<Vec<[i64; 3]>>,
    acknowledged: Cell<usize>,
}

impl Stage {
    /// Runs one transaction for each that `source` has committed.
    async fn run(&self, cluster: &Cluster, source: Option<&Self>) {
        let (admin, id) = (
            Admin::new(client(cluster)),
            TransactionConfig::new(self.name),
        );
        let producer =
            Producer::transactional(client(cluster), ProducerConfig::default(), id).unwrap();
        producer.init_transactions().await.unwrap();
        let input = TopicPartition::new(source.unwrap_or(self).name, 0);
        loop {
            let number = self.acknowledged.get() + 1;
            if let Some(source) = source {
                let end = end_of(&admin, source.name, 0, Isolation::ReadCommitted).await;
                if source.committed(0, end) < number {
                    continue;
                }
            }
            producer.begin_transaction().unwrap();
            let write = |index| send(&producer, self.name, index, b"x");
            let written = tokio::join!(write(0), write(1), write(2));
            self.written.borrow_mut().push(written.into());
            let offsets = BTreeMap::from([(
                input.clone(),
                OffsetAndMetadata::new(number.try_into().unwrap()),
            )]);
            producer
                .send_offsets_to_transaction(&offsets, &GroupMetadata::new(self.name))
                .await
                .unwrap();
            producer.commit_transaction().await.unwrap();
            self.acknowledged.set(number);
        }
    }

    /// The number of transactions whose marker lies before `end`.
    fn committed(&self, index: i32, end: i64) -> usize {
        let index = usize::try_from(index).unwrap();
        self.written
            .borrow()
            .partition_point(|it| it[index] + 1 < end)
    }

    /// The number of its transactions in a cut, on which all partitions and the group must agree.
    fn count_in(&self, cut: &ClusterCut) -> usize {
        let group = cut.groups.get(&(false, self.name.to_owned()));
        let offset = group.and_then(|it| it.as_ref().unwrap().first());
        let count = offset.map_or(0, |it| usize::try_from(it.1).unwrap());
        for index in 0..3 {
            let bounds = cut.bounds[&TopicPartition::new(self.name, index)].as_ref();
            assert_eq!(self.committed(index, bounds.unwrap().end), count, "{cut:?}");
        }
        count
    }
}

/// Takes cuts until `count` of them have needed a hold, and are in doubt only about the partition `offline`.
async fn check_cuts(
    admin: &Admin,
    stages: &[Stage; 2],
    count: usize,
    offline: Option<TopicPartition>,
) {
    let (request, mut held) = (request(admin, "second").await, 0);
    let expected = offline.map(|it| Some(BTreeSet::from([it])));
    while held < count {
        let acknowledged = stages.each_ref().map(|it| it.acknowledged.get());
        let cut = take(admin, &request).await.unwrap();
        if cut.doubt.clone().map(|it| it.partitions) != expected {
            continue;
        }
        let [first, second] = stages.each_ref().map(|it| it.count_in(&cut));
        assert!(second <= first, "an output lacks its input: {cut:?}");
        assert!(
            first >= acknowledged[0] && second >= acknowledged[1],
            "{cut:?}"
        );
        held += usize::from(!cut.held_for.is_zero());
    }
}

#[test]
fn proved_cuts_have_whole_transactions_also_with_two_writers_and_a_lost_broker() {
    let cluster = Cluster::start(3);
    for topic in [
        "lone --replica-assignment 3",
        "first --partitions 3 --replication-factor 3",
        "second --partitions 3 --replication-factor 3",
    ] {
        tool(&cluster, &format!("topics --create --topic {topic}")).ok();
    }
    let stages = ["first", "second"].map(|name| Stage {
        name,
        ..Stage::default()
    });
    let [admin, other] = [(); 2].map(|()| Admin::new(client(&cluster)));
    let cuts = async {
        let count = sample_or_all(2, 10);
        check_cuts(&admin, &stages, 2 * count, None).await;
        tokio::join!(
            check_cuts(&admin, &stages, count, None),
            check_cuts(&other, &stages, count, None)
        );

        let mut outdated = request(&admin, "second").await;
        outdated.topics.remove("first");
        assert!(take(&admin, &outdated).await.unwrap().doubt.is_some());

        cluster.control("kill 3");
        // A short timeout also shortens the wait for the partition without a leader.
        let hasty = Admin::new(ClientConfig {
            api_timeout: Duration::from_secs(2),
            ..client(&cluster)
        });
        check_cuts(&hasty, &stages, 1, Some(TopicPartition::new("lone", 0))).await;
    };
    block_on(async {
        tokio::select! {
            () = Box::pin(cuts) => {}
            () = Box::pin(stages[0].run(&cluster, None)) => {}
            () = Box::pin(stages[1].run(&cluster, Some(&stages[0]))) => {}
        }
    });
}

fn write(cluster: &Cluster, topic: &str, count: usize, size: usize) {
    block_on(async {
        let producer = Producer::new(client(cluster), ProducerConfig::default());
        for _ in 0..count {
            send(&producer, topic, 0, &vec![0; size]).await;
        }
    });
}

/// Waits until the leader of partition 0 lists these ranges of offsets.
fn expect_spans(
    cluster: &Cluster,
    topic: &str,
    (start, copied, end): (i64, i64, i64),
    expected: &[(i64, i64)],
) {
    let name = TopicPartition::new(topic, 0);
    let question = UploadQuestion {
        topic: block_on(request(&cluster.admin(), topic)).topics[topic].0,
        partition: name.partition,
        offsets: Offset(start)..Offset(end),
        copied_end: Offset(copied),
    };
    until(|| {
        let questions = BTreeMap::from([(name.clone(), question.clone())]);
        let answers = block_on(uploads(
            &cluster.admin(),
            questions,
            Duration::from_secs(30),
        ));
        let uploads = answers.unwrap().remove(&name).unwrap().unwrap();
        let spans = Vec::from_iter(
            uploads
                .spans
                .iter()
                .map(|it| (it.offsets.start.0, it.offsets.end.0)),
        );
        (spans == expected)
            .then_some(())
            .ok_or_else(|| format!("{topic}: {spans:?}"))
    });
}

#[test]
fn a_leader_uploads_only_large_tails_on_request_and_lists_its_segments_in_pages() {
    let cluster = Cluster::up_with(
        "--nodes 1 --tiered",
        "ottla.tiering.max.upload.delay.ms=-1\nremote.log.manager.task.interval.ms=3600000",
    );
    for topic in ["quiet", "busy", "long --config internal.segment.bytes=5000"] {
        tool(
            &cluster,
            &format!(
                "topics --create --partitions 1 --config remote.storage.enable=true --topic {topic}"
            ),
        )
        .ok();
    }
    write(&cluster, "quiet", 3, 10);
    write(&cluster, "busy", 3, 500_000);
    write(&cluster, "long", 260, 4500);
    let expect = |topic, offsets, spans: &[_]| expect_spans(&cluster, topic, offsets, spans);
    expect("quiet", (0, 0, 3), &[]);
    expect("busy", (0, 2, 3), &[]);
    expect("busy", (0, 0, 3), &[(0, 3)]);
    expect("busy", (1, 0, 2), &[(1, 2)]);
    expect(
        "long",
        (0, 0, 260),
        &Vec::from_iter((0..260).map(|it| (it, it + 1))),
    );
}

/// The files of a cluster, without those of the bucket and of the catalogue.
fn files_to_roll_back(path: &Path) -> Vec<PathBuf> {
    let name = path.file_name().unwrap().to_string_lossy();
    if name == "bucket" || name.starts_with("__remote_log_metadata") {
        return Vec::new();
    }
    match fs::read_dir(path) {
        Ok(entries) => entries
            .flat_map(|it| files_to_roll_back(&it.unwrap().path()))
            .collect(),
        Err(_) => vec![path.to_owned()],
    }
}

#[test]
fn a_segment_of_an_abandoned_history_with_the_same_epochs_is_not_listed() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    tool(
        &cluster,
        "topics --create --topic t --partitions 1 --config remote.storage.enable=true",
    )
    .ok();
    write(&cluster, "t", 3, 500_000);
    expect_spans(&cluster, "t", (0, 0, 3), &[(0, 3)]);
    cluster.control("down");
    let files = || files_to_roll_back(cluster.directory()).into_iter();
    let snapshot = Vec::from_iter(files().map(|it| (fs::read(&it).unwrap(), it)));
    cluster.control("up");
    write(&cluster, "t", 3, 500_000);
    expect_spans(&cluster, "t", (0, 0, 6), &[(0, 3), (3, 6)]);
    cluster.control("down");
    files().for_each(|it| fs::remove_file(it).unwrap());
    for (bytes, path) in snapshot {
        fs::write(path, bytes).unwrap();
    }
    cluster.control("up");
    for end in 4..=6 {
        write(&cluster, "t", 1, 10);
        expect_spans(&cluster, "t", (0, 0, end), &[(0, 3)]);
    }

    // Local retention must keep the only copy of offsets 3 to 5.
    tool(
        &cluster,
        "configs --alter --topic t --add-config local.retention.ms=1,segment.ms=1",
    )
    .ok();
    let expect = |time: &str, offset: i64| {
        until(|| {
            let out = tool(&cluster, &format!("get-offsets --topic t --time {time}")).ok();
            (out.trim() == format!("t:0:{offset}"))
                .then_some(())
                .ok_or(out)
        });
    };
    expect("earliest-local", 3);
    for offset in 6..8 {
        write(&cluster, "t", 1, 10);
        expect("latest-tiered", offset);
    }
    expect("earliest-local", 3);
}
