//! The offsets at which `--until-end` stops.
//!
//! A partition is finished when the consumer's position has reached its end. The records cannot show that, since the
//! last offsets may belong to transaction markers, or to records that were aborted or compacted away.
//!
//! The ends are the high watermarks, so the tool waits for open transactions. Committed records may lie behind them.

use std::collections::BTreeMap;

use ottla_client::{
    Admin, Consumer, ConsumerConfig, Isolation, OffsetSpec, Subscription, TopicPartition,
};
use ottla_types::text::Quoted;

use super::{selected::Offsets, settings::Topics};
use crate::{
    java::exception::Exception,
    shared::{
        selection::{Partitions, unknown},
        subscription::pattern_subscription,
        waiting::PAGE,
    },
};

/// The partitions that are not finished, with the end offsets that they had at the start.
pub(super) struct Ends {
    admin: Admin,
    /// Whether a group assigns the partitions, so that other members may read some of them.
    is_member: bool,
    pending: BTreeMap<TopicPartition, i64>,
}

impl Ends {
    /// `limits` are ends that were found earlier. No end lies beyond them.
    pub(super) async fn look_up(
        admin: Admin,
        config: &ConsumerConfig,
        topics: &Topics,
        limits: Option<Offsets>,
    ) -> Result<Self, Exception> {
        let partitions = partitions(&admin, topics, config.exclude_internal).await?;
        let list = |spec| admin.list_offsets(&partitions, spec, Isolation::ReadUncommitted);
        let mut pending = list(OffsetSpec::Latest).await?;
        for (partition, end) in &mut pending {
            let limit = limits
                .as_ref()
                .map(|it| it.get(partition).copied().unwrap_or(0));
            *end = limit.map_or(*end, |it| it.min(*end));
        }
        let starts = list(OffsetSpec::Earliest).await?;
        pending.retain(|partition, end| starts.get(partition).is_none_or(|start| *start < *end));
        Ok(Self {
            admin,
            is_member: config.group_id.is_some() && !matches!(topics, Topics::Partition(..)),
            pending,
        })
    }

    /// The offset before which the records of `partition` are printed. It is 0 for a finished partition.
    pub(super) fn of(&self, partition: &TopicPartition) -> i64 {
        self.pending.get(partition).copied().unwrap_or(0)
    }

    /// Drops the partitions that `consumer` has finished, and returns whether any are left. A consumer that is no
    /// member of a group is assigned exactly those.
    pub(super) fn advance(&mut self, consumer: &mut Consumer) -> bool {
        self.pending
            .retain(|partition, end| consumer.position(partition).is_none_or(|at| at < *end));
        let has_more = !self.pending.is_empty();
        if has_more && !self.is_member && !consumer.assignment().eq(self.pending.keys()) {
            consumer.assign(self.pending.keys().cloned());
        }
        has_more
    }

    /// Finds out why no records arrive. It drops the partitions that other members have finished, and fails if an end
    /// can no longer be reached.
    pub(super) async fn review(&mut self, consumer: &Consumer) -> Result<(), Exception> {
        let partitions = Vec::from_iter(self.pending.keys().cloned());
        let now =
            (self.admin).list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted);
        if let Some((partition, end)) = first_lower(&now.await?, &self.pending) {
            return Err(Exception::kafka(format!(
                "The end of {partition} has moved back to offset {end}. The partition was truncated, or its topic was created again."
            )));
        }
        if self.is_member {
            let committed = consumer.committed(&partitions).await?;
            self.pending.retain(|partition, end| {
                committed.get(partition).is_none_or(|it| it.offset < *end)
            });
        }
        Ok(())
    }
}

/// The first partition whose offset in `offsets` is lower than in `others`, with that offset.
fn first_lower(
    offsets: &BTreeMap<TopicPartition, i64>,
    others: &BTreeMap<TopicPartition, i64>,
) -> Option<(TopicPartition, i64)> {
    offsets.iter().find_map(|(partition, offset)| {
        (offset < others.get(partition)?).then(|| (partition.clone(), *offset))
    })
}

/// The partitions of `topics`. Fails if there are none.
pub(super) async fn partitions(
    admin: &Admin,
    topics: &Topics,
    exclude_internal: bool,
) -> Result<Vec<TopicPartition>, Exception> {
    let pattern = match topics {
        Topics::Named(name) => return Partitions::default().look_up(admin, name).await,
        Topics::Partition(name, index, _) => {
            let only = *index..=*index;
            return Partitions(vec![only]).look_up(admin, name).await;
        }
        Topics::Selected(it) => return it.partitions.look_up(admin, &it.topic).await,
        Topics::Matching(pattern) => pattern,
    };
    let subscription = pattern_subscription(pattern)?;
    let mut all = admin.list_topics().await?;
    all.retain(|it| {
        matches!(&subscription, Subscription::Matching(accepts) if accepts(&it.name))
            && !(it.is_internal && exclude_internal)
    });
    if all.is_empty() {
        return Err(unknown(&format!("No topic matches {}.", Quoted(pattern))));
    }
    let names = Vec::from_iter(all.into_iter().map(|it| it.name));
    let mut partitions = Vec::new();
    for topic in admin.describe_topics(&names, PAGE).await? {
        let topic = topic?;
        let indexes = topic.partitions.iter().map(|it| it.index);
        partitions.extend(indexes.map(|index| TopicPartition::new(topic.name.as_str(), index)));
    }
    Ok(partitions)
}
