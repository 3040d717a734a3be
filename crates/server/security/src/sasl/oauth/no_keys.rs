//! Replaces `keys.rs` without the feature `tls`: no signature can be verified, so a provider's keys are refused.

use std::sync::Arc;

use ottla_types::WallMs;

use super::{jwt::Jwt, signed::URL_KEY};
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::Module,
    provider::{Provider, ProviderFailure},
    sasl::settings::Properties,
};

/// Has no values.
#[derive(Debug)]
pub(super) enum Keys {}

impl Keys {
    pub(super) fn new(_: &Properties, _: &Module, _: &Arc<dyn Host>) -> Result<Self, ConfigError> {
        let reason = "Signed tokens cannot be verified: this program was built without the Cargo feature `tls`";
        Err(ConfigError::new(URL_KEY, reason))
    }

    pub(super) const fn verify(&self, _: &Jwt<'_>, _: WallMs) -> Result<(), String> {
        match *self {}
    }
}

impl Provider for Keys {
    fn is_due(&self, _: WallMs) -> bool {
        match *self {}
    }

    fn poll(&self, _: WallMs) {
        match *self {}
    }

    fn failure(&self, _: WallMs) -> Option<ProviderFailure> {
        match *self {}
    }
}

/// Has no values.
#[derive(Debug)]
pub(super) enum Key {}

impl Key {
    pub(super) const fn parse(_: &serde_json::Value) -> Option<Self> {
        None
    }

    pub(super) const fn has_signed(&self, _: &Jwt<'_>) -> bool {
        match *self {}
    }
}
