//! The verdict on hanging transactions.

use std::collections::BTreeSet;

use ottla_types::text::{by_count, counted, duration};

use super::Report;
use crate::{
    health::{Status, observations::Observations},
    text::listed,
    why::{Cause, Finding},
};

pub(super) fn check(seen: &Observations) -> Report {
    let search = &seen.transactions;
    let mut report = Report {
        age: search.age,
        ..Report::default()
    };
    let hidden = seen
        .topology
        .as_ref()
        .ok()
        .and_then(|it| it.omission.as_ref());
    match search.omission.as_ref().or(hidden) {
        Some(error) => report.skip("Hanging transactions were not checked everywhere", error),
        None => "none hangs".clone_into(&mut report.detail),
    }
    let Some(oldest) = search.hanging.iter().max_by_key(|it| it.idle) else {
        return report;
    };
    let count = search.hanging.len();
    let verb = by_count(count, "hangs", "hang");
    report.detail = format!("{} {verb}", counted(count, "transaction"));
    let text = format!(
        "{} in {}, which blocks read_committed consumers and compaction. No coordinator lists the oldest: \
         producer {} last wrote to it {} ago. An abort loses its records, even if the producer commits later.",
        report.detail,
        listed(BTreeSet::from_iter(
            search.hanging.iter().map(|it| &it.partition)
        )),
        oldest.producer.producer_id,
        duration(oldest.idle)
    );
    let start = oldest.producer.transaction_start_offset.unwrap_or(-1);
    let finding = Finding::new(Cause::HangingTransaction, text).step(
        "Abort the oldest, but only if its producer is gone",
        "transactions {connection} abort --topic {} --partition {} --start-offset {}",
        &[
            &oldest.partition.topic,
            &oldest.partition.partition.to_string(),
            &start.to_string(),
        ],
    );
    report.add(Status::Degraded, report.detail.clone(), finding);
    report
}
