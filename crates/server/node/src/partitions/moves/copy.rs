//! Copies the records of a log to its `-future` directory, and compares the two logs.

use ottla_storage::{
    Log,
    broker::{AppendError, FetchRead, ReadError},
};
use ottla_types::{LeaderEpoch, Now};

use super::MoveFault;

/// Most bytes copied in one step.
pub(super) const CHUNK: usize = 1 << 20;

/// Copies the next records, up to [`CHUNK`] bytes. Returns how many bytes were copied.
pub(super) fn catch_up(
    now: Now,
    from: &Log,
    to: &Log,
    epoch: LeaderEpoch,
) -> Result<u64, MoveFault> {
    let (start, end) = (from.log_start_offset(), from.log_end_offset());
    to.tiering().set_tiered(from.tiering().is_tiered());
    if to.log_end_offset() > end {
        to.truncate_to(now, end)?;
    }
    let is_behind = to.log_end_offset() < from.tiering().local_start_offset();
    if is_behind || has_diverged(from, to) || lacks_history(from, to) {
        if from.tiering().local_start_offset() > start {
            to.tiering().restart_like(now, from)?;
        } else {
            to.truncate_fully_and_start_at(now, start)?;
        }
    }
    if to.log_start_offset() < start {
        to.delete_records_before(start)?;
    }
    if to.log_end_offset() >= end {
        return Ok(0);
    }
    let (data, _) = match from.read_checked(&FetchRead::new(to.log_end_offset(), CHUNK, end)) {
        // Retention has removed the segment meanwhile. The next step starts after it.
        Err(ReadError::OutOfRange { .. }) => return Ok(0),
        read => read?,
    };
    if data.is_empty() || has_diverged(from, to) {
        return Ok(0);
    }
    let before = to.size();
    let appended = match to.append_as_follower(now, &data, epoch) {
        // DeleteRecords has moved the log start into the middle of the first batch: start at the batch.
        Err(AppendError::OffsetsOutOfOrder { first, end })
            if first < end && to.log_start_offset() == end =>
        {
            to.truncate_fully_and_start_at(now, first)?;
            to.append_as_follower(now, &data, epoch)
        }
        appended => appended,
    };
    match appended {
        Ok(_) => Ok(to.size().saturating_sub(before).max(1)),
        // The records have a later leader epoch than this node's image.
        Err(AppendError::Empty) => Ok(0),
        Err(error) => Err(error.into()),
    }
}

/// Whether the last record of `copy` was truncated from `log` and replaced, as happens to followers.
pub(super) fn has_diverged(log: &Log, copy: &Log) -> bool {
    let last = copy.log_end_offset().plus(-1);
    let epochs = log.epoch_at(last).zip(copy.epoch_at(last));
    last >= log.log_start_offset().max(copy.log_start_offset())
        && epochs.is_some_and(|(of_log, of_copy)| of_log != of_copy)
}

/// Whether `copy` starts after a tiered `log`, so that it would hide remote records.
pub(super) fn lacks_history(log: &Log, copy: &Log) -> bool {
    // The start of the log may rise meanwhile, so it is read last.
    log.tiering().is_tiered() && copy.log_start_offset() > log.log_start_offset()
}
