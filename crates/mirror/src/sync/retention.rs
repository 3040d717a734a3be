//! Warns of remote topics that may lose records sooner than their sources.
//!
//! The settings sync cannot rule that out: it skips excluded keys and values from `server.properties`, and it can be
//! turned off. So this job compares the effective values, wherever they are set. It asks every broker of both clusters,
//! because each describes a topic with its own defaults.

mod limits;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ConfigResource, ErrorCode,
    protocol::messages::{
        DescribeConfigsRequest, DescribeConfigsResponse,
        describe_configs_request::DescribeConfigsResource,
    },
};
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

use self::limits::{Difference, KEYS, Limits};
use super::{
    MirroredTopic, MirroredTopics, Shared, schedule::Schedule, settings::TOPICS_PER_REQUEST,
};
use crate::status::FlowStatus;

/// The longest time between two checks of all topics.
const INTERVAL: Duration = Duration::from_secs(600);

/// The time in which a new topic or setting reaches all brokers.
const PROPAGATION: Duration = Duration::from_secs(1);

/// The broker's error code and the warning for a check that has failed.
type Unchecked = (Option<ErrorCode>, String);

/// The warnings by source topic. They are in the flow's status until this value is dropped.
struct Warnings<'a> {
    status: &'a FlowStatus,
    by_topic: BTreeMap<Arc<str>, String>,
}

impl Warnings<'_> {
    /// Sets or clears the warning for `topic`, and logs a change.
    fn set(&mut self, topic: &Arc<str>, warning: Option<String>) {
        let (flow, old) = (self.status.name(), self.by_topic.remove(topic));
        match &warning {
            _ if warning == old => {}
            Some(warning) => tracing::warn!("[{flow}] {warning}"),
            None => {
                tracing::info!("[{flow}] The copy of {topic} keeps records as long as its source")
            }
        }
        self.by_topic
            .extend(warning.map(|it| (Arc::clone(topic), it)));
    }

    fn publish(&self) {
        let all = self
            .by_topic
            .iter()
            .map(|(topic, it)| (topic.to_string(), it.clone()));
        self.status.set_retention_warnings(all.collect());
    }
}

impl Drop for Warnings<'_> {
    fn drop(&mut self) {
        self.status.set_retention_warnings(Vec::new());
    }
}

/// Checks each new topic at once, since its old records can expire as soon as they are copied. Checks all topics after
/// `settings_synced` is notified, or [`INTERVAL`] has passed.
pub(super) async fn run(shared: &Shared, settings_synced: &Notify) {
    let mut warnings = Warnings {
        status: &shared.context.status,
        by_topic: BTreeMap::new(),
    };
    let mut topics = shared.topics.subscribe();
    let mut schedule = Schedule::new(Some(INTERVAL));
    // The topics that need no check before the next full round.
    let mut done = BTreeSet::new();
    let mut first_seen = BTreeMap::new();
    let mut propagated_at = None;
    loop {
        let mirrored: MirroredTopics = Arc::clone(&topics.borrow_and_update());
        if schedule.take_due() {
            done.clear();
        }
        done.retain(|name| mirrored.contains_key(name));
        first_seen.retain(|name, _| mirrored.contains_key(name));
        warnings
            .by_topic
            .retain(|name, _| mirrored.contains_key(name));
        let due: Vec<_> = mirrored.iter().filter(|it| !done.contains(it.0)).collect();
        for batch in due.chunks(TOPICS_PER_REQUEST) {
            let asked_at = Instant::now();
            for (&(name, _), result) in batch.iter().zip(check(shared, batch).await) {
                let age = asked_at - *first_seen.entry(Arc::clone(name)).or_insert(asked_at);
                let (warning, is_done) = match result {
                    Ok(warning) => (warning, true),
                    Err((Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), _)) if age < PROPAGATION => {
                        continue;
                    }
                    // Retries would fill the broker's log with denials.
                    Err((code, warning)) => (
                        Some(warning),
                        code == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
                    ),
                };
                warnings.set(name, warning);
                done.extend(is_done.then(|| Arc::clone(name)));
            }
        }
        warnings.publish();
        tokio::select! {
            () = schedule.wait(done.len() == mirrored.len()) => {}
            () = settings_synced.notified(), if propagated_at.is_none() => {
                propagated_at = Some(Instant::now() + PROPAGATION);
            }
            () = sleep_until(propagated_at.unwrap_or_else(Instant::now)), if propagated_at.is_some() => {
                propagated_at = None;
                schedule.start_interval();
                done.clear();
            }
            Ok(()) = topics.changed() => {}
        }
    }
}

/// The warning for each of `topics` that needs one.
async fn check(
    shared: &Shared,
    topics: &[(&Arc<str>, &MirroredTopic)],
) -> Vec<Result<Option<String>, Unchecked>> {
    let flow = &shared.context.flow;
    let (names, remotes): (Vec<_>, Vec<_>) = topics
        .iter()
        .map(|(name, it)| (&***name, &*it.remote))
        .unzip();
    let (sources, targets) = tokio::join!(
        describe(&shared.source, &names),
        describe(&shared.target, &remotes)
    );
    let described = names
        .iter()
        .zip(&remotes)
        .zip(sources.into_iter().zip(targets));
    let results = described.map(|((name, remote), (source, target))| {
        let source =
            source.map_err(|it| (it.code(), unchecked(name, &flow.source.name, name, &it)))?;
        let target =
            target.map_err(|it| (it.code(), unchecked(name, &flow.target.name, remote, &it)))?;
        Ok(shorter(
            shared,
            name,
            remote,
            &limits::differences(&source, &target),
        ))
    });
    results.collect()
}

/// The warning for a copy with these `differences`, if there are any.
fn shorter(
    shared: &Shared,
    name: &str,
    remote: &str,
    differences: &[Difference],
) -> Option<String> {
    if differences.is_empty() {
        return None;
    }
    let flow = &shared.context.flow;
    let (source, target) = (&flow.source.name, &flow.target.name);
    let sentences = differences.iter().map(|Difference { key, on_source, on_target }| {
        if let Some(reason) = shared.skipped.rejection(remote, key) {
            return format!("{key} is {on_target} on {target}, which rejects the value {on_source} of {source} ({reason}).");
        }
        // The settings sync copies a value that is set on the source topic, and may remove one from the remote topic.
        let (topic, cluster) = if flow.syncs_setting(key) { (name, source) } else { (remote, target) };
        format!(
            "{key} is {on_target} on {target}, but {on_source} on {source}: set {key}={on_source} for the topic {topic} \
             on {cluster}."
        )
    });
    Some(format!(
        "The copy of {name} has a shorter retention than its source, so {remote} on {target} may lose records sooner. {}",
        sentences.collect::<Vec<_>>().join(" ")
    ))
}

/// The warning for the source topic `name`, if the settings of `topic` on `cluster` cannot be read.
fn unchecked(name: &str, cluster: &str, topic: &str, error: &ClientError) -> String {
    let advice = match error.code() {
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            " (the mirror's user needs DescribeConfigs on it)"
        }
        _ => "",
    };
    format!(
        "The retention of the copy of {name} cannot be checked, so it may lose records sooner than its source. Reading \
         the settings of {topic} on {cluster} failed: {}{advice}",
        error.to_string().replace(char::is_control, " ")
    )
}

/// The distinct limits that the brokers apply to each of `topics`.
async fn describe(admin: &Admin, topics: &[&str]) -> Vec<Result<BTreeSet<Limits>, ClientError>> {
    let answers = match admin.describe_partitions(&[]).await {
        Ok(cluster) if cluster.brokers.is_empty() => {
            vec![Err(ClientError::api(ErrorCode::BROKER_NOT_AVAILABLE))]
        }
        Ok(cluster) => {
            join_all(
                cluster
                    .brokers
                    .keys()
                    .map(|id| describe_at(admin, *id, topics)),
            )
            .await
        }
        Err(error) => vec![Err(error)],
    };
    let of_topic = |topic: &&str| {
        let limits = answers.iter().map(|answer| {
            let found = answer.as_ref().map_err(Clone::clone)?.get(*topic).cloned();
            found.unwrap_or_else(|| Err(malformed("The response has no result for it.")))
        });
        limits.collect()
    };
    topics.iter().map(of_topic).collect()
}

/// The limits of `topics` as one broker describes them.
async fn describe_at(
    admin: &Admin,
    broker: i32,
    topics: &[&str],
) -> Result<BTreeMap<String, Result<Limits, ClientError>>, ClientError> {
    let resources = topics.iter().map(|topic| DescribeConfigsResource {
        resource_type: ConfigResource::TOPIC,
        resource_name: (*topic).into(),
        configuration_keys: Some(KEYS.map(Into::into).into()),
        ..DescribeConfigsResource::default()
    });
    let request = DescribeConfigsRequest {
        resources: resources.collect(),
        ..DescribeConfigsRequest::default()
    };
    let reply = admin.cluster().node(broker).await?.call(&request).await?;
    let response = reply.decode(DescribeConfigsResponse::decode)?;
    let results = response.results.iter().map(|result| {
        let value = |key: &str| {
            result
                .configs
                .iter()
                .find(|it| it.name == key)?
                .value
                .as_deref()
        };
        let limits = ClientError::check(result.error_code, result.error_message.as_deref())
            .and_then(|()| {
                Limits::read(value)
                    .map_err(|key| malformed(&format!("The response has no valid {key}.")))
            });
        (result.resource_name.to_string(), limits)
    });
    Ok(results.collect())
}

fn malformed(text: &str) -> ClientError {
    ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(text))
}
