//! Recovery from everyday failures, the log lines that explain them, and the audit log.

mod audit;
mod coordinators;
mod deleted_files;
mod deleted_topics;
mod disks;
mod dropped_writes;
mod eligible_leaders;
mod first_start;
mod followers;
mod handover;
mod lines;
mod log_lines;
mod losses;
mod metadata_copies;
mod metadata_damage;
mod missing_data;
mod outages;
mod quotas;
mod silence;
mod space;
mod strays;
mod undelete;
mod voter_start;
mod waiting_consumers;

use lines::Lines;
use ottla_types::ErrorCode;
use tracing::subscriber::{DefaultGuard, set_default};

const OK: ErrorCode = ErrorCode::NONE;

/// Captures the log until the guard is dropped. Every test calls this first: `tracing` may disable a message for all
/// threads if one without a subscriber reaches it first.
fn capture() -> (Lines, DefaultGuard) {
    let lines = Lines::default();
    (lines.clone(), set_default(lines))
}
