//! One verdict on the health of a cluster: its quorum, brokers, disks, partitions, transactions, certificates, tiered
//! storage and services.
//!
//! A [`Monitor`] collects observations within a time limit, using only requests that Apache Kafka has too. The verdict
//! is a function of these observations.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) {
//! use ottla_advisor::health::{Answer, Monitor, Status};
//!
//! let health = Monitor::new(&admin).check().await;
//! if health.status != Status::Healthy {
//!     println!("{health}");
//! } else if health.can_stop(2).answer == Answer::Yes {
//!     println!("Node 2 may be restarted.");
//! }
//! # }
//! ```
//!
//! # Guarantees
//!
//! - H1: a check ends within its time limit, whatever the brokers do.
//! - H2: the status is [`Status::Healthy`] only if every check was made. The exceptions are the reports that
//!   Apache Kafka lacks: the details of [`Check::Disks`] and [`Check::Services`] name the brokers without one.
//!   The latter also says if missing rights hide the offsets of groups.
//! - H3: metadata counts as current only if its broker has fetched from the quorum's leader during the check, and a
//!   majority of the voters has too.
//! - H4: an answer about a node is [`Answer::Yes`] only if it follows from current metadata.

mod collect;
mod counts;
mod expiring;
mod judge;
mod node;
mod observations;
mod outline;
mod probe;
#[cfg(test)]
mod tests;
mod verdict;

pub use collect::{Monitor, TIME_LIMIT};
pub use counts::{PartitionCounts, PartitionState};
pub use expiring::Expiring;
pub use node::{Answer, NodeAnswer};
pub use outline::Outline;
pub use verdict::{BrokerState, Check, CheckResult, Health, Status, Voters};

/// Servers await checks in tasks.
const _: fn(&Monitor) = |monitor| {
    fn is_send(_: impl Send) {}
    is_send(monitor.check());
    is_send(monitor.probe());
};
