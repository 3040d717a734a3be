//! Produce requests that wait before any of their batches is appended: for the schema registry, or for a transaction
//! coordinator. Such a request holds up the later ones of its connection, and is handled again from its frame.
//!
//! A request waits for the registry at most once, since it keeps the outcome through all later waits.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_protocol::{messages::ProduceRequest, parse_request};
use ottla_types::{Mono, RequestToken};

use super::{
    ProduceRequests, RequestOrigin,
    transaction::{Unverified, Verified},
};
use crate::{
    context::CatchUp,
    node::Node,
    request::{Call, Reply, WaitingRequest},
};

/// The shortest wait for the registry. Producers that do not wait for replicas may send a timeout of 0.
const MIN_CATCH_UP_WAIT: Duration = Duration::from_secs(1);

/// The answers for which a request has waited.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) verified: Option<Verified>,
    /// Whether the node's copy of the schema registry has caught up since the request arrived, or why it has not.
    pub(super) caught_up: Option<Result<(), String>>,
}

/// A request that has to wait.
#[derive(Debug)]
pub(super) struct Held {
    request: SavedRequest,
    /// The question for the transaction coordinator; `None` if the request waits for the registry.
    unverified: Option<Unverified>,
}

#[derive(Debug)]
struct SavedRequest {
    client_id: String,
    frame: Box<[u8]>,
    caught_up: Option<Result<(), String>>,
}

impl Held {
    pub(super) fn new(
        origin: RequestOrigin<'_>,
        answers: &Answers,
        unverified: Option<Unverified>,
    ) -> Box<Self> {
        let request = SavedRequest {
            client_id: origin.client_id.to_owned(),
            frame: origin.frame.into(),
            caught_up: answers.caught_up.clone(),
        };
        Box::new(Self {
            request,
            unverified,
        })
    }

    /// Asks the transaction coordinator or the registry, and parks the request.
    pub(super) fn park(self, call: &mut Call<'_>, deadline: Mono) -> Reply {
        let request = self.request;
        if let Some(unverified) = self.unverified {
            return unverified.wait(call, deadline, |call, verified| {
                request.produce(call, Some(verified))
            });
        }
        let outcome = Arc::default();
        if let Some(validator) = call.node.schema_validator() {
            validator.catch_up(CatchUp {
                token: call.token,
                outcome: Arc::clone(&outcome),
            });
        }
        let deadline = deadline.max(call.now.mono + MIN_CATCH_UP_WAIT);
        call.park(Some(deadline), Box::new(CatchingUp { request, outcome }))
    }
}

impl SavedRequest {
    /// Validates and appends the batches of the request.
    fn produce(self, call: &mut Call<'_>, verified: Option<Verified>) -> Reply {
        let request = parse_request(&self.frame).ok().and_then(|(_, mut body)| {
            let decoded = ProduceRequest::decode(&mut body, call.version());
            decoded.ok()
        });
        let Some(request) = request else {
            return Reply::Close;
        };
        let origin = RequestOrigin {
            token: call.token,
            context: call.context,
            client_id: &self.client_id,
            frame: &self.frame,
        };
        let answers = Answers {
            verified,
            caught_up: self.caught_up,
        };
        let mut requests = ProduceRequests::new(call.node, call.now, call.connection);
        requests.add_answered(origin, request, &answers);
        let (mut replies, mut early) = (Vec::with_capacity(1), Vec::new());
        requests.finish(call.out, &mut replies, &mut |outputs, _| {
            early.extend(outputs);
        });
        call.out.extend(early);
        replies.pop().unwrap_or(Reply::Close)
    }
}

/// A parked request that waits for the registry.
#[derive(Debug)]
struct CatchingUp {
    request: SavedRequest,
    outcome: Arc<OnceLock<Result<(), String>>>,
}

impl WaitingRequest for CatchingUp {
    fn resume(mut self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        self.request.caught_up = Some(match self.outcome.get() {
            Some(outcome) => outcome.clone(),
            None if call.now.mono >= deadline => Err("It has not answered in time".to_owned()),
            None => return call.park(Some(deadline), self),
        });
        self.request.produce(call, None)
    }

    fn cancel(self: Box<Self>, _: &Node, _: RequestToken) {}

    fn holds_others(&self) -> bool {
        true
    }
}
