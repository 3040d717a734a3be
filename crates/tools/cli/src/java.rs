//! Behaviour of Java that shows in the output of Apache Kafka's tools.

pub(crate) mod decimal;
pub(crate) mod exception;
pub(crate) mod hash_order;
pub(crate) mod java_map;
pub(crate) mod remedies;

/// The version of Apache Kafka whose tools these are.
pub const KAFKA_VERSION: &str = "4.3.1";
