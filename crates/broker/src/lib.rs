//! Runs a [`Node`](ottla_node::Node) in a process, and provides its sockets, threads, clocks and
//! random numbers. Use [`Broker`] to embed a node in a program.
//!
//! Responsible for starting and stopping in an order that loses no data, for carrying out the
//! [`Output`](ottla_node::Output)s of the node, and for its threads: the runtime of the
//! connections, the metadata quorum, the publication of metadata images, the timers, the replica
//! fetchers, the log cleaners, the runtime of the remote store, and for each log directory the threads that do its disk I/O. Not
//! responsible for the content of requests.
//!
//! B1  no client is served before the broker is registered and unfenced, and its logs are open
//! B2  a disk that is slow or hangs delays only its own partitions
//! B3  a clean stop is a controlled shutdown; then connections are drained, logs are flushed and closed, and the
//!     clean shutdown file is written last
//! B4  after a fatal fault or a panic the whole node halts, and [`Broker::failed`] completes
//!
//! For a test, [`Broker::builder`] starts a broker or a cluster on free ports and a temporary directory:
//!
//! ```
//! let kafka = ottla_broker::Broker::builder().topic("orders", 3).start()?;
//! println!("bootstrap.servers={}", kafka.bootstrap_servers());
//! # Ok::<(), ottla_broker::StartError>(())
//! ```
//!
//! [`Broker::start`] runs a node with a complete configuration:
//!
//! ```no_run
//! use ottla_broker::{Broker, Options};
//! use ottla_config::Sources;
//!
//! let loaded = Sources { default_log_dir: "/tmp/ottla".to_owned(), ..Sources::default() }.load()?;
//! let broker = Broker::start(Options {
//!     config: loaded.config,
//!     cluster_id: None,
//!     loggers: Default::default(),
//! })?;
//! println!("listening on {:?}", broker.addresses());
//! broker.stop()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The default features `tls`, `kerberos`, `console`, `schemas`, `rest`, `tiering`, `cloud`, `backup`, `linking` and `delivery` can be turned off. A
//! setting that needs one then stops the start.

#[cfg_attr(not(feature = "console"), path = "no_admin.rs")]
mod admin;
mod admin_defaults;
mod broker;
mod builder;
mod clock;
mod descriptors;
mod dry_run;
mod entropy;
mod error;
mod failure;
mod faults;
mod health;
mod listeners;
mod metrics;
mod network;
mod opening;
mod platform;
#[cfg(feature = "console")]
mod process;
mod running;
mod runtime;
mod service;
#[cfg(feature = "console")]
mod services;
mod thread_limit;
mod threads;
#[cfg_attr(not(feature = "tiering"), path = "no_tiering.rs")]
mod tiering;
#[cfg(feature = "schemas")]
mod validation;

pub use admin_defaults::AdminDefaults;
pub use broker::{Broker, Stopped};
pub use builder::{Builder, EmbeddedCluster, Topic};
pub use dry_run::{DryRun, DryRunScope};
pub use error::StartError;
pub use faults::Fault;
pub use metrics::NodeMetrics;
pub use opening::Options;
#[doc(hidden)]
pub use opening::absolute_directories;
pub use ottla_config::SecurityProtocol;
#[doc(hidden)]
pub use ottla_net::refuse_shadowing;
pub use ottla_node::{LogLevel, Loggers};
pub use ottla_storage::fs::OsFileSystem;

/// Runs the code in the manual as doctests.
#[cfg(doctest)]
#[doc = include_str!("../docs/embedding.md")]
struct Manual;
