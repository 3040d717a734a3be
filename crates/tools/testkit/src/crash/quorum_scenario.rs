//! A scenario for the files of a voter: `quorum-state` and the snapshots of the metadata log.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_quorum::quorum_state::{self, FileVersion};
use ottla_raft::machine::{ElectionState, ReplicaKey};
use ottla_storage::{
    broker::snapshot::{self, Snapshot, SnapshotId},
    fs::FileSystem,
};
use ottla_types::{BrokerId, LeaderEpoch, Offset, Uuid, WallMs};

use super::{
    Disk, DiskFailed, Promises, Scenario, directory_scenario::Replaceable, disk::check_untouched,
};

#[derive(Clone, Debug)]
pub(super) struct QuorumPromise {
    must_exist: bool,
    vote: Replaceable<ElectionState>,
    snapshots: BTreeSet<SnapshotId>,
    /// The snapshot that is being written, and may exist.
    pending: Option<SnapshotId>,
}

impl Default for QuorumPromise {
    fn default() -> Self {
        Self {
            must_exist: false,
            vote: Replaceable::of(ElectionState::default()),
            snapshots: BTreeSet::new(),
            pending: None,
        }
    }
}

/// The scenario.
#[derive(Debug)]
pub(super) struct QuorumScenario;

const DIRECTORY: &str = "/data/__cluster_metadata-0";

fn vote_path() -> PathBuf {
    Path::new(DIRECTORY).join("quorum-state")
}

fn content(id: SnapshotId) -> Snapshot {
    let records = usize::try_from(id.end_offset.0).unwrap_or(0);
    Snapshot {
        last_contained_timestamp: WallMs(id.end_offset.0),
        controls: Vec::new(),
        records: (0..3).map(|n| vec![n; 50 * records + 1]).collect(),
    }
}

fn cast(
    fs: &dyn FileSystem,
    promises: &Promises<QuorumPromise>,
    state: ElectionState,
    form: &FileVersion,
) -> Result<(), DiskFailed> {
    promises.change(|promise| promise.vote.begin_update(state));
    promises.attempt(|| quorum_state::store(fs, &vote_path(), &state, form))?;
    promises.change(|promise| promise.vote.end_update());
    Ok(())
}

fn write(
    fs: &dyn FileSystem,
    promises: &Promises<QuorumPromise>,
    id: SnapshotId,
) -> Result<(), DiskFailed> {
    promises.change(|promise| promise.pending = Some(id));
    let bytes = snapshot::encode(id, WallMs(1), &content(id)).expect("a snapshot");
    promises.attempt(|| snapshot::write(fs, Path::new(DIRECTORY), id, &bytes))?;
    promises.change(|promise| {
        promise.pending = None;
        promise.snapshots.insert(id);
    });
    Ok(())
}

impl Scenario for QuorumScenario {
    type Promise = QuorumPromise;

    fn name(&self) -> String {
        "votes-and-snapshots".to_owned()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<QuorumPromise>,
        first: bool,
    ) -> Result<(), DiskFailed> {
        if first {
            promises.attempt(|| fs.create_dir_all(Path::new(DIRECTORY)))?;
            promises.attempt(|| fs.sync_dir(Path::new("/data")))?;
            promises.attempt(|| fs.sync_dir(Path::new("/")))?;
            promises.change(|promise| promise.must_exist = true);
        } else {
            if fs.metadata(Path::new(DIRECTORY)).is_err() {
                return Ok(());
            }
            let snapshots = snapshot::list(&*fs, Path::new(DIRECTORY)).expect("a list");
            let state = quorum_state::load(&*fs, &vote_path()).expect("a vote");
            promises.change(|promise| {
                promise.snapshots = snapshots.into_iter().collect();
                promise.pending = None;
                promise.vote = Replaceable::of(state);
            });
        }
        let voters = FileVersion::WithVoters([1, 2, 3].map(BrokerId).to_vec());
        for round in 1..5_u8 {
            let base = if first { 0 } else { 100 };
            let epoch = LeaderEpoch(base + i32::from(round));
            let form = if round % 2 == 0 {
                &FileVersion::WithDirectories
            } else {
                &voters
            };
            // The older format has no directory ids.
            let directory = if round % 2 == 0 { round } else { 0 };
            let voted = ReplicaKey {
                id: BrokerId(round.into()),
                directory: Uuid([directory; 16]),
            };
            let mut state = ElectionState {
                epoch,
                leader: None,
                voted: Some(voted),
            };
            cast(&*fs, promises, state, form)?;
            state.leader = Some(BrokerId(round.into()));
            cast(&*fs, promises, state, form)?;
            let end_offset = Offset(i64::from(base) + i64::from(round) * 17);
            write(&*fs, promises, SnapshotId { end_offset, epoch })?;
        }
        Ok(())
    }

    fn check(&self, disk: &Disk, promise: &QuorumPromise) {
        let fs = disk.file_system();
        let directory = Path::new(DIRECTORY);
        if fs.metadata(directory).is_err() {
            assert!(!promise.must_exist, "the directory is missing");
            return;
        }
        let found = quorum_state::load(&*fs, &vote_path());
        let found = found.unwrap_or_else(|error| panic!("{error}"));
        let allowed = &promise.vote;
        assert!(
            allowed.allows(&found),
            "the vote is {found:?}, not {allowed:?}"
        );
        let snapshots = snapshot::list(&*fs, directory).expect("a list");
        for id in &snapshots {
            let known = promise.snapshots.contains(id) || promise.pending == Some(*id);
            assert!(known, "snapshot {id} was never written");
            let bytes = fs.read(&directory.join(id.file_name())).expect("a file");
            let decoded = snapshot::decode(&bytes);
            let decoded = decoded.unwrap_or_else(|error| panic!("snapshot {id}: {error}"));
            assert_eq!(decoded, content(*id), "snapshot {id}");
        }
        for id in &promise.snapshots {
            assert!(snapshots.contains(id), "snapshot {id} is missing");
        }
        let again = disk.fork();
        let listed = snapshot::list(&*again.file_system(), directory).expect("a list");
        assert_eq!(listed, snapshots);
        check_untouched(disk.memory(), again.memory());
    }
}
