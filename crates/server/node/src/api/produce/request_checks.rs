//! Checks of a produce request, other than those that each partition makes.

use std::collections::BTreeMap;

use ottla_protocol::messages::{ProduceRequest, produce_request::TopicProduceData};
use ottla_types::ErrorCode;

use super::bytes_of;
use crate::{
    admission::Access,
    partitions::{FirstBatch, ProduceRefusal, first_batch},
};

/// Checks the batch headers, and the right to use the transactional id.
pub(super) fn check(
    request: &ProduceRequest<'_>,
    access: Access<'_>,
) -> Result<(), ProduceRefusal> {
    let all = request.topic_data.iter().flat_map(|t| &t.partition_data);
    for data in all {
        let first = first_batch(bytes_of(data))?;
        if first == FirstBatch::Transactional {
            // As in Apache Kafka, later batches are not checked here.
            return match &request.transactional_id {
                Some(id) => {
                    let admitted = access.transactional_id(id);
                    admitted.map(drop).map_err(ProduceRefusal::bare)
                }
                None => Err(ProduceRefusal::bare(
                    ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                )),
            };
        }
    }
    Ok(())
}

/// Removes topics without partitions. If a partition is named several times, keeps only its last records.
pub(super) fn keep_last(topics: &mut Vec<TopicProduceData<'_>>) {
    topics.retain(|topic| !topic.partition_data.is_empty());
    if names_each_once(topics) {
        return;
    }
    let mut last = BTreeMap::new();
    for topic in topics.drain(..) {
        let (_, partitions) = last
            .entry((topic.name.clone(), topic.topic_id))
            .or_insert_with(|| (topic.clone(), BTreeMap::new()));
        let named = topic.partition_data.into_iter();
        partitions.extend(named.map(|data| (data.index, data)));
    }
    topics.extend(last.into_values().map(|(topic, partitions)| {
        let partition_data = partitions.into_values().collect();
        TopicProduceData {
            partition_data,
            ..topic
        }
    }));
}

fn names_each_once(topics: &[TopicProduceData<'_>]) -> bool {
    if let [topic] = topics
        && let [_] = *topic.partition_data
    {
        return true;
    }
    let mut named: Vec<_> = topics
        .iter()
        .flat_map(|topic| {
            let indices = topic.partition_data.iter().map(|data| data.index);
            indices.map(|index| (topic.topic_id, &*topic.name, index))
        })
        .collect();
    named.sort_unstable();
    named.is_sorted_by(|before, after| before < after)
}
