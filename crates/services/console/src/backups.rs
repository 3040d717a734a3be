//! The restore points that a broker supplies to its console, which cannot reach the bucket itself.

use std::{fmt, pin::Pin};

/// The result of [`RestorePoints::list`]. The error is a sentence.
pub type Listed<'a> = Pin<Box<dyn Future<Output = Result<Vec<RestorePoint>, String>> + Send + 'a>>;

/// The backup of the console's cluster.
pub trait RestorePoints: fmt::Debug + Send + Sync {
    /// The last `limit` restore points before the time `before`, with the newest first.
    fn list(&self, before: Option<i64>, limit: usize) -> Listed<'_>;
}

/// One state of the backup. A figure is `None` if it is unknown.
#[derive(Clone, Debug, Default)]
pub struct RestorePoint {
    /// Its value for `--backup`.
    pub name: String,
    /// Its time, in ms since 1970.
    pub time: i64,
    /// The number of topics.
    pub topics: Option<usize>,
    /// The number of topics of which it has only the settings.
    pub topics_without_records: usize,
    /// The size of its records.
    pub bytes: Option<u64>,
    /// Its marks, and the deletions that followed it.
    pub remarks: Vec<Remark>,
}

/// A fact about a [`RestorePoint`].
#[derive(Clone, Debug, Default)]
pub struct Remark {
    /// The name that `ottla backup list` shows.
    pub kind: &'static str,
    /// Whether it is a fault of the restore point.
    pub is_mark: bool,
    /// The topic that a visitor must be allowed to describe to see the text.
    pub topic: Option<String>,
    /// The explanation.
    pub text: String,
}
