//! An HTTP client for the endpoints of identity providers.

use std::{sync::Arc, time::Duration};

use ureq::{
    Agent,
    tls::{Certificate, RootCerts, TlsConfig},
};

use crate::{ConfigError, Settings, store, trust::SYSTEM};

/// A blocking HTTP client that trusts the trust store of `settings`, or the system's if there is none.
///
/// It always verifies host names, sends no client certificate, uses no proxy and follows no redirect. A request fails
/// after `timeout`.
///
/// # Errors
/// The trust store cannot be read.
pub fn https_agent(settings: &Settings, timeout: Duration) -> Result<Agent, ConfigError> {
    let configured = settings
        .trust_store
        .as_ref()
        .map(store::load_trusted)
        .transpose()?;
    let trusted = configured.as_ref().unwrap_or_else(|| &SYSTEM.certificates);
    let roots: Vec<_> = trusted
        .iter()
        .map(|it| Certificate::from_der(&it.der).to_owned())
        .collect();
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::new_with_certs(&roots))
        .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
        .build();
    let config = Agent::config_builder()
        .tls_config(tls)
        .proxy(None)
        .max_redirects(0)
        .timeout_global(Some(timeout));
    Ok(config.build().into())
}
