//! [`Draft`]: a [`State`] taken apart into a root, shared parts and new ones.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::take,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_tiering::StoreError;
use ottla_types::{TopicId, Uuid};
use xxhash_rust::xxh3::xxh3_64;

use super::{Archive, CONCURRENT_PACKS, corrupt, random_id};
use crate::{
    format::{self, Kind, Stored},
    manifest::{
        Folder, GroupsPart, Page, PartName, Root, Run, THIS_ROUND, TopicOffsets, TopicPart, digest,
    },
    pack::{NewPack, PACK_BYTES, PackBuilder, PackId},
    state::{Chunk, Part, State, Topic, Version},
};

/// The mean number of items in a page. Their hashes choose its end, so that a change at the ends of a list keeps the other pages.
const MEAN_PAGE_ITEMS: u64 = 128;
/// The most items of a run that is stored in the part of its topic, and not in a page.
const MAX_INLINE_ITEMS: usize = 2;
/// The most packs, of those that are less than half in use, that a state shares with the previous one.
const MAX_SMALL_PACKS: usize = 3;

/// The parts of a state, by their folders and digests.
pub(crate) type Parts = BTreeMap<(Folder, Uuid), PartName>;

#[derive(Debug)]
pub(crate) struct Draft {
    pub(crate) root: Root,
    pub(crate) parts: Parts,
    pub(crate) packs: PackBuilder,
    shared: Parts,
}

/// The parts that stay in their packs. Those in packs from before the time `oldest` are written again, and so are those in the
/// smallest packs if there are many, so that a state loads with few requests.
fn shareable(parts: &Parts, oldest: i64) -> Parts {
    let mut used = BTreeMap::<PackId, u64>::new();
    for slot in parts
        .values()
        .filter_map(|it| it.slot)
        .filter(|it| it.pack.time >= oldest)
    {
        *used.entry(slot.pack).or_default() += slot.length;
    }
    let small = used.iter().filter(|it| *it.1 < PACK_BYTES / 2);
    let mut small = BTreeSet::from_iter(small.map(|(pack, bytes)| (*bytes, *pack)));
    if small.len() > MAX_SMALL_PACKS {
        let mut moved = 0;
        while let Some((bytes, pack)) = small.pop_first()
            && (small.len() + 1 >= MAX_SMALL_PACKS || bytes <= moved)
        {
            used.remove(&pack);
            moved += bytes;
        }
    }
    let mut parts = parts.clone();
    parts.retain(|_, name| name.slot.is_some_and(|it| used.contains_key(&it.pack)));
    parts
}

fn hide_times<'a>(times: impl Iterator<Item = &'a mut i64>, time: i64) {
    times
        .filter(|it| **it >= time)
        .for_each(|it| *it = THIS_ROUND);
}

impl Draft {
    /// Shares the parts of `base`, unless they are from before the time `oldest`, or sealed in another way than `archive` seals now.
    pub(crate) fn new(
        archive: &Archive,
        state: &State,
        base: Option<(&Root, &Parts)>,
        oldest: i64,
    ) -> Result<Self, StoreError> {
        let key_pair = archive.bucket.key_pair_id().map(str::to_owned);
        let base = base.filter(|(root, _)| root.key_pair == key_pair);
        let salt = match base {
            Some((root, _)) => root.salt,
            None if key_pair.is_some() => random_id()?,
            None => Uuid::default(),
        };
        let mut draft = Self {
            root: Root {
                version: Version::V3,
                nonce: random_id()?,
                key_pair,
                salt,
                ..Root::of(state)
            },
            parts: Parts::new(),
            packs: PackBuilder::new(&archive.bucket, true, state.time)?,
            shared: base.map(|it| shareable(it.1, oldest)).unwrap_or_default(),
        };
        draft.root.acls = draft.add_dated(state.acls.as_ref())?;
        draft.root.quotas = draft.add_dated(state.quotas.as_ref())?;
        let mut offsets = draft.add_groups(state)?;
        for (index, topic) in state.topics.iter().enumerate() {
            let offsets = offsets.remove(&topic.id).unwrap_or_default();
            draft.root.topics[index].part = draft.add_topic(topic.clone(), offsets)?;
        }
        draft.packs.close()?;
        Ok(draft)
    }

    fn add(&mut self, folder: Folder, value: &impl Stored) -> Result<PartName, StoreError> {
        let contents = format::encode(value, Version::V3).map_err(corrupt)?;
        let key @ (_, digest) = (folder, digest(self.root.salt, &contents));
        let name = match self.shared.get(&key).or_else(|| self.parts.get(&key)) {
            Some(name) => *name,
            None => PartName {
                time: self.root.time,
                digest,
                slot: Some(self.packs.add(folder, &contents)?),
            },
        };
        self.parts.insert(key, name);
        Ok(name)
    }

    fn add_dated<T: Stored>(
        &mut self,
        part: Option<&Part<T>>,
    ) -> Result<Option<Part<PartName>>, StoreError> {
        let Some(part) = part else { return Ok(None) };
        Ok(Some(Part {
            read_at: part.read_at.min(self.root.time),
            value: self.add(None, &part.value)?,
        }))
    }

    /// Adds the part of the groups. Returns their offsets, which belong in the parts of their topics.
    fn add_groups(
        &mut self,
        state: &State,
    ) -> Result<BTreeMap<TopicId, Vec<TopicOffsets>>, StoreError> {
        let mut part = GroupsPart {
            listed_at: state.groups_listed_at,
            groups: state.groups.clone(),
            settings: state.group_settings.clone(),
        };
        let mut by_topic = BTreeMap::<_, Vec<_>>::new();
        for group in &mut part.groups {
            for offsets in take(&mut group.offsets.value).chunk_by(|a, b| a.topic == b.topic) {
                by_topic
                    .entry(offsets[0].topic)
                    .or_default()
                    .push(TopicOffsets {
                        group: group.id.clone(),
                        is_share: group.is_share,
                        offsets: offsets.to_vec(),
                    });
            }
        }
        hide_times(part.read_times(), state.time);
        self.root.groups = self.add(None, &part)?;
        Ok(by_topic)
    }

    fn add_topic(
        &mut self,
        mut topic: Topic,
        offsets: Vec<TopicOffsets>,
    ) -> Result<PartName, StoreError> {
        let (folder, mut runs) = (Some(topic.id), take_runs(&mut topic));
        for run in &mut runs {
            if run.inline.segments.len() + run.inline.chunks.len() > MAX_INLINE_ITEMS {
                run.page = Some(self.add(folder, &take(&mut run.inline))?);
            }
        }
        let mut part = TopicPart {
            topic,
            runs,
            offsets,
        };
        hide_times(part.read_times(), self.root.time);
        self.add(folder, &part)
    }
}

/// Moves the segments and chunks of `topic` into inline runs.
fn take_runs(topic: &mut Topic) -> Vec<Run> {
    let (mut runs, is_last) = (Vec::new(), |hash: u64| hash.is_multiple_of(MEAN_PAGE_ITEMS));
    for (index, partition) in (0..).zip(&mut topic.partitions) {
        let mut add = |is_next, segments, chunks| {
            runs.push(Run {
                partition: index,
                is_next,
                inline: Page { segments, chunks },
                page: None,
            });
        };
        let segments = take(&mut partition.segments);
        for items in segments.split_inclusive(|it| is_last(xxh3_64(&it.segment.id.0))) {
            add(false, items.to_vec(), Vec::new());
        }
        for (is_next, set) in [(false, &mut partition.set), (true, &mut partition.next_set)] {
            let chunks: Vec<Chunk> = set.iter_mut().flat_map(|it| take(&mut it.chunks)).collect();
            // The packed chunks at the end change often, so they share no page with the others.
            let settled = chunks.iter().rposition(|it| it.slot.is_none());
            let (settled, recent) = chunks.split_at(settled.map_or(0, |it| it + 1));
            let pages = settled.split_inclusive(|it| is_last(xxh3_64(it.label().as_bytes())));
            for items in pages.chain([recent]).filter(|it| !it.is_empty()) {
                add(is_next, Vec::new(), items.to_vec());
            }
        }
    }
    runs
}

impl Archive {
    pub(crate) async fn put_packs(&self, packs: &[NewPack]) -> Result<(), StoreError> {
        let puts = stream::iter(packs).map(|it| self.put_pack(it));
        puts.buffer_unordered(CONCURRENT_PACKS).try_collect().await
    }

    pub(crate) async fn put_root(&self, root: &Root) -> Result<(), StoreError> {
        let contents = format::encode(root, Version::V3).map_err(corrupt)?;
        let object = format::wrap(Kind::State, Version::V3, &contents);
        self.put(&self.id.state_key(root.time), object).await
    }

    #[cfg(test)]
    pub(crate) async fn put_state(&self, state: &State) -> Result<(), StoreError> {
        let draft = Draft::new(self, state, None, 0)?;
        self.put_packs(&draft.packs.closed).await?;
        self.put_root(&draft.root).await
    }

    #[cfg(test)]
    pub(crate) async fn put_state_v1(&self, state: &State) -> Result<(), StoreError> {
        let contents = format::encode(state, Version::V1).map_err(corrupt)?;
        let object = format::wrap(Kind::State, Version::V1, &contents);
        let key = self.id.state_key(state.time);
        self.bucket
            .put(&key, self.bucket.seal(object.into())?)
            .await
    }
}
