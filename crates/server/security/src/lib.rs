//! The security logic of Apache Kafka, without I/O: principals, SASL mechanisms, ACLs and quotas.

pub mod acl;
mod config_error;
mod host;
mod identity;
pub mod jaas;
pub mod jvm;
pub mod kerberos;
mod mapping;
mod principal;
pub mod provider;
pub mod quota;
pub mod sasl;
mod secret;

pub use identity::{Authentication, Identity};
pub use mapping::{InvalidRule, MappingRules};
pub use principal::Principal;
pub use secret::{Secret, without_credentials};
