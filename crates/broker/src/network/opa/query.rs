//! One query to OPA, and the meaning of its response.

use std::{collections::BTreeMap, io, time::Duration};

use ottla_tls::ureq::{self, Agent};
use ottla_types::text::Escaped;
use rustix::io::Errno;
use serde_json::{Deserializer, value::RawValue};

use crate::clock::Clock;

/// The largest response that is read.
const MAX_RESPONSE_BYTES: u64 = 1 << 20;

/// The reason why a query has no decision.
#[derive(Debug)]
pub(super) struct Fault {
    pub(super) cause: String,
    /// Whether the plugin would fail too, and apply `opa.authorizer.allow.on.error`. Every other fault denies.
    pub(super) fails_plugin: bool,
}

/// Whether the policy allows the action in `document`.
pub(super) fn send(
    agent: &Agent,
    url: &str,
    document: &str,
    timeout: Duration,
    clock: Clock,
) -> Result<bool, Fault> {
    let begun = clock.mono();
    let attempt = || {
        let left = timeout.saturating_sub(clock.mono().since(begun));
        let post = agent.post(url).content_type("application/json").config();
        post.timeout_global(Some(left))
            .http_status_as_error(false)
            .build()
            .send(document)
    };
    // OPA may have closed an idle connection just as it was used again.
    let response = attempt().or_else(|error| match error {
        ureq::Error::Io(_) => attempt(),
        error => Err(error),
    });
    let mut response = response.map_err(|error| Fault {
        fails_plugin: matches!(error, ureq::Error::Timeout(_)) || is_of_network(&error),
        cause: error.to_string(),
    })?;
    let body = response.body_mut().with_config().limit(MAX_RESPONSE_BYTES);
    // The plugin has no limit for the time or size of a body.
    let body = body.read_to_vec().map_err(|error| Fault {
        fails_plugin: is_of_network(&error),
        cause: error.to_string(),
    })?;
    decision(response.status().as_u16(), &String::from_utf8_lossy(&body))
}

/// Whether OPA cannot be reached. Not so if this node lacks a resource, or its rules for TLS or HTTP refuse a response.
fn is_of_network(error: &ureq::Error) -> bool {
    const EXHAUSTED: [Errno; 4] = [Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::NOBUFS];
    match error {
        ureq::Error::Io(error) => {
            error.kind() != io::ErrorKind::InvalidData
                && Errno::from_io_error(error).is_none_or(|it| !EXHAUSTED.contains(&it))
        }
        ureq::Error::HostNotFound | ureq::Error::ConnectionFailed => true,
        _ => false,
    }
}

/// Like the plugin, this reads only the first JSON value, so an empty body and `404 page not found` are denials.
fn decision(status: u16, body: &str) -> Result<bool, Fault> {
    // Raw values have no limit for their depth or their numbers.
    let first = Deserializer::from_str(body).into_iter::<&RawValue>().next();
    let first = first.transpose().map_err(|_| Fault {
        cause: format!("the response with status {status} is not JSON"),
        fails_plugin: true,
    })?;
    let fields: Option<BTreeMap<String, &RawValue>> =
        first.and_then(|it| serde_json::from_str(it.get()).ok());
    let field = |name: &str| Some(fields.as_ref()?.get(name)?.get());
    if (200..300).contains(&status) {
        return Ok(field("result") == Some("true"));
    }
    let code: String = field("code")
        .unwrap_or("no code")
        .chars()
        .take(50)
        .collect();
    Err(Fault {
        cause: format!("the response has the status {status} and {}", Escaped(code)),
        fails_plugin: false,
    })
}
