//! The total retention of a tiered log: `retention.ms` and `retention.bytes`, applied to its remote segments.

use std::collections::BTreeSet;

use ottla_types::{Offset, WallMs};

use crate::{RemoteSegment, Span};

/// The log start after the oldest `spans` have expired; `None` if the first one stays. A negative limit is no limit.
///
/// `spans` are in offset order, and `local_only_bytes` is the size of the local segments that they do not cover. A span
/// expires when its segment's largest timestamp is older than `retention_ms`, or when the log has at least
/// `retention_bytes` without it. A segment with several spans is counted once.
#[must_use]
pub fn retained_start(
    spans: &[Span],
    local_only_bytes: u64,
    retention_ms: i64,
    retention_bytes: i64,
    now: WallMs,
) -> Option<Offset> {
    let mut excess = u64::try_from(retention_bytes).map_or(0, |limit| {
        let total = sizes(spans).fold(local_only_bytes, u64::saturating_add);
        total.saturating_sub(limit)
    });
    let oldest_kept = (retention_ms >= 0).then(|| now.0.saturating_sub(retention_ms));
    let mut start = None;
    for (span, size) in spans.iter().zip(sizes(spans)) {
        let is_too_old = oldest_kept.is_some_and(|oldest| newest_time(&span.segment).0 < oldest);
        let is_excess = excess > 0 && excess >= size;
        if !is_too_old && !is_excess {
            break;
        }
        excess = excess.saturating_sub(size);
        start = start.max(Some(span.offsets.end));
    }
    start
}

/// The size of each span's segment, or 0 if an earlier span has the same segment.
fn sizes(spans: &[Span]) -> impl Iterator<Item = u64> {
    let mut counted = BTreeSet::new();
    spans.iter().map(move |span| {
        if counted.insert(u128::from_be_bytes(span.segment.id.0)) {
            span.segment.size
        } else {
            0
        }
    })
}

/// The age of a segment without timestamps counts from its upload, so that it does not expire at once.
const fn newest_time(segment: &RemoteSegment) -> WallMs {
    if segment.max_timestamp.0 < 0 {
        segment.started_at
    } else {
        segment.max_timestamp
    }
}
