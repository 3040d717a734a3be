//! Holds unsynced producers to the speed of a disk that synced writes use too.
//!
//! Only the response is delayed. A request with `acks=0` is never held: its producer would keep sending, and the unread
//! requests would be lost with the connection.

use std::{sync::Arc, time::Duration};

use ottla_types::{Mono, RequestToken};

use super::ProduceState;
use crate::{
    node::Node,
    partitions::{Acks, Partition},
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
    Behind(Arc<Partition>, Acks),
}

impl Pacing {
    /// Notes an append of the request.
    pub(super) fn note(&mut self, now: Mono, partition: &Arc<Partition>, acks: Acks) {
        if partition.syncs_for(acks) {
            *self = Self::Exempt;
        } else if matches!(self, Self::Unneeded)
            && partition.is_ahead_of_disk()
            && partition.is_beside_synced_writes(now)
        {
            *self = Self::Behind(Arc::clone(partition), acks);
        }
    }

    /// Answers the request, or parks it for at most half of the time until `deadline`.
    pub(super) fn finish_or_park(
        self,
        call: &Call<'_>,
        deadline: Mono,
        response: ProduceState<'_>,
    ) -> Reply {
        let now = call.now.mono;
        match self {
            Self::Behind(partition, acks)
                if now < deadline && partition.wait_for_writeback(call.token) =>
            {
                let until = now + MAX_DELAY.min(deadline.since(now) / 2);
                let response = response.into_owned();
                call.park(
                    Some(until),
                    Box::new(Delayed {
                        partition,
                        acks,
                        response,
                    }),
                )
            }
            _ => response.respond(call),
        }
    }
}

/// A parked request that waits for a writeback.
#[derive(Debug)]
struct Delayed {
    partition: Arc<Partition>,
    acks: Acks,
    response: ProduceState<'static>,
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
        let (began, now) = (call.context.received_at, call.now.mono);
        if self.acks != Acks::All && call.node.partitions().pauses().has_paused_since(began, now) {
            call.connection.closing(
                "this broker has paused during a write with acks=1, and may no longer lead",
            );
            return Reply::Close;
        }
        self.response.respond(call)
    }

    fn cancel(self: Box<Self>, _: &Node, token: RequestToken) {
        self.partition.stop_waiting_for_writeback(token);
    }
}
