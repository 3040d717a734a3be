//! [`Named`]: the objects that the kept states name.
//!
//! Each root and part is read at most once. Memory is linear in the number of distinct parts, with eight bytes for each segment
//! or chunk in them.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::{TopicId, Uuid};

use super::{HOUR_MS, MAX_REQUESTS, RECENT_MS};
use crate::{
    Context, Error,
    archive::{
        Archive, CONCURRENT_REQUESTS, Index, Links, NewPart, Object, Stamp, chunk_hash,
        is_unreadable, segment_hash,
    },
    manifest::{Folder, Page, PartName, Root, TopicPart},
};

/// The longest time between the start of a round and the writing of its last chunk.
const MAX_ROUND_MS: i64 = HOUR_MS;

type Place = (Folder, PartName);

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
    /// The value of [`Root::running_ms`]; `None` unless the root is readable and of version 2.
    pub(super) running_ms: Option<i64>,
    pub(super) error: Option<StoreError>,
}

#[derive(Debug, Default)]
pub(super) struct Named {
    pub(super) roots: BTreeMap<i64, KnownRoot>,
    /// The parts that roots name, each with the salt of its digest.
    parts: BTreeMap<(Place, Uuid), Span>,
    /// The contents of topics' parts and of pages; `None` if one is unreadable.
    links: BTreeMap<Place, Option<Links>>,
    /// The topics of all states, and whether they have their records.
    topics: BTreeMap<(TopicId, bool), Span>,
    /// The topics and the hashes of the chunks of states of version 1.
    v1_topics: BTreeMap<TopicId, Span>,
    v1_chunks: BTreeMap<u64, Span>,
    pins: BTreeSet<i64>,
    /// The states that marks name as the last good one.
    last_good: BTreeMap<i64, Span>,
    /// An unreadable part that has not been reported yet.
    damage: Option<StoreError>,
}

/// The objects that must stay.
#[derive(Debug, Default)]
pub(super) struct Live {
    /// Whether no part is left to read.
    pub(super) is_complete: bool,
    parts: BTreeSet<Place>,
    /// The hashes of segments and chunks.
    data: BTreeSet<u64>,
    /// The times of the unread parts of each topic; under `None`, those of unreadable roots (P4).
    unknown: BTreeMap<Folder, Span>,
    /// The time of the first state of version 1 that has each topic. It needs all segments that existed then.
    v1_topics: BTreeMap<TopicId, i64>,
}

impl Named {
    pub(super) fn add_parts(&mut self, parts: Vec<NewPart>) {
        self.links
            .extend(parts.into_iter().map(|it| (it.place, Some(it.links))));
    }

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

    /// Brings the roots up to date with `index`. Returns false if some are left for the next pass.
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
        let reads = stream::iter(new.iter().chain(&refused).take(MAX_REQUESTS));
        let reads =
            reads.map(|(time, stamp)| async { (**time, **stamp, archive.root(**time).await) });
        let mut reads = reads.buffered(CONCURRENT_REQUESTS);
        let mut is_complete = new.len() <= MAX_REQUESTS;
        while let Some((time, stamp, result)) = reads.next().await {
            let (running_ms, error) = match result {
                Ok(root) => {
                    self.add_root(&root);
                    (root.whole.is_none().then_some(root.running_ms), None)
                }
                // Another job has pruned it, and may have written a successor that the listing lacks.
                Err(error) if error.reason() == StoreCause::Missing => {
                    is_complete = false;
                    continue;
                }
                Err(error) if is_unreadable(&error) => (None, Some(error)),
                Err(error) => return Err(error).context_at(archive, "read an earlier backup"),
            };
            self.roots.insert(
                time,
                KnownRoot {
                    stamp,
                    running_ms,
                    error,
                },
            );
        }
        Ok(is_complete)
    }

    fn add_root(&mut self, root: &Root) {
        self.pins.extend(&root.pins);
        for time in root.marks.iter().filter_map(|it| it.last_good) {
            widen(&mut self.last_good, time, root.time);
        }
        for place in root.parts() {
            widen(&mut self.parts, (place, root.salt), root.time);
        }
        for topic in &root.topics {
            widen(&mut self.topics, (topic.id, topic.has_records), root.time);
        }
        if let Some(state) = &root.whole {
            for topic in &state.topics {
                widen(&mut self.v1_topics, topic.id, root.time);
            }
            for chunk in state.chunks() {
                widen(&mut self.v1_chunks, chunk_hash(&chunk.name), root.time);
            }
        }
    }

    /// Forgets what only deleted states have named, and what was erased.
    fn forget(&mut self, index: &Index) {
        let erased = index.erased_topics();
        let is_kept = |folder: Folder, span: &Span| {
            let last = index.states.range(span.0..=span.1).next_back();
            last.map(|it| it.0) > folder.and_then(|it| erased.get(&it))
        };
        self.parts
            .retain(|((folder, _), _), span| is_kept(*folder, span));
        self.topics.retain(|(id, _), span| is_kept(Some(*id), span));
        self.v1_topics.retain(|id, span| is_kept(Some(*id), span));
        self.v1_chunks.retain(|_, span| is_kept(None, span));
        self.last_good.retain(|_, span| is_kept(None, span));
        self.pins.retain(|it| index.states.contains_key(it));
    }

    /// Reads the next unknown parts. All roots of `index` must have been read.
    pub(super) async fn live(&mut self, archive: &Archive, index: &Index) -> Result<Live, Error> {
        self.forget(index);
        let mut live = Live {
            is_complete: true,
            data: self.v1_chunks.keys().copied().collect(),
            ..Live::default()
        };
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
        let mut level = BTreeSet::from_iter(self.parts.keys().copied());
        for is_page in [false, true] {
            live.parts.extend(level.iter().map(|it| it.0));
            level.retain(|((folder, _), _)| folder.is_some());
            live.is_complete &= self.read_parts(archive, &level, is_page).await?;
            for (place @ (folder, name), salt) in std::mem::take(&mut level) {
                if let Some(Some(links)) = self.links.get(&place) {
                    live.data.extend(&links.data);
                    level.extend(links.pages.iter().map(|it| ((folder, *it), salt)));
                } else {
                    widen(&mut live.unknown, folder, name.time);
                }
            }
        }
        self.links.retain(|place, _| live.parts.contains(place));
        Ok(live)
    }

    /// Reads the links of the `parts` that are not known yet. Returns false if some are left for the next pass.
    async fn read_parts(
        &mut self,
        archive: &Archive,
        parts: &BTreeSet<(Place, Uuid)>,
        is_page: bool,
    ) -> Result<bool, Error> {
        let new = Vec::from_iter(parts.iter().filter(|it| !self.links.contains_key(&it.0)));
        let reads = stream::iter(new.iter().take(MAX_REQUESTS)).map(|&&(place, salt)| async move {
            let links = match is_page {
                true => archive.part::<Page>(salt, place).await.map(|it| it.links()),
                false => archive
                    .part::<TopicPart>(salt, place)
                    .await
                    .map(|it| it.links()),
            };
            (place, links)
        });
        let mut reads = reads.buffer_unordered(CONCURRENT_REQUESTS);
        while let Some((place, result)) = reads.next().await {
            let links = match result {
                Err(error) if is_unreadable(&error) => {
                    self.damage = Some(error);
                    None
                }
                result => Some(result.context_at(archive, "read an earlier backup")?),
            };
            self.links.insert(place, links);
        }
        Ok(new.len() <= MAX_REQUESTS)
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
            Object::Part(folder, name) => {
                !self.parts.contains(&(*folder, *name))
                    && is_abandoned(*folder, name.time, grace_ms)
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
