//! The validation of a token, by its signature or by a request to the provider (RFC 7662).

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use ottla_types::{WallMs, text::Escaped};
use serde_json::Value;

use super::{
    claims::{Checks, Claims, UserName},
    has_login_handler,
    key_set::{self, KeySet},
    options::{Options, invalid},
    provider::{Credentials, Endpoint, bearer},
    service::Service,
};
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::Module,
    provider::Provider,
    sasl::{
        oauth::{
            client::form_encoded,
            jwt::{Jwt, ValidatedToken},
        },
        settings::Properties,
        step::Rejection,
    },
};

const INTROSPECTION_OPTION: &str = "oauth.introspection.endpoint.uri";

/// The most logins of one mechanism and listener that are validated at a time. Each may hold a thread while it waits for
/// the provider.
const MAX_TURNS: usize = 256;

#[derive(Debug)]
pub(crate) struct Validator {
    method: Method,
    checks: Checks,
    user_name: UserName,
    /// `oauth.config.id`, which names these options in the log.
    id: Option<String>,
    turns: AtomicUsize,
}

#[derive(Debug)]
enum Method {
    Signature {
        keys: Arc<KeySet>,
        checks_type: bool,
    },
    Introspection(Box<Introspection>),
}

#[derive(Debug)]
struct Introspection {
    endpoint: Arc<Service>,
    /// The form field for the token.
    field: String,
    token_type: Option<String>,
    user_info: Option<Arc<Service>>,
}

/// A login that counts against [`MAX_TURNS`] until it is dropped.
pub(crate) struct Turn<'v>(&'v AtomicUsize);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Validator {
    /// The validator of the mechanism OAUTHBEARER.
    pub(crate) fn of_bearer(
        properties: &Properties,
        module: &Module,
        host: &Arc<dyn Host>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let options = Options::new(module, &**host)?;
        let validator = Self::new(&options, host, warnings)?;
        warnings.extend(options.unused(has_login_handler(properties)));
        Ok(validator)
    }

    pub(super) fn new(
        options: &Options<'_>,
        host: &Arc<dyn Host>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let (checks, user_name) = (Checks::new(options)?, UserName::new(options)?);
        let is_jwt = options.flag("oauth.access.token.is.jwt", true)?;
        let keys = Endpoint::new(key_set::URL_OPTION, options, host)?;
        let method = match (
            keys,
            Endpoint::with_retries(INTROSPECTION_OPTION, options, host)?,
        ) {
            (Some(_), None) if !is_jwt => {
                return Err(invalid(
                    key_set::URL_OPTION,
                    "cannot be used, since oauth.access.token.is.jwt is false",
                ));
            }
            (Some(endpoint), None) => Method::Signature {
                checks_type: options.flag("oauth.check.access.token.type", true)?,
                keys: Arc::new(KeySet::new(endpoint, options, host, warnings)?),
            },
            (None, Some(endpoint)) => {
                Method::Introspection(Box::new(Introspection::new(endpoint, options, host)?))
            }
            _ => {
                return Err(invalid(
                    key_set::URL_OPTION,
                    format_args!("or {INTROSPECTION_OPTION} must be set, but not both"),
                ));
            }
        };
        Ok(Self {
            method,
            checks,
            user_name,
            id: options.text("oauth.config.id"),
            turns: AtomicUsize::new(0),
        })
    }

    pub(crate) fn providers(&self) -> Vec<Arc<dyn Provider>> {
        match &self.method {
            Method::Signature { keys, .. } => vec![Arc::clone(keys) as _],
            Method::Introspection(it) => {
                let all = it.user_info.iter().chain([&it.endpoint]);
                all.map(|it| Arc::clone(it) as _).collect()
            }
        }
    }

    /// The claim of a token whose value is the user name, or an empty text if there is no such claim.
    pub(crate) fn subject_claim(&self) -> &str {
        match self.method {
            Method::Signature { .. } => self.user_name.claim(),
            Method::Introspection(_) => "",
        }
    }

    /// Admits a login to the validation. If too many wait for the provider, the client has to try again.
    pub(crate) fn take_turn(&self) -> Result<Turn<'_>, Rejection> {
        let (taken, turn) = (
            self.turns.fetch_add(1, Ordering::Relaxed),
            Turn(&self.turns),
        );
        if taken < MAX_TURNS {
            return Ok(turn);
        }
        let mut rejection = Rejection::private(format_args!(
            "{MAX_TURNS} other logins wait for the OAuth provider"
        ));
        rejection.is_retriable = true;
        Err(rejection)
    }

    /// Validates a token. The error says what is wrong with it.
    pub(in crate::sasl::oauth) fn validate(
        &self,
        token: &str,
        now: WallMs,
    ) -> Result<ValidatedToken, String> {
        self.check(token, now).map_err(|cause| match &self.id {
            Some(id) => format!("{cause} (oauth.config.id {})", Escaped(id)),
            None => cause,
        })
    }

    fn check(&self, token: &str, now: WallMs) -> Result<ValidatedToken, String> {
        let claims = match &self.method {
            Method::Signature { keys, checks_type } => {
                signed_claims(token, keys, *checks_type, now)?
            }
            Method::Introspection(introspection) => introspection.claims(token)?,
        };
        let expires = self.checks.apply(&claims, now)?;
        let mut name = self.user_name.configured(&claims)?;
        if let (None, Method::Introspection(introspection)) = (&name, &self.method)
            && let Some(endpoint) = &introspection.user_info
        {
            name = self
                .user_name
                .find(&endpoint.ask(Some(bearer(token)), None)?)?;
        }
        let subject = match name {
            Some(name) => name,
            None => self
                .user_name
                .find(&claims)?
                .ok_or("it has no claim with a user name")?,
        };
        Ok(ValidatedToken { subject, expires })
    }
}

fn signed_claims(
    token: &str,
    keys: &KeySet,
    checks_type: bool,
    now: WallMs,
) -> Result<Claims, String> {
    let jwt = Jwt::parse(token)?;
    if jwt.header.contains_key("crit") {
        return Err("it has critical header parameters".to_owned());
    }
    keys.verify(&jwt, now)?;
    let token_type = jwt
        .claims
        .get("typ")
        .or_else(|| jwt.claims.get("token_type"));
    if checks_type && token_type.is_none_or(|it| it != "Bearer") {
        return Err(
            "its claim typ is not Bearer, which oauth.check.access.token.type requires".to_owned(),
        );
    }
    Ok(jwt.claims)
}

impl Introspection {
    fn new(
        endpoint: Endpoint,
        options: &Options<'_>,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let field = options.text("oauth.introspection.token.param.name");
        let field = field.as_deref().map(str::trim).filter(|it| !it.is_empty());
        let field = form_encoded(field.unwrap_or("token"));
        let credentials = Credentials::new(options, &**host)?;
        Ok(Self {
            endpoint: Service::new(
                endpoint,
                Some(credentials),
                Some(format!("{field}=ottla-probe")),
            ),
            field,
            token_type: options.text("oauth.valid.token.type"),
            user_info: Endpoint::with_retries("oauth.userinfo.endpoint.uri", options, host)?
                .map(|it| Service::new(it, None, None)),
        })
    }

    fn claims(&self, token: &str) -> Result<Claims, String> {
        let form = format!("{}={}", self.field, form_encoded(token));
        let claims = self.endpoint.ask(None, Some(form))?;
        if claims.get("active") != Some(&Value::Bool(true)) {
            return Err("the provider does not report it as active".to_owned());
        }
        if self.token_type.is_some()
            && claims.get("token_type").and_then(Value::as_str) != self.token_type.as_deref()
        {
            return Err("its token_type is not oauth.valid.token.type".to_owned());
        }
        Ok(claims)
    }
}
