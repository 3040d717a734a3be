//! Reports older metadata to the controller, and names the topics that its settings would delete records of.
//!
//! `directories/known_changes.rs` detects it. The [record](Rollback) that this module sends makes the other brokers and the
//! controller wait too.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_metadata::{
    Image, changes,
    commands::{ConfigChange, ConfigOperation, IncrementalAlterConfigs},
    deleted,
    state::ConfigResource,
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_storage::broker::{StorageError, directory::inventory::ReplicaId};
use ottla_types::{
    Mono, Now, WallMs,
    rollback::Rollback,
    system_topics::{CATALOGUE_TOPIC, SystemTopic},
    text::{joined, utc},
};
use parking_lot::Mutex;
use tracing::{error, info, warn};

use super::{
    Component, Output, Partition, directories::BucketChange, is_tiering_abandoned, output::DiskTask,
};
use crate::{
    health::{LASTING, Problem, Severity, Subject},
    support::with_causes,
};

/// The time after which a report is repeated if the metadata does not show it.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The room for the names of topics in the text of the problem.
const NAMES_BYTES: usize = 1200;

#[derive(Debug, Default)]
pub(crate) struct Rollbacks(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The time since which this broker knows of a lost change.
    since: Option<Mono>,
    next_report: Mono,
    /// Whether the log has announced the wait.
    is_logged: bool,
    /// Whether retention would have deleted records of a replica, when it was last checked.
    has_expired: BTreeMap<ReplicaId, bool>,
}

impl Component<'_, Rollbacks> {
    /// Whether retention, compaction and the expiry of deleted topics may run.
    pub(crate) fn may_delete(&self) -> bool {
        self.hosted
            .directories
            .may_delete(&self.hosted.context.image())
    }

    /// Whether this broker has noticed older metadata. Unlike [`Self::may_delete`], this is cheap enough for a running cleaner.
    pub(super) fn is_metadata_outdated(&self) -> bool {
        self.own.0.lock().since.is_some()
    }

    /// Must get each image with changed settings, and the first one, before its logs are created.
    pub(crate) fn expect_change(&self, image: &Image) {
        if self.hosted.context.static_config().identity.roles.broker {
            self.hosted.directories.expect_change(image);
        }
    }

    /// Must get the first image. The bucket may know more than a cluster whose disks were all restored from snapshots.
    pub(crate) fn await_bucket(&self, image: &Image) {
        if self.hosted.context.serves_tiering() && image.topics().by_name(CATALOGUE_TOPIC).is_some()
        {
            self.hosted
                .directories
                .set_bucket_change(BucketChange::Awaited);
        }
    }

    /// Notes what the bucket has answered.
    pub(crate) fn note_bucket_change(
        &self,
        now: Mono,
        change: BucketChange,
        out: &mut Vec<Output>,
    ) {
        self.hosted.directories.set_bucket_change(change);
        self.review_rollback(now, out);
    }

    /// Follows a published image with changed settings or partitions.
    pub(crate) fn follow_rollback(&self, now: Mono, out: &mut Vec<Output>) {
        self.hosted.directories.note_published_change();
        self.review_rollback(now, out);
        if !self.is_metadata_outdated() {
            return;
        }
        // During the wait, this finds out what the new settings would delete.
        for partition in self.hosted.map.load().iter() {
            out.push(DiskTask::optional(
                partition,
                |hosted, partition, now, _| {
                    if let Err(error) = hosted.rollbacks().note_expired_segments(now, partition) {
                        let (name, error) = (partition.name(), with_causes(&error));
                        warn!(
                            "Cannot tell whether retention would delete records of {name}: {error}"
                        );
                    }
                },
            ));
        }
    }

    /// Reports a lost change that the metadata has no record of, and logs the start and the end of the wait.
    pub(super) fn review_rollback(&self, now: Mono, out: &mut Vec<Output>) {
        let mut state = self.own.0.lock();
        let image = self.hosted.context.image();
        let (Some(lost), true) = (
            self.hosted.directories.lost_change(&image),
            self.hosted.context.static_config().identity.roles.broker,
        ) else {
            if std::mem::take(&mut *state).is_logged {
                info!(
                    "The settings are confirmed. Retention, compaction and the expiry of deleted topics continue."
                );
            }
            return;
        };
        state.since.get_or_insert(now);
        if state.is_certain(now, &image) && !std::mem::replace(&mut state.is_logged, true) {
            error!("{} Run 'ottla health'.", headline(lost));
        }
        if changes::reported_loss(&image) < Some(lost) && now >= state.next_report {
            state.next_report = now + RETRY_INTERVAL;
            out.push(report(Rollback::open(lost)));
        }
    }

    /// Notes whether retention, which waits, would delete records of a replica.
    pub(crate) fn note_expired(&self, id: ReplicaId, has_expired: bool) {
        let mut state = self.own.0.lock();
        if state.since.is_some() {
            state.has_expired.insert(id, has_expired);
        }
    }

    /// Calls [`Self::note_expired`] for a replica that is not tiered. Waits for the disk.
    pub(super) fn note_expired_segments(
        &self,
        now: Now,
        partition: &Partition,
    ) -> Result<(), StorageError> {
        let log = partition.log();
        if !log.tiering().is_tiered() && !partition.is_retired() {
            self.note_expired(partition.id(), log.has_expired_segment(now)?);
        }
        Ok(())
    }

    pub(super) fn report_rollback(&self, now: Mono, problems: &mut Vec<Problem>) {
        let state = self.own.0.lock();
        let image = self.hosted.context.image();
        let lost = self.hosted.directories.lost_change(&image);
        let Some(lost) = lost.filter(|_| state.is_certain(now, &image)) else {
            return;
        };
        let hosted = self.hosted.map.load();
        let at_risk = hosted.iter().filter(|it| state.is_at_risk(&image, it));
        let mut topics = BTreeSet::from_iter(at_risk.map(|it| Arc::clone(it.topic_shared())));
        let expired = deleted::notes(&image).filter(|it| {
            it.state == deleted::State::Kept && it.expires_at <= image.position().timestamp
        });
        topics.extend(expired.map(|it| it.name.into()));
        let remedy = match changes::reported_loss(&image) {
            Some(_) => {
                "Correct the settings of topics and brokers, and then run `ottla health --confirm-settings`."
            }
            None => {
                "Other brokers do not wait, since the controller has not stored this. The brokers may need the right \
                     ALTER_CONFIGS on the cluster."
            }
        };
        // The first problem is the same on all brokers, and every user may read it. The second is about this broker's replicas.
        let problem = |text| Problem::new(Severity::Degraded, Rollback::BRIEF, text);
        let text = format!("{} The disks fill meanwhile. {remedy}", headline(lost));
        problems.push(problem(text));
        if !topics.is_empty() {
            let risk = problem(describe_risk(&topics));
            problems.push(risk.naming(topics.into_iter().map(Subject::Topic)));
        }
    }
}

impl State {
    /// Whether the change is lost for sure. A broker may lack it for a moment, because its image is behind.
    fn is_certain(&self, now: Mono, image: &Image) -> bool {
        changes::reported_loss(image).is_some()
            || self.since.is_some_and(|it| now.since(it) >= LASTING)
    }

    /// Whether the present settings would delete records of a replica. One that retention has not checked yet counts.
    fn is_at_risk(&self, image: &Image, partition: &Partition) -> bool {
        let (config, log) = (partition.config(), partition.log());
        let expires = config.cleanup.delete
            && (config.retention_ms >= 0 || config.retention_bytes >= 0)
            && (partition.is_led() || !log.tiering().is_tiered())
            && self.has_expired.get(&partition.id()) != Some(&false);
        let is_abandoned =
            partition.holds_remote_start() && is_tiering_abandoned(image, partition.topic());
        log.log_start_offset() < log.log_end_offset()
            && SystemTopic::named(partition.topic()).is_none()
            && (expires || is_abandoned || config.cleanup.compact)
    }
}

fn headline(lost: WallMs) -> String {
    format!(
        "The metadata lacks a change of settings from {}, so retention, compaction and the expiry of deleted topics wait.",
        utc(lost.0)
    )
}

fn describe_risk(topics: &BTreeSet<Arc<str>>) -> String {
    let mut bytes = 0;
    let named = Vec::from_iter(topics.iter().take_while(|it| {
        bytes += it.len() + 2;
        bytes <= NAMES_BYTES
    }));
    let more = match topics.len() - named.len() {
        0 => String::new(),
        more => format!(" and {more} more topics"),
    };
    format!(
        "The present settings would delete records of {}{more}.",
        joined(&named)
    )
}

fn report(record: Rollback) -> Output {
    let change = ConfigChange {
        name: record.key(),
        operation: ConfigOperation::Set,
        value: Some(Rollback::VALUE.to_owned()),
    };
    Output::Metadata(MetadataRequest {
        token: None,
        command: MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
            resources: vec![(ConfigResource::broker_default(), vec![change])],
            refused: Vec::new(),
            validate_only: false,
        }),
        may_forward: true,
    })
}
