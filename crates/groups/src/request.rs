//! Requests to a coordinator and its answers, made of the structs of the protocol.

use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, ConsumerGroupDescribeRequest,
    ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    DeleteGroupsRequest, DeleteGroupsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    LeaveGroupResponse, ListGroupsRequest, ListGroupsResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse, SyncGroupRequest, SyncGroupResponse, TxnOffsetCommitRequest,
    TxnOffsetCommitResponse,
    describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup,
    describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup,
    offset_fetch_request::OffsetFetchRequestGroup, offset_fetch_response::OffsetFetchResponseGroup,
};
use ottla_types::RequestToken;

/// The caller of a request.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// Comes back with the answer.
    pub token: RequestToken,
    /// Version of the request; the answer is one that this version can express.
    pub api_version: i16,
    /// Client id of the request header, "" when it is null.
    pub client_id: &'a str,
    /// Address of the client. Kafka writes it with a slash in front: `/127.0.0.1`.
    pub client_host: &'a str,
}

/// A request to one coordinator. The caller has checked authorisation and that topics exist, and
/// has split requests over several groups by coordinator. [`Exchange`](crate::Exchange) converts a decoded request.
///
/// The coordinator looks up a topic that has only an id in its [`Topics`](crate::Topics), and refuses it if it is not there.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRequest {
    /// JoinGroup.
    JoinGroup(JoinGroupRequest<'static>),
    /// SyncGroup.
    SyncGroup(SyncGroupRequest<'static>),
    /// Heartbeat.
    Heartbeat(HeartbeatRequest<'static>),
    /// LeaveGroup; both the single member of versions 0 to 2 and the list are understood.
    LeaveGroup(LeaveGroupRequest<'static>),
    /// OffsetCommit.
    OffsetCommit(OffsetCommitRequest<'static>),
    /// TxnOffsetCommit; the caller has verified that the transaction holds the partition.
    TxnOffsetCommit(TxnOffsetCommitRequest<'static>),
    /// One group of an OffsetFetch; null topics mean all.
    OffsetFetch {
        /// The group and its topics.
        group: OffsetFetchRequestGroup<'static>,
        /// Answer UNSTABLE_OFFSET_COMMIT where a transaction is pending.
        require_stable: bool,
    },
    /// OffsetDelete.
    OffsetDelete(OffsetDeleteRequest<'static>),
    /// ListGroups, of this coordinator only.
    ListGroups(ListGroupsRequest<'static>),
    /// DescribeGroups.
    DescribeGroups(DescribeGroupsRequest<'static>),
    /// DeleteGroups.
    DeleteGroups(DeleteGroupsRequest<'static>),
    /// ConsumerGroupHeartbeat. The caller has checked that the client may describe the topics that it names.
    ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest<'static>),
    /// ConsumerGroupDescribe.
    ConsumerGroupDescribe(ConsumerGroupDescribeRequest<'static>),
    /// ShareGroupHeartbeat. The caller has checked that the client may describe the topics that it names.
    ShareGroupHeartbeat(ShareGroupHeartbeatRequest<'static>),
    /// ShareGroupDescribe.
    ShareGroupDescribe(ShareGroupDescribeRequest<'static>),
    /// One group of a DescribeShareGroupOffsets; null topics mean all.
    DescribeShareGroupOffsets(DescribeShareGroupOffsetsRequestGroup<'static>),
    /// AlterShareGroupOffsets.
    AlterShareGroupOffsets(AlterShareGroupOffsetsRequest<'static>),
    /// DeleteShareGroupOffsets.
    DeleteShareGroupOffsets(DeleteShareGroupOffsetsRequest<'static>),
    /// StreamsGroupHeartbeat. The caller has checked that the client may describe the topics of the topology.
    StreamsGroupHeartbeat(StreamsGroupHeartbeatRequest<'static>),
    /// StreamsGroupDescribe.
    StreamsGroupDescribe(StreamsGroupDescribeRequest<'static>),
}

/// The answer to a [`GroupRequest`] of the same name.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupReply {
    /// JoinGroup.
    JoinGroup(JoinGroupResponse<'static>),
    /// SyncGroup.
    SyncGroup(SyncGroupResponse<'static>),
    /// Heartbeat.
    Heartbeat(HeartbeatResponse<'static>),
    /// LeaveGroup, already in the form of the version requested.
    LeaveGroup(LeaveGroupResponse<'static>),
    /// OffsetCommit.
    OffsetCommit(OffsetCommitResponse<'static>),
    /// TxnOffsetCommit.
    TxnOffsetCommit(TxnOffsetCommitResponse<'static>),
    /// One group of an OffsetFetch.
    OffsetFetch(OffsetFetchResponseGroup<'static>),
    /// OffsetDelete.
    OffsetDelete(OffsetDeleteResponse<'static>),
    /// ListGroups.
    ListGroups(ListGroupsResponse<'static>),
    /// DescribeGroups. The caller adds the authorised operations.
    DescribeGroups(DescribeGroupsResponse<'static>),
    /// DeleteGroups.
    DeleteGroups(DeleteGroupsResponse<'static>),
    /// ConsumerGroupHeartbeat.
    ConsumerGroupHeartbeat(ConsumerGroupHeartbeatResponse<'static>),
    /// ConsumerGroupDescribe. The caller adds the authorised operations, and refuses groups with
    /// topics that the client may not describe.
    ConsumerGroupDescribe(ConsumerGroupDescribeResponse<'static>),
    /// ShareGroupHeartbeat.
    ShareGroupHeartbeat(ShareGroupHeartbeatResponse<'static>),
    /// ShareGroupDescribe. The caller adds the authorised operations, and refuses groups with
    /// topics that the client may not describe.
    ShareGroupDescribe(ShareGroupDescribeResponse<'static>),
    /// One group of a DescribeShareGroupOffsets. It says which partitions to describe: the caller asks their
    /// share coordinators, and fills in start offsets and lags. Partitions without a topic id do not exist.
    DescribeShareGroupOffsets(DescribeShareGroupOffsetsResponseGroup<'static>),
    /// AlterShareGroupOffsets.
    AlterShareGroupOffsets(AlterShareGroupOffsetsResponse<'static>),
    /// DeleteShareGroupOffsets.
    DeleteShareGroupOffsets(DeleteShareGroupOffsetsResponse<'static>),
    /// StreamsGroupHeartbeat.
    StreamsGroupHeartbeat(StreamsGroupHeartbeatResponse<'static>),
    /// StreamsGroupDescribe. The caller adds the authorised operations, and refuses groups with
    /// topics that the client may not describe.
    StreamsGroupDescribe(StreamsGroupDescribeResponse<'static>),
}

impl GroupRequest {
    /// Whether [`topics_changed`](crate::Coordinator::topics_changed) must have been called before. It is also
    /// needed for a request that has topic ids instead of names.
    #[must_use]
    pub const fn needs_topics(&self) -> bool {
        matches!(
            self,
            Self::ConsumerGroupHeartbeat(_)
                | Self::ShareGroupHeartbeat(_)
                | Self::DescribeShareGroupOffsets(_)
                | Self::AlterShareGroupOffsets(_)
                | Self::DeleteShareGroupOffsets(_)
                | Self::StreamsGroupHeartbeat(_)
                | Self::StreamsGroupDescribe(_)
        )
    }

    /// Whether the group id is empty where Kafka forbids it. Offsets may be kept under "".
    pub(crate) fn lacks_group_id(&self) -> bool {
        match self {
            Self::JoinGroup(request) => request.group_id.is_empty(),
            Self::SyncGroup(request) => request.group_id.is_empty(),
            Self::Heartbeat(request) => request.group_id.is_empty(),
            Self::LeaveGroup(request) => request.group_id.is_empty(),
            Self::TxnOffsetCommit(request) => request.group_id.is_empty(),
            Self::OffsetDelete(request) => request.group_id.is_empty(),
            Self::AlterShareGroupOffsets(request) => request.group_id.is_empty(),
            Self::DeleteShareGroupOffsets(request) => request.group_id.is_empty(),
            Self::OffsetCommit(_)
            | Self::OffsetFetch { .. }
            | Self::ListGroups(_)
            | Self::DescribeGroups(_)
            | Self::DeleteGroups(_)
            | Self::ConsumerGroupHeartbeat(_)
            | Self::ConsumerGroupDescribe(_)
            | Self::ShareGroupHeartbeat(_)
            | Self::ShareGroupDescribe(_)
            | Self::DescribeShareGroupOffsets(_)
            | Self::StreamsGroupHeartbeat(_)
            | Self::StreamsGroupDescribe(_) => false,
        }
    }
}

/// The facts about a request that only some kinds of requests use.
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
pub struct CallDetails<'a> {
    /// The topics that the client may describe; `None` for all. A member that subscribes by a regular expression is
    /// assigned no others.
    pub filter: Option<&'a crate::TopicFilter>,
    /// For StreamsGroupHeartbeat: the group's `streams.rack.aware.assignment.tags`.
    pub rack_aware_tags: &'a [String],
    /// For StreamsGroupHeartbeat: the topics that the client may create; `None` for all.
    pub creatable: Option<&'a crate::TopicFilter>,
    /// For OffsetCommit: whether Ottla's tag for a reset under running consumers takes effect. The caller must have checked
    /// that a client who sends the tag may delete the group.
    pub allows_forced_reset: bool,
}

impl std::fmt::Debug for CallDetails<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CallDetails")
            .field("rack_aware_tags", &self.rack_aware_tags)
            .finish_non_exhaustive()
    }
}
