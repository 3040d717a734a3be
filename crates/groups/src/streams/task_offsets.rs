//! [`TaskOffsets`]: a member's report on how far the states of its tasks have come.

use std::collections::BTreeMap;

use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest, streams_group_describe_response as described,
    streams_group_heartbeat_request::TaskOffset,
};

use super::tasks::TaskId;

/// The sums of changelog offsets, by task. They are in no record: members repeat them at intervals.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct TaskOffsets {
    /// The offsets that the member's states have reached, also of tasks that it no longer has.
    pub(super) reached: Offsets,
    /// The ends of the changelogs.
    pub(super) ends: Offsets,
}

pub(super) type Offsets = BTreeMap<TaskId, i64>;

impl TaskOffsets {
    /// Takes over the lists in a heartbeat. A missing list has not changed.
    pub(super) fn update(&mut self, request: &StreamsGroupHeartbeatRequest<'_>) {
        let read = |it: &TaskOffset<'_>| {
            let task = TaskId {
                subtopology: it.subtopology_id.as_ref().into(),
                partition: it.partition,
            };
            (task, it.offset)
        };
        for (own, sent) in [
            (&mut self.reached, &request.task_offsets),
            (&mut self.ends, &request.task_end_offsets),
        ] {
            if let Some(sent) = sent {
                *own = sent.iter().map(read).collect();
            }
        }
    }
}

pub(super) fn describe(offsets: &Offsets) -> Vec<described::TaskOffset<'static>> {
    let entries = offsets.iter().map(|(task, offset)| described::TaskOffset {
        subtopology_id: task.subtopology.to_string().into(),
        partition: task.partition,
        offset: *offset,
        ..described::TaskOffset::default()
    });
    entries.collect()
}
