//! The decisions of the automatic mode: which broker acts, and when it starts a run.

use std::{collections::BTreeSet, time::Duration};

use ottla_client::{
    Admin,
    internal::{clock, drain_mark},
};
use ottla_types::{
    ErrorCode, Saturate,
    text::{counted, duration},
};
use tokio::time::Instant;

use super::{
    Host, Mode, Settings, View,
    execute::Turn,
    gate,
    state::{self, Due, Standing, State, has_passed},
};
use crate::{
    balance::{
        BalanceError, Balancer, Goal, Plan, Run,
        journal::{self, Owner},
        planner::Obstacles,
    },
    health::Monitor,
    text::{listed, named},
};

/// The time by which each broker lets the one with the next lower id go first, when none acts.
const CLAIM_STAGGER: Duration = Duration::from_secs(2);
/// The further time for which a broker whose mode is off waits. It only cleans up.
const CLEANUP_DELAY: Duration = Duration::from_secs(10);
/// The pause after a failed request, and between two looks at a cluster that is unhealthy or busy.
const SHORT_PAUSE: Duration = Duration::from_secs(5);
/// The pause after a plan or a run that did not reach its goal.
const LONG_PAUSE: Duration = Duration::from_mins(1);
/// The longest time between two checks for skew. Each one describes all partitions.
const SKEW_INTERVAL: Duration = Duration::from_mins(5);
/// The difference between the wall clock and the monotonic clock from which the former counts as set.
const CLOCK_STEP_MS: u64 = 2000;

/// One broker's part in the automatic mode. It keeps only timers; all else is in the cluster.
#[derive(Debug)]
pub struct AutoBalancer {
    started: Instant,
    /// The wall time of `started`, on the clock to which the stored times refer.
    started_ms: i64,
    /// The time since which no broker has acted.
    vacant_since: Option<Instant>,
    /// The end of the pause after a failed request.
    retry_at: Instant,
    /// The earliest time for the next plan. Other settings or brokers end the wait.
    plan_at: Instant,
    planned_for: (Settings, Vec<(i32, Standing)>),
    /// The latest warning, which is not repeated.
    warning: String,
}

impl Default for AutoBalancer {
    fn default() -> Self {
        let now = Instant::now();
        Self {
            started: now,
            started_ms: clock::wall_ms(),
            vacant_since: None,
            retry_at: now,
            plan_at: now,
            planned_for: Default::default(),
            warning: String::new(),
        }
    }
}

impl AutoBalancer {
    /// Whether [`Self::step`] could have anything to do. It has not in a cluster whose mode is off.
    #[must_use]
    pub fn is_needed(host: &impl Host) -> bool {
        let is_on = host.view().is_some_and(|it| it.settings.mode != Mode::Off);
        is_on || host.subscription(state::NAME).is_some()
    }

    /// Does whatever is due, which may be a whole run. Call it about once a second, with clients that have the broker's
    /// own credentials. Errors are logged, and shown in the [status](super::Status) if that can be written.
    ///
    /// The call may be dropped at any point. The next one, on this broker or another, continues from there.
    pub async fn step(&mut self, admin: &Admin, monitor: &Monitor, host: &impl Host) {
        let Some(view) = host.view().filter(|_| Instant::now() >= self.retry_at) else {
            return;
        };
        let Some(epoch) = view.epoch_of(view.node) else {
            return;
        };
        let stored = host.subscription(state::NAME);
        let state = match stored.as_deref().map(State::decode).transpose() {
            Ok(state) => state,
            Err(error) => {
                return self.warn(host, format!("Automatic balancing is stopped. {error}"));
            }
        };
        let node = view.node;
        let owner = Owner { node, epoch };
        let is_owner = state.as_ref().is_some_and(|it| it.owner == owner);
        if !is_owner && !self.may_claim(&view, state.as_ref()) {
            return;
        }
        let mut turn = Turn {
            admin,
            monitor,
            host,
            view,
            state: state.unwrap_or_else(|| State::new(owner)),
            stored,
        };
        let result = if is_owner {
            self.act(&mut turn).await
        } else {
            self.claim(&mut turn, owner).await
        };
        let Err(error) = result else {
            return self.warning.clear();
        };
        let mut text = format!("Automatic balancing has failed, and will try again: {error}");
        if is_denied(&error) {
            text += " The brokers' own user must be a super user, or have the ACLs for balancing.";
        }
        turn.state.activity.clone_from(&text);
        if is_owner && let Err(error) = turn.save().await {
            text += &format!(" Its state could not be stored either: {error}");
        }
        self.warn(host, text);
        self.retry_at = clock::after(SHORT_PAUSE);
        if !matches!(error, BalanceError::Client(_)) {
            self.plan_at = clock::after(LONG_PAUSE);
        }
    }

    /// The time in ms since the Unix epoch. It advances with the monotonic clock.
    fn now_ms(&self) -> i64 {
        self.started_ms
            .saturating_add(self.started.elapsed().as_millis().saturate())
    }

    /// Moves the stored times along with a wall clock that was set, so that the delays keep their length for the next
    /// owner too.
    async fn follow_wall_clock(
        &mut self,
        turn: &mut Turn<'_, impl Host>,
    ) -> Result<(), BalanceError> {
        let step = clock::wall_ms() - self.now_ms();
        if step.unsigned_abs() < CLOCK_STEP_MS {
            return Ok(());
        }
        let former = turn.state.clone();
        turn.state.adjust_times(|it| it.saturating_add(step));
        let saved = turn.save().await;
        match saved {
            Ok(()) => self.started_ms += step,
            Err(_) => turn.state = former,
        }
        saved
    }

    fn warn(&mut self, host: &impl Host, text: String) {
        if self.warning != text {
            host.warn(&text);
            self.warning = text;
        }
    }

    /// Whether no broker acts, and this one is next in line (A1).
    pub(super) fn may_claim(&mut self, view: &View, state: Option<&State>) -> bool {
        let is_off = view.settings.mode == Mode::Off;
        let is_held = |it: &State| view.epoch_of(it.owner.node) == Some(it.owner.epoch);
        if state.map_or(is_off, is_held) {
            self.vacant_since = None;
            return false;
        }
        let ahead = view.brokers.range(..view.node).filter(|it| it.1.is_some());
        let turn: Duration = ahead.map(|_| CLAIM_STAGGER).sum();
        let wait = turn
            + if is_off {
                CLEANUP_DELAY
            } else {
                Duration::ZERO
            };
        self.vacant_since.get_or_insert_with(Instant::now).elapsed() >= wait
    }

    /// Names this broker in the state. It acts only if the state still names it at the next step.
    async fn claim(
        &mut self,
        turn: &mut Turn<'_, impl Host>,
        owner: Owner,
    ) -> Result<(), BalanceError> {
        self.vacant_since = None;
        // This broker's copy of the state may be behind.
        if Balancer::new(turn.admin)
            .read_record(state::NAME, None)
            .await?
            != turn.stored
        {
            return Ok(());
        }
        self.started_ms += clock::wall_ms() - self.now_ms();
        turn.state.owner = owner;
        turn.state.activity = format!("Broker {} is taking charge.", owner.node);
        let text = turn.state.encode();
        Balancer::new(turn.admin)
            .write_record(state::NAME, Some(text))
            .await?;
        (turn.host).info("This broker is now in charge of automatic balancing.");
        self.plan_at = Instant::now();
        Ok(())
    }

    async fn act(&mut self, turn: &mut Turn<'_, impl Host>) -> Result<(), BalanceError> {
        self.follow_wall_clock(turn).await?;
        // The journal is read first: if it has no run, the holders reflect all moves of the last one.
        let recorded = turn.host.subscription(journal::NAME);
        let (settings, holders) = (turn.view.settings, turn.host.brokers_with_replicas());
        turn.state.observe(&turn.view, &holders, self.now_ms());
        turn.state.forget(&closed_brokers(turn));
        let recorded = recorded.as_deref().map(Run::decode).transpose()?;
        if recorded.as_ref().is_some_and(Run::is_automatic) {
            turn.state.holders.clear();
        }
        turn.remove_rates_left().await?;
        if let Some(run) = recorded.as_ref().filter(|it| it.is_automatic()) {
            self.plan_at = Instant::now();
            return turn.recover(run.clone()).await;
        }
        (turn.state.mode, turn.state.is_moving) = (settings.mode, false);
        let inputs = (settings, Vec::from_iter(turn.state.brokers.clone()));
        let is_running = settings.mode == Mode::On && recorded.is_none();
        if !is_running || self.planned_for != inputs {
            (self.plan_at, self.planned_for) = (Instant::now(), inputs);
        }
        if !is_running || settings.skew_delay.is_none() {
            turn.state.skewed_since = None;
        }
        match settings.mode {
            Mode::Off => return turn.retire().await,
            Mode::Paused => {
                return turn
                    .report("Paused. Nothing moves until the mode is on again.")
                    .await;
            }
            Mode::On if recorded.is_some() => {
                return turn
                    .report("Waiting for an operator's balance or drain to end.")
                    .await;
            }
            Mode::On => {}
        }
        match turn
            .state
            .due(&turn.view, self.now_ms(), self.started.elapsed())
        {
            Due::Wait(reason) => turn.report(&reason).await,
            Due::CheckSkew if settings.skew_delay.is_none() => turn.report("Nothing to do.").await,
            _ if Instant::now() < self.plan_at => turn.save().await,
            due => self.attempt(turn, &due, &holders).await,
        }
    }

    /// Plans the work that is `due`, and carries it out unless something stands in its way (A2).
    async fn attempt(
        &mut self,
        turn: &mut Turn<'_, impl Host>,
        due: &Due,
        holders: &BTreeSet<i32>,
    ) -> Result<(), BalanceError> {
        let goal = match due {
            Due::Repair(gone) => Goal::drain(gone.iter().copied()),
            _ => Goal::balance(),
        };
        let goal = goal.excluding(turn.state.drained(&turn.view, holders));
        let closed = closed_brokers(turn).into_iter();
        let goal =
            goal.excluding(closed.filter(|id| turn.view.is_running(*id) && !holders.contains(id)));
        if let Some(reason) = turn.obstacle(&goal).await? {
            self.plan_at = clock::after(SHORT_PAUSE);
            return turn.report(&reason).await;
        }
        let plan = Balancer::new(turn.admin)
            .plan_with(&goal, Obstacles::Skip)
            .await?;
        let purpose = match due {
            Due::Repair(gone) if plan.moves.is_empty() => {
                self.plan_at = clock::after(LONG_PAUSE);
                let left = [plan.skipped, plan.damaged].concat();
                let text = format!(
                    "Cannot restore {} of {}, for lack of a leader, an intact copy, a further broker or disk space: {}.",
                    counted(left.len(), "partition"),
                    named("broker", gone),
                    listed(&left)
                );
                return turn.report(&text).await;
            }
            Due::Repair(gone) => format!("to restore the replicas of {}", named("broker", gone)),
            Due::Fill(new) => format!("to give {} a share of the load", named("broker", new)),
            Due::Wait(_) | Due::CheckSkew => {
                let skewed = gate::skewed_broker(&plan, turn.view.settings.skew_percent);
                let skewed = skewed.filter(|_| plan.traffic_error.is_none());
                if let Some(reason) = self.wait_for_skew(turn, skewed.is_some(), &plan) {
                    return turn.report(&reason).await;
                }
                format!("because {}", skewed.unwrap_or_default())
            }
        };
        if turn.execute(&plan, &purpose).await? {
            turn.state.skewed_since = None;
            if matches!(due, Due::Fill(_)) {
                turn.state.settle_new_brokers();
            }
        } else {
            self.plan_at = clock::after(LONG_PAUSE);
        }
        turn.save().await
    }

    /// Notes the result of a check for skew. Returns the reason to wait, unless a balance is due.
    fn wait_for_skew(
        &mut self,
        turn: &mut Turn<'_, impl Host>,
        is_skewed: bool,
        plan: &Plan,
    ) -> Option<String> {
        let (settings, now) = (turn.view.settings, self.now_ms());
        let delay = settings.skew_delay.unwrap_or(Duration::MAX);
        self.plan_at = clock::after((delay / 6).clamp(SHORT_PAUSE, SKEW_INTERVAL));
        if !is_skewed {
            turn.state.skewed_since = None;
            let problem = plan.lacks_space
                || !plan.pinned.is_empty()
                || !plan.damaged.is_empty()
                || !plan.restriction_warnings.is_empty()
                || plan.traffic_error.is_some();
            let warnings = if problem { plan.warnings() } else { Vec::new() };
            let drained = Vec::from_iter(plan.goal.excluded.iter().copied());
            let drained = (!drained.is_empty())
                .then(|| format!("Left empty after a drain: {}.", named("broker", &drained)));
            let sentences = ["Nothing to do.".to_owned()]
                .into_iter()
                .chain(drained)
                .chain(warnings);
            return Some(Vec::from_iter(sentences).join(" "));
        }
        let since = *turn.state.skewed_since.get_or_insert(now);
        (!has_passed(since, now, delay)).then(|| {
            let (percent, delay) = (settings.skew_percent, duration(delay));
            format!("A broker is skewed by more than {percent}%. A balance starts when that has lasted for {delay}.")
        })
    }
}

/// The registered brokers that a drain has closed.
fn closed_brokers(turn: &Turn<'_, impl Host>) -> Vec<i32> {
    let ids = turn.view.brokers.keys().copied();
    ids.filter(|id| turn.host.subscription(&drain_mark(*id)).is_some())
        .collect()
}

fn is_denied(error: &BalanceError) -> bool {
    let (BalanceError::Client(error) | BalanceError::Refused { error, .. }) = error else {
        return false;
    };
    let codes = [
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED,
    ];
    error.code().is_some_and(|it| codes.contains(&it))
}
