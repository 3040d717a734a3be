//! `--reverse`: turns former sources into copies of the cluster that has taken over from them.

mod plan;

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{ClusterMetadata, TopicMetadata};
use ottla_types::{
    Saturate,
    cluster_mirror::{CopyOf, MirrorState},
    text::counted,
};

use super::{
    Switch, Tool, alter,
    history::{History, Pair},
    listed, load, refuse,
    replace::{Origin, Replaced},
    start::as_copy,
    states_of,
};
use crate::{
    Context as _, Failure, State,
    store::{self, Action, Binding, Fact, Fork, Key, Link, Store, Value},
};

/// A former source, and the place at which the other cluster has left it.
struct Former<'a> {
    name: &'a Arc<str>,
    here: &'a TopicMetadata,
    there: &'a TopicMetadata,
    fork: Fork,
    /// The run of the other cluster's copy.
    run: String,
}

impl Former<'_> {
    fn pair(&self) -> Pair<'_> {
        (self.name, self.here, self.there)
    }

    /// Whether the topic continues in place, if it has these ends. That takes exactly the last records that both sides share.
    fn stays(
        &self,
        ends: &[i64],
        history: &History,
        (origin, options): (&Origin<'_>, &Switch),
    ) -> bool {
        self.fork.ends == ends
            && self.fork.shared == ends
            && (options.accepts_loss || history.can_stay(origin.settings))
    }

    fn replaced(&self, options: &Switch) -> Replaced<'_> {
        Replaced {
            name: self.name,
            here: self.here,
            there: self.there,
            shared: self.fork.shared.clone(),
            reverses: Some(self.run.clone()),
            is_given_up: options.accepts_loss,
        }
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
            .context_at(&self.target, "list the topics")?;
        let theirs = Store::new(
            source.cluster().connector().clone(),
            store::Shared::default(),
        );
        load(&source, &theirs).await?;
        theirs.read().check_all_readable()?;
        let status = crate::describe(&source).await?;
        let stopped = status
            .links
            .iter()
            .flat_map(|it| &it.topics)
            .filter(|it| it.state != State::Stopped);
        let closed = BTreeSet::from_iter(
            stopped
                .map(|it| &*it.name)
                .chain(status.sealed.iter().map(String::as_str)),
        );
        let (mut topics, mut obstacles) = (formers(&theirs, (&here, &there), options), Vec::new());
        options.check_matches(
            &self.name,
            &Vec::from_iter(there.topics.keys().map(|it| &**it)),
        )?;
        let sealed = crate::describe(&self.target).await?.sealed;
        let sealed = BTreeSet::from_iter(sealed);
        topics.retain(|it| {
            let records = self.store.read();
            let binding = records
                .binding(it.name)
                .filter(|binding| binding.id == it.here.id.to_string());
            !binding.is_some_and(|binding| match records.fork(&binding.run) {
                None => !sealed.contains(&**it.name),
                // This topic was reversed and opened again since the source's fork.
                Some(_) => binding.reverses.as_ref() == Some(&it.run),
            })
        });
        // Without --topics, the command means those that the link selects.
        let report = self.reports().await?.pop().unwrap_or_default();
        let is_selected = |name: &str| settings.selects(name, &report.registry_topic);
        let is_left_out = |name: &str| options.topics.is_none() && !is_selected(name);
        let left_out = Vec::from_iter(
            topics
                .extract_if(.., |it| is_left_out(it.name))
                .map(|it| it.name),
        );
        if !left_out.is_empty() {
            self.say(format_args!(
                "The link does not select these topics, so they stay as they are: {}.",
                listed(&left_out)
            ));
        }
        for name in topics.iter().map(|it| &**it.name) {
            if closed.contains(name) {
                obstacles.push(format!(
                    "{name} is not open at the source. Finish its --promote or --stop there."
                ));
            } else if !is_selected(name) || link.is_paused {
                obstacles.push(format!("{name} would not be copied: the link is paused, or its topics.include or topics.exclude leave it out."));
            }
        }
        refuse("reversed", &obstacles)?;
        if options.executes {
            self.finish_claims(&sealed, options).await?;
        }
        let known = BTreeSet::from_iter(topics.iter().map(|it| &**it.name));
        self.show_strangers(sealed.iter().map(String::as_str).filter(|it| {
            options.selects(it)
                && there.topics.contains_key(*it)
                && !known.contains(it)
                && !is_left_out(it)
                && !closed.contains(it)
        }));
        if topics.is_empty() {
            self.say("No selected topic needs a reverse. That applies to a topic whose copy at the source was promoted or stopped last.");
            return Ok(());
        }
        let origin = Origin {
            link: &link,
            settings: &settings,
            source: &source,
        };
        refuse(
            "reversed",
            &self.plan_reverse(&origin, &topics, options).await?,
        )?;
        if !options.executes {
            self.say("These topics refuse producers from then on.");
            self.proceeds(options);
            return Ok(());
        }
        Box::pin(self.turn(&origin, &topics, options)).await
    }

    /// Names the sealed topics that the source has too, although not as their former copies.
    fn show_strangers<'t>(&self, topics: impl Iterator<Item = &'t str>) {
        let topics = Vec::from_iter(topics);
        if !topics.is_empty() {
            self.say(format_args!(
                "The source has no record of having copied these sealed topics, so they stay as they are: {}. To give up their \
                 records and copy the source's, delete them here.",
                listed(&topics)
            ));
        }
    }

    /// Waits for the copies of an earlier run that was interrupted after it had replaced or bound their topics.
    async fn finish_claims(
        &self,
        sealed: &BTreeSet<String>,
        options: &Switch,
    ) -> Result<(), Failure> {
        let begun = Vec::from_iter(
            self.store
                .read()
                .claims(&self.name)
                .filter(|(name, claim)| {
                    claim.action == Action::Reverse
                        && options.selects(name)
                        && !sealed.contains(*name)
                })
                .map(|it| it.0.to_owned()),
        );
        let mut states = states_of(
            &self.target,
            &Vec::from_iter(begun.iter().map(String::as_str)),
        )
        .await?;
        states.retain(|_, it| *it == MirrorState::Open);
        let begun = Vec::from_iter(
            begun
                .iter()
                .map(String::as_str)
                .filter(|it| !states.contains_key(it)),
        );
        if begun.is_empty() {
            return Ok(());
        }
        self.await_copies(&begun, options).await?;
        self.write(&self.releases(&begun)).await?;
        self.await_visible(&[]).await
    }

    /// Seals `topics`, and turns each into a copy.
    async fn turn(
        &self,
        origin: &Origin<'_>,
        topics: &[Former<'_>],
        options: &Switch,
    ) -> Result<(), Failure> {
        let names = Vec::from_iter(topics.iter().map(|it| &**it.name));
        let claimed = self.claim(&names, Action::Reverse).await?;
        let sealed = self.seal(&self.target, &names).await;
        let sealed = sealed.map_err(|it| {
            it.reworded(format!(
                "Nothing was reversed, and the topics may be sealed. Repeat the command. {it}"
            ))
        })?;
        let pairs = Vec::from_iter(topics.iter().map(Former::pair));
        let histories = Box::pin(self.histories(origin.source, &pairs)).await?;
        if !options.accepts_loss && histories.iter().any(History::is_longer) {
            self.check_keeping().await?;
        }
        let (mut kept, mut replaced, mut lost) = (Vec::new(), Vec::new(), Vec::new());
        for (topic, history) in topics.iter().zip(histories) {
            let ends = Vec::from_iter(
                sealed
                    .get(&**topic.name)
                    .into_iter()
                    .flatten()
                    .map(|it| it.end),
            );
            if topic.stays(&ends, &history, (origin, options)) {
                kept.push((topic, history.is_longer() && !options.accepts_loss));
                if options.accepts_loss && origin.settings.follows_start {
                    lost.extend(history.older);
                }
            } else {
                replaced.push(topic.replaced(options));
            }
        }
        // These come first, since the source may delete more while the records of the others are saved.
        self.confirm(claimed, &names).await?;
        self.record_losses(&lost).await?;
        self.adopt(&kept, origin.link, origin.settings.follows_start)
            .await?;
        for topic in &replaced {
            let lost = match topic.is_given_up {
                true => self.given_up(origin, topic).await?,
                false => Vec::new(),
            };
            self.show_deleted(&lost, "that the source may lack");
            self.replace(origin, topic, claimed).await?;
            if !lost.is_empty() {
                // A loss is recorded for a topic id, so it needs the new topic.
                self.await_copies(&[topic.name], options).await?;
                self.record_losses(&lost).await?;
            }
        }
        self.await_copies(&names, options).await?;
        self.say(format_args!(
            "Reversed {}: {} continued in place, and {} copied anew.",
            counted(topics.len(), "topic"),
            kept.len(),
            topics.len() - kept.len()
        ));
        Ok(())
    }

    /// Binds sealed topics that end at their fork, each with its value of [`Binding::keeps_history`].
    async fn adopt(
        &self,
        topics: &[(&Former<'_>, bool)],
        link: &Link,
        follows_start: bool,
    ) -> Result<(), Failure> {
        let (cluster, now) = (link.cluster.clone().unwrap_or_default(), (self.clock)());
        let (mut changes, mut settings) = (Vec::new(), Vec::new());
        for &(topic, keeps_history) in topics {
            let binding = Binding {
                link: self.name.clone(),
                cluster: cluster.clone(),
                source_id: topic.there.id.to_string(),
                id: topic.here.id.to_string(),
                run: format!("{:016x}", getrandom::u64().context("read random numbers")?),
                reverses: Some(topic.run.clone()),
                keeps_history,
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
                follows_start && !keeps_history,
            );
            settings.push((&**topic.name, as_copy(&copy_of)));
        }
        let names = Vec::from_iter(settings.iter().map(|it| it.0));

        self.write(&changes).await?;
        alter(&self.target, settings).await?;
        self.write(&self.releases(&names)).await?;
        self.applied(&self.target, &names, MirrorState::Copy).await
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
            && binding.source_id == topic.id.to_string();
        let mut fork = records
            .fork(&binding.run)
            .filter(|_| is_pair && options.selects(name))?
            .clone();
        if binding.id != copy.id.to_string() {
            // The source has deleted its former copy, and created another topic of that name.
            fork.shared.clear();
        }
        Some(Former {
            name,
            here: topic,
            there: copy,
            fork,
            run: binding.run.clone(),
        })
    };
    here.topics.iter().filter_map(former).collect()
}
