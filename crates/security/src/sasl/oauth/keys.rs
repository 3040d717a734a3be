//! The public keys of a provider (a JWKS, RFC 7517), and their refresh.
//!
//! Keys are fetched again by the login that finds them outdated, or that names an unknown key. Other logins do not wait
//! for it. If the provider fails, the previous keys stay in use.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use jsonwebtoken::{Algorithm, DecodingKey};
use ottla_types::{Saturate as _, WallMs};
use serde_json::Value;
use tracing::warn;

use super::{endpoint::Endpoint, jwt::Jwt, signed::URL_KEY};
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::Module,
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
        let part = |name: &str| text(name).map(|it| it.trim_end_matches('='));
        let point = || DecodingKey::from_ec_components(part("x")?, part("y")?).ok();
        let (mut algorithms, key) = match (text("kty")?, text("crv")) {
            ("RSA", _) => (
                vec![RS256, RS384, RS512, PS256, PS384, PS512],
                rsa_key(part("n")?, part("e")?)?,
            ),
            ("EC", Some("P-256")) => (vec![ES256], point()?),
            ("EC", Some("P-384")) => (vec![ES384], point()?),
            ("OKP", Some("Ed25519")) => (
                vec![EdDSA],
                DecodingKey::from_ed_components(part("x")?).ok()?,
            ),
            _ => return None,
        };
        if let Some(only) = text("alg") {
            algorithms.retain(|it| only.parse().ok() == Some(*it));
        }
        let id = text("kid").map(str::to_owned);
        (text("use").unwrap_or("sig") == "sig" && !algorithms.is_empty()).then_some(Self {
            id,
            algorithms,
            key,
        })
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
        Endpoint::File(path) => (path, host.read_file(path)),
        Endpoint::Http(request) => (&request.url, host.http(request)),
    };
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
    /// The least time between two attempts, so that clients cannot flood the provider.
    pause: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    keys: Arc<[Key]>,
    fetched_at: WallMs,
    /// The start of the last attempt after the first.
    tried_at: Option<WallMs>,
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
        let keys = fetch(&endpoint, &**host).map_err(|it| ConfigError::new(URL_KEY, it))?;
        if keys.is_empty() {
            let reason = "The key set has no RSA, P-256, P-384 or Ed25519 key for signatures";
            return Err(ConfigError::new(URL_KEY, reason));
        }
        let (refresh, pause) = match &mut endpoint {
            Endpoint::File(_) => (FILE_REFRESH, FILE_REFRESH),
            // A login waits for later fetches, so they get one attempt each.
            Endpoint::Http(request) => (
                millis(
                    properties,
                    "sasl.oauthbearer.jwks.endpoint.refresh.ms",
                    3_600_000,
                )?,
                std::mem::take(&mut request.retry_for),
            ),
        };
        let state = State {
            keys,
            fetched_at: host.now(),
            tried_at: None,
            is_fetching: false,
        };
        Ok(Self {
            host: Arc::clone(host),
            endpoint,
            refresh,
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
        let lock = || self.state.lock().unwrap_or_else(PoisonError::into_inner);
        // The distance counts, so that a clock that is set back does not stop the refresh.
        let is_past =
            |time: WallMs, age: Duration| now.0.abs_diff(time.0) >= age.as_millis().saturate();
        {
            let mut state = lock();
            let is_due = is_past(state.fetched_at, self.refresh) || !suffice(&state.keys);
            let may_try = state.tried_at.is_none_or(|at| is_past(at, self.pause));
            if !is_due || !may_try || state.is_fetching {
                return Arc::clone(&state.keys);
            }
            (state.is_fetching, state.tried_at) = (true, Some(now));
        }
        let fetched = fetch(&self.endpoint, &*self.host);
        let mut state = lock();
        state.is_fetching = false;
        match fetched {
            Ok(keys) => (state.keys, state.fetched_at) = (keys, now),
            Err(reason) => warn!("Keeping the previous keys of the OAuth provider: {reason}"),
        }
        Arc::clone(&state.keys)
    }
}
