//! The state of each partition for the report.

use std::sync::Arc;

use ottla_types::text::Escaped;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::time::Instant;
use tracing::{debug, warn};

use super::partition::Partition;
use crate::{Cause, Problem, service::Context};

/// The times that all partitions of one broker of the source share, so that a response updates no idle partition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Contact {
    /// The time of the last request whose response had all news, also in milliseconds since 1970.
    pub(super) heard: Option<(Instant, i64)>,
    pub(super) throttled_at: Option<Instant>,
}

/// The state of a partition for the report.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The target's leader epoch in which `is_checked` and `problem` hold.
    pub(crate) epoch: i32,
    pub(crate) is_checked: bool,
    pub(crate) problem: Option<(Problem, Instant)>,
    /// The offsets before the source's log start that the copy keeps, because the source has lost some of them.
    pub(crate) kept: Option<(i64, i64)>,
    source: Option<(i64, Instant)>,
    advanced_at: Option<Instant>,
    /// The time at which this broker began to copy in `epoch`, and the latest time at which it may have got a commit marker since.
    began_at: Option<Instant>,
    commit_at: Option<Instant>,
    /// The latest value of `source` that the last stable offset has reached, and an earlier one than `source` that it has not.
    synced_at: Option<Instant>,
    goal: Option<(i64, Instant)>,
    contact: Option<Arc<Mutex<Contact>>>,
    /// Whether each response without the partition confirms that the copy is complete.
    is_idle: bool,
}

impl Progress {
    /// The source's high watermark, and the time at which it was asked for.
    pub(crate) fn source(&self) -> Option<(i64, Instant)> {
        let (end, time) = self.source?;
        Some((end, self.confirmed_at().map_or(time, |it| it.max(time))))
    }

    /// The last time at which the copy has grown or was complete. Before either, the time at which this broker began.
    pub(crate) fn advanced_at(&self) -> Option<Instant> {
        self.advanced_at.max(self.confirmed_at())
    }

    /// The latest time at which the copy may have got a commit marker. `has_commits` tells whether its topic has any.
    pub(crate) fn commit_at(&self, has_commits: bool) -> Option<Instant> {
        self.commit_at
            .or_else(|| self.began_at.filter(|_| has_commits))
    }

    /// The latest time whose records all lie before the last stable offset `stable`.
    pub(crate) fn synced_at(&self, stable: i64) -> Option<Instant> {
        let reached = [self.goal, self.source()].into_iter().flatten();
        let reached = reached.filter(|it| it.0 <= stable).map(|it| it.1);
        reached.max().max(self.synced_at)
    }

    /// The last time at which a quota of the source has held back the partition's fetches.
    pub(crate) fn throttled_at(&self) -> Option<Instant> {
        self.contact.as_ref()?.lock().throttled_at
    }

    fn confirmed_at(&self) -> Option<Instant> {
        let contact = self.contact.as_ref().filter(|_| self.is_idle)?;
        contact.lock().heard.map(|it| it.0)
    }
}

/// The entry of `partition`, which no longer counts as idle.
fn entry<'a>(context: &Context<'a>, partition: &Partition) -> MappedMutexGuard<'a, Progress> {
    let key = (Arc::from(&*partition.binding.run), partition.index());
    let all = context.service.progress.lock();
    let mut it = MutexGuard::map(all, |all| all.entry(key).or_default());
    (it.source, it.advanced_at) = (it.source(), it.advanced_at());
    it.is_idle = false;
    if std::mem::replace(&mut it.epoch, partition.epoch) != partition.epoch || it.began_at.is_none()
    {
        (it.problem, it.advanced_at, it.is_checked) = (None, None, false);
        it.began_at = Some(Instant::now());
        it.commit_at = it.began_at.filter(|_| partition.replica.has_markers());
    }
    it.advanced_at.get_or_insert_with(Instant::now);
    it
}

/// Records the broker from which `partition` is fetched from now on, if there is one.
pub(super) fn attach(
    context: &Context<'_>,
    partition: &Partition,
    contact: Option<&Arc<Mutex<Contact>>>,
) {
    entry(context, partition).contact = contact.cloned();
}

/// Records that `partition` is about to get a commit marker.
pub(super) fn note_commit(context: &Context<'_>, partition: &Partition) {
    entry(context, partition).commit_at = Some(Instant::now());
}

/// Records the answer to a request that was sent at `time`.
pub(super) fn answered(
    context: &Context<'_>,
    partition: &Partition,
    time: Instant,
    has_advanced: bool,
) {
    let mut it = entry(context, partition);
    (it.is_checked, it.is_idle) = (
        partition.is_checked && partition.source.is_some(),
        partition.is_idle,
    );
    let Some((_, end)) = partition.source else {
        return;
    };
    if let Some(at) = partition.position() {
        it.synced_at = it.synced_at(at.stable);
        it.goal.take_if(|it| it.0 <= at.stable);
    }
    it.source = Some((end, time));
    it.goal.get_or_insert((end, time));
    if has_advanced {
        (it.advanced_at, it.problem) = (Some(Instant::now()), None);
    }
    if let Some((start, end)) = partition.kept.filter(|_| it.kept.is_none()) {
        warn!(
            "The link {} keeps offsets {start} to {} of {}, since the source has lost records there. It deletes them once \
             the loss is acknowledged at the source.",
            context.name,
            end - 1,
            partition.name
        );
    }
    it.kept = partition.kept;
}

/// Records a problem, and logs it if it is new. It lasts until the copy advances.
pub(super) fn failed(context: &Context<'_>, partition: &Partition, problem: Problem) {
    let mut it = entry(context, partition);
    it.is_checked &= partition.is_checked;
    let earlier = it.problem.take();
    let (link, name, text) = (&context.name, &partition.name, Escaped(&problem.text));
    match problem.cause {
        cause if earlier.as_ref().is_some_and(|it| it.0.cause == cause) => {}
        Cause::Passing => debug!("The link {link} waits with {name}: {text}"),
        _ => warn!("The link {link} has stopped copying {name}: {text}"),
    }
    it.problem = Some((problem, earlier.map_or_else(Instant::now, |it| it.1)));
}
