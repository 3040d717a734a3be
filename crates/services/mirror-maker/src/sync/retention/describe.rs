//! Reads the retention settings of topics. It asks every broker, because each describes a topic with its own defaults.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ConfigResource, ErrorCode,
    protocol::messages::{
        DescribeConfigsRequest, DescribeConfigsResponse,
        describe_configs_request::DescribeConfigsResource,
        describe_configs_response::DescribeConfigsResourceResult,
    },
};
use ottla_types::delivery::{Delays, MAX_DELAY, TARGET};

use super::limits::{self, Comparison, Limits, RETENTION_MS};
use crate::sync::{Shared, settings::TOPIC_SOURCE};

/// A topic whose settings cannot be read.
#[derive(Debug)]
pub(in crate::sync) struct Unreadable {
    pub(super) is_denied: bool,
    pub(in crate::sync) text: String,
}

/// The result of [`compare`].
pub(in crate::sync) struct Compared {
    pub(in crate::sync) topics: Vec<Result<Comparison, Unreadable>>,
    /// Whether all brokers have answered. An unreachable broker must not hold up the copying of all topics.
    pub(super) is_complete: bool,
}

/// Compares topics with their copies. `topics` has the names on the source and on the target.
pub(in crate::sync) async fn compare(shared: &Shared, topics: &[(&str, &str)]) -> Compared {
    let flow = &shared.context.flow;
    let (names, remotes): (Vec<_>, Vec<_>) = topics.iter().copied().unzip();
    let (sources, targets) = tokio::join!(
        Answers::ask(&shared.source, &names, Values::Effective),
        Answers::ask(&shared.target, &remotes, Values::Effective)
    );
    let read = |answers: &Answers, topic: &str, cluster: &str| {
        answers.of(topic).map_err(|error| Unreadable {
            is_denied: error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            text: format!(
                "Reading the settings of {topic} on {cluster} failed: {}",
                error.to_string().replace(char::is_control, " ")
            ),
        })
    };
    let topics = topics.iter().map(|(name, remote)| {
        Ok(Comparison {
            sources: read(&sources, name, &flow.source.name)?,
            targets: read(&targets, remote, &flow.target.name)?,
        })
    });
    Compared {
        topics: topics.collect(),
        is_complete: sources.0.iter().chain(&targets.0).all(Result::is_ok),
    }
}

/// The values that a topic without settings has on the target. Empty if they cannot be read.
///
/// The values are read from the positions topic, which inherits them. Reading the brokers' settings would need a right on
/// the cluster.
pub(in crate::sync) async fn target_defaults(shared: &Shared) -> BTreeSet<Limits> {
    let topic = &*shared.context.flow.worker.positions.name;
    let answers = Answers::ask(&shared.target, &[topic], Values::Inherited).await;
    let is_complete = answers.0.iter().all(Result::is_ok);
    answers
        .of(topic)
        .ok()
        .filter(|_| is_complete)
        .unwrap_or_default()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Values {
    Effective,
    /// The values that the topic would have without its own.
    Inherited,
}

/// The answer of one broker, by topic.
type Answer = BTreeMap<String, Result<Limits, ClientError>>;

/// The answers of all brokers of a cluster.
struct Answers(Vec<Result<Answer, ClientError>>);

impl Answers {
    async fn ask(admin: &Admin, topics: &[&str], values: Values) -> Self {
        Self(match admin.describe_partitions(&[]).await {
            Ok(cluster) => {
                let brokers = cluster.brokers.keys();
                join_all(brokers.map(|id| ask_broker(admin, *id, topics, values))).await
            }
            Err(error) => vec![Err(error)],
        })
    }

    /// The distinct limits of `topic` on the brokers that have answered.
    fn of(&self, topic: &str) -> Result<BTreeSet<Limits>, ClientError> {
        let answered = self.0.iter().flatten();
        let limits: BTreeSet<_> = answered
            .filter_map(|answer| answer.get(topic).cloned())
            .collect::<Result<_, _>>()?;
        if limits.is_empty() {
            let error = self
                .0
                .iter()
                .find_map(|answer| answer.as_ref().err().cloned());
            return Err(error.unwrap_or_else(|| ClientError::api(ErrorCode::BROKER_NOT_AVAILABLE)));
        }
        Ok(limits)
    }
}

async fn ask_broker(
    admin: &Admin,
    broker: i32,
    topics: &[&str],
    values: Values,
) -> Result<Answer, ClientError> {
    let resources = topics.iter().map(|topic| DescribeConfigsResource {
        resource_type: ConfigResource::TOPIC,
        resource_name: (*topic).into(),
        configuration_keys: Some(
            limits::keys()
                .chain([TARGET, MAX_DELAY])
                .map(Into::into)
                .collect(),
        ),
        ..DescribeConfigsResource::default()
    });
    let request = DescribeConfigsRequest {
        resources: resources.collect(),
        include_synonyms: values == Values::Inherited,
        ..DescribeConfigsRequest::default()
    };
    let reply = admin.cluster().node(broker).await?.call(&request).await?;
    let response = reply.decode(DescribeConfigsResponse::decode)?;
    let results = response.results.iter().map(|result| {
        let value = |key: &str| {
            let entry = result.configs.iter().find(|entry| entry.name == key)?;
            match values {
                Values::Effective => entry.value.as_deref(),
                Values::Inherited => inherited(entry),
            }
        };
        // The copy of a waiting topic needs only the records that may still wait.
        let needed = Delays::of(value).map(|it| it.copy_retention_ms().to_string());
        let value = |key: &str| {
            needed
                .as_deref()
                .filter(|_| key == RETENTION_MS)
                .or_else(|| value(key))
        };
        let is_inherited = |key: &str| {
            let mut entries = result.configs.iter();
            entries.any(|entry| entry.name == key && entry.config_source != TOPIC_SOURCE)
        };
        let limits = ClientError::check(result.error_code, result.error_message.as_deref());
        (
            result.resource_name.to_string(),
            limits.map(|()| Limits::read(value).inheriting(is_inherited)),
        )
    });
    Ok(results.collect())
}

fn inherited<'a>(entry: &'a DescribeConfigsResourceResult<'_>) -> Option<&'a str> {
    if entry.config_source != TOPIC_SOURCE {
        return entry.value.as_deref();
    }
    // The synonyms of `retention.ms` leave out `log.retention.hours` and `log.retention.minutes`.
    let mut synonyms = entry.synonyms.iter().filter(|_| entry.name != RETENTION_MS);
    synonyms
        .find(|synonym| synonym.source != TOPIC_SOURCE)?
        .value
        .as_deref()
}
