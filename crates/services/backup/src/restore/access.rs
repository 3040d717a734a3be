//! Restores ACLs. It only adds: what the target has stays.

mod receipts;
mod scope;

use std::collections::BTreeSet;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::acls::{
        Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType,
        renaming::{Rules, covers},
    },
    protocol::messages::{
        CreateAclsRequest, CreateAclsResponse, MetadataRequest, MetadataResponse,
        create_acls_request::AclCreation, metadata_request::MetadataRequestTopic,
    },
};
use ottla_types::text::joined;
use tokio::time::Instant;

pub(super) use self::receipts::{create_acls, delete_temporary};
use self::{
    receipts::{Receipts, is_temporary},
    scope::Scope,
};
use super::{
    Plan,
    effects::{Inputs, noted},
    origin::Fact,
    steps::Step,
    target::PROBE,
    text::backup_option,
};
use crate::{Context, Error};

#[derive(Debug, Default)]
pub(super) struct AclPlan {
    pub(super) new: Vec<Acl>,
    /// The ACLs of the backup that the target lacks and does not get, each with a clause that says why.
    pub(super) left_out: Vec<(Acl, String)>,
    /// Whether the new ACLs might take away the rights of a user who is no super user.
    pub(super) needs_super_user: bool,
    /// Whether the target has temporary ACLs from an interrupted run.
    pub(super) has_leftovers: bool,
}

/// Adds the ACLs that the target is to get to `plan`.
pub(super) async fn plan(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<(), Error> {
    if inputs.options.skips_acls {
        return Ok(());
    }
    let (mut stored, mut earlier) = (&[][..], &[][..]);
    if let Some(backup) = inputs.backup {
        let is_deleted = |id| backup.newest.topic(id).is_none();
        let lacks_base =
            backup.base.acls.is_none() && plan.topics.iter().any(|it| is_deleted(it.origin.topic));
        let Some(part) = backup.newest.acls.as_ref().filter(|_| !lacks_base) else {
            let text = "The ACLs could not be read. Create them yourself, and then use --no-acls.";
            plan.obstacles.push(text.to_owned());
            return Ok(());
        };
        stored = noted(part, "ACLs", backup.newest.time, &mut plan.notes).as_slice();
        earlier = backup.base.acls.as_ref().map_or(earlier, |it| &it.value);
    }
    if stored.is_empty() && earlier.is_empty() && inputs.options.new_name.is_none() {
        return Ok(());
    }
    let existing = inputs.admin.enforced_acls(&AclFilter::default()).await;
    let existing = existing.context_at(inputs.admin, "read the ACLs")?;
    let has_authorizer = existing.is_some();
    let existing = BTreeSet::from_iter(existing.unwrap_or_default());
    let receipts = Receipts::among(&existing);
    let is_removed = |acl: &Acl| receipts.has(acl) && !existing.contains(acl);
    let mut removed = BTreeSet::from_iter(stored.iter().filter(|it| is_removed(it)).cloned());
    let [stored, earlier] = [stored, earlier].map(|acls| {
        let valid = acls
            .iter()
            .filter(|it| !is_temporary(it) && !is_removed(it));
        Vec::from_iter(valid.cloned())
    });
    let mut in_force = add_missing(plan, inputs, (&stored, &earlier), &existing).await?;
    // The literal forms of a pattern are in the receipts too.
    removed.extend(in_force.iter().filter(|it| is_removed(it)).cloned());
    in_force.retain(|it| !removed.contains(it));
    report_removed(plan, removed, &in_force);
    report_revoked(plan, inputs, (&stored, &earlier), &in_force);
    let acls = &mut plan.effects.acls;
    acls.new = in_force.difference(&existing).cloned().collect();
    acls.left_out.retain(|it| !in_force.contains(&it.0));
    acls.needs_super_user = may_lock_out(&acls.new, &existing);
    acls.has_leftovers = existing.iter().any(is_temporary);
    // An authorizer also closes the topics that no ACL names.
    if !has_authorizer && !(acls.new.is_empty() && (stored.is_empty() || plan.topics.is_empty())) {
        plan.obstacles.push(
            "The backup has ACLs, but this cluster has no authorizer, so everybody could read the records. Configure one, \
             or use --no-acls."
                .to_owned(),
        );
    }
    Ok(())
}

/// The `existing` ACLs, with those that the restore adds from the newest backup and the restore point.
async fn add_missing(
    plan: &mut Plan,
    inputs: &Inputs<'_>,
    (stored, earlier): (&[Acl], &[Acl]),
    existing: &BTreeSet<Acl>,
) -> Result<BTreeSet<Acl>, Error> {
    let lacking = Vec::from_iter(stored.iter().filter(|it| !existing.contains(it)));
    let is_repeated = inputs.whole().is_some() && leave_out_if_done(plan, inputs, &lacking);
    let mut in_force = existing.clone();
    if inputs.whole().is_some() && !is_repeated {
        let scope = Scope::read(plan, inputs).await?;
        in_force.extend(of_cluster(plan, &scope, &lacking, existing));
    }
    let rules = Rules {
        stored,
        earlier,
        existing: &in_force,
        is_other_cluster: !plan.is_own_backup,
    };
    let of_topics = of_topics(plan, inputs, &rules, is_repeated);
    in_force.extend(of_topics);
    Ok(in_force)
}

/// Lists the ACLs that an interrupted run has created, and that somebody has `removed` since (E3).
fn report_removed(plan: &mut Plan, removed: BTreeSet<Acl>, in_force: &BTreeSet<Acl>) {
    for name in plan.topics.iter().map(|it| &it.name) {
        let had_readers = removed
            .iter()
            .any(|it| it.permission == Permission::ALLOW && covers(it, name));
        if had_readers && !in_force.iter().any(|it| covers(it, name)) {
            plan.obstacles.push(format!(
                "All ACLs of {name} were removed, so it may be open to everybody. Create its ACLs first, or use --no-acls."
            ));
        }
    }
    if !removed.is_empty() {
        plan.notes.push(format!(
            "To restore the removed ACLs again, first run: ottla acls --remove --topic {PROBE}"
        ));
    }
    let reason = "it was removed after an interrupted run had restored it";
    let left_out = removed.into_iter().map(|it| (it, reason.to_owned()));
    plan.effects.acls.left_out.extend(left_out);
}

/// Lists the ACLs that the restore point has for the restored resources, and that the source has removed later.
fn report_revoked(
    plan: &mut Plan,
    inputs: &Inputs<'_>,
    (stored, earlier): (&[Acl], &[Acl]),
    in_force: &BTreeSet<Acl>,
) {
    let Some(backup) = inputs.backup.filter(|_| !plan.topics.is_empty()) else {
        return;
    };
    let current = match knows_present_rights(plan, inputs) {
        true => BTreeSet::from_iter(in_force),
        false => stored.iter().chain(in_force).collect(),
    };
    let is_needed = |acl: &Acl| {
        let mut topics = plan
            .topics
            .iter()
            .filter(|it| !inputs.target.has_id(it.origin.topic));
        // A topic gets the denials of its restore point in a literal form.
        let is_kept =
            acl.permission == Permission::DENY && acl.resource_type == ResourceType::TOPIC;
        !is_kept && (inputs.whole().is_some() || topics.any(|it| covers(acl, &it.source_name)))
    };
    let revoked = earlier
        .iter()
        .filter(|it| !current.contains(it) && is_needed(it));
    let revoked = Vec::from_iter(
        revoked.map(|it| (it.clone(), "it was removed after this backup".to_owned())),
    );
    if !revoked.is_empty() {
        plan.notes.push(format!(
            "Rights that were removed after this backup are left out. They come back with {}, without --until.",
            backup_option(backup.name())
        ));
    }
    plan.effects.acls.left_out.extend(revoked);
}

/// Whether the target's ACLs are a later state of those in the backup, and the user has not asked for an earlier one.
fn knows_present_rights(plan: &Plan, inputs: &Inputs<'_>) -> bool {
    plan.is_own_backup && inputs.whole().is_none() && inputs.backup.is_some_and(|it| !it.is_named)
}

/// Whether an earlier run has restored the ACLs of the cluster. The plan then lists the `lacking` ones as left out (E3).
fn leave_out_if_done(plan: &mut Plan, inputs: &Inputs<'_>, lacking: &[&Acl]) -> bool {
    let is_version_1 = inputs.follows_version_1(plan);
    let steps = &mut plan.effects.steps;
    let (step, sentences, cause) = if steps.is_done(Step::SomeAcls) {
        (
            Step::SomeAcls,
            &mut plan.missing,
            "withheld then or removed since",
        )
    } else if steps.is_done(Step::Acls) || is_version_1 {
        (Step::Acls, &mut plan.notes, "removed since")
    } else {
        return false;
    };
    steps.due.push(step);
    if !lacking.is_empty() {
        let remedy = steps.remedy(step);
        sentences.push(format!(
            "An earlier run has restored the ACLs. Those that were {cause} are left out.{remedy}"
        ));
    }
    let reason = "an earlier run has restored the ACLs";
    plan.effects
        .acls
        .left_out
        .extend(lacking.iter().map(|it| ((*it).clone(), reason.to_owned())));
    true
}

/// The `lacking` ACLs, except that one which would open a resource of the target is limited to the restored ones (E2).
fn of_cluster(
    plan: &mut Plan,
    scope: &Scope,
    lacking: &[&Acl],
    existing: &BTreeSet<Acl>,
) -> Vec<Acl> {
    let (mut new, left_out) = (Vec::new(), &mut plan.effects.acls.left_out);
    let mut restricted = BTreeSet::new();
    for acl in lacking.iter().copied() {
        match scope.changed_by(acl, existing) {
            Some(resource) if acl.permission == Permission::ALLOW => {
                left_out.push((
                    acl.clone(),
                    format!("it would widen the access to {resource}"),
                ));
                new.extend(scope.limit(acl));
            }
            resource => {
                restricted.extend(resource);
                new.push(acl.clone());
            }
        }
    }
    if !restricted.is_empty() {
        plan.notes.push(format!(
            "The DENY rules also apply to resources that this cluster already has, such as {}.",
            joined(restricted)
        ));
    }
    if left_out.is_empty() {
        plan.effects.steps.due.push(Step::Acls);
    } else {
        plan.effects.steps.due.push(Step::SomeAcls);
        plan.missing.push(
            "ACLs that would open resources which this cluster already has are left out, or limited to the restored topics \
             and groups. Add those that you want with `ottla acls`."
                .to_owned(),
        );
    }
    new
}

/// The literal ACLs that the topics need in addition to `rules.existing`.
fn of_topics(
    plan: &mut Plan,
    inputs: &Inputs<'_>,
    rules: &Rules<'_>,
    is_repeated: bool,
) -> Vec<Acl> {
    let (mut new, existing) = (Vec::new(), rules.existing);
    let (current, both) = (
        Vec::from_iter(existing.iter().cloned()),
        [rules.stored, rules.earlier].concat(),
    );
    for topic in &plan.topics {
        // A topic is created after its ACLs.
        if inputs
            .target
            .origin_of(&topic.name)
            .is_some_and(|it| !it.has(Fact::NoAcls))
        {
            continue;
        }
        // If the target has had the backup's rights, one that it lacks was revoked.
        let (stored, earlier) = if inputs.target.has_id(topic.origin.topic) {
            (&current[..], rules.stored)
        } else if is_repeated || knows_present_rights(plan, inputs) {
            (&current[..], &both[..])
        } else {
            (rules.stored, rules.earlier)
        };
        let rules = Rules {
            stored,
            earlier,
            ..*rules
        };
        let (acls, obstacle) = rules.of_topic(&topic.source_name, &topic.name);
        new.extend(acls);
        plan.obstacles.extend(obstacle);
    }
    new
}

/// Whether `new` might take rights from the user that the user could not grant again. Without an ACL on the cluster, the user
/// is either a super user, or allowed only by `allow.everyone.if.no.acl.found`.
fn may_lock_out(new: &[Acl], existing: &BTreeSet<Acl>) -> bool {
    let is_on_cluster = |acl: &Acl| acl.resource_type == ResourceType::CLUSTER;
    let is_denial = |acl: &Acl| is_on_cluster(acl) && acl.permission == Permission::DENY;
    new.iter().any(is_denial) || !new.is_empty() && !existing.iter().any(is_on_cluster)
}

/// Fails unless the user is a super user. Brokers do not reveal that, so a temporary ACL hides an unused topic name from everyone.
pub(super) async fn require_super_user(admin: &Admin) -> Result<(), Error> {
    let resource = (ResourceType::TOPIC, PROBE, PatternType::LITERAL);
    let (operation, permission) = (AclOperation::DESCRIBE, Permission::DENY);
    let denial = Acl::new(resource, ("User:*", "*"), operation, permission);
    let is_denied = is_denied_by(admin, &denial).await;
    let deleted = delete_temporary(admin, Some(denial.principal)).await;
    let is_denied = is_denied.context_at(admin, "create an ACL")?;
    deleted?;
    match is_denied {
        false => Ok(()),
        true => Err(Error::new(
            "The restored ACLs could lock this user out, so nothing was changed. Run the restore as one of super.users.",
        )),
    }
}

/// Creates `acl`, and describes its topic. One broker gets both requests, since another may not have the ACL yet.
async fn is_denied_by(admin: &Admin, acl: &Acl) -> Result<bool, ClientError> {
    let cluster = admin.cluster();
    let deadline = Instant::now() + cluster.connector().config.api_timeout;
    let connection = cluster.any(deadline, "createAcls").await?;
    let creation = AclCreation {
        resource_type: acl.resource_type.0,
        resource_name: acl.resource_name.as_str().into(),
        resource_pattern_type: acl.pattern_type.0,
        principal: acl.principal.as_str().into(),
        host: acl.host.as_str().into(),
        operation: acl.operation.0,
        permission_type: acl.permission.0,
        ..AclCreation::default()
    };
    let request = CreateAclsRequest {
        creations: vec![creation],
        ..CreateAclsRequest::default()
    };
    let reply = connection.call(&request).await?;
    for result in &reply.decode(CreateAclsResponse::decode)?.results {
        ClientError::check(result.error_code, result.error_message.as_deref())?;
    }
    let topic = MetadataRequestTopic {
        name: Some(acl.resource_name.as_str().into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let reply = connection.call(&request).await?;
    let topics = reply.decode(MetadataResponse::decode)?.topics;
    let mut codes = topics.iter().map(|it| it.error_code);
    Ok(codes.any(|it| it == ErrorCode::TOPIC_AUTHORIZATION_FAILED))
}
