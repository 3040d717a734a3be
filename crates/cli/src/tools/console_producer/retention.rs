//! The warning about loaded records whose timestamps are so old that retention will delete them.

use std::cell::Cell;

use ottla_client::{Admin, ClientError, ConfigResource};
use ottla_types::text::Quoted;

use super::settings::Settings;
use crate::{io::Sink, print::log::now_ms};

/// The age up to which a record counts as new, so that the topic's settings are not read.
const NEW_MS: i64 = 60_000;

/// The age in milliseconds above which a record causes the warning; `None` until it is looked up.
#[derive(Default)]
pub(super) struct Retention(Cell<Option<i64>>);

impl Retention {
    /// Warns if a record with `timestamp` has expired, or if that cannot be checked. It warns at most once.
    pub(super) async fn check(&self, timestamp: i64, settings: &Settings, err: &Sink) {
        let age = now_ms().saturating_sub(timestamp);
        if age <= self.0.get().unwrap_or(NEW_MS) {
            return;
        }
        let topic = Quoted(&settings.topic);
        let text = match Box::pin(limit(settings)).await {
            Ok(limit) if age <= limit => return self.0.set(Some(limit)),
            Ok(limit) => format!(
                "The input has records that are older than the retention of {topic} (retention.ms={limit}), so brokers may delete them at once. To keep them, raise retention.ms before you load them."
            ),
            Err(error) => format!(
                "The records keep their timestamps, and the retention.ms of {topic} could not be checked: {error}"
            ),
        };
        self.0.set(Some(i64::MAX));
        err.line(format_args!("warning: {text}"));
    }
}

/// The age of a producer's timestamp at which the topic deletes a record; `i64::MAX` if there is none.
async fn limit(settings: &Settings) -> Result<i64, ClientError> {
    let admin = Admin::new(settings.client.clone());
    let topic = [ConfigResource::topic(settings.topic.as_str())];
    let described = admin.describe_configs(&topic).await?;
    let value = |name: &str| {
        let mut entries = described.iter().flat_map(|(_, entries)| entries);
        entries.find(|it| it.name == name)?.value.as_deref()
    };
    let expires = value("cleanup.policy").is_some_and(|it| it.contains("delete"))
        && value("message.timestamp.type") != Some("LogAppendTime");
    let limit = value("retention.ms").and_then(|it| it.parse::<i64>().ok());
    Ok(limit.filter(|it| expires && *it >= 0).unwrap_or(i64::MAX))
}
