//! Checks that the moves of one wave fit, and waits for them.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{admin::partitions::Replica, internal::longer};
use ottla_types::{ErrorCode, Saturate, TopicPartition};
use tokio::time::{Instant, sleep, timeout};

use super::{
    BalanceError, Balancer, BrokerLayout, Event, Move, Plan, Progress,
    space::{Margin, Space},
    throttle::{Ongoing, is_deleted},
    volumes::broker_layouts,
};
use crate::tiering::{self, TieringReport, store_trouble};

/// The first pause between two polls. It doubles up to a second.
const FIRST_PAUSE: Duration = Duration::from_millis(25);

/// How long the brokers may take to report the sizes of the new replicas.
const SIZE_LIMIT: Duration = Duration::from_secs(5);

/// How long a broker's metadata may be behind the controller's.
const METADATA_LIMIT: Duration = Duration::from_secs(10);

/// The progress of a run, and the receiver of its events.
pub(super) struct Reporter<F> {
    /// The moves of the current wave do not count as done here.
    progress: Progress,
    /// The partitions whose moves were reverted because of damaged records.
    pub(super) reverted: Vec<TopicPartition>,
    on_event: F,
}

impl<F: FnMut(Event)> Reporter<F> {
    pub(super) fn new(moves: &[Move], on_event: F) -> Self {
        let progress = Progress {
            moves: moves.len(),
            bytes: moves.iter().map(Move::bytes_to_copy).sum(),
            ..Progress::default()
        };
        Self {
            progress,
            reverted: Vec::new(),
            on_event,
        }
    }

    pub(super) const fn set_tiered_moves(&mut self, has_tiered_moves: bool) {
        self.progress.has_tiered_moves = has_tiered_moves;
    }

    pub(super) fn emit(&mut self, event: Event) {
        (self.on_event)(event);
    }
}

impl Balancer<'_> {
    /// Checks that the new replicas of `wave` fit now, and tells the brokers that have several log directories which
    /// one to use. A broker would choose by the number of replicas, not by free space.
    pub(super) async fn choose_directories(
        self,
        plan: &Plan,
        wave: &[Move],
        ongoing: &Ongoing,
    ) -> Result<(), BalanceError> {
        let mut ids: BTreeSet<_> = wave.iter().flat_map(Move::added).collect();
        if ids.is_empty() {
            return Ok(());
        }
        ids.extend(ongoing.values().flat_map(|it| &it.replicas));
        let running = self.admin.describe_partitions(&[]).await?.brokers;
        let nodes: Vec<_> = running.values().filter(|it| ids.contains(&it.id)).collect();
        let described = self.directories_of(nodes).await?;
        let brokers = broker_layouts(&described, |it| ongoing.contains_key(it));
        let targets = directories_for(plan, wave, &brokers)?;
        for (replica, result) in self.admin.alter_replica_log_dirs(&targets).await {
            match result {
                Err(error) if is_deleted(&error) => {}
                // The broker has noted the directory for the replica that it will get.
                Err(error) if error.code() == Some(ErrorCode::REPLICA_NOT_AVAILABLE) => {}
                Err(error) if error.code().is_none() => return Err(error.into()),
                Err(error) => {
                    let partition = replica.partition;
                    return Err(BalanceError::Refused { partition, error });
                }
                Ok(()) => {}
            }
        }
        Ok(())
    }

    /// Waits until none of `moves` is under way. Reverts those that damaged records block.
    pub(super) async fn await_moves(
        self,
        moves: &[Move],
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), BalanceError> {
        let mut pause = FIRST_PAUSE;
        let mut missed = BTreeSet::new();
        loop {
            let ongoing = self.admin.list_partition_reassignments().await?;
            let mut progress = reporter.progress;
            let mut active = Vec::new();
            for change in moves {
                let target = ongoing.get(&change.partition).map(|it| it.target());
                if target.as_ref() == Some(&change.to) {
                    active.push(change);
                } else if !reporter.reverted.contains(&change.partition) {
                    progress.moves_done += 1;
                    progress.bytes_done += change.bytes_to_copy();
                }
            }
            if active.is_empty() {
                reporter.progress = progress;
                reporter.emit(Event::Progress(progress));
                return Ok(());
            }
            let running = self.admin.describe_partitions(&[]).await?.brokers;
            let mut sources = BTreeSet::from_iter(active.iter().flat_map(|it| &it.from).copied());
            sources.retain(|id| running.contains_key(id));
            self.revert_blocked(&active, &sources, reporter).await?;
            // A move that only removes replicas waits until the others are in sync.
            let receivers = active.iter().flat_map(|it| {
                if it.to.len() < it.from.len() {
                    it.to.clone()
                } else {
                    it.added()
                }
            });
            let (up, down): (BTreeSet<_>, _) = receivers.partition(|id| running.contains_key(id));
            for broker in down.difference(&missed) {
                reporter.emit(Event::WaitingForBroker(*broker));
            }
            missed = down;
            let up = Vec::from_iter(up);
            progress.bytes_done += self.bytes_received(&active, &up).await;
            if progress.has_tiered_moves {
                progress.moves_waiting_for_store = self.moves_waiting_for_store(&active, &up).await;
            }
            reporter.emit(Event::Progress(progress));
            sleep(pause).await;
            pause = longer(pause);
        }
    }

    /// Reverts the moves that would never end. `sources` are the running brokers that they copy from.
    async fn revert_blocked(
        self,
        moves: &[&Move],
        sources: &BTreeSet<i32>,
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), BalanceError> {
        // A broker that is restarting is asked again at the next poll.
        let damage = match timeout(SIZE_LIMIT, self.damage_on(sources)).await {
            Ok(Ok(damage)) => damage,
            Ok(Err(error)) if error.code().is_some() => return Err(error.into()),
            _ => return Ok(()),
        };
        let blocked = moves.iter().filter(|it| damage.blocks(it, sources));
        let blocked = Vec::from_iter(blocked.map(|it| (*it).clone()));
        if blocked.is_empty() {
            return Ok(());
        }
        let reverted = match self.revert_moves(blocked).await {
            Err(error @ BalanceError::Refused { .. }) => {
                reporter.emit(Event::Warning(format!(
                    "Damaged records block a move, which cannot be reverted yet. {error}"
                )));
                return Ok(());
            }
            result => result?,
        };
        for Move { partition, .. } in reverted {
            reporter.emit(Event::Warning(format!("The move of {partition} was reverted, because its damaged records cannot be copied. See `ottla health`.")));
            reporter.reverted.push(partition);
        }
        Ok(())
    }

    /// The size of the new replicas of `moves` on `brokers`. It serves only the progress report, so
    /// a broker that does not answer counts as having nothing yet.
    async fn bytes_received(self, moves: &[&Move], brokers: &[i32]) -> u64 {
        let moves: BTreeMap<_, _> = moves.iter().map(|it| (&it.partition, *it)).collect();
        let answers = timeout(SIZE_LIMIT, self.admin.describe_log_dirs(brokers)).await;
        let mut bytes = 0;
        for (broker, directories) in answers.unwrap_or_default() {
            let logs = directories.iter().flatten().flat_map(|it| &it.replicas);
            for log in logs.filter(|log| !log.is_future) {
                let change = moves.get(&log.partition);
                if let Some(change) = change.filter(|it| !it.from.contains(&broker)) {
                    bytes += change.size.min(log.size.saturate());
                }
            }
        }
        bytes
    }

    /// The number of `moves` whose new replicas on `brokers` wait for the object store. Like the sizes, it serves only
    /// the progress report.
    async fn moves_waiting_for_store(self, moves: &[&Move], brokers: &[i32]) -> usize {
        let mut requests = Vec::new();
        for &broker in brokers {
            let added = moves.iter().filter(|it| it.added().contains(&broker));
            let added = Vec::from_iter(added.map(|it| it.partition.clone()));
            requests.push(async move {
                let report =
                    timeout(SIZE_LIMIT, tiering::describe(self.admin, broker, &added)).await;
                let mut waiting = waiting_for_store(broker, &report.ok()?.ok()??);
                waiting.retain(|it| added.contains(it));
                Some(waiting)
            });
        }
        let answers = join_all(requests).await;
        BTreeSet::from_iter(answers.into_iter().flatten().flatten()).len()
    }

    /// Checks that each partition of `moves` has the replicas that `expected` selects, or has been
    /// deleted.
    pub(super) async fn expect_replicas(
        self,
        moves: &[Move],
        expected: fn(&Move) -> &[i32],
    ) -> Result<(), BalanceError> {
        let mut topics: Vec<_> = moves
            .iter()
            .map(|it| Arc::clone(&it.partition.topic))
            .collect();
        topics.dedup();
        let deadline = Instant::now() + METADATA_LIMIT;
        let mut pause = FIRST_PAUSE;
        loop {
            let metadata = self.admin.describe_partitions(&topics).await?;
            let other = moves.iter().find(|change| {
                let (topic, index) = (&change.partition.topic, change.partition.partition.0);
                let error = metadata.topics.get(topic).map(|topic| topic.error);
                let partition = metadata.partition(topic, index);
                error != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
                    && partition.is_none_or(|it| it.replicas != expected(change))
            });
            let Some(other) = other else { return Ok(()) };
            if Instant::now() >= deadline || self.unfinished_run().await?.is_none() {
                return Err(BalanceError::Changed(other.partition.clone()));
            }
            sleep(pause).await;
            pause = longer(pause);
        }
    }
}

/// The empty replicas in the report of `broker`, if it has trouble with the object store.
fn waiting_for_store(broker: i32, report: &TieringReport) -> Vec<TopicPartition> {
    let has_trouble = store_trouble(broker, report).is_some();
    let empty = report
        .partitions
        .iter()
        .filter(|it| has_trouble && it.local_bytes == 0);
    empty
        .map(|it| TopicPartition::new(Arc::clone(&it.topic), it.partition.0))
        .collect()
}

/// The directory of each new replica of `wave` whose broker has several: that of the plan, if it still has room.
pub(super) fn directories_for(
    plan: &Plan,
    wave: &[Move],
    brokers: &BTreeMap<i32, BrokerLayout>,
) -> Result<BTreeMap<Replica, String>, BalanceError> {
    let ids: Vec<_> = brokers.keys().copied().collect();
    let mut space = Space::new(brokers.values().map(Some));
    let mut largest_first = Vec::from_iter(wave);
    largest_first.sort_by_key(|it| Reverse(it.size));
    let mut targets = BTreeMap::new();
    for change in largest_first {
        for id in change.added() {
            // The move waits for a broker that is down.
            let Ok(broker) = ids.binary_search(&id) else {
                continue;
            };
            if brokers[&id].is_closed {
                return Err(BalanceError::Closed(id));
            }
            if !space.fits(broker, change.size, Margin::Narrow) {
                return Err(space.refusal(broker, id, change.size, Margin::Narrow));
            }
            let planned = plan.directories.get(&(change.partition.clone(), id));
            let directory = space.reserve(broker, change.size, planned.map(String::as_str));
            if let Some(path) = directory.and_then(|it| space.path(broker, it)) {
                targets.insert(Replica::new(change.partition.clone(), id), path.to_owned());
            }
        }
    }
    Ok(targets)
}

#[cfg(test)]
mod tests {
    use ottla_types::PartitionIndex;

    use super::*;
    use crate::tiering::PartitionReport;

    #[test]
    fn only_empty_replicas_wait_for_a_store_that_hangs() {
        let mut report = TieringReport {
            partitions: [0, 1]
                .map(|it| PartitionReport::new("t".into(), PartitionIndex(it)))
                .into(),
            ..TieringReport::default()
        };
        report.partitions[0].local_bytes = 1;
        assert_eq!(waiting_for_store(4, &report), []);
        report.oldest_call = Some(Duration::from_secs(5));
        assert_eq!(waiting_for_store(4, &report), [TopicPartition::new("t", 1)]);
    }
}
