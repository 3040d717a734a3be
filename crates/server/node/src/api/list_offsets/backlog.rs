//! A leader's facts for the status of groups: when records have arrived, and when retention deletes them.
//!
//! The request names offsets, so the right to describe the topic suffices. Only the progress of share groups needs more.
//! `docs/develop/decisions/0014-group-status.md` has the layout of the tagged field.

use std::time::Duration;

use ottla_protocol::messages::{
    list_offsets_request::ListOffsetsPartition, list_offsets_response::ListOffsetsPartitionResponse,
};
use ottla_storage::broker::{DeletedRecords, Unread};
use ottla_tiering::Span;
use ottla_types::{ErrorCode, Mono, Offset, Saturate, effort, extensions::tags};
use ottla_wire::Reader;

use crate::{
    admission::{Operation, Resource},
    partitions::{Partition, ReadBound},
    request::Call,
};

const VERSION: i64 = 0;
/// The most offsets of one partition that are answered.
const MAX_OFFSETS: usize = 10_000;
/// The estimated work of one search in the log.
const SEARCH: Duration = Duration::from_micros(50);
/// The log is not read for a group whose backlog is younger than this, unless it is so short that it may be only markers.
const FRESH: Duration = Duration::from_secs(60);
const SHORT_BACKLOG: i64 = 8;
/// The time over which the growth of the log is measured.
const RATE_SPAN: Duration = Duration::from_secs(600);
const NONE: i64 = -1;
/// The flags of `NEXT_RECORDS`.
const CERTAIN: u8 = 1;
const RECORD_DELETED: u8 = 2;
const NOTHING_DELETED: u8 = 4;

/// Adds the facts to `answer`, if the request asks for them.
pub(super) fn add(
    call: &Call<'_>,
    partition: &Partition,
    asked: &ListOffsetsPartition<'_>,
    mut answer: ListOffsetsPartitionResponse<'static>,
) -> ListOffsetsPartitionResponse<'static> {
    let question = |tag| asked.unknown_tags.get(tag);
    if !answer.error_code.is_none() {
        return answer;
    }
    if let Some(offsets) = question(tags::GROUP_STATUS) {
        let mut flags = Vec::new();
        let numbers = match describe(call, partition, offsets, &mut flags) {
            Ok(numbers) => numbers,
            Err(code) => return super::refused(asked.partition_index, code),
        };
        let bytes = Vec::from_iter(numbers.into_iter().flat_map(i64::to_be_bytes));
        answer.unknown_tags.push(tags::GROUP_STATUS, &bytes);
        answer.unknown_tags.push(tags::NEXT_RECORDS, &flags);
        if let Some(groups) = question(tags::SHARE_PROGRESS) {
            let times = share_progress(call, partition, groups);
            answer.unknown_tags.push(tags::SHARE_PROGRESS, &times);
        }
    }
    if question(tags::SKIPS).is_some() {
        answer
            .unknown_tags
            .push(tags::SKIPS, &skips(call.now.mono, partition));
    }
    answer
}

/// The age, the first offset and the end of each recent skip.
fn skips(now: Mono, partition: &Partition) -> Vec<u8> {
    let skips = partition.recent_skips(now).into_iter();
    let numbers =
        skips.flat_map(|(at, it)| [now.since(at).as_millis().saturate(), it.start.0, it.end.0]);
    numbers.flat_map(i64::to_be_bytes).collect()
}

/// For each of the share groups, the milliseconds since it last finished a record here.
fn share_progress(call: &Call<'_>, partition: &Partition, groups: &[u8]) -> Vec<u8> {
    let (mut reader, access) = (Reader::new(groups), call.access().probing());
    let groups = std::iter::from_fn(|| reader.string().ok()).take(MAX_OFFSETS);
    let times = groups.map(|group| {
        let shares = call.node.share_partitions();
        let time = (access.allows(Operation::Describe, Resource::Group(&group)))
            .then(|| shares.standstill(call.now.mono, &group, partition));
        time.flatten().map_or(NONE, |it| it.as_millis().saturate())
    });
    times.flat_map(i64::to_be_bytes).collect()
}

/// The flag that says whether records were deleted from `asked` on.
fn deleted_flag(partition: &Partition, asked: Offset) -> Result<u8, ErrorCode> {
    if asked >= partition.log().log_start_offset() {
        return Ok(NOTHING_DELETED);
    }
    effort::spend(SEARCH).map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?;
    Ok(
        match partition.inspect_log(|log| log.deleted_records(asked))? {
            DeletedRecords::Some => RECORD_DELETED,
            DeletedRecords::None => NOTHING_DELETED,
            _ => 0,
        },
    )
}

/// The numbers of `GROUP_STATUS`. Adds one byte to `flags` for each offset that it answers.
fn describe(
    call: &Call<'_>,
    partition: &Partition,
    offsets: &[u8],
    flags: &mut Vec<u8>,
) -> Result<Vec<i64>, ErrorCode> {
    let (offsets, []) = offsets.as_chunks::<8>() else {
        return Err(ErrorCode::INVALID_REQUEST);
    };
    let now = call.now;
    let since = |time: Mono| -> i64 { now.mono.since(time).as_millis().saturate() };
    let age = |timestamp: i64| {
        if timestamp < 0 {
            NONE
        } else {
            now.wall.0.saturating_sub(timestamp).max(0)
        }
    };
    let (start, end) = (
        partition.log().log_start_offset(),
        partition.high_watermark(),
    );
    let arrivals = partition.arrivals();
    let remote = call.node.remote().remote_part(partition);
    let newest = partition.inspect_log(ottla_storage::Log::last_timestamp)?;
    let mut numbers = vec![
        VERSION,
        end.0,
        partition.visible_end(ReadBound::LastStable).0,
        newest.map_or(NONE, age),
        since(arrivals.since),
        arrivals.samples.len().saturate(),
    ];
    numbers.extend(
        arrivals
            .samples
            .iter()
            .flat_map(|(time, offset)| [since(*time), offset.0]),
    );
    let fresh = arrivals.first_within(now.mono, FRESH).unwrap_or(end)..end.plus(-SHORT_BACKLOG);
    let recent = arrivals.first_within(now.mono, RATE_SPAN).unwrap_or(end);
    let growth = (
        bytes_from(partition, recent),
        now.mono.since(arrivals.since).min(RATE_SPAN),
    );
    for asked in offsets
        .iter()
        .take(MAX_OFFSETS)
        .map(|it| i64::from_be_bytes(*it))
    {
        let from = Offset(asked).max(start);
        let deleted = deleted_flag(partition, Offset(asked))?;
        if fresh.contains(&from) {
            flags.push(deleted);
            numbers.extend([asked, from.0, NONE, NONE]);
            continue;
        }
        effort::spend(SEARCH).map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?;
        let unread = match from < partition.log().tiering().local_start_offset() {
            true => Some(remote_unread(
                partition,
                remote.as_ref().map_err(|it| *it)?,
                from,
            )?),
            false => partition.inspect_log(|log| log.first_unread(from, end))?,
        };
        let is_certain = unread.is_none_or(|it| !it.is_estimate);
        flags.push(deleted | if is_certain { CERTAIN } else { 0 });
        numbers.extend(unread.map_or([asked, NONE, NONE, NONE], |it| {
            [
                asked,
                it.offset,
                age(it.timestamp),
                time_left(call, partition, &it, growth).unwrap_or(NONE),
            ]
        }));
    }
    Ok(numbers)
}

/// The record at `offset` in the object store, as far as the catalogue describes it.
fn remote_unread(
    partition: &Partition,
    spans: &[Span],
    offset: Offset,
) -> Result<Unread, ErrorCode> {
    let mut rest = spans.iter().skip_while(|it| it.offsets.end <= offset);
    let timestamp = rest
        .next()
        .ok_or(ErrorCode::REPLICA_NOT_AVAILABLE)?
        .segment
        .max_timestamp
        .0;
    let mut unread = Unread::default();
    (unread.offset, unread.timestamp, unread.segment_timestamp) = (offset.0, timestamp, timestamp);
    unread.is_estimate = true;
    unread.later_bytes = rest
        .map(|it| it.segment.size)
        .fold(partition.size_bytes(), u64::saturating_add);
    Ok(unread)
}

/// The bytes that were appended from `offset` on, estimated by the average size of the local records.
fn bytes_from(partition: &Partition, offset: Offset) -> u128 {
    let log = partition.log();
    let count =
        |from: Offset| u128::try_from(log.log_end_offset().0.saturating_sub(from.0)).unwrap_or(0);
    u128::from(log.size()) * count(offset)
        / count(log.segment_base_at(log.tiering().local_start_offset())).max(1)
}

/// The milliseconds until retention may delete `unread`, if the log keeps growing by `bytes` in each `span`.
fn time_left(
    call: &Call<'_>,
    partition: &Partition,
    unread: &Unread,
    (bytes, span): (u128, Duration),
) -> Option<i64> {
    let config = Some(partition.log().config()).filter(|it| it.delete)?;
    let by_time = (config.retention_ms >= 0).then(|| {
        let deadline = unread.segment_timestamp.saturating_add(config.retention_ms);
        deadline.saturating_sub(call.now.wall.0).max(0)
    });
    // A segment goes once the later ones alone reach the limit.
    let by_size = u64::try_from(config.retention_bytes)
        .ok()
        .and_then(|limit| -> Option<i64> {
            match limit
                .saturating_add(unread.room)
                .saturating_sub(unread.later_bytes)
            {
                0 => Some(0),
                missing => Some(
                    (u128::from(missing) * span.as_millis())
                        .checked_div(bytes)?
                        .saturate(),
                ),
            }
        });
    by_time.into_iter().chain(by_size).min()
}
