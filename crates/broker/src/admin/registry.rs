//! The schema registry of a broker: its state, and its HTTP port.
//!
//! The state is read and written with the node's own login. The rights of a caller are those of its own connection (A1).

use std::sync::{Arc, Weak};

use axum::{
    Extension, Router,
    extract::{Request, State},
    response::Response,
};
use ottla_config::BrokerConfig;
use ottla_http::Peer;
use ottla_node::health::{HealthSource, Problem, Severity};
use ottla_registry::{Access, Catalog, Compatibility, Registry, Settings};
use ottla_types::{Mono, text::Escaped};
use tokio::task::spawn_blocking;
use tower::ServiceExt as _;
use tracing::{info, warn};

use super::{
    Shared, Site,
    clients::{self, PerCertificate},
    exposure::{self, Choice, NoListener},
    health::Phase,
    options,
    sockets::{self, Bound, Listen},
    url, visitors,
};
use crate::{admin_defaults::AdminDefaults, error::StartError, network::sasl::Sasl};

const SETTING: &str = "ottla.schema.registry.listener";

/// The state of the registry. It connects at its first use.
#[derive(Debug)]
pub(super) struct Schemas {
    pub(super) catalog: Catalog,
    /// `None` if the node does not serve the registry.
    pub(super) registry: Option<Registry>,
}

impl Schemas {
    pub(super) fn new(config: &BrokerConfig, shared: &Weak<Shared>, is_served: bool) -> Self {
        let (mut settings, admin) = (Settings::default(), &config.admin);
        settings.topic.clone_from(&admin.registry_topic);
        settings.other_group.clone_from(&admin.registry_other_group);
        settings.compatibility =
            Compatibility::from_name(&admin.registry_compatibility).unwrap_or_default();
        let (watched, topic) = (Weak::clone(shared), settings.topic.clone());
        let may_exist = move || {
            let image = watched.upgrade().and_then(|it| Some(it.node()?.image()));
            image.is_some_and(|it| it.topics().by_name(&topic).is_some())
        };
        let shared = Weak::clone(shared);
        let connect = move || clients::of_node(&*shared.upgrade().ok_or("The node has stopped.")?);
        let catalog = Catalog::in_broker(settings, connect, may_exist);
        let registry = is_served.then(|| match config.authorizer() {
            Some(_) => Registry::new(catalog.clone()),
            None => Registry::new(catalog.clone()).without_acls(),
        });
        Self { catalog, registry }
    }

    /// Begins to read the topic, if the node serves the registry.
    pub(super) fn start(&self) {
        if self.registry.is_some() {
            self.catalog.start();
        }
    }
}

/// The registry's part of the health report.
#[derive(Debug)]
pub(super) struct Health(pub(super) Weak<Shared>);

impl HealthSource for Health {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        let found = self
            .0
            .upgrade()
            .and_then(|shared| shared.schemas.catalog.problem());
        problems.extend(found.map(|it| {
            Problem::new(
                Severity::Degraded,
                "the schema registry has a problem with its topic",
                it.to_string(),
            )
        }));
    }
}

/// The port of the registry, and the listener of its callers.
pub(super) type Port<T> = (T, Choice);

/// Binds the port, if the registry is on. Without `sasl` the listeners are unknown, and only the address is checked.
pub(super) fn bind<T>(
    config: &BrokerConfig,
    defaults: &AdminDefaults,
    sasl: Option<&Sasl>,
    listen: Listen<'_, T>,
) -> Result<Option<Port<T>>, StartError> {
    let admin = &config.admin;
    let is_default = admin.registry_listener.is_none();
    let default = defaults
        .registry_address
        .filter(|_| config.identity.roles.broker);
    let text = admin
        .registry_listener
        .clone()
        .or_else(|| default.map(|it| it.to_string()));
    let Some(text) = text.filter(|it| !it.is_empty()) else {
        return Ok(None);
    };
    let error = |reason: &str, io_error| StartError::Admin {
        reason: format!("{SETTING}={}: {reason}", Escaped(&text)),
        io_error,
    };
    let invalid = |reason: &str| error(reason, None);
    let skip_if = |is_optional: bool, io_error, reason: String| match is_optional {
        true => {
            warn!(
                "Starting without the schema registry at {}: {reason}",
                Escaped(&text)
            );
            Ok(None)
        }
        false => Err(error(&reason, io_error)),
    };
    let (host, port) = sockets::host_and_port(&text)
        .ok_or_else(|| invalid("expected HOST:PORT, such as 127.0.0.1:8081, or nothing"))?;
    if !config.identity.roles.broker {
        return Err(invalid(
            "this node is only a controller. Set it on the brokers",
        ));
    }
    let named = admin.registry_kafka_listener.as_deref();
    let choice = match sasl
        .map(|sasl| exposure::choose(config, named, |it| exposure::logins(sasl, it)))
    {
        None => None,
        Some(Ok(choice)) => Some(choice),
        Some(Err(NoListener::Invalid(reason))) => {
            return Err(StartError::admin(format!("{SETTING}.name: {reason}.")));
        }
        Some(Err(NoListener::Off(reason))) => {
            return skip_if(
                is_default,
                None,
                format!(
                    "its clients cannot log in, since {reason}. It needs a listener with PLAIN, SCRAM or OAUTHBEARER."
                ),
            );
        }
    };
    let is_optional = is_default || !admin.registry_is_required;
    let listen = |address| {
        if is_optional {
            sockets::bind_unless_needed(config, address, listen)
        } else {
            listen(address)
        }
    };
    match sockets::bind(host, port, &listen) {
        Ok(bound) => Ok(choice.map(|choice| (bound, choice))),
        Err(error) => skip_if(
            is_optional,
            Some(error.kind()),
            format!("{error}. Set {SETTING} to another address, or to an empty value."),
        ),
    }
}

struct Entrance {
    shared: Arc<Shared>,
    choice: Choice,
    router: PerCertificate<Router>,
}

/// The site of the registry, and its URL.
pub(super) fn site(
    shared: &Arc<Shared>,
    ((socket, address), choice): Port<Bound>,
) -> (Site, String) {
    let tls = shared
        .parts
        .tls
        .client(&choice.listener)
        .filter(|_| shared.config.admin.registry_tls != "off");
    let (url, has_login) = (url(address, tls.is_some()), !choice.mechanisms.is_empty());
    let who = if has_login {
        "with their own login"
    } else {
        "without a login"
    };
    info!(
        "The schema registry is at {url} . Its clients have the rights of the listener {} {who}.",
        choice.listener
    );
    if has_login && tls.is_none() && !address.ip().is_loopback() {
        warn!(
            "Passwords reach the schema registry unencrypted. Use a SASL_SSL listener, unless a proxy adds TLS."
        );
    }
    let entrance = Entrance {
        shared: Arc::clone(shared),
        choice,
        router: PerCertificate::default(),
    };
    let handler = async |state, peer, request| {
        visit(state, peer, request)
            .await
            .unwrap_or_else(|(code, message)| Registry::refusal(code, &message))
    };
    (
        (
            socket,
            Router::new()
                .fallback(handler)
                .with_state(Arc::new(entrance)),
            options(tls),
        ),
        url,
    )
}

/// An error has a code of the API, and a message.
async fn visit(
    State(entrance): State<Arc<Entrance>>,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Result<Response, (u32, String)> {
    let shared = &entrance.shared;
    let is_serving = *shared.phase.lock() == Phase::Serving;
    let node = shared.node().filter(|_| is_serving);
    let node = node.ok_or_else(|| (503, "The node is starting or shutting down".to_owned()))?;
    if peer.is_local() {
        // The request may outlive the node.
        drop(node);
    } else {
        let own = Arc::clone(&entrance);
        let checked =
            spawn_blocking(move || visitors::check_remote(&node, &own.choice.entrances, &peer))
                .await;
        let checked = checked.map_err(|error| (503, error.to_string()))?;
        checked.map_err(|reason| {
            (
                40301,
                format!("The registry is closed to your address, since {reason}"),
            )
        })?;
    }
    let own = Arc::clone(&entrance);
    let router = entrance
        .router
        .get(shared, &entrance.choice.listener, move |shared| {
            create(shared, &own.choice)
        });
    let Ok(response) = router
        .await
        .map_err(|reason| (503, reason))?
        .oneshot(request)
        .await;
    Ok(response)
}

fn create(shared: &Shared, choice: &Choice) -> Result<Router, String> {
    let access = match choice.mechanisms.is_empty() && shared.config.authorizer().is_none() {
        true => Access::open(),
        false => Access::kafka(
            clients::anonymous(shared, &choice.listener)?,
            choice.mechanisms.iter().copied(),
        ),
    };
    Ok(shared
        .schemas
        .registry
        .as_ref()
        .ok_or("The registry is off")?
        .router(access))
}
