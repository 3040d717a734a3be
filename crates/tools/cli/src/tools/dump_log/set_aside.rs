//! Files with bytes that a broker has removed from a segment: their names, and the search for their intact batches.

use std::path::Path;

use ottla_records::AnyBatch;

/// Whether the name has the form `<offset>.log[.POSITION][.N].truncated`, or `.diverged` or `.quarantined`.
pub(super) fn is_set_aside(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    matches!(
        Vec::from_iter(name.split('.'))[..],
        [_, "log", .., "truncated" | "diverged" | "quarantined"]
    )
}

/// The first batch with a valid checksum at or after `from`, and its position.
pub(super) fn next_intact(
    bytes: &[u8],
    from: usize,
    segment_base: i64,
) -> Option<(usize, AnyBatch<'_>)> {
    // The position that the sizes of the batches lead to. A size may be damaged, so all others are tried too.
    let mut expected = from;
    (from..bytes.len()).find_map(|position| {
        let (batch, _) = AnyBatch::parse(bytes.get(position..)?).ok()?;
        if position == expected {
            expected += batch.bytes().len();
        } else if !is_plausible(&batch, segment_base) {
            return None;
        }
        batch.check_crc().is_ok().then_some((position, batch))
    })
}

/// Whether a header at an arbitrary position is worth a checksum, which may cover the rest of the file. Headers of the
/// old formats are too much like other bytes for that.
fn is_plausible(batch: &AnyBatch<'_>, segment_base: i64) -> bool {
    let AnyBatch::V2(batch) = batch else {
        return false;
    };
    let (first, last) = (batch.base_offset().0, batch.last_offset().0);
    // An index stores the offsets of a segment as 32-bit distances from its base.
    let segment = segment_base..=segment_base.saturating_add(i32::MAX.into());
    let most_records = last.saturating_sub(first).saturating_add(1);
    segment.contains(&first) && (0..=most_records).contains(&i64::from(batch.records_count()))
}
