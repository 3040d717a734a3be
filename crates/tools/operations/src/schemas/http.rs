//! The transport over HTTP and HTTPS.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use base64::{Engine, engine::general_purpose::STANDARD};
use ottla_security::Secret;
use ottla_tls::{
    Settings, https_agent,
    ureq::{self, Agent, http},
};
use percent_encoding::percent_decode_str;

use super::{Method, RegistryError, Request, Response, ResponseFuture, Transport};

/// The time after which a request to one URL fails.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The largest answer that is read.
pub const MAX_RESPONSE_BYTES: u64 = 64 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// A provider of bearer tokens that expire.
pub trait TokenSource: fmt::Debug + Send + Sync {
    /// A valid token, or the reason why there is none. It is called for each request, and may block.
    fn token(&self) -> Result<Secret, String>;
}

/// The content of the `Authorization` header.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// No header, unless the URL has a user name.
    None,
    /// HTTP Basic, as `user:password`.
    Basic(Secret),
    /// A fixed bearer token.
    Bearer(Secret),
    /// Bearer tokens from a provider.
    Tokens(Arc<dyn TokenSource>),
}

impl Credentials {
    fn header(&self) -> Result<Option<Secret>, RegistryError> {
        let bearer = |token: &Secret| Some(Secret::new(format!("Bearer {}", token.expose())));
        Ok(match self {
            Self::None => None,
            Self::Basic(pair) => Some(format!("Basic {}", STANDARD.encode(pair.expose())).into()),
            Self::Bearer(token) => bearer(token),
            Self::Tokens(source) => bearer(&source.token().map_err(|reason| {
                RegistryError::unreachable(format!("No token for the schema registry: {reason}"))
            })?),
        })
    }
}

/// Reaches a registry by its URLs. It uses no proxy, follows no redirect, and always verifies host names.
#[derive(Clone, Debug)]
pub struct HttpTransport(Arc<Servers>);

#[derive(Debug)]
struct Servers {
    agent: Agent,
    servers: Vec<Server>,
    /// The index of the server that answered last.
    current: AtomicUsize,
}

#[derive(Debug)]
struct Server {
    /// The URL without credentials and without a final slash.
    url: String,
    credentials: Credentials,
}

impl HttpTransport {
    /// A transport for `urls`, which are separated by commas and tried in turn until one answers.
    ///
    /// Without `credentials`, those in a URL are used.
    pub fn new(
        urls: &str,
        tls: &Settings,
        credentials: Credentials,
    ) -> Result<Self, RegistryError> {
        let server = |url: &str| Server::parse(url.trim(), &credentials);
        let servers = urls.split(',').map(server).collect::<Option<_>>();
        let servers = servers.ok_or_else(|| {
            // The text may hold a password.
            RegistryError::invalid(
                "The URL of the schema registry must have the form http://HOST:PORT or https://HOST:PORT, with an optional path.",
            )
        })?;
        let agent = https_agent(tls, REQUEST_TIMEOUT)
            .map_err(|error| RegistryError::invalid(error.to_string()))?;
        Ok(Self(Arc::new(Servers {
            agent,
            servers,
            current: AtomicUsize::new(0),
        })))
    }

    /// A transport for the same URLs that sends `credentials` instead.
    #[must_use]
    pub fn with_credentials(&self, credentials: &Credentials) -> Self {
        let server = |it: &Server| Server {
            url: it.url.clone(),
            credentials: credentials.clone(),
        };
        Self(Arc::new(Servers {
            agent: self.0.agent.clone(),
            servers: self.0.servers.iter().map(server).collect(),
            current: AtomicUsize::new(self.0.current.load(Ordering::Relaxed)),
        }))
    }

    /// The URLs, without credentials.
    pub fn urls(&self) -> impl Iterator<Item = &str> {
        self.0.servers.iter().map(|it| &*it.url)
    }
}

impl Transport for HttpTransport {
    fn send(&self, request: Request) -> ResponseFuture<'_> {
        let servers = Arc::clone(&self.0);
        Box::pin(async move {
            let sent = tokio::task::spawn_blocking(move || servers.send(&request)).await;
            sent.map_err(|error| RegistryError::unreachable(error.to_string()))?
        })
    }
}

impl Servers {
    fn send(&self, request: &Request) -> Result<Response, RegistryError> {
        let (first, count) = (self.current.load(Ordering::Relaxed), self.servers.len());
        let (mut failures, mut server_error) = (Vec::new(), None);
        for index in (first..count).chain(0..first) {
            let server = &self.servers[index];
            match self.attempt(server, server.credentials.header()?, request) {
                // A deletion that has timed out may have taken effect, so its repeat would give a misleading error.
                Ok(response) if response.status >= 500 && request.method != Method::Delete => {
                    server_error = Some(response);
                }
                Ok(response) => {
                    self.current.store(index, Ordering::Relaxed);
                    return Ok(response);
                }
                Err(ureq::Error::Io(error)) => failures.push(format!("{}: {error}", server.url)),
                Err(error) => failures.push(format!("{}: {error}", server.url)),
            }
        }
        server_error.ok_or_else(|| {
            RegistryError::unreachable(format!(
                "No answer from the schema registry at {}.",
                failures.join("; ").trim_end_matches('.')
            ))
        })
    }

    fn attempt(
        &self,
        server: &Server,
        authorization: Option<Secret>,
        request: &Request,
    ) -> Result<Response, ureq::Error> {
        let mut head = http::Request::builder()
            .method(request.method.name())
            .uri(format!("{}{}", server.url, request.path))
            .header("Accept", format!("{MEDIA_TYPE}, application/json"));
        if let Some(authorization) = authorization {
            head = head.header("Authorization", authorization.expose());
        }
        let mut response = match &request.body {
            Some(body) => self.run(head.header("Content-Type", MEDIA_TYPE).body(body)?),
            None => self.run(head.body(())?),
        }?;
        let body = response.body_mut().with_config().limit(MAX_RESPONSE_BYTES);
        let body = body.read_to_vec()?;
        Ok(Response::new(response.status().as_u16(), body))
    }

    fn run(
        &self,
        request: http::Request<impl ureq::AsSendBody>,
    ) -> Result<http::Response<ureq::Body>, ureq::Error> {
        let config = self.agent.configure_request(request);
        let config = config.timeout_connect(Some(CONNECT_TIMEOUT));
        self.agent.run(config.http_status_as_error(false).build())
    }
}

impl Server {
    fn parse(url: &str, credentials: &Credentials) -> Option<Self> {
        let uri: http::Uri = url.parse().ok()?;
        let scheme = (uri.scheme_str()).filter(|it| matches!(*it, "http" | "https"))?;
        let authority = uri.authority()?.as_str();
        let (user, address) = match authority.rsplit_once('@') {
            Some((user, address)) => (Some(user), address),
            None => (None, authority),
        };
        // A password with a slash or a comma would otherwise end up in the address or the path.
        let host = uri.host().filter(|it| !it.is_empty())?;
        let has_valid_port = address == host || uri.port_u16().is_some();
        if !has_valid_port || uri.path().contains('@') || url.contains(['?', '#']) {
            return None;
        }
        let credentials = match (credentials, user) {
            (Credentials::None, Some(user)) => {
                Credentials::Basic(Secret::new(percent_decode_str(user).decode_utf8().ok()?))
            }
            _ => credentials.clone(),
        };
        Some(Self {
            url: format!("{scheme}://{address}{}", uri.path().trim_end_matches('/')),
            credentials,
        })
    }
}
