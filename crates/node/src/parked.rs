//! Requests that wait: what they wait for, and how they continue.

use std::fmt;

use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{ErrorCode, Mono, Now, RequestToken};

use crate::{
    api::{self, delete_records::Deletion, fetch::FetchState, produce::ProduceState},
    call::{Call, ConnectionFacts},
    node::Node,
    output::{Output, Parked, Reply},
    verification::PendingVerification,
};

/// What a request waits for, with the state that its handler needs to continue.
#[derive(Debug)]
pub(crate) enum Waiting {
    /// The high watermark has to pass the appended records (`acks=all`).
    Produce(Box<ProduceState<'static>>),
    /// The partitions have fewer bytes than `min.bytes` of the fetch.
    Fetch(Box<FetchState>),
    /// Followers have to delete records.
    Deletion(Box<Deletion>),
    /// The active controller has to reply.
    Controller(Box<PendingCommand>),
    /// Whatever the handler of the request says.
    Other(Box<dyn WaitingRequest>),
    /// A transaction coordinator has to confirm that the transaction is open.
    Verification(PendingVerification),
}

/// A parked request that knows how it continues.
pub(crate) trait WaitingRequest: fmt::Debug + Send {
    /// Continues the request after it was woken, or when its deadline has passed. It may be parked again.
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply;
    /// Drops the request, since its connection is closed.
    fn cancel(self: Box<Self>, node: &Node, token: RequestToken);
}

/// A command that was sent to the active controller for a request.
#[derive(Debug)]
pub(crate) struct PendingCommand {
    pub(crate) command: MetadataCommand,
    /// Outcomes of the items of the request that are not part of the command: the client lacks the right, or
    /// this node has decided them.
    pub(crate) refused: Option<MetadataReply>,
}

impl Node {
    /// Continues a parked request that was woken or whose deadline has passed.
    ///
    /// The request may be parked again. With `stopping`, it is answered as if its deadline had passed, unless
    /// it waits for a coordinator of this node.
    pub fn resume(
        &self,
        now: Now,
        connection: &ConnectionFacts,
        parked: Parked,
        stopping: bool,
        out: &mut Vec<Output>,
    ) -> Reply {
        let Parked {
            token,
            deadline,
            context,
            waiting,
        } = parked;
        let mut call = Call {
            node: self,
            now,
            connection,
            token,
            context,
            client_id: "",
            out,
        };
        let due = stopping || deadline.is_some_and(|deadline| now.mono >= deadline);
        let deadline_or_now = if stopping {
            now.mono
        } else {
            deadline.unwrap_or(now.mono)
        };
        match waiting {
            Waiting::Produce(state) => api::produce::resume(&call, *state, deadline_or_now),
            Waiting::Fetch(state) => api::fetch::resume(&mut call, *state, deadline_or_now),
            Waiting::Deletion(deletion) => {
                api::delete_records::finish_or_park(&call, *deletion, deadline_or_now)
            }
            Waiting::Controller(pending) => {
                let reply = match self.controller_replies().take(token) {
                    Some(reply) => reply,
                    None if due => {
                        self.controller_replies().forget(token);
                        pending.command.refuse(ErrorCode::REQUEST_TIMED_OUT)
                    }
                    None => return call.park(deadline, Waiting::Controller(pending)),
                };
                let reply = match pending.refused {
                    Some(refused) => reply.with_refused(refused),
                    None => reply,
                };
                api::respond_controller(&call, &pending.command, reply)
            }
            Waiting::Other(waiting) => waiting.resume(&mut call, deadline_or_now),
            Waiting::Verification(pending) => pending.resume(&mut call, deadline, due),
        }
    }

    /// Drops a parked request whose connection is closed.
    pub fn cancel(&self, parked: Parked) {
        let token = parked.token;
        match parked.waiting {
            Waiting::Produce(mut state) => state.cancel(token),
            Waiting::Fetch(mut state) => state.unsubscribe(),
            Waiting::Deletion(_) => self.deletions().remove(token),
            Waiting::Controller(_) => self.controller_replies().forget(token),
            Waiting::Other(waiting) => waiting.cancel(self, token),
            Waiting::Verification(_) => self.verdicts().forget(token),
        }
    }
}
