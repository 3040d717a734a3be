//! The repetition of a call until a deadline.

use std::time::Duration;

use tokio::{
    sync::Mutex,
    time::{Instant, sleep},
};

use crate::clock;

/// The time for which a failed call is repeated, and the pause before each repetition.
#[derive(Clone, Copy, Debug)]
pub struct Retries {
    /// No attempt begins after this time, since its timeout would hide the error of the one before.
    pub deadline: Instant,
    pause: Duration,
}

impl Retries {
    /// Retries during `limit`, which begins now.
    #[must_use]
    pub fn new(limit: Duration, pause: Duration) -> Self {
        let deadline = clock::after(limit);
        Self { deadline, pause }
    }

    /// Runs `attempt`, and again after each error that `may_pass` accepts. An attempt is not interrupted at the deadline.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub async fn run<T, E, F: Future<Output = Result<T, E>>>(
        self,
        may_pass: impl Fn(&E) -> bool,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T, E> {
        loop {
            match attempt().await {
                Err(error) if may_pass(&error) && Instant::now() + self.pause < self.deadline => {
                    sleep(self.pause).await;
                }
                result => return result,
            }
        }
    }

    /// Like [`Self::run`], for an attempt that changes what it has captured. The compiler cannot prove that the future of
    /// such a closure is `Send`.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub async fn run_mut<T, E>(
        self,
        may_pass: impl Fn(&E) -> bool,
        attempt: impl AsyncFnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        let attempt = Mutex::new(attempt);
        self.run(may_pass, || async { (*attempt.lock().await)().await })
            .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_error_is_that_of_an_attempt_before_the_deadline() {
        let retries = Retries::new(Duration::from_secs(10), Duration::from_secs(11));
        let mut errors = ["loading", "timed out"].into_iter();
        let failed = retries.run_mut(|_| true, async || Err::<(), _>(errors.next()));
        assert_eq!(failed.await, Err(Some("loading")));
    }
}
