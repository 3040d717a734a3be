//! [`Stored`]: the space that a backup takes in its bucket.

use ottla_objects::Bucket;

use crate::{BackupId, Context, Error, endpoint_of};

/// The number of keys that are held at once.
const PAGE: usize = 10_000;

/// The objects of all restore points of one backup. The segments of tiered storage are not among them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stored {
    /// The number of objects.
    pub objects: usize,
    /// Their total size.
    pub bytes: u64,
    /// The number of segments that tiered storage has deleted, and that stay in the bucket for this backup.
    pub held_segments: usize,
}

impl Stored {
    /// Lists the objects of `backup`.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn count(bucket: &Bucket, backup: &BackupId) -> Result<Self, Error> {
        let (prefix, notes) = (backup.key(""), backup.key("deleted/"));
        let (mut stored, mut after) = (Self::default(), String::new());
        loop {
            let page = bucket.list_after(&prefix, &after, PAGE).await;
            let page = page.context_at(endpoint_of(bucket), "list the objects of the backup")?;
            let is_last = page.len() < PAGE;
            for object in page {
                stored.objects += 1;
                stored.bytes = stored.bytes.saturating_add(object.size);
                stored.held_segments += usize::from(object.key.starts_with(&notes));
                after = object.key;
            }
            if is_last {
                return Ok(stored);
            }
        }
    }
}
