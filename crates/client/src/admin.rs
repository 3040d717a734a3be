//! Administration of a cluster: topics, configurations, offsets, brokers.

pub mod acls;
pub mod cluster;
mod configs;
pub(crate) mod coordinator_topics;
pub mod credentials;
mod deleted;
pub(crate) mod direct;
pub(crate) mod drained;
pub mod groups;
mod mirrors;
pub(crate) mod offsets;
pub mod partitions;
pub mod quotas;
pub mod scrub;
mod system_topics;
pub mod tokens;
mod topics;
pub mod transactions;
mod usage;

use std::sync::Arc;

pub use configs::{AlterConfig, AlterConfigKind, ConfigEntry, ConfigResource};
pub use offsets::{ListedOffset, OffsetQuery, OffsetSpec};
use ottla_protocol::{
    ErrorCode,
    messages::{
        DescribeClusterRequest, DescribeClusterResponse, DescribeQuorumRequest,
        DescribeQuorumResponse, describe_quorum_request,
    },
};
pub use topics::{
    DescribedPartition, DescribedTopic, NewPartitions, NewTopic, Reassignment, TopicListing,
    TopicResult, ValidatedTopic,
};

use crate::{ClientError, Cluster, ClusterMetadata, Connection, Connector, retry::Retries};

/// Describes and changes a cluster. Clones share their connections.
///
/// Each call is sent to a broker that answers, and repeated after transient errors, until
/// [`ClientConfig::api_timeout`](crate::ClientConfig::api_timeout) has passed.
#[derive(Clone, Debug)]
pub struct Admin {
    cluster: Arc<Cluster>,
}

/// A broker of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerNode {
    /// Node id of the broker.
    pub id: i32,
    /// Host at which clients reach the broker. Of its listeners this is the one with the same name
    /// as the listener that the request came through.
    pub host: String,
    /// Port at which clients reach the broker.
    pub port: i32,
    /// Rack of the broker, if one is configured.
    pub rack: Option<String>,
    /// Whether the controller has fenced the broker; a fenced broker leads no partition.
    pub is_fenced: bool,
}

impl Admin {
    /// A client for the cluster at the bootstrap addresses of `config`. Connects at the first call.
    #[must_use]
    pub fn new(config: impl Into<Connector>) -> Self {
        Self {
            cluster: Arc::new(Cluster::new(config)),
        }
    }

    /// A client that talks to the controllers at the bootstrap addresses of `config` (KIP-919), and so works
    /// while the brokers are down. Calls go to the active controller.
    ///
    /// Controllers serve the calls about the quorum, features, configurations, ACLs and reassignments. Other
    /// calls fail with [`ErrorCode::UNSUPPORTED_ENDPOINT_TYPE`].
    #[must_use]
    pub fn for_controllers(config: impl Into<Connector>) -> Self {
        Self {
            cluster: Arc::new(Cluster::for_controllers(config)),
        }
    }

    /// The connections that this client uses, for requests that [`Admin`] has no method for.
    #[must_use]
    pub const fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    /// The brokers of the cluster that are not fenced, ordered by node id. A client
    /// [for controllers](Self::for_controllers) returns the controllers.
    ///
    /// # Errors
    /// - [`ClientError::Api`] if the broker refuses the request.
    /// - [`ClientError::UnsupportedApi`] if the broker is older than Kafka 2.8.
    /// - [`ClientError::Timeout`] or [`ClientError::Disconnected`] if no broker answers in time.
    pub async fn brokers(&self) -> Result<Vec<BrokerNode>, ClientError> {
        self.retry("listNodes", async |connection| {
            let request = DescribeClusterRequest {
                endpoint_type: self.cluster.endpoint_type(),
                ..DescribeClusterRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(DescribeClusterResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            let nodes = ClusterMetadata::of_nodes(&response).brokers;
            Ok(nodes.into_values().collect())
        })
        .await
    }

    /// The node id of the active controller.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`], and [`ClientError::Api`] while no controller is active.
    pub async fn active_controller(&self) -> Result<i32, ClientError> {
        self.retry("describeMetadataQuorum", async |connection| {
            let partition = describe_quorum_request::PartitionData::default();
            let request = DescribeQuorumRequest {
                topics: vec![describe_quorum_request::TopicData {
                    topic_name: "__cluster_metadata".into(),
                    partitions: vec![partition],
                    ..describe_quorum_request::TopicData::default()
                }],
                ..DescribeQuorumRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(DescribeQuorumResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let partition = partitions.next();
            let code = partition.map_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, |it| it.error_code);
            ClientError::check(code, None)?;
            Ok(partition.map_or(-1, |partition| partition.leader_id))
        })
        .await
    }

    /// Runs `attempt` with a connection to any broker, and again after each retriable error, until
    /// the API timeout has passed. `call` names the call in the text of a timeout.
    ///
    /// `attempt` is not an `AsyncFn`, because the compiler cannot prove that the future of one is `Send`.
    pub(crate) async fn retry<T, F>(
        &self,
        call: &str,
        attempt: impl Fn(Arc<Connection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        self.cluster.check_supported(call)?;
        let retries = self.retries();
        let once = async || attempt(self.cluster.any(retries.deadline, call).await?).await;
        retries.run(ClientError::is_transient, once).await
    }

    /// The retries of a call that begins now.
    pub(crate) fn retries(&self) -> Retries {
        let config = self.cluster.config();
        Retries::new(config.api_timeout, config.retry_backoff)
    }

    pub(crate) const fn sharing(cluster: Arc<Cluster>) -> Self {
        Self { cluster }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ottla_types::Uuid;

    use super::*;
    use crate::ClientConfig;

    #[test]
    fn calls_can_move_between_threads_and_connect_only_when_polled() -> Result<(), ClientError> {
        fn is_send(_: impl Future + Send) {}
        let admin = Admin::new(ClientConfig::new("127.0.0.1:9092")?);
        is_send(admin.brokers());
        is_send(admin.create_topics(&[]));
        is_send(admin.describe_configs(&[]));
        is_send(admin.alter_each_config(&BTreeMap::new()));
        is_send(admin.describe_cluster(false));
        is_send(admin.describe_quorum());
        is_send(admin.add_voter(1, Uuid::ZERO, &[]));
        is_send(admin.describe_features(None));
        is_send(admin.update_features(&BTreeMap::new(), false));
        is_send(admin.force_terminate_transaction(""));
        is_send(admin.find_hanging_transactions(&transactions::HangingSearch::default()));
        assert!(admin.cluster().metadata().brokers.is_empty());
        Ok(())
    }
}
