//! Requests that wait for coordinators.
//!
//! A request may concern several coordinators. It makes one call for each, and is parked until all of them are
//! answered.

use std::fmt;

use ottla_types::{Mono, RequestToken};

use super::{call::Call, parked::WaitingRequest, reply::Reply};
use crate::{
    coordinators::{Machine, PendingCall},
    node::Node,
};

/// The calls of a request, and the function that makes the response of their replies.
struct Calls<M: Machine, F> {
    calls: Vec<PendingCall<M>>,
    respond: F,
}

impl<M: Machine, F> fmt::Debug for Calls<M, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.calls).finish()
    }
}

/// Answers a request with `respond`, which gets the replies in the order of the calls. Parks the request if it
/// has to wait for some of them.
pub(crate) fn answer_when_complete<M: Machine, F>(
    call: &mut Call<'_>,
    calls: Vec<PendingCall<M>>,
    respond: F,
) -> Reply
where
    F: FnOnce(&mut Call<'_>, Vec<M::Reply>) -> Reply + Send + 'static,
{
    if calls
        .iter()
        .any(|call| matches!(call, PendingCall::Waiting(..)))
    {
        let waiting = Box::new(Calls { calls, respond });
        return call.park(None, waiting);
    }
    let replies = calls.into_iter().filter_map(|call| match call {
        PendingCall::Answered(reply) => Some(reply),
        PendingCall::Waiting(..) => None,
    });
    respond(call, replies.collect())
}

impl<M: Machine, F> WaitingRequest for Calls<M, F>
where
    F: FnOnce(&mut Call<'_>, Vec<M::Reply>) -> Reply + Send + 'static,
{
    fn resume(mut self: Box<Self>, call: &mut Call<'_>, _: Mono) -> Reply {
        for pending in &mut self.calls {
            if let PendingCall::Waiting(coordinator, call_id) = pending
                && let Some(reply) = coordinator.take_reply(*call_id)
            {
                *pending = PendingCall::Answered(reply);
            }
        }
        answer_when_complete(call, self.calls, self.respond)
    }

    fn cancel(self: Box<Self>, _: &Node, _: RequestToken) {
        for call in self.calls {
            if let PendingCall::Waiting(coordinator, call_id) = call {
                coordinator.forget(call_id);
            }
        }
    }
}
