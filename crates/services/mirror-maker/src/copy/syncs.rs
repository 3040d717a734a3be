//! Offset syncs: the choice of the records that get one, and the task that writes them.

use std::{collections::BTreeMap, convert::Infallible, time::Duration};

use ottla_client::{Admin, ClientError, ProduceRecord, Producer, TopicPartition};
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, watch},
    time::{MissedTickBehavior, interval},
};

use super::plan::Run;
use crate::{
    context::Context,
    format::{OffsetSync, RemoteId},
    sync::internal::{self, Kind},
};

/// The number of syncs that may wait for one partition. Beyond it, older ones are thinned out, as the readers of the
/// topic do anyway.
const MAX_WAITING: usize = 256;

/// The last record of a partition gets a sync once it has been the last for this long, or at most twice as long.
const QUIET: Duration = Duration::from_millis(500);

/// The offsets of a record on the source and on the target.
type Pair = (i64, i64);

/// The syncs of a partition that have not been written.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Waiting {
    due: Vec<Pair>,
    /// The last record, unless it is in `due`.
    last: Option<Pair>,
    /// Whether `last` has not changed since the last tick.
    is_quiet: bool,
}

impl Waiting {
    pub(super) fn of(pair: Pair) -> Self {
        Self {
            due: vec![pair],
            ..Self::default()
        }
    }

    fn push(&mut self, pair: Pair) {
        if self.due.len() >= MAX_WAITING {
            let mut keeps = [true, false].into_iter().cycle();
            self.due.retain(|_| keeps.next() == Some(true));
        }
        self.due.push(pair);
    }

    fn promote(&mut self) {
        if let Some(last) = self.last.take() {
            self.push(last);
        }
    }
}

/// Chooses the syncs of a partition by MirrorMaker 2's rules: for the first record, after a gap in the source offsets,
/// and whenever more than `offset.lag.max` target offsets have passed.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    previous: Option<Pair>,
    /// The target offset of the last sync.
    synced: i64,
    uncommitted: Waiting,
}

impl Tracker {
    /// Notes that the records of `run` were written from the target offset `base` on.
    pub(super) fn written(&mut self, run: Run, base: i64, max_lag: i64) {
        let step = max_lag.max(0).saturating_add(1);
        let continues = self
            .previous
            .is_some_and(|(up, down)| up == run.first - 1 && down < base);
        let mut index = if continues {
            self.synced.saturating_add(step).saturating_sub(base).max(0)
        } else {
            0
        };
        while index < run.count {
            self.synced = base + index;
            self.uncommitted.push((run.first + index, self.synced));
            index = index.saturating_add(step);
        }
        let last = (run.first + run.count - 1, base + run.count - 1);
        self.previous = Some(last);
        self.uncommitted.last = (last.1 != self.synced).then_some(last);
    }

    /// Takes the syncs of the records that have just been committed.
    pub(super) fn committed(&mut self) -> Waiting {
        std::mem::take(&mut self.uncommitted)
    }
}

/// The syncs that the slots of a flow have handed over.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    waiting: Mutex<BTreeMap<TopicPartition, (RemoteId, Waiting)>>,
    /// The number of flushes that were requested, and the number that are complete.
    flushes: watch::Sender<(u64, u64)>,
    work: Notify,
}

impl Outbox {
    pub(super) fn add(&self, partition: &TopicPartition, remote_id: RemoteId, syncs: Waiting) {
        if syncs == Waiting::default() {
            return;
        }
        let mut all = self.waiting.lock();
        let (id, waiting) = all.entry(partition.clone()).or_default();
        if std::mem::replace(id, remote_id).conflicts_with(remote_id) {
            // The older syncs are for a deleted topic.
            *waiting = Waiting::default();
        }
        syncs.due.iter().for_each(|pair| waiting.push(*pair));
        (waiting.last, waiting.is_quiet) = (syncs.last, false);
        if !syncs.due.is_empty() {
            self.work.notify_one();
        }
    }

    /// Waits until all syncs are written, so that those of a partition's next owner come after them.
    pub(super) async fn flush(&self) {
        for (_, waiting) in self.waiting.lock().values_mut() {
            waiting.promote();
        }
        let mut ticket = 0;
        self.flushes.send_modify(|(requested, _)| {
            *requested += 1;
            ticket = *requested;
        });
        self.work.notify_one();
        // The sender lives as long as `self`.
        drop(
            self.flushes
                .subscribe()
                .wait_for(|(_, done)| *done >= ticket)
                .await,
        );
    }

    /// Writes the syncs that are due, or discards them if the flow emits none.
    pub(super) async fn run(&self, context: &Context) -> Infallible {
        let flow = &context.flow;
        let mut writer = flow.offset_syncs.as_ref().map(|config| {
            let side = flow.side(config.location);
            let settings = &side.producer;
            let producer = Producer::new(settings.connector.clone(), settings.config.clone());
            let retry = context.retry(format!(
                "Writing offset syncs to {} on {}",
                config.topic.name, side.alias
            ));
            (&config.topic, side, producer, retry)
        });
        let mut exists = false;
        let mut ticks = interval(QUIET);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => self.age(),
                () = self.work.notified() => {}
            }
            let requested = self.flushes.borrow().0;
            let due = self.take_due();
            if let Some((topic, side, producer, retry)) =
                writer.as_mut().filter(|_| !exists || !due.is_empty())
            {
                loop {
                    let attempt = async {
                        if !exists {
                            let admin = Admin::new(side.admin.clone());
                            internal::ensure(&admin, topic, Kind::OffsetSyncs).await?;
                        }
                        write(producer, &topic.name, &due).await
                    };
                    let result = attempt.await;
                    exists = result.is_ok();
                    let Err(error) = result else { break };
                    retry.failed(&error).await;
                }
                retry.succeeded();
                let count: u64 = due.iter().map(|it| it.2.len()).sum::<usize>().saturate();
                context.status.count(|it| it.offset_syncs += count);
            }
            self.flushes.send_modify(|(_, done)| *done = requested);
        }
    }

    fn age(&self) {
        for (_, waiting) in self.waiting.lock().values_mut() {
            if std::mem::replace(&mut waiting.is_quiet, true) {
                waiting.promote();
            }
        }
    }

    fn take_due(&self) -> Vec<(TopicPartition, RemoteId, Vec<Pair>)> {
        let mut due = Vec::new();
        self.waiting.lock().retain(|partition, (id, waiting)| {
            if !waiting.due.is_empty() {
                due.push((partition.clone(), *id, std::mem::take(&mut waiting.due)));
            }
            waiting.last.is_some()
        });
        due
    }
}

async fn write(
    producer: &Producer,
    topic: &str,
    due: &[(TopicPartition, RemoteId, Vec<Pair>)],
) -> Result<(), ClientError> {
    // The groups limit the memory for encoded syncs.
    for group in due.chunks(64) {
        let mut deliveries = Vec::new();
        for (partition, remote_id, pairs) in group {
            let header = remote_id.header();
            for &(upstream, downstream) in pairs {
                let sync = OffsetSync {
                    topic: &partition.topic,
                    partition: partition.partition.0,
                    upstream,
                    downstream,
                };
                let encoded = sync
                    .encode()
                    .map_err(|error| ClientError::Records(error.to_string().into()))?;
                let record = ProduceRecord {
                    topic,
                    partition: Some(0),
                    key: Some(&encoded.key),
                    value: Some(&encoded.value),
                    headers: header.as_slice(),
                    ..ProduceRecord::default()
                };
                deliveries.push(producer.send(&record).await?);
            }
        }
        producer.flush().await;
        for delivery in deliveries {
            delivery.wait().await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncs_mark_the_first_record_gaps_and_the_lag() {
        let mut tracker = Tracker::default();
        tracker.written(
            Run {
                first: 10,
                count: 7,
            },
            0,
            4,
        );
        // A marker on the target lies between the runs.
        tracker.written(
            Run {
                first: 17,
                count: 4,
            },
            8,
            4,
        );
        tracker.written(
            Run {
                first: 30,
                count: 2,
            },
            12,
            4,
        );
        let syncs = tracker.committed();
        assert_eq!(syncs.due, [(10, 0), (15, 5), (19, 10), (30, 12)]);
        assert_eq!(syncs.last, Some((31, 13)));
        assert_eq!(tracker.committed(), Waiting::default());
    }

    #[test]
    fn waiting_syncs_are_limited_and_keep_both_ends() {
        let (outbox, mut tracker) = (Outbox::default(), Tracker::default());
        for first in (0..10_000).step_by(1000) {
            tracker.written(Run { first, count: 1000 }, first + 5, 0);
            outbox.add(
                &TopicPartition::new("t", 0),
                RemoteId::default(),
                tracker.committed(),
            );
        }
        let due = outbox.take_due().remove(0).2;
        assert!(due.len() <= MAX_WAITING && due.is_sorted());
        assert_eq!((due[0], due[due.len() - 1]), ((0, 5), (9999, 10_004)));
    }

    #[test]
    fn waiting_syncs_for_a_deleted_remote_topic_are_dropped() {
        let (outbox, partition) = (Outbox::default(), TopicPartition::new("t", 0));
        let [old, new] = [1, 2].map(|byte| RemoteId(ottla_client::Uuid([byte; 16])));
        outbox.add(&partition, old, Waiting::of((9, 12)));
        outbox.add(&partition, new, Waiting::of((0, 0)));
        assert_eq!(outbox.take_due(), [(partition, new, vec![(0, 0)])]);
    }
}
