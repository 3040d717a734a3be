//! Moves share groups past the records that they have finished, for a promote.
//!
//! The start offset that a source reports trails the group's last acknowledgements. A lag of 0 proves that all records are
//! finished. Any other lag gives only their number, and reading their offsets takes ClusterAction, which a link does not require.

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    Admin, ClientError, ErrorCode, TopicPartition,
    admin::{acls::AclOperation, groups::ShareOffset},
    protocol::messages::{
        FindCoordinatorRequest, FindCoordinatorResponse, ReadShareGroupStateRequest,
        ReadShareGroupStateResponse,
        read_share_group_state_request::{PartitionData, ReadStateData},
    },
};
use ottla_types::{TopicId, text::counted};

use super::{Ranges, Topics};
use crate::{
    Context as _, Failure, Remark, Subject,
    sync::source::{Rights, connection},
};

/// The type of FindCoordinator's keys for share partitions.
const SHARE_KEY: i8 = 2;
/// The delivery states of acknowledged and archived records.
const FINISHED: [i8; 2] = [2, 4];
const CONCURRENT_READS: usize = 100;

/// The first unfinished offset, by group and partition.
pub(super) type Starts = BTreeMap<String, BTreeMap<TopicPartition, i64>>;

/// The starts of the share groups `ids`, with a note for each partition in which records are repeated all the same. `ranges`
/// must have been read before the call.
pub(super) async fn skip(
    source: &Admin,
    ids: &[String],
    (topics, ranges): (&Topics, &Ranges),
    remarks: &mut Vec<Remark>,
) -> Result<Starts, Failure> {
    let (action, mut starts, mut unclear) = (
        "read the progress of share groups",
        Starts::new(),
        Vec::new(),
    );
    for (id, offsets) in source
        .complete_share_group_offsets(ids, |it| topics.contains_key(it))
        .await
    {
        for (partition, at) in offsets.context_at(source, action)? {
            let (Some(Ok((_, end))), Some(start)) = (ranges.get(&partition), at.start_offset)
            else {
                continue;
            };
            // The start, if the finished records are the first ones.
            let best = at.lag.map(|lag| end.saturating_sub(lag));
            if at.lag == Some(0) {
                starts
                    .entry(id.clone())
                    .or_default()
                    .insert(partition, *end);
            } else if best.unwrap_or(*end) > start {
                unclear.push((id.clone(), partition, at, (start, best)));
            }
        }
    }
    if unclear.is_empty() {
        return Ok(starts);
    }
    let rights = Rights::on_cluster(source)
        .await
        .context_at(source, action)?;
    let may_read = rights.allow(AclOperation::CLUSTER_ACTION) == Some(true);
    let reads = stream::iter(&unclear).map(|(id, partition, at, _)| async move {
        let topic = topics
            .get(&partition.topic)
            .and_then(|it| it.source_id.parse().ok());
        match topic.filter(|_| may_read) {
            Some(topic) => read_start(source, (id, topic, partition.partition.0), *at)
                .await
                .map_err(|it| format!("Its state cannot be read: {it}")),
            None => Err(
                "Only a user with ClusterAction at the source can tell which they are.".to_owned(),
            ),
        }
    });
    let reads: Vec<_> = reads.buffered(CONCURRENT_READS).collect().await;
    for ((id, partition, _, (reported, best)), read) in unclear.into_iter().zip(reads) {
        let start = *read.as_ref().unwrap_or(&reported);
        if best.map_or_else(|| read.is_err(), |it| it > start) {
            let text = format!(
                "The share group {id} continues at offset {start} of {partition}, and gets {} again. {}",
                best.map_or_else(
                    || "any finished records".to_owned(),
                    |it| counted(it - start, "finished record")
                ),
                read.err()
                    .as_deref()
                    .unwrap_or("An earlier one is unfinished.")
            );
            remarks.push(Remark::note(Subject::Group(id.clone()), text));
        }
        starts.entry(id).or_default().insert(partition, start);
    }
    Ok(starts)
}

/// Asks the share coordinator. With the leader epoch that it has reported itself, that changes nothing there.
async fn read_start(
    source: &Admin,
    (group, topic_id, partition): (&str, TopicId, i32),
    at: ShareOffset,
) -> Result<i64, ClientError> {
    let missing = || ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let request = FindCoordinatorRequest {
        key_type: SHARE_KEY,
        coordinator_keys: vec![format!("{group}:{topic_id}:{partition}").into()],
        ..FindCoordinatorRequest::default()
    };
    let reply = connection(source).await?.call(&request).await?;
    let found = reply.decode(FindCoordinatorResponse::decode)?.coordinators;
    let found = found.first().ok_or_else(missing)?;
    ClientError::check(found.error_code, None)?;
    let partitions = vec![PartitionData {
        partition,
        leader_epoch: at.leader_epoch.unwrap_or(0),
        ..PartitionData::default()
    }];
    let request = ReadShareGroupStateRequest {
        group_id: group.into(),
        topics: vec![ReadStateData {
            topic_id,
            partitions,
            ..ReadStateData::default()
        }],
        ..ReadShareGroupStateRequest::default()
    };
    let reply = source
        .cluster()
        .node(found.node_id)
        .await?
        .call(&request)
        .await?;
    let results = reply.decode(ReadShareGroupStateResponse::decode)?.results;
    let state = results
        .first()
        .and_then(|it| it.partitions.first())
        .ok_or_else(missing)?;
    ClientError::check(state.error_code, state.error_message.as_deref())?;
    let finished = state
        .state_batches
        .iter()
        .filter(|it| FINISHED.contains(&it.delivery_state));
    // The batches are ordered by offset.
    Ok(finished.fold(state.start_offset, |start, it| {
        match (it.first_offset..=it.last_offset).contains(&start) {
            true => it.last_offset.saturating_add(1),
            false => start,
        }
    }))
}
