//! The finish of a repartition: seals the topic, copies the rest, translates the offsets, and swaps the topics.

use std::time::Duration;

use ottla_client::relay::{Context as _, Failure};
use ottla_types::{TopicId, repartition::Role};
use tokio::time::{Instant, sleep};

use super::{
    GroupPlan, Plan, Result, Situation, Step, Tool, job::Job, log::Log, plan::Survey, require,
    topics::Topic,
};
use crate::deleted::{self, wait_for_followers, was_deleted_as};

/// The time for a transaction to end that began just before the seal.
const TRANSACTION_TIME: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

/// The result of a finish. Its texts are complete sentences.
#[derive(Debug)]
pub struct Finished {
    /// The topic's new number of partitions.
    pub partitions: u32,
    /// The id of the original, which is now a deleted topic.
    pub original: TopicId,
    /// The groups that got offsets. It is empty if an earlier run has swapped the topics.
    pub groups: Vec<GroupPlan>,
    /// The things that are not complete yet.
    pub warnings: Vec<String>,
}

impl Tool<'_> {
    /// Replaces the topic with its copy.
    ///
    /// # Errors
    /// If the plan has reasons against the finish, or a step fails. The text then says what to do next.
    pub async fn finish(&self, plan: &Plan) -> Result<Finished> {
        plan.require_no_obstacles()?;
        require(plan.waits.is_empty(), || plan.waits.join(" "))?;
        let job = (plan.job.as_ref()).ok_or_else(|| self.not_begun())?;
        self.revive(job).await?;
        let finished = Box::pin(self.seal_and_swap(job)).await;
        finished.map_err(|failure| {
            failure.reworded(format!(
                "{failure} The finish has stopped, and {} may refuse producers. Repeat the command, or use --cancel.",
                job.source.name
            ))
        })
    }

    async fn seal_and_swap(&self, job: &Job) -> Result<Finished> {
        let source = Log::new(&self.records, &job.source);
        let ends = self.seal(job, &source).await?;
        let copied = self.catch_up(job, Some(&ends)).await?;

        self.begin(Step::Translate);
        let groups = self.groups(&job.source).await?;
        let mut survey = Survey::new(job.layout, &groups);
        survey.add_journal(self, job, &source).await?;
        require(
            survey.position.ends == copied.ends && survey.position.offsets_left(&ends) == 0,
            || "The journal does not end where the copy does.".to_owned(),
        )?;
        let plans = survey.group_plans();
        let waits = self.waits_for(&plans);
        require(waits.is_empty(), || waits.join(" "))?;
        self.commit(&job.copy, &plans, &groups).await?;

        self.begin(Step::Detach);
        self.delete(&job.copy).await?;
        let swap = self
            .undelete_plan(job, &job.source.name, Some(&job.source))
            .await?;

        self.begin(Step::Swap);
        // A consumer that has started meanwhile would keep its old offsets in the new partitions.
        require(
            self.groups(&job.source).await?.of_topic == groups.of_topic,
            || "A group of the topic has started or moved during the finish.".to_owned(),
        )?;
        if let Some(reason) = self.wait_for_readers(&self.clients().await?) {
            return Err(Failure::new(reason));
        }
        let finished = self.conclude(job, swap).await?;
        Ok(Finished {
            groups: plans,
            ..finished
        })
    }

    /// Closes the topic to producers, and returns its final ends.
    async fn seal(&self, job: &Job, source: &Log<'_>) -> Result<Vec<i64>> {
        self.begin(Step::Seal);
        self.set_role(Some(Role::Sealed(job.copy.id))).await?;
        let deadline = Instant::now() + TRANSACTION_TIME;
        loop {
            // The leader of a sealed partition names its end only when all its records are committed.
            let (ends, open) = source.ends_and_transaction().await?;
            let Some(partition) = open else {
                return Ok(ends);
            };
            require(Instant::now() < deadline, || {
                format!("{partition} has an open transaction. Let it end.")
            })?;
            sleep(PAUSE).await;
        }
    }

    /// Ends a finish that was interrupted after the swap.
    ///
    /// # Errors
    /// If the topics were not swapped, or a step fails. The command can then be repeated.
    pub async fn complete(&self) -> Result<Finished> {
        let job = self.find().await?.ok_or_else(|| self.not_begun())?;
        let current = self.look_up(&self.names.topic).await?;
        require(current.is_some_and(|it| it.id == job.copy.id), || {
            "The topics were not swapped.".to_owned()
        })?;
        let swap = self.undelete_plan(&job, &job.source.name, None).await?;
        self.conclude(&job, swap).await
    }

    /// Runs the undelete that swaps the topics, or the rest of it, and erases the journal.
    async fn conclude(&self, job: &Job, swap: deleted::Plan) -> Result<Finished> {
        let mut warnings = Vec::new();
        if !swap.topic.kept.is_open {
            let undeleted = swap.run(self.admin, &[]).await;
            warnings = undeleted.context("swap the topics")?.unknown;
        }
        self.begin(Step::CleanUp);
        self.delete(&job.journal).await?;
        self.purge(job.journal.id).await?;
        warnings.extend(wait_for_followers(self.admin, &[job.source.name.to_string()]).await);
        Ok(Finished {
            partitions: job.layout.new,
            original: job.source.id,
            groups: Vec::new(),
            warnings,
        })
    }

    /// The situation of a finish that finds no repartition. It may repeat one that has ended.
    pub(super) async fn check_finished(&self, topic: &Topic) -> Result<Situation> {
        let was_copy = was_deleted_as(self.admin, topic.id, &self.names.copy).await;
        let is_held = self.settings(&topic.name).await?.role().is_some();
        match was_copy.context("read the deleted topics")? && !is_held {
            true => Ok(Situation::Done(topic.partitions)),
            false => Err(self.not_begun()),
        }
    }

    fn not_begun(&self) -> Failure {
        Failure::new(format!(
            "{} has no copy. Begin with {}, or remove the remains of an interrupted run with --cancel.",
            self.names.topic,
            self.command("--partitions N --execute")
        ))
    }
}
