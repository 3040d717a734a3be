//! PLAIN (RFC 4616).

use std::{collections::BTreeMap, fmt::Display};

use super::{
    mechanism::Mechanism,
    step::{Rejection, Step, quoted},
};
use crate::{
    Authentication, Identity, Principal, Secret,
    config_error::ConfigError,
    jaas::{self, Module},
};

/// The only message of a client.
pub(super) fn client_message(user: &str, password: &Secret) -> Vec<u8> {
    ["", user, password.expose()].join("\0").into_bytes()
}

/// The passwords of a listener: the options `user_NAME` of its login modules.
#[derive(Debug)]
pub(super) struct Users(BTreeMap<String, Secret>);

impl Users {
    pub(super) fn new(modules: &[Module]) -> Result<Self, ConfigError> {
        let own = || modules.iter().filter(|it| it.class() == jaas::PLAIN);
        if own().next().is_none() {
            let reason = format!("PLAIN needs {}", jaas::PLAIN);
            return Err(ConfigError::new(jaas::KEY, reason));
        }
        // In reverse, so that the first module wins.
        let options = own().rev().flat_map(Module::options);
        let users = options.filter_map(|(key, password)| {
            Some((key.strip_prefix("user_")?.to_owned(), password.into()))
        });
        Ok(Self(users.collect()))
    }

    pub(super) fn contains(&self, user: &str) -> bool {
        self.0.contains_key(user)
    }

    /// Checks a client's message against the passwords.
    pub(super) fn verify(&self, message: &[u8]) -> Result<Step, Rejection> {
        verify(message, |name, password| {
            // An unknown user takes the same time. The empty stand-in matches no password.
            let none = Secret::default();
            match self.0.get(name).unwrap_or(&none).matches(password) {
                true => Ok(Principal::user(name)),
                false => Err(refusal(format_args!(
                    "wrong password or unknown user {}",
                    quoted(name)
                ))),
            }
        })
    }
}

/// The rejection of a user name and password. Only the log gets the cause.
pub(super) fn refusal(cause: impl Display) -> Rejection {
    Rejection::private(cause).with_message("Authentication failed: Invalid username or password")
}

/// Checks a client's message: authorization id, user and password, separated by NUL. `check` gets the last two.
pub(super) fn verify(
    message: &[u8],
    check: impl FnOnce(&str, &[u8]) -> Result<Principal, Rejection>,
) -> Result<Step, Rejection> {
    let parts: Vec<&[u8]> = message.splitn(4, |byte| *byte == 0).collect();
    let [authorization_id, user, password] = parts[..] else {
        return Err(Rejection::public(format_args!(
            "Invalid SASL/PLAIN response: expected 3 tokens, got {}",
            parts.len()
        )));
    };
    for (part, name) in [(user, "username"), (password, "password")] {
        if part.is_empty() {
            let message = format!("Authentication failed: {name} not specified");
            return Err(Rejection::public(message));
        }
    }
    let principal = check(&String::from_utf8_lossy(user), password)?;
    if !authorization_id.is_empty() && authorization_id != user {
        return Err(Rejection::other_authorization_id());
    }
    let identity = Identity::new(principal, Authentication::Sasl(Mechanism::Plain));
    Ok(Step::success(Vec::new(), identity, None))
}
