//! Parked requests: how they are resumed and cancelled.

use std::fmt;

use ottla_types::{Mono, Now, RequestToken};

use super::{
    call::Call,
    reply::{Parked, Reply},
};
use crate::{admission::Caller, node::Node, partitions::Output};

/// A parked request that knows how it continues.
pub(crate) trait WaitingRequest: fmt::Debug + Send {
    /// Continues the request after it was woken, or when its deadline has passed. It may be parked again. If the
    /// request has no deadline, or the node is stopping, `deadline` is the current time.
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply;
    /// Drops the request, since its connection is closed.
    fn cancel(self: Box<Self>, node: &Node, token: RequestToken);

    /// Whether later requests of the connection must wait until this one is resumed.
    fn holds_others(&self) -> bool {
        false
    }

    /// Whether resuming the request may wait for response memory.
    fn may_delay(&self) -> bool {
        false
    }
}

impl Node {
    /// Continues a parked request that was woken or whose deadline has passed.
    ///
    /// The request may be parked again. With `stopping`, it is answered as if its deadline had passed, unless
    /// it waits for a coordinator of this node.
    pub fn resume(
        &self,
        now: Now,
        connection: Caller<'_>,
        parked: Parked,
        stopping: bool,
        out: &mut Vec<Output>,
    ) -> Reply {
        let Parked {
            token,
            deadline,
            context,
            forwarded,
            client_id,
            waiting,
            ..
        } = parked;
        let forwarded = forwarded.as_deref();
        let client_id = forwarded.map_or(client_id.as_ref(), |(facts, _)| facts.client_id.get());
        let connection =
            forwarded.map_or(connection, |(facts, identity)| Caller::new(facts, identity));
        let mut call = Call {
            node: self,
            now,
            connection,
            token,
            context,
            client_id: client_id.map_or("", |id| id),
            out,
        };
        let deadline = deadline.filter(|_| !stopping).unwrap_or(now.mono);
        waiting.resume(&mut call, deadline)
    }

    /// Drops a parked request whose connection is closed.
    pub fn cancel(&self, parked: Parked) {
        parked.waiting.cancel(self, parked.token);
    }
}
