//! Listings of one level, and after a key.

use bytes::Bytes;

use super::in_directory;

/// In the order of keys, in which `-` and `.` come before the slash.
const KEYS: [&str; 7] = ["a-1/0/x", "a-1/1/x", "a-2/0/x", "a.b", "a/b/c", "a/d", "b"];

#[tokio::test]
async fn a_directory_lists_like_an_object_store() {
    let root = tempfile::tempdir().unwrap();
    let (bucket, _) = in_directory(root.path(), "key.prefix=p/q");
    for key in KEYS {
        bucket.put(key, Bytes::new()).await.unwrap();
    }
    let level = bucket.list_level("a").await.unwrap();
    assert_eq!(level.folders, ["a-1/", "a-2/", "a/"]);
    assert!(level.objects.iter().map(|it| &it.key).eq(["a.b"]));
    for prefix in ["", "a", "a-", "a/", "c/"] {
        for after in KEYS.into_iter().chain(["", "a-1/", "a/c", "z"]) {
            for limit in [0, 1, 3, 100] {
                let listed = bucket.list_after(prefix, after, limit).await.unwrap();
                let expected = KEYS
                    .into_iter()
                    .filter(|it| it.starts_with(prefix) && *it > after);
                assert!(
                    listed.iter().map(|it| &it.key).eq(expected.take(limit)),
                    "{prefix} {after} {limit}"
                );
            }
        }
    }
}
