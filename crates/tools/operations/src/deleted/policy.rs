//! [`DeletionPolicy`]: the effect that a deletion would have in a cluster.

use ottla_client::{Admin, ConfigEntry, ConfigResource, ErrorCode};
use ottla_protocol::broker::deleted_topics::{Action, Question};
use ottla_types::{
    TopicId,
    system_topics::{Protection, SystemTopic},
};
use regex::Regex;

use super::{
    Result, refusal,
    retention::{settings, value},
};
use crate::brokers::ask_all;

const RETENTION: &str = "ottla.deleted.topic.retention.ms";
/// The default of [`RETENTION`]. Brokers describe that setting only if it is set.
const DEFAULT_RETENTION_MS: i64 = 86_400_000;
const TIERING: &str = "remote.log.storage.system.enable";
const PROTECTED: &str = "ottla.protected.topics.pattern";

/// The settings of the running brokers that concern deletions.
#[derive(Debug)]
pub struct DeletionPolicy {
    /// The shortest time for which a broker keeps a deleted topic. It is 0 for Apache Kafka.
    brokers_retention_ms: i64,
    /// A sentence for each broker whose settings are unknown.
    pub unanswered: Vec<String>,
    protected: Option<(String, Regex)>,
    pub(super) has_bucket: bool,
}

impl DeletionPolicy {
    /// Reads the settings.
    ///
    /// # Errors
    /// If no broker shows them, as without DescribeConfigs on the cluster.
    pub async fn load(admin: &Admin) -> Result<Self> {
        let answers = ask_all(admin, |broker| broker_settings(admin, broker)).await?;
        let (retentions, entries): (Vec<_>, Vec<_>) =
            answers.given.into_iter().map(|it| it.1).unzip();
        let values = |key| entries.iter().map(move |it| value(it, key));
        let protected = values(PROTECTED).flatten().next().map(|text| {
            let regex = Regex::new(&format!("^(?:{text})$"));
            let regex =
                regex.map_err(|error| refusal(format!("{PROTECTED} cannot be read: {error}")));
            regex.map(|it| (text.to_owned(), it))
        });
        Ok(Self {
            brokers_retention_ms: retentions.into_iter().min().unwrap_or(0),
            unanswered: answers.missing,
            protected: protected.transpose()?,
            has_bucket: values(TIERING).any(|it| it == Some("true")),
        })
    }

    /// The pattern of the topics that cannot be deleted.
    #[must_use]
    pub fn protected_pattern(&self) -> Option<&str> {
        self.protected.as_ref().map(|it| &*it.0)
    }

    /// The reason why the pattern forbids the deletion of `topic`, if it does.
    #[must_use]
    pub fn refusal(&self, topic: &str) -> Option<String> {
        let is_disposable =
            SystemTopic::named(topic).is_some_and(|it| it.protection == Protection::Disposable);
        let (text, regex) = self.protected.as_ref()?;
        (regex.is_match(topic) && !is_disposable).then(|| {
            format!("{topic} is protected by the broker setting {PROTECTED}={text}. To delete it, change that setting first.")
        })
    }

    /// The time for which all of `topics` could be undeleted after their deletion. The controller's setting counts too.
    ///
    /// # Errors
    /// If the controller cannot be asked.
    pub async fn retention_ms(&self, admin: &Admin, topics: &[String]) -> Result<i64> {
        if self.brokers_retention_ms == 0
            || topics.iter().any(|it| SystemTopic::named(it).is_some())
        {
            return Ok(0);
        }
        match admin
            .change_deleted_topic(TopicId::ZERO, Action::Describe)
            .await
        {
            Ok(controller) => Ok(controller.retention_ms.min(self.brokers_retention_ms)),
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => Ok(0),
            Err(error) => Err(error),
        }
    }
}

/// The time for which a broker keeps deleted topics, and its settings.
async fn broker_settings(admin: &Admin, broker: i32) -> Result<(i64, Vec<ConfigEntry>)> {
    let resource = ConfigResource::new(ConfigResource::BROKER, broker.to_string());
    let entries = settings(admin, resource, &[RETENTION, PROTECTED, TIERING]).await?;
    // Any id shows whether the broker knows the question, and keeps the answer short.
    let question = Question {
        topic: ottla_types::Uuid([1; 16]),
        ..Question::default()
    };
    let retention_ms = match admin.deleted_topics(broker, question).await {
        Ok(_) => value(&entries, RETENTION)
            .map_or(Ok(DEFAULT_RETENTION_MS), str::parse)
            .map_err(|error| refusal(format!("{RETENTION} cannot be read: {error}")))?,
        Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => 0,
        Err(error) => return Err(error),
    };
    Ok((retention_ms, entries))
}
