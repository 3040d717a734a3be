//! Injected bugs in recovery, elections, transactions and share groups. The simulation must find each of them.
//!
//! Like a [`Bug`](super::Bug), a defect changes messages, disks or settings, and never the code of the nodes.

use std::path::Path;

use ottla_metadata::{LogCondition, LogReport, ReportLogs};
use ottla_protocol::{
    ApiKey, encode_request, encode_response,
    messages::{
        AddPartitionsToTxnResponse, AssignReplicasToDirsRequest, FetchRequest, FetchResponse,
        WriteShareGroupStateRequest, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    },
    parse_request, parse_response,
};
use ottla_records::batches;
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Offset};

use super::plant::{CLEAN_SHUTDOWN, METADATA, bytes};

const LOG_DIR: &str = "/data";
const META_PROPERTIES: &str = "/data/meta.properties";

/// A bug that [`run_with`](super::run_with) or [`damage::run`](super::damage::run) can inject, in addition to those of
/// [`Bug`](super::Bug).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// A broker creates no logs on a replaced disk.
    ReplacedDiskStaysEmpty,
    /// The controller does not notice that a broker's disk was replaced, so the broker stays an eligible leader.
    EmptyReplicaStaysEligible,
    /// A follower refuses a batch that begins before the leader's log start offset.
    RefusesBatchAtLogStart,
    /// Leaders never remove lagging followers from the ISR.
    NoLagCheck,
    /// The commit markers for one partition are written as abort markers.
    MarkerAbortsCommit,
    /// Abort markers are written for the wrong producer.
    MarkerMissesProducer,
    /// Leaders append transactional batches that the transaction coordinator has refused.
    SkipsVerification,
    /// The share coordinator stores no acknowledgements.
    ForgetsAcknowledgements,
    /// A replica that knows that it is short is elected before the complete ones.
    ShortReplicaLeads,
    /// A replica is not trusted after a crash, although it has synced its records.
    CrashedReplicaIsIneligible,
    /// When `ottla.acks.all.sync` is switched on, a follower waits for a sync that never runs.
    SyncIsNotOrdered,
    /// A follower does not truncate below its own log start.
    TruncationStopsAtLogStart,
}

/// The defects that runs with random faults find, by their names.
pub const DEFECTS: &[(&str, Defect)] = &[
    ("replaced-disk-stays-empty", Defect::ReplacedDiskStaysEmpty),
    (
        "empty-replica-stays-eligible",
        Defect::EmptyReplicaStaysEligible,
    ),
    ("refuses-batch-at-log-start", Defect::RefusesBatchAtLogStart),
    ("no-lag-check", Defect::NoLagCheck),
    ("marker-aborts-commit", Defect::MarkerAbortsCommit),
    ("marker-misses-producer", Defect::MarkerMissesProducer),
    ("skips-verification", Defect::SkipsVerification),
    ("forgets-acknowledgements", Defect::ForgetsAcknowledgements),
];

impl Defect {
    /// Whether the defect still has its effect on a broker that was unregistered.
    pub(super) fn allows_unregistering(self) -> bool {
        self != Self::EmptyReplicaStaysEligible
    }

    /// Injects the defect into the disk that replaces `old`.
    pub(super) fn spoil_new_disk(self, old: &MemoryFileSystem, new: &MemoryFileSystem) {
        if self != Self::EmptyReplicaStaysEligible {
            return;
        }
        // With the old directory id and broker epoch, the controller sees a clean restart.
        let paths = [META_PROPERTIES, CLEAN_SHUTDOWN].map(Path::new);
        if let [Ok(identity), Ok(epoch)] = paths.map(|path| old.read(path)) {
            new.create_dir_all(Path::new(LOG_DIR))
                .expect("an empty disk");
            for (path, bytes) in paths.into_iter().zip([identity, epoch]) {
                new.replace(path, &bytes).expect("an empty disk");
            }
            new.sync_all();
        }
    }

    /// The request that replaces one between nodes. `None` if the defect does not change it.
    pub(super) fn spoil_request(self, frame: &[u8]) -> Option<Vec<u8>> {
        let (header, mut body) = parse_request(frame).ok()?;
        let version = header.request_api_version;
        let changed = match (self, ApiKey(header.request_api_key)) {
            (
                Self::ShortReplicaLeads | Self::CrashedReplicaIsIneligible,
                ApiKey::ASSIGN_REPLICAS_TO_DIRS,
            ) => {
                let sent = AssignReplicasToDirsRequest::decode(&mut body, version).ok()?;
                let (broker_id, broker_epoch) = (sent.broker_id, sent.broker_epoch);
                let (_, field) = sent
                    .unknown_tags
                    .iter()
                    .find(|it| it.0 == ReportLogs::TAG)?;
                let mut report =
                    ReportLogs::decode(BrokerId(broker_id), BrokerEpoch(broker_epoch), field)?;
                for log in &mut report.logs {
                    self.spoil_report(log);
                }
                let mut request = AssignReplicasToDirsRequest {
                    broker_id,
                    broker_epoch,
                    ..Default::default()
                };
                request.unknown_tags.push(ReportLogs::TAG, &report.encode());
                encode_request(version, &header, &request)
            }
            (Self::MarkerAbortsCommit, ApiKey::WRITE_TXN_MARKERS) => {
                let mut request = WriteTxnMarkersRequest::decode(&mut body, version).ok()?;
                for marker in &mut request.markers {
                    let mut topics = marker.topics.iter();
                    marker.transaction_result &= !topics.any(|it| it.partition_indexes == [1]);
                }
                encode_request(version, &header, &request)
            }
            (Self::MarkerMissesProducer, ApiKey::WRITE_TXN_MARKERS) => {
                let mut request = WriteTxnMarkersRequest::decode(&mut body, version).ok()?;
                for marker in request
                    .markers
                    .iter_mut()
                    .filter(|it| !it.transaction_result)
                {
                    marker.producer_id ^= WRONG_PRODUCER_BIT;
                }
                encode_request(version, &header, &request)
            }
            (Self::ForgetsAcknowledgements, ApiKey::WRITE_SHARE_GROUP_STATE) => {
                let mut request = WriteShareGroupStateRequest::decode(&mut body, version).ok()?;
                for partition in request.topics.iter_mut().flat_map(|it| &mut it.partitions) {
                    (partition.start_offset, partition.state_batches) = (-1, Vec::new());
                }
                encode_request(version, &header, &request)
            }
            _ => return None,
        };
        bytes(&changed.ok()?)
    }

    const fn spoil_report(self, log: &mut LogReport) {
        match (self, log.condition) {
            (Self::ShortReplicaLeads, LogCondition::Short) => {
                (log.condition, log.end) = (LogCondition::Intact, Offset(i64::MAX))
            }
            (Self::CrashedReplicaIsIneligible, LogCondition::Recovered) => {
                log.condition = LogCondition::Unproven
            }
            _ => {}
        }
    }

    /// The log start in a follower's fetch, if the defect needs it for the response.
    pub(super) fn log_start_in(self, frame: &[u8]) -> Option<i64> {
        let (header, mut body) = parse_request(frame).ok()?;
        if (self, ApiKey(header.request_api_key))
            != (Self::TruncationStopsAtLogStart, ApiKey::FETCH)
        {
            return None;
        }
        let request = FetchRequest::decode(&mut body, header.request_api_version).ok()?;
        let topics = request.topics.iter().filter(|it| it.topic_id != METADATA);
        topics
            .flat_map(|it| &it.partitions)
            .map(|it| it.log_start_offset)
            .min()
    }

    /// The response that replaces one between nodes. `None` if the defect does not change it.
    pub(super) fn spoil_response(
        self,
        (api, version): (ApiKey, i16),
        log_start: Option<i64>,
        frame: &[u8],
    ) -> Option<Vec<u8>> {
        let (header, mut body) = parse_response(api, version, frame).ok()?;
        let changed = match (self, api) {
            (Self::TruncationStopsAtLogStart, ApiKey::FETCH) => {
                let mut response = FetchResponse::decode(&mut body, version).ok()?;
                for partition in response
                    .responses
                    .iter_mut()
                    .flat_map(|it| &mut it.partitions)
                {
                    let diverging = &mut partition.diverging_epoch;
                    if (0..log_start?).contains(&diverging.end_offset) {
                        diverging.end_offset = log_start?;
                    }
                    // An empty follower would otherwise restart at the leader's log start.
                    if diverging.epoch >= 0 {
                        partition.log_start_offset = partition.log_start_offset.max(log_start?);
                    }
                }
                encode_response(version, header.correlation_id, &response)
            }
            (Self::RefusesBatchAtLogStart, ApiKey::FETCH) => {
                let mut response = FetchResponse::decode(&mut body, version).ok()?;
                let topics = response
                    .responses
                    .iter_mut()
                    .filter(|it| it.topic_id != METADATA);
                for partition in topics.flat_map(|it| &mut it.partitions) {
                    let start = partition.log_start_offset;
                    partition.records.take_if(|records| {
                        let bytes = records.to_vec().expect("decoded records");
                        let first = batches(&bytes).next().and_then(Result::ok);
                        first.is_some_and(|it| it.header().base_offset().0 < start)
                    });
                }
                encode_response(version, header.correlation_id, &response)
            }
            (Self::MarkerMissesProducer, ApiKey::WRITE_TXN_MARKERS) => {
                let mut response = WriteTxnMarkersResponse::decode(&mut body, version).ok()?;
                for marker in &mut response.markers {
                    marker.producer_id &= !WRONG_PRODUCER_BIT;
                }
                encode_response(version, header.correlation_id, &response)
            }
            (Self::SkipsVerification, ApiKey::ADD_PARTITIONS_TO_TXN) => {
                let mut response = AddPartitionsToTxnResponse::decode(&mut body, version).ok()?;
                let topics = response
                    .results_by_transaction
                    .iter_mut()
                    .flat_map(|it| &mut it.topic_results);
                for result in topics.flat_map(|it| &mut it.results_by_partition) {
                    if !ErrorCode(result.partition_error_code).is_retriable() {
                        result.partition_error_code = 0;
                    }
                }
                encode_response(version, header.correlation_id, &response)
            }
            _ => return None,
        };
        bytes(&changed.ok()?)
    }
}

/// A bit that no real producer id has.
const WRONG_PRODUCER_BIT: i64 = 1 << 50;
