//! The callback handlers of Strimzi's OAuth library, with its `oauth.*` options.
//!
//! Responsible for validating tokens by their signature or by introspection, for OAuth over PLAIN, and for the options of
//! a client's login. Not responsible for Strimzi's authorizers, so the groups of a token are not read.

mod claims;
mod filter;
mod key_set;
mod login;
mod options;
mod over_plain;
mod path;
mod provider;
mod service;
mod validator;

pub(super) use login::Login;
pub(crate) use over_plain::OverPlain;
pub(super) use validator::Validator;

use crate::sasl::settings::{Properties, text};

/// The `principal.builder.class` of Strimzi's OAuth library. With it, OAuth over PLAIN takes the principal from the
/// token. All other principals are those of Apache Kafka's builder.
pub const BUILDER: &str = "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder";
/// The `sasl.server.callback.handler.class` of OAUTHBEARER.
pub(super) const VALIDATOR: &str =
    "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler";
/// The `sasl.server.callback.handler.class` of PLAIN.
pub(crate) const PLAIN_VALIDATOR: &str =
    "io.strimzi.kafka.oauth.server.plain.JaasServerOauthOverPlainValidatorCallbackHandler";
/// The `sasl.login.callback.handler.class`.
const LOGIN_HANDLER: &str = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
/// The classes of Strimzi's OAuth library that are built in.
pub const CLASSES: [&str; 4] = [BUILDER, VALIDATOR, PLAIN_VALIDATOR, LOGIN_HANDLER];
/// The prefix of the options that a client sends as SASL extensions.
pub(super) const EXTENSION_PREFIX: &str = "oauth.sasl.extension.";

/// Whether the settings name Strimzi's handler for the client's side.
pub(crate) fn has_login_handler(properties: &Properties) -> bool {
    text(properties, "sasl.login.callback.handler.class") == Some(LOGIN_HANDLER)
}
