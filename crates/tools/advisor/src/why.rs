//! Diagnoses: the cause of a problem, read from the state of the cluster, and the commands to run next.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! use ottla_advisor::why::{self, Cause};
//!
//! let diagnosis = why::lag(&admin, "billing", why::LAG_INTERVAL).await?;
//! if diagnosis.findings.iter().any(|finding| finding.cause == Cause::NoMembers) {
//!     println!("{diagnosis}");
//! }
//! # Ok(())
//! # }
//! ```

mod denied;
mod diagnosis;
mod lag;
mod replication;

pub use denied::{Access, InvalidAccess, denied};
pub(crate) use diagnosis::bootstrap_servers;
pub use diagnosis::{Cause, Diagnosis, Finding, Step};
pub use lag::{LAG_INTERVAL, lag, lag_after};
pub use replication::{REPLICATION_INTERVAL, under_replicated, under_replicated_after};

/// The console awaits these calls in tasks.
const _: fn(&ottla_client::Admin, &Access) = |admin, access| {
    fn is_send(_: impl Send) {}
    is_send(lag(admin, "", LAG_INTERVAL));
    is_send(under_replicated(admin, REPLICATION_INTERVAL));
    is_send(denied(admin, access));
};
