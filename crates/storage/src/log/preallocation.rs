//! Frees the blocks that XFS has allocated beyond the ends of growing segments.
//!
//! They can be as large as the segments themselves. XFS counts them as used, and frees them by itself only after some
//! minutes without an append, or when the volume has no block left.

use ottla_types::Now;

use super::{Log, StorageError};
use crate::{fault::Fault, file_names::Kind};

/// Smaller segments have too few such blocks to be worth a call, which waits for their writeback.
const MIN_BYTES: u64 = 128 << 10;
/// The age of a segment's last append after which XFS has freed them.
const MAX_AGE_MS: i64 = 10 * 60 * 1000;

impl Log {
    /// Frees these blocks, and leaves the content and the modification times of the segments as they are.
    ///
    /// # Errors
    /// [`StorageError`]. The log stays in service.
    #[doc(hidden)]
    pub fn free_preallocated(&self, now: Now) -> Result<(), StorageError> {
        let _flushing = self.flushing.lock();
        let view = self.view();
        for segment in view
            .segments
            .iter()
            .rev()
            .filter(|it| it.size() >= MIN_BYTES)
        {
            let (_writer, path) = (self.lock_writer()?, segment.path(Kind::Log));
            let failed = |error| Fault::new("trim", &path, error);
            let modified_ms = self.fs.metadata(&path).map_err(failed)?.modified_ms;
            if now.wall.0.saturating_sub(modified_ms) > MAX_AGE_MS {
                break;
            }
            let file = segment.log().map_err(failed)?;
            file.len()
                .and_then(|len| file.set_len(len))
                .and_then(|()| file.set_modified(modified_ms))
                .map_err(failed)?;
        }
        Ok(())
    }
}
