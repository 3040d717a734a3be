//! `--recover`: replaces copies that have failed, or lets them continue with a loss.

mod accept;

use ottla_client::ClusterMetadata;
use ottla_types::{
    cluster_mirror::MirrorState,
    text::{by_count, counted},
};

use super::{
    Switch, Tool, refuse,
    replace::{Origin, Replaced},
    set_state,
};
use crate::{
    Cause, Context as _, Failure, Settings, State, TopicStatus,
    store::{Action, Link},
};

/// The copies to replace, each with whether its source was recreated, and those that continue with a loss.
type Sorted<'t> = (Vec<(&'t TopicStatus, bool)>, Vec<&'t TopicStatus>);

impl Tool<'_> {
    /// Copies the selected topics anew whose copy has failed. If a loss is accepted, copies that can continue do that instead.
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
            .context_at(&self.target, "list the topics")?;
        let (topics, continued) =
            self.sort_failed(&selected, (&link, &settings, &there), options)?;
        if topics.is_empty() && continued.is_empty() {
            self.say("No selected topic has failed.");
            return Ok(());
        }
        let (mut replaced, mut deleted) = (Vec::new(), Vec::new());
        for (topic, is_recreated) in topics {
            let (name, shared) = (&*topic.name, first_own_offsets(topic, is_recreated));
            match here.topics.get(name).zip(there.topics.get(name)) {
                Some((here, there)) => replaced.push(Replaced {
                    name,
                    here,
                    there,
                    shared,
                    reverses: None,
                    is_given_up: false,
                }),
                None => deleted.push(name),
            }
        }
        deleted
            .iter()
            .for_each(|name| self.say(format_args!("{name}: is copied anew.")));
        let origin = Origin {
            link: &link,
            settings: &settings,
            source: &source,
        };
        refuse(
            "recovered",
            &self.plan_replacements(&origin, &replaced, options).await?,
        )?;
        let acceptance = self.plan_acceptance(&source, &continued).await?;
        if !self.proceeds(options) {
            return Ok(());
        }
        if !replaced.is_empty() || !deleted.is_empty() {
            self.copy_anew(&origin, (&replaced, deleted), options)
                .await?;
        }
        self.accept(&acceptance).await
    }

    fn sort_failed<'t>(
        &self,
        selected: &'t [TopicStatus],
        (link, settings, there): (&Link, &Settings, &ClusterMetadata),
        options: &Switch,
    ) -> Result<Sorted<'t>, Failure> {
        let (mut topics, mut continued, mut obstacles) = (Vec::new(), Vec::new(), Vec::new());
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
            let is_bound = !is_recreated && !self.has_begun(name, Action::Recover);
            match topic.problem.as_ref().map(|it| it.cause) {
                // A paused copy no longer reports a failure that is not stored.
                None | Some(Cause::Passing) if is_bound => {}
                Some(Cause::Detached) => {
                    obstacles.push(format!("{name} may have records of its own. Use --stop."))
                }
                _ if !there.topics.contains_key(name) => obstacles.push(format!(
                    "The source has no topic {name}, so its copy stays. --stop opens it."
                )),
                _ if is_bound && options.accepts_loss && accept::causes(topic).all(accept::is_acceptable) => continued.push(topic),
                _ if is_bound && accept::causes(topic).all(|it| it == Cause::Missing) => obstacles.push(format!(
                    "The source of {name} is damaged, so a new copy would stop too. Repair it, or add --accept-loss to skip the damage."
                )),
                _ if !settings.selects(name, "") || link.is_paused => {
                    obstacles.push(format!("{name} would not be copied: the link is paused, or its topics.include or topics.exclude leave it out."));
                }
                _ => topics.push((topic, is_recreated)),
            }
        }
        refuse("recovered", &obstacles)?;
        Ok((topics, continued))
    }

    async fn copy_anew(
        &self,
        origin: &Origin<'_>,
        (replaced, deleted): (&[Replaced<'_>], Vec<&str>),
        options: &Switch,
    ) -> Result<(), Failure> {
        let changes = Vec::from_iter(deleted.iter().flat_map(|it| self.store.read().unbind(it)));
        self.write(&changes).await?;
        for topic in replaced {
            let name = [topic.name];
            let claimed = self.claim(&name, Action::Recover).await?;
            self.confirm(claimed, &name).await?;
            set_state(&self.target, &name, MirrorState::Paused).await?;
            self.settle(&self.target, (&name, MirrorState::Paused), |_, _| Ok(()))
                .await?;
            self.replace(origin, topic, claimed).await?;
        }
        let names = Vec::from_iter(deleted.into_iter().chain(replaced.iter().map(|it| it.name)));
        self.await_copies(&names, options).await?;
        self.say(format_args!(
            "{} {} copied anew.",
            counted(names.len(), "topic"),
            by_count(names.len(), "is", "are")
        ));
        Ok(())
    }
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
