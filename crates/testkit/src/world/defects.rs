//! Injected bugs in recovery, transactions and share groups. The simulation must find each of them.
//!
//! Like a [`Bug`](super::Bug), a defect changes messages, disks or settings, and never the code of the nodes.

use std::path::Path;

use ottla_protocol::{
    ApiKey, encode_request, encode_response,
    messages::{
        AddPartitionsToTxnResponse, FetchResponse, WriteShareGroupStateRequest,
        WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    },
    parse_request, parse_response,
};
use ottla_records::batches;
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_types::ErrorCode;

use super::plant::{CLEAN_SHUTDOWN, METADATA, bytes};

const LOG_DIR: &str = "/data";
const META_PROPERTIES: &str = "/data/meta.properties";

/// A bug that [`run_with`](super::run_with) can inject, in addition to those of [`Bug`](super::Bug).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
}

/// Every defect, by its name.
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

    /// The response that replaces one between nodes. `None` if the defect does not change it.
    pub(super) fn spoil_response(
        self,
        (api, version): (ApiKey, i16),
        frame: &[u8],
    ) -> Option<Vec<u8>> {
        let (header, mut body) = parse_response(api, version, frame).ok()?;
        let changed = match (self, api) {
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
