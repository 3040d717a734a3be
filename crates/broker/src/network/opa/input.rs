//! The input document of a query, in the form of `opa-kafka-plugin`, and its key in the cache.

use std::net::{IpAddr, SocketAddr};

use ottla_node::PolicyQuery;
use ottla_security::acl::Client;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::cache::Key;

/// The digest of the principal, its address, the listener and the action. Unlike these, it has a fixed size.
pub(super) fn key(query: &PolicyQuery<'_>) -> Key {
    let (action, mut digest) = (query.action, Sha256::new());
    for text in [
        query.client.principal.as_str(),
        query.listener,
        action.resource_name,
    ] {
        digest.update(text.len().to_be_bytes());
        digest.update(text);
    }
    digest.update([
        action.operation.0.cast_unsigned(),
        action.resource_type.0.cast_unsigned(),
        query.is_for_any.into(),
    ]);
    match query.client.host {
        IpAddr::V4(address) => digest.update(address.octets()),
        IpAddr::V6(address) => digest.update(address.octets()),
    }
    digest.finalize().into()
}

/// The body of a request to OPA's data API.
pub(super) fn document(query: &PolicyQuery<'_>) -> String {
    let (action, principal) = (query.action, query.client.principal);
    let (name, pattern_type) = if query.is_for_any {
        ("", "PREFIXED")
    } else {
        (action.resource_name, "LITERAL")
    };
    let address = |it: SocketAddr| {
        format!(
            "{}:{}",
            Client::new(principal, it.ip()).host_text(),
            it.port()
        )
    };
    let (local, peer, number) = query.connection;
    let header = json!({
        "clientId": query.client_id,
        "correlationId": query.correlation_id,
        "requestApiKey": query.api.0,
        "requestApiVersion": query.version,
    });
    let input = json!({
        "action": {
            "resourcePattern": {
                "resourceType": action.resource_type.to_string(),
                "name": name,
                "patternType": pattern_type,
                "unknown": false,
            },
            "operation": action.operation.to_string(),
            "resourceReferenceCount": u8::from(!query.is_for_any),
            "logIfAllowed": query.logs_grant,
            "logIfDenied": query.logs_denial,
        },
        "requestContext": {
            "clientAddress": format!("/{}", query.client.host_text()),
            "clientInformation": {"softwareName": "unknown", "softwareVersion": "unknown"},
            "connectionId": format!("{}-{}-{number}", address(local), address(peer)),
            // The plugin documents the fields under `data`, and sends them under `name`.
            "header": {"data": header, "name": header, "headerVersion": query.api.request_header_version(query.version)},
            "listenerName": query.listener,
            "principal": {"principalType": principal.principal_type(), "name": principal.name()},
            "securityProtocol": query.listeners.protocol_of(query.listener).map(|it| it.to_string()),
        },
    });
    json!({"input": input}).to_string()
}
