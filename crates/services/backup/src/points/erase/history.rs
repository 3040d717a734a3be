//! Erases a topic that still exists from all restore points but the newest.
//!
//! A later state names only objects of the newest one and new objects, so the writer needs none of the erased ones. The
//! marker also makes it copy the topic again, which sheds the records that the log has removed.

use std::collections::BTreeSet;

use ottla_objects::Bucket;
use ottla_tiering::StoreError;
use ottla_types::{
    TopicId,
    text::{Quoted, joined},
};

use super::{Erasure, ErasureStep, PackErasure, keys};
use crate::{
    Context, Error,
    archive::{Archive, Marker, Object},
    pack::PackId,
    points::Filter,
    state::{Mark, MarkKind},
};

impl Erasure {
    /// Plans to erase the history of the topic of `filter`, which must match only one backup. Unless `filter` names that
    /// backup, the topic must be among the `existing` ones of the cluster. Changes nothing.
    ///
    /// # Errors
    /// When the store fails, or the newest restore point is unreadable, lacks the topic, or lacks some of its records.
    pub async fn plan_history(
        bucket: &Bucket,
        filter: &Filter,
        existing: &BTreeSet<TopicId>,
    ) -> Result<Self, Error> {
        let (Some(topic), (backup, None)) = (&filter.topic, filter.split()?) else {
            return Err(Error::new(
                "The erasure of a history needs a topic, and no time.",
            ));
        };
        let is_named = backup.is_some_and(|it| it.contains('/'));
        let mut plan = Self::default();
        for archive in &filter.archives(bucket).await? {
            plan.add_history(archive, filter, (!is_named).then_some(existing))
                .await
                .context_at(archive, "read the newest restore point")?;
        }
        match &plan.steps[..] {
            [] if !plan.notes.is_empty() => Err(Error::new(format!(
                "Nothing can be erased. {}",
                plan.notes.join(" ")
            ))),
            [] => Err(Error::new(format!(
                "No backup has the topic {} in its newest restore point.",
                Quoted(topic)
            ))),
            [_] => Ok(plan),
            steps => Err(Error::new(format!(
                "Several backups have the topic. Choose one with --backup: {}",
                joined(steps.iter().map(|it| &it.backup))
            ))),
        }
    }

    async fn add_history(
        &mut self,
        archive: &Archive,
        filter: &Filter,
        existing: Option<&BTreeSet<TopicId>>,
    ) -> Result<(), StoreError> {
        let index = archive.index().await?;
        let Some(&newest) = index.states.keys().next_back() else {
            return Ok(());
        };
        let (root, erased) = (archive.root(newest).await?, index.erased_topics());
        let mut topics = root
            .topics
            .iter()
            .filter(|it| erased.get(&it.id) < Some(&newest));
        let Some(entry) = topics.find(|it| filter.matches(&it.name, it.id)) else {
            return Ok(());
        };
        let id = entry.id;
        if existing.is_some_and(|it| !it.contains(&id)) {
            self.notes.push(format!(
                "The backup {} has a topic of that name, which may be another cluster's. Give --bootstrap-server of its cluster, or \
                 name it with --backup.",
                archive.id
            ));
            return Ok(());
        }
        let lacks_records = |it: &&Mark| match it.kind {
            MarkKind::RecordsLost | MarkKind::UnfinishedRestore => {
                it.topic.is_none_or(|it| it == id)
            }
            MarkKind::Incomplete => it.topic == Some(id),
            MarkKind::Stale | MarkKind::UnprovedCut => false,
        };
        if let Some(mark) = root.marks.iter().find(lacks_records) {
            self.notes.push(format!(
                "The newest restore point of {} is marked {}, so earlier ones may have the only copy of some records. Run \
                 `ottla health`, restore what you need, and acknowledge any loss.",
                archive.id,
                mark.kind.name()
            ));
            return Ok(());
        }
        let state = archive.load(&root, |it| it.id == id).await?;
        let chunks = BTreeSet::from_iter(state.chunks().map(|it| &it.name));
        let segments = BTreeSet::from_iter(state.segments().map(|it| it.segment.id));
        let mut all = keys(archive, &archive.id.key(format_args!("topics/{id}/"))).await?;
        all.extend(keys(archive, &archive.id.key("chunks/")).await?);
        all.extend(keys(archive, &archive.holds().notes_prefix()).await?);
        all.retain(|key| match archive.id.object(key) {
            Some(Object::Chunk {
                topic, time, name, ..
            }) => topic == id && time < newest && !chunks.contains(&name),
            // A state of version 1 does not name its segments.
            Some(Object::Note(note)) => {
                root.whole.is_none()
                    && note.segment.topic_id == id
                    && note.time < newest
                    && !segments.contains(&note.segment.id)
            }
            Some(Object::Part(..) | Object::Pack(_)) | None => false,
        });
        let spared = state.chunks().filter_map(|it| it.slot).collect();
        let is_chosen = |pack: PackId| !pack.has_parts && pack.time < newest;
        self.steps.push(ErasureStep {
            shared: PackErasure::plan(archive, id, spared, is_chosen, &mut self.remaining).await?,
            topic: Some((entry.name.clone(), id)),
            restore_points: index
                .states
                .range(..newest)
                .filter(|it| erased.get(&id) < Some(it.0))
                .count(),
            ..ErasureStep::new(
                archive,
                &index,
                ((newest - 1).max(0), Marker::TopicErased(id)),
                all,
            )
        });
        self.notes.push(
            "The newest restore point keeps its copy, which may have removed records too. After an erasure the cluster makes a new \
             copy, and a second erasure then removes the old one. Check the result with `ottla backup search`."
                .to_owned(),
        );
        Ok(())
    }
}
