//! [`Cache`]: the downloaded parts of segments, and the downloads in flight, within one memory budget.
//!
//! Responsible for sharing downloads, admitting them and evicting their results. Not responsible for choosing what to
//! download.
//!
//! I1  cached + reserved <= capacity, except while a single download that is larger than the capacity runs alone
//! I2  a download runs in its own task, so it finishes when its readers give up
//! I3  an error reaches the readers that wait for it, and is not kept
//! I4  a read-ahead never waits for memory, and never starts while a reader waits for it

use std::{
    any::Any, collections::BTreeMap, marker::PhantomData, ops::Range, pin::pin, sync::Arc,
    time::Duration,
};

use ottla_tiering::RemoteSegment;
use ottla_types::{PartitionIndex, TopicId, Uuid};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::error::{StoreResult, unavailable};

/// The memory of an entry apart from its value.
const ENTRY_BYTES: u64 = 512;
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(60);

/// The counters of the cache for cold reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CacheStatistics {
    /// Reads of a manifest, of indexes or of a block that found it cached or being downloaded.
    pub hits: u64,
    /// Such reads that started a download.
    pub misses: u64,
    /// The memory in use, including downloads in flight.
    pub bytes: u64,
    /// The limit of `bytes`.
    pub capacity: u64,
}

/// The identity of a segment. A restored topic can reuse the id of an upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SegmentKey(TopicId, PartitionIndex, Uuid);

impl SegmentKey {
    pub(super) const fn of(segment: &RemoteSegment) -> Self {
        Self(segment.topic_id, segment.partition, segment.id)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Manifest,
    Indexes,
    /// The start and the end of a range of the segment file.
    Block(u64, u64),
}

pub(super) type Key = (SegmentKey, Part);
type Value = Arc<dyn Any + Send + Sync>;
type Outcome = Option<StoreResult<Value>>;

/// A way to get a value, which the cache uses if it lacks the value.
pub(super) struct Download<F> {
    pub(super) key: Key,
    /// The memory that the download needs while it runs.
    pub(super) bytes: u64,
    /// Gives the value and the memory that it keeps.
    pub(super) run: F,
}

/// A cached value, or the result of a download in flight.
pub(super) struct Pending<T>(Source, PhantomData<fn() -> T>);

enum Source {
    Cached(Value),
    Download(watch::Receiver<Outcome>),
}

impl<T: Send + Sync + 'static> Pending<T> {
    pub(super) async fn wait(self) -> StoreResult<Arc<T>> {
        let value = match self.0 {
            Source::Cached(value) => value,
            Source::Download(mut receiver) => {
                let outcome = receiver
                    .wait_for(Option::is_some)
                    .await
                    .ok()
                    .and_then(|it| it.clone());
                outcome.ok_or_else(|| unavailable("The download was cancelled"))??
            }
        };
        value
            .downcast()
            .map_err(|_| unavailable("The cache has a value of another type"))
    }
}

/// The result of [`Cache::read_ahead`].
pub(super) enum Ahead<T> {
    Cached(Arc<T>),
    /// Another caller has started the download.
    Running,
    Started(Pending<T>),
    NoMemory,
}

enum Entry {
    Loading {
        ticket: u64,
        receiver: watch::Receiver<Outcome>,
    },
    Ready {
        value: Value,
        bytes: u64,
        used: u64,
        is_spent: bool,
    },
}

#[derive(Default)]
struct State {
    entries: BTreeMap<Key, Entry>,
    /// The ready entries that a reader is expected to need, by the tick of their last use.
    wanted: BTreeMap<u64, Key>,
    /// The blocks that a reader has passed, likewise.
    spent: BTreeMap<u64, Key>,
    spent_bytes: u64,
    cached: u64,
    reserved: u64,
    /// The downloads that wait for memory.
    waiting: usize,
    tick: u64,
    hits: u64,
    misses: u64,
}

pub(super) struct Cache {
    pub(super) capacity: u64,
    state: Mutex<State>,
    /// Admits waiting downloads in order, so that small ones cannot starve a large one.
    queue: tokio::sync::Mutex<()>,
    released: Notify,
}

impl Cache {
    pub(super) fn new(capacity: u64) -> Self {
        Self {
            capacity,
            state: Mutex::default(),
            queue: tokio::sync::Mutex::new(()),
            released: Notify::new(),
        }
    }

    pub(super) fn statistics(&self) -> CacheStatistics {
        let state = self.state.lock();
        CacheStatistics {
            hits: state.hits,
            misses: state.misses,
            bytes: state.cached + state.reserved,
            capacity: self.capacity,
        }
    }

    /// Gets a value for a reader.
    pub(super) fn read<T, F>(self: &Arc<Self>, download: Download<F>) -> Pending<T>
    where
        T: Send + Sync + 'static,
        F: Future<Output = StoreResult<(T, u64)>> + Send + 'static,
    {
        let mut state = self.state.lock();
        let source = match state.entries.get(&download.key) {
            Some(Entry::Loading { receiver, .. }) => Source::Download(receiver.clone()),
            Some(Entry::Ready { value, .. }) => Source::Cached(Arc::clone(value)),
            None => {
                state.misses += 1;
                let is_admitted =
                    state.waiting == 0 && state.reserve(download.bytes, self.capacity);
                state.waiting += usize::from(!is_admitted);
                return self.start(state, download, is_admitted);
            }
        };
        state.hits += 1;
        state.touch(download.key, false);
        Pending(source, PhantomData)
    }

    /// Starts a download that no reader needs yet, if memory allows.
    pub(super) fn read_ahead<T, F>(self: &Arc<Self>, download: Download<F>) -> Ahead<T>
    where
        T: Send + Sync + 'static,
        F: Future<Output = StoreResult<(T, u64)>> + Send + 'static,
    {
        let mut state = self.state.lock();
        match state.entries.get(&download.key) {
            Some(Entry::Loading { .. }) => Ahead::Running,
            Some(Entry::Ready { value, .. }) => {
                let value = Arc::clone(value).downcast();
                state.touch(download.key, false);
                value.map_or(Ahead::Running, Ahead::Cached)
            }
            None => {
                let has_room =
                    state.waiting == 0 && state.reserved + download.bytes <= self.capacity / 2;
                if has_room && state.reserve(download.bytes, self.capacity) {
                    Ahead::Started(self.start(state, download, true))
                } else {
                    Ahead::NoMemory
                }
            }
        }
    }

    /// The cached or loading block that holds the start of `wanted`, or else the part of `wanted` before the next one.
    pub(super) fn block_at(&self, segment: SegmentKey, wanted: Range<u64>) -> Range<u64> {
        let state = self.state.lock();
        let block = |(key, _): (&Key, &Entry)| match *key {
            (it, Part::Block(start, end)) if it == segment => Some(start..end),
            _ => None,
        };
        let place = (segment, Part::Block(wanted.start, u64::MAX));
        let before = state.entries.range(..place).next_back().and_then(block);
        before
            .filter(|it| it.end > wanted.start)
            .unwrap_or_else(|| {
                let after = state.entries.range(place..).next().and_then(block);
                wanted.start..after.map_or(wanted.end, |it| it.start.min(wanted.end))
            })
    }

    /// Notes that a reader has passed the end of a block, which makes the block an early victim.
    pub(super) fn mark_spent(&self, key: Key) {
        self.state.lock().touch(key, true);
    }

    /// Drops the values of a segment, and the results of its downloads in flight.
    pub(super) fn forget(&self, segment: SegmentKey) {
        let mut state = self.state.lock();
        let all = (segment, Part::Manifest)..=(segment, Part::Block(u64::MAX, u64::MAX));
        for key in state
            .entries
            .range(all)
            .map(|(key, _)| *key)
            .collect::<Vec<_>>()
        {
            state.remove(&key);
        }
    }

    fn start<T, F>(
        self: &Arc<Self>,
        mut state: parking_lot::MutexGuard<'_, State>,
        download: Download<F>,
        is_admitted: bool,
    ) -> Pending<T>
    where
        T: Send + Sync + 'static,
        F: Future<Output = StoreResult<(T, u64)>> + Send + 'static,
    {
        let Download { key, bytes, run } = download;
        let (sender, receiver) = watch::channel(None);
        let ticket = state.next_tick();
        state.entries.insert(
            key,
            Entry::Loading {
                ticket,
                receiver: receiver.clone(),
            },
        );
        // A runtime that is shutting down drops the task at once, and the claim then takes the lock.
        drop(state);
        let cache = Arc::clone(self);
        let mut claim = Claim {
            cache,
            key,
            ticket,
            bytes,
            is_admitted,
            value: None,
        };
        tokio::spawn(async move {
            let result = match claim.admit().await {
                Ok(()) => run
                    .await
                    .map(|(value, bytes)| (Arc::new(value) as Value, bytes)),
                Err(error) => Err(error),
            };
            match &result {
                Ok(value) => claim.value = Some(value.clone()),
                Err(error) => tracing::debug!("A download failed: {error}"),
            }
            drop(claim);
            sender.send_replace(Some(result.map(|(value, _)| value)));
        });
        Pending(Source::Download(receiver), PhantomData)
    }
}

/// The entry and the memory of a download in flight. Dropping it releases both, and caches the value if there is one.
struct Claim {
    cache: Arc<Cache>,
    key: Key,
    ticket: u64,
    bytes: u64,
    is_admitted: bool,
    value: Option<(Value, u64)>,
}

impl Claim {
    async fn admit(&mut self) -> StoreResult<()> {
        if self.is_admitted {
            return Ok(());
        }
        let cache = &self.cache;
        let admission = async {
            let _turn = cache.queue.lock().await;
            loop {
                let released = pin!(cache.released.notified());
                {
                    let mut state = cache.state.lock();
                    if state.reserve(self.bytes, cache.capacity) {
                        state.waiting -= 1;
                        return;
                    }
                }
                released.await;
            }
        };
        tokio::time::timeout(ADMISSION_TIMEOUT, admission)
            .await
            .map_err(|_| {
                unavailable("Other downloads have filled ottla.tiering.cache.bytes for 60 seconds")
            })?;
        self.is_admitted = true;
        Ok(())
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut state = self.cache.state.lock();
        if self.is_admitted {
            state.reserved -= self.bytes;
        } else {
            state.waiting -= 1;
        }
        if matches!(state.entries.get(&self.key), Some(Entry::Loading { ticket, .. }) if *ticket == self.ticket)
        {
            state.entries.remove(&self.key);
            if let Some((value, bytes)) = self.value.take() {
                state.insert(self.key, value, bytes + ENTRY_BYTES, self.cache.capacity);
            }
        }
        drop(state);
        self.cache.released.notify_waiters();
    }
}

impl State {
    const fn next_tick(&mut self) -> u64 {
        self.tick += 1;
        self.tick
    }

    fn reserve(&mut self, bytes: u64, capacity: u64) -> bool {
        if self.reserved > 0 && self.reserved + bytes > capacity {
            return false;
        }
        self.reserved += bytes;
        self.evict(0, capacity);
        true
    }

    /// Evicts until `bytes` more fit, or nothing is cached.
    ///
    /// Spent blocks go first, so that a fast reader does not evict the read-ahead of a slow one. They keep a quarter of
    /// the capacity, since the next fetch often begins in one, and other consumers may follow closely.
    fn evict(&mut self, bytes: u64, capacity: u64) {
        while self.cached + self.reserved + bytes > capacity {
            let (spent, wanted) = (self.spent.values().next(), self.wanted.values().next());
            let victim = if self.spent_bytes > capacity / 4 {
                spent
            } else {
                wanted.or(spent)
            };
            let Some(&key) = victim else { break };
            self.remove(&key);
        }
    }

    fn insert(&mut self, key: Key, value: Value, bytes: u64, capacity: u64) {
        if self.reserved + bytes <= capacity {
            self.evict(bytes, capacity);
            self.link(key, value, bytes, false);
        }
    }

    fn touch(&mut self, key: Key, is_spent: bool) {
        if matches!(self.entries.get(&key), Some(Entry::Ready { .. }))
            && let Some((value, bytes)) = self.remove(&key)
        {
            self.link(key, value, bytes, is_spent);
        }
    }

    fn link(&mut self, key: Key, value: Value, bytes: u64, is_spent: bool) {
        let used = self.next_tick();
        self.cached += bytes;
        if is_spent {
            self.spent_bytes += bytes;
            self.spent.insert(used, key);
        } else {
            self.wanted.insert(used, key);
        }
        self.entries.insert(
            key,
            Entry::Ready {
                value,
                bytes,
                used,
                is_spent,
            },
        );
    }

    /// Removes any entry, and returns the value and the size of a ready one.
    fn remove(&mut self, key: &Key) -> Option<(Value, u64)> {
        let Entry::Ready {
            value,
            bytes,
            used,
            is_spent,
        } = self.entries.remove(key)?
        else {
            return None;
        };
        self.cached -= bytes;
        if is_spent {
            self.spent_bytes -= bytes;
            self.spent.remove(&used);
        } else {
            self.wanted.remove(&used);
        }
        Some((value, bytes))
    }
}
