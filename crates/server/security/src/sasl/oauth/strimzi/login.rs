//! The options of Strimzi's login handler, with which a tool or a node gets its token.

use std::sync::Arc;

use super::{
    options::{Options, invalid},
    provider::{Endpoint, client_authorization, grant_form},
};
use crate::{
    Secret,
    config_error::ConfigError,
    host::{Host, HttpRequest},
    jaas::Module,
    sasl::oauth::message::is_token,
};

/// The source of a client's token.
pub(crate) enum Login {
    Token(Secret),
    File(String),
    /// A request for the client credentials grant.
    Request(Box<HttpRequest>),
}

impl Login {
    pub(crate) fn new(module: &Module, host: &Arc<dyn Host>) -> Result<Self, ConfigError> {
        const URL: &str = "oauth.token.endpoint.uri";
        let options = Options::new(module, &**host)?;
        if let Some(path) = options.text("oauth.access.token.location") {
            return Ok(Self::File(path));
        }
        match options.text("oauth.access.token") {
            Some(token) if is_token(&token) => return Ok(Self::Token(token.into())),
            Some(_) => return Err(invalid("oauth.access.token", "is not a bearer token")),
            None => {}
        }
        let missing = |name| {
            invalid(
                name,
                "must be set, unless oauth.access.token or oauth.access.token.location is",
            )
        };
        let mut request = Endpoint::with_retries(URL, &options, host)?
            .ok_or_else(|| missing(URL))?
            .request;
        let required = |name| options.text(name).ok_or_else(|| missing(name));
        let authorization = client_authorization(
            &required("oauth.client.id")?,
            &required("oauth.client.secret")?,
        );
        request.post = Some((authorization, grant_form(&options)));
        Ok(Self::Request(Box::new(request)))
    }
}
