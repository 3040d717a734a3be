//! The handlers of metrics and health checks.

use std::{net::IpAddr, sync::Arc};

use axum::{
    Extension, Router,
    extract::{Query, RawQuery, Request, State},
    http::{StatusCode, header, uri::Authority},
    middleware::{Next, from_fn_with_state},
    response::{AppendHeaders, IntoResponse, Response},
    routing::get,
};
use ottla_console::Exporter;
use ottla_http::Peer;
use ottla_metrics::{CONTENT_TYPE, Scrape, Selection, Style};
use tokio::{sync::Semaphore, task::spawn_blocking};

use super::{
    Shared, certificates,
    clients::{self, PerCertificate},
    exposure::{self, Nameless},
    health::{Phase, readiness},
    in_sync::SyncCheck,
    sockets::Samples,
    strimzi::Allowlist,
};
use crate::{error::StartError, process::ProcessMetrics};

/// The most scrapes of `/metrics` that are written at the same time. Others wait.
const CONCURRENT_SCRAPES: usize = 2;
/// The styles that `ottla.metrics.styles` does not govern.
const ALWAYS: [Style; 6] = [
    Style::Core,
    Style::Process,
    Style::Jvm,
    Style::Ottla,
    Style::Cluster,
    Style::Kminion,
];

const NEEDS_CERTIFICATE: &str = "The metrics name topics, groups and users, so a node with authentication or ACLs serves them only to \
    clients with a trusted certificate. Local clients get /metrics without those names. To serve everything to anyone, set ottla.metrics.access=any.";

/// A status with a sentence.
pub(super) struct Refusal(pub(super) StatusCode, pub(super) String);

impl Refusal {
    pub(super) fn unavailable(reason: impl ToString) -> Self {
        Self(StatusCode::SERVICE_UNAVAILABLE, reason.to_string())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let headers = [
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::CACHE_CONTROL, "no-store"),
        ];
        (self.0, headers, self.1 + "\n").into_response()
    }
}

/// The sources of both kinds of metrics.
pub(super) struct Metrics {
    shared: Arc<Shared>,
    styles: Selection,
    is_secured: bool,
    process: ProcessMetrics,
    scrapes: Arc<Semaphore>,
    exporter: PerCertificate<Exporter>,
}

type Parameters = Query<Vec<(String, String)>>;

/// The styles in `ottla.metrics.styles`.
pub(super) fn styles(config: &ottla_config::BrokerConfig) -> Result<Vec<Style>, StartError> {
    let styles = config.admin.metrics_styles.iter().map(|name| name.parse());
    styles
        .collect::<Result<_, _>>()
        .map_err(|error| StartError::admin(format!("ottla.metrics.styles: {error}")))
}

impl Metrics {
    pub(super) fn new(shared: &Arc<Shared>) -> Result<Self, StartError> {
        let config = &shared.config;
        let styles = styles(config)?;
        Ok(Self {
            shared: Arc::clone(shared),
            styles: Selection::of(styles.into_iter().chain(ALWAYS)),
            is_secured: exposure::is_secured(config),
            process: ProcessMetrics::new(shared.parts.clock, config.identity.roles),
            scrapes: Arc::new(Semaphore::new(CONCURRENT_SCRAPES)),
            exporter: PerCertificate::default(),
        })
    }

    /// The configured selection, in which the parameter `style` replaces the styles.
    fn selection(&self, parameters: &Parameters) -> Result<Selection, Refusal> {
        let mut selection = match parameters.iter().find(|(name, _)| name == "style") {
            Some((_, list)) => list
                .parse()
                .map_err(|error| Refusal(StatusCode::BAD_REQUEST, format!("{error}")))?,
            None => self.styles,
        };
        let config = &self.shared.config;
        if !config.admin.metrics_jvm_names {
            selection = selection.without(Style::Jvm);
        }
        Ok(selection.with_partitions(config.admin.metrics_partitions))
    }
}

pub(super) fn for_agent(metrics: &Arc<Metrics>) -> Router {
    let router = Router::new()
        .route("/", get(of_node))
        .route("/metrics", get(of_node));
    router.with_state(Arc::clone(metrics))
}

pub(super) fn for_admin(shared: &Arc<Shared>, metrics: &Arc<Metrics>) -> Router {
    let sync_check = Arc::new((Arc::clone(shared), SyncCheck::default()));
    let shared = Arc::clone(shared);
    let ready = async move || match readiness(&shared) {
        Ok(()) => Ok("ok\n"),
        Err(reason) => Err(Refusal::unavailable(format_args!("not ready: {reason}"))),
    };
    Router::new()
        .route("/metrics", get(of_node))
        .route("/metrics/cluster", get(of_cluster))
        .route_layer(from_fn_with_state(Arc::clone(metrics), check_access))
        .with_state(Arc::clone(metrics))
        .route("/livez", get(async || "ok\n"))
        .route("/readyz", get(ready))
        .route("/syncz", get(in_sync).with_state(sync_check))
}

async fn in_sync(
    State(state): State<Arc<(Arc<Shared>, SyncCheck)>>,
    RawQuery(query): RawQuery,
) -> Result<&'static str, Refusal> {
    let (shared, check) = &*state;
    let checked = match query.as_deref().unwrap_or_default() {
        "" => check.now(shared),
        "once" | "once=" | "once=true" => check.once(shared),
        _ => {
            let text = "Use /syncz or /syncz?once.".to_owned();
            return Err(Refusal(StatusCode::BAD_REQUEST, text));
        }
    };
    checked.map_err(|reason| Refusal::unavailable(format_args!("not in sync: {reason}")))?;
    Ok("ok\n")
}

async fn check_access(
    State(metrics): State<Arc<Metrics>>,
    Extension(peer): Extension<Peer>,
    mut request: Request,
    next: Next,
) -> Result<Response, Refusal> {
    let forbidden = |reason: &str| Err(Refusal(StatusCode::FORBIDDEN, reason.to_owned()));
    match &*metrics.shared.config.admin.metrics_access {
        "none" => return forbidden("The metrics are turned off by ottla.metrics.access=none."),
        "auto" if metrics.is_secured && peer.subject.is_none() => {
            // Loopback proves nothing: other users of the machine have it, and so does a proxy's traffic.
            if request.uri().path() != "/metrics" || !is_local(&metrics.shared, &peer, &request) {
                return forbidden(NEEDS_CERTIFICATE);
            }
            request
                .extensions_mut()
                .insert::<Samples>(Some(Arc::new(Nameless)));
        }
        _ => {}
    }
    Ok(next.run(request).await)
}

/// Whether a request is from this machine, and not from a foreign site in a local browser (DNS rebinding).
fn is_local(shared: &Shared, peer: &Peer, request: &Request) -> bool {
    let is_known = |authority: Authority| {
        let host = authority.host().trim_matches(['[', ']']);
        host.parse::<IpAddr>().is_ok()
            || clients::host_names(shared).any(|it| it.eq_ignore_ascii_case(host))
    };
    let host = request.headers().get(header::HOST);
    peer.is_local()
        && host.is_none_or(|host| Authority::try_from(host.as_bytes()).is_ok_and(is_known))
}

async fn of_node(
    State(metrics): State<Arc<Metrics>>,
    allowlist: Option<Extension<Allowlist>>,
    samples: Option<Extension<Samples>>,
    parameters: Parameters,
) -> Result<Response, Refusal> {
    let mut scrape =
        Scrape::new(metrics.selection(&parameters)?).with_filter(samples.and_then(|it| it.0));
    let identity = AppendHeaders(identity_headers(&metrics.shared));
    let permit = Arc::clone(&metrics.scrapes).acquire_owned().await;
    let text = spawn_blocking(move || {
        let _permit = permit;
        metrics.shared.parts.metrics.collect(&mut scrape);
        certificates::collect(&metrics.shared.parts.tls, &mut scrape);
        if let Some(rest) = metrics.shared.rest.get() {
            rest.collect(&mut scrape);
        }
        metrics.process.collect(&mut scrape);
        match allowlist {
            Some(it) => it.filter(&scrape.finish()),
            None => scrape.finish(),
        }
    });
    let text = text.await.map_err(Refusal::unavailable)?;
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], identity, text).into_response())
}

/// The headers by which `ottla bundle` tells the nodes of one machine apart. A starting node does not know its cluster yet.
fn identity_headers(shared: &Shared) -> Vec<(&'static str, String)> {
    let mut headers = vec![("ottla-node-id", shared.config.identity.node_id.to_string())];
    if let Some(node) = shared.node() {
        let id = node.cluster_id().escape_default();
        headers.push(("ottla-cluster-id", id.to_string()));
    }
    headers
}

async fn of_cluster(
    State(metrics): State<Arc<Metrics>>,
    parameters: Parameters,
) -> Result<Response, Refusal> {
    let (selection, shared) = (metrics.selection(&parameters)?, &metrics.shared);
    if !shared.config.identity.roles.broker {
        let reason = "This node is only a controller. Brokers serve /metrics/cluster.";
        return Err(Refusal(StatusCode::NOT_FOUND, reason.to_owned()));
    }
    if *shared.phase.lock() != Phase::Serving {
        return Err(Refusal::unavailable(
            "The node is starting or shutting down.",
        ));
    }
    let create = |shared: &Shared| {
        let connector = clients::of_node(shared)?;
        Ok(Exporter::with_expiring(
            connector,
            certificates::expiring(shared),
        ))
    };
    let listener = &shared.config.listeners.inter_broker;
    let exporter = metrics.exporter.get(shared, listener, create).await;
    Ok(exporter
        .map_err(Refusal::unavailable)?
        .respond(selection)
        .await)
}
