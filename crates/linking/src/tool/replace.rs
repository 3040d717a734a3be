//! `--reverse` and `--recover`: turn a topic of this cluster into a copy, after saving the records that only it has.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use ottla_client::{
    AlterConfig, ClusterMetadata, ConfigResource, Decompressor, ErrorCode, Isolation, NewTopic,
    OffsetSpec, TopicMetadata, TopicPartition,
    relay::{
        exact::prepare,
        writer::{self, Writer},
    },
};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, MirrorState},
    system_topics::{OWNER, RELEASED, RESTORE_IN_PROGRESS},
};

use super::{
    Switch, Tool, alter,
    compare::{Reader, compare, fetcher, ranges},
    link::as_copy,
    load, refuse, set_state,
};
use crate::{
    Cause, Context as _, Failure, State, Subject, TopicStatus,
    store::{self, Binding, Fact, Fork, Key, Link, Store, Value},
};

/// The longest name of a topic.
const MAX_NAME: usize = 249;

/// The topic that gets the saved records of `topic`.
fn saved_name(topic: &str, metadata: &TopicMetadata) -> String {
    let id = String::from_iter(
        metadata
            .id
            .to_string()
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .take(8),
    );
    let suffix = format!(".saved-{id}");
    format!(
        "{}{suffix}",
        topic.get(..MAX_NAME - suffix.len()).unwrap_or(topic)
    )
}

/// A former source, and the place at which the other cluster has left it.
struct Former<'a> {
    name: &'a Arc<str>,
    here: &'a TopicMetadata,
    there: &'a TopicMetadata,
    fork: Fork,
}

impl Former<'_> {
    /// Whether the topic has exactly the records that both sides share, if it has these ends.
    fn is_at_fork(&self, ends: &[i64]) -> bool {
        self.fork.ends == ends && self.fork.shared == ends
    }
}

impl Tool<'_> {
    /// Makes the selected topics, from which the link's source once copied, copies of that cluster.
    ///
    /// # Errors
    /// When no such topic is selected, or its records cannot be saved. It is not deleted then.
    pub async fn reverse(&self, options: &Switch) -> Result<(), Failure> {
        let ((link, settings), (source, there)) = (self.link().await?, self.source(options).await?);
        let here = self
            .target
            .describe_all_partitions()
            .await
            .context("list the topics")?;
        let theirs = Store::new(
            source.cluster().connector().clone(),
            store::Shared::default(),
        );
        load(&source, &theirs).await?;
        let status = crate::describe(&source).await?;
        let stopped = status
            .links
            .iter()
            .flat_map(|it| &it.topics)
            .filter(|it| it.state != State::Stopped);
        let closed = std::collections::BTreeSet::from_iter(
            stopped
                .map(|it| &*it.name)
                .chain(status.sealed.iter().map(String::as_str)),
        );
        let (mut topics, mut obstacles) = (formers(&theirs, (&here, &there), options), Vec::new());
        let (mut reversed, sealed) = (0, crate::describe(&self.target).await?.sealed);
        let sealed = std::collections::BTreeSet::from_iter(sealed);
        topics.retain(|it| {
            let records = self.store.read();
            let binding = records
                .binding(it.name)
                .filter(|binding| binding.id == it.here.id.to_string());
            let is_done = binding.is_some_and(|it| records.fork(&it.run).is_none())
                && !sealed.contains(&**it.name);
            reversed += usize::from(is_done);
            !is_done
        });
        for name in topics.iter().map(|it| &**it.name) {
            if closed.contains(name) {
                obstacles.push(format!(
                    "{name} is not open at the source. Finish its --promote or --stop there."
                ));
            } else if !settings.selects(name, "") || link.is_paused {
                obstacles.push(format!("{name} would not be copied: the link is paused, or its topics.include or topics.exclude leave it out."));
            }
        }
        refuse("reversed", &obstacles)?;
        if topics.is_empty() {
            self.say(format_args!("No selected topic needs a reverse. The source has stopped or promoted {reversed} that follow it already."));
            return Ok(());
        }
        if !options.executes {
            for topic in &topics {
                let ends = self.ends(topic.name, topic.here).await?;
                match topic.is_at_fork(&ends) {
                    true => self.say(format_args!(
                        "{}: ends at the fork, and continues as a copy.",
                        topic.name
                    )),
                    false => {
                        let from = self
                            .confirm_shared(&source, topic.name, topic.fork.shared.clone())
                            .await?;
                        self.show_replacement((topic.name, topic.here), &from, &ends);
                    }
                }
            }
            self.say("These topics refuse producers from then on.");
            self.proceeds(options);
            return Ok(());
        }
        let sealed = self
            .seal(
                &self.target,
                &Vec::from_iter(topics.iter().map(|it| &**it.name)),
            )
            .await;
        let sealed = sealed.map_err(|it| {
            Failure(format!(
                "Nothing was reversed, and the topics may be sealed. Repeat the command. {it}"
            ))
        })?;
        let mut kept = Vec::new();
        for topic in &topics {
            let ends = Vec::from_iter(
                sealed
                    .get(&**topic.name)
                    .into_iter()
                    .flatten()
                    .map(|it| it.end),
            );
            match topic.is_at_fork(&ends) {
                true => kept.push(topic),
                false => {
                    let from = self
                        .confirm_shared(&source, topic.name, topic.fork.shared.clone())
                        .await?;
                    self.replace((topic.name, topic.here), &from, true).await?;
                }
            }
        }
        self.adopt(&kept, &link, settings.follows_start).await?;
        self.say(format_args!(
            "Reversed {} topic(s): {} continue in place, and {} are copied anew.",
            topics.len(),
            kept.len(),
            topics.len() - kept.len()
        ));
        self.show_round(&link, options).await
    }

    /// Binds sealed topics that end at their fork.
    async fn adopt(
        &self,
        topics: &[&Former<'_>],
        link: &Link,
        follows_start: bool,
    ) -> Result<(), Failure> {
        let (cluster, now) = (link.cluster.clone().unwrap_or_default(), (self.clock)());
        let (mut changes, mut settings) = (Vec::new(), Vec::new());
        for topic in topics {
            let binding = Binding {
                link: self.name.clone(),
                cluster: cluster.clone(),
                source_id: topic.there.id.to_string(),
                id: topic.here.id.to_string(),
                run: format!("{:016x}", getrandom::u64().context("read random numbers")?),
            };
            changes.push((
                Key::Binding(topic.name.to_string()),
                Some(Value::Binding(binding.clone())),
            ));
            for (index, end) in (0..).zip(&topic.fork.ends) {
                changes
                    .push(binding.fact(Fact::Epoch(index, end - 1), Some(Value::Epoch(-1, *end))));
                changes.push(binding.fact(
                    Fact::CaughtUp(index),
                    Some(Value::CaughtUp(topic.fork.time_ms.min(now))),
                ));
            }
            let copy_of = CopyOf::new(
                &self.name,
                &cluster,
                topic.fork.ends.len().saturate(),
                follows_start,
            );
            settings.push((&**topic.name, as_copy(&copy_of)));
        }
        let names = Vec::from_iter(settings.iter().map(|it| it.0));
        self.write(&changes).await?;
        alter(&self.target, settings).await?;
        self.applied(&self.target, &names, MirrorState::Copy).await
    }

    /// Copies the selected topics anew whose copy has failed.
    ///
    /// # Errors
    /// When the source lacks such a topic, or its records cannot be saved. It is not deleted then.
    pub async fn recover(&self, options: &Switch) -> Result<(), Failure> {
        let (link, settings) = self.link().await?;
        let selected = self.select(options).await?;
        let (source, there) = self.source(options).await?;
        let here = self
            .target
            .describe_all_partitions()
            .await
            .context("list the topics")?;
        let (mut topics, mut obstacles) = (Vec::new(), Vec::new());
        for topic in selected
            .iter()
            .filter(|it| !matches!(it.state, State::Stopping | State::Stopped))
        {
            let name = &*topic.name;
            let source_id = self
                .store
                .read()
                .binding(name)
                .map(|it| it.source_id.clone());
            let is_recreated = there
                .topics
                .get(name)
                .zip(source_id)
                .is_some_and(|(topic, id)| topic.id.to_string() != id);
            match topic.problem.as_ref().map(|it| it.cause) {
                None | Some(Cause::Passing) if !is_recreated => {}
                Some(Cause::Detached) => {
                    obstacles.push(format!("{name} may have records of its own. Use --stop."))
                }
                _ if !there.topics.contains_key(name) => obstacles.push(format!(
                    "The source has no topic {name}, so its copy stays. --stop opens it."
                )),
                _ if !settings.selects(name, "") || link.is_paused => {
                    obstacles.push(format!("{name} would not be copied: the link is paused, or its topics.include or topics.exclude leave it out."));
                }
                _ => topics.push((topic, is_recreated)),
            }
        }
        refuse("recovered", &obstacles)?;
        if topics.is_empty() {
            self.say("No selected topic has failed.");
            return Ok(());
        }
        for (topic, is_recreated) in &topics {
            let name = &*topic.name;
            let mut from = first_own_offsets(topic, *is_recreated || !settings.follows_start);
            if here.topics.contains_key(name) {
                from = self.confirm_shared(&source, name, from).await?;
            }
            match here.topics.get(name) {
                Some(local) if options.executes => {
                    self.replace((name, local), &from, false).await?
                }
                Some(local) => {
                    self.show_replacement((name, local), &from, &self.ends(name, local).await?)
                }
                None if options.executes => {
                    self.write(&[(Key::Binding(name.to_owned()), None)]).await?
                }
                None => self.say(format_args!("{name}: is copied anew.")),
            }
        }
        if self.proceeds(options) {
            self.say(format_args!("{} topic(s) are copied anew.", topics.len()));
            self.show_round(&link, options).await?;
        }
        Ok(())
    }

    async fn show_round(&self, link: &Link, options: &Switch) -> Result<(), Failure> {
        let mut round = self.store_and_await_round(link).await?;
        round
            .remarks
            .retain(|it| !matches!(&it.subject, Subject::Topic(name) if !options.selects(name)));
        self.show(&round);
        Ok(())
    }

    /// The high watermarks of a topic of this cluster.
    async fn ends(&self, name: &str, topic: &TopicMetadata) -> Result<Vec<i64>, Failure> {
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
            .context(format_args!("read the ends of {name}"))?
            .into_values()
            .collect())
    }

    fn show_replacement(&self, (name, topic): (&str, &TopicMetadata), from: &[i64], ends: &[i64]) {
        let own = ends.iter().enumerate().map(|(index, end)| {
            end.saturating_sub(from.get(index).copied().unwrap_or(0))
                .max(0)
        });
        match own.sum::<i64>() {
            0 => self.say(format_args!("{name}: is deleted here, and copied anew.")),
            count => self.say(format_args!(
                "{name}: up to {count} offset(s) that the source may lack are saved in {}. Then it is deleted here, and copied anew.",
                saved_name(name, topic)
            )),
        }
    }

    /// Saves each partition from its offset in `from` on, deletes the topic, and lets the link create it again.
    async fn replace(
        &self,
        (name, topic): (&str, &TopicMetadata),
        from: &[i64],
        is_sealed: bool,
    ) -> Result<(), Failure> {
        let unbind = [(Key::Binding(name.to_owned()), None)];
        if is_sealed {
            // A binding from an earlier switch would keep the link from copying the topic.
            self.write(&unbind).await?;
        } else {
            set_state(&self.target, &[name], MirrorState::Paused).await?;
            self.settle(&self.target, (&[name], MirrorState::Paused), |_, _| Ok(()))
                .await?;
        }
        self.save((name, topic), from).await.map_err(|it| {
            Failure(format!(
                "{name} is kept, since its records could not be saved. {it}"
            ))
        })?;
        if self
            .target
            .protected_topic(name)
            .await
            .context(format_args!("read the settings of {name}"))?
            .is_some()
        {
            alter(
                &self.target,
                [(name, vec![AlterConfig::set(OWNER, RELEASED)])],
            )
            .await?;
        }
        let action = format!("delete {name}");
        for deleted in self
            .target
            .delete_topics(&[name.to_owned()])
            .await
            .context(&action)?
        {
            deleted.result.context(&action)?;
        }
        match is_sealed {
            true => Ok(()),
            false => self.write(&unbind).await,
        }
    }

    /// Copies records to their offsets in a new topic, as a restore does, and compares the result.
    async fn save(
        &self,
        (name, topic): (&str, &TopicMetadata),
        from: &[i64],
    ) -> Result<(), Failure> {
        let partitions = Vec::from_iter(
            topic
                .partitions
                .iter()
                .map(|it| TopicPartition::new(name, it.index)),
        );
        let (stable, ends) = (
            ranges(&self.target, &partitions).await?,
            self.ends(name, topic).await?,
        );
        let mut own = BTreeMap::<TopicPartition, (Range<i64>, i64)>::new();
        for (index, ((partition, stable), end)) in stable.into_iter().zip(ends).enumerate() {
            let offsets = from.get(index).copied().unwrap_or(0).max(stable.start)..end;
            own.extend((!offsets.is_empty()).then_some((partition, (offsets, stable.end))));
        }
        if own.is_empty() {
            return Ok(());
        }
        let saved = saved_name(name, topic);
        let is_open = self.create_saved(&saved, topic).await?;
        let (client, reader) = (
            writer::client(&self.target),
            fetcher(&self.target, Isolation::ReadUncommitted),
        );
        let twin = |it: &TopicPartition| TopicPartition::new(&*saved, it.partition.0);
        for (partition, (offsets, _)) in own.iter().filter(|_| !is_open) {
            let mut writer = Writer::open(&client, twin(partition), offsets.clone()).await?;
            let (mut decompressor, start) = (Decompressor::new(), writer.end().max(offsets.start));
            let mut batches = Reader::new(&reader, partition.clone(), start..offsets.end);
            while let Some(fetched) = batches.next().await? {
                for batch in ottla_records::any_batches(fetched.bytes()) {
                    let batch = batch
                        .and_then(|it| it.check_crc().map(|()| it))
                        .context(format_args!("read {partition}"))?;
                    if let Some(prepared) = prepare(&batch, offsets, &mut decompressor)? {
                        writer.add(&prepared).await?;
                    }
                }
            }
            writer.abort_open(i64::MAX).await?;
        }
        let committed = fetcher(&self.target, Isolation::ReadCommitted);
        for (partition, (offsets, stable)) in &own {
            let sides = [
                (&committed, partition.clone()),
                (&committed, twin(partition)),
            ];
            let compared = compare(sides, offsets.start..*stable, None).await?;
            compared.map_err(|difference| {
                Failure(format!(
                    "In {}, {}. Delete that topic, and repeat the command.",
                    twin(partition),
                    difference.text
                ))
            })?;
        }
        alter(
            &self.target,
            [(&*saved, vec![AlterConfig::delete(RESTORE_IN_PROGRESS)])],
        )
        .await?;
        let count: i64 = own.values().map(|it| it.0.end - it.0.start).sum();
        self.say(format_args!("{name}: saved {count} offset(s) in the topic {saved}, at the same partitions and offsets."));
        Ok(())
    }

    /// Creates the topic for saved records. Returns whether an earlier run has filled and opened it.
    async fn create_saved(&self, saved: &str, like: &TopicMetadata) -> Result<bool, Failure> {
        let factor = like
            .partitions
            .iter()
            .map(|it| it.replicas.len())
            .min()
            .unwrap_or(1);
        let mut topic = NewTopic::new(saved)
            .partitions(like.partitions.len().saturate())
            .replication_factor(factor.saturate());
        for (key, value) in [
            ("cleanup.policy", "delete"),
            ("retention.ms", "-1"),
            ("retention.bytes", "-1"),
            (RESTORE_IN_PROGRESS, "true"),
        ] {
            topic = topic.config(key, value);
        }
        let action = format!("create {saved}");
        match self
            .target
            .create_topics(&[topic])
            .await
            .context(&action)?
            .pop()
            .map(|it| it.result)
        {
            Some(Err(error)) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                let entries = self
                    .target
                    .describe_config_keys(&[ConfigResource::topic(saved)], &[RESTORE_IN_PROGRESS])
                    .await
                    .pop();
                let mut entries = entries.transpose().context(&action)?.into_iter().flatten();
                Ok(!entries.any(|it| it.value.as_deref() == Some("true")))
            }
            created => created.transpose().context(&action).map(|_| false),
        }
    }
}

/// The selected topics of this cluster whose copies at the link's source have a fork.
fn formers<'a>(
    theirs: &Store,
    (here, there): (&'a ClusterMetadata, &'a ClusterMetadata),
    options: &Switch,
) -> Vec<Former<'a>> {
    let records = theirs.read();
    let former = |(name, topic): (&'a Arc<str>, &'a TopicMetadata)| {
        let (binding, copy) = (records.binding(name)?, there.topics.get(name)?);
        let is_pair = Some(&binding.cluster) == here.cluster_id.as_ref()
            && binding.source_id == topic.id.to_string()
            && binding.id == copy.id.to_string();
        let fork = records
            .fork(&binding.run)
            .filter(|_| is_pair && options.selects(name))?
            .clone();
        Some(Former {
            name,
            here: topic,
            there: copy,
            fork,
        })
    };
    here.topics.iter().filter_map(former).collect()
}

/// The offset of each partition from which a failed copy may have records that its source lacks. With `is_whole`, any may.
fn first_own_offsets(topic: &TopicStatus, is_whole: bool) -> Vec<i64> {
    let first =
        |partition: &crate::PartitionStatus| match partition.problem.as_ref().map(|it| it.cause) {
            _ if is_whole => 0,
            Some(Cause::Diverged(offset)) => offset,
            Some(Cause::MissedDeletions) => i64::MAX,
            None if partition.lag.is_some() => i64::MAX,
            // The partition has not been compared, or the source has deleted its records.
            _ => 0,
        };
    topic.partitions.iter().map(first).collect()
}
