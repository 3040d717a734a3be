//! Backoff for work that is repeated until it succeeds, with a limit on its log lines.

use std::{fmt::Display, sync::Arc, time::Duration};

use tokio::time::Instant;

use crate::status::FlowStatus;

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// The time between two log lines for one activity.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// A limit of one log line in [`LOG_INTERVAL`].
#[derive(Debug, Default)]
pub(crate) struct LogLimit {
    last: Option<Instant>,
}

impl LogLimit {
    /// Whether a line may be logged now. If so, the line is counted.
    pub(crate) fn allows(&mut self) -> bool {
        let allowed = self.last.is_none_or(|last| last.elapsed() >= LOG_INTERVAL);
        if allowed {
            self.last = Some(Instant::now());
        }
        allowed
    }
}

/// The failures of one activity of a flow.
///
/// The last error is part of the flow's status until the activity succeeds or this value is dropped.
#[derive(Debug)]
pub(crate) struct Retry {
    status: Arc<FlowStatus>,
    activity: String,
    failures: u32,
    limit: LogLimit,
    /// Whether one of the current failures was logged.
    is_logged: bool,
}

impl Retry {
    /// `activity` is the subject of the log lines, such as `Reading the topics of A`. It is unique within the flow.
    pub(crate) fn new(status: &Arc<FlowStatus>, activity: impl Into<String>) -> Self {
        Self {
            status: Arc::clone(status),
            activity: activity.into(),
            failures: 0,
            limit: LogLimit::default(),
            is_logged: false,
        }
    }

    /// Reports a failure, and returns the pause before the next attempt.
    pub(crate) fn report(&mut self, error: &(impl Display + ?Sized)) -> Duration {
        let pause = FIRST_PAUSE.saturating_mul(1 << self.failures.min(16));
        self.failures = self.failures.saturating_add(1);
        let (flow, activity, error) = (self.status.name(), &self.activity, error.to_string());
        // The activities of the slots differ only in their numbers, and usually fail together.
        let kind = activity.trim_end_matches(|c: char| c.is_ascii_digit());
        if self.limit.allows() && self.status.is_new_failure(kind, &error, LOG_INTERVAL) {
            self.is_logged = true;
            let attempt = self.failures;
            tracing::warn!(
                "[{flow}] {activity} failed (attempt {attempt}) and is retried: {error}"
            );
        }
        self.status.set_problem(activity, Some(error));
        pause.min(LONGEST_PAUSE)
    }

    /// Reports a failure at once. The returned future is the pause before the next attempt.
    pub(crate) fn failed(&mut self, error: &(impl Display + ?Sized)) -> tokio::time::Sleep {
        tokio::time::sleep(self.report(error))
    }

    /// Reports a success, which resets the pause. Cheap if nothing has failed.
    pub(crate) fn succeeded(&mut self) {
        if std::mem::take(&mut self.failures) == 0 {
            return;
        }
        self.status.set_problem(&self.activity, None);
        if std::mem::take(&mut self.is_logged) {
            tracing::info!("[{}] {} works again", self.status.name(), self.activity);
        }
    }

    /// Repeats `attempt` until it succeeds. Drop the future to give up, for example with [`Stop::or`](crate::stop::Stop::or).
    pub(crate) async fn until_ok<T, E: Display, F: Future<Output = Result<T, E>>>(
        &mut self,
        mut attempt: impl FnMut() -> F,
    ) -> T {
        loop {
            let pause = match attempt().await {
                Ok(value) => {
                    self.succeeded();
                    return value;
                }
                Err(error) => self.report(&error),
            };
            tokio::time::sleep(pause).await;
        }
    }
}

impl Drop for Retry {
    fn drop(&mut self) {
        if self.failures > 0 {
            self.status.set_problem(&self.activity, None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_that_all_slots_share_is_logged_once() {
        let status = FlowStatus::new("A->B");
        let failures = [
            ("Writing in slot 1", "denied"),
            ("Writing in slot 12", "denied"),
            ("Writing in slot 2", "fenced"),
            ("Copying ACLs", "denied"),
        ];
        let retries = failures.map(|(activity, error)| {
            let mut retry = Retry::new(&status, activity);
            retry.report(error);
            retry
        });
        assert_eq!(
            retries.each_ref().map(|it| it.is_logged),
            [true, false, true, true]
        );
        assert_eq!(status.snapshot("A", "B", true).problems.len(), 4);
    }
}
