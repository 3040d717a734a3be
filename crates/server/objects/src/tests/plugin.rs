//! Comparisons with Aiven's plugin: with objects that it has written, and with the plugin itself.

use std::{fs, path::Path, process::Command, sync::Arc};

use bytes::Bytes;
use ottla_tiering::SegmentStore;
use tempfile::tempdir;

use super::{Local, contents, encryption, in_directory, indexes, key, segment, upload, variable};
use crate::ObjectKind;

#[tokio::test]
async fn the_samples_are_read_and_written_byte_for_byte() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tiering/tests/data");
    let (bucket, store) = in_directory(&samples.join("bucket"), "key.prefix=demo/");
    let (plain, compressed) = (tempdir().unwrap(), tempdir().unwrap());
    let (copy, copy_store) = in_directory(plain.path(), "chunk.size=1024");
    let mut objects = bucket.list("").await.unwrap();
    objects.retain(|object| object.key.ends_with(".rsm-manifest"));
    assert_eq!(objects.len(), 5);
    for object in objects {
        let segment = store.describe(&object.key).await.unwrap();
        store.check(&segment).await.unwrap();
        let data = store.read(&segment, 0..segment.size, &[]).await.unwrap();
        let indexes = store.indexes(&segment).await.unwrap();
        copy_store
            .copy(&segment, Arc::new(Local(data.clone())), &indexes)
            .await
            .unwrap();
        for key in ObjectKind::ALL.map(|kind| key(&segment, kind)) {
            assert_eq!(
                copy.get(&key).await.unwrap(),
                bucket.get(&key).await.unwrap(),
                "{key}"
            );
        }
        if segment.start_offset.0 != 26 {
            continue;
        }
        let settings = "chunk.size=512 key.prefix=demo/ compression.enabled=true custom.metadata.fields.include=REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY";
        let (zstd, zstd_store) = in_directory(compressed.path(), settings);
        let metadata = zstd_store
            .copy(&segment, Arc::new(Local(data.clone())), &indexes)
            .await
            .unwrap()
            .unwrap();
        for kind in ObjectKind::ALL {
            let sample =
                fs::read(samples.join(format!("transformed/zstd{}", kind.suffix()))).unwrap();
            assert_eq!(
                zstd.get(&key(&segment, kind)).await.unwrap(),
                sample,
                "{kind:?}"
            );
        }
        assert_eq!(
            zstd_store
                .read(&segment, 0..segment.size, &[])
                .await
                .unwrap(),
            data
        );
        let hex: String = metadata.iter().map(|byte| format!("{byte:02x}")).collect();
        let lines = fs::read_to_string(samples.join("transformed/custom-metadata.txt")).unwrap();
        assert!(lines.contains(&format!("\nzstd {hex}\n")), "{hex}");
    }
}

/// `tests/Plugin.java` reads segment 1, and uploads what it has read as segment 2.
#[tokio::test]
#[ignore = "needs a JDK, and the jars of Kafka and the plugin in OTTLA_TEST_PLUGIN_CLASSPATH"]
async fn the_plugin_and_ottla_read_each_other() {
    let keys = tempdir().unwrap();
    let encrypted = encryption(keys.path());
    for (encryption, compression) in [
        ("", false),
        ("", true),
        (&encrypted, false),
        (&encrypted, true),
    ] {
        let root = tempdir().unwrap();
        let fields = "custom.metadata.fields.include=REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY";
        let settings = format!(
            "chunk.size=1000 key.prefix=p/ compression.enabled={compression} {fields} {encryption}"
        );
        let (_, store) = in_directory(root.path(), &settings);
        let data = contents(0, 25_500);
        let (ours, mut theirs) = (upload(&store, 1, &data).await, segment(2, data.len()));
        let scratch = tempdir().unwrap();
        fs::write(
            scratch.path().join("custom"),
            ours.custom_metadata.as_ref().unwrap(),
        )
        .unwrap();
        let status = Command::new("java")
            .args(["-cp", &variable("OTTLA_TEST_PLUGIN_CLASSPATH")])
            .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/Plugin.java"))
            .arg(scratch.path())
            .args([
                ours.topic_id.to_string(),
                ours.id.to_string(),
                theirs.id.to_string(),
                data.len().to_string(),
            ])
            .arg(format!("storage.root={}", root.path().display()))
            .args(settings.split_whitespace())
            .status();
        assert!(status.unwrap().success());
        assert!(fs::read(scratch.path().join("log")).unwrap() == data);
        theirs.custom_metadata = Some(Bytes::from(
            fs::read(scratch.path().join("custom")).unwrap(),
        ));
        store.check(&theirs).await.unwrap();
        assert!(store.read(&theirs, 0..theirs.size, &[]).await.unwrap() == data);
        assert_eq!(store.indexes(&theirs).await.unwrap(), indexes());
    }
}
