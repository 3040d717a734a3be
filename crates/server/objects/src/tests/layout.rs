//! The stored formats: round trips, damage and limits.

#[path = "../../fuzz/replay.rs"]
#[allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]
mod replay;

use bytes::Bytes;
use ottla_tiering::{SegmentStore, StoreErrorKind};
use proptest::prelude::*;
use serde_json::{Value, json};
use tempfile::tempdir;

use super::{
    contents, encryption, exercise_segments, in_directory, indexes, key, key_pair, parse, segment,
    upload,
};
use crate::{
    Bucket, ObjectKind, ObjectName, exercise_parsers,
    layout::{
        chunks::{decode_sizes, encode_sizes},
        manifest::Document,
    },
};

const FIXED: &[u8] = include_bytes!("../../fuzz/manifest-fixed");

#[test]
fn corpus() {
    assert!(exercise_parsers(FIXED));
    replay::replay("manifest", |data| {
        exercise_parsers(data);
    });
}

proptest! {
    #[test]
    fn chunk_sizes_round_trip(sizes in prop::collection::vec(any::<u32>(), 0..20), shift in 0..32u32) {
        let sizes: Vec<u32> = sizes.iter().map(|size| size >> shift).collect();
        prop_assert_eq!(decode_sizes(&encode_sizes(&sizes).unwrap()), Some(sizes));
    }
}

#[test]
fn only_keys_of_uploads_are_object_names() {
    let name = ObjectName::of(&segment(0xfb, 0), ObjectKind::Indexes);
    let key =
        "my-topic-Pz8_Pz8_Pz8_Pz8_Pz8_Pw/3/00000000000000025100--_v7-_v7-_v7-_v7-_v7-w.indexes";
    assert_eq!(name.to_string(), key);
    assert_eq!(ObjectName::parse(key), Some(name));
    for (from, to) in [
        ("my-topic", ""),
        ("my-", "a/"),
        ("my", "ü"),
        ("/3/", "/03/"),
        ("/3/", "/-3/"),
        ("/00", "/0"),
        ("xes", "x"),
    ] {
        assert_eq!(ObjectName::parse(&key.replace(from, to)), None, "{to}");
    }
}

#[tokio::test]
async fn segments_round_trip_in_every_format() {
    let (keys, root) = (tempdir().unwrap(), tempdir().unwrap());
    let encrypted = encryption(keys.path());
    for (encryption, sizes) in [("", &[0, 1, 1000, 3000, 3001][..]), (&encrypted, &[3001])] {
        for compression in [false, true] {
            let settings =
                format!("chunk.size=1000 compression.enabled={compression} {encryption}");
            let (bucket, store) = in_directory(root.path(), &settings);
            for size in sizes {
                exercise_segments(&bucket, &store, *size).await;
            }
        }
    }
}

#[tokio::test]
async fn the_heuristic_skips_a_segment_whose_first_batch_is_compressed() {
    let root = tempdir().unwrap();
    let (bucket, store) = in_directory(
        root.path(),
        "compression.enabled=true compression.heuristic.enabled=true",
    );
    for (magic, position, attributes, is_compressed) in [
        (2, 22, 0x10, true),
        (2, 22, 4, false),
        (1, 17, 1, false),
        (1, 22, 1, true),
    ] {
        let mut data = vec![0; 1000];
        (data[16], data[position]) = (magic, attributes);
        let segment = upload(&store, 0, &data.into()).await;
        let size = bucket
            .get(&key(&segment, ObjectKind::Log))
            .await
            .unwrap()
            .len();
        assert_eq!(size < 1000, is_compressed);
    }
}

#[tokio::test]
async fn old_key_pairs_decrypt_until_they_are_removed() {
    let (keys, root) = (tempdir().unwrap(), tempdir().unwrap());
    let files = key_pair(keys.path(), "old") + &key_pair(keys.path(), "new");
    let with = |pairs: &str, id: &str| {
        let settings = format!(
            "{files} encryption.enabled=true encryption.key.pairs={pairs} encryption.key.pair.id={id}"
        );
        in_directory(root.path(), &settings)
    };
    let data = contents(0, 1000);
    let (bucket, store) = with("old", "old");
    let segment = upload(&store, 0, &data).await;
    let sealed = bucket.seal(data.clone()).unwrap();
    let mut log = bucket
        .get(&key(&segment, ObjectKind::Log))
        .await
        .unwrap()
        .to_vec();
    assert!(
        ![&log[..], &sealed]
            .iter()
            .any(|stored| stored.windows(16).any(|it| it == &data[100..116]))
    );

    let (rotated, store) = with("old,new", "new");
    assert_eq!(store.read(&segment, 0..1000, &[]).await.unwrap(), data);
    assert_eq!(rotated.unseal(sealed.clone()).unwrap(), data);
    assert_eq!(rotated.unseal(data.clone()).unwrap(), data);
    for (bucket, store) in [with("new", "new"), in_directory(root.path(), "")] {
        for error in [
            store.check(&segment).await.unwrap_err(),
            bucket.unseal(sealed.clone()).unwrap_err(),
        ] {
            assert_eq!(error.kind(), StoreErrorKind::Corrupt);
            assert!(
                error.to_string().contains("needs the key pair \"old\""),
                "{error}"
            );
        }
        store
            .describe(&key(&segment, ObjectKind::Manifest))
            .await
            .unwrap();
    }

    log[500] ^= 1;
    bucket
        .put(&key(&segment, ObjectKind::Log), log.into())
        .await
        .unwrap();
    assert_eq!(
        store.check(&segment).await.unwrap_err().kind(),
        StoreErrorKind::Corrupt
    );
    for (position, problem) in [(14, "unknown version"), (sealed.len() - 1, "damaged")] {
        let mut changed = sealed.to_vec();
        changed[position] ^= 2;
        assert!(
            bucket
                .unseal(changed.into())
                .unwrap_err()
                .to_string()
                .contains(problem)
        );
    }

    let mixed = files.replace("old.public ", "new.public ");
    let settings = format!(
        "url=file:///x {mixed} encryption.enabled=true encryption.key.pairs=old encryption.key.pair.id=old"
    );
    assert!(
        Bucket::open(&parse(&settings).unwrap())
            .unwrap_err()
            .to_string()
            .contains("does not belong")
    );
}

#[tokio::test]
async fn custom_metadata_has_the_size_and_redirects_the_data() {
    let root = tempdir().unwrap();
    let settings =
        "key.prefix=old/ custom.metadata.fields.include=OBJECT_KEY,REMOTE_SIZE,OBJECT_PREFIX";
    let (old_bucket, old_store) = in_directory(root.path(), settings);
    let data = contents(0, 1000);
    let segment = upload(&old_store, 0, &data).await;
    let metadata = segment.custom_metadata.as_deref().unwrap();
    let total: u64 = old_bucket
        .list("")
        .await
        .unwrap()
        .iter()
        .map(|it| it.size)
        .sum();
    assert_eq!(metadata[..3], [3, 0, 2]);
    assert_eq!(
        ottla_wire::varint::read_u64(&mut &metadata[3..]),
        Ok(total * 2)
    );

    let (bucket, store) = in_directory(root.path(), "key.prefix=new/");
    assert_eq!(
        store.check(&segment).await.unwrap_err().kind(),
        StoreErrorKind::NotFound
    );
    let manifest = key(&segment, ObjectKind::Manifest);
    bucket
        .put(&manifest, old_bucket.get(&manifest).await.unwrap())
        .await
        .unwrap();
    assert_eq!(store.read(&segment, 0..1000, &[]).await.unwrap(), data);
    assert_eq!(store.indexes(&segment).await.unwrap(), indexes());

    let mut escaping = (*segment).clone();
    escaping.custom_metadata = Some(Bytes::from_static(b"\x01\x01\x04\x04../"));
    assert!(
        store
            .check(&escaping)
            .await
            .unwrap_err()
            .to_string()
            .ends_with("the key is not valid")
    );
}

#[test]
fn invalid_manifests_are_refused() {
    let variable = |sizes: &[u32]| {
        let frame = base64::Engine::encode(
            &base64::prelude::BASE64_STANDARD,
            encode_sizes(sizes).unwrap(),
        );
        json!({"type": "variable", "originalChunkSize": 1000, "originalFileSize": 1500, "transformedChunks": frame})
    };
    let problem = |changes: Value| {
        let mut json: Value = serde_json::from_slice(FIXED).unwrap();
        for (path, value) in changes.as_object().unwrap() {
            *path
                .split('.')
                .fold(&mut json, |json, field| &mut json[field]) = value.clone();
        }
        let described = Document::parse(json.to_string().as_bytes())
            .and_then(|it| it.describe(&mut segment(0, 0)));
        described.err().map(|error| error.to_string())
    };
    assert_eq!(problem(json!({"remoteLogSegmentMetadata.more": 1})), None);
    assert_eq!(
        problem(json!({"compression": true, "chunkIndex": variable(&[700, 300])})),
        None
    );
    for (changes, expected) in [
        (json!({"version": "2"}), "unknown version \"2\""),
        (json!({"more": 1}), "unknown field \"more\""),
        (json!({"chunkIndex.more": 1}), "unknown field \"more\""),
        (
            json!({"chunkIndex.originalChunkSize": 0}),
            "exceeds the limits",
        ),
        (
            json!({"chunkIndex.originalFileSize": 1u64 << 31}),
            "exceeds the limits",
        ),
        (
            json!({"chunkIndex.originalFileSize": -1}),
            "originalFileSize",
        ),
        (
            json!({"chunkIndex.finalTransformedChunkSize": 1}),
            "finalTransformedChunkSize",
        ),
        (json!({"compression": true}), "chunkIndex.type"),
        (
            json!({"compression": true, "chunkIndex": variable(&[700])}),
            "do not fit",
        ),
        (
            json!({"compression": true, "chunkIndex": variable(&[700, 1 << 30])}),
            "do not fit",
        ),
        (
            json!({"segmentIndexes.offset.size": 1 << 29}),
            "segmentIndexes",
        ),
        (json!({"segmentIndexes.leaderEpoch": null}), "position"),
        (
            json!({"encryption": {"dataKey": "AAAA", "aad": ""}}),
            "encryption",
        ),
        (
            json!({"remoteLogSegmentMetadata.endOffset": -1}),
            "endOffset",
        ),
        (
            json!({"remoteLogSegmentMetadata.segmentLeaderEpochs": {"1": 5, "2": 4}}),
            "segmentLeaderEpochs",
        ),
        (
            json!({"remoteLogSegmentMetadata.more": vec![0; 100_000]}),
            "100000 values",
        ),
    ] {
        let problem = problem(changes).unwrap();
        assert!(problem.contains(expected), "{problem}");
    }
}
