//! Metrics under Apache Kafka's names, in the Prometheus text format.
//!
//! Each [`Metric`] is declared once in the [`catalog`], with its help text, type, labels and its
//! name in each naming [`Style`]. A [`Scrape`] takes the values and writes them under all selected
//! names. [`Histogram`], [`SlidingWindow`] and [`Meters`] turn observations into such values. The crate
//! does no I/O and reads no clock.
//!
//! ```
//! use ottla_metrics::{Scrape, Selection, catalog::replicas};
//!
//! let mut scrape = Scrape::new("jmx".parse::<Selection>()?);
//! scrape.set(&replicas::PARTITION_COUNT, 12);
//! assert!(scrape.finish().ends_with("kafka_server_replicamanager_partitioncount 12\n"));
//! # Ok::<(), ottla_metrics::UnknownStyle>(())
//! ```

pub mod build;
pub mod catalog;
mod documentation;
mod histogram;
mod meters;
mod metric;
mod quantiles;
mod scrape;
mod style;

pub use documentation::documentation;
pub use histogram::Histogram;
pub use meters::Meters;
pub use metric::{Kind, Metric, Name, Section};
pub use quantiles::{Distribution, SlidingWindow};
pub use scrape::{CONTENT_TYPE, Filter, Scrape, Series, Value};
pub use style::{Selection, Style, UnknownStyle};
