//! [`Cache`]: the data keys of packs and, for a restore, chunks that were read.
//!
//! A restore reads each chunk twice: for its plan, and for the copy. The first [`KEPT_BYTES`] stay for good, since they would
//! otherwise be evicted before their second use. Adjacent chunks of the loaded topics form an extent, which is read with one
//! request. An extent has no bytes of other topics.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use ottla_objects::Cipher;
use tokio::sync::OnceCell;

use crate::{
    pack::{PackId, Slot},
    state::{Chunk, State},
};

const KEPT_BYTES: u64 = 32 << 20;
/// The size of the latest further reads that are held.
const RECENT_BYTES: u64 = 64 << 20;
/// The size up to which an extent grows.
const EXTENT_BYTES: u64 = 512 << 10;
const MAX_CIPHERS: usize = 1024;

/// A value that only the first of several concurrent readers fetches.
type Shared<T> = Arc<OnceCell<T>>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Extent(PackId, u64, u64),
    Chunk(String),
}

#[derive(Default)]
struct Contents {
    ciphers: BTreeMap<PackId, Shared<Cipher>>,
    /// The end of each extent, by its start.
    extents: BTreeMap<(PackId, u64), u64>,
    bytes: BTreeMap<Key, Shared<Bytes>>,
    kept_bytes: u64,
    recent: VecDeque<(Key, u64)>,
    recent_bytes: u64,
}

/// The default holds only data keys.
#[derive(Default)]
pub(crate) struct Cache {
    holds_chunks: bool,
    contents: Mutex<Contents>,
}

impl fmt::Debug for Cache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cache").finish_non_exhaustive()
    }
}

impl Cache {
    pub(super) fn of_chunks() -> Self {
        Self {
            holds_chunks: true,
            ..Self::default()
        }
    }

    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn cipher(&self, pack: PackId) -> Shared<Cipher> {
        Arc::clone(self.lock().cipher(pack))
    }

    pub(super) fn add_cipher(&self, pack: PackId, cipher: Cipher) {
        *self.lock().cipher(pack) = Arc::new(cipher.into());
    }

    /// Forms the extents of the chunks that a restore of `state` reads.
    pub(super) fn add_extents(&self, state: &State) {
        if !self.holds_chunks {
            return;
        }
        let sets = state
            .topics
            .iter()
            .flat_map(|it| &it.partitions)
            .flat_map(|it| &it.set);
        let mut slots =
            BTreeSet::from_iter(sets.flat_map(|it| &it.chunks).filter_map(|it| it.slot));
        let mut contents = self.lock();
        slots.retain(|it| it.length > 0 && contents.extent(*it).is_none());
        let mut slots = slots.into_iter().peekable();
        while let Some(first) = slots.next() {
            let mut end = first.end();
            while let Some(next) = slots.next_if(|it| {
                (it.pack, it.position) == (first.pack, end)
                    && it.end() - first.position <= EXTENT_BYTES
            }) {
                end = next.end();
            }
            contents.extents.insert((first.pack, first.position), end);
        }
    }

    /// The extent that includes `slot`, and its stored bytes.
    pub(super) fn extent(&self, slot: Slot) -> Option<(Range<u64>, Shared<Bytes>)> {
        let mut contents = self.lock();
        let Range { start, end } = contents.extent(slot)?;
        Some((
            start..end,
            contents.bytes(Key::Extent(slot.pack, start, end), end - start),
        ))
    }

    /// The batches of a chunk that has its own object.
    pub(super) fn chunk(&self, chunk: &Chunk) -> Shared<Bytes> {
        if !self.holds_chunks {
            return Shared::default();
        }
        self.lock()
            .bytes(Key::Chunk(chunk.name.clone()), chunk.size)
    }
}

impl Contents {
    fn cipher(&mut self, pack: PackId) -> &mut Shared<Cipher> {
        if self.ciphers.len() >= MAX_CIPHERS {
            self.ciphers.clear();
        }
        self.ciphers.entry(pack).or_default()
    }

    fn extent(&self, slot: Slot) -> Option<Range<u64>> {
        let (&(pack, start), &end) = self
            .extents
            .range(..=(slot.pack, slot.position))
            .next_back()?;
        (pack == slot.pack && slot.end() <= end).then_some(start..end)
    }

    fn bytes(&mut self, key: Key, size: u64) -> Shared<Bytes> {
        if let Some(known) = self.bytes.get(&key) {
            return Arc::clone(known);
        }
        if size > RECENT_BYTES {
            return Shared::default();
        }
        if self.kept_bytes + size <= KEPT_BYTES {
            self.kept_bytes += size;
        } else {
            self.recent_bytes += size;
            while self.recent_bytes > RECENT_BYTES
                && let Some((oldest, size)) = self.recent.pop_front()
            {
                self.bytes.remove(&oldest);
                self.recent_bytes -= size;
            }
            self.recent.push_back((key.clone(), size));
        }
        Arc::clone(self.bytes.entry(key).or_default())
    }
}
