//! The state of a schema registry, and Confluent's REST API on top of it.
//!
//! [`Subjects`] is the content of the topic `_schemas`. It changes only through [`Subjects::apply`], so all nodes that have
//! read the same records agree. [`Subjects::answer`] decides a [`Request`]. The [`Answer`] to a change carries the records
//! that the caller must append, directly behind those that it has applied, before it sends the answer.
//!
//! ```
//! # #[cfg(feature = "avro")] {
//! use ottla_schemas::subjects::{Request, Subjects, Unrestricted};
//!
//! let mut subjects = Subjects::default();
//! let request = Request::parse("POST", "/subjects/names-value/versions", br#"{"schema": "\"string\""}"#).unwrap();
//! for record in subjects.answer(&request, &Unrestricted).records {
//!     subjects.apply(&record.key, record.value.as_deref(), 0).unwrap();
//! }
//! let request = Request::parse("GET", "/subjects", b"").unwrap();
//! assert_eq!(subjects.answer(&request, &Unrestricted).body, r#"["names-value"]"#);
//! # }
//! ```
//!
//! - R1 An id never gets a second schema, even after a permanent deletion and the compaction of the topic. Only an
//!   import, which names its ids, can use one again.
//! - R2 Stored text keeps every byte, since records hold its hash.
//! - R3 An answer contains only subjects and schemas that the [`Caller`] may see.
//! - R4 The compaction of the topic does not change the state.

mod api;
mod cache;
mod compaction;
mod config;
mod name;
mod record;
mod state;
mod stored;
#[cfg(all(test, feature = "json"))]
mod tests;

pub use api::{Answer, Caller, Request, Right, Unrestricted};
pub use config::Compatibility;
pub use name::{context_prefix, topic_of};
pub use record::{InvalidRecord, Record};
pub use state::Subjects;
pub use stored::Stored;
