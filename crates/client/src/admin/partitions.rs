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

mod elections;
pub(crate) mod leaders;
pub(crate) mod log_dirs;
mod metadata;
mod placement;
pub(crate) mod reassignments;
mod records;
pub(crate) mod requests;
pub(crate) mod throttles;
mod verification;

use std::collections::BTreeMap;

use ottla_types::TopicPartition;

use crate::ClientError;

pub use elections::ElectionType;
pub use log_dirs::{LogDir, Replica, ReplicaLocation, ReplicaLog};
pub use placement::place_replicas;
pub use reassignments::OngoingReassignment;
pub use verification::{Lag, Mismatch, ReplicaVerifier, Round};

/// The result of a call for each partition that it was asked about.
pub type PartitionResults<T> = BTreeMap<TopicPartition, Result<T, ClientError>>;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Admin, ClientConfig, Isolation, admin::OffsetQuery};

    #[test]
    fn calls_to_leaders_can_run_on_any_thread() {
        fn is_send(_: impl Future + Send) {}
        let admin = Admin::new(ClientConfig::new("localhost:9092").expect("an address"));
        is_send(admin.partition_offsets(&[], Isolation::ReadUncommitted));
        is_send(admin.delete_records(&[]));
        is_send(async {
            let verifier = ReplicaVerifier::start(&admin, &[], OffsetQuery::Latest);
            verifier.await?.next_round().await
        });
    }
}
