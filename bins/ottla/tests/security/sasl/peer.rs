//! A client that sends the steps of a login in any order.

use std::{
    io::{ErrorKind, Read as _, Write as _},
    net::TcpStream,
    time::Duration,
};

use ottla_protocol::{
    ApiKey, Request, encode_request,
    json::to_json,
    messages::{
        MetadataRequest, RequestHeader, SaslAuthenticateRequest, SaslAuthenticateResponse,
        SaslHandshakeRequest,
    },
    parse_response,
};
use serde_json::Value;

/// One connection. Its methods return `None` if the server closes it instead of answering.
pub(crate) struct Peer(TcpStream);

/// The OAUTHBEARER message with a token.
pub(super) fn bearer(token: &str) -> Vec<u8> {
    format!("n,,\x01auth=Bearer {token}\x01\x01").into_bytes()
}

impl Peer {
    pub(crate) fn open(address: &str) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream
            .set_read_timeout(Some(Duration::from_secs(60)))
            .unwrap();
        Self(stream)
    }

    pub(crate) fn after_handshake(address: &str, mechanism: &str, version: i16) -> Self {
        let mut peer = Self::open(address);
        assert_eq!(peer.handshake(mechanism, version), Some(0));
        peer
    }

    pub(super) fn send_bytes(&mut self, bytes: &[u8]) {
        // The next read notices a closed connection.
        let _closed = self.0.write_all(bytes);
    }

    pub(super) fn send_frame(&mut self, frame: &[u8]) {
        let length = i32::try_from(frame.len()).unwrap().to_be_bytes();
        self.send_bytes(&[&length, frame].concat());
    }

    pub(crate) fn send(&mut self, version: i16, request: &impl Request) {
        let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
        self.send_bytes(&frame.to_vec().unwrap());
    }

    pub(super) fn send_token(&mut self, token: &[u8]) {
        let request = SaslAuthenticateRequest {
            auth_bytes: token.into(),
            ..SaslAuthenticateRequest::default()
        };
        self.send(2, &request);
    }

    pub(crate) fn receive(&mut self) -> Option<Vec<u8>> {
        let mut length = [0; 4];
        if let Err(error) = self.0.read_exact(&mut length) {
            assert_ne!(
                error.kind(),
                ErrorKind::WouldBlock,
                "neither answered nor closed"
            );
            return None;
        }
        let mut frame = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
        self.0.read_exact(&mut frame).unwrap();
        Some(frame)
    }

    pub(super) fn is_closed(&mut self) -> bool {
        self.receive().is_none()
    }

    /// The response as JSON.
    pub(crate) fn call<R: Request>(&mut self, version: i16, request: &R) -> Option<Value> {
        self.send(version, request);
        let frame = self.receive()?;
        // The header is the correlation id and, from its version 1, an empty list of tagged fields.
        let body = &frame[4 + usize::from(R::API_KEY.response_header_version(version) > 0)..];
        Some(to_json(&format!("{}Response", R::API_KEY.name()), version, body).unwrap())
    }

    /// Whether a Metadata request is answered.
    pub(crate) fn is_served(&mut self) -> bool {
        self.call(12, &MetadataRequest::default()).is_some()
    }

    /// The error code of the response.
    pub(super) fn handshake(&mut self, mechanism: &str, version: i16) -> Option<i64> {
        let mechanism = mechanism.into();
        self.call(version, &SaslHandshakeRequest { mechanism })?["errorCode"].as_i64()
    }

    /// The error code of the response, and its message or token.
    pub(crate) fn token(&mut self, token: &[u8]) -> Option<(i16, String)> {
        self.send_token(token);
        let frame = self.receive()?;
        let mut body = parse_response(ApiKey::SASL_AUTHENTICATE, 2, &frame)
            .unwrap()
            .1;
        let response = SaslAuthenticateResponse::decode(&mut body, 2).unwrap();
        let text = response.error_message.unwrap_or_default()
            + String::from_utf8_lossy(&response.auth_bytes);
        Some((response.error_code.0, text.into_owned()))
    }
}
