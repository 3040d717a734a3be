//! The replicas that this node hosts: their logs, roles and log directories.

pub(crate) mod alarm;
pub(crate) mod assignments;
pub(crate) mod cleaning;
pub(crate) mod deletions;
pub(crate) mod directories;
pub(crate) mod disk_space;
pub(crate) mod fetch_wait;
pub(crate) mod isr_proposals;
pub(crate) mod journals;
pub(crate) mod log_config;
pub(crate) mod log_creation;
pub(crate) mod maintenance;
pub(crate) mod map;
pub(crate) mod moves;
pub(crate) mod output;
pub(crate) mod partition;
pub(crate) mod storage;
