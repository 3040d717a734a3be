//! Damage in the log of a group coordinator, which must not serve the state of a part of its records.

use std::path::Path;

use ottla_protocol::messages::{
    FindCoordinatorRequest, OffsetCommitRequest, OffsetCommitResponse,
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
};
use ottla_types::ErrorCode;

use super::{
    files,
    stage::{BROKERS, Stage},
};
use crate::world::clients::{OFFSET_FETCH, TOPIC, fetched_offset, offset_fetch_request};

const OFFSETS: &str = "__consumer_offsets";
const DIRECTORY: &str = "/data/__consumer_offsets-0";
/// Each group is named after the offset that it commits.
const GROUPS: i64 = 16;

/// The time in which a coordinator confirms with its followers that it still leads, or refuses the request.
const CONFIRMATION_MS: u64 = 6000;

impl Stage {
    pub(super) fn commit_offsets(&mut self) {
        let request = FindCoordinatorRequest {
            coordinator_keys: vec!["0".into()],
            ..Default::default()
        };
        self.cluster.ask(1, 6, &request);
        self.run_for(1_000);
        for offset in 0..GROUPS {
            let request = OffsetCommitRequest {
                group_id: offset.to_string().into(),
                generation_id_or_member_epoch: -1,
                topics: vec![OffsetCommitRequestTopic {
                    name: TOPIC.into(),
                    partitions: vec![OffsetCommitRequestPartition {
                        committed_offset: offset,
                        ..Default::default()
                    }],
                    ..Default::default()
                }],
                ..Default::default()
            };
            let leader = self.cluster.leader(OFFSETS).expect("a coordinator");
            let response = self.cluster.ask(leader, 9, &request);
            let code =
                response.read(OffsetCommitResponse::decode).topics[0].partitions[0].error_code;
            assert_eq!(code, ErrorCode::NONE, "a commit in a healthy cluster");
        }
    }

    pub(super) fn harm_offsets(&mut self, id: i32) {
        let log = files::stored_batches(self.cluster.disk(id), Path::new(DIRECTORY));
        let Some(last) = log.last() else { return };
        let batch = self.choose(&log);
        let harm = self.choose_batch_harm(&batch);
        self.has_torn_end |= harm.offsets(&batch, &log).end == last.offsets.end;
        self.count("damaged logs of coordinators");
        self.apply(id, &batch.path, harm);
    }

    /// Waits until the coordinator serves and its replicas are whole. No answer meanwhile may be wrong (D1).
    pub(super) fn check_offsets(&mut self) {
        self.retry(|stage| {
            for offset in 0..GROUPS {
                stage.fetch_offset(offset)?;
            }
            let [first, others @ ..] =
                BROKERS.map(|id| files::read_log(stage.cluster.disk(id), Path::new(DIRECTORY), 0));
            if first.is_ok() && others.iter().all(|it| *it == first) {
                Ok(())
            } else {
                Err(format!("D3: the replicas of {OFFSETS}-0 differ"))
            }
        });
    }

    fn fetch_offset(&mut self, offset: i64) -> Result<(), String> {
        let request = offset_fetch_request(offset.to_string(), 0);
        let leader = self.cluster.leader(OFFSETS);
        let response =
            leader.and_then(|id| self.ask_within(CONFIRMATION_MS, id, OFFSET_FETCH, &request));
        match response.map(|it| fetched_offset(&it)) {
            Some(Ok(found)) if found == offset => Ok(()),
            Some(Ok(found)) => self.fail(&format!(
                "D1: a group has committed offset {offset}, and gets {found}"
            )),
            other => Err(format!("D2: the group coordinator answers {other:?}")),
        }
    }
}
