//! The plan of a replacement: the records that are saved or deleted, and the settings and group offsets that change.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{ErrorCode, OffsetSpec};
use ottla_types::text::{by_count, counted};

use super::{Origin, Replaced};
use crate::{
    Context as _, Failure, Switch, Tool,
    copy::first_lost,
    guarantees::{self, Lowered},
    listed,
    sync::{acls, groups},
    tool::{
        history::{History, offsets, partitions_of},
        losses::{Span, named},
        save::{replication_factor, saved_name},
    },
};

impl Tool<'_> {
    pub(super) async fn history_of(
        &self,
        origin: &Origin<'_>,
        topic: &Replaced<'_>,
    ) -> Result<History, Failure> {
        let pair = [(topic.name, topic.here, topic.there)];
        let mut all = Box::pin(self.histories(origin.source, &pair)).await?;
        Ok(all.pop().unwrap_or_default())
    }

    /// Whether the topic keeps a longer history of its own. An ordinary copy is meant to delete what its source has deleted.
    pub(super) fn is_protected(&self, topic: &Replaced<'_>) -> bool {
        !topic.is_given_up
            && (topic.reverses.is_some() || self.store.read().keeps_history(topic.name))
    }

    /// The offset of each partition from which the source may lack its records. Without `compares`, no record is read.
    pub(super) async fn first_own(
        &self,
        (origin, topic): (&Origin<'_>, &Replaced<'_>),
        history: &History,
        compares: bool,
    ) -> Result<Vec<i64>, Failure> {
        let (is_protected, mut shared) = (self.is_protected(topic), topic.shared.clone());
        shared.resize(topic.here.partitions.len(), 0);
        // The source may yet remove any of the records that it has now.
        if is_protected
            && (history.changes_policy(origin.settings)
                || history.longer().any(Lowered::is_of_compaction))
        {
            shared.fill(0);
        }
        let saves_older = is_protected && history.is_longer()
            || !origin.settings.follows_start && !topic.is_given_up;
        let older = history.older.iter().chain(&history.expired);
        let mut whole = lost_at_source(origin, topic).await?;
        whole.extend(older.filter(|_| saves_older).map(|it| it.0.partition.0));
        for (index, first) in (0..).zip(&mut shared) {
            if whole.contains(&index) {
                *first = 0;
            }
        }
        match compares {
            true => {
                Box::pin(self.confirm_shared(origin.source, topic.name, shared, !saves_older)).await
            }
            false => Ok(shared),
        }
    }

    /// The offsets that each partition of a topic has from its entry in `from` on.
    async fn spans_from(&self, name: &str, from: &[i64]) -> Result<Vec<Span>, Failure> {
        let partitions = Vec::from_iter(partitions_of(name, from.len()));
        let starts = offsets(&self.target, &partitions, OffsetSpec::Earliest).await?;
        let ends = offsets(&self.target, &partitions, OffsetSpec::Latest).await?;
        let spans = starts.into_iter().zip(ends).zip(from);
        let spans =
            spans.map(|(((partition, start), (_, end)), from)| (partition, start.max(*from)..end));
        Ok(spans.filter(|it| !it.1.is_empty()).collect())
    }

    /// The offsets that the source may lack, for a topic that is deleted without saving them.
    pub(in crate::tool) async fn given_up(
        &self,
        origin: &Origin<'_>,
        topic: &Replaced<'_>,
    ) -> Result<Vec<Span>, Failure> {
        let history = self.history_of(origin, topic).await?;
        let from = self.first_own((origin, topic), &history, true).await;
        let from = from.unwrap_or_else(|failure| {
            self.say(format_args!(
                "{}: all its records count as lost, since they cannot be compared. {failure}",
                topic.name
            ));
            vec![0; topic.here.partitions.len()]
        });
        let own = self.spans_from(topic.name, &from).await?;
        Ok([before(&history, &from), own].concat())
    }

    /// Shows what the replacements involve, and returns their obstacles.
    pub(in crate::tool) async fn plan_replacements(
        &self,
        origin: &Origin<'_>,
        topics: &[Replaced<'_>],
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        let mut obstacles = Vec::new();
        if !origin.settings.principals.items.is_empty() {
            let refusal = acls::list_both(origin.source, &self.target).await.err();
            obstacles.extend(refusal.map(|it| it.to_string()));
        }
        for topic in topics {
            let (name, history) = (topic.name, self.history_of(origin, topic).await?);
            // The controller checks nothing else of a topic whose name is taken.
            let free_name = saved_name(name, topic.here);
            let (copy, own) = self
                .successor((origin, topic), &history, &free_name)
                .await?;
            let refusal = self.target.validate_topic(&copy).await.err();
            let refusal = refusal.filter(|it| it.code() != Some(ErrorCode::TOPIC_ALREADY_EXISTS));
            obstacles.extend(
                refusal.map(|it| {
                    format!("A topic like the new copy of {name} cannot be created: {it}")
                }),
            );
            if !topic.is_given_up {
                obstacles.extend(self.plan_saving((origin, topic), &history, options).await?);
            } else if !options.executes {
                self.say(format_args!("{name}: is deleted here, and copied anew."));
                self.show_deleted(
                    &self.given_up(origin, topic).await?,
                    "that the source may lack",
                );
            }
            if guarantees::cleans_by(&history.settings, "compact") && !options.executes {
                self.say(format_args!("{name}: the new copy lacks the values that compaction has replaced at the source."));
            }
            self.show_settings((origin, name), &history, own.keeps_history);
            let present = replication_factor(topic.here);
            if let Some(next) = origin
                .settings
                .replication_factor
                .filter(|it| *it < present)
            {
                self.say(format_args!(
                    "{name}: the replication factor falls from {present} to {next}, which is the link's replication.factor."
                ));
            }
        }
        let names = Vec::from_iter(topics.iter().map(|it| it.name));
        self.show_groups(origin, &names, true).await?;
        Ok(obstacles)
    }

    /// Shows the records that are saved, and those that are not. Returns the reason if they cannot be saved.
    async fn plan_saving(
        &self,
        (origin, topic): (&Origin<'_>, &Replaced<'_>),
        history: &History,
        options: &Switch,
    ) -> Result<Option<String>, Failure> {
        // A run compares the records later, when the topic stands still.
        let from = self
            .first_own((origin, topic), history, !options.executes)
            .await?;
        let (name, saved) = (topic.name, self.spans_from(topic.name, &from).await?);
        match saved.iter().map(|it| it.1.end - it.1.start).sum::<i64>() {
            _ if options.executes => {}
            0 => self.say(format_args!("{name}: is deleted here, and copied anew.")),
            count => self.say(format_args!(
                "{name}: up to {} that the source may lack {} saved in {}. Then it is deleted here, and copied anew.",
                counted(count, "offset"),
                by_count(count, "is", "are"),
                saved_name(name, topic.here)
            )),
        }
        if topic.reverses.is_some()
            && from
                .iter()
                .zip(&topic.shared)
                .any(|(first, fork)| first < fork)
        {
            let late = named(&self.spans_from(name, &topic.shared).await?);
            self.say(format_args!(
                "{name}: the saved records include older ones that the source does not keep. Those after the fork: {}.",
                if late.is_empty() { "none".to_owned() } else { listed(&late) }
            ));
        }
        self.show_deleted(&before(history, &from), "that the source has deleted");
        if saved.is_empty() {
            return Ok(None);
        }
        let refusal = self.check_saving(name, topic.here).await.err();
        Ok(refusal.map(|it| match topic.reverses {
            Some(_) => format!("{it} --accept-loss deletes these records instead of saving them."),
            None => it.to_string(),
        }))
    }

    /// Shows the settings of a topic that the source has lower, and whether they stay.
    pub(in crate::tool) fn show_settings(
        &self,
        (origin, name): (&Origin<'_>, &str),
        history: &History,
        keeps_history: bool,
    ) {
        for kept in history.longer().filter(|_| keeps_history) {
            self.say(format_args!(
                "{name}: keeps {}={}, while the source has {}.",
                kept.key, kept.from, kept.to
            ));
        }
        for lowered in history.lowered_by(origin.settings) {
            if !(keeps_history && lowered.is_limit()) {
                self.say(format_args!("{name}: {lowered}, as at the source."));
            }
        }
        if keeps_history && origin.settings.follows_start {
            self.say(format_args!(
                "{name}: deletes records only by its own retention, although the link has follow.log.start=true."
            ));
        }
    }

    /// Shows the offsets of this cluster's groups in `topics` that go back to the source's, or vanish with the topics.
    pub(in crate::tool) async fn show_groups(
        &self,
        origin: &Origin<'_>,
        topics: &[&str],
        are_deleted: bool,
    ) -> Result<(), Failure> {
        if topics.is_empty() {
            return Ok(());
        }
        let topics = BTreeMap::from_iter(topics.iter().map(|it| (Arc::from(*it), ())));
        for batch in groups::list_own(&self.target).await?.chunks(100) {
            let theirs = groups::read_listed(origin.source, batch, &topics, false).await;
            for (id, ours) in groups::read_listed(&self.target, batch, &topics, false).await {
                let ours = ours.context_at(
                    &self.target,
                    format_args!("read the offsets of the group {id}"),
                )?;
                let copied = theirs
                    .get(&id)
                    .filter(|_| origin.settings.groups.accepts(&id));
                for (partition, own) in ours {
                    let own = own.offset;
                    let next =
                        copied.map_or(Ok(None), |it| it.as_ref().map(|it| it.get(&partition)));
                    let change = match next {
                        Ok(Some(next)) if next.offset < own => format!(
                            "goes back from offset {own} to the source's {}.",
                            next.offset
                        ),
                        Ok(None) if are_deleted => {
                            format!("loses its offset {own}, which the source does not have.")
                        }
                        Ok(_) => continue,
                        Err(error) => format!(
                            "may lose its offset {own}. The source's cannot be read: {error}"
                        ),
                    };
                    self.say(format_args!("{partition}: the group {id} {change}"));
                }
            }
        }
        Ok(())
    }
}

/// The partitions of which the source has lost records, so that the copy may have the only ones. Topics that are given up have none.
async fn lost_at_source(
    origin: &Origin<'_>,
    topic: &Replaced<'_>,
) -> Result<BTreeSet<i32>, Failure> {
    let mut found = BTreeSet::new();
    if topic.is_given_up {
        return Ok(found);
    }
    let leaders = topic.there.partitions.iter().map(|it| it.leader);
    for broker in BTreeSet::from_iter(leaders) {
        let lost = first_lost(origin.source, broker).await.map_err(|it| {
            Failure::new(format!(
                "Cannot ask broker {broker} of the source whether it has lost records of {}: {it}",
                topic.name
            ))
        })?;
        let own = lost.keys().filter(|it| it.0 == topic.there.id);
        found.extend(own.map(|it| it.1.0));
    }
    Ok(found)
}

/// The offsets before the source's log start that also lie before their partition's entry in `from`.
fn before(history: &History, from: &[i64]) -> Vec<Span> {
    let cut = |(partition, offsets): &Span| {
        let end = offsets
            .end
            .min(*from.get(usize::try_from(partition.partition.0).ok()?)?);
        (offsets.start < end).then(|| (partition.clone(), offsets.start..end))
    };
    history
        .older
        .iter()
        .chain(&history.expired)
        .filter_map(cut)
        .collect()
}
