//! [`Erasure`]: removes a deleted topic, one restore point or a whole backup before its time.
//!
//! E1  a segment is deleted only if tiered storage has left the note of its deletion, so never one that a topic still has
//! E2  a marker is written before anything is deleted, so that a restore reports an erasure and not damage
//! E3  an interrupted erasure continues when it is planned again

mod history;
mod packs;

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, stream};
use ottla_objects::{Bucket, ObjectName, holds::Note};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::{
    TopicId, Uuid,
    text::{Escaped, Quoted, joined, shell_word},
};

use self::packs::{PackErasure, unreadable_pack};
use super::Filter;
use crate::{
    Context, Error,
    archive::{
        Archive, CONCURRENT_PACKS, CONCURRENT_REQUESTS, Index, Marker, Object, is_lasting,
        is_unreadable,
    },
    pack::PackId,
};

/// The number of intervals after its newest state for which a backup counts as being written, within the bounds below.
const ACTIVE_INTERVALS: i64 = 4;
const MIN_ACTIVE_MS: i64 = 20_000;
const MAX_ACTIVE_MS: i64 = 20 * 60_000;

/// The plan of an erasure.
#[derive(Debug, Default)]
pub struct Erasure {
    /// The things that are erased.
    pub steps: Vec<ErasureStep>,
    /// A sentence for each thing that is not meant to be erased.
    pub notes: Vec<String>,
    /// A sentence for each part of the data that stays, or may stay, in the bucket.
    pub remaining: Vec<String>,
}

/// The erasure of one thing from one backup.
#[derive(Debug)]
pub struct ErasureStep {
    /// The name of the backup or of the restore point.
    pub backup: String,
    /// The name and the id of the topic, unless all is erased.
    pub topic: Option<(String, TopicId)>,
    /// The number of restore points that lose it.
    pub restore_points: usize,
    archive: Archive,
    /// The marker to write, with its time; `None` if the bucket has it already.
    marker: Option<(i64, Marker)>,
    keys: Vec<String>,
    shared: PackErasure,
    /// The erased topics at the time of the plan.
    erased: BTreeMap<TopicId, i64>,
}

impl ErasureStep {
    fn new(archive: &Archive, index: &Index, marker: (i64, Marker), keys: Vec<String>) -> Self {
        Self {
            backup: archive.id.to_string(),
            topic: None,
            restore_points: index.states.len(),
            archive: archive.clone(),
            marker: Some(marker).filter(|it| !index.markers.contains(it)),
            keys,
            shared: PackErasure::default(),
            erased: index.erased_topics(),
        }
    }

    /// The number of the backup's own objects that are deleted or rewritten.
    #[must_use]
    pub const fn objects(&self) -> usize {
        self.keys.len() + self.shared.packs.len()
    }

    /// The number of segments that only the backup has kept.
    #[must_use]
    pub fn segments(&self) -> usize {
        self.segment_ids().len()
    }

    fn segment_ids(&self) -> BTreeSet<Uuid> {
        let notes = self.keys.iter().filter_map(|it| Note::parse(it));
        notes.map(|it| it.segment.id).collect()
    }
}

/// A topic of the wanted name in one backup.
#[derive(Debug, Default)]
struct Found {
    name: String,
    restore_points: usize,
    /// Whether the newest readable state has it.
    is_current: bool,
}

async fn is_active(archive: &Archive, index: &Index, now: i64) -> Result<bool, StoreError> {
    let mut times = index.states.keys().rev();
    let Some(&newest) = times.next() else {
        return Ok(false);
    };
    let configured = match archive.root(newest).await {
        Err(error) if is_unreadable(&error) => 0,
        root => root?.interval_ms.saturating_mul(ACTIVE_INTERVALS),
    };
    let interval = times.next().map_or(MAX_ACTIVE_MS, |it| newest - it);
    let observed = interval
        .saturating_mul(ACTIVE_INTERVALS)
        .clamp(MIN_ACTIVE_MS, MAX_ACTIVE_MS);
    Ok(now.saturating_sub(newest) < observed.max(configured))
}

/// Whether `archive` is the backup of the cluster that has the `existing` topics. Its name ends with the id of one of them.
fn is_own(archive: &Archive, existing: &BTreeSet<TopicId>) -> bool {
    let name = archive.id.to_string();
    let id = name.rsplit('/').next().and_then(|it| it.parse().ok());
    id.is_some_and(|it: TopicId| existing.contains(&it))
}

async fn keys(archive: &Archive, prefix: &str) -> Result<Vec<String>, StoreError> {
    let objects = archive.bucket.list(prefix).await?;
    Ok(objects.into_iter().map(|it| it.key).collect())
}

impl Erasure {
    /// Plans to erase the topic of `filter` from its backups, or else its backup or restore point. `existing` are topics that
    /// are known to exist in a cluster. Changes nothing.
    ///
    /// # Errors
    /// When the store fails, or there is nothing that may be erased.
    pub async fn plan(
        bucket: &Bucket,
        filter: &Filter,
        existing: &BTreeSet<TopicId>,
        now: i64,
    ) -> Result<Self, Error> {
        let (archives, (name, time)) = (filter.archives(bucket).await?, filter.split()?);
        if name.is_some_and(|it| !it.contains('/')) || name.is_none() && filter.topic.is_none() {
            let names = joined(archives.iter().map(|it| &it.id));
            return Err(Error::new(format!(
                "An erasure needs the full name of a backup: {names}"
            )));
        }
        let mut plan = Self::default();
        for archive in &archives {
            let index = archive
                .index()
                .await
                .context_at(archive, "list the backups")?;
            let is_active = is_active(archive, &index, now)
                .await
                .context_at(archive, "read the newest restore point")?;
            match (&filter.topic, time) {
                (Some(_), Some(_)) => {
                    return Err(Error::new(
                        "A topic is erased from all restore points of a backup. Leave out the time.",
                    ));
                }
                (Some(_), None) => {
                    let added = plan
                        .add_topics(archive, &index, filter, existing, is_active)
                        .await;
                    added.context_at(archive, "read the backups")?;
                }
                (None, Some(time)) => plan.add_point(archive, &index, time)?,
                (None, None) if is_active => {
                    return Err(Error::new(format!(
                        "The backup {} is still being written. Turn off ottla.backup.enable in its cluster, and wait for four \
                         of its intervals.",
                        archive.id
                    )));
                }
                (None, None) => plan
                    .add_backup(archive, &index)
                    .await
                    .context_at(archive, "list the backup")?,
            }
        }
        if plan.steps.is_empty() {
            let reasons = [plan.notes, plan.remaining].concat();
            return Err(Error::new(match reasons.is_empty() {
                true => format!(
                    "No backup has the topic {}.",
                    Quoted(filter.topic.as_deref().unwrap_or_default())
                ),
                false => format!("Nothing can be erased. {}", reasons.join(" ")),
            }));
        }
        Ok(plan)
    }

    fn add_point(&mut self, archive: &Archive, index: &Index, time: i64) -> Result<(), Error> {
        let backup = format!("{}/{time}", archive.id);
        if !index.states.contains_key(&time) && !index.is_erased(time) {
            return Err(Error::new(format!(
                "The bucket has no restore point {backup}."
            )));
        }
        let step = ErasureStep::new(
            archive,
            index,
            (time, Marker::Erased),
            vec![archive.id.state_key(time)],
        );
        self.steps.push(ErasureStep {
            backup,
            restore_points: 1,
            ..step
        });
        self.notes.push(
            "This removes only the manifest. While the backup is written, its cluster deletes the records that no other restore \
             point has."
                .to_owned(),
        );
        Ok(())
    }

    async fn add_backup(&mut self, archive: &Archive, index: &Index) -> Result<(), StoreError> {
        let times = index
            .states
            .keys()
            .chain(index.markers.iter().map(|it| &it.0));
        let newest = times.copied().max().unwrap_or_default();
        let mut keys = keys(archive, &archive.id.key("")).await?;
        let marker = archive.marker_key(newest, Marker::AllErased);
        keys.retain(|it| *it != marker);
        self.steps.push(ErasureStep::new(
            archive,
            index,
            (newest, Marker::AllErased),
            keys,
        ));
        self.notes.push(
            "The segments that tiered storage has not deleted stay in the directories TOPIC-ID, since the cluster may use them."
                .to_owned(),
        );
        Ok(())
    }

    async fn add_topics(
        &mut self,
        archive: &Archive,
        index: &Index,
        filter: &Filter,
        existing: &BTreeSet<TopicId>,
        is_active: bool,
    ) -> Result<(), StoreError> {
        let (topics, newest) = self.find_topics(archive, index, filter).await?;
        let backup = archive.id.to_string();
        for (id, found) in topics {
            let topic = format!("{} with the id {id}", Quoted(&found.name));
            if existing.contains(&id) {
                self.notes
                    .push(format!("The topic {topic} exists, and is not erased."));
            } else if found.is_current && is_active {
                let sentences = match is_own(archive, existing) {
                    true => &mut self.remaining,
                    false => &mut self.notes,
                };
                sentences.push(format!(
                    "The topic {topic} is in the newest restore point of {backup}, and is not erased. If it was just deleted, \
                     wait for the next one."
                ));
            } else if found.is_current
                && filter.backup.is_none()
                && index.erased_topics().get(&id) < Some(&newest)
            {
                self.remaining.push(format!(
                    "The topic {topic} still existed when the backup {backup} ended. To erase it there, add --backup={}.",
                    shell_word(&backup)
                ));
            } else {
                self.add_topic(archive, index, (id, found), newest).await?;
            }
        }
        Ok(())
    }

    /// The topics of `filter`, and the time of the newest readable state.
    async fn find_topics(
        &mut self,
        archive: &Archive,
        index: &Index,
        filter: &Filter,
    ) -> Result<(BTreeMap<TopicId, Found>, i64), StoreError> {
        // The objects of a withdrawn restore point stay for as long as the store refuses to delete them.
        let times = index
            .states
            .keys()
            .rev()
            .chain(index.withdrawn.keys().rev());
        let reads = stream::iter(times).map(|it| archive.root(*it));
        let mut reads = reads.buffered(CONCURRENT_REQUESTS);
        let (mut topics, mut newest, mut unreadable) = (BTreeMap::<_, Found>::new(), None, None);
        // An undelete may have brought an id back under another name.
        let mut current = BTreeSet::new();
        while let Some(result) = reads.next().await {
            match result {
                Ok(root) => {
                    if newest.is_none() {
                        (newest, current) = (
                            Some(root.time),
                            root.topics.iter().map(|it| it.id).collect(),
                        );
                    }
                    for gone in root
                        .departed
                        .into_iter()
                        .filter(|it| filter.matches(&it.name, it.id))
                    {
                        let found = topics.entry(gone.id).or_default();
                        (found.name, found.is_current) = (gone.name, current.contains(&gone.id));
                    }
                    for topic in root
                        .topics
                        .into_iter()
                        .filter(|it| filter.matches(&it.name, it.id))
                    {
                        let found = topics.entry(topic.id).or_default();
                        (found.name, found.restore_points) = (
                            topic.name,
                            found.restore_points
                                + usize::from(index.states.contains_key(&root.time)),
                        );
                        found.is_current = current.contains(&topic.id);
                    }
                }
                Err(error) if error.reason() == StoreCause::Missing => {}
                Err(error) if is_unreadable(&error) => unreadable = Some(error),
                Err(error) => return Err(error),
            }
        }
        let sentence = |error| format!("An unreadable restore point may have the topic: {error}.");
        self.remaining.extend(unreadable.map(sentence));
        Ok((topics, newest.unwrap_or_default()))
    }

    async fn add_topic(
        &mut self,
        archive: &Archive,
        index: &Index,
        (id, found): (TopicId, Found),
        newest: i64,
    ) -> Result<(), StoreError> {
        let directory = format!("{}-{id}/", found.name);
        let mut all = keys(archive, &archive.id.key(format_args!("topics/{id}/"))).await?;
        all.extend(keys(archive, &archive.id.key("chunks/")).await?);
        all.extend(keys(archive, &(archive.holds().notes_prefix() + &directory)).await?);
        // Later objects belong to a topic that was undeleted meanwhile.
        let is_old = |time| found.is_current || time <= newest;
        all.retain(|key| match archive.id.object(key) {
            Some(Object::Part(_, name)) => is_old(name.time),
            Some(Object::Chunk { topic, time, .. }) => topic == id && is_old(time),
            Some(Object::Note(_)) => true,
            Some(Object::Pack(_)) | None => false,
        });
        let is_chosen = |pack: PackId| is_old(pack.time);
        let shared =
            PackErasure::plan(archive, id, BTreeSet::new(), is_chosen, &mut self.remaining).await?;
        let step = ErasureStep::new(archive, index, (newest, Marker::TopicErased(id)), all);
        let (noted, stored) = (step.segment_ids(), keys(archive, &directory).await?);
        if stored
            .iter()
            .filter_map(|it| ObjectName::parse(it))
            .any(|it| !noted.contains(&it.id))
        {
            self.remaining.push(format!(
                "Tiered storage has not deleted all segments in {}. Run `ottla topics --purge --topic={}`, and this command again \
                 a minute later. If the cluster is gone, delete that directory.",
                Escaped(&directory),
                shell_word(&format!("{}:{id}", found.name))
            ));
        }
        self.steps.push(ErasureStep {
            topic: Some((found.name, id)),
            restore_points: found.restore_points,
            shared,
            ..step
        });
        Ok(())
    }

    /// Erases. Objects that the store refuses to delete or to replace are added to [`Self::remaining`].
    ///
    /// # Errors
    /// When the store fails.
    pub async fn run(&mut self) -> Result<(), Error> {
        let (mut refused, mut refusal) = (0_usize, None);
        let mut damage = None;
        for ErasureStep {
            archive,
            marker,
            keys,
            shared,
            ..
        } in &self.steps
        {
            if let Some((time, marker)) = *marker {
                archive
                    .put_marker(time, marker)
                    .await
                    .context_at(archive, "mark the erasure")?;
            }
            let deletions = stream::iter(keys).map(|key| archive.delete(key));
            let rewrites = stream::iter(&shared.packs).map(|it| shared.erase(archive, *it));
            // A pack that a killed node was writing may have the erased records too.
            let folder = archive.id.key("");
            let abandoned = stream::iter([&folder]).then(|it| archive.bucket.delete_abandoned(it));
            let mut results = std::pin::pin!(
                deletions
                    .buffer_unordered(CONCURRENT_REQUESTS)
                    .chain(rewrites.buffer_unordered(CONCURRENT_PACKS))
                    .chain(abandoned)
            );
            while let Some(result) = results.next().await {
                match result {
                    Err(error) if error.reason() == StoreCause::Refused => {
                        (refused, refusal) = (refused + 1, Some(error))
                    }
                    Err(error) if is_lasting(&error) => damage = Some(error),
                    result => result.context_at(archive, "finish the erasure")?,
                }
            }
        }
        self.remaining.extend(refusal.map(|error| {
            format!("The store has refused {refused} of the deletions. Run the command again when it allows them. {error}")
        }));
        self.remaining.extend(damage.as_ref().map(unreadable_pack));
        self.report_overlap().await
    }

    /// Reports an erasure that began meanwhile. If two rewrite a pack at once, one brings back what the other has erased.
    async fn report_overlap(&mut self) -> Result<(), Error> {
        let own = BTreeSet::from_iter(
            self.steps
                .iter()
                .filter_map(|it| Some(it.topic.as_ref()?.1)),
        );
        for step in self.steps.iter().filter(|it| !it.shared.packs.is_empty()) {
            let index = step.archive.index().await;
            let erased = index
                .context_at(&step.archive, "finish the erasure")?
                .erased_topics();
            if erased
                .iter()
                .any(|(id, time)| !own.contains(id) && step.erased.get(id) != Some(time))
            {
                self.remaining.push(format!(
                    "Another erasure ran in {} at the same time, and each may have undone a part of the other. Run both again, one after the other.",
                    step.backup
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        state::State,
        testing::{archive, full_state},
    };

    #[tokio::test]
    async fn a_topic_is_erased_from_a_restore_point_that_the_store_has_refused_to_delete() {
        let (_directory, archive) = archive("c", 1);
        let later = State {
            time: 2000,
            topics: Vec::new(),
            groups: Vec::new(),
            ..full_state()
        };
        for state in [full_state(), later] {
            archive.put_state(&state).await.unwrap();
        }
        archive.put_marker(1000, Marker::Expired).await.unwrap();
        let filter = Filter {
            topic: Some("prices".to_owned()),
            ..Filter::default()
        };
        let plan = Erasure::plan(&archive.bucket, &filter, &BTreeSet::new(), 2000).await;
        let step = plan.unwrap().steps.remove(0);
        assert_eq!((step.restore_points, step.objects()), (0, 1));
    }
}
