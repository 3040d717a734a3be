//! Holds a request until its coordinators are known not to have been replaced.
//!
//! A deposed coordinator cannot commit a write, but until its metadata catches up it still answers from memory. An answer that
//! a client acts on for good, such as a group's offsets or the fencing of a producer, therefore needs a confirmation.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use ottla_types::{LeaderEpoch, Mono, PartitionIndex, RequestToken, Saturate};

use super::{Call, Reply, WaitingRequest};
use crate::{
    coordinators::{Machine, PartitionCoordinator},
    node::Node,
    partitions::Partition,
};

/// The time without new metadata and without a follower's fetch after which a coordinator may have been replaced. It is the
/// least time after which a fast failover begins.
const SILENCE: Duration = Duration::from_millis(1400);

/// The longest wait for the followers. A coordinator's writes wait as long by default.
const PATIENCE: Duration = Duration::from_secs(5);

/// The interval at which a waiting request looks for changes of the leader and the ISR.
const POLL: Duration = Duration::from_millis(100);

/// The outcome for the coordinators of a request.
#[derive(Debug, Default)]
pub(crate) struct Confirmed(BTreeMap<PartitionIndex, LeaderEpoch>);

impl Confirmed {
    /// Whether no other broker had replaced `coordinator` when the confirmation began.
    pub(crate) fn includes<M: Machine>(&self, coordinator: &PartitionCoordinator<M>) -> bool {
        self.0.get(&coordinator.partition().index()) == Some(&coordinator.leader_epoch())
    }
}

struct Waiting<F> {
    open: Vec<(Arc<Partition>, LeaderEpoch)>,
    confirmed: Confirmed,
    deadline: Mono,
    /// The deadline with which the request was last parked.
    poll_at: Mono,
    /// A call loses its client id when it is parked.
    client_id: Option<String>,
    then: F,
}

impl<F> fmt::Debug for Waiting<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Confirmation({:?})", self.open)
    }
}

/// Continues the request with `then` once each of `coordinators` is confirmed, replaced, or in doubt for too long.
pub(crate) fn confirm_coordinators<M: Machine>(
    call: &mut Call<'_>,
    coordinators: impl IntoIterator<Item = Arc<PartitionCoordinator<M>>>,
    then: impl FnOnce(&mut Call<'_>, Confirmed) -> Reply + Send + 'static,
) -> Reply {
    let distinct = coordinators
        .into_iter()
        .map(|it| (it.partition().index(), it));
    let mut open = Vec::new();
    for coordinator in BTreeMap::from_iter(distinct).into_values() {
        let partition = coordinator.partition();
        if !is_cut_off(call, partition) {
            partition.begin_confirmation(call.token, call.out);
            open.push((Arc::clone(partition), coordinator.leader_epoch()));
        }
    }
    let waiting = Waiting {
        open,
        confirmed: Confirmed::default(),
        deadline: call.now.mono + PATIENCE,
        poll_at: call.now.mono,
        client_id: None,
        then,
    };
    waiting.finish_or_park(call)
}

/// Whether both the controller and a follower that could be elected are silent.
fn is_cut_off(call: &Call<'_>, partition: &Partition) -> bool {
    let now = call.now.mono;
    if now.since(call.node.context().published_at()) < SILENCE {
        return false;
    }
    let wait_ms = call.node.static_config().replication.fetch_wait_max_ms;
    let limit = SILENCE.max(Duration::from_millis(wait_ms.saturate()) * 2);
    let leader = partition.waiting_writes(true);
    leader.iter().flat_map(|it| &it.followers).any(|it| {
        // Below `min.insync.replicas`, followers that have left the ISR are still eligible (KIP-966).
        (it.is_in_sync || partition.is_under_min_isr())
            && it.fetched_at.is_none_or(|at| now.since(at) >= limit)
    })
}

impl<F: FnOnce(&mut Call<'_>, Confirmed) -> Reply + Send + 'static> Waiting<F> {
    fn finish_or_park(mut self, call: &mut Call<'_>) -> Reply {
        let now = call.now.mono;
        self.open.retain(|(partition, epoch)| {
            match partition.confirmation(call.token, *epoch) {
                None if now < self.deadline && !is_cut_off(call, partition) => return true,
                Some(true) => _ = self.confirmed.0.insert(partition.index(), *epoch),
                None | Some(false) => {}
            }
            partition.end_confirmation(call.token);
            false
        });
        if self.open.is_empty() {
            let mut call = Call {
                client_id: self.client_id.as_deref().unwrap_or(call.client_id),
                out: &mut *call.out,
                ..*call
            };
            return (self.then)(&mut call, self.confirmed);
        }
        self.client_id
            .get_or_insert_with(|| call.client_id.to_owned());
        self.poll_at = now + POLL;
        call.park(Some(self.poll_at), Box::new(self))
    }
}

impl<F: FnOnce(&mut Call<'_>, Confirmed) -> Reply + Send + 'static> WaitingRequest for Waiting<F> {
    fn resume(mut self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        // A node that stops moves the deadline to the present.
        if deadline != self.poll_at {
            self.deadline = deadline;
        }
        self.finish_or_park(call)
    }

    fn cancel(self: Box<Self>, _: &Node, token: RequestToken) {
        for (partition, _) in &self.open {
            partition.end_confirmation(token);
        }
    }
}
