//! The tests of the crate, and the data that they share.

#[cfg(feature = "cloud")]
mod cloud;
mod directory;
mod identity;
mod layout;
mod listing;
mod memory;
mod patience;
mod plugin;
mod reads;
#[cfg(feature = "cloud")]
mod servers;
#[cfg(feature = "cloud")]
mod services;
mod settings;

use std::{collections::BTreeMap, fs, io, path::Path, sync::Arc};

use aws_lc_rs::{
    encoding::AsDer,
    rsa::{KeySize, PrivateDecryptingKey},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;
use ottla_tiering::{RemoteSegment, SegmentData, SegmentIndexes, SegmentStore};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Saturate, Uuid, WallMs};

use crate::{Bucket, ObjectKind, ObjectName, Segments, SettingsError, StoreSettings};

const MIB: usize = 1 << 20;

/// Parses `KEY=VALUE` pairs that are separated by white space.
fn pairs(text: &str) -> BTreeMap<String, String> {
    let pairs = text
        .split_whitespace()
        .map(|pair| pair.split_once('=').unwrap());
    pairs
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

fn parse(text: &str) -> Result<StoreSettings, SettingsError> {
    StoreSettings::parse(&pairs(text))
}

fn in_directory(root: &Path, more: &str) -> (Bucket, Segments) {
    let settings = parse(&format!("url=file://{} {more}", root.display())).unwrap();
    let bucket = Bucket::open(&settings).unwrap();
    (bucket.clone(), Segments::new(bucket, &settings))
}

/// Writes a new key pair, and returns the settings that name its files.
fn key_pair(directory: &Path, id: &str) -> String {
    let key = PrivateDecryptingKey::generate(KeySize::Rsa2048).unwrap();
    let (private, public) = (key.as_der().unwrap(), key.public_key().as_der().unwrap());
    let write = |half: &str, der: &[u8]| {
        let (path, label) = (directory.join(format!("{id}.{half}")), half.to_uppercase());
        let text = BASE64_STANDARD.encode(der);
        fs::write(
            &path,
            format!("-----BEGIN {label} KEY-----\n{text}\n-----END {label} KEY-----\n"),
        )
        .unwrap();
        format!(
            "encryption.key.pairs.{id}.{half}.key.file={} ",
            path.display()
        )
    };
    write("private", private.as_ref()) + &write("public", public.as_ref())
}

/// The settings that encrypt with a new key pair.
fn encryption(directory: &Path) -> String {
    key_pair(directory, "k")
        + "encryption.enabled=true encryption.key.pairs=k encryption.key.pair.id=k"
}

/// Bytes that repeat with a prime period, so that a wrong position shows.
fn contents(seed: u8, size: usize) -> Bytes {
    let period: Vec<u8> = (0..10_007u32)
        .map(|it| (it * it / 7).to_le_bytes()[0] % 61 + seed % 128)
        .collect();
    Bytes::from(period.repeat(size / period.len() + 1)).slice(..size)
}

/// A local segment, which cannot be read beyond its bytes.
#[derive(Debug)]
struct Local(Bytes);

impl SegmentData for Local {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()> {
        let start: usize = position.saturate();
        buffer.copy_from_slice(
            self.0
                .get(start..start + buffer.len())
                .ok_or(io::ErrorKind::UnexpectedEof)?,
        );
        Ok(())
    }
}

fn segment(number: u8, size: usize) -> RemoteSegment {
    let mut segment = RemoteSegment::new(
        "my-topic".into(),
        Uuid([0x3f; 16]),
        PartitionIndex(3),
        Uuid([number; 16]),
    );
    segment.start_offset = Offset(i64::from(number) * 100);
    segment.end_offset = segment.start_offset.plus(99);
    segment.max_timestamp = WallMs(1_790_000_000_000);
    segment.broker = BrokerId(1);
    segment.started_at = WallMs(1_790_000_000_500);
    segment.size = size as u64;
    segment.epochs = vec![
        (LeaderEpoch(9), segment.start_offset),
        (LeaderEpoch(10), segment.end_offset),
    ];
    segment
}

fn indexes() -> SegmentIndexes {
    SegmentIndexes {
        time: contents(1, 24),
        producer_snapshot: contents(2, 56),
        leader_epochs: contents(3, 8),
        transaction: contents(4, 34),
        ..SegmentIndexes::default()
    }
}

fn key(segment: &RemoteSegment, kind: ObjectKind) -> String {
    ObjectName::of(segment, kind).to_string()
}

async fn upload(store: &Segments, number: u8, data: &Bytes) -> Arc<RemoteSegment> {
    let mut segment = segment(number, data.len());
    segment.custom_metadata = store
        .copy(&segment, Arc::new(Local(data.clone())), &indexes())
        .await
        .unwrap();
    Arc::new(segment)
}

/// The life of single objects, which is the same in every kind of store. The bucket must be empty.
async fn exercise_bucket(bucket: &Bucket) {
    let keys = async |prefix| -> Vec<String> {
        bucket
            .list(prefix)
            .await
            .unwrap()
            .into_iter()
            .map(|it| it.key)
            .collect()
    };
    let all = ["a/b/c", "a/bc", "a/x y+%20=ü", "empty"];
    for key in all {
        bucket.put(key, Bytes::from("old")).await.unwrap();
    }
    bucket.put("a/bc", Bytes::from("newer")).await.unwrap();
    bucket.put("empty", Bytes::new()).await.unwrap();
    assert_eq!(bucket.get("a/bc").await.unwrap(), "newer");
    assert_eq!(bucket.get(all[2]).await.unwrap(), "old");
    assert_eq!(bucket.get("empty").await.unwrap(), "");
    assert_eq!(keys("").await, all);
    assert_eq!(keys("a/b").await, all[..2]);
    assert_eq!(keys("a/b/").await, all[..1]);
    assert_eq!(keys("none/").await, all[..0]);
    let listed = &bucket.list("a/bc").await.unwrap()[0];
    assert!(
        listed.size == 5 && listed.modified > WallMs(1_600_000_000_000),
        "{listed:?}"
    );
    for key in all {
        bucket.delete(key).await.unwrap();
        bucket.delete(key).await.unwrap();
        assert_eq!(
            bucket.get(key).await.unwrap_err().kind(),
            ottla_tiering::StoreErrorKind::NotFound
        );
    }
    assert_eq!(keys("").await, all[..0]);
}

/// The life of a segment of `size` bytes, likewise.
async fn exercise_segments(bucket: &Bucket, store: &Segments, size: usize) {
    let data = contents(0, size);
    let segment = upload(store, 1, &data).await;
    store.check(&segment).await.unwrap();
    assert_eq!(store.indexes(&segment).await.unwrap(), indexes());
    for range in [size / 3..size / 2, 0..size, size.saturating_sub(1)..size] {
        let read = store
            .read(&segment, range.start as u64..range.end as u64, &[])
            .await
            .unwrap();
        assert!(read == data[range]);
    }
    assert_eq!(
        store
            .describe(&key(&segment, ObjectKind::Manifest))
            .await
            .unwrap(),
        *segment
    );
    assert_eq!(bucket.list("").await.unwrap().len(), 3);
    store.delete(&segment).await.unwrap();
    store.delete(&segment).await.unwrap();
    assert_eq!(bucket.list("").await.unwrap(), []);
    assert_eq!(store.statistics().bytes, 0);
}

#[expect(
    clippy::disallowed_methods,
    reason = "an ignored test gets its servers and samples from whoever runs it"
)]
fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set"))
}
