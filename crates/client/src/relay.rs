//! Building blocks for programs that copy whole record batches between clusters.
//!
//! [`Producer`](crate::Producer) and [`Consumer`](crate::Consumer) handle single records, and hide
//! the state of each partition. The types here leave both to the caller:
//!
//! - [`BatchFetcher`] sends single Fetch requests, and returns the result of each partition.
//! - [`BatchProducer`] writes [`PreparedBatch`]es without decoding or copying their records. A
//!   refused batch stops only its own partition, and the transaction goes on.
//! - [`SlotMember`] shares a fixed number of work slots among the members of a consumer group.

#[doc(hidden)]
pub mod exact;
mod failure;
#[doc(hidden)]
pub mod joiner;
#[doc(hidden)]
pub mod producer_floor;
mod reader;
mod tail;
#[doc(hidden)]
pub mod writer;

pub use self::failure::Failure;
#[doc(hidden)]
pub use self::{
    failure::{Context, Endpoint},
    reader::PartitionReader,
    tail::{TailOptions, Tailed, TopicTail},
};
#[doc(hidden)]
pub use crate::{
    consumer::batch_fetcher::session::{FetchSession, SessionResponse},
    record_requests::{fetch_once, produce_once},
    retry::Retries,
};
pub use crate::{
    consumer::{
        batch_fetcher::{BatchFetcher, FetchOutcome, FetchPosition},
        slots::SlotMember,
    },
    producer::{
        batch_producer::{BatchProducer, WriteError, Written},
        prepared::PreparedBatch,
    },
};
