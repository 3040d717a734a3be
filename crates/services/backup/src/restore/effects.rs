//! [`Effects`]: what a restore changes in its target besides the topics.
//!
//! E1  the plan lists every ACL, quota and group setting that the run adds
//! E2  nobody gains a right on a resource that the target had before
//! E3  a later run repeats nothing that an earlier one has done, so it undoes no change that was made in between
//! E4  a later run still reports what an earlier one has left out

mod report;

use ottla_client::{Admin, admin::acls::renaming::covers};

use super::{
    Options, Plan,
    access::{self, AclPlan},
    choice::Backup,
    groups::{self, ExistingGroups, GroupPlan},
    ids::Floors,
    origin::{Fact, Origin, SOURCE, hash},
    partition::PartitionPlan,
    quotas, schemas,
    steps::{Step, Steps},
    target::Target,
};
use crate::{
    Error,
    state::{GroupSettings, Part, Quota},
    utc,
};

/// The most excluded topics that the origin of a topic has room for.
const MAX_EXCLUDED: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Effects {
    pub(super) floors: Floors,
    pub(super) acls: AclPlan,
    pub(super) group_settings: GroupSettings,
    pub(super) groups: Vec<GroupPlan>,
    pub(super) quotas: Vec<Quota>,
    pub(super) steps: Steps,
}

/// The inputs from which the effects are planned.
pub(super) struct Inputs<'a> {
    pub(super) admin: &'a Admin,
    pub(super) target: &'a Target,
    pub(super) backup: Option<&'a Backup>,
    pub(super) options: &'a Options,
    pub(super) groups: ExistingGroups,
}

impl Inputs<'_> {
    /// The backup, if it is restored as a whole.
    pub(super) fn whole(&self) -> Option<&Backup> {
        self.backup.filter(|_| self.options.topics.is_empty())
    }

    /// Whether a release that recorded no steps has created all topics of `plan`.
    pub(super) fn follows_version_1(&self, plan: &Plan) -> bool {
        let mut names = plan
            .topics
            .iter()
            .map(|it| &it.name)
            .chain(&plan.finished)
            .peekable();
        names.peek().is_some()
            && names.all(|name| {
                self.target
                    .origin_of(name)
                    .is_some_and(|it| it.is_version_1)
            })
    }
}

/// Adds the effects to a plan that has its topics.
pub(super) async fn plan(
    plan: &mut Plan,
    admin: &Admin,
    target: &Target,
    backup: Option<&Backup>,
    options: &Options,
) -> Result<(), Error> {
    record_facts(plan, target, options);
    report_finished(plan, target, backup, options);
    if plan.topics.iter().any(|it| it.name == it.source_name) {
        let text = "A restored topic has a new id. A mirror that has read the original copies it again from its beginning, \
                    which duplicates the records in the mirror's target.";
        plan.notes.push(text.to_owned());
    }
    let groups = ExistingGroups::read(admin, target, backup, options).await?;
    let inputs = Inputs {
        admin,
        target,
        backup,
        options,
        groups,
    };
    let is_foreign =
        !plan.is_own_backup && plan.topics.iter().any(|it| !target.has_id(it.origin.topic));
    if is_foreign || inputs.whole().is_some() {
        plan.effects.steps = Steps::read(admin, backup.map(|it| &it.archive.id)).await?;
    }
    let highest_schema = schemas::check(plan, &inputs).await;
    if is_foreign {
        plan.effects.floors = Floors::plan(plan, &inputs, highest_schema).await?;
    }
    access::plan(plan, &inputs).await?;
    quotas::plan(plan, &inputs).await?;
    groups::plan(plan, &inputs).await
}

/// Completes the origin of each topic with what a later run needs (E3, E4).
fn record_facts(plan: &mut Plan, target: &Target, options: &Options) {
    let is_whole = options.topics.is_empty()
        && plan.backup.is_some()
        && options.excluded.len() <= MAX_EXCLUDED;
    for topic in &mut plan.topics {
        let earlier = target.origin_of(&topic.name);
        // A damaged segment does not count, since the topic stays closed until it is repaired or skipped.
        let has_loss = !(plan.missing.is_empty() && topic.missing.is_empty())
            || topic.partitions.iter().any(PartitionPlan::has_loss);
        let had_loss = earlier.is_some_and(|it| it.has(Fact::Incomplete));
        if had_loss && !has_loss {
            let text = "The plan of the interrupted run named something as missing, and this run restores the same records.";
            topic.missing.push(text.to_owned());
        }
        let is_left_out = |fact| earlier.is_none_or(|it| it.has(fact));
        let facts = [
            (Fact::Incomplete, has_loss || had_loss),
            (Fact::Whole, is_whole),
            (
                Fact::NoAcls,
                options.skips_acls && is_left_out(Fact::NoAcls),
            ),
            (
                Fact::NoGroups,
                options.skips_groups && is_left_out(Fact::NoGroups),
            ),
            (
                Fact::OffsetsSet,
                earlier.is_some_and(|it| it.has(Fact::OffsetsSet)),
            ),
        ];
        let excluded = options.excluded.iter().filter(|_| is_whole);
        topic.origin.excluded = excluded.map(|it| hash(it)).collect();
        topic.origin.facts = facts.iter().filter(|it| it.1).map(|it| it.0).collect();
        topic
            .origin
            .failed_groups
            .extend(earlier.iter().flat_map(|it| &it.failed_groups));
        topic
            .settings
            .insert(SOURCE.to_owned(), topic.origin.to_string());
    }
}

/// Reports what earlier runs have left out of the topics that they have finished (E4).
fn report_finished(plan: &mut Plan, target: &Target, backup: Option<&Backup>, options: &Options) {
    for name in &plan.finished {
        let Some(origin) = target.origin_of(name) else {
            continue;
        };
        let remedy =
            "--topic with --as shows what the bucket has now, and restores it under another name.";
        if origin.has(Fact::Incomplete) {
            plan.missing.push(format!("The earlier restore of {name} was incomplete, and an open topic cannot be filled in. {remedy}"));
        } else if origin.is_version_1 {
            plan.notes.push(format!("An earlier release has restored {name}, and has not recorded whether it is complete. {remedy}"));
        }
        for part in backup
            .map(|it| left_out(origin, it, options))
            .unwrap_or_default()
        {
            plan.missing.push(format!("The earlier restore of {name} left out its {part}, and an open topic does not get them. {remedy}"));
        }
    }
}

/// The parts of a finished topic that an earlier run was told to leave out, and that `options` ask for.
fn left_out(origin: &Origin, backup: &Backup, options: &Options) -> Vec<&'static str> {
    let (state, mut parts) = (&backup.base, Vec::new());
    let mut offsets = state.groups.iter().flat_map(|it| &it.offsets.value);
    if origin.has(Fact::NoGroups)
        && !options.skips_groups
        && offsets.any(|it| it.topic == origin.topic)
    {
        parts.push("group offsets");
    }
    // A whole restore adds the ACLs of all topics.
    if origin.has(Fact::NoAcls)
        && !options.skips_acls
        && !options.topics.is_empty()
        && let Some((topic, acls)) = state.topic(origin.topic).zip(state.acls.as_ref())
        && acls.value.iter().any(|it| covers(it, &topic.name))
    {
        parts.push("ACLs");
    }
    parts
}

/// The value of a part of the state at `time`. If it is older than that, `notes` gets a sentence.
pub(super) fn noted<'p, T>(
    part: &'p Part<T>,
    name: &str,
    time: i64,
    notes: &mut Vec<String>,
) -> &'p T {
    if part.read_at < time {
        notes.push(format!("The {name} are older, from {}.", utc(part.read_at)));
    }
    &part.value
}

impl Effects {
    /// Makes the changes that guard the records. Brokers apply metadata in order, so none has a topic without them.
    pub(super) async fn prepare(&self, admin: &Admin) -> Result<(), Error> {
        if self.acls.needs_super_user {
            access::require_super_user(admin).await?;
        }
        self.floors.raise(admin).await?;
        access::create_acls(admin, &self.acls.new).await?;
        self.steps.finish(admin, Step::Acls, &[]).await?;
        self.steps.finish(admin, Step::SomeAcls, &[]).await?;
        groups::set_settings(admin, &self.group_settings, &self.steps).await
    }

    /// Deletes the receipts of the ACLs. Once the topics exist, they tell a later run that their ACLs were restored.
    pub(super) async fn tidy(&self, admin: &Admin) -> Result<(), Error> {
        if self.acls.new.is_empty() && !self.acls.has_leftovers {
            return Ok(());
        }
        access::delete_temporary(admin, None).await
    }
}
