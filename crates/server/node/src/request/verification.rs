//! Requests that add to a transaction, and wait until its coordinator has confirmed that it is open.
//!
//! The first batch of a transaction in a partition is appended only after that. The coordinator may be another
//! broker, so the [`Messenger`](crate::Messenger) asks it.
//!
//! Spec: KIP-890.

use std::fmt;

use ottla_types::{ErrorCode, Mono, RequestToken};

use super::{call::Call, parked::WaitingRequest, reply::Reply};
use crate::{
    messages::{Message, Question, Verdict},
    node::Node,
    partitions::Output,
};

/// A parked request that waits for the verdict of a transaction coordinator, and the function that continues it.
struct PendingVerification<F>(F);

impl<F> fmt::Debug for PendingVerification<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PendingVerification")
    }
}

impl Call<'_> {
    /// Asks a transaction coordinator, and parks the request until the verdict or `deadline`. Then `then` continues
    /// the request.
    pub(crate) fn verify(
        &mut self,
        question: Question,
        deadline: Mono,
        then: impl FnOnce(&mut Call<'_>, &Verdict) -> Reply + Send + 'static,
    ) -> Reply {
        self.node.verdicts().expect(self.token);
        let question = Question {
            tokens: vec![self.token],
            ..question
        };
        let message = Message::question(question);
        self.out.push(Output::Message(message));
        self.park(Some(deadline), Box::new(PendingVerification(then)))
    }
}

impl<F> WaitingRequest for PendingVerification<F>
where
    F: FnOnce(&mut Call<'_>, &Verdict) -> Reply + Send + 'static,
{
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        let verdict = match call.node.verdicts().take(call.token) {
            Some(verdict) => verdict,
            None if call.now.mono >= deadline => {
                call.node.verdicts().forget(call.token);
                Verdict::All(ErrorCode::NETWORK_EXCEPTION)
            }
            None => return call.park(Some(deadline), self),
        };
        (self.0)(call, &verdict)
    }

    fn cancel(self: Box<Self>, node: &Node, token: RequestToken) {
        node.verdicts().forget(token);
    }

    fn holds_others(&self) -> bool {
        true
    }
}
