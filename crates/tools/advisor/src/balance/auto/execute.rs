//! The runs of the automatic mode: their start, their supervision, and their end.
//!
//! A run that is interrupted for any reason stays in the journal, and the next step [recovers](Turn::recover) it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_client::{
    Admin,
    internal::{clock, drain_mark},
};
use ottla_types::{
    ErrorCode, TopicPartition,
    text::{counted, size},
};
use tokio::time::{Instant, sleep};

use super::{
    Host, Mode, View, gate,
    state::{self, State},
};
use crate::{
    balance::{
        BalanceError, Balancer, Damage, Event, Goal, Plan, Run,
        journal::{self, Rate},
        run::waves,
        wave::Reporter,
    },
    health::{Health, Monitor},
    text::listed,
};

/// The time between two looks at the settings and the state during a run.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time between two health checks during a run.
const HEALTH_INTERVAL: Duration = Duration::from_secs(10);
/// How long the moves under way continue in an unhealthy cluster. A restart of a broker should not undo their work.
const PATIENCE: Duration = Duration::from_mins(1);
/// The time for a request that was dropped on its way to reach the controller, before the moves are reverted.
const SETTLING: Duration = Duration::from_secs(1);
/// The time between two lines about progress in the log.
const PROGRESS_INTERVAL: Duration = Duration::from_mins(1);

/// One step of the broker that acts.
pub(super) struct Turn<'a, H> {
    pub(super) admin: &'a Admin,
    pub(super) monitor: &'a Monitor,
    pub(super) host: &'a H,
    /// The view at the start of the step.
    pub(super) view: View,
    pub(super) state: State,
    /// The record of the state, as far as this broker knows.
    pub(super) stored: Option<String>,
}

/// The reason why a run ends early.
enum Stop {
    /// The run stays as it is: another broker acts now, or it needs another throttle.
    Leave,
    /// The moves under way are reverted, for the reason in this sentence.
    Revert(String),
}

impl<H: Host> Turn<'_, H> {
    /// The present view, if the state still names this broker (A1).
    fn view_as_owner(&self) -> Option<View> {
        let (view, owner) = (self.host.view()?, self.state.owner);
        let state = State::decode(&self.host.subscription(state::NAME)?).ok()?;
        (state.owner == owner && view.epoch_of(owner.node) == Some(owner.epoch)).then_some(view)
    }

    /// Stores the state if it has changed.
    pub(super) async fn save(&mut self) -> Result<(), BalanceError> {
        let text = Some(self.state.encode());
        if text != self.stored && self.view_as_owner().is_some() {
            Balancer::new(self.admin)
                .write_record(state::NAME, text.clone())
                .await?;
            self.stored = text;
        }
        Ok(())
    }

    /// Stores the state with this activity, and logs that if it is new.
    pub(super) async fn report(&mut self, activity: &str) -> Result<(), BalanceError> {
        let activity = state::storable(activity);
        if self.state.activity != activity {
            self.host.info(&format!("Automatic balancing: {activity}"));
            self.state.activity = activity;
        }
        self.save().await
    }

    /// Deletes the state, once no throttle is left (A4).
    pub(super) async fn retire(&mut self) -> Result<(), BalanceError> {
        if !self.state.rates_left.is_empty() {
            let text = "Off. A broker that is down still has a throttle, which is removed when it returns.";
            return self.report(text).await;
        }
        Balancer::new(self.admin)
            .write_record(state::NAME, None)
            .await?;
        self.host.info("Automatic balancing is off.");
        Ok(())
    }

    /// Removes the rates of brokers that were down at the end of a run, and are back.
    pub(super) async fn remove_rates_left(&mut self) -> Result<(), BalanceError> {
        let left = self.state.rates_left.iter();
        let back = left.filter(|it| self.view.is_running(it.0.0));
        let rate = |ours| Rate { ours, former: None };
        let run = Run {
            rates: back.map(|(key, ours)| (*key, rate(*ours))).collect(),
            owner: Some(self.state.owner),
            ..Run::default()
        };
        if !run.rates.is_empty() {
            let down = Balancer::new(self.admin).restore_rates(&run).await?;
            let is_left =
                |key: &(i32, usize)| down.contains(&key.0) || !run.rates.contains_key(key);
            self.state.rates_left.retain(|key, _| is_left(key));
        }
        Ok(())
    }

    /// The reason why no moves for `goal` may start now, if there is one (A2).
    pub(super) async fn obstacle(&self, goal: &Goal) -> Result<Option<String>, BalanceError> {
        let health = self.monitor.check().await;
        if let Some(reason) = self.ill_health(&health, goal) {
            return Ok(Some(format!(
                "Waiting for the cluster to be healthy. {reason}"
            )));
        }
        let mut others = self.admin.list_partition_reassignments().await?;
        // A reassignment cannot copy past lost offsets, so its end is not awaited.
        let damage = Damage::of(&health);
        others.retain(|partition, _| !damage.is_lost(partition));
        let mut topics = Vec::from_iter(others.keys().map(|it| Arc::clone(&it.topic)));
        topics.dedup();
        let metadata = self.admin.describe_partitions(&topics).await?;
        // A reassignment without a leader can neither end nor be reverted, and must not hold up a repair.
        let is_moving = |it: &TopicPartition| {
            metadata
                .partition(&it.topic, it.partition.0)
                .is_none_or(|it| it.leader >= 0)
        };
        Ok(others
            .keys()
            .any(is_moving)
            .then(|| "Waiting for an operator's reassignments to end.".to_owned()))
    }

    fn ill_health(&self, health: &Health, goal: &Goal) -> Option<String> {
        let holders = self.host.brokers_with_replicas();
        let view = self.host.view().unwrap_or_else(|| self.view.clone());
        let is_closed =
            |id| !view.is_running(id) || self.host.subscription(&drain_mark(id)).is_some();
        let idle = health
            .brokers
            .keys()
            .filter(|id| !holders.contains(id) && is_closed(**id));
        let absent: BTreeSet<_> = idle.chain(&goal.drained).copied().collect();
        let run = self.host.subscription(journal::NAME);
        let run = match run.as_deref().map(Run::decode).transpose() {
            Ok(run) => run.unwrap_or_default(),
            Err(error) => return Some(error.to_string()),
        };
        let moving = Vec::from_iter(run.moves().map(|it| it.partition.clone()));
        gate::obstacle(health, &absent, &moving, !goal.drained.is_empty())
    }

    /// Carries out `plan`. Returns whether all of it was done.
    pub(super) async fn execute(
        &mut self,
        plan: &Plan,
        purpose: &str,
    ) -> Result<bool, BalanceError> {
        let mut reporter = Reporter::new(&plan.moves, log_events(self.host));
        if plan.moves.is_empty() {
            Balancer::new(self.admin)
                .elect_preferred(&plan.elections, &mut reporter)
                .await?;
            return Ok(true);
        }
        // Planning takes time, in which an operator may have begun a run.
        if Balancer::new(self.admin).unfinished_run().await?.is_some()
            || self.view_as_owner().is_none()
        {
            return Ok(false);
        }
        let bytes = size(plan.bytes_to_copy());
        let work = format!(
            "{} ({bytes}) {purpose}",
            counted(plan.moves.len(), "partition")
        );
        self.state.is_moving = true;
        self.state.holders.clear();
        self.report(&format!("Moving {work}.")).await?;
        plan.warnings().iter().for_each(|it| self.host.warn(it));
        let mut run = Run {
            goal: plan.goal.clone(),
            throttle: Some(self.view.settings.throttle),
            owner: Some(self.state.owner),
            ..Run::default()
        };
        Balancer::new(self.admin).write_journal(Some(&run)).await?;
        let waves = async {
            for (number, wave) in waves(&plan.moves).enumerate() {
                if number > 0
                    && let Some(reason) = self.obstacle(&plan.goal).await?
                {
                    return Ok(Some(Stop::Revert(reason)));
                }
                Balancer::new(self.admin)
                    .run_wave(&mut run, plan, wave, &mut reporter)
                    .await?;
            }
            Balancer::new(self.admin)
                .elect_preferred(&plan.elections, &mut reporter)
                .await?;
            Ok(None)
        };
        let stop = match self.supervised(&plan.goal, waves).await {
            Err(BalanceError::Client(error)) => return Err(error.into()),
            Err(error) => Some(Stop::Revert(error.to_string())),
            Ok(stop) => stop,
        };
        let is_done = stop.is_none() && reporter.reverted.is_empty();
        let success = match reporter.reverted.as_slice() {
            [] => format!("Moved {work}."),
            reverted => format!(
                "Moved {work}, except {}, because of damaged records.",
                listed(reverted)
            ),
        };
        self.conclude(stop, &success).await?;
        Ok(is_done)
    }

    /// Takes over a run that was interrupted. Finishes its current moves, or reverts them unless the mode is on.
    pub(super) async fn recover(&mut self, mut run: Run) -> Result<(), BalanceError> {
        // This broker's copy of the journal may be behind.
        if Balancer::new(self.admin).unfinished_run().await?.as_ref() != Some(&run) {
            return Ok(());
        }
        run.owner = Some(self.state.owner);
        run.throttle = Some(self.view.settings.throttle);
        Balancer::new(self.admin).write_journal(Some(&run)).await?;
        self.state.is_moving = true;
        self.report("Finishing the moves of an interrupted run.")
            .await?;
        let (goal, moves) = (run.goal.clone(), Vec::from_iter(run.moves().cloned()));
        let mut reporter = Reporter::new(&moves, log_events(self.host));
        let wave = async {
            Balancer::new(self.admin)
                .finish_wave(&mut run, &mut reporter)
                .await?;
            Ok(None)
        };
        let stop = self.supervised(&goal, wave).await?;
        self.conclude(stop, "Finished the moves of an interrupted run.")
            .await?;
        self.save().await
    }

    /// Awaits `work`, unless a reason to stop comes first.
    async fn supervised(
        &self,
        goal: &Goal,
        work: impl Future<Output = Result<Option<Stop>, BalanceError>>,
    ) -> Result<Option<Stop>, BalanceError> {
        tokio::select! {
            biased;
            stop = self.watch_view(goal) => Ok(Some(stop)),
            stop = self.watch_health(goal) => Ok(Some(stop)),
            result = work => result,
        }
    }

    async fn watch_view(&self, goal: &Goal) -> Stop {
        loop {
            let Some(view) = self.view_as_owner() else {
                return Stop::Leave;
            };
            if view.settings.mode != Mode::On {
                return Stop::Revert(format!("The mode is {} now.", view.settings.mode.name()));
            }
            if let Some(id) = goal.drained.iter().find(|id| view.is_running(**id)) {
                return Stop::Revert(format!("Broker {id} is back."));
            }
            if view.settings.throttle != self.view.settings.throttle {
                return Stop::Leave;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn watch_health(&self, goal: &Goal) -> Stop {
        let mut healthy_at = Instant::now();
        loop {
            sleep(HEALTH_INTERVAL).await;
            match self.ill_health(&self.monitor.check().await, goal) {
                None => healthy_at = Instant::now(),
                Some(reason) if healthy_at.elapsed() >= PATIENCE => return Stop::Revert(reason),
                Some(_) => {}
            }
        }
    }

    /// Ends the run in the journal as `stop` says, unless it is no longer this broker's.
    async fn conclude(&mut self, stop: Option<Stop>, success: &str) -> Result<(), BalanceError> {
        let reason = match stop {
            Some(Stop::Leave) => return Ok(()),
            Some(Stop::Revert(reason)) => {
                sleep(SETTLING).await;
                Some(reason)
            }
            None => None,
        };
        let recorded = Balancer::new(self.admin).unfinished_run().await?;
        let result = match recorded.filter(|it| it.owner == Some(self.state.owner)) {
            None => {
                "The run was cancelled by an operator, or taken over by another broker.".to_owned()
            }
            Some(run) => {
                let mut result = success.to_owned();
                if let Some(reason) = reason {
                    result = format!("Stopped early, and {}. {reason}", self.revert(&run).await?);
                }
                self.end(&run).await?;
                result
            }
        };
        self.state.is_moving = false;
        self.state.last_run = Some((clock::wall_ms(), state::storable(&result)));
        self.report(&result).await
    }

    /// Reverts the moves of `run` as far as the controller allows, and returns a clause about the result.
    async fn revert(&self, run: &Run) -> Result<String, BalanceError> {
        match Balancer::new(self.admin).revert_wave(run).await {
            Ok(moves) => Ok(format!("reverted {}", counted(moves.len(), "move"))),
            Err(BalanceError::Refused { partition, error })
                if error.code() == Some(ErrorCode::INVALID_REPLICA_ASSIGNMENT) =>
            {
                Ok(format!(
                    "reverted all moves except those with no former replica in sync, such as that of {partition}. They continue unthrottled when they have a leader"
                ))
            }
            Err(error) => Err(error),
        }
    }

    /// Removes the throttles of `run`, and then its record (A4).
    async fn end(&mut self, run: &Run) -> Result<(), BalanceError> {
        Balancer::new(self.admin).unthrottle_replicas(run).await?;
        let down = Balancer::new(self.admin).restore_rates(run).await?;
        let left = run.rates.iter().filter(|it| down.contains(&it.0.0));
        (self.state.rates_left).extend(left.map(|(key, rate)| (*key, rate.ours)));
        self.save().await?;
        // Otherwise the rates that are left have not been stored, and the next owner needs the journal.
        if self.view_as_owner().is_some() {
            Balancer::new(self.admin).write_journal(None).await?;
        }
        Ok(())
    }
}

/// A receiver of events that logs them, each warning once, and the progress now and then.
fn log_events(host: &impl Host) -> impl FnMut(Event) {
    let (mut logged_at, mut warnings) = (Instant::now(), BTreeSet::new());
    move |event| {
        let warning = match event {
            Event::Progress(it) if logged_at.elapsed() >= PROGRESS_INTERVAL => {
                logged_at = Instant::now();
                let [done, all] = [it.bytes_done, it.bytes].map(size);
                let moves = format!("{} of {}", it.moves_done, counted(it.moves, "partition"));
                return host.info(&format!(
                    "Automatic balancing: Moved {moves}, {done} of {all}."
                ));
            }
            Event::Progress(_) | Event::RateLeft(_) => return,
            Event::Warning(text) => text,
            Event::RateKept { broker, rate } => format!(
                "Broker {broker} keeps its replication throttle of {rate} bytes/s, which also limits these moves."
            ),
            Event::WaitingForBroker(broker) => {
                format!("Waiting for broker {broker}, which is down.")
            }
            Event::NotElected(partition, error) => {
                format!("The preferred leader of {partition} was not elected: {error}")
            }
        };
        if warnings.insert(warning.clone()) {
            host.warn(&format!("Automatic balancing: {warning}"));
        }
    }
}
