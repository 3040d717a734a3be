//! [`Inventory`]: the segments and backups that a listing of the bucket shows.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_objects::{ObjectKind, ObjectName};
use ottla_tiering::{RemoteSegment, SegmentStore as _, StoreErrorKind};
use ottla_types::{TopicId, Uuid};

use super::{CONCURRENT_READS, Source};
use crate::{BackupId, Context, Error, archive::is_lasting};

/// The objects of each segment, by its start offset and id.
pub(super) type Uploads = BTreeMap<(i64, Uuid), Vec<ObjectName>>;

#[derive(Debug, Default)]
pub(super) struct Inventory {
    pub(super) topics: BTreeMap<TopicId, StoredTopic>,
    /// The times of each backup's states, in ascending order.
    pub(super) backups: BTreeMap<BackupId, Vec<i64>>,
}

#[derive(Debug)]
pub(super) struct StoredTopic {
    pub(super) name: Arc<str>,
    pub(super) partitions: BTreeMap<i32, Uploads>,
}

/// An upload that cannot be restored.
#[derive(Debug)]
pub(super) struct Unusable {
    pub(super) start: i64,
    pub(super) id: Uuid,
    pub(super) reason: String,
    /// Its manifest, which still tells the history of the log.
    pub(super) manifest: Option<Arc<RemoteSegment>>,
    /// Whether its objects exist, so that a repair or another key may bring its records back.
    pub(super) is_damaged: bool,
}

impl Inventory {
    pub(super) async fn read(source: &Source) -> Result<Self, Error> {
        let mut inventory = Self::default();
        for object in source.bucket.list("").await.context("list the bucket")? {
            if let Some((id, time)) = BackupId::of_state_key(&object.key) {
                inventory.backups.entry(id).or_default().push(time);
            } else if let Some(name) = ObjectName::parse(&object.key) {
                let topic = inventory.topics.entry(name.topic_id);
                let topic = topic.or_insert_with(|| StoredTopic {
                    name: Arc::clone(&name.topic),
                    partitions: BTreeMap::new(),
                });
                let uploads = topic.partitions.entry(name.partition.0).or_default();
                let key = (name.start_offset.0, name.id);
                uploads.entry(key).or_default().push(name);
            }
        }
        for times in inventory.backups.values_mut() {
            times.sort_unstable();
        }
        Ok(inventory)
    }
}

/// Reads the manifests of a partition, and checks that each segment is complete. Fails if the store does not answer.
pub(super) async fn describe(
    source: &Source,
    uploads: &Uploads,
) -> Result<(Vec<Arc<RemoteSegment>>, Vec<Unusable>), Error> {
    let each = stream::iter(uploads).map(|(key, names)| describe_one(source, *key, names));
    let described: Vec<_> = each.buffered(CONCURRENT_READS).try_collect().await?;
    let (mut usable, mut unusable) = (Vec::new(), Vec::new());
    for segment in described {
        match segment {
            Ok(segment) => usable.push(segment),
            Err(segment) => unusable.push(segment),
        }
    }
    Ok((usable, unusable))
}

async fn describe_one(
    source: &Source,
    (start, id): (i64, Uuid),
    names: &[ObjectName],
) -> Result<Result<Arc<RemoteSegment>, Unusable>, Error> {
    let unusable = |reason, manifest, is_damaged| {
        Ok(Err(Unusable {
            start,
            id,
            reason,
            manifest,
            is_damaged,
        }))
    };
    let Some(name) = names.iter().find(|it| it.kind == ObjectKind::Manifest) else {
        return unusable("it has no manifest".to_owned(), None, false);
    };
    let segment = match source.segments.describe(&name.to_string()).await {
        Err(error) if is_lasting(&error) => return unusable(error.to_string(), None, false),
        result => Arc::new(result.context("read a manifest")?),
    };
    match source.segments.check(&segment).await {
        Err(error) if is_lasting(&error) => {
            let is_damaged = error.kind() == StoreErrorKind::Corrupt;
            unusable(error.to_string(), Some(segment), is_damaged)
        }
        result => result.context("check a segment").map(|()| Ok(segment)),
    }
}
