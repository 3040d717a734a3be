//! The details of a timeout.

use std::{fmt, ops::Deref, sync::Arc};

/// The text of [`ClientError::Timeout`](crate::ClientError::Timeout), and what the call was waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedOut {
    text: Arc<str>,
    awaited: Awaited,
}

/// The thing for which a call was waiting when its time ran out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Awaited {
    /// A broker that answers.
    Broker,
    /// A leader for a partition.
    Leader,
    /// A partition that its topic does not have.
    Partition,
    /// Something that only the text names.
    Other,
}

impl TimedOut {
    pub(crate) fn new(awaited: Awaited, text: impl Into<Arc<str>>) -> Self {
        let text = text.into();
        Self { text, awaited }
    }

    /// The event that did not happen before the deadline.
    #[must_use]
    pub const fn awaited(&self) -> Awaited {
        self.awaited
    }
}

impl<T: Into<Arc<str>>> From<T> for TimedOut {
    fn from(text: T) -> Self {
        Self::new(Awaited::Other, text)
    }
}

impl Deref for TimedOut {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for TimedOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}
