//! Tells a source topic that `ottla topics repartition` has replaced from one that was deleted and created again.
//!
//! Both have a new id, but a repartitioned topic has the records of its original, which the remote topic already has.

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{ClientError, ConfigResource, ErrorCode, Uuid};
use ottla_types::repartition::{Partitioner, STATE};
use tokio::time::Instant;

use super::{
    Shared,
    lag::impatient,
    position::{self, Position, differ},
    store::Values,
};

/// The repartitioned ones among some source topics.
#[derive(Debug, Default)]
pub(super) struct Repartitioned {
    topics: BTreeSet<Arc<str>>,
    /// The positions of all processes, since a new partition has none of its own.
    stored: Values,
}

impl Repartitioned {
    pub(super) async fn look_up(
        shared: &Shared,
        names: Vec<Arc<str>>,
    ) -> Result<Self, ClientError> {
        let resources = Vec::from_iter(names.iter().map(|it| ConfigResource::topic(&**it)));
        let admin = impatient(&shared.context.flow.source.admin);
        // A broker that has not applied the swap yet describes the original, which has the second key.
        let keys = [Partitioner::SETTING, STATE];
        let described = admin.describe_config_keys(&resources, &keys).await;
        let mut found = Self::default();
        for ((name, resource), entries) in names.into_iter().zip(&resources).zip(described) {
            let entries = match entries {
                // The check of the retention stops such a topic, unless the user has turned it off.
                Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                    continue;
                }
                entries => entries?,
            };
            if entries.iter().any(|it| it.is_set_on(resource)) {
                found.topics.insert(name);
            }
        }
        if !found.topics.is_empty() {
            found.stored = shared.store.read(Instant::now()).await?;
        }
        Ok(found)
    }

    /// Whether the remote topic with the id `target` has records from the original of `topic`, whose id is `source` now.
    pub(super) fn would_repeat(
        &self,
        shared: &Shared,
        topic: &str,
        source: Uuid,
        target: Uuid,
    ) -> bool {
        if !self.topics.contains(topic) {
            return false;
        }
        let flow = &shared.context.flow;
        let prefix = position::key_prefix(&flow.worker.connector_name, flow.source());
        let suffix = position::key_suffix(topic);
        let own = (self.stored.iter()).filter(|(key, _)| {
            key.ends_with(suffix.as_bytes()) && key.starts_with(prefix.as_bytes())
        });
        // The partition of an invalid position reports it.
        own.filter_map(|(_, value)| Position::decode(value).ok()?)
            .any(|it| {
                it.last_copy.is_some()
                    && differ(it.source_id, source)
                    && !differ(it.target_id, target)
            })
    }
}
