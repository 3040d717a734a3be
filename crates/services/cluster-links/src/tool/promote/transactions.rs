//! Names the source's open transactions, for which a promote would wait.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, ClusterMetadata, Isolation, OffsetSpec, TopicPartition,
    admin::transactions::TransactionFilter,
};
use ottla_types::text::{Escaped, duration};

use super::Promotion;
use crate::{Context as _, Failure, Tool, tool::glance};

/// The most transactions that a plan lists.
const SHOWN: usize = 10;

/// An open transaction in one partition. The fields order those that have been idle longest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Open {
    /// The timestamp of its last record, and its producer id; `None` if the source does not tell them.
    producer: Option<(i64, i64)>,
    partition: TopicPartition,
    offset: i64,
}

async fn find(source: &Admin, partitions: &[TopicPartition]) -> Result<Vec<Open>, Failure> {
    let ends = async |isolation| {
        let ends = source.list_offsets(partitions, OffsetSpec::Latest, isolation);
        ends.await
            .context_at(source, "read the ends of the source's topics")
    };
    let all = ends(Isolation::ReadUncommitted).await?;
    let mut stable = ends(Isolation::ReadCommitted).await?;
    stable.retain(|partition, offset| all.get(partition) > Some(offset));
    let blocked = Vec::from_iter(stable.keys().cloned());
    let (mut described, mut found) = (source.describe_producers(&blocked, None).await, Vec::new());
    for (partition, offset) in stable {
        match described.remove(&partition) {
            Some(Ok(producers)) => found.extend(producers.iter().filter_map(|it| {
                Some(Open {
                    producer: Some((it.last_timestamp_ms, it.producer_id)),
                    partition: partition.clone(),
                    offset: it.transaction_start_offset?,
                })
            })),
            _ => found.push(Open {
                producer: None,
                partition,
                offset,
            }),
        }
    }
    found.sort();
    Ok(found)
}

impl Tool<'_> {
    pub(super) async fn show_open_transactions(
        &self,
        promotion: &Promotion<'_>,
        there: &ClusterMetadata,
    ) {
        let topics = there
            .topics
            .iter()
            .filter(|it| promotion.topics.contains_key(it.0));
        let partitions = Vec::from_iter(topics.flat_map(|(name, topic)| {
            (topic.partitions.iter()).map(|it| TopicPartition::new(Arc::clone(name), it.index))
        }));
        let source = &promotion.source;
        let all = match glance(find(source, &partitions)).await {
            Ok(all) if all.is_empty() => return,
            Ok(all) => all,
            Err(failure) => {
                return self.say(format_args!(
                    "Note: It is unknown whether the source has open transactions. {failure}"
                ));
            }
        };
        let (shown, more) = all.split_at(all.len().min(SHOWN));
        let mut filter = TransactionFilter::default();
        filter.producer_ids = shown.iter().filter_map(|it| Some(it.producer?.1)).collect();
        // The link's user needs no right on transactional ids. Without one, the plan names the producer id.
        let listed = glance(async { source.list_transactions(&filter).await.at(source) });
        let listed = listed.await.into_iter().flatten();
        let ids = BTreeMap::from_iter(listed.map(|it| (it.producer_id, it.transactional_id)));
        self.say("The source has open transactions. The promote waits for them, and refuses if one outlasts --timeout:");
        for Open {
            producer,
            partition,
            offset,
        } in shown
        {
            let details = producer.map(|(time, id)| {
                let age = duration((self.clock)().saturating_sub(time).max(0));
                let name = ids.get(&id).map_or_else(
                    || format!("producer {id}"),
                    |it| format!("transactional id {}", Escaped(it)),
                );
                format!(", {name}, last record {age} old")
            });
            self.say(format_args!(
                "  {partition} from offset {offset}{}",
                details.unwrap_or_default()
            ));
        }
        if !more.is_empty() {
            self.say(format_args!("  and {} more", more.len()));
        }
    }
}
