//! Tracks the voter sets in the control records of the metadata log and its snapshots.

use ottla_metadata::state::KRAFT_VERSION;
use ottla_protocol::messages::{KRaftVersionRecord, VotersRecord};
use ottla_records::{BatchView, Decompressor, control::ControlType};
use ottla_types::Offset;
use ottla_wire::Reader;

use super::{MetadataLog, MetadataLogError};
use crate::features;

/// A voter set, and where it is in the log.
#[derive(Clone, Debug)]
pub(crate) struct LoggedVoters {
    /// Offset of its record; `NONE` if it comes from a snapshot.
    pub(crate) offset: Offset,
    pub(crate) record: VotersRecord<'static>,
}

impl MetadataLog {
    /// The newest voter set in the log or its snapshot; `None` if the voters are configured.
    pub(crate) fn voters(&self) -> Option<&LoggedVoters> {
        self.voters.last()
    }

    /// All known voter sets, by ascending offset.
    pub(crate) fn voter_sets(&self) -> &[LoggedVoters] {
        &self.voters
    }

    /// Notes the voter set in a batch that was appended.
    pub(crate) fn set_voters(&mut self, voters: LoggedVoters) {
        note(&mut self.voters, voters);
    }

    /// Notes the voter sets in a control batch.
    pub(super) fn note_controls(
        &mut self,
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<(), MetadataLogError> {
        let offset = batch.header().base_offset().0;
        let framing = |_| MetadataLogError::Framing { offset };
        for record in batch.records(decompressor).map_err(framing)? {
            let record = record.map_err(framing)?;
            let kind = record.key.and_then(ControlType::parse);
            if let (Some(kind), Some(value)) = (kind, record.value) {
                note_control(&mut self.voters, kind, value, record.offset)?;
            }
        }
        Ok(())
    }
}

fn note(known: &mut Vec<LoggedVoters>, voters: LoggedVoters) {
    if known.last().is_none_or(|last| last.offset < voters.offset) {
        known.push(voters);
    }
}

/// Notes a voter set, and checks a level of `kraft.version`.
pub(super) fn note_control(
    voters: &mut Vec<LoggedVoters>,
    kind: ControlType,
    value: &[u8],
    offset: Offset,
) -> Result<(), MetadataLogError> {
    let reader = &mut Reader::trusted(value);
    let unreadable = |_| MetadataLogError::Framing { offset: offset.0 };
    if kind == ControlType::KraftVoters {
        let record = VotersRecord::decode(reader, 0)
            .map_err(unreadable)?
            .into_owned();
        note(voters, LoggedVoters { offset, record });
    } else if kind == ControlType::KraftVersion {
        let record = KRaftVersionRecord::decode(reader, 0).map_err(unreadable)?;
        features::check_level(KRAFT_VERSION, record.k_raft_version)?;
    }
    Ok(())
}
