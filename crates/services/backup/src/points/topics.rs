//! The topics that the backups in a bucket have.

use std::collections::BTreeSet;

use ottla_objects::Bucket;
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::TopicId;

use crate::archive::archives;

/// The topics in the restore points of all clusters. The last restore point with a topic is the newest or a pinned one, so
/// only those are read.
///
/// # Errors
/// When the store fails, or one of those restore points is unreadable.
pub async fn topic_ids(bucket: &Bucket) -> Result<BTreeSet<TopicId>, StoreError> {
    let mut ids = BTreeSet::new();
    for archive in archives(bucket).await? {
        let index = archive.index().await?;
        let erased = index.erased_topics();
        let mut times = BTreeSet::from_iter(index.states.keys().next_back().copied());
        while let Some(time) = times.pop_last() {
            let root = match archive.root(time).await {
                // A pinned restore point has expired since the listing.
                Err(error) if error.reason() == StoreCause::Missing && !ids.is_empty() => continue,
                root => root?,
            };
            ids.extend(
                root.topics
                    .iter()
                    .map(|it| it.id)
                    .filter(|it| erased.get(it) < Some(&time)),
            );
            times.extend(
                root.pins
                    .iter()
                    .filter(|it| **it < time && index.states.contains_key(it)),
            );
        }
    }
    Ok(ids)
}
