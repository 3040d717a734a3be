//! Kafka's command-line tools, with the options, output and exit codes of Apache Kafka 4.3.1.
//!
//! Each tool is a function of its arguments and an [`Io`]; it returns the exit code. Nothing here
//! ends the process or touches its streams, so tools can be tested, and one binary can contain them
//! all.
//!
//! ```
//! use ottla_cli::{Io, tool_for};
//!
//! let (io, captured) = Io::captured(b"");
//! let tool = tool_for("/usr/bin/kafka-topics.sh").expect("a tool");
//! assert_eq!((tool.run)(vec!["--version".into()], io), 0);
//! assert_eq!(captured.out(), "4.3.1\n");
//! ```

mod acls;
mod admin_tool;
mod argparse;
mod balance;
pub mod broker_api_versions;
mod client_metrics;
mod cluster;
mod configs;
mod connect;
mod console;
pub mod console_consumer;
pub mod console_producer;
mod console_share_consumer;
mod consumer_groups;
mod consumer_perf_test;
mod controller;
mod decimal;
mod delegation_tokens;
mod delete_records;
mod drain;
pub mod dump_log;
mod e2e_latency;
mod exception;
mod feature_levels;
mod features;
mod formatter;
mod front;
mod get_offsets;
mod group_tools;
mod groups;
mod hash_order;
mod input;
mod io;
mod java_map;
mod json_input;
mod leader_election;
mod lists;
mod log;
mod log_dirs;
mod metadata_quorum;
mod metadata_shell;
mod options;
mod output;
mod perf;
mod pretty_table;
mod principal;
mod producer_perf_test;
mod progress;
mod properties;
mod random;
mod reassign_partitions;
mod relocation;
mod replica_verification;
mod report;
mod runtime;
mod share_consumer_perf_test;
mod share_groups;
pub mod storage;
mod streams_application_reset;
mod streams_groups;
mod subscription;
mod suggest;
mod syntax;
mod tool_error;
mod tools;
mod top;
pub mod topics;
mod transactions;
mod verifiable;
mod verifiable_consumer;
mod verifiable_producer;
mod verifiable_share_consumer;
mod why;

pub use controller::{Probe, active_controller, is_serving};
pub use io::{Captured, Io, Sink};
#[doc(hidden)]
pub use suggest::closest;
pub use tools::{TOOLS, Tool, tool_for};

/// The version of Apache Kafka whose tools these are.
pub const KAFKA_VERSION: &str = "4.3.1";
