//! The security logic of Apache Kafka, without I/O: principals, SASL mechanisms, ACLs and quotas.

mod principal;

pub use principal::Principal;
