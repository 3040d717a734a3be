//! The names of set-aside files: `BASE.log[.POSITION][.CUT][.NUMBER].SUFFIX`.
//!
//! New records reuse the offsets of truncated ones. So `CUT` tells where the file belongs in the order of the log: `after99`
//! if the log was cut after its record 99, and `at100` if it had no record before offset 100.

use std::fmt;

use ottla_types::Offset;

use super::SetAside;
use crate::log::recovery::quarantine;

/// The place at which a log was truncated.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) struct CutPoint {
    /// The new end of the log. The records that it has from here on have replaced the truncated ones.
    pub(super) offset: Offset,
    /// Whether the log started before `offset`.
    pub(super) has_predecessor: bool,
}

impl CutPoint {
    fn parse(word: &str) -> Option<Self> {
        let after = word.strip_prefix("after");
        let number: i64 = after.or_else(|| word.strip_prefix("at"))?.parse().ok()?;
        let has_predecessor = after.is_some();
        Some(Self {
            offset: Offset(number.checked_add(has_predecessor.into())?),
            has_predecessor,
        })
    }
}

impl fmt::Display for CutPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_predecessor {
            write!(f, "after{}", self.offset.0 - 1)
        } else {
            write!(f, "at{}", self.offset.0)
        }
    }
}

/// The parts of the name of a file with set-aside batches.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) struct FileName {
    /// The base offset of the segment that the batches come from.
    pub(super) base: Offset,
    /// `None` for a quarantined file.
    pub(super) kind: Option<SetAside>,
    /// `None` for a file that was quarantined after damage or as a duplicate, and for one of an earlier release.
    pub(super) cut: Option<CutPoint>,
}

impl FileName {
    /// The further suffix of a file that is being written.
    pub(in crate::log) const UNFINISHED: &str = ".part";

    pub(in crate::log) fn parse(name: &str) -> Option<Self> {
        let (base, rest) = name.split_once(".log.")?;
        let kind = [SetAside::Committed, SetAside::Diverged]
            .into_iter()
            .find(|it| name.ends_with(it.suffix()));
        (kind.is_some() || name.ends_with(quarantine::SUFFIX)).then_some(Self {
            base: Offset(base.parse().ok().filter(|it| *it >= 0)?),
            kind,
            cut: rest.split('.').find_map(CutPoint::parse),
        })
    }

    /// Whether the file has committed records that the leader lacks, or contradicts the log.
    pub(super) fn needs_review(self) -> bool {
        self.kind == Some(SetAside::Committed) || self.kind.is_none() && self.cut.is_some()
    }
}
