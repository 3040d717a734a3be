//! Log messages about the ISRs of the partitions that this broker leads, and about its partitions without a leader.

use std::collections::BTreeMap;

use ottla_metadata::{
    Image,
    state::{Partition as PartitionRecord, TopicChanges},
};
use ottla_types::{
    BrokerId, Saturate,
    text::{by_count, counted},
};
use tracing::{info, warn};

use crate::{node::Node, support::Summary};

/// The reason why a replica has left an ISR.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Departure {
    Reassigned,
    ShuttingDown,
    Unregistered,
    Fenced,
    DirectoryOffline,
    UncleanElection,
    Lagging,
}

impl Departure {
    fn of(id: BrokerId, image: &Image, before: &PartitionRecord, after: &PartitionRecord) -> Self {
        let directory = after.directory_of(id);
        match image.cluster().broker(id) {
            _ if !after.replicas.contains(&id) => Self::Reassigned,
            None => Self::Unregistered,
            Some(broker) if broker.in_controlled_shutdown => Self::ShuttingDown,
            Some(broker) if broker.fenced => Self::Fenced,
            Some(broker) if directory.is_some_and(|it| !broker.has_online_dir(it)) => {
                Self::DirectoryOffline
            }
            Some(_) if after.leader.is_some_and(|it| !before.isr.contains(&it)) => {
                Self::UncleanElection
            }
            Some(_) => Self::Lagging,
        }
    }

    const fn cause_and_remedy(self) -> &'static str {
        match self {
            Self::Reassigned => "a reassignment removed its replicas",
            Self::ShuttingDown => "it is shutting down",
            Self::Unregistered => "it was unregistered. Reassign its replicas to other brokers",
            Self::Fenced => {
                "it is stopped or fenced. Start it, or check its connection to the controller"
            }
            Self::DirectoryOffline => {
                "its log directory is full or has failed, or its disk or network has stalled. See its log for the remedy"
            }
            Self::UncleanElection => {
                "a replica outside the ISR was elected. It rejoins when it has caught up"
            }
            Self::Lagging => {
                "it did not catch up within replica.lag.time.max.ms, or has stalled. Check its log, its disk, and its \
                 connections to this broker and the controller"
            }
        }
    }
}

/// The changes of one metadata image, grouped by log line.
#[derive(Debug, Default)]
struct Report {
    left: BTreeMap<(BrokerId, Departure), Summary>,
    joined: BTreeMap<BrokerId, Summary>,
    under_min_isr: Summary,
    at_min_isr: Summary,
    offline: Summary,
    online: Summary,
}

impl Node {
    /// Logs the changes of ISRs and the lost leaders since the image `old`.
    pub(super) fn log_isr_changes(&self, old: &Image, changes: &TopicChanges) {
        let (image, local) = (self.image(), self.node_id());
        // Changes that this broker's own start or shutdown causes are expected.
        let is_serving = |image: &Image| {
            self.context()
                .own_registration(image)
                .is_some_and(|own| own.is_active())
        };
        if !is_serving(&image) {
            return;
        }
        let was_serving = is_serving(old);
        let hosted = self.partitions().map();
        let mut report = Report::default();
        for (topic, index) in &changes.changed {
            let before = old
                .topics()
                .by_id(topic.id)
                .and_then(|it| it.partition(*index));
            let (Some(before), Some(after), Some(partition)) = (
                before,
                topic.partition(*index),
                hosted.by_id(topic.id, index.0),
            ) else {
                continue;
            };
            let name = partition.name();
            match (before.leader, after.leader) {
                (Some(_), None) => report.offline.add(&name),
                (None, Some(_)) if was_serving => report.online.add(&name),
                _ => {}
            }
            if !after.is_led_by(local) {
                continue;
            }
            for id in before.isr.iter().filter(|id| !after.isr.contains(id)) {
                let departure = Departure::of(*id, &image, before, after);
                report.left.entry((*id, departure)).or_default().add(&name);
            }
            for id in after
                .isr
                .iter()
                .filter(|id| **id != local && !before.isr.contains(id))
            {
                report.joined.entry(*id).or_default().add(&name);
            }
            let min_isr: usize = partition.config().min_insync_replicas.saturate();
            let is_under = |it: &PartitionRecord| {
                it.is_led_by(local) && it.isr.len() < min_isr.min(it.replicas.len())
            };
            match (is_under(before), is_under(after)) {
                (false, true) => report.under_min_isr.add(&name),
                (true, false) => report.at_min_isr.add(&name),
                _ => {}
            }
        }
        report.log();
    }
}

impl Report {
    fn log(&self) {
        for ((id, departure), names) in &self.left {
            let (count, cause) = (names.count().unwrap_or(0), departure.cause_and_remedy());
            let line = format!(
                "Shrinking ISR of {} ({names}): broker {id} left because {cause}.",
                counted(count, "partition")
            );
            match departure {
                Departure::Reassigned | Departure::ShuttingDown => info!("{line}"),
                _ => warn!("{line}"),
            }
        }
        for (id, names) in &self.joined {
            let count = names.count().unwrap_or(0);
            info!(
                "Expanding ISR of {} ({names}): broker {id} has caught up.",
                counted(count, "partition")
            );
        }
        if let Some(count) = self.under_min_isr.count() {
            warn!(
                "{} {} fewer in-sync replicas than min.insync.replicas ({}). Writes with acks=all fail until another \
                 replica is running and has caught up.",
                counted(count, "partition"),
                by_count(count, "has", "have"),
                self.under_min_isr
            );
        }
        if let Some(count) = self.at_min_isr.count() {
            info!(
                "Writes to {} have min.insync.replicas in sync again ({}).",
                counted(count, "partition"),
                self.at_min_isr
            );
        }
        if let Some(count) = self.offline.count() {
            warn!(
                "{} of this broker {} offline ({}): no replica with all committed records is available. Start the brokers \
                 that were last in the ISR.",
                counted(count, "partition"),
                by_count(count, "is", "are"),
                self.offline
            );
        }
        if let Some(count) = self.online.count() {
            info!(
                "{} of this broker {} a leader again ({}).",
                counted(count, "partition"),
                by_count(count, "has", "have"),
                self.online
            );
        }
    }
}
