//! [`Calls`]: the unanswered calls to the object store, their totals, and the log messages about failures.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_tiering::{
    RemoteSegment, StoreError, StoreErrorKind, StoreOutcome, StoreReply, StoreRequest,
};
use ottla_types::{Mono, Saturate, text::Escaped};
use tracing::{info, warn};

use super::{PartitionId, RemoteCounts};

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
    LastChange,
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
            Self::LastChange => "Checks for older metadata",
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
            Self::LastChange => "After a start, remote segments do not expire until one succeeds",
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
    /// Whether the store has answered the last call, but its object is missing or cannot be decoded.
    is_object_fault: bool,
    /// The partitions of the failed calls.
    partitions: BTreeSet<PartitionId>,
}

impl Failure {
    /// Whether a call of this `kind` may be repeated. Otherwise no success could end the failure.
    fn is_current(&self, now: Mono, kind: CallKind, roles: &BTreeMap<PartitionId, bool>) -> bool {
        let mut roles = self.partitions.iter().filter_map(|id| roles.get(id));
        now < self.last + FAILURE_LIFETIME
            && match kind {
                CallKind::Copy => roles.any(|is_leader| *is_leader),
                CallKind::Check => roles.next().is_some(),
                _ => true,
            }
    }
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
            StoreRequest::LastChange(..) => (CallKind::LastChange, None),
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

    /// The number of unanswered calls of followers that are younger than `age`.
    pub(super) fn count_for_followers(&self, now: Mono, age: Duration) -> usize {
        let recent = self
            .unanswered
            .values()
            .filter(|it| now.since(it.since) < age);
        recent
            .filter(|it| matches!(it.kind, CallKind::Indexes | CallKind::Skip))
            .count()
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
        match error {
            None => self.succeeded(kind),
            Some(error) => self.failed(now, kind, segment.as_deref(), error),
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
            CallKind::Check | CallKind::Skip | CallKind::LastChange => return,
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

    fn failed(
        &mut self,
        now: Mono,
        kind: CallKind,
        segment: Option<&RemoteSegment>,
        error: &StoreError,
    ) {
        let message = segment.map_or_else(
            || error.to_string(),
            |it| {
                format!(
                    "segment {} of {}-{}: {error}",
                    it.start_offset, it.topic, it.partition.0
                )
            },
        );
        let warned = self.warnings.get(&kind);
        if warned.is_none_or(|(at, _)| now >= *at + REMINDER) {
            self.warnings.insert(kind, (now, true));
            let (name, consequence) = (kind.name(), kind.consequence());
            warn!(
                "{name} fail in the object store ({}). {consequence}.",
                Escaped(&message)
            );
        }
        let known = self.failures.remove(&kind);
        let known = known.filter(|it| now < it.last + FAILURE_LIFETIME);
        let (since, mut partitions) =
            known.map_or((now, BTreeSet::new()), |it| (it.since, it.partitions));
        partitions.extend(segment.map(|it| (it.topic_id, it.partition)));
        let failure = Failure {
            since,
            last: now,
            message,
            is_object_fault: !matches!(kind, CallKind::Copy | CallKind::Delete)
                && matches!(
                    error.kind(),
                    StoreErrorKind::NotFound | StoreErrorKind::Corrupt
                ),
            partitions,
        };
        self.failures.insert(kind, failure);
    }

    /// The duration and the last error of the failure that has lasted longest, and whether it is the fault of an object.
    /// Failures of the store itself come first. `roles` says for each tiered replica whether it is the leader.
    pub(super) fn failure(
        &self,
        now: Mono,
        roles: &BTreeMap<PartitionId, bool>,
    ) -> Option<(Duration, String, bool)> {
        let failures = self.failures.iter();
        let current = failures.filter(|(kind, it)| it.is_current(now, **kind, roles));
        let (kind, oldest) = current.min_by_key(|(_, it)| (it.is_object_fault, it.since))?;
        let message = format!("{} fail: {}", kind.name(), oldest.message);
        Some((now.since(oldest.since), message, oldest.is_object_fault))
    }

    /// The age of the oldest unanswered call. Uploads do not count, since a large one takes long.
    pub(super) fn oldest(&self, now: Mono) -> Option<Duration> {
        let mut calls = self.unanswered.values();
        let oldest = calls.find(|call| call.kind != CallKind::Copy)?;
        Some(now.since(oldest.since))
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::{PartitionIndex, Uuid};

    use super::*;

    const ID: PartitionId = (Uuid([7; 16]), PartitionIndex(0));

    fn fail(calls: &mut Calls, kind: CallKind, error: StoreErrorKind) {
        let segment = RemoteSegment::new("t".into(), ID.0, ID.1, Uuid([1; 16]));
        calls.failed(Mono(0), kind, Some(&segment), &StoreError::new(error, "x"));
    }

    #[test]
    fn failed_uploads_count_only_while_this_broker_leads() {
        let mut calls = Calls::default();
        fail(&mut calls, CallKind::Copy, StoreErrorKind::Unavailable);
        let roles = [[(ID, true)].into(), [(ID, false)].into(), BTreeMap::new()];
        let counts = roles.map(|it| calls.failure(Mono(0), &it).is_some());
        assert_eq!(counts, [true, false, false]);
    }

    #[test]
    fn a_missing_object_is_told_from_an_outage_and_does_not_hide_one() {
        let (mut calls, roles) = (Calls::default(), [(ID, true)].into());
        fail(&mut calls, CallKind::Check, StoreErrorKind::NotFound);
        assert!(calls.failure(Mono(0), &roles).unwrap().2);
        fail(&mut calls, CallKind::Read, StoreErrorKind::Unavailable);
        assert!(!calls.failure(Mono(0), &roles).unwrap().2);
    }
}
