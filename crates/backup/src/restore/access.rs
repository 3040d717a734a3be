//! Restores ACLs and quotas. It only adds: what the target has stays.

use std::collections::BTreeSet;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    admin::{
        acls::{
            Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType, renaming::Rules,
        },
        quotas::{EntityType, QuotaEntity},
    },
    protocol::messages::{
        CreateAclsRequest, CreateAclsResponse, MetadataRequest, MetadataResponse,
        create_acls_request::AclCreation, metadata_request::MetadataRequestTopic,
    },
};
use tokio::time::Instant;

use super::{Options, Plan, choice::Backup, target::PROBE};
use crate::{
    Context, Error,
    state::{Part, Quota},
    utc,
};

/// The quotas of a cluster.
pub(crate) async fn quotas_of(admin: &Admin) -> Result<Vec<Quota>, Error> {
    let all = admin
        .describe_quotas(&[])
        .await
        .context("read the quotas")?;
    let quotas = all.into_iter().map(|quotas| {
        let names = quotas.entity.names.into_iter();
        Quota {
            entity: names
                .map(|(kind, name)| (kind.name().to_owned(), name))
                .collect(),
            values: quotas.values.into_iter().collect(),
        }
    });
    Ok(quotas.collect())
}

/// The value of a part. If it is older than its state or was never read, the plan gets a note.
fn noted<'p, T>(
    part: Option<&'p Part<Vec<T>>>,
    (name, time): (&str, i64),
    notes: &mut Vec<String>,
) -> &'p [T] {
    match part {
        None => notes.push(format!(
            "The {name} could never be read, and are not restored."
        )),
        Some(part) if part.read_at < time => {
            notes.push(format!("The {name} are older, from {}.", utc(part.read_at)));
        }
        Some(_) => {}
    }
    part.map_or(&[], |it| &it.value)
}

/// Adds the ACLs and quotas that the target lacks to `plan`.
pub(super) async fn plan(
    plan: &mut Plan,
    admin: &Admin,
    backup: Option<&Backup>,
    options: &Options,
) -> Result<(), Error> {
    let newest = backup.map(|it| &it.newest);
    if let Some(state) = newest.filter(|_| options.topics.is_empty()) {
        let existing = quotas_of(admin).await?;
        for quota in noted(
            state.quotas.as_ref(),
            ("quotas", state.time),
            &mut plan.notes,
        ) {
            let mut quota = quota.clone();
            if let Some(existing) = existing.iter().find(|it| it.entity == quota.entity) {
                quota
                    .values
                    .retain(|key, _| !existing.values.contains_key(key));
            }
            plan.quotas
                .extend((!quota.values.is_empty()).then_some(quota));
        }
    }
    if options.skips_acls {
        return Ok(());
    }
    if newest.is_some_and(|it| it.acls.is_none()) {
        let text = "The ACLs could never be read. Create them yourself, and then use --no-acls.";
        plan.obstacles.push(text.to_owned());
        return Ok(());
    }
    let stored = newest.map(|it| noted(it.acls.as_ref(), ("ACLs", it.time), &mut plan.notes));
    let stored = stored.unwrap_or_default();
    let states = backup
        .into_iter()
        .flat_map(|it| it.before.iter().chain(&it.earlier).chain([&it.base]));
    let earlier = Vec::from_iter(
        states
            .flat_map(|it| &it.acls)
            .flat_map(|it| &it.value)
            .cloned(),
    );
    if stored.is_empty() && earlier.is_empty() && options.new_name.is_none() {
        return Ok(());
    }
    let (existing, has_authorizer) = match admin.describe_acls(&AclFilter::default()).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => (Vec::new(), false),
        result => (result.context("read the ACLs")?, true),
    };
    let existing = BTreeSet::from_iter(existing);
    let mut in_force = existing.clone();
    if options.topics.is_empty() {
        plan.acls
            .extend(stored.iter().filter(|it| !existing.contains(it)).cloned());
        in_force.extend(stored.iter().cloned());
    }
    for topic in &plan.topics {
        let is_deleted = newest.is_some_and(|it| it.topic(topic.origin.topic).is_none());
        let rules = Rules {
            stored,
            earlier: if is_deleted { &earlier } else { &[] },
            existing: &in_force,
        };
        let (acls, obstacle) = rules.of_topic(&topic.source_name, &topic.name);
        plan.acls.extend(acls);
        plan.obstacles.extend(obstacle);
    }
    if !has_authorizer && !plan.acls.is_empty() {
        plan.obstacles.push(
            "The backup has ACLs, but this cluster has no authorizer, so everybody could read the records. Configure one, \
             or use --no-acls."
                .to_owned(),
        );
    }
    plan.needs_super_user = may_lock_out(&plan.acls, &existing);
    Ok(())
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
    let mut filter = AclFilter::default();
    (filter.resource_type, filter.permission) = (denial.resource_type, permission);
    filter.resource_name = Some(denial.resource_name);
    let deleted = admin.delete_acls(&[filter]).await;
    let is_denied = is_denied.context("create an ACL")?;
    let deleted = deleted.and_then(|all| all.into_iter().try_for_each(|it| it.map(drop)));
    deleted.context(format_args!(
        "delete the temporary ACL of the topic {PROBE}"
    ))?;
    match is_denied {
        false => Ok(()),
        true => Err(Error(
            "The restored ACLs could lock this user out, so nothing was changed. Run the restore as one of super.users."
                .to_owned(),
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

pub(super) async fn create_acls(admin: &Admin, acls: &[Acl]) -> Result<(), Error> {
    // A controller limits the records of one request.
    for acls in acls.chunks(1000) {
        let results = admin.create_acls(acls).await.context("create the ACLs")?;
        results
            .into_iter()
            .try_for_each(|it| it.context("create an ACL"))?;
    }
    Ok(())
}

pub(super) async fn set_quota(admin: &Admin, quota: &Quota) -> Result<(), Error> {
    let mut entity = QuotaEntity::default();
    for (kind, name) in &quota.entity {
        let kinds = [EntityType::User, EntityType::ClientId, EntityType::Ip];
        let known = kinds.into_iter().find(|it| it.name() == kind);
        let known = known
            .ok_or(kind)
            .context("set a quota of an unknown type")?;
        entity = entity.and(known, name.clone());
    }
    let changes = Vec::from_iter(
        quota
            .values
            .iter()
            .map(|(key, it)| (key.as_str(), Some(*it))),
    );
    admin
        .alter_quotas(&entity, &changes)
        .await
        .context("set a quota")
}
