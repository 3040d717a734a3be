//! The failures of a partition, and the pauses that follow them.

use std::{sync::Arc, time::Duration};

use ottla_client::TopicPartition;
use tokio::time::Instant;

use crate::{copy::lag::Watched, retry::LogLimit, status::FlowStatus};

const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// The longest time between two attempts for a stopped partition.
const LONGEST_STOP: Duration = Duration::from_secs(10);

/// The number of failures in a row that are not reported, because every change of a leader causes some.
const TOLERATED: u32 = 3;

/// The failures of a partition since it last made progress.
#[derive(Debug)]
pub(in crate::copy) struct Health {
    flow: Arc<FlowStatus>,
    watched: Arc<Watched>,
    failures: u32,
    resume_at: Option<Instant>,
    /// The latest transient error, until the slot reports it.
    complaint: Option<String>,
    is_stopped: bool,
    /// Whether the partition is never retried.
    pub(super) is_blocked: bool,
    log_limit: LogLimit,
}

impl Health {
    pub(super) fn new(flow: &Arc<FlowStatus>, watched: &Arc<Watched>) -> Self {
        Self {
            flow: Arc::clone(flow),
            watched: Arc::clone(watched),
            failures: 0,
            resume_at: None,
            complaint: None,
            is_stopped: false,
            is_blocked: false,
            log_limit: LogLimit::default(),
        }
    }

    pub(in crate::copy) fn is_paused(&self, now: Instant) -> bool {
        self.is_blocked || self.resume_at.is_some_and(|at| at > now)
    }

    /// The end of the last pause, which may be in the past.
    pub(in crate::copy) const fn resume_at(&self) -> Option<Instant> {
        self.resume_at
    }

    /// Whether transient errors keep the partition from being copied.
    pub(in crate::copy) const fn is_troubled(&self) -> bool {
        self.failures > TOLERATED && !self.is_stopped
    }

    pub(in crate::copy) const fn take_complaint(&mut self) -> Option<String> {
        self.complaint.take()
    }

    pub(super) fn pause(&mut self, cause: String) {
        self.back_off(LONGEST_PAUSE);
        self.complaint = (self.failures > TOLERATED).then_some(cause);
    }

    /// Reports an error that needs an operator.
    pub(super) fn stop(&mut self, reason: String) {
        self.back_off(LONGEST_STOP);
        self.is_stopped = true;
        if self.log_limit.allows() {
            tracing::error!("[{}] {reason}", self.flow.name());
        }
        self.flow.count(|it| it.errors += 1);
        self.watched.status.set_stopped(Some(reason));
    }

    pub(super) fn recover(&mut self, partition: &TopicPartition) {
        (self.failures, self.resume_at, self.complaint) = (0, None, None);
        if std::mem::take(&mut self.is_stopped) {
            tracing::info!("[{}] {partition} is being copied again", self.flow.name());
            self.watched.status.set_stopped(None);
            self.log_limit = LogLimit::default();
        }
    }

    fn back_off(&mut self, longest: Duration) {
        let pause = FIRST_PAUSE.saturating_mul(1 << self.failures.min(16));
        self.failures = self.failures.saturating_add(1);
        self.resume_at = Some(Instant::now() + pause.min(longest));
    }
}
