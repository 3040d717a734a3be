//! A schema registry with Confluent's REST API.
//!
//! The state is in a Kafka topic, `_schemas` by default, on Ottla or on Apache Kafka. A [`Catalog`] follows that topic. A
//! [`Registry`] answers requests from it, and appends changes. Any number of instances can do both, without a leader.
//!
//! ```no_run
//! use ottla_client::{ClientConfig, Connector};
//! use ottla_registry::{Access, Catalog, Registry, Settings};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let connector = Connector::from(ClientConfig::new("localhost:9092")?);
//! let catalog = Catalog::new(Settings::default(), move || Ok(connector.clone()));
//! let router = Registry::new(catalog).router(Access::open());
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:8081").await?;
//! ottla_http::serve(listener, router, ottla_http::Options::default(), std::future::pending()).await;
//! # Ok(())
//! # }
//! ```
//!
//! - G1 A change takes effect only directly behind the records from which it was decided. So no id or version is given
//!   out twice, whichever instance is paused or cut off.
//! - G2 An id is reported as unknown only after a write has proved that the instance has read the whole topic.
//! - G3 Nothing is written while another kind of registry is active, and nothing is created before the first change.
//! - G4 An id is not given out again after the topic has lost it. The highest id is also in the topic's settings, and a
//!   restored or mirrored topic continues after a gap.

mod access;
mod catalog;
mod http;
mod registry;
mod rights;
mod store;

pub use access::Access;
pub use catalog::Problem;
pub use catalog::{Catalog, Settings};
pub use ottla_schemas::subjects::{Compatibility, Stored};
pub use registry::Registry;
