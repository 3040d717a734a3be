//! Sends commands to the active controller, on this node or another one.
//!
//! If this node is the active controller, it decides the command itself. Otherwise the command goes to the leader
//! of the quorum, and waits while there is none. A client's command is sent again if its response is lost.
//! It travels in an [`Envelope`], so that the controller authorizes the client; the commands of the node itself, or
//! of a program that embeds it, are plain requests.
//!
//! Neither has a cluster id, and the leader's address may pass to a controller of another cluster, which would accept
//! them. So each connection for commands begins with a check of the cluster id.

use std::time::Duration;

use ottla_interbroker::{Address, RawResponse, RequestResult};
use ottla_protocol::messages::FetchResponse;
use ottla_raft::machine::{Request, RequestId};
use ottla_types::{ErrorCode, Mono, Now, RequestToken};
use tracing::info;

use super::{
    Envelope, MetadataLogError, Quorum, QuorumOutput,
    command::{MetadataCommand, MetadataReply, MetadataRequest},
    lifecycle::BrokerRequest,
    probes::Probe,
    problems::{Subject, explain},
    quorum::Purpose,
    remote,
    shutdown::SHUTDOWN_TIMEOUT,
    voters::VoterChange,
};

/// The receiver of the controller's reply.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Requester {
    /// The client request with this token; `None` if the node itself sent the command and needs no reply.
    Client(Option<RequestToken>),
    /// The lifecycle of this broker, which sends registrations and heartbeats.
    Lifecycle,
    /// The reply is discarded. If the request fails, it is not repeated.
    Nobody,
}

/// The reason for a request to another node, kept until its response arrives.
#[derive(Debug)]
pub(crate) enum RequestContext {
    Raft(RequestId, Request, Address),
    Command(PendingCommand),
    /// The first request of a connection for commands: does the controller belong to this cluster?
    ClusterCheck(Purpose, Address),
    /// ApiVersions, sent to a new voter: does it support `kraft.version` 1?
    NewVoter(VoterChange, Requester),
    /// ApiVersions, sent to a broker to see whether it is alive.
    Probe(Probe),
}

/// A command that the active controller has not answered yet.
#[derive(Debug)]
pub(crate) struct PendingCommand {
    requester: Requester,
    command: MetadataCommand,
    /// The client's request, which another node gets instead of the command.
    envelope: Option<Envelope>,
    /// When it fails with a timeout.
    until: Mono,
}

/// Most commands that wait for an active controller; further ones are refused.
const MAX_PENDING_COMMANDS: usize = 10_000;
/// Pause before the waiting commands are sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The same pause after a controller has failed the check of its cluster id.
const OTHER_CLUSTER_PAUSE: Duration = Duration::from_secs(1);
/// Time limit of the response to a heartbeat or registration.
pub(crate) const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(4);
/// Interval of a controller's registrations until the metadata has it.
const REGISTRATION_INTERVAL: Duration = Duration::from_secs(1);

impl Quorum {
    /// Accepts a command for the active controller, or a request of another quorum member. Call [`Self::turn`]
    /// afterwards, once for any number of them, so that their records share a sync.
    ///
    /// # Errors
    /// When the metadata log cannot be written. The node must stop.
    pub fn submit(&mut self, now: Now, request: MetadataRequest) -> Result<(), MetadataLogError> {
        let MetadataRequest {
            token,
            command,
            may_forward,
        } = request;
        self.advance_clock(now.mono);
        let requester = Requester::Client(token);
        let (command, envelope) = command.unpack();
        if let MetadataCommand::Member(call) = command {
            if let Some(token) = token {
                self.on_call(now, token, *call);
            }
        } else if self.leading.is_some() && self.raft.is_leader() {
            // A request since the last turn may have deposed this leader. Its controller ends only in the next turn.
            self.decide_command(now, command, requester)?;
        } else if may_forward && self.pending_commands.len() < MAX_PENDING_COMMANDS {
            let limit = Duration::from_millis(remote::TIMEOUT_MS.unsigned_abs().into());
            self.pending_commands.push_back(PendingCommand {
                requester,
                command,
                envelope,
                until: now.mono + limit,
            });
        } else {
            let reply = command.refuse(ErrorCode::NOT_CONTROLLER);
            self.answer(now, requester, Some(reply));
        }
        Ok(())
    }

    /// Address of the active controller, if it is on another node and known.
    pub(crate) fn controller_at(&self) -> Option<Address> {
        let leader = self.raft.leader()?;
        let is_other = leader != self.raft.local().id;
        let address = self.members.address_of(leader).filter(|_| is_other);
        address.cloned()
    }

    /// When the next waiting command times out or, with a known controller, is sent again.
    pub(crate) fn pending_commands_deadline(&self, can_ask: bool) -> Option<Mono> {
        let given_up = self
            .pending_commands
            .iter()
            .map(|pending| pending.until)
            .min()?;
        Some(if can_ask {
            given_up.min(self.retry_commands_at)
        } else {
            given_up
        })
    }

    /// Decides the waiting commands or sends them to the active controller, and refuses those that have timed
    /// out. Returns whether there were any.
    pub(crate) fn send_pending_commands(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        if self.pending_commands.is_empty() {
            return Ok(false);
        }
        if self.leading.is_some() {
            for pending in std::mem::take(&mut self.pending_commands) {
                self.decide_command(now, pending.command, pending.requester)?;
            }
            return Ok(true);
        }
        let is_late = |pending: &PendingCommand| pending.until <= now.mono;
        let (late, waiting): (Vec<_>, Vec<_>) = self.pending_commands.drain(..).partition(is_late);
        self.pending_commands.extend(waiting);
        let mut did_any = !late.is_empty();
        for pending in late {
            let reply = pending.command.refuse(ErrorCode::REQUEST_TIMED_OUT);
            self.answer(now, pending.requester, Some(reply));
        }
        if now.mono >= self.retry_commands_at
            && let Some(address) = self.controller_at()
        {
            for pending in std::mem::take(&mut self.pending_commands) {
                did_any = true;
                let purpose = if pending.envelope.is_some() {
                    Purpose::Envelopes
                } else {
                    Purpose::Commands
                };
                self.send_command(now, (purpose, &address), pending);
            }
        }
        Ok(did_any)
    }

    /// Sends this broker's registration or heartbeat if one is due. Returns whether one was.
    pub(crate) fn send_lifecycle_request(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        let address = self.controller_at();
        let can_speak = self.leading.is_some() || address.is_some();
        let short_interval = self.short_heartbeat_interval();
        let Some(lifecycle) = self.lifecycle.as_mut().filter(|_| can_speak) else {
            return Ok(false);
        };
        lifecycle.set_short_interval(now.mono, short_interval);
        let command = match lifecycle.next_request(now.mono, self.published) {
            Some(BrokerRequest::Register(command)) => MetadataCommand::RegisterBroker(command),
            Some(BrokerRequest::Heartbeat(command)) => MetadataCommand::Heartbeat(command),
            None => return Ok(false),
        };
        match address {
            Some(address) if self.leading.is_none() => {
                let pending = PendingCommand {
                    requester: Requester::Lifecycle,
                    command,
                    envelope: None,
                    until: now.mono + HEARTBEAT_TIMEOUT,
                };
                self.send_command(now, (Purpose::Heartbeats, &address), pending);
            }
            _ => self.decide_command(now, command, Requester::Lifecycle)?,
        }
        Ok(true)
    }

    /// Whether this controller must register, since the committed metadata lacks its current process.
    pub(crate) fn must_register(&self) -> bool {
        let Some(own) = &self.registration else {
            return false;
        };
        let image = &self.committed;
        let known = image.cluster().controller(own.controller);
        let is_known = known.is_some_and(|known| known.incarnation_id == own.incarnation_id);
        let is_possible = image
            .features()
            .metadata_version()
            .has_controller_registration();
        self.leading.is_none() && self.has_caught_up && is_possible && !is_known
    }

    /// Registers this controller with the active one if that is due. Returns whether it was.
    pub(crate) fn register(&mut self, now: Now) -> bool {
        if now.mono < self.register_at || !self.must_register() {
            return false;
        }
        let Some(own) = self.registration.clone() else {
            return false;
        };
        self.register_at = now.mono + REGISTRATION_INTERVAL;
        self.send_once(now, MetadataCommand::RegisterController(own))
    }

    /// Sends a command to the active controller on another node, once. Returns false if none is known. The caller
    /// repeats the command if need be.
    pub(crate) fn send_once(&mut self, now: Now, command: MetadataCommand) -> bool {
        let Some(address) = self.controller_at() else {
            return false;
        };
        let pending = PendingCommand {
            requester: Requester::Nobody,
            command,
            envelope: None,
            until: now.mono + HEARTBEAT_TIMEOUT,
        };
        self.send_command(now, (Purpose::Membership, &address), pending);
        true
    }

    fn send_command(&mut self, now: Now, to: (Purpose, &Address), pending: PendingCommand) {
        let limit = pending.until.since(now.mono);
        // A registration has the cluster id, and a heartbeat has the epoch of a registration.
        if to.0 != Purpose::Heartbeats {
            let context = || RequestContext::ClusterCheck(to.0, to.1.clone());
            let check = || (self.encoder.cluster_check(), context());
            self.links.open_checked(now.mono, to, check, limit);
        }
        let request = match &pending.envelope {
            Some(envelope) => envelope
                .encode()
                .map_err(|_| ErrorCode::UNSUPPORTED_VERSION),
            None => remote::encode(&pending.command).ok_or(ErrorCode::NOT_CONTROLLER),
        };
        match request {
            Ok(request) => self.links.send(
                now.mono,
                to,
                request,
                RequestContext::Command(pending),
                limit,
            ),
            Err(code) => {
                let reply = pending.command.refuse(code);
                self.answer(now, pending.requester, Some(reply));
            }
        }
    }

    /// Processes the result of a request to another node.
    pub(crate) fn on_completed(
        &mut self,
        now: Now,
        context: RequestContext,
        result: RequestResult,
    ) -> Result<(), MetadataLogError> {
        match context {
            RequestContext::Raft(id, request, from) => {
                self.on_answered(now, id, &request, &from, &result)?;
            }
            RequestContext::Command(pending) => self.on_command_answered(now, pending, result),
            RequestContext::ClusterCheck(purpose, address) => {
                self.on_cluster_checked(now, (purpose, &address), &result);
            }
            RequestContext::NewVoter(change, requester) => {
                return self.add_voter(now, &change, requester, &result);
            }
            RequestContext::Probe(probe) => return self.on_probed(now, &probe, &result),
        }
        Ok(())
    }

    /// Sends the commands that wait on a new connection, or closes it so that they are repeated until they time out.
    /// The log line about another cluster comes from the requests of `Raft`, which are refused too.
    fn on_cluster_checked(&mut self, now: Now, to: (Purpose, &Address), result: &RequestResult) {
        let is_accepted = match result {
            // A node that refuses the check as unauthorized or unsupported refuses the commands for the same reason.
            RequestResult::Answered(answer) => answer
                .read(FetchResponse::decode)
                .is_some_and(|it| it.error_code != ErrorCode::INCONSISTENT_CLUSTER_ID),
            RequestResult::Unsupported => true,
            // The connection is closed already.
            _ => return,
        };
        if is_accepted {
            self.links.accept(to.0, to.1);
        } else {
            self.links.close(to.0, to.1);
            self.retry_commands_at = now.mono + OTHER_CLUSTER_PAUSE;
        }
    }

    /// The reply in a response of the controller; `None` if it is malformed. `NOT_CONTROLLER` repeats the request.
    fn read_reply(
        &mut self,
        now: Now,
        pending: &mut PendingCommand,
        answer: &RawResponse,
    ) -> Option<MetadataReply> {
        let Some(envelope) = &mut pending.envelope else {
            return remote::decode(&pending.command, &mut answer.body()?, answer.version);
        };
        let code = match envelope.open(answer)? {
            Ok(response) if matches!(pending.requester, Requester::Client(Some(_))) => {
                return Some(MetadataReply::Forwarded(Box::new(response)));
            }
            // No request waits for the response, so the node itself needs the outcome.
            Ok(response) => {
                let (mut body, version) = response.body()?;
                return remote::decode(&pending.command, &mut body, version);
            }
            Err(ErrorCode::UNSUPPORTED_VERSION) if envelope.downgrade() => {
                ErrorCode::NOT_CONTROLLER
            }
            Err(code @ (ErrorCode::NOT_CONTROLLER | ErrorCode::UNSUPPORTED_VERSION)) => code,
            Err(code) => {
                self.problems.report(now.mono, Subject::Envelope, || {
                    format!(
                        "The active controller refuses the requests that this broker forwards ({code}). The \
                         principal of this broker needs CLUSTER_ACTION on the cluster."
                    )
                });
                ErrorCode::UNKNOWN_SERVER_ERROR
            }
        };
        Some(pending.command.refuse(code))
    }

    fn on_command_answered(
        &mut self,
        now: Now,
        mut pending: PendingCommand,
        result: RequestResult,
    ) {
        let reply = match result {
            RequestResult::Answered(answer) => {
                let reply = self.read_reply(now, &mut pending, &answer);
                if reply.is_none() {
                    self.problems.report(now.mono, Subject::UndecodableReply, || {
                        "A response of the active controller cannot be decoded, and the request is repeated. Check \
                         that all nodes run supported releases."
                            .to_owned()
                    });
                }
                reply
            }
            RequestResult::Unsupported => {
                Some(pending.command.refuse(ErrorCode::UNSUPPORTED_VERSION))
            }
            _ => None,
        };
        let reply = reply.filter(|reply| !reply.is_not_controller());
        if let (MetadataCommand::ChangeVoters(change), Some(_)) = (&pending.command, &reply) {
            self.reported_in_epoch = self.reported_in_epoch.max(change.epoch);
        }
        if let (MetadataCommand::RegisterController(_), Some(MetadataReply::Done(outcome))) =
            (&pending.command, &reply)
        {
            match outcome {
                Err(refusal) => {
                    self.problems
                        .report(now.mono, Subject::ControllerRegistration, || {
                            let why = explain(refusal);
                            format!("The registration of this controller is refused: {why}")
                        })
                }
                Ok(()) => {
                    if self.problems.end(&Subject::ControllerRegistration) {
                        info!("This controller is now registered.");
                    }
                }
            }
        }
        match (pending.requester, reply) {
            (requester, Some(reply)) => self.answer(now, requester, Some(reply)),
            (Requester::Client(_), None) => {
                self.retry_commands_at = self.retry_commands_at.max(now.mono + RETRY_PAUSE);
                self.pending_commands.push_back(pending);
            }
            (requester, None) => self.answer(now, requester, None),
        }
    }

    /// Passes a reply to its receiver; `None` if the request has failed.
    pub(crate) fn answer(&mut self, now: Now, requester: Requester, reply: Option<MetadataReply>) {
        match (requester, reply) {
            (Requester::Client(token), Some(reply)) => {
                self.outputs.push(QuorumOutput::Replied(token, reply));
            }
            (Requester::Lifecycle, reply) => self.answer_lifecycle(now, reply),
            (Requester::Client(_), None) | (Requester::Nobody, _) => {}
        }
    }

    fn answer_lifecycle(&mut self, now: Now, reply: Option<MetadataReply>) {
        let Some(lifecycle) = &mut self.lifecycle else {
            return;
        };
        match reply {
            Some(MetadataReply::RegisteredBroker(outcome)) => {
                let id = self.controller_config.node_id();
                match &outcome {
                    Ok(epoch) => {
                        self.problems.end(&Subject::Registration);
                        info!("Successfully registered broker {id} with broker epoch {epoch}");
                    }
                    Err(refusal) => self.problems.report(now.mono, Subject::Registration, || {
                        let why = explain(refusal);
                        format!("The controller refuses to register broker {id}: {why}")
                    }),
                }
                let epoch = outcome.ok();
                lifecycle.registration_answered(now.mono, epoch);
                self.outputs.extend(epoch.map(QuorumOutput::Registered));
            }
            Some(MetadataReply::Heartbeat(Ok(reply))) => {
                lifecycle.heartbeat_answered(now.mono, Some(reply));
                // The controller answers, so it will end the controlled shutdown: extend the time limit.
                self.shutdown_deadline = self
                    .shutdown_deadline
                    .and(self.shutdown_limit)
                    .map(|limit| limit.min(now.mono + SHUTDOWN_TIMEOUT));
                if self.problems.end(&Subject::Heartbeat) {
                    info!("The controller accepts the heartbeats of this broker again.");
                }
            }
            Some(MetadataReply::Heartbeat(Err(refusal))) => {
                use ErrorCode as Code;
                self.problems.report(now.mono, Subject::Heartbeat, || {
                    let why = explain(&refusal);
                    format!("The controller refuses the heartbeats of this broker: {why}")
                });
                if matches!(
                    refusal.code,
                    Code::STALE_BROKER_EPOCH | Code::BROKER_ID_NOT_REGISTERED
                ) {
                    lifecycle.register_again();
                }
                lifecycle.request_failed(now.mono);
            }
            _ => lifecycle.request_failed(now.mono),
        }
    }
}
