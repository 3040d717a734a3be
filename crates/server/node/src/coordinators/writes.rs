//! The appends of a coordinator, from its state machine's output to their commit.
//!
//! While an append waits for its commit, later records could not be committed either. A group coordinator holds them back
//! meanwhile, and then appends them in one batch.

use std::{collections::VecDeque, mem};

use ottla_config::Writer;
use ottla_types::{ErrorCode, Now, RequestToken, Saturate};
use tracing::warn;

use super::{CoordinatorState, Machine, PartitionCoordinator};
use crate::partitions::{CommitWait, InternalRecords, Output, ProducerMarker};

/// The most bytes that a record needs beside its key and value.
const RECORD_OVERHEAD: usize = 32;
/// The most bytes of a combined batch.
const MOST_HELD: usize = 256 << 10;

pub(super) struct Writes<M: Machine> {
    /// In offset order.
    uncommitted: VecDeque<(CommitWait, M::Write)>,
    /// The writes that are held back, with their records and the size of those.
    held: Vec<M::Write>,
    held_records: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    held_bytes: usize,
}

impl<M: Machine> Default for Writes<M> {
    fn default() -> Self {
        Self {
            uncommitted: VecDeque::new(),
            held: Vec::new(),
            held_records: Vec::new(),
            held_bytes: 0,
        }
    }
}

impl<M: Machine> CoordinatorState<M> {
    /// Fails all writes that are not committed, the newest first.
    pub(super) fn fail_writes(&mut self, now: Now, code: ErrorCode) {
        let Writes {
            uncommitted, held, ..
        } = mem::take(&mut self.writes);
        let all = uncommitted.into_iter().map(|it| it.1).chain(held);
        for write in all.rev() {
            self.machine.failed(now, write, code);
        }
    }
}

impl<M: Machine> PartitionCoordinator<M> {
    /// Appends the records, or holds them back.
    pub(super) fn append(
        &self,
        now: Now,
        state: &mut CoordinatorState<M>,
        write: M::Write,
        records: InternalRecords,
        out: &mut Vec<Output>,
    ) {
        if M::COMBINES_WRITES
            && records.transaction.is_none()
            && !state.writes.uncommitted.is_empty()
            && let Some(largest) = self.partition.largest_admitted_batch()
        {
            let sizes = records.records.iter();
            let bytes: usize = sizes
                .map(|it| it.0.len() + it.1.as_ref().map_or(0, Vec::len) + RECORD_OVERHEAD)
                .sum();
            // No write may fail for the size of others, even if compression enlarges the batch.
            let limit = MOST_HELD.min(largest / 2);
            if state.writes.held_bytes + bytes > limit {
                self.append_held(now, state, out);
            }
            if bytes <= limit {
                state.writes.held.push(write);
                state.writes.held_records.extend(records.records);
                state.writes.held_bytes += bytes;
                return;
            }
        }
        self.append_held(now, state, out);
        let appended =
            self.partition
                .append_internal(now, self.leader_epoch, &records, self.format, out);
        if let Ok(commit) = &appended {
            let count: i64 = records.records.len().saturate();
            state.machine.appended(&write, commit.offset.plus(-count));
        }
        self.conclude(now, state, [write], appended);
    }

    pub(super) fn append_marker(
        &self,
        now: Now,
        state: &mut CoordinatorState<M>,
        write: M::Write,
        marker: ProducerMarker,
        out: &mut Vec<Output>,
    ) {
        self.append_held(now, state, out);
        let origin = (Writer::Broker, Some(self.leader_epoch));
        let appended = marker.build(now).and_then(|batch| {
            self.partition
                .append_built(now, origin, &batch, RequestToken(0), out)
        });
        self.conclude(now, state, [write], appended);
    }

    /// Reports committed appends to the state machine, and appends the held records after the last one. None is committed
    /// after the end of the leader epoch: then the coordinator is about to be stopped, which fails all writes.
    pub(super) fn report_committed(
        &self,
        now: Now,
        state: &mut CoordinatorState<M>,
        out: &mut Vec<Output>,
    ) {
        let is_committed =
            |it: &mut (CommitWait, _)| self.partition.acknowledged(&it.0) == Some(Ok(()));
        loop {
            while let Some((_, write)) = state.writes.uncommitted.pop_front_if(is_committed) {
                state.machine.committed(now, write);
            }
            if !state.writes.uncommitted.is_empty() || state.writes.held.is_empty() {
                return;
            }
            self.append_held(now, state, out);
        }
    }

    fn append_held(&self, now: Now, state: &mut CoordinatorState<M>, out: &mut Vec<Output>) {
        if state.writes.held.is_empty() {
            return;
        }
        let records = InternalRecords {
            records: mem::take(&mut state.writes.held_records),
            transaction: None,
        };
        let writes = mem::take(&mut state.writes.held);
        state.writes.held_bytes = 0;
        let appended =
            self.partition
                .append_internal(now, self.leader_epoch, &records, self.format, out);
        self.conclude(now, state, writes, appended);
    }

    /// Lets the writes of one append wait for its commit, or fails them.
    fn conclude(
        &self,
        now: Now,
        state: &mut CoordinatorState<M>,
        writes: impl IntoIterator<Item = M::Write, IntoIter: DoubleEndedIterator>,
        appended: Result<CommitWait, ErrorCode>,
    ) {
        let writes = writes.into_iter();
        let code = match appended {
            Ok(commit) => {
                return state
                    .writes
                    .uncommitted
                    .extend(writes.map(|it| (commit, it)));
            }
            Err(code) => code,
        };
        if matches!(
            code,
            ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE
        ) {
            let name = self.partition.name();
            warn!(
                "A batch of the {} is too large for {name}. Raise max.message.bytes of that topic.",
                M::NAME
            );
        }
        writes
            .rev()
            .for_each(|it| state.machine.failed(now, it, code));
    }
}
