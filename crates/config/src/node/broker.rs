//! The configuration of a node.

use std::{collections::BTreeMap, fmt, sync::Arc};

use super::{
    authorization::AUTHORIZER_KEYS,
    listeners::Listeners,
    rules,
    sections::{
        Admin, Groups, Identity, Logs, MetadataLog, Network, Offsets, Quorum, Quotas, Replication,
        Shares, Topics, Transactions,
    },
    tiering::{TieringConfig, enable_by_url},
    topic_policy::{PROTECTED, TopicPolicy},
    values::Values,
};
use crate::{
    error::{ConfigError, Mistake, Origin},
    properties::providers::{is_provider_key, is_secret},
    schema::{
        table::{base_name, find, is_dynamic_only},
        value::Value,
    },
    terms::{ConfigMap, Scope},
};

/// The configuration of a node: typed values by area, every other key by name.
///
/// It is immutable: [`BrokerConfig::with_dynamic`] returns another one with dynamic configuration applied.
#[derive(Clone)]
#[non_exhaustive]
pub struct BrokerConfig {
    /// Node id, roles and registration.
    pub identity: Identity,
    /// Where it listens.
    pub listeners: Listeners,
    /// The controller quorum.
    pub quorum: Quorum,
    /// The metadata log.
    pub metadata_log: MetadataLog,
    /// Sockets and requests.
    pub network: Network,
    /// Defaults and limits of topics.
    pub topics: Topics,
    /// Log directories and their housekeeping.
    pub logs: Logs,
    /// Followers and their leaders.
    pub replication: Replication,
    /// Committed offsets.
    pub offsets: Offsets,
    /// Group coordination.
    pub groups: Groups,
    /// Transactions and producer ids.
    pub transactions: Transactions,
    /// Share groups.
    pub shares: Shares,
    /// The windows of client quotas.
    pub quotas: Quotas,
    /// The admin listener, its console and its metrics.
    pub admin: Admin,
    tiering: TieringConfig,
    values: Arc<Values>,
    layers: Layers,
}

/// The sources of values, in order of precedence.
#[derive(Clone)]
pub(crate) struct Layers {
    /// Dynamic configuration of this broker.
    pub(crate) own: Arc<ConfigMap>,
    /// Dynamic configuration of all brokers.
    pub(crate) shared: Arc<ConfigMap>,
    /// File, environment and command line, unknown keys included.
    pub(crate) fixed: Arc<ConfigMap>,
    fixed_values: Arc<Values>,
    pub(crate) written: Arc<Written>,
    topic_policy: Arc<TopicPolicy>,
    /// Topic keys that govern deletion and whose dynamic broker default was skipped.
    pub(crate) unknown_defaults: Vec<&'static str>,
}

/// The facts about the static settings that only their sources show.
#[derive(Default)]
pub(crate) struct Written {
    /// The origin of each key that the file or a variable sets.
    pub(crate) origins: BTreeMap<String, Origin>,
    /// Broken lines, repeated lines and unresolved references.
    pub(crate) mistakes: Vec<Mistake>,
}

impl BrokerConfig {
    pub(crate) fn of(fixed: ConfigMap) -> Result<Self, ConfigError> {
        let config = Self::unchecked(fixed)?;
        rules::check(&config)?;
        Ok(config)
    }

    /// Like [`Self::of`], without the conditions on several keys.
    pub(crate) fn unchecked(fixed: ConfigMap) -> Result<Self, ConfigError> {
        let mut values = Values::parse(&fixed)?;
        enable_by_url(&mut values, &fixed);
        let values = Arc::new(values);
        let layers = Layers {
            own: Arc::default(),
            shared: Arc::default(),
            fixed: Arc::new(fixed),
            fixed_values: Arc::clone(&values),
            written: Arc::default(),
            topic_policy: Arc::new(TopicPolicy::of(&values)?),
            unknown_defaults: Vec::new(),
        };
        Self::assemble(values, layers)
    }

    /// This configuration with dynamic configuration applied: `shared` for all brokers, `own` for this one.
    /// Replaces the dynamic configuration that it has.
    ///
    /// # Errors
    /// When a value does not fit its key, or the values do not fit each other.
    pub fn with_dynamic(&self, shared: &ConfigMap, own: &ConfigMap) -> Result<Self, ConfigError> {
        let config = self.with_dynamic_unchecked(shared, own)?;
        rules::check(&config)?;
        Ok(config)
    }

    /// Like [`Self::with_dynamic`], without the conditions on several keys.
    pub(crate) fn with_dynamic_unchecked(
        &self,
        shared: &ConfigMap,
        own: &ConfigMap,
    ) -> Result<Self, ConfigError> {
        let mut values = (*self.layers.fixed_values).clone();
        for (name, text) in shared.iter().chain(own) {
            // Dynamic configuration of keys that are not dynamic has no effect, as in Apache Kafka.
            if let Some(key) = find(Scope::Broker, name).filter(|key| key.is_dynamic()) {
                // It takes precedence over its synonyms, whatever their source, as in Apache Kafka.
                for other in key
                    .synonyms
                    .iter()
                    .filter_map(|name| find(Scope::Broker, name))
                {
                    values.set(other.name, other.default_value());
                }
                values.set(key.name, key.parse(text)?);
            }
        }
        let topic_policy = if values.find(PROTECTED) == self.values.find(PROTECTED) {
            Arc::clone(&self.layers.topic_policy)
        } else {
            Arc::new(TopicPolicy::of(&values)?)
        };
        let layers = Layers {
            topic_policy,
            own: Arc::new(own.clone()),
            shared: Arc::new(shared.clone()),
            unknown_defaults: Vec::new(),
            ..self.layers.clone()
        };
        Self::assemble(Arc::new(values), layers)
    }

    pub(crate) fn with_written(mut self, written: Written) -> Self {
        self.layers.written = Arc::new(written);
        self
    }

    /// Records the stored dynamic configuration, so that DescribeConfigs lists skipped keys too.
    pub(crate) fn with_stored(
        mut self,
        shared: &ConfigMap,
        own: &ConfigMap,
        unknown_defaults: Vec<&'static str>,
    ) -> Self {
        self.layers.shared = Arc::new(shared.clone());
        self.layers.own = Arc::new(own.clone());
        self.layers.unknown_defaults = unknown_defaults;
        self
    }

    fn assemble(values: Arc<Values>, layers: Layers) -> Result<Self, ConfigError> {
        Ok(Self {
            identity: Identity::of(&values),
            listeners: Listeners::of(
                &values,
                layers.fixed.contains_key("security.inter.broker.protocol"),
            )?,
            quorum: Quorum::of(&values),
            metadata_log: MetadataLog::of(&values),
            network: Network::of(&values),
            topics: Topics::of(&values),
            logs: Logs::of(&values),
            replication: Replication::of(&values),
            quotas: Quotas::of(&values),
            offsets: Offsets::of(&values),
            groups: Groups::of(&values),
            transactions: Transactions::of(&values),
            shares: Shares::of(&values),
            admin: Admin::of(&values),
            tiering: TieringConfig::of(&values, &layers.fixed),
            values,
            layers,
        })
    }

    /// The effective value of a key; `None` for an unknown key.
    #[must_use]
    pub fn value(&self, key: &str) -> Option<&Value> {
        self.values.find(key)
    }

    /// Whether any source gives `key` a value, so that its default does not apply.
    #[must_use]
    pub fn sets(&self, key: &str) -> bool {
        let Layers {
            own, shared, fixed, ..
        } = &self.layers;
        [own, shared, fixed].iter().any(|it| it.contains_key(key))
    }

    /// The effective value of a key as text; `None` if it is not set. Works for unknown keys too. A secret
    /// gives `[hidden]`.
    #[must_use]
    pub fn text(&self, key: &str) -> Option<String> {
        match self.value(key) {
            Some(value) => value.to_text(),
            None if self.is_tiering_plugin_key(key) => {
                self.layers.fixed.get(key).map(|_| "[hidden]".to_owned())
            }
            None => self.layers.fixed.get(key).cloned(),
        }
    }

    /// The resolved settings of file, environment and command line. The values of known secrets are empty.
    #[doc(hidden)]
    #[must_use]
    pub fn static_settings(&self) -> ConfigMap {
        let mut settings = ConfigMap::clone(&self.layers.fixed);
        for (name, value) in &mut settings {
            let key = find(Scope::Broker, base_name(name));
            if key.map_or_else(|| is_secret(name), |it| it.is_sensitive()) {
                value.clear();
            }
        }
        settings
    }

    /// Unknown keys of file, environment and command line.
    pub fn unknown_keys(&self) -> impl Iterator<Item = &str> {
        let names = self.layers.fixed.keys().map(String::as_str);
        names.filter(|name| self.is_unknown_key(name))
    }

    /// Whether neither the node nor its authorizer reads a key from the static configuration.
    pub(crate) fn is_unknown_key(&self, name: &str) -> bool {
        (find(Scope::Broker, base_name(name)).is_none() || is_dynamic_only(name))
            && !AUTHORIZER_KEYS.contains(&name)
            && !is_provider_key(&self.layers.fixed, name)
            && !self.is_tiering_plugin_key(name)
    }

    /// The settings of tiered storage.
    #[must_use]
    pub const fn tiering(&self) -> &TieringConfig {
        &self.tiering
    }

    /// The rules of the `ottla.topic.policy.*` keys.
    #[must_use]
    pub fn topic_policy(&self) -> &TopicPolicy {
        &self.layers.topic_policy
    }

    /// `ottla.deleted.topic.retention.ms`
    #[doc(hidden)]
    #[must_use]
    pub fn deleted_topic_retention_ms(&self) -> i64 {
        self.values().get("ottla.deleted.topic.retention.ms")
    }

    /// Whether this node's settings turn on a schema registry whose state is in `topic`.
    #[doc(hidden)]
    #[must_use]
    pub fn serves_registry_on(&self, topic: &str) -> bool {
        let listener = self.admin.registry_listener.as_ref();
        topic == self.admin.registry_topic && listener.is_some_and(|it| !it.is_empty())
    }

    /// Whether this node's settings turn on the REST proxy.
    #[doc(hidden)]
    #[must_use]
    pub fn serves_rest_proxy(&self) -> bool {
        self.admin
            .rest_listener
            .as_ref()
            .is_some_and(|it| !it.is_empty())
    }

    /// Whether the node has a listener of that name only through its dynamic configuration.
    #[must_use]
    pub fn is_added_listener(&self, name: &str) -> bool {
        let fixed: Vec<String> = self.layers.fixed_values.get("listeners");
        let mut fixed = fixed.iter().filter_map(|it| it.split_once("://"));
        let mut all = self.listeners.listeners.iter();
        all.any(|it| it.listener.eq_ignore_ascii_case(name))
            && !fixed.any(|(it, _)| it.eq_ignore_ascii_case(name))
    }

    pub(crate) fn values(&self) -> &Values {
        &self.values
    }

    pub(crate) fn layers(&self) -> &Layers {
        &self.layers
    }
}

/// Shows some typed values only: the given texts may contain secrets.
impl fmt::Debug for BrokerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerConfig")
            .field("identity", &self.identity)
            .field("listeners", &self.listeners)
            .field("quorum", &self.quorum)
            .finish_non_exhaustive()
    }
}
