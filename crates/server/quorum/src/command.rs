//! Commands for the active controller, and its replies.

use std::sync::Arc;

use ottla_interbroker::Address;
use ottla_metadata::{
    Refusal,
    commands::{
        AllocateProducerIds, AlterConfigs, AlterPartitions, AssignReplicasToDirs, BrokerHeartbeat,
        CreatePartitions, CreateTopics, DeleteTopics, DeletedTopic, ElectLeaders, ElectedLeaders,
        HeartbeatReply, IncrementalAlterConfigs, IsrOutcome, ProducerIdBlock, ReassignPartitions,
        RegisterBroker, RegisterController, TopicOutcome, UnregisterBroker, UpdateFeatures,
    },
    state::ConfigResource,
};
use ottla_protocol::ApiKey;
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, RequestToken};

use super::{
    envelope::{Envelope, ForwardedResponse},
    generic::{GenericCommand, GenericReply},
    raft_wire::MemberAnswer,
    status::QuorumStatus,
    voters::VoterChange,
};

/// A command on its way to the active controller.
#[derive(Debug)]
pub struct MetadataRequest {
    /// Token of the request that waits for the reply; `None` if the node itself sent the command.
    pub token: Option<RequestToken>,
    /// The command.
    pub command: MetadataCommand,
    /// Whether the command may be forwarded to another node's controller. False for requests that other nodes
    /// sent to this controller: they find the active controller themselves.
    ///
    /// That controller authorizes the client of a command [in an envelope](MetadataCommand::in_envelope), and this
    /// node's own principal for any other command.
    pub may_forward: bool,
}

/// A command for the active controller, or a request for the leader of the quorum.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "each variant is the command of the same name")]
pub enum MetadataCommand {
    CreateTopics(CreateTopics),
    DeleteTopics(DeleteTopics),
    CreatePartitions(CreatePartitions),
    IncrementalAlterConfigs(IncrementalAlterConfigs),
    AlterConfigs(AlterConfigs),
    AllocateProducerIds(AllocateProducerIds),
    AssignReplicasToDirs(AssignReplicasToDirs),
    AlterPartitions(AlterPartitions),
    ElectLeaders(ElectLeaders),
    ReassignPartitions(ReassignPartitions),
    RegisterBroker(RegisterBroker),
    Heartbeat(BrokerHeartbeat),
    RegisterController(RegisterController),
    /// The connection of this broker was closed, and it had registered with this epoch.
    LostContact(BrokerId, BrokerEpoch),
    /// Reads the progress of all replicas, which only the leader of the quorum knows.
    DescribeQuorum,
    UpdateFeatures(UpdateFeatures),
    UnregisterBroker(UnregisterBroker),
    ChangeVoters(VoterChange),
    /// Any other command of the controller.
    Generic(Arc<dyn GenericCommand>),
    /// A command with the client's request, which is sent instead if the active controller is on another node.
    Enveloped(Box<(Self, Envelope)>),
    /// A request of the quorum protocol, which any member answers.
    Member(Box<MemberCall>),
}

/// A request of another quorum member, which [`raft_wire`](crate::raft_wire) has decoded.
#[derive(Clone, Debug)]
pub struct MemberCall {
    /// The request.
    pub request: ottla_raft::machine::Request,
    /// Most bytes of records that the answer may have.
    pub max_bytes: usize,
    /// The leader and its address, if the request names them.
    pub leader_at: Option<(BrokerId, Address)>,
}

/// The reply to a [`MetadataCommand`].
#[derive(Debug)]
#[allow(
    missing_docs,
    reason = "each variant is the reply to the command of the same name"
)]
pub enum MetadataReply {
    CreateTopics(Vec<TopicOutcome>),
    DeleteTopics(Vec<DeletedTopic>),
    CreatePartitions(Vec<(String, Result<(), Refusal>)>),
    AlteredConfigs(Vec<(ConfigResource, Result<(), Refusal>)>),
    ProducerIds(Result<ProducerIdBlock, Refusal>),
    AssignedReplicas(Result<Vec<Result<(), ErrorCode>>, Refusal>),
    AlteredPartitions(Result<Vec<IsrOutcome>, Refusal>),
    /// The topics, and the error of the whole request. Also the reply to `ReassignPartitions`.
    ElectedLeaders(Vec<ElectedLeaders>, ErrorCode),
    Quorum(Result<QuorumStatus, Refusal>),
    RegisteredBroker(Result<BrokerEpoch, Refusal>),
    Heartbeat(Result<HeartbeatReply, Refusal>),
    /// The reply to commands that return nothing but an error.
    Done(Result<(), Refusal>),
    Generic(Result<Arc<dyn GenericReply>, ErrorCode>),
    /// The response of a controller on another node to a command in an envelope.
    Forwarded(Box<ForwardedResponse>),
    Member(Box<MemberAnswer>),
    /// The refusal of a request whose response comes from the quorum protocol or from another node.
    Unanswered,
}

impl MetadataCommand {
    /// Adds the client's request, which is sent instead of this command if the active controller is on another node.
    /// The reply then is [`MetadataReply::Forwarded`].
    #[must_use]
    pub fn in_envelope(self, envelope: Envelope) -> Self {
        Self::Enveloped(Box::new((self, envelope)))
    }

    /// Undoes [`Self::in_envelope`].
    pub(crate) fn unpack(self) -> (Self, Option<Envelope>) {
        match self {
            Self::Enveloped(parts) => {
                let (command, envelope) = *parts;
                (command.unpack().0, Some(envelope))
            }
            command => (command, None),
        }
    }

    /// The reply that refuses every part of this command with `code`.
    #[must_use]
    pub fn refuse(&self, code: ErrorCode) -> MetadataReply {
        let refusal = || Refusal {
            code,
            message: None,
        };
        match self {
            Self::CreateTopics(command) => MetadataReply::CreateTopics(
                command
                    .topics
                    .iter()
                    .map(|topic| TopicOutcome {
                        name: topic.name.clone(),
                        outcome: Err(refusal()),
                    })
                    .collect(),
            ),
            Self::DeleteTopics(command) => MetadataReply::DeleteTopics(
                command
                    .topics
                    .iter()
                    .map(|topic| DeletedTopic {
                        name: topic.name.clone(),
                        id: topic.id,
                        outcome: Err(refusal()),
                    })
                    .collect(),
            ),
            Self::CreatePartitions(command) => MetadataReply::CreatePartitions(
                command
                    .topics
                    .iter()
                    .map(|topic| (topic.name.clone(), Err(refusal())))
                    .collect(),
            ),
            Self::IncrementalAlterConfigs(command) => MetadataReply::AlteredConfigs(
                command
                    .resources
                    .iter()
                    .map(|(resource, _)| (resource.clone(), Err(refusal())))
                    .collect(),
            ),
            Self::AlterConfigs(command) => MetadataReply::AlteredConfigs(
                command
                    .resources
                    .iter()
                    .map(|(resource, _)| (resource.clone(), Err(refusal())))
                    .collect(),
            ),
            Self::AllocateProducerIds(_) => MetadataReply::ProducerIds(Err(refusal())),
            Self::AssignReplicasToDirs(_) => MetadataReply::AssignedReplicas(Err(refusal())),
            Self::AlterPartitions(_) => MetadataReply::AlteredPartitions(Err(refusal())),
            Self::ElectLeaders(command) => {
                let topics = command.topics.iter().flatten();
                let topics = topics.map(|(name, partitions)| {
                    let refused = partitions.iter().map(|index| (*index, Err(refusal())));
                    (name.clone(), refused.collect())
                });
                MetadataReply::ElectedLeaders(topics.collect(), code)
            }
            Self::ReassignPartitions(command) => {
                let topics = command.topics.iter().map(|(name, partitions)| {
                    let refused = partitions.iter().map(|(index, _)| (*index, Err(refusal())));
                    (name.clone(), refused.collect())
                });
                MetadataReply::ElectedLeaders(topics.collect(), code)
            }
            Self::DescribeQuorum => MetadataReply::Quorum(Err(refusal())),
            Self::RegisterBroker(_) => MetadataReply::RegisteredBroker(Err(refusal())),
            Self::Heartbeat(_) => MetadataReply::Heartbeat(Err(refusal())),
            Self::RegisterController(_)
            | Self::LostContact(..)
            | Self::UpdateFeatures(_)
            | Self::UnregisterBroker(_)
            | Self::ChangeVoters(_) => MetadataReply::Done(Err(refusal())),
            Self::Generic(_) => MetadataReply::Generic(Err(code)),
            Self::Enveloped(parts) => parts.0.refuse(code),
            Self::Member(_) => MetadataReply::Unanswered,
        }
    }
}

impl MetadataReply {
    /// Whether the reply may be sent before the image with the decision is published, since it describes no
    /// topics or configurations.
    #[must_use]
    pub const fn is_independent(&self) -> bool {
        if let Self::Forwarded(response) = self {
            return matches!(response.api, ApiKey::DESCRIBE_QUORUM);
        }
        matches!(
            self,
            Self::ProducerIds(_)
                | Self::Quorum(_)
                | Self::Member(_)
                | Self::Unanswered
                | Self::Heartbeat(_)
                | Self::RegisteredBroker(_)
        )
    }

    /// Whether the reply says that the node that received the command is not the active controller.
    #[must_use]
    pub fn is_not_controller(&self) -> bool {
        let says_so = |refusal: &Refusal| refusal.code == ErrorCode::NOT_CONTROLLER;
        let refused = match self {
            Self::CreateTopics(outcomes) => {
                outcomes.first().and_then(|it| it.outcome.as_ref().err())
            }
            Self::DeleteTopics(outcomes) => {
                outcomes.first().and_then(|it| it.outcome.as_ref().err())
            }
            Self::CreatePartitions(outcomes) => outcomes
                .first()
                .and_then(|(_, outcome)| outcome.as_ref().err()),
            Self::AlteredConfigs(outcomes) => outcomes
                .first()
                .and_then(|(_, outcome)| outcome.as_ref().err()),
            Self::ProducerIds(outcome) => outcome.as_ref().err(),
            Self::AssignedReplicas(outcome) => outcome.as_ref().err(),
            Self::AlteredPartitions(outcome) => outcome.as_ref().err(),
            Self::ElectedLeaders(_, code) => return *code == ErrorCode::NOT_CONTROLLER,
            Self::Quorum(outcome) => {
                let code = outcome.as_ref().err().map(|refusal| refusal.code);
                return code == Some(ErrorCode::NOT_LEADER_OR_FOLLOWER)
                    || code == Some(ErrorCode::NOT_CONTROLLER);
            }
            Self::RegisteredBroker(outcome) => outcome.as_ref().err(),
            Self::Heartbeat(outcome) => outcome.as_ref().err(),
            Self::Done(outcome) => outcome.as_ref().err(),
            Self::Generic(outcome) => return matches!(outcome, Err(ErrorCode::NOT_CONTROLLER)),
            Self::Forwarded(_) | Self::Member(_) | Self::Unanswered => None,
        };
        refused.is_some_and(says_so)
    }

    /// This reply with every outcome replaced by the error `code`, since the decision was not committed.
    #[must_use]
    pub fn refused(mut self, code: ErrorCode) -> Self {
        let refusal = || Refusal {
            code,
            message: None,
        };
        match &mut self {
            Self::CreateTopics(outcomes) => {
                outcomes
                    .iter_mut()
                    .for_each(|outcome| outcome.outcome = Err(refusal()));
            }
            Self::DeleteTopics(outcomes) => {
                outcomes
                    .iter_mut()
                    .for_each(|outcome| outcome.outcome = Err(refusal()));
            }
            Self::CreatePartitions(outcomes) => {
                outcomes
                    .iter_mut()
                    .for_each(|(_, outcome)| *outcome = Err(refusal()));
            }
            Self::AlteredConfigs(outcomes) => {
                outcomes
                    .iter_mut()
                    .for_each(|(_, outcome)| *outcome = Err(refusal()));
            }
            Self::ProducerIds(outcome) => *outcome = Err(refusal()),
            Self::AssignedReplicas(outcome) => *outcome = Err(refusal()),
            Self::AlteredPartitions(outcome) => *outcome = Err(refusal()),
            Self::ElectedLeaders(topics, whole) => {
                *whole = code;
                let outcomes = topics.iter_mut().flat_map(|(_, outcomes)| outcomes);
                outcomes.for_each(|(_, outcome)| *outcome = Err(refusal()));
            }
            Self::Quorum(outcome) => *outcome = Err(refusal()),
            Self::RegisteredBroker(outcome) => *outcome = Err(refusal()),
            Self::Heartbeat(outcome) => *outcome = Err(refusal()),
            Self::Done(outcome) => *outcome = Err(refusal()),
            Self::Generic(outcome) => *outcome = Err(code),
            Self::Forwarded(_) | Self::Member(_) | Self::Unanswered => return Self::Unanswered,
        }
        self
    }
}
