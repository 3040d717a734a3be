//! The settings of the authorizer and of delegation tokens.

use ottla_security::acl::Authorizer;

use super::broker::BrokerConfig;
use crate::{
    error::{ConfigError, Reason},
    schema::value::Value,
    terms::Type,
};

/// The only value of `authorizer.class.name` that this version supports.
pub(crate) const STANDARD_AUTHORIZER: &str =
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

impl BrokerConfig {
    /// The authorizer, if `authorizer.class.name` is set.
    ///
    /// A broker does not start with another class than `StandardAuthorizer` (see [`Self::missing_protections`]). For
    /// programs that skip that check, any class turns the ACLs on.
    #[must_use]
    pub fn authorizer(&self) -> Option<Authorizer> {
        let super_users = self.text("super.users").unwrap_or_default();
        self.has_authorizer()
            .then(|| Authorizer::new(&super_users, self.allows_without_acls() == Ok(true)))
    }

    /// Whether super users may use a listener before the ACLs are loaded (`early.start.listeners`).
    #[must_use]
    pub fn starts_early(&self, listener: &str) -> bool {
        match self.value("early.start.listeners") {
            Some(Value::List(names)) => {
                names.iter().any(|name| name.eq_ignore_ascii_case(listener))
            }
            _ => self.listeners.is_controller(listener),
        }
    }

    /// The key that signs delegation tokens; `None` if they are turned off.
    #[must_use]
    pub fn delegation_token_key(&self) -> Option<&[u8]> {
        match self.value("delegation.token.secret.key") {
            Some(Value::Secret(key)) if !key.expose().is_empty() => Some(key.expose().as_bytes()),
            _ => None,
        }
    }

    /// Checks the keys that only the authorizer reads.
    pub(crate) fn check_authorizer(&self) -> Result<(), ConfigError> {
        if self.has_authorizer() {
            self.allows_without_acls()?;
            let super_users = self.text("super.users").unwrap_or_default();
            let mut entries = super_users.split(';').map(str::trim);
            if let Some(entry) = entries.find(|it| !it.is_empty() && !it.contains(':')) {
                return Err(ConfigError::invalid(
                    "super.users",
                    entry,
                    Reason::NotAPrincipal,
                ));
            }
        }
        Ok(())
    }

    fn has_authorizer(&self) -> bool {
        self.text("authorizer.class.name")
            .is_some_and(|class| !class.is_empty())
    }

    fn allows_without_acls(&self) -> Result<bool, ConfigError> {
        const KEY: &str = "allow.everyone.if.no.acl.found";
        match self.text(KEY).filter(|text| !text.trim().is_empty()) {
            Some(text) => Ok(Value::parse(KEY, Type::Boolean, &text)? == Value::Boolean(true)),
            None => Ok(false),
        }
    }
}
