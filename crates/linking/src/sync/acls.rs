//! Copies the ACLs of the link's topics, and those of their users on groups and transactional ids.

mod plan;

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{
    Admin,
    admin::acls::{Acl, AclFilter, Permission, ResourceType, exact_filter, per_request},
};
use ottla_types::{
    system_topics::SystemTopic,
    text::{Escaped, joined},
};
use tracing::info;

use self::plan::{Facts, Resources};
use super::{explain, groups, topics::Topics};
use crate::{
    Context as _, Failure, Remark, Subject,
    service::Context,
    settings::original_of_saved,
    store::{AclOwner, Key, Value},
};

/// All ACLs; `None` if the cluster has no authorizer.
async fn list(admin: &Admin, side: &str) -> Result<Option<BTreeSet<Acl>>, Failure> {
    match admin.enforced_acls(&AclFilter::default()).await {
        Ok(acls) => Ok(acls.map(BTreeSet::from_iter)),
        Err(error) => Err(Failure::of(error.clone()).at(admin).reworded(format!(
            "Cannot list the ACLs of the {side}, so no new topic is copied: {} An empty acls.include copies topics without ACLs.",
            explain(&error, "Describe on the cluster")
        ))),
    }
}

/// The ACLs of the source and of the target, if the source has an authorizer. The target must have one too then.
pub(crate) async fn list_both(
    source: &Admin,
    target: &Admin,
) -> Result<Option<(BTreeSet<Acl>, BTreeSet<Acl>)>, Failure> {
    let Some(theirs) = list(source, "source").await? else {
        return Ok(None);
    };
    let text = "The source has an authorizer and this cluster has none, so no new topic is copied: everybody could read it. \
                An empty acls.include copies topics without ACLs.";
    let ours = list(target, "target")
        .await?
        .ok_or_else(|| Failure::new(text))?;
    Ok(Some((theirs, ours)))
}

/// The groups that the link copies, and those that only the target has.
async fn list_groups(context: &Context<'_>, source: &Admin) -> Result<Resources, Failure> {
    // An offline coordinator at the source must not delay the revocation of rights.
    let selected = groups::list_available(source, &context.settings.groups).await?;
    let active = BTreeSet::from_iter(selected.into_iter().map(|it| Arc::from(it.id)));
    let here = groups::list_own(context.target).await?;
    let records = context.store.read();
    let bindings = records.bindings().filter(|it| it.1.link == context.name);
    let copied = BTreeSet::from_iter(bindings.flat_map(|it| records.groups(&it.1.run)));
    let own = here
        .into_iter()
        .filter(|it| !active.contains(&*it.id) && !copied.contains(&*it.id));
    let foreign = own.map(|it| it.id.into()).collect();
    Ok(Resources { active, foreign })
}

/// An error means that a new topic might lack its ACLs.
pub(super) async fn sync(
    context: &Context<'_>,
    admin: &Admin,
    topics: &Topics<'_>,
    remarks: &mut Vec<Remark>,
) -> Result<(), Failure> {
    if context.settings.principals.items.is_empty() || topics.are_none_copied() {
        return Ok(());
    }
    let Some((source, present)) = list_both(admin, context.target).await? else {
        return Ok(());
    };
    // A change at the source that follows a switch must not reach the opened topics.
    context.store.refresh().await?;
    let mut facts = Facts {
        source,
        present,
        ..facts(context, topics)
    };
    if facts
        .source
        .iter()
        .any(|it| it.resource_type == ResourceType::GROUP && plan::prefix(it).is_some())
    {
        facts.groups = list_groups(context, admin).await?;
    }
    let plan = facts.plan(&context.settings);
    let store = async |owners: Vec<(Acl, Option<AclOwner>)>| {
        let changes = owners.iter().map(|(acl, owner)| {
            (
                Key::Acl(context.name.clone(), acl.into()),
                owner.map(Value::Acl),
            )
        });
        context
            .store
            .write(&Vec::from_iter(changes), context.now_ms())
            .await
    };
    let log = |action: &str, acls: &BTreeSet<Acl>| {
        for acl in acls {
            info!(
                "The link {} has {action} the ACL {}.",
                context.name,
                Escaped(acl)
            );
        }
    };
    store(plan.stored_before).await?;
    create(context.target, plan.creations.iter().cloned().collect()).await?;
    log("created", &plan.creations);
    delete(context.target, plan.deletions.iter().collect()).await?;
    log("deleted", &plan.deletions);
    store(plan.stored_after).await?;
    remarks.extend(
        plan.notes
            .into_iter()
            .map(|it| Remark::note(Subject::Link, it)),
    );
    remarks.extend(missing_users(admin, context.target, &plan.wanted).await);
    Ok(())
}

/// The facts from this cluster's metadata and the state of its links.
fn facts(context: &Context<'_>, topics: &Topics<'_>) -> Facts {
    let (records, mut facts) = (context.store.read(), Facts::default());
    for (link, acl, owner) in records.acls() {
        if link == context.name {
            facts.owners.insert(acl, owner);
        } else if owner == AclOwner::Link {
            facts.of_other_links.insert(acl);
        }
    }
    facts.topics.active.clone_from(&topics.new);
    for (name, binding) in records.bindings().filter(|it| it.1.link == context.name) {
        if records.fork(&binding.run).is_some() {
            facts.stopped.insert(name.into());
        } else {
            facts.topics.active.insert(name.into());
            facts
                .reversed
                .extend(binding.reverses.as_ref().map(|_| name.into()));
        }
    }
    for name in topics.view.ids.keys() {
        if facts.topics.active.contains(name) || facts.stopped.contains(name) {
            continue;
        }
        if records
            .claim(name)
            .is_some_and(|it| it.link == context.name)
        {
            facts.stopped.insert(Arc::clone(name));
        } else if original_of_saved(name).is_some_and(|it| facts.topics.active.contains(it)) {
            facts.orphaned.insert(Arc::clone(name));
        } else if SystemTopic::named(name).is_none() {
            facts.topics.foreign.insert(Arc::clone(name));
        }
    }
    facts.orphaned.extend(topics.orphaned.iter().cloned());
    facts.closer = topics
        .view
        .allows_without_acls
        .then(|| format!("User:ottla-link-{}", context.name));
    facts
}

/// Creates ACLs, each DENY before any ALLOW.
pub(crate) async fn create(target: &Admin, mut acls: Vec<Acl>) -> Result<(), Failure> {
    acls.sort_by_key(|it| it.permission != Permission::DENY);
    for batch in per_request(&acls) {
        let results = target
            .create_acls(batch)
            .await
            .context_at(target, "create ACLs")?;
        for (acl, result) in batch.iter().zip(results) {
            result.context_at(target, format_args!("create the ACL {acl}"))?;
        }
    }
    Ok(())
}

async fn delete(target: &Admin, mut acls: Vec<&Acl>) -> Result<(), Failure> {
    acls.sort_by_key(|it| it.permission == Permission::DENY);
    for batch in per_request(&acls) {
        let filters = Vec::from_iter(batch.iter().copied().map(exact_filter));
        let results = target
            .delete_acls(&filters)
            .await
            .context_at(target, "delete ACLs")?;
        for (acl, result) in batch.iter().zip(results) {
            result.context_at(target, format_args!("delete the ACL {acl}"))?;
        }
    }
    Ok(())
}

/// A note on the SCRAM users of the copied ACLs that the target lacks. Their secrets cannot be read.
async fn missing_users(source: &Admin, target: &Admin, acls: &BTreeSet<Acl>) -> Option<Remark> {
    let principals = BTreeSet::from_iter(
        acls.iter()
            .filter_map(|it| it.principal.strip_prefix("User:")),
    );
    principals.first()?;
    let listed = tokio::try_join!(
        source.describe_scram_credentials(&[]),
        target.describe_scram_credentials(&[])
    );
    let text = match listed {
        Err(error) => format!("It is unknown which SCRAM users this cluster lacks: {error}"),
        Ok((of_source, of_target)) => {
            let present = BTreeSet::from_iter(of_target.iter().map(|it| &*it.name));
            let names = of_source.iter().map(|it| &*it.name);
            let names = Vec::from_iter(names.filter(|it| {
                !present.contains(it) && (principals.contains(it) || principals.contains("*"))
            }));
            names.first()?;
            format!(
                "Passwords cannot be copied. Create these SCRAM users here before the switch: {}.",
                joined(&names)
            )
        }
    };
    Some(Remark::note(Subject::Link, text))
}
