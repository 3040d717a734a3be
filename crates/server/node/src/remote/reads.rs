//! [`Reads`]: the remote reads and searches of clients, from their start until their results are dropped.
//!
//! A read does not belong to a request. It goes on when the request is answered or times out, and the client's next
//! request finds its result. Requests for the same offset share it.
//!
//! D1  running reads and kept results take at most `MEMORY` bytes, plus the excess of oversized first batches
//! D2  at most `remote.log.reader.threads` reads run, and `remote.log.reader.max.pending.tasks` wait
//! D3  with a quota, a read of records starts only while the unfinished ones ask for less than one second's bytes

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use bytes::Bytes;
use ottla_config::{RemoteQuota, TieringConfig};
use ottla_replication::broker::Throttle;
use ottla_tiering::{StoreErrorKind, StoreOutcome, StoreReply, StoreRequest};
use ottla_types::{LeaderEpoch, Mono, Offset, RequestToken, Saturate};

use super::{PartitionId, RemoteLogs, TieringStatus};
use crate::partitions::Output;

const MEMORY: usize = 64 << 20;
/// The least memory that a read counts for, which limits their number.
const MIN_CHARGE: usize = 32 << 10;
/// Most requests that are woken when a read ends. Others find its result at their deadline.
const MAX_WAITERS: usize = 1024;
/// The time for which a result is kept.
const LIFETIME: Duration = Duration::from_secs(30);
/// The time for which a result that no client has taken is safe from eviction.
const GRACE: Duration = Duration::from_secs(2);
/// The time for which a failure answers further requests.
const FAILURE_LIFETIME: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Uncommitted,
    Committed,
    Search,
    LargestTimestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) partition: PartitionId,
    /// The replica's history, and so the result, can differ in another epoch.
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) purpose: Purpose,
    /// The first offset, or the timestamp of a search.
    pub(super) position: i64,
}

#[derive(Debug)]
pub(super) enum State {
    Running(BTreeSet<RequestToken>),
    Done(StoreOutcome),
    Failed(StoreErrorKind),
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) state: State,
    /// The offset up to which the read examines remote segments. The local log must have the rest.
    pub(super) examined_to: Offset,
    /// Whether a client has taken the whole result.
    pub(super) is_used: bool,
    charge: usize,
    ended_at: Mono,
}

impl Entry {
    fn is_expired(&self, now: Mono) -> bool {
        match self.state {
            State::Running(_) => false,
            State::Done(_) => now >= self.ended_at + LIFETIME,
            State::Failed(_) => now >= self.ended_at + FAILURE_LIFETIME,
        }
    }

    fn is_evictable(&self, now: Mono) -> bool {
        !matches!(self.state, State::Running(_)) && (self.is_used || now >= self.ended_at + GRACE)
    }
}

#[derive(Debug)]
pub(super) struct Reads {
    entries: BTreeMap<Key, Entry>,
    /// The sum of the entries' charges.
    charged: usize,
    /// The part of `charged` for unfinished reads of records, which the throttle has not seen yet.
    unfinished: usize,
    queue: VecDeque<(Key, StoreRequest)>,
    /// The running reads, by the id of their call.
    running: BTreeMap<u64, Key>,
    /// Requests whose reads were not admitted. The end of any read wakes them.
    blocked: BTreeSet<RequestToken>,
    throttle: Throttle,
    throttled_until: Mono,
    throttle_time: Duration,
    expired_fetches: u64,
    expired_searches: u64,
}

/// A throttle with the window of a quota.
pub(crate) fn throttle_of(quota: &RemoteQuota) -> Throttle {
    Throttle::new(quota.samples.saturate(), quota.sample_length)
}

fn add_waiter(waiters: &mut BTreeSet<RequestToken>, waiter: Option<RequestToken>) {
    if waiters.len() < MAX_WAITERS {
        waiters.extend(waiter);
    }
}

impl Reads {
    pub(super) fn new(config: &TieringConfig) -> Self {
        Self {
            entries: BTreeMap::new(),
            charged: 0,
            unfinished: 0,
            queue: VecDeque::new(),
            running: BTreeMap::new(),
            blocked: BTreeSet::new(),
            throttle: throttle_of(&config.fetch_quota),
            throttled_until: Mono(0),
            throttle_time: Duration::ZERO,
            expired_fetches: 0,
            expired_searches: 0,
        }
    }

    /// The entry with this key, or else finished records that contain its offset. A running read wakes `waiter`.
    pub(super) fn find(
        &mut self,
        now: Mono,
        key: Key,
        waiter: Option<RequestToken>,
    ) -> Option<(Key, &mut Entry)> {
        let first = Key {
            position: i64::MIN,
            ..key
        };
        let (found, entry) = self.entries.range_mut(first..=key).next_back()?;
        let contains = matches!(&entry.state, State::Done(StoreOutcome::Fetched(fetched))
            if key.position < fetched.next_offset.0);
        if entry.is_expired(now) || *found != key && !contains {
            return None;
        }
        if let State::Running(waiters) = &mut entry.state {
            add_waiter(waiters, waiter);
        }
        Some((*found, entry))
    }

    /// Drops a result. A read that another request has started under the same key goes on.
    pub(super) fn discard(&mut self, key: Key) {
        let is_result = |_: &Key, entry: &mut Entry| !matches!(entry.state, State::Running(_));
        if let Some((_, entry)) = self.entries.extract_if(key..=key, is_result).next() {
            self.charged -= entry.charge;
        }
    }

    pub(super) fn expire(&mut self, now: Mono) {
        self.remove_where(|entry| entry.is_expired(now));
    }

    fn remove_where(&mut self, is_unwanted: impl Fn(&Entry) -> bool) {
        let removed = self.entries.extract_if(.., |_, entry| is_unwanted(entry));
        self.charged -= removed.map(|(_, entry)| entry.charge).sum::<usize>();
    }

    /// Whether the quota holds back reads of records.
    fn is_throttled(&mut self, now: Mono, quota: &RemoteQuota) -> bool {
        let rate = quota.bytes_per_second;
        let Some(until) = rate.and_then(|rate| self.throttle.exceeded_until(now, rate)) else {
            return false;
        };
        self.throttle_time += until.since(self.throttled_until.max(now));
        self.throttled_until = self.throttled_until.max(until);
        true
    }

    /// Whether a read of `charge` bytes may start now. Evicts results to create room.
    fn admit(&mut self, now: Mono, key: Key, charge: usize, config: &TieringConfig) -> bool {
        let rate = config.fetch_quota.bytes_per_second;
        let may_exceed_quota = key.purpose != Purpose::Search
            && rate.is_some_and(|rate| self.unfinished >= rate.max(1).saturate());
        if may_exceed_quota || self.queue.len() >= config.max_pending_reads {
            return false;
        }
        if self.charged + charge > MEMORY {
            self.remove_where(|entry| entry.is_evictable(now));
        }
        self.charged + charge <= MEMORY
    }

    pub(super) fn describe(&self, status: &mut TieringStatus) {
        status.pending_reads = self.queue.len();
        status.expired_fetches = self.expired_fetches;
        status.expired_searches = self.expired_searches;
        status.fetch_throttle_time = self.throttle_time;
    }
}

impl RemoteLogs {
    /// Starts a read, unless a limit or the quota forbids it. `waiter` is woken when it should look again.
    pub(super) fn start_read(
        &self,
        now: Mono,
        (key, examined_to): (Key, Offset),
        request: StoreRequest,
        waiter: Option<RequestToken>,
    ) {
        let config = self.context.config();
        let mut reads = self.reads.lock();
        if let Some(State::Running(waiters)) = reads.entries.get_mut(&key).map(|it| &mut it.state) {
            add_waiter(waiters, waiter);
            return;
        }
        reads.discard(key);
        let charge = match &request {
            StoreRequest::Fetch(_) if reads.is_throttled(now, &config.tiering().fetch_quota) => {
                return;
            }
            StoreRequest::Fetch(query) => query.max_bytes.max(MIN_CHARGE),
            _ => MIN_CHARGE,
        };
        if !reads.admit(now, key, charge, config.tiering()) {
            add_waiter(&mut reads.blocked, waiter);
            return;
        }
        let entry = Entry {
            state: State::Running(waiter.into_iter().collect()),
            examined_to,
            is_used: false,
            charge,
            ended_at: now,
        };
        reads.charged += charge;
        if key.purpose != Purpose::Search {
            reads.unfinished += charge;
        }
        reads.entries.insert(key, entry);
        reads.queue.push_back((key, request));
        self.run_queued(now, &mut reads);
    }

    fn run_queued(&self, now: Mono, reads: &mut Reads) {
        let limit = self.context.config().tiering().max_reads;
        while reads.running.len() < limit
            && let Some((key, request)) = reads.queue.pop_front()
        {
            reads.running.insert(self.submit(now, request), key);
        }
    }

    pub(super) fn read_finished(&self, now: Mono, mut reply: StoreReply, out: &mut Vec<Output>) {
        let mut bytes = 0;
        if let Ok(StoreOutcome::Fetched(fetched)) = &mut reply.result {
            // A slice would keep a whole chunk of the store's cache in memory (D1).
            fetched.records = Bytes::copy_from_slice(&fetched.records);
            bytes = fetched.records.len();
        }
        let has_quota = self.context.config().tiering().fetch_quota.bytes_per_second;
        let reads = &mut *self.reads.lock();
        if has_quota.is_some() {
            reads.throttle.passed(now, bytes.saturate());
        }
        let key = reads.running.remove(&reply.id);
        if let Some(key) = key
            && let Some(entry) = reads.entries.get_mut(&key)
        {
            if key.purpose != Purpose::Search {
                reads.unfinished -= entry.charge;
            }
            // `Calls` has logged the error.
            let state = reply
                .result
                .map_or_else(|error| State::Failed(error.kind()), State::Done);
            if let State::Running(waiters) = std::mem::replace(&mut entry.state, state) {
                out.extend(waiters.into_iter().map(Output::Wake));
            }
            reads.charged = reads.charged - entry.charge + bytes.max(MIN_CHARGE);
            (entry.charge, entry.ended_at) = (bytes.max(MIN_CHARGE), now);
        }
        let blocked = std::mem::take(&mut reads.blocked);
        out.extend(blocked.into_iter().map(Output::Wake));
        self.run_queued(now, reads);
    }

    /// Counts a Fetch request whose deadline has passed during a remote read.
    pub(crate) fn fetch_expired(&self) {
        self.reads.lock().expired_fetches += 1;
    }

    /// Counts a ListOffsets request whose deadline has passed during a remote search.
    pub(crate) fn search_expired(&self) {
        self.reads.lock().expired_searches += 1;
    }
}
