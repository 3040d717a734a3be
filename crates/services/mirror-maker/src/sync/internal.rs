//! Creation of the internal topics, and the mark with which Ottla protects them.

use std::{sync::Arc, time::Duration};

use ottla_client::{Admin, AlterConfig, ClientError, ConfigResource, ErrorCode, NewTopic};
use ottla_types::system_topics::{MIRROR, OWNER};
use tokio::time::{Instant, sleep};

use super::Shared;
use crate::config::{InternalTopic, Location};

/// The pause between lookups of a topic that the brokers have not learned of yet.
const PROPAGATION_PAUSE: Duration = Duration::from_millis(20);

/// The purpose of an internal topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Positions,
    OffsetSyncs,
    Heartbeats,
    Checkpoints,
}

impl Kind {
    const fn factor_setting(self) -> &'static str {
        match self {
            Self::Positions => "offset.storage.replication.factor",
            Self::OffsetSyncs => "offset-syncs.topic.replication.factor",
            Self::Heartbeats => "heartbeats.topic.replication.factor",
            Self::Checkpoints => "checkpoints.topic.replication.factor",
        }
    }
}

/// Creates the compacted `topic` unless it exists, and returns its number of partitions. An existing topic is not
/// changed, and needs no permission to create topics.
pub(crate) async fn ensure(
    admin: &Admin,
    topic: &InternalTopic,
    kind: Kind,
) -> Result<i32, ClientError> {
    let explained = |error| explain(topic, kind, error);
    if let Some(count) = partitions(admin, topic).await.map_err(explained)? {
        return Ok(count);
    }
    let is_state = kind != Kind::Heartbeats;
    let created = match create(admin, topic, is_state).await {
        Err(error) if is_state && is_mark_refused(&error) => {
            let created = create(admin, topic, false).await;
            if created.is_ok() && error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
                tracing::warn!(
                    "The topic {} is not protected against deletion. Give the mirror's user AlterConfigs on it, and restart the mirror.",
                    topic.name
                );
            }
            created
        }
        result => result,
    };
    created.map_err(explained)?;
    let deadline = Instant::now() + admin.cluster().config().api_timeout;
    while Instant::now() < deadline {
        if let Some(count) = partitions(admin, topic).await.map_err(explained)? {
            return Ok(count);
        }
        sleep(PROPAGATION_PAUSE).await;
    }
    let text = format!("The topic {} is not in the metadata.", topic.name);
    Err(ClientError::Timeout(text.into()))
}

/// The number of partitions, or `None` if the broker does not know the topic.
async fn partitions(admin: &Admin, topic: &InternalTopic) -> Result<Option<i32>, ClientError> {
    let name: Arc<str> = topic.name.as_str().into();
    let metadata = admin.describe_partitions(&[Arc::clone(&name)]).await?;
    let Some(found) = metadata.topics.get(&name) else {
        return Ok(None);
    };
    if !found.error.is_retriable() {
        ClientError::check(found.error, None)?;
    }
    let count = i32::try_from(found.partitions.len());
    Ok(count.ok().filter(|count| *count > 0))
}

/// Whether the cluster does not know the setting [`OWNER`], as Apache Kafka, or does not let the mirror set it.
pub(super) fn is_mark_refused(error: &ClientError) -> bool {
    matches!(error, ClientError::UnsupportedApi(_))
        || matches!(
            error.code(),
            Some(
                ErrorCode::INVALID_CONFIG
                    | ErrorCode::INVALID_REQUEST
                    | ErrorCode::POLICY_VIOLATION
                    | ErrorCode::UNSUPPORTED_VERSION
                    | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                    | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            )
        )
}

/// Marks the flow's topics that MirrorMaker 2 or an earlier release has created.
pub(super) async fn claim_existing(shared: &Shared) {
    let flow = &shared.context.flow;
    let mut topics = vec![(&shared.target, &flow.worker.positions)];
    topics.extend(
        flow.checkpoints
            .iter()
            .map(|it| (&shared.target, &it.topic)),
    );
    topics.extend(flow.offset_syncs.iter().map(|it| match it.location {
        Location::Source => (&shared.source, &it.topic),
        Location::Target => (&shared.target, &it.topic),
    }));
    for (admin, topic) in topics {
        // The mirror works without the mark, and its next start tries again.
        if let Err(error) = claim(admin, &topic.name).await {
            tracing::debug!("[{flow}] The topic {} is not marked: {error}", topic.name);
        }
    }
}

async fn claim(admin: &Admin, name: &str) -> Result<(), ClientError> {
    let topic = [ConfigResource::topic(name)];
    for entries in admin.describe_config_keys(&topic, &[OWNER]).await {
        if entries?.iter().all(|it| it.name != OWNER) {
            admin
                .alter_configs(&topic[0], &[AlterConfig::set(OWNER, MIRROR)])
                .await?;
        }
    }
    Ok(())
}

async fn create(admin: &Admin, topic: &InternalTopic, is_marked: bool) -> Result<(), ClientError> {
    let mut new = NewTopic::new(&topic.name)
        .partitions(topic.partitions)
        .replication_factor(topic.replication_factor)
        .config("cleanup.policy", "compact");
    if is_marked {
        new = new.config(OWNER, MIRROR);
    }
    for (key, value) in &topic.settings {
        new = new.config(key, value);
    }
    for created in admin.create_topics(&[new]).await? {
        match created.result {
            Err(error) if error.code() != Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                return Err(error);
            }
            _ => tracing::debug!("The topic {} exists now", topic.name),
        }
    }
    Ok(())
}

/// Adds the name of the topic to a broker's refusal, and the setting that caused it.
fn explain(topic: &InternalTopic, kind: Kind, error: ClientError) -> ClientError {
    let Some(code) = error.code().filter(|_| !error.is_authentication_failure()) else {
        return error;
    };
    let mut text = format!(
        "The topic {} cannot be found or created: {error}",
        topic.name
    );
    if code == ErrorCode::INVALID_REPLICATION_FACTOR {
        text += &factor_advice(kind.factor_setting(), topic.replication_factor);
    }
    if code == ErrorCode::TOPIC_AUTHORIZATION_FAILED && kind == Kind::OffsetSyncs {
        text += " If the source is read-only, set offset-syncs.topic.location=target.";
    }
    ClientError::api_with(code, Some(&text))
}

/// The sentence that follows an `INVALID_REPLICATION_FACTOR` error.
pub(super) fn factor_advice(setting: &str, factor: i16) -> String {
    format!(" Set {setting} (now {factor}) to at most the number of brokers.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_of_the_request_is_no_refusal_of_the_mark() {
        assert!(is_mark_refused(&ClientError::api(
            ErrorCode::INVALID_CONFIG
        )));
        for error in [
            ClientError::Timeout("late".into()),
            ClientError::Disconnected,
            ClientError::api(ErrorCode::UNKNOWN_SERVER_ERROR),
        ] {
            assert!(!is_mark_refused(&error), "{error}");
        }
    }
}
