//! The check that every request passes before its body is decoded.

use ottla_protocol::{ApiKey, messages::RequestHeader};
use ottla_types::Now;

use super::{api_row::Api, call::RequestContext, metering::Metering};
use crate::{admission::Caller, node::Node};

/// Why a request is not passed to its handler.
pub(crate) enum Refused {
    /// The connection has to be closed.
    Close,
    /// The ACLs are not loaded yet. The connection has to be closed, and the client tries again.
    AwaitsAcls,
    /// An ApiVersions request of an unknown version, which is answered with the supported versions.
    UnknownVersion(RequestContext),
}

/// Checks the header of a request: whether its connection is authenticated, and whether its version of `api` is
/// served.
pub(crate) fn admit(
    node: &Node,
    now: Now,
    connection: Caller<'_>,
    api: &'static Api,
    header: &RequestHeader<'_>,
    request_bytes: usize,
) -> Result<RequestContext, Refused> {
    let key = api.key;
    let admission = node.admission();
    if admission.is_some_and(|admission| !admission.accepts(connection.facts, key)) {
        return Err(Refused::Close);
    }
    if must_wait_for_acls(node, connection, key) {
        return Err(Refused::AwaitsAcls);
    }
    let context = RequestContext {
        api,
        version: header.request_api_version,
        correlation_id: header.correlation_id,
        request_bytes,
        received_at: now.mono,
        envelope: None,
        metering: Metering::default(),
    };
    if api.versions.contains(&context.version) {
        Ok(context)
    } else if key == ApiKey::API_VERSIONS {
        Err(Refused::UnknownVersion(context))
    } else {
        Err(Refused::Close)
    }
}

/// Whether the request comes too early (A4). Versions and logins need no ACLs.
fn must_wait_for_acls(node: &Node, connection: Caller<'_>, key: ApiKey) -> bool {
    let context = node.context();
    let Some(authorizer) = context.authorizer().filter(|_| context.awaits_acls()) else {
        return false;
    };
    let is_login = matches!(
        key,
        ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE
    );
    let is_served = is_login || authorizer.is_super_user(&connection.identity.principal);
    !(is_served && context.static_config().starts_early(&connection.listener))
}
