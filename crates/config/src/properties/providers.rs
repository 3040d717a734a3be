//! `config.providers`: replaces `${provider:path:key}` with a value from a file, a directory, the environment or Kubernetes.
//!
//! Spec: KIP-421, KIP-632, KIP-887, KIP-993. Errors name the reference, never a provided value.

mod kubernetes;

use std::{
    collections::BTreeMap,
    fs::File,
    io::Read,
    path::{Component, Path, PathBuf},
};

use ottla_security::{jvm, sasl::Host};
use ottla_types::text::Escaped;
use regex::Regex;

use self::kubernetes::{Kind, Kubernetes};
use super::Properties;
use crate::{error::ConfigError, schema::value::split_list, terms::ConfigMap};

const PROVIDERS: &str = "config.providers";
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
const STRIMZI_PACKAGE: &str = "io.strimzi.kafka.";

/// The system property that lists the only provider classes which may be used.
const ALLOWED_CLASSES: &str = "org.apache.kafka.automatic.config.providers";

/// Maximum size of a file that a provider reads.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// The providers that a configuration declares.
pub(crate) struct Providers<'a> {
    by_name: BTreeMap<String, Provider>,
    environment: &'a [(String, String)],
    kubernetes: Kubernetes<'a>,
}

/// A provider with its `allowed.paths` (empty for all) or `allowlist.pattern`.
enum Provider {
    File(Vec<PathBuf>),
    Directory(Vec<PathBuf>),
    Environment(Option<Regex>),
    /// Strimzi's provider, with its `separator`.
    Kubernetes(Kind, String),
    /// A Java plugin, by its class. Operators declare providers for all clusters, so only a reference to it is an error.
    Unavailable(String),
    /// Apache Kafka starts with such a name, so only a reference to it is an error.
    WithoutClass,
}

impl<'a> Providers<'a> {
    pub(crate) fn new(
        given: &ConfigMap,
        environment: &'a [(String, String)],
        host: Option<&'a dyn Host>,
    ) -> Result<Self, ConfigError> {
        let mut by_name = BTreeMap::new();
        for name in names(given) {
            let prefix = format!("{PROVIDERS}.{name}");
            let setting = |key: &str| given.get(&format!("{prefix}.{key}")).map(|it| it.trim());
            // A separator may consist of white space.
            let separator = given.get(&format!("{prefix}.param.separator"));
            let provider = setting("class")
                .map_or(Ok(()), |class| check_allowed(class, environment))
                .and_then(|()| Provider::new(setting, separator.map(String::as_str)));
            by_name.insert(
                name,
                provider.map_err(|reason| ConfigError::Provider {
                    key: prefix,
                    reason,
                })?,
            );
        }
        Ok(Self {
            by_name,
            environment,
            kubernetes: Kubernetes::new(environment, host),
        })
    }

    /// Whether a provider has this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.by_name.contains_key(name)
    }

    /// The keys that name a class which is not built in.
    pub(crate) fn unavailable_keys(&self) -> impl Iterator<Item = String> {
        let all = self.by_name.iter();
        all.filter(|(_, provider)| matches!(provider, Provider::Unavailable(_)))
            .map(|(name, _)| format!("{PROVIDERS}.{name}.class"))
    }

    /// `text` with its references replaced; `None` if it has none. Replacements are not searched for references.
    pub(crate) fn resolve(&self, key: &str, text: &str) -> Result<Option<String>, ConfigError> {
        if self.by_name.is_empty() {
            return Ok(None);
        }
        let (mut resolved, mut rest) = (String::new(), text);
        while let Some((before, name, target, after)) = next_reference(rest) {
            let reference = format!("${{{name}:{target}}}");
            let value = match self.by_name.get(name) {
                Some(provider) => provider.get(target, self),
                // A client's password may look like a reference. A server reports it as a mistake.
                None if is_secret(key) => Ok(reference.clone()),
                None => Err(format!("{name} is not listed in {PROVIDERS}")),
            };
            resolved.push_str(before);
            resolved.push_str(&value.map_err(|cause| ConfigError::Provider {
                key: key.to_owned(),
                reason: format!("{reference} cannot be resolved: {cause}"),
            })?);
            rest = after;
        }
        resolved.push_str(rest);
        Ok((resolved != text).then_some(resolved))
    }
}

/// Fails if the JVM options in `environment` forbid a provider class.
fn check_allowed(class: &str, environment: &[(String, String)]) -> Result<(), String> {
    let variable = |name: &str| Some(environment.iter().find(|it| it.0 == name)?.1.clone());
    let text = |path: &str| {
        let bytes = read(Path::new(path)).map_err(std::io::Error::other)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    let options = jvm::Options::read(&variable, &text).map_err(|error| error.to_string())?;
    match options.property(ALLOWED_CLASSES) {
        Some(list) if list.value().split(',').all(|it| it.trim() != class) => {
            Err(format!("{class} is not allowed by {list}"))
        }
        _ => Ok(()),
    }
}

impl Provider {
    fn new<'a>(
        setting: impl Fn(&str) -> Option<&'a str>,
        separator: Option<&str>,
    ) -> Result<Self, String> {
        let Some(class) = setting("class") else {
            return Ok(Self::WithoutClass);
        };
        let paths = || allowed_paths(setting("param.allowed.paths").unwrap_or_default());
        match class.strip_prefix(PACKAGE) {
            Some("FileConfigProvider") => paths().map(Self::File),
            Some("DirectoryConfigProvider") => paths().map(Self::Directory),
            Some("EnvVarConfigProvider") => setting("param.allowlist.pattern")
                .map(|pattern| {
                    Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")))
                })
                .transpose()
                .map(Self::Environment)
                .map_err(|error| format!("allowlist.pattern is invalid: {error}")),
            _ => Ok(
                match class.strip_prefix(STRIMZI_PACKAGE).and_then(Kind::of_class) {
                    Some(kind) => Self::Kubernetes(kind, separator.unwrap_or("\n").to_owned()),
                    None => Self::Unavailable(class.to_owned()),
                },
            ),
        }
    }

    /// The value for `path:key` or `key`.
    fn get(&self, target: &str, all: &Providers<'_>) -> Result<String, String> {
        let (path, key) = target.split_once(':').unwrap_or(("", target));
        match self {
            Self::WithoutClass => Err("the class of the provider is not set".to_owned()),
            Self::Unavailable(class) => Err(format!(
                "class {} is not available, since Ottla does not load Java plugins. Use {PACKAGE}FileConfigProvider, \
                 DirectoryConfigProvider or EnvVarConfigProvider, or {STRIMZI_PACKAGE}KubernetesSecretConfigProvider \
                 or KubernetesConfigMapConfigProvider",
                Escaped(class)
            )),
            Self::Kubernetes(kind, separator) => {
                Ok(all.kubernetes.values(*kind, path, key)?.join(separator))
            }
            Self::File(allowed) => {
                let file = Properties::decode(&read(&permitted(allowed, path)?)?)
                    .map_err(|error| error.to_string())?;
                Ok(file.get(key).ok_or("the file has no such key")?.to_owned())
            }
            Self::Directory(_) if Path::new(key).file_name() != Some(key.as_ref()) => {
                Err("the key must be the name of a file in the directory".to_owned())
            }
            Self::Directory(allowed) => {
                let bytes = read(&permitted(allowed, path)?.join(key))?;
                let text = str::from_utf8(&bytes).map_err(|_| "the file is not UTF-8")?;
                Ok(text.trim_start_matches('\u{feff}').to_owned())
            }
            Self::Environment(_) if !path.is_empty() => {
                Err("the environment provider takes no path".to_owned())
            }
            Self::Environment(Some(allowed)) if !allowed.is_match(key) => {
                Err("the variable does not match allowlist.pattern".to_owned())
            }
            Self::Environment(_) => {
                let variable = all.environment.iter().find(|(name, _)| name == key);
                Ok(variable.ok_or("the variable is not set")?.1.clone())
            }
        }
    }
}

fn names(given: &ConfigMap) -> Vec<String> {
    let mut names = split_list(given.get(PROVIDERS).map_or("", String::as_str));
    names.retain(|name| !name.is_empty());
    names
}

/// Whether the value of a key may be a secret, judged by its name, so that unknown keys are covered too.
pub(crate) fn is_secret(key: &str) -> bool {
    ["password", "secret", "jaas", ".key"]
        .iter()
        .any(|word| key.contains(word))
        || is_store_secret(key)
}

/// Whether `key` has credentials for the store of tiered storage, under any prefix.
pub(crate) fn is_store_secret(key: &str) -> bool {
    [
        ".aws.secret.access.key",
        ".aws.session.token",
        ".gcs.credentials.json",
        ".azure.account.key",
        ".azure.sas.token",
        ".azure.connection.string",
    ]
    .iter()
    .any(|end| key.ends_with(end))
}

/// Whether `key` configures one of the providers of `given`.
pub(crate) fn is_provider_key(given: &ConfigMap, key: &str) -> bool {
    names(given).iter().any(|name| {
        let class = given.get(&format!("{PROVIDERS}.{name}.class"));
        let settings: &[&str] = match class {
            Some(class) if class.trim().starts_with(STRIMZI_PACKAGE) => {
                &["class", "param.separator"]
            }
            _ => &["class", "param.allowed.paths", "param.allowlist.pattern"],
        };
        key.strip_prefix(&format!("{PROVIDERS}.{name}."))
            .is_some_and(|rest| settings.contains(&rest))
    })
}

/// Splits `text` at its first `${name:target}` into the text before, name, target and the text after.
pub(crate) fn next_reference(text: &str) -> Option<(&str, &str, &str, &str)> {
    let mut rest = text;
    loop {
        let (_, opened) = rest.split_once("${")?;
        let (inside, after) = opened.split_once('}')?;
        if let Some((name, target)) = inside.split_once(':') {
            return Some((&text[..text.len() - opened.len() - 2], name, target, after));
        }
        rest = after;
    }
}

/// Replaces provided values in an error with their references.
pub(crate) fn redact(
    mut error: ConfigError,
    given: &ConfigMap,
    references: &ConfigMap,
) -> ConfigError {
    /// Shorter values occur in any message by chance.
    const MIN_LEN: usize = 4;
    if let ConfigError::Invalid { key, value, .. } = &mut error
        && let Some(reference) = references.get(key)
    {
        value.clone_from(reference);
    }
    let (mut reason, mut leaking) = (error.to_string(), None);
    for (key, reference) in references {
        for item in split_list(given.get(key).map_or("", String::as_str)) {
            if item.len() >= MIN_LEN && !reference.contains(&item) && reason.contains(&item) {
                reason = reason.replace(&item, "[hidden]");
                leaking = Some(key.clone());
            }
        }
    }
    leaking.map_or(error, |key| ConfigError::Provider { key, reason })
}

fn allowed_paths(list: &str) -> Result<Vec<PathBuf>, String> {
    let check = |text: &String| match normalize(text) {
        path if path.is_absolute() && path.exists() => Ok(path),
        _ => Err(format!(
            "{text} in allowed.paths must be absolute and exist"
        )),
    };
    split_list(list.trim_end_matches(','))
        .iter()
        .map(check)
        .collect()
}

/// The path to open. Symbolic links are followed afterwards, as in Apache Kafka: Kubernetes mounts secrets as links.
fn permitted(allowed: &[PathBuf], path: &str) -> Result<PathBuf, String> {
    match normalize(path) {
        _ if path.is_empty() => Err("the path is missing".to_owned()),
        _ if allowed.is_empty() => Ok(path.into()),
        path if allowed.iter().any(|root| path.starts_with(root)) => Ok(path),
        _ => Err("the path is outside allowed.paths".to_owned()),
    }
}

/// Removes `..` without accessing the file system.
fn normalize(path: &str) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in Path::new(path).components() {
        match component {
            Component::ParentDir => _ = normal.pop(),
            other => normal.push(other),
        }
    }
    normal
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let mut file = File::open(path)
        .map_err(|error| error.to_string())?
        .take(MAX_FILE_BYTES + 1);
    file.read_to_end(&mut bytes)
        .map_err(|error| error.to_string())?;
    if file.limit() == 0 {
        return Err(format!("the file is larger than {MAX_FILE_BYTES} bytes"));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{Loaded, Sources, parse_override};

    fn load(setting: &str) -> Result<Loaded, ConfigError> {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("in");
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join("values"), "a=öst\nb=${e:ZONE}\nc=swordfish").unwrap();
        fs::write(dir.join("one"), "1").unwrap();
        fs::write(root.path().join("inner"), "a=swordfish").unwrap();
        let text = format!(
            "config.providers=f,d,e
             config.providers.f.class={PACKAGE}FileConfigProvider
             config.providers.f.param.allowed.paths=DIR
             config.providers.d.class={PACKAGE}DirectoryConfigProvider
             config.providers.e.class={PACKAGE}EnvVarConfigProvider
             config.providers.e.param.allowlist.pattern=Z.*
             {setting}"
        );
        let text = text.replace("DIR", dir.to_str().unwrap());
        let pairs = |text: &str| {
            text.lines()
                .map(|line| parse_override(line).unwrap())
                .collect()
        };
        Sources {
            overrides: pairs(&text),
            environment: pairs("ZONE=z\nOZONE=swordfish"),
            ..Sources::default()
        }
        .load()
    }

    #[test]
    fn references_are_replaced_once() {
        let loaded =
            load("broker.rack=${f:DIR/values:a}-${d:DIR:one}${e:ZONE}${x}${f:DIR/values:b}")
                .unwrap();
        assert_eq!(loaded.config.identity.rack.unwrap(), "öst-1z${x}${e:ZONE}");
        assert_eq!(loaded.warnings, []);
    }

    #[test]
    fn a_java_provider_without_a_reference_gets_a_warning() {
        let warnings = load("config.providers.e.class=com.example.Vault")
            .unwrap()
            .warnings;
        let [warning] = &warnings[..] else {
            panic!("{warnings:?}");
        };
        let expected = "config.providers.e.class has no effect: Ottla does not load Java plugins";
        assert!(warning.to_string().starts_with(expected), "{warning}");
    }

    #[test]
    fn errors_name_the_cause_and_no_value() {
        for (setting, cause) in [
            ("broker.rack=${f:DIR/values:x}", "no such key"),
            ("broker.rack=${f:DIR/none:a}", "No such file"),
            ("broker.rack=${f:DIR/../inner:a}", "allowed.paths"),
            ("broker.rack=${d:DIR:../inner}", "name of a file"),
            ("broker.rack=${e:OZONE}", "allowlist.pattern"),
            ("broker.rack=${e:ZERO}", "not set"),
            ("broker.rack=${vault:a}", "not listed"),
            (
                "config.providers.e.class=com.example.Vault\nssl.key.password=${e:a}",
                "does not load Java plugins",
            ),
            ("num.partitions=${f:DIR/values:c}", "Not a number"),
            ("listeners=${f:DIR/values:c}", "[hidden]"),
        ] {
            let error = load(setting).unwrap_err().to_string();
            assert!(
                error.contains(cause) && !error.contains("swordfish"),
                "{error}"
            );
        }
    }
}
