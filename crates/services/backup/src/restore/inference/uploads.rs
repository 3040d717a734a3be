//! Lists the segments in a bucket, one topic and one partition at a time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_objects::{ObjectKind, ObjectName};
use ottla_tiering::{RemoteSegment, StoreCause, StoreError};
use ottla_types::{TopicId, Uuid};

use crate::{
    Context, Error,
    restore::{
        CONCURRENT_READS, Options, Source, is_of_object,
        selection::{self, Selected},
    },
    state::Partition,
};

/// The length of `-TOPIC_ID/` in a key.
const ID_SUFFIX: usize = 24;
/// The objects of a partition that are searched for uploads after a backup. That is one page of a listing.
const LATER_OBJECTS: usize = 1000;

/// The key of each segment's manifest if it has one, by its start offset and id.
pub(crate) type Uploads = BTreeMap<(i64, Uuid), Option<String>>;

/// An upload that cannot be restored as it is.
#[derive(Debug)]
pub(super) struct Unusable {
    pub(super) start: i64,
    pub(super) id: Uuid,
    pub(super) error: StoreError,
    /// Its manifest, which still tells the history of the log.
    pub(super) manifest: Option<Arc<RemoteSegment>>,
}

/// The topics that have segments and a name that the options select.
pub(in crate::restore) async fn list_topics(
    source: &Source,
    options: &Options,
) -> Result<Vec<(String, TopicId)>, Error> {
    let is_legal = |name: &str| {
        name.bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-._".contains(&it))
    };
    let names = selection::wanted(options).filter(|it| is_legal(it.name));
    let mut prefixes = BTreeSet::from_iter(names.map(|it| format!("{}-", it.name)));
    prefixes.extend(options.topics.is_empty().then(String::new));
    let mut topics = BTreeSet::new();
    for prefix in prefixes {
        let listing = source
            .bucket
            .list_level(&prefix)
            .await
            .context_at(source, "list the bucket")?;
        topics.extend(listing.folders.iter().filter_map(|folder| {
            let (name, id) = folder.split_at_checked(folder.len().checked_sub(ID_SUFFIX)?)?;
            let id: TopicId = id.strip_prefix('-')?.strip_suffix('/')?.parse().ok()?;
            let is_wanted =
                !name.is_empty() && is_legal(name) && selection::has_name(options, name);
            is_wanted.then(|| (name.to_owned(), id))
        }));
    }
    // In a directory, a folder may outlast its objects.
    let checks = stream::iter(topics).map(|(name, id)| async move {
        let first = source
            .bucket
            .list_after(&format!("{name}-{id}/"), "", 1)
            .await;
        first.map(|it| (!it.is_empty()).then_some((name, id)))
    });
    let topics: Vec<_> = checks
        .buffered(CONCURRENT_READS)
        .try_collect()
        .await
        .context_at(source, "list the bucket")?;
    Ok(topics.into_iter().flatten().collect())
}

/// The partitions of a topic that have segments.
pub(in crate::restore) async fn list_partitions(
    source: &Source,
    topic: &Selected<'_>,
) -> Result<BTreeSet<i32>, Error> {
    let prefix = format!("{}-{}/", topic.name, topic.id);
    let listing = source
        .bucket
        .list_level(&prefix)
        .await
        .context_at(source, "list the bucket")?;
    let indexes = listing
        .folders
        .iter()
        .filter_map(|it| it.strip_prefix(&prefix)?.strip_suffix('/')?.parse().ok());
    Ok(indexes.filter(|it| *it >= 0).collect())
}

pub(in crate::restore) async fn list_uploads(
    source: &Source,
    topic: &Selected<'_>,
    index: i32,
) -> Result<Uploads, Error> {
    let (prefix, mut uploads) = (
        format!("{}-{}/{index}/", topic.name, topic.id),
        Uploads::new(),
    );
    for object in source
        .bucket
        .list(&prefix)
        .await
        .context_at(source, "list the bucket")?
    {
        if let Some(name) = ObjectName::parse(&object.key) {
            let manifest = uploads.entry((name.start_offset.0, name.id)).or_default();
            if name.kind == ObjectKind::Manifest {
                *manifest = Some(object.key);
            }
        }
    }
    Ok(uploads)
}

/// The last segment that was uploaded after the backup of `time`, if it has records beyond `listed`. The inner error is
/// that of a manifest which may be such a segment's, and which needs a key pair or a permission.
pub(in crate::restore) async fn last_upload_after(
    source: &Source,
    (topic, index): (&Selected<'_>, i32),
    listed: Option<&Partition>,
    time: i64,
) -> Result<Option<Result<RemoteSegment, StoreError>>, Error> {
    let prefix = format!("{}-{}/{index}/", topic.name, topic.id);
    let named = listed
        .and_then(|it| it.segments.last())
        .map(|it| &it.segment);
    let after = named.map_or_else(String::new, |it| {
        format!("{prefix}{:020}", it.start_offset.0)
    });
    let objects = source
        .bucket
        .list_after(&prefix, &after, LATER_OBJECTS)
        .await;
    let later = objects
        .context_at(source, "list the bucket")?
        .into_iter()
        .filter(|object| {
            let name = ObjectName::parse(&object.key).filter(|it| it.kind == ObjectKind::Manifest);
            name.is_some_and(|name| named.is_none_or(|it| it.id != name.id))
        });
    let end = listed
        .and_then(|it| it.bounds.as_ref())
        .map_or(0, |it| it.value.end);
    let mut blocked = None;
    for object in later.rev().take(CONCURRENT_READS) {
        match source.segments.describe(&object.key).await {
            Ok(segment) if segment.next_offset().0 <= end => break,
            Ok(segment) if segment.started_at.0 >= time => return Ok(Some(Ok(segment))),
            Err(error) if !is_of_object(&error) => {
                return Err(error).context_at(source, "read a manifest");
            }
            Err(error) if !matches!(error.reason(), StoreCause::Missing | StoreCause::Damaged) => {
                blocked = Some(Err(error))
            }
            // The segment is lost, or belongs to an abandoned history.
            _ => {}
        }
    }
    Ok(blocked)
}

/// Reads the manifests of the segments that start before `limit`, and checks those that are not `skipped`. Returns all that
/// have a manifest, and all that have a fault.
pub(super) async fn describe(
    source: &Source,
    uploads: &Uploads,
    limit: i64,
    skipped: &[Uuid],
) -> Result<(Vec<Arc<RemoteSegment>>, BTreeMap<Uuid, Unusable>), Error> {
    let each = stream::iter(uploads.iter().filter(|it| it.0.0 < limit));
    let each = each.map(|(key, manifest)| {
        describe_one(source, *key, manifest.as_deref(), skipped.contains(&key.1))
    });
    let results: Vec<_> = each.buffered(CONCURRENT_READS).try_collect().await?;
    let (mut described, mut unusable) = (Vec::new(), BTreeMap::new());
    for result in results {
        match result {
            Ok(segment) => described.push(segment),
            Err(segment) => {
                described.extend(segment.manifest.clone());
                unusable.insert(segment.id, segment);
            }
        }
    }
    Ok((described, unusable))
}

async fn describe_one(
    source: &Source,
    (start, id): (i64, Uuid),
    key: Option<&str>,
    is_skipped: bool,
) -> Result<Result<Arc<RemoteSegment>, Unusable>, Error> {
    let unusable = |error, manifest| {
        Ok(Err(Unusable {
            start,
            id,
            error,
            manifest,
        }))
    };
    let Some(key) = key else {
        return unusable(
            StoreError::because(StoreCause::Missing, "it has no manifest"),
            None,
        );
    };
    let segment = match source.segments.describe(key).await {
        Ok(segment) => Arc::new(segment),
        Err(error)
            if is_skipped
                || matches!(error.reason(), StoreCause::Missing | StoreCause::Damaged) =>
        {
            return unusable(error, None);
        }
        Err(error) if is_of_object(&error) => {
            return Err(Error::of(error.clone()).at(source).reworded(format!(
                "{error}. Repair it, or to continue without it, add --skip-segment={id}"
            )));
        }
        Err(error) => return Err(error).context_at(source, "read a manifest"),
    };
    if is_skipped {
        return Ok(Ok(segment));
    }
    match source.segments.probe(&segment).await {
        Err(error) if is_of_object(&error) => unusable(error, Some(segment)),
        result => result
            .context_at(source, "check a segment")
            .map(|()| Ok(segment)),
    }
}
