//! A plan and a summary as JSON, for `--output json`. A range of offsets includes its last one.

use std::ops::Range;

use serde_json::{Value, json};

use super::{Plan, Summary, partition::PartitionPlan, plan::TopicPlan};

fn range(offsets: &Range<i64>) -> Value {
    json!({"firstOffset": offsets.start, "lastOffset": offsets.end.saturating_sub(1)})
}

fn partition((index, plan): (usize, &PartitionPlan)) -> Value {
    json!({
        "partition": index,
        "logStartOffset": plan.offsets.start,
        "logEndOffset": plan.offsets.end,
        "reached": plan.reached,
        "bytes": plan.size(),
        "missing": Vec::from_iter(plan.missing.iter().map(range)),
        "blocked": Vec::from_iter(plan.blocked.values()),
        "damage": plan.damage,
        "unreadableSegments": Vec::from_iter(plan.unreadable.keys().map(ToString::to_string)),
        "notes": plan.notes,
    })
}

fn topic(plan: &TopicPlan) -> Value {
    json!({
        "name": plan.name,
        "sourceName": plan.source_name,
        "sourceId": plan.origin.topic.to_string(),
        "missing": plan.missing,
        "resumed": plan.is_resumed,
        "replicationFactor": plan.replication_factor,
        "partitions": Vec::from_iter(plan.partitions.iter().enumerate().map(partition)),
        "notes": plan.notes,
    })
}

impl Plan {
    /// The plan as JSON.
    #[must_use]
    pub fn document(&self) -> Value {
        let mut document = json!({
            "backup": self.backup.as_ref().map(|(id, time)| json!({"id": id, "timestamp": time})),
            "until": self.until,
            "reached": self.reached,
            "topics": Vec::from_iter(self.topics.iter().map(topic)),
            "alreadyRestored": self.finished,
            "bytes": self.size(),
            "damaged": self.has_damage(),
            "loss": (!self.topics.is_empty()).then(|| self.loss()),
            "missing": self.missing,
            "notes": self.notes,
            "obstacles": self.obstacles,
        });
        self.effects.add_to(&mut document);
        document
    }
}

impl Summary {
    /// The summary as JSON.
    #[must_use]
    pub fn document(&self) -> Value {
        json!({
            "topics": self.topics,
            "groups": self.groups,
            "acls": self.acls,
            "quotas": self.quotas,
            "abortMarkers": self.aborted_transactions,
            "failures": Vec::from_iter(self.failures.iter().map(ToString::to_string)),
        })
    }
}
