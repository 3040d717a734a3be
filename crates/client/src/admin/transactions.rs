//! Transactions as their coordinators and partitions see them, and recovery from hanging ones (KIP-664).
//!
//! This program aborts the hanging transactions of a topic:
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), Box<dyn std::error::Error>> {
//! use ottla_client::admin::transactions::{AbortSpec, HangingSearch};
//!
//! let mut search = HangingSearch::default();
//! search.topic = Some("orders".into());
//! for hanging in admin.find_hanging_transactions(&search).await? {
//!     admin.abort_transaction(&AbortSpec::of(hanging.partition, &hanging.producer)).await?;
//! }
//! # Ok(())
//! # }
//! ```

mod coordinators;
mod hanging;
pub(crate) mod producers;
mod undeleted;

pub use coordinators::{
    TransactionDescription, TransactionFilter, TransactionListing, TransactionState,
};
pub use hanging::{HangingSearch, HangingTransaction, SearchError};
pub use producers::{AbortSpec, ProducerState};
#[doc(hidden)]
pub use undeleted::{EndedTransaction, TransactionOutcome};
