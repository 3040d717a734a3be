//! OAuth over PLAIN, for clients that lack OAUTHBEARER: the password is a client secret, or a token.

use std::sync::Arc;

use ottla_types::WallMs;
use serde_json::Value;

use super::{
    options::Options,
    provider::{Endpoint, client_authorization, grant_form},
    service::Service,
    validator::Validator,
};
use crate::{
    Principal, Secret,
    config_error::ConfigError,
    host::Host,
    jaas::{self, Module},
    provider::Provider,
    sasl::{
        plain,
        step::{Rejection, Step, quoted},
    },
};

/// The start of a password that is a token although there is a token endpoint.
const TOKEN_PREFIX: &str = "$accessToken:";

#[derive(Debug)]
pub(crate) struct OverPlain {
    validator: Validator,
    /// The token endpoint, and the form for it.
    grant: Option<(Arc<Service>, String)>,
    /// Whether the principal comes from the token. Without Strimzi's builder, it is the user name of the login.
    has_builder: bool,
}

impl OverPlain {
    pub(crate) fn new(
        modules: &[Module],
        has_builder: bool,
        host: &Arc<dyn Host>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let module = modules.iter().find(|it| it.class() == jaas::PLAIN);
        let module = module
            .ok_or_else(|| ConfigError::new(jaas::KEY, format!("PLAIN needs {}", jaas::PLAIN)))?;
        let options = Options::new(module, &**host)?;
        let endpoint = Endpoint::with_retries("oauth.token.endpoint.uri", &options, host)?;
        let verifier = Self {
            grant: endpoint.map(|it| {
                let form = grant_form(&options);
                (Service::new(it, None, Some(form.clone())), form)
            }),
            validator: Validator::new(&options, host, warnings)?,
            has_builder,
        };
        warnings.extend(options.unused(false));
        if module.options().any(|(name, _)| name.starts_with("user_")) {
            warnings.push("The options user_NAME have no effect with OAuth over PLAIN.".to_owned());
        }
        Ok(verifier)
    }

    pub(crate) fn providers(&self) -> Vec<Arc<dyn Provider>> {
        let mut all = self.validator.providers();
        all.extend(self.grant.iter().map(|it| Arc::clone(&it.0) as _));
        all
    }

    /// Checks a client's message. The session ends when the token expires.
    pub(crate) fn verify(&self, message: &[u8], now: WallMs) -> Result<Step, Rejection> {
        let mut expires = None;
        let step = plain::verify(message, |user, password| {
            let _turn = self.validator.take_turn()?;
            let password = Secret::new(String::from_utf8_lossy(password));
            let (principal, end) =
                self.principal(user, password.expose(), now)
                    .map_err(|cause| {
                        plain::refusal(format_args!(
                            "the token of {} is refused, since {cause}",
                            quoted(user)
                        ))
                    })?;
            expires = Some(end);
            Ok(principal)
        })?;
        Ok(Step { expires, ..step })
    }

    /// The principal of a login, and the expiry of its token.
    fn principal(
        &self,
        user: &str,
        password: &str,
        now: WallMs,
    ) -> Result<(Principal, WallMs), String> {
        let (token, is_own) = match (password.strip_prefix(TOKEN_PREFIX), &self.grant) {
            (None, Some((endpoint, form))) => {
                let response = endpoint.ask(
                    Some(client_authorization(user, password)),
                    Some(form.clone()),
                )?;
                let token = response.get("access_token").and_then(Value::as_str);
                (
                    Secret::new(token.ok_or("the response has no access_token")?),
                    false,
                )
            }
            (token, _) => (Secret::new(token.unwrap_or(password)), true),
        };
        let token = token.expose();
        if token.is_empty() || !token.bytes().all(|it| it.is_ascii_graphic()) {
            return Err("it is not a bearer token".to_owned());
        }
        let valid = self.validator.validate(token, now)?;
        let subject = valid.subject;
        if is_own && subject != user {
            return Err(format!("it belongs to {}", quoted(&subject)));
        }
        let name = if self.has_builder { &subject } else { user };
        Ok((Principal::user(name), valid.expires))
    }
}
