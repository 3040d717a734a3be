//! Notices that a user who has logged in over HTTP was deleted.
//!
//! Brokers close the connections of a deleted user. Connections end for other reasons too, so a new login decides. A user
//! who was created again with the same password is told from the old one by the salt of its SCRAM credential.

use std::{sync::Arc, time::Duration};

use ottla_client::{ClientError, Cluster, Connection, Connector, Notices};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tracing::debug;

/// The time for one attempt to log in again, and the pause after it.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_secs(1);

/// The end of a login's access. It keeps a connection open until the last clone is dropped. The default never happens.
#[derive(Clone, Debug, Default)]
pub struct Withdrawal(Option<watch::Receiver<bool>>);

impl Withdrawal {
    /// Watches the account with which `connector` has opened `connection`.
    #[must_use]
    pub fn watch(mut connector: Connector, connection: Arc<Connection>) -> Self {
        connector.config.notices = Notices::default();
        let (sender, receiver) = watch::channel(false);
        tokio::spawn(async move {
            tokio::select! {
                () = sender.closed() => {}
                () = account_gone(connector, connection) => drop(sender.send_replace(true)),
            }
        });
        Self(Some(receiver))
    }

    /// Whether the access has ended.
    #[must_use]
    pub fn has_happened(&self) -> bool {
        self.0.as_ref().is_some_and(|it| *it.borrow())
    }

    /// Completes when the access ends.
    pub async fn happened(self) {
        match self.0 {
            // The sender is dropped early only if the runtime stops.
            Some(mut receiver) => drop(receiver.wait_for(|it| *it).await),
            None => std::future::pending().await,
        }
    }
}

/// Whether the cluster has refused the user's credentials, as opposed to failing to check them.
pub(crate) fn is_refusal(error: &ClientError) -> bool {
    error.is_authentication_failure() && !matches!(error, ClientError::Tls(_))
}

async fn account_gone(connector: Connector, mut connection: Arc<Connection>) {
    loop {
        connection.ended().await;
        let cluster = Cluster::new(connector.clone());
        match cluster.any(Instant::now() + LOGIN_TIMEOUT, "login").await {
            Ok(next) if next.scram_salt() == connection.scram_salt() => connection = next,
            Ok(_) => return,
            Err(error) if is_refusal(&error) => return,
            Err(error) => debug!("A login cannot be checked again: {error}"),
        }
        sleep(PAUSE).await;
    }
}
