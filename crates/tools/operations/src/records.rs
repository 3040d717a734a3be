//! Reads and searches the records of a topic in either direction, without a consumer group.
//!
//! The consumer of `ottla-client` only reads forward, waits for offline partitions, and opens
//! connections of its own. A [`Scan`] sends Fetch requests over the connections of an admin client
//! instead. They never wait for new records, so they do not hold up that client's other requests.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use ottla_operations::records::{Budget, Direction, Filter, Scan, Search, SearchKind, Topic};
//!
//! # async fn search(admin: &ottla_client::Admin) -> Result<(), Box<dyn std::error::Error>> {
//! let topic = Topic::open(admin, "orders").await?;
//! let mut search = Search::new(Direction::Backward);
//! search.filter = Filter::new(SearchKind::Json, "customer.id=42 and total>499")?;
//! let plan = search.resolve(&topic, &[0, 1, 2]).await?.into_complete_plan();
//! let budget = Budget::new(100, 1 << 30, Duration::from_secs(30));
//! for record in Scan::new(topic, plan, budget).collect(usize::MAX).await?.records {
//!     print!("{}", record.json_line("orders"));
//! }
//! # Ok(())
//! # }
//! ```

mod ahead;
mod batches;
mod cursor;
mod decoding;
mod filter;
mod json_line;
mod lane;
mod problems;
mod query;
mod record;
mod scan;
mod search;
mod selector;
mod source;
#[cfg(test)]
mod tests;
mod time;
mod topic;
mod unexamined;

pub use ahead::Ahead;
pub use cursor::{Cursor, MAX_PARTITIONS};
pub use filter::{Filter, InvalidSearch, SearchKind};
pub use lane::{Direction, Range};
pub use problems::Problems;
pub use record::{Content, Headers, Keep, Marks, Record, Transaction};
pub use scan::{Budget, Outcome, Plan, Scan, Step, Stop};
pub use search::{Resolved, Search};
pub use time::{InvalidTime, parse_time};
pub use topic::{Bounds, Topic};
pub use unexamined::Unexamined;
