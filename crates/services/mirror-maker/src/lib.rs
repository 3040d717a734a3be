//! Copies topics between Kafka clusters. It reads MirrorMaker 2's properties file, and writes the same remote and
//! internal topics, so that either program can take over from the other.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use ottla_mirror_maker::{Mirror, MirrorConfig};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let config = MirrorConfig::parse(std::fs::read("mm2.properties")?)?;
//! for warning in config.warnings() {
//!     eprintln!("{warning}");
//! }
//! let mirror = Mirror::start(&config);
//! tokio::time::sleep(Duration::from_secs(60)).await;
//! for flow in mirror.status().flows {
//!     if let Some(lag) = flow.flow_lag {
//!         println!("{}->{} is {lag} offsets behind", flow.source, flow.target);
//!     }
//! }
//! mirror.stop(Duration::from_secs(30)).await?;
//! # Ok(())
//! # }
//! ```
//!
//! Events and errors are logged with `tracing`. The default features `tls` and `kerberos` can be turned off. Settings
//! that need one are then refused.
//!
//! Spec: KIP-382 (MirrorMaker 2), KIP-545 (group offsets), KIP-618 (exactly-once), KIP-716 (offset syncs).

mod config;
mod context;
mod copy;
mod error;
mod format;
mod metrics;
mod policy;
mod probe;
mod retry;
mod run;
mod status;
mod stop;
mod sync;

pub use config::{ConfigError, Flow, MirrorConfig, ParseOptions};
pub use error::MirrorError;
pub use run::{Mirror, Monitor};
pub use status::{
    ClusterSnapshot, FlowCounts, FlowSnapshot, PartitionSnapshot, Snapshot, TopicCounts,
    TopicSnapshot,
};
