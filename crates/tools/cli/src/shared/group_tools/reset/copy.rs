//! `--from-group`: the offsets of another group as the target of a reset.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    TopicPartition,
    admin::groups::{GroupKind, PlannedOffset},
};
use ottla_types::text::Quoted;

use crate::{
    java::exception::Exception,
    shared::group_tools::session::{Failure, Session, executed},
};

/// The offsets of `source`: in the partitions of `scope` if the command names topics, and otherwise in all its topics. Where it has
/// none, the copy gets none either. A share group cannot lose an offset, so these partitions are left out for that `kind`.
pub(super) async fn offsets(
    session: &Session<'_>,
    kind: GroupKind,
    source: &str,
    scope: &[TopicPartition],
) -> Result<BTreeMap<TopicPartition, i64>, Failure> {
    let (admin, name) = (&session.admin, Quoted(source));
    let mut committed = BTreeMap::new();
    for offsets in admin
        .group_offsets(&[source.to_owned()])
        .await
        .into_values()
    {
        let offsets = offsets.map_err(executed)?.into_iter();
        committed.extend(offsets.map(|(partition, it)| (partition, it.offset)));
    }
    let partitions = if session.has("topic") || session.has("input-topic") {
        scope.to_vec()
    } else {
        if admin.has_hidden_topics(source).await.map_err(executed)? {
            return Err(super::hidden_topics(source));
        }
        let topics = BTreeSet::from_iter(committed.keys().map(|it| it.topic.to_string()));
        let found = admin.partitions_by_topic(&Vec::from_iter(topics)).await;
        // Planning reports the topics that cannot be found.
        let all = found.map_err(executed)?.into_values().flatten().flatten();
        all.chain(committed.keys().cloned()).collect()
    };
    let partitions = super::selected(session, partitions)?;
    if !partitions.iter().any(|it| committed.contains_key(it)) {
        return Err(Failure::Terse(Exception::illegal_argument(format!(
            "The group {name} has no offsets to copy. Check its name and its topics."
        ))));
    }
    let absent = (kind != GroupKind::Share).then_some(PlannedOffset::NONE);
    let offset = |it: TopicPartition| Some((it.clone(), committed.get(&it).copied().or(absent)?));
    Ok(partitions.into_iter().filter_map(offset).collect())
}
