//! JAAS configuration: the value of `sasl.jaas.config`, and the file that `java.security.auth.login.config` names.
//!
//! No class is loaded. The name of a login module only says which mechanism its options belong to.

mod tokens;

use std::{collections::BTreeMap, io};

use ottla_types::text::Escaped;

use self::tokens::{BYTE_ORDER_MARK, Token, Tokens};
use crate::{Secret, config_error::ConfigError, host::Host, jvm};

/// The setting that holds one login module.
pub(crate) const KEY: &str = "sasl.jaas.config";
/// The system property that names the JAAS file.
const FILE_PROPERTY: &str = "java.security.auth.login.config";
/// The system property that lists the only login modules which may be used.
const ALLOWED: &str = "org.apache.kafka.allowed.login.modules";
/// The system property that lists forbidden login modules. It counts only without [`ALLOWED`].
const DISALLOWED: &str = "org.apache.kafka.disallowed.login.modules";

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
    let mut tokens = Tokens::of_setting(text);
    let mut modules = Vec::new();
    while let Some(class) = tokens.next() {
        modules.push(
            module(class, modules.len(), &mut tokens, &|_, value| {
                Ok(value.into())
            })
            .map_err(invalid)?,
        );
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
    let mut tokens = Tokens::of_file(text);
    let mut sections = BTreeMap::new();
    while let Some(name) = tokens.next() {
        let added = section(name, &mut tokens, property).and_then(|(name, modules)| {
            let twice = format!("The section '{}' appears twice", Escaped(&name));
            sections
                .insert(name, modules)
                .map_or(Ok(()), |_| Err(twice))
        });
        added.map_err(|reason| {
            ConfigError::new(FILE_PROPERTY, format!("line {}: {reason}", tokens.line()))
        })?;
    }
    // Java reads the mark as part of the first name, so a listener would fall back to the general section.
    if let Some(rest) = text.strip_prefix(BYTE_ORDER_MARK)
        && sections.contains_key("KafkaServer")
        && sections
            .keys()
            .any(|name| name.ends_with(".KafkaServer") && rest.starts_with(name))
    {
        let reason = "line 1: A byte order mark hides the first section from Java. Remove the mark or the section";
        return Err(ConfigError::new(FILE_PROPERTY, reason));
    }
    Ok(sections)
}

fn section(
    name: Token,
    tokens: &mut Tokens<'_>,
    property: &dyn Fn(&str) -> Option<String>,
) -> Result<(String, Vec<Module>), String> {
    if name == Token::Symbol('#') {
        return Err("A comment starts with // in a JAAS file, not with #".to_owned());
    }
    let (Token::Text(name) | Token::SingleQuoted(name), Some(Token::Symbol('{'))) =
        (name, tokens.next())
    else {
        return Err("Expected the name of a section and '{'".to_owned());
    };
    let expand = |option: &str, value: String| {
        let fault = match jvm::expand(&value, property) {
            Some(expanded) if value.is_empty() || !expanded.expose().is_empty() => {
                return Ok(expanded);
            }
            Some(_) => "empty",
            None => "not set",
        };
        Err(format!(
            "The value of {option} names a system property that is {fault}"
        ))
    };
    let mut modules = Vec::new();
    while let Some(class) = tokens.next().filter(|it| *it != Token::Symbol('}')) {
        modules.push(module(class, modules.len(), tokens, &expand)?);
    }
    if tokens.next() != Some(Token::Symbol(';')) {
        return Err("Expected '};' at the end of the section".to_owned());
    }
    Ok((name, modules))
}

/// Turns the text of an option into its value. The first argument names the option in an error.
type Expand<'a> = &'a dyn Fn(&str, String) -> Result<Secret, String>;

/// Parses the rest of `class flag key=value ... ;`. `index` is the number of modules before it.
fn module(
    class: Token,
    index: usize,
    tokens: &mut Tokens<'_>,
    expand: Expand<'_>,
) -> Result<Module, String> {
    let flag = match tokens.next() {
        None => return Err("Login module control flag not specified in JAAS config".to_owned()),
        Some(Token::Text(flag)) => flag,
        Some(_) => {
            return Err("Login module control flag is not available in the JAAS config".to_owned());
        }
    };
    let flags = ["required", "requisite", "sufficient", "optional"];
    if !flags
        .iter()
        .any(|it| it.to_uppercase() == flag.to_uppercase())
    {
        // After a misplaced semicolon, the flag may be a password.
        let shown = match index {
            0 => format!("'{}'", Escaped(&flag)),
            _ => format!("after semicolon {index}"),
        };
        return Err(format!(
            "Invalid login module control flag {shown} in JAAS config"
        ));
    }
    let class = match class {
        Token::Text(class) if !class.is_empty() => class,
        _ => return Err("Login module not specified in JAAS config".to_owned()),
    };
    let options = options(tokens, expand)?;
    Ok(Module { class, options })
}

fn options(
    tokens: &mut Tokens<'_>,
    expand: Expand<'_>,
) -> Result<BTreeMap<String, Secret>, String> {
    let no_value = |name: &str| format!("Value not specified for {name} in JAAS config");
    let (mut options, mut count) = (BTreeMap::new(), 0);
    loop {
        let key = match tokens.next() {
            None => return Err("JAAS config entry not terminated by semi-colon".to_owned()),
            Some(Token::Symbol(';')) => return Ok(options),
            Some(Token::Text(key)) => key,
            Some(_) => return Err(no_value("key 'null'")),
        };
        count += 1;
        // A later key may be a part of a badly quoted password, so only its position is shown.
        let name = match count {
            1 => format!("key '{}'", Escaped(&key)),
            _ => format!("option {count}"),
        };
        if tokens.next() != Some(Token::Symbol('=')) {
            return Err(no_value(&name));
        }
        let value = match tokens.next() {
            Some(Token::Text(value)) => value,
            Some(Token::SingleQuoted(_)) => {
                return Err(format!(
                    "The value of {name} needs double quotes in a JAAS file"
                ));
            }
            _ => return Err(no_value(&name)),
        };
        options.insert(key, expand(&name, value)?);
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
                "Ottla cannot load the Java class {}, since it does not load Java plugins",
                Escaped(&unknown.class)
            ),
        )),
        None => {
            let allowed = modules
                .iter()
                .try_for_each(|it| check_allowed(it.class(), host));
            allowed.map_err(|reason| ConfigError::new(key, reason))?;
            Ok(modules)
        }
    }
}

fn check_allowed(class: &str, host: &dyn Host) -> Result<(), String> {
    let is_listed = |property| {
        let list = host.system_property(property)?;
        Some(list.split(',').any(|it| it.trim() == class))
    };
    let property = match (is_listed(ALLOWED), is_listed(DISALLOWED)) {
        (Some(false), _) => ALLOWED,
        (None, Some(true)) => DISALLOWED,
        _ => return Ok(()),
    };
    Err(format!(
        "{class} is not allowed. Update System property '{property}' to allow {class}"
    ))
}

fn from_file(names: &[&str], host: &dyn Host) -> Result<Vec<Module>, ConfigError> {
    let location = host.system_property(FILE_PROPERTY);
    let property = |name: &str| host.system_property(name);
    let path = match &location {
        Some(location) => {
            let path = jvm::file_path(location, &property);
            Some(path.map_err(|reason| ConfigError::new(FILE_PROPERTY, reason))?)
        }
        None => property("user.home").map(|home| format!("{home}/.java.login.config")),
    };
    let mut sections = BTreeMap::new();
    if let Some(path) = path {
        let in_file = |reason| ConfigError::new(FILE_PROPERTY, format!("{path}: {reason}"));
        let is_absent = |error: &io::Error| {
            use io::ErrorKind::{NotADirectory, NotFound, PermissionDenied};
            matches!(error.kind(), NotFound | NotADirectory | PermissionDenied)
        };
        match host.read_file(&path).map(Secret::new) {
            Ok(text) => {
                sections =
                    parse_file(text.expose(), &property).map_err(|error| in_file(error.reason))?;
            }
            Err(error) if location.is_none() && is_absent(&error) => {}
            Err(error) => return Err(in_file(error.to_string())),
        }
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
