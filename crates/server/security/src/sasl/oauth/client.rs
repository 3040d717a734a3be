//! A client's bearer token: made without a signature, read from a file, or requested with client credentials.

use std::sync::{Arc, Mutex, PoisonError};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::WallMs;
use serde_json::Value;
use tracing::warn;

use super::{endpoint::Endpoint, jwt::Jwt, message, strimzi, unsecured};
use crate::{
    Secret,
    config_error::ConfigError,
    host::{Host, HttpRequest},
    jaas::{self, Module},
    sasl::{
        settings::{Properties, class, flag, number, text},
        step::LoginError,
    },
};

const PROVIDER_LOGIN: &str = "oauthbearer.OAuthBearerLoginCallbackHandler";
/// The values of `sasl.login.callback.handler.class`.
pub(crate) const LOGIN_HANDLERS: &[&str] = &[
    PROVIDER_LOGIN,
    "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
];
const URL_KEY: &str = "sasl.oauthbearer.token.endpoint.url";

pub(super) fn module(modules: &[Module]) -> Result<&Module, ConfigError> {
    let found = modules.iter().find(|it| it.class() == jaas::OAUTHBEARER);
    let reason = || format!("OAUTHBEARER needs {}", jaas::OAUTHBEARER);
    found.ok_or_else(|| ConfigError::new(jaas::KEY, reason()))
}

/// The source of a client's tokens.
#[derive(Debug)]
pub(crate) struct Bearer {
    host: Arc<dyn Host>,
    source: Source,
    extensions: Vec<(String, String)>,
}

#[derive(Debug)]
enum Source {
    Unsecured(unsecured::Issuer),
    Fixed(Secret),
    File(String),
    Provider(Box<Provider>),
}

impl Bearer {
    pub(crate) fn new(
        properties: &Properties,
        modules: &[Module],
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let module = module(modules)?;
        let handler = || {
            class(
                properties,
                "sasl.login.callback.handler.class",
                LOGIN_HANDLERS,
            )
        };
        let (source, prefix) = if strimzi::has_login_handler(properties) {
            (
                Source::of_strimzi(properties, module, host)?,
                strimzi::EXTENSION_PREFIX,
            )
        } else if handler()? == Some(PROVIDER_LOGIN) {
            (
                Source::of_provider(properties, module, &**host)?,
                "extension_",
            )
        } else {
            (
                Source::Unsecured(unsecured::Issuer::new(module)?),
                "unsecuredLoginExtension_",
            )
        };
        let mut extensions = Vec::new();
        for (option, value) in module.options() {
            match option.strip_prefix(prefix) {
                Some(key) if message::is_extension(key, value) => {
                    extensions.push((key.to_owned(), value.to_owned()));
                }
                Some(_) => {
                    let reason = format!("{option} is not a valid SASL extension");
                    return Err(ConfigError::new(jaas::KEY, reason));
                }
                None => {}
            }
        }
        Ok(Self {
            host: Arc::clone(host),
            source,
            extensions,
        })
    }

    /// The first message of an exchange.
    pub(crate) fn message(&self) -> Result<Vec<u8>, LoginError> {
        let token = match &self.source {
            Source::Unsecured(issuer) => Ok(issuer.token(self.host.now())),
            Source::Fixed(token) => Ok(token.clone()),
            Source::File(path) => read_token(path, &*self.host),
            Source::Provider(provider) => provider.token(&*self.host),
        };
        let token = token.map_err(LoginError::Credentials)?;
        Ok(message::encode(&token, &self.extensions))
    }
}

impl Source {
    fn of_strimzi(
        properties: &Properties,
        module: &Module,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        Ok(match strimzi::Login::new(module, host)? {
            strimzi::Login::Token(token) => Self::Fixed(token),
            strimzi::Login::File(path) => {
                read_token(&path, &**host).map_err(|reason| ConfigError::new(jaas::KEY, reason))?;
                Self::File(path)
            }
            strimzi::Login::Request(request) => {
                Self::Provider(Box::new(Provider::with_request(*request, properties)?))
            }
        })
    }

    fn of_provider(
        properties: &Properties,
        module: &Module,
        host: &dyn Host,
    ) -> Result<Self, ConfigError> {
        const FILE: &str = "oauthbearer.FileJwtRetriever";
        const HTTP: &str = "oauthbearer.ClientCredentialsJwtRetriever";
        let retrievers = ["oauthbearer.DefaultJwtRetriever", FILE, HTTP];
        let retriever = class(
            properties,
            "sasl.oauthbearer.jwt.retriever.class",
            &retrievers,
        )?;
        let validators =
            ["Default", "Client", "Broker"].map(|it| format!("oauthbearer.{it}JwtValidator"));
        let validators = validators.each_ref().map(String::as_str);
        class(
            properties,
            "sasl.oauthbearer.jwt.validator.class",
            &validators,
        )?;
        let is_assertion = |key: &&String| {
            key.starts_with("sasl.oauthbearer.assertion.") && text(properties, key).is_some()
        };
        if let Some(key) = properties.keys().find(is_assertion) {
            let reason = "Ottla sends no JWT assertions. Use a client secret or a token file";
            return Err(ConfigError::new(key, reason));
        }
        match Endpoint::new((URL_KEY, "sasl.login.retry"), properties, module, host)? {
            Endpoint::File(path) if retriever != Some(HTTP) => {
                read_token(&path, host).map_err(|reason| ConfigError::new(URL_KEY, reason))?;
                Ok(Self::File(path))
            }
            Endpoint::Http(request) if retriever != Some(FILE) => {
                let provider = Provider::new(request, properties, module)?;
                Ok(Self::Provider(Box::new(provider)))
            }
            _ => Err(ConfigError::new(
                URL_KEY,
                "The URL does not fit sasl.oauthbearer.jwt.retriever.class",
            )),
        }
    }
}

pub(super) fn read_token(path: &str, host: &dyn Host) -> Result<Secret, String> {
    let text = host.read_file(path).map(Secret::new);
    let text = text.map_err(|error| format!("{path} cannot be read: {error}"))?;
    let token = text.expose().trim_start_matches('\u{feff}').trim();
    let token = message::is_token(token).then(|| token.into());
    token.ok_or_else(|| format!("{path} does not hold a bearer token"))
}

/// A token endpoint for the client credentials grant (RFC 6749, 4.4).
#[derive(Debug)]
struct Provider {
    request: HttpRequest,
    /// The fraction of a token's lifetime after which it is replaced, and the largest random addition.
    window: (f64, f64),
    /// The least age of a token that is replaced, and its least remaining lifetime. Both yield to a short lifetime.
    margins_ms: (i64, i64),
    /// Locked during a request, so that connections share one token.
    cached: Mutex<Option<Cached>>,
}

#[derive(Debug)]
struct Cached {
    token: Secret,
    replace_at: WallMs,
    expires: WallMs,
}

impl Provider {
    fn new(
        mut request: HttpRequest,
        properties: &Properties,
        module: &Module,
    ) -> Result<Self, ConfigError> {
        let setting = |key, option| {
            let value = text(properties, key).or_else(|| module.option(option).map(str::trim));
            value.filter(|it| !it.is_empty())
        };
        let must_encode = flag(properties, "sasl.oauthbearer.header.urlencode")?;
        let credential = |key, option| match setting(key, option) {
            Some(value) if must_encode => Ok(form_encoded(value)),
            Some(value) => Ok(value.to_owned()),
            None => Err(ConfigError::new(key, "A value is required")),
        };
        let id = credential("sasl.oauthbearer.client.credentials.client.id", "clientId")?;
        let secret = credential(
            "sasl.oauthbearer.client.credentials.client.secret",
            "clientSecret",
        )?;
        let authorization = format!("Basic {}", STANDARD.encode(format!("{id}:{secret}")));
        let mut form = "grant_type=client_credentials".to_owned();
        if let Some(scope) = setting("sasl.oauthbearer.scope", "scope") {
            // Apache Kafka sends the scope as it is, so operators may have encoded it themselves.
            let scope = if must_encode {
                form_encoded(scope)
            } else {
                scope.replace(' ', "+")
            };
            form += &format!("&scope={scope}");
        }
        request.post = Some((authorization.into(), form));
        Self::with_request(request, properties)
    }

    fn with_request(request: HttpRequest, properties: &Properties) -> Result<Self, ConfigError> {
        let seconds = |key, default: u16| Ok(i64::from(number(properties, key, default)?) * 1000);
        Ok(Self {
            request,
            window: (
                number(properties, "sasl.login.refresh.window.factor", 0.8)?,
                number(properties, "sasl.login.refresh.window.jitter", 0.05)?,
            ),
            margins_ms: (
                seconds("sasl.login.refresh.min.period.seconds", 60)?,
                seconds("sasl.login.refresh.buffer.seconds", 300)?,
            ),
            cached: Mutex::new(None),
        })
    }

    /// The cached token, or a new one if that is old. While the provider fails, a token serves until it expires.
    fn token(&self, host: &dyn Host) -> Result<Secret, String> {
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(fresh) = cached.as_ref().filter(|it| host.now() < it.replace_at) {
            return Ok(fresh.token.clone());
        }
        match (self.request(host), &mut *cached) {
            (Ok(new), cached) => Ok(cached.insert(new).token.clone()),
            (Err(reason), Some(old)) if host.now() < old.expires => {
                warn!("Keeping the previous OAuth token. {reason}");
                let now = host.now().0;
                old.replace_at = WallMs(now + (old.expires.0 - now) / 4);
                Ok(old.token.clone())
            }
            (Err(reason), _) => Err(reason),
        }
    }

    fn request(&self, host: &dyn Host) -> Result<Cached, String> {
        let failed = |reason: &str| {
            format!(
                "The token request to {} has failed: {reason}",
                self.request.url
            )
        };
        let body = host.http(&self.request).map(Secret::new);
        let body = body.map_err(|error| failed(&error.to_string()))?;
        let body: Value = serde_json::from_str(body.expose()).unwrap_or_default();
        let token = body["access_token"]
            .as_str()
            .or_else(|| body["id_token"].as_str());
        let token = token.map(str::trim).filter(|it| message::is_token(it));
        let token = token.ok_or_else(|| failed("the response has no access_token"))?;
        let now = host.now().0;
        let lifetime = match Jwt::parse(token).and_then(|jwt| jwt.required_time("exp")) {
            Ok(expires) => expires.0.saturating_sub(now),
            // An opaque token. Without a lifetime it is not used again.
            Err(_) => body["expires_in"]
                .as_i64()
                .unwrap_or(0)
                .saturating_mul(1000),
        };
        Ok(Cached {
            token: token.into(),
            replace_at: WallMs(now.saturating_add(self.useful_life(lifetime))),
            expires: WallMs(now.saturating_add(lifetime)),
        })
    }

    /// The milliseconds for which a token with this lifetime is used.
    fn useful_life(&self, lifetime: i64) -> i64 {
        let ((factor, jitter), (least, buffer)) = (self.window, self.margins_ms);
        // The jitter only spreads load, so none is fine if the system has no random numbers.
        let random = f64::from(getrandom::u32().unwrap_or(0)) / f64::from(u32::MAX);
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
        let life = (lifetime as f64 * (factor + jitter * random).min(1.0)) as i64;
        if least + buffer > lifetime {
            life
        } else {
            life.clamp(least, lifetime - buffer)
        }
    }
}

/// A text in `application/x-www-form-urlencoded`.
pub(super) fn form_encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}
