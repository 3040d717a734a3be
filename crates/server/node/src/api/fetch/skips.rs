//! Decides whether a fetch before the log start is a consumer's loss.

use ottla_types::{ErrorCode, Offset, extensions::client_ids};

use super::Reader;
use crate::{
    partitions::{Partition, Skipper},
    request::Call,
};

/// The client id of `ottla consume` and of Kafka's console consumer.
const CONSOLE_CONSUMER: &str = "console-consumer";

/// Notes the `read` at `offset` if it is a consumer's, and is out of range.
pub(super) fn note<T>(
    call: &Call<'_>,
    reader: &Reader,
    partition: &Partition,
    offset: i64,
    read: &Result<T, ErrorCode>,
) {
    let is_consumer = reader.replica_id < 0 && !reader.is_lookup;
    if is_consumer && offset == 0 && read.is_ok() {
        partition.note_read_at_zero(call.now.mono);
    }
    if !is_consumer || !matches!(read, Err(ErrorCode::OFFSET_OUT_OF_RANGE)) {
        return;
    }
    let client = call.connection.client;
    // Programs ask for offset 0 to begin with the oldest record. The REST proxy's callers share connections.
    let has_read = call.client_id != client_ids::REST_PROXY
        && client.is_some_and(|it| {
            it.has_read(partition.topic_id()) && partition.was_read_at_zero_since(it.opened())
        });
    let is_beginning = offset == 0 && !has_read;
    let is_tool = call.client_id == CONSOLE_CONSUMER || client.is_some_and(|it| it.is_internal());
    let skipper = match is_beginning || is_tool {
        true => Skipper::Casual,
        false => Skipper::consumer(call.client_id),
    };
    partition.note_skip(call.now.mono, skipper, Offset(offset), 0);
}
