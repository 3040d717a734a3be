//! The settings of SASL authentication.

use std::{fmt, time::Duration};

use ottla_types::Saturate;

use super::broker::BrokerConfig;
use crate::terms::ConfigMap;

/// The SASL settings with which a node was started. `Debug` hides the properties.
#[non_exhaustive]
pub struct SaslSettings {
    /// The text of all given keys, with their prefixes for listeners and mechanisms. Includes secrets.
    pub properties: ConfigMap,
    /// `ottla.authentication.timeout.ms`.
    pub timeout: Duration,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
}

impl fmt::Debug for SaslSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslSettings").finish_non_exhaustive()
    }
}

/// Whether a key without its prefixes is a setting of SASL.
pub(crate) fn is_sasl_key(name: &str) -> bool {
    name.starts_with("sasl.") || name == "connections.max.reauth.ms"
}

/// Whether a key without its prefixes decides who can log in, or under which name.
pub(crate) fn is_login_key(name: &str) -> bool {
    is_sasl_key(name) || name == "principal.builder.class"
}

impl BrokerConfig {
    /// The SASL settings of file, environment and command line. [`Self::dynamic_sasl`] has the dynamic ones.
    #[must_use]
    pub fn sasl(&self) -> SaslSettings {
        let millis = |key| Duration::from_millis(self.values().get::<i32>(key).saturate());
        SaslSettings {
            properties: ConfigMap::clone(&self.layers().fixed),
            timeout: millis("ottla.authentication.timeout.ms"),
            failure_delay: millis("connection.failed.authentication.delay.ms"),
        }
    }
}
