//! The evidence that a new leader lacks committed records. An unclean election alone is none.

use std::{cell::LazyCell, ops::Range, sync::Arc};

use ottla_metadata::{
    Image,
    state::{LeaderRecoveryState, Partition as PartitionRecord},
};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{
    LeaderEpoch, Mono, Now, Offset,
    extensions::ids::LOST_LOG,
    loss::{Loss, cause},
};

use super::Losses;
use crate::{
    context::has_metadata,
    partitions::{Component, Output, Partition, Truncation, output::DiskTask},
};

const EVERYTHING: Range<Offset> = Offset(0)..Loss::UNKNOWN_END;

/// The state of a lost replica that was created again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Emptied {
    Created,
    /// The partition has no other replica, and the task that records the loss was ordered.
    Recording,
    Recorded,
}

fn is_unclean(record: &PartitionRecord) -> bool {
    record.leader_recovery_state == LeaderRecoveryState::Recovering
}

impl Component<'_, Losses> {
    /// Lets the budget erase the kept replicas whose set-aside records are the evidence of no open loss.
    pub(in crate::partitions) fn review_kept_evidence(&self) {
        let image = self.hosted.context.image();
        // The records in memory follow a published image only a moment later.
        let stored = LazyCell::new(|| Loss::all(super::keys(&image)));
        self.hosted.directories.kept().review_holds(|id| {
            let known = self.own.0.lock().of(id);
            !has_metadata(&image)
                || known
                    .iter()
                    .chain(stored.iter())
                    .any(|it| it.id == id && it.is_open())
        });
    }

    /// The committed records that a truncation removes, if the leader has lost them.
    pub(in crate::partitions) fn lost_by(
        &self,
        now: Now,
        partition: &Partition,
        cut: Truncation,
    ) -> Option<Loss> {
        let Truncation::ToLeader {
            end,
            leader_end,
            leader_batch,
        } = cut
        else {
            return None;
        };
        let id = partition.id();
        let log = partition.log();
        let image = self.hosted.context.image();
        let offsets = partition.committed_from(end);
        // A leader that has copied a compacted log does not know the epochs whose batches were all removed. Its next epoch
        // still begins after their offsets, and it has no other batch in their place.
        let is_proven = leader_end < offsets.end
            || leader_batch.map_or_else(
                || !partition.config().cleanup.compact,
                |it| it < offsets.end,
            )
            || image.topics().partition(id.0, id.1).is_some_and(is_unclean);
        let epoch = log
            .epoch_at(offsets.end.plus(-1))
            .unwrap_or(LeaderEpoch::NONE);
        (is_proven && !offsets.is_empty() && !partition.is_led())
            .then(|| Loss::new(id, offsets, epoch, cause::ELECTION, now.wall))
    }

    /// Notes that a replica is in the ISR of a leader. If it leads, the records that it is known to lack are lost.
    pub(in crate::partitions) fn note_in_sync(
        &self,
        image: &Image,
        record: &PartitionRecord,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        let id = partition.id();
        let was_emptied = self.own.0.lock().emptied.remove(&id) == Some(Emptied::Created);
        if !partition.note_in_sync() && !was_emptied {
            return;
        }
        let elected_at = record
            .is_led_by(self.hosted.context.node_id())
            .then(|| partition.log().log_end_offset());
        // A controller that compares the logs holds a clean election only if nothing is lost.
        let may_lack_records =
            is_unclean(record) || !self.hosted.log_reports().has_report_reader(image);
        let epoch = LeaderEpoch(record.leader_epoch.0 - 1);
        out.push(DiskTask::background(
            partition,
            move |hosted, partition, now, out| {
                let lost = elected_at.and_then(|end| {
                    if was_emptied && may_lack_records && end == Offset(0) {
                        return Some((EVERYTHING, cause::REPLICA));
                    }
                    let short = partition
                        .log()
                        .repair()
                        .incomplete()
                        .filter(|it| it.is_short)?;
                    let former_end = match short.end {
                        Some(known) if !(short.had_more && may_lack_records) => known,
                        _ => may_lack_records.then_some(Loss::UNKNOWN_END)?,
                    };
                    Some((end..former_end, cause::ELECTION))
                });
                let Some((offsets, cause)) = lost else {
                    return partition.forget_incomplete(elected_at);
                };
                let task = DiskTask::background(partition, move |hosted, partition, _, _| {
                    partition.forget_incomplete(elected_at);
                    hosted.scrubber().scrub_soon(partition);
                });
                hosted.losses().record_loss(
                    now.mono,
                    partition,
                    &Loss::new(id, offsets, epoch, cause, now.wall),
                    out,
                );
                let mut state = hosted.losses.0.lock();
                state.waiting.push((id, task));
                state.advance(now.mono, out);
            },
        ));
    }

    /// Notes that a lost replica gets an empty log.
    pub(in crate::partitions) fn note_emptied(&self, id: ReplicaId) {
        self.own
            .0
            .lock()
            .emptied
            .entry(id)
            .or_insert(Emptied::Created);
    }

    /// Whether a replica must not report its directory yet. If the only replica starts empty, its former directory id is
    /// the evidence of the loss (E1).
    pub(in crate::partitions) fn delays_empty_start(
        &self,
        now: Mono,
        id: ReplicaId,
        record: &PartitionRecord,
        out: &mut Vec<Output>,
    ) -> bool {
        let is_empty =
            |it: &Arc<Partition>| record.leader.is_none() && it.log().log_end_offset() == Offset(0);
        let Some(partition) = self.hosted.in_service(id).filter(is_empty) else {
            return false;
        };
        if record.directory_of(self.hosted.context.node_id()) == Some(LOST_LOG) {
            self.note_emptied(id);
        }
        let mut state = self.own.0.lock();
        match state
            .emptied
            .get(&id)
            .filter(|_| record.replicas.len() == 1)
        {
            None => false,
            Some(Emptied::Recorded) => state.awaits_record(now, id),
            Some(Emptied::Recording) => true,
            Some(Emptied::Created) => {
                state.emptied.insert(id, Emptied::Recording);
                let epoch = record.leader_epoch;
                out.push(DiskTask::urgent(
                    &partition,
                    move |hosted, partition, now, out| {
                        let loss = Loss::new(id, EVERYTHING, epoch, cause::REPLICA, now.wall);
                        hosted.losses().record_loss(now.mono, partition, &loss, out);
                        hosted.losses.0.lock().emptied.insert(id, Emptied::Recorded);
                    },
                ));
                true
            }
        }
    }
}
