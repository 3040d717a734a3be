//! The verdict on the committed offsets of groups.

use ottla_types::text::{Quoted, by_count, counted};

use super::Report;
use crate::{
    health::{Status, observations::Groups},
    text::listed,
    why::{Cause, Finding},
};

pub(super) fn check(report: &mut Report, groups: &Groups) {
    if let Some(error) = &groups.omission {
        report.skip("The offsets of some groups were not checked", error);
    }
    let Some(first) = groups.beyond_end.first() else {
        return;
    };
    let count = groups.beyond_end.len();
    let verb = by_count(count, "lies", "lie");
    let brief = format!(
        "{} {verb} beyond the log end",
        counted(count, "group offset")
    );
    let offsets = groups.beyond_end.iter().map(|it| {
        format!(
            "{} at {} in {} (end {})",
            Quoted(&it.group),
            it.committed,
            it.partition,
            it.end
        )
    });
    let text = format!(
        "{brief}: {}. The log has lost records or was replaced, or the commit was wrong. If the log grows past such an \
         offset, its group skips the records before it. Reset or delete the offset.",
        listed(offsets)
    );
    let scope = format!("{}:{}", first.partition.topic, first.partition.partition);
    let finding = Finding::new(Cause::OffsetOutOfRange, text).step(
        "Preview a reset, once the consumers are stopped",
        "consumer-groups --group {} --reset-offsets --topic {} --to-earliest --dry-run",
        &[&first.group, &scope],
    );
    // Anybody who may read a group can commit such an offset. A loss of records has a finding of its own.
    report.add(Status::Healthy, brief, finding);
}

/// Names the groups that need attention. The fault is their applications', so the cluster stays healthy.
pub(super) fn note(groups: &Groups) -> Option<String> {
    let count = groups.troubled.len();
    let names = groups
        .troubled
        .iter()
        .map(|(id, status)| format!("{} ({status})", Quoted(id)));
    let verb = by_count(count, "needs", "need");
    (count > 0).then(|| {
        format!(
            "{} {verb} attention: {}. Run `ottla why lag GROUP`.",
            counted(count, "group"),
            listed(names)
        )
    })
}
