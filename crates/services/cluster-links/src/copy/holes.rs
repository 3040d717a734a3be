//! Finds the records that an Ottla source has lost among the offsets of a response.
//!
//! Its readers skip such a *hole*. In its place they get *stand-ins*: abort markers at its first offsets for the transactions that
//! were open before it, and a marker without a producer at its last offset if it ends the log.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use ottla_client::{Admin, ConfigResource, protocol::broker::scrub_report::ScrubReport};
use ottla_records::{AnyBatch, BatchView, Decompressor, any_batches, control::EndTxnMarker};
use ottla_types::loss::Loss;
use tokio::time::timeout;

use super::starts::{Id, PATIENCE, reported_losses};

/// The holes of each partition of a source, in ascending order.
pub(super) type Holes = BTreeMap<Id, Vec<Range<i64>>>;

/// The recorded holes, including those of `topics` that are acknowledged; `None` if the source does not tell its losses.
pub(super) async fn look_up(
    source: &Admin,
    broker: i32,
    topics: &[Arc<str>],
) -> Result<Option<Holes>, String> {
    let Some(mut losses) = reported_losses(source, broker, topics).await? else {
        return Ok(None);
    };
    // The settings have the acknowledged losses that a full report leaves out, or one from an earlier release. They are read
    // second, so that no acknowledgement falls between the two.
    let cluster = [ConfigResource::new(ConfigResource::BROKER, "")];
    let described = timeout(PATIENCE, source.describe_each_config(&cluster, false)).await;
    let mut described = described.map_err(|_| "It does not answer.")?;
    match described.pop().transpose() {
        Ok(entries) => losses.extend(Loss::all(entries.iter().flatten().map(|it| &it.name))),
        Err(error) if error.is_transient() => return Err(source.cluster().explain(&error)),
        Err(error) if losses.len() >= ScrubReport::MAX_ENTRIES => {
            let reason = crate::sync::explain(&error, "DescribeConfigs on the cluster");
            return Err(format!(
                "It has more losses than its report can list, and {reason}"
            ));
        }
        Err(_) => {}
    }
    losses.sort();
    let mut holes = Holes::new();
    for loss in losses.iter().filter(|it| it.is_hole()) {
        let ranges = holes.entry(loss.id).or_default();
        match ranges.last_mut().filter(|it| loss.start.0 <= it.end) {
            Some(last) => last.end = last.end.max(loss.end.0),
            None => ranges.push(loss.start.0..loss.end.0),
        }
    }
    Ok(Some(holes))
}

/// Whether a batch has the form of a stand-in. Every abort marker has.
pub(crate) fn may_stand_in(batch: &BatchView<'_>) -> bool {
    let aborts = || {
        let mut decompressor = Decompressor::new();
        let record = batch.records(&mut decompressor).ok()?.next()?.ok()?;
        Some(!EndTxnMarker::parse(record.key?, record.value?)?.committed)
    };
    batch.is_control()
        && batch.records_count() > 0
        && (!batch.has_producer_id() || aborts() == Some(true))
}

fn current(fetched: &[u8]) -> impl Iterator<Item = BatchView<'_>> {
    any_batches(fetched).map_while(|it| match it {
        Ok(AnyBatch::V2(batch)) => Some(batch),
        _ => None,
    })
}

/// Whether stand-ins may hide a hole in `fetched`. They can take all its offsets, and leave no gap.
pub(super) fn has_stand_in(fetched: &[u8]) -> bool {
    current(fetched).any(|it| may_stand_in(&it))
}

/// Whether the first batch may be a stand-in.
pub(super) fn begins_with_stand_in(fetched: &[u8]) -> bool {
    current(fetched).next().is_some_and(|it| may_stand_in(&it))
}

/// Whether one of `batches` is a commit marker.
pub(super) fn has_commit(batches: &[u8]) -> bool {
    current(batches).any(|it| it.is_control() && it.records_count() > 0 && !may_stand_in(&it))
}

/// Offsets for which a response has nothing, or nothing but possible stand-ins.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Blank {
    pub(super) offsets: Range<i64>,
    /// Whether the response ends here, so that the offsets after it may be blank too.
    is_last: bool,
}

impl Blank {
    /// The part of `hole` that this shows to be absent.
    pub(super) fn within(&self, hole: &Range<i64>) -> Option<Range<i64>> {
        let (start, end) = (self.offsets.start.max(hole.start), self.offsets.end);
        let shown = start..end.min(hole.end);
        (!shown.is_empty()).then_some(if self.is_last { start..hole.end } else { shown })
    }
}

/// The blanks in the batches that were fetched from `offset`.
pub(super) fn blanks(fetched: &[u8], mut offset: i64) -> Vec<Blank> {
    let mut all = Vec::<Blank>::new();
    for batch in current(fetched) {
        let (base, next) = (batch.base_offset().0, batch.last_offset().next().0);
        let is_last = may_stand_in(&batch);
        let offsets = offset..if is_last { next } else { base };
        match all.last_mut().filter(|it| it.is_last) {
            Some(it) => (it.offsets.end, it.is_last) = (offsets.end, is_last),
            None if offsets.is_empty() => {}
            None => all.push(Blank { offsets, is_last }),
        }
        offset = offset.max(next);
    }
    all
}
