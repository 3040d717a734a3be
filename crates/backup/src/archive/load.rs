//! Puts a [`State`] together from its root and parts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_tiering::StoreError;
use ottla_types::{TopicId, text::Quoted};

use super::{Archive, CONCURRENT_REQUESTS, corrupt, is_unreadable};
use crate::{
    format::Stored,
    manifest::{Folder, GroupsPart, Page, PartName, Root, THIS_ROUND, TopicEntry, TopicPart},
    state::{Part, State},
};

/// The number of pages of one topic that are read at once.
const CONCURRENT_PAGES: usize = 4;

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
    pub(crate) parts: Vec<(Folder, PartName)>,
}

impl Loaded {
    /// Notes the result of reading a part. Fails if the error is not about that part.
    fn accept<T>(
        &mut self,
        (topic, name): (Folder, PartName),
        what: &str,
        result: Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        match result {
            Ok(value) => {
                self.parts.push((topic, name));
                Ok(Some(value))
            }
            Err(error) if is_unreadable(&error) => {
                let what = what.to_owned();
                self.unreadable.push(Unreadable { topic, what, error });
                Ok(None)
            }
            Err(error) => Err(error),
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
        loaded.state = self.load_cluster(root, &mut loaded).await?;
        let groups = loaded.state.groups.iter();
        let places = BTreeMap::from_iter(groups.map(|it| (it.id.clone(), it.is_share)).zip(0..));
        let reads = stream::iter(0..chosen.len()).map(|it| self.load_topic(root, chosen[it]));
        let results: Vec<_> = reads
            .map(|read| async {
                match read.await {
                    Err(error) if !is_unreadable(&error) => Err(error),
                    result => Ok(result),
                }
            })
            .buffered(CONCURRENT_REQUESTS)
            .try_collect()
            .await?;
        for (entry, result) in chosen.iter().zip(results) {
            let (folder, what) = (Some(entry.id), format!("the topic {}", Quoted(&entry.name)));
            let Some(part) = loaded.accept((folder, entry.part), &what, result)? else {
                continue;
            };
            let pages = part.runs.iter().filter_map(|it| Some((folder, it.page?)));
            loaded.parts.extend(pages);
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

    async fn load_cluster(&self, root: &Root, loaded: &mut Loaded) -> Result<State, StoreError> {
        let read = self.part(root.salt, (None, root.groups)).await;
        let groups = loaded.accept((None, root.groups), "the groups", read)?;
        let mut groups: GroupsPart = groups.unwrap_or_default();
        restore_times(groups.read_times(), root.time);
        Ok(State {
            time: root.time,
            version: root.version,
            cut_ended_at: root.cut_ended_at,
            marks: root.marks.clone(),
            next_producer_id: root.next_producer_id,
            schema_id_floor: root.schema_id_floor,
            coordinator_anchors: root.coordinator_anchors.clone(),
            topics: Vec::new(),
            acls: self
                .load_dated(root, &root.acls, "the ACLs", loaded)
                .await?,
            quotas: self
                .load_dated(root, &root.quotas, "the quotas", loaded)
                .await?,
            groups_listed_at: groups.listed_at,
            groups: groups.groups,
            group_settings: groups.settings,
        })
    }

    async fn load_dated<T: Stored>(
        &self,
        root: &Root,
        name: &Option<Part<PartName>>,
        what: &str,
        loaded: &mut Loaded,
    ) -> Result<Option<Part<T>>, StoreError> {
        let Some(Part { read_at, value }) = *name else {
            return Ok(None);
        };
        let read = self.part(root.salt, (None, value)).await;
        let value = loaded.accept((None, value), what, read)?;
        Ok(value.map(|value| Part { read_at, value }))
    }

    /// The part of a topic, with all segments and chunks in their partitions.
    pub(crate) async fn load_topic(
        &self,
        root: &Root,
        entry: &TopicEntry,
    ) -> Result<TopicPart, StoreError> {
        let folder = Some(entry.id);
        let mut part: TopicPart = self.part(root.salt, (folder, entry.part)).await?;
        if (part.topic.id, &part.topic.name) != (entry.id, &entry.name) {
            return Err(corrupt("it has the contents of another topic"));
        }
        let names = part.page_names()?;
        let reads = stream::iter(names).map(|it| self.part::<Page>(root.salt, (folder, it)));
        part.assemble(reads.buffered(CONCURRENT_PAGES).try_collect().await?)?;
        restore_times(part.read_times(), root.time);
        Ok(part)
    }
}

impl TopicPart {
    /// The names of the pages. Fails if one is repeated, so that memory stays linear in the stored bytes.
    fn page_names(&self) -> Result<Vec<PartName>, StoreError> {
        let uses = self
            .runs
            .iter()
            .filter_map(|it| Some((it.page?, it.is_next)));
        let names = Vec::from_iter(uses.clone().map(|it| it.0));
        if BTreeSet::from_iter(uses).len() < names.len() {
            return Err(corrupt("it names a page twice"));
        }
        Ok(names)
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
