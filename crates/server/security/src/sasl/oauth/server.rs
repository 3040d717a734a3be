//! The server's side of an OAUTHBEARER exchange.

use std::sync::Arc;

use ottla_types::WallMs;
use serde_json::Value;

use super::{client::module, jwt::ValidatedToken, message, signed, strimzi, unsecured};
use crate::{
    Authentication, Identity, Principal,
    config_error::ConfigError,
    host::Host,
    jaas::Module,
    provider::Provider,
    sasl::{
        mechanism::Mechanism,
        settings::{Properties, class, text},
        step::{Rejection, Step, quoted},
    },
};

const SIGNED: &str = "oauthbearer.OAuthBearerValidatorCallbackHandler";
const UNSECURED: &str =
    "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler";
const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;
/// The longest session of Apache Kafka, which counts it in nanoseconds: 292 years.
const MAX_SESSION_MS: i64 = i64::MAX / 1_000_000;

/// The OAUTHBEARER mechanism of a listener.
#[derive(Debug)]
pub(crate) struct Verifier(Validator);

#[derive(Debug)]
enum Validator {
    Signed(Box<signed::Validator>),
    Strimzi(Box<strimzi::Validator>),
    Unsecured(unsecured::Validator),
}

impl Verifier {
    /// Apache Kafka's default handler accepts unsigned tokens. Here it has to be named in `handler_key`.
    pub(crate) fn new(
        handler_key: &str,
        properties: &Properties,
        modules: &[Module],
        host: &Arc<dyn Host>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let module = module(modules)?;
        if text(properties, handler_key) == Some(strimzi::VALIDATOR) {
            let validator = strimzi::Validator::of_bearer(properties, module, host, warnings)?;
            return Ok(Self(Validator::Strimzi(Box::new(validator))));
        }
        Ok(Self(
            match class(properties, handler_key, &[SIGNED, UNSECURED])? {
                Some(SIGNED) => {
                    Validator::Signed(Box::new(signed::Validator::new(properties, module, host)?))
                }
                Some(_) => Validator::Unsecured(unsecured::Validator::new(module)?),
                None => {
                    let package = "org.apache.kafka.common.security";
                    let reason = format!(
                        "Set it to {package}.{SIGNED} to verify tokens. For development only, {package}.{UNSECURED} lets \
                     any client log in as any user"
                    );
                    return Err(ConfigError::new(handler_key, reason));
                }
            },
        ))
    }

    pub(crate) const fn is_unsecured(&self) -> bool {
        matches!(self.0, Validator::Unsecured(_))
    }

    pub(crate) fn providers(&self) -> Vec<Arc<dyn Provider>> {
        match &self.0 {
            Validator::Signed(it) => vec![Arc::clone(&it.keys) as _],
            Validator::Strimzi(it) => it.providers(),
            Validator::Unsecured(_) => Vec::new(),
        }
    }

    pub(crate) fn subject_claim(&self) -> &str {
        match &self.0 {
            Validator::Signed(it) => &it.subject_claim,
            Validator::Strimzi(it) => it.subject_claim(),
            Validator::Unsecured(it) => &it.subject_claim,
        }
    }

    /// Checks a client's message. A bad token gets a challenge with the error, and the rejection follows the client's
    /// acknowledgement.
    pub(crate) fn verify(
        &self,
        message: &[u8],
        now: WallMs,
        has_session_limit: bool,
    ) -> Result<(Step, Option<Rejection>), Rejection> {
        let (authorization_id, token) = message::decode(message)
            .ok_or_else(|| Rejection::private("the OAUTHBEARER message is malformed"))?;
        let _turn = match &self.0 {
            Validator::Strimzi(validator) => Some(validator.take_turn()?),
            _ => None,
        };
        let ValidatedToken { subject, expires } = match self.validate(token, now) {
            Ok(valid) => valid,
            Err((cause, status)) => {
                let challenge = Step::challenge(status.clone().into_bytes());
                let rejection = Rejection::private(format!("the token is refused, since {cause}"));
                return Ok((challenge, Some(rejection.with_message(status))));
            }
        };
        if !has_session_limit
            && !self.is_unsecured()
            && expires.0.saturating_sub(now.0) > MAX_SESSION_MS
        {
            return Err(Rejection::private(
                "the token's claim exp is centuries ahead, so it is not in seconds",
            ));
        }
        if !authorization_id.is_empty() && authorization_id != subject {
            let cause = format!("the authorization id is not {}", quoted(&subject));
            return Err(Rejection::private(cause).with_message(format!(
                "Authentication failed: Client requested an authorization id ({authorization_id}) that is different \
                 from the token's principal name ({subject})"
            )));
        }
        let authentication = Authentication::Sasl(Mechanism::OAuthBearer);
        let identity = Identity::new(Principal::user(&subject), authentication);
        Ok((Step::success(Vec::new(), identity, Some(expires)), None))
    }

    /// The error is the cause for the log, and the status for the client.
    fn validate(&self, token: &str, now: WallMs) -> Result<ValidatedToken, (String, String)> {
        let invalid = |cause| (cause, INVALID_TOKEN.to_owned());
        match &self.0 {
            Validator::Signed(validator) => validator.validate(token, now).map_err(invalid),
            Validator::Strimzi(validator) => validator.validate(token, now).map_err(invalid),
            Validator::Unsecured(validator) => match validator
                .validate(token, now)
                .map_err(invalid)?
            {
                (valid, true) => Ok(valid),
                (_, false) => {
                    let scope = Value::from(format!("[{}]", validator.required_scope.join(", ")));
                    let status = format!(r#"{{"status":"insufficient_scope", "scope":{scope}}}"#);
                    Err(("it lacks the required scope".to_owned(), status))
                }
            },
        }
    }
}
