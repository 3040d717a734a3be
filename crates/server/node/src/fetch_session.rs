//! Incremental fetch sessions: the node keeps the partitions of a consumer or follower between its fetch
//! requests, so that requests and responses have only changes.
//!
//! Responsible for the session cache (creation, eviction, epochs) and for leaving unchanged partitions out of
//! incremental responses. Not responsible for reading logs.
//!
//! I1  each accepted request raises the epoch of its session by one; 1 follows `i32::MAX`
//! I2  there are at most [`FetchSessions::slots`] sessions; none has id 0
//! I3  a partition is in a session at most once
//!
//! Spec: KIP-227 (incremental fetch sessions), KIP-516 (topic ids in fetch).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{
    ErrorCode, Mono, Saturate, Uuid,
    sharded::{Sharded, key_shard},
};
use parking_lot::{Mutex, MutexGuard};

use crate::{admission::TopicKey, support::Counter};

/// A session that was idle for longer than this can be evicted for any other; one that was in use for longer, for a
/// larger one.
const EVICT_IDLE: Duration = Duration::from_secs(120);

/// Epoch of a request that opens a session. The response has session id 0 if the cache is full.
const INITIAL_EPOCH: i32 = 0;
/// Epoch of a request without a session. It closes the session whose id it has.
const FINAL_EPOCH: i32 = -1;

/// How a request names a topic: by id from Fetch v13 on, by name before.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum TopicRef {
    /// Fetch v13 and later.
    Id(Uuid),
    /// Fetch up to v12.
    Name(Arc<str>),
}

impl TopicRef {
    pub(crate) fn key(&self) -> TopicKey<'_> {
        match self {
            Self::Id(id) => TopicKey::Id(*id),
            Self::Name(name) => TopicKey::Name(name),
        }
    }
}

/// One partition of a fetch request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FetchPartition {
    /// The topic.
    pub(crate) topic: TopicRef,
    /// Partition index.
    pub(crate) partition: i32,
    /// First offset to read.
    pub(crate) fetch_offset: i64,
    /// Maximum size of the records of this partition.
    pub(crate) max_bytes: i32,
    /// Leader epoch that the client knows, -1 for none.
    pub(crate) current_leader_epoch: i32,
    /// Leader epoch of the last record in the log of a follower or read by a consumer, -1 for none.
    pub(crate) last_fetched_epoch: i32,
    /// Log start offset of a follower, -1 for consumers.
    pub(crate) log_start_offset: i64,
}

impl FetchPartition {
    /// Whether a follower may have ignored the offsets in the response to `previous`. It does so if it has to truncate
    /// its log, or learns of a new leader epoch first. An idle partition would never send them again.
    const fn has_discarded_response_to(&self, previous: &Self) -> bool {
        let is_follower = self.log_start_offset >= 0;
        is_follower
            && (self.fetch_offset < previous.fetch_offset
                || self.current_leader_epoch != previous.current_leader_epoch)
    }
}

/// The properties of a partition's response that decide whether it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionAnswer {
    /// High watermark in the response.
    pub(crate) high_watermark: i64,
    /// Log start offset in the response.
    pub(crate) log_start_offset: i64,
    /// Whether to send it even if the offsets have not changed: it has records, an error, a diverging epoch
    /// or a preferred replica.
    pub(crate) must_send: bool,
    /// Whether it has records. Then the partition is read last in the next request, so that all partitions
    /// get their turn.
    pub(crate) has_records: bool,
    /// Whether it is an error. Then the next response of the partition is sent too.
    pub(crate) is_error: bool,
}

impl PartitionAnswer {
    const fn offsets(&self) -> (i64, i64) {
        (self.high_watermark, self.log_start_offset)
    }
}

#[derive(Clone, Debug)]
struct SessionPartition {
    partition: FetchPartition,
    sent: Option<(i64, i64)>,
}

/// One session. Partitions are read in the order of their positions, the keys of `partitions`.
#[derive(Debug)]
struct Session {
    id: i32,
    by_id: bool,
    next_epoch: i32,
    partitions: BTreeMap<u64, SessionPartition>,
    positions: BTreeMap<(TopicRef, i32), u64>,
    next_position: u64,
}

impl Session {
    fn new(id: i32, by_id: bool, partitions: &[FetchPartition]) -> Self {
        let mut session = Self {
            id,
            by_id,
            next_epoch: 1,
            partitions: BTreeMap::new(),
            positions: BTreeMap::new(),
            next_position: 0,
        };
        for partition in partitions {
            session.upsert(partition);
        }
        session
    }

    fn upsert(&mut self, partition: &FetchPartition) {
        let key = (partition.topic.clone(), partition.partition);
        if let Some(position) = self.positions.get(&key) {
            if let Some(entry) = self.partitions.get_mut(position) {
                if partition.has_discarded_response_to(&entry.partition) {
                    entry.sent = None;
                }
                entry.partition = partition.clone();
            }
            return;
        }
        let position = self.next_position;
        self.next_position += 1;
        self.positions.insert(key, position);
        self.partitions.insert(
            position,
            SessionPartition {
                partition: partition.clone(),
                sent: None,
            },
        );
    }

    fn forget(&mut self, topic: &TopicRef, partition: i32) {
        if let Some(position) = self.positions.remove(&(topic.clone(), partition)) {
            self.partitions.remove(&position);
        }
    }

    fn advance_epoch(&mut self) {
        self.next_epoch = self.next_epoch.checked_add(1).unwrap_or(1);
    }

    /// Whether `answer` has something that the client was not sent before.
    fn is_changed(&self, topic: &TopicRef, partition: i32, answer: &PartitionAnswer) -> bool {
        let position = self.positions.get(&(topic.clone(), partition));
        let entry = position.and_then(|position| self.partitions.get(position));
        entry.is_none_or(|entry| answer.must_send || entry.sent != Some(answer.offsets()))
    }

    /// Keeps the offsets of `answer` as sent, and returns whether it belongs into the response.
    fn record(
        &mut self,
        topic: &TopicRef,
        partition: i32,
        answer: &PartitionAnswer,
        incremental: bool,
    ) -> bool {
        let key = (topic.clone(), partition);
        let Some(position) = self.positions.get(&key).copied() else {
            return true;
        };
        let Some(entry) = self.partitions.get_mut(&position) else {
            return true;
        };
        let now = answer.offsets();
        let send = !incremental || answer.must_send || entry.sent != Some(now);
        if send {
            entry.sent = (!answer.is_error).then_some(now);
        }
        if answer.has_records
            && let Some(entry) = self.partitions.remove(&position)
        {
            let behind = self.next_position;
            self.next_position += 1;
            self.partitions.insert(behind, entry);
            self.positions.insert(key, behind);
        }
        send
    }
}

/// The partitions to read for a fetch request, and its session.
#[derive(Debug)]
pub(crate) struct FetchPlan {
    /// Partitions to read, in order.
    pub(crate) partitions: Vec<FetchPartition>,
    kind: PlanKind,
}

#[derive(Debug)]
enum PlanKind {
    Sessionless,
    New(Arc<Mutex<Session>>),
    Incremental(Arc<Mutex<Session>>),
}

impl FetchPlan {
    /// Session id for the response, 0 for none.
    #[must_use]
    pub(crate) fn session_id(&self) -> i32 {
        match &self.kind {
            PlanKind::Sessionless => 0,
            PlanKind::New(session) | PlanKind::Incremental(session) => session.lock().id,
        }
    }

    /// Whether the response of an incremental fetch would have any partition. `false` for other fetches.
    /// `answers` are in the order of [`Self::partitions`].
    #[must_use]
    pub(crate) fn has_changes(&self, answers: &[PartitionAnswer]) -> bool {
        let PlanKind::Incremental(session) = &self.kind else {
            return false;
        };
        let session = session.lock();
        let mut answers = self.partitions.iter().zip(answers);
        answers.any(|(asked, answer)| session.is_changed(&asked.topic, asked.partition, answer))
    }

    /// To be called before the response is sent. Returns for each partition whether it belongs into the
    /// response.
    ///
    /// `answers` are in the order of [`Self::partitions`].
    #[must_use]
    pub(crate) fn select(&self, answers: &[PartitionAnswer]) -> Vec<bool> {
        let (session, incremental) = match &self.kind {
            PlanKind::Sessionless => return vec![true; answers.len()],
            PlanKind::New(session) => (session, false),
            PlanKind::Incremental(session) => (session, true),
        };
        let mut session = session.lock();
        self.partitions
            .iter()
            .zip(answers)
            .map(|(asked, answer)| {
                session.record(&asked.topic, asked.partition, answer, incremental)
            })
            .collect()
    }
}

/// The fields of a Fetch request that concern its session.
#[derive(Debug)]
pub(crate) struct SessionRequest<'r> {
    /// Session id of the request, 0 for none.
    pub(crate) session_id: i32,
    /// Session epoch of the request.
    pub(crate) session_epoch: i32,
    /// Whether topics are named by id (Fetch v13 and later).
    pub(crate) by_id: bool,
    /// Whether the request is from a follower. Its session can evict one of a consumer.
    pub(crate) privileged: bool,
    /// Partitions to fetch, or to add or change.
    pub(crate) partitions: &'r [FetchPartition],
    /// Partitions to remove from the session.
    pub(crate) forgotten: &'r [(TopicRef, i32)],
}

#[derive(Debug)]
struct CachedSession {
    session: Arc<Mutex<Session>>,
    privileged: bool,
    created: Mono,
    last_used: Mono,
    size: usize,
}

/// All sessions of a node.
#[derive(Debug)]
pub(crate) struct FetchSessions {
    /// The sessions by id. Only the creation of a session locks several shards: all, in order.
    cached: Sharded<Mutex<BTreeMap<i32, CachedSession>>>,
    /// Maximum number of sessions (`max.incremental.fetch.session.cache.slots`).
    pub(crate) slots: usize,
    pub(crate) evictions: Counter,
}

impl FetchSessions {
    /// An empty cache of at most `slots` sessions.
    #[must_use]
    pub(crate) fn new(slots: usize) -> Self {
        Self {
            cached: Sharded::default(),
            slots,
            evictions: Counter::default(),
        }
    }

    /// Finds or creates the session of a request, and returns the partitions to read.
    ///
    /// `new_id` returns a random positive number, used as the id of a new session. If it is in use, the next free
    /// id is taken.
    ///
    /// # Errors
    /// `FETCH_SESSION_ID_NOT_FOUND`, `INVALID_FETCH_SESSION_EPOCH` and
    /// `FETCH_SESSION_TOPIC_ID_ERROR` as Kafka answers them.
    pub(crate) fn plan(
        &self,
        now: Mono,
        request: &SessionRequest<'_>,
        new_id: impl FnOnce() -> i32,
    ) -> Result<FetchPlan, ErrorCode> {
        let shard = self.cached.of_key(request.session_id.saturate());
        match request.session_epoch {
            FINAL_EPOCH | INITIAL_EPOCH => {
                if request.session_id != 0 {
                    shard.lock().remove(&request.session_id);
                }
                let partitions = request.partitions.to_vec();
                if request.session_epoch == FINAL_EPOCH {
                    return Ok(FetchPlan {
                        partitions,
                        kind: PlanKind::Sessionless,
                    });
                }
                let kind = self
                    .create(now, request, new_id())
                    .map_or(PlanKind::Sessionless, PlanKind::New);
                Ok(FetchPlan { partitions, kind })
            }
            _ => continue_session(shard.lock(), now, request),
        }
    }

    /// Number of sessions and of partitions in them.
    pub(crate) fn usage(&self) -> (usize, usize) {
        let (mut sessions, mut partitions) = (0, 0);
        for shard in self.cached.iter() {
            for entry in shard.lock().values() {
                sessions += 1;
                partitions += entry.size;
            }
        }
        (sessions, partitions)
    }

    fn create(
        &self,
        now: Mono,
        request: &SessionRequest<'_>,
        new_id: i32,
    ) -> Option<Arc<Mutex<Session>>> {
        let size = request.partitions.len();
        let shard_of = |id: i32| key_shard(id.saturate());
        let mut shards: Vec<_> = self.cached.iter().map(Mutex::lock).collect();
        if shards.iter().map(|it| it.len()).sum::<usize>() >= self.slots {
            let cached = shards.iter().flat_map(|it| it.iter());
            let victim = evictable(cached, now, request.privileged, size)?;
            shards[shard_of(victim)].remove(&victim);
            self.evictions.add(1);
        }
        let mut id = new_id.max(1);
        while shards[shard_of(id)].contains_key(&id) {
            id = id.checked_add(1).unwrap_or(1);
        }
        let session = Arc::new(Mutex::new(Session::new(
            id,
            request.by_id,
            request.partitions,
        )));
        let entry = CachedSession {
            session: Arc::clone(&session),
            privileged: request.privileged,
            created: now,
            last_used: now,
            size,
        };
        shards[shard_of(id)].insert(id, entry);
        Some(session)
    }
}

fn continue_session(
    mut cached: MutexGuard<'_, BTreeMap<i32, CachedSession>>,
    now: Mono,
    request: &SessionRequest<'_>,
) -> Result<FetchPlan, ErrorCode> {
    let entry = cached
        .get_mut(&request.session_id)
        .ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
    let shared = Arc::clone(&entry.session);
    let mut session = shared.lock();
    if session.next_epoch != request.session_epoch {
        return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
    }
    if session.by_id != request.by_id {
        return Err(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
    }
    for partition in request.partitions {
        session.upsert(partition);
    }
    for (topic, partition) in request.forgotten {
        session.forget(topic, *partition);
    }
    entry.last_used = now;
    entry.size = session.partitions.len();
    if session.partitions.is_empty() {
        drop(session);
        cached.remove(&request.session_id);
        return Ok(FetchPlan {
            partitions: Vec::new(),
            kind: PlanKind::Sessionless,
        });
    }
    // The copy takes time in proportion to the session's size, so other sessions must not wait for it.
    drop(cached);
    session.advance_epoch();
    let partitions = session
        .partitions
        .values()
        .map(|entry| entry.partition.clone())
        .collect();
    drop(session);
    Ok(FetchPlan {
        partitions,
        kind: PlanKind::Incremental(shared),
    })
}

/// The session to evict for a new one: the least recently used one if it was idle for long; otherwise the
/// smallest one of a consumer if there is any, else of a follower. `None` if that one takes precedence over
/// the new session. A young session gives way only if it is a consumer's and the new one a follower's, so that
/// clients do not evict each other in turn.
fn evictable<'c>(
    cached: impl Iterator<Item = (&'c i32, &'c CachedSession)> + Clone,
    now: Mono,
    privileged: bool,
    size: usize,
) -> Option<i32> {
    let (oldest, entry) = cached.clone().min_by_key(|(_, entry)| entry.last_used)?;
    if now.since(entry.last_used) > EVICT_IDLE {
        return Some(*oldest);
    }
    let is_old = |entry: &CachedSession| entry.last_used.since(entry.created) > EVICT_IDLE;
    let (id, weakest) = cached
        .filter(|(_, entry)| is_old(entry) || privileged && !entry.privileged)
        .min_by_key(|(_, entry)| (entry.privileged, entry.size))?;
    let better = (privileged && !weakest.privileged)
        || (privileged == weakest.privileged && size > weakest.size);
    better.then_some(*id)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(index: i32) -> FetchPartition {
        FetchPartition {
            topic: TopicRef::Name("t".into()),
            partition: index,
            fetch_offset: 0,
            max_bytes: 1,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            log_start_offset: -1,
        }
    }

    fn request(id: i32, epoch: i32, partitions: &[FetchPartition]) -> SessionRequest<'_> {
        SessionRequest {
            session_id: id,
            session_epoch: epoch,
            by_id: false,
            privileged: false,
            partitions,
            forgotten: &[],
        }
    }

    fn quiet(high_watermark: i64) -> PartitionAnswer {
        PartitionAnswer {
            high_watermark,
            log_start_offset: 0,
            must_send: false,
            has_records: false,
            is_error: false,
        }
    }

    #[test]
    fn an_incremental_answer_holds_only_what_changed() {
        let sessions = FetchSessions::new(2);
        let asked = [partition(0), partition(1)];
        let plan = sessions
            .plan(Mono(0), &request(0, 0, &asked), || 7)
            .unwrap();
        assert_eq!(plan.session_id(), 7);
        assert_eq!(plan.select(&[quiet(1), quiet(1)]), [true, true]);

        let plan = sessions.plan(Mono(0), &request(7, 1, &[]), || 8).unwrap();
        assert!(matches!(plan.kind, PlanKind::Incremental(_)));
        assert_eq!(plan.select(&[quiet(1), quiet(2)]), [false, true]);
    }

    #[test]
    fn a_follower_gets_the_offsets_again_after_a_truncation_or_a_new_epoch() {
        let at = |fetch_offset, current_leader_epoch| FetchPartition {
            fetch_offset,
            current_leader_epoch,
            log_start_offset: 0,
            ..partition(0)
        };
        let sessions = FetchSessions::new(1);
        let steps = [
            (at(8, 0), true),
            (at(9, 0), false),
            (at(5, 0), true),
            (at(5, 0), false),
            (at(5, 1), true),
        ];
        for (epoch, (asked, is_sent)) in (0..).zip(steps) {
            let plan = sessions.plan(Mono(0), &request(7, epoch, &[asked]), || 7);
            assert_eq!(plan.unwrap().select(&[quiet(5)]), [is_sent], "{epoch}");
        }
    }

    #[test]
    fn a_partition_with_records_is_read_last_the_next_time() {
        let sessions = FetchSessions::new(2);
        let asked = [partition(0), partition(1)];
        let plan = sessions
            .plan(Mono(0), &request(0, 0, &asked), || 7)
            .unwrap();
        let full = PartitionAnswer {
            must_send: true,
            has_records: true,
            ..quiet(1)
        };
        assert_eq!(plan.select(&[full, quiet(1)]), [true, true]);
        let plan = sessions.plan(Mono(0), &request(7, 1, &[]), || 8).unwrap();
        let order: Vec<_> = plan
            .partitions
            .iter()
            .map(|asked| asked.partition)
            .collect();
        assert_eq!(order, [1, 0]);
    }

    #[test]
    fn wrong_ids_and_epochs_are_refused() {
        let sessions = FetchSessions::new(2);
        let asked = [partition(0)];
        let error =
            |request: &SessionRequest<'_>| sessions.plan(Mono(0), request, || 9).unwrap_err();
        assert_eq!(
            error(&request(5, 1, &asked)),
            ErrorCode::FETCH_SESSION_ID_NOT_FOUND
        );
        let plan = sessions
            .plan(Mono(0), &request(0, 0, &asked), || 7)
            .unwrap();
        assert_eq!(
            error(&request(7, 2, &asked)),
            ErrorCode::INVALID_FETCH_SESSION_EPOCH
        );
        let by_id = SessionRequest {
            by_id: true,
            ..request(7, 1, &asked)
        };
        assert_eq!(error(&by_id), ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
        drop(plan);
    }

    /// Asks for the session `id` with `size` partitions. Returns whether it was created.
    fn open(sessions: &FetchSessions, now: Mono, id: i32, size: i32, privileged: bool) -> bool {
        let asked: Vec<_> = (0..size).map(partition).collect();
        let request = SessionRequest {
            privileged,
            ..request(0, 0, &asked)
        };
        sessions.plan(now, &request, || id).unwrap().session_id() == id
    }

    #[test]
    fn a_full_cache_evicts_by_age_size_and_privilege() {
        let sessions = FetchSessions::new(1);
        assert!(open(&sessions, Mono(0), 7, 2, false));
        assert!(!open(&sessions, Mono(0), 8, 3, false), "too young");
        let later = Mono(1) + EVICT_IDLE;
        sessions.plan(later, &request(7, 1, &[]), || 8).unwrap();
        assert!(!open(&sessions, later, 8, 1, false), "smaller");
        assert!(open(&sessions, later, 8, 3, false));
        assert!(open(&sessions, later, 9, 2, true), "a follower");
        assert!(!open(&sessions, later, 10, 5, true), "too young");
        assert!(
            open(&sessions, later + EVICT_IDLE * 2, 10, 1, false),
            "idle"
        );
        assert_eq!(sessions.usage(), (1, 1));
    }

    #[test]
    fn a_full_request_closes_the_session_that_it_names() {
        for (epoch, left) in [(INITIAL_EPOCH, (1, 1)), (FINAL_EPOCH, (0, 0))] {
            let sessions = FetchSessions::new(5);
            assert!(open(&sessions, Mono(0), 7, 2, true));
            sessions
                .plan(Mono(0), &request(7, epoch, &[partition(0)]), || 8)
                .unwrap();
            assert_eq!(sessions.usage(), left);
        }
    }
}
