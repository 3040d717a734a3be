//! The owners of topics.

use ottla_types::{
    ErrorCode,
    system_topics::{OWNER, SystemTopic},
};

use crate::{Admin, ClientError, ConfigResource};

impl Admin {
    /// The row in the table of system topics for each of `topics`; `None` for an ordinary or released one. Only the name
    /// counts if the topic is missing, or the caller may not read its settings.
    #[doc(hidden)]
    pub async fn system_topics(
        &self,
        topics: &[&str],
    ) -> Vec<Result<Option<&'static SystemTopic>, ClientError>> {
        let resources = Vec::from_iter(topics.iter().copied().map(ConfigResource::topic));
        let described = self.describe_config_keys(&resources, &[OWNER]).await;
        let rows = topics.iter().zip(described).map(|(name, entries)| {
            let entries = entries.or_else(|error| match error.code() {
                Some(
                    ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                ) => Ok(Vec::new()),
                _ => Err(error),
            })?;
            let owner = entries.iter().find(|it| it.name == OWNER);
            Ok(SystemTopic::of(
                name,
                owner.and_then(|it| it.value.as_deref()),
            ))
        });
        rows.collect()
    }

    /// The row of `topic`, if the cluster refuses to delete it or its records.
    #[doc(hidden)]
    pub async fn protected_topic(
        &self,
        topic: &str,
    ) -> Result<Option<&'static SystemTopic>, ClientError> {
        let row = self.system_topics(&[topic]).await.pop().transpose()?;
        Ok(row.flatten().filter(|it| it.is_protected()))
    }
}
