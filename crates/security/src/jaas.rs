//! JAAS configuration: the value of `sasl.jaas.config`, and the file that `java.security.auth.login.config` names.
//!
//! No class is loaded. The name of a login module only says which mechanism its options belong to.

mod tokens;

use std::collections::BTreeMap;

use self::tokens::{Token, Tokens};
use crate::{Secret, config_error::ConfigError, host::Host};

/// The setting that holds one login module.
pub(crate) const KEY: &str = "sasl.jaas.config";
/// The system property that names the JAAS file.
const FILE_PROPERTY: &str = "java.security.auth.login.config";

pub(crate) const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
pub(crate) const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
pub(crate) const OAUTHBEARER: &str =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
pub(crate) const KERBEROS: &str = "com.sun.security.auth.module.Krb5LoginModule";

/// A login module with its options. `Debug` hides their values.
#[derive(Clone, Debug)]
pub struct Module {
    class: String,
    options: BTreeMap<String, Secret>,
}

impl Module {
    /// The name of the Java class.
    #[must_use]
    pub fn class(&self) -> &str {
        &self.class
    }

    /// The value of an option.
    #[must_use]
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(Secret::expose)
    }

    /// All options, sorted by name.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        let options = self.options.iter();
        options.map(|(name, value)| (name.as_str(), value.expose()))
    }

    /// Whether an option is `true`, in any case.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.option(name)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }
}

/// Parses the value of `sasl.jaas.config`, which holds exactly one module.
pub fn parse_setting(text: &str) -> Result<Module, ConfigError> {
    let invalid = |reason: String| ConfigError::new(KEY, reason);
    let mut tokens = Tokens::new(text);
    let mut modules = Vec::new();
    while let Some(class) = tokens.next() {
        modules.push(module(class, &mut tokens).map_err(invalid)?);
    }
    match <[Module; 1]>::try_from(modules) {
        Ok([module]) => Ok(module),
        Err(modules) => Err(invalid(match modules.len() {
            0 => "Login module not specified in JAAS config".to_owned(),
            count => {
                format!("JAAS config property contains {count} login modules, should be 1 module")
            }
        })),
    }
}

/// Parses a JAAS file into the modules of each section. `property` supplies the values of `${name}` in options.
pub fn parse_file(
    text: &str,
    property: &dyn Fn(&str) -> Option<String>,
) -> Result<BTreeMap<String, Vec<Module>>, ConfigError> {
    let mut tokens = Tokens::new(text);
    let mut sections = BTreeMap::new();
    while let Some(name) = tokens.next() {
        let added = section(name, &mut tokens, property).and_then(|(name, modules)| {
            let twice = format!("The section '{}' appears twice", name.escape_debug());
            sections
                .insert(name, modules)
                .map_or(Ok(()), |_| Err(twice))
        });
        added.map_err(|reason| {
            ConfigError::new(FILE_PROPERTY, format!("line {}: {reason}", tokens.line()))
        })?;
    }
    Ok(sections)
}

fn section(
    name: Token,
    tokens: &mut Tokens<'_>,
    property: &dyn Fn(&str) -> Option<String>,
) -> Result<(String, Vec<Module>), String> {
    let (Token::Text(name), Some(Token::Symbol('{'))) = (name, tokens.next()) else {
        return Err("Expected the name of a section and '{'".to_owned());
    };
    let mut modules = Vec::new();
    while let Some(class) = tokens.next().filter(|it| *it != Token::Symbol('}')) {
        let mut module = module(class, tokens)?;
        for (key, value) in &mut module.options {
            *value = expand(value.expose(), property).ok_or_else(|| {
                let key = key.escape_debug();
                format!("The value of '{key}' names a system property that is not set")
            })?;
        }
        modules.push(module);
    }
    if tokens.next() != Some(Token::Symbol(';')) {
        return Err("Expected '};' at the end of the section".to_owned());
    }
    Ok((name, modules))
}

/// Replaces each `${name}`. `None` if a property is not set.
fn expand(mut rest: &str, property: &dyn Fn(&str) -> Option<String>) -> Option<Secret> {
    let mut value = String::new();
    while let Some((before, after)) = rest.split_once("${")
        && let Some((name, after)) = after.split_once('}')
    {
        value += before;
        value += &if name == "/" {
            name.to_owned()
        } else {
            property(name)?
        };
        rest = after;
    }
    Some(Secret::new(value + rest))
}

/// Parses the rest of `class flag key=value ... ;`.
fn module(class: Token, tokens: &mut Tokens<'_>) -> Result<Module, String> {
    let flag = match tokens.next() {
        None => return Err("Login module control flag not specified in JAAS config".to_owned()),
        Some(Token::Text(flag)) => flag,
        Some(_) => {
            return Err("Login module control flag is not available in the JAAS config".to_owned());
        }
    };
    let flags = ["required", "requisite", "sufficient", "optional"];
    if !flags.iter().any(|it| it.eq_ignore_ascii_case(&flag)) {
        return Err(format!(
            "Invalid login module control flag '{}' in JAAS config",
            flag.escape_debug()
        ));
    }
    let Token::Text(class) = class else {
        return Err("Login module not specified in JAAS config".to_owned());
    };
    let options = options(tokens)?;
    Ok(Module { class, options })
}

fn options(tokens: &mut Tokens<'_>) -> Result<BTreeMap<String, Secret>, String> {
    let no_value = |key: &str| {
        let key = key.escape_debug();
        format!("Value not specified for key '{key}' in JAAS config")
    };
    let mut options = BTreeMap::new();
    let mut previous: Option<String> = None;
    loop {
        let key = match tokens.next() {
            None => return Err("JAAS config entry not terminated by semi-colon".to_owned()),
            Some(Token::Symbol(';')) => return Ok(options),
            Some(Token::Text(key)) => key,
            Some(_) => return Err(no_value("null")),
        };
        if tokens.next() != Some(Token::Symbol('=')) {
            // The word may be the rest of a badly quoted password, so it is not shown.
            return Err(match previous {
                Some(previous) => format!(
                    "Value not specified for the key after '{}' in JAAS config",
                    previous.escape_debug()
                ),
                None => no_value(&key),
            });
        }
        let Some(Token::Text(value)) = tokens.next() else {
            return Err(no_value(&key));
        };
        options.insert(key.clone(), value.into());
        previous = Some(key);
    }
}

/// The modules of a client or listener: that of `setting` if there is one, or else those of the first of `sections`
/// that the JAAS file has. A module of an unknown class is an error.
pub(crate) fn find(
    setting: Option<&str>,
    sections: &[&str],
    host: &dyn Host,
) -> Result<Vec<Module>, ConfigError> {
    let (key, modules) = match setting {
        Some(text) => (KEY, vec![parse_setting(text)?]),
        None => (FILE_PROPERTY, from_file(sections, host)?),
    };
    let known = [PLAIN, SCRAM, OAUTHBEARER, KERBEROS];
    match modules.iter().find(|it| !known.contains(&it.class())) {
        Some(unknown) => Err(ConfigError::new(
            key,
            format!(
                "Ottla cannot load the Java class {}",
                unknown.class.escape_debug()
            ),
        )),
        None => Ok(modules),
    }
}

fn from_file(names: &[&str], host: &dyn Host) -> Result<Vec<Module>, ConfigError> {
    let location = host.system_property(FILE_PROPERTY);
    let mut sections = BTreeMap::new();
    if let Some(location) = &location {
        // A second equals sign tells Java to read no other JAAS file.
        let path = location.strip_prefix('=').unwrap_or(location);
        let path = path.strip_prefix("file:").unwrap_or(path);
        let in_file = |reason| ConfigError::new(FILE_PROPERTY, format!("{path}: {reason}"));
        let text = host.read_file(path).map(Secret::new);
        let text = text.map_err(|error| in_file(error.to_string()))?;
        sections = parse_file(text.expose(), &|name| host.system_property(name))
            .map_err(|error| in_file(error.reason))?;
    }
    let mut found = names.iter().filter_map(|name| sections.remove(*name));
    found.find(|modules| !modules.is_empty()).ok_or_else(|| {
        let names: Vec<_> = names.iter().rev().copied().collect();
        let reason = format!(
            "Could not find a '{}' entry in the JAAS configuration. System property '{FILE_PROPERTY}' is {}",
            names.join("' or '"),
            location.as_deref().unwrap_or("not set")
        );
        ConfigError::new(KEY, reason)
    })
}
