//! The OffsetCommit of a forced reset. `reset/message.rs` in `ottla-groups` describes the values of its tag.

use ottla_protocol::{
    ApiKey,
    messages::{
        OffsetCommitRequest, OffsetCommitResponse,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    },
};
use ottla_types::{ErrorCode, TopicPartition, extensions::tags};
use ottla_wire::{DecodeError, Reader, Writer};

use super::{ForcedReset, ResetMember};
use crate::{
    ClientError, Connection,
    admin::groups::{PlannedOffset, ResetTarget, offsets::by_topic},
};

/// The version of OffsetCommit. It has tags, and identifies topics by name.
const API_VERSION: i16 = 8;
const VERSION: i8 = 0;

/// A coordinator's answer.
pub(super) enum Report {
    Unsupported,
    Unknown(String),
    Refused(ClientError),
    Pending,
    Stored {
        /// Each partition with its former and its new offset.
        offsets: Vec<(TopicPartition, Option<i64>, i64)>,
        members: Vec<ResetMember>,
        has_ended: bool,
    },
}

pub(super) async fn call(
    connection: &Connection,
    reset: &ForcedReset,
    id: i64,
    starts: bool,
) -> Result<Report, ClientError> {
    if connection.version_of(ApiKey::OFFSET_COMMIT)? < API_VERSION {
        return Ok(Report::Unsupported);
    }
    let request = request(reset, id, starts);
    let reply = connection.call_at(API_VERSION, &request).await?;
    let response = reply.decode(OffsetCommitResponse::decode)?;
    if let Some(tag) = response.unknown_tags.get(tags::FORCED_RESET) {
        return Ok(decode(tag)?);
    }
    for partition in response.topics.iter().flat_map(|it| &it.partitions) {
        match partition.error_code {
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::ILLEGAL_GENERATION => {}
            code @ ErrorCode::GROUP_AUTHORIZATION_FAILED => {
                return Err(ClientError::api_with(
                    code,
                    Some("A forced reset needs the rights Read and Delete on the group."),
                ));
            }
            code => ClientError::check(code, None)?,
        }
    }
    Ok(Report::Unsupported)
}

fn request(reset: &ForcedReset, id: i64, starts: bool) -> OffsetCommitRequest<'_> {
    // A question needs one partition, with which the response reports errors.
    let partitions = reset
        .plan
        .partitions
        .iter()
        .take(if starts { usize::MAX } else { 1 });
    let partitions = partitions.map(|(key, it)| (key, (it.offset, rule(reset, key, it))));
    let topics = by_topic(partitions, |partition_index, (committed_offset, rule)| {
        let mut partition = OffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            ..OffsetCommitRequestPartition::default()
        };
        if let Some(rule) = rule {
            partition.unknown_tags.push(tags::FORCED_RESET, &rule);
        }
        partition
    });
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| OffsetCommitRequestTopic {
            name: name.into(),
            partitions,
            ..OffsetCommitRequestTopic::default()
        });
    let mut request = OffsetCommitRequest {
        group_id: reset.plan.group.as_str().into(),
        // A coordinator that ignores the tag refuses a generation without a member, even in an empty group.
        generation_id_or_member_epoch: i32::MAX,
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    };
    let mut w = Writer::new();
    w.i8(VERSION);
    w.bool(starts);
    w.i64(id);
    request.unknown_tags.push(tags::FORCED_RESET, &w.into_vec());
    request
}

/// The tag of a partition whose new offset depends on the committed one.
fn rule(
    reset: &ForcedReset,
    partition: &TopicPartition,
    planned: &PlannedOffset,
) -> Option<Vec<u8>> {
    const SHIFT: u8 = 1;
    const EXPECT: u8 = 2;
    // The coordinator would take an offset beyond the end for progress since the plan, and not limit the shift.
    let returns_to_end = planned.current > Some(planned.end) && planned.offset == planned.end;
    let (kind, numbers) = match (reset.expected.get(partition), &reset.target) {
        (Some(expected), _) => (EXPECT, vec![*expected]),
        (None, ResetTarget::Shift(by)) if !returns_to_end => {
            (SHIFT, vec![*by, planned.start, planned.end])
        }
        (None, ResetTarget::Current) => (SHIFT, vec![0, 0, planned.end]),
        (None, _) => return None,
    };
    Some(
        std::iter::once(kind)
            .chain(numbers.into_iter().flat_map(i64::to_be_bytes))
            .collect(),
    )
}

fn decode(tag: &[u8]) -> Result<Report, DecodeError> {
    let mut r = Reader::new(tag);
    Ok(match (r.i8()?, r.i8()?) {
        (VERSION, 0) => Report::Unknown(r.string()?.into_owned()),
        (VERSION, 1) => Report::Refused(ClientError::api_with(
            ErrorCode(r.i16()?),
            Some(&*r.string()?),
        )),
        (VERSION, 2) => Report::Pending,
        (VERSION, status @ (3 | 4)) => {
            let (mut offsets, mut members) = (Vec::new(), Vec::new());
            for _ in 0..r.array_len()? {
                let partition = TopicPartition::new(&*r.string()?, r.i32()?);
                offsets.push((partition, Some(r.i64()?).filter(|it| *it >= 0), r.i64()?));
            }
            for _ in 0..r.array_len()? {
                let (id, client_id, host, result) =
                    (r.string()?, r.string()?, r.string()?, r.i8()?);
                members.push(ResetMember {
                    id: id.into_owned(),
                    client_id: client_id.into_owned(),
                    host: host.into_owned(),
                    has_followed: result != 0,
                    was_late: result == 2,
                });
            }
            Report::Stored {
                offsets,
                members,
                has_ended: status == 4,
            }
        }
        _ => Report::Unknown("The coordinator's answer is of a newer version.".to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::admin::groups::{kinds::GroupKind, reset::ResetPlan};

    #[test]
    fn a_shift_from_beyond_the_end_keeps_the_planned_offset() {
        let plan = ResetPlan {
            kind: GroupKind::Classic,
            group: "g".into(),
            partitions: BTreeMap::new(),
        };
        let reset = ForcedReset::new(plan, ResetTarget::Shift(-5));
        for (current, offset, is_shifted) in [(20, 15, true), (22, 17, true), (1000, 20, false)] {
            let planned = PlannedOffset {
                current: Some(current),
                start: 0,
                end: 20,
                requested: Some(current - 5),
                offset,
            };
            assert_eq!(
                rule(&reset, &TopicPartition::new("t", 0), &planned).is_some(),
                is_shifted
            );
        }
    }

    #[test]
    fn a_damaged_or_newer_report_is_not_a_success() {
        let ended = [0, 4, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, b'm', 0, 0, 0, 0, 1];
        assert!(matches!(
            decode(&ended),
            Ok(Report::Stored {
                has_ended: true,
                ..
            })
        ));
        assert!((0..ended.len()).all(|length| decode(ended.split_at(length).0).is_err()));
        assert!(decode(&[0, 4, 0x7f, 0xff, 0xff, 0xff]).is_err());
        assert!(matches!(decode(&[1, 4]), Ok(Report::Unknown(_))));
    }
}
