//! Starts the copies that a link does not create itself.

use ottla_client::{Admin, AlterConfig, ConfigResource, Isolation, OffsetSpec, TopicPartition};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, LINK, MirrorState, STATE},
    text::counted,
};

use super::{Switch, Tool, alter, history::Pair, refuse, require_execute, set_state};
use crate::{Context as _, Failure, Settings, Subject, store::Link};

impl Tool<'_> {
    /// Starts copies that the link does not create itself: into existing topics without records, and of stopped topics that
    /// were deleted since.
    ///
    /// # Errors
    /// When no such topic is selected, one has records, or one would lose a guarantee and `--execute` is missing.
    pub async fn start(&self, options: &Switch) -> Result<(), Failure> {
        let (link, settings) = self.link().await?;
        let (source, at_source) = self.source(options).await?;
        let here = self
            .target
            .describe_all_partitions()
            .await
            .context_at(&self.target, "list the topics")?;
        let (mut started, mut empty, mut obstacles) = (Vec::new(), Vec::new(), Vec::new());
        for (name, topic) in at_source
            .topics
            .iter()
            .filter(|it| options.selects(it.0) && settings.selects(it.0, ""))
        {
            let is_stopped = {
                let records = self.store.read();
                records
                    .binding(name)
                    .map(|it| records.fork(&it.run).is_some())
            };
            match (here.topics.get(name), is_stopped) {
                (_, Some(false)) | (None, None) => continue,
                (None, Some(true)) => {}
                (Some(local), _) if local.partitions.len() > topic.partitions.len() => {
                    obstacles.push(format!(
                        "{name} has more partitions here than at the source."
                    ));
                }
                (Some(local), _) => empty.push((&**name, local.partitions.len())),
            }
            started.push(&**name);
        }
        obstacles.extend(self.used(&empty).await?);
        refuse("started", &obstacles)?;
        if started.is_empty() {
            return Err(Failure::new(
                "No topic of the source matches --topics and needs --start. The link copies new topics by itself.",
            ));
        }
        let pairs = Vec::from_iter(empty.iter().filter_map(|&(name, _)| {
            Some((name, here.topics.get(name)?, at_source.topics.get(name)?))
        }));
        self.plan_start((&source, &settings), &pairs, options)
            .await?;
        self.take_over(&empty, &started, (&link, &settings)).await?;
        self.say(format_args!("Started {}.", counted(started.len(), "topic")));
        if !link.is_paused {
            let mut round = self.next_round().await?;
            round
                .remarks
                .retain(|it| matches!(&it.subject, Subject::Topic(name) if options.selects(name)));
            self.show(&round);
        }
        self.load().await?;
        started.retain(|it| self.store.read().binding(it).is_some());
        self.await_visible(&started).await
    }

    /// Shows the settings that were set on `topics` and that the link lowers. With any, fails unless it is to be executed.
    async fn plan_start(
        &self,
        (source, settings): (&Admin, &Settings),
        topics: &[Pair<'_>],
        options: &Switch,
    ) -> Result<(), Failure> {
        let mut outcome = Ok(());
        for ((name, ..), history) in topics
            .iter()
            .zip(Box::pin(self.histories(source, topics)).await?)
        {
            let topic = ConfigResource::topic(*name);
            for lowered in history.lowered_by(settings) {
                if history
                    .settings
                    .iter()
                    .any(|it| it.name == lowered.key && it.is_set_on(&topic))
                {
                    self.say(format_args!("{name}: {lowered}, as at the source."));
                    outcome = require_execute(options);
                }
            }
        }
        outcome
    }

    /// Turns topics without records, with their numbers of partitions, into copies, and deletes the bindings of `unbound`.
    pub(super) async fn take_over(
        &self,
        empty: &[(&str, usize)],
        unbound: &[&str],
        (link, settings): (&Link, &Settings),
    ) -> Result<(), Failure> {
        // A producer may write between the look and the change, so the topics are closed and looked at again.
        let names = Vec::from_iter(empty.iter().map(|it| it.0));
        set_state(&self.target, &names, MirrorState::Sealed).await?;
        self.settle(&self.target, (&names, MirrorState::Sealed), |_, _| Ok(()))
            .await?;
        let obstacles = self.used(empty).await?;
        if !obstacles.is_empty() {
            set_state(&self.target, &names, MirrorState::Open).await?;
        }
        refuse("started", &obstacles)?;
        let changes = Vec::from_iter(unbound.iter().flat_map(|it| self.store.read().unbind(it)));
        self.write(&changes).await?;
        let source = link.cluster.as_deref().unwrap_or_default();
        let copies = empty.iter().map(|(name, count)| {
            (
                *name,
                as_copy(&CopyOf::new(
                    &self.name,
                    source,
                    (*count).saturate(),
                    settings.follows_start,
                )),
            )
        });
        alter(&self.target, copies).await?;
        self.applied(&self.target, &names, MirrorState::Copy).await
    }

    /// A sentence for each of the topics, with their numbers of partitions, that has ever had a record.
    async fn used(&self, topics: &[(&str, usize)]) -> Result<Vec<String>, Failure> {
        let partitions = topics.iter().flat_map(|(name, count)| {
            (0..)
                .take(*count)
                .map(|index| TopicPartition::new(*name, index))
        });
        let ends = (self.target)
            .list_offsets(
                &Vec::from_iter(partitions),
                OffsetSpec::Latest,
                Isolation::ReadUncommitted,
            )
            .await;
        let used = ends
            .context_at(&self.target, "read the ends of the topics")?
            .into_iter()
            .filter(|it| it.1 > 0);
        let used = std::collections::BTreeSet::from_iter(used.map(|it| it.0.topic));
        Ok(used
            .iter()
            .map(|name| {
                format!("{name} has had records in this cluster. To give them up, delete it and use --start. A former source takes --reverse.")
            })
            .collect())
    }
}

/// The settings that turn a topic into a copy.
pub(super) fn as_copy(copy_of: &CopyOf) -> Vec<AlterConfig> {
    vec![
        AlterConfig::set(STATE, MirrorState::Copy.name()),
        AlterConfig::set(LINK, copy_of.to_string()),
    ]
}
