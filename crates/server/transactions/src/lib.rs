//! Transaction coordinator: a state machine without I/O that gives producers their epochs, keeps the
//! partitions of each transaction, and commits or aborts it.
//!
//! Responsible for the transactional ids of one partition of `__transaction_state`, and for their
//! records. Not responsible for appending these records, for authorisation, or for writing markers
//! to the partitions of a transaction: the caller does that when the coordinator returns the
//! matching [`Output`].
//!
//! ```
//! use ottla_transactions::{
//!     Call, Coordinator, Output, Producer, Reply, Request, TransactionConfig, TransactionVersion,
//! };
//! use ottla_types::{Now, ProducerEpoch, ProducerId, RequestToken};
//!
//! let mut coordinator = Coordinator::new(TransactionConfig::default(), TransactionVersion(2));
//! coordinator.loaded(Now::default());
//!
//! let request = Request::InitProducerId {
//!     transactional_id: "billing".into(),
//!     timeout_ms: 60_000,
//!     expected: None,
//! };
//! let call = Call { token: RequestToken(1), unused_id: Some(ProducerId(4000)) };
//! coordinator.handle(Now::default(), call, &request);
//!
//! // The record has to be committed before the producer gets its reply.
//! let Some(Output::Append { write, records }) = coordinator.poll_output() else { panic!() };
//! assert_eq!(records.len(), 1);
//! assert_eq!(coordinator.poll_output(), None);
//! coordinator.committed(Now::default(), write);
//! let Some(Output::Reply { reply, .. }) = coordinator.poll_output() else { panic!() };
//! let producer = Producer { id: ProducerId(4000), epoch: ProducerEpoch(0) };
//! assert_eq!(reply, Reply::Producer(producer));
//! ```

#![warn(clippy::wildcard_enum_match_arm)]

mod coordinator;
mod request;
mod transaction;

pub use coordinator::{Coordinator, KeyValue, Output, Tally, TransactionConfig, WriteId};
pub use request::{Call, Listed, Markers, Reply, Request};
pub use transaction::{Producer, Transaction, TransactionState, TransactionVersion};
