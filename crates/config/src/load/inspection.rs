//! Loading that continues after an error, so that all errors of a configuration are found at once.
//!
//! A key with an error is left out. Conditions on that key are then skipped, since they would judge its default.

use ottla_security::sasl::Host;

use super::{Loaded, Sources, environment};
use crate::{
    error::ConfigError,
    node::{broker::BrokerConfig, rules, topic_policy::TopicPolicy, values::Values},
    properties::providers::redact,
    schema::{key::DefaultValue, table::keys},
    terms::{ConfigMap, Scope},
};

/// The keys that decide which listeners a node has.
const LISTENER_KEYS: [&str; 7] = [
    "listeners",
    "advertised.listeners",
    "listener.security.protocol.map",
    "controller.listener.names",
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
    "early.start.listeners",
];

/// The keys that decide a node's place in its cluster.
const IDENTITY_KEYS: [&str; 5] = [
    "process.roles",
    "node.id",
    "broker.id",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
];

const IDS: [&str; 2] = ["node.id", "broker.id"];

const DIRECTORY_KEYS: [&str; 3] = ["log.dirs", "log.dir", "metadata.log.dir"];

/// The result of [`Sources::inspect`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Inspection {
    /// The errors. The first is that of [`Sources::load`].
    pub errors: Vec<Refused>,
    /// The configuration without the refused keys, if there is one. After an error it may break the conditions on
    /// several keys, and is not fit to start a node.
    pub loaded: Option<Loaded>,
    /// The keys whose value is unknown, since their variable or reference cannot be read.
    pub unread: Vec<String>,
    /// Whether the listeners of `loaded` are the configured ones.
    pub has_listeners: bool,
    /// Whether its id, roles, quorum and directories are the configured ones.
    pub has_storage: bool,
}

/// An error of a configuration.
#[derive(Debug)]
#[non_exhaustive]
pub struct Refused {
    /// The key, if the error is in a single one.
    pub key: Option<String>,
    /// The error.
    pub error: ConfigError,
    /// The variable that sets the key, if one does.
    pub variable: Option<String>,
}

impl Sources {
    /// Like [`Self::load_with`], but continues after each error. Without a `host`, it is like [`Self::load`].
    #[must_use]
    pub fn inspect(self, host: Option<&dyn Host>) -> Inspection {
        let mut errors = Errors {
            collects: true,
            ..Errors::first()
        };
        let loaded = self.load_on(host, &mut errors);
        let (key, variable) = (None, None);
        let last = |error| {
            errors.all.push(Refused {
                key,
                error,
                variable,
            })
        };
        let loaded = loaded.map_err(last).ok();
        let has_identity = !errors.lacks(&IDENTITY_KEYS);
        let has_listeners = has_identity && !errors.lacks(&LISTENER_KEYS);
        // Without voters, the listeners decide whether a controller may format its directories.
        let needs_listeners = loaded.as_ref().is_none_or(|it| {
            it.config.identity.roles.controller && it.config.quorum.voters.is_empty()
        });
        Inspection {
            has_storage: has_identity
                && !errors.lacks(&DIRECTORY_KEYS)
                && (has_listeners || !needs_listeners),
            has_listeners,
            loaded,
            errors: errors.all,
            unread: errors.unread,
        }
    }
}

/// Either returns the first error, or collects all. Each method fails only in the first case, or if loading cannot
/// continue.
pub(super) struct Errors {
    collects: bool,
    all: Vec<Refused>,
    dropped: Vec<String>,
    unread: Vec<String>,
    /// The beginnings of references to providers that have an error.
    providers: Vec<String>,
    /// The variable of each key that comes from one.
    pub(super) variables: ConfigMap,
}

impl Errors {
    pub(super) const fn first() -> Self {
        Self {
            collects: false,
            all: Vec::new(),
            dropped: Vec::new(),
            unread: Vec::new(),
            providers: Vec::new(),
            variables: ConfigMap::new(),
        }
    }

    fn lacks(&self, keys: &[&str]) -> bool {
        self.dropped.iter().any(|it| keys.contains(&it.as_str()))
    }

    pub(super) fn add(&mut self, key: Option<&str>, error: ConfigError) -> Result<(), ConfigError> {
        if !self.collects {
            return Err(error);
        }
        let variable = key.and_then(|it| self.variables.get(it)).cloned();
        let key = key.map(str::to_owned);
        self.all.push(Refused {
            key,
            error,
            variable,
        });
        Ok(())
    }

    pub(super) fn drop_key(
        &mut self,
        given: &mut ConfigMap,
        key: &str,
        error: ConfigError,
    ) -> Result<(), ConfigError> {
        given.remove(key);
        self.dropped.push(key.to_owned());
        self.add(Some(key), error)
    }

    pub(super) fn drop_unresolved(
        &mut self,
        given: &mut ConfigMap,
        key: &str,
        error: ConfigError,
    ) -> Result<(), ConfigError> {
        let is_consequence = self
            .providers
            .iter()
            .any(|it| error.to_string().contains(it));
        self.unread.push(key.to_owned());
        self.drop_key(given, key, error)?;
        self.all
            .truncate(self.all.len() - usize::from(is_consequence));
        Ok(())
    }

    /// Leaves out the keys of the provider that `error` names.
    pub(super) fn drop_provider(
        &mut self,
        given: &mut ConfigMap,
        error: ConfigError,
    ) -> Result<(), ConfigError> {
        let ConfigError::Provider { key, .. } = &error else {
            return Err(error);
        };
        let (prefix, count) = (format!("{key}."), given.len());
        given.retain(|it, _| !it.starts_with(&prefix));
        if given.len() == count {
            return Err(error);
        }
        let name = key.trim_start_matches("config.providers.");
        self.providers.push(format!("${{{name}:"));
        self.add(Some(&format!("{prefix}class")), error)
    }

    pub(super) fn read_environment(
        &mut self,
        variables: &[(String, String)],
    ) -> Result<environment::Settings, ConfigError> {
        let mut variables = variables.to_vec();
        loop {
            let error = match environment::read(&variables) {
                Ok(settings) => return Ok(settings),
                Err(error) => error,
            };
            let ConfigError::Variable { name, .. } = &error else {
                return Err(error);
            };
            let Some(index) = variables.iter().position(|it| it.0 == *name) else {
                return Err(error);
            };
            variables.remove(index);
            let rest = name.trim_start_matches("KAFKA_").trim_start_matches("CFG_");
            self.dropped.push(environment::key_of(rest));
            self.unread.push(environment::key_of(rest));
            self.add(None, error)?;
        }
    }

    /// The configuration of `given`. Errors hide the values of `references`.
    pub(super) fn config_of(
        &mut self,
        given: &ConfigMap,
        references: &ConfigMap,
    ) -> Result<BrokerConfig, ConfigError> {
        let hide = |error| redact(error, given, references);
        if !self.collects {
            return BrokerConfig::of(given.clone()).map_err(hide);
        }
        let mut valid = given.clone();
        for key in keys(Scope::Broker) {
            let is_missing =
                matches!(key.default, DefaultValue::Required) && !self.lacks(&[key.name]);
            let error = match valid.get(key.name) {
                // One of these is a copy of the other.
                Some(_) if IDS.contains(&key.name) && self.lacks(&IDS) => {
                    valid.remove(key.name);
                    None
                }
                Some(text) => key.parse(text).err(),
                None => is_missing.then_some(ConfigError::Missing { key: key.name }),
            };
            if let Some(error) = error {
                self.drop_key(&mut valid, key.name, hide(error))?;
            }
        }
        complete(&mut valid, self.lacks(&LISTENER_KEYS));
        while let Err(error) = TopicPolicy::of(&Values::parse(&valid).map_err(hide)?) {
            let key = match &error {
                ConfigError::Invalid { key, .. } if valid.contains_key(key) => key.clone(),
                _ => return Err(hide(error)),
            };
            self.drop_key(&mut valid, &key, hide(error))?;
        }
        // Only the listeners can fail now.
        let config = BrokerConfig::unchecked(valid.clone()).or_else(|error| {
            self.dropped.push("listeners".to_owned());
            self.add(None, hide(error))?;
            complete(&mut valid, true);
            BrokerConfig::unchecked(valid).map_err(hide)
        })?;
        let with_listeners = !self.lacks(&LISTENER_KEYS) && !self.lacks(&IDENTITY_KEYS);
        for error in rules::broken(&config, with_listeners).map(hide) {
            let text = error.to_string();
            if !self.dropped.iter().any(|key| text.contains(key.as_str())) {
                self.add(None, error)?;
            }
        }
        Ok(config)
    }
}

/// Gives the required keys a value. With `resets_listeners`, the listeners get their defaults.
fn complete(given: &mut ConfigMap, resets_listeners: bool) {
    given.retain(|key, _| !(resets_listeners && LISTENER_KEYS.contains(&key.as_str())));
    for (key, value) in [
        ("process.roles", "broker"),
        ("node.id", "0"),
        ("controller.listener.names", "CONTROLLER"),
    ] {
        given
            .entry(key.to_owned())
            .or_insert_with(|| value.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    const VALID: &str = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
                         controller.quorum.voters=2@a:1\n";

    /// Independent mistakes, each with a part of its message.
    const MISTAKES: [(&str, &str); 10] = [
        ("num.partitions=many", "num.partitions"),
        ("log.retention.ms=0", "log.retention.ms"),
        ("replica.selector.class=a.Selector", "a.Selector"),
        ("group.consumer.assignors=a.Assignor", "a.Assignor"),
        ("create.topic.policy.class.name=a.Policy", "a.Policy"),
        ("listeners=nowhere", "nowhere"),
        ("ottla.topic.policy.name.pattern=(", "ottla.topic.policy"),
        ("max.connections.per.ip=0", "max.connections.per.ip"),
        (
            "group.share.heartbeat.interval.ms=1",
            "group.share.heartbeat",
        ),
        (
            "config.providers=p\nconfig.providers.p.class=a.Provider\nbroker.rack=${p:x}",
            "${p:x}",
        ),
    ];

    fn sources(more: &str) -> Sources {
        Sources {
            file: Some(Properties::parse(format!("{VALID}{more}").as_bytes()).unwrap()),
            ..Sources::default()
        }
    }

    #[test]
    fn each_mistake_is_found_once_beside_any_others() {
        for subset in (0..1 << MISTAKES.len()).step_by(11).chain([1023]) {
            let chosen = MISTAKES.iter().enumerate();
            let chosen = Vec::from_iter(chosen.filter(|(bit, _)| subset >> bit & 1 == 1));
            let lines = Vec::from_iter(chosen.iter().map(|(_, it)| it.0)).join("\n");
            let errors = sources(&lines).inspect(None).errors;
            assert_eq!(errors.len(), chosen.len(), "{lines}\n{errors:#?}");
            for (_, (_, part)) in chosen {
                assert!(
                    errors.iter().any(|it| it.error.to_string().contains(part)),
                    "{part}"
                );
            }
            let first = errors.into_iter().next().map(|it| it.error);
            assert_eq!(first, sources(&lines).load().err());
        }
    }

    #[test]
    fn what_depends_on_a_refused_key_is_not_judged() {
        for (mistake, has_listeners, has_storage) in [
            ("node.id=one", false, false),
            ("process.roles=both", false, false),
            (
                "listeners=A://:1\ninter.broker.listener.name=A",
                false,
                true,
            ),
            ("log.dirs=", true, false),
            ("log.cleaner.threads=x", true, true),
        ] {
            let found = sources(mistake).inspect(None);
            assert_eq!(found.errors.len(), 1, "{found:#?}");
            assert_eq!(
                (found.has_listeners, found.has_storage),
                (has_listeners, has_storage),
                "{mistake}"
            );
        }
    }
}
