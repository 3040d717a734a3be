//! The ports of Strimzi's metrics reporter, and of the Java agent that its readiness probe asks.

use std::sync::Arc;

use axum::{Router, http::StatusCode, routing::get};
use ottla_config::BrokerConfig;
use ottla_types::text::Escaped;
use regex::RegexSet;
use tracing::{info, warn};

use super::{
    Shared,
    health::readiness,
    routes::Refusal,
    sockets::{self, Listen},
};
use crate::admin_defaults::AdminDefaults;

/// The loopback port of the agent.
const PROBE_PORT: u16 = 8080;

/// Binds the agent's port, if the JVM options name the agent.
pub(super) fn bind_probe<T>(
    config: &BrokerConfig,
    defaults: &AdminDefaults,
    listen: Listen<'_, T>,
) -> Option<T> {
    let mut jars = defaults
        .java_options
        .split_whitespace()
        .filter_map(|it| it.split('=').next()?.rsplit(['/', ':']).next());
    jars.find(|it| it.starts_with("kafka-agent"))?;
    sockets::bind_unless_needed(config, ([127, 0, 0, 1], PROBE_PORT).into(), listen)
        .inspect_err(|error| warn!("Strimzi's readiness probe will fail, since port {PROBE_PORT} cannot be used: {error}."))
        .ok()
}

pub(super) fn probe_router(shared: &Arc<Shared>) -> Router {
    let shared = Arc::clone(shared);
    let ready = get(async move || {
        readiness(&shared)
            .map(|()| StatusCode::NO_CONTENT)
            .map_err(Refusal::unavailable)
    });
    Router::new()
        .route("/v1/ready", ready.clone())
        .route("/v1/ready/", ready)
}

/// Binds the reporter's port, if the configuration names the reporter.
pub(super) fn bind_reporter<T>(
    config: &BrokerConfig,
    listen: Listen<'_, T>,
) -> Option<(T, Allowlist)> {
    let admin = &config.admin;
    if !config.names_strimzi_reporter() || !admin.reporter_is_enabled {
        return None;
    }
    if admin.metrics_access == "none" {
        info!(
            "The port of Strimzi's metrics reporter stays closed, because ottla.metrics.access=none."
        );
        return None;
    }
    let bind = || -> Result<_, String> {
        let allowlist = Allowlist::new(&admin.reporter_allowlist).map_err(|error| {
            format!("prometheus.metrics.reporter.allowlist is invalid: {error}")
        })?;
        let address = admin
            .reporter_listener
            .strip_prefix("http://")
            .and_then(sockets::host_and_port);
        let (host, port) = address.ok_or("expected http://[HOST]:PORT")?;
        let bound = sockets::bind(host, port, &|address| {
            sockets::bind_unless_needed(config, address, listen)
        });
        Ok((bound.map_err(|error| error.to_string())?, allowlist))
    };
    let shown = Escaped(&admin.reporter_listener);
    bind()
        .inspect_err(|reason| {
            warn!("prometheus.metrics.reporter.listener={shown} stays closed: {reason}.")
        })
        .ok()
}

/// The patterns for the whole names of the metrics that the reporter's port serves.
#[derive(Clone, Debug)]
pub(super) struct Allowlist(RegexSet);

impl Allowlist {
    fn new(patterns: &[String]) -> Result<Self, regex::Error> {
        // The reporter does not filter the metrics of the JVM, and matches names before they get their type's suffix.
        let patterns = patterns
            .iter()
            .map(String::as_str)
            .chain(["jvm_.*", "process_.*"]);
        RegexSet::new(patterns.map(|it| format!("^(?:{it})(?:_total|_count|_sum|_bucket|_info)?$")))
            .map(Self)
    }

    /// The allowed lines of a scrape.
    pub(super) fn filter(&self, scrape: &str) -> String {
        let mut last = ("", false);
        let lines = scrape.split_inclusive('\n').filter(|line| {
            let name = line
                .split([' ', '{'])
                .nth(if line.starts_with('#') { 2 } else { 0 })
                .unwrap_or_default();
            if name != last.0 {
                last = (name, self.0.is_match(name));
            }
            last.1
        });
        lines.collect()
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    #[test]
    fn the_port_of_the_probe_is_opened_only_for_the_agent() {
        let sources = Sources {
            default_log_dir: "/data".to_owned(),
            ..Sources::default()
        };
        let config = sources.load().unwrap().config;
        let bound = |options: &str| {
            let defaults = AdminDefaults {
                java_options: options.to_owned(),
                ..AdminDefaults::default()
            };
            bind_probe(&config, &defaults, &|it| Ok(it.to_string()))
        };
        assert_eq!(
            bound("-javaagent:/other.jar=/tmp/kafka-agent.properties"),
            None
        );
        assert_eq!(
            bound("-javaagent:/a.jar -javaagent:/libs/kafka-agent-1.0.jar=/b").unwrap(),
            "127.0.0.1:8080"
        );
    }

    #[test]
    fn the_allowlist_matches_whole_names() {
        let allowed = "# TYPE a_total counter\na_total{t=\"b\"} 1\njvm_x 2\n";
        let scrape = format!("# HELP ab a\nab 1\n{allowed}b{{t=\"a\"}} 3\n");
        assert_eq!(
            Allowlist::new(&["a".to_owned()]).unwrap().filter(&scrape),
            allowed
        );
    }
}
