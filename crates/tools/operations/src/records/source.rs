//! The interface between a scan and the brokers.

use ottla_client::ClientError;

/// A request for the batches of one partition.
#[derive(Clone, Copy, Debug)]
pub struct Want {
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) max_bytes: i32,
    /// Whether to fetch with `read_committed`, which makes the broker list aborted transactions.
    pub(super) is_stable: bool,
}

/// The response for one partition.
#[derive(Clone, Debug)]
pub enum Fetched {
    /// The last batch may be incomplete. There are none if other partitions filled the response.
    Batches {
        /// The batches, as the log stores them.
        bytes: Vec<u8>,
        /// First offset and producer id of each aborted transaction, ordered by offset.
        aborted: Vec<(i64, i64)>,
    },
    /// No batch is left between the requested offset and this one.
    GapUntil(i64),
    /// The log now starts at this offset, after the requested one.
    DeletedUntil(i64),
}

/// The brokers, or a model of them in tests.
pub trait Source: Send {
    /// One result for each of `wants`, in the same order.
    fn fetch(
        &mut self,
        wants: &[Want],
    ) -> impl Future<Output = Vec<Result<Fetched, ClientError>>> + Send;

    /// Prepares for another attempt after a retriable error.
    fn recover(&mut self) -> impl Future<Output = Result<(), ClientError>> + Send;
}
