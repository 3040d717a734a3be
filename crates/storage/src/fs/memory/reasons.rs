//! The check that no operation destroys a valid batch without a [`Reason`].

use std::ffi::OsStr;

use ottla_records::AnyBatch;

use crate::fs::Reason;

/// Whether a file of this name keeps records. A `.deleted` file has been removed already, and the others are unfinished copies.
pub(super) fn keeps_records(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    let is_of_segment = name
        .split_once(".log")
        .is_some_and(|(base, _)| base.len() == 20 && base.bytes().all(|it| it.is_ascii_digit()));
    is_of_segment
        && ![".deleted", ".cleaned", ".part"]
            .iter()
            .any(|it| name.ends_with(it))
}

/// Whether the current operation may destroy valid batches.
pub(super) fn is_justified() -> bool {
    Reason::current().is_some_and(|it| it != Reason::NoValidBatch)
}

/// Panics if a valid batch in `content` is not at the same position in `rest`, apart from the fields that no checksum covers.
pub(super) fn assert_batches_stay(name: &OsStr, content: &[u8], rest: &[u8]) {
    const CHECKSUM_AT: usize = 17;
    let mut at = 0;
    while at < content.len() {
        let parsed = AnyBatch::parse(&content[at..]).ok();
        let Some((batch, _)) = parsed.filter(|it| it.0.check_crc().is_ok()) else {
            at += 1;
            continue;
        };
        let checked = at + CHECKSUM_AT..at + batch.bytes().len();
        at = checked.end;
        assert!(
            content.get(checked.clone()) == rest.get(checked),
            "the valid batch that ends at offset {} in {} is destroyed without a reason",
            batch.header().last_offset(),
            name.display()
        );
    }
}
