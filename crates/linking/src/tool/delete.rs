//! Deletes a link.

use super::{Tool, listed, names_of};
use crate::{Cause, Failure, State, store::Key};

impl Tool<'_> {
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
}
