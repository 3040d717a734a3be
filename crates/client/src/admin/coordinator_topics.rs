//! The topics that coordinators create on first use, and the number of brokers that their creation needs.

use ottla_types::system_topics::COORDINATOR_TOPICS;
pub(super) use ottla_types::system_topics::CoordinatorTopic;

use crate::{Admin, ClientError, ConfigResource};

pub(super) const OFFSETS: CoordinatorTopic = COORDINATOR_TOPICS[0];
pub(super) const TRANSACTIONS: CoordinatorTopic = COORDINATOR_TOPICS[1];
pub(super) const SHARE_STATE: CoordinatorTopic = COORDINATOR_TOPICS[2];

impl Admin {
    /// The replication factor with which `broker` would create `topic`, if it has that feature.
    pub(super) async fn factor_of(
        &self,
        topic: CoordinatorTopic,
        broker: i32,
    ) -> Result<Option<usize>, ClientError> {
        let values = self
            .config_values(ConfigResource::broker(broker), &[topic.factor_key])
            .await?;
        Ok(values.get(topic.factor_key).and_then(|it| it.parse().ok()))
    }
}
