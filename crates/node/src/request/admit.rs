//! The check that every request passes before its body is decoded.

use ottla_protocol::{ApiKey, messages::RequestHeader};
use ottla_types::Now;

use super::{api_row::Api, call::RequestContext};
use crate::{admission::ConnectionFacts, node::Node};

/// Why a request is not passed to its handler.
pub(crate) enum Refused {
    /// The connection has to be closed.
    Close,
    /// An ApiVersions request of an unknown version, which is answered with the supported versions.
    UnknownVersion(RequestContext),
}

/// Checks the header of a request: whether its connection is authenticated, and whether its version of `api` is
/// served.
pub(crate) fn admit(
    node: &Node,
    now: Now,
    connection: &ConnectionFacts,
    api: &'static Api,
    header: &RequestHeader<'_>,
    request_bytes: usize,
) -> Result<RequestContext, Refused> {
    let key = api.key;
    let admission = node.admission();
    if admission.is_some_and(|admission| !admission.accepts(connection, key)) {
        return Err(Refused::Close);
    }
    let context = RequestContext {
        api,
        version: header.request_api_version,
        correlation_id: header.correlation_id,
        request_bytes,
        received_at: now.mono,
        envelope: None,
    };
    if api.versions.contains(&context.version) {
        Ok(context)
    } else if key == ApiKey::API_VERSIONS {
        Err(Refused::UnknownVersion(context))
    } else {
        Err(Refused::Close)
    }
}
