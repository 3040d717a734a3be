//! Requests that wait for the active controller.

use std::{fmt, time::Duration};

use ottla_quorum::{MetadataCommand, MetadataReply, MetadataRequest};
use ottla_types::{ErrorCode, Mono, RequestToken, Saturate};

use super::{call::Call, envelope, parked::WaitingRequest, reply::Reply};
use crate::{admission::Admitted, node::Node, partitions::Output};

/// A parked request whose command was sent to the active controller.
struct PendingCommand<F> {
    /// The reply that applies if the controller does not answer in time.
    timed_out: MetadataReply,
    respond: F,
}

impl<F> fmt::Debug for PendingCommand<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PendingCommand")
    }
}

impl Call<'_> {
    /// Sends `command` to the active controller, and parks the request until the reply or the timeout. Then
    /// `respond` answers the request.
    pub(crate) fn ask_controller(
        &mut self,
        command: Admitted<MetadataCommand>,
        timeout_ms: i32,
        respond: impl FnOnce(&Call<'_>, MetadataReply) -> Reply + Send + 'static,
    ) -> Reply {
        let command = command.into_inner();
        let timeout_ms: u64 = timeout_ms.saturate();
        self.node.controller_replies().expect(self.token);
        let deadline = self.now.mono + Duration::from_millis(timeout_ms);
        let waiting = Box::new(PendingCommand {
            timed_out: command.refuse(ErrorCode::REQUEST_TIMED_OUT),
            respond,
        });
        // Without an envelope, another node's controller would authorize this broker instead of the client. Only a
        // block of producer ids is requested in the broker's name.
        let may_leave = matches!(
            command,
            MetadataCommand::Enveloped(_) | MetadataCommand::AllocateProducerIds(_)
        );
        self.out.push(Output::Metadata(MetadataRequest {
            token: Some(self.token),
            command,
            may_forward: may_leave && !self.is_controller_listener(),
        }));
        self.park(Some(deadline), waiting)
    }
}

impl<F> WaitingRequest for PendingCommand<F>
where
    F: FnOnce(&Call<'_>, MetadataReply) -> Reply + Send + 'static,
{
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        let replies = call.node.controller_replies();
        let reply = match replies.take(call.token) {
            Some(reply) => reply,
            None if call.now.mono >= deadline => {
                replies.forget(call.token);
                self.timed_out
            }
            None => return call.park(Some(deadline), self),
        };
        if let Some(envelope) = call.context.envelope
            && reply.is_not_controller()
        {
            return envelope::not_controller(envelope);
        }
        (self.respond)(call, reply)
    }

    fn cancel(self: Box<Self>, node: &Node, token: RequestToken) {
        node.controller_replies().forget(token);
    }
}
