//! Responses to requests that a broker has forwarded in an Envelope request (KIP-590).

use std::borrow::Cow;

use ottla_protocol::{Frame, encode_response, messages::EnvelopeResponse};
use ottla_types::ErrorCode;

use super::reply::Reply;

/// Header fields of the Envelope request (KIP-590) that contained a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EnvelopeHeader {
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
}

/// Puts the response to a forwarded request into an Envelope response.
pub(crate) fn wrap(envelope: EnvelopeHeader, inner: &Frame) -> Option<Frame> {
    let bytes = inner.to_vec().ok()?;
    let response = EnvelopeResponse {
        // Without the length prefix.
        response_data: Some(Cow::Borrowed(bytes.get(4..)?)),
        ..EnvelopeResponse::default()
    };
    encode_response(envelope.version, envelope.correlation_id, &response).ok()
}

/// Answers that this node is not the active controller, so that the broker looks for it.
pub(crate) fn not_controller(envelope: EnvelopeHeader) -> Reply {
    let response = EnvelopeResponse {
        error_code: ErrorCode::NOT_CONTROLLER,
        ..EnvelopeResponse::default()
    };
    let frame = encode_response(envelope.version, envelope.correlation_id, &response);
    frame.map_or(Reply::Close, Reply::Ready)
}
