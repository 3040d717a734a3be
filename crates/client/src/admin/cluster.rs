//! The cluster as a whole: its nodes, its metadata quorum and its features.
//!
//! This program asks the controllers how far each of them is behind the leader:
//!
//! ```no_run
//! # async fn example() -> Result<(), ottla_client::ClientError> {
//! use ottla_client::{Admin, ClientConfig};
//!
//! let admin = Admin::for_controllers(ClientConfig::new("localhost:9093")?);
//! let quorum = admin.describe_quorum().await?;
//! for voter in &quorum.voters {
//!     println!("controller {}: {} records", voter.id, quorum.lag(voter));
//! }
//! # Ok(())
//! # }
//! ```

mod features;
pub(crate) mod quorum;

use ottla_protocol::{
    ApiKey, Request,
    messages::{
        DescribeClusterRequest, DescribeClusterResponse, UnregisterBrokerRequest,
        UnregisterBrokerResponse, UnregisterControllerRequest, UnregisterControllerResponse,
    },
};

use super::acls::AclOperation;
use crate::{Admin, BrokerNode, ClientError, ClusterMetadata, Reply, cluster::Topics};

pub use features::{FeatureLevels, FeatureUpdate, Features, UpdateKind};
pub use quorum::{Quorum, QuorumReplica, VoterEndpoint};

const LOGGER: &str = "org.apache.kafka.clients.admin.KafkaAdminClient";

/// The identity and the nodes of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterDescription {
    /// The cluster id. Brokers before Kafka 0.10.1 have none.
    pub id: Option<String>,
    /// The brokers, ordered by node id. A client [for controllers](Admin::for_controllers) gets the controllers.
    pub nodes: Vec<BrokerNode>,
}

impl Admin {
    /// The `wanted` rights that the user lacks on the cluster. Brokers reveal none to a user without Describe.
    #[doc(hidden)]
    pub async fn missing_cluster_rights(
        &self,
        wanted: &[AclOperation],
    ) -> Result<Vec<AclOperation>, ClientError> {
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..DescribeClusterRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(DescribeClusterResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            Ok(response.cluster_authorized_operations)
        };
        let bits: i32 = self.call_node(None, "listNodes", request, read).await?;
        let missing = wanted.iter().filter(|it| bits & (1 << it.0) == 0);
        Ok(missing.copied().collect())
    }

    /// The id and the nodes of the cluster. Fenced brokers are listed only with `include_fenced`.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`]. `include_fenced` needs brokers of Kafka 4.0 or later.
    pub async fn describe_cluster(
        &self,
        include_fenced: bool,
    ) -> Result<ClusterDescription, ClientError> {
        let cluster = self.cluster();
        let described = self.retry("listNodes", async |connection| {
            if !cluster.is_for_controllers() {
                connection.version_of(ApiKey::METADATA)?;
                if !include_fenced && connection.version_of(ApiKey::DESCRIBE_CLUSTER).is_err() {
                    let metadata = cluster.refresh_from(&connection, Topics::Named(&[]), false);
                    return Ok(ClusterMetadata::clone(&*metadata.await?));
                }
            }
            let request = DescribeClusterRequest {
                endpoint_type: cluster.endpoint_type(),
                include_fenced_brokers: include_fenced,
                ..DescribeClusterRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(DescribeClusterResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            Ok(ClusterMetadata::of_nodes(&response))
        });
        let metadata = described.await?;
        Ok(ClusterDescription {
            id: metadata.cluster_id,
            nodes: metadata.brokers.into_values().collect(),
        })
    }

    /// Removes the registration of a broker that has left the cluster for good. Its replicas are not reassigned.
    ///
    /// # Errors
    /// [`ClientError::Api`] if no such broker is registered; otherwise as [`Admin::brokers`].
    pub async fn unregister_broker(&self, id: i32) -> Result<(), ClientError> {
        let request = UnregisterBrokerRequest {
            broker_id: id,
            ..UnregisterBrokerRequest::default()
        };
        let result = self.ask_cluster("unregisterBroker", request, |reply| {
            let response = reply.decode(UnregisterBrokerResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())
        });
        let result = result.await;
        if let Err(error @ ClientError::Api { .. }) = &result {
            let text = format!("Unregister broker request for broker ID {id} failed: {error}");
            self.cluster().config().error(LOGGER, text);
        }
        result
    }

    /// Removes the registration of a controller that has left the cluster for good. It needs `metadata.version` 4.4-IV2,
    /// and does not change the voters.
    ///
    /// # Errors
    /// [`ClientError::Api`] if no such controller is registered, or if it is the active one; otherwise as
    /// [`Admin::brokers`].
    pub async fn unregister_controller(&self, id: i32) -> Result<(), ClientError> {
        let request = UnregisterControllerRequest {
            controller_id: id,
            ..UnregisterControllerRequest::default()
        };
        let result = self.ask_cluster("unregisterController", request, |reply| {
            let response = reply.decode(UnregisterControllerResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())
        });
        result.await
    }

    /// Sends `request` to any broker, or to the active controller, and again after each transient error.
    async fn ask_cluster<T>(
        &self,
        call: &str,
        request: impl Request,
        read: fn(&Reply) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let request = &request;
        let expects_broker = !self.cluster().is_for_controllers();
        self.retry(call, async |connection| {
            // A controller that was given as a broker would answer only while it is the active one.
            if expects_broker {
                connection.version_of(ApiKey::METADATA)?;
            }
            read(&connection.call(request).await?)
        })
        .await
    }
}
