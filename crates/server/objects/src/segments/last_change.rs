//! The object with the time of a cluster's latest change of settings.

use ottla_tiering::{StoreCause, StoreError};
use ottla_types::{TopicId, WallMs, extensions::objects::LAST_CHANGES, rollback::parse_time};

use crate::Bucket;

const HEADER: &str = "version 1\nchanged ";

/// Implements [`SegmentStore::last_change`](ottla_tiering::SegmentStore::last_change).
pub(super) async fn raise(
    bucket: &Bucket,
    cluster: TopicId,
    time: Option<WallMs>,
) -> Result<Option<WallMs>, StoreError> {
    let key = format!("{LAST_CHANGES}{cluster}");
    let stored = match bucket.get(&key).await {
        Ok(bytes) => Some(parse(&bytes).ok_or_else(|| {
            let message = format_args!("{key} is damaged, or a later release has written it");
            StoreError::because(StoreCause::UnknownVersion, message)
        })?),
        Err(error) if error.reason() == StoreCause::Missing => None,
        Err(error) => return Err(error),
    };
    if let Some(time) = time.filter(|_| time > stored) {
        bucket.put(&key, format!("{HEADER}{time}\n").into()).await?;
    }
    Ok(stored.max(time))
}

fn parse(bytes: &[u8]) -> Option<WallMs> {
    let text = str::from_utf8(bytes).ok()?;
    parse_time(text.strip_prefix(HEADER)?.strip_suffix('\n')?)
}
