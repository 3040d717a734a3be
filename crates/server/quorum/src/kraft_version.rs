//! `kraft.version`: the upgrade from voters in the configuration (level 0) to voters in the metadata log (level
//! 1).
//!
//! Configured voters report their endpoints and directory ids to each new leader (UpdateRaftVoter). Once all
//! have, the leader can write the first voter set into the log.
//!
//! Spec: KIP-853.

use ottla_metadata::{
    Position, Refusal,
    commands::{FeatureUpdate, FeatureUpdateKind, UpdateFeatures},
    state::KRAFT_VERSION,
};
use ottla_protocol::messages::{VotersRecord, voters_record::Voter};
use ottla_raft::machine::{Input, ReplicaKey};
use ottla_records::control::{ControlType, control_batch};
use ottla_storage::broker::snapshot;
use ottla_types::{ErrorCode, Now};

use super::{
    MetadataLogError, Quorum,
    command::MetadataReply,
    forwarding::Requester,
    log::LoggedVoters,
    quorum::UncommittedDecision,
    reserve::with_reserve,
    voters::{VoterChange, VoterChangeKind, voter_keys},
};

impl Quorum {
    /// The committed level of `kraft.version`.
    pub(crate) fn kraft_version(&self) -> i16 {
        let mut sets = self.log.voter_sets().iter();
        let is_committed = |voters: &LoggedVoters| voters.offset < self.high_watermark;
        i16::from(sets.any(is_committed))
    }

    /// Changes finalized feature levels. The controller decides all but `kraft.version`, which depends on the
    /// voters.
    pub(crate) fn update_features(
        &mut self,
        now: Now,
        mut command: UpdateFeatures,
        requester: Requester,
    ) -> Result<(), MetadataLogError> {
        let reply = |reply| Some(MetadataReply::Done(reply));
        let is_dynamic = self.log.voters().is_some();
        if is_dynamic {
            // The controller takes `kraft.version` for 0, and would refuse an update that leaves it at 1.
            let is_unchanged = |it: &FeatureUpdate| it.name == KRAFT_VERSION && it.level == 1;
            command.updates.retain(|it| !is_unchanged(it));
        }
        let mut updates = command.updates.iter();
        let Some(update) = updates.find(|it| it.name == KRAFT_VERSION) else {
            return self.decide(now, command, requester, reply);
        };
        let (level, kind) = (update.level, update.kind);
        let mut outcome = Ok(());
        let trial = UpdateFeatures {
            validate_only: true,
            ..command.clone()
        };
        self.decide(now, trial, Requester::Nobody, |reply| {
            outcome = reply;
            None
        })?;
        let voters = match outcome {
            Err(refusal) => Err(refusal),
            Ok(()) if is_dynamic && level < 1 => Err(refuse(
                level,
                "Can't downgrade the version of this feature.",
            )),
            Ok(()) if level < 1 => Ok(None),
            Ok(()) if kind != FeatureUpdateKind::Upgrade => {
                Err(refuse(level, "Can't downgrade to a newer version."))
            }
            Ok(()) => self.reported_voters().map(Some),
        };
        match voters {
            Err(refusal) => {
                self.answer(now, requester, reply(Err(refusal)));
                return Ok(());
            }
            Ok(Some(voters)) if !command.validate_only => {
                self.append_voters(now, voters, (Requester::Nobody, None))?;
            }
            Ok(_) => {}
        }
        self.decide(now, command, requester, reply)
    }

    /// The first voter set for the log, from the reports of the configured voters. An error until all have
    /// reported.
    fn reported_voters(&self) -> Result<VotersRecord<'static>, Refusal> {
        let reports = self.leading.iter().flat_map(|leading| &leading.voters);
        let own = self.own_voter(VoterChangeKind::Update);
        let own = own.map(|own| own.to_record());
        let reports = reports.map(|(_, voter)| voter).chain(&own);
        let mut voters: Vec<Voter<'static>> = reports.cloned().collect();
        voters.sort_by_key(|voter| voter.voter_id);
        let is_told = |key: &&ReplicaKey| voters.iter().any(|voter| voter.voter_id == key.id.0);
        let missing: Vec<String> = self
            .raft
            .voters()
            .iter()
            .filter(|key| !is_told(key))
            .map(|key| key.id.to_string())
            .collect();
        if !missing.is_empty() {
            let missing = missing.join(", ");
            let why = format!("The leader has not heard yet from these voters: {missing}.");
            return Err(refuse(1, &why));
        }
        let too_old = |voter: &Voter<'_>| voter.k_raft_version_feature.max_supported_version < 1;
        if voters.iter().any(too_old) {
            return Err(refuse(1, "Not all of the voters support it."));
        }
        Ok(VotersRecord {
            version: 0,
            voters,
            ..VotersRecord::default()
        })
    }

    /// Keeps the endpoints and the directory id that a configured voter reports.
    pub(crate) fn keep_voter_report(&mut self, change: &VoterChange) -> Result<(), Refusal> {
        let is_voter = self
            .raft
            .voters()
            .iter()
            .any(|key| key.covers(&change.voter));
        let Some(leading) = self.leading.as_mut().filter(|_| is_voter) else {
            return Err(Refusal::bare(ErrorCode::VOTER_NOT_FOUND));
        };
        leading.voters.insert(change.voter.id, change.to_record());
        Ok(())
    }

    /// Appends a voter set, which is in force at once (KIP-853). `reply` is sent once it is committed.
    pub(crate) fn append_voters(
        &mut self,
        now: Now,
        record: VotersRecord<'static>,
        (requester, reply): (Requester, Option<MetadataReply>),
    ) -> Result<(), MetadataLogError> {
        let Some(leading) = &self.leading else {
            return Ok(());
        };
        let (epoch, base) = (leading.epoch, self.log.log().log_end_offset());
        let mut image = leading.controller.image().clone();
        let mut controls = snapshot::voter_controls(&record)?;
        if self.log.voters().is_some() {
            controls.retain(|(kind, _)| *kind == ControlType::KraftVoters);
        }
        let views: Vec<(ControlType, &[u8])> = controls
            .iter()
            .map(|(kind, value)| (*kind, value.as_slice()))
            .collect();
        let batch = control_batch(base, epoch, now.wall.0, &views)?;
        let end = with_reserve(&mut self.reserve, now, || {
            self.log.append_batch(now, epoch, &batch)
        })?;
        let offset = end.plus(-1);
        image.skip(Position {
            offset,
            epoch,
            timestamp: now.wall,
        });
        let voters = voter_keys(&record);
        self.members.learn_voters(&record);
        self.log.set_voters(LoggedVoters { offset, record });
        self.uncommitted.push_back(UncommittedDecision {
            end,
            requester,
            reply,
            image,
        });
        self.raft.handle(now.mono, Input::Appended { end, epoch });
        self.raft
            .handle(now.mono, Input::VotersAppended { offset, voters });
        Ok(())
    }
}

fn refuse(level: i16, why: &str) -> Refusal {
    let message = format!(
        "The update failed for all features since the following feature had an error: Invalid update version {level} for feature {KRAFT_VERSION}. {why}"
    );
    Refusal::new(ErrorCode::INVALID_UPDATE_VERSION, message)
}
