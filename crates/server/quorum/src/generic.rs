//! [`MetadataCommand::Generic`] and its reply, which carry any [`Command`] of the controller.
//!
//! A command can be generic if this crate only passes it to the controller, and one error code can refuse all of it.

use std::{any::Any, fmt, panic::RefUnwindSafe, sync::Arc};

use ottla_metadata::{Command, Controller, Decision, Moment};
use ottla_types::ErrorCode;

use crate::{MetadataCommand, MetadataReply};

/// A [`Command`] of any type, made by [`MetadataCommand::generic`]. `Debug` shows only the type, since a command may
/// have secrets.
pub trait GenericCommand: Any + fmt::Debug + Send + Sync + RefUnwindSafe {
    /// Lets the controller decide the command.
    fn decide(self: Arc<Self>, controller: &mut Controller, at: Moment) -> Decision<MetadataReply>;
}

/// The reply to a [`GenericCommand`]. [`MetadataReply::into_generic`] restores its type.
pub trait GenericReply: Any + fmt::Debug + Send + Sync + RefUnwindSafe {}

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
            reply: MetadataReply::Generic(Ok(Arc::new(decision.reply))),
        }
    }
}

impl MetadataCommand {
    /// Wraps any command of the controller. [`MetadataReply::into_generic`] gives its reply. It reaches a controller
    /// on another node only [in an envelope](Self::in_envelope).
    #[must_use]
    pub fn generic<C>(command: C) -> Self
    where
        C: Command<Reply: GenericReply> + Clone + Send + Sync + RefUnwindSafe + 'static,
    {
        Self::Generic(Arc::new(Typed(command)))
    }

    /// Undoes [`Self::generic`].
    pub(crate) fn as_generic<C: 'static>(&self) -> Option<&C> {
        let Self::Generic(command) = self else {
            return None;
        };
        let command: &dyn Any = &**command;
        command.downcast_ref::<Typed<C>>().map(|typed| &typed.0)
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
        if let Self::Generic(reply) = self
            && let Ok(reply) = (reply? as Arc<dyn Any + Send + Sync>).downcast()
        {
            return Ok(Arc::unwrap_or_clone(reply));
        }
        Err(ErrorCode::UNKNOWN_SERVER_ERROR)
    }
}
