//! The small types that all Ottla crates share: ids, offsets, epochs, error codes, times.
//!
//! Also here, for the same reason: numeric casts that clamp ([`Saturate`]), [Java's hash functions](java)
//! and a sequence of pseudo-random numbers ([`SplitMix64`]). Nothing in this crate decodes messages,
//! does I/O or reads a clock.
//!
//! ```
//! use ottla_types::{ErrorCode, Offset, Uuid};
//!
//! let offset = Offset(41).next();
//! assert_eq!(offset, Offset(42));
//!
//! let id: Uuid = "AAAAAAAAAAAAAAAAAAAAAQ".parse().unwrap();
//! assert_eq!(id, Uuid::METADATA_TOPIC);
//!
//! assert_eq!(ErrorCode(3).name(), "UNKNOWN_TOPIC_OR_PARTITION");
//! assert!(ErrorCode::NOT_LEADER_OR_FOLLOWER.is_retriable());
//! ```

mod cast;
#[doc(hidden)]
pub mod cluster_mirror;
#[doc(hidden)]
pub mod delivery;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod effort;
mod error_code;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod extensions;
#[doc(hidden)]
pub mod held_retention;
mod host;
mod ids;
pub mod java;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod loss;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod properties;
#[doc(hidden)]
pub mod repartition;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod rollback;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod sharded;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod shared_map;
mod split_mix;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod system_topics;
// Shared by the crates of this workspace, and not part of the public API.
#[doc(hidden)]
pub mod text;
mod time;
#[doc(hidden)]
pub mod units;
mod uuid;

pub use cast::{Saturate, checked_len_i32};
pub use error_code::ErrorCode;
pub use host::is_loopback;
pub use ids::{
    BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId,
    RequestToken, TopicId, TopicPartition,
};
pub use split_mix::SplitMix64;
pub use time::{Mono, Now, WallMs};
pub use uuid::{InvalidUuid, Uuid};
