//! The public keys of a provider (a JWKS, RFC 7517), and their refresh.
//!
//! Keys are fetched again on a timer, and by a login that names an unknown key. Other logins do not wait for that. If the
//! provider fails, the previous keys stay in use. A login also renews outdated keys of a file, or if there is no timer.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use jsonwebtoken::{Algorithm, DecodingKey};
use ottla_types::{WallMs, text::Escaped};
use serde_json::Value;
use tracing::warn;

use super::{endpoint::Endpoint, jwt::Jwt, signed::URL_KEY};
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::Module,
    provider::{Outage, Provider, ProviderFailure, has_passed, lock},
    sasl::{
        settings::{Properties, millis},
        step::quoted,
    },
};

/// The age at which a file is read again.
const FILE_REFRESH: Duration = Duration::from_secs(1);

/// A key that verifies signatures.
#[derive(Debug)]
pub(super) struct Key {
    id: Option<String>,
    /// The algorithms that fit the key. A token cannot choose any other.
    algorithms: Vec<Algorithm>,
    key: DecodingKey,
}

impl Key {
    /// `None` for keys that are symmetric, meant for encryption, or of an unknown type.
    pub(super) fn parse(jwk: &Value) -> Option<Self> {
        use Algorithm::{ES256, ES384, EdDSA, PS256, PS384, PS512, RS256, RS384, RS512};
        let text = |name: &str| jwk.get(name)?.as_str();
        // Java's libraries take both alphabets of Base64, with padding and line breaks.
        let part = |name: &str| {
            let bare = text(name)?.replace(['=', ' ', '\r', '\n'], "");
            Some(bare.replace('+', "-").replace('/', "_"))
        };
        let point = || DecodingKey::from_ec_components(&part("x")?, &part("y")?).ok();
        let (mut algorithms, key) = match (text("kty")?, text("crv")) {
            ("RSA", _) => (
                vec![RS256, RS384, RS512, PS256, PS384, PS512],
                rsa_key(&part("n")?, &part("e")?)?,
            ),
            ("EC", Some("P-256")) => (vec![ES256], point()?),
            ("EC", Some("P-384")) => (vec![ES384], point()?),
            ("OKP", Some("Ed25519")) => (
                vec![EdDSA],
                DecodingKey::from_ed_components(&part("x")?).ok()?,
            ),
            _ => return None,
        };
        if let Some(only) = text("alg") {
            algorithms.retain(|it| only.parse().ok() == Some(*it));
        }
        let id = text("kid").map(str::to_owned);
        let operations = jwk["key_ops"].as_array();
        let verifies = operations.is_none_or(|all| all.iter().any(|it| it == "verify"));
        (verifies && text("use").unwrap_or("sig") == "sig" && !algorithms.is_empty()).then_some(
            Self {
                id,
                algorithms,
                key,
            },
        )
    }

    /// Whether this key has signed the token, with an algorithm that fits the key.
    pub(super) fn has_signed(&self, jwt: &Jwt<'_>) -> bool {
        let named = jwt.header_text("alg").and_then(|it| it.parse().ok());
        named
            .filter(|it| self.algorithms.contains(it))
            .is_some_and(|algorithm| {
                let verified = jsonwebtoken::crypto::verify(
                    jwt.signature,
                    jwt.signed.as_bytes(),
                    &self.key,
                    algorithm,
                );
                matches!(verified, Ok(true))
            })
    }
}

/// An RSA key. Some providers write the modulus with a leading zero, which the verifier would refuse.
fn rsa_key(modulus: &str, exponent: &str) -> Option<DecodingKey> {
    use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
    let number = |text| {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?.into_iter();
        Some(bytes.skip_while(|byte| *byte == 0).collect::<Vec<u8>>())
    };
    let (modulus, exponent) = (number(modulus)?, number(exponent)?);
    Some(DecodingKey::from_rsa_raw_components(&modulus, &exponent))
}

fn fetch(endpoint: &Endpoint, host: &dyn Host) -> Result<Arc<[Key]>, String> {
    let (location, text) = match endpoint {
        Endpoint::File(path) => (path.clone(), host.read_file(path)),
        Endpoint::Http(request) => (crate::without_credentials(&request.url), host.http(request)),
    };
    let location = Escaped(location);
    let text = text.map_err(|error| format!("{location} cannot be read: {error}"))?;
    let set: Value = serde_json::from_str(&text).unwrap_or_default();
    let keys = set["keys"].as_array();
    let keys = keys.ok_or_else(|| format!("{location} is not a JSON Web Key Set"))?;
    Ok(keys.iter().filter_map(Key::parse).collect())
}

/// The keys of one provider.
#[derive(Debug)]
pub(super) struct Keys {
    host: Arc<dyn Host>,
    endpoint: Endpoint,
    refresh: Duration,
    outage: Outage,
    /// The least time between two attempts of logins, so that clients cannot flood the provider.
    pause: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    keys: Arc<[Key]>,
    fetched_at: WallMs,
    /// The start of the last attempt of a login.
    tried_at: Option<WallMs>,
    /// The start of the last attempt of the timer.
    polled_at: WallMs,
    has_timer: bool,
    is_fetching: bool,
}

impl Keys {
    /// Fetches the keys for the first time.
    pub(super) fn new(
        properties: &Properties,
        module: &Module,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let keys = (URL_KEY, "sasl.oauthbearer.jwks.endpoint.retry");
        let mut endpoint = Endpoint::new(keys, properties, module, &**host)?;
        if let Endpoint::Http(request) = &mut endpoint {
            request.max_success_status = 200;
        }
        let failed = |reason: &str| ConfigError::new(URL_KEY, reason).of_provider();
        let keys = fetch(&endpoint, &**host).map_err(|it| failed(&it))?;
        if keys.is_empty() {
            let reason = "The key set has no RSA, P-256, P-384 or Ed25519 key for signatures";
            return Err(failed(reason));
        }
        let refresh = millis(
            properties,
            "sasl.oauthbearer.jwks.endpoint.refresh.ms",
            3_600_000,
        )?;
        let pause = match &mut endpoint {
            Endpoint::File(_) => FILE_REFRESH,
            // A login may wait for later fetches, so they get one attempt each.
            Endpoint::Http(request) => std::mem::take(&mut request.retry_for),
        };
        let state = State {
            keys,
            fetched_at: host.now(),
            tried_at: None,
            polled_at: host.now(),
            has_timer: false,
            is_fetching: false,
        };
        Ok(Self {
            host: Arc::clone(host),
            endpoint,
            refresh,
            outage: Outage::default(),
            pause: pause.min(refresh),
            state: Mutex::new(state),
        })
    }

    /// Checks the signature of a token.
    pub(super) fn verify(&self, jwt: &Jwt<'_>, now: WallMs) -> Result<(), String> {
        let name = jwt.header_text("alg").unwrap_or_default();
        let unknown = |_| format!("its algorithm {} is not accepted", quoted(name));
        let algorithm: Algorithm = name.parse().map_err(unknown)?;
        let id = jwt.header_text("kid");
        let fits = |key: &Key| {
            key.algorithms.contains(&algorithm) && id.is_none_or(|id| key.id.as_deref() == Some(id))
        };
        let keys = self.current(now, |keys| keys.iter().any(fits));
        let mut fitting = keys.iter().filter(|key| fits(key)).peekable();
        if fitting.peek().is_none() {
            let id = quoted(id.unwrap_or_default());
            return Err(format!("the provider has no {name} key with the id {id}"));
        }
        if fitting.any(|key| key.has_signed(jwt)) {
            Ok(())
        } else {
            Err("its signature is wrong".to_owned())
        }
    }

    /// The keys, fetched again if they are outdated or do not `suffice`.
    fn current(&self, now: WallMs, suffice: impl Fn(&[Key]) -> bool) -> Arc<[Key]> {
        {
            let mut state = lock(&self.state);
            let is_outdated = match self.endpoint {
                Endpoint::File(_) => has_passed(FILE_REFRESH, state.fetched_at, now),
                Endpoint::Http(_) => {
                    !state.has_timer && has_passed(self.refresh, state.fetched_at, now)
                }
            };
            let is_due = is_outdated || !suffice(&state.keys);
            let may_try = state
                .tried_at
                .is_none_or(|at| has_passed(self.pause, at, now));
            if !is_due || !may_try || state.is_fetching {
                return Arc::clone(&state.keys);
            }
            (state.is_fetching, state.tried_at) = (true, Some(now));
        }
        self.renew(now)
    }

    /// Fetches the keys, for the caller that has set `is_fetching`.
    fn renew(&self, now: WallMs) -> Arc<[Key]> {
        self.outage.asked(now);
        let fetched = fetch(&self.endpoint, &*self.host);
        let mut state = lock(&self.state);
        state.is_fetching = false;
        match fetched {
            Ok(keys) => {
                if !keys.is_empty() {
                    self.outage.answered();
                } else if self.outage.failed("the key set has no usable key", now) {
                    warn!("Every token is refused, since {URL_KEY} has no usable key.");
                }
                (state.keys, state.fetched_at) = (keys, now);
            }
            Err(reason) => {
                if self.outage.failed(&reason, now) {
                    warn!("Keeping the previous keys of the OAuth provider: {reason}");
                }
            }
        }
        Arc::clone(&state.keys)
    }
}

impl Provider for Keys {
    fn is_due(&self, now: WallMs) -> bool {
        let mut state = lock(&self.state);
        state.has_timer = true;
        !state.is_fetching
            && (has_passed(self.refresh, state.polled_at, now) || self.outage.is_retry_due(now))
    }

    fn poll(&self, now: WallMs) {
        {
            let mut state = lock(&self.state);
            if state.is_fetching {
                return;
            }
            (state.is_fetching, state.polled_at) = (true, now);
        }
        self.outage.retried(now);
        self.renew(now);
    }

    fn failure(&self, now: WallMs) -> Option<ProviderFailure> {
        let has_none = lock(&self.state).keys.is_empty();
        self.outage.failure(URL_KEY, has_none, now)
    }
}
