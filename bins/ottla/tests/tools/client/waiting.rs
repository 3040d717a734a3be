//! Generated histories of a partition, against a model of what each group can still read.

use std::{collections::BTreeSet, ops::ControlFlow};

use ottla_client::{
    Admin, AlterConfig, ClientConfig, ConfigResource, Consumer, Decompressor, Isolation, NewTopic,
    ProduceRecord, Producer, ProducerConfig, Subscription, TopicPartition, TransactionConfig,
    admin::{
        OffsetQuery,
        groups::{CommittedOffset, GroupKind, GroupStatus, GroupVerdict, Waiting},
    },
};
use ottla_types::SplitMix64;

use super::{POLL, block_on, client, create, processor::repeat, reader, record, server_with};

const TOPIC: &str = "history";

struct History {
    client: ClientConfig,
    admin: Admin,
    producers: Vec<Producer>,
    chance: SplitMix64,
    /// The offsets of all records that a consumer of committed records could ever have received.
    written: BTreeSet<i64>,
}

fn partition() -> TopicPartition {
    TopicPartition::new(TOPIC, 0)
}

impl History {
    async fn offset(&self, query: OffsetQuery, isolation: Isolation) -> i64 {
        let queries = [(partition(), query)];
        let mut found = self.admin.partition_offsets(&queries, isolation).await;
        let found = found.remove(&partition()).unwrap();
        found.unwrap().unwrap().offset
    }

    async fn range(&self) -> (i64, i64) {
        let offset = |query| self.offset(query, Isolation::ReadUncommitted);
        (
            offset(OffsetQuery::Earliest).await,
            offset(OffsetQuery::Latest).await,
        )
    }

    /// Runs up to two overlapping transactions, and waits for their markers.
    async fn transact(&mut self) {
        let count = usize::try_from(self.chance.below(2)).unwrap() + 1;
        let mut offsets = Vec::new();
        for producer in &self.producers[..count] {
            producer.begin_transaction().unwrap();
            let key = [u8::try_from(self.chance.below(3)).unwrap()];
            let keyed = ProduceRecord {
                key: Some(&key),
                ..record(TOPIC, 0, "value")
            };
            let delivery = producer.send(&keyed).await.unwrap();
            offsets.push(delivery.wait().await.unwrap().offset);
        }
        for (producer, offset) in self.producers.iter().zip(offsets) {
            if self.chance.below(3) == 0 {
                repeat(|| producer.abort_transaction()).await.unwrap();
            } else {
                repeat(|| producer.commit_transaction()).await.unwrap();
                self.written.insert(offset);
            }
        }
        let stable_end = || self.offset(OffsetQuery::Latest, Isolation::ReadCommitted);
        while stable_end().await != self.range().await.1 {}
    }

    async fn expire(&self) {
        let topic = ConfigResource::topic(TOPIC);
        let set = async |ms: &str| {
            let change = [AlterConfig::set("retention.ms", ms)];
            self.admin.alter_configs(&topic, &change).await.unwrap();
        };
        set("1").await;
        while matches!(self.range().await, (start, end) if start < end) {}
        set("-1").await;
    }

    /// The start of the log, and the offsets that a consumer receives now.
    async fn readable(&self) -> (i64, BTreeSet<i64>) {
        let ((start, end), mut found) = (self.range().await, BTreeSet::new());
        let mut consumer = Consumer::new(self.client.clone(), reader(None));
        consumer.assign([partition()]);
        while consumer.position(&partition()) < Some(end) {
            for batches in consumer.poll(POLL).await.unwrap() {
                let read = batches.for_each(&mut Decompressor::new(), |consumed| {
                    found.insert(consumed.record.offset.0);
                    ControlFlow::Continue(())
                });
                read.unwrap();
            }
        }
        (start, found)
    }

    async fn commit(&self, group: &str, offset: i64) {
        let offsets = [(partition(), CommittedOffset::new(offset))].into();
        let results = self.admin.alter_group_offsets(group, &offsets).await;
        results.unwrap().into_values().for_each(Result::unwrap);
    }

    async fn verdict(&self, group: &str) -> GroupVerdict {
        let ids = [group.to_owned()];
        let lags = self.admin.group_lags_of(GroupKind::Consumer, &ids).await;
        lags[group].clone().unwrap().verdict.unwrap()
    }

    /// Compares the answer with the model, unless compaction or retention changes the log meanwhile. Returns the answer.
    async fn check(&self, group: &str, committed: i64) -> GroupVerdict {
        let (before, verdict) = (self.readable().await, self.verdict(group).await);
        let (start, readable) = self.readable().await;
        if before == (start, readable.clone()) {
            let next = readable.range(committed..).next();
            let expected = next.map_or(Waiting::Nothing, |it| Waiting::Record(*it));
            let found = verdict.waiting[&partition()];
            let context = format!("{verdict:?} at {committed} in {start} {readable:?}");
            assert!([expected, Waiting::Unknown].contains(&found), "{context}");
            let has_lost = self.written.range(committed..start.max(committed)).count() > 0;
            assert!(has_lost || verdict.status != GroupStatus::Lost, "{context}");
            if !has_lost && next.is_none() {
                assert!(!verdict.status.needs_attention(), "{context}");
            }
        }
        verdict
    }

    /// A group has offsets in the topic, and then runs with another one.
    async fn leave_topic(&self) {
        self.commit("moved", 0).await;
        let mut member = Consumer::new(self.client.clone(), reader(Some("moved")));
        member.subscribe(Subscription::Topics(vec!["other".into()]));
        loop {
            member.poll(POLL).await.unwrap();
            let verdict = self.verdict("moved").await;
            if verdict.waiting[&partition()] == Waiting::Unsubscribed {
                return assert_eq!(verdict.status, GroupStatus::Ok, "{verdict:?}");
            }
        }
    }
}

#[test]
fn the_first_waiting_record_is_right_or_unknown() {
    let server = server_with(&[
        "log.retention.check.interval.ms=20",
        "log.initial.task.delay.ms=0",
        "log.cleaner.backoff.ms=20",
        "offsets.topic.num.partitions=1",
    ]);
    let client = client(server.address());
    block_on(async {
        let topic = NewTopic::new(TOPIC)
            .config("cleanup.policy", "compact,delete")
            .config("segment.ms", "1")
            .config("min.cleanable.dirty.ratio", "0");
        create(&client, topic).await;
        create(&client, NewTopic::new("other")).await;
        let mut history = History {
            admin: Admin::new(client.clone()),
            client: client.clone(),
            producers: Vec::new(),
            chance: SplitMix64::new(1),
            written: BTreeSet::new(),
        };
        for id in ["a", "b"] {
            let (config, id) = (ProducerConfig::default(), TransactionConfig::new(id));
            let producer = Producer::transactional(client.clone(), config, id).unwrap();
            repeat(|| producer.init_transactions()).await.unwrap();
            history.producers.push(producer);
        }
        let (mut statuses, mut certain) = (BTreeSet::new(), 0);
        for _ in 0..30 {
            history.transact().await;
            let (start, end) = history.range().await;
            let mut pick = |from: i64| {
                let step = history.chance.below((end - from + 1).unsigned_abs());
                from + i64::try_from(step).unwrap()
            };
            let (anywhere, cut) = (pick((start - 3).max(0)), pick(start));
            let after_last = history.written.last().map_or(0, |it| it + 1);
            match history.chance.below(5) {
                0 => history.expire().await,
                1 => drop(history.admin.delete_records(&[(partition(), cut)]).await),
                _ => {}
            }
            for (group, offset) in [("anywhere", anywhere), ("current", after_last)] {
                history.commit(group, offset).await;
                let verdict = history.check(group, offset).await;
                certain += usize::from(matches!(verdict.waiting[&partition()], Waiting::Record(_)));
                statuses.insert(verdict.status);
            }
        }
        assert!(
            certain > 5 && statuses.contains(&GroupStatus::Lost),
            "{certain} {statuses:?}"
        );
        history.transact().await;
        history.leave_topic().await;
    });
}
