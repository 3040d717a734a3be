//! The parts and claims of a JSON Web Token (RFC 7519). Nothing here verifies a token.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ottla_types::WallMs;
use serde_json::{Map, Value};

/// A token, split and decoded.
pub(super) struct Jwt<'t> {
    pub(super) header: Map<String, Value>,
    pub(super) claims: Map<String, Value>,
    /// The encoded header and claims, which the signature covers.
    #[cfg_attr(
        not(feature = "tls"),
        expect(dead_code, reason = "no signature is verified")
    )]
    pub(super) signed: &'t str,
    pub(super) signature: &'t str,
}

/// The result of validating a token.
pub(super) struct ValidatedToken {
    pub(super) subject: String,
    pub(super) expires: WallMs,
}

impl<'t> Jwt<'t> {
    pub(super) fn parse(token: &'t str) -> Result<Self, String> {
        let object = |part: &str| {
            let json = URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok()?;
            serde_json::from_slice(&json).ok()
        };
        let parse = || {
            let (signed, signature) = token.rsplit_once('.')?;
            let (header, claims) = signed.split_once('.')?;
            Some(Self {
                header: object(header)?,
                claims: object(claims)?,
                signed,
                signature,
            })
        };
        parse().ok_or_else(|| "it is not a JWT".to_owned())
    }

    pub(super) fn header_text(&self, name: &str) -> Option<&str> {
        self.header.get(name)?.as_str()
    }

    /// A claim that is a time. An error if it has another type.
    pub(super) fn time(&self, name: &str) -> Result<Option<WallMs>, String> {
        let Some(value) = self.claims.get(name) else {
            return Ok(None);
        };
        let seconds = value.as_f64().filter(|seconds| *seconds >= 0.0);
        let seconds = seconds.ok_or_else(|| format!("its claim {name} is not a time"))?;
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
        Ok(Some(WallMs((seconds * 1000.0) as i64)))
    }

    pub(super) fn required_time(&self, name: &str) -> Result<WallMs, String> {
        self.time(name)?
            .ok_or_else(|| format!("it has no claim {name}"))
    }

    /// The expiry time. An error if it has passed by `skew_ms` or more.
    pub(super) fn expiry(&self, now: WallMs, skew_ms: i64) -> Result<WallMs, String> {
        let expires = self.required_time("exp")?;
        if now.0.saturating_sub(skew_ms) >= expires.0 {
            return Err("it has expired".to_owned());
        }
        Ok(expires)
    }

    /// Checks that the time in the claim `name`, if there is one, is at most `skew_ms` ahead.
    pub(super) fn check_begun(&self, name: &str, now: WallMs, skew_ms: i64) -> Result<(), String> {
        match self.time(name)? {
            Some(time) if time.0 > now.0.saturating_add(skew_ms) => {
                Err(format!("its claim {name} is in the future"))
            }
            _ => Ok(()),
        }
    }

    /// The user's name in the claim `name`.
    pub(super) fn subject(&self, name: &str) -> Result<&str, String> {
        let subject = self.claims.get(name).and_then(Value::as_str);
        let subject = subject.filter(|it| !it.trim().is_empty());
        subject.ok_or_else(|| format!("it has no user name in the claim {name}"))
    }

    /// The texts of a claim that is a text or a list of texts.
    pub(super) fn texts(&self, name: &str) -> Vec<&str> {
        match self.claims.get(name) {
            Some(Value::Array(items)) => items.iter().filter_map(Value::as_str).collect(),
            other => other.and_then(Value::as_str).into_iter().collect(),
        }
    }
}

/// A token with these claims and without a signature.
pub(super) fn unsigned(claims: Map<String, Value>) -> String {
    let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"none"}"#);
    let claims = URL_SAFE_NO_PAD.encode(Value::Object(claims).to_string());
    format!("{header}.{claims}.")
}
