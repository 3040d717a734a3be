//! Failures that a test injects into the requests of its clients.
//!
//! F1  only a node of a [`Builder`](crate::Builder) can have [`Faults`]: no setting or request creates them
//! F2  requests on other listeners than the clients' are never affected, so the nodes keep working with each other

mod responses;

use ottla_node::Node;
use ottla_protocol::{ApiKey, Frame, parse_request};
use ottla_types::{
    ErrorCode, Mono,
    extensions::client_ids,
    text::{Quoted, joined, plural},
};
use parking_lot::Mutex;
use tracing::{info, warn};

use self::responses::Answer;
use crate::error::StartError;

/// The parts of a node that may use the clients' listener. Only a fault that names them applies to them.
const BUILT_IN_CLIENTS: [&str; 4] = [
    client_ids::DELIVERY,
    client_ids::REGISTRY,
    client_ids::CONSOLE,
    client_ids::EXPORTER,
];

/// The most faults that can be pending.
const MAX_FAULTS: usize = 10_000;

/// A failure of the next requests of one API, for [`EmbeddedCluster::inject`](crate::EmbeddedCluster::inject).
#[derive(Clone, Debug)]
#[must_use]
pub struct Fault {
    api: String,
    /// `None` drops the response.
    error: Option<String>,
    count: u32,
    client_id: Option<String>,
}

impl Fault {
    /// The next request of `api`, such as `Produce`, is not carried out, and gets `error`, such as
    /// `NOT_LEADER_OR_FOLLOWER`.
    pub fn error(api: impl Into<String>, error: impl Into<String>) -> Self {
        Self {
            error: Some(error.into()),
            ..Self::dropped_response(api)
        }
    }

    /// The next request of `api` is carried out. Then its connection is closed in place of the response.
    pub fn dropped_response(api: impl Into<String>) -> Self {
        Self {
            api: api.into(),
            error: None,
            count: 1,
            client_id: None,
        }
    }

    /// Sets the number of requests that fail. The default is 1.
    pub const fn times(mut self, count: u32) -> Self {
        self.count = count;
        self
    }

    /// Limits the fault to the clients with this `client.id`.
    pub fn client_id(mut self, id: impl Into<String>) -> Self {
        self.client_id = Some(id.into());
        self
    }

    fn check(self) -> Result<Pending, String> {
        let api = ApiKey::ALL.iter().find(|it| is_named(it.name(), &self.api));
        let api = *api.ok_or_else(|| {
            format!(
                "{} is not the name of an API, such as Produce",
                Quoted(&self.api)
            )
        })?;
        let error = self.error.as_deref().map(error_named).transpose()?;
        if error.is_some() && !responses::APIS.contains(&api) {
            let names = Vec::from_iter(responses::APIS.iter().map(|it| it.name()));
            return Err(format!(
                "{} cannot be given an error; these APIs can: {}",
                api.name(),
                joined(&names)
            ));
        }
        if error == Some(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND) {
            return Err(
                "NOT_ENOUGH_REPLICAS_AFTER_APPEND follows an append, but a request that is given an error is not \
                 carried out; use drop_response for a write that is not acknowledged"
                    .to_owned(),
            );
        }
        if LOGIN_APIS.contains(&api) {
            return Err(format!(
                "{} is part of opening a connection, and cannot be made to fail",
                api.name()
            ));
        }
        if self.count == 0 {
            return Err("the count of a fault must be at least 1".to_owned());
        }
        Ok(Pending {
            api,
            error,
            left: self.count,
            client_id: self.client_id,
        })
    }
}

/// The APIs that a connection's login answers, before faults apply.
const LOGIN_APIS: [ApiKey; 3] = [
    ApiKey::API_VERSIONS,
    ApiKey::SASL_HANDSHAKE,
    ApiKey::SASL_AUTHENTICATE,
];

/// Whether two names are equal apart from case and underscores.
fn is_named(name: &str, given: &str) -> bool {
    name.replace('_', "")
        .eq_ignore_ascii_case(&given.replace('_', ""))
}

fn error_named(given: &str) -> Result<ErrorCode, String> {
    // This is librdkafka's name.
    if is_named("NOT_LEADER_FOR_PARTITION", given) {
        return Ok(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
    let mut errors = ErrorCode::ALL.iter().filter(|it| !it.is_none());
    let found = errors.find(|it| is_named(it.name(), given));
    found.copied().ok_or_else(|| {
        format!(
            "{} is not the name of a Kafka error, such as NOT_LEADER_OR_FOLLOWER",
            Quoted(given)
        )
    })
}

/// A fault that waits for requests.
#[derive(Debug)]
struct Pending {
    api: ApiKey,
    error: Option<ErrorCode>,
    left: u32,
    client_id: Option<String>,
}

/// The effect of a fault on one request.
#[derive(Debug)]
pub(crate) enum Effect {
    /// The request is not handled, and gets this response.
    Respond(Frame),
    /// The request is not handled, and its connection is closed.
    Close,
    /// The request is handled, and its connection is closed in place of the response.
    DropResponse,
}

/// The pending faults of a cluster, oldest first.
#[derive(Debug)]
pub(crate) struct Faults {
    /// The name of the clients' listener.
    listener: String,
    pending: Mutex<Vec<Pending>>,
}

impl Faults {
    pub(crate) fn new(listener: String) -> Self {
        let pending = Mutex::default();
        Self { listener, pending }
    }

    pub(crate) fn add(&self, fault: Fault) -> Result<(), StartError> {
        let fault = fault.check().map_err(StartError::InvalidArgument)?;
        let mut pending = self.pending.lock();
        if pending.len() >= MAX_FAULTS {
            let message = format!("{MAX_FAULTS} faults are pending already");
            return Err(StartError::InvalidArgument(message));
        }
        pending.push(fault);
        Ok(())
    }

    /// The number of requests that have yet to fail.
    pub(crate) fn count(&self) -> u64 {
        let pending = self.pending.lock();
        pending.iter().map(|it| u64::from(it.left)).sum()
    }

    /// Logs each fault that still waits for requests.
    pub(crate) fn log_pending(&self) {
        for fault in &*self.pending.lock() {
            let effect = fault.error.map_or("a dropped response", ErrorCode::name);
            let client = fault.client_id.as_ref();
            let client = client.map_or_else(
                || "any client".to_owned(),
                |id| format!("client {}", Quoted(id)),
            );
            let (left, api) = (fault.left, fault.api.name());
            info!(
                "Pending fault: {effect} for {left} {api} request{} of {client}",
                plural(left)
            );
        }
    }

    pub(crate) fn clear(&self) {
        self.pending.lock().clear();
    }

    /// Whether a request on `listener` can meet a fault now.
    pub(crate) fn apply_to(&self, listener: &str) -> bool {
        listener == self.listener && !self.pending.lock().is_empty()
    }

    /// Applies the oldest fault that matches a request of a client. `frame` is without its length.
    pub(crate) fn take(
        &self,
        now: Mono,
        frame: &[u8],
        node: &Node,
        connection: u64,
    ) -> Option<Effect> {
        // The node reports requests that cannot be read.
        let (header, body) = parse_request(frame).ok()?;
        let client_id = header.client_id.as_deref().unwrap_or_default();
        let mut pending = self.pending.lock();
        let (index, fault) = pending.iter_mut().enumerate().find(|(_, it)| {
            it.api.0 == header.request_api_key
                && (it.client_id.as_ref()).map_or_else(
                    || !BUILT_IN_CLIENTS.contains(&client_id),
                    |id| id == client_id,
                )
        })?;
        let (api, client_id) = (fault.api.name(), Quoted(client_id));
        let effect = match fault.error {
            None => {
                info!("Injected fault: dropping the response to {api} of client {client_id}");
                Effect::DropResponse
            }
            Some(code) => {
                let answer = responses::refuse(
                    &header,
                    body,
                    code,
                    (node, now),
                    (&self.listener, connection),
                );
                let effect = match answer {
                    Ok(Answer::Error(frame)) => Effect::Respond(frame),
                    Ok(Answer::Close) => Effect::Close,
                    Ok(Answer::AskAgain(frame)) => return Some(Effect::Respond(frame)),
                    Ok(Answer::Unaffected) => return None,
                    Err(error) => {
                        warn!("Cannot inject {code} into {api} of client {client_id}: {error}");
                        return None;
                    }
                };
                info!("Injected fault: {code} for {api} of client {client_id}");
                effect
            }
        };
        fault.left -= 1;
        if fault.left == 0 {
            pending.remove(index);
        }
        Some(effect)
    }
}
