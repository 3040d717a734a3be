//! Counts the offsets that the source has lost in the middle of a log. Its consumers skip them without an error.
//!
//! Only compaction leaves gaps on purpose. So every gap in another topic is a loss, and a gap in a compacted topic is one if the
//! source has recorded a loss there.

use std::{collections::BTreeMap, convert::Infallible, ops::Range, time::Duration};

use ottla_client::{
    Admin, ClientError, ConfigResource, ErrorCode, PartitionBatches, TopicPartition, Uuid,
};
use ottla_records::AnyBatch;
use ottla_types::{loss::Loss, text::counted};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::{lag::impatient, plan::cursor_after};
use crate::context::Context;

const INTERVAL: Duration = Duration::from_secs(2);

/// Offsets of one partition for which the source has sent nothing.
#[derive(Clone, Debug)]
pub(super) struct Skipped {
    /// From the first to the last of them. Other offsets may lie between.
    pub(super) span: Range<i64>,
    count: u64,
}

impl Skipped {
    /// The offsets from `next` on that `batches` leave out.
    pub(super) fn find(batches: &PartitionBatches, mut next: i64) -> Option<Self> {
        let mut found: Option<Self> = None;
        for (batch, _) in batches.batches().map_while(Result::ok) {
            let after = cursor_after(&batch).next;
            let end = match batch {
                // An Ottla source sends this marker in the place of the last offset, if it has lost the end of a log.
                AnyBatch::V2(it) if it.is_control() && !it.has_producer_id() => after,
                AnyBatch::V2(it) => it.base_offset().0,
                // A compressed message set does not name its first offset.
                AnyBatch::Legacy(_) => next,
            };
            if next < end {
                let gap = Self {
                    span: next..end,
                    count: end.abs_diff(next),
                };
                found = Some(gap.joined(found));
            }
            next = next.max(after);
        }
        found
    }

    fn joined(self, other: Option<Self>) -> Self {
        let Some(other) = other else { return self };
        Self {
            span: self.span.start.min(other.span.start)..self.span.end.max(other.span.end),
            count: self.count.saturating_add(other.count),
        }
    }

    /// How many of the offsets `losses` account for.
    fn among<'a>(&self, losses: impl Iterator<Item = &'a Loss>) -> u64 {
        let (mut from, mut count) = (self.span.start, 0);
        for loss in losses {
            let (start, end) = (loss.start.0.max(from), loss.end.0.min(self.span.end));
            if start < end {
                (from, count) = (end, count + end.abs_diff(start));
            }
        }
        count.min(self.count)
    }
}

/// By partition and topic id.
type Pending = BTreeMap<(TopicPartition, Uuid), Skipped>;

/// The skipped offsets whose cause is not known yet.
#[derive(Debug, Default)]
pub(super) struct Gaps(Mutex<Pending>);

impl Gaps {
    pub(super) fn add(&self, key: (TopicPartition, Uuid), skipped: Skipped) {
        let mut pending = self.0.lock();
        let skipped = skipped.joined(pending.remove(&key));
        pending.insert(key, skipped);
    }

    pub(super) async fn run(&self, context: &Context) -> Infallible {
        let admin = impatient(&context.flow.source.admin);
        let source = context.flow.source();
        let mut retry = context.retry(format!("Looking for lost records on {source}"));
        loop {
            sleep(INTERVAL).await;
            let pending = std::mem::take(&mut *self.0.lock());
            if pending.is_empty() {
                continue;
            }
            match report(context, &admin, &pending).await {
                Ok(()) => retry.succeeded(),
                Err(error) => {
                    retry.report(&error.to_string());
                    pending.into_iter().for_each(|(key, it)| self.add(key, it));
                }
            }
        }
    }
}

async fn report(context: &Context, admin: &Admin, pending: &Pending) -> Result<(), ClientError> {
    let mut names = Vec::from_iter(pending.keys().map(|it| &*it.0.topic));
    names.dedup();
    let topics = Vec::from_iter(names.iter().copied().map(ConfigResource::topic));
    let policies = admin
        .describe_config_keys(&topics, &["cleanup.policy"])
        .await;
    let mut dense = Vec::new();
    for (name, described) in names.iter().zip(policies) {
        let policy = unless_refused(described)?.and_then(|mut it| it.pop()?.value);
        dense.extend(
            policy
                .is_some_and(|it| !it.contains("compact"))
                .then_some(*name),
        );
    }
    let holes = match dense.len() < names.len() {
        true => recorded_holes(admin).await?,
        false => Vec::new(),
    };
    let flow = &context.flow;
    for ((source, id), skipped) in pending {
        let lost = match dense.contains(&&*source.topic) {
            true => skipped.count,
            false => skipped.among(holes.iter().filter(|it| it.id == (*id, source.partition))),
        };
        if lost > 0 {
            tracing::error!(
                "[{flow}] {source} on {} lacks {} between {} and {}, so the copy lacks them too. Check that cluster for lost \
                 records.",
                flow.source(),
                counted(lost, "offset"),
                skipped.span.start,
                skipped.span.end - 1,
            );
            context.status.offsets_lost(&source.topic, lost);
        }
    }
    Ok(())
}

/// The losses that an Ottla source lets the mirror see, in ascending order.
async fn recorded_holes(admin: &Admin) -> Result<Vec<Loss>, ClientError> {
    let mut losses = Vec::new();
    if let Some(broker) = admin.brokers().await?.first() {
        let report = unless_refused(admin.describe_scrub(broker.id).await)?.flatten();
        losses.extend(
            report
                .into_iter()
                .flat_map(|it| it.losses)
                .map(|it| it.loss),
        );
    }
    // Only the settings have the acknowledged losses.
    let cluster = [ConfigResource::new(ConfigResource::BROKER, "")];
    for described in admin.describe_each_config(&cluster, false).await {
        let entries = unless_refused(described)?;
        losses.extend(Loss::all(entries.iter().flatten().map(|it| &it.name)));
    }
    losses.retain(Loss::is_hole);
    losses.sort();
    Ok(losses)
}

/// Turns an error that no retry cures, such as a missing right, into `None`.
fn unless_refused<T>(result: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match result {
        Err(error)
            if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
                || !error.is_transient() =>
        {
            tracing::debug!("The source does not tell why it lacks offsets: {error}");
            Ok(None)
        }
        other => other.map(Some),
    }
}
