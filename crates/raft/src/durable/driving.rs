//! Passes packets and timers to the state machine of a durable node, and carries out its outputs.

use std::time::Duration;

use ottla_types::{BrokerId, LeaderEpoch, Mono, RequestToken, Saturate};

use super::{
    DurableNode, NodeError, Packet, ReadId, burst,
    format::{self, Entry, Standing},
    lineage::RunId,
    log::DiskLog,
    packet::{Body, Payload, Stamp},
    random_id,
};
use crate::{
    Timing,
    machine::{
        Destination, ElectionState, Fault, FirstElection, Input, LogState, LostRecords, Output,
        Raft, RaftStart, ReplicaKey, RequestId, Response, SnapshotId,
    },
};

/// The sender of a packet, and all that an answer needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Caller {
    node: BrokerId,
    run: RunId,
    id: RequestId,
    window: usize,
}

impl Caller {
    pub(super) const fn new(node: BrokerId, id: RequestId, stamp: &Stamp) -> Self {
        Self {
            node,
            run: stamp.mark.run,
            id,
            window: stamp.window,
        }
    }
}

/// The start of a machine that has stored nothing.
pub(super) fn empty_start(
    local: BrokerId,
    voters: &[BrokerId],
    timing: Timing,
    now: Mono,
) -> RaftStart {
    let keys = voters.iter().copied().map(ReplicaKey::without_directory);
    RaftStart {
        now,
        local: ReplicaKey::without_directory(local),
        voters: keys.collect(),
        voter_changes: Vec::new(),
        election: ElectionState::default(),
        log: LogState::default(),
        timing,
        seed: 0,
    }
}

impl DurableNode {
    /// A state machine that continues from `log`, which must be synced.
    pub(super) fn machine(
        log: &DiskLog,
        timing: Timing,
        now: Mono,
        lost: Option<LostRecords>,
    ) -> Result<Raft, NodeError> {
        let start = RaftStart {
            election: log.election(),
            log: log.state()?,
            seed: u64::from(log.local().0.cast_unsigned()) << 32 | u64::from(log.start_count()),
            ..empty_start(log.local(), log.voters(), timing, now)
        };
        start.check()?;
        let mut raft = Raft::with_precautions(start, lost, FirstElection::Unguarded);
        raft.restore_high_watermark(log.committed());
        Ok(raft)
    }

    pub(super) fn machine_deadline(&self) -> Option<Mono> {
        self.raft
            .next_deadline()
            .filter(|_| self.admission.is_granted())
    }

    pub(super) fn fire_timers(&mut self, now: Mono) -> Result<(), NodeError> {
        self.seek_admission(now)?;
        if let Some((input, payload)) = self.collector.expire(now) {
            self.step(now, input, payload)?;
        }
        if self.machine_deadline().is_some_and(|due| due <= now) {
            self.step(now, Input::Tick, Payload::default())?;
        }
        if let Some(read) = self
            .reads
            .take_probe(now, now + self.timing.resend_interval())
        {
            for voter in Vec::from_iter(self.log.other_voters()) {
                self.send(voter, None, RequestId(read.0), Body::Probe);
            }
        }
        Ok(())
    }

    /// Acts on a packet that has passed the checks of its sender.
    pub(super) fn dispatch(
        &mut self,
        now: Mono,
        caller: Caller,
        body: Body,
    ) -> Result<(), NodeError> {
        match body {
            Body::Request(request) => {
                self.last_token += 1;
                let token = RequestToken(self.last_token);
                self.callers.insert(token, caller);
                self.step(now, Input::Request { token, request }, Payload::default())?;
            }
            Body::Response(response, payload) => {
                // Without any wait, each poll would cut a burst short.
                let deadline = now + self.timing.retry_backoff.max(Duration::from_millis(1));
                if let Some((input, payload)) =
                    self.collector.add(caller.id, (response, payload), deadline)
                {
                    self.step(now, input, payload)?;
                }
            }
            Body::Probe => self.answer(caller, Body::Epoch(self.raft.epoch())),
            Body::Epoch(epoch) if epoch <= self.raft.epoch() => {
                self.reads.confirm(caller.node, ReadId(caller.id.0))
            }
            Body::Epoch(_) | Body::Greeting(_) | Body::Conflict => {}
        }
        Ok(())
    }

    /// Passes an input to the machine, and carries out all outputs. `payload` came with the input.
    pub(super) fn step(
        &mut self,
        now: Mono,
        input: Input,
        mut payload: Payload,
    ) -> Result<(), NodeError> {
        // The admission replaces the machine with one that starts from the log.
        if !self.admission.is_granted() {
            return Ok(());
        }
        self.raft.handle(now, input);
        while let Some(output) = self.raft.poll_output() {
            if let Some(result) = self.carry_out(now, output, &mut payload)? {
                self.raft.handle(now, result);
            }
        }
        if self.is_joining() && !self.raft.lacks_records() {
            self.log.set_standing(Standing::Member)?;
        }
        Ok(())
    }

    /// Returns the input that reports the result, if there is one.
    fn carry_out(
        &mut self,
        now: Mono,
        output: Output,
        payload: &mut Payload,
    ) -> Result<Option<Input>, NodeError> {
        match output {
            Output::PersistElection(election) => {
                self.log.store_election(election)?;
                return Ok(Some(Input::ElectionPersisted));
            }
            Output::AppendLeaderChange { epoch, .. } => {
                self.append(
                    now,
                    Entry {
                        epoch,
                        value: None,
                        term_id: random_id(),
                    },
                )?;
            }
            Output::AppendFetched { id, at, max_epoch } => {
                self.append_fetched(now, std::mem::take(&mut payload.entries), max_epoch)?;
                return Ok((self.log.end() == at).then_some(Input::AppendRefused { id }));
            }
            Output::SyncLog => self.is_sync_due = true,
            Output::Truncate { to } => {
                self.log.truncate(to)?;
                let end = self.log.end();
                return Ok(Some(Input::Truncated { end }));
            }
            Output::StoreSnapshotPart {
                snapshot, position, ..
            } => {
                self.download.truncate(position.saturate());
                self.download.append(&mut payload.part);
                let position = self.download.len().saturate();
                return Ok(Some(Input::SnapshotPartStored { snapshot, position }));
            }
            Output::InstallSnapshot { snapshot } => {
                self.install_download(snapshot)?;
                let voters = None;
                return Ok(Some(Input::SnapshotInstalled { snapshot, voters }));
            }
            Output::Send { id, to, request } => match to {
                Destination::Node(to) => {
                    self.collector.await_response(id, &request);
                    self.send(to, None, id, Body::Request(request));
                }
                Destination::Bootstrap => return Ok(Some(Input::RequestFailed { id })),
            },
            Output::Respond { token, response } => self.respond(token, response),
            Output::Fault(fault) => return Err(self.error_of(fault)),
            Output::Resigned { epoch } => {
                self.reads.cancel_all();
                self.lost_epochs.push_back(epoch);
            }
            Output::BecameLeader { .. }
            | Output::BecameFollower { .. }
            | Output::BecameUnattached { .. }
            | Output::HighWatermark(_) => {}
        }
        Ok(None)
    }

    fn error_of(&self, fault: Fault) -> NodeError {
        match (fault, self.raft.leader()) {
            (Fault::TruncationBelowHighWatermark { .. }, Some(leader)) => {
                NodeError::Diverged(leader)
            }
            _ => NodeError::Fault(fault),
        }
    }

    fn install_download(&mut self, snapshot: SnapshotId) -> Result<(), NodeError> {
        let sealed = std::mem::take(&mut self.download);
        // The machine asks again after its fetch timeout.
        format::unseal_snapshot(&sealed).ok_or(NodeError::InvalidPacket(
            "it completes a snapshot with a wrong checksum",
        ))?;
        self.log.replace(snapshot, sealed, Vec::new())
    }

    /// Appends the entries up to the first one whose epoch falls, or exceeds `max_epoch`.
    fn append_fetched(
        &mut self,
        now: Mono,
        entries: Vec<Entry>,
        max_epoch: LeaderEpoch,
    ) -> Result<(), NodeError> {
        for entry in entries {
            if !(self.log.last_epoch()..=max_epoch).contains(&entry.epoch) {
                break;
            }
            self.append(now, entry)?;
        }
        Ok(())
    }

    pub(super) fn append(&mut self, now: Mono, entry: Entry) -> Result<(), NodeError> {
        let epoch = entry.epoch;
        self.log.append(entry)?;
        let end = self.log.end();
        self.raft.handle(now, Input::Appended { end, epoch });
        Ok(())
    }

    /// Sends a response, with the records or the part of the snapshot that it announces.
    fn respond(&mut self, token: RequestToken, response: Response) {
        if let Some(caller) = self.callers.remove(&token) {
            for (response, payload) in burst::split(&self.log, response, caller.window) {
                self.answer(caller, Body::Response(response, payload));
            }
        }
    }

    fn answer(&mut self, caller: Caller, body: Body) {
        self.send(caller.node, Some(caller.run), caller.id, body);
    }

    /// Queues a packet. `answered` is the run whose packet it answers.
    pub(super) fn send(
        &mut self,
        to: BrokerId,
        answered: Option<RunId>,
        id: RequestId,
        body: Body,
    ) {
        let stamp = Stamp {
            voters: self.log.voters().to_vec(),
            mark: self.log.mark(),
            answered,
            witnesses: self.log.witnesses().to_vec(),
            committed: self.log.terms().prefix(self.committed()),
            log: self.log.terms().prefix(self.log.end()),
            window: self.collector.window(),
        };
        self.packets.push_back(Packet {
            quorum: self.log.quorum().to_owned(),
            from: self.log.local(),
            to,
            id,
            body,
            stamp: Some(stamp.into()),
        });
    }
}
