//! Completes a plan with the checks that need further requests, and validates all of its changes.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use ottla_client::admin::acls::AclOperation;
use ottla_operations::{
    cluster_file::Subject,
    deleted::{DeletionPolicy, Listing},
};
use ottla_types::text::{Escaped, abridged, joined};

use super::{
    Job,
    change::{Action, Phase, Plan, obstacle},
    delivery, lockout, losses, moves, passwords,
    submit::{self, CONCURRENT_REQUESTS},
};
use crate::{java::exception::Exception, shared::cluster_state::is_denied};

pub(super) async fn complete(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    passwords::compare_by_login(job, plan).await?;
    moves::check(job, plan).await?;
    plan.changes.sort_by(|a, b| a.subject.cmp(&b.subject));
    growth(job, plan).await;
    collisions(job, plan);
    delivery::check_pairs(job, plan);
    outside_owns(job, plan);
    deletions(job, plan).await?;
    undeletable(job, plan).await?;
    let mut obstacles = Vec::new();
    for (phase, changes) in plan.phases() {
        let stand_ins = Vec::from_iter(changes.iter().map(|it| delivery::stand_in(plan, it)));
        let changes = changes.into_iter().zip(&stand_ins);
        let changes =
            Vec::from_iter(changes.map(|(change, stand_in)| stand_in.as_ref().unwrap_or(change)));
        for (subject, error) in submit::validate(job.admin, phase, &changes).await? {
            obstacles.push(obstacle(job.file, subject, Escaped(error)));
        }
    }
    plan.obstacles.extend(obstacles);
    let of_security = [
        Phase::Grants,
        Phase::Passwords,
        Phase::Revocations,
        Phase::DeleteCredentials,
    ];
    if plan
        .changes
        .iter()
        .any(|it| of_security.contains(&it.action.phase()))
    {
        // The requests for ACLs and credentials have no `validate_only`.
        if !job
            .admin
            .missing_cluster_rights(&[AclOperation::ALTER])
            .await?
            .is_empty()
        {
            (plan.obstacles).push("Changing users or ACLs needs Alter on the cluster.".to_owned());
        }
        lockout::check(job, plan).await?;
    }
    Ok(())
}

async fn growth(job: &Job<'_>, plan: &mut Plan) {
    let checks = stream::iter(&mut plan.changes).map(async |change| {
        if let (Subject::Topic(name), Action::AddPartitions { .. }) =
            (&change.subject, &change.action)
        {
            change
                .losses
                .extend(losses::of_growth(job.admin, name).await);
        }
    });
    checks
        .buffer_unordered(CONCURRENT_REQUESTS)
        .collect::<()>()
        .await;
}

/// Names the changes that may belong to another team.
fn outside_owns(job: &Job<'_>, plan: &mut Plan) {
    let owns = &job.file.owns;
    let outside = plan
        .changes
        .iter()
        .filter(|change| match (&change.subject, &change.action) {
            (Subject::Topic(name) | Subject::Group(name) | Subject::User(name), _) => {
                !owns.covers(name)
            }
            (Subject::Quota(entity), _) => !owns.covers_entity(entity),
            (_, Action::Grant(acls)) => !acls.iter().all(|it| owns.covers_acl(it)),
            _ => false,
        });
    let subjects = BTreeSet::from_iter(outside.map(|it| &it.subject));
    if !subjects.is_empty() {
        let subjects = abridged(subjects, 5);
        (plan.notes).push(format!("These changes reach outside `owns`, where the files cannot remove rights or prune: {subjects}."));
    }
}

/// Refuses new topics whose names differ only in `.` and `_`. A controller sees that only once one of them exists.
fn collisions(job: &Job<'_>, plan: &mut Plan) {
    let mut names: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for change in &plan.changes {
        if let (Subject::Topic(name), Action::CreateTopic(_)) = (&change.subject, &change.action) {
            names
                .entry(name.replace('.', "_"))
                .or_default()
                .insert(name.clone());
        }
    }
    for mut alike in names.into_values() {
        if let Some(last) = alike.pop_last().filter(|_| !alike.is_empty()) {
            let others = Escaped(joined(alike));
            let reason = format!("Its name collides with {others}, since . and _ count as equal.");
            plan.refuse(job.file, &Subject::Topic(last), reason);
        }
    }
}

/// Names the new topics whose names are those of deleted ones. Putting a topic back into a file does not undelete it.
async fn undeletable(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let created = plan
        .changes
        .iter()
        .filter(|it| it.action.phase() == Phase::CreateTopics);
    let created = BTreeSet::from_iter(created.map(|it| &it.subject));
    if created.is_empty() {
        return Ok(());
    }
    let deleted = match Listing::load(job.admin).await {
        Ok(listing) => listing.topics,
        Err(error) if error.is_transient() => return Err(error.into()),
        Err(_unsupported_or_denied) => Vec::new(),
    };
    let names = deleted.iter().map(|it| it.kept.name.to_string());
    let names =
        BTreeSet::from_iter(names.filter(|it| created.contains(&Subject::Topic(it.clone()))));
    if !names.is_empty() {
        plan.notes.push(format!(
            "These topics are created empty. To get their deleted records back, run `ottla topics undelete` first: {}.",
            abridged(names.iter().map(Escaped), 5)
        ));
    }
    Ok(())
}

/// DeleteTopics has no `validate_only`, so this checks the right and the brokers' protection.
async fn deletions(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let names =
        Vec::from_iter(
            plan.changes
                .iter()
                .filter_map(|it| match (&it.subject, &it.action) {
                    (Subject::Topic(name), Action::DeleteTopic) => Some(name.clone()),
                    _ => None,
                }),
        );
    if names.is_empty() {
        return Ok(());
    }
    let policy = match DeletionPolicy::load(job.admin).await {
        Err(error) if is_denied(&error) => {
            let note = "It is unchecked whether the brokers protect a topic from deletion, since you may not read their settings.";
            plan.notes.push(note.to_owned());
            None
        }
        policy => Some(policy?),
    };
    let rights =
        stream::iter(&names).map(|name| job.admin.missing_rights(name, &[AclOperation::DELETE]));
    let rights: Vec<_> = rights.buffered(CONCURRENT_REQUESTS).collect().await;
    for (name, missing) in names.iter().zip(rights) {
        let is_forbidden = !missing?.is_empty();
        let denial = is_forbidden.then(|| "Deleting it needs Delete on the topic.".to_owned());
        if let Some(reason) = denial.or_else(|| policy.as_ref()?.refusal(name)) {
            plan.refuse(job.file, &Subject::Topic(name.clone()), reason);
        }
    }
    Ok(())
}
