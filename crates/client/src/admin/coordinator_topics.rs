//! The topics of the coordinators: the number of brokers that their creation needs, and their offline partitions.

use ottla_types::system_topics::{COORDINATOR_TOPICS, CoordinatorTopic};

use crate::{Admin, ClientError, ClusterMetadata, ConfigResource, ErrorCode};

/// The topic with the state of groups.
pub const OFFSETS: CoordinatorTopic = COORDINATOR_TOPICS[0];
/// The topic with the state of transactions.
pub const TRANSACTIONS: CoordinatorTopic = COORDINATOR_TOPICS[1];
/// The topic with the state of share groups' partitions.
pub const SHARE_STATE: CoordinatorTopic = COORDINATOR_TOPICS[2];

impl ClusterMetadata {
    /// Like [`Admin::check_group_coordinators`], for a caller that has the metadata of all topics.
    ///
    /// # Errors
    /// If a coordinator is offline.
    #[doc(hidden)]
    pub fn check_group_coordinators(&self) -> Result<(), ClientError> {
        self.check_coordinators(OFFSETS, "Groups")
    }

    pub(super) fn check_transaction_coordinators(&self) -> Result<(), ClientError> {
        self.check_coordinators(TRANSACTIONS, "Transactional ids")
    }

    fn check_coordinators(&self, topic: CoordinatorTopic, items: &str) -> Result<(), ClientError> {
        let name = topic.name;
        let mut partitions = self
            .topics
            .get(name)
            .into_iter()
            .flat_map(|it| &it.partitions);
        if partitions.all(|it| self.brokers.contains_key(&it.leader)) {
            return Ok(());
        }
        let text = format!("{items} may be missing: partitions of {name} are offline.");
        Err(ClientError::api_with(
            ErrorCode::COORDINATOR_NOT_AVAILABLE,
            Some(&text),
        ))
    }
}

impl Admin {
    /// Checks that all partitions of `__consumer_offsets` have a leader. [`list_groups`](Self::list_groups) omits the
    /// groups of the others. The check finds nothing if the ACLs hide that topic.
    ///
    /// # Errors
    /// [`ErrorCode::COORDINATOR_NOT_AVAILABLE`] if a partition is offline, and the errors of [`Admin::brokers`].
    pub async fn check_group_coordinators(&self) -> Result<(), ClientError> {
        // A request by name would be logged as a denial for each user who may not describe the topic.
        self.describe_all_partitions()
            .await?
            .check_group_coordinators()
    }

    /// Like [`check_group_coordinators`](Self::check_group_coordinators), for `__transaction_state` and
    /// [`list_transactions`](Self::list_transactions).
    ///
    /// # Errors
    /// The errors of [`check_group_coordinators`](Self::check_group_coordinators).
    pub async fn check_transaction_coordinators(&self) -> Result<(), ClientError> {
        self.describe_all_partitions()
            .await?
            .check_transaction_coordinators()
    }

    /// The replication factor with which `broker` would create `topic`, if it has that feature.
    #[doc(hidden)]
    pub async fn factor_of(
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
