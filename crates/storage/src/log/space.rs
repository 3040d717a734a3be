//! The facts about a log that the account of its volume needs.

use std::os::unix::fs::MetadataExt as _;

use ottla_types::Now;

use super::Log;
use crate::file_names::Kind;

/// XFS allocates nothing ahead for a smaller file. Fewer surplus bytes may be its own structures.
const MIN_PREALLOCATED: u64 = 64 << 10;
/// The seconds without an append after which XFS has freed a file's surplus blocks.
const PREALLOCATED_SECONDS: i64 = 600;
/// The most segments of a log whose blocks are counted.
const MAX_SEGMENTS: usize = 64;

impl Log {
    pub(crate) fn largest_segment_bytes(&self) -> u64 {
        let sizes = self.view().segments.iter().map(|it| it.size()).max();
        sizes.unwrap_or(0)
    }

    /// The bytes that XFS has allocated beyond the ends of the newest segments, which can be as many as the segments have.
    /// It counts them as used, and takes them back before it refuses a write. Only for a log on the machine's file system.
    #[doc(hidden)]
    #[must_use]
    pub fn preallocated_bytes(&self) -> u64 {
        let (view, mut newest) = (self.view(), None);
        let segments = view.segments.iter().rev().take(MAX_SEGMENTS);
        segments
            .filter(|it| it.size() >= MIN_PREALLOCATED)
            // A segment may have been removed meanwhile. Its blocks then count as used until the next measurement.
            .filter_map(|it| it.path(Kind::Log).metadata().ok())
            .take_while(|it| {
                newest
                    .get_or_insert_with(|| it.mtime())
                    .saturating_sub(it.mtime())
                    <= PREALLOCATED_SECONDS
            })
            .map(|it| it.blocks().saturating_mul(512).saturating_sub(it.len()))
            .filter(|it| *it >= MIN_PREALLOCATED)
            .sum()
    }

    /// Whether an append of `bytes` with current timestamps would begin a new segment.
    #[doc(hidden)]
    #[must_use]
    pub fn is_about_to_roll(&self, now: Now, bytes: u64) -> bool {
        let (view, config) = (self.view(), self.config());
        let age_ms = now.wall.0.saturating_sub(view.active().created_ms());
        view.position > 0
            && (view.position.saturating_add(bytes) > config.segment_bytes
                || age_ms > config.segment_ms)
    }
}
