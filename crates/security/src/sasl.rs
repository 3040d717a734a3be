//! SASL authentication: the mechanisms PLAIN, SCRAM, OAUTHBEARER and GSSAPI.
//!
//! The exchanges here turn tokens into tokens. The caller carries them in SaslHandshake and SaslAuthenticate requests,
//! and supplies a [`Host`] for everything outside the process.

mod client;
mod error;
mod host;
mod mechanism;
mod plain;
pub mod scram;
mod settings;

pub use client::{Client, ClientExchange, renewal_delay};
pub use error::{ConfigError, LoginError};
pub use host::Host;
pub use mechanism::Mechanism;
pub use settings::Properties;
