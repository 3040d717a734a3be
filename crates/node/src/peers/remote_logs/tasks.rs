//! The disk work for tiered replicas. The threads of the log directories do it, and report with an event.

use std::sync::Arc;

use ottla_types::{Now, Offset, Uuid, WallMs};

use super::Turn;
use crate::{
    partitions::{CoordinatorTask, Maintenance, Output, Partition, Task},
    remote::{Event, RemoteLogs},
    support::with_causes,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum DiskWork {
    Maintain(Maintenance),
    /// The preparation of the segment with this base offset for its upload.
    Seal(Offset),
    /// The comparison of the log with the remote segment that has this id, last offset and largest timestamp.
    Compare(Uuid, Offset, WallMs),
}

#[derive(Debug)]
struct DiskTask {
    partition: Arc<Partition>,
    remote: Arc<RemoteLogs>,
    work: DiskWork,
}

impl Turn<'_> {
    pub(super) fn order(&mut self, partition: &Arc<Partition>, work: DiskWork) {
        self.out
            .push(Output::Coordinator(CoordinatorTask::new(DiskTask {
                partition: Arc::clone(partition),
                remote: Arc::clone(self.node.remote()),
                work,
            })));
    }
}

impl Task for DiskTask {
    fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    fn run(self: Box<Self>, now: Now, out: &mut Vec<Output>) {
        let id = self.partition.id();
        let event = match self.work {
            DiskWork::Maintain(work) => {
                let segments = self.partition.maintain(now, &work, out);
                Event::Maintained(id, segments.map_err(|error| with_causes(&error)))
            }
            DiskWork::Compare(segment, last, time) => {
                Event::Compared(id, segment, self.partition.contradicts(last, time))
            }
            DiskWork::Seal(base) => {
                let sealed = self.partition.seal(base, out).map(|it| it.map(Box::new));
                Event::Sealed(id, sealed.map_err(|error| with_causes(&error)))
            }
        };
        self.remote.notify(event, out);
    }
}
