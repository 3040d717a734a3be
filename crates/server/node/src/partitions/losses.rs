//! Writes the [records of losses](ottla_types::loss) to the metadata, and reports those that are not acknowledged.
//!
//! `scrub` finds holes, `elections` the losses at the end of a log, and `returned` withdraws what has come back.
//!
//! E1  the evidence of a loss stays until its record is stored, the controller has refused it, or [`LONGEST_WAIT`] is over
//! E2  a record that is not stored is sent again, and is reported from memory meanwhile
//! E3  an open record is removed only if its records are back, or its topic is gone for good

mod elections;
mod returned;
mod set_aside;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use ottla_metadata::{
    Image, Refusal,
    commands::{ConfigChange, ConfigOperation, IncrementalAlterConfigs},
    deleted,
    state::ConfigResource,
};
use ottla_protocol::broker::scrub_report::OpenLoss;
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{
    Mono, Now, Offset,
    extensions::cluster_settings::LOSS,
    loss::{Loss, cause},
};
use parking_lot::Mutex;
use tracing::{debug, error, warn};

use super::{Component, Output, Partition, scrub::without};

const LONGEST_WAIT: Duration = Duration::from_secs(600);
/// The times after which a request is repeated if the metadata does not show its changes, or if it was refused.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const REFUSED_INTERVAL: Duration = Duration::from_secs(60);
/// The number of stored records at which brokers add no more.
const MAX_RECORDS: usize = 10_000;
/// The time for which an acknowledged record stays, and that time while there is no room for new ones.
const KEPT_MS: i64 = 30 * 24 * KEPT_WHEN_FULL_MS;
const KEPT_WHEN_FULL_MS: i64 = 60 * 60 * 1000;

#[derive(Debug, Default)]
pub(crate) struct Losses(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The records in the last published image.
    stored: BTreeMap<ReplicaId, Vec<Loss>>,
    /// The records to add, each with the end of the wait for it (E1).
    unstored: BTreeMap<ReplicaId, Vec<(Loss, Mono)>>,
    /// The stored records to remove.
    obsolete: BTreeSet<Loss>,
    next_request: Mono,
    /// The tasks that remove the evidence of a replica's loss (E1).
    waiting: Vec<(ReplicaId, Output)>,
    /// The lost replicas that were created again, and have not been in sync since.
    emptied: BTreeMap<ReplicaId, elections::Emptied>,
    /// The offsets of each record in which returned records were last searched for, and whether as the leader.
    searched: BTreeMap<Loss, (Vec<Range<Offset>>, bool)>,
}

impl State {
    /// The records of a partition as they will be after this broker's changes, in offset order.
    fn of(&self, id: ReplicaId) -> Vec<Loss> {
        let stored = self.stored.get(&id).into_iter().flatten();
        let unstored = self.unstored.get(&id).into_iter().flatten().map(|it| &it.0);
        let mut all = Vec::from_iter(
            stored
                .filter(|it| !self.obsolete.contains(it))
                .chain(unstored)
                .cloned(),
        );
        all.sort();
        all
    }

    fn partitions(&self) -> BTreeSet<ReplicaId> {
        self.stored
            .keys()
            .chain(self.unstored.keys())
            .copied()
            .collect()
    }

    fn is_stored(&self, loss: &Loss) -> bool {
        self.stored
            .get(&loss.id)
            .is_some_and(|it| it.contains(loss))
    }

    fn awaits_record(&self, now: Mono, id: ReplicaId) -> bool {
        self.unstored
            .get(&id)
            .into_iter()
            .flatten()
            .any(|(_, until)| now < *until)
    }

    fn add(&mut self, now: Mono, loss: Loss) {
        self.unstored
            .entry(loss.id)
            .or_default()
            .push((loss, now + LONGEST_WAIT));
        self.next_request = self.next_request.min(now + RETRY_INTERVAL);
    }

    fn remove(&mut self, loss: &Loss) {
        if let Some(unstored) = self.unstored.get_mut(&loss.id) {
            unstored.retain(|(it, _)| it != loss);
        }
        if self.is_stored(loss) {
            self.obsolete.insert(loss.clone());
        }
    }

    fn end_waits(&mut self) {
        for (_, until) in self.unstored.values_mut().flatten() {
            *until = Mono(0);
        }
    }

    fn is_full(&self) -> bool {
        self.stored.values().map(Vec::len).sum::<usize>() >= MAX_RECORDS
    }

    /// Takes the records of `image`, and forgets the changes that it has.
    fn follow(&mut self, image: &Image) {
        self.stored.clear();
        let keys = BTreeSet::from_iter(keys(image));
        for loss in Loss::all(&keys) {
            if !loss.is_open() {
                self.obsolete.insert(loss.with_acknowledgement(None));
            }
            self.stored.entry(loss.id).or_default().push(loss);
        }
        self.obsolete.retain(|it| keys.contains(&it.key()));
        self.unstored.retain(|id, unstored| {
            for stored in self.stored.get(id).into_iter().flatten() {
                unstored.retain(|(it, _)| {
                    it.with_acknowledgement(stored.acknowledged) != *stored
                        || stored.is_open() && !it.is_open()
                });
            }
            !unstored.is_empty()
        });
        self.next_request = Mono(0);
    }

    fn expire(&mut self, now: Now, image: &Image) {
        let exists = |(topic, _): ReplicaId| {
            image.topics().by_id(topic).is_some() || deleted::is_kept(image, topic)
        };
        let kept_ms = if self.is_full() {
            KEPT_WHEN_FULL_MS
        } else {
            KEPT_MS
        };
        let expired = self
            .stored
            .values()
            .flatten()
            .filter(|loss| match loss.acknowledged {
                // Without the record, a link would take a hole for compacted offsets, or report the same late offsets again.
                Some(_) if (loss.is_hole() || loss.cause == cause::LATE) && kept_ms == KEPT_MS => {
                    !exists(loss.id)
                }
                Some(time) => now.wall.0.saturating_sub(time.0) > kept_ms,
                None => !exists(loss.id),
            });
        self.obsolete.extend(expired.cloned());
        self.unstored.retain(|id, _| exists(*id));
    }

    /// Sends the changes that are due, and releases the tasks that no longer wait.
    fn advance(&mut self, now: Mono, out: &mut Vec<Output>) {
        if now >= self.next_request {
            self.send(now, out);
        }
        for (id, task) in std::mem::take(&mut self.waiting) {
            if self.awaits_record(now, id) {
                self.waiting.push((id, task));
            } else {
                out.push(task);
            }
        }
    }

    fn send(&mut self, now: Mono, out: &mut Vec<Output>) {
        let is_full = self.is_full();
        if is_full {
            self.end_waits();
        }
        let unstored = self.unstored.values().flatten().map(|it| &it.0);
        let added = unstored
            .filter(|it| !(is_full && it.is_open()))
            .map(|it| (it, ConfigOperation::Set));
        let removed = self.obsolete.iter().map(|it| (it, ConfigOperation::Delete));
        let changes = added.chain(removed).map(|(loss, operation)| ConfigChange {
            name: loss.key(),
            operation,
            value: Some(Loss::VALUE.to_owned()),
        });
        let changes = Vec::from_iter(changes.take(Loss::PER_REQUEST));
        if changes.is_empty() {
            return;
        }
        self.next_request = now + RETRY_INTERVAL;
        out.push(Output::Metadata(MetadataRequest {
            token: None,
            command: MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
                resources: vec![(ConfigResource::broker_default(), changes)],
                refused: Vec::new(),
                validate_only: false,
            }),
            may_forward: true,
        }));
    }
}

fn keys(image: &Image) -> impl Iterator<Item = &String> {
    let settings = image.configs().broker_default().into_iter();
    settings
        .flat_map(|it| it.keys())
        .filter(|it| it.starts_with(LOSS))
}

impl Component<'_, Losses> {
    /// The records about the holes of a log, without those of earlier records with the same offsets.
    pub(crate) fn recorded_holes(&self, partition: &Partition) -> Vec<Loss> {
        let mut all = self.own.0.lock().of(partition.id());
        all.retain(|it| it.is_hole() && partition.log().epoch_at(it.start) <= Some(it.epoch));
        all
    }

    /// Whether the evidence of a replica's losses must stay (E1).
    pub(super) fn awaits_record(&self, now: Mono, id: ReplicaId) -> bool {
        self.own.0.lock().awaits_record(now, id)
    }

    /// Records the part of `loss` that is not on record yet.
    pub(super) fn record_loss(
        &self,
        now: Mono,
        partition: &Partition,
        loss: &Loss,
        out: &mut Vec<Output>,
    ) {
        let holes = loss.is_hole().then(|| self.recorded_holes(partition));
        let mut state = self.own.0.lock();
        let known = holes.unwrap_or_else(|| {
            let all = state.of(loss.id).into_iter();
            all.filter(|it| match loss.reuses_offsets() {
                true => it.reuses_offsets() && it.epoch >= loss.epoch,
                false => it.cause == loss.cause && it.end == loss.end,
            })
            .collect()
        });
        for offsets in without(
            &[loss.offsets()],
            &Vec::from_iter(known.iter().map(Loss::offsets)),
        ) {
            let new = Loss::new(loss.id, offsets, loss.epoch, &loss.cause, loss.time);
            error!("{} has lost {new}. Run 'ottla health'.", partition.name());
            state.add(now, new);
            partition.unlist_spare_files();
        }
        state.advance(now, out);
    }

    /// Acknowledges the recorded holes that overlap `offsets`.
    pub(super) fn acknowledge_holes(
        &self,
        now: Now,
        partition: &Partition,
        offsets: &Range<Offset>,
        out: &mut Vec<Output>,
    ) {
        let holes = self.recorded_holes(partition);
        let mut state = self.own.0.lock();
        for loss in holes {
            if loss.is_open() && loss.start < offsets.end && offsets.start < loss.end {
                state.remove(&loss);
                state.add(now.mono, loss.with_acknowledgement(Some(now.wall)));
            }
        }
        state.advance(now.mono, out);
    }

    /// Continues the work that has waited for a record or an acknowledgement in a published image.
    pub(crate) fn follow_losses(
        &self,
        now: Mono,
        old: &Image,
        image: &Image,
        out: &mut Vec<Output>,
    ) {
        let [before, after] = [old, image].map(|it| it.configs().broker_default().map(Arc::as_ptr));
        if before != after
            && keys(old).ne(keys(image))
            && self.hosted.context.config().identity.roles.broker
        {
            let mut state = self.own.0.lock();
            let former = std::mem::take(&mut state.stored);
            state.follow(image);
            let changed = state
                .stored
                .iter()
                .filter(|(id, losses)| former.get(id) != Some(losses));
            for partition in changed.filter_map(|(id, _)| self.hosted.in_service(*id)) {
                partition.unlist_spare_files();
                Losses::expire_set_aside_soon(&partition, out);
            }
            state.advance(now, out);
            drop(state);
            self.hosted.scrubber().retry_repairs(out);
            // Readers of acknowledged holes wait for their gaps from now on.
            for partition in self
                .hosted
                .scrubber
                .damaged()
                .into_iter()
                .filter_map(|id| self.hosted.in_service(id))
            {
                self.hosted.scrubber().note_damage(now, &partition, out);
            }
        }
    }

    /// Processes the controller's refusal of a change.
    pub(crate) fn losses_refused(&self, now: Mono, refusal: &Refusal) {
        let code = refusal.code;
        if code.is_retriable() {
            return debug!("The records of losses were not stored yet: {code}");
        }
        warn!(
            "The controller refuses to change the records of losses or of older metadata ({code}), so a restart of this broker may forget a loss. \
             Give the brokers the right ALTER_CONFIGS on the cluster."
        );
        let mut state = self.own.0.lock();
        state.next_request = now + REFUSED_INTERVAL;
        state.end_waits();
    }

    /// The periodic work.
    pub(super) fn review_losses(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.own.0.lock();
        // The image is loaded under the lock, so it is at least as new as the records.
        state.expire(now, &self.hosted.context.image());
        state.advance(now.mono, out);
        drop(state);
        self.search_returned(out);
    }

    /// The losses that no operator has acknowledged, the newest first.
    pub(super) fn open_losses(&self) -> Vec<OpenLoss> {
        let image = self.hosted.context.image();
        let state = self.own.0.lock();
        let all = state.partitions().into_iter().flat_map(|id| state.of(id));
        let mut open = Vec::from_iter(all.filter(Loss::is_open).filter_map(|loss| {
            Some(OpenLoss {
                topic: Arc::clone(&image.topics().by_id(loss.id.0)?.name),
                is_stored: state.is_stored(&loss),
                loss,
            })
        }));
        open.sort_by_key(|it| Reverse(it.loss.time));
        open
    }
}
