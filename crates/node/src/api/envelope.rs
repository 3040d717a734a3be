//! Envelope (key 58), version 0: a client's request that a broker forwards to the controller.
//!
//! The broker has checked the rights of the client. KIP-590.

use ottla_protocol::{
    ApiKey,
    messages::{EnvelopeRequest, EnvelopeResponse},
    parse_request,
};
use ottla_types::ErrorCode;

use super::{dispatch, row};
use crate::{
    admission::Admitted,
    request::{Call, EnvelopeHeader, Reply, RequestContext},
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
    let Ok((header, mut body)) = parse_request(&request.request_data) else {
        return refuse_with(call, ErrorCode::INVALID_REQUEST);
    };
    let key = ApiKey(header.request_api_key);
    let Some(api) = row(key, true).filter(|api| api.versions.contains(&header.request_api_version))
    else {
        return refuse_with(call, ErrorCode::UNSUPPORTED_VERSION);
    };
    if key == ApiKey::ENVELOPE || call.context.envelope.is_some() {
        return refuse_with(call, ErrorCode::INVALID_REQUEST);
    }
    let envelope = EnvelopeHeader {
        version: call.context.version,
        correlation_id: call.context.correlation_id,
    };
    let mut inner = Call {
        context: RequestContext {
            api,
            version: header.request_api_version,
            correlation_id: header.correlation_id,
            envelope: Some(envelope),
            ..call.context
        },
        client_id: header.client_id.as_deref().unwrap_or_default(),
        out: &mut *call.out,
        ..*call
    };
    dispatch(&mut inner, &mut body)
}
