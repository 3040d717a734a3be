//! The checks of a token's claims, and the user name that they give.

use ottla_types::WallMs;
use serde_json::{Map, Value};

use super::{
    filter::Filter,
    options::{Options, invalid},
    path::Path,
};
use crate::config_error::ConfigError;

pub(super) type Claims = Map<String, Value>;

/// The time by which a token may come before its `nbf`, for providers whose clocks are ahead.
const SKEW_SECONDS: i64 = 30;

/// The checks that both ways of validation share.
#[derive(Debug)]
pub(super) struct Checks {
    issuer: Option<String>,
    audience: Option<String>,
    filter: Option<Filter>,
}

impl Checks {
    pub(super) fn new(options: &Options<'_>) -> Result<Self, ConfigError> {
        const FILTER: &str = "oauth.custom.claim.check";
        // As in Strimzi, an issuer that is set is checked even with `oauth.check.issuer=false`.
        let issuer = options.text("oauth.valid.issuer.uri");
        if options.flag("oauth.check.issuer", true)? && issuer.is_none() {
            return Err(invalid(
                "oauth.valid.issuer.uri",
                "must be set, unless oauth.check.issuer is false",
            ));
        }
        let missing = || {
            invalid(
                "oauth.client.id",
                "must be set, since oauth.check.audience is true",
            )
        };
        let audience = options
            .flag("oauth.check.audience", false)?
            .then(|| options.text("oauth.client.id").ok_or_else(missing));
        let filter = options.text(FILTER).map(|it| Filter::parse(&it));
        Ok(Self {
            issuer,
            audience: audience.transpose()?,
            filter: filter
                .transpose()
                .map_err(|reason| invalid(FILTER, reason))?,
        })
    }

    /// Checks the claims, and returns the expiry.
    pub(super) fn apply(&self, claims: &Claims, now: WallMs) -> Result<WallMs, String> {
        let time = |name| {
            claims
                .get(name)
                .map(|it| seconds(it).ok_or_else(|| format!("its claim {name} is not a time")))
        };
        let expires = WallMs(
            time("exp")
                .ok_or("it has no claim exp")??
                .checked_mul(1000)
                .ok_or("its claim exp is not a time")?,
        );
        if now > expires {
            return Err("it has expired".to_owned());
        }
        if time("nbf")
            .transpose()?
            .is_some_and(|it| it > now.0 / 1000 + SKEW_SECONDS)
        {
            return Err("its claim nbf is in the future".to_owned());
        }
        if self.issuer.is_some()
            && claims.get("iss").and_then(Value::as_str) != self.issuer.as_deref()
        {
            return Err("its issuer is not oauth.valid.issuer.uri".to_owned());
        }
        let is_for = |audience: &String| match claims.get("aud") {
            Some(Value::String(text)) => text.split(' ').any(|it| trim(it) == audience),
            Some(Value::Array(items)) => items
                .iter()
                .any(|it| scalar_text(it).as_ref() == Some(audience)),
            _ => false,
        };
        if !self.audience.as_ref().is_none_or(is_for) {
            return Err("its audience does not include oauth.client.id".to_owned());
        }
        match self.filter.as_ref().map(|it| it.test(claims)) {
            None | Some(Some(true)) => Ok(expires),
            Some(Some(false)) => Err("it does not pass oauth.custom.claim.check".to_owned()),
            Some(None) => Err(
                "a claim has a type or value to which oauth.custom.claim.check cannot be applied"
                    .to_owned(),
            ),
        }
    }
}

/// The rules for the user name: claims in the order of preference. Without any, the name is the claim `sub`.
#[derive(Debug)]
pub(super) struct UserName(Vec<Source>);

#[derive(Debug)]
struct Source {
    path: Path,
    /// Whether the option is a JsonPath expression, whose result Strimzi trims.
    is_expression: bool,
    prefix: String,
}

impl UserName {
    pub(super) fn new(options: &Options<'_>) -> Result<Self, ConfigError> {
        const FIRST: &str = "oauth.username.claim";
        const FALLBACK: &str = "oauth.fallback.username.claim";
        let is_forced = options.flag("oauth.force.jsonpath.username.extraction", false)?;
        let source = |name, prefix_name| {
            let (text, prefix) = (options.text(name), options.text(prefix_name));
            match text.as_deref().map(trim).filter(|it| !it.is_empty()) {
                None if prefix.is_some() => Err(invalid(name, format_args!("must be set, since {prefix_name} is"))),
                None => Ok(None),
                Some(text) => Source::new(text, is_forced, prefix.unwrap_or_default()).map(Some).ok_or_else(|| {
                    invalid(name, "must be the name of a claim, or a path such as ['user'].['name'] without functions or wildcards")
                }),
            }
        };
        match (
            source(FIRST, "oauth.username.prefix")?,
            source(FALLBACK, "oauth.fallback.username.prefix")?,
        ) {
            (None, Some(_)) => Err(invalid(
                FIRST,
                format_args!("must be set, since {FALLBACK} is"),
            )),
            (first, fallback) => Ok(Self(first.into_iter().chain(fallback).collect())),
        }
    }

    /// The name from the configured claims. `None` if none is configured, or has a value.
    pub(super) fn configured(&self, claims: &Claims) -> Result<Option<String>, String> {
        self.0
            .iter()
            .find_map(|it| it.name(claims).transpose())
            .transpose()
    }

    /// The name from the configured claims, or from `sub` if there are none.
    pub(super) fn find(&self, claims: &Claims) -> Result<Option<String>, String> {
        match self.0.is_empty() {
            true => Source::new("sub", false, String::new()).map_or(Ok(None), |it| it.name(claims)),
            false => self.configured(claims),
        }
    }

    /// The claim whose value is the name, or an empty text if the rules are more than that.
    pub(super) fn claim(&self) -> &str {
        match self.0.first() {
            None => "sub",
            Some(first) => first
                .path
                .claim()
                .filter(|_| first.prefix.is_empty())
                .unwrap_or_default(),
        }
    }
}

impl Source {
    fn new(text: &str, is_forced: bool, prefix: String) -> Option<Self> {
        let is_expression = is_forced || text.starts_with('[');
        let path = if is_expression {
            let rooted = text
                .strip_prefix('$')
                .map_or_else(|| format!(".{text}"), str::to_owned);
            let mut rest = rooted.as_str();
            Path::take(&mut rest).filter(|_| rest.is_empty())?
        } else {
            Path::of_claim(text)
        };
        Some(Self {
            path,
            is_expression,
            prefix,
        })
    }

    fn name(&self, claims: &Claims) -> Result<Option<String>, String> {
        let text = match self.path.find(claims) {
            None | Some(Value::Array(_) | Value::Object(_)) => return Ok(None),
            Some(Value::Null) if self.is_expression => return Ok(None),
            // Strimzi would give all tokens with `null` the principal `User:null`.
            Some(value) => {
                scalar_text(value).ok_or("the claim with its user name is null or a fraction")?
            }
        };
        let name = if self.is_expression {
            trim(&text)
        } else {
            &text
        };
        Ok((!name.is_empty()).then(|| format!("{}{name}", self.prefix)))
    }
}

/// The text of a string, an integer or a boolean.
fn scalar_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if !number.is_f64() => Some(number.to_string()),
        Value::Bool(flag) => Some(flag.to_string()),
        _ => None,
    }
}

/// A time in whole seconds. Some providers write it as a string.
fn seconds(value: &Value) -> Option<i64> {
    let number = value
        .as_f64()
        .or_else(|| value.as_str()?.trim().parse().ok());
    #[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
    number.filter(|it| it.is_finite()).map(|it| it as i64)
}

/// Java's `String.trim`.
fn trim(text: &str) -> &str {
    text.trim_matches(|it| it <= ' ')
}
