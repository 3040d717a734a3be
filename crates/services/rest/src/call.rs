//! A request whose caller has logged in.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use axum::{
    extract::Query,
    http::{HeaderValue, header, request::Parts},
};
use ottla_http::{Peer, logins::LoginError, withdrawal::Withdrawal};
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use crate::{
    caller::Caller,
    error::{Refusal, Result, code},
    guard, json,
    limits::Claim,
    media::Accept,
    proxy::Shared,
    upload::Upload,
};

/// The size of a body without records.
const MAX_CONTROL_BYTES: usize = 1 << 20;

/// The interval in which the login of a stream is checked. Logins are cached, so few of these checks reach a broker.
const LOGIN_INTERVAL: Duration = Duration::from_secs(5);

/// A request without its body.
pub(crate) struct Call<'a> {
    pub(crate) shared: &'a Arc<Shared>,
    pub(crate) caller: Arc<Caller>,
    pub(crate) head: &'a Parts,
    pub(crate) peer: &'a Peer,
    pub(crate) accept: &'a Accept,
}

impl Call<'_> {
    /// The parameters in the URL.
    pub(crate) fn query<T: DeserializeOwned>(&self) -> Result<T> {
        // The parser would replace such bytes, and so make different keys equal.
        percent_encoding::percent_decode_str(self.head.uri.query().unwrap_or_default())
            .decode_utf8()
            .map_err(|_| Refusal::new(code::BAD_REQUEST, "The query is not UTF-8"))?;
        let query = Query::try_from_uri(&self.head.uri);
        query
            .map(|it| it.0)
            .map_err(|error| Refusal::new(code::BAD_REQUEST, error.body_text()))
    }

    /// An empty claim on the memory for responses.
    pub(crate) fn response_claim(&self) -> Result<Claim> {
        self.shared
            .limits
            .response_bytes
            .claim(&self.caller.account, 0)
    }

    /// Counts this request towards the limit of streams, until the claim is dropped.
    pub(crate) fn stream_claim(&self) -> Result<Claim> {
        self.shared.limits.streams.claim(&self.caller.account, 1)
    }

    /// The login of this request, for a stream that outlasts it.
    pub(crate) fn pass(&self) -> Pass {
        Pass {
            peer: self.peer.clone(),
            authorization: self.head.headers.get(header::AUTHORIZATION).cloned(),
            withdrawal: self.caller.withdrawal.clone(),
            checked: Instant::now(),
        }
    }

    /// Parses a body without records. An empty one counts as `{}`, and JSON that does not fit gets the error code `unfit`.
    pub(crate) async fn body<T: DeserializeOwned>(
        &self,
        mut upload: Upload,
        unfit: u32,
    ) -> Result<T> {
        let limit = MAX_CONTROL_BYTES.min(self.shared.settings.max_body_bytes);
        let mut claim = self
            .shared
            .limits
            .request_bytes
            .claim(&self.caller.account, 0)?;
        let body = upload.bytes(limit, &mut claim).await?;
        json::parse(
            if body.trim_ascii().is_empty() {
                b"{}"
            } else {
                &body
            },
            unfit,
        )
    }

    /// The URL that leads to this proxy, also if the request has come through a load balancer.
    pub(crate) fn base_url(&self) -> String {
        if let Some(url) = &self.shared.settings.advertised_url {
            return url.trim_end_matches('/').to_owned();
        }
        let scheme = if self.peer.is_tls { "https" } else { "http" };
        let (names, bound) = (self.shared.backend.host_names(), self.shared.address);
        let is_own = |host: &str| match host.parse::<IpAddr>() {
            Ok(ip) => ip.is_loopback() || Some(ip) == self.peer.local_ip,
            Err(_) => {
                host.eq_ignore_ascii_case("localhost")
                    || names.iter().any(|it| it.eq_ignore_ascii_case(host))
            }
        };
        // The client's own spelling has the port of a container's mapping.
        if let Some(authority) =
            guard::authority(&self.head.headers).filter(|it| is_own(guard::host_of(it)))
        {
            return format!("{scheme}://{authority}");
        }
        let is_usable = |name: &&String| {
            bound.ip().is_unspecified() && *name != "localhost" && name.parse::<IpAddr>().is_err()
        };
        match names.first().filter(is_usable) {
            Some(name) => format!("{scheme}://{name}:{}", bound.port()),
            None => {
                let ip = self.peer.local_ip.unwrap_or_else(|| bound.ip());
                format!("{scheme}://{}", SocketAddr::new(ip, bound.port()))
            }
        }
    }
}

/// The login of a stream. Brokers keep connections open after a change of the password, so the proxy has to notice that itself.
pub(crate) struct Pass {
    peer: Peer,
    authorization: Option<HeaderValue>,
    withdrawal: Withdrawal,
    checked: Instant,
}

impl Pass {
    /// Fails if the user was deleted, or if a new request would be refused for good, which is checked at most once in [`LOGIN_INTERVAL`].
    pub(crate) async fn renew(&mut self, shared: &Shared) -> Result<()> {
        if self.withdrawal.has_happened() {
            return Err(LoginError::Refused.into());
        }
        if self.checked.elapsed() < LOGIN_INTERVAL {
            return Ok(());
        }
        let login: Result<_> = async {
            let logins = shared.backend.admit(&self.peer).await?;
            let header = self.authorization.as_ref().map(HeaderValue::as_bytes);
            Ok(logins.session(header).await?)
        }
        .await;
        self.checked = Instant::now();
        match login {
            Err(refusal) if !refusal.is_temporary() => Err(refusal),
            // The stream meets an outage itself, and may outlast it.
            _ => Ok(()),
        }
    }
}
