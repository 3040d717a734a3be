//! Partitions: reassignments, leader elections, log directories and the deletion of records.
//!
//! This program prints how many bytes each broker stores:
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! let brokers: Vec<i32> = admin.brokers().await?.iter().map(|broker| broker.id).collect();
//! for (broker, directories) in admin.describe_log_dirs(&brokers).await {
//!     let directories = directories?;
//!     let replicas = directories.iter().flat_map(|directory| &directory.replicas);
//!     println!("{broker}: {}", replicas.map(|replica| replica.size).sum::<i64>());
//! }
//! # Ok(())
//! # }
//! ```

pub(super) mod leaders;
mod log_dirs;
mod records;
pub(super) mod requests;

use std::collections::BTreeMap;

use ottla_types::TopicPartition;

use crate::ClientError;

pub use log_dirs::{LogDir, Replica, ReplicaLog};

/// The result of a call for each partition that it was asked about.
pub type PartitionResults<T> = BTreeMap<TopicPartition, Result<T, ClientError>>;
