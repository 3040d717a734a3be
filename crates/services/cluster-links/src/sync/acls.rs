//! Copies the ACLs of the link's topics, and those of their users on groups and transactional ids.

mod guard;
mod left_out;
mod open;
mod plan;

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{
    Admin,
    admin::{
        acls::{Acl, AclFilter, Permission, ResourceType, exact_filter, per_request},
        groups::GroupListing,
    },
};
use ottla_types::{
    system_topics::SystemTopic,
    text::{Escaped, counted, joined},
};
use tokio::time::Instant;
use tracing::info;

pub(crate) use self::guard::Guard;
use self::{
    guard::Known,
    open::Users,
    plan::{Facts, Names, Plan},
};
use super::{explain, source::Rights, topics::Topics};
use crate::{
    Context as _, Failure, Remark, Subject, View,
    report::Round,
    service::Context,
    settings::original_of_saved,
    store::{AclOwner, Key, Value},
};

const NO_AUTHORIZER: &str = "The source has an authorizer and this cluster has none, so no new topic is copied: everybody could \
                             read it. An empty acls.include copies topics without ACLs.";

/// The source in one round.
pub(super) struct Source<'a> {
    pub(super) admin: &'a Admin,
    pub(super) rights: Rights,
    /// The selected groups, unless they could not be listed.
    pub(super) groups: Option<&'a [GroupListing]>,
}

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
    let ours = list(target, "target")
        .await?
        .ok_or_else(|| Failure::new(NO_AUTHORIZER))?;
    Ok(Some((theirs, ours)))
}

/// The principal of the DENY that closes a copy without other ACLs.
fn closer(link: &str) -> String {
    format!("User:ottla-link-{link}")
}

/// The topics that have that DENY.
pub(super) fn closed_by_link(context: &Context<'_>) -> Vec<String> {
    let (records, principal) = (context.store.read(), closer(&context.name));
    let closing = records
        .acls()
        .map(|it| it.1)
        .filter(|it| it.principal == principal && it.permission == Permission::DENY);
    let names = closing.map(|it| it.resource_name);
    names.filter(|it| records.fork_of(it).is_none()).collect()
}

/// An error means that a new topic might lack its ACLs.
pub(super) async fn sync(
    context: &Context<'_>,
    guard: &Guard,
    source: &Source<'_>,
    topics: &Topics<'_>,
    round: &mut Round,
) -> Result<(), Failure> {
    if context.settings.principals.items.is_empty() {
        return Ok(());
    }
    let active = {
        let mut known = guard.known.lock();
        known.new.clone_from(&topics.new);
        known.orphaned.clone_from(&topics.orphaned);
        if let Some(groups) = source.groups {
            known.source_groups = groups.iter().map(|it| it.id.as_str().into()).collect();
        }
        facts(context, topics.view, &known, true).topics.active
    };
    let asked_at = Instant::now();
    let listed = list(source.admin, "source").await?;
    guard.note_source(listed.clone(), asked_at);
    let users = match &listed {
        None => Users::Everybody,
        Some(acls) if open::without_acl(&active, acls).is_empty() => Users::Unknown,
        Some(_) => Users::of(source.admin, source.rights).await,
    };
    let has_all_groups = source.groups.is_some();
    let turn = guard.turn.lock().await;
    let newest = guard
        .known
        .lock()
        .source
        .clone()
        .filter(|_| listed.is_some())
        .or(listed);
    let Some(present) = list(context.target, "target").await? else {
        return newest.map_or(Ok(()), |_| Err(Failure::new(NO_AUTHORIZER)));
    };
    // A change at the source that follows a switch must not reach the opened topics.
    context.store.refresh().await?;
    let view = context.service.host.view();
    let view = view.as_deref().unwrap_or(topics.view);
    let mut facts = facts(context, view, &guard.known.lock(), has_all_groups);
    facts.present = present;
    let plan = newest.map_or_else(Plan::default, |acls| {
        facts.source = acls;
        facts.open = open::to_leave_open(&facts, users, &topics.new);
        facts.plan(&context.settings)
    });
    apply(context, &plan).await?;
    drop(turn);
    let mut closed = open::closed(&facts, &plan);
    closed.remove(&*view.registry_topic);
    report_closed(&closed, users, view, round);
    let left_out = left_out::note(&facts, &plan, &context.settings);
    let notes = plan.notes.iter().chain(&left_out);
    round
        .remarks
        .extend(notes.map(|it| Remark::note(Subject::Link, it)));
    round
        .remarks
        .extend(missing_users(source.admin, context.target, &plan.wanted).await);
    Ok(())
}

/// Reports the copies that are closed here, and whose `users` at the source need no ACL.
fn report_closed(closed: &Names, users: Users, view: &View, round: &mut Round) {
    match users {
        _ if closed.is_empty() => {}
        Users::SuperOnly => {}
        Users::Unknown | Users::Unanswered if !view.allows_without_acls => {
            let text = format!(
                "The source has no ACL on {} of the link, and does not reveal allow.everyone.if.no.acl.found. If that is true \
                 there, their clients need ACLs here.",
                counted(closed.len(), "topic")
            );
            round.remarks.push(Remark::blind_spot(Subject::Link, text));
        }
        _ => round.locked = closed.iter().map(ToString::to_string).collect(),
    }
}

async fn apply(context: &Context<'_>, plan: &Plan) -> Result<(), Failure> {
    let store = async |owners: &[(Acl, Option<AclOwner>)]| {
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
    store(&plan.stored_before).await?;
    create(context.target, plan.creations.iter().cloned().collect()).await?;
    log("created", &plan.creations);
    delete(context.target, plan.deletions.iter().collect()).await?;
    log("deleted", &plan.deletions);
    store(&plan.stored_after).await
}

/// The groups that the link copies.
fn groups(context: &Context<'_>, known: &Known, are_complete: bool) -> Names {
    let (records, mut groups) = (context.store.read(), known.source_groups.clone());
    let bindings = records.bindings().filter(|it| it.1.link == context.name);
    let mut earlier = Names::from_iter(
        bindings
            .flat_map(|it| records.groups(&it.1.run))
            .map(Arc::from),
    );
    if !are_complete {
        // A group keeps its narrowed ACLs while it cannot be listed.
        let literal = records.acls().filter(|(link, acl, _)| {
            *link == context.name
                && acl.resource_type == ResourceType::GROUP
                && plan::prefix(acl).is_none()
        });
        earlier.extend(literal.map(|it| it.1.resource_name.into()));
    }
    groups.extend(
        earlier
            .into_iter()
            .filter(|it| context.settings.groups.accepts(it)),
    );
    groups
}

/// The facts from this cluster's metadata and the state of its links.
fn facts(context: &Context<'_>, view: &View, known: &Known, has_all_groups: bool) -> Facts {
    let groups = groups(context, known, has_all_groups);
    let (records, mut facts) = (context.store.read(), Facts::default());
    for (link, acl, owner) in records.acls() {
        if link == context.name {
            facts.owners.insert(acl, owner);
        } else if owner == AclOwner::Link {
            facts.of_other_links.insert(acl);
        }
    }
    facts.groups = groups;
    let created = view.closed.iter().filter(|(_, it)| {
        it.state.is_copy()
            && it
                .copy_of
                .as_ref()
                .is_some_and(|it| it.link == context.name)
    });
    let created = created
        .map(|it| it.0)
        .filter(|it| records.binding(it).is_none());
    let planned = known
        .new
        .iter()
        .filter(|it| !view.ids.contains_key(*it) || view.closed.contains_key(*it));
    facts.topics.active = created.chain(planned).cloned().collect();
    for (name, binding) in records.bindings().filter(|it| it.1.link == context.name) {
        if records.fork(&binding.run).is_some() {
            facts.topics.active.remove(name);
            facts.stopped.insert(name.into());
        } else {
            facts.topics.active.insert(name.into());
            facts
                .reversed
                .extend(binding.reverses.as_ref().map(|_| name.into()));
        }
    }
    for (name, claim) in records.claims(&context.name) {
        if view.ids.contains_key(name) && !facts.topics.active.contains(name) {
            facts.stopped.insert(name.into());
        } else if claim.replacement.is_some() && !facts.stopped.contains(name) {
            // A replaced topic keeps its ACLs between its deletion and the creation of its new copy.
            facts.topics.active.insert(name.into());
        }
    }
    let is_linked = |name: &str| facts.topics.active.contains(name) || facts.stopped.contains(name);
    for name in view.ids.keys().filter(|it| !is_linked(it)) {
        if original_of_saved(name).is_some_and(is_linked) {
            facts.orphaned.insert(Arc::clone(name));
        } else if SystemTopic::named(name).is_none() {
            facts.topics.foreign.insert(Arc::clone(name));
        }
    }
    facts.orphaned.extend(known.orphaned.iter().cloned());
    facts.closer = view.allows_without_acls.then(|| closer(&context.name));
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
