//! The declarations of all metrics.

use crate::{Metric, Section};

pub mod backup;
pub mod certificates;
pub mod cluster;
pub mod connections;
pub mod controller;
pub mod coordinators;
pub mod dead_letters;
pub mod delivery;
pub mod disks;
pub mod linking;
pub mod logs;
pub mod mirror;
pub mod placeholders;
pub mod process;
pub mod quorum;
pub mod quotas;
pub mod replicas;
pub mod requests;
pub mod rest;
pub mod scrub;
#[cfg(test)]
mod tests;
pub mod tiering;
pub mod topics;

/// All sections, in the order of the documentation.
pub static SECTIONS: &[&Section] = &[
    // The metrics of a node.
    &topics::SECTION,
    &replicas::SECTION,
    &requests::SECTION,
    &connections::SECTION,
    &certificates::SECTION,
    &logs::SECTION,
    &disks::SECTION,
    &scrub::SECTION,
    &tiering::SECTION,
    &backup::SECTION,
    &linking::SECTION,
    &delivery::SECTION,
    &rest::SECTION,
    &coordinators::SECTION,
    &dead_letters::SECTION,
    &quotas::SECTION,
    &quorum::SECTION,
    &controller::SECTION,
    &placeholders::SECTION,
    // The metrics of the process, of the cluster and of a mirror.
    &process::SECTION,
    &cluster::SECTION,
    &mirror::SECTION,
];

/// All declared metrics.
pub fn metrics() -> impl Iterator<Item = &'static Metric> {
    SECTIONS.iter().flat_map(|section| section.metrics).copied()
}
