//! Checks of the source: its brokers, the rights of the link's user, and what those rights hide.

use std::sync::Arc;

use futures_util::future::join_all;
use ottla_client::{
    Admin, BrokerNode, ClientError, ClusterMetadata, ConfigResource, Connection,
    admin::{acls::AclOperation, groups::GroupListing},
    protocol::{
        ApiKey,
        messages::{
            DescribeClusterRequest, DescribeClusterResponse, MetadataRequest, MetadataResponse,
        },
    },
};
use ottla_config::patterns::Patterns;
use ottla_types::{system_topics::OFFSETS_TOPIC, text::Quoted};
use tokio::time::{Instant, timeout};

use crate::{Context as _, Failure, Remark, Settings, Subject};

/// The first version of Metadata with topic ids (Kafka 2.8).
const WITH_TOPIC_IDS: i16 = 10;
/// A `delete.retention.ms` below this may be shorter than the first copy, or than an outage.
const SHORT_DELETE_RETENTION_MS: i64 = 3_600_000;

/// The operations that the link's user may use on a resource (KIP-430).
#[derive(Clone, Copy, Debug)]
pub(super) struct Rights(i32);

impl Rights {
    /// The protocol's value for an answer that is left out.
    const UNKNOWN: i32 = i32::MIN;

    /// `None` if the source does not say.
    pub(super) fn allow(self, operation: AclOperation) -> Option<bool> {
        (self.0 != Self::UNKNOWN).then_some(self.0 & (1 << operation.0) != 0)
    }

    pub(super) async fn on_cluster(source: &Admin) -> Result<Self, ClientError> {
        let connection = connection(source).await?;
        if connection.version_of(ApiKey::DESCRIBE_CLUSTER).is_err() {
            return Ok(Self(Self::UNKNOWN));
        }
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..DescribeClusterRequest::default()
        };
        let reply = connection.call(&request).await?;
        let response = reply.decode(DescribeClusterResponse::decode)?;
        Ok(Self(response.cluster_authorized_operations))
    }
}

pub(super) async fn connection(source: &Admin) -> Result<Arc<Connection>, ClientError> {
    let deadline = Instant::now() + source.cluster().config().api_timeout;
    source.cluster().any(deadline, "describeCluster").await
}

/// The source's newest version of Metadata, which shows the age of its release.
pub(super) async fn metadata_version(source: &Admin) -> Result<i16, ClientError> {
    connection(source).await?.version_of(ApiKey::METADATA)
}

/// Refuses a source without topic ids.
pub(super) async fn check_release(
    source: &Admin,
    metadata: &ClusterMetadata,
) -> Result<(), Failure> {
    let version = metadata_version(source)
        .await
        .context_at(source, "reach the source")?;
    let mut topics = metadata
        .topics
        .values()
        .filter(|it| it.error.is_none())
        .peekable();
    if version < WITH_TOPIC_IDS || topics.peek().is_some() && topics.all(|it| it.id.is_zero()) {
        return Err(Failure::new(
            "The source has no topic ids, so a link could not tell a recreated topic from the original. It needs Kafka 2.8 or \
             later, also in inter.broker.protocol.version. Upgrade it, or copy it with `ottla mirror-maker`, which translates offsets.",
        ));
    }
    Ok(())
}

/// Connects to each advertised address, and returns a problem for each that cannot be reached. Fails if one leads to another
/// cluster, since any later answer could come from there.
pub(super) async fn check_brokers(
    source: &Admin,
    metadata: &ClusterMetadata,
) -> Result<Vec<Remark>, Failure> {
    let cluster_at = async |broker: &BrokerNode| {
        let port = u16::try_from(broker.port).unwrap_or_default();
        let connection = source.cluster().connector().reach(&broker.host, port).await;
        let connection = connection.map_err(|it| Failure::new(it.to_string()))?;
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            ..MetadataRequest::default()
        };
        let reply = connection.call(&request).await.map_err(Failure::of)?;
        let id = reply
            .decode(MetadataResponse::decode)
            .map_err(Failure::of)?
            .cluster_id;
        Ok::<_, Failure>(id.map(|it| it.to_string()))
    };
    let (brokers, limit) = (
        metadata.brokers.values(),
        source.cluster().config().api_timeout,
    );
    let answers = join_all(brokers.clone().map(|it| timeout(limit, cluster_at(it)))).await;
    let mut problems = Vec::new();
    for (BrokerNode { id, host, port, .. }, answer) in brokers.zip(answers) {
        let start = match host.contains(':') {
            true => format!("The source's broker {id} advertises [{host}]:{port}"),
            false => format!("The source's broker {id} advertises {host}:{port}"),
        };
        let reason = match answer {
            Ok(Ok(found)) if found == metadata.cluster_id => continue,
            Ok(Ok(found)) => {
                return Err(Failure::new(format!(
                    "{start}, but from here that address leads to another cluster, {}. Correct its advertised.listeners.",
                    found.as_deref().unwrap_or("which has no id")
                )));
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => "It does not answer.".to_owned(),
        };
        let text = format!(
            "{start}, which this cluster cannot reach. Check its advertised.listeners and the network. {reason}"
        );
        problems.push(Remark::problem(Subject::Link, text));
    }
    Ok(problems)
}

/// Finds the selected topics whose copy would fail or stay empty.
pub(super) async fn check_topics(
    source: &Admin,
    selects: impl Fn(&str) -> bool,
) -> Result<Vec<Remark>, ClientError> {
    const KEYS: [&str; 2] = ["cleanup.policy", "delete.retention.ms"];
    let request = MetadataRequest {
        topics: None,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let reply = connection(source).await?.call(&request).await?;
    let (mut remarks, mut resources) = (Vec::new(), Vec::new());
    for topic in reply.decode(MetadataResponse::decode)?.topics {
        let Some(name) = topic.name.as_deref().filter(|it| selects(it)) else {
            continue;
        };
        resources.push(ConfigResource::topic(name));
        if Rights(topic.topic_authorized_operations).allow(AclOperation::READ) == Some(false) {
            let text = format!(
                "The records of {name} cannot be copied: the user needs Read on the topic."
            );
            remarks.push(Remark::problem(Subject::Topic(name.to_owned()), text));
        }
    }
    let described = source.describe_config_keys(&resources, &KEYS).await;
    for (ConfigResource { name, .. }, entries) in resources.into_iter().zip(described) {
        let entries = entries.unwrap_or_else(|error| {
            remarks.push(super::topics::without_settings(&name, &error));
            Vec::new()
        });
        let [policy, retention] =
            KEYS.map(|key| entries.iter().find(|it| it.name == key)?.value.as_deref());
        if policy.is_some_and(|it| it.contains("compact"))
            && let Some(millis) = retention.and_then(|it| it.parse::<i64>().ok())
            && millis < SHORT_DELETE_RETENTION_MS
        {
            let text = format!(
                "The topic {name} is compacted with delete.retention.ms={millis}. A copy that is behind for longer may miss \
                 deletions, and fails. Raise that setting at the source, or use --recover --accept-loss when that happens."
            );
            remarks.push(Remark::note(Subject::Topic(name), text));
        }
    }
    Ok(remarks)
}

/// The name, if the pattern is meant as a single one.
fn literal(pattern: &str) -> Option<String> {
    let name = pattern.replace("\\.", ".");
    name.chars()
        .all(|it| it.is_alphanumeric() || "._-".contains(it))
        .then_some(name)
}

/// A finding for each of the patterns that matches none of `names`. `kind` is `topic` or `group`.
fn unmatched(
    kind: &str,
    patterns: &Patterns,
    names: &[&str],
    subject: fn(String) -> Subject,
) -> Vec<Remark> {
    let is_unused = |item: &&String| {
        // An item that is no pattern alone is a part of one with a comma.
        *item != ".*"
            && !names.contains(&item.as_str())
            && Patterns::parse(item).is_ok_and(|it| !names.iter().any(|name| it.matches(name)))
    };
    let remarks = patterns.items.iter().filter(is_unused).map(|item| {
        let text = format!(
            "{kind}s.include has {}, but the source shows no such {kind}. Check the spelling, and the rights of the link's user.",
            Quoted(item)
        );
        Remark::blind_spot(subject(literal(item).unwrap_or_else(|| item.clone())), text)
    });
    remarks.collect()
}

/// The included topics that the source does not show.
pub(super) fn unseen_topics(settings: &Settings, metadata: &ClusterMetadata) -> Vec<Remark> {
    let names = Vec::from_iter(metadata.topics.keys().map(|it| &**it));
    unmatched("topic", &settings.topics.include, &names, Subject::Topic)
}

/// The reasons why `listed` may lack selected groups. The source leaves out hidden groups without an error.
pub(super) fn unseen_groups(
    settings: &Settings,
    metadata: &ClusterMetadata,
    rights: Rights,
    listed: &[GroupListing],
) -> Vec<Remark> {
    let (include, names) = (
        &settings.groups.include,
        Vec::from_iter(listed.iter().map(|it| &*it.id)),
    );
    let mut remarks = unmatched("group", include, &names, Subject::Group);
    if remarks.is_empty() && include.items.iter().all(|it| literal(it).is_some()) {
        return remarks;
    }
    let (is_problem, text) = match rights.allow(AclOperation::DESCRIBE) {
        Some(false) if listed.is_empty() => (
            true,
            "The link sees no group, so consumers would have no offsets after a switch. At the source, the user needs Describe on \
             the cluster and on the groups. If no group is to move, set an empty groups.include.",
        ),
        Some(false) => (
            false,
            "The link sees only the groups that its user may describe. To notice others, the user needs Describe on the cluster.",
        ),
        None => (
            false,
            "The source does not say whether the link's user may list all groups.",
        ),
        Some(true) if !listed.is_empty() && !metadata.topics.contains_key(OFFSETS_TOPIC) => (
            false,
            "The link would not notice the groups of an offline coordinator: the user needs Describe on __consumer_offsets.",
        ),
        Some(true) => return remarks,
    };
    remarks.push(Remark {
        is_problem,
        ..Remark::blind_spot(Subject::Link, text)
    });
    remarks
}
