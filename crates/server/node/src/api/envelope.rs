//! Envelope (key 58), version 0: a client's request that a broker forwards to the controller.
//!
//! The broker needs the right to forward. The inner request is authorized for the principal and address in the
//! Envelope, and has the client id of its own header. KIP-590.

use std::{net::SocketAddr, sync::OnceLock};

use ottla_protocol::{
    ApiKey,
    messages::{EnvelopeRequest, EnvelopeResponse},
    parse_request,
};
use ottla_quorum::ForwardedClient;
use ottla_types::ErrorCode;

use super::{dispatch, row};
use crate::{
    admission::{Admitted, Caller, ConnectionFacts},
    request::{Call, EnvelopeHeader, Reply, RequestContext, is_forwardable},
};

pub(crate) fn refuse(call: &Call<'_>, _: &EnvelopeRequest<'_>) -> Reply {
    refuse_with(call, ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
}

fn refuse_with(call: &Call<'_>, error_code: ErrorCode) -> Reply {
    call.respond(EnvelopeResponse {
        error_code,
        ..EnvelopeResponse::default()
    })
}

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<EnvelopeRequest<'_>>) -> Reply {
    let client = match ForwardedClient::of(&request) {
        Ok(client) => client,
        Err(error_code) => return refuse_with(call, error_code),
    };
    let Ok((header, mut body)) = parse_request(&request.request_data) else {
        return refuse_with(call, ErrorCode::UNSUPPORTED_VERSION);
    };
    let key = ApiKey(header.request_api_key);
    if !is_forwardable(key) {
        return refuse_with(call, ErrorCode::INVALID_REQUEST);
    }
    let Some(api) = row(key, true).filter(|api| api.versions.contains(&header.request_api_version))
    else {
        return refuse_with(call, ErrorCode::UNSUPPORTED_VERSION);
    };
    if call.node.context().awaits_acls() {
        return refuse_with(call, ErrorCode::NOT_CONTROLLER);
    }
    let envelope = EnvelopeHeader {
        version: call.context.version,
        correlation_id: call.context.correlation_id,
    };
    let client_id = header.client_id.as_deref().unwrap_or_default();
    let facts = ConnectionFacts {
        peer: SocketAddr::new(client.address, 0),
        client_id: OnceLock::from(Box::from(client_id)),
        ..call.connection.facts.clone()
    };
    let mut inner = Call {
        connection: Caller::new(&facts, &client.identity),
        context: RequestContext {
            api,
            version: header.request_api_version,
            correlation_id: header.correlation_id,
            envelope: Some(envelope),
            ..call.context
        },
        client_id,
        out: &mut *call.out,
        ..*call
    };
    dispatch(&mut inner, &mut body)
}
