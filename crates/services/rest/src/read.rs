//! Reading: the parts that ranges, event streams and consumer instances share.

mod event_id;
pub(crate) mod events;
mod feed;
mod page;
pub(crate) mod range;
mod render;

use std::time::Duration;

use axum::http::HeaderName;
pub(crate) use feed::Feed;
use ottla_client::{ConsumerConfig, Isolation};
pub(crate) use page::Page;
pub(crate) use range::Fetchers;
pub(crate) use render::Renderer;
use serde::Deserialize;

/// The header with the offset at which the next range begins.
const NEXT_OFFSET: HeaderName = HeaderName::from_static("ottla-next-offset");
/// The header with the id of the topic that a range is from.
const TOPIC_ID: HeaderName = HeaderName::from_static("ottla-topic-id");
/// The names of those headers, for CORS.
pub(crate) const HEADERS: &str = "ottla-next-offset, ottla-topic-id";
/// The time for which a read waits for records, unless it names another.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest wait. It is below the time after which the server closes a silent connection.
const MAX_TIMEOUT: Duration = Duration::from_secs(60);
/// The size of a fetch from one broker, unless its first batch is larger.
const FETCH_BYTES: i32 = 1 << 20;

/// The values of `isolation.level`.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum IsolationLevel {
    ReadUncommitted,
    #[default]
    ReadCommitted,
}

/// The settings that all readers have.
pub(crate) fn consumer_config(isolation: IsolationLevel) -> ConsumerConfig {
    ConsumerConfig {
        isolation: match isolation {
            IsolationLevel::ReadUncommitted => Isolation::ReadUncommitted,
            IsolationLevel::ReadCommitted => Isolation::ReadCommitted,
        },
        auto_commit: None,
        fetch_max_bytes: FETCH_BYTES,
        max_partition_fetch_bytes: FETCH_BYTES,
        allow_auto_create: false,
        ..ConsumerConfig::default()
    }
}

/// The wait for a number of milliseconds in a request. A negative number stands for the default.
pub(crate) fn timeout(millis: Option<i64>, default: Duration) -> Duration {
    let millis = millis.and_then(|it| u64::try_from(it).ok());
    millis
        .map_or(default, Duration::from_millis)
        .min(MAX_TIMEOUT)
}
