//! The names of the SASL mechanisms.

use std::fmt;

use ottla_types::text::Escaped;

use super::{ConfigError, scram::Hash};

/// A SASL mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mechanism {
    /// User name and password (RFC 4616).
    Plain,
    /// A salted challenge and response (RFC 5802).
    Scram(Hash),
    /// An OAuth 2 bearer token (RFC 7628).
    OAuthBearer,
    /// Kerberos (RFC 4752).
    Gssapi,
}

impl Mechanism {
    /// All mechanisms.
    pub const ALL: &[Self] = &[
        Self::Plain,
        Self::Scram(Hash::Sha256),
        Self::Scram(Hash::Sha512),
        Self::OAuthBearer,
        Self::Gssapi,
    ];

    /// The mechanism with exactly this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|it| it.name() == name)
    }

    /// The mechanism that the setting `key` names.
    pub fn configured(key: &str, name: &str) -> Result<Self, ConfigError> {
        Self::named(name).ok_or_else(|| {
            let known: Vec<_> = Self::ALL.iter().map(|it| it.name()).collect();
            let (name, known) = (Escaped(name), known.join(", "));
            ConfigError::new(key, format!("the SASL mechanism {name} is none of {known}"))
        })
    }

    /// The name in settings and in SaslHandshake requests.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(hash) => hash.mechanism_name(),
            Self::OAuthBearer => "OAUTHBEARER",
            Self::Gssapi => "GSSAPI",
        }
    }
}

impl fmt::Display for Mechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
