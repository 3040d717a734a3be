//! The console on the admin listener.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Extension, Router,
    extract::{Request, State},
    http::StatusCode,
    response::Response,
};
use ottla_config::SecurityProtocol;
use ottla_console::Console;
use ottla_http::Peer;
use ottla_operations::schemas::HttpTransport;
use tokio::task::spawn_blocking;
use tower::ServiceExt as _;
use tracing::{info, warn};

use super::{
    Shared, certificates,
    clients::{self, PerCertificate},
    console_registry,
    exposure::{self, Choice, NoListener},
    health::Phase,
    identity,
    routes::Refusal,
    visitors,
};
use crate::error::StartError;

struct Site {
    shared: Arc<Shared>,
    choice: Choice,
    external_registry: Option<HttpTransport>,
    router: PerCertificate<Router>,
}

/// The error that [`router`] would have.
pub(super) fn check(
    config: &ottla_config::BrokerConfig,
    sasl: &crate::network::sasl::Sasl,
) -> Result<(), StartError> {
    if choice(config, sasl)?.is_ok() {
        console_registry::external(config)?;
    }
    Ok(())
}

/// The listener of the console, or the reason why the console is off.
fn choice(
    config: &ottla_config::BrokerConfig,
    sasl: &crate::network::sasl::Sasl,
) -> Result<Result<Choice, String>, StartError> {
    if config.admin.console_mode == "off" {
        return Ok(Err("ottla.console.mode is off".to_owned()));
    }
    if !config.identity.roles.broker {
        return Ok(Err(
            "this node is only a controller. Open the console of a broker".to_owned(),
        ));
    }
    let named = config.admin.console_listener.as_deref();
    match exposure::choose(config, named, |listener| exposure::logins(sasl, listener)) {
        Ok(choice) => Ok(Ok(choice)),
        Err(NoListener::Off(reason)) => Ok(Err(format!(
            "nobody can log in with a browser: {reason}. Run `ottla console` with your own credentials instead"
        ))),
        Err(NoListener::Invalid(reason)) => Err(StartError::admin(format!(
            "ottla.console.listener.name: {reason}."
        ))),
    }
}

/// A router whose fallback is the console, or a page that says why it is off.
pub(super) fn router(
    shared: &Arc<Shared>,
    address: SocketAddr,
    url: &str,
) -> Result<Router, StartError> {
    let config = &shared.config;
    let choice = match choice(config, &shared.parts.sasl)? {
        Ok(choice) => choice,
        Err(reason) => {
            let text = format!("The console is off, since {reason}.");
            info!("{text}");
            return Ok(Router::new().fallback(async move || Refusal(StatusCode::NOT_FOUND, text)));
        }
    };
    let (listener, has_login) = (&choice.listener, !choice.mechanisms.is_empty());
    let who = if has_login {
        "with their own login"
    } else {
        "without a login"
    };
    info!("The console is at {url}/ . Visitors use the listener {listener} {who}.");
    if has_login && !config.admin.tls && !address.ip().is_loopback() {
        warn!(
            "Passwords reach the console unencrypted. Set ottla.admin.tls=true, unless a proxy adds TLS."
        );
    }
    let site = Site {
        shared: Arc::clone(shared),
        choice,
        external_registry: console_registry::external(config)?,
        router: PerCertificate::default(),
    };
    Ok(Router::new().fallback(visit).with_state(Arc::new(site)))
}

async fn visit(
    State(site): State<Arc<Site>>,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Result<Response, Refusal> {
    let shared = &site.shared;
    let is_serving = *shared.phase.lock() == Phase::Serving;
    let node = shared.node().filter(|_| is_serving);
    let node = node.ok_or_else(|| {
        Refusal::unavailable("The node is starting or shutting down; see /readyz.")
    })?;
    if !peer.is_local() {
        let site = Arc::clone(&site);
        let checked =
            spawn_blocking(move || visitors::check_remote(&node, &site.choice.entrances, &peer));
        checked.await.map_err(Refusal::unavailable)?.map_err(|reason| {
            let text = format!(
                "The console is closed to your address, since {reason}. Open it on the node's machine, or run \
                 `ottla console` on yours."
            );
            Refusal(StatusCode::FORBIDDEN, text)
        })?;
    } else {
        // The request may outlive the node.
        drop(node);
    }
    let own = Arc::clone(&site);
    let create = move |shared: &Shared| create(shared, &own);
    let router = site.router.get(shared, &site.choice.listener, create).await;
    let Ok(response) = router.map_err(Refusal::unavailable)?.oneshot(request).await;
    Ok(response)
}

fn create(shared: &Shared, site: &Site) -> Result<Router, String> {
    let (config, choice) = (&shared.config, &site.choice);
    let mut console = Console::new(clients::anonymous(shared, &choice.listener)?)
        .read_only(config.admin.console_mode == "read-only")
        .allowed_hosts(clients::host_names(shared))
        .expiring(certificates::expiring(shared))
        .node(identity::of_node(shared))
        .https(config.admin.tls);
    if config.listeners.protocol_of(&choice.listener) != Some(SecurityProtocol::Plaintext) {
        console = console.show_command_config();
    }
    if !choice.mechanisms.is_empty() {
        console = console.login(choice.mechanisms.iter().copied());
    }
    let server = shared.parts.sasl.server(&choice.listener);
    if let Some(claim) = server.as_ref().and_then(|it| it.token_user_claim()) {
        console = console.token_user_claim(claim);
    }
    #[cfg(feature = "backup")]
    let console = super::console_backups::attach(console, shared);
    Ok(console_registry::attach(console, site.external_registry.clone(), shared).router())
}
