//! Whether a node may format empty log directories when it starts.

use std::path::Path;

use ottla_types::is_loopback;

use super::broker::BrokerConfig;
use crate::schema::value::Value;

impl BrokerConfig {
    /// `ottla.storage.auto.format`; `None` if it is not set.
    #[must_use]
    pub fn auto_format(&self) -> Option<bool> {
        match self.value("ottla.storage.auto.format") {
            Some(Value::Boolean(is_on)) => Some(*is_on),
            _ => None,
        }
    }

    /// Whether other hosts can reach the node's data, since it listens on or advertises an address other than loopback.
    #[must_use]
    pub fn is_reachable(&self) -> bool {
        let kafka = self.listeners.listeners.iter();
        let advertised = self.listeners.advertised.iter();
        let http = [
            &self.admin.listener,
            &self.admin.registry_listener,
            &self.admin.rest_listener,
        ];
        let http = http.into_iter().flatten();
        let hosts = kafka.map(|it| it.host.as_deref().unwrap_or_default());
        let mut hosts = hosts
            .chain(advertised.filter_map(|it| it.host.as_deref()))
            .chain(http.filter_map(|it| Some(it.rsplit_once(':')?.0)));
        hosts.any(|it| !is_loopback(it))
    }

    /// A log directory whose place depends on the working directory.
    #[must_use]
    pub fn relative_directory(&self) -> Option<&str> {
        let mut all = self.logs.dirs.iter().chain([&self.metadata_log.dir]);
        all.find(|it| Path::new(it).is_relative()).map(|it| &**it)
    }
}
