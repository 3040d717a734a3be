//! The steps of one history, and its ending.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_broker::{Fault, Topic};
use ottla_client::{
    Compression, Header, OffsetSpec, ProduceRecord, Producer, ProducerConfig, TopicPartition,
    TransactionConfig, admin::groups::CommittedOffset,
};
use ottla_test_wait as wait;

use super::{
    commands::Planned,
    ledger::{Entry, Log, Outcome},
    random::Random,
};
use crate::side::{Side, builder, details};

pub(super) const EVENTS: &str = "events";
/// The compacted topic.
pub(super) const TABLE: &str = "table";
const TRANSACTIONAL_PRODUCERS: usize = 3;

/// A cluster, and its nodes that do not run.
pub(super) struct Site {
    pub(super) side: Side,
    pub(super) nodes: Vec<i32>,
    down: Vec<i32>,
}

impl Site {
    fn new(nodes: i32, topics: Vec<Topic>) -> Self {
        // A short window lets the few records of a history exceed a quota.
        let builder = builder().nodes(nodes).set("quota.window.num", 2);
        Self {
            side: Side::of(
                topics
                    .into_iter()
                    .fold(builder, |all, it| all.topic_with(it)),
            ),
            nodes: Vec::from_iter(1..=nodes),
            down: Vec::new(),
        }
    }

    /// Starts all nodes.
    pub(super) fn whole(&mut self) -> &Side {
        let down = std::mem::take(&mut self.down);
        if !down.is_empty() {
            self.side.kafka.start_nodes(&down).unwrap();
        }
        &self.side
    }

    /// Starts all nodes, unless a majority runs.
    fn serving(&mut self) -> &Side {
        match self.down.len() * 2 > self.nodes.len() {
            true => self.whole(),
            false => &self.side,
        }
    }

    fn kill_all(&mut self) {
        for id in self.nodes.iter().filter(|it| !self.down.contains(it)) {
            self.side.kafka.kill_node(*id).unwrap();
        }
        self.down.clone_from(&self.nodes);
    }
}

#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct History<'a> {
    seed: u64,
    pub(super) random: Random,
    pub(super) steps: &'a mut Vec<String>,
    /// The transactional producers of the source, and whether each has an open transaction.
    producers: BTreeMap<usize, (Producer, bool)>,
    pub(super) source: Site,
    pub(super) target: Site,
    pub(super) logs: BTreeMap<TopicPartition, Log>,
    /// The group that commits at the present source.
    pub(super) group: String,
    /// The options with which the link was paused.
    pub(super) paused: Option<&'static str>,
    pub(super) follows_start: bool,
    pub(super) is_throttled: bool,
    pub(super) is_reversed: bool,
    /// Whether `delete.retention.ms` is 0.
    pub(super) expires_tombstones: bool,
    /// The topics with a DeleteRecords since the copy was last complete.
    pub(super) shortened: BTreeSet<String>,
}

impl<'a> History<'a> {
    pub(super) fn new(seed: u64, steps: &'a mut Vec<String>) -> Self {
        let mut random = Random(seed);
        let nodes = random.pick(&[(1, 1), (1, 3), (3, 1), (3, 3)]);
        let (follows_start, expires_tombstones) = (!random.one_in(3), random.one_in(4));
        steps.push(format!(
            "nodes {nodes:?}, follows start {follows_start}, expires tombstones {expires_tombstones}"
        ));
        let topic = |name| Topic::new(name, 1).set("retention.ms", -1);
        let table = topic(TABLE).set("cleanup.policy", "compact,delete");
        let retention_ms = if expires_tombstones { 0 } else { 86_400_000 };
        let topics = vec![
            topic(EVENTS),
            table.set("delete.retention.ms", retention_ms),
        ];
        let logs = [EVENTS, TABLE].map(|it| (TopicPartition::new(it, 0), Log::default()));
        Self {
            seed,
            random,
            steps,
            producers: BTreeMap::new(),
            source: Site::new(nodes.0, topics),
            target: Site::new(nodes.1, Vec::new()),
            logs: logs.into(),
            group: "g".to_owned(),
            paused: None,
            follows_start,
            is_throttled: false,
            is_reversed: false,
            expires_tombstones,
            shortened: BTreeSet::new(),
        }
    }

    pub(super) fn run(mut self) {
        for _ in 0..self.random.below(12) {
            self.source_step();
        }
        self.link();
        self.await_copies();
        self.wander(20);
        self.shorten(TopicPartition::new(EVENTS, 0));
        self.alter_link();
        self.set_quota(true);
        self.wander(20);
        self.set_quota(false);
        match self.seed % 4 {
            0 => self.check_link(),
            1 => self.promote(),
            2 => self.fail_over(),
            _ => {
                self.promote();
                self.reverse();
                self.wander(12);
                self.promote();
            }
        }
    }

    fn link(&mut self) {
        let settings = self.link_settings();
        self.steps.push("link".to_owned());
        self.target.whole().link(self.source.whole(), &settings);
    }

    fn wander(&mut self, steps: usize) {
        for _ in 0..steps {
            match self.random.below(22) {
                0..12 => self.source_step(),
                12..14 => self.move_leader(),
                14..16 => self.end_node(),
                16 => self.compact_copy(),
                17 => self.inject(),
                20 => self.change_retention(),
                21 => self.alter_link(),
                _ if self.paused.is_some() => self.resume(),
                18 => self.pause(),
                _ => self.catch_up(),
            }
        }
    }

    fn source_step(&mut self) {
        match self.random.below(16) {
            0..11 => self.producer_step(),
            11..13 => {
                self.steps.push("compact the source".to_owned());
                // The second pass removes expired tombstones and markers.
                for _ in 0..=self.random.below(2) {
                    self.source.whole().kafka.run_compaction(TABLE).unwrap();
                }
            }
            13 => {
                let partition = self.partition();
                self.shorten(partition);
            }
            14 if self.logs.len() < 4 => self.add_partition(),
            _ => self.commit_offset(),
        }
    }

    fn producer_step(&mut self) {
        let id = self.random.below(TRANSACTIONAL_PRODUCERS);
        let is_open = self.producers.get(&id).is_some_and(|it| it.1);
        match self.random.below(6) {
            0..2 => self.write_alone(),
            2..5 if is_open => self.end_transaction(id),
            _ => self.write_in_transaction(id),
        }
    }

    fn partition(&mut self) -> TopicPartition {
        self.random.pick(&Vec::from_iter(self.logs.keys().cloned()))
    }

    fn producer_config(&mut self, idempotent: bool) -> ProducerConfig {
        use Compression::{Gzip, Lz4, Snappy, Zstd};
        ProducerConfig {
            idempotent,
            compression: (self.random).pick(&[Compression::None, Gzip, Snappy, Lz4, Zstd]),
            max_in_flight: 1,
            ..ProducerConfig::default()
        }
    }

    fn write_alone(&mut self) {
        let idempotent = self.random.one_in(2);
        let (config, side) = (self.producer_config(idempotent), self.source.serving());
        let producer = (side.runtime).block_on(async { Producer::new(side.connector(), config) });
        self.write(&producer, Outcome::Committed, !idempotent);
        self.source.side.runtime.block_on(producer.close());
    }

    fn write_in_transaction(&mut self, id: usize) {
        let (config, side) = (self.producer_config(true), self.source.serving());
        let (producer, is_open) = self.producers.remove(&id).unwrap_or_else(|| {
            let mut transactions = TransactionConfig::new(format!("p{id}"));
            transactions.timeout = Duration::from_mins(15);
            transactions.allow_version_2 = id > 0;
            side.runtime.block_on(async {
                let producer = Producer::transactional(side.connector(), config, transactions);
                let producer = producer.unwrap();
                producer.init_transactions().await.unwrap();
                (producer, false)
            })
        });
        if !is_open {
            producer.begin_transaction().unwrap();
        }
        for _ in 0..=self.random.below(2) {
            self.write(&producer, Outcome::Open(id), false);
        }
        self.producers.insert(id, (producer, true));
    }

    /// Writes a few records to one partition, usually as one batch.
    fn write(&mut self, producer: &Producer, outcome: Outcome, may_repeat: bool) {
        let (partition, mut sent) = (self.partition(), Vec::new());
        let runtime = &self.source.side.runtime;
        for index in 0..=self.random.below(4) {
            let key = format!("k{}", self.random.below(6));
            let unique = format!("{}.{index}", self.steps.len());
            let value = (!self.random.one_in(5)).then_some(unique.as_bytes());
            let timestamp = 1_700_000_000_000 + self.random.up_to(100_000);
            let headers = [Some(unique.as_bytes()), None].map(|value| Header { key: b"h", value });
            let record = ProduceRecord {
                topic: &partition.topic,
                partition: Some(partition.partition.0),
                timestamp: Some(timestamp),
                key: Some(key.as_bytes()),
                value,
                headers: &headers[..self.random.below(3)],
            };
            let delivery = runtime.block_on(producer.send(&record)).unwrap();
            let entry = Entry {
                is_tombstone: value.is_none(),
                text: format!(
                    "{key}={}{}",
                    value.map_or("", |_| &unique),
                    details(timestamp, value, record.headers)
                ),
                key,
                outcome,
                may_repeat,
            };
            sent.push((delivery, entry));
        }
        let (log, mut offsets) = (self.logs.get_mut(&partition).unwrap(), Vec::new());
        for (delivery, entry) in sent {
            let offset = runtime.block_on(delivery.wait()).unwrap().offset;
            assert!(log.entries.insert(offset, entry).is_none(), "{offset}");
            offsets.push(offset);
        }
        (self.steps).push(format!("write {partition} {offsets:?} {outcome:?}"));
    }

    fn end_transaction(&mut self, id: usize) {
        let outcome = self.random.pick(&[Outcome::Committed, Outcome::Aborted]);
        self.steps.push(format!("end {id} {outcome:?}"));
        let (side, (producer, is_open)) =
            (self.source.serving(), self.producers.get_mut(&id).unwrap());
        let logs = self.logs.iter_mut();
        let touched =
            logs.filter_map(|(name, log)| log.end(|it| it == id, outcome).then_some(name));
        let ends = Vec::from_iter(touched.map(|it| (it, side.end(it))));
        side.runtime.block_on(async {
            match outcome {
                Outcome::Committed => producer.commit_transaction().await.unwrap(),
                _ => producer.abort_transaction().await.unwrap(),
            }
        });
        *is_open = false;
        for (partition, end) in ends {
            wait::until("the marker is written", || side.end(partition) > end);
        }
    }

    /// Ends all transactions, and closes their producers.
    fn end_producers(&mut self) {
        for id in 0..TRANSACTIONAL_PRODUCERS {
            if self.producers.get(&id).is_some_and(|it| it.1) {
                self.end_transaction(id);
            }
            if let Some((producer, _)) = self.producers.remove(&id) {
                self.source.serving().runtime.block_on(producer.close());
            }
        }
    }

    fn shorten(&mut self, partition: TopicPartition) {
        let side = self.source.serving();
        let (log, end) = (self.logs.get_mut(&partition).unwrap(), side.end(&partition));
        log.start = end.min(log.start + self.random.up_to((end - log.start) * 3 / 2));
        (self.steps).push(format!("delete {partition} before {}", log.start));
        self.shortened.insert(partition.topic.to_string());
        let before = [(partition, log.start)];
        wait::retry(|| {
            let mut results = side.admin(async |admin| admin.delete_records(&before).await);
            results.pop_first().unwrap().1.map_err(|it| it.to_string())
        });
    }

    fn add_partition(&mut self) {
        let topic = self.partition().topic;
        let count = self.logs.keys().filter(|it| it.topic == topic).count();
        self.steps.push(format!("add {topic}-{count}"));
        let side = self.source.whole();
        side.tool(&format!(
            "topics --alter --topic {topic} --partitions {}",
            count + 1
        ));
        wait::until("the partition exists", || {
            side.offsets(&topic, OffsetSpec::Latest).len() > count
        });
        let partition = TopicPartition::new(topic, i32::try_from(count).unwrap());
        self.logs.insert(partition, Log::default());
    }

    fn commit_offset(&mut self) {
        let (partition, side) = (self.partition(), self.source.serving());
        let offset = self.random.up_to(side.end(&partition));
        self.steps.push(format!("commit {partition} at {offset}"));
        self.logs.get_mut(&partition).unwrap().committed = Some(offset);
        let offsets = BTreeMap::from([(partition, CommittedOffset::new(offset))]);
        let results = side.admin(async |it| it.alter_group_offsets(&self.group, &offsets).await);
        results.unwrap().into_values().for_each(Result::unwrap);
    }

    fn site(&mut self) -> (&'static str, &mut Site) {
        match self.random.one_in(2) {
            true => ("source", &mut self.source),
            false => ("target", &mut self.target),
        }
    }

    fn move_leader(&mut self) {
        let (partition, (name, site)) = (self.partition(), self.site());
        let (has_followers, kafka) = (site.nodes.len() > 1, &site.whole().kafka);
        let (topic, index) = (&partition.topic, partition.partition.0);
        // A paused copy lacks new partitions.
        if has_followers && kafka.leader(topic, index).is_ok() {
            wait::retry(|| (kafka.move_leader(topic, index, None)).map_err(|it| it.to_string()));
            self.steps.push(format!("move {partition} at the {name}"));
        }
    }

    /// Kills or stops nodes. They stay down until a step needs them.
    fn end_node(&mut self) {
        let (way, index, (name, site)) = (self.random.below(4), self.random.below(3), self.site());
        let id = site.nodes[index % site.nodes.len()];
        site.whole();
        site.down.extend((way > 0).then_some(id));
        let step = match way {
            0 => {
                site.kill_all();
                format!("kill the {name}")
            }
            1 => {
                site.side.kafka.stop_node(id).unwrap();
                format!("stop node {id} of the {name}")
            }
            _ => {
                site.side.kafka.kill_node(id).unwrap();
                format!("kill node {id} of the {name}")
            }
        };
        self.steps.push(step);
    }

    fn compact_copy(&mut self) {
        self.steps.push("compact the copy".to_owned());
        let kafka = &self.target.whole().kafka;
        // The link may be adding a partition.
        wait::retry(|| kafka.run_compaction(TABLE).map_err(|it| it.to_string()));
    }

    fn inject(&mut self) {
        let errors = [
            "NOT_LEADER_OR_FOLLOWER",
            "OFFSET_OUT_OF_RANGE",
            "FENCED_LEADER_EPOCH",
        ];
        let error = errors.get(self.random.below(errors.len() + 1));
        self.steps.push(format!("fail a fetch with {error:?}"));
        let dropped = || Fault::dropped_response("Fetch");
        let fault = error.map_or_else(dropped, |it| Fault::error("Fetch", *it));
        let fault = fault.client_id("ottla-link-dr");
        self.source.side.kafka.inject(fault).unwrap();
    }

    fn pause(&mut self) {
        let options = self.random.pick(&["", " --topics .*"]);
        self.steps.push(format!("pause{options}"));
        self.target.whole().mirrors(&format!("--pause{options}"));
        self.paused = Some(options);
    }

    pub(super) fn resume(&mut self) {
        if let Some(options) = self.paused.take() {
            self.steps.push("resume".to_owned());
            self.source.whole();
            self.target.whole().mirrors(&format!("--resume{options}"));
        }
    }

    /// Promotes the target, which may lag.
    fn promote(&mut self) {
        self.end_producers();
        self.resume();
        if self.expires_tombstones || !self.shortened.is_empty() {
            self.catch_up();
        }
        self.steps.push("promote".to_owned());
        self.source.whole().kafka.clear_faults();
        let (source, target) = (&self.source.side, self.target.whole());
        // The ledger has all records of a copy that follows the log start.
        let planned = (!self.follows_start).then(|| Planned::nothing((source, target)));
        target.mirrors("--promote --execute");
        planned.inspect(|it| it.check(target));
        self.check_copies();
        self.switch();
    }

    /// Stops the link while the source is down, and reverses it. The source may have gone on after a pause.
    fn fail_over(&mut self) {
        self.check_link();
        let mut copied = self.logs.clone();
        if !self.random.one_in(4) {
            self.pause();
            (0..6).for_each(|_| self.producer_step());
        }
        self.steps.push("kill the source, and stop".to_owned());
        self.source.kill_all();
        self.target
            .whole()
            .mirrors("--stop --execute --accept-loss");
        if self.paused.take() == Some("") {
            self.target.side.mirrors("--resume");
        }
        self.end_producers();
        for log in copied.values_mut() {
            log.end(|_| true, Outcome::Aborted);
        }
        let (former, at_fork) = (std::mem::replace(&mut self.logs, copied.clone()), copied);
        self.check_groups();
        self.switch();
        self.reverse();
        self.check_saved(&former, &at_fork);
        self.wander(8);
        self.check_link();
    }

    /// Makes the opened target the source, and uses it after a crash.
    fn switch(&mut self) {
        std::mem::swap(&mut self.source, &mut self.target);
        self.group.push('g');
        self.logs.values_mut().for_each(|it| it.committed = None);
        if self.random.one_in(2) {
            self.steps.push("kill the new source".to_owned());
            self.source.kill_all();
        }
        (0..5).for_each(|_| self.source_step());
        self.check_source();
    }

    fn reverse(&mut self) {
        self.change_retention();
        self.shorten(TopicPartition::new(EVENTS, 0));
        self.link();
        self.is_reversed = true;
        self.command("--reverse");
    }
}
