//! Changes the settings of a link.

use super::{Tool, first_problem};
use crate::{
    Failure, Settings,
    store::{Key, Link, Value},
};

impl Tool<'_> {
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
}
