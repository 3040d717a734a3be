//! Direct connections to the controllers (KIP-919). Controllers do not answer Metadata requests, so they are
//! discovered with DescribeCluster.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages::{DescribeClusterRequest, DescribeClusterResponse};
use ottla_types::ErrorCode;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{Cluster, Order, unassigned};
use crate::{ClientError, ClusterMetadata, Connection};

/// The endpoint types of DescribeCluster.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// The time after which another controller is asked for the active one.
const PATIENCE: Duration = Duration::from_secs(5);

/// The calls that Apache's admin client sends to controllers.
const SUPPORTED_CALLS: [&str; 14] = [
    "addRaftVoter",
    "alterPartitionReassignments",
    "createAcls",
    "deleteAcls",
    "describeAcls",
    "describeConfigs",
    "describeFeatures",
    "describeMetadataQuorum",
    "incrementalAlterConfigs",
    "listNodes",
    "listPartitionReassignments",
    "removeRaftVoter",
    "unregisterBroker",
    "updateFeatures",
];

impl Cluster {
    /// Whether the nodes of this handle are controllers instead of brokers.
    #[must_use]
    pub const fn is_for_controllers(&self) -> bool {
        self.is_for_controllers
    }

    /// The kind of this handle's nodes, as DescribeCluster expresses it.
    pub(crate) const fn endpoint_type(&self) -> i8 {
        if self.is_for_controllers {
            CONTROLLERS
        } else {
            BROKERS
        }
    }

    /// Refuses `call` if the nodes are controllers and only brokers serve it.
    pub(crate) fn check_supported(&self, call: &str) -> Result<(), ClientError> {
        if !self.is_for_controllers || SUPPORTED_CALLS.contains(&call) {
            return Ok(());
        }
        Err(ClientError::api_with(
            ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
            Some(
                "This Admin API is not yet supported when communicating directly with the controller quorum.",
            ),
        ))
    }

    /// A connection to the active controller. It is looked up each time, so a call that is repeated after
    /// `NOT_CONTROLLER` reaches the new one.
    pub(super) async fn active_controller(
        &self,
        deadline: Instant,
        call: &str,
    ) -> Result<Arc<Connection>, ClientError> {
        let mut order = Order::OpenFirst;
        while Instant::now() < deadline {
            let connection = self.any_node(deadline, call, order).await?;
            order = Order::Random;
            let attempt = async {
                let metadata = self.discover_controllers(&connection).await?;
                match metadata.controller_id {
                    id @ 0.. => self.connect(id).await,
                    _ => Err(ClientError::api(ErrorCode::NOT_CONTROLLER)),
                }
            };
            // A controller that is cut off from the others must not use up the time of the call.
            let patience = Instant::now() + PATIENCE;
            match timeout_at(deadline.min(patience), attempt).await {
                Ok(Err(error)) if error.is_transient() => {}
                Ok(result) => return result,
                Err(_) => {}
            }
            sleep_until(deadline.min(Instant::now() + self.config().retry_backoff)).await;
        }
        Err(unassigned(call))
    }

    /// Asks the controller at the other end of `connection` for all controllers, and stores them.
    pub(super) async fn discover_controllers(
        &self,
        connection: &Connection,
    ) -> Result<Arc<ClusterMetadata>, ClientError> {
        let request = DescribeClusterRequest {
            endpoint_type: CONTROLLERS,
            ..DescribeClusterRequest::default()
        };
        let reply = connection.call(&request).await?;
        let response = reply.decode(DescribeClusterResponse::decode)?;
        ClientError::check(response.error_code, response.error_message.as_deref())?;
        Ok(self.store(ClusterMetadata::of_nodes(&response)))
    }
}
