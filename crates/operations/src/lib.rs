//! The operator's logic that Ottla's console and command-line tools share. It reaches the cluster
//! through `ottla-client`, so it also works with Apache Kafka.

mod brokers;
#[doc(hidden)]
pub mod clients;
#[doc(hidden)]
pub mod deleted;
pub mod records;
#[doc(hidden)]
pub mod repartition;
pub mod schemas;
#[doc(hidden)]
pub mod topic_use;
pub mod units;
#[doc(hidden)]
pub mod user_names;
