//! Log lines of the active controller about its decisions: fenced brokers, offline partitions, unclean elections.

use std::collections::BTreeMap;

use ottla_metadata::{Controller, Image, state::topic_changes};
use ottla_types::{BrokerId, text::counted};
use tracing::{info, warn};

use crate::{metrics::ControllerCounts, summary::Summary};

/// The reason why the controller does not wait for the end of a broker's session.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Suspicion {
    Silent,
    Disconnected,
    Restarted,
}

/// The suspicions that no heartbeat has refuted yet.
pub(crate) type Suspicions = BTreeMap<BrokerId, Suspicion>;

/// Logs and counts the effects of one decision. `suspicions` is `None` if a request has caused it, and not a timer of
/// the controller.
pub(crate) fn log_decision(
    old: &Image,
    controller: &Controller,
    suspicions: Option<&Suspicions>,
    counts: &mut ControllerCounts,
) {
    log_brokers(old, controller.image(), suspicions, counts);
    log_partitions(old, controller, counts);
}

fn log_brokers(
    old: &Image,
    new: &Image,
    suspicions: Option<&Suspicions>,
    counts: &mut ControllerCounts,
) {
    for broker in new.cluster().brokers() {
        let (id, epoch) = (broker.id, broker.epoch);
        let before = old.cluster().broker(id).filter(|it| it.epoch == epoch);
        match (before.map(|it| it.fenced), broker.fenced) {
            (None, _) => info!("Registered broker {id} with epoch {epoch}."),
            (Some(true), false) => {
                info!("Unfenced broker {id}: it sends heartbeats and has the current metadata.")
            }
            (Some(false), true) if suspicions.is_none() => {
                info!("Fenced broker {id} at its own request.")
            }
            (Some(false), true) => {
                counts.expired_sessions += 1;
                let cause = match suspicions.and_then(|all| all.get(&id)) {
                    None => "its session has timed out",
                    Some(Suspicion::Silent) => "its heartbeats have stopped",
                    Some(Suspicion::Disconnected) => "its connection was closed or refused",
                    Some(Suspicion::Restarted) => {
                        "it is silent, and a new process has its log directories"
                    }
                };
                warn!(
                    "Fencing broker {id} because {cause}. A fenced broker leads no partitions. Check that it is running \
                     and can reach this controller."
                );
            }
            (Some(_), _) => {}
        }
    }
    for broker in old.cluster().brokers() {
        if new.cluster().broker(broker.id).is_none() {
            info!("Unregistered broker {}.", broker.id);
        }
    }
}

fn log_partitions(old: &Image, controller: &Controller, counts: &mut ControllerCounts) {
    let new = controller.image();
    let is_restarting = |id: BrokerId| {
        let both = old.cluster().broker(id).zip(new.cluster().broker(id));
        both.is_some_and(|(old, new)| new.in_controlled_shutdown || new.epoch != old.epoch)
    };
    let [mut stopped, mut offline, mut online, mut unclean]: [Summary; 4] = Default::default();
    for (topic, index) in topic_changes(old, new).changed {
        let (Some(before), Some(after)) = (
            old.topics().partition(topic.id, index),
            topic.partition(index),
        ) else {
            continue;
        };
        let may_lack_records = |id| {
            controller
                .may_have_lost_records((topic.id, index))
                .unwrap_or_else(|| {
                    before.replicas.len() > 1
                        && !before.isr.contains(&id)
                        && !before.eligible_leader_replicas.contains(&id)
                })
        };
        let name = &topic.name;
        counts.leader_elections +=
            u64::from(after.leader.is_some() && after.leader != before.leader);
        match (before.leader, after.leader) {
            (Some(id), None) => {
                let summary = if is_restarting(id) {
                    &mut stopped
                } else {
                    &mut offline
                };
                summary.add(format_args!("{name}-{index} last led by broker {id}"));
            }
            // A reassignment can add a replica to the ISR and elect it in one step, but then the leader was alive.
            (former, Some(id))
                if may_lack_records(id)
                    && former.is_none_or(|former| {
                        after.replicas.contains(&former) && !after.isr.contains(&former)
                    }) =>
            {
                counts.unclean_elections += 1;
                unclean.add(format_args!("{name}-{index} now led by broker {id}"));
            }
            (None, Some(_)) => online.add(format_args!("{name}-{index}")),
            _ => {}
        }
    }
    if let Some(count) = stopped.count() {
        info!("{count} partition(s) are offline until their broker has restarted ({stopped}).");
    }
    if let Some(count) = offline.count() {
        warn!(
            "{count} partition(s) are offline ({offline}): no in-sync replica is available. Bring the last leader \
             back. If a partition has other replicas, kafka-leader-election.sh --election-type unclean elects one, and \
             may lose records."
        );
    }
    if let Some(count) = unclean.count() {
        warn!(
            "Unclean leader election in {} ({unclean}): no in-sync replica was available. Writes continue, but committed \
             records may be lost.",
            counted(count, "partition")
        );
    }
    if let Some(count) = online.count() {
        info!("{count} partition(s) are online again ({online}).");
    }
}
