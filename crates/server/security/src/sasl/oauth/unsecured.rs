//! Tokens without a signature, for development: the options `unsecuredLogin*` and `unsecuredValidator*`.

use ottla_types::WallMs;
use serde_json::{Map, Value};

use super::jwt::{self, Jwt, ValidatedToken};
use crate::{
    Secret,
    config_error::ConfigError,
    jaas::{self, Module},
};

fn option<'m>(module: &'m Module, name: &str, default: &'m str) -> &'m str {
    let value = module.option(name).map(str::trim);
    value.filter(|it| !it.is_empty()).unwrap_or(default)
}

fn number(module: &Module, name: &str, default: &str) -> Result<u32, ConfigError> {
    let invalid = |_| ConfigError::new(jaas::KEY, format!("{name} is not a number of 0 or more"));
    option(module, name, default).parse().map_err(invalid)
}

/// The counterpart of `OAuthBearerUnsecuredValidatorCallbackHandler`.
#[derive(Debug)]
pub(super) struct Validator {
    pub(super) subject_claim: String,
    scope_claim: String,
    pub(super) required_scope: Vec<String>,
    skew_ms: i64,
}

impl Validator {
    pub(super) fn new(module: &Module) -> Result<Self, ConfigError> {
        let scope = option(module, "unsecuredValidatorRequiredScope", "").split_whitespace();
        Ok(Self {
            subject_claim: option(module, "unsecuredValidatorPrincipalClaimName", "sub").into(),
            scope_claim: option(module, "unsecuredValidatorScopeClaimName", "scope").into(),
            required_scope: scope.map(str::to_owned).collect(),
            skew_ms: number(module, "unsecuredValidatorAllowableClockSkewMs", "0")?.into(),
        })
    }

    /// Validates a token, and tells whether it has the required scope. The error says what is wrong with it.
    pub(super) fn validate(
        &self,
        token: &str,
        now: WallMs,
    ) -> Result<(ValidatedToken, bool), String> {
        let jwt = Jwt::parse(token)?;
        if jwt.header_text("alg") != Some("none") || !jwt.signature.is_empty() {
            return Err("it is signed, and this listener takes only unsigned tokens".to_owned());
        }
        let subject = jwt.subject(&self.subject_claim)?.to_owned();
        let expires = jwt.expiry(now, self.skew_ms)?;
        jwt.check_begun("iat", now, self.skew_ms)?;
        if jwt.time("iat")?.is_some_and(|issued| issued >= expires) {
            return Err("it expires before it is issued".to_owned());
        }
        let scope = jwt.texts(&self.scope_claim);
        let is_granted = |required: &String| scope.iter().any(|it| it.trim() == required);
        let has_scope = self.required_scope.iter().all(is_granted);
        Ok((ValidatedToken { subject, expires }, has_scope))
    }
}

/// The counterpart of `OAuthBearerUnsecuredLoginCallbackHandler`.
#[derive(Debug)]
pub(super) struct Issuer {
    claims: Map<String, Value>,
    lifetime_seconds: i64,
}

impl Issuer {
    pub(super) fn new(module: &Module) -> Result<Self, ConfigError> {
        let invalid = |reason: String| ConfigError::new(jaas::KEY, reason);
        let mut claims = Map::new();
        for (key, text) in module.options() {
            let claim = key.strip_prefix("unsecuredLogin");
            let Some((kind, name)) = claim.and_then(|it| it.split_once("Claim_")) else {
                continue;
            };
            if matches!(name, "iat" | "exp") {
                return Err(invalid(format!("Cannot explicitly set the '{name}' claim")));
            }
            let value = match kind {
                "String" => Some(text.into()),
                "Number" => text.parse::<f64>().ok().map(Value::from),
                "List" => Some(list_claim(text)),
                _ => None,
            };
            let value = value.ok_or_else(|| invalid(format!("{key} is not a valid claim")))?;
            claims.insert(name.to_owned(), value);
        }
        let subject = option(module, "unsecuredLoginPrincipalClaimName", "sub");
        if !claims.get(subject).is_some_and(Value::is_string) {
            return Err(invalid(format!(
                "OAUTHBEARER needs unsecuredLoginStringClaim_{subject}, or sasl.login.callback.handler.class=\
                 org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
            )));
        }
        Ok(Self {
            claims,
            lifetime_seconds: number(module, "unsecuredLoginLifetimeSeconds", "3600")?.into(),
        })
    }

    pub(super) fn token(&self, now: WallMs) -> Secret {
        let (mut claims, seconds) = (self.claims.clone(), now.0 as f64 / 1000.0);
        claims.insert("iat".to_owned(), seconds.floor().into());
        claims.insert(
            "exp".to_owned(),
            (seconds + self.lifetime_seconds as f64).into(),
        );
        jwt::unsigned(claims).into()
    }
}

/// A list whose first character is its separator.
fn list_claim(text: &str) -> Value {
    let mut chars = text.chars();
    match (chars.next(), chars.as_str()) {
        (Some(separator), items) if !items.is_empty() => items.split(separator).collect(),
        _ => Value::Array(Vec::new()),
    }
}
