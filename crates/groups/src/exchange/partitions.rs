//! The refusal of commits for partitions that do not exist.

use ottla_protocol::messages::{
    offset_commit_response::OffsetCommitResponsePartition,
    txn_offset_commit_response::TxnOffsetCommitResponsePartition,
};
use ottla_types::ErrorCode;

use crate::{GroupReply, GroupRequest, Topics};

/// For each topic of a commit, the partitions that it lacks.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct UnknownPartitions(Vec<Vec<i32>>);

impl UnknownPartitions {
    /// Takes them out of a request whose topics have their names. Unknown topics are left to the coordinator.
    pub(super) fn take(request: &mut GroupRequest, topics: &Topics) -> Self {
        macro_rules! take {
            ($request:expr) => {
                Self(Vec::from_iter($request.topics.iter_mut().map(|topic| {
                    let known = topics.get(&topic.name);
                    let indexes = 0..known.map_or(i32::MAX, |it| it.partition_count());
                    let all = &mut topic.partitions;
                    let unknown = all.extract_if(.., |it| !indexes.contains(&it.partition_index));
                    unknown.map(|it| it.partition_index).collect()
                })))
            };
        }
        if let GroupRequest::OffsetCommit(request) = request {
            take!(request)
        } else if let GroupRequest::TxnOffsetCommit(request) = request {
            take!(request)
        } else {
            Self::default()
        }
    }

    /// Adds their errors to the reply, which has the topics of the request in their order.
    pub(super) fn refuse(&self, reply: &mut GroupReply) {
        macro_rules! refuse {
            ($reply:expr, $partition:ident) => {
                for (topic, indexes) in $reply.topics.iter_mut().zip(&self.0) {
                    topic.partitions.extend(indexes.iter().map(|it| $partition {
                        partition_index: *it,
                        error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                        ..$partition::default()
                    }));
                }
            };
        }
        if let GroupReply::OffsetCommit(reply) = reply {
            refuse!(reply, OffsetCommitResponsePartition);
        } else if let GroupReply::TxnOffsetCommit(reply) = reply {
            refuse!(reply, TxnOffsetCommitResponsePartition);
        }
    }
}
