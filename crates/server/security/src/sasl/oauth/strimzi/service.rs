//! An endpoint that is asked during logins: for introspection, user information or tokens.
//!
//! S1  a failed request decides only its own login
//! S2  a refusal of a client's token or secret is no failure of the provider

use std::{io, sync::Arc};

use ottla_types::WallMs;
use tracing::debug;

use super::{
    claims::Claims,
    provider::{Credentials, Endpoint},
};
use crate::{
    Secret,
    provider::{Outage, Provider, ProviderFailure},
};

#[derive(Debug)]
pub(super) struct Service {
    endpoint: Endpoint,
    /// The node's credentials, for introspection. The other endpoints get those of a client.
    credentials: Option<Credentials>,
    /// The form of the request that tests the endpoint after a failure. It has nothing of any client.
    probe: Option<String>,
    outage: Outage,
}

impl Service {
    pub(super) fn new(
        endpoint: Endpoint,
        credentials: Option<Credentials>,
        probe: Option<String>,
    ) -> Arc<Self> {
        Arc::new(Self {
            endpoint,
            credentials,
            probe,
            outage: Outage::default(),
        })
    }

    /// Sends a request with the node's credentials, or else with the `Authorization` header `of_client`.
    pub(super) fn ask(
        &self,
        of_client: Option<Secret>,
        form: Option<String>,
    ) -> Result<Claims, String> {
        let host = &self.endpoint.host;
        self.outage.asked(host.now());
        let response = match &self.credentials {
            Some(credentials) => self.introspect(credentials, form),
            None => self.endpoint.send(of_client, form),
        };
        let is_about_client = |error: &io::Error| match error.kind() {
            io::ErrorKind::PermissionDenied => self.credentials.is_none(),
            kind => kind == io::ErrorKind::InvalidInput,
        };
        match &response {
            Err(error) if !is_about_client(error) => {
                self.outage.failed(&error.to_string(), host.now())
            }
            _ => self.outage.answered(),
        };
        response.map_err(|error| error.to_string())
    }

    fn introspect(&self, credentials: &Credentials, form: Option<String>) -> io::Result<Claims> {
        let header = credentials
            .header(&self.endpoint)
            .map_err(io::Error::other)?;
        let claims = self.endpoint.send(header, form)?;
        match claims.get("active") {
            Some(active) if active.is_boolean() => Ok(claims),
            _ => Err(io::Error::other(
                "the provider's response has no boolean field active",
            )),
        }
    }
}

impl Provider for Service {
    fn is_due(&self, now: WallMs) -> bool {
        self.outage.is_retry_due(now)
    }

    fn poll(&self, now: WallMs) {
        self.outage.retried(now);
        if let Err(cause) = self.ask(None, self.probe.clone()) {
            debug!("A test of {} was not accepted: {cause}", self.endpoint.name);
        }
    }

    fn failure(&self, now: WallMs) -> Option<ProviderFailure> {
        self.outage.failure(self.endpoint.name, true, now)
    }
}
