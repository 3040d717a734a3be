//! [`Draft`]: a [`State`] taken apart into a root, shared parts and new ones.

use std::{collections::BTreeMap, mem::take};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_tiering::StoreError;
use ottla_types::{TopicId, Uuid};
use xxhash_rust::xxh3::xxh3_64;

use super::{Archive, CONCURRENT_REQUESTS, corrupt, random_id};
use crate::{
    format::{self, Kind, Stored},
    manifest::{
        Folder, GroupsPart, Page, PartName, Root, Run, THIS_ROUND, TopicOffsets, TopicPart, digest,
    },
    state::{Chunk, Part, State, Topic, Version},
};

/// The mean number of items in a page. Their hashes choose its end, so that a change at the ends of a list keeps the other pages.
const MEAN_PAGE_ITEMS: u64 = 128;
/// The most items of a run that is stored in the part of its topic, and not in a page.
const MAX_INLINE_ITEMS: usize = 8;

/// The parts of a state: the time in the name of each, by its folder and digest.
pub(crate) type Parts = BTreeMap<(Folder, Uuid), i64>;

/// The hash by which the pruner knows a chunk. A collision only keeps an object for longer.
pub(crate) fn chunk_hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes())
}

/// The hash by which the pruner knows a segment.
pub(crate) fn segment_hash(id: Uuid) -> u64 {
    xxh3_64(&id.0)
}

/// The objects that a part names.
#[derive(Debug, Default)]
pub(crate) struct Links {
    pub(crate) pages: Box<[PartName]>,
    /// The hashes of segments and chunks.
    pub(crate) data: Box<[u64]>,
}

impl Page {
    pub(crate) fn links(&self) -> Links {
        let segments = self.segments.iter().map(|it| segment_hash(it.segment.id));
        let chunks = self.chunks.iter().map(|it| chunk_hash(&it.name));
        Links {
            pages: Box::default(),
            data: segments.chain(chunks).collect(),
        }
    }
}

impl TopicPart {
    pub(crate) fn links(&self) -> Links {
        Links {
            pages: self.runs.iter().filter_map(|it| it.page).collect(),
            data: self
                .runs
                .iter()
                .flat_map(|it| it.inline.links().data)
                .collect(),
        }
    }
}

#[derive(Debug)]
pub(crate) struct NewPart {
    pub(crate) place: (Folder, PartName),
    pub(crate) contents: Vec<u8>,
    pub(crate) links: Links,
}

#[derive(Debug)]
pub(crate) struct Draft<'a> {
    pub(crate) root: Root,
    pub(crate) parts: Parts,
    pub(crate) new: Vec<NewPart>,
    shared: Option<&'a Parts>,
}

fn hide_times<'a>(times: impl Iterator<Item = &'a mut i64>, time: i64) {
    times
        .filter(|it| **it >= time)
        .for_each(|it| *it = THIS_ROUND);
}

impl<'a> Draft<'a> {
    /// Shares the parts of `base`, unless they were sealed in another way than `archive` seals now.
    pub(crate) fn new(
        archive: &Archive,
        state: &State,
        base: Option<(&Root, &'a Parts)>,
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
                version: Version::V2,
                key_pair,
                salt,
                ..Root::of(state)
            },
            parts: Parts::new(),
            new: Vec::new(),
            shared: base.map(|it| it.1),
        };
        draft.root.acls = draft.add_dated(state.acls.as_ref())?;
        draft.root.quotas = draft.add_dated(state.quotas.as_ref())?;
        let mut offsets = draft.add_groups(state)?;
        for (index, topic) in state.topics.iter().enumerate() {
            let offsets = offsets.remove(&topic.id).unwrap_or_default();
            draft.root.topics[index].part = draft.add_topic(topic.clone(), offsets)?;
        }
        Ok(draft)
    }

    fn add<T: Stored>(
        &mut self,
        folder: Folder,
        value: &T,
        links: fn(&T) -> Links,
    ) -> Result<PartName, StoreError> {
        let contents = format::encode(value, Version::V2).map_err(corrupt)?;
        let digest = digest(self.root.salt, &contents);
        let shared = self.shared.and_then(|it| it.get(&(folder, digest)));
        let time = shared.copied().unwrap_or(self.root.time);
        let name = PartName { time, digest };
        if self.parts.insert((folder, digest), time).is_none() && shared.is_none() {
            self.new.push(NewPart {
                place: (folder, name),
                contents,
                links: links(value),
            });
        }
        Ok(name)
    }

    fn add_dated<T: Stored>(
        &mut self,
        part: Option<&Part<T>>,
    ) -> Result<Option<Part<PartName>>, StoreError> {
        let Some(part) = part else { return Ok(None) };
        Ok(Some(Part {
            read_at: part.read_at.min(self.root.time),
            value: self.add(None, &part.value, |_| Links::default())?,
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
        self.root.groups = self.add(None, &part, |_| Links::default())?;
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
                run.page = Some(self.add(folder, &take(&mut run.inline), Page::links)?);
            }
        }
        let mut part = TopicPart {
            topic,
            runs,
            offsets,
        };
        hide_times(part.read_times(), self.root.time);
        self.add(folder, &part, TopicPart::links)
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
        for items in segments.split_inclusive(|it| is_last(segment_hash(it.segment.id))) {
            add(false, items.to_vec(), Vec::new());
        }
        for (is_next, set) in [(false, &mut partition.set), (true, &mut partition.next_set)] {
            let chunks: Vec<Chunk> = set.iter_mut().flat_map(|it| take(&mut it.chunks)).collect();
            for items in chunks.split_inclusive(|it| is_last(chunk_hash(&it.name))) {
                add(is_next, Vec::new(), items.to_vec());
            }
        }
    }
    runs
}

impl Archive {
    pub(crate) async fn put_parts(&self, parts: &[NewPart]) -> Result<(), StoreError> {
        let puts = stream::iter(parts).map(|part| async {
            let key = self.id.part_key(part.place);
            self.put(Kind::Part, &key, &part.contents).await
        });
        puts.buffer_unordered(CONCURRENT_REQUESTS)
            .try_collect()
            .await
    }

    pub(crate) async fn put_root(&self, root: &Root) -> Result<(), StoreError> {
        let contents = format::encode(root, Version::V2).map_err(corrupt)?;
        self.put(Kind::State, &self.id.state_key(root.time), &contents)
            .await
    }

    #[cfg(test)]
    pub(crate) async fn put_state(&self, state: &State) -> Result<(), StoreError> {
        let draft = Draft::new(self, state, None)?;
        self.put_parts(&draft.new).await?;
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
