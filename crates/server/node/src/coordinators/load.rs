//! Loads a coordinator: replays its partition of the internal topic.
//!
//! A record that is damaged or missing fails the load until it is back or its loss is acknowledged, because an older state
//! would apply without it. A failed load is repeated. Records of unknown types, which an aborted upgrade may leave, are skipped with a warning.
//!
//! The coordinator serves once all loaded records are committed. That cannot happen while too few replicas are in
//! sync; a second state machine with only the committed records answers reads meanwhile.

use std::{error::Error, sync::Arc, time::Duration};

use ottla_records::{AnyBatch, Decompressor, any_batches, control::EndTxnMarker};
use ottla_storage::broker::FetchRead;
use ottla_types::{ErrorCode, Now, Offset, ProducerId, RequestToken, text::counted};
use tracing::{error, info, warn};

use super::{
    CallId, CoordinatorPlace, CoordinatorState, Coordinators, Machine, MachineOutput,
    PartitionCoordinator,
};
use crate::{
    health::{Problem, Severity},
    partitions::{Output, Partition},
    support::with_causes,
};

/// Pause after the first failed load. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(8);

/// A record or marker in a partition of an internal topic.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Loaded<'a> {
    /// A record.
    Record {
        key: &'a [u8],
        /// `None` is a tombstone.
        value: Option<&'a [u8]>,
        offset: Offset,
        /// The producer in whose transaction the record is.
        transaction: Option<ProducerId>,
    },
    /// The end of a producer's transaction; whether it was committed.
    Marker(ProducerId, bool),
}

/// The reason why a record cannot be replayed.
pub(crate) type Unreadable = Box<dyn Error>;

/// The progress of a coordinator's load.
#[derive(Debug)]
pub(super) enum Load<M> {
    Due,
    Replaying,
    /// The log was replayed up to this offset, which is not committed yet.
    Uncommitted(Offset, CommittedView<M>),
    Done,
}

/// The state machine that answers reads while too few replicas are in sync.
#[derive(Debug)]
pub(super) enum CommittedView<M> {
    Unneeded,
    Due,
    Ready(Box<M>),
}

#[derive(Debug)]
struct LoadError {
    code: ErrorCode,
    offset: Offset,
    cause: Unreadable,
}

/// Records that no replica has, and whose loss is not acknowledged.
#[derive(Debug, thiserror::Error)]
#[error("the records up to offset {0} are missing, and their loss is not acknowledged")]
struct Missing(Offset);

fn check_complete(partition: &Partition) -> Result<(), LoadError> {
    let log = partition.log();
    let segments = log.repair().damaged_segments().into_iter();
    let mut holes = segments.flat_map(|it| it.bridged());
    match holes.find(|it| it.end > log.log_start_offset()) {
        None => Ok(()),
        Some(hole) => Err(LoadError {
            code: ErrorCode::CORRUPT_MESSAGE,
            offset: hole.start,
            cause: Missing(hole.end.plus(-1)).into(),
        }),
    }
}

impl<M: Machine> Coordinators<M> {
    /// Runs the load that is due for the coordinator of a partition, if there is one. A load that was ordered for
    /// an earlier leader epoch may find a newer coordinator.
    pub(super) fn load_partition(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        let Some(coordinator) = self.coordinator_of(partition) else {
            return Ok(());
        };
        let mut state = coordinator.state.lock();
        let is_view = match state.load {
            Load::Due => false,
            Load::Uncommitted(_, CommittedView::Due) => true,
            _ => return Ok(()),
        };
        if !is_view {
            state.load = Load::Replaying;
        }
        drop(state);
        let end = if is_view {
            partition.high_watermark()
        } else {
            partition.log_end_after_appends(now, out)
        };
        let place = CoordinatorPlace {
            index: partition.index(),
            leader_epoch: coordinator.leader_epoch,
        };
        let mut machine = M::new(&self.settings, place, self.seeds.lock().next());
        // Reads pass missing records, and the broker may find some during the replay.
        let replayed = check_complete(partition)
            .and_then(|()| coordinator.replay(&mut machine, end, self.log_settings.read_bytes))
            .and_then(|()| check_complete(partition));
        let mut state = coordinator.state.lock();
        if state.is_stopped {
            return Ok(());
        }
        let (kind, name) = (M::NAME, partition.name());
        if let Err(LoadError {
            code,
            offset,
            cause,
        }) = replayed
        {
            if !is_view {
                state.load = Load::Due;
            }
            let section = if cause.is::<Missing>() {
                "Missing segment files"
            } else {
                partition.log().repair().suspect(offset);
                "Damaged records"
            };
            state.retry_pause = (state.retry_pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
            coordinator.next_load.set(now.mono + state.retry_pause, out);
            let text = format!(
                "The {kind} cannot load {name} at offset {offset}: {}. Its clients get \
                 COORDINATOR_LOAD_IN_PROGRESS; the next attempt is in {} ms. See '{section}' in \
                 operate/disks.md.",
                with_causes(&*cause),
                state.retry_pause.as_millis()
            );
            error!("{text}");
            let problem = Problem::new(
                Severity::Failing,
                format!("{kind} cannot load their state"),
                text,
            );
            state.load_problem = Some(self.problems.raise(problem));
            return Err(code);
        }
        state.load_problem = None;
        if !std::mem::take(&mut state.retry_pause).is_zero() {
            info!("The {kind} have loaded {name} after earlier failures.");
        }
        match &mut state.load {
            Load::Replaying => {
                state.machine = machine;
                state.load = Load::Uncommitted(end, CommittedView::Unneeded);
            }
            Load::Uncommitted(_, view) => {
                machine.loaded(now);
                *view = CommittedView::Ready(Box::new(machine));
            }
            Load::Due | Load::Done => {}
        }
        coordinator.process_outputs(now, &mut state, None, out);
        Ok(())
    }
}

impl<M: Machine> PartitionCoordinator<M> {
    /// Ends the loading state of the coordinator when all loaded records are committed. Uncommitted ones
    /// could still be lost in a change of the leader.
    pub(super) fn serve_if_committed(
        &self,
        now: Now,
        state: &mut CoordinatorState<M>,
        out: &mut Vec<Output>,
    ) {
        let (Load::Uncommitted(end, view), false) = (&mut state.load, state.is_stopped) else {
            return;
        };
        if self.partition.high_watermark() >= *end {
            state.load = Load::Done;
            state.machine.loaded(now);
            state.machine.activated(now);
            for event in std::mem::take(&mut state.events) {
                state.machine.on_event(now, event);
            }
        } else if !self.partition.is_under_min_isr() {
            *view = CommittedView::Unneeded;
        } else if matches!(view, CommittedView::Unneeded) {
            *view = CommittedView::Due;
            self.next_load.set(now.mono, out);
        }
    }

    /// Replays the log up to `end`, or until the coordinator is stopped.
    fn replay(&self, machine: &mut M, end: Offset, read_bytes: usize) -> Result<(), LoadError> {
        let log = self.partition.log();
        let mut next = log.log_start_offset();
        let mut decompressor = Decompressor::new();
        let mut skipped = 0;
        while next < end && !self.state.lock().is_stopped {
            let (data, _) = log
                .read_checked(&FetchRead::new(next, read_bytes, end))
                .map_err(|error| LoadError {
                    code: match error.code() {
                        ErrorCode::CORRUPT_MESSAGE => ErrorCode::CORRUPT_MESSAGE,
                        _ => ErrorCode::KAFKA_STORAGE_ERROR,
                    },
                    offset: next,
                    cause: error.into(),
                })?;
            if data.is_empty() {
                break;
            }
            for batch in any_batches(&data) {
                let corrupt = |cause| LoadError {
                    code: ErrorCode::CORRUPT_MESSAGE,
                    offset: next,
                    cause,
                };
                let batch = batch.map_err(|error| corrupt(error.into()))?;
                skipped += replay_batch(machine, &batch, &mut decompressor).map_err(corrupt)?;
                next = batch.header().last_offset().plus(1);
            }
        }
        if skipped > 0 {
            let name = self.partition.name();
            warn!(
                "Skipped {} of unknown types in {name}. A newer release may have written them.",
                counted(skipped, "record")
            );
        }
        Ok(())
    }
}

impl<M: Machine> CoordinatorState<M> {
    /// Passes a request to the state machine, or answers it from the committed view.
    pub(super) fn handle(&mut self, now: Now, call_id: CallId, request: M::Request) {
        let token = RequestToken(call_id.0);
        if let Load::Uncommitted(_, CommittedView::Ready(view)) = &mut self.load
            && !self.is_stopped
            && M::is_read(&request)
        {
            view.handle(now, token, request.clone());
            // The view must change nothing, so its other outputs are not carried out.
            let mut outputs = std::iter::from_fn(|| view.poll_output());
            self.view_reply =
                outputs.find(|it| matches!(it, MachineOutput::Reply(of, _) if *of == token));
            if self.view_reply.is_some() {
                return;
            }
        }
        self.machine.handle(now, token, request);
    }
}

/// Replays a batch of any format. Returns the number of records of unknown types.
fn replay_batch<M: Machine>(
    machine: &mut M,
    batch: &AnyBatch<'_>,
    decompressor: &mut Decompressor,
) -> Result<usize, Unreadable> {
    batch.check_crc()?;
    let header = match batch {
        AnyBatch::V2(batch) => Some(batch.header()),
        AnyBatch::Legacy(_) => None,
    };
    let mut skipped = 0;
    for record in batch.records(decompressor)? {
        let record = record?;
        let (key, value) = (record.key.ok_or("a record has no key")?, record.value);
        let loaded = match header {
            Some(header) if header.is_control() => {
                let marker = value.and_then(|value| EndTxnMarker::parse(key, value));
                marker.map(|marker| Loaded::Marker(header.producer_id(), marker.committed))
            }
            _ => (!M::is_unknown_type(key)).then(|| Loaded::Record {
                key,
                value,
                offset: record.offset,
                transaction: header
                    .filter(|it| it.is_transactional())
                    .map(|it| it.producer_id()),
            }),
        };
        match loaded {
            Some(loaded) => machine.load(&loaded)?,
            None => skipped += 1,
        }
    }
    Ok(skipped)
}
