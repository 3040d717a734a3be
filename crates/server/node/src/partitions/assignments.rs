//! Reports the log directories of this broker's replicas to the controller.
//!
//! A replica is reviewed whenever its metadata, its log or its directory changes, and then again until the
//! metadata has the directory id that `choice` selects. One request is in flight at a time.
//!
//! Spec: KIP-858 (AssignReplicasToDirs).

mod choice;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_metadata::{
    Consent, Image, Refusal, UNREACHABLE_DIRECTORY, WITHDRAWN_DIRECTORY,
    commands::{AssignReplicasToDirs, DirectoryAssignment},
    state::{ConfigKind, Partition as PartitionRecord, PartitionEpoch, TopicChanges},
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_types::{
    ErrorCode, Mono, Offset, PartitionIndex, Saturate, TopicId, Uuid,
    text::{by_count, counted},
};
use parking_lot::Mutex;
use tracing::{debug, error, warn};

use self::choice::{Choice, LocalLog, choose};
use super::{
    Component,
    alarm::Alarm,
    directories::{DiskCondition, LOST_LOG},
    output::Output,
    partition::{Claim, Partition},
};
use crate::support::Summary;

/// Maximum number of replicas per request, as in Apache Kafka.
const MAX_PER_REQUEST: usize = 2250;

/// Pause before replicas whose metadata is still not as it should be are reviewed again.
const REVIEW_INTERVAL: Duration = Duration::from_secs(1);

type Id = (TopicId, PartitionIndex);

/// The replicas whose directory ids in the metadata may have to change.
#[derive(Debug, Default)]
pub(crate) struct DirectoryAssignments {
    state: Mutex<State>,
    /// Replicas whose logs were created while the metadata had the `LOST` id, and still has it.
    recreated: Mutex<BTreeSet<Id>>,
    pub(crate) next_review: Alarm,
}

#[derive(Debug, Default)]
struct State {
    unsettled: BTreeMap<Id, Progress>,
    /// Replicas of the request that the controller has not answered yet.
    in_flight: Vec<Id>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Progress {
    #[default]
    Unreported,
    /// This id was sent, based on the metadata of this epoch, and was not refused.
    Reported(Uuid, PartitionEpoch),
    /// The last report has failed.
    Refused,
    /// The log says that the empty replica waits for another one to be elected.
    AwaitingLeader,
}

impl DirectoryAssignments {
    /// Adds replicas to the next review.
    pub(crate) fn review(&self, replicas: impl IntoIterator<Item = Id>) {
        let mut state = self.state.lock();
        for id in replicas {
            state.unsettled.entry(id).or_default();
        }
    }

    /// Notes that a replica with the `LOST` id gets a new log, as when its full disk was removed.
    pub(crate) fn note_recreated(&self, id: Id) {
        self.recreated.lock().insert(id);
    }

    /// Processes the controller's reply. Returns whether all assignments were accepted; the next review sends
    /// refused ones again.
    pub(crate) fn answered(&self, reply: &Result<Vec<Result<(), ErrorCode>>, Refusal>) -> bool {
        let mut state = self.state.lock();
        let in_flight = std::mem::take(&mut state.in_flight);
        let mut refusal = None;
        for (position, id) in in_flight.iter().enumerate() {
            let outcome = match reply {
                Ok(outcomes) => outcomes.get(position).copied(),
                Err(refusal) => Some(Err(refusal.code)),
            };
            if let Err(code) = outcome.unwrap_or(Err(ErrorCode::UNKNOWN_SERVER_ERROR)) {
                state.unsettled.insert(*id, Progress::Refused);
                refusal = Some(code);
            }
        }
        match refusal {
            None => {}
            // The metadata or the controller has changed meanwhile.
            Some(code) if code.is_retriable() => {
                debug!("The log directories of replicas were not recorded: {code}")
            }
            Some(code) => warn!(
                "The controller refused to record the log directories of replicas: {code}. Retrying."
            ),
        }
        refusal.is_none()
    }
}

impl Component<'_, DirectoryAssignments> {
    /// Reviews the directory id of one replica soon.
    pub(super) fn review_directory(&self, partition: &Partition, out: &mut Vec<Output>) {
        self.own.review([(partition.topic_id(), partition.index())]);
        self.own.next_review.set(Mono(0), out);
    }

    /// Reviews the unsettled replicas, and reports the ids that must change, unless a request is in flight.
    pub(super) fn send_assignments(&self, now: Mono, out: &mut Vec<Output>) {
        let mut state = self.own.state.lock();
        // The image is loaded under the lock, so it is at least as new as the changes that added the replicas.
        let image = self.hosted.context.image();
        // An image from before this registration may show a leader that is long gone.
        let Some(own) = self.hosted.context.own_registration(&image) else {
            return;
        };
        if !image.features().metadata_version().has_directories() {
            state.unsettled.clear();
        }
        if !state.in_flight.is_empty() {
            return;
        }
        let mut assignments = Vec::new();
        let mut awaiting_leader = Summary::default();
        state.unsettled.retain(|&(topic_id, partition), progress| {
            if assignments.len() == MAX_PER_REQUEST {
                return true;
            }
            let Some((topic, record)) = self.own_replica(&image, (topic_id, partition)) else {
                return false;
            };
            let directory = match self.choose_directory(
                (topic_id, partition),
                record,
                self.hosted.is_refused(&image, topic),
            ) {
                Choice::Report(_)
                    if self.hosted.losses().delays_empty_start(
                        now,
                        (topic_id, partition),
                        record,
                        out,
                    ) =>
                {
                    return true;
                }
                Choice::Report(directory) => directory,
                Choice::Withdraw if record.directory_of(own.id) == Some(Uuid::LOST_DIR) => {
                    return false;
                }
                Choice::Withdraw if self.can_withdraw(&image) => {
                    self.withdrawal_id((topic_id, partition))
                }
                Choice::Keep => return false,
                Choice::Withdraw | Choice::AwaitRecords => return true,
                Choice::AwaitLeader => {
                    if std::mem::replace(progress, Progress::AwaitingLeader)
                        != Progress::AwaitingLeader
                    {
                        awaiting_leader.add(format_args!("{topic}-{partition}"));
                    }
                    return true;
                }
            };
            let reported = Progress::Reported(directory, record.partition_epoch);
            let is_settled = record.directory_of(own.id) == Some(directory);
            let must_send = if is_settled {
                // Apache Kafka's controller holds the election of an assignment with the previous directory
                // id. A repeated assignment elects a replica that has just come online.
                matches!(progress, Progress::Reported(..) | Progress::Refused)
                    && record.leader.is_none()
                    && own.is_active()
            } else {
                *progress != reported
            };
            if must_send {
                *progress = reported;
                assignments.push(DirectoryAssignment {
                    topic_id,
                    partition,
                    directory,
                });
            }
            !is_settled
        });
        log_awaiting_leader(&awaiting_leader);
        if !state.unsettled.is_empty() {
            self.review_assignments_later(now, out);
        }
        if !assignments.is_empty() {
            state.in_flight = assignments
                .iter()
                .map(|it| (it.topic_id, it.partition))
                .collect();
            out.push(Output::Metadata(MetadataRequest {
                token: None,
                command: MetadataCommand::AssignReplicasToDirs(AssignReplicasToDirs {
                    broker: own.id,
                    broker_epoch: own.epoch,
                    assignments,
                }),
                may_forward: true,
            }));
        }
    }

    /// Processes the controller's reply to a report.
    pub(crate) fn assignments_decided(
        &self,
        now: Mono,
        reply: &Result<Vec<Result<(), ErrorCode>>, Refusal>,
        out: &mut Vec<Output>,
    ) {
        if self.own.answered(reply) {
            self.send_assignments(now, out);
        } else {
            self.review_assignments_later(now, out);
        }
    }

    /// Reviews the replicas that a published image has changed.
    pub(crate) fn review_changed(&self, now: Mono, changes: &TopicChanges, out: &mut Vec<Output>) {
        if self.hosted.context.config().identity.roles.broker {
            let changed = changes.changed.iter();
            self.own
                .review(changed.map(|(topic, index)| (topic.id, *index)));
        }
        self.send_assignments(now, out);
    }

    /// The directory id that tells the controller why a replica withdraws.
    fn withdrawal_id(&self, id: Id) -> Uuid {
        if self.hosted.watch.is_isolated(id) {
            UNREACHABLE_DIRECTORY
        } else {
            WITHDRAWN_DIRECTORY
        }
    }

    /// Whether the active controller checks withdrawals. Another one could accept those of all replicas at once.
    fn can_withdraw(&self, image: &Image) -> bool {
        let controller = image
            .cluster()
            .controller(self.hosted.context.active_controller());
        controller.is_some_and(|it| Consent::of(it.incarnation_id).has_fast_failover())
    }

    fn review_assignments_later(&self, now: Mono, out: &mut Vec<Output>) {
        self.own.next_review.set(now + REVIEW_INTERVAL, out);
    }

    /// The topic name and the metadata of a partition of which this broker is a replica.
    fn own_replica<'a>(
        &self,
        image: &'a Image,
        (topic, index): Id,
    ) -> Option<(&'a str, &'a PartitionRecord)> {
        let topic = image.topics().by_id(topic)?;
        let record = topic.partition(index)?;
        let is_replica = record.replicas.contains(&self.hosted.context.node_id());
        is_replica.then_some((&*topic.name, record))
    }

    /// Whether the controller is known to hold unclean elections. The static setting of a broker that is not a
    /// controller has no effect on them.
    fn allows_unclean_election(&self, partition: &Partition) -> bool {
        const KEY: &str = "unclean.leader.election.enable";
        let image = self.hosted.context.image();
        let configs = image.configs();
        let is_dynamic = configs
            .value(ConfigKind::TOPIC, partition.topic(), KEY)
            .is_some()
            || configs.value(ConfigKind::BROKER, "", KEY).is_some();
        partition.config().unclean_leader_election
            && (is_dynamic || self.hosted.context.config().identity.roles.controller)
    }

    fn choose_directory(
        &self,
        (topic, index): Id,
        record: &PartitionRecord,
        is_refused: bool,
    ) -> Choice {
        if self.hosted.pending_creations.contains(topic, index) {
            // The end of the creation starts another review.
            return Choice::Keep;
        }
        let directories = &self.hosted.directories;
        if directories.is_unreported((topic, index)) {
            return Choice::Report(LOST_LOG);
        }
        let hosted = self.hosted.map.load();
        let log = hosted
            .by_id(topic, index.0)
            .filter(|_| !is_refused)
            .and_then(|partition| {
                let destination = self
                    .hosted
                    .moves()
                    .reported_destination(partition)
                    .and_then(|id| directories.by_id(id));
                let destination = destination.filter(|it| it.is_online() && !it.space().is_full());
                let directory = destination.or_else(|| directories.by_id(partition.directory()))?;
                directory.is_online().then(|| LocalLog {
                    directory: directory.id(),
                    refuses_producers: directory
                        .space()
                        .refuses(Claim::Producer.in_topic(partition.topic())),
                    cannot_write: directory
                        .space()
                        .refuses(Claim::Replica.in_topic(partition.topic()))
                        || directory.condition() == DiskCondition::Stuck,
                    is_suspect: directory.condition() != DiskCondition::Healthy
                        || self.hosted.watch.is_isolated((topic, index)),
                    is_unreadable: self.hosted.scrubber.awaits_repair((topic, index))
                        && !self
                            .hosted
                            .log_reports()
                            .has_report_reader(&self.hosted.context.image()),
                    min_isr: partition.config().min_insync_replicas.saturate(),
                    is_empty: partition.log().log_end_offset() == Offset(0),
                    is_outdated: directories.is_outdated(partition.directory()),
                    is_behind: partition.is_behind(),
                    allows_unclean_election: self.allows_unclean_election(partition),
                })
            });
        let assigned = record.directory_of(self.hosted.context.node_id());
        let mut recreated = self.own.recreated.lock();
        if assigned != Some(Uuid::LOST_DIR) {
            recreated.remove(&(topic, index));
        }
        let is_gone = recreated.contains(&(topic, index))
            || assigned.is_some_and(|id| directories.was_in_lost_directory(id));
        choose(self.hosted.context.node_id(), record, is_gone, log)
    }
}

fn log_awaiting_leader(names: &Summary) {
    if let Some(count) = names.count() {
        error!(
            "{} {} no leader, and this broker has lost its copy ({names}). It will not lead, because the other replicas \
             would truncate their logs. Start the other replicas' brokers. If the partitions stay offline, restore the old \
             disk, or run kafka-leader-election.sh --election-type unclean, which loses the records that only this broker \
             had. If all replicas are lost, set unclean.leader.election.enable=true on the topics.",
            counted(count, "partition"),
            by_count(count, "has", "have")
        );
    }
}
