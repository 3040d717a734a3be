//! The Kafka clients with which the exporter, the console and the services connect to this node or to controllers.

use std::sync::Arc;

use ottla_client::{ClientConfig, Connector};
use ottla_login::{System, TlsRole};
use ottla_tls::{Context, Settings};
use tokio::{sync::Mutex, task::spawn_blocking};

use super::Shared;
use crate::network::own_address::OwnAddress;

/// A value that contains a client. It is created at its first use, and again after the listener's certificates change.
pub(crate) struct PerCertificate<T>(Mutex<Option<(Option<Arc<Context>>, T)>>);

impl<T> Default for PerCertificate<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T: Clone + Send + 'static> PerCertificate<T> {
    /// `create` may block.
    pub(crate) async fn get(
        &self,
        shared: &Arc<Shared>,
        listener: &str,
        create: impl FnOnce(&Shared) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let mut known = self.0.lock().await;
        let context = shared.parts.tls.client(listener).map(|it| it.current());
        if let Some((earlier, value)) = &*known
            && earlier
                .as_ref()
                .zip(context.as_ref())
                .is_none_or(|(a, b)| a.has_same_certificates(b))
        {
            return Ok(value.clone());
        }
        let shared = Arc::clone(shared);
        let created = spawn_blocking(move || create(&shared)).await;
        let value = created.map_err(|error| error.to_string())??;
        *known = Some((context, value.clone()));
        Ok(value)
    }
}

/// A client of the inter-broker listener, with the node's key and login.
pub(crate) fn of_node(shared: &Shared) -> Result<Connector, String> {
    let connector = connector(shared, &shared.config.listeners.inter_broker, |_, _| ())?;
    Ok(match &shared.parts.sasl.to_brokers {
        Some(login) => connector.with_sasl(login.client()),
        None => connector,
    })
}

/// A client of the controllers' `listener`, with the node's key and login.
pub(crate) fn for_controllers(
    shared: &Shared,
    listener: &str,
    address: (&str, u16),
) -> Result<Connector, String> {
    let connector = connector_to(shared, listener, address, |_, _| ())?;
    Ok(match &shared.parts.sasl.to_controllers {
        Some(login) => connector.with_sasl(login.client()),
        None => connector,
    })
}

/// A client of `listener` without a key or a login (A1).
pub(super) fn anonymous(shared: &Shared, listener: &str) -> Result<Connector, String> {
    connector(shared, listener, |settings, context| {
        settings.key_store = None;
        // The listener's revocation lists are about its clients, and may lack the issuer of the brokers.
        settings.crl_file = None;
        settings.trust_store = Some(context.trust_store_for_clients());
    })
}

/// A client of `listener`. `adjust` gets the listener's TLS settings, if it has any.
fn connector(
    shared: &Shared,
    listener: &str,
    adjust: impl FnOnce(&mut Settings, &Context),
) -> Result<Connector, String> {
    let node = shared.node().ok_or("The node is not running.")?;
    let image = node.image();
    let endpoint = image
        .cluster()
        .broker(node.node_id())
        .and_then(|it| it.listener(listener));
    let endpoint = endpoint
        .ok_or_else(|| format!("The broker does not advertise the listener {listener}."))?;
    let connector = connector_to(shared, listener, (&endpoint.host, endpoint.port), adjust)?;
    let own = OwnAddress::new(&node, listener);
    Ok(connector.with_resolver(move |host, port| own.resolve(host, port)))
}

fn connector_to(
    shared: &Shared,
    listener: &str,
    (host, port): (&str, u16),
    adjust: impl FnOnce(&mut Settings, &Context),
) -> Result<Connector, String> {
    let node = shared.node().ok_or("The node is not running.")?;
    let create = || -> Result<_, Box<dyn std::error::Error>> {
        let connector = Connector::from(ClientConfig::new(&format!("[{host}]:{port}"))?);
        let Some(context) = shared.parts.tls.client(listener) else {
            return Ok(connector);
        };
        let properties = node.config().tls_properties(listener);
        let get = |key: &str| properties.get(key).map(String::as_str);
        let mut settings = System::from_environment().tls_settings(TlsRole::Client, get)?;
        adjust(&mut settings, &context.current());
        Ok(connector.with_tls(&settings)?)
    };
    create().map_err(|error| {
        // The visitor is anonymous, and the error may name files.
        tracing::warn!("Cannot create a client for the listener {listener}: {error}");
        format!("The node cannot connect to its listener {listener}. Its log has the cause.")
    })
}

/// The names under which this node is known.
pub(super) fn host_names(shared: &Shared) -> impl Iterator<Item = String> + use<> {
    let config = &shared.config;
    let mut names = config.admin.console_hosts.clone();
    names.push("localhost".to_owned());
    let own = config
        .admin
        .listener
        .as_deref()
        .and_then(|it| it.rsplit_once(':'));
    names.extend(own.map(|(host, _)| host.to_owned()));
    if let Some(node) = shared.node() {
        let image = node.image();
        let (cluster, id) = (image.cluster(), node.node_id());
        let of_broker = cluster.broker(id).into_iter().flat_map(|it| &it.listeners);
        let of_controller = cluster
            .controller(id)
            .into_iter()
            .flat_map(|it| &it.listeners);
        names.extend(of_broker.chain(of_controller).map(|it| it.host.clone()));
    }
    names.into_iter().filter(|name| !name.is_empty())
}
