//! The topics that coordinators create on first use, and the number of brokers that their creation needs.

use crate::{Admin, ClientError, ConfigResource};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CoordinatorTopic {
    pub(super) name: &'static str,
    /// The broker setting with its replication factor.
    pub(super) factor_key: &'static str,
    /// The feature that needs it, as a plural.
    pub(super) users: &'static str,
}

pub(super) const OFFSETS: CoordinatorTopic = CoordinatorTopic {
    name: "__consumer_offsets",
    factor_key: "offsets.topic.replication.factor",
    users: "Groups",
};
pub(super) const TRANSACTIONS: CoordinatorTopic = CoordinatorTopic {
    name: "__transaction_state",
    factor_key: "transaction.state.log.replication.factor",
    users: "Transactions",
};
pub(super) const SHARE_STATE: CoordinatorTopic = CoordinatorTopic {
    name: "__share_group_state",
    factor_key: "share.coordinator.state.topic.replication.factor",
    users: "Share groups",
};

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
