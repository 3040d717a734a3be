//! Makes consumers wait while `ottla topics repartition` swaps a topic with its copy.
//!
//! The command deletes the copy, checks that the topic has no readers, and then undeletes the copy in the topic's place. A consumer
//! that got an offset of the original after that check would use it in the new partitions.

use ottla_metadata::state::ConfigKind;
use ottla_types::{
    extensions::client_ids,
    repartition::{Role, STATE},
};

use super::Call;
use crate::{messages::CLIENT_ID_SUFFIX, partitions::Partition};

impl Call<'_> {
    /// Whether this client has to wait for the swap of `topic`. The command itself does not, and neither do the
    /// brokers that compute the lag of share groups for its check.
    pub(crate) fn awaits_swap_of(&self, topic: &str) -> bool {
        let image = self.node.image();
        let role = image.configs().value(ConfigKind::TOPIC, topic, STATE);
        let Some(Role::Sealed(copy)) = role.and_then(Role::parse) else {
            return false;
        };
        let client = self.connection.first_client_id();
        let is_broker = client.starts_with("broker-") && client.ends_with(CLIENT_ID_SUFFIX);
        image.topics().by_id(copy).is_none() && client != client_ids::RESTORE && !is_broker
    }

    /// Like [`Self::awaits_swap_of`], but cheap for a partition that is not sealed.
    pub(crate) fn awaits_swap(&self, partition: &Partition) -> bool {
        partition.config().is_being_replaced() && self.awaits_swap_of(partition.topic())
    }
}
