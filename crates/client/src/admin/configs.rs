//! Reading and changing the configurations of topics, brokers and groups.

use ottla_protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    describe_configs_request::DescribeConfigsResource,
    describe_configs_response::DescribeConfigsResult,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};

use super::Admin;
use crate::ClientError;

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
    /// The topic `name`.
    pub fn topic(name: impl Into<String>) -> Self {
        Self {
            kind: 2,
            name: name.into(),
        }
    }

    /// The broker with the node id `id`.
    #[must_use]
    pub fn broker(id: i32) -> Self {
        Self {
            kind: 4,
            name: id.to_string(),
        }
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
}

/// A change to one key of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterConfig {
    /// The key, such as `retention.ms`.
    pub name: String,
    /// The kind of the change.
    pub kind: AlterConfigKind,
    /// The new value, or the elements to add or remove, separated by commas; `None` for
    /// [`AlterConfigKind::Delete`].
    pub value: Option<String>,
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
    /// The configurations of `resources`. The order of the result is the broker's.
    ///
    /// # Errors
    /// [`ClientError::Api`] if one of the resources cannot be described, for example because it
    /// does not exist; otherwise as [`Admin::brokers`].
    pub async fn describe_configs(
        &self,
        resources: &[ConfigResource],
    ) -> Result<Vec<(ConfigResource, Vec<ConfigEntry>)>, ClientError> {
        self.retry("describeConfigs", async |connection| {
            let resource = |resource: &ConfigResource| -> DescribeConfigsResource<'static> {
                DescribeConfigsResource {
                    resource_type: resource.kind,
                    resource_name: resource.name.clone().into(),
                    configuration_keys: None,
                    ..DescribeConfigsResource::default()
                }
            };
            let request = DescribeConfigsRequest {
                resources: resources.iter().map(resource).collect(),
                ..DescribeConfigsRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(DescribeConfigsResponse::decode)?;
            response.results.iter().map(described).collect()
        })
        .await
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
        self.retry("incrementalAlterConfigs", async |connection| {
            let change = |change: &AlterConfig| -> AlterableConfig<'static> {
                AlterableConfig {
                    name: change.name.clone().into(),
                    config_operation: change.kind.code(),
                    value: change.value.clone().map(Into::into),
                    ..AlterableConfig::default()
                }
            };
            let request = IncrementalAlterConfigsRequest {
                resources: vec![AlterConfigsResource {
                    resource_type: resource.kind,
                    resource_name: resource.name.as_str().into(),
                    configs: changes.iter().map(change).collect(),
                    ..AlterConfigsResource::default()
                }],
                ..IncrementalAlterConfigsRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(IncrementalAlterConfigsResponse::decode)?;
            for result in &response.responses {
                ClientError::check(result.error_code, result.error_message.as_deref())?;
            }
            Ok(())
        })
        .await
    }
}

fn described(
    result: &DescribeConfigsResult<'_>,
) -> Result<(ConfigResource, Vec<ConfigEntry>), ClientError> {
    ClientError::check(result.error_code, result.error_message.as_deref())?;
    let resource = ConfigResource {
        kind: result.resource_type,
        name: result.resource_name.clone().into_owned(),
    };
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
    Ok((resource, entries.collect()))
}
