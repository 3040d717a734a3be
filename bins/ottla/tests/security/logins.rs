//! The metrics of authentication.

use std::time::Duration;

use ottla_tls::{Settings, https_agent};

use crate::server::Server;

/// The setting that opens the listener for metrics.
pub(crate) const ADMIN_LISTENER: &str = "ottla.admin.listener=127.0.0.1:0";

const COUNTERS: [&str; 5] = [
    "successful_authentication_total",
    "failed_authentication_total",
    "successful_reauthentication_total",
    "failed_reauthentication_total",
    "expired_connections_killed_count",
];

/// A reader of the counters of a server that has [`ADMIN_LISTENER`].
pub(crate) struct Logins(String);

impl Logins {
    pub(crate) fn of(server: &Server) -> Self {
        let line = server.wait_for("The admin listener serves");
        let (_, rest) = line.split_once("http://").unwrap();
        Self(format!(
            "http://{}/metrics",
            rest.split(' ').next().unwrap()
        ))
    }

    /// Waits until `listener` has these [`COUNTERS`]. No other listener may have closed an expired session.
    pub(crate) fn expect(&self, listener: &str, counts: [u32; 5]) {
        let agent = https_agent(&Settings::default(), Duration::from_secs(120)).unwrap();
        let label = format!("listener=\"{listener}\"");
        ottla_test_wait::retry(|| {
            let mut response = agent.get(&self.0).call().unwrap();
            let text = response.body_mut().read_to_string().unwrap();
            let value = |name: &str, label: &str| {
                let line = text
                    .lines()
                    .find(|it| it.starts_with(name) && it.contains(label))?;
                line.rsplit_once(' ')?.1.parse::<u32>().ok()
            };
            let found =
                COUNTERS.map(|it| value(&format!("kafka_server_socketservermetrics_{it}"), &label));
            let total = value(
                "kafka_network_socketserver_expiredconnectionskilledcount",
                "",
            );
            match found == counts.map(Some) && total == Some(counts[4]) {
                true => Ok(()),
                false => Err(format!("{found:?} and {total:?} instead of {counts:?}")),
            }
        });
    }
}
