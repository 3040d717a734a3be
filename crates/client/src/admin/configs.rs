//! Reading and changing the configurations of topics, brokers and groups.

use std::{collections::BTreeMap, fmt, sync::Arc};

use futures_util::future::join_all;
use ottla_protocol::{
    ApiKey, Request,
    messages::{
        DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse, ListConfigResourcesRequest, ListConfigResourcesResponse,
        describe_configs_request::DescribeConfigsResource,
        describe_configs_response::DescribeConfigsResult,
        incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    },
};

use super::Admin;
use crate::{ClientError, Connection, ErrorCode, Reply};

/// The most resources in one request. A controller refuses a request that writes over 10,000 records, and
/// the description of a topic is about 3 KB.
const RESOURCES_PER_REQUEST: usize = 1000;

/// A topic, broker or other resource that has a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigResource {
    /// The protocol's number of the type: 2 topic, 4 broker, 8 broker logger, 16 client metrics, 32
    /// group.
    pub kind: i8,
    /// Name of the topic or group, or node id of the broker. For type 4 an empty name means the
    /// defaults of all brokers.
    pub name: String,
}

impl ConfigResource {
    /// The [`kind`](Self::kind) of topics.
    pub const TOPIC: i8 = 2;
    /// The [`kind`](Self::kind) of brokers, and of their defaults.
    pub const BROKER: i8 = 4;
    /// The [`kind`](Self::kind) of the log levels of a broker.
    pub const BROKER_LOGGER: i8 = 8;
    /// The [`kind`](Self::kind) of subscriptions to client metrics.
    pub const CLIENT_METRICS: i8 = 16;
    /// The [`kind`](Self::kind) of groups.
    pub const GROUP: i8 = 32;

    /// A resource of any kind.
    pub fn new(kind: i8, name: impl Into<String>) -> Self {
        Self {
            kind,
            name: name.into(),
        }
    }

    /// The topic `name`.
    pub fn topic(name: impl Into<String>) -> Self {
        Self::new(Self::TOPIC, name)
    }

    /// The broker with the node id `id`.
    #[must_use]
    pub fn broker(id: i32) -> Self {
        Self::new(Self::BROKER, id.to_string())
    }

    /// The only node that can answer for this resource; `None` if any broker can.
    fn node(&self) -> Option<i32> {
        let is_local = matches!(self.kind, Self::BROKER | Self::BROKER_LOGGER);
        let id = self.name.parse().ok();
        id.filter(|id| is_local && *id >= 0)
    }
}

/// A key of a configuration, with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The key, such as `retention.ms`.
    pub name: String,
    /// The value; `None` if it is null or secret.
    pub value: Option<String>,
    /// Where the value was set, as the protocol's number: 1 topic, 2 broker, 3 default of all
    /// brokers, 4 the broker's file, 5 nowhere (it is Kafka's default).
    pub source: i8,
    /// Whether the value can be changed only by a restart of the broker.
    pub read_only: bool,
    /// Whether the value is a secret, which brokers do not reveal.
    pub is_sensitive: bool,
    /// All sources of the value, highest precedence first, each as key, value and source.
    pub synonyms: Vec<(String, Option<String>, i8)>,
}

impl ConfigEntry {
    /// The [`source`](Self::source) of values that were not set anywhere.
    pub const DEFAULT_SOURCE: i8 = 5;

    /// Whether the value is Kafka's default, because no other was set.
    #[must_use]
    pub const fn is_default(&self) -> bool {
        self.source == Self::DEFAULT_SOURCE
    }

    /// Kafka's name for a [`source`](Self::source), such as `DYNAMIC_TOPIC_CONFIG`.
    #[must_use]
    pub const fn source_name(source: i8) -> &'static str {
        match source {
            1 => "DYNAMIC_TOPIC_CONFIG",
            2 => "DYNAMIC_BROKER_CONFIG",
            3 => "DYNAMIC_DEFAULT_BROKER_CONFIG",
            4 => "STATIC_BROKER_CONFIG",
            5 => "DEFAULT_CONFIG",
            6 => "DYNAMIC_BROKER_LOGGER_CONFIG",
            7 => "DYNAMIC_CLIENT_METRICS_CONFIG",
            8 => "DYNAMIC_GROUP_CONFIG",
            _ => "UNKNOWN",
        }
    }

    /// Whether the value was set for `resource` itself, and is not inherited.
    #[must_use]
    pub fn is_set_on(&self, resource: &ConfigResource) -> bool {
        let own = match resource.kind {
            ConfigResource::TOPIC => 1,
            ConfigResource::BROKER if resource.name.is_empty() => 3,
            ConfigResource::BROKER => 2,
            ConfigResource::BROKER_LOGGER => 6,
            ConfigResource::CLIENT_METRICS => 7,
            ConfigResource::GROUP => 8,
            _ => return false,
        };
        self.source == own
    }
}

/// A change to one key of a configuration.
#[derive(Clone, PartialEq, Eq)]
pub struct AlterConfig {
    /// The key, such as `retention.ms`.
    pub name: String,
    /// The kind of the change.
    pub kind: AlterConfigKind,
    /// The new value, or the elements to add or remove, separated by commas; `None` for
    /// [`AlterConfigKind::Delete`].
    pub value: Option<String>,
}

/// Leaves out the value, which may be a password.
impl fmt::Debug for AlterConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AlterConfig")
            .field("name", &self.name)
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}

/// The kind of a change to a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlterConfigKind {
    /// Replaces the value.
    Set,
    /// Removes the value, so that the default applies again.
    Delete,
    /// Adds elements to a value that is a list.
    Append,
    /// Removes elements from a value that is a list.
    Subtract,
}

impl AlterConfig {
    /// Sets `name` to `value`.
    pub fn set(name: impl Into<String>, value: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            kind: AlterConfigKind::Set,
            value: Some(value.into()),
        }
    }

    /// Removes the value of `name`.
    pub fn delete(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            kind: AlterConfigKind::Delete,
            value: None,
        }
    }
}

impl AlterConfigKind {
    const fn code(self) -> i8 {
        match self {
            Self::Set => 0,
            Self::Delete => 1,
            Self::Append => 2,
            Self::Subtract => 3,
        }
    }
}

impl Admin {
    /// The configurations of `resources`, in the same order, without synonyms.
    ///
    /// # Errors
    /// [`ClientError::Api`] if one of the resources cannot be described, for example because it
    /// does not exist; otherwise as [`Admin::brokers`].
    pub async fn describe_configs(
        &self,
        resources: &[ConfigResource],
    ) -> Result<Vec<(ConfigResource, Vec<ConfigEntry>)>, ClientError> {
        let results = self.describe_each_config(resources, false).await;
        let named = resources.iter().zip(results);
        named
            .map(|(resource, entries)| Ok((resource.clone(), entries?)))
            .collect()
    }

    /// The configuration of each of `resources`, or its error, in the same order. A broker is asked for its
    /// own configuration and log levels.
    pub async fn describe_each_config(
        &self,
        resources: &[ConfigResource],
        include_synonyms: bool,
    ) -> Vec<Result<Vec<ConfigEntry>, ClientError>> {
        self.describe_keys(resources, None, include_synonyms).await
    }

    /// Like [`Admin::describe_each_config`], with only `keys` and without synonyms.
    pub async fn describe_config_keys(
        &self,
        resources: &[ConfigResource],
        keys: &[&str],
    ) -> Vec<Result<Vec<ConfigEntry>, ClientError>> {
        self.describe_keys(resources, Some(keys), false).await
    }

    /// The trimmed values of those of `keys` that have one.
    #[doc(hidden)]
    pub async fn config_values(
        &self,
        resource: ConfigResource,
        keys: &[&str],
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let described = self.describe_config_keys(&[resource], keys).await.pop();
        let entries = described.transpose()?.into_iter().flatten();
        Ok(entries
            .filter_map(|it| Some((it.name, it.value?.trim().to_owned())))
            .collect())
    }

    async fn describe_keys(
        &self,
        resources: &[ConfigResource],
        keys: Option<&[&str]>,
        include_synonyms: bool,
    ) -> Vec<Result<Vec<ConfigEntry>, ClientError>> {
        let batches = batches(resources.iter(), ConfigResource::node);
        let calls = batches.iter().map(|(node, batch)| {
            let asked = batch.iter().map(|resource| asked(resource, keys));
            let request = DescribeConfigsRequest {
                resources: asked.collect(),
                include_synonyms,
                ..DescribeConfigsRequest::default()
            };
            self.call_node(*node, "describeConfigs", request, |reply| {
                let response = reply.decode(DescribeConfigsResponse::decode)?;
                Ok(response.results.iter().map(described).collect())
            })
        });
        let answers = join_all(calls.collect::<Vec<_>>()).await;
        in_order(resources.iter(), &batches, answers)
    }

    /// The broker's documentation of `keys`, by key. Keys that it does not document are left out.
    ///
    /// # Errors
    /// As [`Admin::describe_configs`]. The call needs Kafka 2.6.
    pub async fn config_documentation(
        &self,
        resource: &ConfigResource,
        keys: &[&str],
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![asked(resource, Some(keys))],
            include_documentation: true,
            ..DescribeConfigsRequest::default()
        };
        self.call_node(resource.node(), "describeConfigs", request, |reply| {
            let mut texts = BTreeMap::new();
            for result in reply.decode(DescribeConfigsResponse::decode)?.results {
                ClientError::check(result.error_code, result.error_message.as_deref())?;
                let entries = result.configs.into_iter();
                texts.extend(
                    entries.filter_map(|it| {
                        Some((it.name.into_owned(), it.documentation?.into_owned()))
                    }),
                );
            }
            Ok(texts)
        })
        .await
    }

    /// Asks whether [`Admin::alter_configs`] would succeed. Changes nothing.
    ///
    /// # Errors
    /// As [`Admin::alter_configs`].
    pub async fn validate_configs(
        &self,
        resource: &ConfigResource,
        changes: &[AlterConfig],
    ) -> Result<(), ClientError> {
        let changes = BTreeMap::from([(resource.clone(), changes.to_vec())]);
        let results = self.submit_configs(&changes, true).await;
        results.into_values().collect()
    }

    /// Changes some keys in the configuration of `resource`. The other keys stay as they are.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the broker refuses one of the changes, in which case it makes none
    /// of them; otherwise as [`Admin::brokers`].
    pub async fn alter_configs(
        &self,
        resource: &ConfigResource,
        changes: &[AlterConfig],
    ) -> Result<(), ClientError> {
        let changes = BTreeMap::from([(resource.clone(), changes.to_vec())]);
        let results = self.alter_each_config(&changes).await;
        results.into_values().collect()
    }

    /// Changes the configurations of many resources. Each resource succeeds or fails as a whole.
    pub async fn alter_each_config(
        &self,
        changes: &BTreeMap<ConfigResource, Vec<AlterConfig>>,
    ) -> BTreeMap<ConfigResource, Result<(), ClientError>> {
        self.submit_configs(changes, false).await
    }

    /// Like [`Admin::alter_each_config`]. With `validate_only`, nothing changes.
    #[doc(hidden)]
    pub async fn submit_configs(
        &self,
        changes: &BTreeMap<ConfigResource, Vec<AlterConfig>>,
        validate_only: bool,
    ) -> BTreeMap<ConfigResource, Result<(), ClientError>> {
        // Of the controllers, only the active one can store a setting.
        let is_direct = self.cluster.is_for_controllers();
        let batches = batches(changes.keys(), |it| {
            it.node()
                .filter(|_| !is_direct || it.kind == ConfigResource::BROKER_LOGGER)
        });
        let calls = batches.iter().map(|(node, batch)| {
            let resources = batch.iter().map(|it| altered(it, &changes[*it]));
            let request = IncrementalAlterConfigsRequest {
                resources: resources.collect(),
                validate_only,
                ..IncrementalAlterConfigsRequest::default()
            };
            self.call_node(*node, "incrementalAlterConfigs", request, alter_results)
        });
        let answers = join_all(calls.collect::<Vec<_>>()).await;
        let results = in_order(changes.keys(), &batches, answers);
        changes.keys().cloned().zip(results).collect()
    }

    /// The names of the resources of one [`kind`](ConfigResource::kind). Groups and subscriptions to client
    /// metrics are listed if they have a configuration.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`]. Before Kafka 4.1, only client metrics can be listed.
    pub async fn list_config_resources(&self, kind: i8) -> Result<Vec<String>, ClientError> {
        let call = "listConfigResources";
        self.retry(call, async |connection| {
            let version = connection.version_of(ApiKey::LIST_CONFIG_RESOURCES)?;
            let is_implied = version == 0 && kind == ConfigResource::CLIENT_METRICS;
            let request = ListConfigResourcesRequest {
                resource_types: if is_implied { vec![] } else { vec![kind] },
                ..ListConfigResourcesRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(ListConfigResourcesResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            let resources = response.config_resources.into_iter();
            Ok(resources.map(|it| it.resource_name.into_owned()).collect())
        })
        .await
    }

    /// Sends `request` to `node`, or to any broker, until it succeeds or the API timeout has passed.
    #[doc(hidden)]
    pub async fn call_node<T>(
        &self,
        node: Option<i32>,
        call: &str,
        request: impl Request,
        read: fn(&Reply) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let Some(node) = node else {
            let request = &request;
            return self
                .retry(call, async |connection| {
                    read(&connection.call(request).await?)
                })
                .await;
        };
        let request = &request;
        let attempt =
            |connection: Arc<Connection>| async move { read(&connection.call(request).await?) };
        self.ask_one_broker(node, call, attempt).await
    }
}

/// The resources of one request, and the node that must receive it.
type Batch<'a> = (Option<i32>, Vec<&'a ConfigResource>);

/// The results in one response.
type Results<T> = BTreeMap<ConfigResource, Result<T, ClientError>>;

fn batches<'a>(
    resources: impl Iterator<Item = &'a ConfigResource>,
    node: impl Fn(&ConfigResource) -> Option<i32>,
) -> Vec<Batch<'a>> {
    let mut by_node: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for resource in resources {
        by_node.entry(node(resource)).or_default().push(resource);
    }
    let split = by_node.iter().flat_map(|(node, resources)| {
        let chunks = resources.chunks(RESOURCES_PER_REQUEST);
        chunks.map(|chunk| (*node, chunk.to_vec()))
    });
    split.collect()
}

/// The result of each of `resources`. A request that failed gives its error to all of its resources.
fn in_order<'a, T: Clone>(
    resources: impl Iterator<Item = &'a ConfigResource>,
    batches: &[Batch<'_>],
    answers: Vec<Result<Results<T>, ClientError>>,
) -> Vec<Result<T, ClientError>> {
    let mut all = Results::new();
    for ((_, batch), answer) in batches.iter().zip(answers) {
        match answer {
            Ok(results) => all.extend(results),
            Err(error) => all.extend(batch.iter().map(|it| ((*it).clone(), Err(error.clone())))),
        }
    }
    let missing = |resource: &ConfigResource| {
        let text = format!("The response has no result for '{}'.", resource.name);
        Err(ClientError::api_with(
            ErrorCode::UNKNOWN_SERVER_ERROR,
            Some(&text),
        ))
    };
    resources
        .map(|resource| {
            all.get(resource)
                .cloned()
                .unwrap_or_else(|| missing(resource))
        })
        .collect()
}

fn asked(resource: &ConfigResource, keys: Option<&[&str]>) -> DescribeConfigsResource<'static> {
    DescribeConfigsResource {
        resource_type: resource.kind,
        resource_name: resource.name.clone().into(),
        configuration_keys: keys
            .map(|keys| keys.iter().map(|it| (*it).to_owned().into()).collect()),
        ..DescribeConfigsResource::default()
    }
}

fn altered(resource: &ConfigResource, changes: &[AlterConfig]) -> AlterConfigsResource<'static> {
    let configs = changes.iter().map(|change| AlterableConfig {
        name: change.name.clone().into(),
        config_operation: change.kind.code(),
        value: change.value.clone().map(Into::into),
        ..AlterableConfig::default()
    });
    AlterConfigsResource {
        resource_type: resource.kind,
        resource_name: resource.name.clone().into(),
        configs: configs.collect(),
        ..AlterConfigsResource::default()
    }
}

/// The result of each resource. A change of the controller fails the whole request, so that it is repeated.
fn alter_results(reply: &Reply) -> Result<Results<()>, ClientError> {
    let response = reply.decode(IncrementalAlterConfigsResponse::decode)?;
    let results = response.responses.iter().map(|result| {
        let resource = ConfigResource::new(result.resource_type, &*result.resource_name);
        let checked = ClientError::check(result.error_code, result.error_message.as_deref());
        Ok((resource, unless_controller_changed(checked)?))
    });
    results.collect()
}

fn described(
    result: &DescribeConfigsResult<'_>,
) -> (ConfigResource, Result<Vec<ConfigEntry>, ClientError>) {
    let resource = ConfigResource::new(result.resource_type, &*result.resource_name);
    let checked = ClientError::check(result.error_code, result.error_message.as_deref());
    let entries = result.configs.iter().map(|entry| ConfigEntry {
        name: entry.name.clone().into_owned(),
        value: entry.value.as_deref().map(str::to_owned),
        source: entry.config_source,
        read_only: entry.read_only,
        is_sensitive: entry.is_sensitive,
        synonyms: entry
            .synonyms
            .iter()
            .map(|synonym| {
                (
                    synonym.name.clone().into_owned(),
                    synonym.value.as_deref().map(str::to_owned),
                    synonym.source,
                )
            })
            .collect(),
    });
    (resource, checked.map(|()| entries.collect()))
}

/// Wraps the result of one item. If it reached no active controller, the whole request fails and is repeated.
pub(super) fn unless_controller_changed<T>(
    result: Result<T, ClientError>,
) -> Result<Result<T, ClientError>, ClientError> {
    let codes = [ErrorCode::NOT_CONTROLLER, ErrorCode::REQUEST_TIMED_OUT];
    match result {
        Err(error) if error.code().is_some_and(|code| codes.contains(&code)) => Err(error),
        result => Ok(result),
    }
}
