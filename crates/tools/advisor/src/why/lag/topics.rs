//! Faults of the topics that a group needs besides those that it reads: its coordinator's, and its dead-letter topic.

use std::collections::BTreeSet;

use ottla_client::{Admin, ClientError, ConfigResource, admin::groups::GroupDescription};
use ottla_types::{
    ErrorCode,
    system_topics::CoordinatorTopic,
    text::{Quoted, counted},
};

use crate::{
    text::named,
    why::{Cause, Finding, diagnosis::Skipped},
};

const NAME: &str = "errors.deadletterqueue.topic.name";
const PREFIX: &str = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE: &str = "errors.deadletterqueue.auto.create.topics.enable";
const ENABLE: &str = "errors.deadletterqueue.group.enable";

/// The finding for an internal topic that does not exist, and needs more brokers than there are.
pub(super) async fn uncreatable(
    admin: &Admin,
    topic: CoordinatorTopic,
    skipped: &mut Skipped,
) -> Result<Option<Finding>, ClientError> {
    let CoordinatorTopic {
        name,
        factor_key,
        users,
    } = topic;
    let metadata = admin.describe_partitions(&[name.into()]).await?;
    let is_missing = metadata
        .topics
        .get(name)
        .is_some_and(|it| it.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let running = Vec::from_iter(metadata.brokers.keys().copied());
    let Some(&broker) = running.first().filter(|_| is_missing) else {
        return Ok(None);
    };
    let factor = admin.factor_of(topic, broker).await?.unwrap_or(0);
    let registered = admin.describe_cluster(true).await?.nodes;
    let closed = closed_brokers(admin, &running, skipped).await;
    let (closed, open): (Vec<_>, Vec<_>) = registered
        .iter()
        .map(|it| it.id)
        .partition(|id| closed.contains(id));
    if factor <= open.len() {
        return Ok(None);
    }
    let mut text = format!(
        "{users} cannot work, because {name} cannot be created: {factor_key} is {factor}, but only {} can hold a \
         replica. Start more brokers, or lower that setting and restart them.",
        counted(open.len(), "broker")
    );
    if !closed.is_empty() {
        text += &format!(" Drained or cordoned: {}.", named("broker", &closed));
    }
    Ok(Some(Finding::new(Cause::NoCoordinatorTopic, text)))
}

async fn closed_brokers(admin: &Admin, running: &[i32], skipped: &mut Skipped) -> BTreeSet<i32> {
    let mut closed = skipped
        .note("Drained brokers", admin.drained_brokers().await)
        .unwrap_or_default();
    for (id, directories) in admin.describe_log_dirs(running).await {
        let directories = skipped.note("Log directories", directories);
        if directories.is_some_and(|all| all.iter().all(|it| it.is_cordoned)) {
            closed.insert(id);
        }
    }
    closed
}

/// The dead-letter topic of a share group, if it has one and the cluster writes dead letters.
pub(super) async fn dead_letter_topic(
    admin: &Admin,
    group: &str,
) -> Result<Option<String>, ClientError> {
    let group = ConfigResource::new(ConfigResource::GROUP, group);
    let topic = admin.config_values(group, &[NAME]).await?.remove(NAME);
    let Some(topic) = topic.filter(|it| !it.is_empty()) else {
        return Ok(None);
    };
    let features = admin.describe_features(None).await?;
    let level = features.levels.get("share.version");
    Ok(level.is_some_and(|it| it.finalized >= 2).then_some(topic))
}

/// The finding for a dead-letter topic to which the brokers cannot write.
pub(super) async fn dead_letter_fault(
    admin: &Admin,
    group: &GroupDescription,
    topic: &str,
    skipped: &mut Skipped,
) -> Result<Option<Finding>, ClientError> {
    let fault = |reason: &str| {
        let text = format!(
            "The group's dead-letter topic {} {reason}. Rejected records wait for their letters, and then deliveries \
             stop, even to healthy consumers.",
            Quoted(topic)
        );
        Finding::new(Cause::DeadLetterTopic, text)
    };
    let broker = ConfigResource::broker(group.coordinator.id);
    let rules = admin.config_values(broker, &[PREFIX, AUTO_CREATE]).await;
    let rules = skipped
        .note("The broker's settings", rules)
        .unwrap_or_default();
    if let Some(prefix) = rules.get(PREFIX).filter(|it| !topic.starts_with(*it)) {
        let reason = format!(
            "does not begin with {}, as {PREFIX} requires",
            Quoted(prefix)
        );
        let command = "configs --describe --entity-type groups --entity-name {}";
        return Ok(Some(fault(&reason).step(
            "Show the group's settings",
            command,
            &[&group.id],
        )));
    }
    let is_on = |value: Option<&String>| value.is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let values = [topic, &format!("{ENABLE}=true")];
    match admin
        .config_values(ConfigResource::topic(topic), &[ENABLE])
        .await
    {
        Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
            let finding = fault("does not exist").step(
                "Create it",
                "topics --create --topic {} --config {}",
                &values,
            );
            // With automatic creation, the topic appears with the first letter.
            return Ok((!is_on(rules.get(AUTO_CREATE))).then_some(finding));
        }
        Err(error) => return Err(error),
        Ok(settings) if !is_on(settings.get(ENABLE)) => {
            let command = "configs --alter --entity-type topics --entity-name {} --add-config {}";
            return Ok(Some(fault("does not accept dead letters").step(
                "Let it accept them",
                command,
                &values,
            )));
        }
        Ok(_) => {}
    }
    let metadata = admin.describe_partitions(&[topic.into()]).await?;
    let is_offline = metadata
        .topics
        .get(topic)
        .is_some_and(|it| it.partitions.iter().any(|it| it.leader < 0));
    Ok(is_offline.then(|| {
        fault("has a partition without a leader").step(
            "Find the cause",
            "why under-replicated",
            &[],
        )
    }))
}
