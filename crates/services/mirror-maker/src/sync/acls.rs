//! Copies the ACLs of source topics to their remote topics.
//!
//! As in MirrorMaker 2, only ACLs on literal topic names are copied, nobody is allowed to write to a remote topic,
//! and no ACL is ever deleted.

use std::collections::BTreeSet;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::acls::{
        Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType, per_request,
    },
};

use super::{
    Shared,
    failures::{Errors, Failures},
    loops,
    schedule::Schedule,
};

/// The result of a round in which both clusters have responded.
enum Outcome<'a> {
    /// The errors by remote topic.
    Copied(Errors),
    /// The alias of a cluster that has no authorizer.
    NoAuthorizer(&'a str),
}

pub(super) async fn run(shared: &Shared) {
    let Shared { context, .. } = shared;
    let flow = &context.flow;
    let Some(interval) = flow.topics.sync_acls else {
        return;
    };
    let mut retry = context.retry("Copying ACLs");
    let mut failures = Failures::new(&context.status, "Creating ACLs for the topic");
    let mut schedule = Schedule::new(Some(interval));
    let mut is_logged = false;
    loop {
        schedule.take_due();
        let is_finished = match copy(shared).await {
            Ok(outcome) => {
                retry.succeeded();
                let errors = match outcome {
                    Outcome::Copied(errors) => errors,
                    Outcome::NoAuthorizer(alias) => {
                        if !std::mem::replace(&mut is_logged, true) {
                            log_no_authorizer(shared, alias);
                        }
                        Errors::new()
                    }
                };
                failures.set(&errors);
                errors.is_empty()
            }
            Err(error) => {
                retry.report(&error);
                false
            }
        };
        schedule.wait(is_finished).await;
    }
}

fn log_no_authorizer(shared: &Shared, alias: &str) {
    let flow = &shared.context.flow;
    if alias == flow.source.name {
        tracing::info!("[{flow}] {alias} has no authorizer, so there are no ACLs to copy");
    } else {
        tracing::warn!(
            "[{flow}] {alias} has no authorizer, so ACLs are not copied and every client can use the remote topics"
        );
    }
}

async fn copy(shared: &Shared) -> Result<Outcome<'_>, String> {
    let flow = &shared.context.flow;
    let Some(source) = list(&shared.source, &flow.source.name).await? else {
        return Ok(Outcome::NoAuthorizer(&flow.source.name));
    };
    let mut wanted = BTreeSet::new();
    for acl in source {
        let topic = &acl.resource_name;
        if flow.copies(topic)
            && loops::route_back(flow, &shared.context.enabled_flows, topic).is_none()
        {
            wanted.extend(remote_acl(&acl, &flow.remote_topic(topic)));
        }
    }
    let mut errors = Errors::new();
    if wanted.is_empty() {
        return Ok(Outcome::Copied(errors));
    }
    let Some(present) = list(&shared.target, &flow.target.name).await? else {
        return Ok(Outcome::NoAuthorizer(&flow.target.name));
    };
    for acl in &present {
        wanted.remove(acl);
    }
    let missing: Vec<_> = wanted.into_iter().collect();
    let mut created = 0;
    for batch in per_request(&missing) {
        let results = shared.target.create_acls(batch).await;
        let results = results.map_err(|error| refusal(&flow.target.name, &error))?;
        for (acl, result) in batch.iter().zip(results) {
            match result {
                Ok(()) => created += 1,
                Err(error) => {
                    errors.insert(acl.resource_name.as_str().into(), error.to_string());
                }
            }
        }
    }
    if created > 0 {
        tracing::info!("[{flow}] Created {created} ACLs");
    }
    Ok(Outcome::Copied(errors))
}

/// The ACLs on literal topic names, or `None` if the cluster has no authorizer.
async fn list(admin: &Admin, alias: &str) -> Result<Option<Vec<Acl>>, String> {
    let filter = AclFilter {
        resource_type: ResourceType::TOPIC,
        pattern_type: PatternType::LITERAL,
        ..AclFilter::default()
    };
    let acls = admin.enforced_acls(&filter).await;
    acls.map_err(|error| refusal(alias, &error))
}

fn refusal(alias: &str, error: &ClientError) -> String {
    match error.code() {
        Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => format!(
            "The mirror may not list the ACLs of {alias}. Allow it Describe on the cluster, or set \
             sync.topic.acls.enabled=false."
        ),
        _ => format!("{alias}: {error}"),
    }
}

/// The ACL for the topic `remote` that corresponds to `acl`, if there is one.
fn remote_acl(acl: &Acl, remote: &str) -> Option<Acl> {
    let operation = match (acl.permission, acl.operation) {
        (Permission::ALLOW, AclOperation::WRITE) => return None,
        (Permission::ALLOW, AclOperation::ALL) => AclOperation::READ,
        (_, operation) => operation,
    };
    let resource = (ResourceType::TOPIC, remote, PatternType::LITERAL);
    let client = (&*acl.principal, &*acl.host);
    Some(Acl::new(resource, client, operation, acl.permission))
}
