//! The total retention of a tiered log: `retention.ms` and `retention.bytes`, applied to its remote segments.

use ottla_types::{Offset, WallMs};

use crate::{RemoteSegment, Span};

/// The log start after the oldest `spans` have expired; `None` if the first one stays. A negative limit is no limit.
///
/// `spans` are in offset order, and `local_only_bytes` is the size of the local segments that they do not cover. A span
/// expires when its segment's largest timestamp is older than `retention_ms`, or when the log has at least
/// `retention_bytes` without it. Only the first span may count as more than its own bytes, so no byte counts twice.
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

/// The size of each span's segment. It is 0 for a later span that is only a part of its segment, as after a leader
/// change, since the size of that part is not known.
fn sizes(spans: &[Span]) -> impl Iterator<Item = u64> {
    spans.iter().enumerate().map(|(index, span)| {
        let whole = span.segment.start_offset..span.segment.next_offset();
        if index == 0 || span.offsets == whole {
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
