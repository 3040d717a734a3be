//! Fatal faults of a node, including panics in its threads and tasks.
//!
//! The `ottla` binary aborts at a panic, but a program that embeds a broker usually unwinds. The state that a panic
//! leaves may be inconsistent, so the whole node halts, as if its process had ended.
//!
//! F1  the panic of every thread and task reaches [`Failure`], except in the requests of the admin listener, which
//!     change no state of the node
//! F2  a node that has halted starts no further request or disk job, and never marks its directories as clean

use std::{
    any::Any,
    fmt,
    future::poll_fn,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    pin::pin,
    sync::{Arc, OnceLock},
    task::Poll,
};

use ottla_types::text::Escaped;
use parking_lot::Mutex;
use tokio::{sync::watch, task::JoinError};
use tracing::error;

/// Whether a node has halted, and why. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct Failure {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    cause: OnceLock<String>,
    is_set: watch::Sender<bool>,
    actions: Mutex<Vec<Box<dyn FnOnce() + Send>>>,
}

impl Failure {
    /// Halts the node. Only the first cause is kept. The caller logs it.
    pub(crate) fn set(&self, cause: impl Into<String>) {
        self.shared.cause.get_or_init(|| cause.into());
        self.shared.is_set.send_replace(true);
        let actions = std::mem::take(&mut *self.shared.actions.lock());
        actions.into_iter().for_each(|action| action());
    }

    pub(crate) fn cause(&self) -> Option<&str> {
        self.shared.cause.get().map(String::as_str)
    }

    pub(crate) fn is_set(&self) -> bool {
        self.cause().is_some()
    }

    /// Completes when the node has halted, or all clones are dropped.
    pub(crate) fn wait(&self) -> impl Future<Output = ()> + use<> {
        let mut is_set = self.shared.is_set.subscribe();
        async move { drop(is_set.wait_for(|is_set| *is_set).await) }
    }

    /// Runs `action` when the node halts, or now if it has. The action must not block.
    pub(crate) fn on_set(&self, action: impl FnOnce() + Send + 'static) {
        let mut actions = self.shared.actions.lock();
        if self.is_set() {
            drop(actions);
            action();
        } else {
            actions.push(Box::new(action));
        }
    }

    /// Runs `work`. If it panics, halts the node and returns `None`.
    pub(crate) fn catch<T>(&self, work: impl FnOnce() -> T) -> Option<T> {
        let outcome = catch_unwind(AssertUnwindSafe(work));
        outcome.map_err(|panic| self.panicked(&*panic)).ok()
    }

    /// Wraps the function of a thread in [`Self::catch`].
    pub(crate) fn catch_thread<F: FnOnce()>(&self, run: F) -> impl FnOnce() + use<F> {
        let failure = self.clone();
        move || failure.catch(run).unwrap_or_default()
    }

    /// Wraps a task so that a panic halts the node. The task is cancelled when the node halts.
    pub(crate) fn catch_task<F: Future<Output = ()>>(
        &self,
        task: F,
    ) -> impl Future<Output = ()> + use<F> {
        let failure = self.clone();
        async move {
            let mut task = pin!(task);
            let caught = poll_fn(|cx| {
                let polled = failure.catch(|| task.as_mut().poll(cx));
                polled.unwrap_or(Poll::Ready(()))
            });
            tokio::select! {
                biased;
                () = failure.wait() => {}
                () = caught => {}
            }
        }
    }

    /// Halts the node because of a panic with this payload.
    pub(crate) fn panicked(&self, panic: &(dyn Any + Send)) {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        let thread = std::thread::current();
        let cause = format!(
            "the thread {} has panicked: {}",
            thread.name().unwrap_or("without a name"),
            text.unwrap_or("no message")
        );
        // First, since the logging backend may be what has panicked.
        self.set(&cause);
        error!("Encountered fatal fault: {}", Escaped(cause));
    }
}

/// Continues the panic of a task in the one that has waited for it. Returns any other error.
pub(crate) fn pass_on_panic(error: JoinError) -> JoinError {
    match error.try_into_panic() {
        Ok(panic) => resume_unwind(panic),
        Err(cancelled) => cancelled,
    }
}

impl AsRef<Self> for Failure {
    fn as_ref(&self) -> &Self {
        self
    }
}

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Failure").field(&self.cause()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_panic_in_one_task_cancels_the_others() {
        let failure = Failure::default();
        let endless = tokio::spawn(failure.catch_task(std::future::pending()));
        let panicking = tokio::spawn(failure.catch_task(async { panic!("out of order") }));
        failure.wait().await;
        endless.await.unwrap();
        panicking.await.unwrap();
        failure.set("a later cause");
        assert!(failure.cause().unwrap().ends_with("panicked: out of order"));
    }

    #[test]
    fn an_action_runs_once_whenever_it_is_added() {
        let (failure, (ran, runs)) = (Failure::default(), crossbeam_channel::unbounded());
        let early = ran.clone();
        failure.on_set(move || early.send("early").unwrap());
        assert!(runs.is_empty());
        failure.set("first");
        failure.set("second");
        failure.on_set(move || ran.send("late").unwrap());
        assert_eq!(Vec::from_iter(runs), ["early", "late"]);
    }
}
