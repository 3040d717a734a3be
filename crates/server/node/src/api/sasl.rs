//! SaslHandshake (key 17), versions 0-1, and SaslAuthenticate (key 36), versions 0-2, outside of a login.
//!
//! The requests of a login do not get here: `session` answers them.

use ottla_protocol::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use ottla_types::ErrorCode;

use crate::request::{Call, Reply};

pub(crate) fn handshake(call: &mut Call<'_>, _: SaslHandshakeRequest<'_>) -> Reply {
    call.respond(SaslHandshakeResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE,
        ..SaslHandshakeResponse::default()
    })
}

pub(crate) fn authenticate(call: &mut Call<'_>, _: SaslAuthenticateRequest<'_>) -> Reply {
    let message = "SaslAuthenticate request received after successful authentication";
    call.respond(SaslAuthenticateResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE,
        error_message: Some(message.into()),
        ..SaslAuthenticateResponse::default()
    })
}
