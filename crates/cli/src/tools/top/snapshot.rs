//! The data of one update of `ottla top`.

use futures_util::future::join;
use ottla_client::{Admin, BrokerNode, ClientError, admin::overview::Overview};

#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    pub(super) overview: Overview,
    /// The fenced brokers, which the overview leaves out.
    pub(super) down: Vec<BrokerNode>,
}

impl Snapshot {
    pub(super) async fn take(admin: &Admin, earlier: Option<&Self>) -> Result<Self, ClientError> {
        let overview = admin.overview(earlier.map(|it| &it.overview));
        let (overview, registered) = join(overview, admin.describe_cluster(true)).await;
        let mut overview = overview?;
        let mut down = match registered {
            Ok(cluster) => cluster.nodes,
            // Brokers before Kafka 4.0 do not list fenced brokers.
            Err(ClientError::UnsupportedApi(_) | ClientError::Encode(_)) => Vec::new(),
            Err(error) => {
                overview.errors.push(error.to_string());
                Vec::new()
            }
        };
        down.retain(|node| {
            node.is_fenced && overview.brokers.iter().all(|it| it.node.id != node.id)
        });
        Ok(Self { overview, down })
    }
}
