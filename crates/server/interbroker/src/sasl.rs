//! The requests and responses of a SASL login on a connection to another node.
//!
//! They are sent between the requests of [`Links`](crate::Links), while none of those is in flight. Their versions are
//! fixed: every node with a metadata quorum supports version 1 of both APIs.

use ottla_protocol::{
    ApiKey, Frame, Reader, Request, encode_request,
    messages::{
        RequestHeader, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
        SaslHandshakeResponse,
    },
    parse_response,
};
use ottla_types::{ErrorCode, text::Quoted};
use thiserror::Error;

const VERSION: i16 = 1;
const CORRELATION_ID: i32 = i32::MAX;

/// Why a login cannot go on.
#[derive(Debug, Error)]
pub enum LoginFault {
    /// A request cannot be encoded, or a response does not match its request.
    #[error("a SASL message is malformed")]
    Malformed,
    /// The listener does not offer the mechanism. Has those that it offers.
    #[error("its listener offers only the mechanisms {}", Quoted(.0.join(",")))]
    Mechanism(Vec<String>),
    /// The listener does not use SASL, or refuses to renew the session yet.
    #[error("its listener expects no SASL handshake")]
    Unexpected,
    /// The node has refused the credentials. Has its message.
    #[error("it answers {0}")]
    Refused(String),
}

/// The request that starts a login.
pub fn handshake_request(mechanism: &str) -> Result<Frame, LoginFault> {
    encode(&SaslHandshakeRequest {
        mechanism: mechanism.into(),
    })
}

/// Checks the response to a [`handshake_request`].
pub fn read_handshake(frame: &[u8]) -> Result<(), LoginFault> {
    let response =
        SaslHandshakeResponse::decode(&mut body(ApiKey::SASL_HANDSHAKE, frame)?, VERSION);
    let response = response.map_err(|_| LoginFault::Malformed)?;
    match response.error_code {
        ErrorCode::NONE => Ok(()),
        ErrorCode::UNSUPPORTED_SASL_MECHANISM => {
            let offered = response.mechanisms.iter().map(ToString::to_string);
            Err(LoginFault::Mechanism(offered.collect()))
        }
        _ => Err(LoginFault::Unexpected),
    }
}

/// The request that carries a token.
pub fn token_request(token: &[u8]) -> Result<Frame, LoginFault> {
    encode(&SaslAuthenticateRequest {
        auth_bytes: token.into(),
        ..SaslAuthenticateRequest::default()
    })
}

/// The server's token and the session lifetime in milliseconds, from the response to a [`token_request`].
pub fn read_token(frame: &[u8]) -> Result<(Vec<u8>, i64), LoginFault> {
    let response =
        SaslAuthenticateResponse::decode(&mut body(ApiKey::SASL_AUTHENTICATE, frame)?, VERSION);
    let response = response.map_err(|_| LoginFault::Malformed)?;
    match response.error_code {
        ErrorCode::NONE => Ok((
            response.auth_bytes.into_owned(),
            response.session_lifetime_ms,
        )),
        _ => Err(LoginFault::Refused(
            response.error_message.unwrap_or_default().into_owned(),
        )),
    }
}

fn encode(request: &impl Request) -> Result<Frame, LoginFault> {
    let header = RequestHeader {
        correlation_id: CORRELATION_ID,
        ..RequestHeader::default()
    };
    encode_request(VERSION, &header, request).map_err(|_| LoginFault::Malformed)
}

fn body(api: ApiKey, frame: &[u8]) -> Result<Reader<'_>, LoginFault> {
    match parse_response(api, VERSION, frame) {
        Ok((header, body)) if header.correlation_id == CORRELATION_ID => Ok(body),
        _ => Err(LoginFault::Malformed),
    }
}
