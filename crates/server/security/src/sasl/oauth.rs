//! OAUTHBEARER (RFC 7628) with JSON Web Tokens.

pub(super) mod client;
mod endpoint;
mod jwt;
#[cfg_attr(not(feature = "tls"), path = "oauth/no_keys.rs")]
mod keys;
mod message;
pub(super) mod server;
mod signed;
pub(super) mod strimzi;
mod unsecured;

/// The user name in the claim `claim` of a JSON Web Token. The token is not verified, so rely on the name only after a
/// broker has accepted the token.
#[must_use]
pub fn unverified_token_user(token: &str, claim: &str) -> Option<String> {
    let jwt = jwt::Jwt::parse(token.trim_start_matches('\u{feff}').trim()).ok()?;
    Some(jwt.subject(claim).ok()?.trim().to_owned())
}
