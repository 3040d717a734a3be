//! The course of a request: the guard against web pages, the route, the login and the handler.

use std::{fmt, net::SocketAddr, sync::Arc, time::Duration};

use axum::{
    Extension, Router,
    extract::{Request, State},
    http::{HeaderValue, Method, StatusCode, header, request::Parts},
    response::Response,
};
use ottla_http::{Options, Peer};
use ottla_metrics::Scrape;
use ottla_types::text::Escaped;
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use tracing::{debug, warn};

use crate::{
    Backend, InvalidSetting, Settings,
    call::Call,
    caller::Callers,
    error::{Refusal, Result, code, refusal},
    guard::{self, Origin},
    instances::{self, Instances},
    limits::Limits,
    media::{self, Accept},
    metrics::Metrics,
    produce, read, response,
    route::{self, Route},
    topics,
    upload::Upload,
};

pub(crate) const OPENAPI: &str = include_str!("../openapi.yaml");
/// The shortest time between two warnings about an unavailable cluster or registry.
const OUTAGE_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// A REST proxy. Clones share everything.
#[derive(Clone)]
pub struct Proxy(Arc<Shared>);

/// The state of a proxy.
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    /// The address that the listener is bound to.
    pub(crate) address: SocketAddr,
    pub(crate) backend: Box<dyn Backend>,
    pub(crate) limits: Limits,
    pub(crate) metrics: Metrics,
    pub(crate) callers: Callers,
    pub(crate) instances: Instances,
    outage_logged: Mutex<Option<Instant>>,
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Proxy").field(&self.0.address).finish()
    }
}

impl Proxy {
    /// A proxy for a listener that is bound to `address`. It connects to `backend`, a [`Remote`](crate::Remote), at the first request.
    ///
    /// # Errors
    /// The errors of [`Settings::check`].
    pub fn new(
        mut settings: Settings,
        address: SocketAddr,
        backend: impl Backend,
    ) -> std::result::Result<Self, InvalidSetting> {
        settings.check()?;
        settings.allowed_hosts.extend(settings.advertised_host());
        Ok(Self(Arc::new(Shared {
            limits: Limits::new(&settings),
            settings,
            address,
            backend: Box::new(backend),
            metrics: Metrics::default(),
            callers: Callers::default(),
            instances: Instances::default(),
            outage_logged: Mutex::default(),
        })))
    }

    /// The routes of the API, for [`ottla_http::serve`].
    pub fn router(&self) -> Router {
        Router::new()
            .fallback(handle)
            .with_state(Arc::clone(&self.0))
    }

    /// The options for [`ottla_http::serve`], without TLS. One address may have all connections, since it may be a load balancer.
    #[must_use]
    pub fn options(&self) -> Options {
        let mut options = Options::default();
        options.limits.connections = self.0.settings.connections;
        options.limits.connections_per_address = self.0.settings.connections;
        options
    }

    /// Whether the Host header of a request has a name of the proxy. A route that is added to [`Self::router`] should check it.
    #[must_use]
    pub fn is_own_host(&self, headers: &axum::http::HeaderMap) -> bool {
        guard::check_host(&self.0.settings, headers, || self.0.backend.host_names()).is_ok()
    }

    /// Adds the proxy's metrics to `scrape`.
    pub fn collect(&self, scrape: &mut Scrape) {
        self.0.metrics.collect(&self.0.limits, scrape);
    }

    /// Ends all consumer instances, so that their groups need not wait for them. Takes at most five seconds.
    pub async fn close_instances(&self) {
        self.0.instances.close_all().await;
    }
}

async fn handle(
    State(shared): State<Arc<Shared>>,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let (upload, accept) = (Upload::new(&head.headers, body), Accept::of(&head.headers));
    let route = Route::of(&head.method, head.uri.path());
    let operation = route.as_ref().map_or("other", Route::operation);
    let mut origin = None;
    let answer = async {
        origin = guard::check_origin(&shared.settings, &head.headers)?;
        guard::check_host(&shared.settings, &head.headers, || {
            shared.backend.host_names()
        })?;
        let route = match route {
            _ if origin.is_some() && head.method == Method::OPTIONS => {
                return Ok(Origin::preflight());
            }
            Ok(Route::OpenApi) => {
                return Ok(response::text("application/yaml", OPENAPI.to_owned(), None));
            }
            route => route?,
        };
        let logins = shared.backend.admit(&peer).await?;
        // Health checks have no credentials.
        if route == Route::Root {
            return Ok(response::json(&json!({})));
        }
        let authorization = head.headers.get(header::AUTHORIZATION);
        let session = logins
            .session(authorization.map(HeaderValue::as_bytes))
            .await?;
        let call = Call {
            caller: Callers::of(&shared, &logins, &session),
            shared: &shared,
            head: &head,
            peer: &peer,
            accept: &accept,
        };
        dispatch(&call, route, upload).await
    };
    let answer: Result<Response> = answer.await;
    let status = answer
        .as_ref()
        .map_or_else(Refusal::status, Response::status);
    shared.metrics.answered(operation, status);
    let mut response = answer.unwrap_or_else(|refusal| refuse(&shared, &refusal, &head, &peer));
    add_headers(&mut response, &head, &accept);
    if let Some(origin) = origin {
        origin.admit(response.headers_mut());
    }
    response
}

async fn dispatch(call: &Call<'_>, route: Route, upload: Upload) -> Result<Response> {
    if !matches!(route, Route::Events(..) | Route::Webhook(_)) {
        call.accept.check_json()?;
    }
    media::check_encoding(&call.head.headers)?;
    if !route.takes_query() && call.head.uri.query().is_some_and(|it| !it.is_empty()) {
        return Err(refusal!(BAD_REQUEST, "This path takes no parameters"));
    }
    // The rarer handlers are boxed, so that their state does not enlarge that of every request.
    match route {
        Route::Produce(topic, partition) => {
            produce::v2::produce(call, &topic, partition, upload).await
        }
        Route::ProduceV3 {
            cluster,
            topic,
            is_batch,
        } => {
            Box::pin(async {
                produce::v3::check(call, &cluster).await?;
                match is_batch {
                    true => produce::v3::batch(call, &topic, upload).await,
                    false => produce::stream::produce(call, &topic, upload).await,
                }
            })
            .await
        }
        Route::Webhook(topic) => Box::pin(produce::webhook::receive(call, &topic, upload)).await,
        Route::Metadata(question) => Box::pin(topics::answers::answer(call, question)).await,
        Route::Range(topic, partition) => {
            Box::pin(read::range::read(call, &topic, partition)).await
        }
        Route::Events(topic, partition) => {
            Box::pin(read::events::open(call, &topic, partition)).await
        }
        Route::CreateInstance(group) => Box::pin(instances::create(call, group, upload)).await,
        Route::Instance {
            group,
            name,
            action,
        } => {
            guard::check_browser(&call.head.headers)?;
            let instance = call.shared.instances.find(&call.caller, group, name)?;
            Box::pin(instances::requests::answer(call, &instance, action, upload)).await
        }
        Route::Root | Route::OpenApi => Err(refusal!(INTERNAL, "The path needs no login")),
    }
}

fn refuse(shared: &Shared, refusal: &Refusal, head: &Parts, peer: &Peer) -> Response {
    if refusal.code == code::UNAVAILABLE {
        let mut logged = shared.outage_logged.lock();
        if logged.is_none_or(|it| it.elapsed() >= OUTAGE_LOG_INTERVAL) {
            *logged = Some(Instant::now());
            warn!("The REST proxy cannot answer requests: {}", refusal.message);
        }
    }
    let (method, path) = (&head.method, head.uri.path());
    debug!(
        "Refused {method} {} from {} with {}: {}",
        Escaped(path),
        peer.address,
        refusal.code,
        refusal.message
    );
    // A browser's EventSource gives up for good at any status but 200.
    if refusal.is_temporary() && head.headers.contains_key(read::events::LAST_EVENT_ID) {
        return response::text(media::EVENTS, read::events::failure(refusal), None);
    }
    let mut response = response::refusal(refusal);
    if refusal.code == code::METHOD
        && let Ok(methods) = route::allowed_methods(path).try_into()
    {
        response.headers_mut().insert(header::ALLOW, methods);
    }
    response
}

fn add_headers(response: &mut Response, head: &Parts, accept: &Accept) {
    let (status, headers) = (response.status(), response.headers_mut());
    let is_vendor_type = headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it.as_bytes().ends_with(b"+json"));
    let mut set = |name, value| headers.insert(name, HeaderValue::from_static(value));
    let path = head.uri.path();
    if is_vendor_type
        && (path.starts_with("/v3/")
            || path.matches('/').count() > 2 && path.ends_with("/webhook")
            || accept.wants_plain_json())
    {
        set(header::CONTENT_TYPE, media::JSON);
    }
    if status == StatusCode::UNAUTHORIZED {
        set(
            header::WWW_AUTHENTICATE,
            "Basic realm=\"REST proxy\", charset=\"UTF-8\"",
        );
    }
    set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(header::CACHE_CONTROL, "no-store");
}
