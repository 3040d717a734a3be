//! The operator's logic that Ottla's console and command-line tools share. It reaches the cluster
//! through `ottla-client`, so it also works with Apache Kafka.

mod brokers;
pub mod clients;
pub mod cluster_file;
pub mod deleted;
pub mod delivery;
pub mod records;
pub mod repartition;
pub mod schemas;
pub mod topic_use;
pub mod user_names;
pub mod users;
