//! The `oauth.*` options. As in Strimzi, a system property takes precedence over a variable, and that over the JAAS entry.

use std::{cell::RefCell, collections::BTreeSet, fmt::Display, time::Duration};

use ottla_types::text::Escaped;

use super::EXTENSION_PREFIX;
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::{self, Module},
};

/// The options that a client's login handler reads, and that no OAUTHBEARER validator needs.
const OF_LOGIN: &[&str] = &[
    "oauth.access.token",
    "oauth.access.token.location",
    "oauth.audience",
    "oauth.client.credentials.grant.type",
    "oauth.scope",
    "oauth.token.endpoint.uri",
];

/// The `oauth.*` options that are honoured, apart from those listed above.
const HONOURED: &[&str] = &[
    "oauth.access.token.is.jwt",
    "oauth.check.access.token.type",
    "oauth.check.audience",
    "oauth.check.issuer",
    "oauth.client.id",
    "oauth.client.secret",
    "oauth.config.id",
    "oauth.connect.timeout.seconds",
    "oauth.custom.claim.check",
    "oauth.enable.metrics",
    "oauth.fail.fast",
    "oauth.fallback.username.claim",
    "oauth.fallback.username.prefix",
    "oauth.force.jsonpath.username.extraction",
    "oauth.http.retries",
    "oauth.http.retry.pause.millis",
    "oauth.include.accept.header",
    "oauth.introspection.endpoint.uri",
    "oauth.introspection.token.param.name",
    "oauth.jwks.endpoint.uri",
    "oauth.jwks.expiry.seconds",
    "oauth.jwks.ignore.key.use",
    "oauth.jwks.refresh.min.pause.seconds",
    "oauth.jwks.refresh.seconds",
    "oauth.read.timeout.seconds",
    "oauth.server.bearer.token",
    "oauth.server.bearer.token.location",
    "oauth.ssl.endpoint.identification.algorithm",
    "oauth.ssl.truststore.certificates",
    "oauth.ssl.truststore.location",
    "oauth.ssl.truststore.password",
    "oauth.ssl.truststore.type",
    "oauth.userinfo.endpoint.uri",
    "oauth.username.claim",
    "oauth.username.prefix",
    "oauth.valid.issuer.uri",
    "oauth.valid.token.type",
];

/// Strimzi's options that are not honoured, with the reason.
const REFUSED: &[(&[&str], &str)] = &[
    (
        &["oauth.groups.claim", "oauth.groups.claim.delimiter"],
        "only Java authorizers read the groups of a token, and Ottla does not load Java plugins",
    ),
    (
        &["oauth.ssl.secure.random.implementation"],
        "Ottla uses the random numbers of the operating system",
    ),
    (
        &["oauth.validation.skip.type.check"],
        "use oauth.check.access.token.type, which has the opposite meaning",
    ),
    (
        &["oauth.tokens.not.jwt"],
        "use oauth.access.token.is.jwt, which has the opposite meaning",
    ),
    (
        &["oauth.max.token.expiry.seconds"],
        "use sasl.login.refresh.window.factor to replace tokens earlier",
    ),
    (
        &[
            "oauth.client.assertion",
            "oauth.client.assertion.location",
            "oauth.client.assertion.type",
            "oauth.password.grant.password",
            "oauth.password.grant.username",
            "oauth.refresh.token",
            "oauth.refresh.token.location",
        ],
        "log in with oauth.client.secret, oauth.access.token or oauth.access.token.location",
    ),
];

/// The options of one JAAS entry.
pub(super) struct Options<'a> {
    module: &'a Module,
    host: &'a dyn Host,
    /// The names that were asked for.
    read: RefCell<BTreeSet<&'static str>>,
}

/// An error about an option. It does not show the value, which may be a secret.
pub(super) fn invalid(name: &str, reason: impl Display) -> ConfigError {
    ConfigError::new(jaas::KEY, format!("{} {reason}", Escaped(name)))
}

impl<'a> Options<'a> {
    /// Fails if an option is set that is not honoured.
    pub(super) fn new(module: &'a Module, host: &'a dyn Host) -> Result<Self, ConfigError> {
        let options = Self {
            module,
            host,
            read: RefCell::default(),
        };
        for (names, reason) in REFUSED {
            if let Some(name) = names.iter().find(|it| options.text(it).is_some()) {
                return Err(invalid(name, format_args!("is not supported: {reason}")));
            }
        }
        let is_known = |name: &&str| {
            HONOURED.contains(name) || OF_LOGIN.contains(name) || name.starts_with(EXTENSION_PREFIX)
        };
        if let Some(name) = options.names().find(|it| !is_known(it)) {
            return Err(invalid(name, "is not an option that Ottla knows"));
        }
        if options.flag("oauth.enable.metrics", false)? {
            return Err(invalid(
                "oauth.enable.metrics",
                "must be false: Ottla does not have Strimzi's metrics",
            ));
        }
        let identification = "oauth.ssl.endpoint.identification.algorithm";
        if options.text(identification).is_some_and(|it| it.is_empty()) {
            return Err(invalid(
                identification,
                "must not be empty: Ottla always verifies the provider's host name",
            ));
        }
        Ok(options)
    }

    /// The `oauth.*` names in the JAAS entry.
    fn names(&self) -> impl Iterator<Item = &'a str> {
        self.module
            .options()
            .map(|(name, _)| name)
            .filter(|it| it.starts_with("oauth."))
    }

    /// A warning for each option of a listener's entry that nothing has read. Strimzi ignores the same ones.
    pub(super) fn unused(&self, has_login_handler: bool) -> Vec<String> {
        let read = self.read.borrow();
        let is_of_login =
            |name: &&str| OF_LOGIN.contains(name) || name.starts_with(EXTENSION_PREFIX);
        self.names()
            .filter(|name| !(read.contains(name) || has_login_handler && is_of_login(name)))
            .map(|name| {
                format!(
                    "{} has no effect with the other options of this entry.",
                    Escaped(name)
                )
            })
            .collect()
    }

    /// Ottla's own option for the revocation lists of the provider.
    pub(super) fn crl_location(&self) -> Option<&str> {
        self.module.option("ottla.ssl.crl.location")
    }

    pub(super) fn text(&self, name: &'static str) -> Option<String> {
        self.read.borrow_mut().insert(name);
        let host = self.host;
        host.system_property(name)
            .or_else(|| host.variable(&name.to_uppercase().replace('.', "_")))
            .or_else(|| host.variable(name))
            .or_else(|| self.module.option(name).map(str::to_owned))
    }

    pub(super) fn flag(&self, name: &'static str, default: bool) -> Result<bool, ConfigError> {
        match self.text(name).map(|it| it.to_lowercase()).as_deref() {
            None => Ok(default),
            Some("true" | "yes" | "y" | "1") => Ok(true),
            Some("false" | "no" | "n" | "0") => Ok(false),
            Some(_) => Err(invalid(name, "must be true or false")),
        }
    }

    pub(super) fn number(
        &self,
        name: &'static str,
        least: u32,
        default: u32,
    ) -> Result<u32, ConfigError> {
        let number = self.text(name).map_or(Some(default), |it| it.parse().ok());
        number
            .filter(|it| *it >= least)
            .ok_or_else(|| invalid(name, format_args!("must be a number of {least} or more")))
    }

    pub(super) fn seconds(
        &self,
        name: &'static str,
        least: u32,
        default: u32,
    ) -> Result<Duration, ConfigError> {
        Ok(Duration::from_secs(
            self.number(name, least, default)?.into(),
        ))
    }
}
