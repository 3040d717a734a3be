//! The declarations of all metrics.

use crate::{Metric, Section};

pub mod cluster;
pub mod process;
pub mod replicas;

/// All sections, in the order of the documentation.
pub static SECTIONS: &[&Section] = &[
    // The metrics of a node.
    &replicas::SECTION,
    // The metrics of the process and of the cluster.
    &process::SECTION,
    &cluster::SECTION,
];

/// All declared metrics.
pub fn metrics() -> impl Iterator<Item = &'static Metric> {
    SECTIONS.iter().flat_map(|section| section.metrics).copied()
}
