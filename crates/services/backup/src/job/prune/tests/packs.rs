//! Chunks that share packs: their merging, pruning, reading and erasure.

use std::{collections::BTreeMap, fs, time::Duration};

use aws_lc_rs::rsa::{KeySize, PrivateDecryptingKey};
use ottla_records::{BatchBuilder, RecordDraft};

use super::*;
use crate::{
    job::{
        merge::Merge,
        packer::{LARGE_CHUNK_BYTES, Packer},
    },
    points::{self, Erasure, Filter},
    state::Window,
};

const ROUND_MS: i64 = 30_000;

/// A batch whose value is `<TOPIC:OFFSET>`, after `padding` spaces.
fn record(topic: &str, offset: i64, padding: usize) -> Vec<u8> {
    let value = format!("{}<{topic}:{offset}>", " ".repeat(padding));
    let mut builder = BatchBuilder::new().base_offset(Offset(offset));
    builder.append(&RecordDraft::new(WallMs(0), None, Some(value.as_bytes())));
    builder.build().unwrap()
}

fn named(topic: &str) -> Filter {
    let mut filter = Filter::default();
    filter.topic = Some(topic.to_owned());
    filter
}

impl Writer {
    /// Has the topics `t1`, `t2` and so on.
    async fn with_topics(count: u8) -> Self {
        let mut writer = Self::new().await;
        writer.state.topics = (1..=count).map(|it| topic(&format!("t{it}"), it)).collect();
        writer
    }

    /// A round in which the partitions of the active topics get a record each. Returns the problem of its merge.
    async fn pack(&mut self, padding: usize, is_active: impl Fn(usize) -> bool) -> Option<Error> {
        let state = &mut self.state;
        (state.time, state.round) = (state.time + ROUND_MS, state.round + 1);
        let window = Window {
            level: 0,
            first_round: state.round,
        };
        let packer = Packer::new(&self.archive, state.time, window).unwrap();
        for (_, topic) in state
            .topics
            .iter_mut()
            .enumerate()
            .filter(|it| is_active(it.0))
        {
            for (index, partition) in (0..).zip(&mut topic.partitions) {
                let end = &mut partition.bounds.as_mut().unwrap().value.end;
                let batch = record(&topic.name, *end, padding);
                let chunk = packer
                    .store((topic.id, index), *end..*end + 1, &batch)
                    .await;
                partition.set.as_mut().unwrap().chunks.push(chunk.unwrap());
                *end += 1;
            }
        }
        state.packs.extend(packer.finish().await.unwrap());
        let merge = Merge {
            archive: &self.archive,
            oldest: self.pruner.oldest_shared(state.time),
            is_late: &|| false,
            lost: &mut self.pruner.lost,
        };
        let problem = merge.run(state).await;
        if problem.is_none() {
            self.round(0).await;
        }
        problem
    }

    async fn pack_all(&mut self, rounds: usize) {
        for _ in 0..rounds {
            assert_eq!(self.pack(0, |_| true).await, None);
        }
    }

    /// Checks that the state of `time` has exactly the records of the topics that are not erased from it.
    async fn assert_records(&self, time: i64, padding: usize) {
        let archive = self.archive.uncached().caching();
        let (root, erased) = (
            archive.root(time).await.unwrap(),
            archive.erased(time).await.unwrap(),
        );
        for topic in archive
            .load(&root, |it| !erased.contains(&it.id))
            .await
            .unwrap()
            .topics
        {
            let Bounds { start, end, .. } = topic.partitions[0].bounds.as_ref().unwrap().value;
            let mut stored = Vec::new();
            for chunk in topic.chunks() {
                stored.extend_from_slice(&archive.chunk(chunk).await.unwrap());
            }
            let written = Vec::from_iter((start..end).map(|it| record(&topic.name, it, padding)));
            assert!(stored == written.concat(), "{} at {time}", topic.name);
        }
    }

    /// Whether a pack has `text`, as stored or after decryption.
    async fn has_text(&self, text: &str) -> bool {
        for key in self.keys("pa").await {
            let stored = self.archive.bucket.get(&key).await.unwrap();
            let plain = points::unpack(&self.archive.bucket, stored.clone()).unwrap();
            if [stored, plain]
                .iter()
                .any(|it| String::from_utf8_lossy(it).contains(text))
            {
                return true;
            }
        }
        false
    }

    async fn plan_erasure(&self, topic: &str) -> Erasure {
        Erasure::plan(
            &self.archive.bucket,
            &named(topic),
            &BTreeSet::new(),
            self.state.time,
        )
        .await
        .unwrap()
    }
}

#[tokio::test]
async fn a_round_writes_and_merges_few_packs_however_many_topics_change() {
    let mut writer = Writer::with_topics(100).await;
    for round in 1..=110 {
        let (keys, packs) = (writer.keys("").await, writer.state.packs.clone());
        assert_eq!(
            writer.pack(0, |it| round % (it + 1) == 0 || it < 10).await,
            None
        );
        assert!(
            writer.keys("").await.difference(&keys).count() <= 4,
            "{round}"
        );
        assert!(
            packs
                .keys()
                .filter(|it| !writer.state.packs.contains_key(it))
                .count()
                <= 4,
            "{round}"
        );
        let parts = writer.pruner.base.as_ref().unwrap().parts.values();
        assert!(
            BTreeSet::from_iter(parts.map(|it| it.time)).len() <= 4
                && writer.state.packs.len() <= 12,
            "{round}"
        );
        if round % 37 == 0 {
            writer = writer.successor();
            assert_eq!(writer.resume().await, []);
        }
    }
    for time in writer.times().await.into_iter().step_by(11) {
        writer.assert_records(time, 0).await;
    }
}

#[tokio::test]
async fn a_merge_continues_in_later_rounds_and_large_chunks_leave_the_packs() {
    let mut writer = Writer::with_topics(6).await;
    let padding = usize::try_from(LARGE_CHUNK_BYTES / 3).unwrap();
    let mut counts = Vec::new();
    for round in 1..=5 {
        assert_eq!(writer.pack(padding, |_| round <= 3).await, None);
        counts.push(writer.keys("topics/").await.len());
        writer.assert_records(writer.state.time, padding).await;
    }
    assert_eq!(
        (counts, writer.state.packs),
        (vec![0, 0, 0, 4, 6], BTreeMap::new())
    );
}

#[tokio::test]
async fn the_states_that_thinning_leaves_keep_their_packs_and_no_others() {
    let mut writer = Writer::with_topics(2).await;
    for _ in 0..15 {
        writer.pack_all(2).await;
        writer.state.time += 2 * HOUR_MS;
    }
    for _ in 0..2 {
        writer.round(HOUR_MS).await;
        let (times, mut named) = (writer.times().await, BTreeSet::new());
        assert!(times.len() < 31);
        for time in times {
            writer.assert_records(time, 0).await;
            let packs = writer.archive.root(time).await.unwrap().packs;
            named.extend(packs.into_keys().map(|it| writer.archive.id.key(it)));
        }
        assert_eq!(writer.keys("packs/").await, named);
        writer = writer.successor();
        writer.resume().await;
    }
}

#[tokio::test]
async fn removed_records_leave_the_packs_that_an_idle_topic_keeps() {
    let mut writer = Writer::with_topics(3).await;
    writer.pruner.retention = Duration::from_secs(120);
    writer.pack_all(3).await;
    assert_eq!(writer.pack(0, |_| false).await, None);
    for text in ["<t1:0>", "t3\u{3}"] {
        assert!(writer.has_text(text).await);
        if text == "<t1:0>" {
            writer.bounds().start = 1;
        } else {
            writer.state.topics.pop();
        }
        for _ in 0..7 {
            assert_eq!(writer.pack(0, |_| false).await, None);
        }
        assert!(!writer.has_text(text).await, "{text}");
    }
    assert!(!writer.has_text("<t3:").await);
    writer.assert_records(writer.state.time, 0).await;
}

#[tokio::test]
async fn a_damaged_chunk_is_reported_by_the_merge_and_spoils_no_other() {
    let mut writer = Writer::with_topics(2).await;
    writer.pack_all(3).await;
    let chunk = writer.state.chunks().next().unwrap().clone();
    let path = writer
        .directory
        .path()
        .join(writer.archive.id.chunk_key(&chunk));
    let mut bytes = fs::read(&path).unwrap();
    bytes[usize::try_from(chunk.slot.unwrap().position).unwrap()] ^= 1;
    fs::write(path, bytes).unwrap();
    assert!(
        writer
            .pack(0, |_| false)
            .await
            .unwrap()
            .to_string()
            .contains("unreadable")
    );
    assert_eq!(writer.pruner.lost, [chunk.label()].into());
    assert_eq!(
        Vec::from_iter(writer.state.marks.iter().map(|it| it.topic)),
        [Some(id(1))]
    );
    assert_eq!(writer.state.topics[1].chunks().count(), 1);

    writer.state.topics.remove(0);
    writer.round(0).await;
    let mut plan = writer.plan_erasure("t1").await;
    plan.run().await.unwrap();
    assert!(
        plan.remaining.concat().contains("unreadable object"),
        "{plan:?}"
    );
}

#[tokio::test]
async fn a_restore_reads_the_chunks_of_its_topic_at_once_and_no_others() {
    let mut writer = Writer::with_topics(3).await;
    let partition = writer.partition().clone();
    writer.state.topics[1].partitions.resize(10, partition);
    writer.pack_all(1).await;
    let archive = writer.archive.uncached().caching();
    let root = archive.root(writer.state.time).await.unwrap();
    let state = archive.load(&root, |it| it.id == id(2)).await.unwrap();
    let first = state.chunks().next().unwrap();
    archive.chunk(first).await.unwrap();
    writer.spoil(&archive.id.chunk_key(first), true).await;
    for topic in &writer.state.topics {
        for chunk in topic.chunks() {
            assert_eq!(archive.chunk(chunk).await.is_ok(), topic.id == id(2));
        }
    }
}

#[tokio::test]
async fn an_erasure_beside_a_job_removes_one_topic_from_plain_and_encrypted_packs() {
    let key = PrivateDecryptingKey::generate(KeySize::Rsa2048).unwrap();
    let mut writer = Writer::with_topics(3).await;
    writer.pack_all(2).await;
    writer.archive.bucket = objects::encrypted(&writer, &key, &["k"]);
    writer.pack_all(1).await;
    for chunk in writer.state.chunks() {
        let stored = writer
            .archive
            .bucket
            .get(&writer.archive.id.chunk_key(chunk))
            .await
            .unwrap();
        assert!(!String::from_utf8_lossy(&stored).contains("<t1:"));
    }
    writer.state.topics.remove(1);
    writer.round(1).await;
    let mut plan = writer.plan_erasure("t2").await;
    writer.pack_all(1).await;
    assert!(writer.has_text("<t2:2>").await);
    plan.run().await.unwrap();
    assert!(plan.remaining.is_empty() && !writer.has_text("<t2:").await);
    assert_eq!(writer.plan_erasure("t2").await.steps[0].objects(), 0);

    let mut plan = Erasure::plan_history(&writer.archive.bucket, &named("t1"), &[id(1)].into())
        .await
        .unwrap();
    assert!(plan.steps[0].objects() > 0);
    plan.run().await.unwrap();
    let mut writer = writer.successor();
    assert_eq!(writer.resume().await, []);
    writer.pack_all(1).await;
    for time in writer.times().await {
        writer.assert_records(time, 0).await;
    }
}

#[tokio::test]
async fn a_topic_is_erased_after_its_last_state_and_overlapping_erasures_are_reported() {
    let mut writer = Writer::with_topics(3).await;
    writer.pack_all(1).await;
    writer.state.topics.truncate(1);
    let last = writer.round(1).await - 1;
    assert_eq!(
        points::topic_ids(&writer.archive.bucket).await,
        Ok([1, 2, 3].map(id).into())
    );
    writer.spoil(&writer.archive.id.state_key(last), true).await;
    let mut first = writer.plan_erasure("t2").await;
    writer.plan_erasure("t3").await.run().await.unwrap();
    first.run().await.unwrap();
    assert!(first.remaining.concat().contains("Another erasure"));
    assert!(!writer.has_text("<t2:").await && !writer.has_text("<t3:").await);
    writer.assert_records(writer.state.time, 0).await;
}
