//! The registry's own connections to the cluster.

use std::{sync::Arc, time::Duration};

use ottla_client::{Admin, Cluster, Connector, ConsumerConfig, Notices, relay::BatchFetcher};
use ottla_types::extensions::client_ids;
use parking_lot::Mutex;
use tokio::{task::spawn_blocking, time::Instant};

use super::Failure;

/// The time for one request. It is short, so that a silent broker does not use up a caller's time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The age from which a failure replaces the clients, whose certificates may be outdated.
const MIN_AGE: Duration = Duration::from_secs(60);
/// The size of one Fetch response, apart from a larger first batch.
pub(super) const FETCH_BYTES: i32 = 4 << 20;

pub(super) type Connect = Arc<dyn Fn() -> Result<Connector, String> + Send + Sync>;

pub(super) struct Connections {
    pub(super) admin: Admin,
    pub(super) fetcher: BatchFetcher,
    /// Separate connections, so that a Produce request which waits for replicas delays no other request.
    pub(super) writer: Cluster,
}

pub(super) struct Clients {
    connect: Connect,
    current: Mutex<Option<(Instant, Arc<Connections>)>>,
}

impl Clients {
    pub(super) fn new(connect: Connect) -> Self {
        Self {
            connect,
            current: Mutex::default(),
        }
    }

    pub(super) async fn get(&self) -> Result<Arc<Connections>, Failure> {
        if let Some((_, connections)) = &*self.current.lock() {
            return Ok(Arc::clone(connections));
        }
        let connect = Arc::clone(&self.connect);
        let mut connector = spawn_blocking(move || connect())
            .await
            .map_err(Failure::store)?
            .map_err(Failure::store)?;
        let config = &mut connector.config;
        client_ids::REGISTRY.clone_into(&mut config.client_id);
        (config.request_timeout, config.api_timeout) = (REQUEST_TIMEOUT, REQUEST_TIMEOUT);
        // The errors of the calls are reported instead.
        config.notices = Notices::default();
        let fetch = ConsumerConfig {
            fetch_max_wait: Duration::ZERO,
            max_partition_fetch_bytes: FETCH_BYTES,
            ..ConsumerConfig::default()
        };
        let connections = Arc::new(Connections {
            admin: Admin::new(connector.clone()),
            fetcher: BatchFetcher::new(connector.clone(), fetch),
            writer: Cluster::new(connector),
        });
        *self.current.lock() = Some((Instant::now(), Arc::clone(&connections)));
        Ok(connections)
    }

    /// Notes a failure.
    pub(super) fn doubt(&self) {
        self.current
            .lock()
            .take_if(|(created, _)| created.elapsed() >= MIN_AGE);
    }
}
