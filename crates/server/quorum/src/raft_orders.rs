//! Carries out the orders of [`ottla_raft::machine::Raft`].

use ottla_raft::machine::{ElectionState, Fault as RaftFault, Input, Output as RaftOutput};
use ottla_types::{BrokerId, LeaderEpoch, Now, Offset};

use super::{
    log::{LoggedVoters, MetadataLogError},
    quorum::{Quorum, QuorumOutput},
    quorum_state::{self, FileVersion},
    reserve::with_reserve,
    stored_vote,
    voters::voter_keys,
};

impl Quorum {
    pub(crate) fn carry_out(
        &mut self,
        now: Now,
        order: RaftOutput,
    ) -> Result<(), MetadataLogError> {
        match order {
            RaftOutput::PersistElection(election) => {
                self.store_election(now, &election)?;
                self.raft.handle(now.mono, Input::ElectionPersisted);
            }
            RaftOutput::AppendLeaderChange {
                epoch,
                leader,
                voters,
                granting_voters,
            } => {
                self.begin_epoch(now, epoch, leader, &voters, &granting_voters)?;
            }
            RaftOutput::SyncLog => self.is_sync_due = true,
            RaftOutput::HighWatermark(end) => self.commit(now, end)?,
            RaftOutput::BecameLeader { .. } => {
                self.accept_leader(self.raft.epoch())?;
                self.note_leader(self.controller_config.node_id());
                self.leader_found(self.controller_config.node_id());
            }
            RaftOutput::BecameFollower { leader, .. } => {
                self.note_leader(leader);
                self.leader_found(leader);
                self.heartbeat_now(now);
            }
            RaftOutput::BecameUnattached { .. } => self.note_leader(BrokerId::NONE),
            RaftOutput::Resigned { .. } => {
                self.step_down(now);
                self.note_leader(BrokerId::NONE);
            }
            RaftOutput::AppendFetched { id, max_epoch, .. } => {
                self.append_fetched(now, id, max_epoch)?;
            }
            RaftOutput::Truncate { to } => {
                self.give_up_from(to)?;
                self.keep_committed(self.log.end_at(to))?;
                self.replayed = None;
                self.lower_end_mark(now, self.log.end_at(to))?;
                let end = with_reserve(&mut self.reserve, now, || self.log.truncate(now, to))?;
                self.raft.handle(now.mono, Input::Truncated { end });
            }
            RaftOutput::StoreSnapshotPart {
                id,
                snapshot,
                position,
            } => self.store_snapshot_part(now, id, snapshot, position)?,
            RaftOutput::InstallSnapshot { snapshot } => {
                self.keep_committed((snapshot.epoch, snapshot.end_offset))?;
                self.install_snapshot(now, snapshot)?;
            }
            RaftOutput::Send { id, to, request } => self.send(now, id, to, request)?,
            RaftOutput::Respond { token, response } => self.respond(token, response)?,
            RaftOutput::Fault(
                fault @ RaftFault::TruncationBelowHighWatermark { to, high_watermark },
            ) => {
                self.refuse_truncation(to, high_watermark);
                return Err(MetadataLogError::Quorum(fault));
            }
            RaftOutput::Fault(fault @ RaftFault::ConflictingLeader { .. }) => {
                self.report_conflict(now.mono, &fault);
                self.outputs.push(QuorumOutput::Conflict(fault));
            }
        }
        Ok(())
    }

    pub(crate) fn store_election(
        &mut self,
        now: Now,
        election: &ElectionState,
    ) -> Result<(), MetadataLogError> {
        let form = match self.log.voters() {
            Some(_) => FileVersion::WithDirectories,
            None => {
                FileVersion::WithVoters(self.raft.voters().iter().map(|voter| voter.id).collect())
            }
        };
        with_reserve(&mut self.reserve, now, || {
            stored_vote::store(&*self.fs, self.log.directory(), election, &form)
        })
    }

    /// Appends the LeaderChange batch that begins an epoch. In an empty log the batch has the formatted voter set
    /// too, so that the log alone names the voters.
    fn begin_epoch(
        &mut self,
        now: Now,
        epoch: LeaderEpoch,
        leader: BrokerId,
        voters: &[BrokerId],
        granting_voters: &[BrokerId],
    ) -> Result<(), MetadataLogError> {
        let offset = self.log.log().log_end_offset();
        let formatted = self
            .log
            .voters()
            .filter(|_| offset == Offset(0))
            .map(|voters| voters.record.clone());
        let batch = quorum_state::leader_change(
            (leader, voters, granting_voters),
            formatted.as_ref(),
            offset,
            epoch,
            now.wall,
        )?;
        let end = with_reserve(&mut self.reserve, now, || {
            self.log.append_batch(now, epoch, &batch)
        })?;
        self.raft.handle(now.mono, Input::Appended { end, epoch });
        if let Some(record) = formatted {
            let offset = end.plus(-1);
            let keys = voter_keys(&record);
            self.log.set_voters(LoggedVoters { offset, record });
            self.raft.handle(
                now.mono,
                Input::VotersAppended {
                    offset,
                    voters: keys,
                },
            );
        }
        Ok(())
    }
}
