//! Reports the replicas that have no leader, or are damaged, to the controller, which elects by these reports.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_metadata::{
    Consent, Image, LogCondition, LogReport, ReportLogs,
    state::{Partition as PartitionRecord, TopicChanges},
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{
    ErrorCode, LeaderEpoch, Mono, Offset,
    text::{by_count, counted},
};
use parking_lot::Mutex;
use tracing::{debug, warn};

use super::{Alarm, Component, Output, Partition};
use crate::support::Summary;

const INTERVAL: Duration = Duration::from_millis(500);
/// The time after which a report without a reply is sent again.
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(crate) struct LogReports {
    state: Mutex<State>,
    pub(super) next: Alarm,
}

#[derive(Debug, Default)]
struct State {
    leaderless: BTreeSet<ReplicaId>,
    /// The replicas whose short logs the server log has already mentioned.
    logged: BTreeSet<ReplicaId>,
    awaited_until: Mono,
    /// Whether the next report follows the reply at once.
    is_due: bool,
}

impl Component<'_, LogReports> {
    /// Applies the parts of a partition's metadata that say how far its log can be trusted.
    pub(super) fn follow_membership(
        &self,
        image: &Image,
        record: &PartitionRecord,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        partition
            .log()
            .repair()
            .set_replicated(record.replicas.len() > 1);
        let own = self.hosted.context.own_registration(image);
        if record.leader.is_some() && own.is_some_and(|own| record.isr.contains(&own.id)) {
            self.hosted
                .losses()
                .note_in_sync(image, record, partition, out);
        }
    }

    /// Reports the replicas that a published image has left without a leader.
    pub(crate) fn report_changed(&self, now: Mono, changes: &TopicChanges, out: &mut Vec<Output>) {
        let changed = changes.changed.iter();
        let leaderless = changed.filter(|(topic, index)| {
            topic
                .partition(*index)
                .is_some_and(|it| it.leader.is_none())
        });
        self.own
            .state
            .lock()
            .leaderless
            .extend(leaderless.map(|(topic, index)| (topic.id, *index)));
        self.report_logs(now, out);
    }

    /// Processes the controller's reply. A report that has failed is repeated like any other.
    pub(crate) fn logs_reported(
        &self,
        now: Mono,
        outcome: Result<(), ErrorCode>,
        out: &mut Vec<Output>,
    ) {
        let mut state = self.own.state.lock();
        state.awaited_until = Mono(0);
        match outcome {
            Ok(()) if state.is_due => self.own.next.set(now, out),
            Ok(()) => {}
            Err(code) => {
                debug!("The controller has not taken the report of this broker's logs: {code}")
            }
        }
    }

    /// The replicas without a leader.
    pub(super) fn leaderless(&self) -> BTreeSet<ReplicaId> {
        self.own.state.lock().leaderless.clone()
    }

    /// Whether the active controller reads the reports.
    pub(super) fn has_report_reader(&self, image: &Image) -> bool {
        let controller = image
            .cluster()
            .controller(self.hosted.context.active_controller());
        controller.is_some_and(|it| Consent::of(it.incarnation_id).compares_logs())
    }

    pub(super) fn report_logs(&self, now: Mono, out: &mut Vec<Output>) {
        let mut damaged = self.hosted.scrubber.damaged();
        let state = &mut *self.own.state.lock();
        let image = self.hosted.context.image();
        let local = self.hosted.context.node_id();
        let record_of = |id: &ReplicaId| {
            let record = image.topics().partition(id.0, id.1);
            record.filter(|it| it.replicas.len() > 1 && it.replicas.contains(&local))
        };
        damaged.retain(|id| record_of(id).is_some());
        state
            .leaderless
            .retain(|id| record_of(id).is_some_and(|it| it.leader.is_none()));
        state.logged.retain(|id| state.leaderless.contains(id));
        if state.leaderless.is_empty() && damaged.is_empty() {
            return;
        }
        self.own.next.set(now + INTERVAL, out);
        state.is_due = now < state.awaited_until;
        let own = self.hosted.context.own_registration(&image);
        let Some(own) = own.filter(|_| !state.is_due && self.has_report_reader(&image)) else {
            return;
        };
        let (mut logs, mut short) = (Vec::new(), Summary::default());
        for id in state.leaderless.union(&damaged) {
            let Some(record) =
                record_of(id).filter(|_| !self.hosted.pending_creations.contains(id.0, id.1))
            else {
                continue;
            };
            let mut report = LogReport {
                id: *id,
                leader_epoch: record.leader_epoch,
                last_epoch: LeaderEpoch::NONE,
                start: Offset(0),
                end: Offset(0),
                committed: Offset(0),
                condition: LogCondition::Missing,
                is_damaged: damaged.contains(id),
            };
            if let Some(partition) = self.hosted.in_service(*id) {
                partition.describe_log(&mut report);
                if report.condition == LogCondition::Short
                    && record.leader.is_none()
                    && state.logged.insert(*id)
                {
                    short.add(format_args!(
                        "{} from offset {}",
                        partition.name(),
                        report.end
                    ));
                }
            }
            logs.push(report);
        }
        if let Some(count) = short.count() {
            warn!(
                "{} {} no leader, and this broker's copy lacks records ({short}). It does not lead while another replica \
                 may have more. Start the other replicas' brokers. If they are lost, run 'ottla leader-election \
                 --election-type unclean'.",
                counted(count, "partition"),
                by_count(count, "has", "have")
            );
        }
        state.awaited_until = now + PATIENCE;
        out.push(Output::Metadata(MetadataRequest {
            token: None,
            command: MetadataCommand::generic(ReportLogs {
                broker: own.id,
                broker_epoch: own.epoch,
                logs,
            }),
            may_forward: true,
        }));
    }
}
