//! Requests that are not answered yet: at most one for each destination.

use std::collections::BTreeMap;

use ottla_types::Mono;

use crate::{
    io::{Destination, RequestId},
    timing::Timing,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Peers {
    states: BTreeMap<Destination, Peer>,
    next_id: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Peer {
    Waiting { id: RequestId, until: Mono },
    BackingOff { until: Mono },
}

impl Peers {
    pub(crate) const fn new(first_id: RequestId) -> Self {
        Self {
            states: BTreeMap::new(),
            next_id: first_id.0,
        }
    }

    /// The id of a new request to `to`; `None` while another one is unanswered, or backs off after a failure.
    pub(crate) fn begin(
        &mut self,
        now: Mono,
        to: Destination,
        timing: &Timing,
    ) -> Option<RequestId> {
        if self.states.contains_key(&to) {
            return None;
        }
        let id = RequestId(self.next_id);
        self.next_id += 1;
        let until = now + timing.request_timeout;
        self.states.insert(to, Peer::Waiting { id, until });
        Some(id)
    }

    /// The request `id` was answered, or has failed. Returns its destination, or `None` if it has timed out
    /// before.
    pub(crate) fn answered(&mut self, id: RequestId) -> Option<Destination> {
        let to = self.states.iter().find_map(|(to, peer)| match peer {
            Peer::Waiting { id: waiting, .. } if *waiting == id => Some(*to),
            Peer::Waiting { .. } | Peer::BackingOff { .. } => None,
        })?;
        self.states.remove(&to);
        Some(to)
    }

    pub(crate) fn back_off(&mut self, now: Mono, to: Destination, timing: &Timing) {
        self.pause(to, now + timing.retry_backoff);
    }

    /// Sends no request to `to` before `until`.
    pub(crate) fn pause(&mut self, to: Destination, until: Mono) {
        self.states.insert(to, Peer::BackingOff { until });
    }

    pub(crate) fn is_idle(&self) -> bool {
        !self
            .states
            .values()
            .any(|peer| matches!(peer, Peer::Waiting { .. }))
    }

    /// Forgets all requests: answers to those of an earlier role are ignored.
    pub(crate) fn forget(&mut self) {
        self.states.clear();
    }

    /// Ends timeouts and back-offs that are due. A request that has timed out may be repeated without
    /// back-off.
    pub(crate) fn expire(&mut self, now: Mono) {
        self.states.retain(|_, peer| peer.until() > now);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.states.values().map(|peer| peer.until()).min()
    }
}

impl Peer {
    const fn until(&self) -> Mono {
        match self {
            Self::Waiting { until, .. } | Self::BackingOff { until } => *until,
        }
    }
}
