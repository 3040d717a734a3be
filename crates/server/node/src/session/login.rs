//! The SASL state of a connection: which frames it may send, up to its login and after its session ends.
//!
//! KIPs: 43 (handshake), 152 (SaslAuthenticate), 306 (delayed failure), 368 (re-authentication).
//!
//! ```text
//! New ── ApiVersions ──► Greeted
//!  └────────┬──────────────┘
//!     SaslHandshake
//!           ▼
//!       Exchanging ── last token ──► Open ── SaslHandshake ──► Exchanging
//! ```

use std::{fmt::Display, sync::Arc, time::Duration};

use ottla_protocol::{
    ApiKey, Frame, Reader, Response, encode_response,
    messages::{
        ApiVersionsResponse, MetadataResponse, RequestHeader, SaslAuthenticateRequest,
        SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
    },
    parse_request,
};
use ottla_security::{
    Identity,
    sasl::{Mechanism, Rejection, Server, ServerExchange},
};
use ottla_types::{
    ErrorCode, Mono, Now, RequestToken, Saturate, WallMs,
    text::{Escaped, Quoted},
};

use super::{Grant, accounts::ImageAccounts};
use crate::{admission::ConnectionFacts, node::Node, request::Reply};

/// The least time between two re-authentications.
const RENEWAL_PAUSE: Duration = Duration::from_secs(1);

/// The most ApiVersions requests before a login. Clients need two if the node does not know their first version.
const MAX_GREETINGS: u8 = 5;

/// The reply to a frame that belongs to a login, or that is refused for lack of one.
#[derive(Debug)]
pub enum LoginReply {
    /// Send this frame, if there is one, and go on.
    Continue(Option<Frame>),
    /// Wait for `connection.failed.authentication.delay.ms`, send this frame if there is one, and close the connection.
    Fail(Option<Frame>),
    /// Close the connection at once.
    Close,
}

#[derive(Debug)]
pub(super) struct Login {
    pub(super) server: Arc<Server>,
    state: State,
    /// The result of the last login, which a re-authentication has to repeat.
    granted: Option<(Mechanism, Identity)>,
    pub(super) grant: Option<Grant>,
    renewed_at: Option<Mono>,
    /// The number of ApiVersions requests that were answered.
    greetings: u8,
}

#[derive(Debug)]
enum State {
    New,
    Greeted,
    Exchanging {
        exchange: ServerExchange,
        /// Whether tokens are frames of their own (SaslHandshake version 0).
        is_bare: bool,
    },
    /// A re-authentication has named another mechanism. As in Apache Kafka, the frame after the handshake fails.
    OtherMechanism,
    Open {
        ends_at: Option<Mono>,
    },
    /// A request has arrived after the end of the session.
    Expired,
    Failed,
}

/// One frame of a connection.
pub(super) struct Turn<'t> {
    pub(super) node: &'t Node,
    pub(super) now: Now,
    pub(super) facts: &'t ConnectionFacts,
    pub(super) token: RequestToken,
    pub(super) frame: &'t [u8],
}

impl Login {
    /// The most copies of the last frame that the exchange keeps. SCRAM keeps the client's nonce in three messages.
    pub(super) fn kept_copies(&self) -> usize {
        match &self.state {
            State::Exchanging { exchange, .. }
                if matches!(exchange.mechanism(), Mechanism::Scram(_)) =>
            {
                4
            }
            _ => 1,
        }
    }

    pub(super) const fn new(server: Arc<Server>) -> Self {
        Self {
            server,
            state: State::New,
            granted: None,
            grant: None,
            renewed_at: None,
            greetings: 0,
        }
    }

    pub(super) fn identity(&self) -> Option<&Identity> {
        self.granted.as_ref().map(|(_, identity)| identity)
    }

    pub(super) const fn is_open(&self) -> bool {
        matches!(self.state, State::Open { .. })
    }

    pub(super) const fn has_expired(&self) -> bool {
        matches!(self.state, State::Expired)
    }

    /// Processes a frame. `None` if it is an ordinary request of an open session.
    pub(super) fn on_frame(&mut self, turn: &Turn<'_>) -> Option<LoginReply> {
        if let State::Open { ends_at } = self.state {
            let (ends_at, now) = (ends_at?, turn.now.mono);
            let is_handshake = turn
                .frame
                .starts_with(&ApiKey::SASL_HANDSHAKE.0.to_be_bytes());
            if is_handshake && self.renewed_at.is_none_or(|at| now >= at + RENEWAL_PAUSE) {
                self.renewed_at = Some(now);
            } else if now < ends_at {
                return None;
            } else {
                self.state = State::Expired;
                return Some(turn.close("its SASL session has expired"));
            }
        }
        // Every path that lets the connection go on sets another state.
        Some(match std::mem::replace(&mut self.state, State::Failed) {
            State::New => self.before_handshake(turn, true),
            State::Greeted | State::Open { .. } => self.before_handshake(turn, false),
            State::Exchanging { exchange, is_bare } if is_bare => self.bare_token(turn, exchange),
            State::Exchanging { exchange, .. } => self.authenticate(turn, exchange),
            State::OtherMechanism => {
                turn.fail("it changes its mechanism in a re-authentication", None)
            }
            State::Expired | State::Failed => LoginReply::Close,
        })
    }

    fn before_handshake(&mut self, turn: &Turn<'_>, may_greet: bool) -> LoginReply {
        let Ok((header, body)) = parse_request(turn.frame) else {
            return turn.close("it sent bytes that are not a request");
        };
        match ApiKey(header.request_api_key) {
            ApiKey::SASL_HANDSHAKE => self.handshake(turn, &header, body),
            ApiKey::API_VERSIONS if may_greet => self.greet(turn),
            key => turn.close(format_args!(
                "it sent a {key}({}) request instead of a SASL handshake. Check its security.protocol", key.0
            )),
        }
    }

    /// Answers ApiVersions. After an error, the client may try again, up to [`MAX_GREETINGS`].
    fn greet(&mut self, turn: &Turn<'_>) -> LoginReply {
        if self.greetings == MAX_GREETINGS {
            return turn.close(format_args!(
                "it sent more than {MAX_GREETINGS} ApiVersions requests before its login"
            ));
        }
        self.greetings += 1;
        // This API has no outputs.
        let reply = turn.node.handle(
            turn.now,
            turn.facts,
            turn.token,
            turn.frame,
            &mut Vec::new(),
        );
        let Reply::Ready(frame) = reply else {
            return LoginReply::Close;
        };
        // In every version, the error code follows the length and the correlation id.
        let is_error = frame
            .to_vec()
            .is_ok_and(|it| it.get(8..10) != Some(&[0, 0]));
        self.state = if is_error { State::New } else { State::Greeted };
        LoginReply::Continue(Some(frame))
    }

    fn handshake(
        &mut self,
        turn: &Turn<'_>,
        header: &RequestHeader<'_>,
        mut body: Reader<'_>,
    ) -> LoginReply {
        let version = header.request_api_version;
        let Ok(request) = SaslHandshakeRequest::decode(&mut body, version) else {
            return turn.close("its SaslHandshake request cannot be read");
        };
        let mut response = SaslHandshakeResponse {
            mechanisms: self
                .server
                .mechanisms()
                .map(|it| it.name().into())
                .collect(),
            ..SaslHandshakeResponse::default()
        };
        let mechanism = Mechanism::named(&request.mechanism);
        let Some(exchange) = mechanism.and_then(|it| self.server.exchange(it)) else {
            response.error_code = ErrorCode::UNSUPPORTED_SASL_MECHANISM;
            let name: String = request.mechanism.chars().take(40).collect();
            let reason = format_args!(
                "the mechanism {} is not in sasl.enabled.mechanisms",
                Quoted(&name)
            );
            return turn.fail(reason, turn.encode(header, &response));
        };
        self.state = match &self.granted {
            Some((previous, _)) if *previous != exchange.mechanism() => State::OtherMechanism,
            _ => State::Exchanging {
                exchange,
                is_bare: version == 0,
            },
        };
        turn.answer(header, &response)
    }

    fn bare_token(&mut self, turn: &Turn<'_>, exchange: ServerExchange) -> LoginReply {
        let mechanism = exchange.mechanism();
        match self.step(turn, exchange, turn.frame, true) {
            Ok((token, _)) => LoginReply::Continue(token.map(|token| {
                let length: i32 = token.len().saturate();
                [&length.to_be_bytes()[..], &token].concat().into()
            })),
            Err(rejection) => turn.fail(format_args!("{mechanism}: {rejection}"), None),
        }
    }

    fn authenticate(&mut self, turn: &Turn<'_>, exchange: ServerExchange) -> LoginReply {
        let Ok((header, mut body)) = parse_request(turn.frame) else {
            return turn.close("it sent bytes that are not a request");
        };
        let key = ApiKey(header.request_api_key);
        if key != ApiKey::SASL_AUTHENTICATE {
            let reason = format_args!("it sent a {key}({}) request during the exchange", key.0);
            return turn.fail(reason, illegal_state(&header));
        }
        let Ok(request) = SaslAuthenticateRequest::decode(&mut body, header.request_api_version)
        else {
            return turn.close("its SaslAuthenticate request cannot be read");
        };
        let mechanism = exchange.mechanism();
        let mut response = SaslAuthenticateResponse::default();
        let rejection = match self.step(turn, exchange, &request.auth_bytes, false) {
            Ok((token, lifetime)) => {
                response.auth_bytes = token.unwrap_or_default().into();
                response.session_lifetime_ms = lifetime.unwrap_or_default().as_millis().saturate();
                return turn.answer(&header, &response);
            }
            Err(rejection) => rejection,
        };
        let again = if self.granted.is_some() { "re-" } else { "" };
        let message = rejection.message.clone().unwrap_or_else(|| {
            format!(
                "Authentication failed during {again}authentication due to invalid credentials with SASL mechanism \
                 {mechanism}"
            )
        });
        response.error_code = ErrorCode::SASL_AUTHENTICATION_FAILED;
        response.error_message = Some(message.into());
        let frame = turn
            .encode(&header, &response)
            .filter(|_| !rejection.is_retriable);
        turn.fail(format_args!("{mechanism}: {rejection}"), frame)
    }

    /// Passes a token to the mechanism. Returns its answer and, after the last token, the lifetime of the session.
    fn step(
        &mut self,
        turn: &Turn<'_>,
        mut exchange: ServerExchange,
        token: &[u8],
        is_bare: bool,
    ) -> Result<(Option<Vec<u8>>, Option<Duration>), Rejection> {
        let (now, image) = (turn.now, turn.node.image());
        let step = exchange.step(token, now.wall, &ImageAccounts(&image))?;
        let Some(identity) = step.identity else {
            self.state = State::Exchanging { exchange, is_bare };
            return Ok((step.token, None));
        };
        if let Some(previous) = self
            .identity()
            .filter(|it| it.principal != identity.principal)
        {
            let [from, to] =
                [previous, &identity].map(|it| it.principal.as_str().replacen(':', ".", 1));
            return Err(Rejection::public(format_args!(
                "Cannot change principals during re-authentication from {}: {}",
                Escaped(from),
                Escaped(to)
            )));
        }
        let left = |expires: WallMs| {
            Duration::from_millis(expires.0.saturating_sub(now.wall.0).saturate())
        };
        let limits = step
            .expires
            .map(left)
            .into_iter()
            .chain(exchange.max_session());
        let lifetime = limits.min().map(|it| it.min(MAX_LIFETIME));
        self.state = State::Open {
            ends_at: lifetime.map(|lifetime| now.mono + lifetime),
        };
        self.grant = Grant::of(&identity, step.delegation_token, &image, &self.server);
        self.granted = Some((exchange.mechanism(), identity));
        Ok((step.token, lifetime))
    }
}

/// The longest lifetime that is reported: 100 years. Java clients overflow when they convert more to nanoseconds.
const MAX_LIFETIME: Duration = Duration::from_secs(100 * 365 * 86_400);

impl Turn<'_> {
    fn answer(&self, header: &RequestHeader<'_>, response: &impl Response) -> LoginReply {
        match self.encode(header, response) {
            Some(frame) => LoginReply::Continue(Some(frame)),
            None => self.close("its SASL response cannot be encoded"),
        }
    }

    /// Encodes a response, and counts its error code.
    fn encode(&self, header: &RequestHeader<'_>, response: &impl Response) -> Option<Frame> {
        let version = header.request_api_version;
        self.node
            .error_counts()
            .count(self.facts.id, version, response);
        encode(header, response)
    }

    fn close(&self, reason: impl Display) -> LoginReply {
        self.facts.closing(reason);
        LoginReply::Close
    }

    fn fail(&self, reason: impl Display, frame: Option<Frame>) -> LoginReply {
        self.facts
            .closing(format_args!("Failed authentication ({reason})"));
        LoginReply::Fail(frame)
    }
}

/// The response to a request, unless it cannot be expressed at the request's version.
fn encode(header: &RequestHeader<'_>, response: &impl Response) -> Option<Frame> {
    encode_response(header.request_api_version, header.correlation_id, response).ok()
}

/// The answer to a request in the middle of an exchange. Its body is not decoded for an unauthenticated client, so only
/// the APIs that clients begin with, and that have a top-level error code, get one.
fn illegal_state(header: &RequestHeader<'_>) -> Option<Frame> {
    macro_rules! refusal {
        ($response:ident) => {
            encode(
                header,
                &$response {
                    error_code: ErrorCode::ILLEGAL_SASL_STATE,
                    ..$response::default()
                },
            )
        };
    }
    match ApiKey(header.request_api_key) {
        ApiKey::SASL_HANDSHAKE => refusal!(SaslHandshakeResponse),
        ApiKey::API_VERSIONS => refusal!(ApiVersionsResponse),
        ApiKey::METADATA if header.request_api_version >= 13 => refusal!(MetadataResponse),
        _ => None,
    }
}
