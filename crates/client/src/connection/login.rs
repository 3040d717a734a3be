//! SASL authentication of a connection, and its renewal (KIP-368).

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_protocol::{
    Request, encode_request,
    messages::{
        RequestHeader, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
        SaslHandshakeResponse,
    },
};
use ottla_security::sasl::{Client, ClientExchange, LoginError, renewal_delay};
use ottla_types::ErrorCode;
use ottla_wire::Frame;
use tokio::{task::spawn_blocking, time::Instant};

use super::Reply;
use crate::ClientError;

/// The version of SaslHandshake after which tokens are sent in SaslAuthenticate requests.
const HANDSHAKE_VERSION: i16 = 1;
/// The correlation id of SASL requests. They are never in flight together.
const CORRELATION_ID: i32 = i32::MAX;

/// Sends the requests of a login, ahead of those that are queued.
pub(super) trait Channel {
    /// Sends a request and waits for its response.
    fn call(
        &mut self,
        correlation_id: i32,
        frame: Frame,
        limit: Duration,
    ) -> impl Future<Output = Result<bytes::Bytes, ClientError>> + Send;
}

/// The credentials of a connection, and the state of its session.
#[derive(Debug)]
pub(super) struct Login {
    pub(super) client: Client,
    pub(super) host: String,
    pub(super) client_id: String,
    pub(super) authenticate_version: i16,
    pub(super) request_timeout: Duration,
    /// When the session has to be renewed, if it expires.
    pub(super) renew_at: Option<Instant>,
    /// Receives the SCRAM salt of the first login.
    pub(super) salt: Arc<OnceLock<Vec<u8>>>,
}

impl Login {
    pub(super) fn is_due(&self) -> bool {
        self.renew_at.is_some_and(|at| at <= Instant::now())
    }

    /// Authenticates, for the first time or again.
    pub(super) async fn run(&mut self, channel: &mut impl Channel) -> Result<(), ClientError> {
        self.handshake(channel).await?;
        let mut exchange = self.client.exchange(&self.host);
        let mut challenge = Vec::new();
        loop {
            let token;
            (exchange, token) = self.step(exchange, challenge).await?;
            if let Some(salt) = exchange.scram_salt() {
                self.salt.get_or_init(|| salt.to_vec());
            }
            let Some(token) = token else {
                return Ok(());
            };
            let request = SaslAuthenticateRequest {
                auth_bytes: token.as_slice().into(),
                ..SaslAuthenticateRequest::default()
            };
            let sent = Instant::now();
            let reply = self
                .call(channel, self.authenticate_version, &request)
                .await?;
            let response = reply.decode(SaslAuthenticateResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            self.renew_at =
                renewal_delay(response.session_lifetime_ms).and_then(|it| sent.checked_add(it));
            challenge = response.auth_bytes.to_vec();
        }
    }

    async fn handshake(&self, channel: &mut impl Channel) -> Result<(), ClientError> {
        let mechanism = self.client.mechanism().to_string();
        let request = SaslHandshakeRequest {
            mechanism: mechanism.as_str().into(),
        };
        let reply = self.call(channel, HANDSHAKE_VERSION, &request).await?;
        let response = reply.decode(SaslHandshakeResponse::decode)?;
        let enabled = response.mechanisms.join(", ");
        let (code, text) = match response.error_code {
            ErrorCode::NONE => return Ok(()),
            code @ ErrorCode::UNSUPPORTED_SASL_MECHANISM => (
                code,
                format!(
                    "Client SASL mechanism '{mechanism}' not enabled in the server, enabled mechanisms are [{enabled}]"
                ),
            ),
            code @ ErrorCode::ILLEGAL_SASL_STATE => (
                code,
                format!(
                    "Unexpected handshake request with client mechanism {mechanism}, enabled mechanisms are [{enabled}]"
                ),
            ),
            code => (
                ErrorCode::ILLEGAL_SASL_STATE,
                format!(
                    "Unknown error code {}, client mechanism is {mechanism}, enabled mechanisms are [{enabled}]",
                    code.name()
                ),
            ),
        };
        Err(ClientError::api_with(code, Some(&text)))
    }

    /// Computes the next token, on another thread if that may take long.
    async fn step(
        &self,
        mut exchange: ClientExchange,
        challenge: Vec<u8>,
    ) -> Result<(ClientExchange, Option<Vec<u8>>), ClientError> {
        let step = move || exchange.step(&challenge).map(|token| (exchange, token));
        let stepped: Result<_, LoginError> = if self.client.may_block() {
            let limited = tokio::time::timeout(self.request_timeout, spawn_blocking(step)).await;
            let ended =
                limited.map_err(|_| ClientError::Timeout("The SASL login timed out.".into()))?;
            ended.map_err(|_| ClientError::Disconnected)?
        } else {
            step()
        };
        stepped.map_err(|error| {
            ClientError::api_with(
                ErrorCode::SASL_AUTHENTICATION_FAILED,
                Some(&error.to_string()),
            )
        })
    }

    async fn call<Q: Request>(
        &self,
        channel: &mut impl Channel,
        version: i16,
        request: &Q,
    ) -> Result<Reply, ClientError> {
        let header = RequestHeader {
            correlation_id: CORRELATION_ID,
            client_id: Some(self.client_id.as_str().into()),
            ..RequestHeader::default()
        };
        let frame = encode_request(version, &header, request)?;
        Ok(Reply {
            api: Q::API_KEY,
            version,
            frame: channel
                .call(CORRELATION_ID, frame, self.request_timeout)
                .await?,
        })
    }
}
