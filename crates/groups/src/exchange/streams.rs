//! The settings in the heartbeat response of a streams group that a coordinator leaves to its caller.

use ottla_protocol::messages::StreamsGroupHeartbeatResponse;

/// Kafka's defaults of `streams.task.offset.interval.ms` and `streams.acceptable.recovery.lag`.
const TASK_OFFSET_INTERVAL_MS: i32 = 60_000;
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;

pub(super) fn add_settings(response: &mut StreamsGroupHeartbeatResponse<'_>) {
    if response.error_code.is_none() && response.member_epoch >= 0 {
        response.task_offset_interval_ms = TASK_OFFSET_INTERVAL_MS;
        response.acceptable_recovery_lag = ACCEPTABLE_RECOVERY_LAG;
    }
}
