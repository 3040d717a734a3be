//! [`Calls`]: the unanswered calls to the object store, their totals, and the log messages about failures.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_tiering::{RemoteSegment, StoreOutcome, StoreReply, StoreRequest};
use ottla_types::{Mono, Saturate, text::Escaped};
use tracing::{info, warn};

use super::RemoteCounts;

/// Shortest time between two warnings about one kind of call.
const REMINDER: Duration = Duration::from_secs(60);
/// The time after which a failure that was not repeated is no longer reported.
const FAILURE_LIFETIME: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CallKind {
    Copy,
    Check,
    Delete,
    Indexes,
    /// A check of a segment that a new follower wants to skip.
    Skip,
    Read,
}

impl CallKind {
    const fn name(self) -> &'static str {
        match self {
            Self::Copy => "Uploads",
            Self::Check => "Checks of uploaded segments",
            Self::Delete => "Deletions",
            Self::Indexes => "Downloads for new followers",
            Self::Skip => "Checks for new followers",
            Self::Read => "Reads",
        }
    }

    const fn consequence(self) -> &'static str {
        match self {
            Self::Copy => "Local segments stay until they are uploaded, so the disk fills",
            Self::Check => {
                "Local segments stay until this broker finds them in the store, so the disk fills. All brokers \
                 need the same store and keys"
            }
            Self::Delete => "The objects stay until a later attempt succeeds",
            Self::Indexes => "The followers stay out of the ISR",
            Self::Skip => "The followers copy all that their leaders have on disk",
            Self::Read => "Consumers of old records retry",
        }
    }
}

#[derive(Debug)]
struct Call {
    kind: CallKind,
    segment: Option<Arc<RemoteSegment>>,
    since: Mono,
}

/// Consecutive failures of one kind of call.
#[derive(Debug)]
struct Failure {
    since: Mono,
    last: Mono,
    message: String,
}

#[derive(Debug, Default)]
pub(super) struct Calls {
    last_id: u64,
    /// By id, and so oldest first.
    unanswered: BTreeMap<u64, Call>,
    failures: BTreeMap<CallKind, Failure>,
    /// The time of the last warning, and whether the end of that failure is still to be logged.
    warnings: BTreeMap<CallKind, (Mono, bool)>,
    pub(super) copy_throttle_time: Duration,
    pub(super) counts: BTreeMap<Arc<str>, RemoteCounts>,
}

impl Calls {
    pub(super) fn begin(&mut self, now: Mono, request: &StoreRequest) -> u64 {
        let (kind, segment) = match request {
            StoreRequest::Copy(segment, ..) => (CallKind::Copy, Some(segment)),
            StoreRequest::Check(segment) => (CallKind::Check, Some(segment)),
            StoreRequest::Delete(segment) => (CallKind::Delete, Some(segment)),
            StoreRequest::Indexes(segment) => (CallKind::Indexes, Some(segment)),
            StoreRequest::Fetch(query) => (CallKind::Read, Some(&query.segment)),
            StoreRequest::Search(query) => (CallKind::Read, query.segments.first().map(|it| &it.0)),
            _ => (CallKind::Read, None),
        };
        self.begin_as(now, kind, segment)
    }

    pub(super) fn begin_as(
        &mut self,
        now: Mono,
        kind: CallKind,
        segment: Option<&Arc<RemoteSegment>>,
    ) -> u64 {
        self.last_id += 1;
        let call = Call {
            kind,
            segment: segment.cloned(),
            since: now,
        };
        self.unanswered.insert(self.last_id, call);
        self.last_id
    }

    /// Counts a reply, and returns the kind of its call.
    pub(super) fn end(&mut self, now: Mono, reply: &StoreReply) -> Option<CallKind> {
        let Call { kind, segment, .. } = self.unanswered.remove(&reply.id)?;
        if let Some(segment) = &segment {
            self.count(kind, segment, reply);
        }
        let error = match &reply.result {
            // The read has returned the valid batches beside the damage.
            Ok(StoreOutcome::Fetched(fetched)) => fetched.damage.as_ref(),
            result => result.as_ref().err(),
        };
        match (error, segment) {
            (None, _) => self.succeeded(kind),
            (Some(error), None) => self.failed(now, kind, error.to_string()),
            (Some(error), Some(segment)) => {
                let (offset, topic, index) =
                    (segment.start_offset, &segment.topic, segment.partition.0);
                self.failed(
                    now,
                    kind,
                    format!("segment {offset} of {topic}-{index}: {error}"),
                );
            }
        }
        Some(kind)
    }

    fn count(&mut self, kind: CallKind, segment: &RemoteSegment, reply: &StoreReply) {
        let counts = self.counts.entry(Arc::clone(&segment.topic)).or_default();
        match &reply.result {
            Ok(StoreOutcome::Copied(_)) => counts.copy_bytes += segment.size,
            Ok(StoreOutcome::Fetched(fetched)) => {
                let bytes: u64 = fetched.records.len().saturate();
                counts.fetch_bytes += bytes;
            }
            _ => {}
        }
        let (requests, errors) = match kind {
            CallKind::Copy => (&mut counts.copy_requests, &mut counts.copy_errors),
            CallKind::Delete => (&mut counts.delete_requests, &mut counts.delete_errors),
            CallKind::Indexes => (&mut counts.restart_requests, &mut counts.restart_errors),
            CallKind::Read => (&mut counts.fetch_requests, &mut counts.fetch_errors),
            CallKind::Check | CallKind::Skip => return,
        };
        *requests += 1;
        *errors += u64::from(reply.result.is_err());
    }

    fn succeeded(&mut self, kind: CallKind) {
        self.failures.remove(&kind);
        if let Some((_, is_open)) = self.warnings.get_mut(&kind)
            && std::mem::take(is_open)
        {
            info!("{} succeed in the object store again.", kind.name());
        }
    }

    fn failed(&mut self, now: Mono, kind: CallKind, message: String) {
        let warned = self.warnings.get(&kind);
        if warned.is_none_or(|(at, _)| now >= *at + REMINDER) {
            self.warnings.insert(kind, (now, true));
            let (name, consequence) = (kind.name(), kind.consequence());
            warn!(
                "{name} fail in the object store ({}). {consequence}.",
                Escaped(&message)
            );
        }
        let known = self.failures.get(&kind);
        let since = known.filter(|it| now < it.last + FAILURE_LIFETIME);
        let failure = Failure {
            since: since.map_or(now, |it| it.since),
            last: now,
            message,
        };
        self.failures.insert(kind, failure);
    }

    /// The duration and the last error of the failure that has lasted longest.
    pub(super) fn failure(&self, now: Mono) -> Option<(Duration, String)> {
        let failures = self.failures.iter();
        let current = failures.filter(|(_, it)| now < it.last + FAILURE_LIFETIME);
        let (kind, oldest) = current.min_by_key(|(_, it)| it.since)?;
        let message = format!("{} fail: {}", kind.name(), oldest.message);
        Some((now.since(oldest.since), message))
    }

    /// The age of the oldest unanswered call. Uploads do not count, since a large one takes long.
    pub(super) fn oldest(&self, now: Mono) -> Option<Duration> {
        let mut calls = self.unanswered.values();
        let oldest = calls.find(|call| call.kind != CallKind::Copy)?;
        Some(now.since(oldest.since))
    }
}
