//! The replicas that this node hosts: their logs, roles and log directories.
//!
//! [`HostedPartitions`] owns them. A subject with a state of its own is a [`Component`], such as `scrubber()` or `moves()`.
//!
//! | file | subject |
//! |---|---|
//! | `lookup.rs` | finding the partition of a request |
//! | `topic_changes.rs`, `log_creation.rs`, `tiered.rs` | new, changed, deleted and refused partitions |
//! | `roles.rs`, `isr_proposals.rs` | leader changes, truncation, ISR changes |
//! | `fetcher_routes.rs` | the group of replica fetchers that owns each follower |
//! | `watch.rs`, `pauses.rs` | stalled followers, hanging and slow disks, pauses of this process |
//! | `scrub.rs`, `log_reports.rs` | damaged segments and their repair; the reports for elections |
//! | `changed_files.rs` | segment files that somebody deletes or puts back while the node runs |
//! | `losses.rs`, `rollback.rs` | the durable records of losses, and of older metadata |
//! | `journals.rs`, `sync_retries.rs`, `maintenance.rs`, `cleaning.rs` | syncs, checkpoints, retention, compaction, disk failures |
//! | `moves.rs`, `assignments.rs`, `disk_space.rs` | the log directory of each replica |
//!
//! This module knows neither requests nor coordinators. It reports to the layers above through [`Output`] and
//! [`PartitionObserver`].

mod alarm;
mod assignments;
mod changed_files;
mod cleaning;
mod component;
mod counters;
mod deletions;
mod directories;
mod disk_space;
mod dropped_writes;
mod fetch_wait;
mod fetcher_routes;
mod handover;
mod health;
mod isr_proposals;
mod journals;
mod log_config;
mod log_creation;
mod log_reports;
mod lookup;
mod losses;
mod maintenance;
mod map;
mod moves;
mod observer;
mod output;
mod partition;
mod pauses;
mod postponed;
mod roles;
mod rollback;
mod scrub;
mod storage;
mod sync_retries;
mod tiered;
mod topic_changes;
mod topic_use;
mod watch;

use std::{sync::Arc, time::Duration};

pub(crate) use alarm::Alarm;
use arc_swap::{ArcSwap, ArcSwapOption, Guard};
pub use cleaning::{CleaningFault, CleaningJob};
pub use counters::Traffic;
pub(crate) use directories::{BucketChange, CheckpointScope};
pub use directories::{Directories, Directory, DirectoryError, DirectoryMetrics};
pub(crate) use fetch_wait::FetchWait;
pub use log_creation::ApplyFault;
pub(crate) use lookup::PartitionError;
pub use maintenance::FailedDirectory;
pub(crate) use map::Partitions;
pub use moves::{Move, MoveFault, MoveStep};
pub(crate) use observer::PartitionObserver;
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_replication::broker::Throttle;
use ottla_types::{Mono, Now, Saturate, Uuid};
pub(crate) use output::Task;
pub use output::{CoordinatorTask, Output};
use parking_lot::Mutex;
pub(crate) use partition::{
    Acks, Append, BatchFormat, CommitWait, CopyError, Fetched, FirstBatch, FoundOffset,
    InternalRecords, Maintenance, Offer, OffsetQuery, ProduceRefusal, Produced, ProducerMarker,
    ReadBound, ReadOutcome, ReadRequest, RemoteState, RestoredBatches, SchemaOutcome, Schemas,
    SharedRead, Skipper, Truncation, first_batch,
};
pub use partition::{LeaderMetrics, MirrorPosition, Partition, ReplicaMetrics};
pub(crate) use scrub::{Fetchings, RepairId, Scrubber};
pub use storage::{FormatError, OpenedStorage, open_storage};
pub(crate) use tiered::{is_tiered, is_tiering_abandoned};

pub(crate) use self::postponed::Destination;
use self::{
    assignments::DirectoryAssignments, cleaning::Cleaning, component::Component,
    counters::ReplicaCounters, deletions::WaitingDeletions, isr_proposals::IsrProposals,
    log_creation::PendingCreations, moves::Moves, sync_retries::SyncRetries, watch::Watch,
};
use crate::{context::NodeContext, topics::is_internal_topic};

/// The replicas on this node, and the log directories that hold them.
#[derive(Debug)]
pub(crate) struct HostedPartitions {
    context: Arc<NodeContext>,
    observer: Arc<dyn PartitionObserver>,
    map: ArcSwap<Partitions>,
    /// The last image that has changed topics. It is set before any replica is removed, and so before it is published.
    followed_image: ArcSwapOption<Image>,
    directories: Directories,
    pending_creations: PendingCreations,
    assignments: DirectoryAssignments,
    isr_proposals: IsrProposals,
    /// When the next check for followers that lag behind is due.
    lag_check: Alarm,
    sync_retries: SyncRetries,
    watch: Watch,
    pauses: pauses::Pauses,
    pub(crate) dropped_writes: dropped_writes::DroppedWrites,
    pub(crate) postponed: postponed::Postponed,
    log_reports: log_reports::LogReports,
    scrubber: Scrubber,
    changed_logs: changed_files::ChangedLogs,
    losses: losses::Losses,
    rollbacks: rollback::Rollbacks,
    /// Measures the bytes sent to followers that count for `leader.replication.throttled.rate`.
    leader_throttle: Mutex<Throttle>,
    /// Measures the fetched bytes that count for `follower.replication.throttled.rate`.
    follower_throttle: Mutex<Throttle>,
    fetcher_routes: fetcher_routes::FetcherRoutes,
    deletions: WaitingDeletions,
    moves: Moves,
    cleaning: Cleaning,
    counters: ReplicaCounters,
    uses: topic_use::TopicUses,
    /// Incarnation ids of this broker's registrations that were seen in the metadata log.
    incarnations: Mutex<Vec<Uuid>>,
}

impl HostedPartitions {
    /// No partitions are hosted until the first image is published.
    pub(crate) fn new(
        context: Arc<NodeContext>,
        directories: Directories,
        observer: Arc<dyn PartitionObserver>,
        seed: u64,
    ) -> Self {
        Self {
            leader_throttle: Mutex::new(replication_throttle(context.static_config())),
            follower_throttle: Mutex::new(replication_throttle(context.static_config())),
            fetcher_routes: fetcher_routes::FetcherRoutes::new(&context),
            watch: Watch::new(&context),
            context,
            observer,
            map: ArcSwap::from_pointee(Partitions::new(seed)),
            followed_image: ArcSwapOption::empty(),
            directories,
            pending_creations: PendingCreations::default(),
            assignments: DirectoryAssignments::default(),
            isr_proposals: IsrProposals::default(),
            lag_check: Alarm::default(),
            pauses: pauses::Pauses::default(),
            dropped_writes: dropped_writes::DroppedWrites::default(),
            postponed: postponed::Postponed::default(),
            log_reports: log_reports::LogReports::default(),
            scrubber: Scrubber::default(),
            changed_logs: changed_files::ChangedLogs::default(),
            losses: losses::Losses::default(),
            rollbacks: rollback::Rollbacks::default(),
            sync_retries: SyncRetries::default(),
            deletions: WaitingDeletions::default(),
            moves: Moves::default(),
            cleaning: Cleaning::default(),
            counters: ReplicaCounters::default(),
            uses: topic_use::TopicUses::default(),
            incarnations: Mutex::default(),
        }
    }

    /// The partitions that are hosted now.
    pub(crate) fn map(&self) -> Guard<Arc<Partitions>> {
        self.map.load()
    }

    pub(crate) const fn directories(&self) -> &Directories {
        &self.directories
    }

    pub(crate) const fn counters(&self) -> &ReplicaCounters {
        &self.counters
    }

    pub(crate) const fn leader_throttle(&self) -> &Mutex<Throttle> {
        &self.leader_throttle
    }

    pub(crate) const fn follower_throttle(&self) -> &Mutex<Throttle> {
        &self.follower_throttle
    }

    pub(crate) const fn deletions(&self) -> &WaitingDeletions {
        &self.deletions
    }

    /// Runs the periodic work that is due. Never blocks.
    pub(crate) fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.pauses().note_awake(now.mono);
        if self.log_reports.next.take_if_due(now.mono) {
            self.log_reports().report_logs(now.mono, out);
        }
        if self.scrubber.next_round.take_if_due(now.mono) {
            self.scrubber().scrub_round(now, out);
        }
        self.follow_disk_space(now.mono, out);
        self.sync_retries.tick(now.mono, out);
        if self.assignments.next_review.take_if_due(now.mono) {
            self.assignments().send_assignments(now.mono, out);
        }
        if self.watch.next_round.take_if_due(now.mono) {
            self.watch().watch_round(now, out);
        }
        if self.lag_check.take_if_due(now.mono) {
            self.isr_proposals().remove_lagging_followers(now, out);
        }
    }

    /// When [`Self::tick`] is due.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.has_disk_space_changed().then_some(Mono(0)),
            self.assignments.next_review.due(),
            self.lag_check.due(),
            self.log_reports.next.due(),
            self.scrubber.next_round.due(),
            self.sync_retries.due(),
            self.watch.next_round.due(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Must be called after every change that can raise the high watermark, so that a coordinator on the
    /// partition sends the replies that wait for it.
    fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>) {
        if is_internal_topic(partition.topic()) {
            self.observer.watermark_moved(now, partition, out);
        }
    }
}

/// A throttle that measures the rate as `replication.quota.window.num` and `.size.seconds` say.
fn replication_throttle(config: &BrokerConfig) -> Throttle {
    let seconds: u64 = config.replication.quota_sample_seconds.saturate();
    let samples = config.replication.quota_samples.saturate();
    Throttle::new(samples, Duration::from_secs(seconds))
}
