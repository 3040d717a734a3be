//! The disk work for tiered replicas. The threads of the log directories do it, and report with an event.

use std::sync::Arc;

use ottla_tiering::RemoteSegment;
use ottla_types::{Now, Offset};

use super::Turn;
use crate::{
    partitions::{CoordinatorTask, Maintenance, Output, Partition, Task},
    remote::{Event, RemoteLogs, Sealed},
    support::with_causes,
};

#[derive(Debug)]
pub(super) enum DiskWork {
    Maintain(Maintenance),
    /// The preparation of the segment with this base offset for its upload.
    Seal(Offset),
    /// The comparison of the log with a remote segment.
    Compare(Arc<RemoteSegment>),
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

impl DiskTask {
    fn seal(&self, base: Offset, out: &mut Vec<Output>) -> Result<Option<Box<Sealed>>, String> {
        let sealed = self.partition.seal(base, out);
        let Some(files) = sealed.map_err(|error| with_causes(&error))? else {
            return Ok(None);
        };
        let checksum = self.partition.checksum_at(files.next_offset.plus(-1));
        let last_checksum = checksum.map_err(|code| format!("the log cannot be read: {code}"))?;
        Ok(Some(Box::new(Sealed {
            files,
            last_checksum,
        })))
    }
}

impl Task for DiskTask {
    fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    fn run(self: Box<Self>, now: Now, out: &mut Vec<Output>) {
        let id = self.partition.id();
        let event = match &self.work {
            DiskWork::Maintain(work) => {
                let segments = self.partition.maintain(now, work, out);
                Event::Maintained(id, segments.map_err(|error| with_causes(&error)))
            }
            DiskWork::Compare(segment) => {
                Event::Compared(id, segment.id, self.partition.contradicts(segment))
            }
            DiskWork::Seal(base) => Event::Sealed(id, self.seal(*base, out)),
        };
        self.remote.notify(event, out);
    }
}
