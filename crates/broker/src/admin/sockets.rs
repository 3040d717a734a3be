//! Binds the HTTP ports.

use std::{
    io,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use ottla_config::BrokerConfig;
use ottla_metrics::Filter;
use ottla_types::text::{Escaped, Quoted};
use socket2::{Domain, Socket, Type};
use tracing::{info, warn};

use super::{
    agent::Agent,
    exposure::{self, Nameless},
    jmx::{AgentFile, FileError, Filters},
};
use crate::{
    admin_defaults::AdminDefaults,
    error::StartError,
    network::sockets::{bind_with_any_ip, names},
};

/// The number of connections that may wait to be accepted.
const BACKLOG: i32 = 128;

pub(super) type Bound = (TcpListener, SocketAddr);

/// Binds an address, or only checks that it could be bound.
pub(super) type Listen<'a, T> = &'a dyn Fn(SocketAddr) -> io::Result<T>;

pub(super) fn bind_admin<T>(
    config: &BrokerConfig,
    defaults: &AdminDefaults,
    listen: Listen<'_, T>,
) -> Result<Option<T>, StartError> {
    let Some(text) = config.admin.listener.as_deref() else {
        return Ok(defaults
            .address
            .and_then(|address| bind_default(config, address, listen)));
    };
    if text.is_empty() {
        return Ok(None);
    }
    let setting = format!("ottla.admin.listener={}", Escaped(text));
    let (host, port) = host_and_port(text).ok_or_else(|| {
        StartError::admin(format!(
            "{setting}: expected HOST:PORT, such as 127.0.0.1:9644, or nothing"
        ))
    })?;
    let bound = bind(host, port, listen).map_err(|error| StartError::Admin {
        reason: format!(
            "{setting}: {error}. Choose another address, or an empty value to turn the listener off."
        ),
        io_error: Some(error.kind()),
    });
    bound.map(Some)
}

pub(super) fn host_and_port(text: &str) -> Option<(&str, u16)> {
    let (host, port) = text
        .rsplit_once(':')
        .filter(|(host, _)| !host.contains('/'))?;
    Some((host, port.parse().ok()?))
}

/// Binds `address`, unless a Kafka listener is going to need its port.
pub(super) fn bind_unless_needed<T>(
    config: &BrokerConfig,
    address: SocketAddr,
    listen: Listen<'_, T>,
) -> io::Result<T> {
    let mut listeners = config.listeners.listeners.iter();
    match listeners.find(|it| it.port == address.port() && it.port != 0) {
        Some(it) => Err(io::Error::other(format!(
            "the listener {} has that port",
            it.listener
        ))),
        None => listen(address),
    }
}

fn bind_default<T>(config: &BrokerConfig, address: SocketAddr, listen: Listen<'_, T>) -> Option<T> {
    let bound = bind_unless_needed(config, address, listen);
    let report = |error: &io::Error| {
        warn!(
            "Starting without metrics, health checks and console, since their default address {address} cannot be \
             used: {error}. Set ottla.admin.listener to another address, or to an empty value."
        );
    };
    bound.inspect_err(report).ok()
}

/// The choice among the samples that a port serves. `None` serves all.
pub(super) type Samples = Option<Arc<dyn Filter>>;

/// The samples that the agent's file selects. If the file is missing, a secured node serves no names.
fn samples_of(agent: &Agent<'_>, config: &BrokerConfig) -> Result<Samples, FileError> {
    let Some(file) = AgentFile::read(agent.file)? else {
        return Ok(exposure::is_secured(config).then(|| Arc::new(Nameless) as _));
    };
    let filters = Filters::of(&file)?;
    if let Some(reason) = file.lost_names() {
        warn!(
            "Dashboards and alerts on the metric names of {} get no data: {reason}. Change them to the names in \
             reference/metrics.md. For Cruise Control, load cruise-control-rules.yml into Prometheus; see operate/monitoring.md.",
            agent.file
        );
    }
    Ok(Some(Arc::new(filters)))
}

pub(super) fn bind_agent<T>(
    config: &BrokerConfig,
    defaults: &AdminDefaults,
    listen: Listen<'_, T>,
) -> Result<Option<(T, Samples)>, StartError> {
    let agent = match Agent::find(&defaults.java_options) {
        None => return Ok(None),
        Some(_) if config.admin.metrics_access == "none" => {
            info!(
                "The port of the JMX exporter agent stays closed, because ottla.metrics.access=none."
            );
            return Ok(None);
        }
        Some(Ok(agent)) => samples_of(&agent, config)
            .map_err(|reason| format!("{} {reason}", agent.file))
            .map(|samples| (agent, samples)),
        Some(Err(argument)) => Err(format!(
            "its argument {} is not [HOST:]PORT:FILE",
            Quoted(&argument)
        )),
    };
    let (agent, samples) = match agent {
        Ok(found) => found,
        Err(reason) => {
            warn!(
                "The port of the JMX exporter agent stays closed: {reason}. Use ottla.admin.listener instead."
            );
            return Ok(None);
        }
    };
    let bound = bind(agent.host, agent.port, listen).map_err(|error| StartError::Admin {
        reason: format!("Port {} of the JMX exporter agent: {error}.", agent.port),
        io_error: Some(error.kind()),
    });
    Ok(Some((bound?, samples)))
}

/// An empty host means all interfaces.
pub(super) fn bind<T>(host: &str, port: u16, listen: Listen<'_, T>) -> io::Result<T> {
    let address = names::resolve_first(if host.is_empty() { "::" } else { host }, port)?;
    bind_with_any_ip(address, listen)
}

pub(super) fn listen(address: SocketAddr) -> io::Result<Bound> {
    ottla_net::refuse_shadowing(address)?;
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    // Like the Kafka listeners, `::` also accepts IPv4, whatever the system's default is.
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    let socket = TcpListener::from(socket);
    let address = socket.local_addr()?;
    Ok((socket, address))
}
