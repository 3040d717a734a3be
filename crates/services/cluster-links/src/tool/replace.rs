//! Replaces a topic of this cluster by a new copy, for `--reverse` and `--recover`.

mod plan;

use ottla_client::{
    Admin, AlterConfig, ConfigResource, ErrorCode, Isolation, NewTopic, OffsetSpec, TopicMetadata,
    TopicPartition,
};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, MirrorState},
    system_topics::{OWNER, RELEASED},
};

use super::{
    Switch, Tool, alter,
    claim::Claimed,
    history::{History, settings_of},
    listed,
    save::replication_factor,
    states_of,
    wait::Pending,
};
use crate::{
    Context as _, Failure, Settings,
    store::{Link, Replacement},
    sync::settings::{new_copy, not_followed},
};

/// A link, and a client of its source.
pub(super) struct Origin<'a> {
    pub(super) link: &'a Link,
    pub(super) settings: &'a Settings,
    pub(super) source: &'a Admin,
}

/// A topic that is to be replaced.
pub(super) struct Replaced<'a> {
    pub(super) name: &'a str,
    pub(super) here: &'a TopicMetadata,
    pub(super) there: &'a TopicMetadata,
    /// The offset of each partition from which the source may lack its records. Earlier ones have yet to be compared.
    pub(super) shared: Vec<i64>,
    /// For a reverse, the run of the source's former copy.
    pub(super) reverses: Option<String>,
    /// Whether its own records and its longer retention are given up.
    pub(super) is_given_up: bool,
}

impl Tool<'_> {
    /// The high watermarks of a topic of this cluster.
    pub(super) async fn ends(
        &self,
        name: &str,
        topic: &TopicMetadata,
    ) -> Result<Vec<i64>, Failure> {
        let partitions = Vec::from_iter(
            topic
                .partitions
                .iter()
                .map(|it| TopicPartition::new(name, it.index)),
        );
        let ends = self
            .target
            .list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted)
            .await;
        Ok(ends
            .context_at(&self.target, format_args!("read the ends of {name}"))?
            .into_values()
            .collect())
    }

    /// Saves the own records of a topic that is sealed or paused, deletes it, and creates its new copy.
    pub(super) async fn replace(
        &self,
        origin: &Origin<'_>,
        topic: &Replaced<'_>,
        claimed: Claimed,
    ) -> Result<(), Failure> {
        let name = topic.name;
        let prepared = Box::pin(self.prepare_deletion(origin, topic, claimed)).await;
        let copy = prepared.map_err(|it| it.reworded(format!("{name} is kept. {it}")))?;
        let action = format!("delete {name}");
        for deleted in self
            .target
            .delete_topics(&[name.to_owned()])
            .await
            .context_at(&self.target, &action)?
        {
            deleted.result.context_at(&self.target, &action)?;
        }
        // A client that still runs would soon create an open topic of this name.
        let action = format!("create the new copy of {name}");
        let created = self
            .target
            .create_topics(&[copy])
            .await
            .context_at(&self.target, &action)?
            .pop();
        if topic.reverses.is_none() {
            let changes = self.store.read().unbind(name);
            self.write(&changes).await?;
        }
        match created.map(|it| it.result) {
            Some(Err(error)) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => self
                .take_over_namesake(origin, topic)
                .await
                .context(&action),
            created => created
                .transpose()
                .map(drop)
                .context_at(&self.target, &action),
        }
    }

    /// The new copy under `name`, and the properties that it inherits.
    async fn successor(
        &self,
        (origin, topic): (&Origin<'_>, &Replaced<'_>),
        history: &History,
        name: &str,
    ) -> Result<(NewTopic, Replacement), Failure> {
        let resource = ConfigResource::topic(topic.name);
        let theirs = settings_of(origin.source, &[topic.name]).await?.concat();
        let keeps_history = self.is_protected(topic) && history.longer().next().is_some();
        let mut settings = not_followed(origin.settings, &resource, history.settings.clone());
        let longer = history.longer().filter(|_| keeps_history);
        settings.extend(longer.map(|it| (it.key.clone(), it.from.clone())));
        let own = Replacement {
            settings,
            keeps_history,
            replication_factor: replication_factor(topic.here),
            reverses: (topic.reverses.clone())
                .or_else(|| self.store.read().binding(topic.name)?.reverses.clone()),
        };
        let cluster = origin.link.cluster.as_deref().unwrap_or_default();
        let copy_of = CopyOf::new(
            &self.name,
            cluster,
            topic.there.partitions.len().saturate(),
            origin.settings.follows_start && !keeps_history,
        );
        Ok((
            new_copy(origin.settings, (name, &copy_of), &theirs, &own),
            own,
        ))
    }

    /// Saves all that the deletion would lose, and checks that nothing has changed meanwhile. Returns the new copy.
    async fn prepare_deletion(
        &self,
        origin: &Origin<'_>,
        topic: &Replaced<'_>,
        claimed: Claimed,
    ) -> Result<NewTopic, Failure> {
        let name = topic.name;
        let ends = self.ends(name, topic.here).await?;
        let history = self.history_of(origin, topic).await?;
        if !topic.is_given_up {
            let from = self.first_own((origin, topic), &history, true).await?;
            self.save((name, topic.here), &from).await?;
        }
        let (copy, own) = self.successor((origin, topic), &history, name).await?;
        let (here, there) = (
            self.present(&self.target, name).await?,
            self.present(origin.source, name).await?,
        );
        let is_unchanged = here.is_some_and(|it| {
            (it.0.id, it.0.partitions.len()) == (topic.here.id, ends.len())
                && it.1 != MirrorState::Open
        }) && there.is_some_and(|it| {
            it.0.id == topic.there.id && (topic.reverses.is_none() || it.1 == MirrorState::Open)
        }) && self.ends(name, topic.here).await? == ends;
        self.confirm(claimed, &[name]).await?;
        if !is_unchanged {
            return Err(Failure::new(
                "It has changed here or at the source while its records were saved.",
            ));
        }
        let mut changes = self.changed_claims(&[name], |it| it.replacement = Some(own.clone()));
        if topic.reverses.is_some() {
            // A binding from an earlier switch would keep the link from copying the topic.
            changes.extend(self.store.read().unbind(name));
        }
        self.write(&changes).await?;
        if self
            .target
            .protected_topic(name)
            .await
            .context_at(&self.target, "read its settings")?
            .is_some()
        {
            alter(
                &self.target,
                [(name, vec![AlterConfig::set(OWNER, RELEASED)])],
            )
            .await?;
        }
        Ok(copy)
    }

    /// The metadata and the state of a topic, if it exists.
    async fn present(
        &self,
        cluster: &Admin,
        name: &str,
    ) -> Result<Option<(TopicMetadata, MirrorState)>, Failure> {
        let mut metadata = cluster
            .describe_partitions(&[name.into()])
            .await
            .context_at(cluster, format_args!("describe {name}"))?;
        let topic = metadata.topics.remove(name).filter(|it| it.error.is_none());
        Ok(topic.zip(states_of(cluster, &[name]).await?.remove(name)))
    }

    /// Turns the topic that has taken the name of the deleted one into a copy, unless the link has created it.
    async fn take_over_namesake(
        &self,
        origin: &Origin<'_>,
        topic: &Replaced<'_>,
    ) -> Result<(), Failure> {
        let name = topic.name;
        let found = self.until(async || {
            let found = self
                .present(&self.target, name)
                .await?
                .filter(|it| it.0.id != topic.here.id);
            found.ok_or_else(|| Pending::retry("The new topic is not visible yet.".to_owned()))
        });
        let (new, state) = found.await?;
        if state.is_copy() {
            return Ok(());
        }
        if new.partitions.len() > topic.there.partitions.len()
            || replication_factor(&new) < replication_factor(topic.here)
        {
            return Err(Failure::new(
                "A client has created a topic of that name. Stop the client, and delete that topic.",
            ));
        }
        let own = self
            .store
            .read()
            .claim(name)
            .and_then(|it| it.replacement.clone());
        let changes = own
            .into_iter()
            .flat_map(|it| it.settings)
            .map(|(key, value)| AlterConfig::set(key, value));
        alter(&self.target, [(name, changes.collect())]).await?;
        self.take_over(
            &[(name, new.partitions.len())],
            &[],
            (origin.link, origin.settings),
        )
        .await
    }

    /// Waits until the link has bound `topics` on all brokers, and shows its findings.
    pub(super) async fn await_copies(
        &self,
        topics: &[&str],
        options: &Switch,
    ) -> Result<(), Failure> {
        let mut last = None;
        let bound = self.until(async || {
            last = Some(self.next_round().await.map_err(Pending::Refused)?);
            self.store.refresh().await?;
            let missing = Vec::from_iter(
                topics
                    .iter()
                    .filter(|it| self.store.read().binding(it).is_none()),
            );
            match missing.is_empty() {
                true => Ok(()),
                false => Err(Pending::retry(format!(
                    "The link does not copy {} yet, and keeps trying.",
                    listed(&missing)
                ))),
            }
        });
        let bound = bound.await;
        self.show_of(last.unwrap_or_default(), options);
        bound?;
        self.await_visible(topics).await
    }
}
