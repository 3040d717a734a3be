//! Damage of stored segments: finding it, reading around it, and repairing it with batches of other replicas.
//!
//! ```text
//!          a read fails            check            patch
//!   intact -----------> suspect ---------> damaged -------> replaced by a new segment
//!      ^                   |
//!      +-------------------+ the check finds nothing
//! ```
//!
//! Not responsible for the time of a check, nor for fetching batches.
//!
//! H1  no read returns bytes of a known hole, or skips its offsets unless the hole has a [bridge]
//! H2  a hole is filled only with intact batches of this log's history
//! H3  damaged bytes are deleted only when all their offsets have been replaced

mod bridge;
mod check;
mod discard;
mod incomplete;
mod indexes;
mod lost_markers;
mod missing;
mod patch;
mod rewrite;
pub(super) mod set_aside;
mod tolerant;
mod versions;
pub(super) mod walk;

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicU8, AtomicU64, Ordering},
    },
};

pub use check::SegmentCheck;
pub use incomplete::ReplicaState;
pub(super) use incomplete::UncheckedFields;
pub(super) use lost_markers::replay_around_holes;
use ottla_records::BatchError;
use ottla_types::Offset;
use parking_lot::Mutex;
pub use patch::Patch;
pub use rewrite::SegmentRepair;
pub use set_aside::SetAside;
pub(super) use tolerant::FILLER;

use super::{Log, Segment, scan::ScanError, segment_list::Mark};
use crate::log::Repair;

const SUSPECT: u8 = 1;
const HAS_FINDINGS: u8 = 2;
/// A gap at the end of the segment is no damage, as far as the other replicas know.
const GAP_ACCEPTED: u8 = 4;
/// No other replica has confirmed the doubts of a check.
const DOUBTS_DISMISSED: u8 = 8;
/// A read has found a marker that contradicts the transaction index.
const INDEX_DISPUTED: u8 = 16;

static SUSPICIONS: AtomicU64 = AtomicU64::new(0);

/// The number of times that a segment of this process has become suspect. Logs need to be searched for
/// [suspect segments](Repair::suspect_segment) only after it has changed.
pub fn suspicions() -> u64 {
    SUSPICIONS.load(Ordering::Acquire)
}

/// A part of a segment without intact batches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hole {
    pub(super) bytes: Range<u64>,
    pub(super) offsets: Range<Offset>,
}

/// The result of a check that has found something.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Findings {
    holes: Vec<Hole>,
    /// The holes that readers pass.
    bridges: Vec<bridge::Bridge>,
    /// Offsets that are damaged only if another replica disagrees: a gap, or a batch with an unexpected epoch.
    doubts: Vec<Range<Offset>>,
    /// Whether the last doubt is a gap after a segment that shows no sign of compaction.
    has_unexplained_gap: bool,
    has_bad_index: bool,
    is_unreadable: bool,
}

impl Findings {
    fn drop_doubts(&mut self) {
        (self.doubts, self.has_unexplained_gap) = (Vec::new(), false);
    }
}

/// The known damage of one segment.
#[derive(Debug, Default)]
pub(super) struct Health {
    flags: AtomicU8,
    findings: Mutex<Option<Arc<Findings>>>,
}

impl Health {
    fn has(&self, flag: u8) -> bool {
        self.flags.load(Ordering::Acquire) & flag != 0
    }

    fn findings(&self) -> Option<Arc<Findings>> {
        self.has(HAS_FINDINGS)
            .then(|| self.findings.lock().clone())
            .flatten()
    }

    /// Replaces the findings. A hole that remains keeps its bridge.
    fn set(&self, mut findings: Findings) {
        let mut current = self.findings.lock();
        let bridges = current.iter().flat_map(|it| &it.bridges);
        let bridges = bridges.filter(|it| !findings.bridges.contains(it));
        findings.bridges.extend(Vec::from_iter(bridges.cloned()));
        findings
            .bridges
            .retain(|it| findings.holes.contains(&it.hole));
        *current = (findings != Findings::default()).then(|| Arc::new(findings));
        match *current {
            Some(_) => self.flags.fetch_or(HAS_FINDINGS, Ordering::AcqRel),
            None => self.flags.fetch_and(!HAS_FINDINGS, Ordering::AcqRel),
        };
    }

    pub(super) fn order_check(&self) {
        if self.flags.fetch_or(SUSPECT, Ordering::AcqRel) & SUSPECT == 0 {
            SUSPICIONS.fetch_add(1, Ordering::AcqRel);
        }
    }

    /// Notes that the segment has none of its `offsets`, and orders the check that starts the repair.
    pub(super) fn note_missing(&self, offsets: Range<Offset>) {
        self.note_holes(vec![Hole {
            bytes: 0..0,
            offsets,
        }]);
    }

    /// Notes the holes that recovery has found, and orders the check that starts their repair.
    pub(super) fn note_holes(&self, holes: Vec<Hole>) {
        if !holes.is_empty() {
            self.set(Findings {
                holes,
                ..Findings::default()
            });
            self.order_check();
        }
    }

    /// Orders a check, unless known damage can explain a failed read.
    pub(super) fn suspect(&self) {
        if !self.has(HAS_FINDINGS) {
            self.order_check();
        }
    }

    /// Orders a check if the error may come from damage.
    pub(super) fn note(&self, error: &ScanError) {
        match error {
            ScanError::Io(error) if crate::fs::is_no_descriptor(error) => {}
            ScanError::Bad {
                error: BatchError::Compression(_),
                ..
            } => {}
            _ => self.suspect(),
        }
    }

    /// Forgets the damage from `position` on, after a truncation.
    pub(super) fn truncate(&self, position: u64) {
        if let Some(mut findings) = self.findings().map(Arc::unwrap_or_clone) {
            findings.holes.retain(|it| it.bytes.start < position);
            findings.drop_doubts();
            self.set(findings);
        }
    }

    pub(super) fn are_doubts_dismissed(&self) -> bool {
        self.has(DOUBTS_DISMISSED)
    }

    pub(super) fn is_gap_accepted(&self) -> bool {
        self.has(GAP_ACCEPTED)
    }

    /// The position after the last hole before `offset`, and whether the index may be used. `None` without damage.
    pub(super) fn floor(&self, offset: i64) -> Option<(u64, bool)> {
        let findings = self.findings()?;
        let before = findings.holes.iter().rfind(|it| it.offsets.end.0 <= offset);
        Some((before.map_or(0, |it| it.bytes.end), !findings.has_bad_index))
    }

    /// The first hole that ends after `offset`.
    pub(super) fn hole_at(&self, offset: Offset) -> Option<Hole> {
        let findings = self.findings()?;
        findings
            .holes
            .iter()
            .find(|it| it.offsets.end > offset)
            .cloned()
    }

    /// The position and first offset of the first hole that ends after `offset`.
    pub(super) fn next_hole(&self, offset: Offset) -> Option<(u64, Offset)> {
        let hole = self.hole_at(offset)?;
        Some((hole.bytes.start, hole.offsets.start))
    }
}

/// The error for a read that meets missing batches at `position`.
pub(super) const fn missing_at(position: u64) -> ScanError {
    ScanError::Bad {
        position,
        error: BatchError::Truncated {
            needed: walk::HEADER_BYTES,
            available: 0,
        },
    }
}

/// A segment that needs a repair.
#[derive(Clone, Debug)]
pub struct DamagedSegment {
    segment: Arc<Segment>,
    findings: Arc<Findings>,
    truncations: u64,
    /// The offsets that cannot be read, without deleted ones.
    pub holes: Vec<Range<Offset>>,
    /// The offsets that are damaged only if another replica has different batches there.
    pub doubts: Vec<Range<Offset>>,
}

impl DamagedSegment {
    /// The base offset of the segment.
    #[must_use]
    pub fn base(&self) -> Offset {
        Offset(self.segment.base())
    }

    /// Whether the segment's file was missing or too short, so that its holes have no bytes which could be recovered by hand.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        self.segment.marks.has(Mark::Short)
    }

    /// Whether the disk has refused reads, which may be temporary.
    #[must_use]
    pub fn is_unreadable(&self) -> bool {
        self.findings.is_unreadable
    }

    /// Whether a rewrite needs no other replica: only an index or bytes without live records are damaged.
    #[must_use]
    pub fn needs_only_rewrite(&self) -> bool {
        let Findings {
            holes,
            has_bad_index,
            is_unreadable,
            ..
        } = &*self.findings;
        self.holes.is_empty() && (*has_bad_index || *is_unreadable || !holes.is_empty())
    }

    /// The doubt that is probably a loss, so that only another replica's log can dismiss it.
    #[must_use]
    pub fn unexplained_gap(&self) -> Option<&Range<Offset>> {
        self.doubts
            .last()
            .filter(|_| self.findings.has_unexplained_gap)
    }

    /// Whether an index contradicts the batches.
    #[must_use]
    pub fn has_bad_index(&self) -> bool {
        self.findings.has_bad_index
    }

    /// Orders another check.
    pub fn check_again(&self) {
        self.segment.health.order_check();
    }

    /// Drops the doubts until the next check, since no other replica has confirmed them.
    pub fn dismiss_doubts(&self) {
        let health = &self.segment.health;
        let dismissed = if self.findings.doubts.is_empty() {
            0
        } else {
            DOUBTS_DISMISSED
        };
        health
            .flags
            .fetch_or(GAP_ACCEPTED | dismissed, Ordering::AcqRel);
        if let Some(mut findings) = health.findings().map(Arc::unwrap_or_clone) {
            findings.drop_doubts();
            health.set(findings);
        }
    }
}

impl Repair<'_> {
    /// Sets whether other replicas exist. Reads then fail at an unexpected gap until they have been asked about it.
    pub fn set_replicated(&self, is_replicated: bool) {
        self.log.is_repaired.store(true, Ordering::Relaxed);
        self.log.is_hosted.store(true, Ordering::Relaxed);
        self.log
            .is_replicated
            .store(is_replicated, Ordering::Relaxed);
    }

    /// Whether other replicas exist.
    pub fn is_replicated(&self) -> bool {
        self.log.is_replicated.load(Ordering::Relaxed)
    }

    /// Orders a check of the segment with this offset.
    pub fn suspect(&self, offset: Offset) {
        let view = self.log.view();
        if let Some(segment) = view.segments.get(view.floor(offset)) {
            segment.health.suspect();
        }
    }

    /// The base offset of a segment that needs a check.
    pub fn suspect_segment(&self) -> Option<Offset> {
        let view = self.log.view();
        let suspect = view.segments.iter().find(|it| it.health.has(SUSPECT))?;
        Some(Offset(suspect.base()))
    }

    /// The segments in which a check has found something.
    pub fn damaged_segments(&self) -> Vec<DamagedSegment> {
        let truncations = self.log.published.truncation_count();
        let (view, start) = (self.log.view(), self.log.tiering().local_start_offset());
        let live =
            |it: &Range<Offset>| Some(it.start.max(start)..it.end).filter(|it| !it.is_empty());
        let describe = |segment: &Arc<Segment>| {
            let findings = segment.health.findings()?;
            Some(DamagedSegment {
                segment: Arc::clone(segment),
                truncations,
                holes: findings
                    .holes
                    .iter()
                    .filter_map(|it| live(&it.offsets))
                    .collect(),
                doubts: findings.doubts.iter().filter_map(live).collect(),
                findings,
            })
        };
        view.segments
            .iter()
            .skip(view.floor(start))
            .filter_map(describe)
            .collect()
    }
}

impl Log {
    /// Orders one check of the segment whose transaction index contradicts the marker at `offset`.
    pub(super) fn dispute_index(&self, offset: Offset) {
        let view = self.view();
        if let Some(segment) = view.segments.get(view.floor(offset))
            && segment
                .health
                .flags
                .fetch_or(INDEX_DISPUTED, Ordering::AcqRel)
                & INDEX_DISPUTED
                == 0
        {
            segment.health.order_check();
        }
    }
}
