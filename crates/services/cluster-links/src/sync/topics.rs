//! Creates copies for the source's new topics, binds them, and adds partitions.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{
    Admin, AlterConfig, ClientError, ClusterMetadata, ConfigEntry, ConfigResource, NewPartitions,
    NewTopic, TopicMetadata,
};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, LINK, MirrorState, STATE},
    system_topics::{DEFAULT_REGISTRY_TOPIC, OWNER, REGISTRY},
};
use tracing::info;

use super::{
    explain,
    settings::{self, TOPICS_PER_REQUEST},
};
use crate::{
    Context as _, Failure, Remark, Subject, View,
    service::Context,
    store::{Binding, Key, Replacement, Value},
};

/// The most partitions that one request creates.
const PARTITIONS_PER_REQUEST: usize = 2000;

/// The topics of one link in one round.
pub(super) struct Topics<'a> {
    context: &'a Context<'a>,
    pub(super) view: &'a View,
    /// The copies that are not stopped.
    bound: BTreeMap<Arc<str>, Binding>,
    pub(super) stopped: BTreeSet<Arc<str>>,
    /// The copies whose source topic is deleted or replaced.
    pub(super) orphaned: BTreeSet<Arc<str>>,
    /// The copies that follow their source topic now, apart from any failed partitions.
    pub(super) following: BTreeMap<Arc<str>, Binding>,
    /// The source's topics that are to get a copy or a binding.
    pub(super) new: BTreeSet<Arc<str>>,
}

fn problem(topic: &str, text: impl std::fmt::Display) -> Remark {
    let text = format!("The topic {topic} {text}");
    Remark::problem(Subject::Topic(topic.to_owned()), text)
}

fn unreadable(error: &ClientError) -> String {
    let reason = explain(error, "DescribeConfigs on the topic");
    format!("its settings cannot be read at the source: {reason}")
}

pub(super) fn without_settings(topic: &str, error: &ClientError) -> Remark {
    problem(topic, format_args!("is not copied: {}", unreadable(error)))
}

impl<'a> Topics<'a> {
    /// Names the first new topics in a round that cannot create any. The source may be gone before the next round.
    pub(super) fn name_uncopied(&self) -> impl Iterator<Item = Remark> {
        const MOST: usize = 20;
        let first = self.new.iter().take(MOST);
        first.map(|topic| problem(topic, "is not copied yet."))
    }

    pub(super) fn of(context: &'a Context<'a>, view: &'a View) -> Self {
        let (mut bound, mut stopped) = (BTreeMap::new(), BTreeSet::new());
        let records = context.store.read();
        for (name, binding) in records.bindings().filter(|it| it.1.link == context.name) {
            match records.fork(&binding.run) {
                Some(_) => drop(stopped.insert(name.into())),
                None => drop(bound.insert(name.into(), binding.clone())),
            }
        }
        Self {
            context,
            view,
            bound,
            stopped,
            orphaned: BTreeSet::new(),
            following: BTreeMap::new(),
            new: BTreeSet::new(),
        }
    }

    pub(super) fn are_none_copied(&self) -> bool {
        self.bound.is_empty() && self.new.is_empty()
    }

    /// Whether the source has further partitions of a copy that does not follow it now, such as a paused one.
    pub(super) fn are_outgrown(&self, metadata: &ClusterMetadata) -> bool {
        let mut resting = self
            .bound
            .keys()
            .filter(|it| !self.following.contains_key(*it));
        resting.any(|name| {
            let sides = metadata.topics.get(name).zip(self.view.closed.get(name));
            sides.is_some_and(|(there, here)| there.partitions.len() > here.partitions)
        })
    }

    pub(super) fn are_all_stopped(&self) -> bool {
        self.bound.is_empty() && !self.stopped.is_empty()
    }

    /// Deletes the bindings of deleted topics whose source topic is deleted too, or is no longer selected.
    pub(super) async fn forget_retired(
        &mut self,
        metadata: &ClusterMetadata,
    ) -> Result<(), Failure> {
        let (context, view, mut changes) = (self.context, self.view, Vec::new());
        {
            let records = context.store.read();
            for (name, binding) in records.bindings().filter(|it| it.1.link == context.name) {
                let has_source = (metadata.topics.get(name)).is_some_and(|it| {
                    !it.error.is_none() || it.id.to_string() == binding.source_id
                });
                let is_wanted = has_source && context.settings.selects(name, &view.registry_topic);
                if !is_wanted
                    && view
                        .ids
                        .get(name)
                        .is_none_or(|it| it.to_string() != binding.id)
                {
                    changes.extend(records.unbind(name));
                    self.bound.remove(name);
                    self.stopped.remove(name);
                } else if !has_source && self.bound.contains_key(name) {
                    self.orphaned.insert(name.into());
                }
            }
        }
        context.store.write(&changes, context.now_ms()).await
    }

    /// Finds the copies that follow their source, and the source's topics that need one.
    pub(super) async fn compare(
        &mut self,
        source: &Admin,
        metadata: &ClusterMetadata,
        remarks: &mut Vec<Remark>,
    ) {
        let (context, view) = (self.context, self.view);
        let mut unbound = Vec::new();
        for (name, topic) in metadata.topics.iter().filter(|it| it.1.error.is_none()) {
            let (records, local) = (context.store.read(), view.closed.get(name));
            if let Some(binding) = self.bound.get(name) {
                let is_copying = local.is_some_and(|it| {
                    it.state == MirrorState::Copy && it.id.to_string() == binding.id
                });
                if is_copying && binding.source_id == topic.id.to_string() {
                    self.following.insert(Arc::clone(name), binding.clone());
                }
            } else if self.stopped.contains(name) {
                let text = "is not copied: its copy was stopped and deleted. --start copies it again. Otherwise add it to topics.exclude.";
                remarks.extend((!view.ids.contains_key(name)).then(|| problem(name, text)));
            } else if !topic.is_internal && context.settings.selects(name, &view.registry_topic) {
                let other = records
                    .binding(name)
                    .filter(|it| records.fork(&it.run).is_none());
                unbound.push((name, topic, other.map(|it| it.link.clone())));
            }
        }
        if self.bound.contains_key(DEFAULT_REGISTRY_TOPIC)
            && view.registry_topic != DEFAULT_REGISTRY_TOPIC
        {
            let text = format!(
                "This cluster's registry reads {}, so it does not serve the copied schemas.",
                view.registry_topic
            );
            remarks.push(Remark::note(Subject::Link, text));
        }
        for batch in unbound.chunks(TOPICS_PER_REQUEST) {
            let resources = Vec::from_iter(batch.iter().map(|it| ConfigResource::topic(&**it.0)));
            let described = source
                .describe_config_keys(&resources, &[STATE, LINK, OWNER])
                .await;
            for ((name, topic, other_link), entries) in batch.iter().zip(described) {
                let entries = entries.map_err(|it| unreadable(&it));
                let obstacle = entries.and_then(|entries| {
                    let value = |key| entries.iter().find(|it| it.name == key)?.value.as_deref();
                    let is_copy = value(STATE).is_some_and(|it| MirrorState::named(it).is_copy());
                    let origin = value(LINK).and_then(CopyOf::parse).filter(|_| is_copy);
                    if origin.is_some_and(|it| it.source == view.cluster_id) {
                        // It would come back to the cluster that it was copied from.
                        return Ok(());
                    }
                    if value(OWNER) == Some(REGISTRY) && ***name != view.registry_topic {
                        return Err(format!(
                            "it has the source's schemas, but this cluster's registry reads {}. Give both registries the same topic, or add it to topics.exclude.",
                            view.registry_topic
                        ));
                    }
                    self.obstacle(name, topic, other_link.as_deref())?;
                    self.new.insert(Arc::clone(name));
                    Ok(())
                });
                remarks.extend(
                    obstacle
                        .err()
                        .map(|it| problem(name, format_args!("is not copied: {it}"))),
                );
            }
        }
    }

    fn obstacle(
        &self,
        name: &str,
        topic: &TopicMetadata,
        other_link: Option<&str>,
    ) -> Result<(), String> {
        if topic.id.is_zero() {
            return Err("it has no topic id, so its deletion would go unnoticed. The source needs Kafka 2.8, also in \
                        inter.broker.protocol.version."
                .to_owned());
        }
        if let Some(link) = other_link {
            return Err(format!(
                "the link {link} copies a topic of that name. Add it to topics.exclude."
            ));
        }
        if !self.view.ids.contains_key(name) || self.awaits_binding(name) {
            return Ok(());
        }
        if (self.view.closed.get(name)).is_some_and(|it| it.state == MirrorState::Sealed) {
            return Err("it is sealed in this cluster. --reverse makes it a copy.".to_owned());
        }
        let risk = match name == self.view.registry_topic {
            true => " Copied records then have schema ids that mean other schemas here.",
            false => "",
        };
        Err(format!(
            "this cluster has a topic of that name. --reverse takes over a former source, and --start an empty topic. To keep it, \
             add it to topics.exclude.{risk}"
        ))
    }

    /// Whether the topic was created for this link.
    fn awaits_binding(&self, name: &str) -> bool {
        let local = self.view.closed.get(name).filter(|it| it.state.is_copy());
        local.and_then(|it| it.copy_of.as_ref()).is_some_and(|it| {
            it.link == self.context.name && Some(&it.source) == self.context.link.cluster.as_ref()
        })
    }

    fn copy_of(&self, name: &str, topic: &TopicMetadata) -> CopyOf {
        CopyOf::new(
            &self.context.name,
            self.context.link.cluster.as_deref().unwrap_or_default(),
            topic.partitions.len().saturate(),
            self.context.settings.follows_start && !self.context.store.read().keeps_history(name),
        )
    }

    /// Binds the new topics that exist here, and creates the others. Returns whether it has done either.
    pub(super) async fn create(
        &self,
        source: &Admin,
        metadata: &ClusterMetadata,
        remarks: &mut Vec<Remark>,
    ) -> Result<bool, Failure> {
        let (mut bindings, mut missing) = (Vec::new(), Vec::new());
        for (name, topic) in self
            .new
            .iter()
            .filter_map(|it| metadata.topics.get_key_value(it))
        {
            let Some(id) = self.view.ids.get(name) else {
                missing.push((&**name, topic));
                continue;
            };
            let claim = self.context.store.read().claim(name).cloned();
            bindings.extend(claim.as_ref().map(|_| (Key::Claim(name.to_string()), None)));
            let binding = Binding {
                link: self.context.name.clone(),
                cluster: self.copy_of(name, topic).source,
                source_id: topic.id.to_string(),
                id: id.to_string(),
                // Two brokers that bind a topic at once agree on this name.
                run: format!("{}.{id}", topic.id),
                keeps_history: self.context.store.read().keeps_history(name),
                reverses: claim.and_then(|it| it.replacement?.reverses),
            };
            bindings.push((
                Key::Binding(name.to_string()),
                Some(Value::Binding(binding)),
            ));
        }
        self.context
            .store
            .write(&bindings, self.context.now_ms())
            .await?;
        let mut has_changed = !bindings.is_empty();
        for batch in missing.chunks(TOPICS_PER_REQUEST) {
            let resources = Vec::from_iter(batch.iter().map(|it| ConfigResource::topic(it.0)));
            let described = source.describe_each_config(&resources, false).await;
            let (mut topics, mut partitions) = (Vec::new(), 0);
            for (&(name, topic), entries) in batch.iter().zip(described) {
                match entries {
                    Ok(entries) => topics.push(self.new_topic(name, topic, &entries)),
                    Err(error) => remarks.push(without_settings(name, &error)),
                }
                partitions += topic.partitions.len();
                if partitions >= PARTITIONS_PER_REQUEST {
                    has_changed |= self
                        .create_all(&std::mem::take(&mut topics), remarks)
                        .await?;
                    partitions = 0;
                }
            }
            has_changed |= self.create_all(&topics, remarks).await?;
        }
        Ok(has_changed)
    }

    fn new_topic(&self, name: &str, topic: &TopicMetadata, entries: &[ConfigEntry]) -> NewTopic {
        let of_source = topic
            .partitions
            .iter()
            .map(|it| it.replicas.len())
            .min()
            .unwrap_or(1);
        let of_source: i16 = of_source.min(self.view.brokers).saturate();
        let claim = self.context.store.read().claim(name).cloned();
        let own = claim
            .and_then(|it| it.replacement)
            .unwrap_or_else(|| Replacement {
                settings: BTreeMap::new(),
                replication_factor: of_source.max(self.view.replication_factor),
                reverses: None,
                keeps_history: false,
            });
        settings::new_copy(
            &self.context.settings,
            (name, &self.copy_of(name, topic)),
            entries,
            &own,
        )
    }

    async fn create_all(
        &self,
        topics: &[NewTopic],
        remarks: &mut Vec<Remark>,
    ) -> Result<bool, Failure> {
        if topics.is_empty() {
            return Ok(false);
        }
        let mut has_created = false;
        for created in self
            .context
            .target
            .create_topics(topics)
            .await
            .context_at(self.context.target, "create topics")?
        {
            match created.result {
                Ok(()) => {
                    info!(
                        "The link {} has created the copy {}.",
                        self.context.name, created.name
                    );
                    has_created = true;
                }
                Err(error) => remarks.push(problem(
                    &created.name,
                    format_args!("cannot be created here: {error}"),
                )),
            }
        }
        Ok(has_created)
    }

    /// Gives the copies the source's number of partitions, which the controller reads from [`LINK`].
    pub(super) async fn grow(
        &self,
        metadata: &ClusterMetadata,
        remarks: &mut Vec<Remark>,
    ) -> Result<(), Failure> {
        let (mut notes, mut larger) = (BTreeMap::new(), Vec::new());
        for name in self.following.keys() {
            let Some((topic, local)) = metadata.topics.get(name).zip(self.view.closed.get(name))
            else {
                continue;
            };
            let wanted = self.copy_of(name, topic);
            if local.copy_of.as_ref() != Some(&wanted) {
                notes.insert(
                    ConfigResource::topic(&**name),
                    vec![AlterConfig::set(LINK, wanted.to_string())],
                );
            }
            if topic.partitions.len() > local.partitions {
                larger.push(NewPartitions {
                    topic: name.to_string(),
                    total: wanted.partitions,
                    assignments: None,
                });
            }
        }
        for (resource, result) in settings::alter(self.context.target, notes).await {
            remarks.extend(
                result
                    .err()
                    .map(|it| problem(&resource.name, format_args!("cannot be updated: {it}"))),
            );
        }
        for batch in larger.chunks(TOPICS_PER_REQUEST) {
            for grown in self
                .context
                .target
                .create_partitions(batch)
                .await
                .context_at(self.context.target, "add partitions")?
            {
                let error = grown.result.err();
                remarks.extend(error.map(|it| {
                    problem(
                        &grown.name,
                        format_args!("lacks new partitions of the source: {it}"),
                    )
                }));
            }
        }
        Ok(())
    }
}
