//! Kafka log segments in an object store, in the layout of Aiven's tiered storage plugin.
//!
//! [`StoreSettings`] describe the store. A [`Bucket`] reads and writes single objects in it, and [`Segments`] implements
//! [`SegmentStore`](ottla_tiering::SegmentStore) on a bucket. All asynchronous methods need a tokio runtime with timers.
//!
//! The store is a local directory or, with the feature `cloud`, S3, Google Cloud Storage or Azure Blob Storage.

mod backend;
mod bucket;
mod cipher;
mod error;
pub mod holds;
pub mod identity;
mod keys;
mod layout;
mod listing;
mod patience;
mod segments;
mod settings;
#[cfg(test)]
mod tests;
mod threads;

pub use bucket::{Bucket, ObjectInfo};
pub use cipher::Cipher;
pub use error::SettingsError;
pub use layout::name::{ObjectKind, ObjectName};
pub use listing::Listing;
pub use segments::{CacheStatistics, Segments};
pub use settings::StoreSettings;
pub use threads::BLOCKING_THREADS;

// For the fuzz target, and not part of the public API.
pub use layout::exercise_parsers;
