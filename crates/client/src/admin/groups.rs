//! Groups of every kind: members, offsets and lag.
//!
//! Calls that take several groups send one request to each coordinator, and return a result for
//! each group. This program prints the lag of all groups, and rewinds one of them:
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), Box<dyn std::error::Error>> {
//! use ottla_client::admin::groups::{GroupFilter, GroupKind, OffsetReset, ResetTarget};
//! use ottla_client::TopicPartition;
//!
//! let groups = admin.list_groups(&GroupFilter::default()).await?;
//! for (id, lag) in admin.group_lags(&groups).await {
//!     println!("{id}: {:?}", lag?.total());
//! }
//!
//! let partitions = vec![TopicPartition::new("orders", 0)];
//! let reset = OffsetReset::new(GroupKind::Consumer, "billing", partitions, ResetTarget::Shift(-10));
//! let plan = admin.plan_offset_reset(&reset).await?;
//! for (partition, planned) in &plan.partitions {
//!     println!("{partition}: from {:?} to {}", planned.current, planned.offset);
//! }
//! admin.apply_offset_reset(&plan).await?;
//! # Ok(())
//! # }
//! ```

mod coordinators;
mod delete;
mod describe;
mod description;
mod forced_reset;
mod kinds;
mod lag;
mod list;
mod mirror;
mod offsets;
mod reset;
mod share_offsets;
mod status;
mod streams;
mod topics;
mod topology;

pub(super) use self::{
    coordinators::GROUPS_PER_REQUEST, offsets::fetch_offsets, share_offsets::fetch_share_offsets,
};
pub use coordinators::GroupResults;
pub use description::{
    GroupDescription, GroupMember, StreamsMember, Subtopology, TaskAssignment, Tasks, Topology,
};
pub use forced_reset::{ForcedReset, ResetMember, ResetOutcome};
pub use kinds::{GroupKind, GroupState};
pub use lag::{GroupLag, GroupPositions, PartitionLag};
pub use list::{GroupFilter, GroupListing};
pub use offsets::CommittedOffset;
pub use reset::{OffsetReset, PlannedOffset, ResetError, ResetPlan, ResetTarget};
pub use share_offsets::ShareOffset;
pub use status::{GroupStatus, GroupVerdict, Waiting};
pub use streams::is_internal_streams_topic;
pub use topology::TopologyDescription;
