//! The state that a tiered run must reach after its faults (S7, V5, V7, V10).

use std::sync::Arc;

use ottla_node::Partition;
use ottla_tiering::SegmentState;
use ottla_types::{Offset, Saturate as _};

use super::{
    committed::Visibility,
    observer::{PartitionId, is_tiered, limit, setting},
};
use crate::{
    history::{Anomaly, Replica},
    world::{
        World,
        clients::{PARTITIONS, TOPIC, partition},
        replicas,
    },
};

impl World {
    /// The replicas of the clients' topics that the metadata lists, with their brokers.
    fn client_replicas(&self) -> impl Iterator<Item = (i32, Arc<Partition>)> {
        let partitions = self.image.topics().partitions();
        let partitions = partitions.filter(|(topic, ..)| !topic.name.starts_with("__"));
        partitions.flat_map(move |(topic, index, state)| {
            let brokers = state.replicas.iter();
            brokers.filter_map(move |id| Some((id.0, self.replica_of(*id, &topic.name, index.0)?)))
        })
    }

    /// The first replica that lacks committed records, or has an open transaction.
    pub(super) fn unreplicated(&self) -> Option<String> {
        self.ailment().or_else(|| {
            let (id, replica) = self.client_replicas().find(|(_, it)| {
                let end = Offset(self.partition_seen(it.topic(), it.index().0).log.end());
                let stable = it.log().last_stable_offset(it.high_watermark());
                stable != end || it.log().log_end_offset() != end
            })?;
            Some(format!(
                "{} is not stable on node {id}: high watermark {}, log end {}",
                replica.name(),
                replica.high_watermark(),
                replica.log().log_end_offset()
            ))
        })
    }

    /// The first upload or deletion that is still due.
    pub(super) fn pending_tiering_work(&self) -> Option<String> {
        let mut replicas = self.client_replicas();
        let local = replicas.find_map(|(id, replica)| self.pending_local_work(id, &replica));
        local.or_else(|| self.pending_deletion())
    }

    /// A request that has timed out can still disable uploads after the operator has enabled them again.
    fn is_copy_disabled(&self, topic: &str) -> bool {
        setting(&self.image, topic, "remote.log.copy.disable") == Some("true")
    }

    fn pending_local_work(&self, broker: i32, replica: &Partition) -> Option<String> {
        let (image, topic, name) = (&self.image, replica.topic(), replica.name());
        if !is_tiered(image, topic) || self.is_copy_disabled(topic) {
            return None;
        }
        let (id, log) = ((replica.topic_id(), replica.index()), replica.log());
        let (start, segments) = (log.log_start_offset().0, log.segments());
        let covered = self.observer().covered_end(id, start);
        let leader = image.topics().partition(id.0, id.1)?.leader?;
        let (Offset(active), _) = *segments.last()?;
        if leader.0 == broker && covered < active {
            return Some(format!(
                "{name} starts at {start} on its leader {broker}, and offsets {covered} to {active} are not uploaded"
            ));
        }
        let [(base, size), (next, _), ..] = segments[..] else {
            return None;
        };
        let rest: i64 = (log.size() - size).saturate();
        let is_too_big = limit(image, topic, "local.retention.bytes").is_some_and(|it| rest >= it);
        // A wrong clock can make records look young.
        let expires = limit(image, topic, "local.retention.ms").is_some() && !self.has_wrong_clocks;
        (next.0 <= covered && (is_too_big || expires))
            .then(|| format!("node {broker} keeps the uploaded segment {base} of {name}"))
    }

    /// The offset before which a partition needs no remote segment.
    fn needed_from(&self, (topic, index): PartitionId) -> Offset {
        let topic = self.image.topics().by_id(topic);
        let Some(topic) = topic.filter(|it| is_tiered(&self.image, &it.name)) else {
            return Offset(i64::MAX);
        };
        let leader = topic.partition(index).and_then(|it| it.leader);
        let replica = leader.and_then(|it| self.replica_of(it, &topic.name, index.0));
        replica.map_or(Offset(0), |it| it.log().log_start_offset())
    }

    fn pending_deletion(&self) -> Option<String> {
        let tiering = self.tiering.as_ref()?;
        let catalogue = &tiering.observer.catalogue;
        for (id, log) in catalogue.partitions() {
            let needed_from = self.needed_from(id);
            let covered = Offset(tiering.observer.covered_end(id, needed_from.0));
            for (segment, state) in log.segments() {
                // An unfinished upload stays until another one covers it, or the log start passes it. Uploads may be
                // disabled, or a new leader may have these records in its active segment.
                let may_stay = state == SegmentState::CopyFinished
                    || state == SegmentState::CopyStarted && segment.end_offset >= covered;
                if !may_stay || segment.end_offset < needed_from {
                    return Some(format!(
                        "a segment stays in the state {state:?}: {segment:?}"
                    ));
                }
            }
        }
        let mut finished = tiering.observer.finished.iter();
        let (id, _) = finished.find(|(id, (topic, index))| {
            let log = catalogue.partition(*topic, *index);
            tiering.store.stored.contains(id) && log.is_none_or(|it| it.state(**id).is_none())
        })?;
        Some(format!("the deleted segment {id} still has objects"))
    }

    /// Everything that was ever committed to a partition of the clients' topic.
    fn whole_log(&self, index: i32) -> Replica {
        let log = &self.partition_seen(TOPIC, index).log;
        Replica {
            node: 0,
            start: 0,
            end: log.end(),
            high_watermark: log.end(),
            last_stable: log.end(),
            records: replicas::records_in(log.bytes(), Offset(0)),
        }
    }

    /// The first record from the log start on that the share group has not received.
    pub(super) fn undelivered(&self) -> Option<String> {
        let deliveries = self.deliveries.as_ref()?;
        (0..PARTITIONS).find_map(|index| {
            let observed = self.partition_seen(TOPIC, index);
            let batches = observed.log.batches_from(observed.start).iter();
            let visible = batches.filter(|it| it.visibility == Visibility::Visible);
            let offsets = visible.flat_map(|it| it.offsets.clone());
            let mut missing =
                offsets.filter(|it| *it >= observed.start && !deliveries.has(index, *it));
            let (offset, more) = (missing.next()?, missing.count());
            Some(format!(
                "offset {offset} of {} and {more} later ones are not delivered to the share group",
                observed.name
            ))
        })
    }

    /// Checks the clients' history, and that the replicas have the committed batches.
    pub(super) fn check_the_tiered_end(&mut self) {
        for index in 0..PARTITIONS {
            self.history.keep(partition(index), self.whole_log(index));
        }
        let anomalies = self.history.check();
        let first: Vec<String> = anomalies.iter().take(5).map(Anomaly::to_string).collect();
        assert!(first.is_empty(), "V5, V6: {}", first.join("; "));
        for (id, replica) in self.client_replicas() {
            let (start, end) = (
                replica.log().tiering().local_start_offset(),
                replica.log().log_end_offset(),
            );
            let observed = self.partition_seen(replica.topic(), replica.index().0);
            assert!(
                start == end
                    || replicas::batches_between(&replica, start, end)
                        == observed.log.bytes_in(start.0..end.0),
                "V7: {} on node {id} differs from the committed batches",
                observed.name
            );
        }
    }
}
