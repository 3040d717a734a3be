//! The three topics of a repartition: the original, its copy and the journal. Their names, settings and lifetimes.

use std::{sync::Arc, time::Duration};

use ottla_client::{
    AlterConfig, ClientError, ConfigEntry, ConfigResource, ErrorCode, NewTopic, TopicPartition,
    relay::{Context as _, Failure, writer::retry},
};
use ottla_protocol::{
    broker::deleted_topics::Action,
    messages::{
        DescribeConfigsRequest, DescribeConfigsResponse,
        describe_configs_request::DescribeConfigsResource,
    },
};
use ottla_types::{
    Saturate, TopicId, cluster_mirror,
    repartition::{COPY, JOURNAL, Role, STATE, WORK_TOPICS},
    system_topics::{OWNER, RESTORE_IN_PROGRESS},
};
use tokio::time::{Instant, sleep};
use xxhash_rust::xxh3::xxh3_64;

use super::{Result, Tool, require};

/// The time for the brokers to apply a change.
const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(20);

/// The names of the work topics have a hash in place of the topic's name, which may be too long, and which a
/// subscription's pattern may match.
#[derive(Debug)]
pub(super) struct Names {
    pub(super) topic: Arc<str>,
    pub(super) copy: Arc<str>,
    pub(super) journal: Arc<str>,
}

impl Names {
    pub(super) fn of(topic: &str) -> Self {
        let hash = xxh3_64(topic.as_bytes());
        Self {
            topic: topic.into(),
            copy: format!("{WORK_TOPICS}{COPY}{hash:016x}").into(),
            journal: format!("{WORK_TOPICS}{JOURNAL}{hash:016x}").into(),
        }
    }
}

/// An existing topic.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    pub(super) name: Arc<str>,
    pub(super) id: TopicId,
    pub(super) partitions: u32,
}

impl Topic {
    pub(super) fn all_partitions(&self) -> Vec<TopicPartition> {
        let indexes = 0_i32..self.partitions.saturate();
        indexes
            .map(|it| TopicPartition::new(Arc::clone(&self.name), it))
            .collect()
    }
}

/// The settings of a topic, including the internal ones that a repartition depends on.
#[derive(Debug)]
pub(super) struct Settings {
    resource: ConfigResource,
    entries: Vec<ConfigEntry>,
}

impl Settings {
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        let entry = self.entries.iter().find(|it| it.name == key)?;
        entry.value.as_deref().map(str::trim)
    }

    pub(super) fn is_on(&self, key: &str) -> bool {
        self.get(key)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    pub(super) fn number(&self, key: &str) -> Option<i64> {
        self.get(key)?.parse().ok()
    }

    /// The limit `key`, if the topic has it and deletes old segments.
    pub(super) fn retention(&self, key: &str) -> Option<i64> {
        let deletes = self
            .get("cleanup.policy")
            .is_some_and(|it| it.contains("delete"));
        self.number(key).filter(|it| deletes && *it >= 0)
    }

    pub(super) fn role(&self) -> Option<Role<'_>> {
        Role::parse(self.get(STATE)?)
    }

    /// The values that are set on the topic itself.
    pub(super) fn own(&self) -> impl Iterator<Item = (&str, &str)> {
        let own = self
            .entries
            .iter()
            .filter(|it| it.is_set_on(&self.resource));
        own.filter_map(|it| Some((&*it.name, it.value.as_deref()?)))
    }
}

impl Tool<'_> {
    /// The topic with this name, if it exists.
    pub(super) async fn look_up(&self, name: &Arc<str>) -> Result<Option<Topic>> {
        let action = format!("describe the topic {name}");
        let metadata = self.admin.describe_partitions(&[Arc::clone(name)]).await;
        let metadata = metadata.context(&action)?;
        let found = metadata.topics.get(name);
        let Some(found) = found.filter(|it| it.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        else {
            return Ok(None);
        };
        if found.partitions.is_empty() {
            return Err(ClientError::api(found.error)).context(&action);
        }
        Ok(Some(Topic {
            name: Arc::clone(name),
            id: found.id,
            partitions: found.partitions.len().saturate(),
        }))
    }

    pub(super) async fn settings(&self, name: &str) -> Result<Settings> {
        let resource = [ConfigResource::topic(name)];
        // A description has these settings only if it asks for them by name.
        let notes = [STATE, OWNER, cluster_mirror::STATE];
        let read = async || {
            let mut listed = self.admin.describe_each_config(&resource, false).await;
            let mut entries = listed.pop().unwrap_or(Err(ClientError::Disconnected))?;
            let mut noted = self.admin.describe_config_keys(&resource, &notes).await;
            entries.extend(noted.pop().unwrap_or(Err(ClientError::Disconnected))?);
            Ok(entries)
        };
        let entries = retry(read).await;
        let entries = entries.context(format_args!("read the settings of {name}"))?;
        let [resource] = resource;
        Ok(Settings { resource, entries })
    }

    /// Sets or removes the topic's role, and waits until all running brokers have applied that.
    pub(super) async fn set_role(&self, role: Option<Role<'_>>) -> Result<()> {
        let topic = &self.names.topic;
        let change = match role {
            Some(role) => AlterConfig::set(STATE, role.to_string()),
            None => AlterConfig::delete(STATE),
        };
        let resource = ConfigResource::topic(&**topic);
        let changed = self.admin.alter_configs(&resource, &[change]).await;
        changed.context(format_args!("set {STATE} of {topic}"))?;
        let is_applied = |value: Option<&str>| value.and_then(Role::parse) == role;
        self.await_brokers(topic, |found| found.is_some_and(is_applied))
            .await
    }

    /// Waits until `is_applied` accepts, for each running broker, its value of [`STATE`] in the topic `name`. The
    /// argument is `None` if the broker lacks the topic.
    async fn await_brokers(
        &self,
        name: &str,
        is_applied: impl Fn(Option<Option<&str>>) -> bool,
    ) -> Result<()> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let mut late = None;
            for broker in self.admin.brokers().await.context("list the brokers")? {
                match self.state_at(broker.id, name).await {
                    Ok(found) if is_applied(found.as_ref().map(Option::as_deref)) => {}
                    Ok(_) => late = Some((broker.id, String::new())),
                    Err(error) => late = Some((broker.id, format!(" {error}"))),
                }
            }
            let Some((broker, cause)) = late else {
                return Ok(());
            };
            require(Instant::now() < deadline, || {
                format!("Broker {broker} has not applied the change of {name}.{cause}")
            })?;
            sleep(PAUSE).await;
        }
    }

    async fn state_at(
        &self,
        broker: i32,
        name: &str,
    ) -> std::result::Result<Option<Option<String>>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: ConfigResource::TOPIC,
                resource_name: name.into(),
                configuration_keys: Some(vec![STATE.into()]),
                ..DescribeConfigsResource::default()
            }],
            ..DescribeConfigsRequest::default()
        };
        let connection = self.admin.cluster().node(broker).await?;
        let reply = connection.call(&request).await?;
        let results = reply.decode(DescribeConfigsResponse::decode)?.results;
        let result = results.first().ok_or(ClientError::Disconnected)?;
        if result.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            return Ok(None);
        }
        ClientError::check(result.error_code, result.error_message.as_deref())?;
        let value = result.configs.first().and_then(|it| it.value.as_deref());
        Ok(Some(value.map(str::to_owned)))
    }

    /// A work topic. Only the appends of a restore can write to it, and they are synced.
    pub(super) fn work_topic(&self, name: &str, partitions: u32, replicas: usize) -> NewTopic {
        NewTopic::new(name)
            .partitions(partitions.saturate())
            .replication_factor(replicas.saturate())
            .config(STATE, Role::WorkFor(&self.names.topic).to_string())
            .config(RESTORE_IN_PROGRESS, "true")
            .config("ottla.acks.all.sync", "true")
            .config("unclean.leader.election.enable", "false")
    }

    /// Creates a work topic unless it exists, and waits until all running brokers have it.
    pub(super) async fn create(&self, name: &Arc<str>, new: NewTopic) -> Result<Topic> {
        let action = format!("create the topic {name}");
        let results = self.admin.create_topics(&[new]).await.context(&action)?;
        for created in results {
            unless(ErrorCode::TOPIC_ALREADY_EXISTS, created.result).context(&action)?;
        }
        self.await_brokers(name, |found| found.is_some()).await?;
        self.require_own(name).await?;
        let topic = self.look_up(name).await?;
        topic.ok_or_else(|| Failure::new(format!("The topic {name} was deleted at once.")))
    }

    async fn require_own(&self, name: &str) -> Result<()> {
        let topic = &self.names.topic;
        let settings = self.settings(name).await?;
        require(settings.role() == Some(Role::WorkFor(topic)), || {
            format!(
                "The repartition of {topic} needs the name {name}, but has not created the topic with that name. Delete that topic."
            )
        })
    }

    /// Deletes a work topic, and waits until no running broker has it. The request has its name, since another run may
    /// have swapped in the copy with this id.
    pub(super) async fn delete(&self, topic: &Topic) -> Result<()> {
        let (name, action) = (&topic.name, format!("delete the topic {}", topic.name));
        require(
            self.look_up(name)
                .await?
                .is_some_and(|it| it.id == topic.id),
            || format!("Another run of the command has removed the topic {name}."),
        )?;
        self.require_own(name).await?;
        let results = self.admin.delete_topics(&[name.to_string()]).await;
        for deleted in results.context(&action)? {
            unless(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, deleted.result).context(&action)?;
        }
        self.await_brokers(name, |found| found.is_none()).await
    }

    /// Erases the work topic `name` for good. Returns whether it existed.
    pub(super) async fn erase(&self, name: &Arc<str>) -> Result<bool> {
        let Some(topic) = self.look_up(name).await? else {
            return Ok(false);
        };
        self.delete(&topic).await?;
        self.purge(topic.id).await.map(|()| true)
    }

    /// The controller refuses the purge of a copy that has been swapped in.
    pub(super) async fn purge(&self, id: TopicId) -> Result<()> {
        let purged = self.admin.change_deleted_topic(id, Action::Purge).await;
        purged.map(drop).context("purge a work topic")
    }
}

/// Accepts the error that a request gets if its first attempt has taken effect.
fn unless(
    code: ErrorCode,
    result: std::result::Result<(), ClientError>,
) -> std::result::Result<(), ClientError> {
    result.or_else(|error| match error.code() == Some(code) {
        true => Ok(()),
        false => Err(error),
    })
}
