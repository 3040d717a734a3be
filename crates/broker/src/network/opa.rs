//! The OPA authorizer: asks Open Policy Agent about each action, as `opa-kafka-plugin` does, and caches its decisions.
//!
//! A query blocks the thread of its connection, which `net` replaces as if it waited for a disk.
//!
//! O1  a cached decision never waits for OPA
//! O2  a check waits at most `ottla.opa.timeout.ms` for its turn, and as long for OPA
//! O3  only a query that OPA has answered with a success status is cached
//! O4  `opa.authorizer.allow.on.error` applies only while OPA does not answer, and not to a limit of this node

mod cache;
mod gate;
mod input;

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ottla_config::{BrokerConfig, Value};
use ottla_login::System;
use ottla_node::{PolicyAgent, PolicyQuery, PolicyVerdict};
use ottla_security::sasl::HttpRequest;
use ottla_tls::ureq::{self, Agent};
use ottla_types::{Saturate as _, text::Escaped};
use parking_lot::RwLock;
use tracing::{info, warn};

use self::{
    cache::Cache,
    gate::{Closed, Gate},
};
use crate::{clock::Clock, error::StartError};

/// The largest response that is read.
const MAX_RESPONSE_BYTES: u64 = 1 << 20;

#[derive(Debug)]
struct Opa {
    url: String,
    agent: Agent,
    timeout: Duration,
    /// The verdict while OPA does not answer.
    on_error: PolicyVerdict,
    cache: RwLock<Cache>,
    gate: Gate,
    clock: Clock,
}

/// The agent of a node with the OPA authorizer. Reads the trust store, and sends nothing.
pub(crate) fn load(
    config: &BrokerConfig,
    clock: Clock,
) -> Result<Option<Arc<dyn PolicyAgent>>, StartError> {
    if !config.asks_opa() {
        return Ok(None);
    }
    let number = |key| match config.value(key) {
        Some(Value::Int(number)) => number.unsigned_abs(),
        _ => 0,
    };
    let mut request = request(config);
    request.read_timeout = Duration::from_millis(number("ottla.opa.timeout.ms").into());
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
        on_error: match config.value("opa.authorizer.allow.on.error") {
            Some(Value::Boolean(true)) => PolicyVerdict::AllowedOnError,
            _ => PolicyVerdict::DeniedOnError,
        },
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
            return self.ask(query, key);
        };
        if Duration::from_micros(waited.load(Ordering::Relaxed)) >= self.timeout {
            return if self.gate.is_down() {
                self.on_error
            } else {
                PolicyVerdict::DeniedOnError
            };
        }
        let verdict = self.ask(query, key);
        waited.fetch_add(
            self.clock.mono().since(begun).as_micros().saturate(),
            Ordering::Relaxed,
        );
        verdict
    }
}

impl Opa {
    fn ask(&self, query: &PolicyQuery<'_>, key: cache::Key) -> PolicyVerdict {
        let turn = match self.gate.enter(self.clock.mono(), self.timeout) {
            Ok(turn) => turn,
            Err(Closed::Down) => return self.on_error,
            Err(Closed::Busy) => {
                warn!("Denying an action, since too many queries wait for OPA.");
                return PolicyVerdict::DeniedOnError;
            }
        };
        // The same query of another connection may have ended during the wait.
        if let Some(is_allowed) = self.cache.read().get(&key, self.clock.mono()) {
            return verdict(is_allowed);
        }
        let (url, answer) = (
            Escaped(ottla_security::without_credentials(&self.url)),
            self.post(&input::document(query)),
        );
        let has_changed = turn.end(answer.is_ok(), self.clock.mono());
        if has_changed && answer.is_ok() {
            info!("OPA answers again at {url}.");
        }
        match answer {
            Ok((200..300, body)) => {
                let is_allowed = body["result"] == true;
                self.cache
                    .write()
                    .insert(key, is_allowed, self.clock.mono());
                verdict(is_allowed)
            }
            Ok((status, body)) => {
                let code: String = body["code"]
                    .as_str()
                    .unwrap_or_default()
                    .chars()
                    .take(50)
                    .collect();
                warn!(
                    "Denying an action, since {url} has answered with status {status} {}",
                    Escaped(code)
                );
                PolicyVerdict::DeniedOnError
            }
            Err(cause) => {
                if has_changed {
                    let effect = if self.on_error == PolicyVerdict::AllowedOnError {
                        "allowed"
                    } else {
                        "denied"
                    };
                    warn!(
                        "OPA does not answer at {url}: {cause}. Until it does, actions without a cached decision are {effect}."
                    );
                }
                self.on_error
            }
        }
    }

    /// The status and body of the response. A body that is not JSON comes from something else than OPA, and is an error.
    fn post(&self, document: &str) -> Result<(u16, serde_json::Value), String> {
        let begun = self.clock.mono();
        let attempt = || {
            let left = self.timeout.saturating_sub(self.clock.mono().since(begun));
            let post = self
                .agent
                .post(&self.url)
                .content_type("application/json")
                .config();
            let mut response = post
                .timeout_global(Some(left))
                .http_status_as_error(false)
                .build()
                .send(document)?;
            let body = response
                .body_mut()
                .with_config()
                .limit(MAX_RESPONSE_BYTES)
                .read_to_vec()?;
            Ok((response.status().as_u16(), body))
        };
        // OPA may have closed an idle connection just as it was used again.
        let response = attempt().or_else(|error| match error {
            ureq::Error::Io(_) => attempt(),
            error => Err(error),
        });
        let (status, body) = response.map_err(|error| error.to_string())?;
        match serde_json::from_slice(&body) {
            Ok(body) => Ok((status, body)),
            // The plugin denies after an empty response, whatever its settings.
            Err(_) if body.is_empty() => Ok((status, serde_json::Value::Null)),
            Err(_) => Err(format!("the response with status {status} is not JSON")),
        }
    }
}

const fn verdict(is_allowed: bool) -> PolicyVerdict {
    if is_allowed {
        PolicyVerdict::Allowed
    } else {
        PolicyVerdict::Denied
    }
}
