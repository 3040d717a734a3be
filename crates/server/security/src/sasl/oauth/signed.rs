//! The validation of tokens that a provider has signed.

use std::sync::Arc;

use ottla_types::WallMs;

use super::{
    jwt::{Jwt, ValidatedToken},
    keys::Keys,
};
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::Module,
    sasl::settings::{Properties, class, flag, list, number, text},
};

pub(super) const URL_KEY: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// The counterpart of `OAuthBearerValidatorCallbackHandler`.
#[derive(Debug)]
pub(super) struct Validator {
    pub(super) keys: Arc<Keys>,
    audiences: Vec<String>,
    issuer: Option<String>,
    pub(super) subject_claim: String,
    scope_claim: String,
    skew_ms: i64,
}

impl Validator {
    pub(super) fn new(
        properties: &Properties,
        module: &Module,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let validators = [
            "oauthbearer.DefaultJwtValidator",
            "oauthbearer.BrokerJwtValidator",
        ];
        class(
            properties,
            "sasl.oauthbearer.jwt.validator.class",
            &validators,
        )?;
        if text(properties, URL_KEY).is_none() {
            let reason = "The URL of the provider's keys is required, so that JWT signatures can be verified";
            return Err(ConfigError::new(URL_KEY, reason));
        }
        let claim = |key, default| text(properties, key).unwrap_or(default).to_owned();
        let audiences = list(expected(properties, "audience")?.unwrap_or_default());
        let skew: u32 = number(properties, "sasl.oauthbearer.clock.skew.seconds", 30)?;
        Ok(Self {
            audiences: audiences.map(str::to_owned).collect(),
            issuer: expected(properties, "issuer")?.map(str::to_owned),
            subject_claim: claim("sasl.oauthbearer.sub.claim.name", "sub"),
            scope_claim: claim("sasl.oauthbearer.scope.claim.name", "scope"),
            skew_ms: i64::from(skew) * 1000,
            keys: Arc::new(Keys::new(properties, module, host)?),
        })
    }

    /// Validates a token. The error says what is wrong with it.
    pub(super) fn validate(&self, token: &str, now: WallMs) -> Result<ValidatedToken, String> {
        let jwt = Jwt::parse(token)?;
        if jwt.header.contains_key("crit") {
            return Err("it has critical header parameters".to_owned());
        }
        self.keys.verify(&jwt, now)?;
        let expires = jwt.expiry(now, self.skew_ms)?;
        jwt.required_time("iat")?;
        jwt.check_begun("nbf", now, self.skew_ms)?;
        let is_for_us = if self.audiences.is_empty() {
            !jwt.claims.contains_key("aud")
        } else {
            let named = jwt.texts("aud");
            self.audiences.iter().any(|it| named.contains(&it.as_str()))
        };
        if !is_for_us {
            return Err("its audience is not in sasl.oauthbearer.expected.audience".to_owned());
        }
        let issuer = jwt.claims.get("iss").and_then(|it| it.as_str());
        if self.issuer.is_some() && issuer != self.issuer.as_deref() {
            return Err("its issuer is not sasl.oauthbearer.expected.issuer".to_owned());
        }
        if jwt
            .texts(&self.scope_claim)
            .iter()
            .any(|it| it.trim().is_empty())
        {
            return Err("it has a blank scope".to_owned());
        }
        let subject = jwt.subject(&self.subject_claim)?.trim().to_owned();
        Ok(ValidatedToken { subject, expires })
    }
}

/// The expected audience or issuer. Leaving it out needs a setting of its own, since a provider signs the tokens of
/// many services and tenants with the same keys.
fn expected<'p>(properties: &'p Properties, what: &str) -> Result<Option<&'p str>, ConfigError> {
    let key = format!("sasl.oauthbearer.expected.{what}");
    let waiver = format!("sasl.oauthbearer.allow.unverified.{what}");
    let value = text(properties, &key).filter(|value| list(value).next().is_some());
    if value.is_none() && !flag(properties, &waiver)? {
        let reason = format!("Set the {what} that tokens must have, or {waiver}=true");
        return Err(ConfigError::new(key, reason));
    }
    Ok(value)
}
