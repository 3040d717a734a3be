//! Runs retention and compaction of one topic at once, on all running replicas.

use std::sync::Arc;

use ottla_node::{Node, Partition};
use ottla_storage::OffsetMap;
use ottla_types::{Offset, Saturate, text::Quoted};

use super::{Pending, Probe};
use crate::{
    broker::Broker,
    entropy,
    error::{StartError, with_causes},
};

type Replica<'a> = (&'a Broker, Arc<Partition>);

impl<'a> Probe<'a> {
    /// Closes the active segments of a topic, and deletes the segments that are beyond its retention.
    pub(in crate::builder) fn run_retention(&self, topic: &str) -> Result<(), StartError> {
        for (broker, partition) in self.close_segments(topic, "delete")? {
            let (log, now) = (partition.log(), broker.now());
            let applied = log.apply_retention(now, partition.high_watermark());
            applied.map_err(|error| failed(&partition, &error))?;
        }
        Ok(())
    }

    /// Closes the active segments of a topic, and compacts all that its settings and open transactions allow.
    pub(in crate::builder) fn run_compaction(&self, topic: &str) -> Result<(), StartError> {
        let replicas = self.close_segments(topic, "compact")?;
        // A replica removes a tombstone only when it knows that the others have compacted past it.
        for (broker, partition) in &replicas {
            for (other, copy) in &replicas {
                if copy.index() == partition.index() && !Arc::ptr_eq(copy, partition) {
                    (broker.node()).learn_cleaned_offset(other.node(), copy);
                }
            }
        }
        (replicas.iter()).try_for_each(|(broker, partition)| self.compact(broker, partition))
    }

    fn compact(&self, broker: &Broker, partition: &Arc<Partition>) -> Result<(), StartError> {
        let (node, seed) = (broker.node(), entropy::number()?);
        let logs = &node.config().logs;
        let bytes = logs.cleaner_dedupe_buffer_bytes.min(i32::MAX.into());
        let mut map = OffsetMap::new(bytes.saturate(), logs.cleaner_io_buffer_load_factor, seed);
        // A log without dirty records would keep its expired tombstones.
        let mut from = partition.log().log_start_offset();
        self.repeat(|| {
            let name = partition.name();
            let refused = |error: &dyn std::error::Error| {
                Pending::Refused(format!("{name}: {}", with_causes(error)))
            };
            let job = node.take_for_cleaning(broker.now(), partition);
            let job = job.map_err(|error| refused(&error))?;
            let mut job =
                job.ok_or_else(|| Pending::Retry(format!("{name} is busy or damaged")))?;
            job.dirty.first_dirty = from;
            let cleaned = node.clean(broker.now(), &job, &mut map, &mut |_| true);
            from = cleaned.map_err(|error| refused(&error))?.end;
            match from >= job.dirty.first_uncleanable {
                true => Ok(()),
                false => Err(Pending::Retry(format!("{name} is not compacted yet"))),
            }
        })
    }

    /// Waits until the running replicas have committed all records so far, and rolls their logs. The topic's
    /// `cleanup.policy` must include `policy`.
    fn close_segments(&self, topic: &str, policy: &str) -> Result<Vec<Replica<'a>>, StartError> {
        let image = self.image_with(topic)?;
        self.wait_for_metadata()?;
        let hosted = |broker: &'a Broker| {
            let all = broker.node().all_partitions().into_iter();
            all.filter(|it| it.topic() == topic)
                .map(move |it| (broker, it))
        };
        let replicas = Vec::from_iter(self.nodes.iter().flat_map(|(it, _)| hosted(it)));
        for (_, partition) in &replicas {
            check_policy(partition, policy)?;
        }
        let partitions = image.topics().by_name(topic).into_iter();
        for (index, _) in partitions.flat_map(|it| it.partitions.iter()) {
            let copies = Vec::from_iter(replicas.iter().filter(|it| it.1.index() == index));
            if copies.is_empty() {
                let message = format!("no replica of {topic}-{} runs", index.0);
                return Err(StartError::InvalidArgument(message));
            }
            let mut end = None;
            self.repeat(|| {
                let mut leaders = copies.iter().filter(|it| leads(it.0.node(), &it.1));
                end = end.or_else(|| Some(leaders.next()?.1.log().log_end_offset()));
                let is_committed =
                    |end: Offset| copies.iter().all(|it| it.1.high_watermark() >= end);
                match end.is_some_and(is_committed) {
                    true => Ok(()),
                    false => Err(Pending::Retry(format!(
                        "{topic}-{} has no leader, or records that are not committed",
                        index.0
                    ))),
                }
            })?;
        }
        for (broker, partition) in &replicas {
            let rolled = partition.log().roll(broker.now());
            rolled.map_err(|error| failed(partition, &error))?;
        }
        Ok(replicas)
    }
}

fn leads(node: &Node, partition: &Partition) -> bool {
    let image = node.image();
    let record = (image.topics()).partition(partition.topic_id(), partition.index());
    record.is_some_and(|it| it.leader == Some(node.node_id()))
}

fn check_policy(partition: &Partition, policy: &str) -> Result<(), StartError> {
    let (config, topic) = (partition.config(), Quoted(partition.topic()));
    let has_policy = match policy {
        "compact" => config.cleanup.compact,
        _ => config.cleanup.delete,
    };
    let reason = if !has_policy {
        format!("the cleanup.policy of the topic {topic} does not include {policy}")
    } else if config.remote_storage_enable {
        format!("the topic {topic} is tiered, and is cleaned up only in the background")
    } else {
        return Ok(());
    };
    Err(StartError::InvalidArgument(reason))
}

fn failed(partition: &Partition, error: &dyn std::error::Error) -> StartError {
    StartError::NotReady(format!("{}: {}", partition.name(), with_causes(error)))
}
