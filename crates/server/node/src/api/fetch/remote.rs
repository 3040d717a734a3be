//! The partitions of a consumer's fetch whose records are only in the object store.
//!
//! They never delay the records of other partitions. A read that is not finished when the request is answered goes on,
//! and the next request takes its result.

use std::task::Poll;

use ottla_types::{ErrorCode, Mono, Offset};

use super::PartitionResult;
use crate::{
    partitions::ReadRequest,
    remote::{RemoteError, RemoteRead, RemoteRecords},
    request::Call,
};

/// The reason why a partition has no records yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RemoteWait {
    /// The read runs, or a limit or an outage holds it back.
    Reading,
    /// The read has failed. The error does not end the wait, or the consumer would repeat its request at once.
    Failed(ErrorCode),
}

/// Adds the remote records to `part`, or starts a read of `wanted` bytes. `budget` limits the reads of one request to
/// the size of its response. Returns whether there are records.
pub(super) fn read(
    call: &mut Call<'_>,
    part: &mut PartitionResult,
    request: ReadRequest,
    (wanted, budget): (usize, &mut usize),
    hides_outages: bool,
) -> bool {
    let (Some(partition), Some(outcome)) = (&part.partition, &mut part.read) else {
        return false;
    };
    part.remote = Some(RemoteWait::Reading);
    if *budget == 0 && wanted > 0 || request.max_bytes == 0 && !request.min_one {
        return false;
    }
    let read = RemoteRead {
        offset: Offset(request.offset),
        bound: request.bound,
        wanted_bytes: wanted,
        max_bytes: request.max_bytes,
        min_one: request.min_one,
        waiter: Some(call.token),
    };
    let found = call.node.remote().read(call.now.mono, partition, read);
    // A partition that fails must not keep the others from being read.
    if found.is_ok() {
        *budget = budget.saturating_sub(wanted);
    }
    let mut failure = None;
    match found {
        Ok(Poll::Pending) => return false,
        Ok(Poll::Ready(RemoteRecords {
            continues_at: Some(Offset(offset)),
            ..
        })) => {
            let request = ReadRequest {
                offset,
                last_fetched_epoch: -1,
                ..request
            };
            match partition.read(&request, call.out) {
                Ok(local) => *outcome = local,
                Err(code) => failure = Some(RemoteError::of_local(partition, code)),
            }
        }
        Ok(Poll::Ready(found)) if !found.records.is_empty() => {
            (outcome.size, outcome.aborted) = (found.records.len(), found.aborted);
            outcome.records.push(found.records.into());
        }
        Ok(Poll::Ready(_)) => {}
        Err(error) => failure = Some(error),
    }
    match failure {
        Some(RemoteError::Outage(_)) if hides_outages => part.is_in_outage = true,
        Some(error) => part.remote = Some(RemoteWait::Failed(error.code())),
        None => {}
    }
    if outcome.size > 0 {
        part.remote = None;
    }
    outcome.size > 0
}

/// Ends the wait for remote reads: failed ones become errors of their partitions.
pub(super) fn give_up(call: &Call<'_>, parts: &mut [PartitionResult], deadline: Mono) {
    let is_reading =
        |part: &PartitionResult| part.remote == Some(RemoteWait::Reading) && !part.is_in_outage;
    if call.now.mono >= deadline && parts.iter().any(is_reading) {
        call.node.remote().fetch_expired();
    }
    for part in parts {
        if let Some(RemoteWait::Failed(code)) = part.remote {
            (part.error_code, part.read, part.refused_by_log) = (code, None, true);
        }
    }
}
