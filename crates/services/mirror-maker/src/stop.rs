//! The request to stop, which all tasks of a mirror observe.

use tokio::sync::watch;

/// The receiving end of a stop request. Dropping the sender also counts as a request.
#[derive(Clone, Debug)]
pub(crate) struct Stop(watch::Receiver<bool>);

impl Stop {
    /// A sender, to which `true` is sent to request the stop, and its receiver.
    pub(crate) fn channel() -> (watch::Sender<bool>, Self) {
        let (sender, receiver) = watch::channel(false);
        (sender, Self(receiver))
    }

    pub(crate) fn is_requested(&self) -> bool {
        *self.0.borrow() || self.0.has_changed().is_err()
    }

    /// Completes when the stop has been requested. Cancel safe.
    pub(crate) async fn requested(&self) {
        // An error means that the sender is gone.
        drop(self.0.clone().wait_for(|stop| *stop).await);
    }

    /// Runs `work`, unless the stop is requested first.
    pub(crate) async fn or<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.requested() => None,
            result = work => Some(result),
        }
    }
}
