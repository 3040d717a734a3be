//! The contents of [`MetadataCommand::Raft`] and [`MetadataReply::Raft`].
//!
//! Both enums are exhaustive and released, so they get no further variants. Their one opaque variant carries
//! everything newer: besides the requests of quorum members, any [`Command`] of the controller, and commands with
//! the [`Envelope`] in which they are forwarded. A new command needs no change in this crate.

use std::{any::Any, fmt, panic::RefUnwindSafe, sync::Arc};

use ottla_links::Address;
use ottla_metadata::{Command, Controller, Decision, Moment};
use ottla_raft::Request as RaftRequest;
use ottla_types::{BrokerId, ErrorCode};

use crate::{
    Envelope, MetadataCommand, MetadataReply, envelope::ForwardedResponse, raft_wire::MemberAnswer,
};

/// A request of another quorum member, or a command without a variant of its own in [`MetadataCommand`].
#[derive(Clone, Debug)]
pub struct OpaqueCommand(pub(crate) OpaqueCall);

#[derive(Clone, Debug)]
pub(crate) enum OpaqueCall {
    Member(MemberCall),
    Generic(Arc<dyn GenericCommand>),
    Enveloped(MetadataCommand, Envelope),
}

/// A request of another quorum member.
#[derive(Clone, Debug)]
pub(crate) struct MemberCall {
    pub(crate) request: RaftRequest,
    /// Most bytes of records that the answer may have.
    pub(crate) max_bytes: usize,
    /// The leader and its address, if the request names them.
    pub(crate) leader_at: Option<(BrokerId, Address)>,
}

impl OpaqueCommand {
    /// A request that [`raft_wire`](crate::raft_wire) has decoded, with the most bytes of records that its answer
    /// may have, and the leader if the request names its address.
    #[must_use]
    pub const fn new(
        request: RaftRequest,
        max_bytes: usize,
        leader_at: Option<(BrokerId, Address)>,
    ) -> Self {
        Self(OpaqueCall::Member(MemberCall {
            request,
            max_bytes,
            leader_at,
        }))
    }

    pub(crate) fn refuse(&self, code: ErrorCode) -> MetadataReply {
        match &self.0 {
            OpaqueCall::Member(_) => MetadataReply::Raft(None),
            OpaqueCall::Generic(_) => OpaqueAnswer::Generic(Err(code)).into(),
            OpaqueCall::Enveloped(command, _) => command.refuse(code),
        }
    }
}

/// The reply to a [`OpaqueCommand`].
#[derive(Clone, Debug)]
pub struct RaftAnswer(pub(crate) OpaqueAnswer);

#[derive(Clone, Debug)]
pub(crate) enum OpaqueAnswer {
    Member(MemberAnswer),
    Generic(Result<Arc<dyn GenericReply>, ErrorCode>),
    Forwarded(ForwardedResponse),
}

impl From<OpaqueAnswer> for MetadataReply {
    fn from(answer: OpaqueAnswer) -> Self {
        Self::Raft(Some(Box::new(RaftAnswer(answer))))
    }
}

/// A [`Command`] of any type. `Debug` shows only the type, since a command may have secrets.
pub(crate) trait GenericCommand: Any + fmt::Debug + Send + Sync + RefUnwindSafe {
    fn decide(self: Arc<Self>, controller: &mut Controller, at: Moment) -> Decision<MetadataReply>;
}

/// The reply to a [`GenericCommand`].
pub(crate) trait GenericReply: Any + fmt::Debug + Send + Sync + RefUnwindSafe {}

impl<T: Any + fmt::Debug + Send + Sync + RefUnwindSafe> GenericReply for T {}

#[derive(Clone)]
struct Typed<C>(C);

impl<C> fmt::Debug for Typed<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::any::type_name::<C>())
    }
}

impl<C> GenericCommand for Typed<C>
where
    C: Command<Reply: GenericReply> + Clone + Send + Sync + RefUnwindSafe + 'static,
{
    fn decide(self: Arc<Self>, controller: &mut Controller, at: Moment) -> Decision<MetadataReply> {
        let decision = controller.decide(at, Arc::unwrap_or_clone(self).0);
        Decision {
            base_offset: decision.base_offset,
            records: decision.records,
            atomic: decision.atomic,
            reply: OpaqueAnswer::Generic(Ok(Arc::new(decision.reply))).into(),
        }
    }
}

impl MetadataCommand {
    /// Wraps any command of the controller. [`MetadataReply::into_generic`] gives its reply. It reaches a controller
    /// on another node only [in an envelope](Self::in_envelope).
    #[must_use]
    pub fn generic<C>(command: C) -> Self
    where
        C: Command + Clone + Send + Sync + RefUnwindSafe + 'static,
        C::Reply: fmt::Debug + Send + Sync + RefUnwindSafe + 'static,
    {
        Self::Raft(Box::new(OpaqueCommand(OpaqueCall::Generic(Arc::new(
            Typed(command),
        )))))
    }

    /// Adds the client's request, which is sent instead of this command if the active controller is on another node.
    /// The reply then is [that controller's response](MetadataReply::forwarded).
    #[must_use]
    pub fn in_envelope(self, envelope: Envelope) -> Self {
        Self::Raft(Box::new(OpaqueCommand(OpaqueCall::Enveloped(
            self, envelope,
        ))))
    }

    /// The command of a client's request, if this is the result of [`Self::in_envelope`].
    #[must_use]
    pub fn enveloped(&self) -> Option<&Self> {
        match self {
            Self::Raft(call) => match &call.0 {
                OpaqueCall::Enveloped(command, _) => Some(command),
                OpaqueCall::Member(_) | OpaqueCall::Generic(_) => None,
            },
            _ => None,
        }
    }

    /// Undoes [`Self::generic`].
    pub(crate) fn as_generic<C: 'static>(&self) -> Option<&C> {
        let Self::Raft(call) = self else { return None };
        let OpaqueCall::Generic(command) = &call.0 else {
            return None;
        };
        let command: &dyn Any = &**command;
        command.downcast_ref::<Typed<C>>().map(|it| &it.0)
    }

    /// Undoes [`Self::in_envelope`].
    pub(crate) fn unpack(self) -> (Self, Option<Envelope>) {
        match self {
            Self::Raft(call) => match call.0 {
                OpaqueCall::Enveloped(command, envelope) => (command.unpack().0, Some(envelope)),
                other => (Self::Raft(Box::new(OpaqueCommand(other))), None),
            },
            command => (command, None),
        }
    }
}

impl MetadataReply {
    /// The reply to a [generic](MetadataCommand::generic) command of type `C`.
    ///
    /// # Errors
    /// The reason why the command was not decided or committed, such as `REQUEST_TIMED_OUT`; `UNKNOWN_SERVER_ERROR`
    /// for the reply to another command.
    pub fn into_generic<C>(self) -> Result<C::Reply, ErrorCode>
    where
        C: Command<Reply: Clone + Send + Sync + 'static>,
    {
        if let Self::Raft(Some(answer)) = self
            && let OpaqueAnswer::Generic(reply) = answer.0
            && let Ok(reply) = (reply? as Arc<dyn Any + Send + Sync>).downcast()
        {
            return Ok(Arc::unwrap_or_clone(reply));
        }
        Err(ErrorCode::UNKNOWN_SERVER_ERROR)
    }

    /// The response of a controller on another node, if the command was forwarded in an envelope.
    #[must_use]
    pub fn forwarded(&self) -> Option<&ForwardedResponse> {
        match self.opaque()? {
            OpaqueAnswer::Forwarded(response) => Some(response),
            OpaqueAnswer::Member(_) | OpaqueAnswer::Generic(_) => None,
        }
    }

    /// The answer to a request of another quorum member.
    #[doc(hidden)]
    #[must_use]
    pub fn for_member(&self) -> Option<&MemberAnswer> {
        match self.opaque()? {
            OpaqueAnswer::Member(answer) => Some(answer),
            OpaqueAnswer::Generic(_) | OpaqueAnswer::Forwarded(_) => None,
        }
    }

    pub(crate) fn opaque(&self) -> Option<&OpaqueAnswer> {
        match self {
            Self::Raft(Some(answer)) => Some(&answer.0),
            _ => None,
        }
    }
}
