//! The event loop of the full-screen `ottla top`.

use std::{io, pin::pin, time::Duration};

use futures_util::{StreamExt as _, stream};
use ratatui::crossterm::event::{self, Event};
use tokio::{
    sync::{mpsc, watch},
    time::sleep,
};

use super::{snapshot::Snapshot, view::View};
use crate::shared::diagnosis::Examiner;

/// The longest pause between two checks of the health, whatever the interval of the tables is.
const LONGEST_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Restores the terminal, also when a signal cancels [`show`].
struct Restore;

impl Drop for Restore {
    fn drop(&mut self) {
        ratatui::restore();
    }
}

/// Shows the view until the user leaves it. The result is the exit code.
pub(super) async fn show(
    examiner: &Examiner,
    first: Snapshot,
    interval: Duration,
) -> io::Result<i32> {
    let _restore = Restore;
    let mut terminal = ratatui::try_init()?;
    let (sender, mut events) = mpsc::channel(64);
    std::thread::spawn(move || while sender.blocking_send(event::read()).is_ok() {});
    // The verdict has a loop of its own, since the tables take much longer while brokers are silent.
    let verdict = watch::Sender::new(first.health.clone());
    let mut verdicts = pin!(stream::repeat(()).then(|()| async {
        sleep(interval.min(LONGEST_CHECK_INTERVAL)).await;
        examiner.health().await
    }));
    let latest = &verdict;
    let mut updates = pin!(stream::unfold(first.clone(), |earlier| async move {
        sleep(interval).await;
        let health = latest.borrow().clone();
        let update = Snapshot::take(&examiner.admin, health, Some(&earlier)).await;
        Some((update.clone(), update.unwrap_or(earlier)))
    }));
    let mut view = View::new(first);
    loop {
        terminal.draw(|frame| view.draw(frame, &verdict.borrow()))?;
        tokio::select! {
            Some(health) = verdicts.next() => drop(verdict.send_replace(health)),
            Some(update) = updates.next() => match update {
                Ok(snapshot) => view.update(snapshot),
                Err(error) => view.failure = Some(format!("The tables are out of date: {error}")),
            },
            // The age of the verdict is shown in seconds.
            () = sleep(Duration::from_secs(1)) => {}
            Some(event) = events.recv() => {
                if let Event::Key(key) = event?
                    && let Some(code) = view.press(key)
                {
                    return Ok(code);
                }
            }
        }
    }
}
