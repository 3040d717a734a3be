//! The values of the tag `FORCED_RESET` in OffsetCommit. `ottla-client` has the other side.
//!
//! ```text
//! request      version 0: int8, starts: bool, id of the reset: int64
//! a partition  no tag: set the offset; -1 stands for no offset
//!              1: int8, by, start, end: int64    shift the committed offset, if there is one, within these limits
//!              2: int8, expected: int64          refuse the whole reset unless this offset is committed; -1 stands for no offset
//! response     version 0: int8, status: int8, and by status:
//!              0 unknown   reason: string
//!              1 refused   error: int16, reason: string
//!              2 pending
//!              3 stored, 4 ended
//!                          [topic: string, partition: int32, former offset or -1: int64, offset: int64]
//!                          [member id, client id, host: string, result: int8]
//! a result     0: has not followed, 1: has followed, 2: has followed, but records of its other partitions may repeat
//! ```

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::OffsetCommitRequest;
use ottla_types::{ErrorCode, extensions::tags};
use ottla_wire::{EncodeError, Reader, Writer};

use super::{Failure, Phase, Reset, Step};
use crate::offsets::OffsetKey;

const VERSION: i8 = 0;
const UNKNOWN: i8 = 0;
const REFUSED: i8 = 1;
const PENDING: i8 = 2;
const STORED: i8 = 3;
const ENDED: i8 = 4;

pub(super) struct Order {
    pub(super) starts: bool,
    pub(super) id: i64,
}

impl Order {
    pub(super) fn decode(tag: &[u8]) -> Option<Self> {
        let mut r = Reader::new(tag);
        let (version, starts, id) = (r.i8().ok()?, r.bool().ok()?, r.i64().ok()?);
        (version == VERSION && r.remaining() == 0).then_some(Self { starts, id })
    }
}

/// Whether a request orders a forced reset, rather than asking for the progress of one.
#[must_use]
pub fn starts_forced_reset(request: &OffsetCommitRequest<'_>) -> bool {
    request
        .unknown_tags
        .get(tags::FORCED_RESET)
        .and_then(Order::decode)
        .is_some_and(|it| it.starts)
}

/// How a new offset depends on the committed one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Rule {
    Set,
    Shift { by: i64, start: i64, end: i64 },
    Expect(i64),
}

impl Rule {
    fn decode(tag: &[u8]) -> Option<Self> {
        let mut r = Reader::new(tag);
        let rule = match r.i8().ok()? {
            1 => Self::Shift {
                by: r.i64().ok()?,
                start: r.i64().ok().filter(|it| *it >= 0)?,
                end: r.i64().ok()?,
            },
            2 => Self::Expect(r.i64().ok()?),
            _ => return None,
        };
        (r.remaining() == 0).then_some(rule)
    }
}

/// The changes that a request orders. `None` if there are none, or one is malformed.
pub(super) fn steps(
    group: &Arc<str>,
    request: &OffsetCommitRequest<'_>,
) -> Option<BTreeMap<OffsetKey, Step>> {
    let mut steps = BTreeMap::new();
    for topic in &request.topics {
        let name: Arc<str> = topic.name.as_ref().into();
        for partition in &topic.partitions {
            let key = OffsetKey {
                group: Arc::clone(group),
                topic: Arc::clone(&name),
                partition: partition.partition_index,
            };
            let step = Step {
                topic_id: topic.topic_id,
                rule: partition
                    .unknown_tags
                    .get(tags::FORCED_RESET)
                    .map_or(Some(Rule::Set), Rule::decode)?,
                former: None,
                offset: Some(partition.committed_offset).filter(|it| *it >= -1)?,
            };
            steps.insert(key, step);
        }
    }
    (!steps.is_empty()).then_some(steps)
}

pub(super) fn report(reset: Option<&Reset>) -> Result<Vec<u8>, EncodeError> {
    let Some(reset) = reset else {
        return unknown("The coordinator has moved or restarted, or another reset has begun.");
    };
    let mut w = match reset.phase {
        Phase::Failed(reason) => return failure(reason),
        Phase::Draining | Phase::Writing(_) => return Ok(begin(PENDING).into_vec()),
        Phase::Following => begin(STORED),
        Phase::Ended => begin(ENDED),
    };
    w.array_len(reset.steps.len())?;
    for (key, step) in &reset.steps {
        w.string(&key.topic)?;
        w.i32(key.partition);
        w.i64(step.former.unwrap_or(-1));
        w.i64(step.offset);
    }
    w.array_len(reset.followers.len())?;
    for member in &reset.followers {
        w.string(&member.id)?;
        w.string(&member.client_id)?;
        w.string(&member.client_host)?;
        w.i8(match (member.has_followed, member.was_late) {
            (false, _) => 0,
            (true, false) => 1,
            (true, true) => 2,
        });
    }
    Ok(w.into_vec())
}

pub(super) fn failure(failure: Failure) -> Result<Vec<u8>, EncodeError> {
    let (code, reason) = match failure {
        Failure::Append(code) => {
            return unknown(&format!("Writing the offsets failed with {}.", code.name()));
        }
        Failure::Malformed => (
            ErrorCode::INVALID_REQUEST,
            "The coordinator cannot read the request.",
        ),
        Failure::Busy => (
            ErrorCode::INVALID_REQUEST,
            "Another reset of the group is in progress.",
        ),
        Failure::NotConsumers => (
            ErrorCode::INVALID_REQUEST,
            "A reset cannot be forced on Kafka Streams, Connect workers, share groups or other special groups. Stop the members first.",
        ),
        Failure::MixedProtocols => (
            ErrorCode::INVALID_REQUEST,
            "The group has members of both the classic and the consumer protocol. Finish its migration first.",
        ),
        Failure::WouldSkip => (
            ErrorCode::INVALID_REQUEST,
            "A member with an eager assignor would also give up partitions without a committed offset, and could skip records there. Reset those partitions first, or stop the consumers.",
        ),
        Failure::Moved => (
            ErrorCode::INVALID_REQUEST,
            "The group has committed another offset in the meantime.",
        ),
        Failure::TopicDeleted => (
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            "A topic of the reset was deleted.",
        ),
        Failure::OpenTransaction => (
            ErrorCode::UNSTABLE_OFFSET_COMMIT,
            "An open transaction holds offsets of the group. Try again when it has ended.",
        ),
        Failure::Unsettled => (
            ErrorCode::NON_EMPTY_GROUP,
            "The members did not give up their partitions in time.",
        ),
    };
    let mut w = begin(REFUSED);
    w.i16(code.0);
    w.string(reason)?;
    Ok(w.into_vec())
}

fn unknown(reason: &str) -> Result<Vec<u8>, EncodeError> {
    let mut w = begin(UNKNOWN);
    w.string(reason)?;
    Ok(w.into_vec())
}

fn begin(status: i8) -> Writer {
    let mut w = Writer::new();
    w.i8(VERSION);
    w.i8(status);
    w
}
