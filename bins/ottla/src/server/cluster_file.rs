//! `OTTLA_APPLY`: the cluster file that a node applies once it serves. The container image has no other place to do that.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_broker::Broker;
use ottla_cli::{Setup, SetupError};
use tokio::{task::spawn_blocking, time::sleep};
use tracing::{error, info};

use super::failure::Failure;
use crate::environment::Environment;

const VARIABLE: &str = "OTTLA_APPLY";
const LOGGER: &str = "ottla::apply";

/// The wait between attempts. Other brokers may still be starting, or applying the same file.
const PAUSE: Duration = Duration::from_secs(2);

/// A file that is not applied yet.
pub(super) struct Pending {
    setup: Arc<Setup>,
    /// The node is not ready while this is set.
    pub(super) is_pending: Arc<AtomicBool>,
}

impl Pending {
    /// Reads the file, if the environment names one.
    pub(super) fn read(environment: &Environment) -> Result<Option<Self>, Failure> {
        let Some(path) = environment.get(VARIABLE) else {
            return Ok(None);
        };
        let setup = Setup::read(&[path.to_owned()]).map_err(|error| Failure {
            reason: format!("{VARIABLE}: {error}"),
            is_permanent: true,
        })?;
        Ok(Some(Self {
            setup: Arc::new(setup),
            is_pending: Arc::new(AtomicBool::new(true)),
        }))
    }

    /// Applies the file in the background, and tries again until that succeeds.
    pub(super) fn apply(self, broker: &Broker) -> Result<(), Failure> {
        let config = broker.config();
        if !config.identity.roles.broker {
            self.is_pending.store(false, Ordering::Relaxed);
            info!(target: LOGGER, "Only brokers apply the file in {VARIABLE}.");
            return Ok(());
        }
        let connector = broker.node_client().map_err(|reason| Failure {
            reason: format!("{VARIABLE}: {reason}"),
            is_permanent: false,
        })?;
        let is_alone = ottla_quorum::is_sole_voter(&config);
        broker.runtime().spawn(async move {
            let mut logged = String::new();
            loop {
                let (setup, connector) = (Arc::clone(&self.setup), connector.clone());
                let attempt = spawn_blocking(move || setup.apply(connector, is_alone)).await;
                let outcome = attempt.map(|it| it.map_err(|error: SetupError| error.to_string()));
                match outcome.unwrap_or_else(|error| Err(error.to_string())) {
                    Ok(notes) => {
                        notes.lines().for_each(|line| info!(target: LOGGER, "{line}"));
                        self.is_pending.store(false, Ordering::Relaxed);
                        return info!(target: LOGGER, "The cluster matches the file in {VARIABLE}.");
                    }
                    Err(reason) if reason != logged => {
                        error!(target: LOGGER, "The node is not ready until the file in {VARIABLE} can be applied:");
                        for line in reason.lines().filter(|it| !it.is_empty()) {
                            error!(target: LOGGER, "{line}");
                        }
                        logged = reason;
                    }
                    Err(_same) => {}
                }
                sleep(PAUSE).await;
            }
        });
        Ok(())
    }
}
