//! The provider's keys, with Strimzi's rules for their use, refresh and expiry.
//!
//! K1  a key is not used once `oauth.jwks.expiry.seconds` have passed since it was last fetched
//! K2  at most one fetch is under way, and two start at least `oauth.jwks.refresh.min.pause.seconds` apart
//! K3  a login waits for the fetch of another one only if it has no usable key

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError},
    time::Duration,
};

use ottla_types::{Saturate as _, WallMs};
use serde_json::Value;
use tracing::warn;

use super::{
    options::{Options, invalid},
    provider::{Credentials, Endpoint},
};
use crate::{
    config_error::ConfigError,
    host::Host,
    sasl::{
        oauth::{jwt::Jwt, keys::Key},
        step::quoted,
    },
};

pub(super) const URL_OPTION: &str = "oauth.jwks.endpoint.uri";

/// The least time by which the expiry of keys follows their refresh.
const MIN_GRACE: Duration = Duration::from_secs(60);

/// Keys with their ids.
type Keys = Vec<(Option<String>, Arc<Key>)>;

#[derive(Debug)]
pub(super) struct KeySet {
    endpoint: Endpoint,
    credentials: Credentials,
    host: Arc<dyn Host>,
    ignores_use: bool,
    refresh: Duration,
    expiry: Duration,
    pause: Duration,
    /// The keys, and the time of their fetch.
    known: Mutex<(Keys, WallMs)>,
    /// The end of the last attempt after the first. Locked during a fetch.
    tried_at: Mutex<Option<WallMs>>,
}

impl KeySet {
    /// Fetches the keys for the first time. A failure is only a warning with `oauth.fail.fast=false`.
    pub(super) fn new(
        endpoint: Endpoint,
        options: &Options<'_>,
        host: &Arc<dyn Host>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let set = Self {
            endpoint,
            credentials: Credentials::new(options, &**host)?,
            host: Arc::clone(host),
            ignores_use: options.flag("oauth.jwks.ignore.key.use", false)?,
            refresh: options.seconds("oauth.jwks.refresh.seconds", 1, 300)?,
            expiry: options.seconds("oauth.jwks.expiry.seconds", 1, 360)?,
            pause: options.seconds("oauth.jwks.refresh.min.pause.seconds", 0, 1)?,
            known: Mutex::new((Vec::new(), host.now())),
            tried_at: Mutex::new(None),
        };
        if set.expiry < set.refresh + MIN_GRACE {
            return Err(invalid(
                "oauth.jwks.expiry.seconds",
                "must be at least 60 more than oauth.jwks.refresh.seconds",
            ));
        }
        let fails_fast = options.flag("oauth.fail.fast", true)?;
        match set.fetch() {
            Ok(keys) if keys.is_empty() => warnings.push(format!(
                "{URL_OPTION} has no RSA, P-256 or P-384 key for signatures, so every token is refused. If the keys \
                 lack \"use\": \"sig\", set oauth.jwks.ignore.key.use=true."
            )),
            Ok(keys) => lock(&set.known).0 = keys,
            Err(cause) if fails_fast => return Err(invalid(URL_OPTION, format_args!("cannot be used: {cause}"))),
            Err(cause) => warnings.push(format!("Tokens are refused until {URL_OPTION} answers: {cause}.")),
        }
        Ok(set)
    }

    /// Checks the signature of a token.
    pub(super) fn verify(&self, jwt: &Jwt<'_>, now: WallMs) -> Result<(), String> {
        let id = jwt.header_text("kid");
        let (mut key, is_due) = self.find(id, now);
        if is_due || key.is_none() {
            self.renew(now, key.is_none());
            key = self.find(id, now).0;
        }
        match key {
            Some(key) if key.has_signed(jwt) => Ok(()),
            Some(_) => {
                Err("its signature is wrong, or its algorithm does not fit the key".to_owned())
            }
            None => Err(format!(
                "no current key of the provider has the id {}",
                quoted(id.unwrap_or_default())
            )),
        }
    }

    /// The key with this id unless it has expired, and whether the keys are due for a refresh.
    fn find(&self, id: Option<&str>, now: WallMs) -> (Option<Arc<Key>>, bool) {
        let (keys, fetched_at) = &*lock(&self.known);
        let key = keys.iter().rfind(|it| it.0.as_deref() == id);
        let key = key.filter(|_| !has_passed(self.expiry, *fetched_at, now));
        (
            key.map(|it| Arc::clone(&it.1)),
            has_passed(self.refresh, *fetched_at, now),
        )
    }

    fn renew(&self, now: WallMs, may_wait: bool) {
        let mut tried_at = match self.tried_at.try_lock() {
            Ok(tried_at) => tried_at,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => {
                if may_wait {
                    drop(lock(&self.tried_at));
                }
                return;
            }
        };
        if tried_at.is_some_and(|at| !has_passed(self.pause, at, now)) {
            return;
        }
        match self.fetch() {
            Ok(keys) => *lock(&self.known) = (keys, now),
            Err(cause) => {
                warn!("Keeping the previous keys of the OAuth provider until they expire: {cause}")
            }
        }
        *tried_at = Some(self.host.now());
    }

    fn fetch(&self) -> Result<Keys, String> {
        let mut set = self
            .endpoint
            .get(self.credentials.header(&self.endpoint)?)?;
        let Some(Value::Array(keys)) = set.remove("keys") else {
            return Err("the response is not a JSON Web Key Set".to_owned());
        };
        let usable = keys.into_iter().filter_map(|mut jwk| {
            let purpose = jwk.as_object_mut()?.remove("use");
            let signs = self.ignores_use || purpose.is_some_and(|it| it == "sig");
            let key = Key::parse(&jwk).filter(|_| signs && jwk["kty"] != "OKP")?;
            Some((jwk["kid"].as_str().map(str::to_owned), Arc::new(key)))
        });
        Ok(usable.collect())
    }
}

/// Whether two times are at least `age` apart. The distance counts, so that a clock that is set back stops no refresh.
fn has_passed(age: Duration, since: WallMs, now: WallMs) -> bool {
    now.0.abs_diff(since.0) >= age.as_millis().saturate()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
