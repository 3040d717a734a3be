//! Injected bugs, which test the simulation itself: it must find each of them.
//!
//! A bug changes the messages between the nodes, or their disks. The code of the nodes is the same as without it.

use std::path::Path;

use ottla_protocol::{
    ApiKey, Frame, encode_request, encode_response,
    messages::{
        AlterPartitionRequest, BeginQuorumEpochRequest, BrokerHeartbeatResponse, FetchRequest,
        FetchResponse, VoteRequest, VoteResponse,
        alter_partition_request::BrokerState,
        fetch_response::{EpochEndOffset, PartitionData},
    },
    parse_request, parse_response,
};
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_types::Uuid;

use crate::{Hold, TestNode};

/// Id of the topic of the metadata log.
pub(super) const METADATA: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

const VOTE: &str = "/data/__cluster_metadata-0/quorum-state";
pub(super) const CLEAN_SHUTDOWN: &str = "/data/.kafka_cleanshutdown";

/// A bug that can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// One of [`crash::BUGS`](crate::crash::BUGS), by its name.
    Disk(&'static str),
    /// After a power cut, a voter starts with an empty disk.
    SwappedDisk,
    /// A candidate claims that its log is longer than all others.
    ShortLogElected,
    /// A voter grants its vote to every candidate.
    ManyVotes,
    /// A follower of the metadata log treats all fetched records as committed.
    CommitsTooSoon,
    /// A follower of the metadata log does not truncate records that its leader does not have.
    KeepsDivergingRecords,
    /// A follower of the metadata log claims that its last record is of the current epoch.
    IgnoresEpochs,
    /// A follower of the metadata log claims to have the record that it fetches next.
    AcknowledgesTooSoon,
    /// The leader of the metadata quorum announces another node as the leader.
    NamesWrongLeader,
    /// Responses to heartbeats of brokers are lost.
    LosesHeartbeats,
    /// A follower of a partition claims to have one record more than it has.
    ReplicaClaimsTooMuch,
    /// A follower of a partition does not truncate records that its leader does not have.
    ReplicaKeepsDivergingRecords,
    /// A follower of a partition treats all its records as committed.
    ReplicaCommitsTooSoon,
    /// A leader proposes all replicas as in-sync.
    EverybodyInSync,
    /// Responses to AlterPartition are lost.
    LosesInSyncAnswers,
    /// A leader acknowledges records before its followers have them.
    LeaderAcknowledgesAlone,
    /// Duplicates of idempotent producers are not detected.
    ForgetsProducers,
    /// Commits of consumer offsets are acknowledged, but lost.
    ForgetsOffsets,
    /// Group coordinators are never loaded.
    NeverLoadsGroups,
    /// Readers receive records above the high watermark.
    ShowsUncommitted,
    /// The response to a repeated Produce request has another offset than the first one.
    MisplacesRepeatedRecords,
    /// Replicas that are not in sync are elected as leaders.
    UncleanElections,
    /// A follower of a partition does not send the epoch of its last record.
    ReplicaForgetsEpoch,
    /// A follower of a partition truncates one record too few.
    ReplicaCutsTooLittle,
    /// A follower swaps the records of two partitions in a fetch response.
    MixesPartitionsUp,
    /// The controller never completes a controlled shutdown.
    NeverLetsStop,
    /// A power cut removes the file `quorum-state`, which has the vote.
    ForgetsVote,
    /// After a power cut, the logs are not recovered.
    TrustsEveryLog,
}

/// Every bug, by its name.
pub const BUGS: &[(&str, Bug)] = &[
    ("log-sync-skipped", Bug::Disk("log-sync-skipped")),
    ("vote-sync-skipped", Bug::Disk("vote-sync-skipped")),
    ("swapped-disk", Bug::SwappedDisk),
    ("short-log-elected", Bug::ShortLogElected),
    ("many-votes", Bug::ManyVotes),
    ("commits-too-soon", Bug::CommitsTooSoon),
    ("keeps-diverging-records", Bug::KeepsDivergingRecords),
    ("ignores-epochs", Bug::IgnoresEpochs),
    ("acknowledges-too-soon", Bug::AcknowledgesTooSoon),
    ("names-wrong-leader", Bug::NamesWrongLeader),
    ("loses-heartbeats", Bug::LosesHeartbeats),
    ("replica-claims-too-much", Bug::ReplicaClaimsTooMuch),
    (
        "replica-keeps-diverging-records",
        Bug::ReplicaKeepsDivergingRecords,
    ),
    ("replica-commits-too-soon", Bug::ReplicaCommitsTooSoon),
    ("everybody-in-sync", Bug::EverybodyInSync),
    ("loses-in-sync-answers", Bug::LosesInSyncAnswers),
    ("leader-acknowledges-alone", Bug::LeaderAcknowledgesAlone),
    ("forgets-producers", Bug::ForgetsProducers),
    ("forgets-offsets", Bug::ForgetsOffsets),
    ("never-loads-groups", Bug::NeverLoadsGroups),
    ("shows-uncommitted", Bug::ShowsUncommitted),
    ("misplaces-repeated-records", Bug::MisplacesRepeatedRecords),
    ("unclean-elections", Bug::UncleanElections),
    ("replica-forgets-epoch", Bug::ReplicaForgetsEpoch),
    ("replica-cuts-too-little", Bug::ReplicaCutsTooLittle),
    ("mixes-partitions-up", Bug::MixesPartitionsUp),
    ("never-lets-stop", Bug::NeverLetsStop),
    ("forgets-vote", Bug::ForgetsVote),
    ("trusts-every-log", Bug::TrustsEveryLog),
    (
        "failed-sync-not-reported",
        Bug::Disk("failed-sync-not-reported"),
    ),
];

/// The names in [`BUGS`] that a node survives, since it has a second copy of its vote.
pub const HARMLESS_BUGS: &[&str] = &["forgets-vote", "vote-sync-skipped"];

/// A frame without its length prefix.
pub(super) fn bytes(frame: &Frame) -> Option<Vec<u8>> {
    let bytes = frame.to_vec().ok()?;
    Some(bytes.get(4..)?.to_vec())
}

impl Bug {
    /// Injects the bug into a node that starts.
    pub(super) fn spoil_node(self, node: &mut TestNode) {
        if self == Self::NeverLoadsGroups {
            node.hold(Hold::Loads);
        }
    }

    /// Injects the bug into a disk after a power cut.
    pub(super) fn spoil_disk(self, disk: &mut MemoryFileSystem) {
        match self {
            Self::SwappedDisk => *disk = MemoryFileSystem::new(),
            // The file may not exist yet.
            Self::ForgetsVote => drop(disk.remove_file(Path::new(VOTE))),
            Self::TrustsEveryLog => {
                let marked = disk.replace(Path::new(CLEAN_SHUTDOWN), b"");
                marked.expect("a directory of logs");
            }
            _ => return,
        }
        disk.sync_all();
    }

    /// The request that replaces one between nodes. `None` if the bug does not change it.
    pub(super) fn spoil_request(self, frame: &[u8]) -> Option<Vec<u8>> {
        let (header, mut body) = parse_request(frame).ok()?;
        let version = header.request_api_version;
        let changed = match (self, ApiKey(header.request_api_key)) {
            (Self::ShortLogElected, ApiKey::VOTE) => {
                let mut request = VoteRequest::decode(&mut body, version).ok()?;
                let asked = request.topics.first_mut()?.partitions.first_mut()?;
                asked.last_offset_epoch = asked.replica_epoch - i32::from(!asked.pre_vote);
                asked.last_offset = i64::MAX / 2;
                encode_request(version, &header, &request)
            }
            (Self::IgnoresEpochs, ApiKey::FETCH) => {
                let mut request = FetchRequest::decode(&mut body, version).ok()?;
                let asked = request.topics.first_mut()?.partitions.first_mut()?;
                asked.last_fetched_epoch = asked.current_leader_epoch;
                encode_request(version, &header, &request)
            }
            (Self::AcknowledgesTooSoon, ApiKey::FETCH) => {
                let mut request = FetchRequest::decode(&mut body, version).ok()?;
                let asked = request.topics.first_mut()?.partitions.first_mut()?;
                // The leader then counts the next record that it appends as replicated.
                asked.fetch_offset += i64::from(asked.fetch_offset > 0);
                encode_request(version, &header, &request)
            }
            (Self::ReplicaClaimsTooMuch, ApiKey::FETCH) => {
                let mut request = FetchRequest::decode(&mut body, version).ok()?;
                let topics = request.topics.iter_mut();
                let topics = topics.filter(|topic| topic.topic_id != METADATA);
                for asked in topics.flat_map(|topic| &mut topic.partitions) {
                    asked.fetch_offset += i64::from(asked.fetch_offset > 0);
                }
                encode_request(version, &header, &request)
            }
            (Self::ReplicaForgetsEpoch, ApiKey::FETCH) => {
                let mut request = FetchRequest::decode(&mut body, version).ok()?;
                let topics = request.topics.iter_mut();
                let topics = topics.filter(|topic| topic.topic_id != METADATA);
                for asked in topics.flat_map(|topic| &mut topic.partitions) {
                    asked.last_fetched_epoch = -1;
                }
                encode_request(version, &header, &request)
            }
            (Self::EverybodyInSync, ApiKey::ALTER_PARTITION) => {
                let mut request = AlterPartitionRequest::decode(&mut body, version).ok()?;
                let topics = request.topics.iter_mut();
                for proposed in topics.flat_map(|topic| &mut topic.partitions) {
                    let member = |broker_id| BrokerState {
                        broker_id,
                        ..BrokerState::default()
                    };
                    proposed.new_isr_with_epochs = (1..=3).map(member).collect();
                }
                encode_request(version, &header, &request)
            }
            (Self::NamesWrongLeader, ApiKey::BEGIN_QUORUM_EPOCH) => {
                let mut request = BeginQuorumEpochRequest::decode(&mut body, version).ok()?;
                let told = request.topics.first_mut()?.partitions.first_mut()?;
                told.leader_id = told.leader_id % 3 + 1;
                encode_request(version, &header, &request)
            }
            _ => return None,
        };
        bytes(&changed.ok()?)
    }

    /// The response that replaces one between nodes. `None` if the bug does not change it.
    pub(super) fn spoil_response(
        self,
        (api, version): (ApiKey, i16),
        frame: &[u8],
    ) -> Option<Vec<u8>> {
        let (header, mut body) = parse_response(api, version, frame).ok()?;
        let id = header.correlation_id;
        let changed = match (self, api) {
            (Self::ManyVotes, ApiKey::VOTE) => {
                let mut response = VoteResponse::decode(&mut body, version).ok()?;
                let partition = response.topics.first_mut()?.partitions.first_mut()?;
                partition.vote_granted = partition.error_code.is_none();
                (partition.leader_id, response.node_endpoints) = (-1, Vec::new());
                encode_response(version, id, &response)
            }
            (Self::CommitsTooSoon, ApiKey::FETCH) => {
                let mut response = FetchResponse::decode(&mut body, version).ok()?;
                let partition = response.responses.first_mut()?.partitions.first_mut()?;
                partition.high_watermark = i64::MAX;
                encode_response(version, id, &response)
            }
            (Self::KeepsDivergingRecords, ApiKey::FETCH) => {
                let mut response = FetchResponse::decode(&mut body, version).ok()?;
                let partition = response.responses.first_mut()?.partitions.first_mut()?;
                partition.diverging_epoch = EpochEndOffset::default();
                encode_response(version, id, &response)
            }
            (Self::NeverLetsStop, ApiKey::BROKER_HEARTBEAT) => {
                let mut response = BrokerHeartbeatResponse::decode(&mut body, version).ok()?;
                response.should_shut_down = false;
                encode_response(version, id, &response)
            }
            (
                Self::ReplicaKeepsDivergingRecords
                | Self::ReplicaCommitsTooSoon
                | Self::ReplicaCutsTooLittle
                | Self::MixesPartitionsUp,
                ApiKey::FETCH,
            ) => {
                let mut response = FetchResponse::decode(&mut body, version).ok()?;
                let topics = response.responses.iter_mut();
                for topic in topics.filter(|topic| topic.topic_id != METADATA) {
                    self.spoil_partitions(&mut topic.partitions);
                }
                encode_response(version, id, &response)
            }
            _ => return None,
        };
        bytes(&changed.ok()?)
    }

    /// Injects the bug into the partitions of a fetch response.
    fn spoil_partitions(self, partitions: &mut [PartitionData<'_>]) {
        if let (Self::MixesPartitionsUp, [first, second, ..]) = (self, &mut *partitions) {
            std::mem::swap(&mut first.records, &mut second.records);
        }
        for partition in partitions {
            match self {
                Self::ReplicaCommitsTooSoon => partition.high_watermark = i64::MAX,
                Self::ReplicaKeepsDivergingRecords => {
                    partition.diverging_epoch = EpochEndOffset::default();
                }
                Self::ReplicaCutsTooLittle if partition.diverging_epoch.end_offset >= 0 => {
                    partition.diverging_epoch.end_offset += 1;
                }
                _ => {}
            }
        }
    }

    /// Whether the bug drops the responses of this API.
    pub(super) fn loses(self, api: ApiKey) -> bool {
        match self {
            Self::LosesHeartbeats => api == ApiKey::BROKER_HEARTBEAT,
            Self::LosesInSyncAnswers => api == ApiKey::ALTER_PARTITION,
            _ => false,
        }
    }
}
