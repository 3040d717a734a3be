//! The backup of a cluster in the bucket of tiered storage, and the restore from that bucket.
//!
//! A [`Job`] runs in one broker, and writes what tiered storage leaves out: compacted topics, topic settings, ACLs, quotas
//! and group offsets. [`restore`] rebuilds topics in a running cluster from the backup and the uploaded segments. Both
//! reach the cluster only through `ottla-client`.
//!
//! B1  the root of a state is written after all parts and chunks that it names, and is never changed
//! B2  a part that cannot be read keeps its previous contents, with the time at which those were read
//! B3  a job writes and deletes only under its own [`BackupId`], and the segments noted there; a restore writes nothing to its source
//! B4  a plan names every record that the bucket is known to lack

mod archive;
pub mod cut;
mod format;
mod job;
mod manifest;
mod pack;
pub mod points;
pub mod restore;
mod shares;
mod state;
#[cfg(test)]
mod testing;

use ottla_client::relay::{Context, Endpoint};
use ottla_types::text::utc;

pub use archive::BackupId;
pub use job::{Job, ListedTopic, Outcome, OutcomeMark};
pub use ottla_client::relay::Failure as Error;

fn endpoint_of(bucket: &ottla_objects::Bucket) -> Endpoint {
    Endpoint::Bucket(bucket.location())
}

/// Runs the parsers of this crate on `bytes`, for the fuzz target `backup`.
pub fn fuzz(bytes: &[u8]) {
    format::fuzz(bytes);
    restore::fuzz(bytes);
    drop(shares::parse(
        &String::from_utf8_lossy(bytes),
        &(0..i64::MAX),
    ));
}

#[cfg(test)]
mod tests {
    use ottla_tiering::{StoreCause, StoreError};

    use super::*;

    #[tokio::test]
    async fn a_failure_of_the_store_keeps_its_cause_and_its_bucket() {
        let (_directory, archive) = testing::archive("cluster", 1);
        let read = archive.bucket.get("absent").await;
        let error = read.context_at(&archive, "read it").unwrap_err();
        let cause = error.cause_as::<StoreError>().unwrap();
        assert_eq!(cause.reason(), StoreCause::Missing);
        assert_eq!(error.to_string(), format!("Cannot read it: {cause}"));
        let bucket = Endpoint::Bucket(archive.bucket.location());
        assert_eq!(error.endpoint(), Some(&bucket));
    }
}
