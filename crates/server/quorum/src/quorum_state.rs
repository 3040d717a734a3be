//! The `quorum-state` file, which has the epoch, the leader and the vote of this node; and the LeaderChange
//! batch.

use std::{io, path::Path};

use ottla_protocol::{
    broker::quorum_state,
    messages::{
        LeaderChangeMessage, QuorumStateData, VotersRecord, leader_change_message::Voter,
        quorum_state_data,
    },
};
use ottla_raft::machine::{ElectionState, ReplicaKey};
use ottla_records::control::{ControlType, control_batch};
use ottla_storage::{broker::snapshot, fs::FileSystem};
use ottla_types::{BrokerId, LeaderEpoch, Offset, Uuid, WallMs};
use ottla_wire::Writer;

use crate::log::MetadataLogError;

/// Name of the file, in the directory of the metadata log.
pub const FILE: &str = "quorum-state";

/// Reads the election state. Without a file, it is the default.
///
/// # Errors
/// When the file cannot be read, or has another format than that of [`store`] and Apache Kafka.
pub fn load(fs: &dyn FileSystem, path: &Path) -> Result<ElectionState, MetadataLogError> {
    let bytes = match fs.read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Ok(ElectionState::default());
        }
        Err(error) => return Err(error.into()),
    };
    Ok(parse(&String::from_utf8_lossy(&bytes))?)
}

pub(crate) fn parse(text: &str) -> Result<ElectionState, quorum_state::QuorumStateError> {
    let (state, _) = quorum_state::parse(text)?;
    let named = |id: i32| (id >= 0).then_some(BrokerId(id));
    Ok(ElectionState {
        epoch: LeaderEpoch(state.leader_epoch),
        leader: named(state.leader_id),
        voted: named(state.voted_id).map(|id| ReplicaKey {
            id,
            directory: state.voted_directory_id,
        }),
    })
}

/// The versions of the file format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileVersion {
    /// Version 0, for configured voters (`kraft.version` 0), with their ids.
    WithVoters(Vec<BrokerId>),
    /// Version 1, for voters in the metadata log (`kraft.version` 1).
    WithDirectories,
}

/// Replaces the file atomically: after a power cut it has the old state or the new one.
///
/// # Errors
/// When the file cannot be written.
pub fn store(
    fs: &dyn FileSystem,
    path: &Path,
    state: &ElectionState,
    form: &FileVersion,
) -> Result<(), MetadataLogError> {
    Ok(fs.replace(path, to_text(state, form).as_bytes())?)
}

pub(crate) fn to_text(state: &ElectionState, form: &FileVersion) -> String {
    let id = |id: Option<BrokerId>| id.map_or(-1, |id| id.0);
    let mut data = QuorumStateData {
        leader_id: id(state.leader),
        leader_epoch: state.epoch.0,
        voted_id: id(state.voted.map(|voted| voted.id)),
        voted_directory_id: state.voted.map_or(Uuid::ZERO, |voted| voted.directory),
        ..QuorumStateData::default()
    };
    let version = match form {
        FileVersion::WithDirectories => 1,
        FileVersion::WithVoters(voters) => {
            let voter = |voter: &BrokerId| quorum_state_data::Voter {
                voter_id: voter.0,
                ..quorum_state_data::Voter::default()
            };
            data.current_voters = Some(voters.iter().map(voter).collect());
            0
        }
    };
    quorum_state::to_text(&data, version)
}

/// The LeaderChange batch that begins an epoch. With `formatted`, it also has the voter set of a new cluster.
pub(crate) fn leader_change(
    (leader, voters, granting_voters): (BrokerId, &[BrokerId], &[BrokerId]),
    formatted: Option<&VotersRecord<'_>>,
    offset: Offset,
    epoch: LeaderEpoch,
    now: WallMs,
) -> Result<Vec<u8>, MetadataLogError> {
    let voter = |id: &BrokerId| Voter {
        voter_id: id.0,
        ..Voter::default()
    };
    let message = LeaderChangeMessage {
        version: 0,
        leader_id: leader.0,
        voters: voters.iter().map(voter).collect(),
        granting_voters: granting_voters.iter().map(voter).collect(),
        ..LeaderChangeMessage::default()
    };
    let mut writer = Writer::new();
    message.encode(&mut writer, 0)?;
    let mut records = vec![(ControlType::LeaderChange, writer.into_vec())];
    if let Some(voters) = formatted {
        records.extend(snapshot::voter_controls(voters)?);
    }
    let views: Vec<(ControlType, &[u8])> = records
        .iter()
        .map(|(kind, value)| (*kind, value.as_slice()))
        .collect();
    Ok(control_batch(offset, epoch, now.0, &views)?)
}
