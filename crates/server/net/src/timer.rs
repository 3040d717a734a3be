//! The one timer of a connection.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use ottla_types::Mono;
use tokio::time::{Instant, Sleep, sleep_until};

/// Wakes its task at a deadline that changes often.
///
/// It is set again only for an earlier deadline, and so may fire early: the caller has to check the time.
#[derive(Debug, Default)]
pub(crate) struct Timer {
    sleep: Option<Pin<Box<Sleep>>>,
    /// The deadline of `sleep`, if it is running.
    set_for: Option<Mono>,
}

impl Timer {
    /// Ready when the caller has to check the time, which is at `deadline` at the latest.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>, now: Mono, deadline: Mono) -> Poll<()> {
        if deadline <= now {
            return Poll::Ready(());
        }
        if self.set_for.is_none_or(|set_for| deadline < set_for) {
            self.set(now, deadline);
        }
        if let Some(sleep) = &mut self.sleep {
            ready!(sleep.as_mut().poll(cx));
            self.set_for = None;
        }
        Poll::Ready(())
    }

    fn set(&mut self, now: Mono, deadline: Mono) {
        let at = Instant::now() + deadline.since(now);
        match &mut self.sleep {
            Some(sleep) => sleep.as_mut().reset(at),
            none => *none = Some(Box::pin(sleep_until(at))),
        }
        self.set_for = Some(deadline);
    }
}
