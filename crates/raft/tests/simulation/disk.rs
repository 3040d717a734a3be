//! The disk of a simulated node. Its snapshot is the records before `start`.

use ottla_raft::machine::{ElectionState, FetchResponse, LogState, Response, SnapshotId};
use ottla_types::{ErrorCode, LeaderEpoch};

use super::{Record, index};

const MAX_RECORDS: usize = 5;

#[derive(Default)]
pub(super) struct Disk {
    pub(super) election: ElectionState,
    pub(super) persisting: Option<ElectionState>,
    pub(super) log: Vec<Record>,
    pub(super) start: usize,
    pub(super) synced: usize,
    pub(super) snapshot: Option<SnapshotId>,
    pub(super) download: Vec<Record>,
}

impl Disk {
    pub(super) fn log_state(&self) -> LogState {
        let epochs = self.log[self.start..].iter().map(|it| LeaderEpoch(it.0));
        LogState::from_epochs(self.snapshot, epochs).expect("ascending epochs")
    }

    /// Adds the records or bytes that an answer announces.
    pub(super) fn fill(&self, response: Response) -> (Response, Vec<Record>) {
        match response {
            Response::Fetch(FetchResponse {
                records_from: Some(from),
                ..
            }) => {
                let from = index(from);
                assert!(from >= self.start, "reads what a snapshot replaced");
                let to = self.log.len().min(from + MAX_RECORDS);
                (response, self.log[from..to].to_vec())
            }
            Response::FetchSnapshot(mut part) if part.outcome.error.is_none() => {
                let held = self.snapshot.filter(|snapshot| *snapshot == part.snapshot);
                let Some(snapshot) = held else {
                    part.outcome.error = ErrorCode::SNAPSHOT_NOT_FOUND;
                    return (Response::FetchSnapshot(part), Vec::new());
                };
                let size = index(snapshot.end_offset);
                let from = usize::try_from(part.position).expect("a small number");
                let to = size.min(from + MAX_RECORDS);
                part.size = size as u64;
                part.length = (to - from) as u64;
                (Response::FetchSnapshot(part), self.log[from..to].to_vec())
            }
            other => (other, Vec::new()),
        }
    }
}
