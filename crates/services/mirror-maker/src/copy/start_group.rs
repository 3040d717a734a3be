//! `ottla.start.group`: the offsets of a group on the source, for partitions without a stored position.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError, TopicPartition};

use crate::config::Flow;

/// The committed offsets of the flow's start group. Empty if it has no such group.
pub(super) async fn offsets(flow: &Flow) -> Result<BTreeMap<TopicPartition, i64>, ClientError> {
    let mut offsets = BTreeMap::new();
    let Some(group) = &flow.start_group else {
        return Ok(offsets);
    };
    // The consumer's principal is the one that may read the old MirrorMaker's group.
    let admin = Admin::new(flow.source.consumer.connector.clone());
    for committed in admin
        .group_offsets(std::slice::from_ref(group))
        .await
        .into_values()
    {
        let committed = committed?.into_iter().filter(|(_, it)| it.offset >= 0);
        offsets.extend(committed.map(|(partition, it)| (partition, it.offset)));
    }
    if offsets.is_empty() {
        tracing::warn!(
            "[{flow}] The group {group} of ottla.start.group has no offsets on {}, so auto.offset.reset applies",
            flow.source.name
        );
    }
    Ok(offsets)
}
