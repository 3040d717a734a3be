//! The SCRAM credentials of a new cluster (`--add-scram`).

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_operations::user_names;
use ottla_protocol::metadata::{MetadataRecord, UserScramCredentialRecord};
use ottla_security::sasl::scram::{self, Credential, Hash, ITERATIONS};

use crate::{
    args::slips::check_entries, java::exception::Exception, shared::tool_error::ToolError,
};

const MIN_ITERATIONS: i32 = *ITERATIONS.start();
const MAX_ITERATIONS: i32 = *ITERATIONS.end();

/// The records of all values of `--add-scram`. Kafka's script accepts any user name.
pub(super) fn records(
    arguments: &[String],
    is_ottla: bool,
) -> Result<Vec<MetadataRecord<'static>>, ToolError> {
    let credentials = arguments.iter().map(|it| parse(it));
    let credentials = credentials.collect::<Result<Vec<_>, _>>()?;
    let mut entries = Vec::new();
    for (credential, argument) in credentials.iter().zip(arguments) {
        if is_ottla {
            user_names::check_for_scram(&credential.name)?;
        }
        let mechanism = argument.split('=').next().unwrap_or_default();
        entries.push((format!("{mechanism}=[name={}]", credential.name), argument));
    }
    check_entries("--add-scram", entries).map_err(Exception::from)?;
    let credentials = credentials.into_iter();
    Ok(credentials
        .map(MetadataRecord::UserScramCredentialRecord)
        .collect())
}

/// The record of `MECHANISM=[name=..,password=..]`.
fn parse(argument: &str) -> Result<UserScramCredentialRecord<'static>, ToolError> {
    let (name, settings) = argument.split_once('=').ok_or_else(|| {
        ToolError::terse(format!(
            "Failed to find equals sign in SCRAM argument '{argument}'"
        ))
    })?;
    let mechanism = Hash::of_mechanism(name).ok_or_else(|| {
        ToolError::terse(format!("The add-scram mechanism {name} is not supported."))
    })?;
    let settings = settings
        .strip_prefix('[')
        .ok_or_else(|| ToolError::terse("Expected configuration string to start with ["))?;
    let settings = settings
        .strip_suffix(']')
        .ok_or_else(|| ToolError::terse("Expected configuration string to end with ]"))?;
    credential(mechanism, split(settings)?)
}

/// `key=value` pairs; a value may stand in quotes.
fn split(settings: &str) -> Result<BTreeMap<String, String>, ToolError> {
    let mut pairs = Vec::new();
    let mut rest = settings.trim();
    while !rest.is_empty() {
        let (key, after) = rest.split_once('=').ok_or_else(|| {
            // After a password, the text is probably the rest of it, cut at a comma.
            let shown = if pairs.iter().any(|(key, _)| key == "password") {
                "[hidden]"
            } else {
                rest
            };
            ToolError::terse(format!(
                "Failed to find equals sign in SCRAM argument '{shown}'"
            ))
        })?;
        let (value, after) = match after.strip_prefix('"') {
            Some(quoted) => {
                let (value, after) = quoted.split_once('"').unwrap_or((quoted, ""));
                (value, after.strip_prefix(',').unwrap_or(after))
            }
            None => after.split_once(',').unwrap_or((after, "")),
        };
        pairs.push((key.trim().to_owned(), value.to_owned()));
        rest = after;
    }
    check_entries("--add-scram", pairs.iter().cloned()).map_err(Exception::from)?;
    Ok(pairs.into_iter().collect())
}

fn credential(
    mechanism: Hash,
    mut settings: BTreeMap<String, String>,
) -> Result<UserScramCredentialRecord<'static>, ToolError> {
    let name = settings
        .remove("name")
        .ok_or_else(|| ToolError::terse("You must supply 'name' to add-scram"))?;
    let iterations = iterations(mechanism, settings.remove("iterations"))?;
    let salt = settings
        .remove("salt")
        .map(|text| decode(&text))
        .transpose()?;
    let password = settings.remove("password");
    let salted = settings.remove("saltedpassword");
    let (salt, salted) = match (password, salted) {
        (Some(password), _) => {
            let salt = salt.map_or_else(random_salt, Ok)?;
            let salted = mechanism.salted_password(password.as_bytes(), &salt, iterations);
            (salt, salted)
        }
        (None, Some(salted)) => {
            let salt = salt.ok_or_else(|| {
                ToolError::terse("You must supply 'salt' with 'saltedpassword' to add-scram")
            })?;
            (salt, decode(&salted)?)
        }
        (None, None) => {
            return Err(ToolError::terse(
                "You must supply one of 'password' or 'saltedpassword' to add-scram",
            ));
        }
    };
    if !settings.is_empty() {
        let keys: Vec<_> = settings.into_keys().collect();
        return Err(ToolError::terse(format!(
            "Unknown SCRAM configurations: {}",
            keys.join(", ")
        )));
    }
    let keys = Credential::from_salted_password(mechanism, &salted, &salt, iterations);
    Ok(UserScramCredentialRecord {
        name: name.into(),
        mechanism: mechanism.code(),
        salt: salt.into(),
        stored_key: keys.stored_key.into(),
        server_key: keys.server_key.into(),
        iterations,
        ..UserScramCredentialRecord::default()
    })
}

fn iterations(mechanism: Hash, text: Option<String>) -> Result<i32, ToolError> {
    let Some(text) = text else {
        return Ok(MIN_ITERATIONS);
    };
    let number: i32 = text
        .parse()
        .map_err(|_| ToolError::terse(format!("Failed to parse iterations count: {text}")))?;
    let bound = |sign: &str, bound: i32| {
        ToolError::terse(format!(
            "The 'iterations' value must be {sign} {bound} for add-scram using {}",
            mechanism.mechanism_name().replace('-', "_")
        ))
    };
    if number < MIN_ITERATIONS {
        return Err(bound(">=", MIN_ITERATIONS));
    }
    if number > MAX_ITERATIONS {
        return Err(bound("<=", MAX_ITERATIONS));
    }
    Ok(number)
}

fn decode(text: &str) -> Result<Vec<u8>, ToolError> {
    STANDARD
        .decode(text)
        .map_err(|_| ToolError::terse(format!("Failed to decode given value: {text}")))
}

fn random_salt() -> Result<Vec<u8>, ToolError> {
    scram::random_salt()
        .map_err(|error| ToolError::terse(format!("Failed to create a salt: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_values_may_hold_anything() {
        let pairs = split("name=a,salt=\"x=,y\",iterations=8192").expect("pairs");
        assert_eq!(pairs["salt"], "x=,y");
        assert_eq!(pairs["iterations"], "8192");
    }
}
