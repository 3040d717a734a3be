//! Access control lists, with the rules of Apache Kafka's `StandardAuthorizer`.
//!
//! An [`AclIndex`] holds the ACLs. An [`Authorizer`] decides an [`Action`] of a [`Client`] with it, and its
//! [`Decision`] names the rule that applied.
//!
//! ```
//! use ottla_security::{
//!     Principal,
//!     acl::{AclIndex, AclOperation, Action, Authorizer, Client, Decision, ResourceType},
//! };
//!
//! let alice = Principal::user("alice");
//! let client = Client::new(&alice, [10, 0, 0, 1].into());
//! let read = Action::new(AclOperation::READ, ResourceType::TOPIC, "orders");
//!
//! let (authorizer, mut acls) = (Authorizer::new("User:admin", false), AclIndex::default());
//! assert_eq!(authorizer.decide(&acls, client, read), Decision::DefaultDeny);
//!
//! acls.insert(read.allowing(&alice));
//! assert!(authorizer.decide(&acls, client, read).is_allowed());
//! ```

mod authorizer;
mod codes;
mod entry;
mod index;
mod range;
#[cfg(test)]
mod tests;

pub use authorizer::{Action, Authorizer, Client, Decision};
pub use codes::{AclOperation, PatternType, Permission, ResourceType};
pub use entry::{Acl, AclFilter, CLUSTER_NAME};
pub use index::AclIndex;
pub use range::AddressRange;
