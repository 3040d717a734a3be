//! Changes the settings of a link.

mod risks;

use std::collections::BTreeSet;

use ottla_client::ClusterMetadata;
use ottla_types::text::Quoted;

use super::{Switch, Tool, first_problem, glance, require_execute, save::replication_factor};
use crate::{
    Context as _, Failure, Settings, listed,
    store::{Key, Link, Value},
    sync::settings::is_followed,
};

impl Tool<'_> {
    /// Replaces the link's settings. Its source must stay the same cluster.
    ///
    /// # Errors
    /// When the change needs `--execute`, or the source cannot be reached with it. The link keeps its earlier settings then.
    pub async fn alter(&self, settings: &Settings, options: &Switch) -> Result<(), Failure> {
        let (earlier, present) = self.link().await?;
        self.plan_alter((&present, settings), options).await?;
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

    /// Shows a change that can delete records, lower a guarantee or copy more, and fails unless it is to be executed.
    async fn plan_alter(
        &self,
        (old, new): (&Settings, &Settings),
        options: &Switch,
    ) -> Result<(), Failure> {
        let here = self.target.describe_all_partitions().await;
        let mut copies = here.context_at(&self.target, "list the topics")?;
        copies.topics.retain(|name, _| {
            let records = self.store.read();
            records.binding(name).is_some_and(|it| it.link == self.name)
                && records.fork_of(name).is_none()
        });
        let risks = risks::of(
            old,
            new,
            copies.topics.values().map(replication_factor).max(),
        );
        if risks.is_empty() {
            return Ok(());
        }
        risks.iter().for_each(|it| self.say(it));
        if let Err(failure) =
            glance(Box::pin(self.show_effects((old, new), &copies, options))).await
        {
            self.say(format_args!(
                "The topics and offsets that this affects are not listed. {failure}"
            ));
        }
        self.say("The file replaces all settings, so an omitted one returns to its default:");
        for key in BTreeSet::from_iter(old.given.keys().chain(new.given.keys())) {
            let [from, to] = [old, new].map(|settings| {
                let value = settings.given.get(key);
                value.map_or_else(|| "the default".to_owned(), |it| Quoted(it).to_string())
            });
            if from != to {
                self.say(format_args!("  {key}: from {from} to {to}"));
            }
        }
        require_execute(options)
    }

    /// Shows the topics that the change adds now, and the records and settings that `copies` lose.
    async fn show_effects(
        &self,
        (old, new): (&Settings, &Settings),
        copies: &ClusterMetadata,
        options: &Switch,
    ) -> Result<(), Failure> {
        let (source, there) = self.source(options).await?;
        let is_added = |name: &str| {
            new.selects(name, "")
                && !old.selects(name, "")
                && self.store.read().binding(name).is_none()
        };
        let added = Vec::from_iter(there.topics.keys().filter(|it| is_added(it)));
        if !added.is_empty() {
            self.say(format_args!(
                "These topics are copied too: {}.",
                listed(&added)
            ));
        }
        let pairs = copies.topics.iter();
        let pairs = Vec::from_iter(
            pairs.filter_map(|(name, here)| Some((&**name, here, there.topics.get(name)?))),
        );
        for ((name, ..), history) in pairs.iter().zip(self.histories(&source, &pairs).await?) {
            let keeps_history = self.store.read().keeps_history(name);
            if new.follows_start && !old.follows_start && !keeps_history {
                self.show_deleted(&history.older, "that only this cluster has");
                self.show_deleted(&history.expired, "that only this cluster has");
            }
            for lowered in history.lowered_by(new) {
                if !(is_followed(old, &lowered.key) || keeps_history && lowered.is_limit()) {
                    self.say(format_args!("{name}: {lowered}, as at the source."));
                }
            }
        }
        Ok(())
    }
}
