//! Runs a service that is a client of its own cluster, with the node's identity.

use std::{sync::Arc, time::Duration};

use ottla_client::Connector;

use crate::{
    admin::{
        Shared,
        clients::{self, PerCertificate},
    },
    threads::service_thread::Stop,
};

/// The reason why a service of the node cannot run.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct CannotServe(String);

/// Runs `service` with a client [of the node](clients::of_node), until it ends, the node stops, or the node's certificates change.
pub(super) fn serve_as_node<F: Future<Output = ()>>(
    shared: &Arc<Shared>,
    stop: &Stop,
    service: impl FnOnce(Connector) -> F,
) -> Result<(), CannotServe> {
    /// The time between two looks at the certificates.
    const INTERVAL: Duration = Duration::from_secs(1);
    let cached = PerCertificate::default();
    let listener = &shared.config.listeners.inter_broker;
    let connect = || cached.get(shared, listener, |it| clients::of_node(it).map(Arc::new));
    let work = async {
        let connector = connect().await?;
        let changed = async {
            while Arc::ptr_eq(&connect().await?, &connector) {
                tokio::time::sleep(INTERVAL).await;
            }
            Ok(())
        };
        tokio::select! {
            outcome = changed => outcome,
            () = service((*connector).clone()) => Ok(()),
        }
    };
    stop.run(Box::pin(work)).map_err(CannotServe)
}
