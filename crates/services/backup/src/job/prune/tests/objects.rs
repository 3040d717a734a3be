//! The parts that states share, with one job and with two.

use std::{fs, path::Path, time::Duration};

use aws_lc_rs::{
    encoding::AsDer,
    rsa::{KeySize, PrivateDecryptingKey},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use ottla_objects::{Bucket, StoreSettings};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::*;
use crate::{
    format::{self, Kind},
    manifest::{PartName, digest},
    state::{Anchor, Mark, MarkKind, Version},
};

/// A state with a value in each field of version 2.
fn extended_state() -> State {
    let anchor = Anchor {
        base_offset: 18,
        last_offset: 19,
        leader_epoch: 2,
        crc: 7,
        records: 2,
    };
    let mut state = State {
        cut_ended_at: 1010,
        next_producer_id: Some(4000),
        schema_id_floor: 12,
        coordinator_anchors: [(("__consumer_offsets".to_owned(), 3), anchor)].into(),
        group_settings: Some(part(
            [("billing".to_owned(), testing::map(&[("a", "b")]))].into(),
        )),
        ..full_state()
    };
    state.marks.push(Mark {
        kind: MarkKind::RecordsLost,
        topic: Some(id(1)),
        partition: Some(0),
        since: 900,
        last_good: Some(800),
        detail: "its log restarted".to_owned(),
    });
    state.topics[0].is_registry = true;
    let partition = &mut state.topics[0].partitions[0];
    (partition.anchor, partition.history_since) = (Some(anchor), 900);
    partition.segments = (20..30).map(segment).collect();
    Arc::make_mut(&mut partition.segments[0].segment).custom_metadata = Some("m".into());
    partition.next_set = partition.set.clone();
    partition.next_set.as_mut().unwrap().chunks[0].key_pair = Some("k".to_owned());
    state
}

#[tokio::test]
async fn a_state_of_version_2_is_read_unchanged_and_keeps_its_parts_until_it_expires() {
    let (mut writer, state) = (Writer::new().await, extended_state());
    let archive = writer.archive.clone();
    archive.delete(&archive.id.state_key(START)).await.unwrap();
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../fuzz/corpus/backup");
    for name in ["acls", "quotas", "groups", "page", "topic", "root"] {
        let contents = fs::read(corpus.join(name)).unwrap();
        let part = PartName {
            time: state.time,
            digest: digest(Uuid::default(), &contents),
            slot: None,
        };
        let (kind, key) = match name {
            "root" => (Kind::State, archive.id.state_key(state.time)),
            "page" | "topic" => (Kind::Part, archive.id.part_key((Some(id(1)), part))),
            _ => (Kind::Part, archive.id.part_key((None, part))),
        };
        let object = format::wrap(kind, Version::V2, &contents);
        archive.bucket.put(&key, object.into()).await.unwrap();
    }
    writer.pruner.retention = Duration::from_secs(3 * 3600);
    let mut writer = writer.successor();
    assert_eq!(writer.resume().await, []);
    assert_eq!(
        writer.state,
        State {
            time: START,
            ..state.clone()
        }
    );
    writer.state.topics.clear();
    writer.round(1).await;
    assert_eq!(
        archive.state(state.time).await.unwrap(),
        State {
            version: Version::V2,
            ..state
        }
    );
    writer.round(2 * HOUR_MS).await;
    assert!(writer.keys("topics/").await.is_empty() && writer.keys("cluster/").await.is_empty());
}

#[tokio::test]
async fn a_state_is_read_as_it_was_written() {
    let ((_directory, archive), state) = (testing::archive("c", 1), extended_state());
    archive.put_state(&state).await.unwrap();
    assert_eq!(archive.state(state.time).await.unwrap(), state);
}

#[tokio::test]
async fn a_round_writes_only_what_has_changed_also_after_a_restart() {
    let mut writer = Writer::new().await;
    writer.partition().segments = (0..3000).map(segment).collect();
    let mut counts = Vec::new();
    for round in 0..3 {
        let time = writer.state.time + 1;
        writer.partition().bounds.as_mut().unwrap().read_at = time + round;
        writer.state.groups[0].offsets.read_at = time;
        if round == 2 {
            writer.partition().segments.remove(0);
            writer.partition().segments.push(segment(3000));
        }
        writer.state.time = time;
        writer
            .pruner
            .commit(&writer.archive, &writer.state)
            .await
            .unwrap();
        counts.push(writer.keys("").await.len());
        let segments = writer.partition().segments.clone();
        writer = writer.successor();
        writer.resume().await;
        assert_eq!(writer.partition().segments, segments);
    }
    assert_eq!(counts[1] - counts[0], 1, "the root");
    assert_eq!(counts[2] - counts[1], 2, "the root and a pack");
    let parts = writer.pruner.base.unwrap().parts.into_values();
    assert!(
        parts.filter(|it| it.time == writer.state.time).count() <= 3,
        "the topic and two pages"
    );
}

#[tokio::test]
async fn a_topic_and_its_group_offsets_are_read_without_other_topics() {
    let mut writer = Writer::new().await;
    writer.state.topics.insert(0, topic("other", 2));
    let time = writer.round(1).await;
    writer.spoil(&writer.topic_key().await, true).await;
    let root = writer.archive.root(time).await.unwrap();
    writer.state.topics.remove(0);
    assert_eq!(
        writer
            .archive
            .load(&root, |it| it.id == id(1))
            .await
            .unwrap(),
        writer.state
    );
    assert!(writer.archive.load(&root, |_| true).await.is_err());
}

/// The bucket of `writer` with the key pairs `ids`, of which the last is active. All are the same key.
pub(super) fn encrypted(writer: &Writer, key: &PrivateDecryptingKey, ids: &[&str]) -> Bucket {
    let mut settings = testing::map(&[
        (
            "url",
            &format!("file://{}", writer.directory.path().display()),
        ),
        ("encryption.enabled", "true"),
        ("encryption.key.pairs", &ids.join(",")),
        ("encryption.key.pair.id", ids.last().unwrap()),
    ]);
    let (private, public) = (key.as_der().unwrap(), key.public_key().as_der().unwrap());
    for (half, der) in [("private", private.as_ref()), ("public", public.as_ref())] {
        let (path, text) = (
            writer.directory.path().join(half),
            BASE64_STANDARD.encode(der),
        );
        fs::write(
            &path,
            format!("-----BEGIN KEY-----\n{text}\n-----END KEY-----\n"),
        )
        .unwrap();
        let names = ids
            .iter()
            .map(|id| format!("encryption.key.pairs.{id}.{half}.key.file"));
        settings.extend(names.map(|it| (it, path.display().to_string())));
    }
    Bucket::open(&StoreSettings::parse(&settings).unwrap()).unwrap()
}

#[tokio::test]
async fn no_part_and_no_digest_is_shared_across_a_change_of_the_key_pair() {
    let key = PrivateDecryptingKey::generate(KeySize::Rsa2048).unwrap();
    let mut writer = Writer::new().await;
    for ids in [&["first"][..], &["first", "second"]] {
        let chunk = writer
            .archive
            .put_chunk(START, (id(1), 0), 0..1, b"")
            .await
            .unwrap();
        assert!(writer.archive.is_current(&chunk));
        writer = writer.successor();
        writer.archive.bucket = encrypted(&writer, &key, ids);
        assert!(!writer.archive.is_current(&chunk));
        writer.resume().await;
        writer.round(1).await;
    }
    let mut digests = BTreeSet::new();
    for time in writer.times().await {
        digests.extend(
            writer
                .archive
                .root(time)
                .await
                .unwrap()
                .parts()
                .map(|it| it.1.digest),
        );
    }
    assert_eq!(digests.len(), 12);
    writer = writer.successor();
    writer.archive.bucket = encrypted(&writer, &key, &["second"]);
    assert_eq!(writer.archive.state(START + 2).await.unwrap(), writer.state);
}

#[tokio::test]
async fn a_job_that_was_overtaken_or_whose_base_was_pruned_writes_no_state() {
    for delay in [1, HOUR_MS, 2 * HOUR_MS] {
        let mut writer = Writer::new().await;
        writer.pruner.retention = Duration::from_secs(1800);
        writer.copy().await;
        writer.round(1).await;
        let mut slow = writer.successor();
        slow.resume().await;
        writer.round(HOUR_MS).await;
        let times = writer.times().await;
        assert!(slow.try_round(delay).await.is_err(), "{delay}");
        assert_eq!(writer.times().await, times);
        slow.resume().await;
        slow.round(1).await;
        slow.assert_all_readable().await;
    }
}

#[tokio::test]
async fn two_jobs_in_any_order_keep_every_state_whole_and_leave_no_object_behind() {
    for seed in 0..4 {
        let mut first = Writer::new().await;
        first.pruner.retention = Duration::from_secs(60);
        let (mut writers, mut is_in_round, mut now) =
            ([first.successor(), first], [false; 2], START);
        for step in 0..40 {
            let [who, pause, action, ..] = xxh3_64_with_seed(&[step], seed)
                .to_le_bytes()
                .map(usize::from);
            let writer = &mut writers[who % 2];
            now += [1, 4000, 25_000, 70_000][pause % 4];
            is_in_round[who % 2] ^= true;
            if is_in_round[who % 2] {
                assert_eq!(writer.resume().await, []);
                writer.state.time = now;
                match action % 3 {
                    0 => drop(writer.copy().await),
                    // The contents of an earlier part return.
                    1 => writer.state.topics = vec![topic("prices", 1)],
                    _ => {}
                }
            } else {
                assert_eq!(writer.try_round(0).await.unwrap_or(None), None, "{seed}");
                writer.assert_all_readable().await;
            }
        }
        let [mut writer, _] = writers;
        writer.resume().await;
        writer.clear().await;
        writer.round(HOUR_MS).await;
        let keys = writer.keys("").await;
        assert_eq!(keys.len(), 3, "a root, a pack and a lease: {keys:?}");
    }
}

#[tokio::test]
async fn marks_outlast_the_states_of_an_earlier_release() {
    let mut writer = Writer::new().await;
    writer.state.marks = extended_state().marks;
    writer.round(1).await;
    writer
        .archive
        .put_state_v1(&State {
            time: START + 2,
            ..full_state()
        })
        .await
        .unwrap();
    let mut next = writer.successor();
    next.resume().await;
    assert_eq!(next.state, writer.state);
    next.round(2).await;
}
