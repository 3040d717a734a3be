//! The recognition of a cluster's bucket.

use std::{fs, path::Path, sync::Arc};

use bytes::Bytes;
use ottla_tiering::{SegmentStore, StoreCause, StoreError};
use ottla_types::Uuid;
use parking_lot::Mutex;
use tempfile::tempdir;

use super::{Local, contents, in_directory, indexes, parse, segment};
use crate::{
    Bucket, ObjectName, Segments,
    holds::{Holds, Note},
    identity::{Cluster, Identity, Traces},
};

#[derive(Debug, Default)]
struct Metadata {
    setting: Mutex<String>,
    traces: Traces,
    is_read_only: bool,
    /// The ids of the segments in the catalogue.
    listed: Mutex<Vec<Uuid>>,
}

impl Cluster for Metadata {
    fn setting(&self) -> Option<String> {
        Some(self.setting.lock().clone())
    }

    fn record(&self, value: &str) {
        if !self.is_read_only {
            value.clone_into(&mut self.setting.lock());
        }
    }

    fn traces(&self) -> Option<Traces> {
        Some(self.traces.clone())
    }

    fn may_read(&self, segment: &ObjectName) -> bool {
        self.listed.lock().contains(&segment.id)
    }

    fn report(&self, _: Option<&StoreError>) {}
}

fn cluster(change: impl FnOnce(&mut Metadata)) -> Arc<Metadata> {
    let mut metadata = Metadata::default();
    change(&mut metadata);
    Arc::new(metadata)
}

/// The bucket of a broker that has just started.
fn broker(cluster: &Arc<Metadata>, root: &Path) -> Bucket {
    in_directory(root, "")
        .0
        .guarded(Arc::new(Identity::new(Arc::<Metadata>::clone(cluster))))
}

async fn is_accepted(bucket: &Bucket) -> bool {
    let result = bucket.put("k", Bytes::new()).await;
    result
        .inspect_err(|it| assert_eq!(it.reason(), StoreCause::WrongBucket, "{it}"))
        .is_ok()
}

async fn upload(store: &Segments, number: u8) -> Result<Option<Bytes>, StoreError> {
    store
        .copy(
            &segment(number, 9),
            Arc::new(Local(contents(0, 9))),
            &indexes(),
        )
        .await
}

#[tokio::test]
async fn every_request_fails_while_the_mount_is_gone() {
    let (root, disk, cluster) = (tempdir().unwrap(), tempdir().unwrap(), cluster(|_| ()));
    let bucket = broker(&cluster, root.path());
    let store = Segments::new(bucket.clone(), &parse("url=file:///unused").unwrap());
    upload(&store, 0).await.unwrap();
    fs::rename(&root, &disk).unwrap();
    fs::create_dir(&root).unwrap();
    for error in [
        upload(&store, 1).await.unwrap_err(),
        store.check(&segment(0, 9)).await.unwrap_err(),
        store.delete(&segment(0, 9)).await.unwrap_err(),
        store.indexes(&segment(0, 9)).await.unwrap_err(),
        bucket.get("k").await.unwrap_err(),
        bucket.list("").await.unwrap_err(),
        in_directory(root.path(), "")
            .0
            .check_used()
            .await
            .unwrap_err(),
    ] {
        assert_eq!(error.reason(), StoreCause::WrongBucket, "{error}");
    }
    assert!(!is_accepted(&broker(&cluster, root.path())).await);
    assert!(is_accepted(&broker(&cluster, disk.path())).await);
    cluster.record("");
    assert!(!is_accepted(&bucket).await);
    // This fails unless the mount point is still empty.
    fs::rename(&disk, &root).unwrap();
    store.check(&segment(0, 9)).await.unwrap();
}

#[tokio::test]
async fn clusters_share_a_prefix_but_not_their_markers() {
    let (shared, other) = (tempdir().unwrap(), tempdir().unwrap());
    let [first, second, third] =
        [1, 2, 3].map(|id| cluster(|it| it.traces.incarnation = Uuid([id; 16])));
    for (cluster, root) in [
        (&first, &shared),
        (&second, &shared),
        (&first, &shared),
        (&third, &other),
    ] {
        assert!(is_accepted(&broker(cluster, root.path())).await);
    }
    let moved = broker(&first, other.path());
    assert!(!is_accepted(&moved).await);
    first.record("new");
    assert!(is_accepted(&moved).await);
    assert!(!is_accepted(&broker(&first, shared.path())).await);
}

#[tokio::test]
async fn a_bucket_without_a_marker_needs_most_of_the_segments() {
    let root = tempdir().unwrap();
    let cluster =
        cluster(|it| it.traces.segments = (0..3).map(|it| Arc::new(segment(it, 9))).collect());
    let (bucket, (plain, store)) = (broker(&cluster, root.path()), in_directory(root.path(), ""));
    for number in 0..2 {
        assert!(!is_accepted(&bucket).await);
        upload(&store, number).await.unwrap();
        plain.check_used().await.unwrap();
    }
    assert!(is_accepted(&bucket).await);
}

#[tokio::test]
async fn a_bucket_without_a_marker_or_segments_needs_the_backup() {
    let (root, unused) = (tempdir().unwrap(), tempdir().unwrap());
    let cluster = cluster(|it| it.traces.backup_prefix = Some("own/".to_owned()));
    for key in ["other/1", "own/1"] {
        assert!(!is_accepted(&broker(&cluster, root.path())).await);
        in_directory(root.path(), "")
            .0
            .put(key, Bytes::new())
            .await
            .unwrap();
    }
    assert!(is_accepted(&broker(&cluster, root.path())).await);
    cluster.record("unused");
    assert!(is_accepted(&broker(&cluster, unused.path())).await);
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_may_not_record_the_id_keeps_its_marker() {
    let (root, cluster) = (tempdir().unwrap(), cluster(|it| it.is_read_only = true));
    let bucket = broker(&cluster, root.path());
    let id = bucket.confirmed_id().await.unwrap();
    assert_eq!(
        broker(&cluster, root.path()).confirmed_id().await.unwrap(),
        id
    );
    fs::remove_dir_all(root.path().join("ottla")).unwrap();
    assert!(!is_accepted(&bucket).await);
}

#[tokio::test]
async fn a_note_deletes_no_segment_that_a_rollback_has_brought_back() {
    let (root, cluster, segment) = (tempdir().unwrap(), cluster(|_| ()), segment(1, 9));
    let (bucket, store) = (
        broker(&cluster, root.path()),
        in_directory(root.path(), "").1,
    );
    upload(&store, 1).await.unwrap();
    let holds = Holds::new(bucket.clone(), "c", Uuid([1; 16]));
    holds.note(&segment, 0).await.unwrap();
    let notes = bucket.list(&holds.notes_prefix()).await.unwrap();

    cluster.listed.lock().push(segment.id);
    let note = Note::parse(&notes[0].key).unwrap();
    note.release(&bucket).await.unwrap();
    assert_eq!(holds.expire(&mut Some(Vec::new()), 1).await, Ok(0));
    store.check(&segment).await.unwrap();

    cluster.listed.lock().clear();
    assert_eq!(holds.expire(&mut Some(Vec::new()), 1).await, Ok(1));
    store.check(&segment).await.unwrap_err();
}
