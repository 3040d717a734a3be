//! Sends the changes of a plan to the cluster, for validation or for good.

use std::{collections::BTreeMap, time::Duration};

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    Admin, AlterConfig, ClientError, ErrorCode, NewPartitions, NewTopic, TopicResult,
    admin::acls::{Acl, Permission, ResourceType},
};
use ottla_operations::{
    cluster_file::{Subject, Topic},
    users,
};
use ottla_types::text::{Escaped, counted};

use super::{
    Job,
    change::{Action, Change, Phase, Plan},
    moves,
};
use crate::{io::Io, java::exception::Exception, print::output::Format};

pub(super) const CONCURRENT_REQUESTS: usize = 16;

/// A controller refuses a request that writes over 10,000 records, of which each partition and each setting is one.
const RECORDS_PER_REQUEST: usize = 5000;
/// The records that are assumed for a topic whose number of partitions is unknown.
const ASSUMED_RECORDS: usize = 50;
/// The wait before a request that a quota of the controller has refused is repeated.
const THROTTLE_PAUSE: Duration = Duration::from_secs(1);

/// The changes that the cluster has refused.
type Refusals<'a> = Vec<(&'a Subject, ClientError)>;

pub(super) async fn validate<'a>(
    admin: &Admin,
    phase: Phase,
    changes: &[&'a Change],
) -> Result<Refusals<'a>, ClientError> {
    submit(admin, phase, changes, true).await
}

/// Runs the phases in order, and stops after the first in which a change is refused.
pub(super) async fn execute(
    job: &Job<'_>,
    plan: &Plan,
    io: &Io,
    format: Format,
) -> Result<(), Exception> {
    for (phase, changes) in plan.phases() {
        if phase == Phase::Replicas {
            moves::execute(job, &changes, io, format).await?;
            continue;
        }
        let refusals = submit(job.admin, phase, &changes, false).await?;
        for (subject, error) in &refusals {
            io.err
                .line(format_args!("error: {subject}: {}", Escaped(error)));
        }
        if !refusals.is_empty() {
            let changes = counted(refusals.len(), "change");
            return Err(Exception::illegal_argument(format!(
                "The cluster has refused {changes}."
            )));
        }
    }
    Ok(())
}

async fn submit<'a>(
    admin: &Admin,
    phase: Phase,
    changes: &[&'a Change],
    validate_only: bool,
) -> Result<Refusals<'a>, ClientError> {
    match phase {
        Phase::SettingsBeforeDefaults
        | Phase::BrokerDefaults
        | Phase::Settings
        | Phase::SettingsAfterMoves => Ok(settings(admin, changes, validate_only).await),
        Phase::CreateTopics | Phase::CreateWaitingTopics | Phase::Partitions => {
            topics(admin, phase, changes, validate_only).await
        }
        Phase::Quotas => Ok(one_by_one(admin, changes, validate_only).await),
        _ if validate_only => Ok(Vec::new()),
        Phase::DeleteTopics => topics(admin, phase, changes, false).await,
        Phase::Grants => {
            let mut acls = acls_of(changes);
            // The ACLs of the cluster, on which the caller's own access depends, go into one request.
            acls.sort_by_key(|it| {
                (
                    it.resource_type != ResourceType::CLUSTER,
                    it.permission != Permission::DENY,
                )
            });
            users::grant(admin, &acls).await.map(|()| Vec::new())
        }
        Phase::Revocations => users::revoke(admin, &acls_of(changes))
            .await
            .map(|()| Vec::new()),
        Phase::Passwords | Phase::DeleteCredentials => Ok(one_by_one(admin, changes, false).await),
        Phase::Replicas => Ok(Vec::new()),
    }
}

fn acls_of(changes: &[&Change]) -> Vec<Acl> {
    let acls = changes.iter().flat_map(|it| match &it.action {
        Action::Grant(acls) | Action::Revoke(acls) => acls.as_slice(),
        _ => &[],
    });
    acls.cloned().collect()
}

async fn settings<'a>(admin: &Admin, changes: &[&'a Change], validate_only: bool) -> Refusals<'a> {
    let mut refusals = Vec::new();
    for batch in batches(changes) {
        let requests = BTreeMap::from_iter(batch.iter().filter_map(|change| {
            let Action::Configure(_, differences) = &change.action else {
                return None;
            };
            let edits = differences.iter().map(|it| match &it.new {
                Some(value) => AlterConfig::set(&it.key, value),
                None => AlterConfig::delete(&it.key),
            });
            Some((change.subject.resource()?, edits.collect()))
        }));
        let mut results = admin.submit_configs(&requests, validate_only).await;
        refusals.extend(batch.iter().filter_map(|change| {
            let result = results.remove(&change.subject.resource()?)?;
            Some((&change.subject, result.err()?))
        }));
    }
    refusals
}

/// Splits `changes` into the parts for one request each.
fn batches<'a>(changes: &[&'a Change]) -> Vec<Vec<&'a Change>> {
    let mut batches: Vec<Vec<_>> = Vec::new();
    let mut room = 0;
    for change in changes {
        let records = match &change.action {
            Action::CreateTopic(Topic {
                partitions, config, ..
            }) => {
                partitions.map_or(ASSUMED_RECORDS, |it| it.unsigned_abs() as usize)
                    + config.len()
                    + 1
            }
            Action::AddPartitions { from, to } => to.abs_diff(*from) as usize,
            Action::Configure(_, differences) => differences.len(),
            _ => ASSUMED_RECORDS,
        };
        match batches.last_mut() {
            Some(batch) if records <= room => batch.push(*change),
            _ => {
                batches.push(vec![*change]);
                room = RECORDS_PER_REQUEST;
            }
        }
        room = room.saturating_sub(records);
    }
    batches
}

async fn topics<'a>(
    admin: &Admin,
    phase: Phase,
    changes: &[&'a Change],
    validate_only: bool,
) -> Result<Refusals<'a>, ClientError> {
    let mut refusals = Vec::new();
    for batch in batches(changes) {
        let mut waiting =
            BTreeMap::from_iter(
                batch
                    .into_iter()
                    .filter_map(|change| match &change.subject {
                        Subject::Topic(name) => Some((name.as_str(), change)),
                        _ => None,
                    }),
            );
        while !waiting.is_empty() {
            let mut throttled = BTreeMap::new();
            for TopicResult { name, result } in
                send_topics(admin, phase, &waiting, validate_only).await?
            {
                match (waiting.remove_entry(&*name), result) {
                    (Some((name, change)), Err(error))
                        if error.code() == Some(ErrorCode::THROTTLING_QUOTA_EXCEEDED) =>
                    {
                        throttled.insert(name, change);
                    }
                    (Some((_, change)), Err(error)) => refusals.push((&change.subject, error)),
                    _ => {}
                }
            }
            waiting = throttled;
            if !waiting.is_empty() {
                tokio::time::sleep(THROTTLE_PAUSE).await;
            }
        }
    }
    Ok(refusals)
}

async fn send_topics(
    admin: &Admin,
    phase: Phase,
    changes: &BTreeMap<&str, &Change>,
    validate_only: bool,
) -> Result<Vec<TopicResult>, ClientError> {
    let mut created = Vec::new();
    let mut grown = Vec::new();
    for (name, change) in changes {
        match &change.action {
            Action::CreateTopic(topic) => {
                let counted = NewTopic::new(*name)
                    .partitions(topic.partitions.unwrap_or(-1))
                    .replication_factor(topic.replicas.unwrap_or(-1));
                created.push(
                    (topic.config.iter()).fold(counted, |new, (key, value)| new.config(key, value)),
                );
            }
            Action::AddPartitions { to, .. } => grown.push(NewPartitions {
                topic: (*name).to_owned(),
                total: *to,
                assignments: None,
            }),
            _ => {}
        }
    }
    match phase {
        Phase::CreateTopics | Phase::CreateWaitingTopics => {
            admin.submit_topics(&created, validate_only).await
        }
        Phase::DeleteTopics => {
            admin
                .delete_topics(&Vec::from_iter(changes.keys().map(|it| (*it).to_owned())))
                .await
        }
        _ => admin.submit_partitions(&grown, validate_only).await,
    }
}

/// Sends the changes of quotas and credentials, of which each needs its own request.
async fn one_by_one<'a>(
    admin: &Admin,
    changes: &[&'a Change],
    validate_only: bool,
) -> Refusals<'a> {
    let send = async |change: &'a Change| {
        let result = match (&change.subject, &change.action) {
            (Subject::Quota(entity), Action::SetQuotas(differences)) => {
                let values = Vec::from_iter(differences.iter().map(|it| (&*it.key, it.new)));
                admin.submit_quotas(entity, &values, validate_only).await
            }
            (Subject::User(name), Action::SetPassword(new)) => {
                users::set_password(admin, name, &new.mechanisms, new.password.expose()).await
            }
            (
                Subject::User(name),
                Action::DeleteCredentials {
                    mechanisms,
                    is_last,
                },
            ) => match users::delete_credentials(admin, name, mechanisms).await {
                Ok(()) if *is_last => users::expire_tokens(admin, name).await,
                result => result,
            },
            _ => Ok(()),
        };
        Some((&change.subject, result.err()?))
    };
    let results = stream::iter(changes.iter().copied())
        .map(send)
        .buffered(CONCURRENT_REQUESTS);
    results.filter_map(std::future::ready).collect().await
}
