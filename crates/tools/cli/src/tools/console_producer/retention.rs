//! Refuses records whose timestamps are so old that the topic's retention would delete them at once.

use std::{cell::Cell, collections::BTreeMap};

use ottla_client::{Admin, ClientError, ConfigResource, ErrorCode, NewTopic};
use ottla_types::text::{Quoted, shell_word, utc};

use super::settings::Settings;
use crate::{io::Sink, java::exception::Exception, print::log::now_ms};

/// The age up to which a record counts as new, so that the topic's settings are not read.
const NEW_MS: i64 = 60_000;
/// The default of `retention.ms`, 7 days. It is assumed for a topic whose settings the user may not read.
const DEFAULT_MS: i64 = 7 * 24 * 3_600_000;

/// The age in milliseconds above which a topic deletes a record.
#[derive(Clone, Copy)]
enum Limit {
    Of(i64),
    /// The limit of a missing topic, once it is created.
    OfNewTopic(i64),
    Unknown,
}

/// The topic's limit; `None` until it is looked up.
#[derive(Default)]
pub(super) struct Retention(Cell<Option<Limit>>);

impl Retention {
    /// Fails if a record with `timestamp` has expired. `line` has the timestamp, unless `--timestamp` does.
    pub(super) async fn check(
        &self,
        timestamp: Option<i64>,
        line: Option<u64>,
        settings: &Settings,
        err: &Sink,
    ) -> Result<(), Exception> {
        // Brokers judge a record without a timestamp by the time of its file.
        let Some(timestamp) = timestamp.filter(|it| *it >= 0) else {
            return Ok(());
        };
        let age = now_ms().saturating_sub(timestamp);
        if age <= NEW_MS {
            return Ok(());
        }
        let (topic, word) = (Quoted(&settings.topic), || shell_word(&settings.topic));
        let is_first = self.0.get().is_none();
        let limit = match self.0.get() {
            Some(limit) => limit,
            None => Box::pin(look_up(settings)).await?,
        };
        self.0.set(Some(limit));
        let reason = match limit {
            Limit::Of(millis) if age > millis => format!(
                "{topic} would delete such a record at once (retention.ms={millis}). Raise its retention first, for example with `ottla topics set {} retention.ms=-1`.",
                word()
            ),
            Limit::OfNewTopic(millis) if age > millis => format!(
                "a new topic would delete such a record at once (retention.ms={millis}). Create it with a longer retention, for example with `ottla topics create {} --config retention.ms=-1`.",
                word()
            ),
            Limit::Unknown if age > DEFAULT_MS => format!(
                "the default retention of 7 days would delete such a record at once. To check the retention.ms of {topic}, you need DescribeConfigs on the topic."
            ),
            Limit::Unknown if is_first => {
                err.line(format_args!(
                    "warning: Without DescribeConfigs on {topic}, its retention.ms is taken to be the default of 7 days."
                ));
                return Ok(());
            }
            _ => return Ok(()),
        };
        let source = line.map_or_else(|| "--timestamp".to_owned(), |line| format!("Line {line}"));
        let time = utc(timestamp);
        Err(Exception::kafka(format!(
            "{source} has the time {time}, and {reason}"
        )))
    }
}

async fn look_up(settings: &Settings) -> Result<Limit, ClientError> {
    let admin = Admin::new(settings.client.clone());
    let topic = [ConfigResource::topic(settings.topic.as_str())];
    let found = match admin.describe_configs(&topic).await {
        Ok(described) => {
            let entries = described.into_iter().flat_map(|(_, entries)| entries);
            let configs = entries.filter_map(|it| Some((it.name, it.value?)));
            Ok(Limit::Of(max_age(&configs.collect())))
        }
        Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
            let validated = admin.validate_topic(&NewTopic::new(&settings.topic)).await;
            validated
                .map(|it| it.map_or(Limit::Unknown, |it| Limit::OfNewTopic(max_age(&it.configs))))
        }
        Err(error) => Err(error),
    };
    match found {
        Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            Ok(Limit::Unknown)
        }
        found => found,
    }
}

/// The age of a producer's timestamp at which a topic with `configs` deletes a record; `i64::MAX` if there is none.
fn max_age(configs: &BTreeMap<String, String>) -> i64 {
    let value = |name: &str| configs.get(name).map(String::as_str);
    let expires = value("cleanup.policy").is_some_and(|it| it.contains("delete"))
        && value("message.timestamp.type") != Some("LogAppendTime");
    let limit = value("retention.ms").and_then(|it| it.parse::<i64>().ok());
    limit.filter(|it| expires && *it >= 0).unwrap_or(i64::MAX)
}
