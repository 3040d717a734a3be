//! The settings of a console.

use std::sync::Arc;

use ottla_client::{Connector, sasl::Mechanism};

use crate::{NodeIdentity, backups::RestorePoints, registry::Source, verdicts::Certificates};

/// The values that [`Console`](crate::Console) collects.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) connector: Connector,
    /// The mechanisms of the login page. `None` if there is no login.
    pub(crate) mechanisms: Option<Vec<Mechanism>>,
    /// The claim of an OAuth token that has the user name.
    pub(crate) token_user_claim: String,
    /// The node that serves the console. `None` if it runs on its own.
    pub(crate) node: Option<NodeIdentity>,
    pub(crate) read_only: bool,
    pub(crate) allowed_hosts: Vec<String>,
    pub(crate) https: bool,
    pub(crate) needs_command_config: bool,
    pub(crate) certificates: Option<Certificates>,
    pub(crate) registry: Option<Source>,
    pub(crate) restore_points: Option<Arc<dyn RestorePoints>>,
}

impl Settings {
    /// The bootstrap addresses in the form of `--bootstrap-server`.
    pub(crate) fn bootstrap_servers(&self) -> String {
        let addresses = self.connector.config.bootstrap.iter();
        let addresses = addresses.map(|(host, port)| crate::format::address(host, *port));
        addresses.collect::<Vec<_>>().join(",")
    }
}
