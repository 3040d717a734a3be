//! The figures above a topic's tabs, which `topic-summary.js` loads.

use std::{sync::Arc, time::Duration};

use axum::{
    http::header,
    response::{IntoResponse, Response},
};
use ottla_client::Admin;
use ottla_operations::{
    delivery::{self, Summary},
    topic_use::{TopicUse, Uses, is_unavailable},
};
use serde_json::json;
use tokio::time::timeout;

use super::{
    contents::Contents,
    tiers::{Tiered, Tiers},
};
use crate::{
    error::{Error, Result},
    format, linking,
    urls::Name,
    visit::Visit,
};

/// The wait for the last use of the topic, and for its waiting records. A broker that has just failed must not hold up the other figures.
const PATIENCE: Duration = Duration::from_secs(2);

/// The target and the waiting records of a waiting topic. The other figures report a cluster that does not answer.
async fn delivery(admin: &Admin, name: &str) -> Option<(Arc<str>, Summary)> {
    let metadata = timeout(PATIENCE, admin.describe_partitions(&[name.into()]))
        .await
        .ok()?
        .ok()?;
    let topic = metadata.topics.get(name)?;
    let target = Arc::clone(&topic.delays.as_ref()?.target);
    let mut summaries = delivery::load(admin, &[(name, topic.partitions.len())], PATIENCE).await;
    Some((target, summaries.remove(name)?))
}

pub(super) async fn figures(visit: Visit, Name(name): Name) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let topic = snapshot.topics.get(&*name);
    let topic = topic.ok_or_else(|| {
        Error::not_found("The latest sample of the cluster does not have this topic.")
    })?;
    let topics = [(&*name, topic)];
    let names = [&*name];
    let (delivery, uses, contents, tiers) = tokio::join!(
        delivery(visit.admin(), &name),
        timeout(PATIENCE, Uses::load(visit.admin(), &names)),
        Contents::load(visit.admin(), &topics),
        Tiers::load(visit.admin(), &topics)
    );
    // A visitor without the right, or a cluster that keeps no such record, gets no figure.
    let usage = match uses {
        Ok(Ok(uses)) => Some(uses.of(topic.id)),
        Ok(Err(error)) if is_unavailable(&error) => None,
        _ => Some(TopicUse::default()),
    };
    let tiered = tiers.topic(&name);
    let groups = match (topic.readers.len(), &snapshot.group_error) {
        (count, None) => Some(format::count(count)),
        (0, Some(_)) => None,
        (count, Some(_)) => Some(format!("at least {}", format::count(count))),
    };
    let unhealthy = [
        (topic.offline, "Offline"),
        (topic.under_replicated, "Under-replicated"),
        (tiered.map_or(0, Tiered::overdue), "Upload overdue"),
    ];
    let unhealthy = unhealthy.into_iter().filter(|(count, _)| *count > 0);
    let unhealthy =
        unhealthy.map(|(count, state)| format!("{state}: {}.", format::plural(count, "partition")));
    let error = contents.error.as_ref().or(snapshot.group_error.as_ref());
    let error = error.or(tiers.error.as_ref());
    let restore = contents
        .is_being_restored(&name)
        .then(|| "The topic is being restored, and refuses writes.".to_owned());
    let problems = restore
        .into_iter()
        .chain(linking::closure(contents.mirror_state(&name)).map(str::to_owned))
        .chain(
            delivery
                .iter()
                .flat_map(|(_, it)| it.remarks(&name))
                .map(|it| it.replace('`', "")),
        )
        .chain(unhealthy)
        .chain(error.map(|it| format!("Some figures are unknown: {it}")));
    let figures = json!({
        "records": contents.records_text(&name),
        "size": topic.size_text(),
        "remote": tiered.map(Tiered::remote_size),
        "uploadLag": tiered.map(Tiered::upload_lag),
        "rate": format::rate(topic.records_per_second()),
        "lastWritten": usage.map(|it| format::last_use(it.written())),
        "lastRead": usage.map(|it| format::last_use(it.read())),
        "partitions": format::count(topic.partitions()),
        "replicas": format::count(topic.replication_factor),
        "cleanup": contents.policy(&name),
        "retention": contents.retention(&name),
        "retentionHeld": contents.is_retention_held(&name),
        "deliversTo": delivery.as_ref().map(|(target, _)| &**target),
        "waiting": delivery.as_ref().map(|(_, it)| it.waiting_text()),
        "nextDue": delivery.as_ref().map(|(_, it)| it.next_due_text(format::time)),
        "lateness": delivery.as_ref().map(|(_, it)| it.late_text()),
        "groups": groups,
        "problem": Vec::from_iter(problems).join(" "),
    });
    Ok((
        [(header::CONTENT_TYPE, "application/json")],
        figures.to_string(),
    )
        .into_response())
}
