//! The conversions of the APIs of streams groups. The types of Kafka 4.3 and 4.4 have the same bytes at version 0.

use ottla_protocol::{
    Reader, Response, Writer,
    messages::{
        StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
        StreamsGroupHeartbeatResponse, v4_4,
    },
};

use super::ExchangeError;

/// Kafka's defaults of `streams.task.offset.interval.ms` and `streams.acceptable.recovery.lag`.
const TASK_OFFSET_INTERVAL_MS: i32 = 60_000;
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;
/// The status of a topology description that was asked for, but is not stored.
const NOT_STORED: i8 = 1;

pub(super) fn heartbeat(
    request: &v4_4::StreamsGroupHeartbeatRequest<'_>,
) -> Result<StreamsGroupHeartbeatRequest<'static>, ExchangeError> {
    let mut bytes = Writer::new();
    request.encode(&mut bytes, 0)?;
    let bytes = bytes.into_vec();
    Ok(StreamsGroupHeartbeatRequest::decode(&mut Reader::trusted(&bytes), 0)?.into_owned())
}

pub(super) fn describe(
    request: &v4_4::StreamsGroupDescribeRequest<'_>,
) -> StreamsGroupDescribeRequest<'static> {
    let request = request.clone().into_owned();
    StreamsGroupDescribeRequest {
        group_ids: request.group_ids,
        include_authorized_operations: request.include_authorized_operations,
        unknown_tags: request.unknown_tags,
    }
}

pub(super) fn heartbeat_response(
    reply: &StreamsGroupHeartbeatResponse<'_>,
) -> Result<v4_4::StreamsGroupHeartbeatResponse<'static>, ExchangeError> {
    let bytes = encode(reply)?;
    let mut response =
        v4_4::StreamsGroupHeartbeatResponse::decode(&mut Reader::trusted(&bytes), 0)?;
    if response.error_code.is_none() && response.member_epoch >= 0 {
        response.task_offset_interval_ms = TASK_OFFSET_INTERVAL_MS;
        response.acceptable_recovery_lag = ACCEPTABLE_RECOVERY_LAG;
    }
    Ok(response.into_owned())
}

pub(super) fn describe_response(
    reply: &StreamsGroupDescribeResponse<'_>,
    wants_description: bool,
) -> Result<v4_4::StreamsGroupDescribeResponse<'static>, ExchangeError> {
    let bytes = encode(reply)?;
    let mut response = v4_4::StreamsGroupDescribeResponse::decode(&mut Reader::trusted(&bytes), 0)?;
    for group in response
        .groups
        .iter_mut()
        .filter(|it| it.error_code.is_none())
    {
        group.assignor_name = Some("sticky".into());
        if wants_description {
            group.topology_description_status = NOT_STORED;
        }
    }
    Ok(response.into_owned())
}

fn encode(reply: &impl Response) -> Result<Vec<u8>, ExchangeError> {
    let mut bytes = Writer::new();
    reply.encode(&mut bytes, 0)?;
    Ok(bytes.into_vec())
}
