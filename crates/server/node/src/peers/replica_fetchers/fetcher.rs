//! One replica fetcher: a fetch session with one leader.
//!
//! Spec: KIP-227 (sessions), KIP-516 (topic ids), KIP-595 (diverging epochs), KIP-903 (broker epochs).

mod responses;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{Address, OutgoingRequest};
use ottla_protocol::messages::{
    FetchRequest,
    fetch_request::{FetchPartition, FetchTopic, ForgottenTopic, ReplicaState},
};
use ottla_replication::FetchPosition;
use ottla_types::{LeaderEpoch, Mono, Offset, PartitionIndex, Saturate as _, TopicId};

use super::{
    FetchSettings, Id,
    gap_check::GapCheck,
    restarts::Outcome,
    stalls::{Cause, Stalls},
    start_check,
};
use crate::{
    node::Node,
    partitions::{Output, Partition},
};

/// The `max_wait_ms` of the first requests that lack a partition because of its sync.
const FIRST_WAIT_DURING_SYNC_MS: i32 = 5;

/// A partition whose sync takes this long counts as failing.
const SYNC_PATIENCE: Duration = Duration::from_secs(2);
/// The `max_wait_ms` while a new log start offset is being stored. DeleteRecords waits for its report.
const WAIT_DURING_CHECKPOINT_MS: i32 = 50;

/// Pause after the first error of a partition. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(20);

/// A partition with a longer pause than this does not interrupt the fetch of the others.
const MAX_INTERRUPTING_PAUSE: Duration = Duration::from_millis(200);

/// A leader that has records to send answers within this time.
const RESPONSE_DELAY: Duration = Duration::from_millis(10);

/// A leader whose disks work reads and sends the records of a response within this time.
const READ_PATIENCE: Duration = Duration::from_secs(1);

/// First version of Fetch with the broker epoch of the follower.
const WITH_REPLICA_STATE: i16 = 15;

/// A partition that is fetched from the leader.
#[derive(Debug)]
struct SessionPartition {
    partition: Arc<Partition>,
    /// Leader epoch in the last request for this partition; `None` while it is not in the fetch session.
    requested_epoch: Option<LeaderEpoch>,
    requested_offset: Offset,
    /// The log start offset that the last request has reported.
    reported_start: Offset,
    /// The leader epoch in which the log start offset needs no further [check](start_check).
    start_checked_in: LeaderEpoch,
    gap_check: GapCheck,
    /// Earliest time of the next request, and the pause after the last error.
    not_before: Mono,
    pause: Duration,
    /// The time of the first request that skipped this partition because of its running sync.
    skipped_since: Option<Mono>,
    /// The time at which the leader first sent batches whose epochs fall.
    doubted_since: Option<Mono>,
}

impl SessionPartition {
    /// Whether the next request should wait for the sync of this partition. A sync delays only one request.
    fn delays_request(&self) -> bool {
        self.skipped_since.is_none() && self.partition.waits_for_sync()
    }

    /// The position for a request that is sent now, and the limit of that request's `max_wait_ms`.
    ///
    /// Producers wait until a later request reports the end of a sync, so the leader has to respond soon. The limit grows
    /// with the age of the sync, so that a hanging disk causes few requests.
    fn next_fetch(&mut self, now: Mono) -> (Option<FetchPosition>, i32) {
        // In this order, since the sync may end between the two calls.
        let is_syncing = self.partition.waits_for_sync();
        let position = self.partition.next_fetch();
        if position.is_some() || !is_syncing {
            self.skipped_since = None;
            return (position, i32::MAX);
        }
        let age_ms: u64 = now
            .since(*self.skipped_since.get_or_insert(now))
            .as_millis()
            .saturate();
        (None, FIRST_WAIT_DURING_SYNC_MS.max((age_ms / 8).saturate()))
    }

    /// Notes that a request is sent for `next`, and returns the position to send.
    fn request(&mut self, node: &Node, mut next: FetchPosition) -> FetchPosition {
        if let Some(question) = self.gap_check.question(next) {
            next = question;
        } else if self.start_checked_in != next.leader_epoch {
            match start_check::question(node, &self.partition, next) {
                Some(question) => next = question,
                // This fetch may put the follower into the ISR, so a later check would come too late.
                None => self.start_checked_in = next.leader_epoch,
            }
        }
        (self.requested_epoch, self.requested_offset) = (Some(next.leader_epoch), next.offset);
        self.reported_start = next.log_start;
        next
    }
}

/// The fetch session with a leader, and its partitions.
#[derive(Debug, Default)]
pub(super) struct Fetcher {
    members: BTreeMap<Id, SessionPartition>,
    /// Id of the last session, 0 if there is none.
    session_id: i32,
    /// 0 if the next request starts a new session. The leader then closes the one with `session_id`.
    session_epoch: i32,
    /// Whether the leader has responded without a session, because its cache is full.
    is_sessionless: bool,
    /// Partitions that the next request must contain, since they are new or their fetch offset has changed.
    to_include: BTreeSet<Id>,
    /// Partitions that the next request removes from the session.
    forgotten: BTreeSet<Id>,
    /// Where the unanswered Fetch request was sent to, if there is one.
    sent_to: Option<Address>,
    /// When that request was sent, and from when on a partition that it lacks can be fetched, if there is one.
    sent_at: Mono,
    others_from: Option<Mono>,
    /// When a leader whose disks work would have answered that request.
    overdue_at: Mono,
    /// Whether the connection was closed to fetch these partitions sooner.
    is_interrupted: bool,
    /// When the partitions were last checked for a request.
    checked_at: Mono,
    /// Until when the next request waits for partitions that are being synced.
    syncing_until: Option<Mono>,
    not_before: Mono,
    /// Bytes fetched for throttled partitions since the last [`Self::take_throttled_bytes`].
    throttled_bytes: u64,
    /// Partitions whose fetch offset the leader has only in the object store.
    moved: Vec<Arc<Partition>>,
    /// Partitions for which the leader has sent a damaged batch, with the fetch offset.
    damaged: Vec<(Id, Offset)>,
    pub(super) stalls: Stalls,
}

impl Fetcher {
    pub(super) fn add(&mut self, id: Id, partition: Arc<Partition>) {
        let member = SessionPartition {
            partition,
            requested_epoch: None,
            requested_offset: Offset::NONE,
            reported_start: Offset::NONE,
            start_checked_in: LeaderEpoch::NONE,
            gap_check: GapCheck::default(),
            not_before: Mono(0),
            pause: Duration::ZERO,
            skipped_since: None,
            doubted_since: None,
        };
        self.members.insert(id, member);
        self.to_include.insert(id);
        self.others_from = Some(Mono(0));
    }

    /// The address whose connection must be closed, so that partitions are fetched soon that the unanswered request
    /// lacks: the leader has no records for those in it, and delays its response by up to
    /// `replica.fetch.wait.max.ms`.
    pub(super) fn interrupt(&mut self, now: Mono) -> Option<Address> {
        let is_due = self.interrupt_at().is_some_and(|at| at <= now);
        let address = self.sent_to.clone().filter(|_| is_due)?;
        self.is_interrupted = true;
        Some(address)
    }

    /// Whether the current request opens a session. Such a request does not wait for records and is not
    /// interrupted: without the id in its response, the session could never be closed.
    const fn opens_session(&self) -> bool {
        self.session_epoch == 0 && !self.is_sessionless
    }

    fn interrupt_at(&self) -> Option<Mono> {
        let is_kept = self.sent_to.is_some() && !self.is_interrupted && !self.opens_session();
        let others_from = self.others_from.filter(|_| is_kept)?;
        Some(others_from.max(self.sent_at + RESPONSE_DELAY))
    }

    pub(super) fn remove(&mut self, id: Id) {
        if let Some(member) = self.members.remove(&id)
            && member.requested_epoch.is_some()
        {
            self.forgotten.insert(id);
            // The leader may have given the partition up because its disk hangs, with the unanswered request waiting for it.
            self.others_from = Some(
                self.others_from
                    .map_or(self.overdue_at, |at| at.min(self.overdue_at)),
            );
        }
        self.to_include.remove(&id);
    }

    pub(super) fn partition(&self, id: Id) -> Option<&Arc<Partition>> {
        self.members.get(&id).map(|member| &member.partition)
    }

    /// Whether it has no partitions, no unanswered request, and no session to close.
    pub(super) fn is_idle(&self) -> bool {
        self.members.is_empty() && self.sent_to.is_none() && self.session_id == 0
    }

    /// Includes a partition in the next request, since its fetch offset has changed.
    pub(super) fn include(&mut self, id: Id) {
        if self.members.contains_key(&id) {
            self.to_include.insert(id);
        }
    }

    /// Fetches a partition again after a pause, which grows up to `replica.fetch.backoff.ms`. The first is short:
    /// a new leader often learns of its election a moment after its followers.
    pub(super) fn try_later(&mut self, id: Id, now: Mono, settings: &FetchSettings) {
        if let Some(member) = self.members.get_mut(&id) {
            let longest = settings.backoff.max(FIRST_PAUSE);
            member.pause = (member.pause * 2).clamp(FIRST_PAUSE, longest);
            member.not_before = now + member.pause;
            self.to_include.insert(id);
        }
    }

    /// Leaves a partition out of the requests until `until`, or until [`Self::release`].
    pub(super) fn hold(&mut self, id: Id, until: Mono) {
        if let Some(member) = self.members.get_mut(&id) {
            member.not_before = until;
            self.to_include.insert(id);
        }
    }

    /// Fetches a held partition again after a pause, which grows only while its restarts fail.
    pub(super) fn release(
        &mut self,
        id: Id,
        now: Mono,
        outcome: Outcome,
        settings: &FetchSettings,
    ) {
        if let (Some(member), Ok(())) = (self.members.get_mut(&id), &outcome) {
            // In a long pause, the leader may delete the next segment too, again and again.
            member.pause = Duration::ZERO;
        }
        self.try_later(id, now, settings);
        self.others_from = Some(now + FIRST_PAUSE);
        if let (Some(member), Err(reason)) = (self.members.get(&id), outcome) {
            self.stalls
                .failed(now, &member.partition, &Cause::Restart(reason));
        }
    }

    pub(super) fn take_damaged(&mut self) -> Vec<(Id, Offset)> {
        std::mem::take(&mut self.damaged)
    }

    pub(super) fn take_moved(&mut self) -> Vec<Arc<Partition>> {
        std::mem::take(&mut self.moved)
    }

    /// The request for the leader's log start and end has failed. The partition is fetched again, and finds out
    /// anew whether it is out of range.
    pub(super) fn bounds_unknown(&mut self, id: Id, now: Mono, settings: &FetchSettings) {
        if let Some(partition) = self.partition(id) {
            partition.bounds_unknown();
        }
        self.try_later(id, now, settings);
    }

    /// The request has failed. Starts a new session after `pause`.
    pub(super) fn fail(&mut self, now: Mono, pause: Duration, cause: &Cause) {
        if !self.is_interrupted {
            for member in self.members.values() {
                self.stalls.failed(now, &member.partition, cause);
            }
        }
        self.sent_to = None;
        self.not_before = if self.is_interrupted {
            Mono(0)
        } else {
            now + pause
        };
        self.is_interrupted = false;
        self.begin_session();
    }

    fn begin_session(&mut self) {
        self.session_epoch = 0;
        self.forgotten.clear();
        for (id, member) in &mut self.members {
            member.requested_epoch = None;
            self.to_include.insert(*id);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if self.sent_to.is_some() || self.members.is_empty() {
            return self.interrupt_at();
        }
        // Only the partitions in `to_include` wait for a time. None is requested before the whole fetcher may
        // send.
        let earliest = self.not_before.max(self.syncing_until.unwrap_or_default());
        let waiting = self.to_include.iter().filter_map(|id| self.members.get(id));
        let times = waiting.flat_map(|it| {
            [
                Some(it.not_before),
                it.skipped_since.map(|at| at + SYNC_PATIENCE),
            ]
        });
        let refused = times.flatten().map(|at| at.max(earliest));
        let all = refused.chain([self.not_before]).chain(self.syncing_until);
        all.filter(|at| *at > self.checked_at).min()
    }

    /// Whether the next request may be sent now.
    pub(super) fn may_send(&mut self, now: Mono) -> bool {
        if self.sent_to.is_some() || self.members.is_empty() || now < self.not_before {
            return false;
        }
        if let Some(until) = self.syncing_until {
            let mut to_include = self.to_include.iter().filter_map(|id| self.members.get(id));
            if now < until && to_include.any(SessionPartition::delays_request) {
                return false;
            }
            self.syncing_until = None;
        }
        true
    }

    /// Leaves the throttled partitions out of the requests until `until`.
    pub(super) fn pause_throttled(&mut self, until: Mono) {
        for (id, member) in &mut self.members {
            if member.partition.is_throttled_follower() {
                member.not_before = member.not_before.max(until);
                self.to_include.insert(*id);
            }
        }
    }

    pub(super) const fn take_throttled_bytes(&mut self) -> u64 {
        std::mem::replace(&mut self.throttled_bytes, 0)
    }

    /// The changed positions for a request that is sent now, and its `max_wait_ms`.
    fn take_positions(
        &mut self,
        node: &Node,
        now: Mono,
        settings: &FetchSettings,
        out: &mut Vec<Output>,
    ) -> (BTreeMap<Id, FetchPosition>, i32) {
        self.checked_at = now;
        let mut positions = BTreeMap::new();
        let mut waiting = BTreeSet::new();
        let mut max_wait_ms = settings.max_wait_ms;
        self.others_from = None;
        for id in std::mem::take(&mut self.to_include) {
            let Some(member) = self.members.get_mut(&id) else {
                continue;
            };
            if member.partition.store_start(out) {
                max_wait_ms = max_wait_ms.min(WAIT_DURING_CHECKPOINT_MS);
                waiting.insert(id);
            }
            let was_skipped = member.skipped_since.is_some();
            let (next, wait_limit_ms) = member.next_fetch(now);
            match member.skipped_since {
                // Whatever has made the sync necessary need not have ordered it.
                Some(_) if !was_skipped && !member.partition.is_syncing() => {
                    member.partition.ask_sync(out)
                }
                Some(since) if now.since(since) >= SYNC_PATIENCE => {
                    self.stalls.failed(now, &member.partition, &Cause::Unsynced)
                }
                _ => {}
            }
            max_wait_ms = max_wait_ms.min(wait_limit_ms);
            let is_ready = next.is_some();
            match next.filter(|_| member.not_before <= now) {
                Some(position) => {
                    self.forgotten.remove(&id);
                    positions.insert(id, member.request(node, position));
                }
                None => {
                    if member.requested_epoch.take().is_some() {
                        self.forgotten.insert(id);
                    }
                    // After several errors, the leader's response is soon enough.
                    if is_ready && (FIRST_PAUSE..MAX_INTERRUPTING_PAUSE).contains(&member.pause) {
                        let others_from = self.others_from.unwrap_or(member.not_before);
                        self.others_from = Some(others_from.min(member.not_before));
                    }
                    waiting.insert(id);
                }
            }
        }
        self.to_include = waiting;
        (positions, max_wait_ms)
    }

    /// The next Fetch request, for `leader`. `None` while no partition can be fetched.
    pub(super) fn request(
        &mut self,
        node: &Node,
        (now, leader): (Mono, &Address),
        settings: &FetchSettings,
        out: &mut Vec<Output>,
    ) -> Option<OutgoingRequest> {
        let (positions, max_wait_ms) = self.take_positions(node, now, settings, out);
        let has_any = self
            .members
            .values()
            .any(|member| member.requested_epoch.is_some());
        if !has_any {
            // The session would be empty. The next request starts a new one.
            self.session_epoch = 0;
            self.forgotten.clear();
            return None;
        }
        let forgotten = std::mem::take(&mut self.forgotten);
        let forgotten = if self.session_epoch == 0 {
            Vec::new()
        } else {
            by_topic(forgotten.into_iter().map(|id| (id, ())), |index, ()| {
                index.0
            })
        };
        let topics = by_topic(positions.into_iter(), |index, position| {
            partition_of(index, &position, settings.partition_max_bytes)
        });
        let (session_id, session_epoch) = (self.session_id, self.session_epoch);
        let max_wait_ms = if self.opens_session() { 0 } else { max_wait_ms };
        let (settings, broker_epoch) = (settings.clone(), node.broker_epoch());
        self.sent_to = Some(leader.clone());
        self.sent_at = now;
        self.overdue_at = now + Duration::from_millis(max_wait_ms.saturate()) + READ_PATIENCE;
        Some(OutgoingRequest::by_version(move |version| {
            let mut request = FetchRequest {
                max_wait_ms,
                min_bytes: settings.min_bytes,
                max_bytes: settings.max_bytes,
                session_id,
                session_epoch,
                topics: topics
                    .iter()
                    .map(|(topic_id, partitions)| FetchTopic {
                        topic_id: *topic_id,
                        partitions: partitions.clone(),
                        ..FetchTopic::default()
                    })
                    .collect(),
                forgotten_topics_data: forgotten
                    .iter()
                    .map(|(topic_id, partitions)| ForgottenTopic {
                        topic_id: *topic_id,
                        partitions: partitions.clone(),
                        ..ForgottenTopic::default()
                    })
                    .collect(),
                ..FetchRequest::default()
            };
            if version < WITH_REPLICA_STATE {
                request.replica_id = settings.local.0;
            } else {
                request.replica_state = ReplicaState {
                    replica_id: settings.local.0,
                    replica_epoch: broker_epoch.0,
                    ..ReplicaState::default()
                };
            }
            request
        }))
    }
}

fn partition_of(
    index: PartitionIndex,
    position: &FetchPosition,
    max_bytes: i32,
) -> FetchPartition<'static> {
    FetchPartition {
        partition: index.0,
        current_leader_epoch: position.leader_epoch.0,
        fetch_offset: position.offset.0,
        last_fetched_epoch: position.last_fetched_epoch.0,
        log_start_offset: position.log_start.0,
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    }
}

fn by_topic<T, P>(
    partitions: impl Iterator<Item = (Id, T)>,
    item: impl Fn(PartitionIndex, T) -> P,
) -> Vec<(TopicId, Vec<P>)> {
    let mut topics: BTreeMap<TopicId, Vec<P>> = BTreeMap::new();
    for ((topic, index), it) in partitions {
        topics.entry(topic).or_default().push(item(index, it));
    }
    topics.into_iter().collect()
}
