//! The parts that several tools have in common.

pub(crate) mod admin_tool;
pub(crate) mod api_versions;
pub(crate) mod bucket;
pub(crate) mod connect;
pub(crate) mod console;
pub(crate) mod deletion;
pub(crate) mod diagnosis;
pub(crate) mod feature_levels;
pub(crate) mod formatter;
pub(crate) mod group_tools;
pub(crate) mod input;
pub(crate) mod json_input;
pub(crate) mod local_addresses;
pub(crate) mod perf;
pub(crate) mod random;
pub(crate) mod registry;
pub(crate) mod relocation;
pub(crate) mod runtime;
pub(crate) mod schema_type;
pub(crate) mod segments;
pub(crate) mod selection;
pub(crate) mod subscription;
pub(crate) mod text_search;
pub(crate) mod tool_error;
pub(crate) mod verifiable;
pub(crate) mod waiting;
