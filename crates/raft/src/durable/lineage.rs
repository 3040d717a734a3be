//! The evidence by which a wiped or reverted directory is found out.
//!
//! Each start of a node is a run with a random id. Each vote and each sync of records is a step, which is on the disk before a
//! packet depends on it. A packet has the [`Mark`] of its sender, and the other voters remember it. A directory whose
//! [`Lineage`] lacks such a mark has forgotten something that it has promised.

use ottla_types::BrokerId;

/// The number of runs that a directory remembers. Their marks must fit the first sector of the file.
pub(super) const RUN_COUNT: usize = 16;

/// Identifies one start of a node. It is random, so a restored copy does not repeat the runs of its original.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct RunId(pub(super) u64);

/// The amount that a voter has promised. A replacement has a higher generation than the directory that it replaces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Progress {
    pub(super) generation: u32,
    pub(super) step: u64,
}

/// The state of a directory at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Mark {
    pub(super) run: RunId,
    pub(super) progress: Progress,
}

/// The last mark of each recent run of a directory, oldest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Lineage(pub(super) [Mark; RUN_COUNT]);

/// A node's record of how far another voter's directory has advanced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Witness {
    pub(super) voter: BrokerId,
    /// The latest mark of the run whose greeting this node has accepted.
    pub(super) met: Mark,
    /// The highest mark that any node has reported. Followers exchange no packets, so they learn of each other from the leader.
    pub(super) heard: Mark,
}

impl Lineage {
    pub(super) const fn current(&self) -> Mark {
        self.0[RUN_COUNT - 1]
    }

    pub(super) fn begin_run(&mut self, run: RunId) {
        let progress = self.current().progress;
        self.0.rotate_left(1);
        self.0[RUN_COUNT - 1] = Mark { run, progress };
    }

    pub(super) const fn step(&mut self) {
        let progress = &mut self.0[RUN_COUNT - 1].progress;
        progress.step = progress.step.saturating_add(1);
    }

    /// Replaces all directories of this voter up to `generation`.
    pub(super) const fn supersede(&mut self, generation: u32) {
        let progress = Progress {
            generation: generation.saturating_add(1),
            step: 0,
        };
        let run = self.current().run;
        self.0 = [Mark { run, progress }; RUN_COUNT];
    }

    /// Whether this directory has had `mark`. A mark from before the oldest remembered run gets the benefit of the doubt.
    pub(super) fn covers(&self, mark: Mark) -> bool {
        let is_reached = |it: &Mark| it.run == mark.run && mark.progress <= it.progress;
        mark.progress <= self.0[0].progress || self.0.iter().any(is_reached)
    }
}

impl Witness {
    pub(super) fn new(voter: BrokerId) -> Self {
        Self {
            voter,
            met: Mark::default(),
            heard: Mark::default(),
        }
    }

    pub(super) fn generation(&self) -> u32 {
        self.met.progress.max(self.heard.progress).generation
    }

    /// Whether the directory with `lineage` has kept all promises that this node knows of.
    pub(super) fn is_satisfied_by(&self, lineage: &Lineage) -> bool {
        // A greeting may be older than other news of the same run.
        let is_kept = |mark: Mark| mark.run == lineage.current().run || lineage.covers(mark);
        is_kept(self.met) && is_kept(self.heard)
    }

    /// Whether a packet with `mark` is from the accepted run, and no replacement of that run is known.
    pub(super) fn accepts(&self, mark: Mark) -> bool {
        mark.run == self.met.run && mark.progress.generation >= self.generation()
    }

    /// Takes note of a packet from an accepted run.
    pub(super) fn meet(&mut self, mark: Mark) {
        if mark.run != self.met.run || mark.progress > self.met.progress {
            self.met = mark;
        }
    }

    /// Takes note of another node's knowledge of the same voter.
    pub(super) fn hear(&mut self, other: &Self) {
        for mark in [other.met, other.heard] {
            if mark.progress > self.heard.progress {
                self.heard = mark;
            }
        }
    }
}
