//! [`Job`]: a repartition that is under way. Finds, begins and cancels it.
//!
//! The journal is created first and erased last, so it exists while anything else of a repartition does.

use ottla_client::{NewTopic, relay::Context as _};
use ottla_protocol::broker::deleted_topics::Action;
use ottla_types::{
    Saturate,
    repartition::{Partitioner, Role},
    system_topics::OwnSetting,
};

use super::{
    MAX_PARTITIONS, Result, Step, Tool,
    checks::Facts,
    journal::{Header, Journal, VERSION},
    ranges::Layout,
    require, spoiled,
    topics::{Settings, Topic},
};
use crate::deleted;

/// The size of the copy's batches, unless `max.message.bytes` is lower.
const BATCH_BYTES: i64 = 256 << 10;
const MIN_ISR: &str = "min.insync.replicas";

/// The terms in a journal's header, with the journal itself.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) source: Topic,
    pub(super) copy: Topic,
    pub(super) journal: Topic,
    pub(super) layout: Layout,
    pub(super) batch_bytes: usize,
}

impl Tool<'_> {
    /// The repartition that is under way, if there is one.
    pub(super) async fn find(&self) -> Result<Option<Job>> {
        let Some(journal) = self.look_up(&self.names.journal).await? else {
            return Ok(None);
        };
        let (_, header) = Journal::open(&self.records, &journal).await?;
        let invalid = || spoiled("The journal of the repartition has invalid terms.");
        let job = header.map(|it| self.job_of(&it, journal).ok_or_else(invalid));
        job.transpose()
    }

    fn job_of(&self, header: &Header, journal: Topic) -> Option<Job> {
        let (old, new) = (header.old_partitions, header.new_partitions);
        let topic = |name: &_, id: &str, partitions| {
            Some(Topic {
                name: Clone::clone(name),
                id: id.parse().ok()?,
                partitions,
            })
        };
        let is_valid = old > 0 && (1..=MAX_PARTITIONS).contains(&new);
        Some(Job {
            source: topic(&self.names.topic, &header.source, old).filter(|_| is_valid)?,
            copy: topic(&self.names.copy, &header.copy, new)?,
            journal,
            layout: Layout {
                old,
                new,
                partitioner: Partitioner::named(&header.partitioner)?,
            },
            batch_bytes: header.batch_bytes,
        })
    }

    /// The journal of `job`, positioned at its first round.
    pub(super) async fn journal(&self, job: &Job) -> Result<Journal<'_>> {
        Ok(Journal::open(&self.records, &job.journal).await?.0)
    }

    /// The copy that is to be created. The swap gives it the settings that it lacks.
    pub(super) fn new_copy(&self, name: &str, count: u32, facts: &Facts) -> NewTopic {
        let is_taken = |key: &str| {
            OwnSetting::of(key).is_none()
                && !key.ends_with(".throttled.replicas")
                && key != "unclean.leader.election.enable"
        };
        let own = facts.settings.own().filter(|it| is_taken(it.0));
        let bare = self.work_topic(name, count, facts.replicas);
        own.fold(bare, |topic, (key, value)| topic.config(key, value))
    }

    /// Suspends the topic's retention and compaction, and creates the journal and the copy.
    pub(super) async fn begin_job(&self, facts: &Facts, layout: Layout) -> Result<Job> {
        self.begin(Step::Hold);
        let names = &self.names;
        let mut journal = self.work_topic(&names.journal, 1, facts.replicas);
        if let Some(count) = facts.settings.get(MIN_ISR) {
            journal = journal.config(MIN_ISR, count);
        }
        let topic = self.create(&names.journal, journal).await?;
        let (mut journal, header) = Journal::open(&self.records, &topic).await?;
        require(header.is_none(), || {
            "Another run of the command has begun the repartition. Repeat the command to continue it.".to_owned()
        })?;
        self.set_role(Some(Role::Copying)).await?;
        self.begin(Step::Create);
        // An interrupted run may have left an empty copy with other terms.
        self.erase(&names.copy).await?;
        let copy = self.new_copy(&names.copy, layout.new, facts);
        let copy = copy.config(Partitioner::SETTING, layout.partitioner.name());
        let job = Job {
            source: facts.topic.clone(),
            copy: self.create(&names.copy, copy).await?,
            journal: topic,
            layout,
            batch_bytes: batch_bytes(&facts.settings),
        };
        require(job.copy.partitions == layout.new, || {
            "Another run of the command has created a copy with another number of partitions."
                .to_owned()
        })?;
        let header = Header {
            version: VERSION,
            source: job.source.id.to_string(),
            copy: job.copy.id.to_string(),
            old_partitions: layout.old,
            new_partitions: layout.new,
            partitioner: layout.partitioner.name().to_owned(),
            batch_bytes: job.batch_bytes,
        };
        journal.append(&header).await.map(|()| job)
    }

    /// The undelete of the copy under `name`, in place of the topic `replaced` if there is one.
    pub(super) async fn undelete_plan(
        &self,
        job: &Job,
        name: &str,
        replaced: Option<&Topic>,
    ) -> Result<deleted::Plan> {
        let selector = deleted::Selector {
            name: job.copy.name.to_string(),
            id: Some(job.copy.id),
        };
        let options = deleted::Options {
            new_name: Some(name.to_owned()),
            skips_acls: true,
            keeps_retention: true,
            name_field: None,
        };
        let replaced = replaced.map(|it| it.id);
        let plan =
            deleted::Plan::replacing(self.admin, &selector, job.copy.id, &options, replaced).await;
        let plan = plan.context("find the deleted copy")?;
        match plan.loss() {
            Some(_) => Err(ottla_client::relay::Failure::new(
                "No running broker has a complete replica of some partitions of the copy. Start the brokers that are down.",
            )),
            None => Ok(plan),
        }
    }

    /// Whether an undelete of the topic has begun, but not ended.
    pub(super) async fn is_closed(&self, topic: &Topic) -> Result<bool> {
        let state = self.admin.change_deleted_topic(topic.id, Action::Describe);
        Ok(state.await.context("ask the controller")?.is_closed)
    }

    /// Brings the copy back if an interrupted finish has deleted it. Groups may have moved since, so the finish then
    /// starts again.
    pub(super) async fn revive(&self, job: &Job) -> Result<()> {
        let current = self.look_up(&job.copy.name).await?;
        if current.is_some_and(|it| it.id == job.copy.id) && !self.is_closed(&job.copy).await? {
            return Ok(());
        }
        let plan = self.undelete_plan(job, &job.copy.name, None).await?;
        let name = plan.topic.kept.undeleted_as.as_deref();
        require(name.is_none_or(|it| *it == *job.copy.name), || {
            "Another run of the command has swapped the topics.".to_owned()
        })?;
        if !plan.topic.kept.is_open {
            plan.run(self.admin, &[])
                .await
                .context("undelete the copy")?;
        }
        Ok(())
    }

    /// Opens the topic to producers, resumes its retention and compaction, and erases the copy.
    ///
    /// # Errors
    /// If the copy has been swapped in, or the cluster refuses a step. The command can then be repeated.
    pub async fn cancel(&self) -> Result<Cancelled> {
        self.check_name()?;
        let names = &self.names;
        let before = self.look_up(&names.topic).await?.map(|it| it.id);
        let is_held = before.is_some() && self.settings(&names.topic).await?.role().is_some();
        // This comes first, since it needs no work topic, and the controller swaps only a sealed topic.
        if is_held {
            self.set_role(None).await?;
        }
        self.begin(Step::CleanUp);
        let job = self.find().await?;
        let current = self.look_up(&names.topic).await?.map(|it| it.id);
        let is_swapped = job.as_ref().is_some_and(|it| current == Some(it.copy.id));
        require(!is_swapped && current == before, || {
            let command = self.command("--finish --execute");
            format!(
                "It is too late to cancel, since the topics were swapped. Complete the repartition with {command}."
            )
        })?;
        let had_copy = self.erase(&names.copy).await?;
        let mut outcome = if had_copy || is_held {
            Cancelled::Dropped
        } else {
            Cancelled::Nothing
        };
        if let Some(job) = job.filter(|_| !had_copy) {
            let was_deleted_as = async |name: &str| {
                let found = deleted::was_deleted_as(self.admin, job.copy.id, name).await;
                found.context("read the deleted topics")
            };
            // A copy that was deleted under the topic's name has been in use, and may have newer records.
            if was_deleted_as(&names.topic).await? {
                outcome = Cancelled::AfterSwap;
            } else if was_deleted_as(&names.copy).await? {
                self.purge(job.copy.id).await?;
            }
        }
        if self.erase(&names.journal).await? && outcome == Cancelled::Nothing {
            outcome = Cancelled::Dropped;
        }
        Ok(outcome)
    }
}

/// The result of [`Tool::cancel`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancelled {
    /// There was no repartition.
    Nothing,
    /// The copy was dropped.
    Dropped,
    /// The topics were swapped, and the new one was deleted since. Only the journal was erased.
    AfterSwap,
}

fn batch_bytes(settings: &Settings) -> usize {
    let limit = settings.number("max.message.bytes").unwrap_or(BATCH_BYTES);
    // A codec makes incompressible records slightly larger.
    (limit - limit / 8).min(BATCH_BYTES).saturate()
}
