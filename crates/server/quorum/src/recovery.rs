//! Reads the stored metadata at the start, and sets aside what is damaged.
//!
//! D1  a loss is in the end mark before any file is set aside, so that every later start knows of it
//! D2  the only voter does not start without all changes that it has synced. It does without no-ops and leader changes (K4),
//!     and with files from different moments, as in a copy of a running node

use std::{path::PathBuf, sync::Arc};

use ottla_metadata::Image;
use ottla_storage::broker::snapshot;
use ottla_types::Now;
use tracing::{error, warn};

use crate::{
    METADATA_DIRECTORY, MetadataLogError, QuorumStart, Removals,
    end_mark::{self, EndMark, Mark, UNKNOWN_END},
    is_sole_voter,
    log::{MetadataLog, damage},
    stored_vote::StoredVote,
};

/// The intact part of the stored metadata.
pub(crate) struct StoredLog {
    pub(crate) log: MetadataLog,
    /// The image of the newest snapshot.
    pub(crate) committed: Image,
    /// The image of all records.
    pub(crate) replayed: Image,
}

/// The facts against which the log is checked.
pub(crate) struct Recovery<'a> {
    start: &'a QuorumStart,
    directory: PathBuf,
    pub(crate) vote: StoredVote,
    /// `None` on a node that is only a broker, whose acknowledgements commit nothing.
    pub(crate) end_mark: Option<EndMark>,
    /// The number of voters in the part of the log that could be read.
    logged_voters: Option<usize>,
}

impl<'a> Recovery<'a> {
    pub(crate) fn new(start: &'a QuorumStart) -> Result<Self, MetadataLogError> {
        let directory = start.directory.join(METADATA_DIRECTORY);
        let is_controller = start.config.identity.roles.controller;
        Ok(Self {
            vote: StoredVote::load(&*start.fs, &directory)?,
            end_mark: is_controller
                .then(|| EndMark::load(&start.fs, &directory))
                .transpose()?,
            logged_voters: None,
            start,
            directory,
        })
    }

    /// Opens the log. Gives up the newest snapshot or the segments, whichever is damaged, until the rest is intact.
    pub(crate) fn open_log(&mut self, now: Now) -> Result<StoredLog, MetadataLogError> {
        let fs = &*self.start.fs;
        let mut previous = None;
        loop {
            let mut is_in_snapshot = false;
            let reason = match self.read(now, &mut is_in_snapshot) {
                Ok(mut stored) => return self.check_end(&mut stored.log).map(|()| stored),
                Err(MetadataLogError::Damaged(reason)) => reason,
                Err(gap @ MetadataLogError::Gap { .. }) => gap.to_string(),
                Err(error) => return Err(error),
            };
            self.refuse_if_alone(&reason)?;
            if previous
                .replace(reason.clone())
                .is_some_and(|it| it == reason)
            {
                return Err(MetadataLogError::Damaged(reason));
            }
            error!(
                "The metadata log in {} is damaged: {reason}. The files are set aside, and missing records are \
                 fetched from the active controller. Check this disk.",
                self.directory.display()
            );
            self.note_loss()?;
            if is_in_snapshot {
                let newest = snapshot::list(fs, &self.directory)?
                    .pop()
                    .map(snapshot::SnapshotId::file_name);
                damage::set_aside(fs, &self.directory, |name| Some(name) == newest.as_deref())?;
            } else {
                damage::set_aside(fs, &self.directory, damage::is_log_file)?;
            }
        }
    }

    fn read(&mut self, now: Now, is_in_snapshot: &mut bool) -> Result<StoredLog, MetadataLogError> {
        let QuorumStart {
            fs, config, broker, ..
        } = self.start;
        let mut log =
            MetadataLog::open(Arc::clone(fs), &self.directory, &config.metadata_log, now)?;
        log.removals = broker.as_ref().map(|it| Removals::new(it.broker));
        let committed = log
            .load_snapshot()
            .inspect_err(|_| *is_in_snapshot = true)?;
        let (mut replayed, (epoch, end)) = (committed.clone(), log.end());
        let outcome = log.replay(&mut replayed, end);
        self.logged_voters = self
            .logged_voters
            .max(log.voters().map(|it| it.record.voters.len()));
        if let Err(MetadataLogError::Damaged(reason)) = &outcome {
            let position = replayed.position();
            let reached = (position.epoch, position.offset.next());
            let has_all_changes = self
                .current_mark()
                .is_some_and(|it| it.voters == 1 && it.end <= reached);
            if has_all_changes && log.set_idle_segments_aside(reached.1)? {
                warn!(
                    "The metadata log in {} has a gap: {reason}. The segments after it have no change of the metadata, and \
                     are set aside.",
                    self.directory.display()
                );
                return self.read(now, is_in_snapshot);
            }
            return Err(MetadataLogError::Damaged(reason.clone()));
        }
        outcome?;
        // No later batch contradicts a wrong epoch in the last one.
        let is_contradicted = self
            .current_mark()
            .is_some_and(|it| it.end.1 == end && it.end.0 < epoch)
            // The vote of the only voter may be from an earlier moment. No other node relies on it.
            || !self.may_be_alone() && self.vote.copy.is_some_and(|it| it.epoch < epoch);
        if is_contradicted && end > committed.position().offset.plus(1) {
            return Err(MetadataLogError::Damaged(format!(
                "its last batch cannot have the epoch {epoch}"
            )));
        }
        Ok(StoredLog {
            log,
            committed,
            replayed,
        })
    }

    /// Compares the end of the log with its mark.
    fn check_end(&mut self, log: &mut MetadataLog) -> Result<(), MetadataLogError> {
        if log.has_quarantined() {
            self.note_loss()?;
        }
        if self.mark().is_none_or(|it| it.end <= log.end()) {
            return Ok(());
        }
        if let Some(cut) = log.take_cut() {
            warn!("{cut}");
        }
        let reason = format!(
            "it ends at offset {}, but {} shows that it was longer",
            log.end().1,
            end_mark::FILE
        );
        self.refuse_if_alone(&reason)?;
        warn!(
            "The metadata log in {} has lost records: {reason}. This node does not stand for election until it has \
             fetched them again.",
            self.directory.display()
        );
        Ok(())
    }

    fn mark(&self) -> Option<Mark> {
        self.end_mark.as_ref()?.get()
    }

    /// The mark, unless another server has run since it was written.
    fn current_mark(&self) -> Option<Mark> {
        self.vote.copy.and_then(|_| self.mark())
    }

    /// Makes sure that the mark covers the records that are lost (D1).
    fn note_loss(&mut self) -> Result<(), MetadataLogError> {
        let voters = usize::from(self.may_be_alone());
        if self.current_mark().is_none()
            && let Some(end_mark) = &mut self.end_mark
        {
            end_mark.set(Mark {
                end: UNKNOWN_END,
                voters,
            })?;
        }
        Ok(())
    }

    fn may_be_alone(&self) -> bool {
        if let Some(mark) = self
            .current_mark()
            .or_else(|| self.mark().filter(|it| it.end == UNKNOWN_END))
        {
            return mark.voters == 1;
        }
        let config = &self.start.config;
        let names_one =
            config.quorum.voters.is_empty() && config.quorum.bootstrap_servers.len() == 1;
        config.identity.roles.controller
            && self.logged_voters <= Some(1)
            && (names_one || is_sole_voter(config))
    }

    fn refuse_if_alone(&self, reason: &str) -> Result<(), MetadataLogError> {
        if self.may_be_alone() {
            return Err(MetadataLogError::OnlyCopyDamaged {
                path: self.directory.clone(),
                reason: reason.to_owned(),
            });
        }
        Ok(())
    }
}
