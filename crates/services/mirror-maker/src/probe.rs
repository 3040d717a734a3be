//! A periodic check that each cluster can be reached, for the log and the status.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    ClientError, Cluster, Connection, Connector, Notices,
    protocol::messages::{MetadataRequest, MetadataResponse},
};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::{config::Flow, error::MirrorError, retry::LogLimit, status::ClusterSnapshot};

const INTERVAL: Duration = Duration::from_secs(2);

/// The time for which one check tries the brokers, unless `default.api.timeout.ms` is shorter.
const PATIENCE: Duration = Duration::from_secs(5);

/// The check of one cluster.
#[derive(Debug)]
pub(crate) struct Probe {
    connector: Connector,
    state: Mutex<ClusterSnapshot>,
}

/// One probe for each cluster that `flows` contact.
pub(crate) fn for_flows(flows: &[Flow]) -> Vec<Arc<Probe>> {
    let sources = flows.iter().filter(|it| it.enabled).map(|it| &it.source);
    let sides = sources.chain(flows.iter().map(|it| &it.target));
    let by_name: BTreeMap<_, _> = sides.map(|side| (&side.name, &side.admin)).collect();
    let probes = by_name.into_iter().map(|(name, connector)| Probe {
        connector: connector.clone(),
        state: Mutex::new(ClusterSnapshot {
            alias: name.clone(),
            ..ClusterSnapshot::default()
        }),
    });
    probes.map(Arc::new).collect()
}

impl Probe {
    pub(crate) fn snapshot(&self) -> ClusterSnapshot {
        self.state.lock().clone()
    }

    /// Checks the cluster without end. Returns only if authentication fails before it has ever succeeded.
    pub(crate) async fn run(&self) -> MirrorError {
        let name = self.snapshot().alias;
        // The client gives the cause of a failed connection only in its first notice.
        let notice = Arc::new(Mutex::new(None));
        let (mut connector, sink) = (self.connector.clone(), Arc::clone(&notice));
        connector.config.notices = Notices::new(move |it| {
            sink.lock().get_or_insert_with(|| it.text.clone());
        });
        let role = format!("[{}] ", connector.config.role);
        let patience = PATIENCE.min(connector.config.api_timeout);
        let cluster = Cluster::new(connector);
        let (mut limit, mut was_reached, mut is_announced) = (LogLimit::default(), false, false);
        loop {
            let result = check(&cluster, patience).await;
            let is_refused = result
                .as_ref()
                .is_err_and(ClientError::is_authentication_failure);
            if is_refused
                && !was_reached
                && let Err(error) = result
            {
                return MirrorError::Authentication {
                    cluster: name,
                    reason: error.to_string(),
                };
            }
            let cause: Option<String> = notice.lock().take();
            let error = result.as_ref().err().map(|error| match (error, &cause) {
                (ClientError::Timeout(_), Some(cause)) => {
                    cause.trim_start_matches(&role).to_owned()
                }
                _ => error.to_string(),
            });
            *self.state.lock() = ClusterSnapshot {
                alias: name.clone(),
                is_reachable: error.is_none(),
                error: error.clone(),
            };
            match error {
                None if is_announced => {}
                None => {
                    (was_reached, is_announced) = (true, true);
                    tracing::info!("Connected to cluster {name}");
                }
                Some(_) if !limit.allows() => {}
                Some(reason) => {
                    is_announced = false;
                    let fault = if is_refused {
                        "refuses the credentials"
                    } else {
                        "is unreachable"
                    };
                    tracing::warn!("Cluster {name} {fault}, and is retried: {reason}");
                }
            }
            sleep(INTERVAL).await;
        }
    }
}

async fn check(cluster: &Cluster, patience: Duration) -> Result<(), ClientError> {
    let connection: Arc<Connection> = cluster.any(Instant::now() + patience, "metadata").await?;
    let request = MetadataRequest {
        topics: Some(Default::default()),
        ..MetadataRequest::default()
    };
    let silent =
        |_| ClientError::Timeout(format!("no response in {} s", patience.as_secs_f64()).into());
    let reply = timeout(patience, connection.call(&request))
        .await
        .map_err(silent)??;
    reply.decode(MetadataResponse::decode)?;
    Ok(())
}
