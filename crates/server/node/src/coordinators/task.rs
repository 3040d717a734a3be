//! Tasks of a coordinator that may have to wait for the disk of its partition.

use std::sync::Arc;

use ottla_types::{ErrorCode, Now};

use super::{CallId, Job, Load, Machine, PartitionCoordinator};
use crate::partitions::{CoordinatorTask, Output, Partition, Task};

#[derive(Debug)]
pub(super) enum TaskKind<M: Machine> {
    /// A request that arrived while another thread was using the state machine.
    Call(CallId, M::Request),
    /// The high watermark has risen.
    WatermarkMoved,
    /// The deadline of the state machine has passed.
    Tick,
    /// An event from another part of the node.
    Event(M::Event),
    /// Do this work, and report its result to the state machine.
    Job(Job<M::Event>),
    /// The log has failed: so have all appends that are not committed.
    FailWrites,
    /// The log has records that the load may have skipped, so the state machine is replaced.
    Reload,
    /// The leader epoch has ended, or the partition was removed.
    Unload,
}

#[derive(Debug)]
struct MachineTask<M: Machine> {
    coordinator: Arc<PartitionCoordinator<M>>,
    kind: TaskKind<M>,
}

impl<M: Machine> PartitionCoordinator<M> {
    /// The output that runs a task of this coordinator on the thread of its log directory.
    pub(super) fn task(self: &Arc<Self>, kind: TaskKind<M>) -> Output {
        let coordinator = Arc::clone(self);
        Output::Coordinator(CoordinatorTask::new(MachineTask { coordinator, kind }))
    }
}

impl<M: Machine> Task for MachineTask<M> {
    fn partition(&self) -> &Arc<Partition> {
        &self.coordinator.partition
    }

    fn is_computation(&self) -> bool {
        matches!(self.kind, TaskKind::Job(_))
    }

    fn run(self: Box<Self>, now: Now, out: &mut Vec<Output>) {
        let kind = match self.kind {
            TaskKind::Job(job) => TaskKind::Event((job.0)()),
            kind => kind,
        };
        let mut state = self.coordinator.state.lock();
        match kind {
            TaskKind::Call(call_id, request) => {
                state.handle(now, call_id, request);
            }
            TaskKind::WatermarkMoved | TaskKind::Job(_) => {}
            TaskKind::Tick => state.machine.tick(now),
            TaskKind::Event(event) if matches!(state.load, Load::Done) => {
                state.machine.on_event(now, event)
            }
            TaskKind::Event(event) => state.events.push(event),
            TaskKind::FailWrites => state.fail_writes(now, ErrorCode::KAFKA_STORAGE_ERROR),
            TaskKind::Reload
                if state.is_stopped || matches!(state.load, Load::Due | Load::Replaying) => {}
            TaskKind::Reload => {
                state.fail_writes(now, ErrorCode::NOT_LEADER_OR_FOLLOWER);
                state.machine.unload();
                state.load = Load::Due;
                self.coordinator.next_load.set(now.mono, out);
            }
            TaskKind::Unload => {
                state.is_stopped = true;
                state.fail_writes(now, ErrorCode::NOT_LEADER_OR_FOLLOWER);
                state.machine.unload();
            }
        }
        self.coordinator.process_outputs(now, &mut state, None, out);
    }
}
