//! The start of an active controller, and its periodic tasks.

use std::time::Duration;

use ottla_protocol::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord,
    NoOpRecord,
};
use ottla_types::{Mono, Saturate};

use super::{Command, Controller, ControllerConfig, Draft, MIN_ISR};
use crate::{
    VersionedRecord,
    image::config_record,
    state::{ConfigKind, ELR_VERSION},
};

/// The controller has become the leader and has applied the log up to its own epoch.
///
/// On an empty log the decision holds the bootstrap records; a metadata transaction that a former
/// leader left open is aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Activate;

impl Command for Activate {
    type Reply = ();

    fn decide(self, controller: &mut Controller, draft: &mut Draft) {
        let now = draft.mono();
        let own = controller.config.node_id();
        controller.sessions.assume(now, &controller.image, own);
        controller.tasks = PeriodicTasks::begin(now, &controller.config);
        let is_empty = controller.is_empty_log();
        if controller.image.in_transaction() {
            let record = AbortTransactionRecord {
                reason: Some("Controller failover".into()),
                ..AbortTransactionRecord::default()
            };
            draft.push(plain(MetadataRecord::AbortTransactionRecord(record)));
        }
        if is_empty {
            controller.write_bootstrap(draft);
        }
        if crate::deleted::stored_notes(&controller.image)
            .next()
            .is_some()
        {
            controller
                .tasks
                .review_notes_by(draft.mono() + super::deleted_notes::MIN_PAUSE);
        }
    }
}

/// A deadline of [`Controller::next_deadline`] has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tick;

impl Command for Tick {
    type Reply = ();

    fn decide(self, controller: &mut Controller, draft: &mut Draft) {
        draft.allow_splitting();
        let now = draft.mono();
        if take_due(
            &mut controller.tasks.no_op,
            now,
            controller.config.max_idle_interval(),
        ) {
            let record = NoOpRecord::default();
            draft.push(plain(MetadataRecord::NoOpRecord(record)));
        }
        controller.reports.expire(now);
        let token_check = controller.config.token_check_interval();
        if take_due(&mut controller.tasks.token_check, now, token_check)
            && controller.remove_expired_tokens(MAX_TOKENS_PER_TICK, draft)
        {
            controller.tasks.token_check = Some(now);
        }
        if take_due(&mut controller.tasks.notes_review, now, None) {
            let pause = controller.review_notes(draft);
            let least = if draft.is_excessive() {
                Duration::ZERO
            } else {
                least_notes_pause(controller)
            };
            controller.tasks.least_notes_pause = least;
            controller.tasks.notes_review = pause.map(|it| now + it.max(least));
        }
        // One broker per tick, since each decision must be based on the records of the one before (I2).
        if controller.fence_one_stale_broker(draft) {
            return;
        }
        let unclean = Some(controller.config.unclean_check_interval());
        if take_due(&mut controller.tasks.unclean_check, now, unclean) {
            controller.elect_unclean_leaders(MAX_ELECTIONS_PER_TICK, draft);
            return;
        }
        if take_due(
            &mut controller.tasks.balance,
            now,
            controller.config.balance_interval(),
        ) {
            let before = draft.records.len();
            controller.balance_leaders(MAX_ELECTIONS_PER_TICK, draft);
            if draft.records.len() - before >= MAX_ELECTIONS_PER_TICK {
                controller.tasks.balance = Some(now);
            }
        }
    }
}

impl Controller {
    /// Whether the log has no records yet: the bootstrap records finalize a metadata version.
    fn is_empty_log(&self) -> bool {
        self.image.features().iter().next().is_none()
            && self.image.cluster().brokers().next().is_none()
    }

    fn write_bootstrap(&self, draft: &mut Draft) {
        let bootstrap = &self.config.bootstrap;
        let in_transaction = bootstrap.metadata_version().has_transactions();
        if in_transaction {
            let record = BeginTransactionRecord {
                name: Some("Bootstrap records".into()),
                ..BeginTransactionRecord::default()
            };
            draft.push(plain(MetadataRecord::BeginTransactionRecord(record)));
            draft.allow_splitting();
        }
        draft.extend(bootstrap.records().iter().cloned());
        if bootstrap.level(ELR_VERSION) >= 1 {
            self.unify_min_isr(draft);
        }
        if in_transaction {
            let record = EndTransactionRecord::default();
            draft.push(plain(MetadataRecord::EndTransactionRecord(record)));
        }
    }

    /// Sets `min.insync.replicas` for the cluster, and removes the values of single brokers. Eligible leader replicas are
    /// safe only if all controllers and brokers use the same value.
    pub(super) fn unify_min_isr(&self, draft: &mut Draft) {
        let configs = self.image.configs();
        if configs.value(ConfigKind::BROKER, "", MIN_ISR).is_none() {
            let min_isr = self.config.broker.text(MIN_ISR);
            let min_isr = min_isr.as_deref().or(Some("1"));
            draft.push(config_record(ConfigKind::BROKER, "", MIN_ISR, min_isr));
        }
        for (broker, config) in configs.resources(ConfigKind::BROKER) {
            if !broker.is_empty() && config.contains_key(MIN_ISR) {
                draft.push(config_record(ConfigKind::BROKER, broker, MIN_ISR, None));
            }
        }
    }

    /// Fences the broker whose session has expired first. Returns whether there was one.
    fn fence_one_stale_broker(&mut self, draft: &mut Draft) -> bool {
        for id in self.sessions.lost(draft.mono()) {
            if self.awaits_successors(draft.mono(), id) {
                self.sessions.postpone(id, draft.mono() + SUCCESSOR_CHECK);
            }
        }
        while let Some((id, epoch)) = self.sessions.take_expired(draft.mono()) {
            let broker = self.image.cluster().broker(id);
            if let Some(broker) = broker.filter(|broker| broker.epoch == epoch && !broker.fenced) {
                self.fence(broker, draft);
                return true;
            }
        }
        false
    }
}

/// When each periodic task is due next. Empty until the controller is active.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PeriodicTasks {
    no_op: Option<Mono>,
    unclean_check: Option<Mono>,
    balance: Option<Mono>,
    token_check: Option<Mono>,
    notes_review: Option<Mono>,
    least_notes_pause: Duration,
    /// The time since which each review of the notes has found an unfenced broker.
    pub(super) has_brokers_since: Option<Mono>,
}

/// The least time between two reviews of the notes about deleted topics. A review reads all notes, so the time grows with
/// their number. It delays an expiry by at most a minute, or a tenth of the retention.
fn least_notes_pause(controller: &Controller) -> Duration {
    let limit_ms: u64 = match controller.effective.deleted_topic_retention_ms() {
        ..=0 => 60_000,
        retention_ms => (retention_ms / 10).min(60_000).saturate(),
    };
    let count: u64 = crate::deleted::stored_count(&controller.image).saturate();
    Duration::from_millis(limit_ms.min(2 * count))
}

impl PeriodicTasks {
    fn begin(now: Mono, config: &ControllerConfig) -> Self {
        Self {
            no_op: config.max_idle_interval().map(|interval| now + interval),
            unclean_check: Some(now + config.unclean_check_interval()),
            balance: config.balance_interval().map(|interval| now + interval),
            token_check: config.token_check_interval().map(|interval| now + interval),
            notes_review: None,
            least_notes_pause: Duration::ZERO,
            has_brokers_since: None,
        }
    }

    /// Brings the next election of preferred leaders forward to `at`, if such elections are turned on.
    pub(super) fn balance_by(&mut self, at: Mono) {
        self.balance = self.balance.map(|due| due.min(at));
    }

    /// Schedules a review of the notes about deleted topics for `at` or earlier.
    pub(super) fn review_notes_by(&mut self, at: Mono) {
        self.notes_review = Some(self.notes_review.map_or(at, |due| due.min(at)));
    }

    /// Schedules the review of the notes that the records of `draft` need. A new retention applies soon.
    pub(super) fn review_notes_after(&mut self, draft: &Draft) {
        let changes_settings = draft.records.iter().any(|it| {
            matches!(&it.record, MetadataRecord::ConfigRecord(it)
                if !crate::deleted::is_shard(ConfigKind(it.resource_type), &it.resource_name))
        });
        if changes_settings {
            self.least_notes_pause = Duration::ZERO;
        }
        self.review_notes_by(
            draft.mono() + self.least_notes_pause.max(super::deleted_notes::MIN_PAUSE),
        );
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let all = [
            self.no_op,
            self.unclean_check,
            self.balance,
            self.token_check,
            self.notes_review,
        ];
        all.into_iter().flatten().min()
    }
}

/// Whether a task is due; if so, sets its next time to one interval from now.
fn take_due(due: &mut Option<Mono>, now: Mono, interval: Option<Duration>) -> bool {
    let is_due = due.is_some_and(|at| at <= now);
    if is_due {
        *due = interval.map(|interval| now + interval);
    }
    is_due
}

fn plain(record: MetadataRecord<'static>) -> VersionedRecord {
    VersionedRecord::new(record, 0)
}

/// Most elections in one tick; the others follow in the next one.
const MAX_ELECTIONS_PER_TICK: usize = 1000;

/// Most expired delegation tokens that one tick removes.
const MAX_TOKENS_PER_TICK: usize = 1000;

/// The interval at which a fencing that waits for the heartbeats of other brokers is tried again.
const SUCCESSOR_CHECK: Duration = Duration::from_millis(20);
