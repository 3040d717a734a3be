//! The share session that a request leaves behind when a test refuses it in place of the node.

use ottla_protocol::messages::ShareFetchRequest;
use ottla_shares::{ConnectionId, SessionKey, SessionRequest, TopicIdPartition};
use ottla_types::{ErrorCode, PartitionIndex, TopicId};

use super::Node;

impl Node {
    /// Continues the share session of a request on `connection` whose partitions all fail. Returns the session's partitions.
    ///
    /// # Errors
    /// The error of the session, for the whole request.
    pub fn skip_share_fetch(
        &self,
        connection: u64,
        request: &ShareFetchRequest<'_>,
    ) -> Result<Vec<(TopicId, i32)>, ErrorCode> {
        let place = |topic_id, index| TopicIdPartition {
            topic_id,
            partition: PartitionIndex(index),
        };
        let mut asked = SessionRequest {
            epoch: request.share_session_epoch,
            connection: ConnectionId(connection),
            added: Vec::new(),
            forgotten: Vec::new(),
            acknowledges: false,
        };
        for topic in &request.topics {
            for partition in &topic.partitions {
                (asked.added).push(place(topic.topic_id, partition.partition_index));
                asked.acknowledges |= !partition.acknowledgement_batches.is_empty();
            }
        }
        for topic in &request.forgotten_topics_data {
            let indexes = topic.partitions.iter();
            (asked.forgotten).extend(indexes.map(|index| place(topic.topic_id, *index)));
        }
        let key = session(request.group_id.as_deref(), request.member_id.as_deref());
        let planned = self.share_partitions().sessions().fetch(&key, asked)?;
        let places = planned.partitions.into_iter();
        Ok(places.map(|it| (it.topic_id, it.partition.0)).collect())
    }

    /// Continues the share session of a ShareAcknowledge request whose partitions all fail.
    ///
    /// # Errors
    /// The error of the session, for the whole request.
    pub fn skip_share_acknowledge(
        &self,
        group: Option<&str>,
        member: Option<&str>,
        epoch: i32,
    ) -> Result<(), ErrorCode> {
        let mut sessions = self.share_partitions().sessions();
        sessions.acknowledge(&session(group, member), epoch)
    }
}

fn session(group: Option<&str>, member: Option<&str>) -> SessionKey {
    SessionKey {
        group: group.unwrap_or_default().into(),
        member: member.unwrap_or_default().into(),
    }
}
