//! SASL authentication: the mechanisms PLAIN, SCRAM, OAUTHBEARER and GSSAPI.
//!
//! The exchanges of a [`Client`] and a [`Server`] turn tokens into tokens. The caller carries them in SaslHandshake and
//! SaslAuthenticate requests, and supplies a [`Host`] for everything outside the process.

mod client;
mod gssapi;
mod mechanism;
mod oauth;
mod plain;
pub mod scram;
mod server;
mod settings;
mod step;

pub use client::{Client, ClientExchange, renewal_delay};
pub use mechanism::Mechanism;
pub use oauth::strimzi::{BUILDER as STRIMZI_PRINCIPAL_BUILDER, CLASSES as STRIMZI_CLASSES};
pub use oauth::unverified_token_user;
pub use server::{Server, ServerExchange};
pub use settings::Properties;
pub use step::{Accounts, DelegationToken, LoginError, Rejection, Step};

pub use crate::{
    config_error::ConfigError,
    host::{Host, HttpRequest},
};
