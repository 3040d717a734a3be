//! Creates, changes, pauses and deletes a link.

use ottla_client::{
    AlterConfig, ConfigResource, ErrorCode, Isolation, NewTopic, OffsetSpec, TopicPartition,
    relay::producer_floor::{producer_floor, wait_for_floor},
};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, LINK, MirrorState, STATE, STATE_TOPIC, is_link_name},
    system_topics::PRODUCER_ID_FLOOR,
};

use super::{Switch, Tool, alter, listed, names_of, refuse, set_state};
use crate::{
    Cause, Context as _, Failure, Settings, State, Subject,
    report::Round,
    store::{Key, Link, Value},
};

/// The most links of a cluster.
const MAX_LINKS: usize = 100;

impl Tool<'_> {
    /// Creates the link, after a broker has reached its source.
    ///
    /// # Errors
    /// When the link exists with other settings, or the source cannot be reached. No link is left then.
    pub async fn create(&self, settings: &Settings) -> Result<(), Failure> {
        if !is_link_name(&self.name) {
            return Err(Failure::new(
                "The name of a link has 1 to 64 letters, digits, dots, dashes and underscores.",
            ));
        }
        self.load().await?;
        self.reports().await.map_err(|it| {
            it.reworded(format!(
                "The link was not created, since every broker of this cluster must take part in it. {it}"
            ))
        })?;
        let (existing, count) = {
            let records = self.store.read();
            (records.link(&self.name).cloned(), records.links().count())
        };
        match existing.filter(|it| it.cluster.is_some()) {
            Some(link) if link.settings == settings.given => {
                self.say(format_args!(
                    "The link {} exists with these settings.",
                    self.name
                ));
                return Ok(());
            }
            Some(_) => {
                return Err(Failure::new(format!(
                    "The link {} exists. --alter changes its settings.",
                    self.name
                )));
            }
            None if count >= MAX_LINKS => {
                return Err(Failure::new(format!(
                    "A cluster has at most {MAX_LINKS} links."
                )));
            }
            None => self.create_state_topic().await?,
        }
        let mut link = Link {
            settings: settings.given.clone(),
            cluster: None,
            is_paused: false,
        };
        match self.prepare(&link).await {
            Ok(cluster) => link.cluster = Some(cluster),
            Err(failure) => {
                let removed = self.write(&[(Key::Link(self.name.clone()), None)]).await;
                let rest = removed.err().map(|it| format!(" {it}")).unwrap_or_default();
                return Err(failure.reworded(format!("The link was not created. {failure}{rest}")));
            }
        }
        let round = self.store_and_await_round(&link).await;
        let cluster = link.cluster.unwrap_or_default();
        self.say(format_args!(
            "Created the link {} from the cluster {cluster}.",
            self.name
        ));
        self.show(&round?);
        self.await_visible(&[]).await
    }

    /// Lets a broker find the source's cluster id, and moves this cluster's producer ids beyond the source's.
    async fn prepare(&self, link: &Link) -> Result<String, Failure> {
        let round = self.store_and_await_round(link).await?;
        let cluster = round.cluster.clone().ok_or_else(|| first_problem(&round))?;
        let own = self
            .target
            .describe_partitions(&[])
            .await
            .context_at(&self.target, "reach the cluster")?;
        if own.cluster_id.as_ref() == Some(&cluster) {
            return Err(Failure::new(format!(
                "The source has the id of this cluster, {cluster}."
            )));
        }
        let (brokers, action) = (
            ConfigResource::new(ConfigResource::BROKER, ""),
            "raise the producer ids",
        );
        let current = self
            .target
            .describe_configs(std::slice::from_ref(&brokers))
            .await
            .context_at(&self.target, action)?;
        let current = current
            .into_iter()
            .flat_map(|it| it.1)
            .find(|it| it.name == PRODUCER_ID_FLOOR);
        let current = current.and_then(|it| it.value?.trim().parse().ok());
        let floor = producer_floor((self.clock)(), current.map(|it| (it, (self.clock)())));
        let change = [AlterConfig::set(PRODUCER_ID_FLOOR, floor.to_string())];
        self.target
            .alter_configs(&brokers, &change)
            .await
            .context_at(&self.target, action)?;
        wait_for_floor(&self.target, floor, "linked").await?;
        Ok(cluster)
    }

    async fn create_state_topic(&self) -> Result<(), Failure> {
        if self.store.read().offset > 0 {
            return Ok(());
        }
        // A stop needs this topic, so brokers that are down now count too.
        let brokers = self
            .target
            .describe_cluster(true)
            .await
            .context_at(&self.target, "list the brokers")?
            .nodes
            .len();
        let topic = NewTopic::new(STATE_TOPIC)
            .partitions(1)
            .replication_factor(brokers.min(3).saturate());
        // Small segments are compacted soon, which keeps a broker's start short.
        let topic = topic.config("segment.bytes", "16777216");
        let action = format!("create {STATE_TOPIC}");
        for created in self
            .target
            .create_topics(&[topic])
            .await
            .context_at(&self.target, &action)?
        {
            match created.result {
                Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {}
                result => result.context_at(&self.target, &action)?,
            }
        }
        Ok(())
    }

    /// Shows a round without its remarks on topics that are not selected.
    pub(super) fn show_of(&self, mut round: Round, options: &Switch) {
        round
            .remarks
            .retain(|it| !matches!(&it.subject, Subject::Topic(name) if !options.selects(name)));
        self.show(&round);
    }

    pub(super) fn show(&self, round: &Round) {
        for remark in &round.remarks {
            self.say(format_args!(
                "{}: {}",
                if remark.is_problem { "Problem" } else { "Note" },
                remark.text
            ));
        }
    }

    /// Replaces the link's settings. Its source must stay the same cluster.
    ///
    /// # Errors
    /// When the source cannot be reached with them. The earlier settings are put back then.
    pub async fn alter(&self, settings: &Settings) -> Result<(), Failure> {
        let (earlier, _) = self.link().await?;
        let link = Link {
            settings: settings.given.clone(),
            ..earlier.clone()
        };
        if link.is_paused {
            self.write(&[(Key::Link(self.name.clone()), Some(Value::Link(link)))])
                .await?;
            self.say(format_args!(
                "Changed the link {}. It is paused, so the settings were not tried.",
                self.name
            ));
            return self.await_visible(&[]).await;
        }
        let round = match self.store_and_await_round(&link).await {
            Ok(round) if round.cluster == link.cluster => round,
            failed => {
                let cause = failed.map_or_else(|it| it, |round| first_problem(&round));
                let restored = self
                    .write(&[(Key::Link(self.name.clone()), Some(Value::Link(earlier)))])
                    .await;
                return Err(cause.reworded(match restored {
                    Ok(()) => format!("The link keeps its earlier settings. {cause}"),
                    Err(second) => format!(
                        "The link may have the new settings, which have failed. {cause}\n{second}"
                    ),
                }));
            }
        };
        self.say(format_args!("Changed the link {}.", self.name));
        self.show(&round);
        self.await_visible(&[]).await
    }

    /// Deletes a link whose topics are all stopped. They stay, with their ACLs and groups.
    ///
    /// # Errors
    /// When a topic is still a copy.
    pub async fn delete(&self) -> Result<(), Failure> {
        self.link().await?;
        let topics = self.status().await?.topics;
        let is_gone = |it: &crate::TopicStatus| {
            it.problem
                .as_ref()
                .is_some_and(|it| it.cause == Cause::Deleted)
        };
        let copies = names_of(
            topics
                .iter()
                .filter(|it| it.state != State::Stopped && !is_gone(it)),
        );
        if !copies.is_empty() {
            return Err(Failure::new(format!(
                "The link still has copies: {}. Open them with --promote or --stop, or delete them.",
                listed(&copies)
            )));
        }
        let mut changes = vec![(Key::Link(self.name.clone()), None)];
        {
            let records = self.store.read();
            let shown = std::collections::BTreeSet::from_iter(names_of(&topics));
            let mut hidden = records
                .bindings()
                .filter(|it| it.1.link == self.name && !shown.contains(it.0));
            if hidden.any(|it| records.fork(&it.1.run).is_none()) {
                return Err(Failure::new(
                    "The link still has copies that the user may not describe.",
                ));
            }
            changes.extend(
                records
                    .claims(&self.name)
                    .map(|it| (Key::Claim(it.0.to_owned()), None)),
            );
            // The forks of the topics that exist stay, for a reverse.
            let kept = std::collections::BTreeSet::from_iter(names_of(
                topics.iter().filter(|it| !is_gone(it)),
            ));
            let unused = records
                .bindings()
                .filter(|it| it.1.link == self.name && !kept.contains(it.0));
            changes.extend(unused.flat_map(|it| records.unbind(it.0)));
            let acls = records.acls().filter(|it| it.0 == self.name);
            changes.extend(acls.map(|it| (Key::Acl(self.name.clone(), (&it.1).into()), None)));
        }
        self.write(&changes).await?;
        self.await_visible(&[]).await?;
        self.say(format_args!("Deleted the link {}.", self.name));
        Ok(())
    }

    /// Pauses or resumes the selected copies. Without a selection, that includes the search for new topics.
    ///
    /// # Errors
    /// When no topic is selected, or the brokers do not apply the change in time.
    pub async fn set_paused(&self, options: &Switch, is_paused: bool) -> Result<(), Failure> {
        let (mut link, _) = self.link().await?;
        let topics = match options.topics {
            Some(_) if link.is_paused && !is_paused => {
                return Err(Failure::new(format!(
                    "The whole link {} is paused. Resume it without --topics.",
                    self.name
                )));
            }
            Some(_) => self.select(options).await?,
            None => {
                link.is_paused = is_paused;
                self.write(&[(Key::Link(self.name.clone()), Some(Value::Link(link)))])
                    .await?;
                self.status().await?.topics
            }
        };
        let is_detached = |cause| matches!(cause, Cause::Deleted | Cause::Detached);
        let topics = topics
            .iter()
            .filter(|it| !matches!(it.state, State::Stopping | State::Stopped));
        let topics = names_of(
            topics.filter(|it| !it.problem.as_ref().is_some_and(|it| is_detached(it.cause))),
        );
        let (state, done) = match is_paused {
            true => (MirrorState::Paused, "Paused"),
            false => (MirrorState::Copy, "Resumed"),
        };
        if !is_paused {
            self.give_up_promote(&topics, options).await?;
            self.write(&self.releases(&topics)).await?;
        }
        set_state(&self.target, &topics, state).await?;
        self.applied(&self.target, &topics, state).await?;
        self.await_visible(&[]).await?;
        self.say(format_args!(
            "{done} {} topic(s) of the link {}.",
            topics.len(),
            self.name
        ));
        Ok(())
    }

    /// Starts copies that the link does not create itself: into existing topics without records, and of stopped topics that
    /// were deleted since.
    ///
    /// # Errors
    /// When no such topic is selected, or one has records.
    pub async fn start(&self, options: &Switch) -> Result<(), Failure> {
        let (link, settings) = self.link().await?;
        let (_, at_source) = self.source(options).await?;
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
        self.take_over(&empty, &started, (&link, &settings)).await?;
        self.say(format_args!("Started {} topic(s).", started.len()));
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

fn first_problem(round: &Round) -> Failure {
    Failure::new(
        round
            .remarks
            .first()
            .map(|it| it.text.clone())
            .unwrap_or_default(),
    )
}
