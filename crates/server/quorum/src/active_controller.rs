//! The active controller: how this node decides commands, appends their records and commits them while it leads
//! the quorum.

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::{
    Command, Controller, Decision, Moment, Position,
    commands::{Activate, RegisterBroker},
};
use ottla_raft::machine::Input;
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Now, Offset, Saturate, SplitMix64};
use tracing::info;

use super::{
    MetadataLogError, Quorum,
    command::{MetadataCommand, MetadataReply as Reply},
    decisions::log_decision,
    features,
    forwarding::Requester,
    problems::{Subject, explain},
    quorum::{Leading, UncommittedDecision},
    reserve::with_reserve,
};

/// Most records in one batch, if a decision may be split into several.
const RECORDS_PER_BATCH: usize = 1_000;

/// If a timer of the controller fires so much too late, this process was suspended and received no heartbeats.
const SUSPENDED_AFTER: Duration = Duration::from_millis(500);

impl Quorum {
    /// Decides a command of a client, a broker or this node.
    pub(crate) fn decide_command(
        &mut self,
        now: Now,
        command: MetadataCommand,
        requester: Requester,
    ) -> Result<(), MetadataLogError> {
        match command {
            MetadataCommand::CreateTopics(it) => {
                self.decide(now, it, requester, |reply| Some(Reply::CreateTopics(reply)))
            }
            MetadataCommand::DeleteTopics(it) => {
                self.decide(now, it, requester, |reply| Some(Reply::DeleteTopics(reply)))
            }
            MetadataCommand::CreatePartitions(it) => self.decide(now, it, requester, |reply| {
                Some(Reply::CreatePartitions(reply))
            }),
            MetadataCommand::IncrementalAlterConfigs(it) => {
                self.decide(now, it, requester, |reply| {
                    Some(Reply::AlteredConfigs(reply))
                })
            }
            MetadataCommand::AlterConfigs(it) => self.decide(now, it, requester, |reply| {
                Some(Reply::AlteredConfigs(reply))
            }),
            MetadataCommand::AssignReplicasToDirs(it) => {
                self.report_sight(now.mono);
                self.decide(now, it, requester, |reply| {
                    Some(Reply::AssignedReplicas(reply))
                })
            }
            MetadataCommand::AlterPartitions(it) => self.decide(now, it, requester, |reply| {
                Some(Reply::AlteredPartitions(reply))
            }),
            MetadataCommand::ElectLeaders(it) => self.decide(now, it, requester, |reply| {
                Some(Reply::ElectedLeaders(reply, ErrorCode::NONE))
            }),
            MetadataCommand::ReassignPartitions(it) => self.decide(now, it, requester, |reply| {
                Some(Reply::ElectedLeaders(reply, ErrorCode::NONE))
            }),
            MetadataCommand::AllocateProducerIds(it) => {
                self.decide(now, it, requester, |reply| Some(Reply::ProducerIds(reply)))
            }
            MetadataCommand::RegisterBroker(it) => self.register_broker(now, it, requester),
            MetadataCommand::Heartbeat(it) => self.decide_heartbeat(now, it, requester),
            MetadataCommand::RegisterController(it) => {
                self.decide(now, it, requester, |reply| Some(Reply::Done(reply)))
            }
            MetadataCommand::DescribeQuorum => {
                let reply = Reply::Quorum(Ok(self.status(now)));
                self.answer(now, requester, Some(reply));
                Ok(())
            }
            MetadataCommand::UpdateFeatures(it) => self.update_features(now, it, requester),
            MetadataCommand::UnregisterBroker(it) => {
                self.decide(now, it, requester, |reply| Some(Reply::Done(reply)))
            }
            MetadataCommand::ChangeVoters(change) => self.change_voters(now, change, requester),
            MetadataCommand::LostContact(broker, epoch) => self.lost_connection(now, broker, epoch),
            MetadataCommand::Generic(it) => self.append_decision(
                now,
                |controller, at| it.decide(controller, at),
                requester,
                Some,
            ),
            // `submit` has dealt with these.
            MetadataCommand::Member(_) | MetadataCommand::Enveloped(_) => Ok(()),
        }
    }

    fn register_broker(
        &mut self,
        now: Now,
        registration: RegisterBroker,
        requester: Requester,
    ) -> Result<(), MetadataLogError> {
        let (id, mut refusal) = (registration.broker, None);
        // The former session of this node's own broker does not hold up its registration.
        let controller = self.leading.as_ref().map(|it| &it.controller);
        if matches!(requester, Requester::Lifecycle)
            && controller.is_some_and(|it| it.awaits_successors(now.mono, id))
        {
            self.answer(now, requester, None);
            return Ok(());
        }
        self.suspect_restart(now, &registration)?;
        self.decide(now, registration, requester, |reply| {
            refusal = reply.clone().err();
            Some(Reply::RegisteredBroker(reply))
        })?;
        match refusal {
            Some(refusal) => self.problems.report(now.mono, Subject::Broker(id), || {
                format!(
                    "Refused the registration of broker {id}: {}",
                    explain(&refusal)
                )
            }),
            None => _ = self.problems.end(&Subject::Broker(id)),
        }
        Ok(())
    }

    pub(crate) fn decide<C: Command>(
        &mut self,
        now: Now,
        command: C,
        requester: Requester,
        reply: impl FnOnce(C::Reply) -> Option<Reply>,
    ) -> Result<(), MetadataLogError> {
        self.append_decision(
            now,
            |controller, at| controller.decide(at, command),
            requester,
            reply,
        )
    }

    /// Takes a decision, appends and applies its records, and keeps its reply until they are committed.
    fn append_decision<R>(
        &mut self,
        now: Now,
        decide: impl FnOnce(&mut Controller, Moment) -> Decision<R>,
        requester: Requester,
        reply: impl FnOnce(R) -> Option<Reply>,
    ) -> Result<(), MetadataLogError> {
        let voters = self.voters().collect();
        let Some(leading) = &mut self.leading else {
            return Ok(());
        };
        leading.controller.set_voters(voters);
        let next_offset = self.log.log().log_end_offset();
        let decision = decide(&mut leading.controller, Moment { now, next_offset });
        let per_batch = if decision.atomic {
            decision.records.len().max(1)
        } else {
            RECORDS_PER_BATCH
        };
        for batch in decision.records.chunks(per_batch) {
            with_reserve(&mut self.reserve, now, || {
                self.log.append(now, leading.epoch, batch)
            })?;
        }
        let before = leading.controller.image().clone();
        let mut offset = decision.base_offset;
        for written in &decision.records {
            let at = Position {
                offset,
                epoch: leading.epoch,
                timestamp: now.wall,
            };
            leading
                .controller
                .apply(at, &written.record)
                .map_err(|source| MetadataLogError::Replay {
                    offset: offset.0,
                    source,
                })?;
            offset = offset.plus(1);
        }
        self.uncommitted.push_back(UncommittedDecision {
            end: offset,
            requester,
            reply: reply(decision.reply),
            image: leading.controller.image().clone(),
        });
        if decision.records.is_empty() {
            self.commit(now, self.high_watermark)
        } else {
            let suspicions = matches!(requester, Requester::Nobody).then_some(&leading.suspicions);
            log_decision(
                &before,
                &leading.controller,
                suspicions,
                &mut self.decisions,
            );
            let epoch = leading.epoch;
            let end = offset;
            self.raft.handle(now.mono, Input::Appended { end, epoch });
            Ok(())
        }
    }

    /// Becomes the active controller of `epoch`, with all records of the log applied, committed or not.
    pub(crate) fn lead(&mut self, now: Now, epoch: LeaderEpoch) -> Result<(), MetadataLogError> {
        let mut image = self.committed.clone();
        let end = self.log.log().log_end_offset();
        self.log.replay(&mut image, end)?;
        features::check_image(&image)?;
        // The records of this leadership are not in it.
        self.replayed = None;
        let id = self.controller_config.node_id();
        info!(
            "[QuorumController id={id}] Becoming the active controller at epoch {}, next write offset {}.",
            epoch.0, end.0
        );
        // Each epoch needs another seed: a node that leads again must not generate the same ids again.
        let mut seed = self.seed;
        let mut of_epoch = SplitMix64::new(epoch.0.saturate());
        for word in seed.as_chunks_mut::<8>().0 {
            let mixed = u64::from_be_bytes(*word) ^ of_epoch.next();
            *word = mixed.to_be_bytes();
        }
        let controller = Controller::new(self.controller_config.clone(), seed, image);
        self.leading = Some(Leading {
            epoch,
            controller,
            voters: BTreeMap::new(),
            suspicions: BTreeMap::new(),
        });
        self.decide(now, Activate, Requester::Nobody, |()| None)?;
        self.unprobed_since = Some(now.mono);
        self.expect_replaced_broker();
        match self.registration.clone() {
            Some(registration) => self.decide(now, registration, Requester::Nobody, |_| None),
            None => Ok(()),
        }
    }

    /// Ends the leadership. Uncommitted decisions are answered with `NOT_CONTROLLER`, since they may be lost.
    pub(crate) fn step_down(&mut self, now: Now) {
        if let Some(Leading { epoch, .. }) = self.leading.take() {
            let id = self.controller_config.node_id();
            info!(
                "[QuorumController id={id}] No longer the active controller of epoch {}.",
                epoch.0
            );
        }
        for decision in std::mem::take(&mut self.uncommitted) {
            let reply = match decision.requester {
                Requester::Client(_) => decision.reply,
                Requester::Lifecycle | Requester::Nobody => None,
            };
            let reply = reply.map(|reply| reply.refused(ErrorCode::NOT_CONTROLLER));
            self.answer(now, decision.requester, reply);
        }
    }

    /// Raises the high watermark to `end`, answers the decisions that are committed by that, and updates the
    /// committed image.
    pub(crate) fn commit(&mut self, now: Now, end: Offset) -> Result<(), MetadataLogError> {
        self.high_watermark = self.high_watermark.max(end);
        let newest = if self.leading.is_some() {
            self.liveness.committed(self.high_watermark);
            self.commit_decisions(now)
        } else {
            Some(self.replay_committed()?)
        };
        if let Some(mut image) = newest
            && image.position().offset > self.committed.position().offset
        {
            image.set_kraft_version(self.kraft_version());
            self.check_fencing(now.mono, &image);
            self.count_fencings(&image);
            self.committed = image.clone();
            self.unpublished = Some(image);
        }
        Ok(())
    }

    fn commit_decisions(&mut self, now: Now) -> Option<ottla_metadata::Image> {
        let mut newest = None;
        while let Some(first) = self.uncommitted.front() {
            if first.end > self.high_watermark {
                break;
            }
            let Some(done) = self.uncommitted.pop_front() else {
                break;
            };
            newest = Some(done.image);
            self.answer(now, done.requester, done.reply);
        }
        newest
    }

    /// The image of all records below the high watermark, if this node is not the leader.
    fn replay_committed(&mut self) -> Result<ottla_metadata::Image, MetadataLogError> {
        let is_committed =
            |image: &ottla_metadata::Image| image.position().offset < self.high_watermark;
        let mut image = match self.replayed.take_if(|image| is_committed(image)) {
            Some(opened) => opened,
            None => self.committed.clone(),
        };
        self.log.replay(&mut image, self.high_watermark)?;
        Ok(image)
    }

    /// Extends the brokers' sessions by the time in which this process was suspended: their heartbeats may be
    /// unread in its sockets.
    pub(crate) fn extend_sessions(&mut self, now: Mono) {
        if let Some(leading) = &mut self.leading
            && let Some(due) = leading.controller.next_deadline()
        {
            let late = now.since(due);
            if late >= SUSPENDED_AFTER {
                leading.controller.excuse(late);
            }
        }
    }
}
