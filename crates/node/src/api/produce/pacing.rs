//! Holds unsynced producers to the speed of a disk that synced writes use too.
//!
//! Only the end of a request is delayed, when its outcome is final. A producer with `acks=0` waits for no response, but
//! a connection is not read while it has too many unfinished requests.

use std::{sync::Arc, time::Duration};

use ottla_types::{Mono, RequestToken};

use super::ProduceState;
use crate::{
    node::Node,
    partitions::Partition,
    request::{Call, Reply, WaitingRequest},
};

/// The longest delay of a request.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// Whether the end of a request may have to wait for a writeback.
#[derive(Debug, Default)]
pub(super) enum Pacing {
    #[default]
    Unneeded,
    /// The request has a synced write, which is never delayed.
    Exempt,
    /// The request has appended to this partition, which is ahead of its disk.
    Behind(Arc<Partition>),
}

impl Pacing {
    /// Notes an append of the request.
    pub(super) fn note(&mut self, now: Mono, partition: &Arc<Partition>, is_synced: bool) {
        if is_synced {
            *self = Self::Exempt;
        } else if matches!(self, Self::Unneeded)
            && partition.is_ahead_of_disk()
            && partition.is_beside_synced_writes(now)
        {
            *self = Self::Behind(Arc::clone(partition));
        }
    }

    /// Ends the request, or parks it for at most half of the time until `deadline`. `response` is `None` with `acks=0`.
    pub(super) fn finish_or_park(
        self,
        call: &Call<'_>,
        deadline: Mono,
        response: Option<ProduceState<'_>>,
    ) -> Reply {
        let now = call.now.mono;
        match self {
            Self::Behind(partition)
                if now < deadline && partition.wait_for_writeback(call.token) =>
            {
                let until = now + MAX_DELAY.min(deadline.since(now) / 2);
                let response = response.map(ProduceState::into_owned);
                call.park(
                    Some(until),
                    Box::new(Delayed {
                        partition,
                        response,
                    }),
                )
            }
            _ => finish(call, response),
        }
    }
}

fn finish(call: &Call<'_>, response: Option<ProduceState<'_>>) -> Reply {
    response.map_or_else(|| call.end_without_response(), |it| it.respond(call))
}

/// A parked request that waits for a writeback.
#[derive(Debug)]
struct Delayed {
    partition: Arc<Partition>,
    response: Option<ProduceState<'static>>,
}

impl WaitingRequest for Delayed {
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        // The wake-up may be a late one for the request's commit.
        if self.partition.stop_waiting_for_writeback(call.token)
            && call.now.mono < deadline
            && self.partition.wait_for_writeback(call.token)
        {
            return call.park(Some(deadline), self);
        }
        finish(call, self.response)
    }

    fn cancel(self: Box<Self>, _: &Node, token: RequestToken) {
        self.partition.stop_waiting_for_writeback(token);
    }
}
