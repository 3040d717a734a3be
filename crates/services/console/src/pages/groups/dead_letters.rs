//! The dead-letter topic of a share group, and the settings that keep its letters from being written.
//!
//! No request tells how many records wait for their letter. Only the metrics of the brokers do.

use axum::http::StatusCode;
use futures_util::future::join3;
use ottla_client::{
    Admin, ConfigResource,
    admin::groups::{GroupDescription, GroupKind},
};

use crate::error::{Error, Result};

const WAITING: &str = "Records that the group gives up wait for their letters, and stop the deliveries of their partition once \
                       share.partition.max.record.locks is reached. An Apache Kafka broker drops these letters.";

/// The dead-letter settings of a group.
pub(super) struct DeadLetters {
    pub(super) topic: String,
    pub(super) copies: bool,
    pub(super) topic_exists: bool,
    /// The reason why no letter is written, with its consequence.
    pub(super) problem: Option<String>,
    /// The errors of the checks that could not be made.
    pub(super) unchecked: Vec<String>,
}

/// The values of some settings of a resource.
pub(super) async fn values<const N: usize>(
    admin: &Admin,
    resource: ConfigResource,
    keys: [&str; N],
) -> Result<[Option<String>; N]> {
    let described = admin.describe_configs(&[resource]).await?;
    let entries: Vec<_> = described
        .into_iter()
        .flat_map(|(_, entries)| entries)
        .collect();
    Ok(keys.map(|key| entries.iter().find(|it| it.name == key)?.value.clone()))
}

fn is_true(value: Option<&String>) -> bool {
    value.is_some_and(|text| text == "true")
}

impl DeadLetters {
    /// `None` if the group has no dead-letter topic, or the visitor may not see its settings.
    pub(super) async fn load(admin: &Admin, group: &GroupDescription) -> Option<Result<Self>> {
        if group.kind != GroupKind::Share {
            return None;
        }
        let keys = [
            "errors.deadletterqueue.topic.name",
            "errors.deadletterqueue.copy.record.enable",
        ];
        match values(
            admin,
            ConfigResource::new(ConfigResource::GROUP, &group.id),
            keys,
        )
        .await
        {
            Ok([topic, copies]) => {
                let mut letters = Self {
                    topic: topic.filter(|it| !it.is_empty())?,
                    copies: is_true(copies.as_ref()),
                    topic_exists: false,
                    problem: None,
                    unchecked: Vec::new(),
                };
                letters.check(admin, group.coordinator.id).await;
                Some(Ok(letters))
            }
            Err(error) if error.is_forbidden() => None,
            Err(error) => Some(Err(error)),
        }
    }

    /// Makes the checks of a broker, with the settings of `broker`.
    async fn check(&mut self, admin: &Admin, broker: i32) {
        let topic_keys = ["errors.deadletterqueue.group.enable", "cleanup.policy"];
        let broker_keys = [
            "errors.deadletterqueue.topic.name.prefix",
            "errors.deadletterqueue.auto.create.topics.enable",
        ];
        let (features, topic, broker) = join3(
            admin.describe_features(None),
            values(admin, ConfigResource::topic(&self.topic), topic_keys),
            values(admin, ConfigResource::broker(broker), broker_keys),
        )
        .await;
        let is_missing = topic
            .as_ref()
            .is_err_and(|it| it.status == StatusCode::NOT_FOUND);
        self.topic_exists = !is_missing;
        let features = self.note("The features", features.map_err(Error::from));
        let topic = if is_missing {
            None
        } else {
            self.note("The topic", topic)
        };
        let [prefix, creates] = self
            .note("The settings of the brokers", broker)
            .unwrap_or_default();
        let level = features.map(|it| it.levels.get("share.version").map_or(0, |it| it.finalized));
        if level.is_some_and(|level| level < 2) {
            self.problem = Some(
                "Dead letters need share.version 2. Records that the group gives up get no letter."
                    .into(),
            );
            return;
        }
        let cause = match (prefix, topic) {
            (Some(prefix), _) if !self.topic.starts_with(&prefix) => format!("The name of the topic must start with “{prefix}”."),
            _ if is_missing && creates.is_some_and(|it| it != "true") => {
                "The topic does not exist. Create it with errors.deadletterqueue.group.enable=true.".into()
            }
            (_, Some([enabled, _])) if !is_true(enabled.as_ref()) => {
                "The topic does not accept dead letters. Set errors.deadletterqueue.group.enable=true on it.".into()
            }
            (_, Some([_, Some(policy)])) if policy.contains("compact") && !self.copies => {
                "The topic is compacted, so it refuses letters without a key. Set cleanup.policy=delete on it.".into()
            }
            (_, Some([_, Some(policy)])) if policy.contains("compact") => {
                "The topic is compacted, so it refuses the letters of records without a key, and keeps one letter per key. \
                 Set cleanup.policy=delete on it.".into()
            }
            _ if is_missing => {
                let note = "The creation of the topic for the first letter: a topic policy or an ACL may forbid it";
                return self.unchecked.push(note.to_owned());
            }
            _ => return,
        };
        self.problem = Some(format!("{cause} {WAITING}"));
    }

    fn note<T>(&mut self, part: &str, result: Result<T>) -> Option<T> {
        result
            .inspect_err(|error| self.unchecked.push(format!("{part}: {error}")))
            .ok()
    }
}
