//! Adds the parts of a broker that are outside its [`Node`](ottla_node::Node) to the health report.

use std::sync::Arc;

use ottla_node::health::{HealthSource, Problem, Severity};
use ottla_types::Mono;

use crate::{network::providers::Providers, threads::dispatch::Dispatch};

pub(crate) fn attach(dispatch: &Dispatch, providers: Providers) {
    // The pattern has no `..`, so a new part does not compile until its place in the report is chosen.
    let Dispatch {
        node,
        // `providers` covers the logins that depend on another server.
        sasl: _,
        // `listeners` reports the limits and the failed changes.
        connections: _,
        config_changed: _,
        tls,
        // The tools check the log directories.
        disks: _,
        // A failed node closes its listeners.
        failed: _,
        // These only pass work and data on.
        clock: _,
        wakers: _,
        metadata: _,
        deadlines: _,
        wake_movers: _,
        fetchers: _,
        peer_messages: _,
        logs_created: _,
        index_writes: _,
        metrics: _,
        owns_process: _,
    } = dispatch;
    node.add_health_source(Arc::new(providers));
    node.add_health_source(tls.clone());
}

impl HealthSource for Providers {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        let mut failures = self.failures();
        // The mechanisms of a listener may share a provider.
        failures.dedup_by_key(|(listener, it)| (listener.clone(), it.setting, it.refuses_clients));
        for (listener, failure) in failures {
            let (severity, effect) = match (failure.refuses_clients, &listener) {
                (true, _) => (Severity::Failing, "Clients are refused"),
                (false, Some(_)) => (Severity::Degraded, "Tokens are checked with earlier keys"),
                (false, None) => (
                    Severity::Degraded,
                    "Every action without a cached decision is allowed",
                ),
            };
            let name = listener.map_or_else(
                || "OPA".to_owned(),
                |it| format!("the OAuth provider of listener {it}"),
            );
            let text = format!(
                "Requests to {name} have failed for {} s: {}. {effect}. Check the server at {}.",
                failure.lasted.as_secs(),
                failure.error.trim_end_matches('.'),
                failure.setting
            );
            problems.push(Problem::new(severity, format!("{name} fails"), text));
        }
    }
}
