//! `OTTLA_APPLY`: the cluster file that a node applies once it serves. The container image has no other place to do that.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_broker::Broker;
use ottla_cli::Setup;
use ottla_client::{Admin, Connector};
use ottla_types::system_topics::is_of_users;
use tokio::{task::spawn_blocking, time::sleep};
use tracing::{error, info, warn};

use super::failure::Failure;
use crate::environment::Environment;

const VARIABLE: &str = "OTTLA_APPLY";
const LOGGER: &str = "ottla::apply";

/// The wait between attempts. Other brokers may still be starting, or applying the same file.
const PAUSE: Duration = Duration::from_secs(2);

/// A file that is not applied yet.
pub(crate) struct Pending {
    setup: Arc<Setup>,
    /// The node is not ready while this is set.
    pub(super) is_pending: Arc<AtomicBool>,
}

impl Pending {
    /// Reads the file, if the environment names one.
    pub(crate) fn read(environment: &Environment) -> Result<Option<Self>, Failure> {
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

    /// Applies the file in the background, and tries again after a failure.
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
            self.run(connector, is_alone).await;
            self.is_pending.store(false, Ordering::Relaxed);
        });
        Ok(())
    }

    async fn run(&self, connector: Connector, is_alone: bool) {
        let mut logged = String::new();
        loop {
            let setup = Arc::clone(&self.setup);
            let client = connector.clone();
            let attempt =
                spawn_blocking(move || setup.apply(client, is_alone).map_err(|it| it.to_string()));
            match attempt.await.unwrap_or_else(|error| Err(error.to_string())) {
                Ok(applied) => {
                    for line in lines(&applied.plan).chain(lines(&applied.notes)) {
                        info!(target: LOGGER, "{line}");
                    }
                    return info!(target: LOGGER, "The cluster matches the file in {VARIABLE}.");
                }
                Err(reason) if reason != logged => {
                    error!(target: LOGGER, "The file in {VARIABLE} is not applied:");
                    lines(&reason).for_each(|line| error!(target: LOGGER, "{line}"));
                    logged = reason;
                }
                // A cluster that is in use must not become unready because it has drifted from the file.
                Err(_same) if has_topics(&connector).await => {
                    return warn!(target: LOGGER, "The node goes on without the file in {VARIABLE}, since the cluster has topics.");
                }
                Err(_same) => {}
            }
            sleep(PAUSE).await;
        }
    }
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|it| !it.is_empty())
}

async fn has_topics(connector: &Connector) -> bool {
    match Admin::new(connector.clone()).list_topics().await {
        Ok(topics) => topics
            .iter()
            .any(|it| is_of_users(&it.name) && !it.name.starts_with('_')),
        Err(error) => {
            warn!(target: LOGGER, "The topics cannot be listed: {error}");
            false
        }
    }
}
