//! Buckets and segments in a local directory.

use std::{fs, sync::Arc};

use bytes::Bytes;
use futures_util::future::join_all;
use ottla_tiering::{SegmentStore, StoreErrorKind};
use tempfile::tempdir;

use super::{Local, MIB, contents, exercise_bucket, in_directory, indexes, key, segment, upload};
use crate::ObjectKind;

#[tokio::test]
async fn objects_are_written_listed_and_deleted_under_the_prefix() {
    for prefix in ["", "one/two/", "one/part-"] {
        let root = tempdir().unwrap();
        exercise_bucket(&in_directory(root.path(), &format!("key.prefix={prefix}")).0).await;
        assert_eq!(
            fs::read_dir(root.path()).unwrap().count(),
            0,
            "empty directories are removed"
        );
    }
}

#[tokio::test]
async fn a_missing_root_is_neither_empty_nor_created() {
    let parent = tempdir().unwrap();
    let root = parent.path().join("unmounted");
    let (bucket, store) = in_directory(&root, "");
    let errors = [
        bucket.put("a/b", Bytes::new()).await.unwrap_err(),
        bucket.get("a/b").await.unwrap_err(),
        bucket.list("").await.unwrap_err(),
        bucket.list("a/").await.unwrap_err(),
        bucket.delete("a/b").await.unwrap_err(),
        store.check(&segment(0, 10)).await.unwrap_err(),
    ];
    for error in errors {
        assert_eq!(error.kind(), StoreErrorKind::Unavailable, "{error}");
        assert!(error.to_string().ends_with("Mount or create it"), "{error}");
    }
    assert!(!root.exists());
}

#[tokio::test]
async fn keys_cannot_leave_the_root() {
    let parent = tempdir().unwrap();
    let (root, outside) = (parent.path().join("root"), parent.path().join("outside"));
    fs::create_dir(&root).unwrap();
    fs::write(&outside, "kept").unwrap();
    let (bucket, _) = in_directory(&root, "");
    for key in [
        "../outside",
        "a/../../outside",
        outside.to_str().unwrap(),
        "",
        "a//b",
        "a\n",
        "a.ottla-part",
    ] {
        let errors = [
            bucket.put(key, Bytes::new()).await.unwrap_err(),
            bucket.get(key).await.unwrap_err(),
            bucket.delete(key).await.unwrap_err(),
        ];
        assert!(
            errors
                .iter()
                .all(|it| it.to_string().ends_with("the key is not valid")),
            "{errors:?}"
        );
    }
    bucket.list("../").await.unwrap_err();
    assert_eq!(fs::read_to_string(outside).unwrap(), "kept");
}

#[tokio::test]
async fn a_read_only_bucket_changes_nothing() {
    let root = tempdir().unwrap();
    let (bucket, _) = in_directory(root.path(), "");
    bucket.put("a", Bytes::from("kept")).await.unwrap();
    let bucket = bucket.read_only();
    bucket.put("a", Bytes::new()).await.unwrap_err();
    bucket.delete("a").await.unwrap_err();
    assert_eq!(bucket.get("a").await.unwrap(), "kept");
}

#[tokio::test]
async fn concurrent_writers_and_deletions_do_not_disturb_each_other() {
    let root = tempdir().unwrap();
    let (bucket, _) = in_directory(root.path(), "");
    let writer = async |seed: u8| {
        bucket.put("same", contents(seed, 50_000)).await.unwrap();
        for _ in 0..5 {
            bucket
                .put(&format!("a/b/{seed}"), Bytes::new())
                .await
                .unwrap();
            bucket.delete(&format!("a/b/{seed}")).await.unwrap();
        }
    };
    join_all((0..4).map(writer)).await;
    let stored = bucket.get("same").await.unwrap();
    assert!((0..4).any(|seed| stored == contents(seed, 50_000)));
}

#[tokio::test]
async fn an_interrupted_upload_leaves_no_object_and_is_deleted_completely() {
    let root = tempdir().unwrap();
    let (bucket, store) = in_directory(root.path(), "");
    let segment = segment(0, 2 * MIB);
    let truncated = Arc::new(Local(contents(0, MIB)));
    assert_eq!(
        store
            .copy(&segment, truncated, &indexes())
            .await
            .unwrap_err()
            .kind(),
        StoreErrorKind::Local
    );
    let part = root
        .path()
        .join(key(&segment, ObjectKind::Log) + ".ottla-part");
    assert_eq!(fs::read_dir(part.parent().unwrap()).unwrap().count(), 0);

    fs::write(&part, "left by a crash").unwrap();
    assert_eq!(bucket.list("").await.unwrap(), []);
    store.delete(&segment).await.unwrap();
    assert_eq!(fs::read_dir(root.path()).unwrap().count(), 0);
}

#[tokio::test]
async fn only_the_files_of_dead_writers_are_abandoned() {
    let root = tempdir().unwrap();
    let (bucket, _) = in_directory(root.path(), "");
    for key in ["a/b/object", "other/object"] {
        bucket.put(key, "whole".into()).await.unwrap();
    }
    let names = ["a/b/dead", "a/b/live", "other/dead"];
    let parts = names.map(|it| root.path().join(format!("{it}.ottla-part")));
    for path in &parts {
        fs::write(path, "half").unwrap();
    }
    let writer = fs::File::open(&parts[1]).unwrap();
    writer.lock().unwrap();
    bucket.delete_abandoned("a/").await.unwrap();
    bucket.delete_abandoned("absent/").await.unwrap();
    assert_eq!(parts.map(|it| it.exists()), [false, true, true]);
    assert_eq!(bucket.list("").await.unwrap().len(), 2);
}

#[tokio::test]
async fn a_check_finds_each_missing_or_truncated_object() {
    let root = tempdir().unwrap();
    let (bucket, store) = in_directory(root.path(), "");
    let segment = upload(&store, 0, &contents(0, 5000)).await;
    for key in ObjectKind::ALL.map(|kind| key(&segment, kind)) {
        let whole = bucket.get(&key).await.unwrap();
        bucket.delete(&key).await.unwrap();
        assert_eq!(
            store.check(&segment).await.unwrap_err().kind(),
            StoreErrorKind::NotFound
        );
        bucket
            .put(&key, whole.slice(..whole.len() - 1))
            .await
            .unwrap();
        assert_eq!(
            store.check(&segment).await.unwrap_err().kind(),
            StoreErrorKind::Corrupt
        );
        bucket.put(&key, whole).await.unwrap();
    }
    store.check(&segment).await.unwrap();
    let mut longer = (*segment).clone();
    longer.size += 1;
    assert_eq!(
        store.check(&longer).await.unwrap_err().kind(),
        StoreErrorKind::Corrupt
    );
    assert_eq!(
        store.read(&segment, 0..5001, &[]).await.unwrap_err().kind(),
        StoreErrorKind::Corrupt
    );
}

#[tokio::test]
async fn a_masked_prefix_is_not_in_messages() {
    let root = tempdir().unwrap();
    let (bucket, _) = in_directory(root.path(), "key.prefix=customer/ key.prefix.mask=true");
    let message = bucket.get("a").await.unwrap_err().to_string();
    assert_eq!(
        message,
        format!(
            "Cannot read file://{}/<prefix>/a: it does not exist",
            root.path().display()
        )
    );
}
