//! Deletes a link.

use std::collections::BTreeSet;

use ottla_client::TopicPartition;

use super::{Switch, Tool, glance, listed, losses, names_of, require_execute};
use crate::{Cause, Context as _, Failure, State, Subject, late::Late, store::Key};

impl Tool<'_> {
    /// Deletes a link whose topics are all stopped. They stay, with their ACLs and groups.
    ///
    /// # Errors
    /// When a topic is still a copy, or the source has records that a stopped topic lacks.
    pub async fn delete(&self, options: &Switch) -> Result<(), Failure> {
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
        self.settle_late(&names_of(&topics), options).await?;
        let mut changes = vec![(Key::Link(self.name.clone()), None)];
        {
            let records = self.store.read();
            let shown = BTreeSet::from_iter(names_of(&topics));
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
            let kept = BTreeSet::from_iter(names_of(topics.iter().filter(|it| !is_gone(it))));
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

    /// Fails if the source has records beyond the forks of `topics`, or records them as lost. Nothing looks for them later.
    async fn settle_late(&self, topics: &[&str], options: &Switch) -> Result<(), Failure> {
        let here = self.target.describe_all_partitions().await;
        let here = here.context_at(&self.target, "list the topics")?.topics;
        if !topics.iter().any(|it| here.contains_key(*it)) {
            return Ok(());
        }
        let late = self.ask_for_late(options).await.unwrap_or_else(|failure| {
            // The source of a finished migration may be gone.
            self.say(format_args!(
                "It is unknown whether the source has received records since the switch. {failure}"
            ));
            Late::default()
        });
        match losses::check_none(&late.spans) {
            Ok(()) => Ok(()),
            Err(failure) if !options.accepts_loss => Err(failure.reworded(format!(
                "The link was not deleted. {failure} --accept-loss --execute deletes it all the same, and records them as lost."
            ))),
            Err(_) => {
                for span in losses::named(&late.spans) {
                    self.say(format_args!("Gives up {span}, which only the source has."));
                }
                require_execute(options)?;
                late.record(&self.target).await?;
                self.say("'ottla health' reports these losses until they are acknowledged.");
                Ok(())
            }
        }
    }

    /// Asks the brokers, which have the link's secrets and record what they find, or else the source itself.
    async fn ask_for_late(&self, options: &Switch) -> Result<Late, Failure> {
        if options.source.is_none() && !self.link().await?.0.is_paused {
            let round = self.next_round().await?;
            if let Some(late) = &round.late {
                // The brokers report a loss that they could not record as a problem of its topic.
                let topics =
                    BTreeSet::from_iter(late.iter().map(|it| Subject::Topic(it.0.clone())));
                let mut problems = round.remarks.iter().filter(|it| it.is_problem);
                if let Some(problem) = problems.find(|it| topics.contains(&it.subject)) {
                    self.say(&problem.text);
                }
                let spans = late.iter().cloned().map(|(topic, index, start, end)| {
                    (TopicPartition::new(topic, index), start..end)
                });
                return Ok(Late::of(spans.collect()));
            } else if round.cluster.is_none() {
                return Err(super::first_problem(&round));
            }
        }
        let (source, _) = glance(Box::pin(self.source(options))).await?;
        self.late(&source, options).await
    }
}
