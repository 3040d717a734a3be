//! Puts a [`State`] together from its root and parts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use ottla_tiering::StoreError;
use ottla_types::{TopicId, Uuid, text::Quoted};

use super::{Archive, CONCURRENT_REQUESTS, about, corrupt, is_unreadable};
use crate::{
    format::{self, Kind, Stored},
    manifest::{
        GroupsPart, Page, PartName, Place, Root, THIS_ROUND, TopicEntry, TopicPart, digest,
    },
    state::{Part, State, Version},
};

/// The contents of parts, or the reasons why they are unreadable.
type Contents = BTreeMap<Place, Result<Bytes, StoreError>>;

/// A part that is missing, damaged or refused.
#[derive(Clone, Debug)]
pub(crate) struct Unreadable {
    pub(crate) topic: Option<TopicId>,
    /// Its contents, such as "the ACLs".
    pub(crate) what: String,
    pub(crate) error: StoreError,
}

#[derive(Debug, Default)]
pub(crate) struct Loaded {
    pub(crate) state: State,
    pub(crate) unreadable: Vec<Unreadable>,
    /// The parts and pages that were read.
    pub(crate) parts: Vec<Place>,
}

impl Loaded {
    /// Notes the result of reading a part.
    fn accept<T>(
        &mut self,
        place @ (topic, _): Place,
        what: &str,
        result: Result<T, StoreError>,
    ) -> Option<T> {
        match result {
            Ok(value) => {
                self.parts.push(place);
                Some(value)
            }
            Err(error) => {
                let what = what.to_owned();
                self.unreadable.push(Unreadable { topic, what, error });
                None
            }
        }
    }
}

fn restore_times<'a>(times: impl Iterator<Item = &'a mut i64>, time: i64) {
    times
        .filter(|it| **it == THIS_ROUND)
        .for_each(|it| *it = time);
}

impl Archive {
    pub(crate) async fn state(&self, time: i64) -> Result<State, StoreError> {
        self.load(&self.root(time).await?, |_| true).await
    }

    /// The state with the parts of the cluster, the chosen topics, and the group offsets in those.
    pub(crate) async fn load(
        &self,
        root: &Root,
        is_chosen: impl Fn(&TopicEntry) -> bool,
    ) -> Result<State, StoreError> {
        let (state, mut unreadable) = self.load_readable(root, is_chosen).await?;
        unreadable.pop().map_or(Ok(state), |it| Err(it.error))
    }

    /// Like [`Self::load`], but leaves out the parts that are unreadable.
    pub(crate) async fn load_readable(
        &self,
        root: &Root,
        is_chosen: impl Fn(&TopicEntry) -> bool,
    ) -> Result<(State, Vec<Unreadable>), StoreError> {
        let chosen = Vec::from_iter(root.topics.iter().filter(|it| is_chosen(it)));
        let loaded = Box::pin(self.load_parts(root, chosen)).await?;
        self.cache.add_extents(&loaded.state);
        Ok((loaded.state, loaded.unreadable))
    }

    pub(crate) async fn load_parts(
        &self,
        root: &Root,
        chosen: Vec<&TopicEntry>,
    ) -> Result<Loaded, StoreError> {
        let mut loaded = Loaded::default();
        if let Some(whole) = &root.whole {
            loaded.state = narrowed(whole, &chosen);
            return Ok(loaded);
        }
        let mut wanted = Vec::from_iter(root.parts().filter(|it| it.0.is_none()));
        wanted.extend(chosen.iter().map(|it| (Some(it.id), it.part)));
        let contents = self.part_contents(root.salt, wanted).await?;
        loaded.state = self.decode_cluster(root, &contents, &mut loaded);
        let parts = Vec::from_iter(chosen.iter().map(|it| self.decode_topic(&contents, it)));
        let wanted = Vec::from_iter(parts.iter().flatten().flat_map(TopicPart::pages));
        let pages = self.part_contents(root.salt, wanted).await?;
        let groups = loaded.state.groups.iter();
        let places = BTreeMap::from_iter(groups.map(|it| (it.id.clone(), it.is_share)).zip(0..));
        for (entry, part) in chosen.iter().zip(parts) {
            let result = part.and_then(|mut part| {
                let own: Result<_, _> = part.pages().map(|it| self.decode(&pages, it)).collect();
                part.assemble(own?)?;
                restore_times(part.read_times(), root.time);
                Ok(part)
            });
            let what = format!("the topic {}", Quoted(&entry.name));
            let Some(part) = loaded.accept((Some(entry.id), entry.part), &what, result) else {
                continue;
            };
            loaded.parts.extend(part.pages());
            for stored in part.offsets {
                let place: Option<&usize> = places.get(&(stored.group, stored.is_share));
                if let Some(group) = place.and_then(|it| loaded.state.groups.get_mut(*it)) {
                    group.offsets.value.extend(stored.offsets);
                }
            }
            loaded.state.topics.push(part.topic);
        }
        Ok(loaded)
    }

    /// Reads parts, and checks their digests. Fails only if the fault is that of the store as a whole.
    pub(crate) async fn part_contents(
        &self,
        salt: Uuid,
        places: Vec<Place>,
    ) -> Result<Contents, StoreError> {
        let slots = BTreeSet::from_iter(places.iter().filter_map(|it| it.1.slot));
        let entries = &self.entries(slots).await?;
        let reads = stream::iter(places).map(|place: Place| async move {
            let read = match place.1.slot {
                Some(slot) => entries.get(slot),
                None => self
                    .get(Kind::Part, &self.id.part_key(place))
                    .await
                    .map(|it| it.1),
            };
            (place, read)
        });
        let (mut reads, mut contents) =
            (reads.buffer_unordered(CONCURRENT_REQUESTS), Contents::new());
        while let Some((place, read)) = reads.next().await {
            let checked = match read {
                Err(error) if !is_unreadable(&error) => return Err(error),
                Ok(bytes) if digest(salt, &bytes) != place.1.digest => Err(about(
                    &self.id.part_key(place),
                    &corrupt("the checksum of a part is wrong"),
                )),
                read => read,
            };
            contents.insert(place, checked);
        }
        Ok(contents)
    }

    fn decode<T: Stored>(&self, contents: &Contents, place: Place) -> Result<T, StoreError> {
        let bytes = contents
            .get(&place)
            .ok_or_else(|| corrupt("a part was not read"))?
            .clone()?;
        let version = place.1.slot.map_or(Version::V2, |_| Version::V3);
        format::decode(&bytes, version)
            .map_err(|error| about(&self.id.part_key(place), &corrupt(error)))
    }

    fn decode_cluster(&self, root: &Root, contents: &Contents, loaded: &mut Loaded) -> State {
        let place = (None, root.groups);
        let groups = loaded.accept(place, "the groups", self.decode(contents, place));
        let mut groups: GroupsPart = groups.unwrap_or_default();
        restore_times(groups.read_times(), root.time);
        State {
            time: root.time,
            version: root.version,
            cut_ended_at: root.cut_ended_at,
            interval_ms: root.interval_ms,
            round: root.round,
            packs: root.packs.clone(),
            marks: root.marks.clone(),
            next_producer_id: root.next_producer_id,
            schema_id_floor: root.schema_id_floor,
            coordinator_anchors: root.coordinator_anchors.clone(),
            topics: Vec::new(),
            acls: self.decode_dated(contents, root.acls.as_ref(), "the ACLs", loaded),
            quotas: self.decode_dated(contents, root.quotas.as_ref(), "the quotas", loaded),
            groups_listed_at: groups.listed_at,
            groups: groups.groups,
            group_settings: groups.settings,
        }
    }

    fn decode_dated<T: Stored>(
        &self,
        contents: &Contents,
        name: Option<&Part<PartName>>,
        what: &str,
        loaded: &mut Loaded,
    ) -> Option<Part<T>> {
        let Part { read_at, value } = *name?;
        let value = loaded.accept((None, value), what, self.decode(contents, (None, value)))?;
        Some(Part { read_at, value })
    }

    /// The part of a topic. Fails if it repeats a page, so that memory stays linear in the stored bytes.
    fn decode_topic(
        &self,
        contents: &Contents,
        entry: &TopicEntry,
    ) -> Result<TopicPart, StoreError> {
        let part: TopicPart = self.decode(contents, (Some(entry.id), entry.part))?;
        if (part.topic.id, &part.topic.name) != (entry.id, &entry.name) {
            return Err(corrupt("it has the contents of another topic"));
        }
        let uses = part
            .runs
            .iter()
            .filter_map(|it| Some((it.page?.digest, it.is_next)));
        if BTreeSet::from_iter(uses).len() < part.pages().count() {
            return Err(corrupt("it names a page twice"));
        }
        Ok(part)
    }
}

impl TopicPart {
    fn pages(&self) -> impl Iterator<Item = Place> {
        self.runs
            .iter()
            .filter_map(|it| Some((Some(self.topic.id), it.page?)))
    }

    /// Moves the items of all runs into the partitions. `pages` are in the order of their runs.
    pub(crate) fn assemble(&mut self, pages: Vec<Page>) -> Result<(), StoreError> {
        let (name, mut pages) = (Arc::<str>::from(&*self.topic.name), pages.into_iter());
        let misplaced = || corrupt("it has records outside of its partitions");
        for run in &mut self.runs {
            let stored = run.page.and_then(|_| pages.next());
            let mut page = stored.unwrap_or_else(|| std::mem::take(&mut run.inline));
            let index = usize::try_from(run.partition).map_err(|_| misplaced())?;
            let partition = self.topic.partitions.get_mut(index).ok_or_else(misplaced)?;
            for named in &mut page.segments {
                let segment = Arc::make_mut(&mut named.segment);
                (segment.topic, segment.topic_id) = (Arc::clone(&name), self.topic.id);
            }
            partition.segments.append(&mut page.segments);
            let set = match run.is_next {
                true => &mut partition.next_set,
                false => &mut partition.set,
            };
            if !page.chunks.is_empty() {
                set.as_mut()
                    .ok_or_else(misplaced)?
                    .chunks
                    .extend(page.chunks);
            }
        }
        Ok(())
    }
}

fn narrowed(whole: &State, chosen: &[&TopicEntry]) -> State {
    let ids = BTreeSet::from_iter(chosen.iter().map(|it| it.id));
    let mut state = whole.clone();
    state.topics.retain(|it| ids.contains(&it.id));
    for group in &mut state.groups {
        group.offsets.value.retain(|it| ids.contains(&it.topic));
    }
    state
}
