//! Fast failover on a broker: a periodic check for stalled followers, and for log directories that hang or are slow.
//!
//! Each round samples the partitions, so that requests measure nothing. `followers` and `disks` draw the conclusions,
//! and this file carries them out.
//!
//! W1  a round never waits for a disk
//! W2  time in which the rounds did not run counts as no stall
//! W3  no follower is blamed for a partition whose own log directory hangs

mod disks;
mod followers;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_interbroker::silence::{AwakeClock, Quarantine};
use ottla_metadata::{Consent, Image};
use ottla_types::{BrokerId, Mono, Now, PartitionIndex, Saturate, TopicId, Uuid, text::counted};
use parking_lot::Mutex;
use tracing::{info, warn};

use self::{
    disks::{DiskSample, DiskWatch},
    followers::{Fetches, FollowerWatch, Verdict},
};
use super::{
    Component,
    alarm::Alarm,
    directories::{Directory, DiskCondition},
    output::Output,
    partition::{FollowerSample, Partition, WaitingWrites},
};
use crate::{context::NodeContext, support::Summary};

type Id = (TopicId, PartitionIndex);

/// The state of the check.
#[derive(Debug)]
pub(crate) struct Watch {
    is_enabled: bool,
    removes_followers: bool,
    pub(super) next_round: Alarm,
    fetches: Fetches,
    state: Mutex<State>,
    /// The partitions whose followers could not reach this leader, and until when they are withdrawn.
    isolated: Mutex<BTreeMap<Id, Mono>>,
}

#[derive(Debug, Default)]
struct State {
    clock: AwakeClock,
    followers: FollowerWatch,
    disks: BTreeMap<Uuid, DiskWatch>,
    /// The times that this broker was found unreachable.
    isolations: Quarantine,
}

impl Watch {
    pub(super) fn new(context: &NodeContext) -> Self {
        let failover = context.static_config().fast_failover();
        Self {
            is_enabled: failover.is_enabled,
            removes_followers: failover.removes_followers,
            next_round: Alarm::default(),
            fetches: Fetches::default(),
            state: Mutex::default(),
            isolated: Mutex::default(),
        }
    }

    /// Whether the replica should be withdrawn, since none of its followers could reach it.
    pub(super) fn is_isolated(&self, id: Id) -> bool {
        self.isolated.lock().contains_key(&id)
    }
}

fn consent(image: &Image, id: BrokerId) -> Consent {
    let broker = image.cluster().broker(id);
    broker
        .map(|it| Consent::of(it.incarnation_id))
        .unwrap_or_default()
}

fn id_of(partition: &Partition) -> Id {
    (partition.topic_id(), partition.index())
}

impl Component<'_, Watch> {
    /// The fetches of followers, which the handler reports.
    pub(crate) const fn fetches(&self) -> &Fetches {
        &self.own.fetches
    }

    /// Starts the rounds, unless they run or this is the only broker.
    pub(super) fn start_watch(&self, now: Mono, image: &Image, out: &mut Vec<Output>) {
        let is_needed = self.own.is_enabled
            && self.hosted.context.static_config().identity.roles.broker
            && image.cluster().brokers().nth(1).is_some();
        if is_needed && self.own.next_round.due().is_none() {
            self.own.next_round.set(now, out);
        }
    }

    /// Runs one round.
    pub(super) fn watch_round(&self, now: Now, out: &mut Vec<Output>) {
        let (hosted, image) = (self.hosted.map.load_full(), self.hosted.context.image());
        let mut state = self.own.state.lock();
        state.clock.advance(now.mono);
        let State {
            clock, followers, ..
        } = &mut *state;
        followers.begin_round(clock, &self.own.fetches);
        followers.controller = Some(self.hosted.context.active_controller());
        let even_if_idle = followers.is_unreached(clock);
        let active = Vec::from_iter(hosted.iter().filter(|it| even_if_idle || it.is_active()));
        let waiting = active
            .iter()
            .copied()
            .filter_map(|it| Some((it, it.waiting_writes(even_if_idle)?)));
        let waiting: Vec<(&Arc<Partition>, WaitingWrites)> = waiting.collect();
        let mut samples: BTreeMap<Uuid, DiskSample<'_>> = BTreeMap::new();
        // Apache Kafka's followers do not sync, so they are no measure for the local disk.
        let syncs =
            |it: &FollowerSample| it.is_in_sync && consent(&image, it.id).has_fast_failover();
        for (partition, writes) in waiting.iter().filter(|it| it.1.followers.iter().any(syncs)) {
            let sample = samples.entry(partition.directory()).or_default();
            sample.writes.push((id_of(partition), writes));
        }
        for partition in active {
            // The last step of a move holds the log while it waits for another disk.
            let is_appending = partition.is_appending()
                && self
                    .hosted
                    .moves()
                    .reported_destination(partition)
                    .is_none();
            let is_syncing = partition.is_syncing();
            if is_appending || is_syncing {
                let sample = samples.entry(partition.directory()).or_default();
                sample.is_syncing |= is_syncing;
                let append =
                    is_appending.then(|| (id_of(partition), partition.log().log_end_offset()));
                sample.appends.extend(append);
            }
        }
        self.own
            .next_round
            .set(state.clock.next_deadline(None), out);
        for directory in self.hosted.directories.online() {
            let sample = samples.remove(&directory.id()).unwrap_or_default();
            self.watch_disk(now.mono, &mut state, directory, &sample, out);
        }
        self.watch_followers(now, &mut state, &waiting, out);
    }

    fn watch_disk(
        &self,
        now: Mono,
        state: &mut State,
        directory: &Directory,
        sample: &DiskSample<'_>,
        out: &mut Vec<Output>,
    ) {
        let lag_ms = self
            .hosted
            .context
            .static_config()
            .replication
            .lag_time_max_ms;
        let watch = state.disks.entry(directory.id()).or_default();
        let stuck_after = Duration::from_millis(lag_ms.saturate());
        let after = watch.round(&state.clock, directory.ended_syncs(), sample, stuck_after);
        let before = directory.set_condition(after);
        if after != before {
            log_condition(directory, (before, after), watch.quarantine());
            self.hosted.review_replicas_in(now, directory, out);
        }
    }

    fn watch_followers(
        &self,
        now: Now,
        state: &mut State,
        waiting: &[(&Arc<Partition>, WaitingWrites)],
        out: &mut Vec<Output>,
    ) {
        let image = self.hosted.context.image();
        let consents = |id| self.own.removes_followers && consent(&image, id).may_be_removed();
        let State {
            clock, followers, ..
        } = state;
        let (mut isolated, mut removed) = (Vec::new(), BTreeMap::<BrokerId, Summary>::new());
        for (partition, writes) in waiting {
            if self.is_disk_hanging(partition) {
                partition.excuse_followers(now.mono);
                continue;
            }
            match followers.judge(clock, id_of(partition), writes, consents) {
                Verdict::Wait => {}
                Verdict::Isolated => isolated.push(*partition),
                Verdict::Stalled(stalled) => {
                    let until = |id| now.mono + followers.quarantine_if_removed(clock, id);
                    let (proposal, gone) = partition.give_up_on(writes.epoch, &stalled, until, out);
                    for id in gone {
                        followers.removed(clock, id);
                        removed.entry(id).or_default().add(partition.name());
                    }
                    if let Some(proposal) = proposal {
                        self.hosted
                            .isr_proposals()
                            .queue_proposal(partition, proposal);
                    }
                    self.hosted.watermark_moved(now, partition, out);
                }
            }
        }
        followers.end_round(clock);
        self.hosted.isr_proposals().send_proposals(out);
        for (id, names) in removed {
            log_removal(id, &names, followers.quarantine_if_removed(clock, id));
        }
        self.set_isolated(now.mono, &mut state.isolations, &isolated, out);
    }

    /// Withdraws the partitions that are isolated in this round, and restores those whose quarantine has ended.
    fn set_isolated(
        &self,
        now: Mono,
        isolations: &mut Quarantine,
        partitions: &[&Arc<Partition>],
        out: &mut Vec<Output>,
    ) {
        let mut isolated = self.own.isolated.lock();
        if isolated.is_empty() && !partitions.is_empty() {
            isolations.failed(now);
            let names: Summary = partitions.iter().map(|it| it.name()).collect();
            warn!(
                "No follower of {} ({names}) fetches from this broker. A partition gets another leader if the controller \
                 reaches its followers. Check this broker's network and its inter-broker listener.",
                counted(partitions.len(), "partition")
            );
        }
        let mut changed = Vec::new();
        for id in partitions.iter().map(|it| id_of(it)) {
            if isolated.insert(id, now + isolations.length()).is_none() {
                changed.push(id);
            }
        }
        changed.extend(
            isolated
                .extract_if(.., |_, until| *until < now)
                .map(|(id, _)| id),
        );
        drop(isolated);
        if !changed.is_empty() {
            self.hosted.assignments.review(changed);
            self.hosted.assignments().send_assignments(now, out);
        }
    }

    /// Whether the log directory of a partition hangs.
    pub(crate) fn is_disk_hanging(&self, partition: &Partition) -> bool {
        let directory = self.hosted.directories.by_id(partition.directory());
        directory.is_some_and(|it| it.condition().hangs())
    }
}

fn log_removal(follower: BrokerId, names: &Summary, quarantine: Duration) {
    let kept_out = if quarantine.is_zero() {
        "It rejoins when it has caught up".to_owned()
    } else {
        let seconds = quarantine.as_secs();
        format!("It has stalled before, so it stays out for at least {seconds} s")
    };
    warn!(
        "Writes to {} ({names}) make no progress on broker {follower}, and stop waiting for it. {kept_out}. Check that \
         broker, its disk, and its network connection to this one.",
        counted(names.count().unwrap_or_default(), "partition")
    );
}

fn log_condition(
    directory: &Directory,
    (before, after): (DiskCondition, DiskCondition),
    quarantine: Duration,
) {
    use DiskCondition::{Hanging, Healthy, Stuck, Suspect};
    let (path, seconds) = (directory.path().display(), quarantine.as_secs().max(2));
    match (before, after) {
        (_, Healthy) => {
            info!("Log directory {path} has recovered. Its replicas rejoin their ISRs.")
        }
        (_, Hanging) => warn!(
            "Log directory {path} hangs: a write or sync does not finish. Its replicas leave the leadership and the \
             ISRs where enough others are in sync. Check the disk and the kernel's log."
        ),
        (_, Stuck) => warn!(
            "Log directory {path} has hung for replica.lag.time.max.ms. Its replicas now leave every ISR that has \
             another member, even below min.insync.replicas."
        ),
        (Healthy, Suspect) => warn!(
            "Log directory {path} syncs far more slowly than the disks of its followers. Its replicas leave the \
             leadership and the ISRs where enough others are in sync, for at least {seconds} s. Check the disk."
        ),
        (_, Suspect) => {
            info!(
                "Log directory {path} responds again. Its replicas return after at least {seconds} s."
            );
        }
    }
}
