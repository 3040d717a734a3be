//! Pauses and resumes copies.

use ottla_types::{cluster_mirror::MirrorState, text::counted};

use super::{Switch, Tool, names_of, set_state};
use crate::{
    Cause, Failure, State,
    store::{Key, Value},
};

impl Tool<'_> {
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
            "{done} {} of the link {}.",
            counted(topics.len(), "topic"),
            self.name
        ));
        Ok(())
    }
}
