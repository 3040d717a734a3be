//! Compares the ACLs, the quotas and the users' credentials with the files.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::{
    acls::{Acl, AclFilter, Permission, supported_operations},
    quotas::{EntityType, QuotaEntity},
};
use ottla_operations::{
    cluster_file::{Limits, Subject, beyond_short_forms, operation_name, resource_text},
    user_names,
};
use ottla_types::text::{Escaped, abridged, counted};

use super::{
    Job,
    change::{Action, Plan, differences},
    losses, passwords,
};
use crate::{java::exception::Exception, shared::cluster_state, tools::acls};

pub(super) async fn compare(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    passwords::compare_users(job, plan).await?;
    if let Some(wanted) = &job.file.acls {
        match job.admin.enforced_acls(&AclFilter::default()).await? {
            Some(found) => rights(job, found.into_iter().collect(), wanted, plan),
            None if wanted.is_empty() => {}
            None => plan.obstacles.push(
                "The files have rights, but the cluster has no authorizer, so it allows everything. Set authorizer.class.name \
                 on its nodes, or add --fit for a trial."
                    .to_owned(),
            ),
        }
    }
    quotas(job, plan).await
}

fn by_principal<'a>(acls: impl IntoIterator<Item = &'a Acl>) -> BTreeMap<String, Vec<Acl>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for acl in acls {
        all.entry(acl.principal.clone())
            .or_default()
            .push(acl.clone());
    }
    all
}

fn rights(job: &Job<'_>, found: BTreeSet<Acl>, wanted: &BTreeSet<Acl>, plan: &mut Plan) {
    let owns = &job.file.owns;
    let users = job.file.users.iter().flat_map(BTreeMap::keys);
    let mut listed = BTreeSet::from_iter(users.map(|name| format!("User:{name}")));
    listed.extend(wanted.iter().map(|it| it.principal.clone()));
    for (principal, granted) in by_principal(wanted.difference(&found)) {
        let subject = Subject::Rights(principal);
        let mistakes = granted.iter().filter_map(|acl| {
            match supported_operations(acl.resource_type).contains(&acl.operation) {
                true => acls::mistake(acl, acls::FILE_ADVICE),
                false => Some(format!(
                    "{} does not apply to {}.",
                    operation_name(acl.operation),
                    resource_text(acl)
                )),
            }
        });
        for mistake in BTreeSet::from_iter(mistakes) {
            plan.refuse(job.file, &subject, mistake);
        }
        let denies = granted.iter().any(|it| it.permission == Permission::DENY);
        // `lockout` covers a cluster that allows access without any ACL.
        let loss = (denies && !found.is_empty()).then(|| "A DENY takes access away.".to_owned());
        plan.add(subject, Action::Grant(granted), Vec::from_iter(loss));
    }
    let further = beyond_short_forms(found.clone());
    let has_section = |acl| match further.contains(acl) {
        true => job.file.has_acl_section,
        false => job.file.users.is_some(),
    };
    let omitted = found.difference(wanted);
    let (removed, kept): (Vec<_>, Vec<_>) = omitted
        .filter(|it| (job.prunes && has_section(*it)) || listed.contains(&it.principal))
        .partition(|it| owns.covers_acl(it));
    for (principal, revoked) in by_principal(removed) {
        let has = |permission| revoked.iter().any(|it| it.permission == permission);
        let losses = [
            (
                Permission::ALLOW,
                "Clients that use these rights are refused.",
            ),
            (Permission::DENY, "Without the DENY, access may widen."),
        ];
        let losses = losses
            .into_iter()
            .filter(|(permission, _)| has(*permission));
        let losses = losses.map(|(_, text)| text.to_owned()).collect();
        plan.add(Subject::Rights(principal), Action::Revoke(revoked), losses);
    }
    let kept = Vec::from_iter(kept.into_iter().filter(|it| listed.contains(&it.principal)));
    if !kept.is_empty() {
        let principals = BTreeSet::from_iter(kept.iter().map(|it| &it.principal));
        plan.notes.push(format!(
            "The files omit {} outside `owns`, which cannot be removed: those of {}.",
            counted(kept.len(), "ACL"),
            abridged(principals.into_iter().map(Escaped), 5)
        ));
    }
    plan.acls = found;
}

async fn quotas(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    let file = job.file;
    // A file may list another team's user only to grant rights. That user keeps its quotas.
    let users = file.users.iter().flatten();
    let own_users = users.filter(|(name, user)| user.password.is_some() || file.owns.covers(name));
    let mut described = BTreeSet::from_iter(file.quotas.keys().cloned());
    described.extend(own_users.map(|(name, _)| QuotaEntity::named(EntityType::User, name)));
    let prunes = job.prunes && (file.has_quota_section || file.users.is_some());
    if described.is_empty() && !prunes {
        return Ok(());
    }
    let found = cluster_state::quotas(job.admin).await?;
    let has_section = |entity: &QuotaEntity| {
        let is_of_user = entity.names.len() == 1 && user_of(entity).is_some();
        file.has_quota_section || is_of_user
    };
    let pruned = found
        .keys()
        .filter(|it| prunes && has_section(it) && file.owns.covers_entity(it));
    described.extend(pruned.cloned());
    let none = Limits::new();
    for entity in described {
        let old = found.get(&entity);
        let changed = differences(
            old.unwrap_or(&none),
            file.quotas.get(&entity).unwrap_or(&none),
        );
        if changed.is_empty() {
            continue;
        }
        let name = user_of(&entity)
            .filter(|_| old.is_none())
            .map(user_names::check);
        let subject = Subject::Quota(entity);
        if let Some(Err(reason)) = name {
            plan.refuse(file, &subject, reason);
        }
        let losses = Vec::from_iter(losses::of_removals(&changed));
        plan.add(subject, Action::SetQuotas(changed), losses);
    }
    Ok(())
}

fn user_of(entity: &QuotaEntity) -> Option<&str> {
    entity.names.get(&EntityType::User)?.as_deref()
}
