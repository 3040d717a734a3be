//! The provider's keys, with Strimzi's rules for their use, refresh and expiry.
//!
//! K1  a key is not used once `oauth.jwks.expiry.seconds` have passed since it was last fetched
//! K2  at most one fetch is under way, and two start at least `oauth.jwks.refresh.min.pause.seconds` apart
//! K3  with a timer, a login waits for a fetch only if it has no usable key, and the provider has no lasting failure
//! K4  the timer fetches every `oauth.jwks.refresh.seconds`, and sooner after a failure. Without one, logins do that

use std::{
    sync::{
        Arc, Mutex, TryLockError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_types::WallMs;
use serde_json::Value;
use tracing::warn;

use super::{
    options::{Options, invalid},
    provider::{Credentials, Endpoint},
};
use crate::{
    config_error::ConfigError,
    host::Host,
    provider::{Outage, Provider, ProviderFailure, has_passed, lock},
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
    /// The start of the last attempt.
    asked_at: Mutex<WallMs>,
    has_timer: AtomicBool,
    outage: Outage,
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
            asked_at: Mutex::new(host.now()),
            has_timer: AtomicBool::new(false),
            outage: Outage::default(),
        };
        if set.expiry < set.refresh + MIN_GRACE {
            return Err(invalid(
                "oauth.jwks.expiry.seconds",
                "must be at least 60 more than oauth.jwks.refresh.seconds",
            ));
        }
        let fails_fast = options.flag("oauth.fail.fast", true)?;
        let fetched = set.fetch();
        set.record(&fetched, host.now());
        match fetched {
            Ok(keys) if keys.is_empty() => warnings.push(format!(
                "{URL_OPTION} has no RSA, P-256 or P-384 key for signatures, so every token is refused. If the keys \
                 lack \"use\": \"sig\", set oauth.jwks.ignore.key.use=true."
            )),
            Ok(keys) => lock(&set.known).0 = keys,
            Err(cause) if fails_fast => return Err(invalid(URL_OPTION, format_args!("cannot be used: {cause}")).of_provider()),
            Err(cause) => warnings.push(format!("Tokens are refused until {URL_OPTION} answers: {cause}.")),
        }
        Ok(set)
    }

    /// Checks the signature of a token.
    pub(super) fn verify(&self, jwt: &Jwt<'_>, now: WallMs) -> Result<(), String> {
        let id = jwt.header_text("kid");
        let (mut key, is_due) = self.find(id, now);
        let fetches = match self.has_timer.load(Ordering::Relaxed) {
            true => key.is_none() && self.failure(now).is_none(),
            false => key.is_none() || is_due,
        };
        if fetches {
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
        *lock(&self.asked_at) = now;
        self.outage.asked(now);
        self.outage.retried(now);
        let (fetched, now) = (self.fetch(), self.host.now());
        let is_new_failure = self.record(&fetched, now);
        match &fetched {
            _ if !is_new_failure => {}
            Ok(_) => warn!("Every token is refused, since {URL_OPTION} has no usable key."),
            Err(cause) => {
                warn!("Keeping the previous keys of the OAuth provider until they expire: {cause}")
            }
        }
        if let Ok(keys) = fetched {
            *lock(&self.known) = (keys, now);
        }
        *tried_at = Some(now);
    }

    /// Records the outcome of a fetch. Returns whether it is the first failure since a success.
    fn record(&self, fetched: &Result<Keys, String>, now: WallMs) -> bool {
        match fetched {
            Ok(keys) if keys.is_empty() => self.outage.failed("the key set has no usable key", now),
            Err(cause) => self.outage.failed(cause, now),
            Ok(_) => {
                self.outage.answered();
                false
            }
        }
    }

    fn fetch(&self) -> Result<Keys, String> {
        let header = self.credentials.header(&self.endpoint)?;
        let mut set = self
            .endpoint
            .send(header, None)
            .map_err(|it| it.to_string())?;
        let Some(Value::Array(keys)) = set.remove("keys") else {
            return Err("the response is not a JSON Web Key Set".to_owned());
        };
        if !keys.iter().all(has_valid_operations) {
            return Err("the key_ops of a key are unknown, or contradict its use".to_owned());
        }
        let usable = keys.into_iter().filter_map(|mut jwk| {
            jwk.as_object_mut()?.remove("key_ops");
            let purpose = jwk.as_object_mut()?.remove("use");
            let signs = self.ignores_use || purpose.is_some_and(|it| it == "sig");
            let key = Key::parse(&jwk).filter(|_| signs && jwk["kty"] != "OKP")?;
            Some((jwk["kid"].as_str().map(str::to_owned), Arc::new(key)))
        });
        Ok(usable.collect())
    }
}

impl Provider for KeySet {
    fn is_due(&self, now: WallMs) -> bool {
        self.has_timer.store(true, Ordering::Relaxed);
        let asked_at = *lock(&self.asked_at);
        has_passed(self.pause, asked_at, now)
            && (has_passed(self.refresh, asked_at, now) || self.outage.is_retry_due(now))
    }

    fn poll(&self, now: WallMs) {
        self.renew(now, true);
    }

    fn failure(&self, now: WallMs) -> Option<ProviderFailure> {
        let (keys, fetched_at) = &*lock(&self.known);
        let has_none = keys.is_empty() || has_passed(self.expiry, *fetched_at, now);
        self.outage.failure(URL_OPTION, has_none, now)
    }
}

/// Whether the `key_ops` of a key fit its `use` (RFC 7517, 4.3). If not, Strimzi refuses the whole set.
fn has_valid_operations(jwk: &Value) -> bool {
    let fits = |operation: &Value| match operation.as_str() {
        Some("sign" | "verify") => jwk["use"] != "enc",
        Some("encrypt" | "decrypt" | "wrapKey" | "unwrapKey") => jwk["use"] != "sig",
        Some("deriveKey" | "deriveBits") => jwk["use"] != "sig" && jwk["use"] != "enc",
        _ => false,
    };
    match &jwk["key_ops"] {
        Value::Array(operations) => operations.iter().all(fits),
        other => other.is_null(),
    }
}
