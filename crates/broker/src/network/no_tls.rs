//! Replaces `tls.rs` without the feature `tls`: a configuration with a TLS listener is refused.

use std::{convert::Infallible, io, sync::Arc};

use ottla_config::{BrokerConfig, SecurityProtocol};
use ottla_net::{Listener, Server, Service};
use ottla_node::{
    ConfigCheck,
    health::{HealthSource, Problem},
};
use ottla_security::Principal;
use ottla_types::Mono;
use tokio::net::TcpStream;

use crate::{clock::Clock, error::StartError};

const NO_TLS: &str = "TLS cannot be used: this program was built without the Cargo feature `tls`";

/// The listeners that use TLS, of which there are none.
#[derive(Debug)]
pub(crate) struct Tls(());

/// Has no values.
#[derive(Clone, Debug)]
pub(crate) enum SharedContext {}

/// Has no values.
#[derive(Clone, Debug, thiserror::Error)]
#[error(transparent)]
pub(crate) struct TlsError(Infallible);

impl Tls {
    pub(crate) fn load(config: &BrokerConfig, _: Clock, obstacles: &mut Vec<StartError>) -> Self {
        let listeners = &config.listeners;
        let own = listeners.listeners.iter().map(|it| &it.listener);
        let inter_broker = config
            .identity
            .roles
            .broker
            .then_some(&listeners.inter_broker);
        let mut used = own
            .chain(listeners.controller_names.first())
            .chain(inter_broker);
        let admin = config.admin.tls.then(|| "admin".to_owned());
        let found = used.find(|name| {
            listeners
                .protocol_of(name)
                .is_some_and(SecurityProtocol::uses_tls)
        });
        obstacles.extend(found.cloned().or(admin).map(|listener| StartError::Tls {
            listener,
            reason: NO_TLS.to_owned(),
        }));
        Self(())
    }

    pub(crate) fn check_added(_: &BrokerConfig, _listener: &str) -> Result<(), String> {
        Err(NO_TLS.to_owned())
    }

    pub(crate) fn add(&self, config: &BrokerConfig, listener: &str) -> Result<(), String> {
        Self::check_added(config, listener)
    }

    pub(crate) const fn remove(&self, _listener: &str) {}

    pub(crate) async fn serve(
        &self,
        server: &Server<impl Service>,
        listener: Listener,
        stopped: impl Future<Output = ()>,
    ) -> io::Result<()> {
        server.serve(listener, stopped).await
    }

    pub(crate) const fn client(&self, _listener: &str) -> Option<SharedContext> {
        None
    }

    pub(crate) fn principal(
        &self,
        _listener: &str,
        _subject: &str,
    ) -> Result<Option<Principal>, String> {
        Err("no listener uses TLS".to_owned())
    }

    pub(crate) const fn reload(&self, _: &BrokerConfig, _is_starting: bool) {}

    pub(crate) const fn reload_revocations(&self) {}

    pub(crate) async fn watch_expiry(self: Arc<Self>) {}
}

impl HealthSource for Tls {
    fn report(&self, _: Mono, _: &mut Vec<Problem>) {}
}

impl ConfigCheck for Tls {
    fn check(&self, _: &BrokerConfig, _keys: &[&str]) -> Result<(), String> {
        Ok(())
    }
}

impl SharedContext {
    pub(crate) const fn current(&self) -> &Self {
        self
    }

    pub(crate) fn revocation_of(&self, _: &TcpStream) -> std::future::Pending<io::Error> {
        match *self {}
    }

    pub(crate) async fn connect(&self, _host: &str, _: TcpStream) -> io::Result<TcpStream> {
        match *self {}
    }
}

impl TlsError {
    pub(crate) const fn of(_: &io::Error) -> Option<&Self> {
        None
    }
}
