//! Erases a topic that still exists from all restore points but the newest.
//!
//! A later state names only objects of the newest one and new objects, so the writer needs none of the erased ones. The
//! marker also makes it copy the topic again, which sheds the records that the log has removed.

use std::collections::BTreeSet;

use ottla_objects::Bucket;
use ottla_tiering::StoreError;
use ottla_types::text::{Quoted, joined};

use super::{Erasure, ErasureStep, keys};
use crate::{
    Context, Error,
    archive::{Archive, Marker, Object},
    points::Filter,
};

impl Erasure {
    /// Plans to erase the history of the topic of `filter`, which must match only one backup. Changes nothing.
    ///
    /// # Errors
    /// When the store fails, or the newest restore point is unreadable or lacks the topic.
    #[doc(hidden)]
    pub async fn plan_history(bucket: &Bucket, filter: &Filter) -> Result<Self, Error> {
        let (Some(topic), (_, None)) = (&filter.topic, filter.split()?) else {
            return Err(Error::new(
                "The erasure of a history needs a topic, and no time.",
            ));
        };
        let mut plan = Self::default();
        for archive in &filter.archives(bucket).await? {
            plan.add_history(archive, filter)
                .await
                .context_at(archive, "read the newest restore point")?;
        }
        match &plan.steps[..] {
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

    async fn add_history(&mut self, archive: &Archive, filter: &Filter) -> Result<(), StoreError> {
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
            Some(Object::Part(..)) | None => false,
        });
        self.steps.push(ErasureStep {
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
        if !root.marks.is_empty() {
            self.notes.push("The newest restore point is marked, so earlier ones may have records that it lacks. See `ottla backup list`.".to_owned());
        }
        Ok(())
    }
}
