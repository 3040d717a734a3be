//! Lists, undeletes and purges deleted topics.
//!
//! The cluster holds all progress, so every operation can be repeated after an interruption. A refusal by this module is
//! a [`ClientError::Argument`] whose text has the remedy.

mod brokers;
mod followers;
mod groups;
mod listing;
mod matching;
mod plan;
mod policy;
mod purge;
mod retention;
mod run;

use ottla_client::ClientError;

pub use followers::wait_for_followers;
pub(crate) use groups::SavedGroups;
pub use listing::{DeletedTopic, Listing, Selector};
pub use matching::{Match, plan_matching};
pub(crate) use plan::was_deleted_as;
pub use plan::{Options, Plan};
pub use policy::DeletionPolicy;
pub use purge::{backup_advice, purge, purge_all};
pub use retention::HeldRetention;
pub use run::Undeleted;

type Result<T> = std::result::Result<T, ClientError>;

fn refusal(text: String) -> ClientError {
    ClientError::Argument(text.into())
}
