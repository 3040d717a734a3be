//! Executes a plan, and finishes or cancels a run that was interrupted.
//!
//! R1  the journal names each throttle and move before it is set or started, so the record in the
//!     cluster is enough to undo whatever has happened
//! R2  a move is ours only while its target is the one in the journal; no other is ever changed
//! R3  an automatic run reads the journal before each change, and stops if that names another owner

use std::collections::BTreeMap;

use ottla_client::{
    ClientError,
    admin::partitions::{ElectionType, PartitionResults},
    internal::throttles::senders_and_receivers,
};
use ottla_types::{ErrorCode, TopicPartition};

use super::{
    BalanceError, Balancer, Event, Move, Plan, Run,
    journal::Step,
    throttle::{Ongoing, is_deleted},
    wave::Reporter,
};

/// The most partitions that move at the same time.
const WAVE_MOVES: usize = 200;

/// The most bytes that the moves of a wave take in the journal. The limit of a setting is 32,767.
const WAVE_BYTES: usize = 16_000;

impl Balancer<'_> {
    /// Carries out `plan`: throttles its moves, waits for them, removes the throttle and elects the
    /// preferred leaders.
    ///
    /// `throttle` is the rate of each broker in bytes per second. Without it, a broker keeps the
    /// rate that it has, or else gets [`DEFAULT_THROTTLE`](super::DEFAULT_THROTTLE). A rate on which
    /// a reassignment of others depends is never changed. Former rates are restored at the end.
    ///
    /// A drain of all topics first closes its brokers to new replicas, until [`Balancer::undo_drain`]. It also moves the
    /// replicas that they have got since the plan was made, unless one of those moves is risky.
    ///
    /// The call has no time limit. If it is dropped, the current wave continues throttled: see
    /// [`Balancer::unfinished_run`].
    ///
    /// # Errors
    /// - [`BalanceError::Unfinished`] if there is another run.
    /// - [`BalanceError::Changed`], [`BalanceError::Refused`], or [`BalanceError::NoSpace`] if the
    ///   next moves no longer fit. The run has then ended.
    /// - [`BalanceError::Closed`] or [`BalanceError::Damaged`]. The run has then ended too.
    /// - [`BalanceError::Client`] if a request fails. The run may then be unfinished.
    pub async fn execute_plan(
        self,
        plan: &Plan,
        throttle: Option<u64>,
        mut on_event: impl FnMut(Event),
    ) -> Result<(), BalanceError> {
        if let Some(other) = self.unfinished_run().await? {
            return Err(BalanceError::Unfinished(Box::new(other)));
        }
        self.close_brokers(&plan.goal, &mut on_event).await?;
        self.run_plan(plan, throttle, &mut on_event).await?;
        if !self.not_yet_empty(&plan.goal).await?.is_empty() {
            let rest = self.plan(&plan.goal).await?;
            let is_safe = rest.blocked.is_empty() && rest.at_risk.is_empty();
            if is_safe && self.unfinished_run().await?.is_none() {
                self.run_plan(&rest, throttle, &mut on_event).await?;
            }
        }
        Ok(())
    }

    /// Checks that the partitions of `plan` still have the replicas from which it moves them.
    ///
    /// # Errors
    /// [`BalanceError::Changed`], and the errors of [`Admin::describe_all_partitions`](ottla_client::Admin::describe_all_partitions).
    pub async fn check_plan(self, plan: &Plan) -> Result<(), BalanceError> {
        let metadata = self.admin.describe_all_partitions().await?;
        for planned in &plan.moves {
            let id = &planned.partition;
            let found = metadata.partition(&id.topic, id.partition.0);
            if found.is_none_or(|it| it.replicas != planned.from) {
                return Err(BalanceError::Changed(id.clone()));
            }
        }
        Ok(())
    }

    async fn run_plan(
        self,
        plan: &Plan,
        throttle: Option<u64>,
        on_event: impl FnMut(Event),
    ) -> Result<(), BalanceError> {
        let mut reporter = Reporter::new(&plan.moves, on_event);
        reporter.set_tiered_moves(!plan.tiered.is_empty());
        if !plan.moves.is_empty() {
            let mut run = Run {
                goal: plan.goal.clone(),
                throttle,
                ..Run::default()
            };
            self.write_journal(Some(&run)).await?;
            match self.run_waves(&mut run, plan, &mut reporter).await {
                Err(BalanceError::Client(error)) => return Err(error.into()),
                // Another client has cancelled the run, and may have started the next.
                Err(error) if self.unfinished_run().await?.as_ref() != Some(&run) => {
                    return Err(error);
                }
                result => {
                    self.end_run(&run, &mut reporter).await?;
                    result?;
                }
            }
        }
        self.elect_preferred(&plan.elections, &mut reporter).await?;
        let mut unmoved = reporter.reverted;
        if !plan.goal.is_balance() {
            unmoved.extend_from_slice(&plan.damaged);
        }
        match unmoved.is_empty() {
            true => Ok(()),
            false => Err(BalanceError::Damaged(unmoved)),
        }
    }

    /// Waits for the moves that `run` has started, removes its throttle and elects their preferred
    /// leaders. `throttle` replaces the rate of the run. For the moves that it had not started yet,
    /// compute and execute a new plan for [`Run::goal`].
    ///
    /// # Errors
    /// If a request fails. The run is then still unfinished.
    pub async fn finish_run(
        self,
        mut run: Run,
        throttle: Option<u64>,
        on_event: impl FnMut(Event),
    ) -> Result<(), BalanceError> {
        let moves: Vec<_> = run.moves().cloned().collect();
        let mut reporter = Reporter::new(&moves, on_event);
        reporter.set_tiered_moves(self.adds_tiered_replicas(&moves).await?);
        run.throttle = throttle.or(run.throttle);
        let mut partitions = self.finish_wave(&mut run, &mut reporter).await?;
        if self.unfinished_run().await?.as_ref() != Some(&run) {
            return partitions
                .pop()
                .map_or(Ok(()), |it| Err(BalanceError::Changed(it)));
        }
        Ok(self.end_run(&run, &mut reporter).await?)
    }

    /// Throttles the current wave of `run`, waits for it, and elects its preferred leaders. Returns its partitions,
    /// except those that others are moving.
    pub(super) async fn finish_wave(
        self,
        run: &mut Run,
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<Vec<TopicPartition>, BalanceError> {
        let moves: Vec<_> = run.moves().cloned().collect();
        let ongoing = self.admin.list_partition_reassignments().await?;
        if moves.iter().any(|change| is_active(change, &ongoing)) {
            self.throttle_wave(run, &ongoing, reporter).await?;
        }
        self.await_moves(&moves, reporter).await?;
        let mut partitions = partitions_of(&moves);
        let ongoing = self.admin.list_partition_reassignments().await?;
        partitions.retain(|partition| !ongoing.contains_key(partition));
        self.elect_preferred(&partitions, reporter).await?;
        Ok(partitions)
    }

    /// Reverts the moves of `run` that are under way and removes its throttle. Moves that have
    /// ended stay. A drained broker that still has replicas is open to new ones again. Returns the reverted moves.
    ///
    /// # Errors
    /// If a request fails, or [`BalanceError::Refused`] if no former replica of a partition is in
    /// sync. The run is then still unfinished.
    pub async fn cancel_run(
        self,
        run: &Run,
        on_event: impl FnMut(Event),
    ) -> Result<Vec<Move>, BalanceError> {
        let moves = self.revert_wave(run).await?;
        self.reopen_brokers(run).await?;
        self.end_run(run, &mut Reporter::new(&[], on_event)).await?;
        Ok(moves)
    }

    /// Reverts the moves of `run` that are under way, and returns them.
    pub(super) async fn revert_wave(self, run: &Run) -> Result<Vec<Move>, BalanceError> {
        let moves = run.moves().cloned().collect();
        self.revert_moves(moves).await
    }

    /// Reverts those of `moves` that are under way, and returns them.
    pub(super) async fn revert_moves(
        self,
        mut moves: Vec<Move>,
    ) -> Result<Vec<Move>, BalanceError> {
        let ongoing = self.admin.list_partition_reassignments().await?;
        moves.retain(|change| is_active(change, &ongoing));
        let mut results = self
            .admin
            .cancel_reassignments(&partitions_of(&moves))
            .await;
        moves.retain(|change| results.get(&change.partition).is_some_and(Result::is_ok));
        // The controller leaves the former replicas in the order of the target.
        let mut orders = targets(&moves, |change| &change.from);
        // Users without the right to reassign can write the journal, so it may only choose the order.
        orders.retain(|partition, from| {
            let original = ongoing[partition].original();
            original.len() == from.len() && original.iter().all(|id| from.contains(id))
        });
        results.extend(self.admin.reassign_partitions(&orders, true).await);
        first_refusal(results)?;
        Ok(moves)
    }

    async fn run_waves(
        self,
        run: &mut Run,
        plan: &Plan,
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), BalanceError> {
        for wave in waves(&plan.moves) {
            self.run_wave(run, plan, wave, reporter).await?;
        }
        Ok(())
    }

    /// Carries out `wave`, which is a part of the moves of `plan`.
    pub(super) async fn run_wave(
        self,
        run: &mut Run,
        plan: &Plan,
        wave: &[Move],
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), BalanceError> {
        let ongoing = self.admin.list_partition_reassignments().await?;
        if let Some(taken) = wave.iter().find(|it| ongoing.contains_key(&it.partition)) {
            return Err(BalanceError::Changed(taken.partition.clone()));
        }
        self.expect_replicas(wave, |change| &change.from).await?;
        self.choose_directories(plan, wave, &ongoing).await?;
        let steps = self.steps_for(wave).await?;
        self.expect_owner(run, wave).await?;
        run.steps = steps;
        self.throttle_wave(run, &ongoing, reporter).await?;
        self.expect_owner(run, wave).await?;
        let targets = targets(wave, |change| &change.to);
        let results = self.admin.reassign_partitions(&targets, true).await;
        let refused = results.iter().filter(|(_, result)| result.is_err());
        let refused = Vec::from_iter(refused.map(|(partition, _)| partition.clone()));
        let mut started = Vec::from_iter(
            wave.iter()
                .filter(|it| !refused.contains(&it.partition))
                .cloned(),
        );
        self.await_moves(&started, reporter).await?;
        first_refusal(results)?;
        started.retain(|it| !reporter.reverted.contains(&it.partition));
        self.expect_replicas(&started, |change| &change.to).await?;
        self.expect_owner(run, wave).await?;
        self.unthrottle_replicas(run).await?;
        Ok(self.elect_preferred(&partitions_of(wave), reporter).await?)
    }

    /// Checks that an automatic run was neither cancelled nor taken over by another broker (R3).
    async fn expect_owner(self, run: &Run, wave: &[Move]) -> Result<(), BalanceError> {
        match wave.first() {
            Some(change) if run.is_automatic() && !self.is_owner_of(run).await? => {
                Err(BalanceError::Changed(change.partition.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Whether the cluster's record still names the owner of `run`.
    pub(super) async fn is_owner_of(self, run: &Run) -> Result<bool, BalanceError> {
        let recorded = self.unfinished_run().await?;
        Ok(recorded.is_some_and(|it| it.owner == run.owner))
    }

    /// Records the current wave of `run`, and then throttles it (R1).
    async fn throttle_wave(
        self,
        run: &mut Run,
        ongoing: &Ongoing,
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), ClientError> {
        let (changes, kept) = self.prepare_throttle(run, ongoing).await?;
        for (broker, rate) in kept {
            reporter.emit(Event::RateKept { broker, rate });
        }
        self.write_journal(Some(run)).await?;
        self.change_existing(&changes).await
    }

    async fn end_run(
        self,
        run: &Run,
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), ClientError> {
        self.unthrottle_replicas(run).await?;
        for broker in self.restore_rates(run).await? {
            reporter.emit(Event::RateLeft(broker));
        }
        self.write_journal(None).await
    }

    pub(super) async fn elect_preferred(
        self,
        partitions: &[TopicPartition],
        reporter: &mut Reporter<impl FnMut(Event)>,
    ) -> Result<(), ClientError> {
        let results = self
            .admin
            .elect_leaders(ElectionType::Preferred, Some(partitions));
        for (partition, result) in results.await? {
            if let Err(error) = result
                && error.code() != Some(ErrorCode::ELECTION_NOT_NEEDED)
                && !is_deleted(&error)
            {
                reporter.emit(Event::NotElected(partition, error));
            }
        }
        Ok(())
    }
}

/// Whether `change` is under way (R2).
fn is_active(change: &Move, ongoing: &Ongoing) -> bool {
    let ongoing = ongoing.get(&change.partition);
    ongoing.is_some_and(|it| it.target() == change.to)
}

/// The parts of `moves` that are carried out together.
pub(super) fn waves(mut moves: &[Move]) -> impl Iterator<Item = &[Move]> {
    std::iter::from_fn(move || moves.split_off(..wave_length(moves)))
}

/// Number of `moves`, from the first, that make up the next wave.
fn wave_length(moves: &[Move]) -> usize {
    let bytes = |change: &Move| {
        let throttled = senders_and_receivers(&change.from, &change.to);
        let change = change.clone();
        Step { change, throttled }.encode().len() + 1
    };
    let mut total = 0;
    let fitting = moves.iter().take(WAVE_MOVES).take_while(|change| {
        total += bytes(change);
        total <= WAVE_BYTES
    });
    fitting.count().max(1)
}

fn partitions_of(moves: &[Move]) -> Vec<TopicPartition> {
    moves.iter().map(|it| it.partition.clone()).collect()
}

fn targets(moves: &[Move], replicas: fn(&Move) -> &[i32]) -> BTreeMap<TopicPartition, Vec<i32>> {
    let target = |change: &Move| (change.partition.clone(), replicas(change).to_vec());
    moves.iter().map(target).collect()
}

/// A partition that has been deleted, or whose move has just ended, is no error.
fn first_refusal(results: PartitionResults<()>) -> Result<(), BalanceError> {
    for (partition, result) in results {
        match result {
            Err(error) if is_deleted(&error) => {}
            Err(error) if error.code() == Some(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS) => {}
            Err(error) if error.code().is_none() => return Err(error.into()),
            Err(error) => return Err(BalanceError::Refused { partition, error }),
            Ok(()) => {}
        }
    }
    Ok(())
}
