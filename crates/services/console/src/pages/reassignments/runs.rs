//! The balance or drain that this console executes, and the plans that people have been shown.
//!
//! A run is a task with the connection of the person who started it, so it outlives their page. All that is needed
//! to resume or cancel it is in the cluster. This module keeps only its progress, and shows that to nobody else.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use ottla_advisor::balance::{BalanceError, Balancer, Event, Goal, Plan, Progress, Run};
use ottla_client::Admin;
use ottla_types::text::{Quoted, counted};
use parking_lot::Mutex;
use tokio::{task::JoinHandle, time::Instant};

/// The most plans that wait for approval.
const MAX_OFFERS: usize = 8;

/// The time for which a plan can be approved.
const OFFER_LIFETIME: Duration = Duration::from_mins(15);

/// The most warnings that a run keeps.
const MAX_WARNINGS: usize = 20;

/// The runs and plans of one console.
#[derive(Default)]
pub(super) struct Runs {
    latest: Mutex<Option<Task>>,
    offers: Mutex<VecDeque<Offer>>,
}

/// A plan that `owner` has been shown.
struct Offer {
    id: String,
    owner: String,
    shown: Instant,
    plan: Plan,
}

struct Task {
    owner: String,
    report: Arc<Mutex<Report>>,
    handle: Option<JoinHandle<()>>,
}

/// The work of a run.
#[derive(Debug)]
pub(super) enum Work {
    Execute(Box<Plan>),
    /// Finishes the moves of an interrupted run, and then executes a new plan for its goal.
    Resume(Run),
}

/// The state of a run, for the person who started it.
#[derive(Clone, Debug, Default)]
pub(super) struct Report {
    pub(super) goal: Goal,
    pub(super) progress: Progress,
    pub(super) warnings: Vec<String>,
    /// `None` while the run is under way.
    pub(super) outcome: Option<Outcome>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Done,
    Cancelled,
    Failed(String),
}

/// The refusal of a run while another is under way.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Busy;

impl Runs {
    /// Keeps `plan` under `id` for [`take_offer`](Self::take_offer). A plan depends on the sizes of partitions, so
    /// computing it again could give other moves than those that were approved.
    pub(super) fn offer(&self, id: &str, owner: &str, plan: Plan) {
        let mut offers = self.offers.lock();
        offers.retain(|it| it.shown.elapsed() < OFFER_LIFETIME);
        if offers.len() == MAX_OFFERS {
            offers.pop_front();
        }
        offers.push_back(Offer {
            id: id.to_owned(),
            owner: owner.to_owned(),
            shown: Instant::now(),
            plan,
        });
    }

    /// Removes the plan `id`, if `owner` was shown it recently.
    pub(super) fn take_offer(&self, id: &str, owner: &str) -> Option<Plan> {
        let mut offers = self.offers.lock();
        let index = offers
            .iter()
            .position(|it| it.id == id && it.owner == owner)?;
        let offer = offers.remove(index)?;
        (offer.shown.elapsed() < OFFER_LIFETIME).then_some(offer.plan)
    }

    /// Starts `work` in the background, with the connection of `owner`.
    pub(super) fn start(
        &self,
        owner: &str,
        admin: Admin,
        work: Work,
        throttle: Option<u64>,
    ) -> Result<(), Busy> {
        let mut latest = self.latest.lock();
        if latest.as_ref().is_some_and(Task::is_running) {
            return Err(Busy);
        }
        let mut report = Report::default();
        match &work {
            Work::Execute(plan) => {
                report.goal = plan.goal.clone();
                report.progress.moves = plan.moves.len();
                report.progress.bytes = plan.bytes_to_copy();
            }
            Work::Resume(run) => report.goal = run.goal().clone(),
        }
        let report = Arc::new(Mutex::new(report));
        let shared = Arc::clone(&report);
        let handle = tokio::spawn(async move {
            let outcome = match perform(&admin, work, throttle, &shared).await {
                Ok(outcome) => outcome,
                Err(error) => {
                    tracing::warn!(error = %Quoted(&error), "A balance or drain has stopped");
                    Outcome::Failed(error.to_string())
                }
            };
            shared.lock().outcome = Some(outcome);
        });
        *latest = Some(Task {
            owner: owner.to_owned(),
            report,
            handle: Some(handle),
        });
        Ok(())
    }

    /// The latest run, if `owner` started it.
    pub(super) fn report(&self, owner: &str) -> Option<Report> {
        let latest = self.latest.lock();
        let task = latest.as_ref().filter(|task| task.owner == owner)?;
        Some(task.report.lock().clone())
    }

    /// Whether this console is executing anybody's run.
    pub(super) fn is_running(&self) -> bool {
        self.latest.lock().as_ref().is_some_and(Task::is_running)
    }

    /// Cancels `run` with the connection of `person`, and returns the number of reverted moves.
    pub(super) async fn cancel(
        &self,
        person: &str,
        admin: &Admin,
        run: &Run,
    ) -> Result<usize, BalanceError> {
        let mut reverted = 0;
        if self.report(person).is_none() {
            // The task of another person stops only after the cluster has accepted this person's cancellation.
            reverted = Balancer::new(admin).cancel_run(run, drop).await?.len();
        }
        self.stop().await;
        // The task may have begun another wave before it stopped.
        if let Some(run) = Balancer::new(admin)
            .unfinished_run()
            .await?
            .filter(|it| it.goal() == run.goal())
        {
            reverted += Balancer::new(admin).cancel_run(&run, drop).await?.len();
        }
        Ok(reverted)
    }

    /// Ends the task, if it is running.
    async fn stop(&self) {
        let running = {
            let mut latest = self.latest.lock();
            let task = latest.as_mut().filter(|task| task.is_running());
            task.and_then(|task| {
                task.report.lock().outcome = Some(Outcome::Cancelled);
                task.handle.take()
            })
        };
        let Some(handle) = running else { return };
        handle.abort();
        if let Err(error) = handle.await
            && error.is_panic()
        {
            tracing::error!(%error, "A balance or drain has panicked");
        }
    }
}

impl Task {
    fn is_running(&self) -> bool {
        self.report.lock().outcome.is_none()
            && self.handle.as_ref().is_some_and(|it| !it.is_finished())
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        if let Some(handle) = &self.handle {
            handle.abort();
        }
    }
}

impl Report {
    fn note(&mut self, event: Event) {
        let warning = match event {
            Event::Progress(progress) => {
                self.progress = progress;
                return;
            }
            Event::RateKept { broker, rate } => format!(
                "Broker {broker} keeps its replication throttle of {rate} bytes/s, which also limits these moves."
            ),
            Event::WaitingForBroker(broker) => {
                format!("The run has had to wait for broker {broker}, which was down.")
            }
            Event::RateLeft(broker) => {
                format!("Broker {broker} is down, and still has the throttle rate of this run.")
            }
            Event::NotElected(partition, error) => {
                format!("The preferred leader of {partition} was not elected: {error}")
            }
            Event::Warning(text) => text,
        };
        if self.warnings.len() < MAX_WARNINGS && !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}

async fn perform(
    admin: &Admin,
    work: Work,
    mut throttle: Option<u64>,
    report: &Mutex<Report>,
) -> Result<Outcome, BalanceError> {
    let note = |event| report.lock().note(event);
    let plan = match work {
        Work::Execute(plan) => *plan,
        Work::Resume(run) => {
            let goal = run.goal().clone();
            throttle = throttle.or_else(|| run.throttle());
            Balancer::new(admin).finish_run(run, throttle, note).await?;
            Balancer::new(admin).plan(&goal).await?
        }
    };
    Balancer::new(admin)
        .execute_plan(&plan, throttle, note)
        .await?;
    if plan.goal.drained.is_empty() {
        return Ok(Outcome::Done);
    }
    let metadata = admin.describe_all_partitions().await?;
    for id in &plan.goal.drained {
        let (topics, named) = (metadata.topics.iter(), &plan.goal.topics);
        let topics = topics.filter(|it| named.is_empty() || named.contains(&**it.0));
        let partitions = topics.flat_map(|it| &it.1.partitions);
        let left = partitions.filter(|it| it.replicas.contains(id)).count();
        if left > 0 {
            return Ok(Outcome::Failed(format!(
                "Broker {id} still has {}, from a new partition or another reassignment. Drain it again when that has ended.",
                counted(left, "replica")
            )));
        }
    }
    Ok(Outcome::Done)
}

#[cfg(test)]
mod tests {
    use ottla_client::ClientConfig;

    use super::*;

    #[test]
    fn a_plan_is_approved_once_and_only_by_its_owner() {
        let runs = Runs::default();
        runs.offer("7", "alice", Plan::default());
        assert_eq!(runs.take_offer("7", "bob"), None);
        assert_eq!(runs.take_offer("8", "alice"), None);
        assert_eq!(runs.take_offer("7", "alice"), Some(Plan::default()));
        assert_eq!(runs.take_offer("7", "alice"), None);
    }

    #[test]
    fn the_oldest_plan_makes_room() {
        let runs = Runs::default();
        for id in 0..=MAX_OFFERS {
            runs.offer(&id.to_string(), "alice", Plan::default());
        }
        assert!(runs.take_offer("0", "alice").is_none());
        assert!(runs.take_offer("1", "alice").is_some());
    }

    /// The runtime has one thread, so the task is aborted before it is first polled, and never connects.
    #[tokio::test]
    async fn there_is_one_run_and_only_its_owner_sees_it() {
        let admin = Admin::new(ClientConfig::new("127.0.0.1:1").expect("an address"));
        let runs = Runs::default();
        let start = |owner| runs.start(owner, admin.clone(), Work::Execute(Box::default()), None);
        assert_eq!(start("alice"), Ok(()));
        assert_eq!(start("bob"), Err(Busy));
        assert!(runs.is_running() && runs.report("bob").is_none());
        runs.stop().await;
        let outcome = runs.report("alice").and_then(|report| report.outcome);
        assert_eq!(outcome, Some(Outcome::Cancelled));
        assert!(!runs.is_running());
    }
}
