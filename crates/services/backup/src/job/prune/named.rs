//! [`Named`]: the objects that the kept states name.
//!
//! A state names what its successor names, and what the root of that successor lists as dropped. So only a state without a
//! kept successor is loaded, once. Memory is linear in the number of objects in the bucket.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::{TopicId, Uuid};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{HOUR_MS, RECENT_MS, commit::Base};
use crate::{
    Context, Error,
    archive::{Archive, CONCURRENT_REQUESTS, Index, Object, Stamp, is_unreadable},
    manifest::{Folder, ObjectHash, PartName, Place, Root},
    pack::PackId,
    state::State,
};

/// The longest time between the start of a round and the writing of its last chunk.
const MAX_ROUND_MS: i64 = HOUR_MS;
/// The most roots that one round reads.
const MAX_ROOTS: usize = 500;
/// The number of parts after which a pass loads no further state.
const MAX_PARTS: usize = 5000;

// Roots store these hashes, so they are part of the format.

fn pack_hash(pack: PackId) -> u64 {
    xxh3_64_with_seed(&pack.time.to_be_bytes(), pack.number.into())
}

fn part_hash(name: PartName) -> u64 {
    xxh3_64_with_seed(&name.digest.0, name.time.cast_unsigned())
}

fn chunk_hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes())
}

fn segment_hash(id: Uuid) -> u64 {
    xxh3_64(&id.0)
}

/// The objects that have the records of `state`, and its `parts`.
pub(super) fn objects_of(
    state: &State,
    parts: impl Iterator<Item = Place>,
) -> BTreeSet<ObjectHash> {
    let mut all = BTreeSet::from_iter(parts.map(|(folder, name)| {
        name.slot.map_or_else(
            || (folder, part_hash(name)),
            |it| (None, pack_hash(it.pack)),
        )
    }));
    for topic in &state.topics {
        let folder = Some(topic.id);
        all.extend(topic.chunks().map(|chunk| {
            chunk.slot.map_or_else(
                || (folder, chunk_hash(&chunk.name)),
                |it| (None, pack_hash(it.pack)),
            )
        }));
        let segments = topic.partitions.iter().flat_map(|it| &it.segments);
        all.extend(segments.map(|it| (folder, segment_hash(it.segment.id))));
    }
    all
}

/// The times of the first and the last state that names something. All states between them name it too, unless two jobs ran
/// at once; it then only stays longer.
#[derive(Clone, Copy, Debug)]
struct Span(i64, i64);

fn widen<K: Ord>(spans: &mut BTreeMap<K, Span>, key: K, time: i64) {
    let span = spans.entry(key).or_insert(Span(time, time));
    *span = Span(span.0.min(time), span.1.max(time));
}

#[derive(Debug)]
pub(super) struct KnownRoot {
    stamp: Stamp,
    nonce: Uuid,
    /// The time and the nonce of [`Root::predecessor`].
    predecessor: Option<(i64, Uuid)>,
    /// Whether [`Named::objects`] has all its objects.
    is_loaded: bool,
    /// The value of [`Root::running_ms`]; `None` unless the root is readable and of version 2 or later.
    pub(super) running_ms: Option<i64>,
    pub(super) error: Option<StoreError>,
}

#[derive(Debug, Default)]
pub(super) struct Named {
    pub(super) roots: BTreeMap<i64, KnownRoot>,
    /// The objects of the loaded states, and those that roots list as dropped.
    objects: BTreeMap<ObjectHash, Span>,
    /// The topics whose parts are unreadable in loaded states.
    unreadable: BTreeMap<TopicId, Span>,
    /// The topics of all states, and whether they have their records.
    topics: BTreeMap<(TopicId, bool), Span>,
    /// The topics of states of version 1.
    v1_topics: BTreeMap<TopicId, Span>,
    pins: BTreeSet<i64>,
    /// The states that marks name as the last good one.
    last_good: BTreeMap<i64, Span>,
    /// An unreadable part that has not been reported yet.
    damage: Option<StoreError>,
}

/// The objects that must stay.
#[derive(Debug, Default)]
pub(super) struct Live {
    /// Whether no state is left to load.
    pub(super) is_complete: bool,
    /// The hashes of the named objects.
    data: BTreeSet<u64>,
    /// The times of the states in which each topic is unreadable; under `None`, those of unread states (P4).
    unknown: BTreeMap<Folder, Span>,
    /// The time of the first state of version 1 that has each topic. It needs all segments that existed then.
    v1_topics: BTreeMap<TopicId, i64>,
}

impl Named {
    /// The states that roots have pinned, and the last one with each topic.
    pub(super) fn pinned(&self) -> BTreeSet<i64> {
        let last = self.topics.values().map(|it| it.1);
        last.chain(self.pins.iter().chain(self.last_good.keys()).copied())
            .collect()
    }

    pub(super) fn take_problem(&mut self, archive: &Archive) -> Option<Error> {
        if let Some(error) = self.damage.take() {
            return Some(
                archive.failure(&error, format!("An earlier backup lacks a topic: {error}")),
            );
        }
        let error = self.roots.values().find_map(|it| it.error.as_ref())?;
        Some(archive.failure(error, format!(
            "An earlier backup is unreadable, and keeps the objects that it may name: {error}. If it is damaged, remove it \
             with `ottla backup erase`."
        )))
    }

    /// Brings the roots up to date with `index`. Returns false if some are left for the next round.
    pub(super) async fn read_roots(
        &mut self,
        archive: &Archive,
        index: &Index,
    ) -> Result<bool, Error> {
        self.roots
            .retain(|time, it| index.states.get(time) == Some(&it.stamp));
        let new = Vec::from_iter(
            index
                .states
                .iter()
                .filter(|it| !self.roots.contains_key(it.0)),
        );
        let is_refused = |it: &StoreError| it.reason() == StoreCause::Refused;
        let refused = self
            .roots
            .iter()
            .filter(|it| it.1.error.as_ref().is_some_and(is_refused));
        let refused = Vec::from_iter(refused.filter_map(|it| index.states.get_key_value(it.0)));
        let reads = stream::iter(new.iter().chain(&refused).take(MAX_ROOTS));
        let reads =
            reads.map(|(time, stamp)| async { (**time, **stamp, archive.root(**time).await) });
        let mut reads = reads.buffered(CONCURRENT_REQUESTS);
        let mut is_complete = new.len() <= MAX_ROOTS;
        while let Some((time, stamp, result)) = reads.next().await {
            let mut known = KnownRoot {
                stamp,
                nonce: Uuid::default(),
                predecessor: None,
                is_loaded: false,
                running_ms: None,
                error: None,
            };
            match result {
                Ok(root) => {
                    self.add_root(&root);
                    (known.nonce, known.is_loaded) = (root.nonce, root.whole.is_some());
                    known.running_ms = root.whole.is_none().then_some(root.running_ms);
                    known.predecessor = root.predecessor.map(|it| (it.time, it.nonce));
                }
                // Another job has pruned it, and may have written a successor that the listing lacks.
                Err(error) if error.reason() == StoreCause::Missing => {
                    is_complete = false;
                    continue;
                }
                Err(error) if is_unreadable(&error) => known.error = Some(error),
                Err(error) => return Err(error).context_at(archive, "read an earlier backup"),
            }
            self.roots.insert(time, known);
        }
        Ok(is_complete)
    }

    fn add_root(&mut self, root: &Root) {
        self.pins.extend(&root.pins);
        for time in root.marks.iter().filter_map(|it| it.last_good) {
            widen(&mut self.last_good, time, root.time);
        }
        if let Some(previous) = &root.predecessor {
            self.add_objects(previous.dropped.iter().copied(), previous.time);
        }
        for topic in &root.topics {
            widen(&mut self.topics, (topic.id, topic.has_records), root.time);
        }
        if let Some(state) = &root.whole {
            for topic in &state.topics {
                widen(&mut self.v1_topics, topic.id, root.time);
            }
            self.add_objects(objects_of(state, root.parts()), root.time);
        }
    }

    fn add_objects(&mut self, objects: impl IntoIterator<Item = ObjectHash>, time: i64) {
        for object in objects {
            widen(&mut self.objects, object, time);
        }
    }

    /// Forgets what only deleted states have named, and what was erased.
    fn forget(&mut self, index: &Index) {
        let erased = index.erased_topics();
        let is_kept = |folder: Folder, span: &Span| {
            let last = index.states.range(span.0..=span.1).next_back();
            last.map(|it| it.0) > folder.and_then(|it| erased.get(&it))
        };
        self.objects
            .retain(|(folder, _), span| is_kept(*folder, span));
        self.unreadable.retain(|id, span| is_kept(Some(*id), span));
        self.topics.retain(|(id, _), span| is_kept(Some(*id), span));
        self.v1_topics.retain(|id, span| is_kept(Some(*id), span));
        self.last_good.retain(|_, span| is_kept(None, span));
        self.pins.retain(|it| index.states.contains_key(it));
    }

    /// Loads the next states that have no kept successor. All roots of `index` must have been read.
    pub(super) async fn live(
        &mut self,
        archive: &Archive,
        index: &Index,
        base: Option<&Base>,
    ) -> Result<Live, Error> {
        self.forget(index);
        let mut live = Live::default();
        let mut covered = BTreeSet::from_iter(self.roots.values().filter_map(|it| it.predecessor));
        if let Some(Base {
            root,
            objects: Some(objects),
            ..
        }) = base
        {
            covered.insert((root.time, root.nonce));
            live.data.extend(objects.iter().map(|it| it.1));
        }
        let unread = self.roots.iter().filter(|(time, it)| {
            it.error.is_none() && !it.is_loaded && !covered.contains(&(**time, it.nonce))
        });
        let mut parts = 0;
        for time in Vec::from_iter(unread.rev().map(|it| *it.0)) {
            let loaded = if parts < MAX_PARTS {
                Box::pin(self.load(archive, index, time))
                    .await
                    .context_at(archive, "read an earlier backup")?
            } else {
                None
            };
            match loaded {
                Some(count) => parts += count,
                None => widen(&mut live.unknown, None, time),
            }
        }
        live.is_complete = live.unknown.is_empty();
        live.data.extend(self.objects.keys().map(|it| it.1));
        live.unknown
            .extend(self.unreadable.iter().map(|(id, span)| (Some(*id), *span)));
        for (id, span) in &self.v1_topics {
            let first = index.states.range(span.0..).next();
            live.v1_topics.extend(first.map(|it| (*id, *it.0)));
        }
        for (time, root) in &self.roots {
            match root.error.as_ref().map(StoreError::reason) {
                None => {}
                Some(StoreCause::UnknownVersion) => widen(&mut live.unknown, None, i64::MAX),
                Some(_) => widen(&mut live.unknown, None, *time),
            }
        }
        Ok(live)
    }

    /// Adds the objects of a state, and returns the number of its parts; `None` if its root has become unreadable.
    async fn load(
        &mut self,
        archive: &Archive,
        index: &Index,
        time: i64,
    ) -> Result<Option<usize>, StoreError> {
        let root = match archive.root(time).await {
            Err(error) if is_unreadable(&error) => {
                // The next round reads the root again, and reports it if it still exists.
                self.roots.remove(&time);
                return Ok(None);
            }
            root => root?,
        };
        let erased = index.erased_topics();
        let is_kept = |id: TopicId| erased.get(&id) < Some(&time);
        let chosen = root.topics.iter().filter(|it| is_kept(it.id));
        let loaded = archive.load_parts(&root, chosen.collect()).await?;
        let own = root.parts().filter(|it| it.0.is_none_or(is_kept));
        self.add_objects(
            objects_of(&loaded.state, own.chain(loaded.parts.iter().copied())),
            time,
        );
        for part in loaded.unreadable {
            if let Some(topic) = part.topic {
                widen(&mut self.unreadable, topic, time);
                self.damage = Some(part.error);
            }
        }
        self.roots.entry(time).and_modify(|it| it.is_loaded = true);
        Ok(Some(loaded.parts.len()))
    }
}

impl Live {
    /// Whether no state names `object`, and none will. `now` is the time of this job's newest state.
    pub(super) fn is_unused(&self, object: &Object, now: i64, grace_ms: i64) -> bool {
        let unknown = |folder| {
            [None, folder]
                .into_iter()
                .filter_map(|it| self.unknown.get(&it))
        };
        let is_abandoned = |folder, time: i64, grace_ms| {
            now.saturating_sub(time) > grace_ms
                && unknown(folder).all(|it| time > it.1.saturating_add(MAX_ROUND_MS))
        };
        match object {
            Object::Pack(pack) => {
                !self.data.contains(&pack_hash(*pack))
                    && is_abandoned(None, pack.time, grace_ms)
                    && self.unknown.values().all(|it| pack.time > it.1)
            }
            Object::Part(folder, name) => {
                !self.data.contains(&part_hash(*name)) && is_abandoned(*folder, name.time, grace_ms)
            }
            // A job of an earlier release does not withdraw a late state.
            Object::Chunk {
                topic,
                time,
                name,
                is_v1,
            } => {
                let grace_ms = if *is_v1 { RECENT_MS } else { grace_ms };
                !self.data.contains(&chunk_hash(name))
                    && is_abandoned(Some(*topic), *time, grace_ms)
            }
            Object::Note(note) => {
                let topic = note.segment.topic_id;
                let v1 = self.v1_topics.get(&topic);
                !self.data.contains(&segment_hash(note.segment.id))
                    && now.saturating_sub(note.time) > grace_ms
                    && unknown(Some(topic)).next().is_none()
                    && v1.is_none_or(|first| first.saturating_sub(note.time) > RECENT_MS)
            }
        }
    }
}
