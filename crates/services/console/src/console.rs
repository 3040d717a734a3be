//! The builder of the console's router.

use std::{sync::Arc, time::Duration};

use axum::{Router, extract::DefaultBodyLimit, middleware};
use ottla_advisor::health::Expiring;
use ottla_client::{Admin, Connector, sasl::Mechanism};
use ottla_operations::schemas::Transport;
use ottla_types::extensions::client_ids;

use crate::{
    NodeIdentity, assets,
    backups::RestorePoints,
    error::Error,
    exporter::Exporter,
    guard::{self, Gate},
    pages,
    registry::Source,
    settings::Settings,
    verdicts::Certificates,
};

/// The longest wait for one response of a broker.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time for which a call to the cluster is repeated.
const API_TIMEOUT: Duration = Duration::from_secs(10);

/// A web console for one cluster.
#[derive(Clone, Debug)]
#[must_use]
pub struct Console {
    pub(crate) settings: Settings,
    serves_metrics: bool,
}

impl Console {
    /// A console for the cluster at the bootstrap addresses of `connector`.
    ///
    /// Without [`login`](Self::login), every visitor uses `connector` as it is, including any SASL credentials or
    /// client certificate in it. Its timeouts are cut to 10 seconds.
    pub fn new(connector: impl Into<Connector>) -> Self {
        let mut connector = connector.into();
        let config = &mut connector.config;
        config.request_timeout = config.request_timeout.min(REQUEST_TIMEOUT);
        config.api_timeout = config.api_timeout.min(API_TIMEOUT);
        if config.client_id.is_empty() {
            config.client_id = client_ids::CONSOLE.into();
        }
        Self {
            settings: Settings {
                connector,
                mechanisms: None,
                token_user_claim: "sub".to_owned(),
                node: None,
                read_only: false,
                allowed_hosts: Vec::new(),
                https: false,
                needs_command_config: false,
                certificates: None,
                registry: None,
                restore_points: None,
            },
            serves_metrics: false,
        }
    }

    /// Whether people can log in to a console with `mechanism`: PLAIN, SCRAM and OAUTHBEARER.
    #[must_use]
    pub const fn supports(mechanism: Mechanism) -> bool {
        matches!(
            mechanism,
            Mechanism::Plain | Mechanism::Scram(_) | Mechanism::OAuthBearer
        )
    }

    /// Requires a login with one of `mechanisms`, of which the first is preselected. Each person's credentials replace
    /// the SASL settings of the connector.
    ///
    /// If the console [supports](Self::supports) none of them, nobody can log in, and the login page says so.
    pub fn login(mut self, mechanisms: impl IntoIterator<Item = Mechanism>) -> Self {
        let supported = mechanisms.into_iter().filter(|it| Self::supports(*it));
        self.settings.mechanisms = Some(supported.collect());
        self.settings.needs_command_config = true;
        self
    }

    /// Sets the claim of an OAuth token that names the person in pages and in the log. It should be the brokers'
    /// `sasl.oauthbearer.sub.claim.name`. Default: `sub`.
    pub fn token_user_claim(mut self, claim: impl Into<String>) -> Self {
        self.settings.token_user_claim = claim.into();
        self
    }

    /// Names the node that serves the console, which then warns of changes to users and ACLs that would lock the node
    /// out. Without it, these pages say that they have not checked that.
    pub fn node(mut self, identity: NodeIdentity) -> Self {
        self.settings.node = Some(identity);
        self
    }

    /// Refuses all changes, and hides their buttons. Default: `false`.
    pub const fn read_only(mut self, read_only: bool) -> Self {
        self.settings.read_only = read_only;
        self
    }

    /// Adds host names, without ports, under which browsers may reach the console.
    ///
    /// `localhost` and IP addresses are always allowed. Other names are refused, which defeats DNS rebinding.
    pub fn allowed_hosts(mut self, hosts: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let hosts = hosts.into_iter().map(Into::into);
        self.settings.allowed_hosts.extend(hosts);
        self
    }

    /// Declares that the router is served with TLS: cookies are `Secure`, and `http:` origins are refused. Default:
    /// `false`.
    pub const fn https(mut self, https: bool) -> Self {
        self.settings.https = https;
        self
    }

    /// Adds `--command-config client.properties` to the command lines that the console shows, as a listener with TLS
    /// needs. [`login`](Self::login) implies it.
    pub const fn show_command_config(mut self) -> Self {
        self.settings.needs_command_config = true;
        self
    }

    /// Adds the certificates that `source` returns to the health verdict of visitors who may describe the cluster.
    /// `source` is called for each check, and should not block.
    pub fn expiring(mut self, source: impl Fn() -> Vec<Expiring> + Send + Sync + 'static) -> Self {
        self.settings.certificates = Some(Certificates(Arc::new(source)));
        self
    }

    /// Uses the schema registry behind `transport` for all visitors. It never gets their credentials.
    ///
    /// With a [`login`](Self::login), the console applies each person's ACLs on the topic that has the subject's name,
    /// without `-key` or `-value`: `Describe` lists the subject, `Read` or `Write` shows its schemas, and `Write` registers one.
    pub fn schema_registry(mut self, transport: impl Transport + 'static) -> Self {
        self.settings.registry = Some(Source::Shared(Arc::new(transport)));
        self
    }

    /// Uses a schema registry that checks rights itself, in place of [`schema_registry`](Self::schema_registry). `connect`
    /// gets a visitor's connections to the cluster. It is called for each request, and should not block.
    pub fn schema_registry_per_visitor<T: Transport + 'static>(
        mut self,
        connect: impl Fn(&Admin) -> T + Send + Sync + 'static,
    ) -> Self {
        let connect = move |admin: &Admin| Arc::new(connect(admin)) as Arc<dyn Transport>;
        self.settings.registry = Some(Source::PerVisitor(Arc::new(connect)));
        self
    }

    /// Shows the restore points of `source` to visitors who may describe the cluster.
    pub fn restore_points(mut self, source: impl RestorePoints + 'static) -> Self {
        self.settings.restore_points = Some(Arc::new(source));
        self
    }

    /// Serves `/metrics/cluster` with an [`Exporter`], unless there is a [`login`](Self::login). It then shows only what
    /// every visitor can see. Default: `false`.
    pub const fn cluster_metrics(mut self, serves_metrics: bool) -> Self {
        self.serves_metrics = serves_metrics;
        self
    }

    /// The console's routes, with a fallback for unknown paths. They must be served at the root of the site.
    ///
    /// With [`ottla_http::serve`], failed logins are counted per client address, and [`https`](Self::https) is implied
    /// by a connection with TLS.
    pub fn router(self) -> Router {
        let mut public = assets::routes();
        if self.serves_metrics && self.settings.mechanisms.is_none() {
            let settings = &self.settings;
            let exporter =
                Exporter::create(settings.connector.clone(), settings.certificates.clone());
            public = public.merge(exporter.router());
        }
        let gate = Arc::new(Gate::new(self.settings));
        pages::routes()
            .fallback(async || Error::not_found("This page does not exist."))
            .layer(DefaultBodyLimit::max(guard::MAX_BODY_BYTES))
            .layer(middleware::from_fn_with_state(
                Arc::clone(&gate),
                guard::admit,
            ))
            .merge(public)
            .layer(middleware::from_fn_with_state(gate, guard::protect))
    }
}
