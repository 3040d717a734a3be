//! The connections of a monitor.
//!
//! A broker answers the requests of a connection in order, so each request borrows a connection of its own. One that
//! is overdue is closed, and delays no later check.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_client::{BrokerNode, ClientError, Connection, Connector, Reply};
use ottla_protocol::Request;
use tokio::time::{Instant, timeout_at};

use super::REFRESH_INTERVAL;

/// The most idle connections to one address.
const IDLE_LIMIT: usize = 4;

pub(super) type Address = (String, u16);

pub(super) fn address_of(node: &BrokerNode) -> Address {
    (node.host.clone(), node.port.try_into().unwrap_or(0))
}

#[derive(Debug)]
pub(super) struct Pool {
    connector: Connector,
    idle: Mutex<BTreeMap<Address, Vec<Lease>>>,
}

/// A connection that is closed when it is dropped, even if the peer is silent.
#[derive(Debug)]
struct Lease {
    connection: Arc<Connection>,
    opened: Instant,
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.connection.close();
    }
}

impl Pool {
    pub(super) const fn new(connector: Connector) -> Self {
        Self {
            connector,
            idle: Mutex::new(BTreeMap::new()),
        }
    }

    pub(super) const fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Sends `request` to `address`, and returns the response.
    pub(super) async fn call(
        &self,
        address: &Address,
        deadline: Instant,
        request: &(impl Request + Sync),
    ) -> Result<Reply, ClientError> {
        let call = |connection: Arc<Connection>| async move { connection.call(request).await };
        self.with(address, deadline, call).await
    }

    /// Runs `exchange` on a connection to `address`. It fails with [`ClientError::Timeout`] at `deadline`.
    pub(super) async fn with<T, F>(
        &self,
        address: &Address,
        deadline: Instant,
        exchange: impl Fn(Arc<Connection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let attempts = async {
            let mut idle = self.take(address);
            loop {
                let is_new = idle.is_none();
                let lease = match idle.take() {
                    Some(lease) => lease,
                    None => self.connect(address).await?,
                };
                match exchange(Arc::clone(&lease.connection)).await {
                    // The broker may have been restarted since the connection was last used.
                    Err(ClientError::Disconnected) if !is_new => {}
                    Err(error @ ClientError::Timeout(_)) => return Err(error),
                    result => {
                        self.put_back(address, lease);
                        return result;
                    }
                }
            }
        };
        match timeout_at(deadline, attempts).await {
            Ok(Err(ClientError::Timeout(_))) | Err(_) => {
                // The other connections may lead to a host that has vanished too.
                self.idle().remove(address);
                Err(overdue())
            }
            Ok(result) => result,
        }
    }

    async fn connect(&self, (host, port): &Address) -> Result<Lease, ClientError> {
        let connector = self.connector.clone();
        let (host, port) = (host.clone(), *port);
        // A cancelled attempt would keep its socket until the peer closes it. In a task it runs into its own timeout.
        let attempt = tokio::spawn(async move {
            Ok(Lease {
                connection: Arc::new(connector.connect(&host, port).await?),
                opened: Instant::now(),
            })
        });
        attempt.await.unwrap_or(Err(ClientError::Disconnected))
    }

    /// An idle connection. Old ones are closed, so that a replaced certificate is noticed.
    fn take(&self, address: &Address) -> Option<Lease> {
        let mut idle = self.idle();
        idle.retain(|_, leases| {
            leases.retain(|it| it.opened.elapsed() < REFRESH_INTERVAL && it.connection.is_open());
            !leases.is_empty()
        });
        idle.get_mut(address)?.pop()
    }

    fn put_back(&self, address: &Address, lease: Lease) {
        let mut idle = self.idle();
        let leases = idle.entry(address.clone()).or_default();
        if leases.len() < IDLE_LIMIT {
            leases.push(lease);
        }
    }

    fn idle(&self) -> MutexGuard<'_, BTreeMap<Address, Vec<Lease>>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn overdue() -> ClientError {
    ClientError::Timeout("The request timed out.".into())
}
