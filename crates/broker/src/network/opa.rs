//! The OPA authorizer: asks Open Policy Agent about each action, as `opa-kafka-plugin` does, and caches its decisions.
//!
//! A query blocks the thread of its connection, which `net` replaces as if it waited for a disk.
//!
//! O1  a cached decision never waits for OPA
//! O2  a query that fails or is slow decides only its own action
//! O3  only a query that OPA has answered with a success status is cached
//! O4  `opa.authorizer.allow.on.error` applies only where it does in the plugin, and never to a limit of this node

mod cache;
mod gate;
mod input;
mod query;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_config::{BrokerConfig, Value};
use ottla_login::System;
use ottla_node::{PolicyAgent, PolicyQuery, PolicyVerdict};
use ottla_security::{
    provider::{Outage, Provider, ProviderFailure},
    sasl::HttpRequest,
};
use ottla_tls::ureq::Agent;
use ottla_types::{Saturate as _, WallMs, text::Escaped};
use parking_lot::{Mutex, RwLock};
use tracing::{info, warn};

use self::{
    cache::Cache,
    gate::{Gate, MAX_ROUNDS},
};
use crate::{clock::Clock, error::StartError};

/// The plugin's time limit for a query.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Opa {
    url: String,
    agent: Agent,
    timeout: Duration,
    allows_on_error: bool,
    cache: RwLock<Cache>,
    gate: Gate,
    outage: Outage,
    /// Whether the last failed query was allowed.
    fails_open: AtomicBool,
    /// The query that tests OPA after a failure: the last one that it has decided, or else the first one.
    probe: Mutex<Option<String>>,
    clock: Clock,
}

/// The agent of a node with the OPA authorizer. Reads the trust store, and sends nothing.
pub(crate) fn load(config: &BrokerConfig, clock: Clock) -> Result<Option<Arc<Opa>>, StartError> {
    if !config.asks_opa() {
        return Ok(None);
    }
    let number = |key| match config.value(key) {
        Some(Value::Int(number)) => number.unsigned_abs(),
        _ => 0,
    };
    let mut request = request(config);
    request.read_timeout = Duration::from_millis(number("ottla.opa.timeout.ms").into());
    let allows_on_error =
        config.value("opa.authorizer.allow.on.error") == Some(&Value::Boolean(true));
    if allows_on_error && request.read_timeout < PLUGIN_TIMEOUT {
        warn!(
            "ottla.opa.timeout.ms is raised to 5000: with opa.authorizer.allow.on.error, less would allow actions that the plugin denies."
        );
        request.read_timeout = PLUGIN_TIMEOUT;
    }
    let agent = System::from_environment()
        .http_agent(&request)
        .map_err(|error| {
            let error = error
                .to_string()
                .replace("ssl.truststore.location", "ssl.truststore.path");
            let error = error.replace("ssl.truststore.", "opa.authorizer.truststore.");
            StartError::Unsupported(format!(
                "opa.authorizer.url or opa.authorizer.truststore.path cannot be used: {error}"
            ))
        })?;
    let cache = Cache::new(
        number("opa.authorizer.cache.initial.capacity").saturate(),
        number("opa.authorizer.cache.maximum.size").saturate(),
        Duration::from_secs(number("opa.authorizer.cache.expire.after.seconds").into()),
    );
    Ok(Some(Arc::new(Opa {
        url: request.url,
        agent,
        timeout: request.read_timeout,
        allows_on_error,
        outage: Outage::default(),
        fails_open: AtomicBool::new(allows_on_error),
        probe: Mutex::new(None),
        cache: RwLock::new(cache),
        gate: Gate::default(),
        clock,
    })))
}

/// The URL and the trust store.
fn request(config: &BrokerConfig) -> HttpRequest {
    let mut request = HttpRequest::get(config.text("opa.authorizer.url").unwrap_or_default());
    if let Some(path) = config.text("opa.authorizer.truststore.path") {
        let format = config
            .text("opa.authorizer.truststore.type")
            .unwrap_or_default();
        let password = match config.value("opa.authorizer.truststore.password") {
            Some(Value::Secret(password)) => Some(password.expose()),
            _ => (format != "PEM").then_some("changeit"),
        };
        for (name, value) in [
            ("location", Some(&*path)),
            ("type", Some(&*format)),
            ("password", password),
        ] {
            request
                .ssl
                .extend(value.map(|it| (format!("ssl.truststore.{name}"), it.into())));
        }
    }
    request
}

impl PolicyAgent for Opa {
    fn decide(&self, query: &PolicyQuery<'_>) -> PolicyVerdict {
        let (key, begun) = (input::key(query), self.clock.mono());
        if let Some(is_allowed) = self.cache.read().get(&key, begun) {
            return verdict(is_allowed);
        }
        let Some(waited) = query.waited_micros else {
            return self.ask(
                query,
                key,
                self.timeout.saturating_mul(MAX_ROUNDS.saturate()),
            );
        };
        // Other groups wait meanwhile. One query that times out leaves as much time for the rest.
        if Duration::from_micros(waited.load(Ordering::Relaxed)) >= self.timeout.saturating_mul(2) {
            return PolicyVerdict::DeniedOnError;
        }
        let verdict = self.ask(query, key, self.timeout);
        waited.fetch_add(
            self.clock.mono().since(begun).as_micros().saturate(),
            Ordering::Relaxed,
        );
        verdict
    }
}

impl Provider for Opa {
    fn is_due(&self, now: WallMs) -> bool {
        self.outage.is_retry_due(now)
    }

    fn poll(&self, now: WallMs) {
        self.outage.retried(now);
        let probe = self.probe.lock().clone();
        if let Some(document) = probe {
            self.send(document);
        }
    }

    fn failure(&self, now: WallMs) -> Option<ProviderFailure> {
        let refuses = !self.fails_open.load(Ordering::Relaxed);
        self.outage.failure("opa.authorizer.url", refuses, now)
    }
}

impl Opa {
    /// Sends no further queries of clients, since the node has stopped.
    pub(super) fn close(&self) {
        self.gate.close();
    }

    fn ask(&self, query: &PolicyQuery<'_>, key: cache::Key, max_wait: Duration) -> PolicyVerdict {
        let Some(_turn) = self.gate.enter(max_wait) else {
            warn!(
                "Denying an action, since too many queries wait for OPA, or the node has stopped."
            );
            return PolicyVerdict::DeniedOnError;
        };
        // The same query of another connection may have ended during the wait.
        if let Some(is_allowed) = self.cache.read().get(&key, self.clock.mono()) {
            return verdict(is_allowed);
        }
        let verdict = self.send(input::document(query));
        if matches!(verdict, PolicyVerdict::Allowed | PolicyVerdict::Denied) {
            self.cache
                .write()
                .insert(key, verdict == PolicyVerdict::Allowed, self.clock.mono());
        }
        verdict
    }

    /// Sends a query, and records whether OPA has decided it.
    fn send(&self, document: String) -> PolicyVerdict {
        let url = || Escaped(ottla_security::without_credentials(&self.url));
        self.probe.lock().get_or_insert_with(|| document.clone());
        self.outage.asked(self.clock.now().wall);
        let fault = match query::send(&self.agent, &self.url, &document, self.timeout, self.clock) {
            Ok(is_allowed) => {
                *self.probe.lock() = Some(document);
                if self.outage.answered() {
                    info!("OPA answers again at {}.", url());
                }
                return verdict(is_allowed);
            }
            Err(fault) => fault,
        };
        let is_allowed = self.allows_on_error && fault.fails_plugin;
        self.fails_open.store(is_allowed, Ordering::Relaxed);
        let (verdict, effect) = match is_allowed {
            true => (PolicyVerdict::AllowedOnError, "allowed"),
            false => (PolicyVerdict::DeniedOnError, "denied"),
        };
        if self.outage.failed(&fault.cause, self.clock.now().wall) {
            warn!(
                "OPA does not answer a query at {}: {}. Each action whose query fails like this is {effect}.",
                url(),
                fault.cause
            );
        }
        verdict
    }
}

const fn verdict(is_allowed: bool) -> PolicyVerdict {
    if is_allowed {
        PolicyVerdict::Allowed
    } else {
        PolicyVerdict::Denied
    }
}
