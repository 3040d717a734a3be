//! The figures above a topic's tabs, which `topic-summary.js` loads.

use std::time::Duration;

use axum::{
    http::header,
    response::{IntoResponse, Response},
};
use ottla_operations::topic_use::{TopicUse, Uses, is_unavailable};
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

/// The wait for the last use of the topic. A broker that has just failed must not hold up the other figures.
const USE_WAIT: Duration = Duration::from_secs(2);

pub(super) async fn figures(visit: Visit, Name(name): Name) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let topic = snapshot.topics.get(&*name);
    let topic = topic.ok_or_else(|| {
        Error::not_found("The latest sample of the cluster does not have this topic.")
    })?;
    let topics = [(&*name, topic)];
    let names = [&*name];
    let (uses, contents, tiers) = tokio::join!(
        timeout(USE_WAIT, Uses::load(visit.admin(), &names)),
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
        "groups": groups,
        "problem": Vec::from_iter(problems).join(" "),
    });
    Ok((
        [(header::CONTENT_TYPE, "application/json")],
        figures.to_string(),
    )
        .into_response())
}
