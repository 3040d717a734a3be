//! [`Backend`]: the requests that each kind of store answers.

#[cfg(feature = "cloud")]
pub(crate) mod cloud;
mod directory;

use std::{fmt, ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::{future::BoxFuture, stream::BoxStream};
use ottla_tiering::{StoreCause, StoreError};

use crate::{
    Listing, SettingsError,
    error::{StoreResult, corrupt},
    settings::Place,
};

/// The limit of S3, Google Cloud Storage and Azure.
const MAX_KEY_BYTES: usize = 1024;

pub(crate) type Reply<'a, T> = BoxFuture<'a, StoreResult<T>>;
pub(crate) type Pieces<'a> = BoxStream<'a, StoreResult<Bytes>>;

#[derive(Clone, Debug)]
pub(crate) struct ListQuery {
    pub(crate) prefix: String,
    pub(crate) after: Option<String>,
    pub(crate) is_one_level: bool,
    /// The number of entries that the caller needs. A store may return more.
    pub(crate) limit: usize,
}

impl ListQuery {
    fn matches(&self, key: &str) -> bool {
        key.starts_with(&self.prefix) && self.after.as_deref().is_none_or(|after| key > after)
    }
}

pub(crate) struct Page {
    pub(crate) entries: Listing,
    /// The token of the next page.
    pub(crate) next: Option<String>,
    /// Whether later pages have only greater keys.
    pub(crate) is_ordered: bool,
}

/// A store of objects. Keys include the prefix and are [valid](is_valid_key). Each request ends in bounded time.
pub(crate) trait Backend: fmt::Debug + Send + Sync {
    /// Writes an object, which appears whole or not at all, and is durable on return. An error of `pieces` is returned
    /// unchanged.
    fn put<'a>(&'a self, key: &'a str, pieces: Pieces<'a>) -> Reply<'a, ()>;

    /// Reads an object of at most `limit` bytes.
    fn get<'a>(&'a self, key: &'a str, limit: u64) -> Reply<'a, Bytes>;

    /// Reads exactly `range`, which is not empty.
    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes>;

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64>;

    /// A page of the entries that match `query`. `token` comes from the previous page.
    fn list<'a>(&'a self, query: &'a ListQuery, token: Option<String>) -> Reply<'a, Page>;

    /// A missing object is no error.
    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()>;

    /// Deletes what the writes of dead processes have left in `folder`, which ends with a slash. Only a directory has such
    /// leftovers.
    fn delete_abandoned<'a>(&'a self, _folder: &'a str) -> Reply<'a, ()> {
        Box::pin(async { Ok(()) })
    }
}

pub(crate) fn open(place: &Place) -> Result<Arc<dyn Backend>, SettingsError> {
    match place {
        Place::Directory(root) => Ok(Arc::new(directory::Directory::new(root))),
        #[cfg(feature = "cloud")]
        Place::Cloud(settings) => Ok(Arc::new(cloud::Cloud::open(settings)?)),
        #[cfg(not(feature = "cloud"))]
        Place::Cloud(settings) => Err(SettingsError::new(format_args!(
            "This build cannot use {}:// stores. Build it with the Cargo feature `cloud`.",
            settings.scheme()
        ))),
    }
}

/// Whether `key` names the same object in all kinds of store, and stays inside a directory.
pub(crate) fn is_valid_key(key: &str) -> bool {
    key.len() <= MAX_KEY_BYTES
        && !key.contains(char::is_control)
        && !key.ends_with(directory::TEMPORARY_SUFFIX)
        && key.split('/').all(|part| !matches!(part, "" | "." | ".."))
}

/// The part of `prefix` up to and including its last slash.
fn parent(prefix: &str) -> &str {
    prefix.trim_end_matches(|it| it != '/')
}

fn too_large(size: u64, limit: u64) -> StoreError {
    corrupt(format_args!(
        "it has {size} bytes, and the limit is {limit}"
    ))
}

fn too_short(size: u64, range: &Range<u64>) -> StoreError {
    corrupt(format_args!(
        "it has {size} bytes instead of at least {}",
        range.end
    ))
}

fn timed_out(limit: std::time::Duration) -> StoreError {
    StoreError::because(
        StoreCause::NoAnswer,
        format_args!("no answer within {} ms", limit.as_millis()),
    )
}
