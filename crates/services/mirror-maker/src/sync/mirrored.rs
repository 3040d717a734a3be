//! The topics that a flow copies, as discovery and the check of their retention publish them.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::Uuid;

/// A record that has less time left on the target counts as expiring at once. By default, brokers look for expired records
/// at this interval.
const MIN_LIFETIME_MS: i64 = 300_000;

/// The topics that are ready to be copied, by their names on the source. Empty until the first discovery.
pub(crate) type MirroredTopics = Arc<BTreeMap<Arc<str>, MirroredTopic>>;

/// A source topic whose remote topic exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MirroredTopic {
    /// Name of the topic on the target.
    pub(crate) remote: Arc<str>,
    /// Id of the remote topic when it was checked. Zero if the target has no topic ids.
    pub(crate) remote_id: Uuid,
    /// Number of partitions that exist on both sides.
    pub(crate) partitions: i32,
    pub(crate) hazard: Option<Hazard>,
}

/// The reason why a remote topic may lose records that its source keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hazard {
    /// The remote topic's `retention.ms`, if only that removes records. Otherwise any record is at risk.
    pub(crate) age_limit_ms: Option<i64>,
    /// The cause and the remedy, in whole sentences.
    pub(crate) explanation: Arc<str>,
}

impl Hazard {
    /// Whether the target may remove a batch with this newest timestamp at once. A batch without timestamps ages from its
    /// arrival.
    pub(crate) fn threatens(&self, max_timestamp: i64, now_ms: i64) -> bool {
        let since = if max_timestamp < 0 {
            now_ms
        } else {
            max_timestamp
        };
        self.age_limit_ms.is_none_or(|limit| {
            since.saturating_add(limit) < now_ms.saturating_add(MIN_LIFETIME_MS)
        })
    }
}
