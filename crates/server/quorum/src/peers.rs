//! The messages between [`ottla_raft::machine::Raft`] and the other quorum members, with the records and snapshots that
//! belong to them.

use std::time::Duration;

use ottla_interbroker::{Address, RequestResult};
use ottla_raft::machine::{
    Destination, Input, Outcome, Request, RequestId, Response, SnapshotId as RaftSnapshotId,
};
use ottla_records::batches;
use ottla_storage::broker::snapshot::SnapshotId;
use ottla_types::{ErrorCode, LeaderEpoch, Now, Offset, RequestToken, Saturate};

use super::{
    MetadataLogError, Quorum, QuorumOutput,
    command::{MemberCall, MetadataReply},
    forwarding::RequestContext,
    problems::Subject,
    quorum::Purpose,
    raft_wire::{self, MemberAnswer},
    reserve::with_reserve,
    voters::voter_keys,
};

impl Quorum {
    /// Passes a request of another member to `Raft`.
    pub(crate) fn on_call(&mut self, now: Now, token: RequestToken, call: MemberCall) {
        let MemberCall {
            request,
            max_bytes,
            leader_at,
        } = call;
        if let Some((leader, address)) = leader_at {
            self.members.learn(leader, address);
        }
        self.unanswered.insert(token, max_bytes);
        self.raft
            .handle(now.mono, Input::Request { token, request });
    }

    /// Answers another member. Adds the records or the part of a snapshot that `Raft` has left out.
    pub(crate) fn respond(
        &mut self,
        token: RequestToken,
        response: Response,
    ) -> Result<(), MetadataLogError> {
        let max_bytes = self.unanswered.remove(&token).unwrap_or_default();
        let leader = response.outcome().leader;
        let mut answer = MemberAnswer {
            response,
            records: Vec::new(),
            leader_at: match leader {
                Some(leader) if leader == self.raft.local().id => self.encoder.address.clone(),
                Some(leader) => self.members.address_of(leader).cloned(),
                None => None,
            },
        };
        let outcome = self.add_stored_bytes(&mut answer, max_bytes);
        if outcome.is_err()
            && let Response::FetchSnapshot(part) = &mut answer.response
        {
            part.outcome.error = ErrorCode::SNAPSHOT_NOT_FOUND;
        }
        let reply = MetadataReply::Member(Box::new(answer));
        self.outputs.push(QuorumOutput::Replied(Some(token), reply));
        outcome
    }

    fn add_stored_bytes(
        &self,
        answer: &mut MemberAnswer,
        max_bytes: usize,
    ) -> Result<(), MetadataLogError> {
        match &mut answer.response {
            Response::Fetch(fetch) => {
                if let Some(from) = fetch.records_from {
                    let end = self.log.log().log_end_offset();
                    answer.records = self.log.read(from, max_bytes, end)?;
                }
            }
            Response::FetchSnapshot(part) if part.outcome.error.is_none() => {
                let id = stored(part.snapshot);
                match self.log.read_snapshot(id, part.position, max_bytes)? {
                    None => part.outcome.error = ErrorCode::SNAPSHOT_NOT_FOUND,
                    Some((_, size)) if part.position >= size => {
                        part.outcome.error = ErrorCode::POSITION_OUT_OF_RANGE;
                    }
                    Some((bytes, size)) => {
                        (part.size, part.length) = (size, bytes.len().saturate());
                        answer.records = bytes;
                    }
                }
            }
            Response::FetchSnapshot(_)
            | Response::Vote { .. }
            | Response::BeginQuorumEpoch(_)
            | Response::EndQuorumEpoch(_) => {}
        }
        Ok(())
    }

    /// Sends a request of `Raft`. It sends a second one to the same member only after the first has timed out, so
    /// a connection that still waits for a response is closed.
    pub(crate) fn send(
        &mut self,
        now: Now,
        id: RequestId,
        to: Destination,
        mut request: Request,
    ) -> Result<(), MetadataLogError> {
        let Some(address) = self.members.find(to) else {
            self.raft.handle(now.mono, Input::RequestFailed { id });
            return Ok(());
        };
        if self.links.is_busy(Purpose::Raft, &address) {
            self.links.close(Purpose::Raft, &address);
            self.continuity.doubt();
        }
        if let Request::Fetch(fetch) = &mut request {
            self.overlap(fetch)?;
        }
        let limit = u64::try_from(self.controller_config.broker.quorum.request_timeout_ms);
        let limit = Duration::from_millis(limit.unwrap_or(0));
        let outgoing = self.encoder.write(&request);
        let context = RequestContext::Raft(id, request, address.clone());
        let to = (Purpose::Raft, &address);
        self.links.send(now.mono, to, outgoing, context, limit);
        Ok(())
    }

    /// Passes the result of a request to `Raft`.
    pub(crate) fn on_answered(
        &mut self,
        now: Now,
        id: RequestId,
        request: &Request,
        from: &Address,
        result: &RequestResult,
    ) -> Result<(), MetadataLogError> {
        let input = match result {
            RequestResult::Answered(answer) => match raft_wire::read(request, answer) {
                Some(received) => {
                    for (member, address) in received.members {
                        self.members.learn(member, address);
                    }
                    let (mut response, mut records) = (received.response, received.records);
                    self.check_response(now.mono, from, Some(&response));
                    let is_usable = match (request, &mut response) {
                        (Request::Fetch(fetch), Response::Fetch(fetched)) => {
                            self.check_fetched(fetch, fetched, &mut records)?
                        }
                        _ => true,
                    };
                    self.received = Some((id, records));
                    match is_usable {
                        true => Input::Response { id, response },
                        false => Input::RequestFailed { id },
                    }
                }
                None => {
                    self.check_response(now.mono, from, None);
                    Input::RequestFailed { id }
                }
            },
            // The voter is too old for pre-votes.
            RequestResult::Unsupported if matches!(request, Request::Vote(_)) => Input::Response {
                id,
                response: Response::Vote {
                    outcome: Outcome {
                        error: ErrorCode::UNSUPPORTED_VERSION,
                        leader: None,
                        epoch: self.raft.epoch(),
                    },
                    granted: false,
                },
            },
            RequestResult::Unsupported => {
                self.check_response(now.mono, from, None);
                Input::RequestFailed { id }
            }
            _ => Input::RequestFailed { id },
        };
        if matches!(
            (request, &input),
            (Request::Fetch(_), Input::RequestFailed { .. })
        ) {
            self.continuity.doubt();
        }
        self.raft.handle(now.mono, input);
        Ok(())
    }

    fn take_received(&mut self, id: RequestId) -> Vec<u8> {
        let received = self.received.take_if(|(of, _)| *of == id);
        received.map(|(_, bytes)| bytes).unwrap_or_default()
    }

    /// Appends the records in the response to the Fetch request `id`.
    pub(crate) fn append_fetched(
        &mut self,
        now: Now,
        id: RequestId,
        max_epoch: LeaderEpoch,
    ) -> Result<(), MetadataLogError> {
        let bytes = self.take_received(id);
        let mut has_any = false;
        for batch in batches(&bytes) {
            // A truncated or corrupt batch is fetched again.
            let Ok(batch) = batch else { break };
            let appended = with_reserve(&mut self.reserve, now, || {
                self.log.append_fetched(now, max_epoch, &batch)
            })?;
            let Some(appended) = appended else { break };
            has_any = true;
            let (end, epoch) = (appended.end, appended.epoch);
            self.raft.handle(now.mono, Input::Appended { end, epoch });
            if let Some(voters) = appended.voters {
                self.members.learn_voters(&voters.record);
                let input = Input::VotersAppended {
                    offset: voters.offset,
                    voters: voter_keys(&voters.record),
                };
                self.raft.handle(now.mono, input);
            }
        }
        if !has_any {
            self.raft.handle(now.mono, Input::AppendRefused { id });
            self.problems.report(now.mono, Subject::FetchedRecords, || format!(
                    "The metadata records fetched at offset {} are corrupt or out of order. If this lasts, check \
                     the disk of the active controller, and stop it so that another one takes over.",
self.log.log().log_end_offset()));
        } else if self.problems.end(&Subject::FetchedRecords) {
            tracing::info!("Fetched metadata records are appended again.");
        }
        Ok(())
    }

    pub(crate) fn store_snapshot_part(
        &mut self,
        now: Now,
        id: RequestId,
        snapshot: RaftSnapshotId,
        position: u64,
    ) -> Result<(), MetadataLogError> {
        let bytes = self.take_received(id);
        let position = with_reserve(&mut self.reserve, now, || {
            self.log
                .store_snapshot_part(stored(snapshot), position, &bytes)
        })?;
        let input = Input::SnapshotPartStored { snapshot, position };
        self.raft.handle(now.mono, input);
        Ok(())
    }

    /// Replaces the log by the snapshot of the leader, which is complete.
    pub(crate) fn install_snapshot(
        &mut self,
        now: Now,
        snapshot: RaftSnapshotId,
    ) -> Result<(), MetadataLogError> {
        match self.log.check_fetched_snapshot(stored(snapshot)) {
            // `Raft` fetches again after its timeout.
            Err(MetadataLogError::Damaged(reason)) => {
                self.problems.report(now.mono, Subject::FetchedRecords, || {
                    format!(
                        "A fetched metadata snapshot is damaged, and is fetched again: {reason}. If this lasts, check \
                         the disks of this node and of the active controller."
                    )
                });
                return Ok(());
            }
            checked => checked?,
        }
        self.give_up_from(Offset(0))?;
        self.lower_end_mark(now, (snapshot.epoch, snapshot.end_offset))?;
        self.log
            .forget_removals_from(self.committed.position().offset.plus(1));
        let mut image = self.log.install_snapshot(now, stored(snapshot))?;
        image.continue_from(&self.committed);
        self.replayed = None;
        self.committed = image.clone();
        self.unpublished = Some(image);
        self.high_watermark = self.high_watermark.max(snapshot.end_offset);
        let voters = self.log.voters();
        if let Some(voters) = voters {
            self.members.learn_voters(&voters.record);
        }
        let input = Input::SnapshotInstalled {
            snapshot,
            voters: voters.map(|voters| voter_keys(&voters.record)),
        };
        self.raft.handle(now.mono, input);
        Ok(())
    }

    /// Tells `Raft` the log start and the snapshots. A follower that needs older records gets a snapshot instead.
    pub(crate) fn report_snapshots(&mut self, now: Now) {
        let state = self.log.state();
        let input = Input::SnapshotsChanged {
            log_start: state.start.max(Offset(0)),
            oldest: state.oldest_snapshot,
            latest: state.latest_snapshot,
        };
        self.raft.handle(now.mono, input);
    }
}

const fn stored(id: RaftSnapshotId) -> SnapshotId {
    SnapshotId {
        end_offset: id.end_offset,
        epoch: id.epoch,
    }
}
